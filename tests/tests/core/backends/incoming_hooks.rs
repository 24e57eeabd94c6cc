//! Tools post to a group, backends do what members do, and a webhook moves.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tests::attachments::ask;
use tests::http::HttpBackend;
use tests::outside::HookReceiver;
use tests::{TestStage, until};
use uuid::Uuid;

use crate::accounts::invitations::staff;
use crate::accounts::second_factor::text;

const LOOPBACK: &str = "\n[notify]\nprivate = [\"127.0.0.0/8\"]\n";

async fn group_of_three(backend: &HttpBackend, kind: &str) -> Result<Uuid> {
    let users = ["ann", "ben", "cy"].map(|user| json!({"user": user}));
    backend.done("POST", "/v1/users/import", Some(json!({"users": users}))).await?;
    let group = Uuid::now_v7();
    let new = json!({"group": group, "name": kind, "kind": kind, "owner": "ann", "members": ["ben", "cy"]});
    backend.done("POST", "/v1/groups", Some(new)).await?;
    Ok(group)
}

#[tokio::test]
async fn an_incoming_webhook_posts_to_its_group_and_does_nothing_else() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let tool = backend.with_key("");
    let words = stage.cluster.dir().join("words");
    std::fs::write(&words, "forbiddenword\n")?;
    staff(&stage, &format!("filter words main bad {} --action refuse", words.display())).await?;
    for kind in ["work", "channel"] {
        let group = group_of_three(&backend, kind).await?;
        let made = staff(&stage, &format!("hooks incoming add main {kind} --name Alerts")).await?;
        let secret = text(&made["url"])?.split_once("/hooks/").context("an address")?.1;
        let path = format!("/hooks/{secret}");
        let alert = json!({"text": "<!channel> *Disk* full, <@ben>", "username": "ann"});
        for _ in 0..2 {
            assert_eq!(tool.done("POST", &path, Some(alert.clone())).await?, "ok");
        }
        for payload in [json!({}), json!({"text": "for nobody", "only_to": []})] {
            tool.refused("POST", &path, Some(payload), 400, "invalid_field").await?;
        }
        ensure!(tool.ask("POST", &path, Some(json!({"text": "forbiddenword"}))).await?.name() == "message_refused");
        let history = backend.get(&format!("/v1/conversations/g:{group}/messages")).await?;
        let messages: Vec<&Value> =
            history["events"].as_array().into_iter().flatten().filter(|it| it["event"] == "message").collect();
        let author = format!("hook-{}", text(&made["id"])?);
        let is_alert = |it: &&Value| it["from"] == author && it["body"]["text"] == "@all **Disk** full, @ben";
        ensure!(messages.len() == 2 && messages.iter().all(is_alert), "{history}");

        backend.with_key(secret).refused("GET", "/v1/app", None, 401, "bad_api_key").await?;
        let other = staff(&stage, &format!("app api-key create main --name {kind} --all-scopes")).await?;
        tool.refused("POST", &format!("/hooks/{}", text(&other["key"])?), Some(alert.clone()), 401, "bad_api_key")
            .await?;
        staff(&stage, &format!("hooks incoming remove main {}", text(&made["id"])?)).await?;
        tool.refused("POST", &path, Some(alert), 401, "bad_api_key").await?;
        assert_eq!(backend.get(&format!("/v1/groups/{group}")).await?["members"], 3);
    }
    Ok(())
}

#[tokio::test]
async fn a_backend_reacts_pins_reads_and_restricts_and_its_webhook_moves_without_a_loss() -> Result<()> {
    let stage = TestStage::configured(1, 2, LOOPBACK).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let group = group_of_three(&backend, "work").await?;
    let old = HookReceiver::plain(usize::MAX).await?;
    let new = HookReceiver::plain(0).await?;
    staff(&stage, &format!("hooks add main all http://127.0.0.1:{}/ --event message.sent --own-messages", old.port))
        .await?;
    let send = async |words: &str, mut message: Value| {
        message["from"] = "ann".into();
        message["to"] = json!({"group": group});
        message["client_msg_id"] = json!(Uuid::now_v7());
        message["body"] = json!({"kind": "text", "text": words});
        Ok::<_, anyhow::Error>(backend.done("POST", "/v1/messages", Some(message)).await?["seq"].take())
    };
    let open = send("for all", json!({})).await?;
    send("for ben", json!({"only_to": ["ben"]})).await?;
    send("for a day", json!({"expires_in_ms": 86_400_000})).await?;
    let at = format!("/v1/conversations/g:{group}/messages/{open}");
    backend.done("POST", &format!("{at}/react"), Some(json!({"by": "ben", "reaction": "👍"}))).await?;
    backend.done("POST", &format!("{at}/pin"), Some(json!({}))).await?;
    backend.done("POST", &format!("{at}/read"), Some(json!({"by": "ben"}))).await?;

    let mut cy = stage.logged_in("cy", "phone", 1).await?;
    let conversation = format!("g:{group}");
    let history = ask(&mut cy, 2, json!({"type": "history", "conversation": conversation})).await?.to_string();
    ensure!(
        ["👍", "pinned", "expires"].iter().all(|part| history.contains(part)) && !history.contains("for ben"),
        "{history}"
    );
    let readers = ask(&mut cy, 3, json!({"type": "readers", "conversation": conversation, "seq": open})).await?;
    ensure!(readers["readers"].to_string().contains("ben"), "{readers}");

    until("the old address has failed", async || Ok(old.turned_away() > 0)).await?;
    staff(&stage, &format!("hooks move main all http://127.0.0.1:{}/", new.port)).await?;
    until("the new one has all events", async || Ok(new.calls().len() >= 3)).await
}
