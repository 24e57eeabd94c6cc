//! An app decides who may write to whom, and keeps what was written.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tests::TestStage;
use tests::http::HttpBackend;
use uuid::Uuid;

use crate::accounts::invitations::staff;
use crate::security::side_doors::DoorUser;

fn send(to: &Value) -> Value {
    json!({"type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": {"kind": "text", "text": "hi"}})
}

fn with(mut request: Value, field: &str, value: Value) -> Value {
    request[field] = value;
    request
}

async fn names(backend: &HttpBackend, path: &str) -> Result<Value> {
    Ok(backend.get(path).await?["users"].as_array().into_iter().flatten().map(|it| it["user"].clone()).collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_matched_users_reach_each_other() -> Result<()> {
    let stage = TestStage::configured(1, 2, "\n[calls]\nrelay_only = \"never\"\n").await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let mut ann = DoorUser::new(&stage, "ann").await?;
    let mut bob = DoorUser::new(&stage, "bob").await?;
    let mut eve = DoorUser::new(&stage, "eve").await?;
    let [to_ann, to_bob] = ["ann", "bob"].map(|user| json!({"user": user}));
    eve.says(&to_ann, "from before").await?;
    bob.does(json!({"type": "set_settings", "settings": {"strangers": "welcome"}})).await?;
    staff(&stage, "app set main --contacts-by-app on").await?;

    assert_eq!(backend.done("PUT", "/v1/users/ann/contacts/bob", None).await?["duplicate"], false);
    assert_eq!(backend.done("PUT", "/v1/users/bob/contacts/ann", None).await?["duplicate"], true);
    assert_eq!(names(&backend, "/v1/users/bob/contacts").await?, json!(["ann"]));
    let first = send(&to_bob);
    ann.does(first.clone()).await?;
    bob.says(&to_ann, "hello").await?;
    let reaches = |to: &Value, conversation: &str| {
        let peer = &to["user"];
        [
            send(to),
            json!({"type": "typing", "conversation": conversation}),
            json!({"type": "signal", "to": to, "body": "x"}),
            json!({"type": "stream", "to": to, "client_msg_id": Uuid::now_v7(), "offset": 0, "text": "x"}),
            json!({"type": "react", "conversation": conversation, "seq": 1, "reaction": "👍", "on": true}),
            json!({"type": "ask_contact", "user": peer}),
            json!({"type": "create_group", "group": Uuid::now_v7(), "name": "Us", "members": [peer]}),
        ]
    };
    for request in reaches(&to_ann, "p:ann:eve").into_iter().chain([send(&to_bob)]) {
        assert_eq!(eve.asks(request.clone()).await?["name"], "not_accepted", "{request}");
    }
    assert_eq!(ann.asks(json!({"type": "remove_contact", "user": "bob"})).await?["name"], "forbidden");

    backend.done("PUT", "/v1/users/bob/blocks/ann", None).await?;
    assert_eq!(names(&backend, "/v1/users/bob/blocks").await?, json!(["ann"]));
    assert_eq!(ann.asks(send(&to_bob)).await?["name"], "not_accepted", "a block wins");
    backend.done("DELETE", "/v1/users/bob/blocks/ann", None).await?;
    ann.says(&to_bob, "again").await?;

    let call = json!({"type": "start_call", "user": "bob", "client_msg_id": Uuid::now_v7()});
    ann.does(call).await?;
    backend.done("DELETE", "/v1/users/bob/contacts/ann", None).await?;
    bob.hears(r#""state":"ended""#).await?;
    assert_eq!(names(&backend, "/v1/users/ann/contacts").await?, json!([]));
    for (user, to) in [(&mut ann, &to_bob), (&mut bob, &to_ann)] {
        for request in reaches(to, "p:ann:bob") {
            assert_eq!(user.asks(request.clone()).await?["name"], "not_accepted", "{request}");
        }
    }
    assert_eq!(ann.does(first).await?["duplicate"], true, "a repetition gets its first answer");
    backend.refused("PUT", "/v1/users/ann/contacts/nobody", None, 404, "user_not_found").await?;
    backend.refused("PUT", "/v1/users/ann/contacts/ann", None, 400, "invalid_field").await?;

    staff(&stage, "app set main --contacts-by-app off").await?;
    ann.says(&to_bob, "free again").await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn kept_messages_cannot_be_removed_by_users() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let mut nurse = DoorUser::new(&stage, "nurse").await?;
    DoorUser::new(&stage, "pat").await?;
    let group = nurse.creates("work", &["pat"]).await?;
    staff(&stage, "app set main --keep-messages on --edit-window 0s").await?;
    staff(&stage, "app set main --edit-window 1d").await?;
    for (to, conversation) in
        [(json!({"user": "pat"}), "p:nurse:pat".to_owned()), (json!({"group": group}), format!("g:{group}"))]
    {
        let seq = nurse.says(&to, "two pills").await?;
        let body = json!({"kind": "text", "text": "one pill"});
        let expiring = json!({"to": to, "body": body, "expires_in_ms": 2_000});
        let when = json!({"at_ms": node_base::clock::unix_ms() + 3_600_000});
        for request in [
            json!({"type": "edit", "conversation": conversation, "seq": seq, "client_msg_id": Uuid::now_v7(), "body": body}),
            json!({"type": "recall", "conversation": conversation, "seq": seq}),
            with(send(&to), "expires_in_ms", json!(2_000)),
            with(send(&to), "burn", json!(true)),
            json!({"type": "schedule", "later_id": Uuid::now_v7(), "when": when, "message": expiring}),
        ] {
            assert_eq!(nurse.asks(request.clone()).await?["name"], "forbidden", "{request}");
        }
        let recall = format!("/v1/conversations/{conversation}/messages/{seq}/recall");
        let edit = format!("/v1/conversations/{conversation}/messages/{seq}/edit");
        for (path, request) in
            [(&recall, json!({"by": "nurse"})), (&edit, json!({"client_msg_id": Uuid::now_v7(), "body": body}))]
        {
            let refused = backend.ask("POST", path, Some(request)).await?;
            ensure!(refused.status == 403 && refused.body.to_string().contains("--keep-messages"), "{refused:?}");
        }
        backend.done("POST", &recall, Some(json!({}))).await?;
    }
    Ok(())
}
