//! Who gets the read positions of a group's members.

use anyhow::Result;
use serde_json::json;
use tests::TestStage;
use tests::attachments::ask;
use tests::raw::Raw;
use uuid::Uuid;

/// The users whose positions arrive, up to that of `last`.
async fn readers_until(device: &mut Raw, last: &str) -> Result<Vec<String>> {
    let mut readers = Vec::new();
    while readers.last().is_none_or(|reader| reader != last) {
        let frame = device.frame().await?;
        readers.extend(frame["user"].as_str().filter(|_| frame["type"] == "read_moved").map(str::to_owned));
    }
    Ok(readers)
}

#[tokio::test]
async fn a_client_that_skips_group_receipts_gets_only_its_own() -> Result<()> {
    let stage = TestStage::configured(1, 1, "").await?;
    let (mut ann, mut bob) = (stage.logged_in("ann", "desk", 1).await?, stage.logged_in("bob", "desk", 1).await?);
    let mut cid = stage.logged_in("cid", "desk", 1).await?;
    let group = Uuid::now_v7();
    ask(&mut cid, 2, json!({"type": "create_group", "group": group, "name": "Team", "members": ["ann", "bob"]}))
        .await?;
    let body = json!({"kind": "text", "text": "Lunch?"});
    let send = json!({"type": "send", "to": {"group": group}, "client_msg_id": Uuid::now_v7(), "body": body});
    let seq = ask(&mut cid, 3, send).await?["seq"].clone();

    let mut tabs = Vec::new();
    for skips in [false, true] {
        let mut tab = Raw::connect(&stage.cluster.client_url(1)?, stage.cluster.ca_pem()).await?;
        let (auth, device) =
            (json!({"token": stage.token("ann")?}), json!({"id": format!("{skips}"), "platform": "web"}));
        ask(&mut tab, 1, json!({"type": "login", "auth": auth, "device": device, "skip_group_receipts": skips}))
            .await?;
        let have = json!([{"conversation": format!("g:{group}"), "seq": seq}]);
        assert_eq!(ask(&mut tab, 2, json!({"type": "resume", "have": have})).await?["type"], "resumed");
        tabs.push(tab);
    }
    for reader in [&mut bob, &mut ann] {
        let read = json!({"type": "read", "conversation": format!("g:{group}"), "seq": seq});
        assert_eq!(ask(reader, 4, read).await?["type"], "ack");
    }
    assert_eq!(readers_until(&mut tabs[0], "ann").await?, ["bob", "ann"]);
    assert_eq!(readers_until(&mut tabs[1], "ann").await?, ["ann"]);
    Ok(())
}

/// The types of the frames up to the first one of this type.
async fn types_until(raw: &mut Raw, last: &str) -> Result<Vec<String>> {
    let mut types = Vec::new();
    while types.last().is_none_or(|kind| kind != last) {
        types.extend(raw.frame().await?["type"].as_str().map(str::to_owned));
    }
    Ok(types)
}

#[tokio::test]
async fn skip_repeats_leaves_out_only_what_the_client_knows() -> Result<()> {
    let stage = TestStage::configured(1, 1, "").await?;
    let mut phone = stage.logged_in("ann", "phone", 1).await?;
    let mut bob = stage.logged_in("bob", "desk", 1).await?;
    let body = json!({"kind": "text", "text": "Lunch?"});
    let send = || json!({"type": "send", "to": {"user": "ann"}, "client_msg_id": Uuid::now_v7(), "body": body});
    for id in [2, 3] {
        ask(&mut bob, id, send()).await?;
    }
    let mut tab = Raw::connect(&stage.cluster.client_url(1)?, stage.cluster.ca_pem()).await?;
    let auth = json!({"token": stage.token("ann")?});
    let device = json!({"id": "tab", "platform": "web"});
    ask(&mut tab, 1, json!({"type": "login", "auth": auth, "device": device, "skip_repeats": true})).await?;
    ask(&mut tab, 2, json!({"type": "resume", "have": [{"conversation": "p:ann:bob", "seq": 2}]})).await?;

    tab.text(json!({"id": 3, "type": "read", "conversation": "p:ann:bob", "seq": 1}).to_string()).await?;
    assert_eq!(types_until(&mut tab, "ack").await?, ["ack"]);
    ask(&mut phone, 2, json!({"type": "read", "conversation": "p:ann:bob", "seq": 2})).await?;
    assert_eq!(tab.frame().await?, json!({"type": "read_moved", "conversation": "p:ann:bob", "user": "ann", "seq": 2}));

    tab.text(json!({"id": 4, "type": "read", "conversation": "p:ann:bob", "seq": 3}).to_string()).await?;
    types_until(&mut tab, "error").await?;
    ask(&mut bob, 4, send()).await?;
    ask(&mut phone, 3, json!({"type": "read", "conversation": "p:ann:bob", "seq": 3})).await?;
    types_until(&mut tab, "read_moved").await?;

    // The message ends the typing, so the next notice is no repeat. A node takes one in 3 s from a connection.
    for device in ["one", "two"] {
        let mut bob = stage.logged_in("bob", device, 1).await?;
        ask(&mut bob, 2, json!({"type": "typing", "conversation": "p:ann:bob"})).await?;
        assert_eq!(tab.frame().await?["for_ms"], 15_000);
        ask(&mut bob, 3, send()).await?;
        types_until(&mut tab, "event").await?;
    }
    Ok(())
}
