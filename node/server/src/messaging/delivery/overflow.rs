//! Events that did not fit into a worker's queue. The feed never waits: it records the newest positions here, and
//! sessions read the events from history.

use std::collections::{BTreeMap, BTreeSet};

use chat::event::{Committed, Receipt};
use chat::ids::{AppId, ConversationId, ShardId, UserId};
use parking_lot::Mutex;

/// Maximum number of entries, unless the node may have more connections than that. Beyond it, all clients reconnect.
const MAX_ENTRIES: usize = 65_536;

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct OverflowedEvents {
    pub(super) heads: BTreeMap<(AppId, ConversationId), u64>,
    /// The seq of the first event that put the conversation into the list.
    pub(super) listed: BTreeMap<(AppId, UserId, ConversationId), u64>,
    pub(super) reads: BTreeMap<(AppId, ConversationId, UserId, Receipt), (u64, bool)>,
    /// Read positions that only these users receive.
    pub(super) hidden_reads: BTreeMap<(AppId, ConversationId, UserId), (u64, Vec<UserId>)>,
    /// Versions of the items that users store.
    pub(super) items: BTreeMap<(AppId, UserId), u64>,
    /// Users whose scheduled messages or reminders have changed.
    pub(super) later: BTreeSet<(AppId, UserId)>,
    /// Shards of which the node itself missed events.
    pub(super) gaps: BTreeSet<ShardId>,
    /// There was too much to record, so the other fields are incomplete.
    pub(super) everything: bool,
}

#[derive(Debug, Default)]
pub(super) struct Overflow {
    events: Mutex<OverflowedEvents>,
    max_connections: usize,
}

impl Overflow {
    pub(super) fn new(max_connections: usize) -> Self {
        Self { events: Mutex::default(), max_connections }
    }

    pub(super) fn add(&self, events: &[Committed]) {
        let mut overflowed = self.events.lock();
        for event in events {
            overflowed.add(event);
        }
        if overflowed.entries() > MAX_ENTRIES.max(self.max_connections) {
            *overflowed = OverflowedEvents { everything: true, ..OverflowedEvents::default() };
        }
    }

    pub(super) fn add_gap(&self, shard: ShardId) {
        self.events.lock().gaps.insert(shard);
    }

    /// Takes everything that was recorded since the last call.
    pub(super) fn take(&self) -> Option<OverflowedEvents> {
        let mut overflowed = self.events.lock();
        if *overflowed == OverflowedEvents::default() { None } else { Some(std::mem::take(&mut *overflowed)) }
    }
}

impl OverflowedEvents {
    fn entries(&self) -> usize {
        let reads = self.reads.len() + self.hidden_reads.len();
        self.heads.len() + self.listed.len() + self.later.len() + reads + self.items.len()
    }

    fn add(&mut self, event: &Committed) {
        if self.everything {
            return;
        }
        match event {
            Committed::Sequenced(event) => {
                let key = (event.app.clone(), event.conversation.clone());
                let head = self.heads.entry(key).or_default();
                *head = (*head).max(event.seq);
            }
            Committed::Imported { app, conversation, head, .. } => {
                let newest = self.heads.entry((app.clone(), conversation.clone())).or_default();
                *newest = (*newest).max(*head);
            }
            Committed::ConversationListed { app, user, conversation, seq } => {
                let first = self.listed.entry((app.clone(), user.clone(), conversation.clone())).or_insert(*seq);
                *first = (*first).min(*seq);
            }
            Committed::ReadMoved { app, conversation, user, receipt, seq, to_all } => {
                self.reads.insert((app.clone(), conversation.clone(), user.clone(), *receipt), (*seq, *to_all));
            }
            Committed::ReadMovedFor { app, conversation, user, seq, viewers } => {
                let key = (app.clone(), conversation.clone(), user.clone());
                self.hidden_reads.insert(key, (*seq, viewers.clone()));
            }
            Committed::LaterChanged { app, user } => {
                self.later.insert((app.clone(), user.clone()));
            }
            Committed::ItemChanged { app, user, item } => {
                self.items.insert((app.clone(), user.clone()), item.version);
            }
            // The event that removed the user also notifies the user's sessions.
            Committed::ConversationUnlisted { .. } => {}
            // Clients see it when they read the list of their threads.
            Committed::ThreadMoved { .. } => {}
            // Clients see these when they read the list of join requests, or history.
            Committed::JoinAsked { .. } | Committed::DeletedForMe { .. } | Committed::Restricted { .. } => {}
            // The next vote brings the counts, and so does reading the poll.
            Committed::Voted(_) => {}
            // The session registry and the presence actor handle these events.
            Committed::LoginsRevoked { .. }
            | Committed::PrivacySet { .. }
            | Committed::SessionBegan { .. }
            | Committed::AppFrozen { .. }
            | Committed::Contained { .. }
            | Committed::AccountChanged { .. }
            | Committed::Released { .. } => {}
        }
    }
}
