//! One shard's proposer. It combines many commands into one log entry, and has one entry in flight.
//!
//! Without an entry in flight, a command is proposed at once. Under load, commands gather while an entry is in flight,
//! and a little longer if the processors are busy ([`BatchDelay`]). Latency stays low with little load, and entries
//! grow with more of it.
//!
//! Commands enter the log in the order of their arrival. A command that depends on an earlier one names the [`Fence`]
//! under which that one was proposed. A refused entry ends the fence, and later commands with it are refused too.
//!
//! **Invariant:** a data shard gets the cluster's feature level ([`Command::Upgrade`]) before any other command.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use chat::codec::{self, Kind};
use chat::command::{Command, EntryBatch, Outcome};
use chat::ids::{NodeId, ShardId};
use chat::limits::{ENTRY_BYTES, ENTRY_COMMANDS, LEASE_WAIT_MS, PROPOSER_QUEUE};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::admission::{AdmissionCore as Admission, AdmissionGate};
use crate::clock::stamps::EntryTimestamps;
use crate::gathering::{BatchDelay, LastReader, SharedDelay, reader_of};
use crate::level::FeatureLevels;
use crate::proposal::{Fence, ProposeError, ProposeReply, Proposed};

/// Pause between two attempts to write after the leader's lease has expired.
const LEASE_PAUSE: Duration = Duration::from_millis(5);
const LEASE_WAIT: Duration = Duration::from_millis(LEASE_WAIT_MS);

/// Returns the result to the caller. If it is dropped without one, the caller gets an unknown outcome.
struct CommandReply(Option<ProposeReply>);

impl CommandReply {
    fn send(mut self, result: Result<Proposed, ProposeError>) {
        if let Some(reply) = self.0.take() {
            reply(result);
        }
    }
}

impl Drop for CommandReply {
    fn drop(&mut self) {
        if let Some(reply) = self.0.take() {
            reply(Err(ProposeError::Unknown));
        }
    }
}

struct PendingCommand {
    /// The time of its arrival.
    since: Instant,
    command: Command,
    fence: Option<Fence>,
    reply: CommandReply,
}

/// An applied entry: its index in the log, and the outcomes of its commands.
pub(crate) struct AppliedEntry {
    pub(crate) index: u64,
    pub(crate) outcomes: Arc<[Outcome]>,
}

/// The reason why an entry was not written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WriteRefused {
    /// The entry needs damaged data, and was not appended.
    Damaged,
    NotLeader {
        leader: Option<NodeId>,
    },
    /// This node leads, but has not heard from a majority for a while, and has asked it since. Nothing was written.
    LeaseExpired,
    /// The entry was in this leader's log when it lost the leadership. Another leader may have committed it.
    Unknown,
    Storage,
}

/// The shard's log, reduced to what the proposer needs.
pub(crate) trait EntryLog: Send + Sync + 'static {
    /// Returns once the entry is applied here, or will not be.
    fn replicate(&self, entry: Bytes) -> impl Future<Output = Result<AppliedEntry, WriteRefused>> + Send;

    /// The feature level of the applied entries.
    fn level(&self) -> u16;
}

#[derive(Clone)]
pub(crate) struct Proposer {
    queue: mpsc::Sender<PendingCommand>,
    fence: Arc<AtomicU64>,
    /// Decides whether new messages are accepted. Callers check it before any work on the message.
    pub(crate) gate: Arc<AdmissionGate>,
    level: Arc<FeatureLevels>,
}

impl Proposer {
    pub(crate) fn start(
        shard: ShardId,
        log: impl EntryLog,
        level: Arc<FeatureLevels>,
        stamps: EntryTimestamps,
        shared_delay: Arc<SharedDelay>,
    ) -> Self {
        let (queue, waiting) = mpsc::channel(PROPOSER_QUEUE);
        let fence = Arc::new(AtomicU64::new(0));
        let gate = Arc::new(AdmissionGate::default());
        let log = ShardLog { shard, log, levels: level.clone(), known_level: 0 };
        tokio::spawn(run(log, stamps, waiting, fence.clone(), gate.clone(), shared_delay));
        Self { queue, fence, gate, level }
    }

