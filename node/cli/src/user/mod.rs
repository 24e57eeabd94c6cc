//! `campanile user add | list | show | password | deactivate | activate`.

pub(crate) mod args;
pub(crate) mod erase;
mod erase_args;
pub(crate) mod import;
pub(crate) mod logins;

use chat::containment::Contained;
use chat::errors::ErrorCode;
use chat::ids::{AppId, UserId};
use chat::limits;
use node_base::quoting::shell_quoted;
use node_control::client::{AdminClient, AdminError};
use node_control::status::NewUser;
use node_control::users::{ListedAccount, ListedUser, UserList};
use serde::{Deserialize, Serialize};
use serde_json::json;
use zeroize::Zeroizing;

use crate::security::{overview, unblock_command};
use crate::shared::at::AdminTarget;
use crate::shared::named_user::UserTarget;
use crate::shared::output::table;
use crate::shared::when::day;
use crate::{Code, CommandFailure, Exit};

/// Users that one command lists. Reading very many rows is reported as a possible theft of data.
const LISTED: usize = 1_000;

/// A user as the node describes it.
#[derive(Debug, Serialize, Deserialize)]
struct UserInfo {
    user: UserId,
    /// The name in the user's profile.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    created_ms: u64,
    active: bool,
    has_password: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    directory: Option<String>,
    #[serde(default)]
    has_mail_address: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    mail_address: Option<String>,
    kind: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    last_seen_ms: Option<u64>,
}

#[derive(Deserialize)]
struct UserInfoPage {
    users: Vec<UserInfo>,
    more: bool,
}

pub(super) async fn add(
    at: &AdminTarget,
    app: AppId,
    user: UserId,
    name: Option<String>,
    mail_address: Option<String>,
    password: Zeroizing<String>,
) -> Result<(), CommandFailure> {
    let admin = at.client()?;
    let new = NewUser { app: app.clone(), user: user.clone(), password: Some(password.as_str().to_owned()) };
    let is_named = name.is_some() || mail_address.is_some();
    let list = UserList {
        users: vec![ListedUser { user: user.clone(), name, mail_address, password: new.password.clone() }],
        must_change: Vec::new(),
    };
    let mut warning = None;
    // An import would complete an account that exists. The other request refuses it, and says why.
    if is_named
        && matches!(admin.compare_users(&app, &list).await?[..], [ListedAccount::None | ListedAccount::SameAddress(_)])
    {
        for result in admin.import_users(&app, &list).await?.results {
            if let Some(problem) = result.problem {
                return Err(CommandFailure::new(Code::UserList, Exit::Failed, problem.message));
            }
            warning = result.warning;
        }
    } else {
        let added = admin.add_user(&new).await.map_err(|error| {
            let exists =
                matches!(&error, AdminError::Refused { problem } if problem.name == ErrorCode::AccountExists.name());
            let failure = CommandFailure::from(error);
            let reset = format!("campanile user reset{} --app {app} {}", at.options(), shell_quoted(&user));
            if exists {
                failure.next(format!("the role app_admin or security can set a new password: {reset}"))
            } else {
                failure
            }
        })?;
        warning = added["warning"].as_str().map(str::to_owned);
    }
    if let Some(warning) = warning {
        crate::shared::output::eprint(format!("warning: {warning}"));
    }
    at.print(&json!({ "app": app, "user": user, "created": true }), || {
        format!("user {user} of app {app} can log in\nnext: log in on the chat page, or campanile tail --help")
    })
}

pub(super) async fn list(at: &AdminTarget, app: &AppId, after: Option<UserId>) -> Result<(), CommandFailure> {
    let admin = at.client()?;
    let mut users = Vec::new();
    let mut last = after;
    let mut more = true;
    while more && users.len() < LISTED {
        let page = read_page(&admin, app, last.as_ref()).await?;
        more = page.more && !page.users.is_empty();
        users.extend(page.users);
        last = users.last().map(|info: &UserInfo| info.user.clone());
    }
    at.print(&json!({ "users": users, "more": more }), || match last.filter(|_| more) {
        Some(last) => {
            let last = shell_quoted(&last);
            format!("{}\nnext: campanile user list{} --app {app} --after {last} lists more", rows(&users), at.options())
        }
        None => rows(&users),
    })
}

