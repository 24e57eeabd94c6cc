//! Each role makes every request that it may, and uses what it obtains. After its revocation, each way to the team's data
//! has ended, or is listed.

use anyhow::{Context, Result, ensure};
use chat::access::AccessKind;
use chat::staff::StaffRole;
use node_auth::signer::TokenSigner;
use node_control::access::AccessState;
use node_control::endpoints::{Access, ENDPOINTS};
use serde_json::{Value, json};
use tests::cli::{campanile, done};
use tests::http::HttpBackend;
use tests::logins::{login, password};
use tests::{app, until, user};
use uuid::Uuid;

use super::team::{BOSS_ADDRESS, TEAM_TEXT, Team, request};
use super::{Row, rows};
use crate::accounts::invitations::post;

/// Something that a request has given to its caller.
#[derive(Debug)]
enum Obtained {
    Password {
        user: String,
        password: String,
    },
    ApiKey(String),
    TokenKey,
    Invitation(String),
    /// The path at which the test's receiver is called.
    Calls(AccessKind, &'static str),
    IncomingHook(String),
}

fn obtained(row: &Row, response: &Value) -> Option<Obtained> {
    let body: Value = serde_json::from_str(row.body).unwrap_or_default();
    let text = |value: &Value| value.as_str().map(str::to_owned);
    let chosen = [&body["password"], &body["users"][0]["password"], &response["password"]].into_iter().find_map(text);
    if let Some(password) = chosen.filter(|password| !password.is_empty()) {
        return Some(Obtained::Password { user: row.user?.to_owned(), password });
    }
    let after = |field: &str, mark: &str| Some(text(&response[field])?.split_once(mark)?.1.to_owned());
    let by_response = text(&response["key"]).map(Obtained::ApiKey);
    let by_response = by_response.or_else(|| after("link", "#invitation=").map(Obtained::Invitation));
    by_response.or_else(|| after("url", "/hooks/").map(Obtained::IncomingHook)).or(match row.path {
        "/v1/apps/main/keys" => Some(Obtained::TokenKey),
        "/v1/apps/main/webhooks" if body["id"] == "kept" => Some(Obtained::Calls(AccessKind::Webhook, "/hush ")),
        "/v1/apps/main/filters/kept" => Some(Obtained::Calls(AccessKind::FilterHook, "/hush-filter ")),
        _ => None,
    })
}

/// True if the credentials open the team's group or its directory.
async fn sees_team(team: &Team, auth: Value) -> Result<bool> {
    let (mut raw, hello) = login(&team.stage, 1, &Uuid::now_v7().to_string(), auth).await?;
    if hello["type"] != "hello" {
        return Ok(false);
    }
    let group = &team.values["GENERAL"];
    request(&mut raw, json!({"type": "join", "group": group})).await?;
    let history = request(&mut raw, json!({"type": "history", "conversation": format!("g:{group}")})).await?;
    let people = request(&mut raw, json!({"type": "find_people", "text": "boss"})).await?;
    Ok(history.to_string().contains(TEAM_TEXT) || people.to_string().contains(BOSS_ADDRESS))
}

impl Obtained {
    fn kind(&self) -> AccessKind {
        match self {
            Self::Password { .. } => AccessKind::UserLogins,
            Self::ApiKey(_) => AccessKind::ApiKey,
            Self::TokenKey => AccessKind::TokenKey,
            Self::Invitation(_) => AccessKind::Invitation,
            Self::Calls(kind, _) => *kind,
            Self::IncomingHook(_) => AccessKind::IncomingHook,
        }
    }

    async fn reaches_team(&mut self, team: &Team) -> Result<bool> {
        let visitor = team.backend.with_key("");
        match self {
            Self::Password { user, password: known } => {
                // A temporary password has to be replaced.
                let new = format!("{known}!");
                let auth = json!({"new_password": {"app": "main", "user": user, "password": known, "new": new}});
                let sees = sees_team(team, auth).await?;
                *known = new;
                Ok(sees)
            }
            Self::ApiKey(key) => {
                let path = format!("/v1/conversations/g:{}/messages", team.values["GENERAL"]);
                Ok(team.backend.with_key(key).ask("GET", &path, None).await?.body.to_string().contains(TEAM_TEXT))
            }
            Self::TokenKey => {
                sees_team(team, json!(TokenSigner::new(app(), &team.token_key)?.credentials(&user("boss"))?)).await
            }
            Self::Invitation(secret) => {
                let form = json!({"invitation": secret, "name": "Spy", "password": "a spy's password", "attempt": Uuid::now_v7()});
                match post(&visitor, "/v1/account/sign-up", form).await?.body["user"].as_str() {
                    Some(user) => sees_team(team, password(user, "a spy's password")).await,
                    None => Ok(false),
                }
            }
            Self::Calls(_, path) => {
                let before = team.receiver.calls().len();
                let has_text = |call: &tests::outside::HookCall| {
                    call.head.contains(*path) && String::from_utf8_lossy(&call.text).contains(TEAM_TEXT)
                };
                let arrives = async || {
                    team.say().await?;
                    Ok(team.receiver.calls()[before..].iter().any(has_text))
                };
                until("the text arrives", arrives).await.map(|()| true)
            }
            Self::IncomingHook(secret) => {
                Ok(visitor.ask("POST", &format!("/hooks/{secret}"), Some(json!({"text": "x"}))).await?.status == 200)
            }
        }
    }
}

/// The routes without a row, and all reads.
async fn check_other_responses(team: &Team, role: StaffRole, staff: &HttpBackend) -> Result<()> {
    let group = &team.values["GENERAL"];
    let conversation = format!("g:{group}");
    let uuid = &team.values["REQUEST"];
    let parameters =
        [("app", "main"), ("user", "boss"), ("group", group), ("conversation", &conversation), ("id", "kept")];
    let parameters = parameters.into_iter().chain(["backup", "request", "file"].map(|name| (name, uuid.as_str())));
    let has_row = |method, route| rows().iter().any(|row| row.method == method && super::fits(route, row.path));
    for endpoint in ENDPOINTS.iter().filter(|it| matches!(it.access, Access::Roles(roles) if roles.contains(&role))) {
        if has_row(endpoint.method, endpoint.path) || endpoint.path.ends_with("evidence") {
            continue;
        }
        let segment = |text: &'static str| match text.strip_prefix('{').and_then(|name| name.strip_suffix('}')) {
            Some(name) => parameters.clone().find(|(known, _)| *known == name).map_or("1", |(_, value)| value),
            None => text,
        };
        let path = endpoint.path.split('/').map(segment).collect::<Vec<_>>().join("/");
        let shown = staff.ask(endpoint.method, &path, None).await?.body.to_string();
        ensure!(!shown.contains(TEAM_TEXT), "{role} reads a message at {path}");
        ensure!(role != StaffRole::Operator || !shown.contains(BOSS_ADDRESS), "an operator sees an address at {path}");
        ensure!(role != StaffRole::Auditor || !shown.contains("/hush"), "an auditor sees a secret address at {path}");
    }
    Ok(())
}

