//! Decides what becomes of each line: it is taken, changed to fit, or left out. `import check` and `import run` both
//! decide here, so they agree.
//!
//! `groups`: groups and memberships. `messages`: messages and reactions. `bodies`: their texts and files.

mod bodies;
mod groups;
mod ids;
mod messages;
mod texts;

use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};

use chat::app::is_reserved;
use chat::ids::UserId;
use chat::limits;
use chat::user::Profile;

pub(crate) use bodies::FoundFile;
pub use ids::user_id_from;

use super::checked::{CheckedLine, CheckedUser};
use super::lines::{FormatLine, UserLine};
use super::parse::{ParsedLine, parse_line};
use super::report::{CheckReport, LineFate, LinePlace};
use bodies::DefinedFile;
use groups::DefinedGroup;
use ids::SourceIds;
use messages::DefinedMessages;

/// The reason why a line is not imported.
struct LineRefusal {
    fate: LineFate,
    reason: &'static str,
    detail: String,
}

impl LineRefusal {
    fn fault(reason: &'static str, detail: impl Into<String>) -> Self {
        Self { fate: LineFate::LeftOut, reason, detail: detail.into() }
    }

    fn withheld(reason: &'static str) -> Self {
        Self { fate: LineFate::Withheld, reason, detail: String::new() }
    }

    fn erased() -> Self {
        Self::withheld("the user was erased")
    }

    fn repeated(id: &str) -> Self {
        Self::fault("an earlier line has the same id", id)
    }
}

pub(crate) struct LineChecker {
    ids: SourceIds,
    now_ms: u64,
    place: LinePlace,
    report: CheckReport,
    checked: VecDeque<CheckedLine>,
    /// These maps have the ids of the source as keys.
    users: HashMap<String, UserId>,
    groups: HashMap<String, DefinedGroup>,
    files: HashMap<String, DefinedFile>,
    /// The user ids that lines have taken, as [`Self::spelling`] writes them.
    taken: HashSet<String>,
    erased: HashSet<String>,
    /// Fingerprints of group and user.
    memberships: HashSet<u64>,
    messages: DefinedMessages,
}

impl LineChecker {
    pub(crate) fn new(source: &str, now_ms: u64) -> Self {
        Self {
            ids: SourceIds::new(source),
            now_ms,
            place: LinePlace::default(),
            report: CheckReport::default(),
            checked: VecDeque::new(),
            users: HashMap::new(),
            groups: HashMap::new(),
            files: HashMap::new(),
            taken: HashSet::new(),
            erased: HashSet::new(),
            memberships: HashSet::new(),
            messages: DefinedMessages::default(),
        }
    }

    pub(crate) fn report(&self) -> &CheckReport {
        &self.report
    }

    pub(crate) fn leave_out(&mut self, user: UserId) {
        self.erased.insert(self.spelling(&user));
    }

    pub(crate) fn begin_file(&mut self, file: String) {
        self.place = LinePlace { file, line: 0 };
    }

    /// Counts a line that cannot be read as text.
    pub(crate) fn skip(&mut self, reason: &'static str) {
        self.place.line += 1;
        self.report.add(LineFate::LeftOut, reason, &self.place, "");
    }

    /// Checks the next line. `find` looks for the file at a path.
    pub(crate) fn take(&mut self, json: &str, find: impl FnOnce(&str) -> FoundFile) {
        self.place.line += 1;
        if !json.is_empty()
            && let Err(LineRefusal { fate, reason, detail }) = self.check(json, find)
        {
            self.report.add(fate, reason, &self.place, &detail);
        }
    }

    /// The next result. One line can have several.
    pub(crate) fn pop(&mut self) -> Option<CheckedLine> {
        let line = self.checked.pop_front()?;
        let counts = &mut self.report.counts;
        match &line {
            CheckedLine::User(_) => counts.users += 1,
            CheckedLine::Group(_) => counts.groups += 1,
            CheckedLine::Membership(_) => counts.memberships += 1,
            CheckedLine::Message(_) => counts.messages += 1,
            CheckedLine::Reaction(reaction) => counts.reactions += reaction.users.len() as u64,
            CheckedLine::File(file) => {
                counts.files += 1;
                counts.file_bytes += file.size;
            }
        }
        Some(line)
    }

    fn check(&mut self, json: &str, find: impl FnOnce(&str) -> FoundFile) -> Result<(), LineRefusal> {
        let parsed = parse_line(json).map_err(|problem| LineRefusal::fault("the line is not valid", problem));
        let ParsedLine { line, unknown } = parsed?;
        if !unknown.is_empty() {
            self.note("unknown fields are ignored", &unknown.join(", "));
        }
        match line {
            FormatLine::User(line) => self.user(line),
            FormatLine::Group(line) => self.group(line),
            FormatLine::Membership(line) => self.membership(line),
            FormatLine::File(line) => self.file(line, find),
            FormatLine::Message(line) => self.message(*line),
            FormatLine::Reaction(line) => self.reaction(line),
        }
    }

