//! The sessions of this node, and the users to whom they have subscribed. Each change of this node's data about a user
//! gives its entry a higher version. The entry then goes to the leader of the user's home shard.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::ops::Bound;

use chat::ids::{NodeId, ShardId, UserId};
use chat::limits;
use chat::wire::{Appearance, PresenceState};

use super::super::message::{
    PresenceEntry, PresenceInterest, PresenceMessage, PresentDevice, ShownPresence, Status, UserKey,
};
use super::{ClusterView, PresenceEffect, PresenceTime};
use crate::messaging::delivery::message::SessionNumber;

struct PresentSession {
    key: UserKey,
    platform: String,
    appearance: Appearance,
    subscriptions: BTreeSet<UserKey>,
    pending_subscriptions: VecDeque<PendingSubscription>,
}

impl PresentSession {
    /// The device as others see it.
    fn device(&self) -> Option<PresentDevice> {
        let away = self.appearance == Appearance::Away;
        (self.appearance != Appearance::Invisible).then(|| PresentDevice { platform: self.platform.clone(), away })
    }
}

/// A subscription without an answer.
struct PendingSubscription {
    re: u64,
    users: Vec<UserKey>,
    until_ms: u64,
}

/// The data of this node about a user.
#[derive(Clone, Default)]
struct LocalUser {
    sessions: BTreeSet<SessionNumber>,
    subscribers: BTreeSet<SessionNumber>,
    /// The last presence from the leader, while there are subscribers.
    last_shown: Option<ShownPresence>,
    version: u64,
    reported_ms: Option<u64>,
    /// A session that ended before it was reported. It is reported once, or the user would not count as seen.
    short_visit: Option<PresentDevice>,
}

#[derive(Default, Clone)]
struct ShardLeader {
    node: Option<NodeId>,
    /// The leader has been asked to pull.
    is_announced: bool,
    /// Incarnation and stamp of the leader's last message.
    last_stamp: Option<(u64, u64)>,
}

type UserLocation = (ShardId, UserKey);

/// Users by shard, from shard 1 on, in the order in which they are pulled.
struct Users(Vec<BTreeMap<UserKey, LocalUser>>);

impl Users {
    fn get(&self, location: &UserLocation) -> Option<&LocalUser> {
        self.0.get(index(location.0)?)?.get(&location.1)
    }

    fn get_mut(&mut self, location: &UserLocation) -> Option<&mut LocalUser> {
        self.0.get_mut(index(location.0)?)?.get_mut(&location.1)
    }

    fn get_or_insert(&mut self, location: &UserLocation) -> Option<&mut LocalUser> {
        Some(self.0.get_mut(index(location.0)?)?.entry(location.1.clone()).or_default())
    }

    fn remove(&mut self, location: &UserLocation) {
        if let Some(users) = index(location.0).and_then(|index| self.0.get_mut(index)) {
            users.remove(&location.1);
        }
    }

    fn all(&self) -> impl Iterator<Item = (&UserKey, &LocalUser)> {
        self.0.iter().flatten()
    }

    fn after(&self, shard: ShardId, after: Option<UserKey>) -> impl Iterator<Item = (&UserKey, &LocalUser)> {
        let start = after.map_or(Bound::Unbounded, Bound::Excluded);
        let users = index(shard).and_then(|index| self.0.get(index));
        users.into_iter().flat_map(move |users| users.range((start.clone(), Bound::Unbounded)))
    }
}

fn index(shard: ShardId) -> Option<usize> {
    usize::from(shard.0).checked_sub(1)
}

pub(super) struct LocalPresence {
    incarnation: u64,
    shards: u16,
    version: u64,
    sessions: HashMap<SessionNumber, PresentSession>,
    users: Users,
    /// Users with changes that are not reported yet.
    changed: BTreeSet<UserLocation>,
    /// Sessions with subscriptions that wait for an answer.
    awaiting_answer: BTreeSet<SessionNumber>,
    leaders: Vec<ShardLeader>,
    messages: Vec<(NodeId, PresenceMessage)>,
}

