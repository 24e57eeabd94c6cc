//! The shards that this node leads. It pulls the data about their users from every node: as soon as it leads, and when
//! a node returns or asks for it. After that it receives the changes.

use std::collections::{BTreeMap, BTreeSet};

use chat::ids::{NodeId, ShardId};
use chat::limits;

use super::super::message::{PresenceEntry, PresenceFacts, PresenceInterest, PresenceMessage, Status, UserKey};
use super::user::{HomeUser, NodePresence};
use super::{ClusterView, PresenceEffect, PresenceTime};

/// The state of one node as a source of data for one shard.
#[derive(Default)]
struct ShardSource {
    /// The process of the last pull.
    incarnation: Option<u64>,
    /// The last pull includes all reports of that process up to this version.
    pulled_version: u64,
    pull_number: u64,
    pull: Option<Pull>,
    /// A pull has to be started, even if one is in flight.
    needs_pull: bool,
    /// A pull has been completed.
    is_pulled: bool,
    lost_ms: Option<u64>,
    /// The node has been lost for so long that its sessions must have ended.
    is_gone: bool,
}

struct Pull {
    number: u64,
    /// The first page has arrived.
    has_begun: bool,
    after: Option<UserKey>,
    asked_ms: u64,
}

/// A page of a pull.
pub(super) struct PulledPage {
    pub(super) number: u64,
    pub(super) incarnation: u64,
    pub(super) version: u64,
    pub(super) entries: Vec<PresenceEntry>,
    pub(super) more: bool,
}

#[derive(Default)]
struct HomeShard {
    sources: BTreeMap<NodeId, ShardSource>,
    users: BTreeMap<UserKey, HomeUser>,
    /// Users to update with the next tick.
    needs_tick: BTreeSet<UserKey>,
    /// Presence to send to nodes with subscribers.
    pending_statuses: BTreeMap<NodeId, Vec<Status>>,
}

impl HomeShard {
    /// Returns true if the data of all nodes is known. Then a user without an entry is offline.
    fn is_complete(&self) -> bool {
        !self.sources.is_empty() && self.sources.values().all(|source| source.is_pulled || source.is_gone)
    }

    /// Removes the entries of a node, except those of one pull. Returns the users that this affects.
    fn remove_node(&mut self, node: NodeId, except_pull: Option<u64>) -> Vec<UserKey> {
        let remove_old = |user: &mut HomeUser| {
            let stored = user.nodes.get(&node)?;
            if Some(stored.pull_number) != except_pull { user.nodes.remove(&node) } else { None }
        };
        let touched = self.users.iter_mut().filter_map(|(key, user)| remove_old(user).map(|_| key.clone()));
        touched.collect()
    }
}

pub(super) struct PresenceHome {
    node: NodeId,
    incarnation: u64,
    shard_count: u16,
    led_shards: BTreeMap<ShardId, HomeShard>,
    /// Last number of a pull, a read or a message.
    last_number: u64,
    messages: Vec<(NodeId, PresenceMessage)>,
}

impl PresenceHome {
    pub(super) fn new(node: NodeId, shards: u16, incarnation: u64) -> Self {
        Self {
            node,
            incarnation,
            shard_count: shards,
            led_shards: BTreeMap::new(),
            last_number: 0,
            messages: Vec::new(),
        }
    }

    pub(super) fn take_messages(&mut self) -> Vec<(NodeId, PresenceMessage)> {
        for (shard, led) in &mut self.led_shards {
            for (node, statuses) in std::mem::take(&mut led.pending_statuses) {
                for statuses in statuses.chunks(limits::PRESENCE_PAGE) {
                    self.last_number += 1;
                    let incarnation = self.incarnation;
                    let stamp = self.last_number;
                    let statuses = statuses.to_vec();
                    let message = PresenceMessage::Changed { shard: *shard, incarnation, stamp, statuses };
                    self.messages.push((node, message));
                }
            }
        }
        std::mem::take(&mut self.messages)
    }

