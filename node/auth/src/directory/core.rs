//! Decides which person a login means, which id a new person gets, and which of a directory's texts are usable.

use chat::directory::{DirectoryPerson, NameHash, OwnedProfile, PersonStatus};
use chat::ids::{AppId, KeyId, UserId};
use chat::limits;
use node_base::mail_address;
use node_base::names::{NamedBy, display_name};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// Bytes of a new id that come from the login name, and from the directory's name. A number has to fit after them.
const ID_LOGIN_BYTES: usize = 40;
const ID_DIRECTORY_BYTES: usize = 16;
/// People of one directory whose login names give the same id.
const NAMESAKES: usize = 100;

/// A person, as a provider or an LDAP server describes them at a login. The directory owns the parts that it supplies.
#[derive(Debug, Clone, Default)]
pub struct OutsideIdentity {
    /// It never changes, and no other person gets it.
    pub subject: String,
    /// The name with which the person logs in there. The id of a new account is derived from it.
    pub login: String,
    pub name: Option<String>,
    /// An address that the directory has verified.
    pub mail_address: Option<String>,
    pub picture: Option<String>,
    /// The names of the person's groups. With `None` they stay as they are.
    pub groups: Option<Vec<String>>,
}

impl OutsideIdentity {
    pub(super) fn login_name(&self) -> &str {
        let names = [self.login.trim(), self.mail_address.as_deref().unwrap_or_default()];
        let is_usable = |name: &&str| (1..=limits::DIRECTORY_NAME_BYTES).contains(&name.len());
        names.into_iter().find(is_usable).unwrap_or(&self.subject)
    }

    /// The names by which the directory may know the person, the most certain one first.
    pub(super) fn names(&self, app: &AppId) -> Vec<NameHash> {
        let certain = [NameHash::of_subject(app, &self.subject), NameHash::of_external_id(app, &self.subject)];
        let logins = [Some(self.login_name()), self.mail_address.as_deref()];
        certain.into_iter().chain(logins.into_iter().flatten().map(|login| NameHash::of_login(app, login))).collect()
    }
}

/// The sealed part of a [`DirectoryPerson`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PersonDetails {
    pub subject: Option<String>,
    pub login: String,
    pub external_id: Option<String>,
    pub profile: OwnedProfile,
    /// The picture from the last login. It counts unless SCIM has one, which few of its clients send.
    pub(crate) login_picture: Option<String>,
    /// The resource as SCIM has written it.
    pub attributes: Map<String, Value>,
}

impl PersonDetails {
    pub(super) fn owned_profile(&self) -> OwnedProfile {
        let picture = self.profile.picture.clone().or_else(|| self.login_picture.clone());
        OwnedProfile { picture, ..self.profile.clone() }
    }
}

/// A person of a directory with the decrypted details.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KnownPerson {
    pub user: UserId,
    pub record: DirectoryPerson,
    pub details: PersonDetails,
}

impl KnownPerson {
    /// A person who is not stored yet.
    pub(super) fn new(user: UserId) -> Self {
        Self { user, record: DirectoryPerson::default(), details: PersonDetails::default() }
    }

    pub fn is_enabled(&self) -> bool {
        self.record.status == PersonStatus::Enabled
    }

    pub fn is_deleted(&self) -> bool {
        self.record.status == PersonStatus::Deleted
    }

    /// The person after a login. Two writers would undo each other's changes, so SCIM's values stay.
    pub(super) fn after_login(&self, login: &OutsideIdentity) -> Self {
        let mut details = PersonDetails { subject: Some(login.subject.clone()), ..self.details.clone() };
        let profile = usable_profile(login.name.as_deref(), login.picture.as_deref(), login.mail_address.as_deref());
        details.login_picture.clone_from(&profile.picture);
        if !self.record.is_provisioned {
            login.login_name().clone_into(&mut details.login);
            details.profile = OwnedProfile { picture: None, ..profile };
        }
        Self { details, ..self.clone() }
    }
}

/// The person that a login means. `found` is in the order of [`OutsideIdentity::names`]. A person who has logged in is
/// only found by the subject, because a name can pass to another person.
pub(super) fn choose(found: Vec<KnownPerson>, subject: &str) -> Option<KnownPerson> {
    let may_be_meant = |person: &KnownPerson| person.details.subject.as_ref().is_none_or(|known| known == subject);
    found.into_iter().filter(may_be_meant).min_by_key(KnownPerson::is_deleted)
}