    /// The current fence.
    pub(crate) fn fence(&self) -> Fence {
        Fence(self.fence.load(Ordering::Acquire))
    }

    pub(crate) async fn propose(&self, command: Command) -> Result<Proposed, ProposeError> {
        let (sender, outcome) = oneshot::channel();
        // The receiver is closed if the caller has given up.
        self.propose_then(None, command, Box::new(|result| drop(sender.send(result))))?;
        outcome.await.unwrap_or(Err(ProposeError::Unknown))
    }

    /// If this returns an error, `reply` is not called.
    pub(crate) fn propose_then(
        &self,
        fence: Option<Fence>,
        command: Command,
        reply: ProposeReply,
    ) -> Result<(), ProposeError> {
        self.level.check_command(&command)?;
        let pending = PendingCommand { since: Instant::now(), command, fence, reply: CommandReply(Some(reply)) };
        let refused = match self.queue.try_send(pending) {
            Ok(()) => return Ok(()),
            Err(refused) => refused,
        };
        let (error, mut pending) = match refused {
            mpsc::error::TrySendError::Full(pending) => (ProposeError::Overloaded, pending),
            mpsc::error::TrySendError::Closed(pending) => (ProposeError::Storage, pending),
        };
        pending.reply.0 = None;
        Err(error)
    }
}

/// A log that is upgraded before it gets commands.
struct ShardLog<L> {
    shard: ShardId,
    log: L,
    levels: Arc<FeatureLevels>,
    /// The shard has at least this level. It spares each entry a read of the state.
    known_level: u16,
}

impl<L: EntryLog> ShardLog<L> {
    async fn write(&mut self, batch: EntryBatch) -> Result<AppliedEntry, ProposeError> {
        if self.known_level < self.levels.enabled() {
            self.known_level = self.log.level();
        }
        let upgrade = self.levels.upgrade_for(self.shard, || self.known_level);
        if let Some(upgrade) = upgrade.filter(|upgrade| batch.commands.first() != Some(upgrade)) {
            // An entry of its own, because the batch may be full.
            let entry = EntryBatch { time_ms: batch.time_ms, commands: vec![upgrade] };
            propose(self.shard, &self.log, entry).await.map_err(|error| match error {
                // The batch itself was certainly not executed.
                ProposeError::Unknown => ProposeError::Unavailable,
                error => error,
            })?;
        }
        propose(self.shard, &self.log, batch).await
    }
}

