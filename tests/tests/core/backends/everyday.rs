//! A backend shows a badge, streams a reply, finds groups, and keeps profiles up to date.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tests::http::HttpBackend;
use tests::{TestStage, until};
use uuid::Uuid;

use crate::accounts::invitations::staff;
use crate::security::side_doors::DoorUser;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unread_total_equals_the_clients() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let mut ann = DoorUser::new(&stage, "ann").await?;
    let mut bob = DoorUser::new(&stage, "bob").await?;
    let group = bob.creates("work", &["ann"]).await?;
    let conversation = format!("g:{group}");
    let to = json!({"group": group});
    let first = bob.says(&to, "one").await?;
    bob.says(&json!({"user": "ann"}), "two").await?;
    let body = json!({"kind": "text", "text": "more"});
    for (field, value) in [("thread", first.clone()), ("mentions", json!({"users": ["ann"]}))] {
        bob.does(json!({"type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": body, field: value}))
            .await?;
    }
    bob.does(json!({"type": "react", "conversation": conversation, "seq": first, "reaction": "👍", "on": true}))
        .await?;
    ann.hears("two").await?;
    ann.hears("reacted").await?;
    ann.does(json!({"type": "mark", "conversation": "p:ann:bob", "muted_until_ms": chat::user::SILENT_UNTIL_MS}))
        .await?;
    let totals = |of: &Value| json!([of["unread"], of["mentions"], of["conversations"]]);
    let of_backend = backend.get("/v1/users/ann/unread").await?;
    assert_eq!(totals(&of_backend), totals(&ann.does(json!({"type": "unread_total"})).await?));
    assert_eq!((totals(&of_backend), of_backend["counts"].as_array().map(Vec::len)), (json!([4, 1, 2]), Some(2)));
    assert_eq!(backend.get("/v1/users/ann/unread?threads=true").await?["unread"], 3);
    backend.refused("GET", "/v1/users/nobody/unread", None, 404, "user_not_found").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn streamed_reply_grows_across_nodes_without_a_filtered_word() -> Result<()> {
    let stage = TestStage::start(3, 1).await?;
    let backends = [HttpBackend::of(&stage, 1).await?, HttpBackend::of(&stage, 2).await?];
    let words = stage.cluster.dir().join("words");
    std::fs::write(&words, "darn\n")?;
    staff(&stage, &format!("filter words main rude {} --action mask", words.display())).await?;
    backends[0].done("POST", "/v1/users/import", Some(json!({"users": [{"user": "bot"}, {"user": "eve"}]}))).await?;
    let mut ann = DoorUser::on(&stage, "ann", 3).await?;
    let group = ann.creates("work", &["bot"]).await?;
    ann.hears("conversation_added").await?;
    let at = |what: &str| format!("/v1/conversations/g:{group}/{what}");
    // Nodes load new filters in the background.
    std::fs::write(&words, "probe\n")?;
    staff(&stage, &format!("filter words main probe {} --action refuse", words.display())).await?;
    let probe = json!({"from": "bot", "client_msg_id": Uuid::now_v7(), "text": "probe"});
    for backend in &backends {
        let refuses =
            async || Ok(backend.ask("POST", &at("stream"), Some(probe.clone())).await?.name() == "message_refused");
        until("the node has both filters", refuses).await?;
    }
    let id = Uuid::now_v7();
    for (backend, (text, shown)) in
        backends.iter().cycle().zip([("Oh, da", "Oh, da"), ("Oh, darn", "Oh, ****"), ("Oh, darn it", "Oh, **** it")])
    {
        backend.done("POST", &at("stream"), Some(json!({"from": "bot", "client_msg_id": id, "text": text}))).await?;
        ann.hears(&format!(r#""offset":0,"text":"{shown}""#)).await?;
    }
    ensure!(!json!(ann.pushed).to_string().contains("darn"), "{:?}", ann.pushed);
    backends[0].done("POST", &at("typing"), Some(json!({"from": "bot"}))).await?;
    ann.hears(r#""type":"typing""#).await?;
    backends[1].done("POST", &at("signal"), Some(json!({"from": "system", "body": {"step": "searching"}}))).await?;
    ann.hears("searching").await?;
    backends[0].refused("POST", &at("typing"), Some(json!({"from": "eve"})), 404, "not_a_member").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn groups_are_found_by_an_attribute() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let mut groups: Vec<Uuid> = (0..5).map(|_| Uuid::now_v7()).collect();
    groups.sort_unstable();
    let set = async |group: &Uuid, status: &str| {
        let change = json!({"change": {"attribute": {"key": "status", "value": status}}});
        backend.done("PATCH", &format!("/v1/groups/{group}"), Some(change)).await
    };
    let found = async |query: &str| {
        let page = backend.get(&format!("/v1/groups?attribute=status&value={query}")).await?;
        anyhow::Ok(json!([
            page["groups"].as_array().into_iter().flatten().map(|it| &it["group"]).collect::<Vec<_>>(),
            page["more"]
        ]))
    };
    for (group, status) in groups.iter().zip(["open", "done", "open", "open", "Open"]) {
        backend.done("POST", "/v1/groups", Some(json!({"group": group, "name": "Ticket"}))).await?;
        set(group, status).await?;
    }
    assert_eq!(found("open&limit=2").await?, json!([[groups[0], groups[2]], true]));
    assert_eq!(found(&format!("open&after={}", groups[2])).await?, json!([[groups[3]], false]));
    set(&groups[0], "done").await?;
    assert_eq!(found("done").await?, json!([[groups[0], groups[1]], false]));
    assert_eq!(found("open").await?, json!([[groups[2], groups[3]], false]));
    backend.refused("GET", "/v1/groups?attribute=status", None, 400, "invalid_field").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn profile_changes_in_part_by_patch_and_by_import() -> Result<()> {
    const PROFILE: &str = "/v1/users/ann/profile";
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let cursor = backend.get("/v1/events").await?["cursor"].take();
    let import = async |user: Value, update: bool| {
        let answer = backend.done("POST", "/v1/users/import", Some(json!({"users": [user], "update": update}))).await?;
        ensure!(answer["results"][0]["problem"].is_null(), "{answer}");
        backend.get(PROFILE).await
    };
    let first =
        json!({"user": "ann", "name": "Ann", "avatar": "https://a.example/1", "fields": {"team": "a", "desk": "1"}});
    assert_eq!(import(first, false).await?["fields"], json!({"team": "a", "desk": "1"}));
    assert_eq!(import(json!({"user": "ann", "name": "Anne"}), false).await?["name"], "Ann");
    let updated = import(json!({"user": "ann", "name": "Anne", "fields": {"team": "b"}}), true).await?;
    assert_eq!(updated, json!({"name": "Anne", "avatar": "https://a.example/1", "fields": {"team": "b", "desk": "1"}}));
    let change = json!({"avatar": "", "fields": {"desk": null, "room": "7", "never": null}});
    for duplicate in [false, true] {
        assert_eq!(backend.done("PATCH", PROFILE, Some(change.clone())).await?["duplicate"], duplicate);
    }
    assert_eq!(
        backend.get(PROFILE).await?,
        json!({"name": "Anne", "avatar": "", "fields": {"team": "b", "room": "7"}})
    );

    let events = async |types: &str| {
        anyhow::Ok(backend.get(&format!("/v1/events?types={types}&after={}", cursor.as_str().unwrap_or_default())).await?["events"].take())
    };
    until("the creation is an event", async || Ok(events("user.created").await?[0]["data"]["user"] == "ann")).await?;
    assert_eq!((events("user.created").await?.as_array().map(Vec::len), events("user.*").await?), (Some(1), json!([])));
    Ok(())
}

#[tokio::test]
async fn each_request_that_sends_refuses_an_empty_list_of_recipients() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let id = Uuid::now_v7();
    let at = |what: &str| format!("/v1/conversations/g:{id}/{what}");
    let body = json!({"kind": "text", "text": "for nobody"});
    let message = json!({"from": "system", "to": {"group": id}, "client_msg_id": id, "body": body});
    for (method, path, mut request) in [
        ("POST", "/v1/messages".to_owned(), message),
        ("PUT", format!("/v1/users/system/scheduled/{id}"), json!({})),
        ("POST", "/v1/broadcasts".to_owned(), json!({})),
        ("POST", at("messages/1/edit"), json!({})),
        ("POST", at("stream"), json!({})),
        ("POST", at("signal"), json!({})),
    ] {
        request["only_to"] = json!([]);
        let answer = backend.ask(method, &path, Some(request)).await?;
        let names_it = answer.body["message"].to_string().contains("only_to");
        ensure!(answer.name() == "invalid_field" && names_it, "{path}: {answer:?}");
    }
    Ok(())
}
