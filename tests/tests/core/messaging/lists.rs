//! A support desk: a user with more conversations than a list keeps still gets every new message.

use std::collections::BTreeSet;

use anyhow::{Context, Result, ensure};
use campanile_client::Client;
use chat::ids::{ConversationId, GroupId};
use chat::limits::{LIST_CUT_ABOVE, USER_CONVERSATIONS};
use chat::wire::Target;
use futures_util::future::try_join_all;
use serde_json::{Value, json};
use tests::raw::Raw;
use tests::{TestStage, until, user};
use uuid::Uuid;

/// Groups that are made at once.
const AT_ONCE: usize = 50;

/// Each of them enters the list of the desk.
async fn make_groups(owner: &Client, mut count: usize) -> Result<()> {
    while count > 0 {
        let some = count.min(AT_ONCE);
        let make = |_| owner.create_group(GroupId(Uuid::now_v7()), "Order", vec![user("desk")]);
        try_join_all((0..some).map(make)).await?;
        count -= some;
    }
    Ok(())
}

/// The desk comes back with what it has, on a connection of its own: that, and how it goes on with each conversation.
async fn resume(stage: &TestStage, device: &str, have: Value) -> Result<(Raw, Vec<Value>)> {
    let mut desk = stage.logged_in("desk", device, 1).await?;
    desk.text(json!({"id": 2, "type": "resume", "have": have}).to_string()).await?;
    let resumed = desk.frame().await?;
    let conversations = resumed["conversations"].as_array().with_context(|| format!("not resumed: {resumed}"))?;
    Ok((desk, conversations.clone()))
}

/// The next frame that is about the conversation.
async fn next(desk: &mut Raw, conversation: &ConversationId) -> Result<Value> {
    loop {
        let frame = desk.frame().await?;
        if frame["conversation"] == conversation.to_string() {
            return Ok(frame);
        }
    }
}

async fn listed(desk: &Client) -> Result<BTreeSet<ConversationId>> {
    let mut all = BTreeSet::new();
    let mut after = None;
    loop {
        let page = desk.conversations(after).await?;
        after = page.items.last().map(|item| item.conversation.clone());
        all.extend(page.items.into_iter().map(|item| item.conversation));
        if !page.more {
            return Ok(all);
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_list_forgets_no_user_who_says_something() -> Result<()> {
    let stage = TestStage::start(1, 4).await?;
    let (desk, _desks) = stage.connect("desk", &[1]).await?;
    let (first, _firsts) = stage.connect("first", &[1]).await?;
    let (second, _seconds) = stage.connect("second", &[1]).await?;
    let to_desk = || Target::User(user("desk"));
    let (early, _earlies) = stage.connect("early", &[1]).await?;
    let unanswered = early.send_text(to_desk(), "hello?").await?.conversation;
    let with_first = first.send_text(to_desk(), "hello?").await?.conversation;
    let with_second = second.send_text(to_desk(), "hello?").await?.conversation;
    desk.read(with_second.clone(), 1).await?;
    let (owner, _owners) = stage.connect("owner", &[1]).await?;
    let slack = LIST_CUT_ABOVE - USER_CONVERSATIONS;
    make_groups(&owner, slack).await?;
    // A user who came first and says more is not among the quietest ones any more.
    first.send_text(to_desk(), "anybody there?").await?;
    desk.read(with_first.clone(), 2).await?;
    make_groups(&owner, USER_CONVERSATIONS - 2).await?;
    let full_without = async |quiet, unread| {
        let is_full = async || {
            let listed = listed(&desk).await?;
            if listed.len() != USER_CONVERSATIONS || listed.contains(quiet) {
                return Ok(false);
            }
            let total = desk.unread_total().await?;
            ensure!(total.unread == unread && listed.contains(&unanswered), "also before the list is shortened");
            // Its events are delivered until it has left.
            Ok(resume(&stage, "counts", json!([])).await?.1.len() == USER_CONVERSATIONS)
        };
        until("the quietest one has left the list", is_full).await
    };
    full_without(&with_second, 1).await?;
    ensure!(listed(&desk).await?.contains(&with_first), "more was said there");

    // A client that names it resumes it; any other learns of it when something happens.
    let (mut knows, conversations) = resume(&stage, "knows", json!([{"conversation": with_second, "seq": 1}])).await?;
    let found = conversations.iter().find(|resumed| resumed["conversation"] == with_second.to_string());
    let found = found.context("it was named")?;
    ensure!(found["live_after"] == 1 && found["gone"].is_null(), "{found}");
    let (mut looks, conversations) = resume(&stage, "looks", json!([])).await?;
    ensure!(conversations.len() == USER_CONVERSATIONS, "{}", conversations.len());
    let (mut waits, _) = resume(&stage, "waits", json!([])).await?;
    looks.text(json!({"id": 3, "type": "history", "conversation": with_second, "limit": 9}).to_string()).await?;
    let one = next(&mut looks, &with_second).await?;
    let other = next(&mut looks, &with_second).await?;
    let (added, page) = if one["type"] == "history" { (other, one) } else { (one, other) };
    ensure!(page["events"][0]["seq"] == 1 && added["type"] == "conversation_added", "{page} {added}");

    second.send_text(to_desk(), "still there?").await?;
    let added = next(&mut waits, &with_second).await?;
    ensure!(added["type"] == "conversation_added" && added["live_after"] == 1, "{added}");
    for session in [&mut knows, &mut looks, &mut waits] {
        let event = next(session, &with_second).await?;
        ensure!(event["type"] == "event" && event["seq"] == 2, "{event}");
    }
    ensure!(listed(&desk).await?.contains(&with_second), "it is back");
    let total = tests::attachments::ask(&mut waits, 9, json!({"type": "unread_total"})).await?;
    ensure!(total["unread"] == 2 && total["full"] == true, "{total}");

    // As people look at it.
    let mut seen = Vec::new();
    let mut cursor = None;
    loop {
        let page = desk.recent_conversations(cursor).await?;
        seen.extend(page.items);
        let Some(next) = page.cursor else { break };
        cursor = Some(next);
    }
    let different: BTreeSet<_> = seen.iter().map(|item| &item.conversation).collect();
    ensure!((seen.len(), different.len()) == (USER_CONVERSATIONS + 1, USER_CONVERSATIONS + 1), "{}", seen.len());
    ensure!(seen.is_sorted_by(|one, next| one.active_ms >= next.active_ms), "the newest first");
    ensure!(seen[0].conversation == with_second && seen[0].unread == 1, "{:?}", seen[0]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_has_just_begun_can_be_pinned_at_once() -> Result<()> {
    let stage = TestStage::start(3, 2).await?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    for number in 0..20 {
        let peer = format!("peer-{number}");
        let id = Uuid::now_v7();
        drop(stage.logged_in(&peer, "phone", 2).await?);
        let hello = json!({"id": 2, "type": "send", "to": {"user": peer}, "client_msg_id": id, "body": {"kind": "text", "text": "hello"}});
        alice.text(hello.to_string()).await?;
        while alice.frame().await?["type"] != "ack" {}
        let mark = json!({"id": 3, "type": "mark", "conversation": format!("p:alice:{peer}"), "pinned": true});
        alice.text(mark.to_string()).await?;
        let answer = loop {
            let frame = alice.frame().await?;
            if frame["re"] == 3 {
                break frame;
            }
        };
        ensure!(answer["type"] == "done", "{answer}");
    }
    Ok(())
}
