//! Sends the messages in the plan's order: one at a time per sender, and a bounded number overall.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use campanile_client::{Client, SendError};
use chat::wire::Target;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::options::ReplayOptions;
use super::run::{FailedSend, ReplayRun};
use super::setup::wait_until;
use crate::plan::ReplayPace;
use crate::target::{ClusterAccess, unix_ms};
use crate::{interrupt, reach};

/// A cluster is lost if it gives no ack for this long, and then lets nobody in.
const LOST_AFTER: Duration = Duration::from_secs(15);

/// A message for its sender. The permit is released when the send has ended.
type Handed = (u32, OwnedSemaphorePermit);

/// Returns the duration, and the reason for an early end.
pub(super) async fn send_everything(
    options: &ReplayOptions,
    target: &ClusterAccess,
    run: &Arc<ReplayRun>,
    clients: &[Client],
) -> (Duration, Result<(), String>) {
    let mut senders = JoinSet::new();
    let queues: Vec<mpsc::UnboundedSender<Handed>> = clients
        .iter()
        .map(|client| {
            // The permits bound the queue.
            let (queue, handed) = mpsc::unbounded_channel();
            senders.spawn(send_in_order(run.clone(), client.clone(), handed));
            queue
        })
        .collect();
    let start = Instant::now();
    run.tallies.first_send_us.store(run.now_us(), Ordering::Relaxed);
    let total = run.plan.messages.len() as u64;
    interrupt::set_loading(true);
    let sending = async {
        let distributed = interrupt::unless(interrupt::has_come, distribute(options, run, queues, start)).await;
        while senders.join_next().await.is_some() {}
        distributed
    };
    let watched = async {
        tokio::select! {
            sent = interrupt::unless(interrupt::is_urgent, sending) => sent.and_then(|sent| sent),
            why = lost(options, target, run) => Err(why),
        }
    };
    let acked = || run.tallies.acked.load(Ordering::Relaxed);
    let ended = options.progress.follow("acks", total, acked, Box::pin(watched)).await;
    let duration = start.elapsed();
    interrupt::set_loading(false);
    senders.shutdown().await;
    give_up_unanswered(run);
    run.tallies.has_sending_ended.store(true, Ordering::Relaxed);
    (duration, ended)
}

/// Returns once the cluster is lost. Every remaining message would wait for its own time limit.
async fn lost(options: &ReplayOptions, target: &ClusterAccess, run: &ReplayRun) -> String {
    let within = LOST_AFTER + options.kill_leader_at.map_or(Duration::ZERO, |_| options.restart_after);
    let acked = || run.tallies.acked.load(Ordering::Relaxed);
    loop {
        let before = acked();
        if !wait_until(within, || acked() != before).await
            && let Err(error) = reach::any_node(target).await
        {
            return error.to_string();
        }
    }
}

/// Messages that were in flight at an early end may exist.
fn give_up_unanswered(run: &ReplayRun) {
    let failed: HashSet<u32> = run.failed().iter().map(|failed| failed.message).collect();
    for message in (0..run.plan.messages.len() as u32).filter(|message| !failed.contains(message)) {
        if run.ledger.sent_us(message).is_some() && run.ledger.acked_seq(message).is_none() {
            run.fail(FailedSend { message, unknown: true, kind: "unknown, the replay ended early".to_owned() });
        }
    }
}

async fn distribute(
    options: &ReplayOptions,
    run: &ReplayRun,
    queues: Vec<mpsc::UnboundedSender<Handed>>,
    start: Instant,
) {
    let window = Arc::new(Semaphore::new(options.in_flight.max(1)));
    for (message, plan) in run.plan.messages.iter().enumerate() {
        if let ReplayPace::Times(times) = options.pace {
            tokio::time::sleep_until(start + Duration::from_millis(plan.offset_ms / u64::from(times.max(1)))).await;
        }
        let Ok(permit) = window.clone().acquire_owned().await else { return };
        // A sender's task ends only after its queue.
        let _ = queues[plan.sender as usize].send((message as u32, permit));
    }
}

async fn send_in_order(run: Arc<ReplayRun>, client: Client, mut handed: mpsc::UnboundedReceiver<Handed>) {
    while let Some((message, permit)) = handed.recv().await {
        send(&run, &client, message).await;
        drop(permit);
    }
}

async fn send(run: &ReplayRun, client: &Client, message: u32) {
    let plan = &run.plan.messages[message as usize];
    let group = &run.groups[plan.group as usize];
    let id = run.ledger.id(message, unix_ms());
    let sent_us = run.now_us();
    run.ledger.sent(message, sent_us);
    run.meters.sent(group.shard, sent_us);
    let outcome = client.send_with_id(Target::Group(group.id), id, plan.body.clone()).await;
    let now_us = run.now_us();
    match outcome {
        Ok(sent) => {
            run.ledger.acked(message, sent.seq);
            run.meters.ended(group.shard, Some(now_us - sent_us), now_us);
            run.tallies.acked.fetch_add(1, Ordering::Relaxed);
            run.tallies.duplicate_acks.fetch_add(u64::from(sent.duplicate), Ordering::Relaxed);
        }
        Err(error) => {
            run.meters.ended(group.shard, None, now_us);
            let unknown = matches!(error, SendError::Unknown { .. });
            run.fail(FailedSend { message, unknown, kind: kind(&error) });
        }
    }
}

/// A description without the details of a single message, to count failures by kind.
fn kind(error: &SendError) -> String {
    let (outcome, last) = match error {
        SendError::Unknown { last, .. } => ("unknown", last.as_ref()),
        SendError::NotSent { last, .. } => ("not sent", last.as_ref()),
        SendError::Rejected { error } => ("refused", Some(error)),
        SendError::TooLarge { .. } => ("too large", None),
    };
    last.map_or_else(|| outcome.to_owned(), |last| format!("{outcome}, last answer C{} {}", last.code, last.name))
}