/// The ids that a new person may get, the best one first: `alice`, `alice-acme`, `alice-acme-2`.
pub(super) fn user_ids(login: &str, directory: &KeyId) -> Vec<UserId> {
    let without_domain = login.split('@').next().and_then(|name| name.rsplit('\\').next()).unwrap_or_default();
    let ascii = deunicode::deunicode(without_domain).to_ascii_lowercase();
    let words = ascii.split(|sign: char| !sign.is_ascii_alphanumeric() && !matches!(sign, '.' | '_' | '-'));
    let mut base = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-");
    base.truncate(ID_LOGIN_BYTES);
    if !base.contains(|sign: char| sign.is_ascii_alphanumeric()) {
        "user".clone_into(&mut base);
    }
    let mut suffix = directory.as_str().to_ascii_lowercase();
    suffix.truncate(ID_DIRECTORY_BYTES);
    let numbered = (2..NAMESAKES).map(|number| format!("{base}-{suffix}-{number}"));
    [base.clone(), format!("{base}-{suffix}")].into_iter().chain(numbered).filter_map(|id| id.parse().ok()).collect()
}

/// A name of a person or a group, as it is stored. A long one is cut, because the directory cannot be told to do so.
pub(super) fn usable_name(name: &str) -> Option<String> {
    let line = name.replace(char::is_control, " ");
    let line = line.trim();
    display_name(&line[..line.floor_char_boundary(limits::NAME_BYTES)], NamedBy::App).ok()
}

/// Leaves out what a profile cannot have. That must not keep a person from logging in.
pub(super) fn usable_profile(name: Option<&str>, picture: Option<&str>, address: Option<&str>) -> OwnedProfile {
    let is_picture = |url: &&str| {
        url.starts_with("https://") && url.len() <= limits::PROFILE_AVATAR_BYTES && !url.contains(char::is_control)
    };
    OwnedProfile {
        name: name.and_then(usable_name),
        picture: picture.filter(is_picture).map(str::to_owned),
        mail_address: address.and_then(|text| mail_address::read(text.trim()).ok()).map(|valid| valid.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn person(user: &str, subject: Option<&str>, status: PersonStatus) -> KnownPerson {
        let mut person = KnownPerson::new(user.parse().unwrap());
        person.details.subject = subject.map(str::to_owned);
        person.record.status = status;
        person
    }

    #[test]
    fn every_login_name_gives_ids() {
        let ids = |login: &str| user_ids(login, &KeyId::new("Acme").unwrap());
        let first: Vec<String> = ids("Alice@acme.example").iter().take(3).map(UserId::to_string).collect();
        assert_eq!(first, ["alice", "alice-acme", "alice-acme-2"]);
        for (login, id) in [("CORP\\j.doe", "j.doe"), ("Jörg O'Neil", "jorg-o-neil"), ("..", "user"), ("@", "user")] {
            assert_eq!(ids(login)[0].as_str(), id);
        }
        assert_eq!(user_ids(&"ä".repeat(200), &KeyId::new("d".repeat(64)).unwrap()).len(), NAMESAKES);
    }

    #[test]
    fn a_name_that_passes_to_another_person_does_not_bring_the_account() {
        use PersonStatus::{Deleted, Disabled, Enabled};
        let chosen = |found| choose(found, "new").map(|person| person.user.to_string());
        assert_eq!(chosen(vec![person("former", Some("old"), Enabled)]), None);
        assert_eq!(chosen(vec![person("a", Some("new"), Disabled), person("b", None, Enabled)]).unwrap(), "a");
        assert_eq!(chosen(vec![person("a", Some("new"), Deleted), person("b", None, Enabled)]).unwrap(), "b");
        assert_eq!(chosen(vec![person("a", None, Deleted)]).unwrap(), "a", "so that the login is refused");
    }

    #[test]
    fn a_login_does_not_undo_what_scim_has_written() {
        let login = OutsideIdentity {
            subject: "1".to_owned(),
            login: "ann".to_owned(),
            name: Some("Ann\nLee".to_owned()),
            mail_address: Some("no address".to_owned()),
            picture: Some("https://acme.example/ann.png".to_owned()),
            groups: None,
        };
        let mut known = person("ann", None, PersonStatus::Enabled);
        let owned = known.after_login(&login).details.owned_profile();
        assert_eq!((owned.name.as_deref(), owned.mail_address), (Some("Ann Lee"), None));
        known.record.is_provisioned = true;
        known.details.profile.name = Some("Dr Lee".to_owned());
        let owned = known.after_login(&login).details.owned_profile();
        assert_eq!((owned.name.as_deref(), owned.picture), (Some("Dr Lee"), login.picture));
    }
}
