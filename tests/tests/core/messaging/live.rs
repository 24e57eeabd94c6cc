//! A sale in a live room, on four nodes of which one lacks the room's shard.

use anyhow::{Context, Result, bail, ensure};
use chat::app::AppChange;
use chat::ids::{GroupId, NodeId, ShardId};
use chat::limits;
use chat::wire::Credentials;
use node_auth::signer::TokenSigner;
use node_control::push::PushTexts;
use node_control::push_credentials::PushCredentials;
use serde_json::{Value, json};
use tests::http::HttpBackend;
use tests::outside::{HookReceiver, only};
use tests::raw::Raw;
use tests::{DEADLINE, TestStage, app, until};
use tokio::time::timeout;
use uuid::Uuid;

const ROOM: Uuid = Uuid::from_u128(74);

/// A connection, and the room as its frames have shown it.
struct RoomScreen {
    raw: Raw,
    events: Vec<Value>,
    /// The last frame of each type.
    last: Value,
}

impl RoomScreen {
    async fn open(stage: &TestStage, token: &str, node: NodeId) -> Result<Self> {
        Ok(Self { raw: stage.let_in(token, "browser", node).await?, events: Vec::new(), last: json!({}) })
    }

    async fn user(stage: &TestStage, name: &str, node: NodeId) -> Result<Self> {
        Self::open(stage, &stage.token(name)?, node).await
    }

    async fn guest(stage: &TestStage, node: NodeId) -> Result<Self> {
        let signer = TokenSigner::new(app(), stage.cluster.app_key_pem())?;
        let Credentials::Token(token) = signer.guest_credentials(&[GroupId(ROOM)])? else { bail!("no token") };
        let mut guest = Self::open(stage, &token, node).await?;
        guest.watch().await?;
        Ok(guest)
    }

    async fn watch(&mut self) -> Result<()> {
        self.gets("watching", about("watch_room")).await?;
        ensure!(self.next().await?["reset"] == true && self.next().await?["type"] == "live_counts");
        Ok(())
    }

    async fn next(&mut self) -> Result<Value> {
        let frame = timeout(DEADLINE, self.raw.frame()).await??;
        ensure!(frame["type"] != "event", "viewers follow nothing: {frame}");
        if frame["reset"] == true {
            self.events.clear();
        }
        self.events.extend(frame["events"].as_array().into_iter().flatten().cloned());
        ensure!(self.events.is_sorted_by(|one, next| one["seq"].as_u64() < next["seq"].as_u64()), "{frame}");
        self.last[frame["type"].as_str().context("a type")?] = frame.clone();
        Ok(frame)
    }

    async fn wait(&mut self, what: &str, is_shown: impl Fn(&Self) -> bool) -> Result<()> {
        while !is_shown(self) {
            self.next().await.with_context(|| format!("{what}: {}", self.last))?;
        }
        Ok(())
    }

    async fn sees(&mut self, text: &str) -> Result<()> {
        self.wait(text, |screen| screen.texts().contains(&text)).await
    }

    async fn counts(&mut self, viewers: u64, likes: u64) -> Result<()> {
        let expected = json!({"type": "live_counts", "group": ROOM, "viewers": viewers, "likes": likes});
        self.wait("the counts", |screen| screen.last["live_counts"] == expected).await
    }

    fn texts(&self) -> Vec<&str> {
        self.events.iter().filter_map(|event| event["body"]["text"].as_str()).collect()
    }

    /// Sends all requests before it reads an answer.
    async fn ask_all(&mut self, requests: &[Value]) -> Result<Vec<Value>> {
        for (index, request) in requests.iter().enumerate() {
            self.raw.text(with(request.clone(), "id", json!(index + 2)).to_string()).await?;
        }
        let mut answers = Vec::new();
        while answers.len() < requests.len() {
            answers.extend(Some(self.next().await?).filter(|frame| frame["re"].is_u64()));
        }
        answers.sort_by_key(|answer| answer["re"].as_u64());
        Ok(answers)
    }

    /// `expected` is the type of the answer, or the name of an error.
    async fn gets(&mut self, expected: &str, request: Value) -> Result<Value> {
        let answer = self.ask_all(std::slice::from_ref(&request)).await?.remove(0);
        ensure!(answer["type"] == expected || answer["name"] == expected, "{request} got {answer}, not {expected}");
        Ok(answer)
    }
}

fn with(mut request: Value, field: &str, value: Value) -> Value {
    request[field] = value;
    request
}

fn about(kind: &str) -> Value {
    json!({"type": kind, "group": ROOM})
}

fn say(text: &str) -> Value {
    json!({"type": "send", "to": {"group": ROOM}, "client_msg_id": Uuid::now_v7(), "body": {"kind": "text", "text": text}})
}

fn change(kind: &str, ack: &Value) -> Value {
    json!({"type": kind, "conversation": format!("g:{ROOM}"), "seq": ack["seq"]})
}