    pub(super) fn sizes(&self) -> (usize, usize, usize) {
        let complete = self.led_shards.values().filter(|shard| shard.is_complete()).count();
        (self.led_shards.len(), complete, self.led_shards.values().map(|shard| shard.users.len()).sum())
    }

    // --- leaders and sources -------------------------------------------------------------------------------------

    pub(super) fn tick(&mut self, now: PresenceTime, cluster_view: &ClusterView, effects: &mut Vec<PresenceEffect>) {
        for (shard, leader) in cluster_view.shards() {
            if leader == Some(self.node) {
                self.led_shards.entry(shard).or_default();
            } else if let Some(led) = self.led_shards.remove(&shard) {
                // The next leader learns only who is online now.
                let left = led.users.into_iter().filter_map(|(key, user)| Some((key, user.unsaved_last_seen()?)));
                effects.extend(left.map(|(key, at_ms)| PresenceEffect::SaveLastSeen { shard, key, at_ms }));
            }
        }
        for shard in self.led_shards.keys().copied().collect::<Vec<_>>() {
            let before = self.led_shards.get(&shard).is_some_and(HomeShard::is_complete);
            for key in self.update_sources(now, shard, cluster_view) {
                self.update_user(now, shard, &key, effects);
            }
            let Some(led) = self.led_shards.get_mut(&shard) else { continue };
            let restless = std::mem::take(&mut led.needs_tick);
            // Presence that was uncertain until now can be sent.
            let all = (led.is_complete() != before).then(|| led.users.keys().cloned().collect::<Vec<_>>());
            for key in all.unwrap_or_else(|| restless.into_iter().collect()) {
                self.update_user(now, shard, &key, effects);
            }
        }
    }

    /// Updates the state of the nodes. Returns the users about whom less is known than before.
    fn update_sources(&mut self, now: PresenceTime, shard: ShardId, cluster_view: &ClusterView) -> Vec<UserKey> {
        let Some(led) = self.led_shards.get_mut(&shard) else { return Vec::new() };
        let members: BTreeMap<NodeId, bool> = cluster_view.nodes.iter().copied().collect();
        let mut removed = Vec::new();
        let mut to_pull = Vec::new();
        led.sources.retain(|node, _| {
            let member = members.contains_key(node);
            if !member {
                removed.push(*node);
            }
            member
        });
        for (node, reached) in members {
            let new = || ShardSource { needs_pull: true, ..ShardSource::default() };
            let source = led.sources.entry(node).or_insert_with(new);
            if reached || node == self.node {
                source.needs_pull |= source.lost_ms.take().is_some();
                source.is_gone = false;
                let overdue = |pull: &Pull| now.ms >= pull.asked_ms + limits::PRESENCE_AGAIN_MS;
                if source.needs_pull || source.pull.as_ref().is_some_and(overdue) {
                    to_pull.push(node);
                }
                continue;
            }
            let lost_ms = *source.lost_ms.get_or_insert(now.ms);
            if !source.is_gone && now.ms >= lost_ms + limits::PRESENCE_LOST_MS {
                *source = ShardSource { is_gone: true, lost_ms: Some(lost_ms), ..ShardSource::default() };
                removed.push(node);
            }
        }
        let touched = removed.into_iter().flat_map(|node| led.remove_node(node, None)).collect();
        for node in to_pull {
            self.pull(now, shard, node);
        }
        touched
    }

    /// Starts a pull if one is needed. Otherwise it repeats the request for the next page.
    fn pull(&mut self, now: PresenceTime, shard: ShardId, node: NodeId) {
        let Some(source) = self.led_shards.get_mut(&shard).and_then(|led| led.sources.get_mut(&node)) else { return };
        if std::mem::take(&mut source.needs_pull) {
            self.last_number += 1;
            source.pull = Some(Pull { number: self.last_number, has_begun: false, after: None, asked_ms: now.ms });
        }
        let Some(pull) = &mut source.pull else { return };
        pull.asked_ms = now.ms;
        let number = pull.number;
        let after = pull.after.clone();
        self.messages.push((node, PresenceMessage::Pull { shard, number, after }));
    }