impl LocalPresence {
    pub(super) fn new(shards: u16, incarnation: u64) -> Self {
        Self {
            incarnation,
            shards,
            version: 0,
            sessions: HashMap::new(),
            users: Users(vec![BTreeMap::new(); usize::from(shards)]),
            changed: BTreeSet::new(),
            awaiting_answer: BTreeSet::new(),
            leaders: vec![ShardLeader::default(); usize::from(shards)],
            messages: Vec::new(),
        }
    }

    pub(super) fn take_messages(&mut self) -> Vec<(NodeId, PresenceMessage)> {
        std::mem::take(&mut self.messages)
    }

    pub(super) fn sizes(&self) -> (usize, usize) {
        (self.sessions.len(), self.users.all().filter(|(_, user)| !user.subscribers.is_empty()).count())
    }

    fn locate(&self, key: UserKey) -> UserLocation {
        (ShardId::of_user(&key.app, &key.user, self.shards), key)
    }

    // --- sessions ------------------------------------------------------------------------------------------------

    pub(super) fn on_login(&mut self, session: SessionNumber, key: UserKey, platform: String) {
        let location = self.locate(key.clone());
        let (appearance, subscriptions, asks) = Default::default();
        self.sessions
            .insert(session, PresentSession { key, platform, appearance, subscriptions, pending_subscriptions: asks });
        if let Some(user) = self.users.get_or_insert(&location) {
            user.sessions.insert(session);
            self.mark_changed(location);
        }
    }

    pub(super) fn set_appearance(&mut self, session: SessionNumber, appearance: Appearance) {
        let Some(info) = self.sessions.get_mut(&session) else { return };
        if std::mem::replace(&mut info.appearance, appearance) != appearance {
            let key = info.key.clone();
            self.mark_changed(self.locate(key));
        }
    }

    /// Only this session ends. Other sessions of the same user are not affected.
    pub(super) fn on_session_ended(&mut self, session: SessionNumber) {
        let Some(ended) = self.sessions.remove(&session) else { return };
        self.awaiting_answer.remove(&session);
        let device = ended.device();
        for key in ended.subscriptions {
            self.remove_subscriber(session, key);
        }
        let location = self.locate(ended.key);
        if let Some(user) = self.users.get_mut(&location) {
            user.sessions.remove(&session);
            if user.reported_ms.is_none() && device.is_some() {
                user.short_visit = device;
            }
        }
        self.mark_changed(location);
    }

    pub(super) fn subscribe(
        &mut self,
        now: PresenceTime,
        session: SessionNumber,
        re: u64,
        users: Vec<UserId>,
        effects: &mut Vec<PresenceEffect>,
    ) {
        let Some(app) = self.sessions.get(&session).map(|session| session.key.app.clone()) else { return };
        let users: Vec<UserKey> = users.into_iter().map(|user| UserKey { app: app.clone(), user }).collect();
        for key in &users {
            let location = self.locate(key.clone());
            let Some(user) = self.users.get_or_insert(&location) else { continue };
            if user.subscribers.insert(session) && user.subscribers.len() == 1 {
                self.mark_changed(location);
            }
        }
        if let Some(subscriber) = self.sessions.get_mut(&session) {
            subscriber.subscriptions.extend(users.iter().cloned());
            subscriber.pending_subscriptions.push_back(PendingSubscription {
                re,
                users,
                until_ms: now.ms + limits::PRESENCE_ANSWER_MS,
            });
            self.awaiting_answer.insert(session);
        }
        self.answer(Some(now), session, effects);
    }

    pub(super) fn unsubscribe(&mut self, session: SessionNumber, users: Vec<UserId>) {
        let Some(subscriber) = self.sessions.get_mut(&session) else { return };
        let app = subscriber.key.app.clone();
        let keys = users.into_iter().map(|user| UserKey { app: app.clone(), user });
        let keys: Vec<UserKey> = keys.filter(|key| subscriber.subscriptions.remove(key)).collect();
        for key in keys {
            self.remove_subscriber(session, key);
        }
    }

