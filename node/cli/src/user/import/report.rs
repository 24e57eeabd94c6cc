//! The output of an import: the list as it was understood, and the result for each user.

use std::path::PathBuf;

use chat::ids::AppId;
use node_base::quoting::shell_quoted;
use node_control::spreadsheets::PlannedChange;
use serde_json::{Value, json};

use super::core::{Field, IdSource, ListForm, PeopleList, quoted_list};
use super::plan::PlannedUser;
use super::transfer::ImportOutcome;
use super::{RowNote, UserImportArgs};
use crate::shared::at::AdminTarget;
use crate::shared::files::load_config;
use crate::shared::output::{eprint, print, print_json, table};
use crate::shared::when::span;
use crate::{Code, CommandFailure, Exit};

/// Users and problems that are shown before an import. `--dry-run` and `--json` show all.
const SHOWN: usize = 5;
const PROBLEMS_SHOWN: usize = 20;
/// Time to hash a password on one core, about.
const HASH_MS: u64 = 30;

/// The result for a user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum UserResult {
    /// Not imported yet.
    Planned,
    Created,
    /// The account existed, and got what it lacked.
    Completed,
    /// The account existed, and stays as it is.
    Kept,
    Failed,
    /// The node had no time for the user. A repetition will tell.
    Unknown,
}

#[derive(Debug)]
pub(super) struct ReportedUser {
    pub(super) user: PlannedUser,
    result: UserResult,
}

impl ReportedUser {
    /// The user does not have the password that was made for them.
    pub(super) fn lost_password(&self) -> bool {
        self.user.change.gives_password() && matches!(self.result, UserResult::Kept | UserResult::Failed)
    }
}

pub(super) struct ImportReport {
    pub(super) app: AppId,
    pub(super) users: Vec<ReportedUser>,
    /// Users find only people whom they know by name.
    pub(super) is_directory_off: bool,
    at: AdminTarget,
    file: PathBuf,
    passwords: Option<PathBuf>,
    dry_run: bool,
    list: PeopleList,
}

impl ImportReport {
    pub(super) fn new(args: &UserImportArgs, list: PeopleList, users: Vec<PlannedUser>) -> Self {
        let reported = |user: PlannedUser| {
            let result = if user.change == PlannedChange::Keep { UserResult::Kept } else { UserResult::Planned };
            ReportedUser { user, result }
        };
        Self {
            app: args.app.clone(),
            users: users.into_iter().map(reported).collect(),
            is_directory_off: false,
            at: args.at.clone(),
            file: args.file.clone(),
            passwords: args.passwords.clone(),
            dry_run: args.dry_run,
            list,
        }
    }

    pub(super) fn has_changes(&self) -> bool {
        self.count(UserResult::Planned) > 0
    }

    pub(super) fn count(&self, result: UserResult) -> usize {
        self.users.iter().filter(|user| user.result == result).count()
    }

    fn planned(&self, change: fn(PlannedChange) -> bool) -> impl Iterator<Item = &PlannedUser> {
        self.users.iter().map(|user| &user.user).filter(move |user| change(user.change))
    }

    /// Enters what became of a user. `None` if the import ended before.
    pub(super) fn enter(&mut self, place: usize, outcome: Option<ImportOutcome>) {
        let ReportedUser { user, result } = &mut self.users[place];
        let is_new = user.change == PlannedChange::Create;
        let is_unknown = matches!(outcome, Some(ImportOutcome::Unknown(_)));
        *result = match outcome {
            None => UserResult::Planned,
            Some(ImportOutcome::Created) => UserResult::Created,
            // An earlier attempt created the account, but its response was lost.
            Some(ImportOutcome::Exists { repeated }) if is_new => {
                if repeated {
                    UserResult::Created
                } else {
                    UserResult::Kept
                }
            }
            Some(ImportOutcome::Exists { .. }) => UserResult::Completed,
            Some(ImportOutcome::Failed(text) | ImportOutcome::Unknown(text)) => {
                self.list.problems.push(RowNote { row: user.person.row, text });
                if is_unknown { UserResult::Unknown } else { UserResult::Failed }
            }
        };
    }

    /// The list as it was understood, before anything is changed.
    pub(super) fn overview(&self) -> String {
        let mut text = vec![self.source(), self.columns(), String::new(), self.first_users()];
        let new = self.planned(|change| change == PlannedChange::Create).count();
        let completed = self.planned(|change| matches!(change, PlannedChange::Complete { .. })).count();
        let kept = self.count(UserResult::Kept);
        let counts = [
            (new, "new"),
            (completed, "with an account that lacks a name, mail address or password, and gets it"),
            (kept, "with an account that stays as it is"),
        ];
        let counts =
            counts.into_iter().filter(|(count, _)| *count > 0).map(|(count, what)| format!("  {count} {what}"));
        text.push(format!("{}:", counted(self.users.len(), "user")));
        text.extend(counts);
        text.extend(self.passwords_line());
        text.extend(notes("left out:", &self.list.remarks));
        if !self.dry_run {
            text.extend(notes("these rows cannot be imported:", &self.list.problems));
        }
        text.join("\n")
    }

