//! More nodes than copies of a shard: a node without a copy serves people, backends and devices as completely as the others, and asks them
//! little.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, ClientEvent};
use chat::app::{AppChange, FileLimit};
use chat::ids::{ConversationId, GroupId, KeyId, NodeId, ShardId};
use chat::wire::{SignalBody, Target};
use futures_util::FutureExt;
use futures_util::future::{join_all, try_join, try_join_all, try_join3};
use node_base::clock::unix_ms;
use node_control::push_credentials::PushCredentials;
use node_control::status::NewUser;
use node_control::webhooks::AddWebhook;
use serde_json::{Value, json};
use tests::attachments::{ask, brought, client, content, place, send};
use tests::http::HttpBackend;
use tests::outside::{HookReceiver, only};
use tests::raw::Raw;
use tests::{DEADLINE, TestStage, app, until, user};
use tokio::time::timeout;
use uuid::Uuid;

const NODES: u16 = 5;
const COPIES: usize = 3;
/// Receivers on this machine may be called.
const LOOPBACK: &str = "\n[notify]\nprivate = [\"127.0.0.0/8\"]\n";

/// Five nodes, each of which holds its share of the shards.
async fn stage(shards: u16) -> Result<TestStage> {
    let stage = TestStage::configured(NODES, shards, LOOPBACK).await?;
    until("each shard has its copies", async || {
        let mut held = 0;
        for node in stage.cluster.nodes() {
            held += copies(&stage, node).await?.len();
        }
        Ok(held == COPIES * usize::from(shards))
    })
    .await?;
    Ok(stage)
}

async fn copies(stage: &TestStage, node: NodeId) -> Result<Vec<ShardId>> {
    let shards = stage.cluster.admin(node)?.status().await?.cluster.shards;
    Ok(shards.iter().filter(|shard| shard.held && shard.shard.0 > 0).map(|shard| shard.shard).collect())
}

/// A node without a copy of the conversation's shard.
async fn node_without(stage: &TestStage, conversation: &ConversationId, shards: u16) -> Result<NodeId> {
    let shard = ShardId::of_conversation(&app(), conversation, shards);
    for node in stage.cluster.nodes() {
        if !copies(stage, node).await?.contains(&shard) {
            return Ok(node);
        }
    }
    anyhow::bail!("every node has a copy of {shard}")
}

/// How often all nodes together have asked others about shards that they have no copy of.
async fn questions(stage: &TestStage) -> Result<u64> {
    sum_of(stage, "campanile_shard_questions_total ").await
}

async fn sum_of(stage: &TestStage, metric: &str) -> Result<u64> {
    let mut all = 0;
    for node in stage.cluster.nodes() {
        let page = stage.cluster.admin(node)?.metrics().await?;
        let count = page.lines().find_map(|line| line.strip_prefix(metric));
        all += count.context("the metric is there")?.parse::<u64>()?;
    }
    Ok(all)
}

