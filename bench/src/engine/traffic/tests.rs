//! One group of three members, two of whom send. The tests decide what is delivered.

use super::*;

const PAYLOAD: usize = 40;

fn traffic(pace: LanePace) -> Traffic {
    let mut traffic = Traffic::new(&Shape::groups(1, 3, 2), MemberOrder::Dense, PAYLOAD, |_| true);
    traffic.record.measure(0, u64::MAX);
    for user in 0..3 {
        traffic.on_event(user, DriverEvent::Joined { group: 0, after: Some(1) }, 0);
    }
    assert_eq!(traffic.joined, 3);
    traffic.open_lanes(&[0, 1], pace);
    traffic
}

fn deliver(traffic: &mut Traffic, user: u32, seq: u64, number: MessageNumber, now_us: u64) {
    let mut text = Vec::new();
    traffic.text(number, &mut text);
    traffic.on_event(user, DriverEvent::Delivered { group: 0, seq: Some(seq), number, text: &text }, now_us);
}

fn ack(traffic: &mut Traffic, number: MessageNumber, seq: u64, now_us: u64) {
    traffic.on_event(number.lane, DriverEvent::Acked { number, seq: Some(seq), duplicate: false }, now_us);
}

fn send(traffic: &mut Traffic, lane: u32, now_us: u64) -> MessageNumber {
    traffic.next(lane, now_us).expect("the lane may send").2
}

#[test]
fn a_slot_is_free_when_its_sender_has_the_ack_and_every_member_the_message() {
    let mut traffic = traffic(LanePace::Window(1));
    let first = send(&mut traffic, 0, 100);
    assert_eq!(traffic.next(0, 100), None, "the window is full");
    ack(&mut traffic, first, 2, 300);
    deliver(&mut traffic, 0, 2, first, 400);
    deliver(&mut traffic, 1, 2, first, 400);
    assert_eq!((traffic.next(0, 500), traffic.outstanding()), (None, 1), "the third has nothing yet");
    deliver(&mut traffic, 2, 2, first, 600);
    assert_eq!(traffic.outstanding(), 0);
    assert_eq!(send(&mut traffic, 0, 700), MessageNumber { lane: 0, place: 2 });
    let LatencyRecord { window, .. } = &traffic.record;
    assert_eq!((window.ack.max(), window.delivery.len(), window.completion.max()), (200, 3, 500));
    assert_eq!(traffic.broken, Broken::default());
}

#[test]
fn an_open_loop_counts_from_the_moment_a_message_was_due() {
    let mut traffic = traffic(LanePace::Open);
    assert_eq!(traffic.next(0, 0), None, "nothing is due");
    traffic.due(0, 1_000);
    let number = send(&mut traffic, 0, 2_000);
    ack(&mut traffic, number, 2, 2_500);
    assert_eq!(traffic.record.window.ack.max(), 1_500);
}

#[test]
fn sends_acks_and_deliveries_are_counted_of_the_messages_that_were_due_in_the_window() {
    let mut traffic = traffic(LanePace::Open);
    traffic.record.measure(1_000, 2_000);
    // Two messages of the warm-up arrive in the window, and one of the window is sent and arrives after it.
    for (seq, (due_us, now_us)) in (2..).zip([(800, 1_100), (900, 1_200), (1_500, 1_600), (1_900, 2_500)]) {
        traffic.due(0, due_us);
        let number = send(&mut traffic, 0, now_us);
        ack(&mut traffic, number, seq, now_us);
        (0..3).for_each(|user| deliver(&mut traffic, user, seq, number, now_us));
    }
    let LatencyRecord { sent, expected_deliveries, window, .. } = &traffic.record;
    assert_eq!((*sent, window.ack.len(), window.delivery.len(), *expected_deliveries), (2, 2, 6, 6));
}

#[test]
fn a_lane_does_not_run_far_ahead_of_a_message_without_an_answer() {
    let mut traffic = traffic(LanePace::Open);
    for due in 0..200 {
        traffic.due(0, due);
    }
    let first = send(&mut traffic, 0, 0);
    let mut seq = 2;
    while let Some((_, _, number)) = traffic.next(0, 0) {
        ack(&mut traffic, number, seq, 0);
        seq += 1;
    }
    assert_eq!((traffic.sent(0).0, traffic.backlog()), (64, 136));
    ack(&mut traffic, first, seq, 0);
    assert_eq!(send(&mut traffic, 0, 0).place, 65);
}

