//! Runs the cores of three nodes with the connections between them. Messages wait until they are delivered or lost,
//! leaders change, and nodes learn this at different times.
//!
//! Long because the simulated cluster and its tests are read together.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use chat::ids::AppId;
use chat::limits;
use chat::state::record::Privacy;
use chat::wire::{Appearance, Audience, PresenceState};
use proptest::prelude::*;

use super::super::message::PresenceFacts;
use super::*;

const NODES: u64 = 3;
const SHARDS: u16 = 2;
/// Time of day at the start.
const UNIX_MS: u64 = 1_700_000_000_000;
/// Long enough for all timeouts.
const REST_MS: u64 = 30_000;

fn key(name: &str) -> UserKey {
    UserKey { app: AppId::new("main").unwrap(), user: UserId::new(name).unwrap() }
}

fn id(name: &str) -> UserId {
    UserId::new(name).unwrap()
}

/// A client, with the presence that it sees.
struct Client {
    node: NodeId,
    user: UserId,
    platform: &'static str,
    appearance: Appearance,
    subscribed: BTreeSet<UserId>,
    sees: BTreeMap<UserId, ShownPresence>,
    /// Everything that it received, in order.
    received: Vec<(UserId, PresenceState)>,
    answers: usize,
}

struct World {
    now_ms: u64,
    incarnations: u64,
    cores: BTreeMap<NodeId, PresenceCore>,
    queues: BTreeMap<(NodeId, NodeId), VecDeque<PresenceMessage>>,
    /// The leaders that each node knows.
    views: BTreeMap<NodeId, Vec<Option<NodeId>>>,
    leaders: Vec<Option<NodeId>>,
    clients: BTreeMap<SessionNumber, Client>,
    sessions: SessionNumber,
    records: BTreeMap<UserKey, PresenceFacts>,
    saves: usize,
}

impl World {
    fn new() -> Self {
        let leaders = vec![Some(1); usize::from(SHARDS)];
        let mut world = Self {
            now_ms: 1_000_000,
            incarnations: 0,
            cores: BTreeMap::new(),
            queues: BTreeMap::new(),
            views: (1..=NODES).map(|node| (node, leaders.clone())).collect(),
            leaders,
            clients: BTreeMap::new(),
            sessions: 0,
            records: BTreeMap::new(),
            saves: 0,
        };
        (1..=NODES).for_each(|node| world.start(node));
        world.run(300);
        world
    }

    fn start(&mut self, node: NodeId) {
        self.incarnations += 1;
        self.cores.entry(node).or_insert_with(|| PresenceCore::new(node, SHARDS, self.incarnations));
    }

    fn kill(&mut self, node: NodeId) {
        self.cores.remove(&node);
        self.clients.retain(|_, client| client.node != node);
        for other in 1..=NODES {
            self.disconnect(node, other);
            self.disconnect(other, node);
        }
    }

    /// Breaks a connection, and loses the messages on it. The connection is restored at once if both nodes run.
    fn disconnect(&mut self, from: NodeId, to: NodeId) {
        self.queues.remove(&(from, to));
        if let Some(core) = self.cores.get_mut(&from) {
            core.input(now(self.now_ms), PresenceInput::PeerLost { peer: to });
        }
    }

    fn lead(&mut self, shard: u16, leader: Option<NodeId>) {
        self.leaders[usize::from(shard)] = leader;
    }

    fn lead_all(&mut self, leader: NodeId) {
        self.leaders = vec![Some(leader); usize::from(SHARDS)];
    }

    fn learn(&mut self, node: NodeId) {
        self.views.insert(node, self.leaders.clone());
    }

    fn input(&mut self, node: NodeId, input: PresenceInput) {
        let now = now(self.now_ms);
        if let Some(core) = self.cores.get_mut(&node) {
            core.input(now, input);
            self.settle(node);
        }
    }

    fn tick(&mut self, node: NodeId) {
        let nodes = (1..=NODES).map(|other| (other, self.cores.contains_key(&other))).collect();
        let cluster_view = ClusterView { leaders: self.views[&node].clone(), nodes };
        if let Some(core) = self.cores.get_mut(&node) {
            core.tick(now(self.now_ms), &cluster_view);
            self.settle(node);
        }
    }

