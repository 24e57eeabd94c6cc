//! Clients can read every body that a node accepts.

use anyhow::{Result, ensure};
use campanile_client::{Client, Encoding, Range};
use chat::limits::BODY_DEPTH;
use serde_json::{Value, json};
use tests::TestStage;
use tests::http::HttpBackend;
use uuid::Uuid;

fn custom(depth: usize) -> Value {
    json!({"kind": "custom", "data": (1..depth).fold(json!(1), |inner, _| json!([inner]))})
}

fn merged(depth: usize) -> Value {
    json!({"kind": "merged", "title": "t", "items": [{"from": "ann", "time_ms": 1, "body": custom(depth - 3)}]})
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deepest_body_is_read_in_both_encodings_and_a_deeper_one_is_refused() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    backend.done("POST", "/v1/users/import", Some(json!({"users": [{"user": "ann"}, {"user": "bob"}]}))).await?;
    let message =
        |body| Some(json!({"from": "ann", "to": {"user": "bob"}, "client_msg_id": Uuid::now_v7(), "body": body}));
    for body in [merged, custom] {
        backend.done("POST", "/v1/messages", message(body(BODY_DEPTH))).await?;
        let refused = backend.ask("POST", "/v1/messages", message(body(BODY_DEPTH + 1))).await?;
        ensure!(refused.body.to_string().contains("nested more than 120 levels"), "{refused:?}");
        for depth in BODY_DEPTH..BODY_DEPTH + 5 {
            let later = json!({"when": {"at_ms": node_base::clock::unix_ms() + 3_600_000}, "to": {"user": "bob"}, "body": body(depth)});
            let answer =
                backend.ask("PUT", &format!("/v1/users/ann/scheduled/{}", Uuid::now_v7()), Some(later)).await?;
            ensure!(
                answer.body.to_string().contains("nested more than 120") == (depth > BODY_DEPTH),
                "{depth}: {answer:?}"
            );
        }
    }
    for encoding in [Encoding::Json, Encoding::MessagePack] {
        let mut options = stage.options("bob", &[1])?;
        options.encoding = encoding;
        let (bob, _events) = Client::connect(options).await?;
        assert_eq!(bob.history("p:ann:bob".parse()?, Range::After(0)).await?.events.len(), 2);
        bob.recent_conversations(None).await?;
        bob.sync(0).await?;
    }
    Ok(())
}
