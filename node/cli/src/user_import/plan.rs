//! The planned changes: the list, compared with the accounts that exist.

use chat::ids::AppId;
use chat::limits;
use futures_util::{StreamExt, TryStreamExt, stream};
use node_control::client::{AdminClient, AdminError};
use node_control::users::{ListedAccount, ListedUser, UserList};

use super::core::{IdSource, Person, RowNote};
use super::transfer::{AT_ONCE, batches};

/// The change that the import makes for a user of the list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PlannedChange {
    /// A new account.
    Create,
    /// The account exists, and gets what it lacks. `password` says whether it gets its first one.
    Complete { password: bool },
    /// The account exists, and stays as it is.
    Keep,
}

impl PlannedChange {
    /// The user gets the list's password, or a generated one.
    pub(super) fn gives_password(self) -> bool {
        matches!(self, Self::Create | Self::Complete { password: true })
    }
}

#[derive(Debug)]
pub(super) struct PlannedUser {
    pub(super) person: Person,
    pub(super) change: PlannedChange,
    /// The account has one already.
    pub(super) has_password: bool,
}

impl From<&Person> for ListedUser {
    fn from(person: &Person) -> Self {
        let Person { user, name, mail_address, password, .. } = person;
        Self {
            user: user.clone(),
            name: name.clone(),
            mail_address: mail_address.clone(),
            password: password.as_ref().map(|password| password.as_str().to_owned()),
        }
    }
}

/// Asks which of the people have accounts. People who cannot have one are added to `problems`.
pub(super) async fn plan(
    admin: &AdminClient,
    app: &AppId,
    people: Vec<Person>,
    makes_passwords: bool,
    problems: &mut Vec<RowNote>,
) -> Result<Vec<PlannedUser>, AdminError> {
    let listed: Vec<ListedUser> =
        people.iter().map(|person| ListedUser { password: None, ..ListedUser::from(person) }).collect();
    let requests = batches(&listed, limits::API_USERS).map(|batch| {
        let list = UserList { users: batch.to_vec() };
        async move { admin.compare_users(app, &list).await }
    });
    let accounts: Vec<Vec<ListedAccount>> = stream::iter(requests).buffered(AT_ONCE).try_collect().await?;
    let mut planned = Vec::with_capacity(people.len());
    for (person, account) in people.into_iter().zip(accounts.into_iter().flatten()) {
        let has_password = matches!(account, ListedAccount::Exists { has_password: true, .. });
        match change(&person, account, makes_passwords) {
            Ok(change) => {
                planned.push(PlannedUser { person, change, has_password });
            }
            Err(text) => problems.push(RowNote { row: person.row, text }),
        }
    }
    Ok(planned)
}

fn change(person: &Person, account: ListedAccount, makes_passwords: bool) -> Result<PlannedChange, String> {
    let user = &person.user;
    match account {
        ListedAccount::None => Ok(PlannedChange::Create),
        ListedAccount::Erased => Err(format!(
            "user {user} was erased, and the id cannot be used again: add another one in a column \"user\""
        )),
        ListedAccount::OtherSpelling(existing) => Err(format!(
            "user {user} exists as {existing}: ids that differ in capitals alone are one person. Write {existing}, or add another id in a column \"user\""
        )),
        // People change their names themselves, but not their mail addresses.
        ListedAccount::Exists { differs: true, .. } if person.id_from == IdSource::MailAddress => Err(format!(
            "user {user} exists, with another name or mail address: if this is another person, add an id in a column \"user\""
        )),
        ListedAccount::Exists { has_password, is_complete, .. } => {
            let password = !has_password && (makes_passwords || person.password.is_some());
            let lacks_something = password || !is_complete;
            Ok(if lacks_something { PlannedChange::Complete { password } } else { PlannedChange::Keep })
        }
    }
}

#[cfg(test)]
mod tests {
    use chat::ids::UserId;

    use super::*;

    #[test]
    fn an_account_gets_only_what_it_lacks_and_belongs_to_one_person() {
        let person = |id_from| Person {
            row: 2,
            user: UserId::new("anna").unwrap(),
            id_from,
            name: None,
            mail_address: Some("anna@example.org".to_owned()),
            password: None,
        };
        let exists = |has_password, is_complete, differs| ListedAccount::Exists { has_password, is_complete, differs };
        let of_list = |account, makes_passwords| change(&person(IdSource::List), account, makes_passwords).unwrap();
        assert_eq!(of_list(ListedAccount::None, false), PlannedChange::Create);
        assert_eq!(of_list(exists(true, true, true), true), PlannedChange::Keep);
        assert_eq!(of_list(exists(false, true, false), false), PlannedChange::Keep);
        assert_eq!(of_list(exists(false, true, false), true), PlannedChange::Complete { password: true });
        assert_eq!(of_list(exists(true, false, false), true), PlannedChange::Complete { password: false });
        let other = change(&person(IdSource::MailAddress), exists(true, true, true), false).unwrap_err();
        assert!(other.contains("another person"), "{other}");
    }
}
