//! Creates, replaces and deletes people, as SCIM does. After a conflict the caller reads the person and tries again.

use chat::directory::{NameHash, PersonStatus};
use chat::limits;
use serde_json::{Map, Value};

use super::core::{self, KnownPerson};
use super::{Directory, DirectoryError};

/// A person as SCIM describes them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProvisionedPerson {
    pub login: String,
    pub external_id: Option<String>,
    pub name: Option<String>,
    pub picture: Option<String>,
    pub mail_address: Option<String>,
    pub is_enabled: bool,
    /// The whole resource, which SCIM's clients expect to read again.
    pub attributes: Map<String, Value>,
}

impl ProvisionedPerson {
    fn check(&self) -> Result<(), DirectoryError> {
        let fits = |text: &String| text.len() <= limits::DIRECTORY_NAME_BYTES;
        if fits(&self.login) && self.external_id.as_ref().is_none_or(fits) {
            return Ok(());
        }
        Err(DirectoryError::Invalid("userName and externalId have at most 255 bytes"))
    }
}

impl Directory {
    /// Creates a person. One who has only logged in so far keeps the account, and so does a deleted one with the same
    /// external id. The same login name alone may be that of a new employee.
    pub async fn provision_person(
        &self,
        new: &ProvisionedPerson,
        takes_over: bool,
    ) -> Result<KnownPerson, DirectoryError> {
        new.check()?;
        let login = NameHash::of_login(&self.app, &new.login);
        let external_id = new.external_id.as_deref();
        let by_id =
            external_id.map(|id| [NameHash::of_subject(&self.app, id), NameHash::of_external_id(&self.app, id)]);
        let names: Vec<NameHash> = by_id.into_iter().flatten().chain([login]).collect();
        let found = self.people_named(&names).await?;
        if found.iter().any(|known| holds_login(known, login)) {
            return Err(DirectoryError::Taken);
        }
        let is_same = |known: &KnownPerson| match known.is_deleted() {
            true => external_id.is_some() && known.details.external_id.as_deref() == external_id,
            false => !known.record.is_provisioned,
        };
        let before = match found.into_iter().filter(is_same).min_by_key(KnownPerson::is_deleted) {
            Some(known) => known,
            None => Box::pin(self.claim_account(&new.login, None, takes_over)).await?.0,
        };
        Box::pin(self.replace_person(&before, new)).await
    }

    pub async fn replace_person(
        &self,
        before: &KnownPerson,
        new: &ProvisionedPerson,
    ) -> Result<KnownPerson, DirectoryError> {
        new.check()?;
        let login = NameHash::of_login(&self.app, &new.login);
        let is_other = |known: &KnownPerson| known.user != before.user && holds_login(known, login);
        if !holds_login(before, login) && self.people_named(&[login]).await?.iter().any(is_other) {
            return Err(DirectoryError::Taken);
        }
        let mut wanted = before.clone();
        wanted.record.is_provisioned = true;
        wanted.record.status = if new.is_enabled { PersonStatus::Enabled } else { PersonStatus::Disabled };
        wanted.details.login.clone_from(&new.login);
        wanted.details.external_id.clone_from(&new.external_id);
        wanted.details.attributes.clone_from(&new.attributes);
        wanted.details.profile =
            core::usable_profile(new.name.as_deref(), new.picture.as_deref(), new.mail_address.as_deref());
        // A request that only renames must not enable a person whom another request is disabling.
        let switches = !new.is_enabled || !before.is_enabled();
        let is_stored = before.record.version > 0;
        if switches && is_stored {
            Box::pin(self.switch_account(before, new.is_enabled)).await?;
        }
        let person = self.save(before, wanted).await?;
        // The id of a new person is only certain once the person is stored.
        if switches && !is_stored {
            Box::pin(self.switch_account(before, new.is_enabled)).await?;
        }
        Box::pin(self.describe_account(&person)).await?;
        Ok(person)
    }

    /// Disables the person, and removes them from the directory's groups. Messages and name stay until an erasure.
    pub async fn delete_person(&self, before: &KnownPerson) -> Result<(), DirectoryError> {
        Box::pin(self.switch_account(before, false)).await?;
        Box::pin(self.leave_all_groups(&before.user)).await?;
        let mut wanted = before.clone();
        wanted.record.status = PersonStatus::Deleted;
        wanted.record.groups.clear();
        wanted.details.attributes.clear();
        self.save(before, wanted).await.map(drop)
    }
}

/// True if SCIM has given the person this login name, which no other one can then get.
fn holds_login(person: &KnownPerson, login: NameHash) -> bool {
    person.record.is_provisioned && !person.is_deleted() && person.record.login == login
}
