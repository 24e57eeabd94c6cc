//! Every kind of grant, crossed with every way in which its maker loses the right.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tests::http::HttpBackend;
use tests::{TestStage, until};
use uuid::Uuid;

use super::{DoorUser, block, staff};

async fn makes_link(user: &mut DoorUser, group: Uuid) -> Result<Value> {
    let code = Uuid::now_v7();
    user.does(json!({"type": "add_invite", "group": group, "code": code, "life_ms": 3_600_000, "uses": 9})).await?;
    Ok(json!({"type": "join", "group": group, "invite": code}))
}

/// The way, and whether the link works again once the maker has the right back.
const LOSSES_OF_MEMBERS: [(&str, bool); 11] = [
    ("locked", true),
    ("muted", true),
    ("read-only", true),
    ("password-reset", true),
    ("deactivated", true),
    ("limited", true),
    ("removed", false),
    ("demoted", false),
    ("admin", false),
    ("staff", false),
    ("backend", false),
];

#[tokio::test]
async fn a_link_ends_with_its_makers_access_or_at_the_word_of_an_admin_or_of_staff() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let mut owner = DoorUser::new(&stage, "owner").await?;
    for (end, returns) in LOSSES_OF_MEMBERS {
        let mut maker = DoorUser::new(&stage, end).await?;
        // Only the admins of a meeting invite.
        let group = owner.creates(if end == "demoted" { "public" } else { "work" }, &[end]).await?;
        let role = |role: &str| json!({"type": "set_role", "group": group, "user": end, "role": role});
        if end == "demoted" {
            owner.does(role("admin")).await?;
        }
        let owners = makes_link(&mut owner, group).await?;
        let link = makes_link(&mut maker, group).await?;
        let own =
            maker.does(json!({"type": "invites", "group": group, "codes": [link["invite"], owners["invite"]]})).await?;
        let mut listed = own["invites"].as_array().into_iter().flatten();
        let id =
            listed.find(|it| it["code"] == link["invite"]).and_then(|it| it["invite"].as_str()).context("its id")?;
        ensure!(end == "demoted" || own["invites"].as_array().map(Vec::len) == Some(1), "{own}");
        let all = owner.does(json!({"type": "invites", "group": group})).await?.to_string();
        ensure!(all.contains(id) && !all.contains("code"), "{all}");
        ensure!(staff(&stage, &format!("group invites {group}")).await?.contains(id));
        let mut guest = DoorUser::new(&stage, &format!("guest-{end}")).await?;
        ensure!(guest.asks(json!({"type": "join", "group": group, "invite": id})).await?["name"] == "invite_invalid");
        let command = async |words: String| staff(&stage, &words).await.map(drop);
        match end {
            "deactivated" => command(format!("user deactivate {end}")).await?,
            "limited" => command(format!("user kind {end} limited")).await?,
            "removed" => command(format!("group remove {group} {end}")).await?,
            "demoted" => drop(owner.does(role("member")).await?),
            "admin" => drop(owner.does(json!({"type": "end_invite", "group": group, "invite": id})).await?),
            "staff" => command(format!("group revoke {group} {id}")).await?,
            "backend" => drop(backend.done("DELETE", &format!("/v1/groups/{group}/invites/{id}"), None).await?),
            _ => block(&stage, &format!("--user {end} --how {end}")).await?,
        }
        let refused = guest.asks(link.clone()).await?;
        ensure!(refused["name"] == "invite_invalid", "{end}: {refused}");
        match end {
            "deactivated" => command(format!("user activate {end}")).await?,
            "limited" => command(format!("user kind {end} person")).await?,
            "removed" => command(format!("group add {group} {end}")).await?,
            "demoted" => drop(owner.does(role("admin")).await?),
            _ if returns => command(format!("security unblock --user {end} --how {end}")).await?,
            _ => {}
        }
        let again = guest.asks(link).await?;
        ensure!((again["type"] != "error") == returns, "{end}: {again}");
        if !returns {
            guest.does(owners).await?;
        }
        let joined = backend.get(&format!("/v1/groups/{group}/invites")).await?["joined"].take();
        ensure!(joined[0]["user"] == guest.name && joined[0]["by"] == if returns { end } else { "owner" }, "{joined}");
    }
    Ok(())
}

/// An invitation, and perhaps an incoming webhook, of one maker.
struct MadeGrants {
    visitor: HttpBackend,
    form: Value,
    hook: Option<String>,
}

impl MadeGrants {
    fn new(backend: &HttpBackend, invitation: &Value, hook: Option<&Value>) -> Self {
        let after = |url: &Value, mark: &str| Some(url.as_str()?.split_once(mark)?.1.to_owned());
        let form = json!({"app": "main", "invitation": after(&invitation["link"], "invitation=")});
        Self { visitor: backend.with_key(""), form, hook: hook.and_then(|hook| after(&hook["url"], "/hooks/")) }
    }

