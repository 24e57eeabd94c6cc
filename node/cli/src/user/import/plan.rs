//! The planned changes: the list, compared with the accounts that exist.

use chat::ids::AppId;
use chat::limits;
use futures_util::{StreamExt, TryStreamExt, stream};
use node_control::client::{AdminClient, AdminError};
use node_control::spreadsheets::{PlannedChange, ReadPerson};
use node_control::users::{ListedAccount, ListedUser, UserList, shared_address_warning};

use super::core::{IdSource, Person, RowNote};
use super::transfer::{AT_ONCE, batches};

#[derive(Debug)]
pub(super) struct PlannedUser {
    pub(super) person: Person,
    pub(super) change: PlannedChange,
    /// The account has one already.
    pub(super) has_password: bool,
    /// Another account has the mail address too.
    pub(super) warning: Option<String>,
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

impl From<&Person> for ReadPerson {
    fn from(person: &Person) -> Self {
        Self {
            row: person.row,
            listed: person.into(),
            has_id_of_address: person.id_from == IdSource::MailAddress,
            has_id_of_name: person.id_from == IdSource::Name,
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
        let list = UserList { users: batch.to_vec(), must_change: Vec::new() };
        async move { admin.compare_users(app, &list).await }
    });
    let accounts: Vec<Vec<ListedAccount>> = stream::iter(requests).buffered(AT_ONCE).try_collect().await?;
    let mut planned = Vec::with_capacity(people.len());
    for (mut person, account) in people.into_iter().zip(accounts.into_iter().flatten()) {
        let has_password = matches!(account, ListedAccount::Exists { has_password: true, .. });
        match ReadPerson::from(&person).change(account.clone(), makes_passwords) {
            Ok(change) => {
                let mut warning = None;
                match account {
                    ListedAccount::SameAddress(holder) if change == PlannedChange::Keep => person.user = holder,
                    ListedAccount::SameAddress(holder) => warning = Some(shared_address_warning(&holder)),
                    _ => {}
                }
                planned.push(PlannedUser { person, change, has_password, warning });
            }
            Err(text) => problems.push(RowNote { row: person.row, text }),
        }
    }
    Ok(planned)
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
        let of_list = |account, makes_passwords| {
            ReadPerson::from(&person(IdSource::List)).change(account, makes_passwords).unwrap()
        };
        assert_eq!(of_list(ListedAccount::None, false), PlannedChange::Create);
        assert_eq!(of_list(exists(true, true, true), true), PlannedChange::Keep);
        assert_eq!(of_list(exists(false, true, false), false), PlannedChange::Keep);
        assert_eq!(of_list(exists(false, true, false), true), PlannedChange::Complete { password: true });
        assert_eq!(of_list(exists(true, false, false), true), PlannedChange::Complete { password: false });
        let other =
            ReadPerson::from(&person(IdSource::MailAddress)).change(exists(true, true, true), false).unwrap_err();
        assert!(other.contains("another person"), "{other}");
        for id_from in [IdSource::MailAddress, IdSource::Name] {
            let change = |account| ReadPerson::from(&person(id_from)).change(account, true);
            assert!(change(exists(true, false, false)).is_err() && change(exists(false, true, true)).is_err());
            assert_eq!(change(exists(false, true, false)), Ok(PlannedChange::Complete { password: true }));
        }
    }
}
