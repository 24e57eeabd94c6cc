//! After each random step, every number that counts a user's unread messages is compared with a plain list of the messages.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use chat::limits;
use node_control::push_credentials::PushCredentials;
use serde_json::{Value, json};
use tests::attachments::ask;
use tests::outside::HookReceiver;
use tests::raw::Raw;
use tests::{TestStage, app, sized, until};
use uuid::Uuid;

/// A message as bob, whose numbers are compared, sees it.
#[derive(Debug, Clone, Copy)]
struct ModelMessage {
    thread: Option<u64>,
    is_own: bool,
    names_him: bool,
    names_all: bool,
    is_gone: bool,
}

#[derive(Debug, Default)]
struct ModelChat {
    id: String,
    messages: BTreeMap<u64, ModelMessage>,
    read: u64,
    /// His read positions in the threads that he follows.
    followed: BTreeMap<u64, u64>,
}

impl ModelChat {
    /// The rule: the unread messages after `read` in these places, and the mentions among them.
    fn count(&self, read: u64, is_here: impl Fn(Option<u64>) -> bool) -> (u64, u64) {
        let later = self.messages.range(read + 1..).map(|(_, message)| message);
        let unread = later.filter(|message| is_here(message.thread) && !message.is_own && !message.is_gone);
        unread
            .fold((0, 0), |(all, named), message| (all + 1, named + u64::from(message.names_him || message.names_all)))
    }

    fn in_list(&self, knows_threads: bool) -> (u64, u64) {
        self.count(self.read, |thread| !knows_threads || thread.is_none())
    }

    fn in_threads(&self) -> BTreeMap<u64, (u64, u64)> {
        self.followed.iter().map(|(first, read)| (*first, self.count(*read, |thread| thread == Some(*first)))).collect()
    }

    fn has_unread(&self) -> bool {
        self.in_list(true).0 > 0 || self.in_threads().values().any(|(unread, _)| *unread > 0)
    }

    fn add(&mut self, seq: u64, message: ModelMessage) {
        if let Some(thread) = message.thread {
            let first = self.messages[&thread];
            let is_new = self.messages.values().all(|other| other.thread != Some(thread));
            let is_for_him = first.is_own || first.names_him || self.id.starts_with("p:");
            if message.is_own || message.names_him || message.names_all || is_new && is_for_him {
                self.followed.entry(thread).or_insert(seq - 1);
            }
        }
        self.messages.insert(seq, message);
    }
}

struct UnreadModel {
    random: u64,
    chats: [ModelChat; 2],
    alice: Raw,
    /// Bob's devices without threads and with them.
    devices: [Raw; 2],
}

async fn acked(session: &mut Raw, request: Value) -> Result<u64> {
    let answer = ask(session, 2, request.clone()).await?;
    ensure!(answer["type"] == "ack", "{request}: {answer}");
    Ok(answer["seq"].as_u64().unwrap_or(0))
}

fn with_text(mut request: Value) -> Value {
    request["client_msg_id"] = json!(Uuid::now_v7());
    request["body"] = json!({ "kind": "text", "text": "hello" });
    request
}

fn numbers(item: &Value) -> (u64, u64) {
    (item["unread"].as_u64().unwrap_or(0), item["mentions"].as_u64().unwrap_or(0))
}

