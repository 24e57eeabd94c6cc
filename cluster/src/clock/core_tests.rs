//! Scenarios for a node's clock: time passes, clocks jump, and other nodes report theirs.

use super::*;

const SECOND: u64 = 1_000;
const MINUTE: u64 = 60 * SECOND;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;
/// The start of the process, if the clocks are right.
const BEGAN: u64 = 20_000 * DAY;

/// A node whose process really started at [`BEGAN`].
struct Node {
    core: ClockCore,
    running_ms: u64,
    /// The difference between its clock and the real time.
    ahead_ms: i64,
    others: BTreeSet<NodeId>,
}

impl Node {
    fn new(sure_ms: Option<u64>, ahead_ms: i64, others: &[NodeId]) -> Self {
        Self { core: ClockCore::new(sure_ms), running_ms: 0, ahead_ms, others: others.iter().copied().collect() }
    }

    fn truth(&self) -> u64 {
        BEGAN + self.running_ms
    }

    fn shown(&self) -> ClockReading {
        ClockReading { unix_ms: self.truth().saturating_add_signed(self.ahead_ms), running_ms: self.running_ms }
    }

    fn after(&mut self, ms: u64) -> ClockVerdict {
        self.running_ms += ms;
        self.core.evaluate(self.shown(), &self.others)
    }

    /// Another node reports its clock, which is ahead of the real time by `ahead_ms`.
    fn hears(&mut self, node: NodeId, ahead_ms: i64, sure: bool) {
        let clock = ClockReading { unix_ms: self.truth().saturating_add_signed(ahead_ms), running_ms: self.running_ms };
        self.core.on_peer_clock(node, PeerClock { clock, sure });
    }
}

fn days(count: i64) -> i64 {
    count * DAY as i64
}

fn seen(verdict: &ClockVerdict) -> (ClockState, i64) {
    (verdict.status.state, verdict.status.ahead_ms)
}

#[test]
fn an_ordinary_clock_is_sure_from_the_first_look_on() {
    for sure_ms in [None, Some(BEGAN - 30 * SECOND)] {
        let mut node = Node::new(sure_ms, 0, &[]);
        let verdict = node.after(SECOND);
        assert_eq!((verdict.now_ms, verdict.sure_ms), (BEGAN + SECOND, Some(BEGAN + SECOND)));
        assert_eq!(seen(&verdict), (ClockState::Right, 0));
    }
}

#[test]
fn after_a_pause_a_lone_node_works_by_its_clock_and_deletes_by_what_was_sure() {
    let mut node = Node::new(Some(BEGAN - 5 * HOUR), 0, &[]);
    let verdict = node.after(SECOND);
    assert_eq!(seen(&verdict), (ClockState::Right, 0), "no report is needed");
    assert_eq!((verdict.now_ms, verdict.sure_ms), (BEGAN + SECOND, Some(BEGAN - 5 * HOUR + SECOND)));
    node.after(CLOCK_SETTLE_MS - SECOND);
    let verdict = node.after(SECOND);
    assert_eq!(verdict.sure_ms, Some(node.truth()), "an hour later it is sure");
}

#[test]
fn a_clock_400_days_ahead_for_a_minute_leaves_nothing_behind() {
    let stopped = BEGAN - MINUTE;
    let mut node = Node::new(Some(stopped), days(400), &[]);
    node.core.set_history(BEGAN - 100 * DAY, Some(stopped));
    let verdict = node.after(SECOND);
    assert_eq!(seen(&verdict), (ClockState::Jumped, days(400) + MINUTE as i64));
    assert_eq!(verdict.status.settles_in_ms, Some(CLOCK_SETTLE_MS));
    assert!(!verdict.status.judges());
    assert_eq!(node.after(MINUTE).sure_ms, Some(stopped + MINUTE + SECOND));
    // The node restarts with the right time. The time that was stored meanwhile is the confirmed one.
    let remembered = node.core.sure_ms(node.running_ms);
    let mut node = Node { running_ms: 0, ..Node::new(remembered, 2 * MINUTE as i64, &[]) };
    let verdict = node.after(SECOND);
    assert_eq!((seen(&verdict), verdict.now_ms), ((ClockState::Right, 0), node.shown().unix_ms));
}

#[test]
fn who_was_switched_off_for_400_days_is_believed_after_an_hour_or_an_operators_word() {
    let mut node = Node::new(Some(BEGAN - 400 * DAY), 0, &[]);
    assert_eq!(node.after(SECOND).status.state, ClockState::Jumped);
    assert_eq!(node.after(CLOCK_SETTLE_MS).sure_ms, Some(node.truth()));

    let mut node = Node::new(Some(BEGAN - 400 * DAY), 0, &[]);
    node.after(SECOND);
    node.core.confirm(node.shown());
    let verdict = node.after(SECOND);
    assert_eq!((seen(&verdict), verdict.sure_ms), ((ClockState::Right, 0), Some(node.truth())));
}

#[test]
fn each_further_jump_begins_the_hour_anew() {
    let mut node = Node::new(None, 0, &[]);
    node.after(SECOND);
    node.ahead_ms = days(30);
    node.after(CLOCK_SETTLE_MS / 2);
    node.ahead_ms = days(60);
    node.after(CLOCK_SETTLE_MS / 2);
    assert_eq!(node.after(CLOCK_SETTLE_MS / 2).sure_ms, Some(node.truth()), "nothing of it is sure");
    node.ahead_ms = 0;
    assert_eq!(seen(&node.after(SECOND)), (ClockState::Right, 0));
}

