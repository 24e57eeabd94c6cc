//! One user, on the leader of the user's home shard: the data of each node, the presence that others see, and the time
//! when the user was last seen.

use std::collections::{BTreeMap, BTreeSet};

use chat::ids::NodeId;
use chat::limits;
use chat::wire::{Audience, PresenceState};

use super::super::message::{PresenceFacts, PresenceInterest, PresentDevice, ShownPresence};
use super::PresenceTime;

/// The data of a node about the user.
pub(super) struct NodePresence {
    pub(super) version: u64,
    /// The last pull that included this entry.
    pub(super) pull_number: u64,
    pub(super) devices: Vec<PresentDevice>,
    pub(super) watch: PresenceInterest,
    /// The last presence that the node has certainly received.
    pub(super) last_sent: Option<ShownPresence>,
}

/// The user has no session any more. Others are notified if this lasts.
#[derive(Clone, Copy)]
struct OfflineDelay {
    until_ms: u64,
    /// Time when the last session ended, in Unix milliseconds.
    seen_ms: u64,
}

#[derive(Default)]
pub(super) struct HomeUser {
    /// Boxed, because the map has room for eleven values from the start, and most users are on one node.
    pub(super) nodes: BTreeMap<NodeId, Box<NodePresence>>,
    /// The presence that others saw while the user was online. It stays until the delay is over.
    last_shown: Option<ShownPresence>,
    offline_delay: Option<OfflineDelay>,
    /// The user went offline under this leader, so older data of nodes does not count.
    went_offline: bool,
    pub(super) facts: Option<PresenceFacts>,
    /// Number of the read that is in flight.
    pub(super) pending_read: Option<u64>,
    /// The records have changed since they were read.
    pub(super) facts_are_stale: bool,
    seen_ms: Option<u64>,
    unsaved_ms: Option<u64>,
}

impl HomeUser {
    /// Updates the presence from the nodes' data and the time. `complete`: the data of all nodes is known.
    pub(super) fn update(&mut self, now: PresenceTime, complete: bool) {
        if let Some(visible) = self.visible() {
            self.last_shown = Some(visible);
            self.offline_delay = None;
            self.unsaved_ms = None;
            return;
        }
        // Under an earlier leader the user was online, and may be moving from one node to another.
        let was_online = |node: &NodePresence| node.watch == (PresenceInterest::Held { there: true });
        let was_there =
            self.last_shown.is_some() || (!self.went_offline && self.nodes.values().map(Box::as_ref).any(was_online));
        if was_there && self.offline_delay.is_none() {
            self.offline_delay =
                Some(OfflineDelay { until_ms: now.ms + limits::PRESENCE_FADE_MS, seen_ms: now.unix_ms });
        }
        if let Some(OfflineDelay { seen_ms, .. }) =
            self.offline_delay.filter(|fade| complete && now.ms >= fade.until_ms)
        {
            self.last_shown = None;
            self.offline_delay = None;
            self.went_offline = true;
            self.seen_ms = self.seen_ms.max(Some(seen_ms));
            self.unsaved_ms = Some(seen_ms);
        }
    }

    /// The presence of all devices together, if there are any.
    fn visible(&self) -> Option<ShownPresence> {
        let devices = || self.nodes.values().flat_map(|node| &node.devices);
        let away = devices().map(|device| device.away).min()?;
        let platforms: BTreeSet<&str> = devices().map(|device| device.platform.as_str()).collect();
        let platforms = platforms.into_iter().filter(|platform| !platform.is_empty()).map(str::to_owned).collect();
        let state = if away { PresenceState::Away } else { PresenceState::Online };
        Some(ShownPresence { state, platforms, last_seen_ms: None })
    }

    /// The presence that a node may receive now. `None` while that is uncertain.
    pub(super) fn shown(&self, complete: bool, watch: PresenceInterest) -> Option<ShownPresence> {
        let PresenceFacts { privacy, last_seen_ms } = self.facts?;
        if privacy.online == Audience::Nobody {
            // The same as for a user who was never online.
            return Some(ShownPresence::offline(None));
        }
        if let Some(last) = &self.last_shown {
            return Some(last.clone());
        }
        let leaving = self.offline_delay.is_some() && watch == (PresenceInterest::Held { there: true });
        if !complete || leaving {
            return None;
        }
        let last_seen_ms = last_seen_ms.max(self.seen_ms).filter(|_| privacy.last_seen == Audience::Everyone);
        Some(ShownPresence::offline(last_seen_ms))
    }

    /// Returns the time when the user was last seen, if it has to be stored now. It is not stored again soon after the
    /// last time.
    pub(super) fn take_last_seen(&mut self, now: PresenceTime) -> Option<u64> {
        let facts = self.facts.as_mut()?;
        let at_ms = self.unsaved_ms?;
        if facts.last_seen_ms.is_some_and(|written_ms| now.unix_ms < written_ms.saturating_add(limits::LAST_SEEN_MS)) {
            return None;
        }
        facts.last_seen_ms = facts.last_seen_ms.max(Some(at_ms));
        self.unsaved_ms.take()
    }

    /// The time when the user left, if it is not stored yet.
    pub(super) fn unsaved_last_seen(&self) -> Option<u64> {
        self.offline_delay.map(|delay| delay.seen_ms).or(self.unsaved_ms)
    }

    pub(super) fn is_watched(&self) -> bool {
        self.nodes.values().any(|node| node.watch != PresenceInterest::No)
    }

    /// Returns true if the user's records are needed.
    pub(super) fn needs_facts(&self) -> bool {
        let is_missing = self.facts.is_none() && (self.is_watched() || self.unsaved_ms.is_some());
        self.pending_read.is_none() && (is_missing || self.facts_are_stale)
    }

    /// Returns true if the time alone will change something, or if a result is awaited.
    pub(super) fn needs_tick(&self) -> bool {
        let is_unsent = |node: &NodePresence| node.watch != PresenceInterest::No && node.last_sent.is_none();
        self.offline_delay.is_some()
            || self.facts_are_stale
            || self.unsaved_ms.is_some()
            || self.nodes.values().map(Box::as_ref).any(is_unsent)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.nodes.is_empty() && self.offline_delay.is_none() && self.unsaved_ms.is_none()
    }
}