    fn remove_subscriber(&mut self, session: SessionNumber, key: UserKey) {
        let location = self.locate(key);
        let Some(user) = self.users.get_mut(&location) else { return };
        user.subscribers.remove(&session);
        if user.subscribers.is_empty() {
            // The leader sends no more updates about the user.
            user.last_shown = None;
            self.mark_changed(location);
        }
    }

    fn mark_changed(&mut self, location: UserLocation) {
        self.version += 1;
        if let Some(user) = self.users.get_mut(&location) {
            user.version = self.version;
            self.changed.insert(location);
        }
    }

    /// Answers the subscriptions of a session whose users are all known. After its timeout, a subscription is answered
    /// with the known ones.
    fn answer(&mut self, now: Option<PresenceTime>, session: SessionNumber, effects: &mut Vec<PresenceEffect>) {
        let Some(subscriber) = self.sessions.get_mut(&session) else { return };
        let users = &self.users;
        let shards = self.shards;
        let last_shown = |key: &UserKey| {
            let location = (ShardId::of_user(&key.app, &key.user, shards), key.clone());
            users.get(&location).and_then(|user| user.last_shown.clone())
        };
        subscriber.pending_subscriptions.retain(|pending| {
            let due = now.is_some_and(|now| now.ms >= pending.until_ms);
            let shown: Vec<_> =
                pending.users.iter().filter_map(|key| Some((key.user.clone(), last_shown(key)?))).collect();
            // Users from whom the session has unsubscribed meanwhile are not awaited.
            let awaited = pending.users.iter().filter(|key| subscriber.subscriptions.contains(key)).count();
            if shown.len() < awaited && !due {
                return true;
            }
            effects.push(PresenceEffect::Answer { session, re: pending.re, users: shown });
            false
        });
        if subscriber.pending_subscriptions.is_empty() {
            self.awaiting_answer.remove(&session);
        }
    }

    // --- leaders -------------------------------------------------------------------------------------------------

    pub(super) fn tick(
        &mut self,
        now: PresenceTime,
        own: NodeId,
        cluster_view: &ClusterView,
        effects: &mut Vec<PresenceEffect>,
    ) {
        for (leader, (shard, node)) in self.leaders.iter_mut().zip(cluster_view.shards()) {
            if leader.node != node {
                *leader = ShardLeader { node, is_announced: false, last_stamp: None };
            }
            let Some(node) = node.filter(|node| *node == own || cluster_view.reaches(*node)) else { continue };
            if !std::mem::replace(&mut leader.is_announced, true) {
                self.messages.push((node, PresenceMessage::Here { shard, incarnation: self.incarnation }));
            }
        }
        let sessions: Vec<SessionNumber> = self.awaiting_answer.iter().copied().collect();
        for session in sessions {
            self.answer(Some(now), session, effects);
        }
    }

    /// Reports changes to the leaders. The first change of a user is reported at once, and later ones after an
    /// interval.
    pub(super) fn report_changes(&mut self, now: PresenceTime) {
        let mut entries: BTreeMap<(NodeId, ShardId), Vec<PresenceEntry>> = BTreeMap::new();
        let locations: Vec<UserLocation> = self.changed.iter().cloned().collect();
        for location in locations {
            let Some(leader) = self.leader(location.0).filter(|leader| leader.is_announced) else { continue };
            let (Some(node), Some(user)) = (leader.node, self.users.get(&location)) else { continue };
            if user.reported_ms.is_some_and(|at_ms| now.ms < at_ms + limits::PRESENCE_REPORT_MS) {
                continue;
            }
            entries.entry((node, location.0)).or_default().push(self.entry(&location.1, user));
            self.changed.remove(&location);
            let Some(user) = self.users.get_mut(&location) else { continue };
            let has_left = user.short_visit.take().is_some();
            // Only users with sessions here have to wait, because these may come and go again and again.
            user.reported_ms = (has_left || !user.sessions.is_empty()).then_some(now.ms);
            if has_left {
                self.mark_changed(location);
            } else if user.sessions.is_empty() && user.subscribers.is_empty() {
                self.users.remove(&location);
            }
        }
        for ((node, shard), entries) in entries {
            for entries in entries.chunks(limits::PRESENCE_PAGE) {
                let incarnation = self.incarnation;
                let entries = entries.to_vec();
                self.messages.push((node, PresenceMessage::Report { shard, incarnation, entries }));
            }
        }
    }