    fn settle(&mut self, node: NodeId) {
        let Some(core) = self.cores.get_mut(&node) else { return };
        let effects = core.settle(now(self.now_ms));
        // Reads take time, so their results come after the other effects.
        let (looks, others): (Vec<_>, Vec<_>) =
            effects.into_iter().partition(|effect| matches!(effect, PresenceEffect::ReadFacts { .. }));
        for effect in others.into_iter().chain(looks) {
            self.run_effect(node, effect);
        }
    }

    fn run_effect(&mut self, node: NodeId, effect: PresenceEffect) {
        match effect {
            PresenceEffect::Send { to, message: note } if self.cores.contains_key(&to) => {
                self.queues.entry((node, to)).or_default().push_back(note);
            }
            PresenceEffect::Send { to, .. } => self.disconnect(node, to),
            PresenceEffect::ReadFacts { key, number, .. } => {
                let facts = Some(self.records.get(&key).copied().unwrap_or_default());
                self.input(node, PresenceInput::FactsRead { key, number, facts });
            }
            PresenceEffect::SaveLastSeen { key, at_ms, .. } => {
                self.saves += 1;
                let record = self.records.entry(key).or_default();
                record.last_seen_ms = record.last_seen_ms.max(Some(at_ms));
            }
            PresenceEffect::Push { sessions, user, shown } => {
                for session in sessions {
                    self.show(session, user.clone(), shown.clone());
                }
            }
            PresenceEffect::Answer { session, users, .. } => {
                if let Some(client) = self.clients.get_mut(&session) {
                    client.answers += 1;
                }
                users.into_iter().for_each(|(user, shown)| self.show(session, user, shown));
            }
        }
    }

    fn show(&mut self, session: SessionNumber, user: UserId, shown: ShownPresence) {
        let Some(client) = self.clients.get_mut(&session) else { return };
        if client.subscribed.contains(&user) {
            client.received.push((user.clone(), shown.state));
            client.sees.insert(user, shown);
        }
    }

    /// Delivers one message.
    fn deliver(&mut self, from: NodeId, to: NodeId) -> bool {
        let Some(message) = self.queues.get_mut(&(from, to)).and_then(VecDeque::pop_front) else { return false };
        self.input(to, PresenceInput::PeerMessage { from, message });
        true
    }

    fn deliver_all(&mut self) {
        loop {
            let lanes: Vec<_> = self.queues.keys().copied().collect();
            let any = lanes.into_iter().fold(false, |any, (from, to)| self.deliver(from, to) || any);
            if !any {
                return;
            }
        }
    }

    fn pass(&mut self, ms: u64) {
        self.now_ms += ms;
        for node in 1..=NODES {
            self.tick(node);
        }
    }

    /// Lets time pass, and delivers all messages.
    fn run(&mut self, ms: u64) {
        for _ in 0..ms.div_ceil(100) {
            self.pass(100);
            self.deliver_all();
        }
    }

    fn come(&mut self, node: NodeId, name: &str, platform: &'static str) -> SessionNumber {
        self.sessions += 1;
        let client = Client {
            node,
            user: id(name),
            platform,
            appearance: Appearance::Online,
            subscribed: BTreeSet::new(),
            sees: BTreeMap::new(),
            received: Vec::new(),
            answers: 0,
        };
        let session = self.sessions;
        self.clients.insert(session, client);
        self.input(node, PresenceInput::LoggedIn { session, key: key(name), platform: platform.to_owned() });
        session
    }

    fn go(&mut self, session: SessionNumber) {
        if let Some(client) = self.clients.remove(&session) {
            self.input(client.node, PresenceInput::Ended { session });
        }
    }

    fn appear(&mut self, session: SessionNumber, appearance: Appearance) {
        let Some(client) = self.clients.get_mut(&session) else { return };
        client.appearance = appearance;
        let node = client.node;
        self.input(node, PresenceInput::AppearanceChanged { session, appearance });
    }

    fn subscribe(&mut self, session: SessionNumber, names: &[&str]) {
        let users: Vec<UserId> = names.iter().map(|name| id(name)).collect();
        let Some(client) = self.clients.get_mut(&session) else { return };
        client.subscribed.extend(users.iter().cloned());
        let node = client.node;
        self.input(node, PresenceInput::Subscribe { session, re: 1, users });
    }

