//! The frames of calls on real nodes: who rings, who gets the seat and its signals, and who may call at all.

use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use chat::call::{CallPhase, Seat};
use chat::containment::Contained;
use chat::filter::FilterAction;
use chat::ids::{ConversationId, KeyId, NodeId, ShardId};
use chat::limits;
use chat::wire::SignalBody;
use node_control::containments::NewContainment;
use node_control::filters::FilterConfig;
use serde_json::{Value, json};
use tests::outside::HookReceiver;
use tests::raw::Raw;
use tests::search::search_all;
use tests::{DEADLINE, TestStage, app, secret, until, user};
use tokio::time::timeout;
use uuid::Uuid;

const SHARDS: u16 = 2;
const CHAT: &str = "p:alice:bob";
const OWN_ADDRESS: &str = "candidate:1 1 udp 2122260223 203.0.113.7 50000 typ host";

/// A connection with the frames that no step has looked at yet. All tabs of a user share a device.
struct CallTab {
    raw: Raw,
    inbox: Vec<Value>,
    seat: Uuid,
}

impl CallTab {
    async fn open(stage: &TestStage, name: &str, node: NodeId) -> Result<Self> {
        let mut raw = Raw::connect(&stage.cluster.client_url(node)?, stage.cluster.ca_pem()).await?;
        let hello = raw.login(&stage.token(name)?, "browser").await?;
        ensure!(hello["calls"] == json!({"groups": false}), "{hello}");
        let mut tab = Self { raw, inbox: Vec::new(), seat: Uuid::now_v7() };
        tab.gets("resumed", json!({"type": "resume", "have": []})).await?;
        Ok(tab)
    }

    async fn take(&mut self, is_wanted: impl Fn(&Value) -> bool) -> Result<Value> {
        loop {
            if let Some(index) = self.inbox.iter().position(&is_wanted) {
                return Ok(self.inbox.remove(index));
            }
            self.inbox.push(timeout(DEADLINE, self.raw.frame()).await.context("a frame is missing")??);
        }
    }

    async fn ask(&mut self, mut request: Value) -> Result<Value> {
        request["id"] = 2.into();
        self.raw.text(request.to_string()).await?;
        self.take(|frame| frame["re"] == 2).await
    }

    /// `expected` is the type of the answer, or the name of an error.
    async fn gets(&mut self, expected: &str, request: Value) -> Result<Value> {
        let answer = self.ask(request.clone()).await?;
        ensure!(answer["type"] == expected || answer["name"] == expected, "{request} got {answer}, not {expected}");
        Ok(answer)
    }

    /// Calls bob with a new seat.
    async fn starts(&mut self) -> Result<u64> {
        self.seat = Uuid::now_v7();
        self.gets("ack", start("bob", self.seat)).await?["seq"].as_u64().context("a seq")
    }

    /// Waits for the event that brings the call at `seq` into this state.
    async fn sees(&mut self, seq: u64, state: &str) -> Result<Value> {
        let field = if state == "ringing" { "seq" } else { "target" };
        Ok(self.take(|frame| frame[field] == seq && frame["call"]["state"] == state).await?["call"].take())
    }

    async fn next_signal(&mut self) -> Result<Value> {
        self.take(|frame| frame["type"] == "call_signal" || frame["type"] == "signal").await
    }
}

fn start(callee: &str, seat: Uuid) -> Value {
    json!({"type": "start_call", "user": callee, "client_msg_id": seat, "video": true})
}

fn about(kind: &str, seq: u64) -> Value {
    json!({"type": kind, "conversation": CHAT, "seq": seq})
}

fn seated(kind: &str, seq: u64, seat: Uuid) -> Value {
    json!({"type": kind, "conversation": CHAT, "seq": seq, "seat": seat})
}

/// It is larger than an ordinary signal may be.
fn offer(seq: u64, seat: Uuid) -> Value {
    let mut signal = seated("call_signal", seq, seat);
    signal["body"] = json!({"sdp": "a=rtcp-mux\r\n".repeat(800), "candidate": OWN_ADDRESS});
    signal
}

