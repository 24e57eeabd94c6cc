//! Checks the histories, which are read from every node.

use std::collections::HashMap;
use std::sync::{Arc, PoisonError};

use anyhow::{Context, Result, ensure};
use campanile_client::Client;
use chat::ids::{ClientMsgId, ConversationId, UserId};
use chat::wire::EventContent;
use serde::Serialize;

use super::writer::RingWriter;
use crate::target::ClusterAccess;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct RetriesResult {
    /// Different messages.
    pub messages: u64,
    /// Sends with an id that had been sent before, including retries by the client library.
    pub retries: u64,
    /// Sends with an unknown outcome.
    pub unknown: u64,
    pub kills: u32,
    /// Messages that are in a history more than once.
    pub duplicates: u64,
    /// Messages that were acked but are in no history.
    pub lost: u64,
    /// Acks with another seq than the message has.
    pub moved: u64,
    /// Events that arrived twice, or too early, on a connection.
    pub delivered_wrong: u64,
    /// The difference between replicas, if there is one.
    pub difference: Option<String>,
}

impl RetriesResult {
    pub fn passed(&self) -> bool {
        self.duplicates + self.lost + self.moved + self.delivered_wrong == 0 && self.difference.is_none()
    }
}

pub(super) async fn judge(target: &ClusterAccess, writers: &[Arc<RingWriter>]) -> Result<RetriesResult> {
    let mut retries = RetriesResult::default();
    for writer in writers {
        let session = writer.devices[0].session().context("a writer has no session")?;
        let conversation = writer.to.conversation(&session.user);
        for node in 0..target.urls.len() {
            let seqs = read_seqs(target, &session.user, node, &conversation).await?;
            judge_one(writer, &seqs, &mut retries, node == 0);
        }
        for device in &writer.devices {
            let stats = device.stats().await.context("a writer's client has stopped")?;
            retries.retries += stats.retries;
            retries.delivered_wrong += stats.duplicates + stats.gaps;
        }
    }
    Ok(retries)
}

/// Counts messages once for all nodes, and violations for each of them.
fn judge_one(writer: &RingWriter, seqs: &HashMap<ClientMsgId, Vec<u64>>, retries: &mut RetriesResult, first: bool) {
    let acked = writer.acked.lock().unwrap_or_else(PoisonError::into_inner);
    retries.messages += if first { acked.len() as u64 } else { 0 };
    retries.duplicates += seqs.values().filter(|places| places.len() > 1).count() as u64;
    for (id, seq) in acked.iter() {
        match seqs.get(id) {
            None => retries.lost += 1,
            Some(places) => retries.moved += u64::from(!places.contains(seq)),
        }
    }
}

/// The seqs of each message of `user` in this conversation, as read from one node.
async fn read_seqs(
    target: &ClusterAccess,
    user: &UserId,
    node: usize,
    conversation: &ConversationId,
) -> Result<HashMap<ClientMsgId, Vec<u64>>> {
    let (reader, _events) = Client::connect(target.client_of_node(user, "reader", node)?).await?;
    let mut seqs: HashMap<ClientMsgId, Vec<u64>> = HashMap::new();
    for (seq, event) in (1..).zip(reader.events_after(conversation, 0).await?) {
        ensure!(event.seq == seq, "a gap in {conversation} before event {}", event.seq);
        if let EventContent::Message { from, client_msg_id, .. } = event.content
            && from == *user
        {
            seqs.entry(client_msg_id).or_default().push(seq);
        }
    }
    Ok(seqs)
}
