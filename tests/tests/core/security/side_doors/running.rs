//! A restriction ends what is running, and allows the remedy.

use anyhow::{Result, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;
use tests::http::HttpBackend;
use tests::{TestStage, until};
use uuid::Uuid;

use super::{DoorUser, SETTINGS, block, staff};

#[tokio::test]
async fn a_restriction_ends_the_users_call() -> Result<()> {
    let stage = TestStage::configured(1, 2, SETTINGS).await?;
    for how in ["locked", "muted", "read-only", "signed-out", "deactivated", "app"] {
        let mut eve = DoorUser::new(&stage, &format!("eve-{how}")).await?;
        let mut ann = DoorUser::new(&stage, &format!("ann-{how}")).await?;
        let call = eve.does(json!({"type": "start_call", "user": ann.name, "client_msg_id": Uuid::now_v7()})).await?;
        let conversation = &call["conversation"];
        ann.does(
            json!({"type": "answer_call", "conversation": conversation, "seq": call["seq"], "seat": Uuid::now_v7()}),
        )
        .await?;
        let mut is_in_call = async || Ok(ann.does(json!({"type": "calls"})).await?["calls"] != json!([]));
        until("the call is listed", &mut is_in_call).await?;
        match how {
            "locked" => block(&stage, &format!("--user {}", eve.name)).await?,
            "app" => {
                let call = json!({"type": "start_call", "user": "eve-deactivated", "client_msg_id": Uuid::now_v7()});
                ensure!(DoorUser::new(&stage, "cat").await?.asks(call).await?["name"] == "not_accepted");
                block(&stage, "--all --how read-only").await?;
            }
            "deactivated" => drop(staff(&stage, &format!("user deactivate {}", eve.name)).await?),
            _ => block(&stage, &format!("--user {} --how {how}", eve.name)).await?,
        }
        until("the call ends", async || Ok(!is_in_call().await?)).await?;
        let history = ann.does(json!({"type": "history", "conversation": conversation})).await?.to_string();
        ensure!(!history.contains("lost"), "{how}: the call has only run out: {history}");
    }
    Ok(())
}

#[tokio::test]
async fn a_quarantine_ends_the_watching_and_allows_the_remedy() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let mut owner = DoorUser::new(&stage, "owner").await?;
    let mut eve = DoorUser::new(&stage, "eve").await?;
    let mut ann = DoorUser::new(&stage, "ann").await?;
    let group = owner.creates("public", &["ann"]).await?;
    let conversation = format!("g:{group}");
    owner.does(json!({"type": "set_live", "group": group})).await?;
    let mut viewer = DoorUser::new(&stage, "viewer").await?;
    let watch = json!({"type": "watch_room", "group": group});
    viewer.does(watch.clone()).await?;
    let seq = eve.says(&json!({"group": group}), "a home address").await?;
    block(&stage, &format!("--group {group}")).await?;
    viewer.hears("unwatched").await?;
    let late = viewer.asks(watch).await?;
    ensure!(late["type"] == "error", "{late}");
    ann.does(json!({"type": "report", "conversation": conversation, "seq": seq})).await?;
    owner.does(json!({"type": "recall", "conversation": conversation, "seq": seq})).await?;
    owner.does(json!({"type": "ban", "group": group, "user": "eve"})).await?;
    owner.does(json!({"type": "end_live", "group": group})).await?;
    owner.does(json!({"type": "change_group", "group": group, "change": {"join": "invite"}})).await?;
    owner.does(json!({"type": "set_role", "group": group, "user": "ann", "role": "owner"})).await.map(drop)
}

#[tokio::test]
async fn a_restriction_holds_when_a_backend_sends_in_the_users_name() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    DoorUser::new(&stage, "ann").await?;
    for (how, code) in [("muted", "account_muted"), ("read-only", "account_read_only")] {
        DoorUser::new(&stage, how).await?;
        block(&stage, &format!("--user {how} --how {how}")).await?;
        let body = json!({"kind": "text", "text": "Hello"});
        let message = json!({"from": how, "to": {"user": "ann"}, "client_msg_id": Uuid::now_v7(), "body": body});
        let answer = backend.done("POST", "/v1/messages", Some(message)).await;
        ensure!(answer.as_ref().is_err_and(|error| error.to_string().contains(code)), "{answer:?}");
    }
    Ok(())
}

#[tokio::test]
async fn a_stream_cannot_spell_a_blocked_host() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let mut ann = DoorUser::new(&stage, "ann").await?;
    let mut eve = DoorUser::new(&stage, "eve").await?;
    let to = json!({"user": "ann"});
    eve.says(&to, "Hello").await?;
    block(&stage, "--link evil.example").await?;
    let id = Uuid::now_v7();
    let part =
        |offset: usize, text| json!({"type": "stream", "to": to, "client_msg_id": id, "offset": offset, "text": text});
    eve.does(part(0, "https://evil")).await?;
    ann.hears("https://evil").await?;
    eve.asks(part(12, ".example")).await?;
    eve.asks(part(20, "/login")).await?;
    // A second stream waits for its turn behind the first one.
    eve.does(json!({"type": "stream", "to": to, "client_msg_id": Uuid::now_v7(), "offset": 0, "text": "harmless"}))
        .await?;
    ann.hears("harmless").await?;
    ensure!(!json!(ann.pushed).to_string().contains(".example"), "{:?}", ann.pushed);
    Ok(())
}

#[tokio::test]
async fn pictures_lose_their_place() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let mut ann = DoorUser::new(&stage, "ann").await?;
    let group = ann.creates("work", &[]).await?;
    let plain = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\0\x01\0\0\0\x01\x08\0\0\0\0sum!".as_slice();
    let url = |bytes: &[u8]| format!("data:image/png;base64,{}", STANDARD.encode(bytes));
    let picture = url(&[plain, b"\0\0\0\x0aeXIfGPS 48.1 Nsum!"].concat());
    ann.does(json!({"type": "set_picture", "picture": picture})).await?;
    ann.does(json!({"type": "set_group_picture", "group": group, "picture": picture})).await?;
    for of in [json!({"user": "ann"}), json!({"group": group})] {
        assert_eq!(ann.does(json!({"type": "get_picture", "of": of})).await?["picture"], url(plain));
    }
    Ok(())
}
