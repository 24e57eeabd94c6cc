//! `campanile user import`: the list that an office has becomes users.
//!
//! - `core`: reads the list. `bounded`: limits the cost of that. `plan`: compares it with the accounts that exist.
//! - `first_passwords`: passwords to hand out. `transfer`: sends the users to the node.
//! - `report`: what the command prints. `for_console`: the same reader, for a node.

mod args;
mod bounded;
mod core;
mod first_passwords;
mod for_console;
#[cfg(test)]
mod mangled_tests;
mod plan;
mod report;
mod transfer;

use std::io::IsTerminal;
use std::path::Path;
use std::time::{Duration, Instant};

use node_control::client::AdminClient;
use node_control::spreadsheets::PlannedChange;
use node_control::users::ListedUser;

pub(crate) use self::core::decode;
use self::core::{ListError, ListForm, PeopleList, RowNote};
pub(crate) use args::UserImportArgs;
use first_passwords::PasswordFile;
pub(crate) use for_console::print_list;
use plan::PlannedUser;
use report::{ImportReport, UserResult};
use transfer::ImportEnd;

use crate::shared::output::{confirm, print};
use crate::shared::progress::Progress;
use crate::shared::when::span;
use crate::{Code, CommandFailure, Exit};

/// The progress of an import is shown after this time.
const SHORT_IMPORT: Duration = Duration::from_secs(2);

pub(crate) async fn run(args: UserImportArgs) -> Result<(), CommandFailure> {
    let read = bounded::read_start(&args.file).and_then(|bytes| bounded::read_list(bytes, args.sheet.clone()));
    let read = read.map_err(|error| CommandFailure::unreadable(&args.file, &error))?;
    let mut list = read.map_err(|error| unreadable(&args.file, &error))?;
    let mut passwords = match &args.passwords {
        Some(path) => Some(open_passwords(path, &args.file, &list)?),
        None => None,
    };
    let admin = args.at.client()?;
    let people = std::mem::take(&mut list.people);
    let users = plan::plan(&admin, &args.app, people, passwords.is_some(), &mut list.problems).await?;
    let mut report = ImportReport::new(&args, list, users);
    if !args.at.json {
        print(report.overview());
    }
    if args.dry_run || !report.has_changes() {
        return report.finish();
    }
    if !args.yes && !args.at.json && std::io::stdin().is_terminal() && !confirm(&report.question(), "yes") {
        return Err(CommandFailure::new(Code::Argument, Exit::Usage, "nothing was changed")
            .next("--yes imports without asking, --dry-run only shows the list"));
    }
    import(&admin, &mut report, passwords.as_mut()).await?;
    // It is only a hint, so the import succeeds without it.
    report.is_directory_off = admin.app(&args.app).await.is_ok_and(|app| !app.settings.directory);
    report.finish()
}

fn unreadable(file: &Path, error: &ListError) -> CommandFailure {
    let failure = CommandFailure::new(Code::UserList, Exit::Configuration, format!("{}: {error}", file.display()));
    failure.next(advice(error))
}

fn advice(error: &ListError) -> &'static str {
    match error {
        ListError::NoColumns { .. } => {
            "name the columns in the first row of the table: user, name, mail address, password"
        }
        ListError::NoSheet { .. } => "name one of these sheets with --sheet",
        ListError::OpenQuote { .. } => "remove the quotation mark, or save the list as an Excel workbook (.xlsx)",
        ListError::Protected => "save the list without a password",
        ListError::NoPeople => "add people below the header row",
        ListError::TooManyCells { .. } => "delete the cells that are far outside the table, or copy it to a new file",
        ListError::TooLarge { .. } | ListError::TooMuchMemory { .. } | ListError::TooSlow { .. } => {
            "copy the columns with people to a new file, and split a long list into several"
        }
        ListError::Empty | ListError::Kind(_) | ListError::Workbook(_) | ListError::Damaged(_) => {
            "open the list in your spreadsheet program, and save it as CSV UTF-8 (.csv)"
        }
    }
}

fn open_passwords(path: &Path, list_file: &Path, list: &PeopleList) -> Result<PasswordFile, CommandFailure> {
    if path.canonicalize().is_ok_and(|path| list_file.canonicalize().is_ok_and(|list| list == path)) {
        return Err(CommandFailure::new(Code::Argument, Exit::Usage, "--passwords names the list itself")
            .next("name a new file with --passwords"));
    }
    let separator = match list.form {
        ListForm::Text { separator, .. } => separator,
        ListForm::Sheet { .. } => ',',
    };
    PasswordFile::open(path, separator)
}

/// Imports all users of the report that are to be changed, and enters their results.
async fn import(
    admin: &AdminClient,
    report: &mut ImportReport,
    mut passwords: Option<&mut PasswordFile>,
) -> Result<(), CommandFailure> {
    let mut places = Vec::new();
    let mut list = Vec::new();
    for (place, planned) in report.users.iter().enumerate() {
        if planned.user.change != PlannedChange::Keep {
            places.push(place);
            list.push(listed(&planned.user, passwords.as_deref_mut())?);
        }
    }
    // The file has all passwords before any account has one.
    if let Some(passwords) = passwords.as_deref_mut() {
        passwords.save()?;
    }
    let total = list.len();
    let started = Instant::now();
    let mut progress = Progress::begin();
    let show = |done: usize| {
        if started.elapsed() >= SHORT_IMPORT {
            progress.write(&progress_text(done, total, started), Instant::now());
        }
    };
    let ImportEnd { outcomes, warnings, error } = transfer::import(admin, &report.app, &list, show).await;
    drop(progress);
    for (place, warning) in warnings {
        report.users[places[place]].user.warning = Some(warning);
    }
    for (place, outcome) in places.into_iter().zip(outcomes) {
        report.enter(place, outcome);
    }
    if let Some(passwords) = passwords {
        report
            .users
            .iter()
            .filter(|user| user.lost_password())
            .for_each(|user| passwords.remove(&user.user.person.user));
        passwords.save()?;
    }
    match error {
        None => Ok(()),
        Some(error) => {
            let done = report.count(UserResult::Created);
            let failure = CommandFailure::from(error).detail(format!("{done} users were imported before"));
            Err(failure.next("run the same command again: it continues with the others"))
        }
    }
}

/// The user as the node gets it, with a generated password if the list has none.
fn listed(user: &PlannedUser, passwords: Option<&mut PasswordFile>) -> Result<ListedUser, CommandFailure> {
    let mut listed = ListedUser::from(&user.person);
    if !user.change.gives_password() {
        listed.password = None;
    } else if let Some(passwords) = passwords.filter(|_| listed.password.is_none()) {
        let password = passwords.password(&user.person).map_err(|error| {
            CommandFailure::new(Code::UserList, Exit::Failed, "cannot make passwords").because(&error)
        })?;
        listed.password = Some(password.to_string());
    }
    Ok(listed)
}

fn progress_text(done: usize, total: usize, started: Instant) -> String {
    let left_ms = started.elapsed().as_millis() * (total - done) as u128 / done.max(1) as u128;
    let left = match u64::try_from(left_ms) {
        Ok(left_ms) if left_ms >= 2_000 && done > 0 => format!(", about {} left", span(left_ms)),
        _ => String::new(),
    };
    format!("{done} of {total} users are imported{left}")
}
