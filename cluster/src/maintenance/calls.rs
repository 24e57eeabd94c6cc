//! Ends calls that nobody answered or renewed. People wait for that, so it runs apart from the deletion of messages.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chat::app::system_user;
use chat::call::CallCommand;
use chat::command::{Command, ConversationCommand};
use chat::ids::ShardId;
use chat::limits;
use chat::state::query;
use chat::state::record::CallDue;
use futures_util::future::join_all;
use storage::StorageError;
use tokio::time::Instant;

use crate::context::ClusterInner;
use crate::jobs::Job;
use crate::replica::Replica;
use crate::storage_work::blocking;

const TICK: Duration = Duration::from_secs(1);

/// A shard is read at least this often. A call that starts in between is due later than that.
const LONGEST_PAUSE: Duration = Duration::from_millis(limits::CALL_RING_MS / 3);

/// The number of calls that one shard ends in a tick.
const ENDED_AT_ONCE: usize = 256;

pub(crate) async fn run(inner: Arc<ClusterInner>) {
    let mut paused_until = BTreeMap::<ShardId, Instant>::new();
    loop {
        inner.jobs.ticks.next(TICK).await;
        let now = Instant::now();
        paused_until.retain(|_, until| *until > now);
        let mut replicas = inner.replicas();
        replicas.retain(|replica| replica.leader() == Some(inner.node) && !paused_until.contains_key(&replica.shard));
        let begin = |replica: &Arc<Replica>| inner.jobs.round_of_part(Job::CallTimeouts, &replica.shard);
        let rounds: Vec<_> = replicas.iter().map(begin).collect();
        let pauses = join_all(replicas.iter().map(|replica| sweep(&inner, replica))).await;
        for ((replica, pause), mut round) in replicas.iter().zip(pauses).zip(rounds) {
            let pause = pause.unwrap_or_else(|error| {
                round.fail(&error);
                tracing::warn!(shard = %replica.shard, %error, "cannot end calls, will retry");
                LONGEST_PAUSE
            });
            paused_until.insert(replica.shard, now + pause);
        }
    }
}

/// Ends the shard's calls that are due, and returns the time until it must be read again.
async fn sweep(inner: &ClusterInner, replica: &Replica) -> Result<Duration, StorageError> {
    // Nothing is deleted, so calls also end while the clock is in doubt.
    let now_ms = inner.clock.now_ms();
    let view = replica.view();
    let Some(next_ms) = blocking(move || query::next_call_due_ms(&view)).await? else { return Ok(LONGEST_PAUSE) };
    if next_ms > now_ms {
        return Ok(Duration::from_millis(next_ms - now_ms).min(LONGEST_PAUSE));
    }
    let view = replica.view();
    let due = blocking(move || query::calls_due(&view, now_ms, ENDED_AT_ONCE)).await?;
    let ended = join_all(due.into_iter().map(|due| replica.proposer.propose(command(due)))).await;
    if let Some(error) = ended.into_iter().find_map(Result::err) {
        tracing::debug!(shard = %replica.shard, %error, "calls that are due end at the next attempt");
    }
    Ok(Duration::ZERO)
}

fn command(CallDue { app, conversation, seq, .. }: CallDue) -> Command {
    let actor = system_user();
    let command = ConversationCommand::Call { command: CallCommand::Due { seq } };
    Command::Conversation { app, conversation, actor, command }
}
