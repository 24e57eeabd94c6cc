//! A user's profile, kind of account and mail address, as the app's backend sets them.

use std::collections::BTreeMap;

use actix_web::{get, patch, put, web};
use chat::command::UserCommand;
use chat::errors::ErrorCode;
use chat::ids::UserId;
use chat::sealed::SealedText;
use chat::state::query;
use chat::user::{AccountKind, ItemKey, ItemValue, Profile, ProfileChange, check_profile};
use cluster::ShardView;
use node_auth::directory::AppAccounts;
use node_auth::directory::check_profile_change;
use node_base::fresh_read::read_fresh;
use node_base::names::{NamedBy, profile_name};
use serde::{Deserialize, Serialize};
use storage::TextKind;
use utoipa::ToSchema;

use super::Done;
use super::call::ApiCall;
use super::input::{JsonBody, null_as_default};
use super::problem::{ApiProblem, Refusals};
use crate::people::access::Takeover;
use crate::people::address;

pub(super) fn seal_profile(call: &ApiCall, user: &UserId, profile: Profile) -> Result<Profile<SealedText>, ApiProblem> {
    check_profile(&profile).map_err(|error| ApiProblem::new(ErrorCode::InvalidField, error.to_string()))?;
    let name = profile_name(&profile.name, NamedBy::App);
    let name = name.map_err(|error| ApiProblem::new(ErrorCode::InvalidField, format!("name: {error}")))?;
    let profile = Profile { name, ..profile };
    let texts = &call.services().texts;
    let sealed = profile.try_map(|name, text| texts.seal(&call.app, user, TextKind::Profile(name), &text));
    sealed.map_err(|_| ErrorCode::UserErased.into())
}

/// Seals a mail address. Errors name the request's `field` with it.
pub(super) fn seal_address(call: &ApiCall, user: &UserId, field: &str, text: &str) -> Result<SealedText, ApiProblem> {
    let invalid = |reason: String| ApiProblem::new(ErrorCode::InvalidField, reason.replacen("address", field, 1));
    let address = node_base::mail_address::read(text).map_err(invalid)?;
    address::seal(&call.services().texts, &call.app, user, &address).map_err(|_| ErrorCode::UserErased.into())
}

/// Sets or removes an address. It is the app's word, so a directory's person can find the account by it.
pub(super) async fn store_address(
    call: &ApiCall,
    user: &UserId,
    address: Option<SealedText>,
) -> Result<bool, ApiProblem> {
    let accounts = AppAccounts { cluster: &call.services().cluster, texts: &call.services().texts, app: &call.app };
    let open = |sealed: &SealedText| accounts.texts.open(accounts.app, user, TextKind::MailAddress, sealed);
    let plain = address.as_ref().map(open);
    let home = accounts.cluster.home_shard(&call.app, user);
    let stored = read_fresh(accounts.cluster, home, |home| query::mail_address(home, &call.app, user)).await?;
    // The same ciphertext shows the state at once that the user keeps the address, and with it the login by it.
    let address = stored.filter(|stored| Some(open(stored)) == plain).or(address);
    let set = call.change_user(user.clone(), UserCommand::SetMailAddress { address });
    let access = &call.services().access;
    let duplicate = match &call.staff {
        Some(staff) if access.mail_address(&call.app.user(user.clone())).await? != plain => {
            if let Some(reason) = access.address_refusal(staff, &call.app).await? {
                return Err(ApiProblem::new(ErrorCode::Forbidden, reason));
            }
            call.change_way_in(user, Takeover::MailAddress, set).await?
        }
        _ => set.await?,
    };
    if let Some(address) = plain.filter(|_| !call.is_guarded_against()) {
        Box::pin(accounts.vouch_if_named(user, &address)).await?;
    }
    Ok(duplicate)
}

/// The data that other users see. Texts that are not set are empty.
#[derive(Default, Serialize, ToSchema)]
pub(crate) struct UserProfile {
    name: String,
    /// The address of a picture.
    avatar: String,
    /// Fields that the app defines.
    fields: BTreeMap<String, String>,
}

