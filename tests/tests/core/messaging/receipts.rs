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
