//! The list of chats as people see it: who wrote last, what was said, and how much of it is unread.

use anyhow::{Context, Result, ensure};
use campanile_client::Client;
use chat::group::GroupChange;
use chat::ids::{ConversationId, GroupId};
use chat::user::Profile;
use chat::wire::{Body, EventContent, RecentConversation, Target};
use serde_json::{Value, json};
use tests::{TestStage, until, user};
use uuid::Uuid;

/// One line of the list, as it is shown.
async fn line(client: &Client, conversation: &ConversationId) -> Result<RecentConversation> {
    let page = client.recent_conversations(None).await?;
    page.items.into_iter().find(|item| item.conversation == *conversation).context("it is listed")
}

fn said(line: &RecentConversation) -> Option<&str> {
    match &line.last_message.as_ref()?.content {
        EventContent::Message { body: Some(Body::Text { text }), .. } => Some(text),
        _ => None,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_line_says_who_wrote_what_and_how_much_is_unread() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let (alice, _a) = stage.connect("alice", &[1]).await?;
    let (bob, _b) = stage.connect("bob", &[1]).await?;
    for name in ["carol", "dave"] {
        stage.connect(name, &[1]).await?;
    }
    let picture = "https://cdn.example.org/bob.png".to_owned();
    bob.set_profile(Profile { name: "Bob".into(), avatar: picture.clone(), ..Profile::default() }).await?;
    let first = alice.send_text(Target::User(user("bob")), "Lunch?").await?;
    let with_bob = first.conversation;

    // None of it is a message for Alice.
    bob.react(with_bob.clone(), first.seq, "+1", true).await?;
    bob.pin(with_bob.clone(), first.seq, true).await?;
    until("it is in her list", async || Ok(!alice.conversations(None).await?.items.is_empty())).await?;
    let shown = line(&alice, &with_bob).await?;
    ensure!(shown.unread == 0 && said(&shown) == Some("Lunch?"), "{shown:?}");
    ensure!(shown.name.as_deref() == Some("Bob") && shown.avatar == Some(picture), "{shown:?}");
    ensure!(alice.conversations(None).await?.items[0].unread == 0, "nor in the list by ids");

    let at_noon = bob.send_text(Target::User(user("alice")), "At noon").await?;
    let wrong = bob.send_text(Target::User(user("alice")), "At non").await?;
    bob.recall(with_bob.clone(), wrong.seq).await?;
    alice.send_text(Target::User(user("bob")), "Fine").await?;
    let shown = line(&alice, &with_bob).await?;
    ensure!(shown.unread == 1 && said(&shown) == Some("Fine"), "{shown:?}");
    alice.read(with_bob.clone(), at_noon.seq).await?;
    ensure!(alice.unread_total().await?.unread == 0);

    // People come into a group, and then a member sends a message.
    let group = GroupId(Uuid::now_v7());
    alice.create_group(group, "Lunch", vec![user("bob")]).await?;
    let avatar = GroupChange::Attribute { key: "avatar".into(), value: Some("soup.png".into()) };
    alice.change_group(group, avatar).await?;
    alice.invite(group, vec![user("carol"), user("dave")]).await?;
    until("it is in his list", async || Ok(bob.conversations(None).await?.items.len() == 2)).await?;
    let shown = line(&bob, &group.into()).await?;
    ensure!((shown.unread, said(&shown)) == (0, None), "{shown:?}");
    ensure!(shown.name.as_deref() == Some("Lunch") && shown.avatar.as_deref() == Some("soup.png"), "{shown:?}");
    let order = |items: Vec<RecentConversation>| items.into_iter().map(|item| item.conversation).collect::<Vec<_>>();
    ensure!(order(bob.recent_conversations(None).await?.items) == [group.into(), with_bob.clone()]);
    alice.send_text(Target::User(user("bob")), "Are you coming?").await?;
    ensure!(order(bob.recent_conversations(None).await?.items) == [with_bob, group.into()]);

    // The same as a client resumes, and with a conversation that comes later.
    let mut raw = stage.logged_in("bob", "tab", 1).await?;
    raw.text(json!({"id": 2, "type": "resume", "items": true}).to_string()).await?;
    let resumed = raw.frame().await?;
    let items: Vec<&Value> =
        resumed["conversations"].as_array().into_iter().flatten().map(|one| &one["item"]).collect();
    ensure!(items.iter().any(|item| item["last_message"]["body"]["text"] == "Are you coming?"), "{resumed}");
    let (carol, _c) = stage.connect("carol", &[1]).await?;
    carol.send_text(Target::User(user("bob")), "Me too").await?;
    let added = loop {
        let frame = raw.frame().await?;
        if frame["type"] == "conversation_added" {
            break frame;
        }
    };
    ensure!(added["item"]["last_message"]["from"] == "carol", "{added}");
    Ok(())
}