#[tokio::test(flavor = "multi_thread")]
async fn uploads_ask_few_nodes_and_their_limits_stay_exact() -> Result<()> {
    const SIZE: usize = 100_000;
    let stage = stage(1).await?;
    let admin = stage.cluster.admin(1)?;
    let limit = async |limit| admin.set_app(&app(), vec![AppChange::Files(limit)]).await;
    limit(FileLimit::AppBytes(1 << 40)).await?;
    let bytes = content(SIZE, 1);
    let to_all = async || sum_of(&stage, "campanile_file_requests_to_all_total ").await;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    // The first upload counts on all nodes, and so do others while nodes still connect.
    until("an upload that continues on other nodes asks only some", async || {
        let before = to_all().await?;
        let url = place(&mut stage.logged_in("alice", "desk", 1).await?, SIZE).await?;
        for (node, range) in [(2, 0..SIZE / 2), (4, SIZE / 2..SIZE)] {
            let offset = range.start.to_string();
            let known = client(&stage, node + 1)?.ask("HEAD", &url, &[], b"").await?;
            assert_eq!(known.header("upload-offset"), offset);
            let headers = [("upload-offset", offset.as_str()), ("content-type", "application/offset+octet-stream")];
            assert_eq!(client(&stage, node)?.ask("PATCH", &url, &headers, &bytes[range]).await?.status, 204);
        }
        Ok(to_all().await? == before)
    })
    .await?;
    let url = brought(&client(&stage, 3)?, &mut alice, &bytes).await?;
    send(&mut alice, &json!({ "user": "alice" }), &url, json!({})).await?;

    limit(FileLimit::UserBytes(4 * SIZE as u64)).await?;
    let mut granted = Vec::new();
    for node in stage.cluster.nodes() {
        // Reads on that node wait for the new limit.
        HttpBackend::of(&stage, node).await?.get("/v1/users/alice").await?;
        granted.push(place(&mut stage.logged_in("bob", "phone", node).await?, SIZE).await.is_ok());
    }
    assert_eq!(granted, [true, true, true, true, false]);

    for (name, nodes) in [("carol", [2; 8]), ("dave", [1, 2, 3, 4, 5, 1, 2, 3])] {
        let mut devices = Vec::new();
        for (number, node) in nodes.into_iter().enumerate() {
            devices.push(stage.logged_in(name, &format!("desk{number}"), node).await?);
        }
        let at_once = join_all(devices.iter_mut().map(|device| place(device, SIZE))).await;
        let mut granted = at_once.into_iter().flatten().count();
        assert!(name == "dave" || granted == 4, "one node grants all that fit, not {granted}");
        for device in &mut devices {
            granted += usize::from(place(device, SIZE).await.is_ok());
        }
        assert_eq!(granted, 4, "{name} gets no more than the limit, and refused uploads take nothing of it");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn signals_reads_and_questions_about_devices_get_from_each_node_to_each_other() -> Result<()> {
    let stage = stage(1).await?;
    let group = GroupId(Uuid::now_v7());
    let name = |node| format!("on{node}");
    let nodes = 1..=NodeId::from(NODES);
    let mut people = Vec::new();
    for node in nodes.clone() {
        people.push(stage.connect(&name(node), &[node]).await?);
    }
    people[0].0.create_group(group, "bells", nodes.clone().skip(1).map(|node| user(&name(node))).collect()).await?;
    people[0].0.send_text(Target::Group(group), "first").await?;
    for (_, events) in &mut people {
        while !matches!(events.next().await.context("the client goes on")?, ClientEvent::Event(told) if told.seq == 2) {
        }
    }

    let knocks = ["one", "two", "three"].map(|text| SignalBody::Text(text.to_owned()));
    for knock in &knocks {
        try_join_all(people.iter().map(|(client, _)| client.signal(Target::Group(group), knock.clone()))).await?;
    }
    for (node, (_, events)) in nodes.clone().zip(&mut people) {
        let expected: BTreeMap<_, _> = nodes.clone().map(|from| (user(&name(from)), knocks.to_vec())).collect();
        let mut heard: BTreeMap<_, Vec<_>> = BTreeMap::new();
        while heard.values().flatten().count() < expected.len() * knocks.len() {
            if let Some(ClientEvent::Signal { from, body, .. }) = timeout(DEADLINE, events.next()).await? {
                heard.entry(from).or_default().push(body);
            }
        }
        assert_eq!(heard, expected, "on node {node}");
    }

    for asking in nodes.clone() {
        let backend = HttpBackend::of(&stage, asking).await?;
        for path in nodes.clone().map(|node| format!("/v1/users/{}/devices", name(node))) {
            until(&format!("node {asking} finds {path}"), async || {
                Ok(backend.get(&path).await?["devices"][0]["online"] == true)
            })
            .await?;
        }
    }

    // A list asks for the user's conversations, for their rows, and for the user's own arrangement of them.
    let history = json!({"type": "history", "conversation": ConversationId::from(group)});
    let far = node_without(&stage, &group.into(), 1).await?;
    let mut reader = stage.logged_in("on1", "reader", far).await?;
    let leader = stage.cluster.admin(far)?.status().await?.cluster.shards[1].leader.context("a leader")?;
    let mut local = stage.logged_in("on1", "local", leader).await?;
    for (request, most) in
        [(history, 1), (json!({"type": "recent_conversations"}), 3), (json!({"type": "unread_total"}), 2)]
    {
        let expected = ask(&mut local, 2, request.clone()).await?;
        // Subscriptions ask too. They only add, so the cheapest read counts.
        until(&format!("{request} takes {most} questions"), async || {
            let before = questions(&stage).await?;
            assert_eq!(ask(&mut reader, 2, request.clone()).await?, expected);
            Ok(questions(&stage).await? - before <= most)
        })
        .await?;
    }
    Ok(())
}

/// One request of each kind that reads or changes a shard, by a user who owns `group` and has the messages 2 and 3 in it.
fn each_kind_of_request(group: Uuid, auth: &Value) -> [Value; 2] {
    let at = format!("g:{group}");
    let id = Uuid::now_v7;
    let body = json!({"kind": "text", "text": "Ding"});
    let when = json!({"at_ms": unix_ms() + 86_400_000});
    let changes = json!([
        {"type": "edit", "conversation": at, "seq": 2, "client_msg_id": id(), "body": body},
        {"type": "react", "conversation": at, "seq": 2, "reaction": "+1", "on": true},
        {"type": "pin", "conversation": at, "seq": 2, "on": true},
        {"type": "vote", "conversation": at, "seq": 3, "choices": [0]},
        {"type": "send", "to": {"group": group}, "client_msg_id": id(), "body": body, "thread": 2},
        {"type": "read", "conversation": at, "seq": 3},
        {"type": "save", "client_msg_id": id(), "conversation": at, "seq": 2, "note": "Kept"},
        {"type": "remind", "later_id": id(), "when": when, "conversation": at, "seq": 2, "note": "Soon"},
        {"type": "schedule", "later_id": id(), "when": when, "message": {"to": {"group": group}, "body": body}},
        {"type": "set_nickname", "group": group, "nickname": "Ringer"},
        {"type": "change_group", "group": group, "change": {"name": "Tower"}},
        {"type": "add_invite", "group": group, "code": id().simple().to_string(), "life_ms": 86_400_000, "uses": 1},
        {"type": "invite", "group": group, "users": ["bob"]},
        {"type": "kick", "group": group, "user": "bob"},
        {"type": "mark", "conversation": at, "pinned": true, "draft": "Dong"},
        {"type": "set_folder", "folder": id(), "name": "Bells", "order": 1},
        {"type": "set_profile", "profile": {"name": "Ringer", "fields": {}}},
        {"type": "set_settings", "settings": {"strangers": "welcome"}},
        {"type": "ask_contact", "user": "bob"},
        {"type": "block", "user": "bob"},
        {"type": "ask_right", "request": id(), "right": {"correction": "My name"}, "auth": auth},
    ]);
    let reads_and_removals = json!([
        {"type": "history", "conversation": at},
        {"type": "pins", "conversation": at},
        {"type": "get_poll", "conversation": at, "seq": 3},
        {"type": "thread", "conversation": at, "thread": 2},
        {"type": "group", "group": group},
        {"type": "members", "group": group},
        {"type": "bans", "group": group},
        {"type": "join_requests", "group": group},
        {"type": "profiles", "users": ["bob"]},
        {"type": "search", "text": "ding"},
        {"type": "conversations"},
        {"type": "recent_conversations"},
        {"type": "unread_total"},
        {"type": "sync"},
        {"type": "later"},
        {"type": "saved"},
        {"type": "threads"},
        {"type": "devices"},
        {"type": "rights"},
        {"type": "get_account"},
        {"type": "get_consent"},
        {"type": "get_privacy"},
        {"type": "delete_for_me", "conversation": at, "first": 3, "last": 3},
        {"type": "recall", "conversation": at, "seq": 2},
    ]);
    [changes, reads_and_removals]
}

/// Most features are tested on one node, and rely on this for the way to the leader.
#[tokio::test(flavor = "multi_thread")]
async fn followers_and_nodes_without_the_shard_answer_each_kind_of_request() -> Result<()> {
    let stage = stage(1).await?;
    stage.logged_in("bob", "phone", 1).await?;
    for node in stage.cluster.nodes() {
        let name = format!("on{node}");
        let mut device = stage.logged_in(&name, "phone", node).await?;
        let group = Uuid::now_v7();
        let poll = json!({"kind": "poll", "question": "Now?", "options": ["Yes", "No"]});
        let send =
            |body| json!({"type": "send", "to": {"group": group}, "client_msg_id": Uuid::now_v7(), "body": body});
        let create = json!({"type": "create_group", "group": group, "name": "Bells", "members": []});
        for (seq, request) in (1_u64..).zip([create, send(json!({"kind": "text", "text": "First"})), send(poll)]) {
            let answer = ask(&mut device, 2, request).await?;
            ensure!(answer["seq"] == seq, "node {node}: {answer}");
        }
        let requests = each_kind_of_request(group, &json!({"token": stage.token(&name)?}));
        for request in requests.iter().filter_map(Value::as_array).flatten() {
            let answer = ask(&mut device, 2, request.clone()).await?;
            ensure!(answer["type"] != "error", "node {node}: {request}: {answer}");
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_source_repeats_no_signal_from_before_a_member_came() -> Result<()> {
    let mut stage = stage(1).await?;
    let group = GroupId(Uuid::now_v7());
    let shard = ShardId::of_conversation(&app(), &group.into(), 1);
    let mut without = Vec::new();
    for node in stage.cluster.nodes() {
        without.extend(copies(&stage, node).await?.is_empty().then_some(node));
    }
    let (alice, _) = stage.connect("alice", &without[..1]).await?;
    let (_bob, mut bobs) = stage.connect("bob", &without[1..]).await?;
    alice.create_group(group, "bells", Vec::new()).await?;
    let shards = stage.cluster.admin(without[0])?.status().await?.cluster.shards;
    let source = shards.iter().find(|it| it.shard == shard).and_then(|it| it.leader).context("a leader")?;
    alice.signal(Target::Group(group), SignalBody::Text("before".to_owned())).await?;
    alice.invite(group, vec![user("bob")]).await?;
    while !matches!(bobs.next().await.context("bob goes on")?, ClientEvent::Event(_)) {}
    stage.cluster.kill(source)?;
    let after = SignalBody::Text("after".to_owned());
    until("bob hears a signal", async || {
        // It is refused while the shard has no leader.
        let _ = alice.signal(Target::Group(group), after.clone()).await;
        let Some(Some(ClientEvent::Signal { body, .. })) = bobs.next().now_or_never() else { return Ok(false) };
        assert_eq!(body, after);
        Ok(true)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn the_shards_of_a_large_cluster_begin_on_their_voters() -> Result<()> {
    let stage = TestStage::start(10, 2).await?;
    let (alice, _) = stage.connect("alice", &[9]).await?;
    let (_bob, mut bobs) = stage.connect("bob", &[10]).await?;
    alice.send_text(Target::User(user("bob")), "hello").await?;
    while !matches!(timeout(DEADLINE, bobs.next()).await?.context("bob goes on")?, ClientEvent::Event(_)) {}
    until("each shard has its copies", async || {
        let held = try_join_all((1..=10).map(|node| copies(&stage, node))).await?;
        Ok(held.concat().len() == 2 * COPIES)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_logout_is_not_confirmed_while_the_secret_cannot_be_read() -> Result<()> {
    let mut stage = stage(1).await?;
    let node = node_without(&stage, &GroupId(Uuid::nil()).into(), 1).await?;
    let mut phone = stage.logged_in("alice", "phone", node).await?;
    for holder in stage.cluster.nodes() {
        if !copies(&stage, holder).await?.is_empty() {
            stage.cluster.kill(holder)?;
        }
    }
    phone.text(json!({"id": 2, "type": "logout"}).to_string()).await?;
    assert_ne!(phone.closed().await.ok(), Some(chat::errors::CloseCode::LoggedOut as u16));
    Ok(())
}

/// Sends messages to the group and recalls each as soon as it is there, several at once: log entries have messages and recalls.
async fn send_and_recall(client: &Client, group: GroupId, at_once: usize, messages: usize) -> Result<()> {
    let regretted = |_| async move {
        for number in 0..messages {
            let sent = client.send_text(Target::Group(group), format!("secret {number}")).await?;
            client.recall(sent.conversation, sent.seq).await?;
        }
        Ok::<_, anyhow::Error>(())
    };
    try_join_all((0..at_once).map(regretted)).await.map(drop)
}

/// The group's events that the device is sent, by seq, up to `last`.
async fn received(device: &mut Raw, last: u64) -> Result<BTreeMap<u64, Value>> {
    let mut events = BTreeMap::new();
    while !events.contains_key(&last) {
        let frame = device.frame().await?;
        ensure!(frame["type"] != "goaway" && frame["type"] != "must_resync", "{frame}");
        if frame["type"] == "event" {
            let seq = frame["seq"].as_u64().context("a seq")?;
            ensure!(events.insert(seq, frame).is_none(), "event {seq} came twice");
        }
    }
    Ok(events)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_recall_reaches_a_node_without_the_shard_and_keeps_no_client_waiting_there() -> Result<()> {
    const SHARDS: u16 = 4;
    const AT_ONCE: usize = 20;
    const MESSAGES: usize = 5;
    let stage = stage(SHARDS).await?;
    let (alice, _alices) = stage.connect("alice", &[1]).await?;
    let (carol, _carols) = stage.connect("carol", &[2]).await?;
    stage.cluster.admin(1)?.call(&NewUser { app: app(), user: user("bob"), password: None }).await?;
    let group = GroupId(Uuid::now_v7());
    alice.create_group(group, "Team", vec![user("bob"), user("carol")]).await?;
    let without = node_without(&stage, &group.into(), SHARDS).await?;
    let mut bob = stage.logged_in("bob", "phone", without).await?;
    let have = json!([{ "conversation": ConversationId::from(group), "seq": 1 }]);
    bob.text(json!({ "id": 2, "type": "resume", "have": have }).to_string()).await?;
    let resumed = bob.frame().await?;
    ensure!(resumed["conversations"][0]["head"] == 1, "{resumed}");

    let regret = |client| send_and_recall(client, group, AT_ONCE, MESSAGES);
    let last = 1 + 4 * (AT_ONCE * MESSAGES) as u64;
    let (.., events) = try_join3(regret(&alice), regret(&carol), received(&mut bob, last)).await?;
    ensure!(events.keys().copied().eq(2..=last), "some are missing: {:?}", events.keys());
    let recalled: Vec<u64> = events
        .values()
        .filter(|event| event["event"] == "recalled")
        .filter_map(|event| event["target"].as_u64())
        .collect();
    ensure!(recalled.len() == 2 * AT_ONCE * MESSAGES, "{} are recalled", recalled.len());
    // The stage looks into the nodes' logs for threads that would have waited.
    Ok(())
}

/// Each of `names` writes to bob.
async fn write_to_bob(backends: &[HttpBackend], names: &[String]) -> Result<()> {
    let write = |number: usize, name: &String| {
        let body = json!({ "kind": "text", "text": "hello" });
        let message = json!({ "from": name, "to": { "user": "bob" }, "client_msg_id": Uuid::now_v7(), "body": body });
        let backend = backends[number % backends.len()].clone();
        async move { backend.done("POST", "/v1/messages", Some(message)).await }
    };
    for some in names.chunks(50) {
        try_join_all(some.iter().enumerate().map(|(number, name)| write(number, name))).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_to_a_user_with_many_chats_costs_few_questions_and_holds_up_no_webhook() -> Result<()> {
    const CHATS: usize = 200;
    const QUESTIONS: u64 = 50;
    let stage = stage(8).await?;
    let admin = stage.cluster.admin(1)?;
    let backends = try_join_all([1, 2, 3].map(|node| HttpBackend::of(&stage, node))).await?;
    let names: Vec<String> = (0..CHATS).map(|number| format!("friend{number}")).collect();
    for some in names.chunks(100) {
        let users: Vec<Value> = some.iter().map(|name| json!({ "user": name })).collect();
        backends[0].done("POST", "/v1/users/import", Some(json!({ "users": users }))).await?;
    }
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let mut phone = stage.logged_in("bob", "phone", 2).await?;
    let push = json!({ "carrier": "backend", "token": "phone" });
    phone.text(json!({ "id": 2, "type": "set_push", "push": push }).to_string()).await?;
    let registered = phone.frame().await?;
    ensure!(registered["type"] == "done", "{registered}");
    write_to_bob(&backends, &names).await?;
    until("all chats are in his list", async || {
        phone.text(json!({ "id": 3, "type": "conversations", "limit": 500 }).to_string()).await?;
        let listed = phone.frame().await?;
        Ok(listed["items"].as_array().context("a list")?.len() == CHATS)
    })
    .await?;
    drop(phone);

    let hooks = HookReceiver::plain(0).await?;
    let pushes = HookReceiver::plain(0).await?;
    let url = |receiver: &HookReceiver| format!("http://127.0.0.1:{}/", receiver.port);
    let id = KeyId::new("orders")?;
    let wanted = AddWebhook { id, url: url(&hooks), events: Vec::new(), texts: false, own_messages: false };
    let made = admin.add_webhook(&app(), &wanted).await?;
    let carrier = PushCredentials::Backend { url: url(&pushes), secret: made.secret.to_string() };
    admin.set_push(&app(), &carrier).await?;
    // Consumers that start and shards that change their leader ask, too. They only add, so the cheapest message counts.
    let mut asked = Vec::new();
    let mut number = 0;
    while asked.len() < 3 && number < 10 {
        number += 1;
        let before = questions(&stage).await?;
        alice.send_text(Target::User(user("bob")), "and another").await?;
        until("both are called", async || Ok(hooks.calls().len() >= number && pushes.calls().len() >= number)).await?;
        let pushed = only(&pushes.calls()[number - 1..])?.body()?;
        // A busy node sends the notification without a badge, and then has not asked all its questions.
        if !pushed["data"]["badge"].is_null() {
            ensure!(pushed["data"]["badge"] == CHATS + 1, "message {number}: {pushed}");
            asked.push(questions(&stage).await? - before);
        }
    }
    ensure!(asked.iter().any(|asked| *asked <= QUESTIONS), "messages made nodes ask each other {asked:?} times");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backend_that_waits_on_a_node_without_the_shard_gets_what_happens_and_asks_little_meanwhile() -> Result<()> {
    const SHARDS: u16 = 4;
    let stage = stage(SHARDS).await?;
    let without = node_without(&stage, &ConversationId::private(user("alice"), user("bob")), SHARDS).await?;
    // No session on that node hears of the conversation.
    let (alice, _events) = stage.connect("alice", &[if without == 1 { 2 } else { 1 }]).await?;
    stage.cluster.admin(1)?.call(&NewUser { app: app(), user: user("bob"), password: None }).await?;
    let backend = HttpBackend::of(&stage, without).await?;
    let events = async |after: &Value, wait: u8| {
        let after = after.as_str().context("a cursor")?;
        backend.get(&format!("/v1/events?after={after}&wait={wait}")).await
    };
    let begin = backend.get("/v1/events").await?["cursor"].clone();
    // The nodes that lead the shards report from now on.
    let mut cursor = events(&begin, 1).await?["cursor"].clone();
    let before = questions(&stage).await?;
    let idle = events(&cursor, 2).await?;
    let asked = questions(&stage).await? - before;
    // Sessions of other nodes may subscribe anew meanwhile, because a shard has another leader.
    ensure!(idle["events"] == json!([]) && asked <= 8, "nothing happened, and nodes asked each other {asked} times");

    let send = async |text: &str| Ok(alice.send_text(Target::User(user("bob")), text.to_owned()).await?);
    for text in ["one", "two", "three"] {
        let (page, _) = try_join(events(&cursor, 60), send(text)).await?;
        cursor = page["cursor"].clone();
        let last = page["events"].as_array().and_then(|events| events.last()).context("an event")?;
        ensure!(last["data"]["body"]["text"] == text, "{page}");
        ensure!(
            events(&begin, 0).await?["events"][0]["data"]["body"]["text"] == "one",
            "the first cursor begins there"
        );
    }
    Ok(())
}