    fn unsubscribe(&mut self, session: SessionNumber, name: &str) {
        let Some(client) = self.clients.get_mut(&session) else { return };
        client.subscribed.remove(&id(name));
        client.sees.remove(&id(name));
        let node = client.node;
        self.input(node, PresenceInput::Unsubscribe { session, users: vec![id(name)] });
    }

    fn hide(&mut self, name: &str, online: Audience) {
        self.records.entry(key(name)).or_default().privacy = Privacy { online, ..Privacy::default() };
        for node in 1..=NODES {
            self.input(node, PresenceInput::PrivacySet { key: key(name) });
        }
    }

    /// The presence that others should see, by the simple rules.
    fn truth(&self, user: &UserId) -> (PresenceState, Vec<String>) {
        let record = self.records.get(&key(user.as_str())).copied().unwrap_or_default();
        let there = || {
            let of_user = self.clients.values().filter(|client| client.user == *user);
            of_user.filter(|client| client.appearance != Appearance::Invisible)
        };
        if record.privacy.online == Audience::Nobody || there().next().is_none() {
            return (PresenceState::Offline, Vec::new());
        }
        let away = there().all(|client| client.appearance == Appearance::Away);
        let platforms: BTreeSet<String> = there().map(|client| client.platform.to_owned()).collect();
        (if away { PresenceState::Away } else { PresenceState::Online }, platforms.into_iter().collect())
    }

    /// Restores everything, and waits until all timeouts are over.
    fn rest(&mut self) {
        for node in 1..=NODES {
            self.start(node);
        }
        for leader in self.leaders.iter_mut() {
            leader.get_or_insert(2);
        }
        for node in 1..=NODES {
            self.learn(node);
        }
        self.run(REST_MS);
    }

    fn wrong(&self) -> Vec<String> {
        let mut wrong = Vec::new();
        for (session, client) in &self.clients {
            for user in &client.subscribed {
                let seen = client.sees.get(user).map(|shown| (shown.state, shown.platforms.clone()));
                let truth = self.truth(user);
                if seen.as_ref() != Some(&truth) {
                    wrong.push(format!("session {session} sees {user} as {seen:?}, which is {truth:?}"));
                }
            }
        }
        wrong
    }

    fn heard(&self, session: SessionNumber) -> Vec<PresenceState> {
        self.clients[&session].received.iter().map(|(_, state)| *state).collect()
    }
}

fn now(ms: u64) -> PresenceTime {
    PresenceTime { ms, unix_ms: UNIX_MS + ms }
}

use PresenceState::{Away, Offline, Online};

/// Bob, on node 3, has subscribed to Alice. Node 1 leads.
fn watched() -> (World, SessionNumber) {
    let mut world = World::new();
    let bob = world.come(3, "bob", "web");
    world.subscribe(bob, &["alice", "nobody"]);
    world.run(500);
    world.clients.get_mut(&bob).unwrap().received.clear();
    (world, bob)
}

#[test]
fn a_subscription_is_answered_with_all_of_it_and_changes_follow() {
    let mut world = World::new();
    let bob = world.come(3, "bob", "web");
    let alice = world.come(2, "alice", "ios");
    world.run(200);
    world.subscribe(bob, &["alice", "nobody"]);
    assert_eq!(world.clients[&bob].answers, 0, "nothing is known yet");
    world.run(200);
    assert_eq!(world.clients[&bob].answers, 1);
    assert_eq!(world.heard(bob), [Online, Offline]);
    let again = world.come(1, "alice", "web");
    world.run(1_500);
    assert_eq!(world.clients[&bob].sees[&id("alice")].platforms, ["ios", "web"]);
    world.go(again);
    world.appear(alice, Appearance::Away);
    world.run(1_500);
    assert_eq!(world.heard(bob).last(), Some(&Away));
    world.go(alice);
    let gone_ms = UNIX_MS + world.now_ms;
    world.run(limits::PRESENCE_FADE_MS + 2_000);
    let seen = &world.clients[&bob].sees[&id("alice")];
    assert_eq!(seen.state, Offline);
    assert!(seen.last_seen_ms.is_some_and(|at_ms| at_ms.abs_diff(gone_ms) <= 2_000), "{seen:?}");
    assert_eq!((world.saves, world.records[&key("alice")].last_seen_ms), (1, seen.last_seen_ms));
}

