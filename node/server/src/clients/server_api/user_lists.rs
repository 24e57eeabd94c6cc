//! Lists of users that staff import. The import itself is that of an app's backend ([`users::import`]).

use std::collections::{BTreeMap, BTreeSet};

use actix_web::HttpRequest;
use chat::command::UserCommand;
use chat::errors::ErrorCode;
use chat::ids::{AppId, UserId};
use chat::limits;
use chat::login::folded_id;
use chat::state::query;
use chat::user::{ItemKey, ItemValue};
use cluster::Cluster;
use futures_util::future::join_all;
use node_auth::new_password;
use node_auth::registration::ignores_capitals;
use node_base::clock::unix_ms;
use node_control::users::{ListedAccount, ListedUser, UserList};
use storage::{StorageError, TextKind};

use super::call::{ApiCall, storage_problem};
use super::for_staff::StaffApi;
use super::passwords::seal_password;
use super::problem::ApiProblem;
use super::users::{self, Imported, ImportedUser};
use crate::people::access::{StaffActor, Takeover};
use crate::people::privacy::change_watch::Watched;
use crate::people::search::AddressWish;

impl StaffApi {
    /// The account of each listed user, in the order of the list.
    pub(crate) async fn compare_users(
        &self,
        app: AppId,
        staff: StaffActor,
        request: &HttpRequest,
        list: Vec<ListedUser>,
    ) -> Result<Vec<ListedAccount>, ApiProblem> {
        let call = self.call(app, staff, request).await?;
        users::check_count(list.len())?;
        call.show_people(list.iter().map(|listed| &listed.user));
        let wish = |listed: &ListedUser| {
            Some(AddressWish { user: listed.user.clone(), address: listed.mail_address.clone()?, has_password: true })
        };
        let wishes: Vec<AddressWish> = list.iter().filter_map(wish).collect();
        let holders = Box::pin(call.services().user_search.other_holders(&call.app, &wishes)).await?;
        let holders: BTreeMap<_, _> =
            wishes.into_iter().zip(holders).filter_map(|(wish, holder)| Some((wish.user, holder?))).collect();
        let app = AppId::clone(&call.app);
        let texts = call.services().texts.clone();
        let read = move |cluster: &Cluster| {
            // Reads all accounts before an error is returned, so that missing records are requested together.
            let account = |listed: &ListedUser| {
                Ok(match (compare(cluster, &texts, &app, listed)?, holders.get(&listed.user)) {
                    (ListedAccount::None, Some(holder)) => ListedAccount::SameAddress(holder.clone()),
                    (account, _) => account,
                })
            };
            list.iter().map(account).collect::<Vec<_>>()
        };
        let accounts = call.services().cluster.reading_all(read).await.ok_or(ErrorCode::Internal)?;
        accounts.into_iter().collect::<Result<_, _>>().map_err(storage_problem)
    }

    /// Imports users as a backend does. In addition, users who have an account without a password get that of the list.
    pub(crate) async fn import_users(
        &self,
        app: AppId,
        staff: StaffActor,
        request: &HttpRequest,
        UserList { users: mut list, must_change }: UserList,
    ) -> Result<Imported, ApiProblem> {
        let call = self.call(app, staff, request).await?;
        users::check_count(list.len())?;
        let listed = Watched::Accounts(list.iter().map(|listed| listed.user.clone()).collect());
        call.record_for_key("api.users.import", "", listed).await?;
        // An account can be created only with a permanent password, so these are set afterwards.
        let mut temporary = Vec::new();
        for ListedUser { user, password, .. } in &mut list {
            let user = user.clone();
            temporary.push(password.take_if(|_| must_change.contains(&user)).map(|password| (user, password)));
        }
        let first_passwords = set_first_passwords(&call, &mut list).await?;
        let mut imported = users::import(&call, list.into_iter().map(Into::into).collect()).await?;
        for (result, first_password) in imported.results.iter_mut().zip(first_passwords) {
            match first_password {
                Some(Err(problem)) => result.problem = Some(problem.to_body()),
                // The import found the password that was just set.
                Some(Ok(())) => drop(result.problem.take_if(|problem| problem.is(ErrorCode::AccountExists))),
                None => {}
            }
        }
        for (result, temporary) in imported.results.iter_mut().zip(temporary) {
            // An account that has a password keeps it, because its result is `account_exists`.
            if let Some((user, password)) = temporary.filter(|_| result.problem.is_none()) {
                let set = Box::pin(set_temporary_password(&call, user, &password)).await;
                result.problem = set.err().map(|problem| problem.to_body());
            }
        }
        Ok(imported)
    }
}

