//! Creates, replaces and deletes people, as SCIM does. After a conflict the caller reads the person and tries again.

use chat::directory::{NameHash, PersonStatus};
use chat::limits;

use super::{AdmissionRules, Directory, DirectoryError, KnownPerson, ProvisionedPerson};

impl ProvisionedPerson {
    fn check(&self) -> Result<(), DirectoryError> {
        // Checked before an account is given or made.
        let bytes = serde_json::to_string(&self.attributes).expect("plain fields serialize").len();
        if bytes > limits::DIRECTORY_PERSON_BYTES {
            return Err(DirectoryError::Invalid("the attributes of this person are too large"));
        }
        let fits = |text: &String| text.len() <= limits::DIRECTORY_NAME_BYTES;
        if fits(&self.login) && self.external_id.as_ref().is_none_or(fits) {
            return Ok(());
        }
        Err(DirectoryError::Invalid("userName and externalId have at most 255 bytes"))
    }
}

impl Directory {
    /// Creates a person, with a new account or with one that is theirs already.
    pub async fn provision_person(
        &self,
        new: &ProvisionedPerson,
        rules: AdmissionRules<'_>,
    ) -> Result<KnownPerson, DirectoryError> {
        new.check()?;
        let login = NameHash::of_login(&self.app, &new.login);
        if self.people_named(&[login]).await?.iter().any(|known| holds_login(known, login)) {
            return Err(DirectoryError::Taken);
        }
        let (before, _) = Box::pin(self.settle(&new.arrival(), &self.domains().await?, rules)).await?;
        // A former attempt may have ended before the account was linked.
        Box::pin(self.describe_account(&before)).await?;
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
        // Clients look for the userName before they create a person, and would write a newcomer over a leaver.
        let ids = before.details.external_id.as_ref().zip(new.external_id.as_ref());
        if before.record.status == PersonStatus::Disabled && ids.is_some_and(|(old, new)| old != new) {
            return Err(DirectoryError::Invalid(
                "the externalId of a disabled user cannot change: for a new person, delete this one first",
            ));
        }
        // A request that only renames must not enable a person whom another request is disabling.
        if !new.is_enabled || !before.is_enabled() {
            Box::pin(self.switch_account(before, new.is_enabled)).await?;
        }
        let person = self.save(before, before.provisioned(new)).await?;
        if let Some(address) = new.arrival().address {
            self.accounts().vouch(&person.user, address).await?;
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