async fn run(
    mut log: ShardLog<impl EntryLog>,
    mut stamps: EntryTimestamps,
    mut waiting: mpsc::Receiver<PendingCommand>,
    fence: Arc<AtomicU64>,
    gate: Arc<AdmissionGate>,
    shared_delay: Arc<SharedDelay>,
) {
    // Commands that have left the queue, and are in no entry yet.
    let mut next: VecDeque<PendingCommand> = VecDeque::new();
    let mut last_reader = LastReader::default();
    let mut admission = Admission::new();
    let mut batch_delay = BatchDelay::new();
    let mut last_delay = Duration::ZERO;
    loop {
        if next.is_empty() && waiting.is_empty() {
            admission.idle();
            gate.open();
        }
        if next.is_empty() {
            let Some(first) = waiting.recv().await else { return };
            let now = Instant::now();
            let can_wait = reader_of(&first.command).is_some_and(|reader| last_reader.is_among_others(reader, now));
            next.push_back(first);
            if can_wait {
                hold_positions(&mut next, &mut waiting, shared_delay.positions_end(now)).await;
                last_delay += now.elapsed();
            }
        }
        let since = next[0].since;
        // Other tasks that are ready to run may add a command to the same entry.
        tokio::task::yield_now().await;
        let (permission, paused) = shared_delay.pause.admit().await;
        last_delay += paused;
        let (commands, replies) = gather(Fence(fence.load(Ordering::Relaxed)), &mut next, &mut waiting);
        let now = Instant::now();
        let taken = commands.len() as u64;
        // The deliberate delay is no sign of overload.
        let waited = (now - since).saturating_sub(std::mem::take(&mut last_delay));
        let shedding = admission.record_entry(now, waited, taken, waiting.len() as u64);
        gate.set(log.shard, shedding, taken, admission.per_second());
        if commands.is_empty() {
            continue;
        }
        let time_ms = stamps.next_ms();
        let began = Instant::now();
        let proposed = log.write(EntryBatch { time_ms, commands }).await;
        drop(permission);
        match proposed {
            Ok(AppliedEntry { index, outcomes }) => {
                let took = began.elapsed();
                stamps.on_written(index, time_ms);
                for (reply, outcome) in replies.into_iter().zip(outcomes.iter()) {
                    reply.send(Ok(Proposed { outcome: outcome.clone(), index }));
                }
                let more = batch_delay.next(outcomes.len(), took);
                if waiting.len() < ENTRY_COMMANDS && !more.is_zero() {
                    let now = Instant::now();
                    let end = shared_delay.end(now, more);
                    last_delay = end - now;
                    sleep_until(end).await;
                }
            }
            Err(error) => {
                // Before any reply, so that callers continue with the new fence.
                fence.fetch_add(1, Ordering::Release);
                for reply in replies {
                    reply.send(Err(error));
                }
            }
        }
    }
}

/// Adds positions to `held` until `end`. Any other command ends the wait, and so does a full entry.
async fn hold_positions(
    held: &mut VecDeque<PendingCommand>,
    waiting: &mut mpsc::Receiver<PendingCommand>,
    end: Instant,
) {
    while held.len() < ENTRY_COMMANDS
        && held.back().is_some_and(|last| reader_of(&last.command).is_some())
        && let Ok(Some(pending)) = timeout(end.saturating_duration_since(Instant::now()), waiting.recv()).await
    {
        held.push_back(pending);
    }
}

/// Takes commands from `next` and then from the queue, up to the limits of one entry. A command that no longer fits is
/// kept in `next`.
fn gather(
    fence: Fence,
    next: &mut VecDeque<PendingCommand>,
    waiting: &mut mpsc::Receiver<PendingCommand>,
) -> (Vec<Command>, Vec<CommandReply>) {
    let mut bytes = 0;
    let mut commands = Vec::new();
    let mut replies = Vec::new();
    while commands.len() < ENTRY_COMMANDS
        && let Some(pending) = next.pop_front().or_else(|| waiting.try_recv().ok())
    {
        let size = pending.command.size_bound();
        if pending.fence.is_some_and(|named| named != fence) {
            pending.reply.send(Err(ProposeError::Unavailable));
        } else if !commands.is_empty() && bytes + size > ENTRY_BYTES {
            next.push_front(pending);
            break;
        } else {
            bytes += size;
            commands.push(pending.command);
            replies.push(pending.reply);
        }
    }
    (commands, replies)
}

async fn propose(shard: ShardId, log: &impl EntryLog, batch: EntryBatch) -> Result<AppliedEntry, ProposeError> {
    // `size_bound` is an upper bound, so an entry that is too large is a bug. Nothing was proposed.
    let fault = |reason: String| {
        tracing::error!(%shard, reason, "cannot propose a batch");
        ProposeError::Overloaded
    };
    let entry = codec::encode(Kind::Entry, &batch).map_err(|e| fault(e.to_string()))?;
    if entry.len() > ENTRY_BYTES {
        return Err(fault(format!("an entry of {} bytes", entry.len())));
    }
    let since = Instant::now();
    let mut renewed = false;
    loop {
        let refused = match log.replicate(entry.clone()).await {
            Ok(written) => return Ok(written),
            Err(refused) => refused,
        };
        match refused {
            // A quiet shard's lease has just been renewed, so the first retry follows at once. On an overloaded machine
            // the next heartbeat renews the lease, and clients do not need to notice.
            WriteRefused::LeaseExpired if !std::mem::replace(&mut renewed, true) => {}
            WriteRefused::LeaseExpired if since.elapsed() < LEASE_WAIT => sleep(LEASE_PAUSE).await,
            WriteRefused::LeaseExpired => return Err(ProposeError::NotLeader { leader: None }),
            WriteRefused::NotLeader { leader } => return Err(ProposeError::NotLeader { leader }),
            WriteRefused::Unknown => return Err(ProposeError::Unknown),
            WriteRefused::Damaged => return Err(ProposeError::Unavailable),
            WriteRefused::Storage => return Err(ProposeError::Storage),
        }
    }
}