impl From<ListedUser> for ImportedUser {
    fn from(ListedUser { user, name, mail_address, password }: ListedUser) -> Self {
        Self {
            user: user.to_string(),
            password,
            password_hash: None,
            name,
            mail_address,
            kind: None,
            avatar: None,
            fields: None,
            updates: false,
        }
    }
}

fn compare(
    cluster: &Cluster,
    texts: &storage::Texts,
    app: &AppId,
    listed: &ListedUser,
) -> Result<ListedAccount, StorageError> {
    let user = &listed.user;
    if texts.is_erased(app, user) {
        return Ok(ListedAccount::Erased);
    }
    let Some(view) = cluster.view(cluster.home_shard(app, user)) else { return Ok(ListedAccount::None) };
    let account = query::account(&view, app, user);
    let profile = query::item(&view, app, user, &ItemKey::Profile);
    let address = query::mail_address(&view, app, user)?;
    let Some(account) = account? else {
        if !ignores_capitals(cluster, app)? {
            return Ok(ListedAccount::None);
        }
        let folded = folded_id(user);
        let Some(view) = cluster.view(cluster.home_shard(app, &folded)) else { return Ok(ListedAccount::None) };
        let other = query::spelled_account(&view, app, &folded)?.filter(|other| other != user);
        return Ok(other.map_or(ListedAccount::None, ListedAccount::OtherSpelling));
    };
    let name = match profile? {
        Some(ItemValue::Profile(profile)) => Some(texts.open(app, user, TextKind::Profile("name"), &profile.name)),
        _ => None,
    };
    let address = address.map(|sealed| texts.open(app, user, TextKind::MailAddress, &sealed));
    let has_name = name.is_some() || listed.name.is_none();
    let has_address = address.is_some() || listed.mail_address.is_none();
    let compared = match (address, &listed.mail_address) {
        (Some(known), Some(listed)) => Some((known, listed)),
        _ => name.zip(listed.name.as_ref()),
    };
    Ok(ListedAccount::Exists {
        has_password: account.password.is_some(),
        is_complete: has_name && has_address,
        differs: compared.is_some_and(|(known, listed)| known.to_lowercase() != listed.to_lowercase()),
    })
}

/// Sets the password of each listed user whose account has none, and removes it from the list. `None` for all others.
async fn set_first_passwords(
    call: &ApiCall,
    list: &mut [ListedUser],
) -> Result<Vec<Option<Result<(), ApiProblem>>>, ApiProblem> {
    // A password that was just set through another node stays.
    let cluster = &call.services().cluster;
    let homes: BTreeSet<_> = list.iter().map(|listed| cluster.home_shard(&call.app, &listed.user)).collect();
    call.await_shards(homes).await?;
    let users = list.iter().map(|listed| listed.user.clone()).collect();
    let accounts = users::existing_accounts(call, users).await?;
    let set = list.iter_mut().zip(accounts).map(|(listed, account)| {
        let is_first = account.is_some_and(|account| account.password.is_none());
        let password = listed.password.take_if(|_| is_first);
        let user = listed.user.clone();
        let address = listed.mail_address.clone();
        async move {
            let password = password?;
            Some(set_first_password(call, user, password, address.as_deref()).await)
        }
    });
    Ok(join_all(set).await)
}

async fn set_temporary_password(call: &ApiCall, user: UserId, password: &str) -> Result<(), ApiProblem> {
    call.write_audit_record("api.user.password", &format!("user={user}")).await?;
    let sealed = seal_password(call, &user, password, None).await?;
    let identity = call.app.user(user.clone());
    let until_ms = unix_ms() + limits::FIRST_PASSWORD_MS;
    let set = new_password::set_first_password(&call.services().cluster, &identity, sealed, until_ms);
    call.change_way_in(&user, Takeover::Password, set).await?;
    call.on_password_set(user).await
}

/// The user had no password, so there are no sessions to end.
async fn set_first_password(
    call: &ApiCall,
    user: UserId,
    password: String,
    address: Option<&str>,
) -> Result<(), ApiProblem> {
    call.write_audit_record("api.user.password", &format!("user={user}")).await?;
    let password = Some(seal_password(call, &user, &password, address).await?);
    let set = call.change_user(user.clone(), UserCommand::SetPassword { password });
    call.change_way_in(&user, Takeover::Password, set).await?;
    call.on_password_set(user).await
}