    /// Fails if only one of them works.
    async fn work(&self) -> Result<bool> {
        let answer = self.visitor.ask("POST", "/v1/account/invitation", Some(self.form.clone())).await?;
        let works = answer.status == 200;
        if !works {
            self.visitor.refused("POST", "/v1/account/sign-up", Some(self.form.clone()), 403, "invite_invalid").await?;
        }
        if let Some(secret) = &self.hook {
            let posted =
                self.visitor.ask("POST", &format!("/hooks/{secret}"), Some(json!({"text": "Disk full"}))).await?;
            ensure!(posted.status == if works { 200 } else { 403 }, "{posted:?}");
        }
        Ok(works)
    }
}

#[tokio::test]
async fn an_invitation_and_a_webhook_end_with_their_makers_right() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let asks = async |words: String| {
        anyhow::Ok(serde_json::from_str::<Value>(&staff(&stage, &format!("{words} --json")).await?)?)
    };
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    for end in ["revoked", "key-revoked", "key-disabled"] {
        let key = asks(format!("app api-key create main --name {end} --all-scopes")).await?;
        let made = backend.with_key(&text(&key["key"])).done("POST", "/v1/invitations", Some(json!({}))).await?;
        let grants = MadeGrants::new(&backend, &made, None);
        ensure!(grants.work().await?);
        match end {
            "revoked" => drop(asks(format!("invitation revoke {}", text(&made["invitation"]))).await?),
            "key-revoked" => drop(asks(format!("app api-key revoke main {}", text(&key["id"]))).await?),
            _ => block(&stage, &format!("--api-key {}", text(&key["id"]))).await?,
        }
        ensure!(!grants.work().await?, "{end}");
    }

    let group = DoorUser::new(&stage, "owner").await?.creates("work", &[]).await?;
    for name in ["revoked", "suspended", "expired"] {
        let hire = async |file: &str, more: &str| {
            let file = stage.cluster.dir().join(format!("{name}.{file}")).display().to_string();
            staff(&stage, &format!("staff add {name} --role app_admin --app main --to {file}{more}"))
                .await
                .map(|_| file)
        };
        let file = hire("token", if name == "expired" { " --valid 8s" } else { "" }).await?;
        let invitation = asks(format!("invitation add --token-file {file}")).await?;
        let hook = asks(format!("hooks incoming add main {group} --name Alerts --token-file {file}")).await?;
        let grants = MadeGrants::new(&backend, &invitation, Some(&hook));
        ensure!(staff(&stage, "invitation list").await?.contains(&format!("staff {name}")));
        match name {
            "revoked" => drop(asks(format!("staff revoke {name}")).await?),
            "suspended" => block(&stage, &format!("--staff {name}")).await?,
            _ => until("the account expires", async || Ok(matches!(grants.work().await, Ok(false)))).await?,
        }
        ensure!(!grants.work().await?, "{name}");
        let hooks = staff(&stage, "hooks incoming list main").await?;
        ensure!(hooks.contains(&format!("staff {name} (STOPPED")), "{hooks}");
        if name == "suspended" {
            asks(format!("security unblock --staff {name}")).await?;
        } else {
            asks(format!("staff revoke {name}")).await?;
            hire("next-token", "").await?;
        }
        ensure!(grants.work().await? == (name == "suspended"), "{name}: an ended grant stays ended");
    }
    Ok(())
}

#[tokio::test]
async fn a_colleague_inherits_the_group_of_an_erased_owner_and_no_client_or_webhook_does() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let mut owner = DoorUser::new(&stage, "owner").await?;
    for name in ["a-client", "zoe"] {
        DoorUser::new(&stage, name).await?;
    }
    let groups = [owner.creates("work", &["a-client", "zoe"]).await?, owner.creates("work", &["a-client"]).await?];
    staff(&stage, "user kind a-client limited").await?;
    staff(&stage, &format!("hooks incoming add main {} --name Alerts", groups[0])).await?;
    stage.cluster.admin(1)?.set_app(&tests::app(), vec![chat::app::AppChange::CoolingOffMs(0)]).await?;
    staff(&stage, "user erase owner --yes").await?;
    for (group, heir) in groups.into_iter().zip([json!("zoe"), Value::Null]) {
        let path = format!("/v1/groups/{group}");
        until("the owner has left", async || Ok(backend.get(&path).await?["owner"] != "owner")).await?;
        assert_eq!(backend.get(&path).await?["owner"], heir);
    }
    Ok(())
}