    fn source(&self) -> String {
        let file = self.file.display();
        match &self.list.form {
            ListForm::Text { encoding: "UTF-8", .. } => file.to_string(),
            ListForm::Text { encoding, .. } => format!("{file}, read as {encoding}"),
            ListForm::Sheet { name, others } if others.is_empty() => format!("{file}, sheet \"{name}\""),
            ListForm::Sheet { name, others } => {
                format!("{file}, sheet \"{name}\"; not read: {} (--sheet NAME reads another one)", quoted_list(others))
            }
        }
    }

    fn columns(&self) -> String {
        let mut rows: Vec<Vec<String>> = Vec::new();
        if !self.list.columns.iter().any(|(field, _)| *field == Field::User) {
            let is_from = |source| self.users.iter().any(|user| user.user.person.id_from == source);
            let source = match (is_from(IdSource::MailAddress), is_from(IdSource::Name)) {
                (true, true) => "made of the mail address, or else of the name",
                (true, false) => "made of the mail address",
                _ => "made of the name",
            };
            rows.push(vec!["  user id".to_owned(), source.to_owned()]);
        }
        rows.extend(self.list.columns.iter().map(|(field, title)| {
            vec![format!("  {}", field.label()), format!("column {}", quoted_list(std::slice::from_ref(title)))]
        }));
        if !self.list.unused.is_empty() {
            rows.push(vec!["  not used".to_owned(), quoted_list(&self.list.unused)]);
        }
        table(&rows)
    }

    fn first_users(&self) -> String {
        let shown = if self.dry_run { usize::MAX } else { SHOWN };
        let changes = self.planned(|change| change != PlannedChange::Keep);
        let mut rows = vec![["ROW", "USER", "NAME", "MAIL ADDRESS", ""].map(str::to_owned).to_vec()];
        rows.extend(changes.take(shown).map(|user| {
            let person = &user.person;
            let text = |text: &Option<String>| text.clone().unwrap_or_default();
            let state = if user.change == PlannedChange::Create { "new" } else { "has an account" };
            let first = [person.row.to_string(), person.user.to_string()];
            first.into_iter().chain([text(&person.name), text(&person.mail_address), state.to_owned()]).collect()
        }));
        let more = self.count(UserResult::Planned).saturating_sub(rows.len() - 1);
        match rows.len() {
            1 => "there are no new people on this list".to_owned(),
            _ if more > 0 => format!("{}\n… and {more} more (--dry-run shows all)", table(&rows)),
            _ => table(&rows),
        }
    }

    fn passwords_line(&self) -> Option<String> {
        let new = self.planned(PlannedChange::gives_password);
        let (listed, without): (Vec<_>, Vec<_>) = new.partition(|user| user.person.password.is_some());
        let hashed = |count: usize| {
            format!("setting {} takes about {}", counted(count, "password"), span(count as u64 * HASH_MS))
        };
        match &self.passwords {
            Some(path) if !without.is_empty() => {
                Some(format!("{}; the new ones will be in {}", hashed(listed.len() + without.len()), path.display()))
            }
            None if !without.is_empty() => Some(format!(
                "{} no password, and can log in only with tokens of your app: --passwords FILE makes first passwords",
                if without.len() == 1 { "1 has".to_owned() } else { format!("{} have", without.len()) }
            )),
            _ => (!listed.is_empty()).then(|| hashed(listed.len())),
        }
    }

    pub(super) fn question(&self) -> String {
        let warnings: String = notes("warning:", &self.warnings()).into_iter().map(|line| line + "\n").collect();
        let users = counted(self.count(UserResult::Planned), "user");
        format!("\n{warnings}User ids cannot be changed later. Import {users}? (yes) ")
    }

    /// Prints the result. Fails if there are rows that were not imported.
    pub(super) fn finish(mut self) -> Result<(), CommandFailure> {
        self.list.problems.sort_by_key(|problem| problem.row);
        if self.at.json {
            print_json(&self.json());
        } else if !self.dry_run {
            print(self.result());
        }
        for line in notes("warning:", &self.warnings()) {
            eprint(line);
        }
        let problems = &self.list.problems;
        if problems.is_empty() {
            return Ok(());
        }
        let verb = match (self.dry_run, problems.len()) {
            (true, _) => "cannot be",
            (false, 1) => "was not",
            (false, _) => "were not",
        };
        let message = format!("{} {verb} imported", counted(problems.len(), "row"));
        let failure = CommandFailure::new(Code::UserList, Exit::Failed, message);
        let failure = problems
            .iter()
            .fold(failure, |failure, RowNote { row, text }| failure.detail(format!("row {row}: {text}")));
        Err(failure
            .next("correct these rows in the list, and run the same command again: it adds only what is missing"))
    }

