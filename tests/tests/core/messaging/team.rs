//! The server's part of the layout for teams: the list of mentions, reading before joining, and restored groups.

use anyhow::Result;
use serde_json::{Value, json};
use tests::TestStage;
use tests::http::HttpBackend;
use uuid::Uuid;

use crate::accounts::invitations::staff;
use crate::security::side_doors::DoorUser;

async fn send(user: &mut DoorUser, group: Uuid, text: &str, more: Value) -> Result<Value> {
    let mut frame = json!({"type": "send", "to": {"group": group}, "client_msg_id": Uuid::now_v7()});
    frame["body"] = json!({"kind": "text", "text": text});
    more.as_object().into_iter().flatten().for_each(|(name, value)| frame[name] = value.clone());
    Ok(user.does(frame).await?["seq"].take())
}

fn texts(messages: impl IntoIterator<Item = Value>) -> Vec<String> {
    messages.into_iter().filter_map(|message| Some(message["body"]["text"].as_str()?.to_owned())).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn search_for_mentions_finds_only_messages_that_address_the_user() -> Result<()> {
    // With four nodes, one holds no replica of the group, and asks another.
    let stage = TestStage::start(4, 1).await?;
    DoorUser::new(&stage, "bob").await?;
    DoorUser::new(&stage, "eve").await?;
    let mut ann = DoorUser::new(&stage, "ann").await?;
    let group = ann.creates("work", &["bob", "eve"]).await?;
    let mut bob = DoorUser::new(&stage, "bob").await?;
    let question = send(&mut ann, group, "own", json!({"mentions": {"all": true}})).await?;
    let aside = send(&mut bob, group, "plain @ann", json!({})).await?;
    for (text, more) in [
        ("by name", json!({"mentions": {"users": ["ann"]}})),
        ("another user", json!({"mentions": {"users": ["eve"]}})),
        ("all", json!({"mentions": {"all": true}})),
        ("by role", json!({"mentions": {"roles": ["admin"]}})),
        ("reply", json!({"reply_to": question})),
        ("another reply", json!({"reply_to": aside})),
        ("restricted", json!({"only_to": ["eve"], "mentions": {"all": true}})),
    ] {
        send(&mut bob, group, text, more).await?;
    }
    for node in stage.cluster.nodes() {
        let mut ann = DoorUser::on(&stage, "ann", node).await?;
        let mut request = json!({"type": "search", "mentions": true, "limit": 3});
        let mut found = Vec::new();
        loop {
            let mut page = ann.does(request.clone()).await?;
            found.extend(texts(page["hits"].as_array().into_iter().flatten().map(|hit| hit["message"].clone())));
            request["cursor"] = page["cursor"].take();
            if request["cursor"].is_null() {
                break;
            }
        }
        assert_eq!(found, ["reply", "by role", "all", "by name"], "node {node}");
    }
    Ok(())
}

async fn preview(user: &mut DoorUser, group: Uuid) -> Result<Result<Vec<String>, Value>> {
    let mut page = user.asks(json!({"type": "history", "conversation": format!("g:{group}"), "preview": true})).await?;
    Ok(page["events"].as_array().cloned().map(texts).ok_or_else(|| page["name"].take()))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn preview_shows_only_groups_that_the_user_could_join_and_read() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let mut ann = DoorUser::new(&stage, "ann").await?;
    let mut eve = DoorUser::new(&stage, "eve").await?;
    DoorUser::new(&stage, "bob").await?;
    let public = async |ann: &mut DoorUser| {
        let group = ann.creates("public", &["bob"]).await?;
        ann.does(json!({"type": "change_group", "group": group, "change": {"findable": true}})).await?;
        send(ann, group, "for all", json!({})).await?;
        send(ann, group, "for bob", json!({"only_to": ["bob"]})).await?;
        anyhow::Ok(group)
    };
    let refused = Err(json!("not_a_member"));
    let open = public(&mut ann).await?;
    assert_eq!(preview(&mut eve, open).await?, refused, "the app has not chosen it");

    staff(&stage, "app set main --read-before-joining on").await?;
    assert_eq!(preview(&mut eve, open).await?, Ok(vec!["for all".to_owned()]));
    let unasked = eve.asks(json!({"type": "history", "conversation": format!("g:{open}")})).await?;
    assert_eq!(unasked["name"], "not_a_member");
    assert_eq!(eve.does(json!({"type": "conversations"})).await?["items"], json!([]));

    let change = |change: Value| json!({"type": "change_group", "change": change});
    for mut closing in [
        change(json!({"findable": false})),
        change(json!({"join": "approval"})),
        change(json!({"join": "invite"})),
        change(json!({"history": "since_join"})),
        json!({"type": "ban", "user": "eve"}),
        json!({"type": "dissolve"}),
    ] {
        let group = public(&mut ann).await?;
        closing["group"] = json!(group);
        ann.does(closing.clone()).await?;
        assert_eq!(preview(&mut eve, group).await?, refused, "{closing}");
    }
    assert_eq!(preview(&mut eve, Uuid::now_v7()).await?, refused, "no such group");

    backend.done("PUT", "/v1/users/bob/kind", Some(json!({"kind": "limited"}))).await?;
    backend.done("DELETE", &format!("/v1/groups/{open}/members/bob"), None).await?;
    let mut guest = DoorUser::new(&stage, "bob").await?;
    assert!(preview(&mut guest, open).await?.is_err(), "a guest");
    staff(&stage, &format!("security block --group {open} --for 1h --reason test")).await?;
    assert_eq!(preview(&mut eve, open).await?, refused, "in quarantine");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restored_group_accepts_messages_again() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let mut ann = DoorUser::new(&stage, "ann").await?;
    let group = ann.creates("work", &[]).await?;
    staff(&stage, &format!("group dissolve {group} --yes")).await?;
    assert!(send(&mut ann, group, "too late", json!({})).await.is_err());
    let retention = format!("retention set --conversation g:{group} --yes");
    staff(&stage, &format!("{retention} --max-age 1s")).await?;
    let restore = ["group", "restore", &group.to_string(), "--config", &stage.config_file(1)];
    tests::cli::refused(&restore, 5, "would delete each new message").await?;
    staff(&stage, &format!("{retention} --inherit")).await?;
    staff(&stage, &format!("group restore {group}")).await?;
    ann.hears(r#""mute_all":false"#).await?;
    send(&mut ann, group, "back", json!({})).await.map(drop)
}
