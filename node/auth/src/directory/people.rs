//! Lets the people of a directory in, and keeps their accounts as the directory describes them.

use chat::app::is_forbidden_for_new;
use chat::directory::{DirectoryCommand, DirectoryPerson, NameHash, OwnedProfile, PersonStatus};
use chat::errors::ErrorCode;
use chat::ids::UserId;
use chat::limits;
use chat::sealed::SealedText;
use chat::state::query;
use cluster::ShardView;
use node_base::apps::quota::{self, QuotaExceeded};
use node_base::clock::unix_ms;
use node_base::fresh_read::{read_failure, read_fresh};
use storage::TextKind;

use super::links::stored_profile;
use super::{ATTEMPTS, AdmissionRules, AdmittedPerson, Directory, DirectoryError};
use crate::identity::{Arrival, KnownPerson, LinkReason, OutsideIdentity, Source, user_ids};
use crate::registration::other_spelling;

impl Directory {
    /// Returns the user of a person who has proved their identity. Creates or updates the account and its groups, and
    /// writes nothing if they are as described. It never enables a person.
    pub async fn admit(
        &self,
        person: &OutsideIdentity,
        rules: AdmissionRules<'_>,
    ) -> Result<AdmittedPerson, DirectoryError> {
        if !(1..=limits::DIRECTORY_NAME_BYTES).contains(&person.subject.len()) {
            return Err(DirectoryError::Invalid("the directory's id of this person is empty or too long"));
        }
        for _ in 0..ATTEMPTS {
            match Box::pin(self.try_admit(person, rules)).await {
                Err(error) if error.is_conflict() || error == DirectoryError::Taken => {}
                result => return result,
            }
        }
        Err(ErrorCode::Unavailable.into())
    }

    async fn try_admit(
        &self,
        login: &OutsideIdentity,
        rules: AdmissionRules<'_>,
    ) -> Result<AdmittedPerson, DirectoryError> {
        let arrival = login.arrival();
        let domains = self.domains().await?;
        let (before, created) = Box::pin(self.settle(&arrival, &domains, rules)).await?;
        let person = self.save(&before, before.after_login(login, &domains)).await?;
        if let Some(address) = arrival.address.filter(|_| arrival.is_verified && !person.record.is_provisioned) {
            self.accounts().vouch(&person.user, address).await?;
        }
        if Box::pin(self.describe_account(&person)).await? {
            return Err(DirectoryError::Disabled);
        }
        if let Some(groups) = &login.groups {
            Box::pin(self.follow_groups(&person, groups)).await?;
        }
        Ok(AdmittedPerson { user: person.user, created })
    }

    /// Disables or enables a person. Returns true if that changed anything.
    pub async fn set_enabled(&self, user: &UserId, is_enabled: bool) -> Result<bool, DirectoryError> {
        let mut changed = false;
        for _ in 0..ATTEMPTS {
            let before = self.known_person(user).await?.ok_or(DirectoryError::Unknown)?;
            changed |= Box::pin(self.switch_account(&before, is_enabled)).await?;
            let mut wanted = before.clone();
            wanted.record.status = if is_enabled { PersonStatus::Enabled } else { PersonStatus::Disabled };
            match self.save(&before, wanted).await {
                Err(error) if error.is_conflict() => {}
                saved => return saved.map(|_| changed || before.is_enabled() != is_enabled),
            }
        }
        Err(ErrorCode::Unavailable.into())
    }

    /// Ends or restores the access. The caller stores the new status afterwards, so that an interrupted hand-over is
    /// repeated. Returns true if the access changed.
    pub(super) async fn switch_account(&self, before: &KnownPerson, is_enabled: bool) -> Result<bool, DirectoryError> {
        let user = &before.user;
        let read = |home: &ShardView| query::linked_account(home, &self.app, user);
        let link = read_fresh(&self.cluster, self.home(user), read).await?;
        let changes = link.is_some_and(|link| link.is_disabled == is_enabled);
        if changes {
            self.submit(self.home(user), DirectoryCommand::SetEnabled { user: user.clone(), is_enabled }).await?;
        }
        if !is_enabled && (changes || before.is_enabled()) {
            Box::pin(self.app_groups().hand_over_groups(user)).await?;
        }
        Ok(changes)
    }

    /// Finds a free id for a new person, and links its account. Returns the person, who is not stored yet, and true if
    /// the account is new.
    pub(super) async fn claim_account(&self, arrival: &Arrival<'_>) -> Result<(KnownPerson, bool), DirectoryError> {
        for id in user_ids(arrival.login, &self.name) {
            if is_forbidden_for_new(&id) || self.texts.is_erased(&self.app, &id) {
                continue;
            }
            let user = other_spelling(&self.cluster, &self.app, &id).await.map_err(read_failure)?.unwrap_or(id);
            if let Some(holder) = self.read(|lists| lists.person(&user)).await? {
                if self.is_same_person(&holder, arrival) {
                    // Another request has stored the person a moment ago.
                    return Err(ErrorCode::IdConflict.into());
                }
                continue;
            }
            let read = |home: &ShardView| query::account(home, &self.app, &user);
            let is_new = read_fresh(&self.cluster, self.home(&user), read).await?.is_none();
            if is_new {
                self.check_user_limit().await?;
            }
            let link = DirectoryCommand::LinkAccount { user: user.clone(), takes_over: false };
            match self.submit(self.home(&user), link).await {
                Ok(_) => return Ok((KnownPerson::new(user), is_new)),
                Err(ErrorCode::AccountExists | ErrorCode::AccountErasing) => {}
                Err(code) => return Err(code.into()),
            }
        }
        Err(ErrorCode::LimitReached.into())
    }

