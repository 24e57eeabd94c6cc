//! An app's users.

use std::collections::BTreeMap;

use actix_web::{get, post, web};
use chat::app::{is_forbidden_for_new, is_reserved};
use chat::command::UserCommand;
use chat::errors::ErrorCode;
use chat::ids::{AppId, IdError, UserId};
use chat::limits;
use chat::sealed::SealedText;
use chat::state::record::Account;
use chat::state::{apps, query};
use chat::team::AccountDetails;
use chat::user::{AccountKind, ItemKey, Profile};
use cluster::{Cluster, ShardView};
use futures_util::future::join_all;
use node_auth::registration::{self, RegistrationError};
use node_auth::{AccountStatus, account_status, foreign};
use node_base::apps::quota;
use node_control::users::shared_address_warning;
use serde::{Deserialize, Serialize};
use storage::{StorageError, TextKind};
use utoipa::{IntoParams, ToSchema};

use super::Done;
use super::call::{ApiCall, read_all, storage_problem, view};
use super::input::{JsonBody, Parameters};
use super::passwords::seal_password;
use super::problem::{ApiProblem, ProblemBody, Refusals};
use super::profiles::{ProfileUpdate, check_kind, profile_update, seal_address, seal_profile};
use crate::people::privacy::change_watch::Watched;
use crate::people::search::{AddressWish, FoundUser, FoundUsers, Match, SearchQuery, SearchScope};

/// Nodes send each other all users up to the end of a page.
const SKIPPED_USERS: usize = 5_000;