impl UnreadModel {
    /// Knuth's linear congruential generator.
    fn below(&mut self, limit: usize) -> usize {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.random >> 33) as usize % limit
    }

    /// Returns after a message with `expires` has expired. The node removes its content only later.
    async fn send(&mut self, place: usize, message: ModelMessage, expires: bool) -> Result<()> {
        let chat = &mut self.chats[place];
        let peer = if message.is_own { "alice" } else { "bob" };
        let to = chat.id.strip_prefix("g:").map_or_else(|| json!({ "user": peer }), |id| json!({ "group": id }));
        let life = expires.then_some(limits::EXPIRY_MS_MIN);
        let request = json!({
            "type": "send", "to": to, "thread": message.thread, "mentions": mentions(message), "expires_in_ms": life,
        });
        let author = if message.is_own { &mut self.devices[1] } else { &mut self.alice };
        let seq = acked(author, with_text(request)).await?;
        chat.add(seq, ModelMessage { is_gone: expires, ..message });
        if expires {
            let page = json!({ "type": "history", "conversation": chat.id, "after": seq - 1, "limit": 1 });
            until("it has expired", async || Ok(ask(author, 2, page.clone()).await?["events"][0]["body"].is_null()))
                .await?;
        }
        Ok(())
    }

    async fn step(&mut self, expires: bool) -> Result<()> {
        let place = self.below(2);
        let new = ModelMessage {
            thread: None,
            is_own: !expires && self.below(4) == 0,
            names_him: self.below(4) == 0,
            names_all: self.below(8) == 0,
            is_gone: false,
        };
        let kind = self.below(if expires { 6 } else { 15 });
        let back = self.below(3);
        let chat = &mut self.chats[place];
        let found = chat.messages.iter().rev().filter(|(_, message)| !message.is_gone).nth(back);
        let Some((seq, old)) = found.map(|(seq, old)| (*seq, *old)) else {
            return self.send(place, new, expires).await;
        };
        let thread = old.thread.unwrap_or(seq);
        let mut is_by_bob = true;
        let mut request = match kind {
            0..2 => return self.send(place, new, expires).await,
            2..6 => return self.send(place, ModelMessage { thread: Some(thread), ..new }, expires).await,
            6..8 => {
                is_by_bob = old.is_own;
                chat.messages.insert(seq, ModelMessage { names_him: new.names_him, names_all: new.names_all, ..old });
                let is_added = new.names_him && !old.names_him || new.names_all && !old.names_all;
                if is_added && old.thread.is_some() && !old.is_own {
                    chat.followed.entry(thread).or_insert(seq - 1);
                }
                with_text(json!({ "type": "edit", "seq": seq, "mentions": mentions(new) }))
            }
            8 => {
                is_by_bob = old.is_own;
                chat.messages.insert(seq, ModelMessage { is_gone: true, ..old });
                json!({ "type": "recall", "seq": seq })
            }
            9 => {
                chat.messages.insert(seq, ModelMessage { is_gone: true, ..old });
                json!({ "type": "delete_for_me", "first": seq, "last": seq })
            }
            10..12 => {
                chat.read = chat.read.max(seq);
                json!({ "type": "read", "seq": seq })
            }
            12..14 => {
                // The oldest unread thread, so that the badge also falls.
                let unread = chat.in_threads().into_iter().find(|(_, (unread, _))| *unread > 0);
                let thread = unread.map_or(thread, |(thread, _)| thread);
                chat.followed.entry(thread).and_modify(|read| *read = seq.max(*read));
                json!({ "type": "read_thread", "thread": thread, "seq": seq })
            }
            _ => {
                chat.followed.remove(&thread);
                json!({ "type": "follow_thread", "thread": thread, "on": false })
            }
        };
        request["conversation"] = json!(chat.id);
        acked(if is_by_bob { &mut self.devices[1] } else { &mut self.alice }, request).await.map(drop)
    }

    async fn compare(&mut self) -> Result<()> {
        for (device, knows_threads) in self.devices.iter_mut().zip([false, true]) {
            let list = ask(device, 2, json!({ "type": "recent_conversations" })).await?;
            let items = list["items"].as_array().with_context(|| list.to_string())?;
            for chat in &self.chats {
                let item = items.iter().find(|item| item["conversation"] == chat.id).context("it is listed")?;
                ensure!(numbers(item) == chat.in_list(knows_threads), "{item} {chat:?}");
            }
            let total = ask(device, 2, json!({ "type": "unread_total" })).await?;
            let sum = items.iter().map(numbers).fold((0, 0), |sum, one| (sum.0 + one.0, sum.1 + one.1));
            let with_unread = items.iter().filter(|item| numbers(item).0 > 0).count();
            ensure!(numbers(&total) == sum && total["conversations"] == with_unread, "{total} {list}");
        }
        for chat in &self.chats {
            let expected = chat.in_threads();
            let with_unread = expected.values().filter(|(unread, _)| *unread > 0).count();
            let mut found = BTreeMap::new();
            let mut request = json!({ "type": "threads", "conversation": chat.id });
            loop {
                let page = ask(&mut self.devices[1], 2, request.clone()).await?;
                ensure!(page["unread_threads"] == with_unread, "{page} {chat:?}");
                for item in page["items"].as_array().context("items")? {
                    found.insert(item["thread"].as_u64().context("a thread")?, numbers(item));
                }
                if page["cursor"].is_null() {
                    break;
                }
                request["cursor"] = page["cursor"].clone();
            }
            ensure!(found == expected, "{found:?} {chat:?}");
        }
        Ok(())
    }
}