/// Returns a user's name and picture.
#[utoipa::path(tag = "users", params(("user" = UserId, Path)), responses((status = 200, description = "The profile", body = UserProfile), Refusals), security(("api_key" = ["users:read"])))]
#[get("/users/{user}/profile")]
pub(super) async fn get_profile(call: ApiCall, user: web::Path<UserId>) -> Result<web::Json<UserProfile>, ApiProblem> {
    call.account(&user).await?;
    let Profile { name, avatar, fields } = stored_profile(&call, &user).await?;
    call.count_rows(usize::from(!(name.is_empty() && avatar.is_empty() && fields.is_empty())));
    Ok(web::Json(UserProfile { name, avatar, fields }))
}

async fn stored_profile(call: &ApiCall, user: &UserId) -> Result<Profile, ApiProblem> {
    let read = |view: &ShardView| {
        let erasure = query::erasure(view, &call.app, user);
        let item = query::item(view, &call.app, user, &ItemKey::Profile)?;
        Ok((item, erasure?.is_some()))
    };
    // Users do not see the profile of a user who is being erased either.
    let (Some(ItemValue::Profile(sealed)), false) = call.read_home(user, read).await? else {
        return Ok(Profile::default());
    };
    Ok(sealed.map(|name, text| call.services().texts.open(&call.app, user, TextKind::Profile(name), &text)))
}

/// The data that other users see.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewProfile {
    /// One line.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schema(max_length = 128)]
    name: String,
    /// The address of a picture.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schema(max_length = 512)]
    avatar: String,
    /// Fields that the app defines.
    #[serde(default, deserialize_with = "null_as_default")]
    fields: BTreeMap<String, String>,
}

/// Replaces a user's name and picture. With `campanile app set --profiles-by app`, users cannot change them.
#[utoipa::path(tag = "users", params(("user" = UserId, Path)), request_body = NewProfile, responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["users:write"])))]
#[put("/users/{user}/profile")]
pub(super) async fn set_profile(
    call: ApiCall,
    user: web::Path<UserId>,
    body: JsonBody<NewProfile>,
) -> Result<web::Json<Done>, ApiProblem> {
    let user = user.into_inner();
    let NewProfile { name, avatar, fields } = body.into_inner();
    let plain = Profile { name, avatar, fields };
    let profile = seal_profile(&call, &user, plain.clone())?;
    check_profile_change(&call.services().cluster, &call.services().texts, &call.app, &user, &plain).await?;
    call.write_audit_record("api.user.profile", &format!("user={user}")).await?;
    let duplicate = call.change_user(user, UserCommand::SetProfile { profile }).await?;
    Ok(web::Json(Done { seq: None, duplicate }))
}

/// Parts of a profile. Those that are missing stay as they are.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ProfileUpdate {
    /// One line. An empty text removes the name.
    #[schema(max_length = 128)]
    pub(super) name: Option<String>,
    /// The address of a picture. An empty text removes it.
    #[schema(max_length = 512)]
    pub(super) avatar: Option<String>,
    /// Fields to set. `null` removes a field.
    #[serde(default, deserialize_with = "null_as_default")]
    pub(super) fields: BTreeMap<String, Option<String>>,
}

impl ProfileUpdate {
    /// The profile of an account that has none yet.
    pub(super) fn as_profile(&self) -> Profile {
        self.as_change().applied_to(Profile::default())
    }

    fn as_change(&self) -> ProfileChange<String> {
        let mut change = ProfileChange::default();
        change.name.clone_from(&self.name);
        change.avatar.clone_from(&self.avatar);
        change.fields.clone_from(&self.fields);
        change
    }
}

/// Returns the command for the parts that differ from the stored ones, if there are any.
pub(super) async fn profile_update(
    call: &ApiCall,
    user: &UserId,
    update: ProfileUpdate,
) -> Result<Option<UserCommand>, ApiProblem> {
    let stored = stored_profile(call, user).await?;
    let change = update.as_change();
    let mut new = change.applied_to(stored.clone());
    let Profile { name, avatar, mut fields } = seal_profile(call, user, new.clone())?;
    new.name = profile_name(&new.name, NamedBy::App).unwrap_or(new.name);
    if new == stored {
        return Ok(None);
    }
    check_profile_change(&call.services().cluster, &call.services().texts, &call.app, user, &new).await?;
    let mut sealed = ProfileChange::default();
    sealed.name = change.name.map(|_| name);
    sealed.avatar = change.avatar.map(|_| avatar);
    // Fields that do not exist are left out, which bounds the command's size.
    let named = change.fields.into_keys().filter(|key| new.fields.contains_key(key) || stored.fields.contains_key(key));
    sealed.fields = named.map(|key| (key.clone(), fields.remove(&key))).collect();
    Ok(Some(UserCommand::ChangeProfile { change: Box::new(sealed) }))
}