async fn check_role(role: StaffRole) -> Result<()> {
    let mut team = Team::start().await?;
    let staff = team.hire("eve", role).await?;
    let root = team.root.clone();
    let mut ways = Vec::new();
    for row in rows().iter().filter(|row| !matches!(row.actor, "key" | "last")) {
        // That role would lock itself out.
        let is_own = row.actor == "staff" && !(role == StaffRole::Operator && row.path == "/v1/security/factors");
        let answer = team.ask(row, if is_own { &staff } else { &root }).await?;
        if answer.status == 403 {
            let by_root = team.ask(row, &root).await?;
            ensure!(by_root.status == 200, "{row:?}: {by_root:?}");
        } else if let Some(mut way) = obtained(row, &answer.body).filter(|_| is_own)
            && Box::pin(way.reaches_team(&team)).await?
        {
            ensure!(role == StaffRole::AppAdmin, "{role} reaches the team's data by {row:?}");
            ways.push(way);
        }
    }
    Box::pin(check_other_responses(&team, role, &staff)).await?;
    let mut kinds: Vec<AccessKind> = ways.iter().map(Obtained::kind).collect();
    kinds.sort_unstable();
    kinds.dedup();
    assert_eq!(kinds.len(), if role == StaffRole::AppAdmin { 7 } else { 0 }, "the test uses each kind: {kinds:?}");

    let config = team.stage.config_file(1);
    let revocation = done(&["staff", "revoke", "eve", "--config", &config]).await?;
    let list = team.stage.cluster.admin(1)?.list_access().await?.entries;
    let left: Vec<_> = list.iter().filter(|it| it.owner == "eve" && it.state == AccessState::OwnerLeft).collect();
    for way in &mut ways {
        let listed = left.iter().find(|entry| entry.kind == way.kind() && revocation.contains(&entry.entry));
        ensure!(Box::pin(way.reaches_team(&team)).await? == listed.is_some(), "{way:?}: {revocation}");
        ensure!(listed.is_none_or(|it| it.kind.is_logins() || it.used_ms.is_some()), "no last use: {listed:?}");
    }
    if left.is_empty() {
        return Ok(());
    }
    let warns = async || {
        Ok::<_, anyhow::Error>(campanile(&["doctor", "--config", &config]).await?.out.contains("eve has left"))
    };
    team.hire("eve", role).await?;
    ensure!(warns().await?, "a new account of the same name takes nothing over");
    campanile(&["access", "end", "--owner", "eve", "--config", &config]).await?;
    for way in ways.iter_mut().filter(|way| matches!(way, Obtained::ApiKey(_) | Obtained::TokenKey)) {
        ensure!(!Box::pin(way.reaches_team(&team)).await?, "{way:?} has ended");
    }
    ensure!(warns().await?, "the passwords wait for their review");
    let logins = left.iter().find(|entry| entry.kind.is_logins()).context("passwords")?;
    done(&["access", "take-over", &logins.entry, "--config", &config]).await?;
    ensure!(!warns().await?);
    Ok(())
}

macro_rules! of_roles {
    ($($name:ident: $role:ident,)*) => {
        const _: [StaffRole; StaffRole::ALL.len()] = [$(StaffRole::$role),*];
        $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
        async fn $name() -> Result<()> {
            Box::pin(check_role(StaffRole::$role)).await
        })*
    };
}

of_roles! {
    operator_obtains_no_way_to_the_team: Operator,
    security_officer_obtains_no_way_to_the_team: Security,
    privacy_officer_obtains_no_way_to_the_team: Privacy,
    auditor_obtains_no_way_to_the_team: Auditor,
    access_of_a_revoked_app_admin_has_ended_or_is_listed: AppAdmin,
}
