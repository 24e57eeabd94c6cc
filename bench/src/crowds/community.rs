//! One community and its measurements.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, ClientEvent, Events};
use chat::ids::{ConversationId, GroupId, UserId};
use chat::wire::{EventContent, Target as To};

use super::crowd::CrowdResult;
use super::written;
use crate::spawn::Spawned;
use crate::target::ClusterAccess;
use crate::times::LatencyTimes;

/// Members whose conversation lists and unread counts are checked.
const SAMPLES: usize = 60;
/// Pages of members to time.
const PAGES: usize = 200;
/// Time limit for updates of the members' lists.
const TIMEOUT: Duration = Duration::from_secs(600);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

pub(super) struct CommunityGroup {
    pub(super) group: GroupId,
    /// The first one is the owner.
    pub(super) names: Vec<UserId>,
    /// The seq at which each user became a member.
    pub(super) joined: Vec<u64>,
    pub(super) owner: Client,
    pub(super) events: Events,
}

impl CommunityGroup {
    /// Members spread evenly over the community, including the last one, without the owner.
    fn samples(&self) -> Vec<usize> {
        let last = self.names.len() - 1;
        let wanted = SAMPLES.min(last);
        (1..=wanted).map(|number| (last * number).div_ceil(wanted)).collect()
    }

    /// Waits until the group is in the members' lists, which are updated after the group's log.
    pub(super) async fn is_listed(&self, target: &ClusterAccess) -> Result<()> {
        let started = Instant::now();
        for place in self.samples().into_iter().rev() {
            let (client, _events) = connect(target, &self.names[place], place).await?;
            while listed(&client, self.group).await?.is_none() {
                ensure!(started.elapsed() < TIMEOUT, "the group is not in the list of {}", self.names[place]);
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        }
        Ok(())
    }

    pub(super) async fn measure(
        mut self,
        cluster: &Spawned,
        target: &ClusterAccess,
        sends: u32,
        crowd: &mut CrowdResult,
    ) -> Result<()> {
        self.sends(cluster, target, sends, crowd).await?;
        self.unread(target, crowd).await?;
        self.pages(target, crowd).await
    }

    /// Sends one message after the other while nothing else runs. A member on each node receives them.
    async fn sends(
        &mut self,
        cluster: &Spawned,
        target: &ClusterAccess,
        sends: u32,
        crowd: &mut CrowdResult,
    ) -> Result<()> {
        let group = ConversationId::Group(self.group);
        let mut hearing = Vec::new();
        for node in 0..target.urls.len() {
            let name = &self.names[self.names.len() - 1 - node % (self.names.len() - 1)];
            hearing.push(connect(target, name, node).await?);
        }
        written::rest(cluster).await?;
        let before = written::of(cluster).await?;
        let mut acks = LatencyTimes::default();
        let mut last = 0;
        for number in 0..sends {
            let started = Instant::now();
            last = self.owner.send_text(To::Group(self.group), format!("ding {number}")).await?.seq;
            acks.record(started.elapsed());
        }
        for events in hearing.iter_mut().map(|(_, events)| events).chain([&mut self.events]) {
            wait_for_message(events, &group, last).await?;
        }
        written::rest(cluster).await?;
        let after = written::of(cluster).await?;
        (crowd.sends, crowd.ack_p50_ms) = (sends, acks.ms(0.5));
        for (before, after) in before.iter().zip(&after) {
            crowd.bytes_per_send.push((after.bytes - before.bytes) / u64::from(sends));
            crowd.records_per_send.push((after.records - before.records) as f64 / f64::from(sends));
        }
        Ok(())
    }

    /// Checks unread counts: all messages since the member joined, and after a read those after the read position.
    async fn unread(&self, target: &ClusterAccess, crowd: &mut CrowdResult) -> Result<()> {
        for place in self.samples() {
            let (client, _events) = connect(target, &self.names[place], place).await?;
            let joined = self.joined[place];
            let found = listed(&client, self.group).await?;
            // The first message was sent after all members had joined.
            let silent = self.joined.iter().copied().max().unwrap_or_default();
            let right = |head: u64, unread: u64, read: u64| unread == head - read.max(silent);
            let mut wrong = found.is_none_or(|(head, unread, at)| at != joined || !right(head, unread, 0));
            if let Some((head, _, _)) = found {
                let read = head - (place as u64 % 7).min(head - joined);
                client.read(ConversationId::Group(self.group), read).await?;
                let found = listed(&client, self.group).await?;
                wrong |= found.is_none_or(|(head, unread, _)| !right(head, unread, read));
            }
            crowd.sampled += 1;
            crowd.unread_wrong += usize::from(wrong);
        }
        Ok(())
    }

    /// Times pages from all parts of the list, through each node in turn.
    async fn pages(&self, target: &ClusterAccess, crowd: &mut CrowdResult) -> Result<()> {
        let mut clients = Vec::new();
        for node in 0..target.urls.len() {
            clients.push(connect(target, &self.names[0], node).await?);
        }
        let mut pages = LatencyTimes::default();
        for number in 0..PAGES {
            // Steps of a golden section leave no part out, and are in no order.
            let place = number * self.names.len() * 61_803 / 100_000 % self.names.len();
            let started = Instant::now();
            let page = clients[number % clients.len()].0.members(self.group, Some(self.names[place].clone())).await?;
            pages.record(started.elapsed());
            let expected = (self.names.len() - 1 - place).min(chat::limits::LIST_PAGE);
            ensure!(page.members.len() == expected, "{} members listed after position {place}", page.members.len());
        }
        (crowd.page_p50_ms, crowd.page_p99_ms) = (pages.ms(0.5), pages.ms(0.99));
        Ok(())
    }
}

/// Waits for the last message.
async fn wait_for_message(events: &mut Events, group: &ConversationId, last: u64) -> Result<()> {
    let received = async {
        while let Some(event) = events.next().await {
            if let ClientEvent::Event(event) = event
                && event.conversation == *group
                && event.seq == last
            {
                return matches!(event.content, EventContent::Message { .. });
            }
        }
        false
    };
    ensure!(tokio::time::timeout(TIMEOUT, received).await?, "the last message was not received");
    Ok(())
}

pub(super) async fn connect(target: &ClusterAccess, name: &UserId, node: usize) -> Result<(Client, Events)> {
    let options = target.client_of_node(name, "crowds", node % target.urls.len())?;
    Client::connect(options).await.with_context(|| format!("{name} cannot connect"))
}

/// The group's entry in the user's list, if there is one: head, unread count, and the seq of joining.
async fn listed(client: &Client, group: GroupId) -> Result<Option<(u64, u64, u64)>> {
    let items = client.conversations(None).await?.items;
    let item = items.into_iter().find(|item| item.conversation == ConversationId::Group(group));
    Ok(item.map(|item| (item.head, item.unread, item.joined)))
}