fn edit(ack: &Value, text: &str) -> Value {
    let edit = with(change("edit", ack), "client_msg_id", json!(Uuid::now_v7()));
    with(edit, "body", json!({"kind": "text", "text": text}))
}

/// The leader of the only data shard, a follower, and the node without a copy.
async fn roles(stage: &TestStage) -> Result<[NodeId; 3]> {
    let mut roles = [0; 3];
    until("the shard has its three copies and its leader", async || {
        roles = [0; 3];
        for node in stage.cluster.nodes() {
            let shards = stage.cluster.admin(node)?.status().await?.cluster.shards;
            match shards.iter().find(|shard| shard.shard == ShardId(1) && shard.held) {
                Some(shard) if shard.leader == Some(node) && shard.preferred == Some(node) => roles[0] = node,
                Some(_) => roles[1] = node,
                None => roles[2] = node,
            }
        }
        Ok(!roles.contains(&0))
    })
    .await?;
    Ok(roles)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn viewers_on_every_node_see_the_same_sale_and_nothing_that_was_removed() -> Result<()> {
    let mut stage = TestStage::configured(4, 1, "\n[notify]\nprivate = [\"127.0.0.0/8\"]\n").await?;
    let [leader, follower, outside] = roles(&stage).await?;
    let pushes = offline_member(&stage).await?;
    let mut sue = RoomScreen::user(&stage, "sue", follower).await?;
    sue.gets("ack", with(about("create_group"), "name", json!("Sale"))).await?;
    let early = sue.gets("ack", say("before the sale")).await?;
    sue.gets("not_live", about("watch_room")).await?;
    sue.gets("ack", about("set_live")).await?;
    sue.gets("ack", with(about("invite"), "users", json!(["mia"]))).await?;

    let mut guest = RoomScreen::guest(&stage, outside).await?;
    sue.gets("ack", edit(&early, "still before the sale")).await?;
    sue.gets("ack", with(say("between us"), "only_to", json!(["mia"]))).await?;
    sue.gets("ack", with(say("welcome"), "forwarded", json!({"from": "mia", "conversation": "p:mia:sue"}))).await?;
    guest.sees("welcome").await?;
    ensure!(guest.events.iter().all(|event| event["forwarded"].is_null()), "{:?}", guest.events);
    ensure!(guest.texts() == ["welcome"], "{:?}", guest.events);
    moderation(&stage, &mut sue, &mut guest, outside).await?;
    erasure(&stage, &mut guest).await?;
    the_rate_holds(&stage, &mut sue, &mut guest, outside).await?;
    sue.gets("ack", with(say("in private"), "to", json!({"user": "mia"}))).await?;
    until("mia is notified", async || Ok(!pushes.calls().is_empty())).await?;
    let push = only(&pushes.calls())?.body()?;
    ensure!(push["data"]["content"]["conversation"] == "p:mia:sue", "the room notifies no member: {push}");

    // The likes of a node outlast it, and its viewers do not.
    let mut fan = RoomScreen::guest(&stage, leader).await?;
    fan.gets("done", with(about("like_room"), "count", json!(5))).await?;
    guest.gets("done", about("like_room")).await?;
    guest.counts(2, 6).await?;
    stage.cluster.kill(leader)?;
    guest.counts(1, 6).await?;
    sue.gets("ack", say("we go on")).await?;
    guest.sees("we go on").await?;
    stage.cluster.start(leader)?;
    stage.cluster.wait_ready(leader, DEADLINE).await?;
    let mut fan = RoomScreen::guest(&stage, leader).await?;
    ensure!(fan.texts().len() == limits::LIVE_RECENT && guest.texts().ends_with(&fan.texts()), "{:?}", fan.texts());
    fan.counts(2, 6).await?;
    fan.gets("done", about("unwatch_room")).await?;
    fan.gets("not_live", about("like_room")).await?;
    guest.counts(1, 6).await?;

    let answers = sue.ask_all(&[say("goodbye"), about("end_live"), say("after the sale")]).await?;
    ensure!(answers.iter().all(|answer| answer["type"] == "ack"), "{answers:?}");
    guest.wait("the end", |screen| screen.last["unwatched"]["reason"] == "ended").await?;
    guest.gets("not_live", about("watch_room")).await?;
    ensure!(guest.texts().last() == Some(&"goodbye"), "{:?}", guest.texts());
    the_last_member_leaves(&mut sue).await
}

async fn the_last_member_leaves(sue: &mut RoomScreen) -> Result<()> {
    let other = |kind: &str| json!({"type": kind, "group": Uuid::from_u128(75)});
    sue.gets("ack", with(other("create_group"), "name", json!("Rehearsal"))).await?;
    sue.gets("ack", other("set_live")).await?;
    sue.gets("watching", other("watch_room")).await?;
    sue.gets("ack", other("leave")).await?;
    sue.wait("the end", |screen| screen.last["unwatched"]["reason"] == "ended").await
}

async fn offline_member(stage: &TestStage) -> Result<HookReceiver> {
    let pushes = HookReceiver::plain(0).await?;
    let url = format!("http://127.0.0.1:{}/", pushes.port);
    let carrier = PushCredentials::Backend { url, secret: format!("whsec_{}", "A".repeat(32)) };
    stage.cluster.admin(1)?.set_push(&app(), &carrier).await?;
    stage.cluster.admin(1)?.set_push_texts(&app(), &PushTexts { on: true }).await?;
    let push = json!({"type": "set_push", "push": {"carrier": "backend", "token": "phone"}});
    RoomScreen::user(stage, "mia", 1).await?.gets("done", push).await?;
    Ok(pushes)
}

async fn moderation(stage: &TestStage, sue: &mut RoomScreen, guest: &mut RoomScreen, node: NodeId) -> Result<()> {
    let mut bob = RoomScreen::user(stage, "bob", node).await?;
    bob.gets("resumed", json!({"type": "resume"})).await?;
    bob.gets("done", json!({"type": "set_profile", "profile": {"name": "Bob B."}})).await?;
    bob.watch().await?;
    bob.gets("not_a_member", json!({"type": "signal", "to": {"group": ROOM}, "body": "psst"})).await?;
    let question = bob.gets("ack", say("in rde?")).await?;
    bob.gets("ack", edit(&question, "in red?")).await?;
    let insult = bob.gets("ack", say("an insult")).await?;
    guest.sees("an insult").await?;
    ensure!(guest.last["live"]["names"] == json!({"bob": "Bob B."}), "{}", guest.last);
    let report = with(change("report", &insult), "text", json!("rude"));
    RoomScreen::user(stage, "carol", node).await?.gets("ack", report).await?;

    sue.gets("ack", change("recall", &insult)).await?;
    let newcomer = RoomScreen::guest(stage, node).await?;
    ensure!(newcomer.texts() == ["welcome", "in red?"], "{:?}", newcomer.events);
    guest.wait("the recall", |screen| screen.events.iter().any(|event| event["target"] == insult["seq"])).await?;
    sue.gets("ack", with(about("ban"), "user", json!("bob"))).await?;
    bob.wait("the ban", |screen| screen.last["unwatched"]["reason"] == "banned").await?;
    bob.gets("banned", about("watch_room")).await?;
    bob.gets("banned", say("again")).await.map(drop)
}

async fn erasure(stage: &TestStage, guest: &mut RoomScreen) -> Result<()> {
    stage.cluster.admin(1)?.set_app(&app(), vec![AppChange::CoolingOffMs(0)]).await?;
    let mut wren = RoomScreen::user(stage, "wren", 1).await?;
    wren.gets("ack", say("I am wren")).await?;
    guest.sees("I am wren").await?;
    let auth = json!({"token": stage.token("wren")?});
    let request = json!({"id": 2, "type": "ask_right", "request": Uuid::now_v7(), "right": "deletion", "auth": auth});
    wren.raw.text(request.to_string()).await?;
    guest.wait("the erasure", |screen| screen.last["live"]["reset"] == true).await?;
    ensure!(guest.texts() == ["welcome", "in red?"], "{:?}", guest.events);
    Ok(())
}

async fn the_rate_holds(stage: &TestStage, sue: &mut RoomScreen, guest: &mut RoomScreen, node: NodeId) -> Result<()> {
    let burst = |text: &str| (0..limits::LIVE_RECENT).map(|n| say(&format!("{text} {n}"))).collect::<Vec<_>>();
    let backend = HttpBackend::of(stage, node).await?;
    backend.done("PUT", &format!("/v1/groups/{ROOM}/live"), Some(json!({"rate": 1}))).await?;
    let mut dave = RoomScreen::user(stage, "dave", node).await?;
    let bids = burst("bid");
    let answers = dave.ask_all(&bids).await?;
    let is_refused = |answer: &Value| answer["name"] == "rate_limited" && answer["retry_after_ms"].is_u64();
    ensure!(answers[0]["type"] == "ack" && answers.iter().any(is_refused), "{answers:?}");
    ensure!(dave.gets("ack", bids[0].clone()).await?["seq"] == answers[0]["seq"], "a repetition passes");
    ensure!(sue.ask_all(&burst("offer")).await?.iter().all(|answer| answer["type"] == "ack"), "the owner passes");
    guest.sees("offer 49").await?;
    let stored = answers.iter().filter(|answer| answer["type"] == "ack").map(|ack| &ack["seq"]);
    ensure!(guest.events.iter().filter(|event| event["from"] == "dave").map(|event| &event["seq"]).eq(stored));
    Ok(())
}