/// Finds users by name, id or mail address, the best match first.
pub(super) async fn find(at: &AdminTarget, app: &AppId, text: &str) -> Result<(), CommandFailure> {
    let query = json!({ "limit": limits::API_USERS, "search": text });
    let page: UserInfoPage = at.client()?.list_users(app, &query).read_as().await?;
    at.print(&json!({ "users": page.users, "more": page.more }), || match page.users.is_empty() {
        true => format!("no user of app {app} matches {text:?}"),
        false if page.more => format!("{}\nMore users match: give more of the name", rows(&page.users)),
        false => rows(&page.users),
    })
}

async fn read_page(admin: &AdminClient, app: &AppId, after: Option<&UserId>) -> Result<UserInfoPage, CommandFailure> {
    Ok(admin.list_users(app, &json!({ "limit": limits::API_USERS, "after": after })).read_as().await?)
}

fn concerns(what: &Contained, app: &AppId, user: &UserId) -> bool {
    let is_whole_app = matches!(what, Contained::AppFrozen { .. } | Contained::AppReadOnly { .. });
    what.app() == Some(app) && (is_whole_app || what.user() == Some(user)) && !what.is_legal_hold()
}

pub(super) async fn show(UserTarget { at, app, user }: &UserTarget) -> Result<(), CommandFailure> {
    let admin = at.client()?;
    let info: UserInfo = admin.user(app, user).read_as().await?;
    // Not every role may list them.
    let mut restrictions = if at.json { Vec::new() } else { admin.list_containments().await.unwrap_or_default() };
    restrictions.retain(|it| concerns(&it.what, app, user));
    at.print(&info, || {
        if !restrictions.is_empty() {
            let lift = restrictions.iter().find_map(|it| unblock_command(&it.what, &at.options()));
            let next = lift.unwrap_or_else(|| "campanile security unblock --help".to_owned());
            return format!("{}\n\n{}\nnext: {next}", rows(std::slice::from_ref(&info)), overview(&restrictions));
        }
        let next = match info {
            UserInfo { directory: Some(_), .. } => "identity show",
            UserInfo { active: true, .. } => "user reset",
            _ => "user activate",
        };
        let next = format!("next: campanile {next}{} --app {app} {}", at.options(), shell_quoted(user));
        format!("{}\n{next}", rows(std::slice::from_ref(&info)))
    })
}

fn rows(users: &[UserInfo]) -> String {
    let mut rows = vec![["USER", "NAME", "CREATED", "LAST SEEN", "LOGIN", "EMAIL", ""].map(str::to_owned).to_vec()];
    rows.extend(users.iter().map(|info| {
        let login = match info {
            UserInfo { active: false, .. } => "deactivated",
            UserInfo { has_password: true, .. } => "password",
            UserInfo { directory: Some(_), .. } => "directory",
            _ => "tokens only",
        };
        let kind = if info.kind == "person" { "" } else { &info.kind };
        let seen = info.last_seen_ms.map_or_else(|| "-".to_owned(), day);
        let name = info.name.clone().unwrap_or_default();
        let address = info.mail_address.clone().unwrap_or_default();
        vec![info.user.to_string(), name, day(info.created_ms), seen, login.to_owned(), address, kind.to_owned()]
    }));
    table(&rows)
}

/// Replaces a user's password, for example because the user has forgotten it.
pub(super) async fn set_password(target: &UserTarget, password: Zeroizing<String>) -> Result<(), CommandFailure> {
    let UserTarget { at, app, user } = target;
    at.client()?.set_password(app, user, &json!({ "password": *password })).await?;
    done(target, "has a new password, and is logged out everywhere")
}

/// Locks a user out, or lets the user in again. All data stays.
pub(super) async fn set_active(target: &UserTarget, active: bool) -> Result<(), CommandFailure> {
    let UserTarget { at, app, user } = target;
    let admin = at.client()?;
    if active { admin.activate_user(app, user) } else { admin.deactivate_user(app, user) }.await?;
    done(target, if active { "can log in again" } else { "is logged out, and cannot log in" })
}

pub(super) async fn set_kind(target: &UserTarget, kind: &str) -> Result<(), CommandFailure> {
    target.at.client()?.set_kind(&target.app, &target.user, &json!({ "kind": kind })).await?;
    done(target, &format!("has the kind {kind}"))
}

fn done(UserTarget { at, app, user }: &UserTarget, result: &str) -> Result<(), CommandFailure> {
    at.print(&json!({ "app": app, "user": user, "done": true }), || {
        let next = format!("next: campanile user show{} --app {app} {}", at.options(), shell_quoted(user));
        format!("user {user} of app {app} {result}\n{next}")
    })
}
