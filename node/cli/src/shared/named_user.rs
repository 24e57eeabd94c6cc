//! Users whom an operator names by id or by mail address.

use chat::ids::{AppId, UserId};
use chat::limits;
use clap::Args;
use node_base::quoting::shell_quoted;
use serde::de::IntoDeserializer;
use serde::de::value::Error;
use serde_json::{Value, json};

use super::at::AdminTarget;
use crate::{Code, CommandFailure, Exit};

/// Parses an argument that is an id or a mail address. [`find_user`] turns either into an id.
pub(crate) fn id_or_address(text: &str) -> Result<UserId, Error> {
    UserId::deserialize_login(text.into_deserializer())
}

/// An address that several accounts have names none of them: a leaver and a successor must not be mixed up.
pub(crate) async fn find_user(at: &AdminTarget, app: &AppId, named: UserId) -> Result<UserId, CommandFailure> {
    let Some(address) = named.as_mail_address() else { return Ok(named) };
    let page = at.client()?.list_users(app, &json!({ "limit": limits::API_USERS, "search": address })).await?;
    let has_address = |user: &&Value| user["mail_address"].as_str().is_some_and(|own| own.to_lowercase() == address);
    let found = page["users"].as_array().map(Vec::as_slice).unwrap_or_default();
    let holders: Vec<&str> = found.iter().filter(has_address).filter_map(|user| user["user"].as_str()).collect();
    let message = match holders[..] {
        [one] => {
            return UserId::new(one)
                .map_err(|error| CommandFailure::new(Code::Argument, Exit::Failed, error.to_string()));
        }
        [] if found.iter().any(|user| user["whole"] == true) => {
            format!("it is not certain who has the address {address}: specify the user by id")
        }
        [] => format!("no user of app {app} has the address {address}"),
        _ => format!("several users have the address {address}: specify one by id ({})", holders.join(", ")),
    };
    let list = format!("campanile user list{} --app {app} --search {}", at.options(), shell_quoted(address));
    Err(CommandFailure::new(Code::Argument, Exit::Usage, message).next(list))
}

/// Also takes an id in other capitals, as a login does. Fails if there is no such user.
pub(crate) async fn find_login(at: &AdminTarget, app: &AppId, named: UserId) -> Result<UserId, CommandFailure> {
    if named.as_mail_address().is_some() {
        return find_user(at, app, named).await;
    }
    let page = at.client()?.list_users(app, &json!({ "limit": limits::API_USERS, "search": named })).await?;
    let ids =
        page["users"].as_array().into_iter().flatten().filter_map(|user| UserId::new(user["user"].as_str()?).ok());
    let similar = ids.filter(|id| id.as_str().eq_ignore_ascii_case(named.as_str()));
    let found = similar.max_by_key(|id| *id == named);
    found.ok_or_else(|| CommandFailure::new(Code::Argument, Exit::Usage, format!("app {app} has no user {named}")))
}

pub(crate) async fn find_users(
    at: &AdminTarget,
    app: &AppId,
    named: Vec<UserId>,
) -> Result<Vec<UserId>, CommandFailure> {
    let mut users = Vec::new();
    for one in named {
        users.push(find_user(at, app, one).await?);
    }
    Ok(users)
}

#[derive(Debug, Args)]
pub(crate) struct NamedUser {
    #[command(flatten)]
    at: AdminTarget,
    /// Id of the app
    #[arg(long, default_value = "main")]
    app: AppId,
    /// Id or email address of the user
    #[arg(value_parser = id_or_address)]
    user: UserId,
}

/// The user whom a command concerns.
#[derive(Debug)]
pub(crate) struct UserTarget {
    pub(crate) at: AdminTarget,
    pub(crate) app: AppId,
    pub(crate) user: UserId,
}

impl NamedUser {
    pub(crate) async fn find(self) -> Result<UserTarget, CommandFailure> {
        let user = find_user(&self.at, &self.app, self.user).await?;
        Ok(UserTarget { at: self.at, app: self.app, user })
    }
}