fn conversation() -> ConversationId {
    ConversationId::private(user("alice"), user("bob"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_tab_gets_a_strangers_call_and_keeps_it_when_the_leader_dies() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let file = dir.path().join("relay-secret");
    secret(&file, "9f86d081884c7d659a2feaa0c55ad015")?;
    let settings = format!("\n[calls]\nrelays = ['turn:127.0.0.1']\nrelay_secret_file = '{}'\n", file.display());
    let mut stage = TestStage::configured(3, SHARDS, &settings).await?;
    let shard = ShardId::of_conversation(&app(), &conversation(), SHARDS);
    let shards = stage.cluster.admin(1)?.status().await?.cluster.shards;
    let leader = shards.iter().find(|seen| seen.shard == shard).and_then(|seen| seen.leader).context("a leader")?;
    let second = leader % 3 + 1;
    let third = second % 3 + 1;
    let mut alice = CallTab::open(&stage, "alice", second).await?;
    let mut tabs = [CallTab::open(&stage, "bob", leader).await?, CallTab::open(&stage, "bob", third).await?];

    let seq = ring_and_answer_twice(&mut alice, &mut tabs).await?;
    signals_reach_one_seat(&mut alice, &mut tabs, seq).await?;
    let mut carol = CallTab::open(&stage, "carol", third).await?;
    let answer = seated("answer_call", seq, carol.seat);
    for request in [answer, offer(seq, tabs[0].seat), about("call_servers", seq), about("end_call", seq)] {
        carol.gets("not_a_member", request).await?;
    }

    // The seat moves to a new connection.
    let (bob, _events) = stage.connect("bob", &[third]).await?;
    let mut signals = bob.call_signals();
    let seat = Seat(tabs[0].seat);
    stage.cluster.kill(leader)?;
    bob.renew_call(conversation(), seq, seat).await?;
    let open = bob.calls().await?;
    ensure!(open.iter().map(|event| event.content.call().map(|call| call.state)).eq([Some(CallPhase::Active)]));
    alice.gets("done", offer(seq, alice.seat)).await?;
    ensure!(timeout(DEADLINE, signals.next()).await?.is_some_and(|signal| signal.seat == seat));
    bob.call_signal(conversation(), seq, seat, SignalBody::Text("back".into())).await?;
    ensure!(alice.next_signal().await?["body"] == "back");

    bob.end_call(conversation(), seq, false).await?;
    history_has_the_calls(&mut alice, seq).await?;
    stage.cluster.start(leader)?;
    stage.cluster.wait_ready(leader, DEADLINE).await?;
    stage.equal_digests().await
}

/// Puts the tab that gets the call first.
async fn ring_and_answer_twice(alice: &mut CallTab, [one, other]: &mut [CallTab; 2]) -> Result<u64> {
    let seq = alice.starts().await?;
    for tab in [&mut *alice, &mut *one, &mut *other] {
        ensure!(tab.sees(seq, "ringing").await?["relay_only"] == true);
        ensure!(tab.ask(json!({"type": "calls"})).await?["calls"][0]["seq"] == seq);
    }
    one.gets("call_in_progress", start("alice", Uuid::now_v7())).await?;
    alice.gets("call_taken", offer(seq, alice.seat)).await?;
    let relay = one.gets("call_servers", about("call_servers", seq)).await?;
    let now_ms = u64::try_from(SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis())?;
    ensure!(relay["servers"][0]["credential"].is_string() && relay["until_ms"].as_u64() > Some(now_ms), "{relay}");

    let answers = tokio::try_join!(
        one.ask(seated("answer_call", seq, one.seat)),
        other.ask(seated("answer_call", seq, other.seat))
    )?;
    let (mut won, mut lost) = answers;
    if lost["type"] == "ack" {
        std::mem::swap(&mut won, &mut lost);
        std::mem::swap(one, other);
    }
    ensure!(won["type"] == "ack" && lost["name"] == "call_taken", "{won} {lost}");
    other.gets("call_taken", about("decline_call", seq)).await?;
    let seat = json!(one.seat);
    for tab in [alice, one, other] {
        ensure!(tab.sees(seq, "active").await?["seat"] == seat);
    }
    Ok(seq)
}

async fn signals_reach_one_seat(alice: &mut CallTab, [winner, loser]: &mut [CallTab; 2], seq: u64) -> Result<()> {
    loser.gets("call_taken", offer(seq, loser.seat)).await?;
    alice.gets("call_taken", offer(seq, winner.seat)).await?;
    let sent = offer(seq, alice.seat);
    alice.gets("done", sent.clone()).await?;
    // An ordinary signal takes the same way, so it shows that nothing came before it.
    alice.gets("done", json!({"type": "signal", "to": {"user": "bob"}, "body": "last"})).await?;
    ensure!(winner.next_signal().await?["body"] == json!({"sdp": sent["body"]["sdp"], "candidate": ""}));
    for tab in [alice, winner, loser] {
        ensure!(tab.next_signal().await?["body"] == "last");
    }
    Ok(())
}

async fn history_has_the_calls(alice: &mut CallTab, seq: u64) -> Result<()> {
    let ended = alice.sees(seq, "ended").await?;
    ensure!(ended["reason"] == "completed" && ended["duration_ms"].is_u64(), "{ended}");
    let missed = alice.starts().await?;
    alice.gets("ack", about("end_call", missed)).await?;
    let events = alice.ask(json!({"type": "history", "conversation": CHAT})).await?["events"].take();
    ensure!(events[0]["call"] == ended && events[1]["call"]["state"] == "active", "{events}");
    ensure!(events[3]["body"] == json!({"kind": "text", "text": "Missed video call"}), "{events}");
    let recent = alice.ask(json!({"type": "recent_conversations"})).await?;
    ensure!(recent["items"][0]["last_message"]["call"]["reason"] == "cancelled", "{recent}");
    ensure!(alice.ask(json!({"type": "calls"})).await?["calls"] == json!([]));
    alice.gets("call_ended", about("call_servers", seq)).await?;
    alice.gets("call_ended", offer(missed, alice.seat)).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_rules_for_messages_decide_who_may_call() -> Result<()> {
    let backend = HookReceiver::plain(0).await?;
    let settings = format!("{}\n[calls]\nrelay_only = 'never'\n", backend.settings());
    let stage = TestStage::configured(1, SHARDS, &settings).await?;
    let mut alice = CallTab::open(&stage, "alice", 1).await?;
    let mut bob = CallTab::open(&stage, "bob", 1).await?;
    alice.gets("invalid_field", start("alice", alice.seat)).await?;
    alice.gets("user_not_found", start("nobody", alice.seat)).await?;
    bob.gets("done", json!({"type": "set_settings", "settings": {"strangers": "may_ask"}})).await?;
    alice.gets("not_accepted", start("bob", alice.seat)).await?;
    become_contacts(&mut alice, &mut bob).await?;

    // A block ends the call, and prevents the next one.
    let seq = alice.starts().await?;
    bob.gets("ack", json!({"type": "block", "user": "alice"})).await?;
    ensure!(alice.sees(seq, "ended").await?["reason"] == "declined");
    alice.gets("not_accepted", start("bob", Uuid::now_v7())).await?;
    bob.gets("ack", json!({"type": "unblock", "user": "alice"})).await?;

    // The app's backend may refuse a call. Its text is nobody's, so it is neither filtered nor searched.
    let admin = stage.cluster.admin(1)?;
    let words = FilterConfig::Words { words: vec!["call".to_owned()], action: FilterAction::Refuse };
    admin.set_filter(&app(), &KeyId::new("words")?, &words).await?;
    let url = format!("http://127.0.0.1:{}/check", backend.port);
    let hook = FilterConfig::Hook { url, timeout_ms: 3_000, action: FilterAction::Refuse };
    admin.set_filter(&app(), &KeyId::new("hook")?, &hook).await?;
    backend.answer_with(|_| ("200 OK", r#"{"action": "hold"}"#))?;
    alice.gets("message_refused", start("bob", Uuid::now_v7())).await?;
    ensure!(backend.calls().first().context("a check")?.body()?["data"]["is_call"] == true);
    backend.answer_with(|_| ("200 OK", r#"{"action": "change", "body": {"kind": "text", "text": "no"}}"#))?;
    let seq = alice.starts().await?;
    bob.sees(seq, "ringing").await?;
    let found = search_all(json!({"type": "search", "text": "video"}), async |page| bob.ask(page).await).await?;
    ensure!(found["hits"] == json!([]), "{found}");

    // New calls have a limit, but repetitions have none.
    until("alice has called too often", async || {
        let answer = alice.ask(start("nobody", Uuid::now_v7())).await?;
        Ok(answer["name"] == "rate_limited" && answer["retry_after_ms"].is_u64())
    })
    .await?;
    for _ in 0..limits::CALL_STARTS_PER_MINUTE {
        ensure!(alice.gets("ack", start("bob", alice.seat)).await?["seq"] == seq);
    }

    // Users who may only read can still hang up.
    let what = Contained::AppReadOnly { app: app() };
    admin.call(&NewContainment { what, for_ms: 3_600_000, reason: "a test".to_owned() }).await?;
    until("no user writes", async || Ok(bob.ask(offer(seq, bob.seat)).await?["name"] == "app_read_only")).await?;
    bob.gets("app_read_only", start("alice", bob.seat)).await?;
    bob.gets("app_read_only", seated("answer_call", seq, bob.seat)).await?;
    bob.gets("ack", about("decline_call", seq)).await.map(drop)
}

async fn become_contacts(alice: &mut CallTab, bob: &mut CallTab) -> Result<()> {
    alice.gets("ack", json!({"type": "ask_contact", "user": "bob", "text": "It is me"})).await?;
    bob.gets("ack", json!({"type": "answer_contact", "user": "alice", "accept": true})).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_relay_only_contacts_call_each_other() -> Result<()> {
    let stage = TestStage::start(1, SHARDS).await?;
    let mut alice = CallTab::open(&stage, "alice", 1).await?;
    let mut bob = CallTab::open(&stage, "bob", 1).await?;
    alice.gets("relay_required", start("bob", alice.seat)).await?;
    become_contacts(&mut alice, &mut bob).await?;
    let seq = alice.starts().await?;
    ensure!(bob.sees(seq, "ringing").await?["relay_only"] == false);
    ensure!(bob.ask(about("call_servers", seq)).await?["servers"] == json!([]));
    bob.gets("ack", seated("answer_call", seq, bob.seat)).await?;
    alice.gets("done", offer(seq, alice.seat)).await?;
    ensure!(bob.next_signal().await?["body"]["candidate"] == OWN_ADDRESS);

    bob.gets("ack", json!({"type": "remove_contact", "user": "alice"})).await?;
    alice.gets("relay_required", start("bob", Uuid::now_v7())).await?;
    ensure!(alice.gets("ack", start("bob", alice.seat)).await?["duplicate"] == true);
    Ok(())
}
