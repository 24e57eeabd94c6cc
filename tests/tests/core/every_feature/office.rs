//! What operators and staff add to the fixture.

use anyhow::Result;
use node_auth::ticket::{digest_of, new_verifier};
use node_base::clock::unix_ms;
use node_control::local::LocalCluster;
use serde_json::{Value, json};
use tests::attachments::client;
use tests::person::publish;
use tests::{DEADLINE, TestStage, until};
use uuid::Uuid;

use super::accounts::{add_code, logs_in_by_provider};
use super::scene::Scene;
use crate::accounts::second_factor::text;

pub(super) async fn set_up_app(scene: &mut Scene) -> Result<()> {
    let key =
        scene.run_json("app api-key create main --name backend --all-scopes --reads-all --reason archive").await?;
    text(&key["key"])?.clone_into(&mut scene.api_key);
    scene.command("backup key new @backup.key").await?;
    std::fs::write(scene.path("words"), "doubtful\n")?;
    let hooks = format!("http://127.0.0.1:{}", scene.hooks.port);
    for line in [
        "app set main --cooling-off 0 --inbox open --directory on --own-mail-address on \
         --file-size 1MiB --recall-window 1d --edit-window 1d",
        // These settings would take features from the users of the first app.
        "app create shop",
        "app set shop --profiles-by app --read-receipts off --case-sensitive-ids on",
        "retention set --app main --max-age 900d --yes",
        "retention ids --app main --remember 12h",
        "filter words main doubts @words --action hold",
        &format!("hooks add main members {hooks}/events --event member.* --event user.*"),
        &format!("push backend main {hooks}/push"),
        // The link must be a client of the app, and an app that lists one refuses all others.
        "app client add main https://chat.bell.example",
        "push mail main --after 1s --link https://chat.bell.example",
        "app client remove main https://chat.bell.example",
        "cluster join-token",
        "node renew",
    ] {
        scene.run(line).await;
    }
    // A peer that has learnt of the renewal ends the old connection at its next request, which must not be a change.
    scene.stage.equal_digests().await?;
    scene.run("cluster status").await;
    let feed = scene.api("GET /v1/events", Value::Null).await?;
    text(&feed["cursor"])?.clone_into(&mut scene.first_cursor);
    publish(&scene.backend()?, 1, true).await
}

pub(super) async fn import_history(scene: &Scene) -> Result<()> {
    let message = json!({
        "type": "message", "id": 1, "group": "G", "from": "W", "time": unix_ms() - 86_400_000, "text": "<Messages>",
    });
    let lines = [
        json!({"type": "user", "id": "W", "user": "wren"}),
        json!({"type": "user", "id": "C", "user": "cara"}),
        json!({"type": "group", "id": "G", "name": "Before the move", "kind": "work"}),
        json!({"type": "membership", "group": "G", "user": "W"}),
        json!({"type": "membership", "group": "G", "user": "C"}),
        scene.mark("wren", true, "import", message),
    ];
    std::fs::create_dir(scene.path("history"))?;
    std::fs::write(scene.path("history/manifest.json"), json!({"format": 1, "source": "test:team"}).to_string())?;
    std::fs::write(scene.path("history/lines.jsonl"), lines.map(|line| format!("{line}\n")).concat())?;
    scene.run("import run @history --accept-existing").await;
    Ok(())
}

pub(super) async fn staff(scene: &Scene) -> Result<()> {
    for line in [
        "staff add pia --role privacy --to @pia.token",
        "staff add sam --role security --to @sam.token",
        "staff add aud --role auditor --to @aud.token",
        "staff add nosy --role app_admin --app main --to @nosy.token",
        "staff link aud dana",
        "staff factor require --role auditor",
        "security mute A02 --for 2h --reason load-test",
        "security trial A11 --reason moved",
        "security block --user eve --how muted --for 1d --reason spam",
        &format!(
            "provider add acme --staff --issuer {} --client-id chat --role ringers=operator",
            scene.provider.issuer
        ),
    ] {
        scene.run(line).await;
    }
    let auditor = scene.console("aud")?;
    let setup = scene.call(&auditor, "POST /v1/me/factors/setup", json!({"kind": "code"})).await?;
    scene.call(&auditor, "POST /v1/me/factors", json!({"change": add_code(&setup)?})).await?;

    let visitor = auditor.with_key("");
    for name in ["opal", "omar"] {
        let verifier = new_verifier()?;
        let begin = json!({"provider": "acme", "challenge": digest_of(&verifier), "to": "console"});
        let begun = scene.call(&visitor, "POST /v1/login/begin", begin).await?;
        let ticket = scene.provider.ticket(&visitor, text(&begun["url"])?, name).await?;
        scene.call(&visitor, "POST /v1/login/finish", json!({"ticket": ticket, "verifier": verifier})).await?;
    }
    Ok(())
}