#[test]
fn who_comes_back_elsewhere_was_never_gone_and_the_late_goodbye_of_the_old_session_changes_nothing() {
    let (mut world, bob) = watched();
    let old = world.come(2, "alice", "ios");
    world.run(300);
    // The old connection is dead, but no node knows it yet. The new one is on another node.
    let new = world.come(1, "alice", "ios");
    world.run(2_000);
    world.go(old);
    world.run(limits::PRESENCE_FADE_MS * 3);
    assert_eq!(world.heard(bob), [Online]);
    // The other order: first offline, and back before the delay is over.
    world.go(new);
    world.run(limits::PRESENCE_FADE_MS - 1_500);
    world.come(3, "alice", "ios");
    world.run(limits::PRESENCE_FADE_MS * 3);
    assert_eq!(world.heard(bob), [Online]);
}

#[test]
fn a_new_leader_pulls_and_no_user_is_offline_meanwhile() {
    let (mut world, bob) = watched();
    let alice = world.come(3, "alice", "ios");
    world.run(300);
    world.kill(1);
    world.lead_all(2);
    world.learn(2);
    world.pass(100);
    // The pull is in flight. Changes are not lost now, and they are not sent before all data is known.
    world.appear(alice, Appearance::Away);
    world.learn(3);
    world.run(2_000);
    assert_eq!(world.heard(bob), [Online, Away]);
    world.run(limits::PRESENCE_LOST_MS + limits::PRESENCE_FADE_MS * 2);
    assert_eq!(world.heard(bob), [Online, Away]);
    assert_eq!(world.wrong(), Vec::<String>::new());
}

#[test]
fn the_leader_changes_in_the_middle_of_a_pull_and_back_again() {
    let (mut world, bob) = watched();
    world.come(2, "alice", "ios");
    world.run(300);
    for leader in [2, 3, 1, 3] {
        world.lead_all(leader);
        for node in 1..=NODES {
            world.learn(node);
        }
        world.pass(100);
        // The request has arrived, but the answer has not.
        (1..=NODES).for_each(|to| _ = world.deliver(leader, to));
    }
    world.run(limits::PRESENCE_FADE_MS * 3);
    assert_eq!(world.heard(bob), [Online]);
    assert_eq!(world.wrong(), Vec::<String>::new());
}

#[test]
fn a_killed_node_takes_its_sessions_with_it_after_a_while_and_no_ghosts_stay() {
    let (mut world, bob) = watched();
    world.come(2, "alice", "ios");
    world.run(300);
    world.kill(2);
    world.run(limits::PRESENCE_LOST_MS - 500);
    assert_eq!(world.heard(bob), [Online]);
    world.run(limits::PRESENCE_FADE_MS + 1_500);
    assert_eq!(world.heard(bob), [Online, Offline]);

    // The leader fails as well, and the next one does not know its sessions.
    world.come(1, "alice", "ios");
    world.run(1_000);
    world.kill(1);
    world.start(2);
    world.lead_all(3);
    (2..=NODES).for_each(|node| world.learn(node));
    world.run(limits::PRESENCE_LOST_MS - 500);
    assert_eq!(world.heard(bob), [Online, Offline, Online]);
    world.run(limits::PRESENCE_FADE_MS + 1_500);
    assert_eq!(world.heard(bob), [Online, Offline, Online, Offline]);
    assert!(
        world.records[&key("alice")].last_seen_ms > Some(UNIX_MS),
        "the subscribers' nodes knew that she was online"
    );
}

#[test]
fn a_node_that_restarts_has_none_of_its_old_sessions() {
    let (mut world, bob) = watched();
    world.come(2, "alice", "ios");
    world.run(300);
    world.kill(2);
    world.start(2);
    world.run(limits::PRESENCE_FADE_MS + 1_000);
    assert_eq!(world.heard(bob), [Online, Offline]);
}

#[test]
fn a_goodbye_that_is_lost_on_the_way_is_found_out() {
    let (mut world, bob) = watched();
    let alice = world.come(2, "alice", "ios");
    world.run(1_500);
    world.go(alice);
    world.disconnect(2, 1);
    world.run(limits::PRESENCE_FADE_MS + 1_000);
    assert_eq!(world.heard(bob), [Online, Offline]);
    // An update is lost on its way to the subscribers.
    world.come(2, "alice", "ios");
    world.deliver(2, 1);
    world.disconnect(1, 3);
    world.run(2_000);
    assert_eq!(world.wrong(), Vec::<String>::new());
}