    pub(super) fn request_pull(&mut self, shard: ShardId, node: NodeId) {
        if let Some(source) = self.led_shards.get_mut(&shard).and_then(|led| led.sources.get_mut(&node)) {
            source.needs_pull = true;
        }
    }

    pub(super) fn on_peer_lost(&mut self, peer: NodeId) {
        for led in self.led_shards.values_mut() {
            if let Some(source) = led.sources.get_mut(&peer) {
                source.needs_pull = true;
            }
        }
    }

    // --- data of nodes -------------------------------------------------------------------------------------------

    pub(super) fn on_report(
        &mut self,
        now: PresenceTime,
        from: NodeId,
        shard: ShardId,
        incarnation: u64,
        entries: Vec<PresenceEntry>,
        effects: &mut Vec<PresenceEffect>,
    ) {
        let Some(led) = self.led_shards.get_mut(&shard) else { return };
        let Some(source) = led.sources.get_mut(&from) else { return };
        if source.incarnation != Some(incarnation) {
            // The next pull will include the entries.
            source.needs_pull |= source.pull.is_none();
            return;
        }
        // Before the first page arrives, the entries belong to the previous pull, because the page may be newer.
        let pulling = source.pull.as_ref().filter(|pull| pull.has_begun);
        let floor = source.pulled_version;
        let pull_number = pulling.map_or(source.pull_number, |pull| pull.number);
        for entry in entries.into_iter().filter(|entry| entry.version > floor) {
            let key = entry.key.clone();
            if self.apply_entry(shard, from, entry, pull_number) {
                self.update_user(now, shard, &key, effects);
            }
        }
    }

    pub(super) fn on_page(
        &mut self,
        now: PresenceTime,
        from: NodeId,
        shard: ShardId,
        page: PulledPage,
        effects: &mut Vec<PresenceEffect>,
    ) {
        let Some(led) = self.led_shards.get_mut(&shard) else { return };
        let Some(source) = led.sources.get_mut(&from) else { return };
        let PulledPage { number, incarnation, version, entries, more } = page;
        // The page is from an older pull, or it was requested twice.
        let Some(pull) = source.pull.as_mut().filter(|pull| pull.number == number) else { return };
        let last = entries.last().map(|entry| entry.key.clone());
        if pull.has_begun && last.is_some() && last <= pull.after {
            return;
        }
        if pull.has_begun && source.incarnation != Some(incarnation) {
            source.needs_pull = true;
            return;
        }
        if !std::mem::replace(&mut pull.has_begun, true) {
            source.pulled_version = version;
            source.incarnation = Some(incarnation);
        }
        pull.after = last.or(pull.after.take());
        pull.asked_ms = now.ms;
        let after = pull.after.clone();
        let mut touched = Vec::new();
        for entry in entries {
            let key = entry.key.clone();
            if self.apply_entry(shard, from, entry, number) {
                touched.push(key);
            }
        }
        if more {
            self.messages.push((from, PresenceMessage::Pull { shard, number, after }));
        } else {
            touched.extend(self.on_pull_done(shard, from, number));
        }
        for key in touched {
            self.update_user(now, shard, &key, effects);
        }
    }

    /// Called when everything was pulled. Entries that were not part of the pull are outdated.
    fn on_pull_done(&mut self, shard: ShardId, node: NodeId, number: u64) -> Vec<UserKey> {
        let Some(led) = self.led_shards.get_mut(&shard) else { return Vec::new() };
        let before = led.is_complete();
        if let Some(source) = led.sources.get_mut(&node) {
            source.is_pulled = true;
            source.pull_number = number;
            source.pull = None;
        }
        let forgotten = led.remove_node(node, Some(number));
        if led.is_complete() == before { forgotten } else { led.users.keys().cloned().collect() }
    }