/// Users to create. Some may exist already.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Import {
    #[schema(min_items = 1, max_items = 100)]
    users: Vec<ImportedUser>,
    /// `true` also gives existing accounts the names, pictures and fields of the request.
    update: Option<bool>,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ImportedUser {
    // Read as text, so that an id that is not valid concerns this user alone.
    #[schema(value_type = UserId)]
    pub(super) user: String,
    /// 8 to 256 bytes of UTF-8. Without a password, the user logs in with the app's tokens only.
    #[schema(min_length = 2, max_length = 256)]
    pub(super) password: Option<String>,
    /// The hash of the password from another service, instead of the password: argon2 or scrypt in PHC form, or bcrypt.
    #[schema(max_length = 256, example = "$2b$12$ZVTj4PSADtQ1dW4HUzjxG.4Elxe7EngifEdcEI0ObqKzdAptOpK2K")]
    pub(super) password_hash: Option<String>,
    /// The user's display name.
    #[schema(max_length = 128, example = "Alice Smith")]
    pub(super) name: Option<String>,
    /// The address to which the service sends mail.
    #[schema(max_length = 254, example = "alice@example.org")]
    pub(super) mail_address: Option<String>,
    /// The kind that the account has from its first moment, such as `limited` for a visitor.
    #[schema(value_type = Option<String>, pattern = "^(person|staff|bot|limited)$")]
    pub(super) kind: Option<AccountKind>,
    /// The address of a picture.
    #[schema(max_length = 512)]
    pub(super) avatar: Option<String>,
    /// Fields of the profile that the app defines. In an update, `null` removes a field.
    pub(super) fields: Option<BTreeMap<String, Option<String>>>,
    /// The request has `update`.
    #[serde(skip)]
    pub(super) updates: bool,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct Imported {
    /// One result for each user, in the order of the request.
    pub(super) results: Vec<ImportResult>,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct ImportResult {
    #[schema(value_type = UserId)]
    user: String,
    /// False if the account existed already, or was not created.
    created: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) problem: Option<ProblemBody>,
    /// The account got a mail address that another one has too, so it cannot log in with it. In words for people.
    #[serde(skip_serializing_if = "Option::is_none")]
    warning: Option<String>,
}

/// Creates accounts, and returns a result for each. It is safe to repeat. A user who has an account already gets the error
/// `account_exists` if the account or the request has a password, unless the request has `update`.
#[utoipa::path(tag = "users", request_body = Import, responses((status = 200, description = "A result for each user", body = Imported), Refusals), security(("api_key" = ["users:write"])))]
#[post("/users/import")]
pub(super) async fn import_users(call: ApiCall, body: JsonBody<Import>) -> Result<web::Json<Imported>, ApiProblem> {
    let Import { mut users, update } = body.into_inner();
    if update == Some(true) {
        users.iter_mut().for_each(|user| user.updates = true);
    }
    check_count(users.len())?;
    let subject = format!("users={}", users.len());
    call.record_change("api.users.import", &subject, Watched::Accounts(changing_accounts(&call, &users).await?))
        .await?;
    import(&call, users).await.map(web::Json)
}

/// The accounts that an import may create, or give an address. Many backends import a user before each login.
async fn changing_accounts(call: &ApiCall, users: &[ImportedUser]) -> Result<Vec<UserId>, ApiProblem> {
    let listed = users.iter().filter_map(|new| Some((new.user.trim().parse().ok()?, new.mail_address.is_some())));
    let listed: Vec<(UserId, bool)> = listed.collect();
    let changing = call.gather(move |call, cluster| {
        let found = read_all(&listed, |(user, has_address)| {
            let home = view(cluster, cluster.home_shard(&call.app, user))?;
            let is_new = query::account(&home, &call.app, user).map(|account| account.is_none());
            let gets_address = *has_address && query::mail_address(&home, &call.app, user)?.is_none();
            Ok::<_, StorageError>((is_new? || gets_address).then(|| user.clone()))
        })?;
        Ok(found.into_iter().flatten().collect())
    });
    changing.await
}

/// Checks the number of users in a list.
pub(super) fn check_count(users: usize) -> Result<(), ApiProblem> {
    if (1..=limits::API_USERS).contains(&users) {
        return Ok(());
    }
    Err(ApiProblem::new(ErrorCode::InvalidField, format!("users: from 1 to {}", limits::API_USERS)))
}

/// Imports the users of a request that is already in the audit log.
pub(super) async fn import(call: &ApiCall, users: Vec<ImportedUser>) -> Result<Imported, ApiProblem> {
    quota::load_remote_counts(&call.services().cluster, &call.app).await;
    let mut users_left = quota::users_left(&call.services().cluster, &call.app).map_err(storage_problem)?;
    let ids: Vec<Result<UserId, IdError>> = users.iter().map(|user| user.user.trim().parse()).collect();
    let valid = ids.iter().filter_map(|id| id.as_ref().ok().cloned()).collect();
    let mut accounts = existing_accounts(call, valid).await?.into_iter();
    let wish = |(new, id): (&ImportedUser, &Result<UserId, IdError>)| {
        // Staff may set a first password afterwards.
        let has_password = new.password.is_some() || new.password_hash.is_some() || call.staff.is_some();
        let address = node_base::mail_address::read(new.mail_address.as_deref()?).ok()?.to_string();
        Some(AddressWish { user: id.as_ref().ok()?.clone(), address, has_password })
    };
    let wishes: Vec<AddressWish> = users.iter().zip(&ids).filter_map(wish).collect();
    let holders = Box::pin(call.services().user_search.other_holders(&call.app, &wishes)).await?;
    let holders: BTreeMap<_, _> =
        wishes.into_iter().zip(holders).filter_map(|(wish, holder)| Some((wish.user, holder?))).collect();
    let mut imports = Vec::with_capacity(users.len());
    // These wait for the others, so that of two users in the list the first one gets a shared address first.
    let mut later_holders = Vec::new();
    for (place, (new, id)) in users.into_iter().zip(ids).enumerate() {
        let account = if id.is_ok() { accounts.next().flatten() } else { None };
        let is_within_limit = account.is_some() || users_left > 0;
        users_left = users_left.saturating_sub(u64::from(id.is_ok() && account.is_none()));
        let holder = id.as_ref().ok().and_then(|id| holders.get(id));
        let import = async move { (place, import_user(call, id, new, account, is_within_limit, holder).await) };
        if holder.is_some() { later_holders.push(import) } else { imports.push(import) }
    }
    let mut results = BTreeMap::from_iter(join_all(imports).await);
    results.extend(join_all(later_holders).await);
    Ok(Imported { results: results.into_values().collect() })
}

/// Returns the accounts that exist already. They do not count as new users.
pub(super) async fn existing_accounts(call: &ApiCall, users: Vec<UserId>) -> Result<Vec<Option<Account>>, ApiProblem> {
    let app = AppId::clone(&call.app);
    let read = move |cluster: &Cluster| {
        let account = |user| {
            let view = cluster.view(cluster.home_shard(&app, user));
            view.map_or(Ok(None), |view| query::account(&view, &app, user))
        };
        // Reads all accounts before an error is returned, so that missing records are requested together.
        users.iter().map(account).collect::<Vec<_>>()
    };
    let accounts = call.services().cluster.reading_all(read).await.ok_or(ErrorCode::Internal)?;
    accounts.into_iter().collect::<Result<Vec<_>, _>>().map_err(storage_problem)
}

async fn import_user(
    call: &ApiCall,
    id: Result<UserId, IdError>,
    new: ImportedUser,
    existing: Option<Account>,
    is_within_limit: bool,
    address_holder: Option<&UserId>,
) -> ImportResult {
    let user = new.user.clone();
    let mut warning = None;
    let result = async {
        let id = id.map_err(|error| ApiProblem::new(ErrorCode::InvalidField, format!("user: {error}")))?;
        let has_password = new.password.is_some() || new.password_hash.is_some();
        // Checked before an account is created.
        let update = ProfileUpdate {
            name: new.name.clone(),
            avatar: new.avatar.clone(),
            fields: new.fields.clone().unwrap_or_default(),
        };
        let has_profile = update.name.is_some() || update.avatar.is_some() || !update.fields.is_empty();
        let profile = has_profile.then(|| seal_profile(call, &id, update.as_profile())).transpose()?;
        let updates = new.updates && existing.is_some();
        let address = match &new.mail_address {
            Some(text) => Some(seal_address(call, &id, "mail_address", text)?),
            None => None,
        };
        let is_new = existing.is_none();
        if let Some(kind) = new.kind.map(check_kind).transpose()?.filter(|_| !is_new)
            && call.read_home(&id, |home| query::account_kind(home, &call.app, &id)).await? != kind
        {
            return Err(ApiProblem::new(ErrorCode::AccountExists, "the account exists, and is of another kind"));
        }
        let result: Result<bool, ApiProblem> = match existing {
            // An update never changes a password, so that a nightly job does not undo what users have chosen.
            Some(_) if updates => Ok(true),
            // Fails before a password is hashed.
            Some(account) if has_password || account.password.is_some() => Err(ErrorCode::AccountExists.into()),
            Some(_) => Ok(true),
            None if is_within_limit => Ok(create_account(call, id.clone(), new).await?),
            None => return Err(ApiProblem::new(ErrorCode::LimitReached, "the app's limit for users is reached")),
        };
        if updates && let Some(command) = Box::pin(profile_update(call, &id, update)).await? {
            call.change_user(id.clone(), command).await?;
        }
        let profile = profile.filter(|_| !updates);
        // Also for an account that exists: the first import may have ended before this.
        if set_missing_details(call, &id, is_new, profile, address).await? {
            warning = address_holder.map(shared_address_warning);
        }
        let duplicate = result?;
        Ok(duplicate)
    };
    let result = result.await;
    match result {
        Ok(duplicate) => ImportResult { user, created: !duplicate, problem: None, warning },
        Err(problem) => ImportResult { user, created: false, problem: Some(ApiProblem::to_body(&problem)), warning },
    }
}

/// Sets name and mail address where the user has none. Returns true if it has set the address.
async fn set_missing_details(
    call: &ApiCall,
    user: &UserId,
    is_new: bool,
    profile: Option<Profile<SealedText>>,
    address: Option<SealedText>,
) -> Result<bool, ApiProblem> {
    if profile.is_none() && address.is_none() {
        return Ok(false);
    }
    let stored = |view: &ShardView| {
        let profile = query::item(view, &call.app, user, &ItemKey::Profile);
        Ok((profile?.is_some(), query::mail_address(view, &call.app, user)?.is_some()))
    };
    let (has_profile, has_address) = if is_new { (false, false) } else { call.read_home(user, stored).await? };
    if let Some(profile) = profile.filter(|_| !has_profile) {
        call.change_user(user.clone(), UserCommand::SetProfile { profile }).await?;
    }
    let Some(address) = address.filter(|_| !has_address) else { return Ok(false) };
    super::profiles::store_address(call, user, Some(address)).await?;
    Ok(true)
}

async fn create_account(call: &ApiCall, user: UserId, new: ImportedUser) -> Result<bool, ApiProblem> {
    let ImportedUser { password, password_hash, kind, mail_address, .. } = new;
    if is_reserved(&user) {
        return Err(ErrorCode::Forbidden.into());
    }
    if is_forbidden_for_new(&user) {
        let message = format!("user: {user} has a special meaning: choose another id");
        return Err(ApiProblem::new(ErrorCode::InvalidField, message));
    }
    check_not_erased(call, &user)?;
    let services = call.services();
    let password = match (password, password_hash) {
        (None, None) => None,
        (Some(password), None) => Some(seal_password(call, &user, &password, mail_address.as_deref()).await?),
        (Some(_), Some(_)) => {
            return Err(ApiProblem::new(ErrorCode::InvalidField, "password_hash: cannot be combined with a password"));
        }
        (None, Some(hash)) => {
            let invalid = |reason| ApiProblem::new(ErrorCode::InvalidField, format!("password_hash: {reason}"));
            foreign::check(&hash).map_err(invalid)?;
            let sealed = services.texts.seal(&call.app, &user, TextKind::Password, &hash);
            Some(sealed.map_err(|_| ErrorCode::UserErased)?)
        }
    };
    let command = match kind {
        None | Some(AccountKind::Person) => UserCommand::CreateAccount { password },
        Some(kind) => {
            UserCommand::CreateAccountWith { password, details: Box::new(AccountDetails::new(kind, None, None)) }
        }
    };
    registration::create_by(&services.cluster, &call.app, &user, command).await.map_err(|error| match error {
        RegistrationError::Exists(existing) if existing != user => {
            let message = format!("the account exists as {existing}: ids that differ only in case are the same user");
            ApiProblem::new(ErrorCode::AccountExists, message)
        }
        RegistrationError::Exists(_) => ErrorCode::AccountExists.into(),
        RegistrationError::Rejected(code) => code.into(),
        RegistrationError::Propose(error) => error.into(),
        RegistrationError::Storage(error) => storage_problem(error),
    })
}

/// The error for a user without an account. It names the user whose id differs in capitals alone, if there is one.
pub(super) async fn missing_user(call: &ApiCall, user: &UserId) -> ApiProblem {
    match registration::other_spelling(&call.services().cluster, &call.app, user).await {
        Ok(Some(existing)) => {
            ApiProblem::new(ErrorCode::UserNotFound, format!("there is no user {user}, but there is {existing}"))
        }
        _ => ErrorCode::UserNotFound.into(),
    }
}

/// The id of the account that `user` means: people write it with other capitals.
pub(super) async fn existing_user(call: &ApiCall, user: UserId) -> UserId {
    let other = registration::other_spelling(&call.services().cluster, &call.app, &user).await;
    let user = other.ok().flatten().unwrap_or(user);
    // The path may have another spelling.
    call.show_people([&user]);
    user
}

/// Refuses the id of an erased user.
pub(super) fn check_not_erased(call: &ApiCall, user: &UserId) -> Result<(), ApiProblem> {
    if call.services().texts.is_erased(&call.app, user) { Err(ErrorCode::UserErased.into()) } else { Ok(()) }
}

#[derive(Serialize, ToSchema)]
pub(crate) struct User {
    user: UserId,
    /// The name in the user's profile.
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    created_ms: u64,
    /// The user can log in.
    pub(super) active: bool,
    has_password: bool,
    /// `person`, `staff`, `bot`, `limited`, or `webhook` for the author of an incoming webhook.
    #[schema(value_type = String)]
    pub(super) kind: AccountKind,
    /// The address itself is not returned.
    has_mail_address: bool,
    /// Only for the app's admins, and for other staff who have searched for this very address.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(ignore)]
    pub(super) mail_address: Option<String>,
    /// The approximate end of the user's last session.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_seen_ms: Option<u64>,
    /// For the console: the user is connected now.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(ignore)]
    online: bool,
    /// For the console.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(ignore)]
    never_logged_in: bool,
    /// The organization's directory that owns the account.
    #[serde(skip_serializing_if = "Option::is_none")]
    directory: Option<String>,
    /// In a search: the text is the user's whole id, name or mail address.
    /// For the console.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(ignore)]
    whole: bool,
}

impl User {
    /// Returns `None` for a user without an account.
    pub(super) fn find(
        call: &ApiCall,
        cluster: &Cluster,
        user: &UserId,
        searched: &str,
    ) -> Result<Option<Self>, StorageError> {
        let home = view(cluster, cluster.home_shard(&call.app, user))?;
        let account = query::account(&home, &call.app, user)?;
        account.map(|account| Self::read(call, &home, user.clone(), &account, searched)).transpose()
    }

    /// Reads the rest of the account in the user's home shard.
    fn read(
        call: &ApiCall,
        home: &ShardView,
        user: UserId,
        account: &Account,
        searched: &str,
    ) -> Result<Self, StorageError> {
        let app: &AppId = &call.app;
        let texts = &call.services().texts;
        let name = texts.profile_name(home, app, &user);
        let status = account_status(home, app, &user);
        let kind = query::account_kind(home, app, &user);
        let mail_address = query::mail_address(home, app, &user);
        let last_seen_ms = query::last_seen(home, app, &user);
        let link = query::linked_account(home, app, &user);
        let devices = call.staff.as_ref().map(|_| query::devices(home, app, &user)).transpose();
        let mail_address = mail_address?;
        let last_seen_ms = last_seen_ms?;
        let shown_address = mail_address.as_ref().filter(|_| call.staff.is_some());
        let shown_address = shown_address.map(|sealed| texts.open(app, &user, TextKind::MailAddress, sealed));
        let is_admin = call.staff.as_ref().is_some_and(|staff| staff.reads_messages);
        Ok(Self {
            name: name?,
            user,
            created_ms: account.created_ms,
            active: status? == AccountStatus::Active,
            has_password: account.password.is_some(),
            kind: kind?,
            has_mail_address: mail_address.is_some(),
            mail_address: shown_address
                .filter(|address| !address.is_empty() && (is_admin || address.to_lowercase() == searched)),
            last_seen_ms,
            online: false,
            never_logged_in: last_seen_ms.is_none() && devices?.is_some_and(|devices| devices.is_empty()),
            directory: link?.map(|link| link.directory.to_string()),
            whole: false,
        })
    }
}

/// Shows a user.
#[utoipa::path(tag = "users", params(("user" = UserId, Path)), responses((status = 200, description = "The user", body = User), Refusals), security(("api_key" = ["users:read"])))]
#[get("/users/{user}")]
pub(super) async fn get_user(call: ApiCall, user: web::Path<UserId>) -> Result<web::Json<User>, ApiProblem> {
    let read = |home: &ShardView| {
        let account = query::account(home, &call.app, &user)?;
        account.map(|account| User::read(&call, home, user.clone(), &account, "")).transpose()
    };
    let mut found = call.read_home(&user, read).await?.ok_or(ErrorCode::UserNotFound)?;
    mark_online(&call, std::slice::from_mut(&mut found)).await;
    Ok(web::Json(found))
}

/// It may ask every node, so backends do not get it.
async fn mark_online(call: &ApiCall, users: &mut [User]) {
    if call.staff.is_none() {
        return;
    }
    let ids: Vec<UserId> = users.iter().map(|user| user.user.clone()).collect();
    let connected = Box::pin(call.services().connected_devices.devices_of(&call.app, &ids)).await;
    for user in users {
        user.online = connected.contains_key(&user.user);
        user.never_logged_in &= !user.online;
    }
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct UserWindow {
    /// Users after this one, in byte order.
    after: Option<UserId>,
    /// At most 100.
    #[param(minimum = 1)]
    limit: Option<usize>,
    /// Users whose name, id or mail address fits this text, the best match first. `after` has no effect then.
    search: Option<String>,
    /// `name` lists users by their names, with `skip` instead of `after`. Apps with over a million users are listed by id.
    #[param(pattern = "^(id|name)$")]
    order: Option<String>,
    /// With `order=name`: the number of users on the pages before.
    skip: Option<usize>,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct UserPage {
    users: Vec<User>,
    /// There are more users after the last one.
    more: bool,
}

/// Lists users in byte order of their ids, or finds users.
#[utoipa::path(tag = "users", params(UserWindow), responses((status = 200, description = "A page of users", body = UserPage), Refusals), security(("api_key" = ["users:read"])))]
#[get("/users")]
pub(super) async fn list_users(
    call: ApiCall,
    window: Parameters<UserWindow>,
) -> Result<web::Json<UserPage>, ApiProblem> {
    let UserWindow { after, limit, search, order, skip } = window.into_inner();
    let limit = super::page_limit(limit, limits::API_USERS)?;
    let is_by_name = match order.as_deref() {
        None | Some("id") => false,
        Some("name") => true,
        Some(_) => return Err(ApiProblem::new(ErrorCode::InvalidField, "order: expected id or name")),
    };
    if skip.is_some_and(|skip| skip > SKIPPED_USERS) {
        let message = format!("skip: at most {SKIPPED_USERS}: search, or list by id");
        return Err(ApiProblem::new(ErrorCode::InvalidField, message));
    }
    let mut page = match search.filter(|text| !text.trim().is_empty()) {
        Some(text) => find_users(&call, text, 0, limit).await?,
        None if is_by_name => match find_users(&call, String::new(), skip.unwrap_or(0), limit).await {
            Err(problem) if problem.is(ErrorCode::LimitReached) => read_page(&call, after, limit).await?,
            found => found?,
        },
        None => read_page(&call, after, limit).await?,
    };
    mark_online(&call, &mut page.users).await;
    call.count_rows(page.users.len());
    Ok(web::Json(page))
}

/// Reads the users after `after`.
async fn read_page(call: &ApiCall, after: Option<UserId>, limit: usize) -> Result<UserPage, ApiProblem> {
    call.await_shards(call.data_shards()).await?;
    let page = call.gather(move |call, cluster| {
        // The page is within the first entries of the shards.
        let accounts = read_all(call.data_shards(), |shard| {
            Ok::<_, StorageError>(apps::accounts(&view(cluster, shard)?, &call.app, after.as_ref(), limit + 1)?.items)
        })?;
        let mut accounts: Vec<(UserId, Account)> = accounts.into_iter().flatten().collect();
        accounts.sort_unstable_by(|(one, _), (other, _)| one.cmp(other));
        let more = accounts.len() > limit;
        accounts.truncate(limit);
        let users = read_all(accounts, |(user, account)| {
            let home = view(cluster, cluster.home_shard(&call.app, &user))?;
            User::read(call, &home, user, &account, "")
        })?;
        Ok(UserPage { users, more })
    });
    page.await
}

/// Finds users by name, id or mail address.
async fn find_users(call: &ApiCall, text: String, skip: usize, limit: usize) -> Result<UserPage, ApiProblem> {
    let searched = text.trim().to_lowercase();
    let query = SearchQuery { text, scope: SearchScope::Staff, limit: skip + limit };
    let FoundUsers { users, more } = call.services().user_search.find(&call.app, query).await?;
    let page = call.gather(move |call, cluster| {
        let found = read_all(users.iter().skip(skip), |FoundUser { user, fit, .. }| {
            let found = User::find(call, cluster, user, &searched)?;
            Ok::<_, StorageError>(found.map(|found| User { whole: *fit == Match::Whole, ..found }))
        })?;
        Ok(UserPage { users: found.into_iter().flatten().collect(), more })
    });
    page.await
}

/// Refuses a user's logins, and ends the user's sessions. Messages and groups stay as they are.
#[utoipa::path(tag = "users", params(("user" = UserId, Path)), responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["users:write"])))]
#[post("/users/{user}/deactivate")]
pub(super) async fn deactivate_user(call: ApiCall, user: web::Path<UserId>) -> Result<web::Json<Done>, ApiProblem> {
    set_active(call, user.into_inner(), false).await
}

/// Lets a deactivated user log in again.
#[utoipa::path(tag = "users", params(("user" = UserId, Path)), responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["users:write"])))]
#[post("/users/{user}/activate")]
pub(super) async fn activate_user(call: ApiCall, user: web::Path<UserId>) -> Result<web::Json<Done>, ApiProblem> {
    set_active(call, user.into_inner(), true).await
}

async fn set_active(call: ApiCall, user: UserId, active: bool) -> Result<web::Json<Done>, ApiProblem> {
    let verb = if active { "api.user.activate" } else { "api.user.deactivate" };
    call.record_access_change(verb, &format!("user={user}")).await?;
    let duplicate = call.change_user(user, UserCommand::SetActive { active }).await?;
    Ok(web::Json(Done { seq: None, duplicate }))
}