#[test]
fn a_time_before_the_cluster_was_founded_is_never_believed() {
    let year_2000 = -days(9_000);
    let mut node = Node::new(Some(BEGAN - HOUR), year_2000, &[]);
    node.core.set_history(BEGAN - 100 * DAY, None);
    for _ in 0..3 {
        let verdict = node.after(CLOCK_SETTLE_MS);
        assert_eq!(verdict.now_ms, node.truth() - HOUR, "the newest time that was sure goes on");
        assert_eq!((verdict.status.state, verdict.status.settles_in_ms), (ClockState::Jumped, None));
    }
    node.ahead_ms = 0;
    assert_eq!(node.after(SECOND).now_ms, node.truth());
}

#[test]
fn of_three_the_majority_tells_who_is_wrong_and_what_time_it_is() {
    let mut wrong = Node::new(None, 0, &[2, 3]);
    wrong.after(SECOND);
    (2..=3).for_each(|node| wrong.hears(node, 5, true));
    assert_eq!(wrong.after(SECOND).status.state, ClockState::Right);
    wrong.ahead_ms = days(400);
    let verdict = wrong.after(SECOND);
    assert_eq!(verdict.status.state, ClockState::Off);
    assert_eq!((verdict.now_ms, verdict.sure_ms), (wrong.truth() + 5, None), "it uses the clocks of the others");
    assert!(!wrong.core.is_sure(wrong.shown()), "no other node may rely on it");
    wrong.ahead_ms = 0;
    assert_eq!(wrong.after(SECOND).sure_ms, Some(wrong.truth()));

    let mut right = Node::new(None, 0, &[1, 3]);
    right.after(SECOND);
    right.hears(1, days(400), true);
    right.hears(3, -7, true);
    assert_eq!(right.after(SECOND).status.state, ClockState::Right);
}

#[test]
fn a_clock_at_the_bound_does_not_come_and_go() {
    let mut node = Node::new(None, 0, &[2, 3]);
    let bound = CLOCK_APART_MS as i64;
    let states = [bound, bound + 1, bound - 1, bound / 2 + 1, bound / 2, bound].map(|apart_ms| {
        (2..=3).for_each(|other| node.hears(other, apart_ms, true));
        node.after(0).status.state
    });
    let right = ClockState::Right;
    let off = ClockState::Off;
    assert_eq!(states, [right, off, off, off, right, right]);
}

#[test]
fn who_has_just_begun_with_another_time_is_wrong_even_if_only_one_other_is_there() {
    let mut begun = Node::new(Some(BEGAN - HOUR), days(30), &[2]);
    assert_eq!(begun.after(SECOND).now_ms, begun.truth() - HOUR, "it waits for the other one first");
    begun.hears(2, 0, true);
    assert_eq!(begun.after(SECOND).status.state, ClockState::Off);
    let mut other = Node::new(None, 0, &[1]);
    other.after(SECOND);
    other.hears(1, days(30), false);
    assert_eq!(other.after(SECOND).status.state, ClockState::Right);
}

#[test]
fn two_that_differ_delete_by_the_one_that_is_behind() {
    let mut node = Node::new(None, 0, &[2]);
    node.after(SECOND);
    node.hears(2, -(10 * MINUTE as i64), true);
    let verdict = node.after(SECOND);
    assert_eq!(seen(&verdict), (ClockState::Apart, 10 * MINUTE as i64));
    assert_eq!((verdict.now_ms, verdict.sure_ms), (node.truth(), Some(node.truth() - 10 * MINUTE)));
    assert!(verdict.status.judges());
}

#[test]
fn a_cluster_that_was_off_for_long_is_sure_once_one_of_its_nodes_is() {
    let mut node = Node::new(Some(BEGAN - 30 * DAY), 0, &[2, 3]);
    (2..=3).for_each(|other| node.hears(other, 0, false));
    let verdict = node.after(SECOND);
    assert_eq!((verdict.status.state, verdict.now_ms), (ClockState::Jumped, node.truth()));
    node.hears(2, 0, true);
    assert_eq!(node.after(SECOND).sure_ms, Some(node.truth()));
}

#[test]
fn a_node_that_reaches_no_peer_though_there_are_others_goes_by_its_clock_after_a_moment() {
    let mut node = Node::new(Some(BEGAN - 30 * DAY), 0, &[2, 3]);
    let first = node.after(0);
    assert_eq!((first.now_ms, first.waits_for_peers), (node.truth() - 30 * DAY, true));
    let later = node.after(CLOCK_HEAR_MS);
    assert_eq!((later.now_ms, later.waits_for_peers), (node.truth(), false));
}

#[test]
fn nodes_that_were_all_off_for_days_have_the_time_once_they_hear_each_other() {
    let mut node = Node::new(Some(BEGAN - 2 * DAY), 0, &[2, 3]);
    assert!(node.after(0).waits_for_peers);
    node.hears(2, 0, false);
    let verdict = node.after(0);
    assert_eq!((verdict.now_ms, verdict.waits_for_peers), (node.truth(), false));
    assert!(!Node::new(Some(BEGAN - 2 * DAY), 0, &[]).after(0).waits_for_peers, "a single node has no peer");
}

#[test]
fn what_a_node_that_left_has_said_counts_no_more() {
    let mut node = Node::new(None, 0, &[2, 3]);
    node.after(SECOND);
    (2..=3).for_each(|other| node.hears(other, days(1), true));
    assert_eq!(node.after(SECOND).status.state, ClockState::Off);
    node.others.clear();
    assert!(node.after(SECOND).status.others.is_empty());
}