fn mentions(message: ModelMessage) -> Value {
    let name = if message.names_him { "bob" } else { "carol" };
    json!({ "users": [name], "all": message.names_all })
}

async fn bob_with_threads(stage: &TestStage, device: &str) -> Result<Raw> {
    let mut session = Raw::connect(&stage.cluster.client_url(1)?, stage.cluster.ca_pem()).await?;
    let token = stage.token("bob")?;
    let device = json!({ "id": device, "platform": "test", "name": device });
    let login = json!({ "type": "login", "auth": { "token": token }, "device": device, "threads": true });
    let hello = ask(&mut session, 1, login).await?;
    ensure!(hello["type"] == "hello", "{hello}");
    Ok(session)
}

async fn bobs_devices(stage: &TestStage) -> Result<[Raw; 2]> {
    Ok([stage.logged_in("bob", "old", 1).await?, bob_with_threads(stage, "laptop").await?])
}

/// Carol answers her own message in their private chat. Returns the badge of bob's notification.
async fn next_badge(carol: &mut Raw, service: &HookReceiver) -> Result<Value> {
    let seq = acked(carol, with_text(json!({ "type": "send", "to": { "user": "bob" }, "thread": 1 }))).await?;
    let mut badge = None;
    until("he is notified of the answer", async || {
        for call in service.calls() {
            let body = call.body()?;
            let content = &body["data"]["content"];
            if content["from"] == "carol" && content["seq"] == seq {
                badge = Some(content["badge"].clone());
            }
        }
        Ok(badge.is_some())
    })
    .await?;
    badge.context("a notification")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_numbers_of_unread_messages_follow_one_rule() -> Result<()> {
    let seed: u64 = std::env::var("CAMPANILE_SEED").map_or(Ok(1), |seed| seed.parse())?;
    let service = HookReceiver::plain(0).await?;
    let stage = TestStage::configured(1, 2, &service.settings()).await?;
    let url = format!("http://127.0.0.1:{}/backend", service.port);
    let secret = format!("whsec_{}", STANDARD.encode([7; 32]));
    stage.cluster.admin(1)?.set_push(&app(), &PushCredentials::Backend { url, secret }).await?;
    tests::cli::done(&["push", "texts", "--config", &stage.config_file(1), "main", "on"]).await?;
    let mut watch = bob_with_threads(&stage, "watch").await?;
    let push = json!({ "type": "set_push", "push": { "carrier": "backend", "token": "bob" } });
    ensure!(ask(&mut watch, 2, push).await?["type"] == "done");
    drop(watch);

    let mut alice = stage.logged_in("alice", "laptop", 1).await?;
    let mut carol = stage.logged_in("carol", "laptop", 1).await?;
    let group = Uuid::now_v7();
    let create = json!({ "type": "create_group", "group": group, "name": "Team", "members": ["bob", "carol"] });
    acked(&mut alice, create).await?;
    acked(&mut carol, with_text(json!({ "type": "send", "to": { "user": "bob" } }))).await?;
    let chats = ["p:alice:bob".to_owned(), format!("g:{group}")].map(|id| ModelChat { id, ..ModelChat::default() });
    let mut model = UnreadModel { random: seed, chats, alice, devices: bobs_devices(&stage).await? };
    let plain = ModelMessage { thread: None, is_own: false, names_him: false, names_all: false, is_gone: false };
    model.send(0, plain, false).await?;
    until("all three are listed", async || {
        let list = ask(&mut model.devices[0], 2, json!({ "type": "conversations" })).await?;
        Ok(list["items"][2].is_object())
    })
    .await?;

    for step in 1..=sized(120, 1_200) {
        let place = || format!("step {step} with CAMPANILE_SEED={seed}");
        Box::pin(model.step(step.is_multiple_of(50))).await.with_context(place)?;
        Box::pin(model.compare()).await.with_context(place)?;
        if step.is_multiple_of(10) {
            // A user who is connected would first get time to read.
            drop(model.devices);
            let badge = next_badge(&mut carol, &service).await.with_context(place)?;
            let expected = 1 + model.chats.iter().filter(|chat| chat.has_unread()).count();
            ensure!(badge == expected, "{}: {badge} {:?}", place(), model.chats);
            model.devices = bobs_devices(&stage).await?;
        }
    }
    Ok(())
}