    fn is_same_person(&self, holder: &DirectoryPerson, arrival: &Arrival<'_>) -> bool {
        let id = Some(self.identity_hash(arrival.source, arrival.id));
        holder.status != PersonStatus::Deleted
            && match arrival.source {
                Source::Scim if holder.is_provisioned => holder.login == NameHash::of_login(&self.app, arrival.login),
                Source::Scim => holder.external_id == id,
                Source::Provider | Source::Ldap => holder.subject == id,
            }
    }

    pub(super) async fn check_user_limit(&self) -> Result<(), ErrorCode> {
        quota::load_remote_counts(&self.cluster, &self.app).await;
        quota::check_user_limit(&self.cluster, &self.app).map_err(|error| match error {
            QuotaExceeded::Full => ErrorCode::LimitReached,
            QuotaExceeded::Unreadable(error) => read_failure(error),
        })
    }

    /// Stores the person if anything differs. Fails with a conflict if `before` is outdated.
    pub(super) async fn save(
        &self,
        before: &KnownPerson,
        mut wanted: KnownPerson,
    ) -> Result<KnownPerson, DirectoryError> {
        if wanted == *before {
            return Ok(wanted);
        }
        let app = &self.app;
        let KnownPerson { user, record, details } = &mut wanted;
        let plain = serde_json::to_string(details).expect("plain fields serialize");
        if plain.len() > limits::DIRECTORY_PERSON_BYTES {
            return Err(DirectoryError::Invalid("the attributes of this person are too large"));
        }
        record.details = self.seal(user, TextKind::Directory, &plain)?;
        record.subject = details.subject.as_deref().map(|subject| NameHash::of_subject(app, subject));
        record.login = NameHash::of_login(app, &details.login);
        record.external_id = details.external_id.as_deref().map(|id| NameHash::of_external_id(app, id));
        record.version = before.record.version + 1;
        record.modified_ms = unix_ms();
        if before.record.version == 0 {
            record.created_ms = record.modified_ms;
        }
        let command = DirectoryCommand::StorePerson { user: user.clone(), person: record.clone() };
        match self.submit(self.shard(), command).await {
            Ok(_) => Ok(wanted),
            Err(ErrorCode::AccountExists) => Err(DirectoryError::Taken),
            Err(code) => Err(code.into()),
        }
    }

    /// Gives the account the person's name, picture and mail address, unless it has them. Returns true if the account
    /// is disabled.
    pub(super) async fn describe_account(&self, person: &KnownPerson) -> Result<bool, DirectoryError> {
        let app = &self.app;
        let user = &person.user;
        let read = |home: &ShardView| {
            let link = query::linked_account(home, app, user);
            let address = query::mail_address(home, app, user);
            let profile = stored_profile(home, &self.texts, app, user)?;
            Ok((link?, profile, address?.unwrap_or_default()))
        };
        let (link, profile, address) = read_fresh(&self.cluster, self.home(user), read).await?;
        let stored = match &link {
            Some(link) => OwnedProfile {
                name: link.owns_name.then_some(profile.name),
                picture: link.owns_picture.then_some(profile.avatar),
                mail_address: link
                    .owns_mail_address
                    .then(|| self.texts.open(app, user, TextKind::MailAddress, &address)),
            },
            // The shards of a backup are saved one after the other, so it can have the person without the account.
            // A person who gets an existing account is stored before the link, too.
            None => {
                let takes_over = person.details.account_link.is_some_and(|reason| reason != LinkReason::Created);
                let link = DirectoryCommand::LinkAccount { user: user.clone(), takes_over };
                self.submit(self.home(user), link).await?;
                OwnedProfile::default()
            }
        };
        let wanted = person.details.owned_profile();
        if wanted != stored {
            let seal = |kind, text: Option<String>| text.map(|text| self.seal(user, kind, &text)).transpose();
            let profile = OwnedProfile {
                name: seal(TextKind::Profile("name"), wanted.name)?,
                picture: seal(TextKind::Profile("avatar"), wanted.picture)?,
                mail_address: seal(TextKind::MailAddress, wanted.mail_address)?,
            };
            self.submit(self.home(user), DirectoryCommand::DescribeAccount { user: user.clone(), profile }).await?;
        }
        Ok(link.is_some_and(|link| link.is_disabled))
    }

    pub(super) fn seal(&self, user: &UserId, kind: TextKind<'_>, plain: &str) -> Result<SealedText, ErrorCode> {
        self.texts.seal(&self.app, user, kind, plain).map_err(|_| ErrorCode::UserErased)
    }
}
