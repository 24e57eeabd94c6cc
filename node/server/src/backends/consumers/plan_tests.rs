use std::collections::HashMap;

use chat::ids::UserId;

use super::*;

const SHARD: ShardId = ShardId(1);
const HOUR_MS: u64 = 3_600_000;

fn talk(n: usize) -> ConversationId {
    ConversationId::private(UserId::new("alice").unwrap(), UserId::new(format!("u{n}")).unwrap())
}

fn led() -> Plan {
    let mut plan = Plan::default();
    plan.start_shard(SHARD, FeedPosition::default());
    plan
}

fn item(conversation: ConversationId, first: u64, last: u64) -> FeedItem {
    FeedItem { conversation, first, last }
}

fn taken(job: &Job) -> JobResult {
    JobResult { next: job.item.last + 1, failure: None }
}

fn refused(job: &Job) -> JobResult {
    let failure = JobFailure { reason: "500".to_owned(), retry_after_ms: 0, is_gone: false };
    JobResult { next: job.item.first, failure: Some(failure) }
}

#[test]
fn conversations_go_side_by_side_and_each_in_its_order() {
    let mut plan = led();
    plan.add_events(SHARD, vec![(0, item(talk(1), 1, 2)), (1, item(talk(2), 1, 1)), (2, item(talk(1), 3, 3))], 0);
    let one = plan.start_job(0).unwrap();
    let two = plan.start_job(0).unwrap();
    assert_eq!((&one.item, &two.item), (&item(talk(1), 1, 3), &item(talk(2), 1, 1)));
    plan.add_events(SHARD, vec![(3, item(talk(1), 4, 4))], 0);
    assert_eq!(plan.start_job(0), None, "what comes after waits");
    plan.finish_job(&one, &taken(&one), 0);
    assert_eq!(plan.start_job(0).unwrap().item, item(talk(1), 4, 4));
}

#[test]
fn an_event_that_is_not_taken_holds_up_its_conversation_alone() {
    let mut plan = led();
    let mut now_ms = 0;
    for round in 0..20 {
        now_ms += 1_000;
        let of = |n| item(talk(n), round + 1, round + 1);
        plan.add_events(SHARD, vec![(2 * round, of(1)), (2 * round + 1, of(2))], now_ms);
        while let Some(job) = plan.start_job(now_ms) {
            let end = if job.item.conversation == talk(1) { refused(&job) } else { taken(&job) };
            plan.finish_job(&job, &end, now_ms);
        }
    }
    let position = plan.unsaved_position(SHARD).unwrap();
    assert_eq!(position.next, 40);
    let [behind] = &position.behind[..] else { panic!("{position:?}") };
    assert_eq!((&behind.conversation, behind.from, behind.through, behind.failing_since_ms), (&talk(1), 1, 20, 1_000));
    assert!(!plan.has_expired(now_ms) && plan.has_expired(1_000 + limits::FOLLOWED_TRIED_MS));
}

#[test]
fn a_receiver_that_is_away_is_asked_now_and_then_and_gets_everything_at_once_when_it_is_back() {
    let mut plan = led();
    plan.add_events(SHARD, (0..100).map(|n| (n as u64, item(talk(n), 1, 9))).collect(), 0);
    let mut now_ms = 0;
    let mut calls = 0;
    while now_ms < 24 * HOUR_MS {
        while let Some(job) = plan.start_job(now_ms) {
            calls += 1;
            plan.finish_job(&job, &refused(&job), now_ms);
        }
        now_ms = plan.next_start_ms().unwrap().max(now_ms + 1);
    }
    assert!((200..400).contains(&calls), "every five minutes: {calls}");
    let mut done = 0;
    while let Some(job) = plan.start_job(now_ms) {
        done += 1;
        plan.finish_job(&job, &taken(&job), now_ms);
    }
    assert_eq!((done, plan.next_start_ms()), (100, None));
}

#[test]
fn a_receiver_that_was_away_for_seconds_is_called_within_seconds_however_many_conversations_are_busy() {
    for conversations in [2, 40, 1_000] {
        let mut plan = led();
        plan.add_events(SHARD, (0..conversations).map(|n| (n as u64, item(talk(n), 1, 1))).collect(), 0);
        let mut now_ms = 0;
        let mut calls = 0;
        let back = loop {
            // All calls that may run at once do, and fail together.
            let jobs: Vec<Job> = std::iter::from_fn(|| plan.start_job(now_ms)).collect();
            if now_ms >= 3_000 && !jobs.is_empty() {
                break now_ms;
            }
            calls += jobs.len();
            jobs.iter().for_each(|job| plan.finish_job(job, &refused(job), now_ms));
            now_ms = plan.next_start_ms().unwrap().max(now_ms + 1);
        };
        assert!(back <= 5_000, "{conversations} conversations: first call after {back} ms");
        assert!(calls <= 2 * conversations + 100, "{calls} calls for nothing");
    }
}

