//! Races bans with sends: a banned user must receive nothing with a later seq than the ban, from any node.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use campanile_client::{Client, ClientEvent, Events};
use chat::ids::{ConversationId, GroupId, UserId};
use chat::wire::{EventContent, Target as To};
use futures_util::StreamExt;
use futures_util::stream;
use serde::Serialize;
use uuid::Uuid;

use crate::target::ClusterAccess;
use crate::unfinished;

/// Sends in flight per sender.
const WINDOW: usize = 8;
/// In one of this many rounds the banned user's client stops reading for [`LAG`], so that it is behind when the ban
/// comes.
const LAG_EVERY: u64 = 10;
const LAG: Duration = Duration::from_millis(100);
/// Timeout for an expected event.
const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct BansResult {
    pub rounds: u64,
    /// Messages acknowledged to the senders.
    pub sent: u64,
    /// Messages that the banned user received while a member.
    pub received: u64,
    /// Bans after which the user received a later event.
    pub leaked: u64,
    /// Events from before an invitation that reached the user after it.
    pub early: u64,
}

/// A client on each node sends without pause. An admin bans and invites one more member, `rounds` times. That member is
/// connected to the last node.
pub async fn run(target: &ClusterAccess, rounds: u64) -> Result<BansResult> {
    let mut bans = BansResult::default();
    let sent = Arc::new(AtomicU64::new(0));
    let ended = Box::pin(race(target, rounds, &sent, &mut bans)).await;
    unfinished::keep(BansResult { sent: sent.load(Ordering::Relaxed), ..bans }, ended)
}

async fn race(target: &ClusterAccess, rounds: u64, sent: &Arc<AtomicU64>, bans: &mut BansResult) -> Result<()> {
    let nodes = target.urls.len();
    let group = GroupId(Uuid::now_v7());
    let (admin, mut admins) = connect(target, "ringer", 0).await?;
    let senders = (0..nodes).map(|node| UserId::new(format!("sender{node}"))).collect::<Result<Vec<_>, _>>()?;
    let mut running = tokio::task::JoinSet::new();
    let stop = Arc::new(AtomicBool::new(false));
    let mut clients = Vec::new();
    for (node, name) in senders.iter().enumerate() {
        clients.push(connect(target, name.as_str(), node).await?);
    }
    let guest = UserId::new("guest")?;
    let (guest_client, mut guest_events) = connect(target, guest.as_str(), nodes - 1).await?;
    admin.create_group(group, "barrier", senders).await?;
    for (client, events) in clients {
        running.spawn(send(client, events, group, stop.clone(), sent.clone()));
    }
    running.spawn(async move {
        while admins.next().await.is_some() {}
        Ok(())
    });
    for round in 0..rounds {
        let joined =
            admin.invite(group, vec![guest.clone()]).await?.seq.context("the response to an invitation has no seq")?;
        wait_for(&mut guest_events, group, joined, bans).await?;
        if round % LAG_EVERY == 0 {
            tokio::time::sleep(LAG).await;
        }
        let (banned, last) = tokio::try_join!(
            async { Ok(admin.ban(group, guest.clone(), None).await?) },
            until_removed(&mut guest_events, group, bans)
        )?;
        bans.leaked += u64::from(last > banned.seq.context("the response to a ban has no seq")?);
        bans.rounds += 1;
        admin.unban(group, guest.clone()).await?;
    }
    stop.store(true, Ordering::Relaxed);
    drop((admin, guest_client));
    while let Some(ended) = running.join_next().await {
        ended??;
    }
    Ok(())
}

async fn connect(target: &ClusterAccess, name: &str, node: usize) -> Result<(Client, Events)> {
    let options = target.client_of_node(&UserId::new(name)?, &format!("{name}-1"), node)?;
    Client::connect(options).await.with_context(|| format!("{name} cannot connect"))
}

async fn send(
    client: Client,
    mut events: Events,
    group: GroupId,
    stop: Arc<AtomicBool>,
    sent: Arc<AtomicU64>,
) -> Result<()> {
    let reading = tokio::spawn(async move { while events.next().await.is_some() {} });
    let more = || !stop.load(Ordering::Relaxed);
    let sends = stream::iter(std::iter::from_fn(|| more().then_some(())));
    let sends = sends.map(|()| client.send_text(To::Group(group), "ding")).buffer_unordered(WINDOW);
    let mut sends = std::pin::pin!(sends);
    while let Some(done) = sends.next().await {
        done?;
        sent.fetch_add(1, Ordering::Relaxed);
    }
    reading.abort();
    Ok(())
}

async fn next(events: &mut Events) -> Result<ClientEvent> {
    let event = tokio::time::timeout(TIMEOUT, events.next()).await.context("no event in time")?;
    event.context("the client has stopped")
}

/// Reads until a message that was sent after joining has arrived.
async fn wait_for(events: &mut Events, group: GroupId, joined: u64, bans: &mut BansResult) -> Result<()> {
    loop {
        match next(events).await? {
            ClientEvent::Event(event) if event.conversation == ConversationId::Group(group) => {
                // Events from between the last ban and this invitation must not arrive.
                bans.early += u64::from(event.seq < joined);
                if matches!(event.content, EventContent::Message { .. }) {
                    bans.received += 1;
                    return Ok(());
                }
            }
            ClientEvent::Closed { why, .. } => bail!("the guest's session was closed: {why}"),
            _ => {}
        }
    }
}

/// Reads until the user is notified of the removal, which must come last. Returns the seq of the last event.
async fn until_removed(events: &mut Events, group: GroupId, bans: &mut BansResult) -> Result<u64> {
    let mut last = 0;
    loop {
        match next(events).await? {
            ClientEvent::Event(event) if event.conversation == ConversationId::Group(group) => {
                last = event.seq;
                bans.received += u64::from(matches!(event.content, EventContent::Message { .. }));
            }
            ClientEvent::ConversationRemoved { .. } => return Ok(last),
            ClientEvent::Closed { why, .. } => bail!("the guest's session was closed: {why}"),
            _ => {}
        }
    }
}
