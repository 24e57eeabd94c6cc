//! An app's own data goes wherever its message goes.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tests::TestStage;
use tests::http::HttpBackend;
use uuid::Uuid;

use crate::accounts::invitations::staff;
use crate::security::side_doors::DoorUser;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metadata_follows_its_message_and_ends_with_it() -> Result<()> {
    const CHAT: &str = "/v1/conversations/p:bob:system/messages";
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let mut bob = DoorUser::new(&stage, "bob").await?;
    let text = json!({"kind": "text", "text": "Tomorrow at nine"});
    let buttons = json!({"kind": "buttons", "text": "Coming?", "buttons": [{"id": "y", "text": "Yes"}]});
    let message = |body: &Value, metadata: Value| json!({"from": "system", "to": {"user": "bob"}, "client_msg_id": Uuid::now_v7(), "body": body, "metadata": metadata});
    let first = message(&text, json!({"visit": "v1"}));
    for request in [&first, &first, &message(&buttons, json!({"visit": "v2"}))] {
        let answer = backend.ask("POST", "/v1/messages", Some(request.clone())).await?;
        ensure!(answer.status == 200 && answer.warnings.is_empty(), "{answer:?}");
    }
    let mut other = first.clone();
    other["metadata"]["visit"] = "other".into();
    backend.refused("POST", "/v1/messages", Some(other), 409, "id_conflict").await?;
    let too_long = message(&text, json!({"a": "x".repeat(2_048)}));
    backend.refused("POST", "/v1/messages", Some(too_long), 400, "invalid_field").await?;
    let later = json!({"when": {"at_ms": node_base::clock::unix_ms() + 1_000}, "to": {"user": "bob"}, "body": text, "metadata": {"visit": "v3"}});
    backend.done("PUT", &format!("/v1/users/system/scheduled/{}", Uuid::now_v7()), Some(later)).await?;
    bob.hears(r#"{"visit":"v3"}"#).await?;
    let to_all = json!({"id": Uuid::now_v7(), "body": text, "metadata": {"visit": "v4"}});
    backend.done("POST", "/v1/broadcasts", Some(to_all)).await?;
    bob.hears(r#"{"visit":"v4"}"#).await?;

    let edit = json!({"client_msg_id": Uuid::now_v7(), "body": {"kind": "text", "text": "At ten"}});
    backend.done("POST", &format!("{CHAT}/1/edit"), Some(edit)).await?;
    backend.done("POST", &format!("{CHAT}/2/recall"), Some(json!({}))).await?;
    for page in [backend.get(CHAT).await?, bob.does(json!({"type": "history", "conversation": "p:bob:system"})).await?]
    {
        let visits: Value = (0..4).map(|at| page["events"][at]["metadata"]["visit"].clone()).collect();
        assert_eq!((visits, &page["events"][0]["body"]["text"]), (json!(["v1", null, "v3", "v4"]), &json!("At ten")));
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn filters_refuse_a_match_in_metadata_and_keep_other_metadata() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let mut ann = DoorUser::new(&stage, "ann").await?;
    let mut bob = DoorUser::new(&stage, "bob").await?;
    let words = stage.cluster.dir().join("words");
    std::fs::write(&words, "darn\n")?;
    staff(&stage, &format!("filter words main rude {} --action mask", words.display())).await?;
    let body = json!({"kind": "text", "text": "darn it"});
    let send = |title| json!({"type": "send", "to": {"user": "bob"}, "client_msg_id": Uuid::now_v7(), "body": body, "metadata": {"title": title}});
    let refused = ann.asks(send("darn")).await?;
    ensure!(refused["name"] == "message_refused" && refused.to_string().contains("metadata"), "{refused}");
    ann.does(send("fine")).await?;
    bob.hears(r#""metadata":{"title":"fine"}"#).await?;
    ensure!(!json!(bob.pushed).to_string().contains("darn"), "{:?}", bob.pushed);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ignored_fields_and_parameters_get_a_warning() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    DoorUser::new(&stage, "bob").await?;
    let body = json!({"kind": "text", "text": "hi", "metadata": {"a": 1}});
    let message = json!({"from": "system", "to": {"user": "bob"}, "client_msg_id": Uuid::now_v7(), "body": body});
    let answer = backend.ask("POST", "/v1/messages?silent=true", Some(message)).await?;
    let expected = [
        r#"299 - "ignored: there is no parameter silent""#,
        r#"299 - "ignored: there is no field body.metadata; an app's own data belongs in metadata, beside body""#,
    ];
    assert_eq!((answer.status, answer.warnings), (200, expected.map(str::to_owned).to_vec()));
    Ok(())
}
