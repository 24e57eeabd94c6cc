//! A connection is cut at every step of the protocol, after each frame and inside of it, in both directions. The client goes to
//! another node, resumes, and repeats what had no answer with the same ids: whatever the place of the cut, every event is held once
//! and in order, and what was said was said once.

mod person;
mod talk;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use futures_util::{StreamExt, TryStreamExt, stream};
use node_control::init::InitOptions;
use node_control::local::LocalCluster;
use serde_json::{Value, json};
use tests::cutting::{Direction, FrameCut, FramePart, Proxy};
use tests::{TestStage, sample, until};

use person::{Ask, Person, Turn};
use talk::{Line, Names, Part};

/// Plays at the same time.
const AT_ONCE: usize = 16;
/// Of a client that was cut.
const CONNECTIONS: u32 = 10;
/// How much longer a play may go on until its cut: what a node says unasked varies by some frames.
const FRAMES_MORE: u32 = 40;
/// A usual run cuts at one of so many places. Their kinds repeat after nine, so each kind is among them.
const PLACES_STEP: usize = 7;
/// What is said while a client is away.
const MEANWHILE: &str = "meanwhile";

const WAYS: [Direction; 2] = [Direction::ToNode, Direction::ToClient];

/// One play of a part of the conversation.
struct Play<'p> {
    part: &'p Part,
    urls: Vec<String>,
    names: Names,
    /// Alice's first node.
    node: usize,
    alice: Person,
    bob: Person,
    proxy: Proxy,
    is_to_be_cut: bool,
    absences: u32,
    /// Frames in each direction before the first step that no earlier part has.
    before: [usize; 2],
    /// Requests, and so many answers, after the last step.
    after: usize,
}

impl<'p> Play<'p> {
    async fn begin(
        stage: &TestStage,
        number: u32,
        part: &'p Part,
        cut: Option<FrameCut>,
        packed: bool,
    ) -> Result<Self> {
        let urls = stage.cluster.client_urls();
        let names = Names::new(number, part);
        let person = |who: &str| Ok::<_, anyhow::Error>(Person::new(stage.token(&names.user(who))?, who, packed));
        let node = number as usize % urls.len();
        let listen: SocketAddr = stage.cluster.config(node as u64 + 1)?.client.listen;
        let alice = person("alice")?;
        let mut bob = person("bob")?;
        let mut carol = person("carol")?;
        let proxy = Proxy::start(listen, cut).await?;
        // They have accounts before they are named.
        for other in part.names("carol").then_some(&mut carol).into_iter().chain([&mut bob]) {
            ensure!(matches!(other.connect(&urls[(node + 2) % urls.len()]).await?, Turn::Done), "this is not cut");
        }
        let is_to_be_cut = cut.is_some();
        Ok(Self { part, urls, names, node, alice, bob, proxy, is_to_be_cut, absences: 0, before: [0; 2], after: 0 })
    }

    fn person(&mut self, who: &str) -> &mut Person {
        if who == "alice" { &mut self.alice } else { &mut self.bob }
    }

    async fn exchange(&mut self, who: &str, asks: Vec<Ask>) -> Result<()> {
        self.person(who).say(asks).await?;
        while let Turn::Lost = self.person(who).settled().await? {
            ensure!(who == "alice", "{who} is not cut");
            self.come_back().await?;
        }
        Ok(())
    }

    /// Alice connects, to another node than before; while she is away more is said.
    async fn come_back(&mut self) -> Result<()> {
        loop {
            self.absences += 1;
            ensure!(self.absences < CONNECTIONS, "she does not get back");
            self.more_is_said().await?;
            let url = self.urls[(self.node + self.absences as usize) % self.urls.len()].clone();
            if let Turn::Done = self.alice.connect(&url).await? {
                return Ok(());
            }
        }
    }

    async fn more_is_said(&mut self) -> Result<()> {
        let groups = self.part.groups().map(|name| json!({"group": self.names.group(name)}));
        let to = groups.chain(self.part.has_private().then(|| json!({"user": self.names.user("alice")})));
        // Of those that are not there (yet) it is refused.
        let any = ["*".to_owned()];
        let ask = |(place, to): (u16, Value)| {
            let id = self.names.id(50 + 4 * self.absences as u16 + place);
            let body = json!({"kind": "text", "text": MEANWHILE});
            Ask::new(MEANWHILE, json!({"type": "send", "to": to, "client_msg_id": id, "body": body}), &any)
        };
        let asks = (0..).zip(to).map(ask).collect();
        self.bob.say(asks).await?;
        ensure!(matches!(self.bob.settled().await?, Turn::Done), "bob is not cut");
        Ok(())
    }

