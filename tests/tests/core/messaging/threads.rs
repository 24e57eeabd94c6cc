//! A release is discussed in a thread while the group talks on, with clients that know threads and one that does not.
//! And a thread with many answers, and a message with many reactions.

use std::collections::BTreeSet;
use std::time::Instant;

use anyhow::{Context, Result, bail, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use campanile_client::{Client, ClientEvent, ClientOptions, Events, Range};
use chat::app::AppChange;
use chat::event::{Mentions, Relations};
use chat::ids::{ClientMsgId, ConversationId, DeviceId, GroupId};
use chat::limits;
use chat::privacy::Right;
use chat::wire::{Body, EventContent, Target, WireEvent};
use futures_util::{StreamExt, TryStreamExt, stream};
use node_control::push_credentials::PushCredentials;
use serde_json::{Value, json};
use tests::attachments::{acks_of, ask, ask_all};
use tests::cli::done;
use tests::figures::figure;
use tests::http::HttpBackend;
use tests::outside::HookReceiver;
use tests::raw::Raw;
use tests::{DEADLINE, TestStage, app, sized, until, user};
use uuid::Uuid;

fn text(text: &str) -> Body {
    Body::Text { text: text.to_owned() }
}

fn seqs(events: &[WireEvent]) -> Vec<u64> {
    events.iter().map(|event| event.seq).collect()
}

async fn with_threads(stage: &TestStage, name: &str, device: &str) -> Result<(Client, Events)> {
    let mut options = ClientOptions { threads: true, ..stage.options(name, &[1])? };
    options.device.id = DeviceId::new(device)?;
    Ok(Client::connect(options).await?)
}

/// Waits until the device learns of this read position in a thread.
async fn learns(events: &mut Events, seq: u64) -> Result<()> {
    loop {
        match tokio::time::timeout(DEADLINE, events.next()).await?.context("the client runs")? {
            ClientEvent::ThreadMoved { following: true, read, .. } if read == seq => return Ok(()),
            _ => {}
        }
    }
}

/// The backend gets the notifications for a watch of each user.
pub(super) async fn give_watches(stage: &TestStage, service: &HookReceiver, names: &[&str]) -> Result<()> {
    let url = format!("http://127.0.0.1:{}/backend", service.port);
    let secret = format!("whsec_{}", STANDARD.encode([7; 32]));
    stage.cluster.admin(1)?.set_push(&app(), &PushCredentials::Backend { url, secret }).await?;
    done(&["push", "texts", "--config", &stage.config_file(1), "main", "on"]).await?;
    for name in names {
        let mut watch = stage.logged_in(name, "watch", 1).await?;
        let answer = ask(&mut watch, 2, json!({ "type": "set_push", "push": { "carrier": "backend", "token": name } }));
        ensure!(answer.await?["type"] == "done");
    }
    Ok(())
}

/// Waits until this user was notified of the message. Returns the threads of all messages that they were notified of.
pub(super) async fn notified(service: &HookReceiver, name: &str, seq: u64) -> Result<BTreeSet<Option<u64>>> {
    let contents = || -> Result<Vec<Value>> {
        let calls = service.calls().iter().map(|call| call.body()).collect::<Result<Vec<_>>>()?;
        let own = calls.into_iter().filter(|call| call["data"]["token"] == name);
        Ok(own.map(|call| call["data"]["content"].clone()).filter(|content| content["type"] == "message").collect())
    };
    until("the user is notified", async || Ok(contents()?.iter().any(|content| content["seq"] == seq))).await?;
    Ok(contents()?.iter().map(|content| content["thread"].as_u64()).collect())
}

/// A client of the last release gets every event in order, and answers as replies.
async fn older_client_finds_no_gap(olga: &mut Raw, conversation: &ConversationId, head: u64) -> Result<()> {
    let have = json!([{ "conversation": conversation, "seq": 0 }]);
    ensure!(ask(olga, 2, json!({ "type": "resume", "have": have })).await?["type"] == "resumed");
    let mut events = Vec::new();
    while (events.len() as u64) < head {
        let frame = olga.frame().await?;
        if frame["type"] == "event" {
            ensure!(frame["seq"] == events.len() + 1, "{frame}");
            events.push(frame);
        }
    }
    ensure!(events[2]["event"] == "message" && events[2]["reply_to"] == 2, "{}", events[2]);
    let list = ask(olga, 3, json!({ "type": "recent_conversations" })).await?;
    let item = &list["items"][0];
    ensure!(item["conversation"] == json!(conversation) && item["unread"] == 5, "{list}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_release_is_discussed_in_a_thread_while_the_group_talks_on() -> Result<()> {
    let service = HookReceiver::plain(0).await?;
    let mut stage = TestStage::configured(1, 2, &service.settings()).await?;
    give_watches(&stage, &service, &["carol", "olga"]).await?;
    let (alice, _events) = with_threads(&stage, "alice", "laptop").await?;
    let (bob, _bobs_events) = with_threads(&stage, "bob", "laptop").await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let cursor = backend.get("/v1/events").await?["cursor"].as_str().context("a cursor")?.to_owned();
    let group = GroupId(Uuid::now_v7());
    let conversation = ConversationId::from(group);
    let to = || Target::Group(group);
    alice.create_group(group, "Team", ["bob", "carol", "olga"].map(user).to_vec()).await?;
    let first = alice.send_text(to(), "When do we release?").await?.seq;
    let friday = bob.answer(to(), first, text("Friday")).await?.seq;
    let lunch = bob.send_text(to(), "Lunch?").await?.seq;
    // Bob's private message is newer than the group's main stream, and stays above it.
    let private = bob.send_text(Target::User(user("alice")), "Hi").await?.conversation;
    let mentions = Mentions { users: vec![user("carol")], ..Mentions::default() };
    let relations = Relations { mentions, ..Relations::in_thread(first) };
    let asked = bob.send_related(to(), ClientMsgId(Uuid::now_v7()), text("@carol, the notes?"), relations).await?.seq;
    let green = json!({
        "from": "system", "to": to(), "client_msg_id": Uuid::now_v7(), "body": text("Tests pass"), "thread": first,
    });
    let last = backend.done("POST", "/v1/messages", Some(green)).await?["seq"].as_u64().context("a seq")?;
    bob.react(conversation.clone(), last, "+1", true).await?;

    backend_learns_of_the_answer(&backend, &cursor, first, friday).await?;
    until("both are listed", async || Ok(alice.recent_conversations(None).await?.items.len() == 2)).await?;
    let list = alice.recent_conversations(None).await?.items;
    let team = list.iter().find(|item| item.conversation == conversation).context("the group")?;
    let talk = list.iter().find(|item| item.conversation == private).context("the private chat")?;
    let shown = team.last_message.as_ref().context("a last message")?;
    ensure!((team.unread, shown.seq, team.active_ms) == (1, lunch, shown.time_ms), "{team:?}");
    ensure!(team.active_ms <= talk.active_ms, "{list:?}");
    let main = alice.main_history(conversation.clone(), Range::Before(u64::MAX)).await?.events;
    let EventContent::Message { answers: Some(answers), .. } = &main[1].content else { bail!("{main:?}") };
    ensure!(seqs(&main) == [1, first, lunch] && (answers.count, answers.last_seq) == (3, last), "{main:?}");
    ensure!(answers.last_from == Some(user("system")));
    older_client_finds_no_gap(&mut stage.logged_in("olga", "old", 1).await?, &conversation, last + 1).await?;

    // Carol was mentioned, and follows since. Olga is notified of the main stream alone.
    ensure!(notified(&service, "carol", last).await?.contains(&Some(first)));
    let later = alice.send_text(to(), "Pizza").await?.seq;
    ensure!(notified(&service, "olga", later).await? == BTreeSet::from([None]));
    let (carol, _carols_events) = with_threads(&stage, "carol", "laptop").await?;
    let item = carol.threads(None, None).await?.items.pop().context("her thread")?;
    ensure!((item.read, item.unread, item.mentions) == (asked - 1, 2, 1), "{item:?}");
    ensure!(carol.unread_total().await?.mentions == 0);
    carol.follow_thread(conversation.clone(), first, false).await?;
    ensure!(carol.threads(None, None).await?.items.is_empty());

    // Alice reads on her laptop, and her phone learns of it. A restart loses nothing.
    let (phone, mut phone_events) = with_threads(&stage, "alice", "phone").await?;
    alice.read_thread(conversation.clone(), first, asked).await?;
    learns(&mut phone_events, asked).await?;
    ensure!(stage.cluster.stop(1, DEADLINE).await?, "it stops in time");
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, DEADLINE).await?;
    let followed = phone.threads(None, None).await?;
    let [item] = &followed.items[..] else { bail!("{followed:?}") };
    ensure!((followed.unread_threads, item.count, item.read, item.unread) == (1, 3, asked, 1), "{followed:?}");
    let page = phone.thread(conversation.clone(), first, Range::After(friday)).await?;
    ensure!(seqs(&page.answers) == [asked, last] && !page.more, "{page:?}");

    backend_reads_and_adds_a_follower(&stage, &conversation, first).await?;
    let copy = copy_of(&stage, &bob, "bob").await?;
    ensure!(copy.contains(&format!("\"thread\":{first}")) && copy.contains("\"followed_threads\":[{"), "{copy}");

    // The thread goes on without the author of its first message.
    stage.cluster.admin(1)?.set_app(&app(), vec![AppChange::CoolingOffMs(0)]).await?;
    done(&["user", "erase", "--config", &stage.config_file(1), "alice", "--yes"]).await?;
    until("her message is unreadable", async || {
        let item = bob.thread(conversation.clone(), first, Range::After(0)).await?.item;
        Ok(matches!(item.first, Some(WireEvent { content: EventContent::Message { body: None, .. }, .. })))
    })
    .await?;
    bob.recall(conversation.clone(), friday).await?;
    bob.answer(to(), first, text("Released")).await?;
    let page = bob.thread(conversation.clone(), first, Range::After(0)).await?;
    let is_kept = matches!(page.answers[0].content, EventContent::Message { body: None, thread: Some(_), .. });
    ensure!(is_kept && page.item.count == 4, "{page:?}");
    Ok(())
}

/// Webhooks get the same events.
async fn backend_learns_of_the_answer(backend: &HttpBackend, cursor: &str, first: u64, answer: u64) -> Result<()> {
    until("the backend has the answer with its thread", async || {
        let page = backend.get(&format!("/v1/events?types=message.sent&limit=100&wait=1&after={cursor}")).await?;
        let events = page["events"].as_array().context("events")?;
        Ok(events.iter().any(|event| event["data"]["seq"] == answer && event["data"]["thread"] == first))
    })
    .await
}

async fn backend_reads_and_adds_a_follower(stage: &TestStage, conversation: &ConversationId, first: u64) -> Result<()> {
    let backend = HttpBackend::of(stage, 1).await?;
    let path = format!("/v1/conversations/{conversation}");
    let page = backend.get(&format!("{path}/threads/{first}?before=99&limit=2")).await?;
    ensure!(page["count"] == 3 && page["more"] == true && page["events"][1]["from"] == "system", "{page}");
    let main = backend.get(&format!("{path}/main-messages?after=1&limit=2")).await?;
    ensure!(main["events"][0]["answers"]["count"] == 3 && main["events"][1]["body"]["text"] == "Lunch?", "{main}");
    backend.refused("GET", &format!("{path}/threads/{}", first + 1), None, 400, "invalid_field").await?;
    backend.refused("GET", &format!("{path}/threads/99"), None, 404, "event_not_found").await?;
    for (method, duplicate) in [("PUT", false), ("PUT", true), ("DELETE", false)] {
        let answer = backend.done(method, &format!("{path}/threads/{first}/followers/olga"), None).await?;
        ensure!(answer["duplicate"] == duplicate, "{method}: {answer}");
    }
    Ok(())
}

/// The JSON lines in the copy of a user's data that are about conversations and messages.
async fn copy_of(stage: &TestStage, client: &Client, name: &str) -> Result<String> {
    client.ask_right(Uuid::now_v7(), Right::Access, stage.credentials(name)?).await?;
    let path = client.rights().await?.pop().and_then(|item| item.archive).context("a link")?;
    let backend = HttpBackend::of(stage, 1).await?;
    let (_, _, archive) = backend.fetch_as("GET", &path, &[("accept", "text/html")]).await?;
    let mut archive = zip::ZipArchive::new(std::io::Cursor::new(archive))?;
    let mut lines = String::new();
    for index in 0..archive.len() {
        let file = archive.by_index(index)?;
        let name = file.name()?.into_owned();
        if name.ends_with(".ndjson") && (name.contains("groups") || name.contains("messages")) {
            lines += &std::io::read_to_string(file)?;
        }
    }
    Ok(lines)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_long_thread_and_the_main_stream_around_it_open_in_one_request_each() -> Result<()> {
    let count = sized(600, 10_000);
    let stage = TestStage::start(1, 2).await?;
    let (alice, _events) = with_threads(&stage, "alice", "laptop").await?;
    let mut bob = stage.logged_in("bob", "laptop", 1).await?;
    let group = GroupId(Uuid::now_v7());
    let conversation = ConversationId::from(group);
    alice.create_group(group, "Team", vec![user("bob")]).await?;
    let first = alice.send_text(Target::Group(group), "Ideas?").await?.seq;
    // The group talks on ten times meanwhile.
    let send = |number: usize| {
        let thread = (!number.is_multiple_of(count / 10 + 1)).then_some(first);
        let body = text(&format!("Idea {number}"));
        json!({ "type": "send", "to": { "group": group }, "client_msg_id": Uuid::now_v7(), "body": body, "thread": thread })
    };
    acks_of(&mut bob, (0..count + 10).map(send).collect()).await?;

    let (phone, _phone_events) = with_threads(&stage, "alice", "phone").await?;
    let started = Instant::now();
    let page = phone.thread(conversation.clone(), first, Range::Before(u64::MAX)).await?;
    figure(format!("Opening a thread of {count} answers, with the last 200"), format!("{:.1?}", started.elapsed()))?;
    ensure!(page.more && page.answers.len() == limits::HISTORY_PAGE && page.item.count == count as u64);
    ensure!(page.item.unread == count.min(limits::THREAD_UNREAD_EVENTS) as u64, "{:?}", page.item);
    let started = Instant::now();
    let main = phone.main_history(conversation.clone(), Range::Before(u64::MAX)).await?;
    figure(format!("Opening the main stream around {count} answers"), format!("{:.1?}", started.elapsed()))?;
    ensure!(main.events.len() == 12 && !main.more, "{:?}", seqs(&main.events));
    until("the group is listed", async || Ok(phone.unread_total().await?.unread == 10)).await?;

    let mut all = Vec::new();
    loop {
        let page = phone.thread(conversation.clone(), first, Range::After(all.last().copied().unwrap_or(0))).await?;
        all.extend(seqs(&page.answers));
        if !page.more {
            break;
        }
    }
    ensure!(all.len() == count && all.is_sorted_by(|one, next| one < next));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_takes_more_than_500_reactions() -> Result<()> {
    // 30 members with 20 reactions each, or at full size 2,000 members with one.
    let members = sized(30, 2_000);
    let kinds = if members < limits::REACTIONS { limits::REACTION_KINDS } else { 1 };
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let group = GroupId(Uuid::now_v7());
    let conversation = ConversationId::from(group);
    alice.create_group(group, "Everyone", Vec::new()).await?;
    let names: Vec<String> = (0..members).map(|number| format!("u{number}")).collect();
    for names in names.chunks(limits::API_USERS) {
        let users: Vec<Value> = names.iter().map(|name| json!({ "user": name })).collect();
        backend.done("POST", "/v1/users/import", Some(json!({ "users": users }))).await?;
        alice.invite(group, names.iter().map(|name| user(name)).collect()).await?;
    }
    let seq = alice.send_text(Target::Group(group), "We did it").await?.seq;
    let react = async |name: &str, on: bool| -> Result<Raw> {
        let mut member = stage.logged_in(name, "phone", 1).await?;
        let request = |kind| json!({ "type": "react", "conversation": conversation, "seq": seq, "reaction": format!("r{kind}"), "on": on });
        let answers = ask_all(&mut member, (0..kinds).map(request).collect()).await?;
        ensure!(answers.iter().all(|answer| answer["type"] == "ack"), "{answers:?}");
        Ok(member)
    };
    let (last, others) = names.split_last().context("members")?;
    let reacting = stream::iter(others).map(async |name| react(name, true).await.map(drop));
    reacting.buffer_unordered(4).try_collect::<()>().await?;
    for (on, count) in [(true, members), (false, members - 1)] {
        let mut member = react(last, on).await?;
        let request = json!({ "type": "history", "conversation": conversation, "after": seq - 1, "limit": 1 });
        let page = ask(&mut member, 2, request).await?;
        let reactions = page["events"][0]["reactions"].as_array().context("reactions")?;
        let is_right = |reaction: &Value| reaction["count"] == count && reaction["mine"] == on;
        ensure!(reactions.len() == kinds && reactions.iter().all(is_right), "{page}");
    }
    Ok(())
}
