//! Has the node give the people of the folder their accounts, and writes the list of them.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use chat::ids::UserId;
use chat::limits;
use node_control::imports::{ImportPeople, PersonFate};
use node_interchange::CheckedUser;
use tempfile::NamedTempFile;

use super::ImportRunArgs;
use super::core::PartCollector;
use super::requests::{ImportTarget, to_json};
use crate::{Code, CommandFailure, Exit};

pub(super) struct PeopleImport {
    target: Arc<ImportTarget>,
    /// A request without users.
    rules: ImportPeople,
    waiting: Vec<CheckedUser>,
    list: Option<PeopleFile>,
}

impl PeopleImport {
    pub(super) fn new(
        target: Arc<ImportTarget>,
        args: &ImportRunArgs,
        rules: ImportPeople,
    ) -> Result<Self, CommandFailure> {
        let create = |path: &Path| PeopleFile::create(path).map_err(|error| CommandFailure::unwritable(path, &error));
        let list = args.people.as_deref().map(create).transpose()?;
        Ok(Self { target, rules, waiting: Vec::new(), list })
    }

    pub(super) async fn add(&mut self, user: CheckedUser, collector: &mut PartCollector) -> Result<(), CommandFailure> {
        self.waiting.push(user);
        if self.waiting.len() < limits::API_USERS { Ok(()) } else { self.flush(collector).await }
    }

    /// Sends the people that wait. `collector` learns the ids of their accounts.
    pub(super) async fn flush(&mut self, collector: &mut PartCollector) -> Result<(), CommandFailure> {
        if self.waiting.is_empty() {
            return Ok(());
        }
        let request = ImportPeople { users: std::mem::take(&mut self.waiting), ..self.rules.clone() };
        let call = self.target.admin.import_people(&self.target.app, &to_json(&request));
        let fates = Box::pin(self.target.send(call)).await?;
        let mut conflicts = Vec::new();
        for (person, fate) in request.users.into_iter().zip(fates) {
            self.target.count(|counts| match fate {
                PersonFate::Created => counts.added.users += 1,
                PersonFate::Exists(_) | PersonFate::Conflict(_) => counts.existing_users += 1,
                PersonFate::Erased => counts.erased += 1,
                PersonFate::Refused => counts.refused += 1,
            });
            let account = match fate {
                PersonFate::Created => person.user.clone(),
                PersonFate::Exists(account) => account,
                PersonFate::Conflict(account) => {
                    conflicts.push(account);
                    continue;
                }
                PersonFate::Erased | PersonFate::Refused => {
                    collector.leave_out(person.user);
                    continue;
                }
            };
            if let Some(list) = self.list.as_mut().filter(|_| !person.deactivated) {
                list.add(&account, &person).map_err(|error| CommandFailure::unwritable(&list.path, &error))?;
            }
            if !person.deactivated && !person.kind.is_outsider() {
                collector.add_active(account.clone());
            }
            collector.rename(person.user, account);
        }
        if conflicts.is_empty() {
            return Ok(());
        }
        let message = "these accounts were made or changed during the import, and may be those of other people";
        let next = "run the command again: it lists the uncertain matches";
        let failure = CommandFailure::new(Code::Import, Exit::Failed, message).next(next);
        Err(conflicts.into_iter().fold(failure, CommandFailure::detail))
    }

    pub(super) async fn finish(mut self, collector: &mut PartCollector) -> Result<(), CommandFailure> {
        self.flush(collector).await?;
        let Some(list) = self.list else { return Ok(()) };
        let path = list.path.clone();
        list.save().map_err(|error| CommandFailure::unwritable(&path, &error))
    }
}

/// A list for `campanile user import`. Only its owner can read it.
struct PeopleFile {
    path: PathBuf,
    writer: csv::Writer<NamedTempFile>,
}

impl PeopleFile {
    fn create(path: &Path) -> io::Result<Self> {
        let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty());
        let mut writer = csv::Writer::from_writer(NamedTempFile::new_in(directory.unwrap_or(Path::new(".")))?);
        writer.write_record(["user", "name", "mail address"])?;
        Ok(Self { path: path.to_owned(), writer })
    }

    fn add(&mut self, account: &UserId, person: &CheckedUser) -> io::Result<()> {
        // A spreadsheet would run a cell that begins with one of these as a formula.
        let is_formula = |text: &&str| text.starts_with(['=', '+', '-', '@']);
        let cells = [person.profile.name.as_str(), person.email.as_deref().unwrap_or_default()];
        let [name, email] = cells.map(|text| if is_formula(&text) { "" } else { text });
        // An id cannot be left out. Spreadsheets show this formula as text, and `user import` reads it.
        let id = account.as_str();
        let id = if is_formula(&id) { format!("=\"{id}\"") } else { id.to_owned() };
        Ok(self.writer.write_record([&id, name, email])?)
    }

    fn save(self) -> io::Result<()> {
        let file = self.writer.into_inner().map_err(|error| error.into_error())?;
        file.persist(&self.path).map(drop).map_err(|error| error.error)
    }
}
