//! A list of people that was read from a file, and what its import changes. The command line and the console share it.

use serde::{Deserialize, Serialize};

use crate::users::{ListedAccount, ListedUser};

/// With this first argument, the program reads a file from standard input and prints a `Result<ReadList, String>`. A
/// second argument names the sheet. Only nodes use it.
pub const READ_LIST_ARGUMENT: &str = "--read-list-for-console";

#[derive(Debug, Serialize, Deserialize)]
pub struct ReadList {
    pub layout: ListLayout,
    pub people: Vec<ReadPerson>,
    /// Rows that cannot be imported.
    pub problems: Vec<RowNote>,
    /// Rows that are no people, and changes to values.
    pub remarks: Vec<RowNote>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct ListLayout {
    pub separator: char,
    /// The first one was read. A text has none.
    pub sheets: Vec<String>,
    /// Each field with the title of its column.
    pub columns: Vec<(String, String)>,
    /// The titles of the other columns.
    pub unused: Vec<String>,
}

/// A sentence about a row.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowNote {
    pub row: u64,
    pub text: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct ReadPerson {
    pub row: u64,
    pub listed: ListedUser,
    /// The id was made of the mail address.
    pub has_id_of_address: bool,
    /// The id was made of the name.
    pub has_id_of_name: bool,
}

impl ReadPerson {
    /// The change for this person, or a sentence that says why there can be none.
    pub fn change(&self, account: ListedAccount, makes_passwords: bool) -> Result<PlannedChange, String> {
        let user = &self.listed.user;
        match account {
            ListedAccount::None => Ok(PlannedChange::Create),
            ListedAccount::SameAddress(_) if self.has_id_of_address || self.has_id_of_name => Ok(PlannedChange::Keep),
            // An id of its own says that this is another person, such as a second child with a parent's address.
            ListedAccount::SameAddress(_) => Ok(PlannedChange::Create),
            ListedAccount::Erased => Err(format!(
                "user {user} was erased, and the id cannot be used again: add another one in a column \"user\""
            )),
            ListedAccount::OtherSpelling(existing) => Err(format!(
                "user {user} exists as {existing}: ids that differ only in case are the same user. Write {existing}, or add another id in a column \"user\""
            )),
            // People change their names themselves, but not their mail addresses.
            ListedAccount::Exists { differs: true, .. } if self.has_id_of_address => Err(format!(
                "user {user} exists, with another name or mail address: if this is another person, add an id in a column \"user\""
            )),
            ListedAccount::Exists { has_password, is_complete, differs } => {
                let password = !has_password && (makes_passwords || self.listed.password.is_some());
                // An equal id that nobody chose must not give a stranger the account's password or its reset by mail.
                if (self.has_id_of_address || self.has_id_of_name) && (!is_complete || differs && password) {
                    return Err(format!(
                        "user {user} exists, and may be another person: add a column \"user\", with {user} for the same person or else another id"
                    ));
                }
                let lacks_something = password || !is_complete;
                Ok(if lacks_something { PlannedChange::Complete { password } } else { PlannedChange::Keep })
            }
        }
    }
}

/// The change that the import makes for a user of the list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PlannedChange {
    /// A new account.
    Create,
    /// The account exists, and gets what it lacks. `password` says whether it gets its first one.
    Complete { password: bool },
    /// The account exists, and stays as it is.
    Keep,
}

impl PlannedChange {
    /// The user gets the list's password, or a generated one.
    pub fn gives_password(self) -> bool {
        matches!(self, Self::Create | Self::Complete { password: true })
    }
}
