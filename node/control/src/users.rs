//! Lists of users that are compared with an app's accounts, or imported.

use chat::ids::UserId;
use serde::{Deserialize, Serialize};

/// A user of a list. `Debug` shows no password.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListedUser {
    pub user: UserId,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mail_address: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
}

impl std::fmt::Debug for ListedUser {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "ListedUser({})", self.user)
    }
}

/// The account of a listed user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ListedAccount {
    /// There is none.
    None,
    /// The person has an account whose id differs in capitals alone.
    OtherSpelling(UserId),
    /// There is none with this id, but this account has the listed mail address.
    SameAddress(UserId),
    /// The user was erased, and the id cannot be used again.
    Erased,
    Exists {
        has_password: bool,
        /// The account has a name and a mail address, as far as the list has them.
        is_complete: bool,
        /// The mail addresses of the account and the list differ. If the list has none, the same for the names. `false`
        /// if there is nothing to compare.
        differs: bool,
    },
}

/// Users to import, or to compare with the accounts that exist.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UserList {
    pub users: Vec<ListedUser>,
    /// These users have to replace the password of the list at their first login, within a week.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub must_change: Vec<UserId>,
}

/// The response to an import, in the order of the list.
#[derive(Debug, Deserialize)]
pub struct ListedUserResults {
    pub results: Vec<ListedUserResult>,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct ListedUserResult {
    pub created: bool,
    /// `account_exists` if the user has an account with a password.
    #[serde(default)]
    pub problem: Option<ListedUserProblem>,
    /// The account got a mail address that another one has too.
    #[serde(default)]
    pub warning: Option<String>,
}

/// The warning for an account that gets the mail address of `holder`.
pub fn shared_address_warning(holder: &UserId) -> String {
    format!("user {holder} has this mail address too, so this account cannot log in with it and must use its user id")
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct ListedUserProblem {
    pub name: String,
    pub message: String,
    pub retryable: bool,
}
