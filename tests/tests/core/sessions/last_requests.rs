//! Requests that arrived before the end of a connection are carried out.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use tests::attachments::ask;
use tests::raw::RawHeard;
use tests::{TestStage, until};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::CloseFrame;
use tokio_tungstenite::tungstenite::protocol::frame::Frame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{CloseCode, Data, OpCode};

const MESSAGES: u64 = 10;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_script_that_sends_and_ends_without_waiting_loses_nothing() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let mut bob = stage.logged_in("bob", "phone", 1).await?;
    let close = Message::Close(Some(CloseFrame { code: CloseCode::Normal, reason: "".into() }));
    let not_text = Message::Frame(Frame::message(vec![0xff], OpCode::Data(Data::Text), true));
    // Without a code, the script does not read any more.
    for (name, end, code) in [
        ("closes", close.clone(), Some(1000)),
        ("exits", close, None),
        ("logs-out", Message::text(r#"{"id":99,"type":"logout"}"#), Some(4507)),
        ("writes-no-text", not_text, Some(1007)),
    ] {
        let mut script = stage.logged_in(name, "script", 1).await?;
        let send = |id: u64| {
            let body = json!({"kind": "text", "text": id.to_string()});
            json!({"id": id, "type": "send", "to": {"user": "bob"}, "client_msg_id": uuid::Uuid::now_v7(), "body": body})
        };
        // These run one after the other.
        let rename = |id: u64| json!({"id": id, "type": "set_profile", "profile": {"name": format!("Name {id}")}});
        let requests = (1..=MESSAGES).map(send).chain((11..=13).map(rename));
        let frames = requests.map(|request| Message::text(request.to_string()));
        script.write_at_once(frames.chain([end]).collect()).await?;
        if let Some(code) = code {
            let mut answers = 0;
            let closed = loop {
                match script.hear().await.context(name)? {
                    RawHeard::Frame(answer) => ensure!(answer["type"] != "error", "{name}: {answer}"),
                    RawHeard::Closed(closed) => break closed,
                }
                answers += 1;
            };
            // After its own close frame, the script gets only the confirmation.
            ensure!(closed == code && (answers == 13 || code == 1000), "{name}: {closed} after {answers} answers");
        }
        drop(script);
        until(name, async || {
            let history = json!({"type": "history", "conversation": format!("p:bob:{name}")});
            let page = ask(&mut bob, 2, history).await?;
            let texts =
                page["events"].as_array().into_iter().flatten().filter_map(|event| event["body"]["text"].as_str());
            let has_all = texts.eq((1..=MESSAGES).map(|id| id.to_string()));
            let profiles = ask(&mut bob, 3, json!({"type": "profiles", "users": [name]})).await?;
            Ok(has_all && profiles.to_string().contains("Name 13"))
        })
        .await?;
    }
    Ok(())
}
