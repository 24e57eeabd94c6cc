//! Accounts from outside: turns the people and groups of an organization's directory into users and groups of an app.
//! OpenID Connect, LDAP and SCIM share this ([`chat::directory`]).
//!
//! [`crate::identity`] decides, and this acts.
//!
//! - `facts`: reads accounts, and keeps the app's index of them. `decisions`: what administrators do.
//! - `admission`: finds a person's account.
//! - `people`: logins, and the changes of a person. `provisioning`: what only SCIM does to people.
//! - `groups`: the directory's groups. `hand_over`: the groups of a person who leaves.
//! - `links`: what other parts of the node ask about linked accounts.
//!
//! **Invariant:** a change takes several commands in several shards, and its caller repeats it after a failure. Access
//! ends with the first of them.

mod admission;
mod decisions;
mod facts;
mod groups;
mod hand_over;
mod links;
mod people;
mod provisioning;

use chat::command::Command;
use chat::directory::{DirectoryCommand, DirectoryPerson, NameHash, PersonStatus, shard_key};
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId, ShardId, UserId};
use chat::state::query::{self, DirectoryView};
use cluster::outcome::propose;
use cluster::{Cluster, ShardView};
use node_base::fresh_read::read_fresh;
use security::SecurityLog;
use storage::{StorageError, TextKind, Texts};

use crate::identity::Doubt;

pub use crate::identity::{KnownPerson, OutsideIdentity, ProvisionedPerson};
pub use facts::AppAccounts;
pub use hand_over::AppGroups;
pub use links::{check_profile_change, describe_link, forget_erased, is_staff_let_in, link_staff_login};

/// How often a change is tried while other requests change the same person or group.
pub const ATTEMPTS: usize = 8;

/// One directory of an app. It has no state of its own.
#[derive(Clone)]
pub struct Directory {
    cluster: Cluster,
    texts: Texts,
    app: AppId,
    name: KeyId,
}

/// The operator's rules for people who have no account yet.
#[derive(Clone, Copy)]
pub struct AdmissionRules<'a> {
    pub creates: bool,
    /// Local accounts may lose their passwords to the directory, and are also found by their ids.
    pub takes_over: bool,
    /// It records each account that is given to a further identity.
    pub security: &'a SecurityLog,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AdmittedPerson {
    pub user: UserId,
    /// The login created the account.
    pub created: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedPerson {
    pub user: UserId,
    /// `None` for a person whom SCIM made, until the first login.
    pub subject: Option<String>,
    pub login: String,
    pub is_enabled: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DirectoryError {
    #[error("this person is disabled in the organization's directory")]
    Disabled,
    #[error("this person has no account here")]
    Unknown,
    #[error(
        "an account exists that may be this person's, but {0}. Ask an administrator of the chat to decide, with campanile identity check"
    )]
    InDoubt(Doubt),
    #[error("this identity is already linked to account {0}: join that account to the right one, or unlink it")]
    Held(UserId),
    #[error("this name is already taken in the directory")]
    Taken,
    #[error("{0}")]
    Invalid(&'static str),
    #[error("the account or the group cannot be read or changed: {}", .0.name())]
    Failed(ErrorCode),
}

impl DirectoryError {
    pub fn code(&self) -> ErrorCode {
        match self {
            Self::Disabled => ErrorCode::UserDeactivated,
            Self::Unknown => ErrorCode::UserNotFound,
            Self::Taken | Self::Held(_) | Self::InDoubt(_) => ErrorCode::AccountExists,
            Self::Invalid(_) => ErrorCode::InvalidField,
            Self::Failed(ErrorCode::IdConflict) => ErrorCode::Unavailable,
            Self::Failed(code) => *code,
        }
    }

    /// True if another request has changed the person since it was read.
    pub fn is_conflict(&self) -> bool {
        *self == Self::Failed(ErrorCode::IdConflict)
    }
}

impl From<ErrorCode> for DirectoryError {
    fn from(code: ErrorCode) -> Self {
        Self::Failed(code)
    }
}

impl From<KnownPerson> for ListedPerson {
    fn from(KnownPerson { user, record, details }: KnownPerson) -> Self {
        let is_enabled = record.status == PersonStatus::Enabled;
        Self { user, subject: details.subject, login: details.login, is_enabled }
    }
}

impl Directory {
    pub fn new(cluster: Cluster, texts: Texts, app: AppId, name: KeyId) -> Self {
        Self { cluster, texts, app, name }
    }

    /// The user of the person with this subject.
    pub async fn find(&self, subject: &str) -> Result<Option<UserId>, DirectoryError> {
        let mut found = self.people_named(&[NameHash::of_subject(&self.app, subject)]).await?;
        found.sort_by_key(KnownPerson::is_deleted);
        Ok(found.into_iter().next().map(|person| person.user))
    }

    pub async fn person(&self, user: &UserId) -> Result<Option<ListedPerson>, DirectoryError> {
        Ok(self.known_person(user).await?.map(ListedPerson::from))
    }