#[test]
fn a_report_that_is_older_than_what_is_pulled_makes_no_ghost() {
    let (mut world, bob) = watched();
    let phone = world.come(2, "alice", "ios");
    let tablet = world.come(2, "alice", "ios");
    world.run(1_500);
    world.disconnect(1, 2);
    world.go(phone);
    // The report of one session is in flight when the leader starts a new pull, and the other session ends.
    world.go(tablet);
    world.run(limits::PRESENCE_FADE_MS * 2);
    assert_eq!(world.heard(bob), [Online, Offline]);
}

#[test]
fn more_users_than_a_page_holds_are_pulled_page_by_page() {
    let (mut world, bob) = watched();
    let names: Vec<String> = (0..2 * limits::PRESENCE_PAGE + 9).map(|n| format!("u{n:04}")).collect();
    for name in &names {
        world.come(2, name, "ios");
    }
    for page in names.chunks(limits::PRESENCE_USERS) {
        world.subscribe(bob, &page.iter().map(String::as_str).collect::<Vec<_>>());
    }
    world.run(500);
    world.clients.get_mut(&bob).unwrap().received.clear();
    world.lead_all(2);
    (1..=NODES).for_each(|node| world.learn(node));
    world.run(limits::PRESENCE_FADE_MS * 2);
    assert_eq!(world.heard(bob), []);
    assert_eq!(world.wrong(), Vec::<String>::new());
}

#[test]
fn a_hidden_user_appears_as_one_who_never_was_there() {
    let (mut world, bob) = watched();
    let alice = world.come(2, "alice", "ios");
    world.run(1_000);
    world.hide("alice", Audience::Nobody);
    world.run(300);
    let sees = |world: &World, user: &str| world.clients[&bob].sees[&id(user)].clone();
    assert_eq!(sees(&world, "alice"), sees(&world, "nobody"));
    world.go(alice);
    world.run(limits::PRESENCE_FADE_MS * 2);
    assert_eq!(sees(&world, "alice"), sees(&world, "nobody"));
    world.hide("alice", Audience::Everyone);
    world.run(300);
    assert!(sees(&world, "alice").last_seen_ms.is_some());
}

#[test]
fn a_user_who_comes_and_goes_is_written_down_once_a_minute() {
    let mut world = World::new();
    for _ in 0..10 {
        let alice = world.come(2, "alice", "ios");
        world.run(1_000);
        world.go(alice);
        world.run(9_000);
    }
    assert!((1..=2).contains(&world.saves), "{}", world.saves);
    world.run(limits::LAST_SEEN_MS);
    let seen = world.records[&key("alice")].last_seen_ms.unwrap();
    assert!(seen + limits::LAST_SEEN_MS + 11_000 > UNIX_MS + world.now_ms, "the last time is stored in the end");
}

#[test]
fn a_visit_that_ends_before_it_is_reported_counts_as_seen() {
    let mut world = World::new();
    // Node 2 knows no leader to report to.
    world.views.insert(2, vec![None; usize::from(SHARDS)]);
    world.run(300);
    let session = world.come(2, "carol", "web");
    world.go(session);
    world.rest();
    assert!(world.records[&key("carol")].last_seen_ms.is_some());
    let watcher = world.come(1, "bob", "web");
    world.subscribe(watcher, &["carol"]);
    world.rest();
    assert_eq!(world.heard(watcher), [PresenceState::Offline]);
}

#[test]
fn a_leader_that_steps_down_stores_who_has_just_left() {
    let mut world = World::new();
    let session = world.come(2, "carol", "web");
    world.run(2_000);
    world.go(session);
    world.run(2_000);
    world.lead_all(3);
    world.rest();
    assert!(world.records[&key("carol")].last_seen_ms.is_some());
}