    fn note(&mut self, reason: &'static str, detail: &str) {
        self.report.add(LineFate::Changed, reason, &self.place, detail);
    }

    fn user(&mut self, line: UserLine) -> Result<(), LineRefusal> {
        check_id(&line.id)?;
        if self.users.contains_key(&line.id) {
            return Err(LineRefusal::repeated(&line.id));
        }
        let wish = line.user.as_deref().filter(|wish| !wish.is_empty()).unwrap_or(&line.id);
        let mut user = user_id_from(wish);
        if self.taken.contains(&self.spelling(&user)) {
            // Two people under one id would read each other's private conversations.
            user = self.ids.other_user(&user, &line.id);
        }
        if !self.taken.insert(self.spelling(&user)) {
            return Err(LineRefusal::repeated(user.as_str()));
        }
        self.users.insert(line.id.clone(), user.clone());
        if self.is_erased(&user) {
            return Err(LineRefusal::erased());
        }
        if user.as_str() != wish {
            self.note("the user id is not valid or is taken, so the user gets another", &format!("{wish} is {user}"));
        }
        let email = Some(line.email.trim().to_owned()).filter(|address| node_base::mail_address::read(address).is_ok());
        if email.is_none() && !line.email.is_empty() {
            self.note("the mail address is not valid, and is dropped", &line.id);
        }
        let profile = Profile {
            name: self.fit_line(&line.name, "name"),
            avatar: if line.avatar.len() <= limits::PROFILE_AVATAR_BYTES
                || node_base::picture::is_imported(&line.avatar)
            {
                line.avatar
            } else {
                self.dropped("avatar")
            },
            fields: self.fit_fields(line.fields),
        };
        let id = self.ids.person(&line.id);
        self.checked.push_back(CheckedLine::User(CheckedUser {
            id,
            user,
            profile,
            email,
            deactivated: line.deactivated,
            kind: line.kind,
        }));
        Ok(())
    }

    fn fit_fields(&mut self, fields: BTreeMap<String, String>) -> BTreeMap<String, String> {
        let mut fitting = BTreeMap::new();
        for (key, value) in fields {
            let is_key = (1..=limits::ATTRIBUTE_KEY_BYTES).contains(&key.len());
            if is_key && value.len() <= limits::ATTRIBUTE_VALUE_BYTES && fitting.len() < limits::PROFILE_FIELDS {
                fitting.insert(key, value);
            } else {
                self.dropped::<()>(&format!("fields.{key}"));
            }
        }
        fitting
    }

    /// Notes that a value is dropped, and returns the empty one.
    fn dropped<T: Default>(&mut self, field: &str) -> T {
        self.note("a value does not fit the limits of the service, and is dropped", field);
        T::default()
    }

    fn fit_line(&mut self, name: &str, field: &str) -> String {
        self.fitted(name, texts::fit_line(name, limits::NAME_BYTES), field)
    }

    fn fitted(&mut self, given: &str, fitting: String, field: &str) -> String {
        if fitting != given {
            self.note("a text is shortened, or loses control characters", field);
        }
        fitting
    }

    /// New accounts cannot differ in case alone. Those of an export may, because they exist.
    fn spelling(&self, user: &UserId) -> String {
        if self.ids.is_own() { user.to_string() } else { user.as_str().to_ascii_lowercase() }
    }

    fn is_erased(&self, user: &UserId) -> bool {
        !self.erased.is_empty() && self.erased.contains(&self.spelling(user))
    }

    /// The user with this id of the source. The app itself and the author of unattributed messages need no line.
    fn known_user(&self, id: &str) -> Result<UserId, LineRefusal> {
        let reserved = || id.parse::<UserId>().ok().filter(is_reserved);
        match self.users.get(id).cloned().or_else(reserved) {
            None => Err(LineRefusal::fault("no earlier line defines the user", id)),
            Some(user) if self.is_erased(&user) => Err(LineRefusal::erased()),
            Some(user) => Ok(user),
        }
    }

    /// A user that a line can do without.
    fn optional_user(&mut self, id: &str) -> Option<UserId> {
        let known = self.known_user(id);
        if known.as_ref().is_err_and(|refusal| refusal.fate == LineFate::LeftOut) {
            self.note("no earlier line defines a user that is named, who is dropped", id);
        }
        known.ok()
    }

    /// The users that exist, each once.
    fn optional_users(&mut self, ids: &[String]) -> Vec<UserId> {
        let mut seen = HashSet::new();
        ids.iter().filter(|id| seen.insert(id.as_str())).filter_map(|id| self.optional_user(id)).collect()
    }
}

fn check_id(id: &str) -> Result<(), LineRefusal> {
    match id.len() {
        1..=limits::IMPORT_ID_BYTES => Ok(()),
        _ => Err(LineRefusal::fault("the id is empty, or has more than 255 bytes", id)),
    }
}
