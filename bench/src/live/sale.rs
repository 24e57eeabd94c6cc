//! The phases of a sale on a Campanile cluster.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use campanile_client::Client;
use chat::group::GroupKind;
use chat::ids::{ConversationId, GroupId, NodeId, ShardId, UserId};
use chat::limits::SHARDS_DEFAULT;
use chat::wire::Target as To;
use futures_util::future::try_join_all;
use uuid::Uuid;

use super::audience::LiveAudience;
use super::chats::{PrivateChats, connect};
use super::figures::LiveFigures;
use super::frames::RoomSource;
use super::generator::ViewersJob;
use super::options::SaleOptions;
use super::screen::{INSULT, OFFER};
use crate::backends::names;
use crate::progress::Progress;
use crate::spawn::Spawned;
use crate::target::{ClusterAccess, unix_ms};

/// This is no multiple of the time for which nodes collect frames, so that offers meet all parts of that time.
const OFFER_INTERVAL: Duration = Duration::from_millis(1_980);
/// Viewers who arrive just after the recall.
const NEWCOMERS: u32 = 50;
/// A shard is idle if its log has not grown for this long.
const IDLE: Duration = Duration::from_secs(2);
const IDLE_TIMEOUT: Duration = Duration::from_secs(120);

pub(super) struct SaleMessage {
    pub(super) seq: u64,
    /// The time of the ack, from the beginning of the measurement.
    pub(super) at: Duration,
    pub(super) is_offer: bool,
}

/// The measured messages in their order, and their mean size for a viewer.
pub(super) struct SaleRecording {
    pub(super) messages: Vec<SaleMessage>,
    pub(super) bytes: usize,
}

struct SaleRoom {
    group: GroupId,
    shard: ShardId,
    seller: Client,
    /// All messages but the insult.
    acked: BTreeSet<u64>,
}

pub(super) async fn play(
    cluster: &mut Spawned,
    options: SaleOptions,
    figures: &mut LiveFigures,
    progress: Progress,
) -> Result<SaleRecording> {
    let target = ClusterAccess::new(cluster.target()?)?;
    let mut users = names("buyer", options.writers)?;
    users.extend([UserId::new("heckler")?, UserId::new("seller")?]);
    let mut writers = connect(cluster, &target, &users).await?;
    let mut room = SaleRoom::open(&target, writers.pop().context("there is no seller")?, options.rate).await?;
    let heckler = writers.pop().context("there is no heckler")?;
    let chats = PrivateChats::begin(cluster, &target, room.shard).await?;

    let log_end = room.idle_log_end(&target).await?;
    let job = ViewersJob {
        urls: target.urls.clone(),
        ca_pem: cluster.target()?.ca_pem,
        source: RoomSource::Campanile { group: room.group, auth: target.guest_credentials(room.group)? },
        arrivals_per_s: options.arrivals_per_s,
    };
    let mut audience = LiveAudience::start(job, options.viewers, cluster.processes(), progress).await?;
    let ((), ack_ms) = chats.during(audience.arrive(figures)).await?;
    figures.add("arrival_chat_ack_p99_ms", ack_ms);
    counted(&mut audience).await?;
    figures.add("arrival_log_entries", room.leader(&target).await?.1.saturating_sub(log_end) as f64);

    let (recording, ack_ms) = chats.during(room.sell(&writers, options, &mut audience, figures)).await?;
    figures.add("chat_ack_p99_ms", ack_ms);
    room.recall_insult(&heckler, &mut audience).await?;

    let (leader, _) = room.leader(&target).await?;
    let ((), ack_ms) = chats.during(room.lose_node(cluster, leader, &mut audience, figures)).await?;
    figures.add("return_chat_ack_p99_ms", ack_ms);
    counted(&mut audience).await?;

    let last = room.announce("Sold out").await?;
    let tally = audience.until_all("have the last message", |tally| tally.reached(last)).await?;
    progress.print_line(&format!("lost connections: {:?}", tally.losses));
    figures.add("insulted_newcomers", tally.insulted_newcomers as f64);
    figures.add("wrong_deliveries", tally.wrong(&room.acked) as f64);
    let incidents = cluster.admin_beside(leader)?.list_incidents(&serde_json::json!({"all": true})).await?;
    incidents
        .iter()
        .for_each(|incident| progress.print_line(&format!("incident {}: {}", incident.rule, incident.title)));
    figures.add("incidents", incidents.len() as f64);
    Ok(recording)
}

async fn counted(audience: &mut LiveAudience) -> Result<()> {
    let all = u64::from(audience.order.viewers);
    audience.until_all("show the right count", |tally| tally.by_count.get(&all).copied().unwrap_or(0)).await.map(drop)
}

impl SaleRoom {
    async fn open(target: &ClusterAccess, seller: Client, rate: u32) -> Result<Self> {
        let group = GroupId(Uuid::now_v7());
        seller.create_group_of(GroupKind::Public, group, "Sale", Vec::new()).await?;
        seller.set_live(group, rate).await?;
        let shard = ShardId::of_conversation(&target.app, &ConversationId::Group(group), SHARDS_DEFAULT);
        let mut room = Self { group, shard, seller, acked: BTreeSet::new() };
        room.announce("Welcome").await?;
        Ok(room)
    }