    fn leader(&self, shard: ShardId) -> Option<&ShardLeader> {
        self.leaders.get(index(shard)?)
    }

    fn entry(&self, key: &UserKey, user: &LocalUser) -> PresenceEntry {
        let sessions = user.sessions.iter().filter_map(|session| self.sessions.get(session));
        let watch = match &user.last_shown {
            _ if user.subscribers.is_empty() => PresenceInterest::No,
            None => PresenceInterest::Fresh,
            Some(shown) => PresenceInterest::Held { there: shown.state != PresenceState::Offline },
        };
        let devices = sessions.filter_map(PresentSession::device).chain(user.short_visit.clone()).collect();
        PresenceEntry { key: key.clone(), version: user.version, devices, watch }
    }

    pub(super) fn send_page(&mut self, from: NodeId, shard: ShardId, number: u64, after: Option<UserKey>) {
        let mut entries = self
            .users
            .after(shard, after)
            .map(|(key, user)| self.entry(key, user))
            .filter(|entry| !entry.is_empty())
            .take(limits::PRESENCE_PAGE + 1)
            .collect::<Vec<_>>();
        let more = entries.len() > limits::PRESENCE_PAGE;
        entries.truncate(limits::PRESENCE_PAGE);
        let incarnation = self.incarnation;
        let version = self.version;
        self.messages.push((from, PresenceMessage::Page { shard, number, incarnation, version, entries, more }));
    }

    pub(super) fn on_changed(
        &mut self,
        from: NodeId,
        shard: ShardId,
        stamp: (u64, u64),
        statuses: Vec<Status>,
        effects: &mut Vec<PresenceEffect>,
    ) {
        let leader = index(shard).and_then(|index| self.leaders.get_mut(index));
        // This node does not know the new leader yet. That leader will pull, and send the presence again.
        let Some(leader) = leader.filter(|leader| leader.node == Some(from)) else { return };
        let late = leader.last_stamp.is_some_and(|(incarnation, last)| incarnation == stamp.0 && stamp.1 < last);
        if late {
            return;
        }
        leader.last_stamp = Some(stamp);
        let mut answerable = BTreeSet::new();
        for Status { key, shown } in statuses {
            let user_id = key.user.clone();
            let Some(user) = self.users.get_mut(&(shard, key.clone())) else { continue };
            if user.subscribers.is_empty() || user.last_shown.as_ref() == Some(&shown) {
                continue;
            }
            let first = user.last_shown.replace(shown.clone()).is_none();
            // Sessions that wait for an answer get the presence with it.
            let waits = |session: &SessionNumber| {
                let asks = self.sessions.get(session).map(|session| &session.pending_subscriptions);
                asks.is_some_and(|asks| asks.iter().any(|ask| ask.users.contains(&key)))
            };
            let (waiting, to_update): (Vec<_>, Vec<_>) =
                user.subscribers.iter().partition(|session| first && waits(session));
            answerable.extend(waiting);
            if !to_update.is_empty() {
                effects.push(PresenceEffect::Push { sessions: to_update, user: user_id, shown });
            }
        }
        for session in answerable {
            self.answer(None, session, effects);
        }
    }

    pub(super) fn on_peer_lost(&mut self, peer: NodeId) {
        for leader in self.leaders.iter_mut().filter(|leader| leader.node == Some(peer)) {
            leader.is_announced = false;
        }
    }

    pub(super) fn repeat_updates(&self) -> Vec<PresenceEffect> {
        let watched = self.users.all().filter(|(_, user)| !user.subscribers.is_empty());
        watched
            .filter_map(|(key, user)| {
                let sessions = user.subscribers.iter().copied().collect();
                Some(PresenceEffect::Push { sessions, user: key.user.clone(), shown: user.last_shown.clone()? })
            })
            .collect()
    }
}
