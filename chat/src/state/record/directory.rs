//! Records of directories, and the links of the accounts, groups, keys and staff accounts that belong to them.

use serde::{Deserialize, Serialize};

use crate::directory::index::{DirectoryDomains, IndexedAccount};
use crate::directory::{DirectoryGroup, DirectoryPerson};
use crate::ids::{AppId, GroupId, KeyId, UserId};
use crate::state::key::Space;
use crate::stored;

/// A person who has the name whose hash is in the key. Several people can have the same name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PersonOfName {
    pub user: UserId,
}

/// The group that has the name whose hash is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupOfName {
    pub group: GroupId,
}

/// A directory owns the account, and always its password. The user is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkedAccount {
    pub directory: KeyId,
    pub owns_name: bool,
    pub owns_picture: bool,
    pub owns_mail_address: bool,
    pub is_disabled: bool,
    /// The app has deactivated the account as well. The directory does not undo that.
    pub is_deactivated_here: bool,
}

/// A directory owns the name and the members of the group in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkedGroup {
    pub directory: KeyId,
}

/// The API key whose id is in the key is valid for SCIM.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScimKey {
    pub app: AppId,
    pub directory: KeyId,
    /// A local account with the id of a new person becomes that person's.
    pub takes_over: bool,
    /// Staff who log in by a provider with the directory's name are linked to its people.
    pub covers_staff: bool,
}

/// The person that the staff account in the key belongs to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkedStaff {
    pub app: AppId,
    pub user: UserId,
}

stored! {
    DirectoryPerson in DirectoryPerson: DIRECTORY {
        version: G1, status: G2, is_provisioned: G1, subject: G3, login: G3, external_id: G3, details: G3, groups: G3,
        are_groups_changing: G1, created_ms: G2, modified_ms: G2,
    } => DIRECTORY_PEOPLE.preserved();
    PersonOfName in PersonOfName, AccountOfName: DIRECTORY { user: G3 } => USER_INDEX.erased(ByOwnRule);
    IndexedAccount in IndexedAccount: DIRECTORY { address: G3, logins: G2, doubts: G3 } => DIRECTORY_PEOPLE;
    DirectoryDomains in DirectoryDomains: APP { domains: G1 } => APP_SETTINGS;
    LinkedAccount in LinkedAccount: DIRECTORY {
        directory: G2, owns_name: G1, owns_picture: G1, owns_mail_address: G1, is_disabled: G2, is_deactivated_here: G2,
    } => DIRECTORY_PEOPLE.erased(ByUserKey);
    DirectoryGroup in DirectoryGroup: APP {
        name: G2, name_hash: G1, external_id: G1, is_provisioned: G1, created_ms: G1, modified_ms: G1,
    } => DIRECTORY_GROUPS;
    GroupOfName in GroupOfName: OPERATION { group: G1 } => DIRECTORY_GROUPS;
    LinkedGroup in LinkedGroup: OPERATION { directory: G1 } => DIRECTORY_GROUPS;
    ScimKey in ScimKey: APP { app: G1, directory: G1, takes_over: G1, covers_staff: G1 } => APP_KEYS;
    LinkedStaff in LinkedStaff: STAFF { app: G1, user: G3 } => STAFF_LINKS;
}