#[cfg(test)]
mod tests {
    use chat::level;
    use parking_lot::Mutex;

    use super::*;
    use crate::clock::Clock;
    use crate::clock::stamps::LogTimes;

    const SHARD: ShardId = ShardId(1);
    const UPGRADE: Command = Command::Upgrade { level: level::SERVED };

    /// Returns the given errors, and records accepted commands.
    #[derive(Clone, Default)]
    struct Script {
        refusals: Arc<Mutex<VecDeque<WriteRefused>>>,
        log: Arc<Mutex<Vec<Command>>>,
    }

    impl EntryLog for Script {
        async fn replicate(&self, entry: Bytes) -> Result<AppliedEntry, WriteRefused> {
            if let Some(refused) = self.refusals.lock().pop_front() {
                return Err(refused);
            }
            let EntryBatch { commands, .. } = codec::decode(Kind::Entry, &entry).unwrap();
            let outcomes = commands.iter().map(|_| Outcome::Applied { seq: 0, duplicate: false }).collect();
            let mut log = self.log.lock();
            log.extend(commands);
            Ok(AppliedEntry { index: log.len() as u64, outcomes })
        }

        fn level(&self) -> u16 {
            if self.log.lock().contains(&UPGRADE) { level::SERVED } else { level::OLDEST }
        }
    }

    /// There is no other writer, and its times are those of the clock.
    impl LogTimes for Script {
        fn last(&self) -> Option<u64> {
            None
        }

        fn time_ms(&self, _: u64) -> Option<u64> {
            None
        }
    }

    /// Commands differ in `through`.
    fn command(through: u64) -> Command {
        Command::OutboxDelivered { through }
    }

    #[tokio::test]
    async fn positions_wait_for_each_other_and_delay_no_other_command() {
        let position = || Command::Conversation {
            app: "main".parse().unwrap(),
            conversation: "p:ann:bob".parse().unwrap(),
            actor: "ann".parse().unwrap(),
            command: chat::command::ConversationCommand::MarkRead { seq: 1 },
        };
        let pending =
            |command| PendingCommand { since: Instant::now(), command, fence: None, reply: CommandReply(None) };
        let (queue, mut waiting) = mpsc::channel(8);
        for next in [position(), command(1), position()] {
            assert!(queue.try_send(pending(next)).is_ok());
        }
        let mut held = VecDeque::from([pending(position())]);
        hold_positions(&mut held, &mut waiting, Instant::now() + Duration::from_secs(3_600)).await;
        assert_eq!(held.len(), 3);
        let (entry, _) = gather(Fence(0), &mut held, &mut waiting);
        assert_eq!(entry, [position(), position(), command(1), position()]);

        held.push_back(pending(position()));
        hold_positions(&mut held, &mut waiting, Instant::now()).await;
        assert_eq!(held.len(), 1, "the end of the delay is enough");
    }

    /// The number of the command, and its error if there is one.
    type Answer = (u64, Option<ProposeError>);

    struct Rig {
        proposer: Proposer,
        script: Script,
        answer: mpsc::UnboundedSender<Answer>,
        answers: mpsc::UnboundedReceiver<Answer>,
    }