/// Changes the parts of a user's profile that the request names.
#[utoipa::path(tag = "users", params(("user" = UserId, Path)), request_body = ProfileUpdate, responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["users:write"])))]
#[patch("/users/{user}/profile")]
pub(super) async fn change_profile(
    call: ApiCall,
    user: web::Path<UserId>,
    body: JsonBody<ProfileUpdate>,
) -> Result<web::Json<Done>, ApiProblem> {
    call.account(&user).await?;
    let Some(command) = Box::pin(profile_update(&call, &user, body.into_inner())).await? else {
        return Ok(web::Json(Done { seq: None, duplicate: true }));
    };
    call.write_audit_record("api.user.profile", &format!("user={user}")).await?;
    let duplicate = call.change_user(user.into_inner(), command).await?;
    Ok(web::Json(Done { seq: None, duplicate }))
}

/// The kind of an account.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewKind {
    /// `person`, `staff` (for people who work for the app), `bot`, or `limited` (for clients and visitors).
    #[schema(value_type = String, pattern = "^(person|staff|bot|limited)$")]
    kind: AccountKind,
}

pub(super) fn check_kind(kind: AccountKind) -> Result<AccountKind, ApiProblem> {
    match kind {
        AccountKind::Webhook => Err(ApiProblem::new(ErrorCode::InvalidField, "kind: person, staff, bot or limited")),
        kind => Ok(kind),
    }
}

/// Sets the kind of an account. Messages of staff and bots do not count as spam. They reach users who accept no strangers, and these
/// accounts can have more connections. A limited account reaches only them and the members of its groups. Its sessions
/// end when it becomes or stops being one.
#[utoipa::path(tag = "users", params(("user" = UserId, Path)), request_body = NewKind, responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["users:write"])))]
#[put("/users/{user}/kind")]
pub(super) async fn set_kind(
    call: ApiCall,
    user: web::Path<UserId>,
    body: JsonBody<NewKind>,
) -> Result<web::Json<Done>, ApiProblem> {
    let kind = check_kind(body.into_inner().kind)?;
    call.record_access_change("api.user.kind", &format!("user={user} kind={kind:?}")).await?;
    let duplicate = call.change_user(user.into_inner(), UserCommand::SetKind { kind }).await?;
    Ok(web::Json(Done { seq: None, duplicate }))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewMailAddress {
    /// Without an address, the user gets no mail.
    #[schema(max_length = 254, example = "alice@example.org")]
    address: Option<String>,
}

/// Sets a user's mail address. The service sends notices about the safety of the account, and reminders of missed messages if the app uses them. The address is stored sealed.
/// An address that several accounts have logs in to none of them. So confirm an address that a user has typed.
#[utoipa::path(tag = "users", params(("user" = UserId, Path)), request_body = NewMailAddress, responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["users:write"])))]
#[put("/users/{user}/mail-address")]
pub(super) async fn set_mail_address(
    call: ApiCall,
    user: web::Path<UserId>,
    body: JsonBody<NewMailAddress>,
) -> Result<web::Json<Done>, ApiProblem> {
    let user = user.into_inner();
    let address = body.into_inner().address;
    let holder = match address.as_deref().and_then(|text| node_base::mail_address::read(text).ok()) {
        Some(new) => Box::pin(call.services().access.other_holder(&call.app.user(user.clone()), new.as_ref())).await?,
        None => None,
    };
    let address = address.map(|text| seal_address(&call, &user, "address", &text)).transpose()?;
    call.record_access_change("api.user.mail_address", &format!("user={user}")).await?;
    let duplicate = store_address(&call, &user, address).await?;
    if holder.is_some() {
        let app = call.app.as_str();
        tracing::warn!(
            event = "mail_address_shared",
            app,
            "two accounts have the same email address: only the first can log in with it"
        );
    }
    Ok(web::Json(Done { seq: None, duplicate }))
}