    fn warnings(&self) -> Vec<RowNote> {
        let warned = self.users.iter().filter(|user| user.result != UserResult::Failed).map(|user| &user.user);
        warned.filter_map(|user| Some(RowNote { row: user.person.row, text: user.warning.clone()? })).collect()
    }

    fn result(&self) -> String {
        let created = self.count(UserResult::Created);
        let completed = self.count(UserResult::Completed);
        let results = [(created, "user", "imported"), (completed, "account", "completed")];
        let results = results.into_iter().filter(|(count, ..)| *count > 0);
        let mut text: Vec<String> =
            results.map(|(count, noun, done)| format!("{} {done}", counted(count, noun))).collect();
        if self.is_directory_off {
            let options = self.at.options();
            text.push(format!(
                "users find only people whom they know, or a complete id; to let them find all others by name:\n  \
                 campanile app set{options} {} --directory on",
                self.app
            ));
        }
        text.push(format!("next: {}", self.next(created + completed > 0)));
        text.join("\n")
    }

    fn next(&self, is_changed: bool) -> String {
        let options = self.at.options();
        let app = &self.app;
        let file = shell_quoted(self.file.display());
        let page = self.login_page().unwrap_or_else(|| "the chat page".to_owned());
        match &self.passwords {
            Some(path) if is_changed => {
                format!("give each user the password from {}; they log in at {page}", shell_quoted(path.display()))
            }
            None if self.users.iter().any(ReportedUser::has_no_password) => {
                format!(
                    "campanile user import{options} --app {app} {file} --passwords passwords.csv makes first passwords"
                )
            }
            _ => format!("users log in at {page}"),
        }
    }

    /// The address of the chat page, if the node's configuration is known.
    fn login_page(&self) -> Option<String> {
        let config = load_config(self.at.config.as_deref()?).ok()?;
        let node = config.members().into_iter().find(|member| member.id == config.node.id)?;
        Some(config.client_url(&node)?.replacen("ws", "http", 1) + "/")
    }

    fn json(&self) -> Value {
        let columns: Vec<Value> =
            self.list.columns.iter().map(|(field, title)| json!({ "field": field.label(), "title": title })).collect();
        let notes = |notes: &[RowNote]| -> Vec<Value> {
            notes.iter().map(|note| json!({ "row": note.row, "reason": note.text })).collect()
        };
        let users: Vec<Value> = self.users.iter().map(ReportedUser::json).collect();
        json!({
            "app": self.app,
            "file": self.file,
            "dry_run": self.dry_run,
            "columns": columns,
            "created": self.count(UserResult::Created),
            "completed": self.count(UserResult::Completed),
            "kept": self.count(UserResult::Kept),
            "passwords_file": self.passwords,
            "users": users,
            "remarks": notes(&self.list.remarks),
            "warnings": notes(&self.warnings()),
            "problems": notes(&self.list.problems),
        })
    }
}

impl ReportedUser {
    fn has_no_password(&self) -> bool {
        !self.user.has_password && self.user.person.password.is_none()
    }

    fn json(&self) -> Value {
        let person = &self.user.person;
        let result = match (self.result, self.user.change) {
            (UserResult::Planned, PlannedChange::Create) => "new",
            (UserResult::Planned, _) => "incomplete",
            (UserResult::Created, _) => "created",
            (UserResult::Completed, _) => "completed",
            (UserResult::Kept, _) => "kept",
            (UserResult::Failed, _) => "failed",
            (UserResult::Unknown, _) => "unknown",
        };
        json!({ "row": person.row, "user": person.user, "name": person.name, "mail_address": person.mail_address, "result": result })
    }
}

/// `1 user`, `2 users`.
fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

fn notes(title: &str, notes: &[RowNote]) -> Vec<String> {
    if notes.is_empty() {
        return Vec::new();
    }
    let shown = notes.iter().take(PROBLEMS_SHOWN).map(|note| format!("  row {}: {}", note.row, note.text));
    let more = notes.len().saturating_sub(PROBLEMS_SHOWN);
    let more = (more > 0).then(|| format!("  … and {more} more"));
    [title.to_owned()].into_iter().chain(shown).chain(more).collect()
}