    /// Stores an entry of a node, unless there is a newer one. Returns true if the user may have changed.
    fn apply_entry(&mut self, shard: ShardId, node: NodeId, entry: PresenceEntry, pull_number: u64) -> bool {
        let Some(led) = self.led_shards.get_mut(&shard) else { return false };
        if entry.is_empty() {
            let user = led.users.get_mut(&entry.key);
            return user.is_some_and(|user| user.nodes.remove(&node).is_some());
        }
        let PresenceEntry { key, version, devices, watch } = entry;
        let user = led.users.entry(key).or_default();
        let newer =
            user.nodes.get(&node).is_some_and(|stored| stored.pull_number == pull_number && stored.version > version);
        if !newer {
            // The node may have missed a message, so it receives the presence again.
            user.nodes.insert(node, Box::new(NodePresence { version, pull_number, devices, watch, last_sent: None }));
        }
        !newer
    }

    // --- updates -------------------------------------------------------------------------------------------------

    fn update_user(&mut self, now: PresenceTime, shard: ShardId, key: &UserKey, effects: &mut Vec<PresenceEffect>) {
        let Some(led) = self.led_shards.get_mut(&shard) else { return };
        let complete = led.is_complete();
        let Some(user) = led.users.get_mut(key) else { return };
        user.update(now, complete);
        if user.needs_facts() {
            self.last_number += 1;
            user.pending_read = Some(self.last_number);
            effects.push(PresenceEffect::ReadFacts { shard, key: key.clone(), number: self.last_number });
        }
        let nodes: Vec<(NodeId, PresenceInterest)> =
            user.nodes.iter().map(|(node, presence)| (*node, presence.watch)).collect();
        for (node, watch) in nodes.into_iter().filter(|(_, watch)| *watch != PresenceInterest::No) {
            let Some(shown) = user.shown(complete, watch) else { continue };
            let Some(presence) = user.nodes.get_mut(&node) else { continue };
            if presence.last_sent.as_ref() != Some(&shown) {
                presence.last_sent = Some(shown.clone());
                led.pending_statuses.entry(node).or_default().push(Status { key: key.clone(), shown });
            }
        }
        if let Some(at_ms) = user.take_last_seen(now) {
            effects.push(PresenceEffect::SaveLastSeen { shard, key: key.clone(), at_ms });
        }
        if user.needs_tick() {
            led.needs_tick.insert(key.clone());
        }
        if user.is_empty() {
            led.users.remove(key);
        }
    }

    fn user(&mut self, key: &UserKey) -> Option<(ShardId, &mut HomeUser)> {
        let shard = ShardId::of_user(&key.app, &key.user, self.shard_count);
        Some((shard, self.led_shards.get_mut(&shard)?.users.get_mut(key)?))
    }

    pub(super) fn on_facts_read(
        &mut self,
        now: PresenceTime,
        key: &UserKey,
        number: u64,
        facts: Option<PresenceFacts>,
        effects: &mut Vec<PresenceEffect>,
    ) {
        let Some((shard, user)) = self.user(key) else { return };
        // A newer read is in flight.
        if user.pending_read != Some(number) {
            return;
        }
        user.pending_read = None;
        if facts.is_some() {
            user.facts = facts;
            user.facts_are_stale = false;
            return self.update_user(now, shard, key, effects);
        }
        // The next tick repeats the read.
        if let Some(led) = self.led_shards.get_mut(&shard) {
            led.needs_tick.insert(key.clone());
        }
    }

    pub(super) fn on_privacy_set(&mut self, key: &UserKey, effects: &mut Vec<PresenceEffect>) {
        self.last_number += 1;
        let number = self.last_number;
        let Some((shard, user)) = self.user(key) else { return };
        user.pending_read = Some(number);
        user.facts_are_stale = true;
        effects.push(PresenceEffect::ReadFacts { shard, key: key.clone(), number });
    }
}
