//! A writer and a reader on each node, who know all addresses, and a ledger of their messages.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, ClientEvent, Events, Range};
use chat::ids::{GroupId, NodeId};
use chat::wire::{Body, EventContent, Target, WireEvent};
use tests::{TestStage, user};
use tokio::task::JoinSet;

use super::network::{Hosts, soon, within_patience};

/// Between the acknowledgement of a writer's message to a group and the next one.
const PAUSE: Duration = Duration::from_millis(400);

/// Its text is its position in the ledger.
#[derive(Debug)]
struct Message {
    /// Users are named after the node on which they begin.
    writer: NodeId,
    group: GroupId,
    begun: Instant,
    ack: Option<Arrival>,
    readers: BTreeMap<NodeId, Arrival>,
}

#[derive(Debug, Clone, Copy)]
struct Arrival {
    seq: u64,
    after: Duration,
}

#[derive(Default)]
struct Ledger {
    messages: Vec<Message>,
    faults: Vec<String>,
    has_ended: bool,
}

#[derive(Clone, Default)]
struct SharedLedger(Arc<Mutex<Ledger>>);

impl SharedLedger {
    fn lock(&self) -> MutexGuard<'_, Ledger> {
        self.0.lock().expect("no holder panics")
    }
}

pub(crate) struct Traffic {
    ledger: SharedLedger,
    nodes: Vec<NodeId>,
    groups: Vec<GroupId>,
    writers: JoinSet<()>,
    _readers: JoinSet<()>,
}

/// The longest times from the beginning of a send.
pub(crate) struct LongestWaits {
    pub(crate) for_ack: Duration,
    pub(crate) for_delivery: Duration,
}

/// Everything that was acknowledged: for each group, the texts by their numbers.
pub(crate) struct Acknowledged(Vec<(GroupId, BTreeMap<u64, String>)>);

fn text_of(event: &WireEvent) -> Option<&str> {
    match &event.content {
        EventContent::Message { body: Some(Body::Text { text }), .. } => Some(text),
        _ => None,
    }
}

async fn write(ledger: SharedLedger, client: Client, writer: NodeId, group: GroupId) {
    while !ledger.lock().has_ended {
        let begun = Instant::now();
        let number = {
            let messages = &mut ledger.lock().messages;
            messages.push(Message { writer, group, begun, ack: None, readers: BTreeMap::new() });
            messages.len() - 1
        };
        match client.send_text(Target::Group(group), number.to_string()).await {
            Ok(sent) => ledger.lock().messages[number].ack = Some(Arrival { seq: sent.seq, after: begun.elapsed() }),
            Err(error) => ledger.lock().faults.push(format!("writer {writer}, message {number}: {error}")),
        }
        tokio::time::sleep(PAUSE).await;
    }
}

async fn read(ledger: SharedLedger, (_client, mut events): (Client, Events), reader: NodeId) {
    while let Some(event) = events.next().await {
        let ledger = &mut *ledger.lock();
        match event {
            ClientEvent::Event(event) => {
                let Some(number) = text_of(&event).and_then(|text| text.parse::<usize>().ok()) else { continue };
                let message = &mut ledger.messages[number];
                if message.readers.insert(reader, Arrival { seq: event.seq, after: message.begun.elapsed() }).is_some()
                {
                    ledger.faults.push(format!("reader {reader} has message {number} twice"));
                }
            }
            ClientEvent::MustResync { .. } | ClientEvent::Closed { .. } => {
                ledger.faults.push(format!("reader {reader}: {event:?}"));
            }
            _ => {}
        }
    }
}

impl Traffic {
    /// Returns once messages flow. Each writer writes to every shard.
    pub(crate) async fn start(hosts: &Hosts) -> Result<Self> {
        let nodes = hosts.stage.cluster.nodes();
        let ledger = SharedLedger::default();
        let mut readers = JoinSet::new();
        let mut clients = Vec::new();
        let mut members = Vec::new();
        for (index, node) in nodes.iter().enumerate() {
            let mut known = nodes.clone();
            known.rotate_left(index);
            let [writer, reader] = ["writer", "reader"].map(|role| format!("{role}{node}"));
            clients.push(hosts.stage.connect(&writer, &known).await?.0);
            readers.spawn(read(ledger.clone(), hosts.stage.connect(&reader, &known).await?, *node));
            members.extend([user(&writer), user(&reader)]);
        }
        let groups = hosts.groups(&clients[0], &members[1..]).await?;
        let mut writers = JoinSet::new();
        for (client, node) in clients.iter().zip(&nodes) {
            for group in &groups {
                writers.spawn(write(ledger.clone(), client.clone(), *node, *group));
            }
        }
        let traffic = Self { ledger, nodes, groups, writers, _readers: readers };
        traffic.flows().await?;
        Ok(traffic)
    }

