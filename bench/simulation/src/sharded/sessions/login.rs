//! Login and resume of a session. A revocation that arrives during the login makes it fail.

use chat::ids::{ConversationId, UserId};
use chat::state::query;
use chat::wire::{Position, Resumption, ServerFrame};
use cluster::Cluster;
use tokio::{chance, time};

use super::serve::Connection;
use crate::reading::{self, ReadFailure, app};

/// Time of the last revocation of the user's logins, as the node reads it.
pub(in crate::sharded) async fn revoked_ms(cluster: &Cluster, user: &UserId) -> Option<u64> {
    let home = cluster.home_shard(&app(), user);
    let read = cluster.reading(home, |view| query::account(view, &app(), user)).await?;
    read.ok().map(|account| account.map_or(0, |account| account.revoked_ms))
}

impl Connection {
    /// Returns `None` if the user is rejected, or if that cannot be decided now.
    pub(super) async fn log_in(&self, user: &UserId) -> Option<()> {
        let cluster = &self.cluster;
        let home = cluster.home_shard(&app(), user);
        cluster.access_barrier(home).await.ok()?;
        let judged_ms = revoked_ms(cluster, user).await?;
        // Simulates hashing of the password.
        time::sleep(chance::micros(1_000..150_000)).await;
        self.sessions.of(self.number, |session| session.user = Some(user.clone()))?;
        self.listening.lock().push(cluster.listen_for_user(&app(), user));
        cluster.wait_subscribed(home).await.ok()?;
        let now_ms = revoked_ms(cluster, user).await?;
        if now_ms < judged_ms {
            self.sessions.report(format!("node {} read an older account of {user} than before", cluster.node()));
        }
        self.sessions.of(self.number, |session| session.revoked_ms = Some(now_ms)).filter(|()| now_ms == judged_ms)
    }

    /// Sends the positions of the conversations. Events committed before the read are in its result, all later ones are
    /// delivered live.
    pub(super) async fn resume(&self, re: u64, have: Vec<Position>, user: &UserId) -> Option<()> {
        let cluster = &self.cluster;
        let listen = |at: &Position| cluster.listen_for_conversation(&app(), &at.conversation, user);
        self.listening.lock().extend(have.iter().map(listen));
        let mut shards: Vec<_> = have.iter().map(|at| cluster.conversation_shard(&app(), &at.conversation)).collect();
        shards.sort_unstable();
        shards.dedup();
        for shard in shards {
            cluster.read_barrier(shard).await.ok()?;
        }
        let wanted: Vec<ConversationId> = have.iter().map(|at| at.conversation.clone()).collect();
        let heads = cluster.reading_all(move |cluster| {
            // Reads all of them, even after one that is on another node.
            let heads: Vec<_> = wanted.iter().map(|conversation| head(cluster, conversation)).collect();
            heads.into_iter().collect::<Result<Vec<u64>, ReadFailure>>()
        });
        let heads = heads.await?.ok()?;
        self.sessions.of(self.number, |session| {
            let resumed = have.into_iter().zip(heads).map(|(Position { conversation, seq }, head)| {
                let newest = session.early.remove(&conversation).map_or(head, |early| early.max(head));
                let live_after = seq.min(head);
                session.cursors.start(conversation.clone(), 1, live_after, newest);
                if seq > head {
                    let read = format!("node {} has {head} events of {conversation}", cluster.node());
                    self.sessions.report(format!("{read}, but a client already had {seq}"));
                }
                Resumption { conversation, live_after, head, gone: false, item: None }
            });
            let conversations = resumed.collect();
            session.write(ServerFrame::Resumed { re, conversations });
            // Some of them may lag from the start.
            session.signals.lagging.notify_one();
        })
    }
}

fn head(cluster: &Cluster, conversation: &ConversationId) -> Result<u64, ReadFailure> {
    let shard = cluster.conversation_shard(&app(), conversation);
    let view = cluster.view(shard).ok_or(ReadFailure::Elsewhere)?;
    Ok(query::conversation(&view, &reading::app(), conversation)?.map_or(0, |record| record.head))
}
