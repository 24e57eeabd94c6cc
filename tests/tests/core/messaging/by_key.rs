//! A client asks for one row or one member, and gets all that it needs to draw it, and nothing of other people.

use anyhow::{Context, Result, ensure};
use campanile_client::Client;
use chat::event::{Mentions, Relations};
use chat::group::{GroupChange, GroupKind};
use chat::ids::{ClientMsgId, ConversationId, GroupId};
use chat::wire::{Body, ReadAudience, RecentConversation, Target};
use serde_json::{Value, json};
use tests::attachments::ask;
use tests::http::HttpBackend;
use tests::outside::HookReceiver;
use tests::{TestStage, sized, until, user};
use uuid::Uuid;

use super::threads::{give_watches, notified};

async fn row(client: &Client, conversation: impl Into<ConversationId>) -> Result<RecentConversation> {
    client.recent_conversations_of(vec![conversation.into()]).await?.items.pop().context("a row")
}

fn each(answer: &Value, list: &str, field: &str) -> Value {
    answer[list].as_array().into_iter().flatten().map(|item| item[field].clone()).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rows_are_read_by_key_and_say_all_that_an_inbox_shows() -> Result<()> {
    let stage = TestStage::start(1, 4).await?;
    let (ann, _a) = stage.connect("ann", &[1]).await?;
    let (bob, _b) = stage.connect("bob", &[1]).await?;
    let (eve, _e) = stage.connect("eve", &[1]).await?;
    let group = GroupId(Uuid::now_v7());
    ann.create_group(group, "Bicycle", vec![user("bob")]).await?;
    ann.change_group(group, GroupChange::Attribute { key: "listing".into(), value: Some("42".into()) }).await?;
    let private = ann.send_text(Target::User(user("bob")), "Still for sale?").await?.conversation;
    let foreign = ann.send_text(Target::User(user("eve")), "Not for Bob").await?.conversation;
    until("both are listed", async || Ok(bob.conversations(None).await?.items.len() == 2)).await?;

    let mut raw = stage.logged_in("bob", "raw", 1).await?;
    let only = json!({"type": "recent_conversations", "only": [foreign, private, private], "limit": 1});
    let answer = ask(&mut raw, 2, only).await?;
    ensure!(each(&answer, "items", "conversation") == json!([private]) && answer["cursor"].is_null(), "{answer}");
    let answer = ask(&mut raw, 3, json!({"type": "recent_conversations", "only": vec![&private; 51]})).await?;
    ensure!(answer["name"] == "limit_reached", "{answer}");
    let unread = json!({"type": "recent_conversations", "unread": true});
    assert_eq!(each(&ask(&mut raw, 4, unread.clone()).await?, "items", "conversation"), json!([private]));
    let counts = ask(&mut raw, 5, json!({"type": "unread_counts"})).await?;
    assert_eq!(counts["counts"], json!([{"conversation": private, "head": 1, "unread": 1}]));

    bob.read(private.clone(), 1).await?;
    assert_eq!(each(&ask(&mut raw, 6, unread).await?, "items", "conversation"), json!([]));
    assert_eq!(row(&ann, private.clone()).await?.peer_read, 1);
    bob.set_read_audience(ReadAudience::Nobody).await?;
    ann.send_text(Target::User(user("bob")), "Hello?").await?;
    bob.read(private.clone(), 2).await?;
    assert_eq!(row(&ann, private).await?.peer_read, 1, "Bob no longer shows what he reads");

    let shown = row(&bob, group).await?;
    ensure!(
        shown.attributes["listing"] == "42" && shown.others == [user("ann")] && shown.read_only.is_none(),
        "{shown:?}"
    );
    ann.send_text(Target::Group(group), "Eve comes too").await?;
    let active_ms = row(&bob, group).await?.active_ms;
    until("the clock has moved", async || Ok(bench::target::unix_ms() > active_ms)).await?;
    ann.invite(group, vec![user("eve")]).await?;
    ensure!(row(&eve, group).await?.active_ms > active_ms, "her own join is activity for her");
    eve.leave(group).await?;
    assert_eq!(row(&bob, group).await?.active_ms, active_ms, "other people come and go");

    ann.mute(group, user("bob"), Some(3_600_000)).await?;
    let muted = row(&bob, group).await?.read_only.context("Bob is muted")?;
    ensure!(muted.reason == "muted" && muted.until_ms > Some(active_ms), "{muted:?}");
    ensure!(row(&ann, group).await?.read_only.is_none());
    ann.dissolve(group).await?;
    for member in [&ann, &bob] {
        assert_eq!(row(member, group).await?.read_only.context("it is closed")?.reason, "group_dissolved");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_last_member_of_a_large_group_is_found_and_notified_and_no_stranger_is_found() -> Result<()> {
    let service = HookReceiver::plain(0).await?;
    let stage = TestStage::configured(1, 2, &service.settings()).await?;
    let office = HttpBackend::of(&stage, 1).await?;
    let (ann, _a) = stage.connect("ann", &[1]).await?;
    let group = GroupId(Uuid::now_v7());
    ann.create_group_of(GroupKind::Community, group, "All", Vec::new()).await?;
    // More than a search reads of a group, all before Zoe in the order of the ids.
    let members: Vec<_> = (0..sized(520, 10_000)).map(|number| user(&format!("member-{number}"))).collect();
    for some in members.chunks(100) {
        let users: Vec<_> = some.iter().map(|id| json!({"user": id, "name": "Aaron Adler"})).collect();
        office.done("POST", "/v1/users/import", Some(json!({"users": users}))).await?;
        ann.invite(group, some.to_vec()).await?;
    }
    let users = json!([{"user": "z-1", "name": "Zoe Zimmer"}, {"user": "z-2", "name": "Zoe Stranger"}]);
    office.done("POST", "/v1/users/import", Some(json!({"users": users}))).await?;
    ann.invite(group, vec![user("z-1")]).await?;
    until("the group is listed", async || Ok(!ann.conversations(None).await?.items.is_empty())).await?;

    let mut raw = stage.logged_in("ann", "raw", 1).await?;
    for (id, (text, group, found)) in (2..).zip([
        ("zoe", Some(group), json!(["z-1"])),
        ("zoe", None, json!(["z-1"])),
        ("z-2", Some(group), json!([])),
        ("z-2", None, json!(["z-2"])),
    ]) {
        let answer = ask(&mut raw, id, json!({"type": "find_people", "text": text, "group": group})).await?;
        ensure!(each(&answer, "people", "user") == found && answer["more"].is_null(), "{text} in {group:?}: {answer}");
    }
    let answer = ask(&mut raw, 9, json!({"type": "find_people", "text": "aaron", "group": group})).await?;
    assert_eq!((answer["people"].as_array().map(Vec::len), &answer["more"]), (Some(50), &json!(true)));
    let mut stranger = stage.logged_in("z-2", "raw", 1).await?;
    let answer = ask(&mut stranger, 2, json!({"type": "find_people", "text": "zoe", "group": group})).await?;
    assert_eq!(answer["name"], "not_a_member");

    give_watches(&stage, &service, &["z-1"]).await?;
    let mentions = Mentions { users: vec![user("z-1")], ..Mentions::default() };
    let body = Body::Text { text: "@Zoe Zimmer, please look".to_owned() };
    let relations = Relations { mentions, ..Relations::default() };
    let sent = ann.send_related(Target::Group(group), ClientMsgId(Uuid::now_v7()), body, relations).await?;
    notified(&service, "z-1", sent.seq).await.map(drop)
}