#[test]
fn an_answer_comes_though_one_user_cannot_be_known() {
    let mut world = World::new();
    world.lead_all(1);
    world.lead(0, None);
    (1..=NODES).for_each(|node| world.learn(node));
    let bob = world.come(3, "bob", "web");
    let names = ["a", "b", "c", "d", "e", "f", "g", "h"];
    world.subscribe(bob, &names);
    world.run(limits::PRESENCE_ANSWER_MS - 200);
    assert_eq!(world.clients[&bob].answers, 0);
    world.run(300);
    assert_eq!(world.clients[&bob].answers, 1);
    let known = world.clients[&bob].sees.len();
    assert!(known > 0 && known < names.len(), "{known}");
    world.rest();
    assert_eq!(world.clients[&bob].sees.len(), names.len(), "the others follow");
}

#[derive(Debug, Clone)]
enum Step {
    Come(NodeId, usize),
    Go(usize),
    Appear(usize, Appearance),
    Subscribe(usize, usize),
    Unsubscribe(usize, usize),
    Hide(usize, bool),
    Lead(u16, Option<NodeId>),
    Learn(NodeId),
    Kill(NodeId),
    Start(NodeId),
    Cut(NodeId, NodeId),
    Deliver(NodeId, NodeId),
    Pass(u64),
}

const NAMES: [&str; 4] = ["ann", "bob", "cid", "dan"];

fn step() -> impl Strategy<Value = Step> {
    let node = || 1..=NODES;
    let appearance = prop_oneof![Just(Appearance::Online), Just(Appearance::Away), Just(Appearance::Invisible)];
    prop_oneof![
        4 => (node(), 0..NAMES.len()).prop_map(|(node, user)| Step::Come(node, user)),
        3 => (0..8usize).prop_map(Step::Go),
        2 => (0..8usize, appearance).prop_map(|(session, appearance)| Step::Appear(session, appearance)),
        4 => (0..8usize, 0..NAMES.len()).prop_map(|(session, user)| Step::Subscribe(session, user)),
        1 => (0..8usize, 0..NAMES.len()).prop_map(|(session, user)| Step::Unsubscribe(session, user)),
        1 => (0..NAMES.len(), any::<bool>()).prop_map(|(user, hidden)| Step::Hide(user, hidden)),
        2 => (0..SHARDS, proptest::option::weighted(0.8, node())).prop_map(|(shard, leader)| Step::Lead(shard, leader)),
        4 => node().prop_map(Step::Learn),
        1 => node().prop_map(Step::Kill),
        2 => node().prop_map(Step::Start),
        1 => (node(), node()).prop_map(|(from, to)| Step::Cut(from, to)),
        16 => (node(), node()).prop_map(|(from, to)| Step::Deliver(from, to)),
        6 => (1..3_000u64).prop_map(Step::Pass),
    ]
}

fn apply_step(world: &mut World, step: Step) {
    let nth = |world: &World, index: usize| world.clients.keys().nth(index % world.clients.len().max(1)).copied();
    match step {
        Step::Come(node, user) if world.cores.contains_key(&node) => _ = world.come(node, NAMES[user], "web"),
        Step::Come(..) => {}
        Step::Go(place) => nth(world, place).into_iter().for_each(|session| world.go(session)),
        Step::Appear(place, how) => nth(world, place).into_iter().for_each(|session| world.appear(session, how)),
        Step::Subscribe(place, user) => {
            nth(world, place).into_iter().for_each(|session| world.subscribe(session, &[NAMES[user]]));
        }
        Step::Unsubscribe(place, user) => {
            nth(world, place).into_iter().for_each(|session| world.unsubscribe(session, NAMES[user]));
        }
        Step::Hide(user, true) => world.hide(NAMES[user], Audience::Nobody),
        Step::Hide(user, false) => world.hide(NAMES[user], Audience::Everyone),
        Step::Lead(shard, leader) => world.lead(shard, leader),
        Step::Learn(node) => world.learn(node),
        Step::Kill(node) => world.kill(node),
        Step::Start(node) => world.start(node),
        Step::Cut(from, to) => world.disconnect(from, to),
        Step::Deliver(from, to) => _ = world.deliver(from, to),
        Step::Pass(ms) => world.pass(ms),
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, ..ProptestConfig::default() })]

    /// After everything has been restored, every client sees the true presence.
    #[test]
    fn in_the_end_everybody_sees_what_is_so(steps in proptest::collection::vec(step(), 1..120)) {
        let mut world = World::new();
        for step in steps {
            apply_step(&mut world, step);
        }
        world.rest();
        prop_assert_eq!(world.wrong(), Vec::<String>::new());
    }
}