pub(super) async fn incident(scene: &mut Scene) -> Result<()> {
    let sam = scene.console("sam")?;
    let theft = json!({
        "id": Uuid::now_v7(), "category": "OT", "level": "II", "reason": "a laptop was stolen",
        "app": "main", "users": ["paul"],
    });
    let declared = scene.call(&sam, "POST /v1/incidents", theft).await?;
    let incident = format!("POST /v1/incidents/{}", declared["incident"]["id"]);
    scene.call(&sam, &format!("{incident}/grade"), json!({"internal": "III", "reason": "it was encrypted"})).await?;
    let notice = json!({
        "id": Uuid::now_v7(), "action": "notify.user", "app": "main", "targets": ["paul"],
        "args": {"channels": ["app", "email"]},
        "texts": [{"language": "en", "subject": "A laptop was stolen", "body": "It was encrypted."}],
    });
    scene.call(&sam, &format!("{incident}/notices"), notice).await?;
    let drafts = json!({"id": Uuid::now_v7(), "action": "report.draft", "app": "main", "args": {"forms": ["gdpr33"]}});
    scene.call(&sam, &format!("{incident}/notices"), drafts).await?;
    let path = format!("/v1/incidents/{}", declared["incident"]["id"]);
    Box::pin(until("a playbook runs", async || Ok(sam.get(&path).await?.to_string().contains("pb.declared")))).await?;
    // From here on, playbooks would take the fixture's haste for an attack.
    reopen(scene).await
}

pub(super) async fn app_rules(scene: &mut Scene) -> Result<()> {
    scene.run("app api-key create shop --name limited --all-scopes --network 127.0.0.1").await;
    scene.run("app set shop --contacts-by-app on --keep-messages on").await;
    scene.api("GET /v1/groups?attribute=status&value=open", json!(null)).await.map(drop)
}

pub(super) async fn replace_credentials(scene: &mut Scene) -> Result<()> {
    let issuer = &scene.provider.issuer;
    scene.run("identity domains acme acme.example").await;
    scene
        .run(&format!("provider add acme --app main --issuer {issuer} --client-id chat --group ringers --replace"))
        .await;
    logs_in_by_provider(scene, "orla").await?;
    scene.run("staff revoke omar").await;
    let body = json!({"kind": "text", "text": "Hello"});
    let mention = json!({"to": {"user": "fan0"}, "body": body, "mentions": {"users": ["fan0"]}});
    scene.user("tina").await?.sends(mention).await?;
    let replaced = scene.run_json("app api-key create main --name replaced --all-scopes").await?;
    let id = replaced["id"].as_str().unwrap_or_default();
    scene.run(&format!("app api-key revoke main {id} --keep-deferred")).await;
    let logout = json!({"sid": "opal", "events": {"http://schemas.openid.net/event/backchannel-logout": {}}});
    let form = format!("logout_token={}", scene.provider.token("opal", logout));
    let kind = [("content-type", "application/x-www-form-urlencoded")];
    let node = client(&scene.stage, scene.node)?;
    let answer = node.ask("POST", "/v1/providers/backchannel/staff/acme", &kind, form.as_bytes()).await?;
    scene.check(answer.status == 200, format_args!("the provider's logout: {answer:?}"));

    scene.run("cluster root-token --to @root.token").await;
    for node in [2, 3] {
        scene
            .command(&format!("cluster root-token --from @root.token --config @cluster/node-{node}/campanile.toml"))
            .await?;
    }
    std::fs::copy(scene.path("root.token"), scene.path("cluster/admin.token"))?;
    reopen(scene).await
}

/// It comes after the new root token, which ends all invitations.
pub(super) async fn team(scene: &Scene) -> Result<()> {
    let group = scene.run_json("group create Alarms --owner tina").await?["group"].take();
    let group = text(&group)?;
    scene.run(&format!("hooks incoming add main {group} --name Monitor")).await;
    scene.run(&format!("invitation add --limited --group {group} --uses 2")).await;
    scene.run("app set shop --title Shop --logo= --meeting-url https://meet.bell.example/{room}").await;
    scene.run("app set main --show-emails on --members-add-guests off").await;
    Ok(())
}

/// Restarts all nodes without playbooks. The harness reads the root token anew.
async fn reopen(scene: &mut Scene) -> Result<()> {
    scene.stage.cluster.stop_all(DEADLINE).await;
    scene.stage = Box::pin(TestStage::of(LocalCluster::open(&scene.path("cluster"))?, tempfile::tempdir()?)).await?;
    Ok(())
}