#[test]
fn a_successful_test_of_the_receiver_ends_the_pause() {
    let mut plan = led();
    plan.add_events(SHARD, vec![(0, item(talk(1), 1, 1))], 0);
    let mut now_ms = 0;
    while now_ms < HOUR_MS {
        while let Some(job) = plan.start_job(now_ms) {
            plan.finish_job(&job, &refused(&job), now_ms);
        }
        now_ms = plan.next_start_ms().unwrap();
    }
    let job = plan.start_job(now_ms).unwrap();
    plan.finish_job(&job, &refused(&job), now_ms);
    assert_eq!(plan.start_job(now_ms + 1_000), None);
    let mut position = plan.unsaved_position(SHARD).unwrap();
    position.moves += 1;
    plan.start_shard(SHARD, position);
    assert!(plan.start_job(now_ms + 1_000).is_some());
}

#[test]
fn the_next_leader_goes_on_where_the_position_is() {
    let mut plan = led();
    plan.add_events(SHARD, vec![(0, item(talk(1), 1, 5)), (1, item(talk(2), 1, 1))], 0);
    let job = plan.start_job(0).unwrap();
    plan.finish_job(&job, &JobResult { next: 4, ..refused(&job) }, 7);
    let position = plan.unsaved_position(SHARD).unwrap();
    plan.mark_saved(SHARD, position.clone());
    assert_eq!(plan.unsaved_position(SHARD), None);

    let mut next = Plan::default();
    next.start_shard(SHARD, position);
    assert_eq!(next.next_read(SHARD), Some((2, limits::FEED_BEHIND - 2)));
    assert_eq!(next.start_job(0).unwrap().item, item(talk(1), 4, 5));
    assert_eq!(next.start_job(0).unwrap().item, item(talk(2), 1, 1));
    assert_eq!(next.start_job(0), None);
}

#[test]
fn what_a_job_did_before_its_shard_was_begun_anew_counts_for_nothing() {
    let mut plan = led();
    plan.add_events(SHARD, vec![(0, item(talk(1), 5, 5))], 0);
    let job = plan.start_job(0).unwrap();
    let behind = vec![Behind { conversation: talk(1), from: 2, through: 5, failing_since_ms: 0 }];
    plan.start_shard(SHARD, FeedPosition { next: 1, moves: 1, behind });
    assert_eq!(plan.start_job(0), None, "the old one still runs");
    plan.finish_job(&job, &taken(&job), 0);
    assert_eq!(plan.start_job(0).unwrap().item, item(talk(1), 2, 5));
}

/// A receiver that is only reachable at times: everything arrives, in order for each conversation.
#[test]
fn whatever_a_receiver_does_nothing_is_lost_and_nothing_overtaken() {
    for seed in 1..40u64 {
        let mut random = seed;
        let mut next = |below: u64| {
            random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (random >> 33) % below
        };
        let mut plan = led();
        let (mut heads, mut got): (HashMap<_, u64>, HashMap<_, u64>) = Default::default();
        let mut now_ms = 0;
        let mut number = 0;
        let mut jobs = Vec::new();
        for step in 0..3_000 {
            now_ms += next(2_000);
            if step < 1_500 {
                let conversation = talk(next(8) as usize);
                let head = heads.entry(conversation.clone()).or_default();
                let first = *head + 1;
                *head += 1 + next(3);
                plan.add_events(SHARD, vec![(number, item(conversation, first, *head))], now_ms);
                number += 1;
            }
            jobs.extend(plan.start_job(now_ms));
            if !jobs.is_empty() && next(2) == 0 {
                let job: Job = jobs.swap_remove(next(jobs.len() as u64) as usize);
                let is_up = step > 2_000 || (step / 300) % 2 == 0;
                let through = if is_up { job.item.last } else { job.item.first + next(2) - 1 };
                let seen = got.entry(job.item.conversation.clone()).or_default();
                assert!(job.item.first <= *seen + 1, "nothing is left out");
                *seen = (*seen).max(through);
                let failure = (through < job.item.last).then(|| refused(&job).failure).flatten();
                plan.finish_job(&job, &JobResult { next: through + 1, failure }, now_ms);
            }
            if next(400) == 0 {
                let position = plan.unsaved_position(SHARD).unwrap_or_else(|| plan.shards[&SHARD].saved.clone());
                plan.start_shard(SHARD, position);
            }
        }
        assert_eq!(got, heads, "seed {seed}");
    }
}