    async fn step(&mut self, step: &[Line]) -> Result<()> {
        let who = step[0].who.clone();
        let asks = step.iter().map(|line| Ok(Ask::new(&line.label, self.names.request(line)?, &line.done)));
        self.exchange(&who, asks.collect::<Result<_>>()?).await?;
        for line in step {
            if let Some(seq) = self.person(&who).answer(&line.label)?["seq"].as_u64() {
                self.names.seqs.insert(line.label.clone(), seq);
            }
        }
        Ok(())
    }

    async fn ask(&mut self, who: &str, label: &str, request: Value) -> Result<Value> {
        self.exchange(who, vec![Ask::new(label, request, &[])]).await?;
        Ok(self.person(who).answer(label)?.clone())
    }

    /// The whole conversation as `who` reads it afterwards.
    async fn history(&mut self, who: &str, conversation: &str) -> Result<Vec<Value>> {
        let mut all = Vec::new();
        loop {
            let request = json!({"type": "history", "conversation": conversation, "after": all.len()});
            let page = self.ask(who, "history", request).await?;
            all.extend(page["events"].as_array().context("events")?.iter().cloned());
            if page["more"] != true {
                return Ok(all);
            }
        }
    }

    /// What is held is what there is, each event once and in its place; the messages among them, by their ids.
    async fn holds_all(&mut self, who: &str, conversation: &str) -> Result<Vec<Value>> {
        let mut all = Vec::new();
        until("everything has come", async || {
            // Where a connection is cut meanwhile there is more.
            all = self.history(who, conversation).await?;
            Ok(self.person(who).events(conversation).len() == all.len())
        })
        .await?;
        let held = self.person(who).events(conversation);
        let mut ids = BTreeSet::new();
        for (there, held) in all.iter().zip(held) {
            let same = |field: &str| there[field] == held[field];
            let hidden = there["event"] == "hidden" || held["event"] == "hidden";
            ensure!(same("seq") && (hidden || (same("event") && same("client_msg_id"))), "{there} is held as {held}");
            let message = there["event"] == "message";
            ensure!(!message || ids.insert(there["client_msg_id"].to_string()), "twice in {conversation}: {there}");
        }
        Ok(all)
    }

    /// Every message that was acknowledged is at the place that was told.
    fn told_right(&self, conversation: &str, all: &[Value]) -> Result<()> {
        for line in self.part.lines() {
            let request = self.names.request(line)?;
            let Some(seq) = self.names.seqs.get(&line.label).filter(|_| request["type"] == "send") else { continue };
            if let Some(event) = all.iter().find(|event| event["client_msg_id"] == request["client_msg_id"]) {
                ensure!(event["seq"] == *seq, "{} was told seq {seq}: {event} in {conversation}", line.label);
            }
        }
        Ok(())
    }

    /// What is the same in every play, wherever the cut: the conversations without what was said in absence, and what is set.
    async fn outcome(&mut self) -> Result<Vec<Value>> {
        let mut outcome = Vec::new();
        for (conversation, is_shared) in self.names.conversations(self.part) {
            let all = self.holds_all("alice", &conversation).await?;
            self.told_right(&conversation, &all)?;
            for event in all.iter().filter(|event| event["body"]["text"] != MEANWHILE) {
                outcome.push(self.names.alike(event)?);
            }
            if is_shared {
                self.holds_all("bob", &conversation).await?;
            }
        }
        let mut asks =
            vec![json!({"type": "get_privacy"}), json!({"type": "devices"}), json!({"type": "sync", "after": 0})];
        for group in self.part.groups().map(|name| self.names.group(name)) {
            asks.push(json!({"type": "group", "group": group}));
            asks.push(json!({"type": "members", "group": group}));
            asks.push(json!({"type": "pins", "conversation": format!("g:{group}")}));
        }
        for (number, request) in asks.into_iter().enumerate() {
            let mut answer = self.ask("alice", &format!("state {number}"), request).await?;
            if let Some(items) = answer["items"].as_array_mut() {
                items.sort_by_key(|item| item["item"].to_string());
            }
            outcome.push(self.names.alike(&answer)?);
        }
        Ok(outcome)
    }

