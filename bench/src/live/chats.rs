//! The users of a sale, and the private chats that go on beside it.

use std::time::Duration;

use anyhow::{Context, Result};
use campanile_client::Client;
use chat::ids::{ConversationId, ShardId, UserId};
use chat::limits::SHARDS_DEFAULT;
use chat::wire::Target as To;
use futures_util::stream::FuturesUnordered;
use futures_util::{StreamExt, TryStreamExt, stream};

use crate::backends::{backends, import, names};
use crate::spawn::Spawned;
use crate::target::ClusterAccess;
use crate::times::LatencyTimes;

/// Users take turns, because one who wrote so often would open an incident.
const FRIENDS: usize = 40;
const CHAT_INTERVAL: Duration = Duration::from_millis(50);
const LOGINS_AT_ONCE: usize = 16;
/// A client repeats a message that the room's rate refuses, so the last writer waits for all others.
const SEND_TIMEOUT: Duration = Duration::from_secs(600);

/// Imports users, and connects them to the nodes in turn.
pub(super) async fn connect(cluster: &Spawned, target: &ClusterAccess, users: &[UserId]) -> Result<Vec<Client>> {
    import(&backends(cluster, target).await?, users, None).await?;
    let connect = async |(node, user): (usize, &UserId)| {
        let mut options = target.client(user, "live", node)?;
        options.request_timeout = SEND_TIMEOUT;
        let (client, mut events) = Client::connect(options).await.with_context(|| format!("{user} cannot connect"))?;
        tokio::spawn(async move { while events.next().await.is_some() {} });
        Ok(client)
    };
    stream::iter(users.iter().enumerate()).map(connect).buffered(LOGINS_AT_ONCE).try_collect().await
}

/// Users in pairs, each with the partner to write to.
pub(super) struct PrivateChats(Vec<(Client, UserId)>);

impl PrivateChats {
    /// The chats store nothing in the room's shard, so that its log shows the writes of the crowd alone.
    pub(super) async fn begin(cluster: &Spawned, target: &ClusterAccess, room: ShardId) -> Result<Self> {
        let mut users = Vec::new();
        for pair in names("friend", 4 * FRIENDS)?.chunks(2) {
            let chat: ConversationId = format!("p:{}:{}", pair[0], pair[1]).parse()?;
            if ShardId::of_conversation(&target.app, &chat, SHARDS_DEFAULT) != room
                && pair.iter().all(|user| ShardId::of_user(&target.app, user, SHARDS_DEFAULT) != room)
            {
                users.extend_from_slice(pair);
            }
        }
        users.truncate(FRIENDS);
        let partners = users.chunks(2).flat_map(|pair| pair.iter().rev().cloned());
        let chats = Self(connect(cluster, target, &users).await?.into_iter().zip(partners).collect());
        for (client, partner) in &chats.0 {
            client.send_text(To::User(partner.clone()), format!("Hello, {partner}")).await?;
        }
        Ok(chats)
    }

    /// Chats at a fixed rate until `work` ends. Returns its result and the p99 of the acks, in milliseconds.
    pub(super) async fn during<T>(&self, work: impl Future<Output = Result<T>>) -> Result<(T, f64)> {
        let mut work = Box::pin(work);
        let mut ticks = tokio::time::interval(CHAT_INTERVAL);
        let mut sends = FuturesUnordered::new();
        let mut acks = LatencyTimes::default();
        let mut number = 0;
        let result = loop {
            tokio::select! {
                result = &mut work => break result?,
                Some(took) = sends.next() => acks.record(took?),
                due = ticks.tick() => {
                    number += 1;
                    sends.push(self.send(number, due.into_std()));
                }
            }
        };
        while let Some(took) = sends.next().await {
            acks.record(took?);
        }
        Ok((result, acks.ms(0.99)))
    }

    async fn send(&self, number: usize, due: std::time::Instant) -> Result<Duration> {
        let (client, partner) = &self.0[number % self.0.len()];
        client.send_text(To::User(partner.clone()), format!("Look at item {number}")).await?;
        Ok(due.elapsed())
    }
}
