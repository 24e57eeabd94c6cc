//! Gives the people of the source their accounts, and remembers who got which. So a person keeps the account when the
//! source changes the name, and an erased person does not return under another one.

use bytes::Bytes;
use chat::app::is_forbidden_for_new;
use chat::command::{Command, Outcome};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId, UserId};
use chat::import::ImportCommand;
use chat::limits;
use chat::login::folded_id;
use chat::state::query;
use chat::state::record::ImportedPerson;
use chat::user::{Profile, check_profile};
use cluster::ShardView;
use futures_util::{StreamExt, TryStreamExt, stream};
use node_auth::registration::{self, RegistrationError};
use node_base::apps::quota;
use node_base::names::{NamedBy, profile_name};
use node_base::operator_error::OperatorRefusal;
use node_control::imports::{ImportPeople, PersonFate};
use node_interchange::CheckedUser;
use storage::{StorageError, TextKind, Texts};
use uuid::Uuid;

use super::{ImportService, stopping, unreadable};
use crate::people::notify::address;

const PURPOSE: &str = "imported person v1";
/// People whose accounts are created at once.
const AT_ONCE: usize = 16;

impl ImportService {
    /// Returns what became of each person, in their order.
    pub(crate) async fn write_people(
        &self,
        app: &AppId,
        people: ImportPeople,
    ) -> Result<Vec<PersonFate>, OperatorRefusal> {
        self.require_ready(app)?;
        if people.users.len() > limits::API_USERS {
            return Err(OperatorRefusal::invalid(format!("users: at most {}", limits::API_USERS)));
        }
        self.await_shards((1..=self.cluster.shards()).map(ShardId).collect()).await?;
        quota::load_remote_counts(&self.cluster, app).await;
        let accepts = people.accept_existing;
        let fates = stream::iter(people.users).map(|person| Box::pin(self.write_person(app, person, accepts)));
        fates.buffered(AT_ONCE).try_collect().await
    }

    async fn write_person(
        &self,
        app: &AppId,
        person: CheckedUser,
        accepts_existing: bool,
    ) -> Result<PersonFate, OperatorRefusal> {
        let shard = self.shard_of(app, person.id);
        if let Some(known) = self.read(shard, |view| query::imported_person(view, app, person.id)).await? {
            return match self.open(&known) {
                Some(user) if !self.is_erased(app, &user).await? => Ok(PersonFate::Exists(user)),
                _ => Ok(PersonFate::Erased),
            };
        }
        let spelled = registration::other_spelling(&self.cluster, app, &person.user).await.map_err(unreadable)?;
        let mut user = spelled.unwrap_or_else(|| person.user.clone());
        let home = self.cluster.home_shard(app, &user);
        let exists = self.read(home, |view| query::account(view, app, &user)).await?.is_some();
        let ignores_capitals = registration::ignores_capitals(&self.cluster, app).map_err(unreadable)?;
        if !exists && ignores_capitals && self.vault.subject(app, &folded_id(&user)).is_err() {
            user = folded_id(&user);
        }
        let fate = match exists {
            _ if self.is_erased(app, &user).await? => PersonFate::Erased,
            true if !accepts_existing && self.has_other_address(app, &user, &person).await? => {
                return Ok(PersonFate::Conflict(user));
            }
            true => PersonFate::Exists(user.clone()),
            false => self.create(app, &person).await?,
        };
        if fate != PersonFate::Refused {
            let subject = self.vault.name(app.as_str(), Some(user.as_str()));
            let sealed = self.vault.keys(subject).map(|keys| keys.seal(PURPOSE, user.as_str().as_bytes()));
            let user = Bytes::from(sealed.unwrap_or_default());
            let command = ImportCommand::Person { source_id: person.id, subject, user };
            self.cluster.submit(shard, Command::Import { app: app.clone(), command }).await?;
        }
        Ok(fate)
    }

    fn shard_of(&self, app: &AppId, source_id: Uuid) -> ShardId {
        self.cluster
            .home_shard(app, &UserId::new(source_id.simple().to_string()).expect("it has 32 letters and digits"))
    }

    /// `None` if the person's key is destroyed.
    fn open(&self, known: &ImportedPerson) -> Option<UserId> {
        let plain = self.vault.keys(known.subject).ok()?.open(PURPOSE, &known.user).ok()?;
        UserId::new(String::from_utf8(plain).ok()?).ok()
    }

    async fn read<T>(
        &self,
        shard: ShardId,
        read: impl Fn(&ShardView) -> Result<T, StorageError>,
    ) -> Result<T, OperatorRefusal> {
        self.cluster.reading(shard, read).await.ok_or_else(stopping)?.map_err(unreadable)
    }

    async fn is_erased(&self, app: &AppId, user: &UserId) -> Result<bool, OperatorRefusal> {
        let erasure = self.read(self.cluster.home_shard(app, user), |view| query::erasure(view, app, user)).await?;
        Ok(erasure.is_some() || self.vault.subject(app, user).is_err())
    }

    async fn has_other_address(
        &self,
        app: &AppId,
        user: &UserId,
        person: &CheckedUser,
    ) -> Result<bool, OperatorRefusal> {
        let stored = self.read(self.cluster.home_shard(app, user), |view| query::mail_address(view, app, user)).await?;
        let texts = Texts::new(self.vault.clone());
        let here = stored.map(|sealed| texts.open(app, user, TextKind::MailAddress, &sealed));
        Ok(here.zip(person.email.as_ref()).is_some_and(|(here, there)| here.to_lowercase() != there.to_lowercase()))
    }

    async fn create(&self, app: &AppId, person: &CheckedUser) -> Result<PersonFate, OperatorRefusal> {
        let user = &person.user;
        if is_forbidden_for_new(user) || check_profile(&person.profile).is_err() {
            return Ok(PersonFate::Refused);
        }
        if quota::users_left(&self.cluster, app).map_err(unreadable)? == 0 {
            let message = "the app's limit for users is reached: raise it with campanile app set";
            return Err(OperatorRefusal::new(ErrorCode::LimitReached, message));
        }
        let texts = Texts::new(self.vault.clone());
        let name = profile_name(&person.profile.name, NamedBy::App).unwrap_or_default();
        let profile = Profile { name, ..person.profile.clone() };
        let profile = profile.try_map(|name, text| texts.seal(app, user, TextKind::Profile(name), &text));
        let mail_address = person.email.as_deref().and_then(|text| node_base::mail_address::read(text).ok());
        let mail_address = mail_address.map(|valid| address::seal(&texts, app, user, &valid)).transpose();
        let (Ok(profile), Ok(mail_address)) = (profile, mail_address) else { return Ok(PersonFate::Erased) };
        match registration::claim_existing(&self.cluster, app, user).await {
            Ok(()) => {}
            Err(RegistrationError::Propose(error)) => return Err(error.into()),
            Err(RegistrationError::Storage(error)) => return Err(unreadable(error)),
            Err(_) => return Ok(PersonFate::Refused),
        }
        let is_active = !person.deactivated;
        let command = ImportCommand::Account { user: user.clone(), profile, mail_address, is_active };
        let home = self.cluster.home_shard(app, user);
        Ok(match self.cluster.submit(home, Command::Import { app: app.clone(), command }).await?.outcome {
            Outcome::Applied { duplicate: false, .. } => PersonFate::Created,
            Outcome::Applied { duplicate: true, .. } => PersonFate::Exists(user.clone()),
            Outcome::Rejected(ErrorCode::AccountErasing | ErrorCode::UserErased) => PersonFate::Erased,
            Outcome::Rejected(_) => PersonFate::Refused,
        })
    }
}