#[test]
fn every_broken_promise_is_counted_once() {
    let expected = |broken: Broken, play: &dyn Fn(&mut Traffic, MessageNumber, MessageNumber)| {
        let mut traffic = traffic(LanePace::Window(2));
        let one = send(&mut traffic, 0, 0);
        let two = send(&mut traffic, 0, 0);
        play(&mut traffic, one, two);
        assert_eq!(traffic.broken, broken, "{:?}", traffic.violations);
    };
    let none = Broken::default();
    expected(Broken { duplicated: 1, ..none }, &|t, one, _| {
        deliver(t, 1, 2, one, 0);
        deliver(t, 1, 2, one, 0);
    });
    expected(Broken { duplicated: 1, ..none }, &|t, one, _| {
        deliver(t, 1, 2, one, 0);
        deliver(t, 1, 3, one, 0);
    });
    expected(Broken { gaps: 1, ..none }, &|t, one, _| deliver(t, 1, 3, one, 0));
    expected(Broken { reordered: 2, ..none }, &|t, one, two| {
        deliver(t, 1, 2, two, 0);
        deliver(t, 1, 3, one, 0);
    });
    expected(Broken { disagreed: 1, gaps: 1, ..none }, &|t, one, _| {
        deliver(t, 1, 2, one, 0);
        deliver(t, 2, 3, one, 0);
    });
    expected(Broken { disagreed: 1, ..none }, &|t, one, _| {
        deliver(t, 1, 2, one, 0);
        ack(t, one, 3, 0);
    });
    expected(Broken { phantom: 1, ..none }, &|t, _, _| deliver(t, 1, 2, MessageNumber { lane: 0, place: 9 }, 0));
    expected(Broken { phantom: 1, ..none }, &|t, one, _| {
        t.on_event(1, DriverEvent::Delivered { group: 0, seq: Some(2), number: one, text: b"0000000000000001 cut" }, 0);
    });
    expected(Broken { lost: 2, ..none }, &|t, one, _| {
        ack(t, one, 2, 0);
        deliver(t, 1, 2, one, 0);
        t.count_losses(true);
    });
    expected(none, &|t, one, _| {
        ack(t, one, 2, 0);
        t.count_losses(false);
        assert_eq!(t.errors[DELIVERY_TIMEOUT], 3);
    });
    expected(Broken { other: 1, ..none }, &|t, _, _| t.on_event(1, DriverEvent::Broken("odd".to_owned()), 0));
}

#[test]
fn a_refusal_excuses_what_overtook_it_and_nothing_later() {
    let mut traffic = traffic(LanePace::Window(4));
    let [one, two] = [0, 1].map(|_| send(&mut traffic, 0, 0));
    // A member receives the second message before the sender learns that the first one was refused.
    deliver(&mut traffic, 1, 2, two, 0);
    assert_eq!(traffic.broken.reordered, 1);
    let refused =
        DriverEvent::Refused { number: one, retry_after_ms: Some(5), unknown: false, why: "C1501 overloaded" };
    traffic.on_event(0, refused, 1_000);
    assert_eq!(traffic.broken.reordered, 0);
    assert!(traffic.prepare_retry(one).is_some());
    deliver(&mut traffic, 1, 3, one, 0);
    assert_eq!(traffic.broken.reordered, 0);
    let [three, four] = [0, 1].map(|_| send(&mut traffic, 0, 0));
    deliver(&mut traffic, 1, 4, four, 0);
    deliver(&mut traffic, 1, 5, three, 0);
    assert_eq!(traffic.broken.reordered, 2, "an old refusal is no excuse");
}

#[test]
fn what_was_sent_again_may_be_overtaken_and_acked_twice() {
    let mut traffic = traffic(LanePace::Window(2));
    let one = send(&mut traffic, 0, 0);
    let two = send(&mut traffic, 0, 0);
    let refused =
        DriverEvent::Refused { number: one, retry_after_ms: Some(5), unknown: true, why: "C1503 outcome_unknown" };
    traffic.on_event(0, refused, 1_000);
    assert_eq!(traffic.effects.retries, [(6_000, one)]);
    assert_eq!(traffic.prepare_retry(one), Some((0, 0)));
    deliver(&mut traffic, 1, 2, two, 0);
    deliver(&mut traffic, 1, 3, one, 0);
    ack(&mut traffic, one, 3, 0);
    ack(&mut traffic, one, 3, 0);
    assert_eq!((traffic.prepare_retry(one), traffic.unacked(0)), (None, vec![two]));
    assert_eq!((traffic.broken.total(), traffic.counters.errors), (0, 1));
    assert_eq!(traffic.resume_positions(1), [(0, 3)]);
}

#[test]
fn finally_refused_message_has_one_outcome_and_leaves_no_gap() {
    for retry_after_ms in [None, Some(600_000)] {
        let mut traffic = traffic(LanePace::Open);
        traffic.last_send_us = 1_000_000;
        for _ in 0..100 {
            traffic.due(0, 0);
            let number = send(&mut traffic, 0, 0);
            traffic.on_event(0, DriverEvent::Refused { number, retry_after_ms, unknown: false, why: "muted" }, 0);
        }
        traffic.on_event(1, DriverEvent::Foreign { place: Some((0, 2)) }, 0);
        traffic.due(0, 0);
        let accepted = send(&mut traffic, 0, 0);
        ack(&mut traffic, accepted, 3, 0);
        deliver(&mut traffic, 1, 3, accepted, 0);
        assert_eq!((traffic.sent(0), traffic.errors["muted"], traffic.unacked(0)), ((1, 100), 100, vec![]));
        assert_eq!((traffic.broken, traffic.foreign), (Broken::default(), 1));
    }
}

#[test]
fn refusal_after_a_lost_connection_leaves_the_outcome_open() {
    let mut traffic = traffic(LanePace::Window(1));
    let number = send(&mut traffic, 0, 0);
    assert_eq!(traffic.unacked(0), [number]);
    traffic.on_event(0, DriverEvent::Refused { number, retry_after_ms: None, unknown: false, why: "muted" }, 0);
    deliver(&mut traffic, 1, 2, number, 0);
    assert_eq!((traffic.sent(0), traffic.errors.len(), traffic.broken.total()), ((1, 0), 0, 0));
}