    async fn whole(&mut self) -> Result<Vec<Value>> {
        let url = format!("ws://{}{}", self.proxy.address(), chat::wire::PATH);
        if let Turn::Lost = self.alice.connect(&url).await? {
            self.come_back().await?;
        }
        for (number, step) in self.part.steps.iter().enumerate() {
            if number == self.part.repeated {
                self.before = WAYS.map(|way| self.proxy.frames(way));
            }
            self.step(step).await.with_context(|| format!("{} {}", step[0].who, step[0].label))?;
        }
        let asked = self.alice.asked();
        let mut outcome = self.outcome().await?;
        if self.is_to_be_cut && !self.proxy.has_cut() {
            for _ in 0..FRAMES_MORE {
                self.ask("alice", "ping", json!({"type": "ping"})).await?;
            }
            outcome = self.outcome().await?;
        }
        // The last one is the goodbye.
        self.after = self.alice.asked().saturating_sub(asked) + 1;
        let left = self.alice.leave().await;
        self.proxy.ended().await?;
        ensure!(left || self.proxy.has_cut(), "this is not cut");
        Ok(outcome)
    }
}

/// A play without a cut: frames in each direction, and what it comes to.
struct Uncut {
    all: [usize; 2],
    before: [usize; 2],
    after: usize,
    outcome: Vec<Value>,
}

impl Uncut {
    async fn play(stage: &TestStage, part: &Part, number: u32, packed: bool) -> Result<Self> {
        let mut play = Play::begin(stage, number, part, None, packed).await?;
        let outcome = play.whole().await?;
        let all = WAYS.map(|way| play.proxy.frames(way));
        Ok(Self { all, before: play.before, after: play.after, outcome })
    }

    /// After every frame, and inside of every second one. How alice comes, reads what there is, and goes is the same in every part:
    /// there she is cut only if this `is_whole`.
    fn points(&self, is_whole: bool) -> Vec<FrameCut> {
        let mut points = Vec::new();
        for ((way, all), before) in WAYS.into_iter().zip(self.all).zip(self.before) {
            let (first, last) = if is_whole { (0, all) } else { (before, all - self.after) };
            for frames in first..=last {
                let inside = [FramePart::FirstByte, FramePart::Half, FramePart::AllButOneByte][frames % 3];
                points.push(FrameCut { way, frames, part: FramePart::Nothing });
                points.extend((frames < last && frames % 2 == 0).then_some(FrameCut { way, frames, part: inside }));
            }
        }
        points
    }
}

/// Whether the place of the cut was reached.
async fn cut_at(stage: &TestStage, part: &Part, number: u32, cut: FrameCut, expected: &[Value]) -> Result<bool> {
    let mut play = Play::begin(stage, number, part, Some(cut), number % 2 == 1).await?;
    let outcome = play.whole().await.with_context(|| format!("play {number}, cut at {cut:?}"))?;
    for (came, expected) in outcome.iter().zip(expected) {
        ensure!(came == expected, "cut at {cut:?}\n  without {expected}\n  with    {came}");
    }
    ensure!(outcome.len() == expected.len(), "cut at {cut:?}: {} of {}", outcome.len(), expected.len());
    Ok(play.proxy.has_cut())
}

#[tokio::test(flavor = "multi_thread")]
async fn wherever_a_connection_is_cut_nothing_is_missed_or_doubled() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let port = LocalCluster::free_port(3)?;
    let options = InitOptions { client_tls: false, ..InitOptions::local(dir.path().join("cluster"), 3, 4, port) };
    let stage = TestStage::of(LocalCluster::create(&options)?, dir).await?;
    let parts = talk::parts()?;
    let mut points = Vec::new();
    for (number, part) in (1..).step_by(2).zip(&parts) {
        let uncut = Uncut::play(&stage, part, number, false).await?;
        let packed = Uncut::play(&stage, part, number + 1, true).await?;
        ensure!(uncut.outcome == packed.outcome, "the same in MessagePack");
        let is_last = number as usize + 1 == 2 * parts.len();
        let cuts = uncut.points(is_last);
        let expected = Arc::new(uncut.outcome);
        points.extend(cuts.into_iter().map(|cut| (part, cut, expected.clone())));
    }
    let points: Vec<_> = sample(points, PLACES_STEP).collect();
    let first = 2 * parts.len() as u32 + 1;
    let plays =
        (first..).zip(&points).map(|(number, (part, cut, expected))| cut_at(&stage, part, number, *cut, expected));
    let reached: Vec<bool> = stream::iter(plays).buffered(AT_ONCE).try_collect().await?;
    let missed: Vec<_> =
        points.iter().zip(&reached).filter(|(_, reached)| !**reached).map(|((_, cut, _), _)| *cut).collect();
    println!(
        "{} places of a cut in {} parts, {} reached, 0 gaps, 0 duplicates",
        points.len(),
        parts.len(),
        points.len() - missed.len()
    );
    ensure!(missed.is_empty(), "not reached: {missed:?}");
    Ok(())
}