    fn is_complete(&self, message: &Message) -> bool {
        message.ack.is_some() && message.readers.len() == self.nodes.len()
    }

    /// Waits until the ledger satisfies a condition. An error shows the first messages that are on their way.
    async fn wait(&self, what: &str, holds: impl Fn(&[Message]) -> bool) -> Result<()> {
        let waited = soon(what, async || {
            let ledger = self.ledger.lock();
            ensure!(ledger.faults.is_empty(), "{:?}", ledger.faults);
            Ok(holds(&ledger.messages))
        });
        waited.await.with_context(|| {
            let ledger = self.ledger.lock();
            let open: Vec<_> = ledger.messages.iter().filter(|message| !self.is_complete(message)).take(5).collect();
            format!("on their way: {open:?}")
        })
    }

    /// Waits until each writer has sent a new message to each group, and all readers have it.
    pub(crate) async fn flows(&self) -> Result<()> {
        let since = Instant::now();
        self.wait("every user is served", |messages| {
            let new = messages.iter().filter(|message| message.begun >= since && self.is_complete(message));
            let served: BTreeSet<_> = new.map(|message| (message.writer, message.group.0)).collect();
            served.len() == self.nodes.len() * self.groups.len()
        })
        .await
    }

    /// Stops the writers, and checks that each reader has every message once, under the acknowledged number.
    pub(crate) async fn end(mut self) -> Result<(LongestWaits, Acknowledged)> {
        self.ledger.lock().has_ended = true;
        within_patience("the writers end", async { Ok(std::mem::take(&mut self.writers).join_all().await) }).await?;
        self.wait("every message arrives", |messages| messages.iter().all(|message| self.is_complete(message))).await?;
        let mut waits = LongestWaits { for_ack: Duration::ZERO, for_delivery: Duration::ZERO };
        let mut groups: Vec<_> = self.groups.iter().map(|group| (*group, BTreeMap::new())).collect();
        for (number, message) in self.ledger.lock().messages.iter().enumerate() {
            let ack = message.ack.context("it is complete")?;
            waits.for_ack = waits.for_ack.max(ack.after);
            for arrival in message.readers.values() {
                ensure!(arrival.seq == ack.seq, "a message has two numbers: {message:?}");
                waits.for_delivery = waits.for_delivery.max(arrival.after);
            }
            let (_, texts) = groups.iter_mut().find(|(group, _)| *group == message.group).context("its group")?;
            ensure!(texts.insert(ack.seq, number.to_string()).is_none(), "two messages have one number: {message:?}");
        }
        Ok((waits, Acknowledged(groups)))
    }
}

impl Acknowledged {
    /// A user who knows only this node reads exactly these messages there, and adds one to each group.
    pub(crate) async fn is_served_by(&mut self, stage: &TestStage, node: NodeId) -> Result<()> {
        let check = async {
            let (client, _events) = stage.connect("writer1", &[node]).await?;
            for (group, texts) in &mut self.0 {
                let text = format!("through node {node}");
                texts.insert(client.send_text(Target::Group(*group), text.clone()).await?.seq, text);
                let stored = history(&client, *group).await?;
                ensure!(stored == *texts, "node {node} has {stored:?} instead of {texts:?}");
            }
            Ok(())
        };
        within_patience(&format!("node {node} serves"), check).await
    }
}

async fn history(client: &Client, group: GroupId) -> Result<BTreeMap<u64, String>> {
    let mut texts = BTreeMap::new();
    let mut after = 0;
    loop {
        let page = client.history(group.into(), Range::After(after)).await?;
        texts.extend(page.events.iter().filter_map(|event| Some((event.seq, text_of(event)?.to_owned()))));
        after = page.events.last().map_or(after, |event| event.seq);
        if !page.more {
            return Ok(texts);
        }
    }
}