    /// A page of people in the order of their ids, including disabled ones. It is empty after the last one.
    pub async fn people(&self, after: Option<&UserId>) -> Result<Vec<ListedPerson>, DirectoryError> {
        let mut after = after.cloned();
        loop {
            let page = self.records(after.as_ref()).await?;
            let Some((last, _)) = page.last() else { return Ok(Vec::new()) };
            after = Some(last.clone());
            let known = page.into_iter().filter_map(|(user, record)| self.open(user, record));
            let listed: Vec<ListedPerson> = known.filter(|person| !person.is_deleted()).map(Into::into).collect();
            if !listed.is_empty() {
                return Ok(listed);
            }
        }
    }

    /// A page of all records, which [`Self::open`] decrypts. It is empty after the last one.
    pub async fn records(&self, after: Option<&UserId>) -> Result<Vec<(UserId, DirectoryPerson)>, DirectoryError> {
        Ok(self.read(|lists| lists.people(after)).await?.items)
    }

    /// `None` if the user's key was destroyed.
    pub fn open(&self, user: UserId, record: DirectoryPerson) -> Option<KnownPerson> {
        let details = self.texts.open(&self.app, &user, TextKind::Directory, &record.details);
        Some(KnownPerson { user, record, details: serde_json::from_str(&details).ok()? })
    }

    /// The person, unless the directory has deleted them.
    pub async fn known_person(&self, user: &UserId) -> Result<Option<KnownPerson>, DirectoryError> {
        let record = self.read(|lists| lists.person(user)).await?;
        Ok(record.and_then(|record| self.open(user.clone(), record)).filter(|person| !person.is_deleted()))
    }

    /// The user that an id of SCIM means today. It differs after an administrator has joined two accounts.
    pub async fn present_id(&self, mut user: UserId) -> Result<UserId, DirectoryError> {
        for _ in 0..ATTEMPTS {
            let record = self.read(|lists| lists.person(&user)).await?;
            let record = record.filter(|record| record.status == PersonStatus::Deleted);
            let Some(next) = record.and_then(|record| self.open(user.clone(), record)?.details.moved_to) else { break };
            user = next;
        }
        Ok(user)
    }

    /// The people who have one of these names, including deleted ones.
    pub async fn people_named(&self, names: &[NameHash]) -> Result<Vec<KnownPerson>, DirectoryError> {
        let records = self.read(|lists| collect_all(names.iter().map(|name| lists.people_of_name(name)))).await?;
        let mut found: Vec<KnownPerson> = Vec::new();
        for (user, record) in records.into_iter().flatten() {
            if self.texts.is_erased(&self.app, &user) {
                // The key was destroyed without an erasure. The record would keep the person from a new account.
                self.submit(self.shard(), DirectoryCommand::ForgetPerson { user }).await?;
            } else if found.iter().all(|known| known.user != user) {
                found.push(self.open(user, record).ok_or(ErrorCode::Unavailable)?);
            }
        }
        Ok(found)
    }

    pub fn accounts(&self) -> AppAccounts<'_> {
        AppAccounts { cluster: &self.cluster, texts: &self.texts, app: &self.app }
    }

    pub async fn domains(&self) -> Result<Vec<String>, ErrorCode> {
        read_fresh(&self.cluster, ShardId::META, |meta| query::directory_domains(meta, &self.app, &self.name)).await
    }

    fn shard(&self) -> ShardId {
        self.cluster.home_shard(&self.app, &shard_key(&self.name))
    }

    fn app_groups(&self) -> AppGroups {
        AppGroups { cluster: self.cluster.clone(), app: self.app.clone() }
    }

    fn home(&self, user: &UserId) -> ShardId {
        self.cluster.home_shard(&self.app, user)
    }

    async fn read<T>(
        &self,
        read: impl Fn(&DirectoryView<'_, ShardView>) -> Result<T, StorageError>,
    ) -> Result<T, ErrorCode> {
        let read = |view: &ShardView| read(&DirectoryView { view, app: &self.app, name: &self.name });
        read_fresh(&self.cluster, self.shard(), read).await
    }

    /// Returns true if the command changed nothing.
    async fn submit(&self, shard: ShardId, command: DirectoryCommand) -> Result<bool, ErrorCode> {
        Box::pin(propose(&self.cluster, shard, directory_command(&self.app, &self.name, command))).await
    }
}

pub fn directory_command(app: &AppId, directory: &KeyId, command: DirectoryCommand) -> Command {
    Command::Directory { app: app.clone(), directory: directory.clone(), command: Box::new(command) }
}

/// Makes all reads before an error is returned, so that missing records are requested from other nodes together.
fn collect_all<T>(reads: impl Iterator<Item = Result<T, StorageError>>) -> Result<Vec<T>, StorageError> {
    let all: Vec<_> = reads.collect();
    all.into_iter().collect()
}
