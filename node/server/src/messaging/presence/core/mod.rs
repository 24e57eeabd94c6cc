//! The decisions of presence, without a clock or a network. A node has two roles, and both are here:
//!
//! - `local`: the node's sessions, the users to whom they have subscribed, and the last presence from the leaders
//!   of those users' home shards.
//! - `home`: for each shard that the node leads, the data of every node. `user` is one user of such a shard.
//!
//! The two roles of one node exchange the same messages as two nodes.

mod home;
mod local;
#[cfg(test)]
mod tests;
mod user;

use chat::ids::{NodeId, ShardId, UserId};
use node_control::status::PresenceInfo;

use self::home::PresenceHome;
use self::local::LocalPresence;
use super::message::{PresenceInput, PresenceMessage, ShownPresence, UserKey};
use crate::messaging::delivery::message::SessionNumber;

/// Actions for the shell.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum PresenceEffect {
    /// If the message cannot be sent, the connection counts as lost.
    Send { to: NodeId, message: PresenceMessage },
    /// Read the user's records. The result is `PresenceInput::FactsRead` with the same number.
    ReadFacts { shard: ShardId, key: UserKey, number: u64 },
    /// Store when the user was last seen.
    SaveLastSeen { shard: ShardId, key: UserKey, at_ms: u64 },
    /// Notify these sessions of this node of a user's presence.
    Push { sessions: Vec<SessionNumber>, user: UserId, shown: ShownPresence },
    /// Answer the subscription of this session.
    Answer { session: SessionNumber, re: u64, users: Vec<(UserId, ShownPresence)> },
}

#[derive(Debug, Clone, Copy)]
pub(super) struct PresenceTime {
    /// Time of this process's clock, for timeouts.
    pub(super) ms: u64,
    /// Time of day, for users.
    pub(super) unix_ms: u64,
}

/// The state of the cluster as this node sees it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct ClusterView {
    /// The leader of each shard, from shard 1 on.
    pub(super) leaders: Vec<Option<NodeId>>,
    /// The members, with this node. The flag is true if the member can be reached.
    pub(super) nodes: Vec<(NodeId, bool)>,
}

impl ClusterView {
    fn reaches(&self, node: NodeId) -> bool {
        self.nodes.iter().any(|(other, reached)| *other == node && *reached)
    }

    /// The shards and their leaders.
    fn shards(&self) -> impl Iterator<Item = (ShardId, Option<NodeId>)> {
        (1..).map(ShardId).zip(self.leaders.iter().copied())
    }
}

pub(super) struct PresenceCore {
    node: NodeId,
    local: LocalPresence,
    home: PresenceHome,
    effects: Vec<PresenceEffect>,
}

impl PresenceCore {
    /// `incarnation` identifies this process.
    pub(super) fn new(node: NodeId, shards: u16, incarnation: u64) -> Self {
        let local = LocalPresence::new(shards, incarnation);
        Self { node, local, home: PresenceHome::new(node, shards, incarnation), effects: Vec::new() }
    }

    pub(super) fn input(&mut self, now: PresenceTime, input: PresenceInput) {
        match input {
            PresenceInput::LoggedIn { session, key, platform } => self.local.on_login(session, key, platform),
            PresenceInput::AppearanceChanged { session, appearance } => self.local.set_appearance(session, appearance),
            PresenceInput::Ended { session } => self.local.on_session_ended(session),
            PresenceInput::Subscribe { session, re, users } => {
                self.local.subscribe(now, session, re, users, &mut self.effects);
            }
            PresenceInput::Unsubscribe { session, users } => self.local.unsubscribe(session, users),
            PresenceInput::PeerMessage { from, message: note } => self.on_message(now, from, note),
            PresenceInput::PeerLost { peer } => self.on_peer_lost(peer),
            PresenceInput::FactsRead { key, number, facts } => {
                self.home.on_facts_read(now, &key, number, facts, &mut self.effects)
            }
            PresenceInput::PrivacySet { key } => self.home.on_privacy_set(&key, &mut self.effects),
        }
    }

    /// Handles timeouts and changes of the cluster. Called regularly, not for every input, because there may be many.
    pub(super) fn tick(&mut self, now: PresenceTime, cluster_view: &ClusterView) {
        self.home.tick(now, cluster_view, &mut self.effects);
        self.local.tick(now, self.node, cluster_view, &mut self.effects);
    }

    /// Returns the effects of the inputs or of a tick.
    pub(super) fn settle(&mut self, now: PresenceTime) -> Vec<PresenceEffect> {
        self.local.report_changes(now);
        loop {
            let messages: Vec<_> = self.local.take_messages().into_iter().chain(self.home.take_messages()).collect();
            if messages.is_empty() {
                return std::mem::take(&mut self.effects);
            }
            for (to, message) in messages {
                if to == self.node {
                    self.on_message(now, to, message);
                } else {
                    self.effects.push(PresenceEffect::Send { to, message });
                }
            }
        }
    }

    /// Messages to the node may be lost.
    pub(super) fn on_peer_lost(&mut self, peer: NodeId) {
        self.local.on_peer_lost(peer);
        self.home.on_peer_lost(peer);
    }

    /// Repeats all updates, because some could not be delivered.
    pub(super) fn repeat_updates(&self) -> Vec<PresenceEffect> {
        self.local.repeat_updates()
    }

    pub(super) fn info(&self) -> PresenceInfo {
        let (sessions, watched) = self.local.sizes();
        let (homes, complete, users) = self.home.sizes();
        PresenceInfo { sessions, watched, homes, complete, users }
    }

    fn on_message(&mut self, now: PresenceTime, from: NodeId, message: PresenceMessage) {
        match message {
            PresenceMessage::Pull { shard, number, after } => self.local.send_page(from, shard, number, after),
            PresenceMessage::Changed { shard, incarnation, stamp, statuses } => {
                self.local.on_changed(from, shard, (incarnation, stamp), statuses, &mut self.effects);
            }
            PresenceMessage::Here { shard, .. } => self.home.request_pull(shard, from),
            PresenceMessage::Report { shard, incarnation, entries } => {
                self.home.on_report(now, from, shard, incarnation, entries, &mut self.effects);
            }
            PresenceMessage::Page { shard, number, incarnation, version, entries, more } => {
                let page = home::PulledPage { number, incarnation, version, entries, more };
                self.home.on_page(now, from, shard, page, &mut self.effects);
            }
        }
    }
}
