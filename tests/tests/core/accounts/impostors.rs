//! Names that pass for others, references to hidden messages, and reports that crowd out others.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tests::TestStage;
use tests::attachments::ask;
use tests::http::HttpBackend;
use tests::raw::Raw;
use uuid::Uuid;

/// With a Cyrillic A.
const LOOK_ALIKE: &str = "\u{410}lice";

async fn accepted(device: &mut Raw, request: Value) -> Result<Value> {
    let answer = ask(device, 7, request.clone()).await?;
    ensure!(answer["type"] != "error", "{request}: {answer}");
    Ok(answer)
}

async fn refused(device: &mut Raw, request: Value, error: &str) -> Result<()> {
    let answer = ask(device, 7, request.clone()).await?;
    ensure!(answer["type"] == "error" && answer["name"] == error, "{request}: {answer}");
    Ok(())
}

fn send(group: Uuid, field: &str, value: Value) -> Value {
    let body = json!({ "kind": "text", "text": "hello" });
    json!({ "type": "send", "to": { "group": group }, "client_msg_id": Uuid::now_v7(), "body": body, field: value })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn names_are_checked_hidden_messages_stay_hidden_and_reports_have_pages() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let mut bob = stage.logged_in("bob", "phone", 1).await?;
    let mut eve = stage.logged_in("eve", "phone", 1).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let group = Uuid::now_v7();
    let create = json!({ "type": "create_group", "group": group, "name": "\u{202e}Team", "members": ["bob", "eve"] });
    accepted(&mut alice, create).await?;
    names(&mut alice, &backend, group).await?;

    // A message for Bob does not exist for Eve.
    let conversation = format!("g:{group}");
    let seq = accepted(&mut alice, send(group, "only_to", json!(["bob"]))).await?["seq"].clone();
    let report = |seq: &Value| json!({ "type": "report", "conversation": conversation, "seq": seq, "text": "rude" });
    let react = json!({ "type": "react", "conversation": conversation, "seq": seq, "reaction": "+1", "on": true });
    for request in [react, send(group, "reply_to", seq.clone()), report(&seq)] {
        refused(&mut eve, request.clone(), "event_not_found").await?;
        accepted(&mut bob, request).await?;
    }

    // Authors cannot report themselves. A page goes on after a review that has ended since.
    refused(&mut alice, report(&seq), "forbidden").await?;
    let open = accepted(&mut alice, send(group, "only_to", json!(null))).await?["seq"].clone();
    accepted(&mut eve, report(&open)).await?;
    let first = backend.get("/v1/reviews?limit=1").await?;
    ensure!(first["more"] == true && first["reviews"][0]["by"] == "bob", "{first}");
    let field = |name: &str| first["reviews"][0][name].as_str().unwrap_or_default();
    backend.done("DELETE", &format!("/v1/reviews/{}", field("id")), None).await?;
    let second = backend.get(&format!("/v1/reviews?limit=1&after={}", field("cursor"))).await?;
    ensure!(second["more"] == false && second["reviews"][0]["by"] == "eve", "{second}");
    let last = second["reviews"][0]["cursor"].as_str().unwrap_or_default();
    ensure!(backend.get(&format!("/v1/reviews?after={last}")).await?["reviews"] == json!([]));
    backend.refused("GET", "/v1/reviews?after=x", None, 400, "invalid_field").await
}

/// Each way in has the rule.
async fn names(alice: &mut Raw, backend: &HttpBackend, group: Uuid) -> Result<()> {
    for name in [LOOK_ALIKE, "Sys\u{200b}tem"] {
        for request in [
            json!({ "type": "set_profile", "profile": { "name": name } }),
            json!({ "type": "set_nickname", "group": group, "nickname": name }),
            json!({ "type": "change_group", "group": group, "change": { "name": name } }),
            json!({ "type": "create_group", "group": Uuid::now_v7(), "name": name, "members": [] }),
        ] {
            refused(alice, request, "invalid_field").await?;
        }
    }
    accepted(alice, json!({ "type": "set_profile", "profile": { "name": "Ali\u{200b}ce\u{200f}" } })).await?;
    ensure!(backend.get("/v1/users/alice/profile").await?["name"] == "Alice");
    let path = format!("/v1/groups/{group}");
    ensure!(backend.get(&path).await?["name"] == "Team");
    // The backend may give any name, and its user can still change the rest of the profile.
    backend.done("PUT", "/v1/users/alice/profile", Some(json!({ "name": LOOK_ALIKE }))).await?;
    accepted(alice, json!({ "type": "set_profile", "profile": { "name": LOOK_ALIKE, "avatar": "a.png" } })).await?;
    Ok(())
}