    async fn announce(&mut self, text: &str) -> Result<u64> {
        let seq = self.seller.send_text(To::Group(self.group), text).await?.seq;
        self.acked.insert(seq);
        Ok(seq)
    }

    /// The leader of the room's shard, and the end of its log. During an election, it is the node with the longest log.
    async fn leader(&self, target: &ClusterAccess) -> Result<(NodeId, u64)> {
        let mut replicas = Vec::new();
        for admin in &target.admins {
            let status = admin.status().await?.cluster;
            let held = status.shards.iter().filter(|shard| shard.shard == self.shard && shard.held);
            replicas.extend(held.map(|shard| (shard.leader == Some(status.node), shard.last, status.node)));
        }
        replicas.into_iter().max().map(|(_, last, node)| (node, last)).context("no node has the room's shard")
    }

    /// Waits until the preparations have been written. A new cluster also moves the shard to its preferred leader, and
    /// each new leader writes an entry.
    async fn idle_log_end(&self, target: &ClusterAccess) -> Result<u64> {
        let begun = Instant::now();
        loop {
            let before = self.leader(target).await?;
            tokio::time::sleep(IDLE).await;
            let shards = target.admins.first().context("there is no node")?.status().await?.cluster.shards;
            let preferred = shards.iter().find(|shard| shard.shard == self.shard).and_then(|shard| shard.preferred);
            if self.leader(target).await? == before && preferred.is_none_or(|node| node == before.0) {
                return Ok(before.1);
            }
            ensure!(begun.elapsed() < IDLE_TIMEOUT, "the room's shard does not become idle");
        }
    }

    /// All writers send at once, while the seller makes offers.
    async fn sell(
        &mut self,
        writers: &[Client],
        options: SaleOptions,
        audience: &mut LiveAudience,
        figures: &mut LiveFigures,
    ) -> Result<SaleRecording> {
        let before = audience.mark().await?;
        let waiting = Cell::new(writers.len());
        let send = async |client: &Client, text: String, is_offer: bool| {
            let seq = client.send_text(To::Group(self.group), text).await?.seq;
            waiting.set(waiting.get() - usize::from(!is_offer));
            anyhow::Ok(SaleMessage { seq, at: before.time.elapsed(), is_offer })
        };
        let questions =
            writers.iter().zip(1..).map(|(writer, item)| send(writer, format!("Is item {item} left?"), false));
        let offers = async {
            let mut ticks = tokio::time::interval(OFFER_INTERVAL);
            let mut offers = Vec::new();
            while offers.is_empty() || waiting.get() > 0 || before.time.elapsed() < options.duration {
                // The delay counts from the time when the offer was due, so that a slow ack hides nothing.
                let late_ms = ticks.tick().await.elapsed().as_millis() as u64;
                offers.push(send(&self.seller, format!("{OFFER}{}", unix_ms() - late_ms), true).await?);
            }
            Ok(offers)
        };
        let (mut messages, offers) = tokio::try_join!(try_join_all(questions), offers)?;
        figures.add("accepted_above_rate", above_rate(&messages, options.rate));
        let offered = offers.len();
        messages.extend(offers);
        messages.sort_by_key(|message| message.seq);
        self.acked.extend(messages.iter().map(|message| message.seq));
        let last = messages.last().map_or(0, |message| message.seq);
        let bytes = audience.receive(&before, last, offered, figures).await?;
        audience.until_all("have the messages", |tally| tally.reached(last)).await?;
        Ok(SaleRecording { messages, bytes })
    }

    async fn recall_insult(&self, heckler: &Client, audience: &mut LiveAudience) -> Result<()> {
        let insult = heckler.send_text(To::Group(self.group), INSULT).await?;
        audience.until_all("see the insult", |tally| tally.showing_insult).await?;
        self.seller.recall(insult.conversation, insult.seq).await?;
        audience.order.recalled = true;
        audience.order.viewers += NEWCOMERS;
        let last = self.acked.last().copied().unwrap_or_default();
        let state = "see the room without the insult";
        audience.until_all(state, |tally| tally.reached(last).saturating_sub(tally.showing_insult)).await.map(drop)
    }

    /// A viewer is back once she has a message that was sent after the kill.
    async fn lose_node(
        &mut self,
        cluster: &mut Spawned,
        node: NodeId,
        audience: &mut LiveAudience,
        figures: &mut LiveFigures,
    ) -> Result<()> {
        let index = cluster.nodes().iter().position(|other| *other == node).context("the leader is unknown")?;
        figures.add("viewers_of_killed_node", audience.tally().await?.by_node.get(&index).copied().unwrap_or(0) as f64);
        let killed = Instant::now();
        cluster.kill(node)?;
        let seq = self.announce("We are still here").await?;
        audience.until_all("watch after the kill", |tally| tally.reached(seq)).await?;
        figures.add("return_s", killed.elapsed().as_secs_f64());
        Ok(())
    }
}

/// The most messages by which the room was ever ahead of its rate. It may take those of one second at once.
fn above_rate(messages: &[SaleMessage], rate: u32) -> f64 {
    let mut times: Vec<_> = messages.iter().map(|message| message.at).collect();
    times.sort();
    let allowed = |at: &Duration| (f64::from(rate) * (at.as_secs_f64() + 1.0)).ceil();
    times.iter().zip(1_u32..).map(|(at, count)| f64::from(count) - allowed(at)).fold(0.0, f64::max)
}