    impl Rig {
        fn new(refusals: &[WriteRefused]) -> Self {
            let script = Script::default();
            script.refusals.lock().extend(refusals);
            let (answer, answers) = mpsc::unbounded_channel();
            let stamps = EntryTimestamps::new(Clock::default(), script.clone());
            let levels = Arc::new(FeatureLevels::new(level::NEWEST));
            levels.raise(level::SERVED);
            let proposer = Proposer::start(SHARD, script.clone(), levels, stamps, Arc::default());
            Self { proposer, script, answer, answers }
        }

        fn propose(&self, number: u64, fence: Fence) {
            let answer = self.answer.clone();
            // The test may have ended before the last answers.
            let reply = Box::new(move |result: Result<_, _>| _ = answer.send((number, result.err())));
            self.proposer.propose_then(Some(fence), command(number), reply).unwrap();
        }

        async fn answered(&mut self, count: usize) -> Vec<Answer> {
            let mut answers = Vec::new();
            while answers.len() < count {
                answers.push(self.answers.recv().await.unwrap());
            }
            answers
        }
    }

    #[tokio::test]
    async fn no_command_is_written_before_the_upgrade_and_the_upgrade_only_once() {
        let mut rig = Rig::new(&[WriteRefused::Unknown]);
        for (number, error) in [(1, Some(ProposeError::Unavailable)), (2, None), (3, None)] {
            rig.propose(number, rig.proposer.fence());
            assert_eq!(rig.answered(1).await, [(number, error)]);
        }
        assert_eq!(*rig.script.log.lock(), [UPGRADE, command(2), command(3)]);

        let idle = Rig::new(&[]);
        idle.proposer.propose(UPGRADE).await.unwrap();
        assert_eq!(*idle.script.log.lock(), [UPGRADE]);
    }

    #[tokio::test]
    async fn a_lease_that_has_run_out_is_waited_for_and_nothing_passes_meanwhile() {
        let mut rig = Rig::new(&[WriteRefused::LeaseExpired; 3]);
        let fence = rig.proposer.fence();
        rig.propose(1, fence);
        while rig.script.refusals.lock().len() > 1 {
            tokio::task::yield_now().await;
        }
        rig.propose(2, fence);
        assert_eq!(rig.answered(2).await, [(1, None), (2, None)]);
        assert_eq!(*rig.script.log.lock(), [UPGRADE, command(1), command(2)]);
        assert_eq!(rig.proposer.fence(), fence);
    }

    #[tokio::test]
    async fn a_leader_that_stays_cut_off_says_so() {
        let mut rig = Rig::new(&[WriteRefused::LeaseExpired; 1_000]);
        rig.propose(1, rig.proposer.fence());
        assert_eq!(rig.answered(1).await, [(1, Some(ProposeError::NotLeader { leader: None }))]);
    }

    #[tokio::test]
    async fn what_was_proposed_before_a_refusal_was_heard_of_is_refused_too() {
        let mut rig = Rig::new(&[WriteRefused::NotLeader { leader: None }]);
        let fence = rig.proposer.fence();
        rig.propose(1, fence);
        rig.answered(1).await;
        // This node leads again, and the caller does not know the result of the first command yet.
        rig.propose(2, fence);
        rig.propose(3, rig.proposer.fence());
        rig.propose(4, fence);
        let refused = Some(ProposeError::Unavailable);
        assert_eq!(rig.answered(3).await, [(2, refused), (4, refused), (3, None)]);
        assert_eq!(*rig.script.log.lock(), [UPGRADE, command(3)]);
    }

    #[tokio::test]
    async fn a_full_queue_refuses_at_once() {
        let rig = Rig::new(&[]);
        let fence = rig.proposer.fence();
        for number in 0..PROPOSER_QUEUE as u64 {
            rig.propose(number, fence);
        }
        let refused = rig.proposer.propose_then(Some(fence), command(0), Box::new(|_| panic!("answered twice")));
        assert_eq!(refused, Err(ProposeError::Overloaded));
    }
}
