//! Closes polls whose time is over, and deletes the votes of polls that were removed.

use chat::app::system_user;
use chat::command::{Command, ConversationCommand, Outcome};
use chat::limits;
use chat::poll::PollCommand;
use chat::state::query;
use chat::state::record::PollDue;
use futures_util::future::join_all;
use storage::StorageError;

use crate::context::ClusterInner;
use crate::replica::Replica;
use crate::storage_work::{PAUSE, blocking};

/// Handles the polls of one shard that are due, as long as this node leads it.
pub(super) async fn sweep(inner: &ClusterInner, replica: &Replica) -> Result<(), StorageError> {
    while replica.leader() == Some(inner.node) {
        let Some(sure_ms) = inner.clock.sure_ms() else { break };
        let view = replica.view();
        let due = blocking(move || query::polls_due(&view, sure_ms, limits::POLLS_DUE_AT_ONCE)).await?;
        if due.is_empty() {
            break;
        }
        let done = join_all(due.into_iter().map(|due| replica.proposer.propose(command(due)))).await;
        if !done.iter().all(|done| done.as_ref().is_ok_and(|done| matches!(done.outcome, Outcome::Applied { .. }))) {
            tracing::debug!(shard = %replica.shard, "polls that are due are handled at the next interval");
            break;
        }
        tokio::time::sleep(PAUSE).await;
    }
    Ok(())
}

fn command(PollDue { at_ms, app, conversation, seq }: PollDue) -> Command {
    let actor = system_user();
    let command = ConversationCommand::Poll { command: PollCommand::Due { seq, at_ms } };
    Command::Conversation { app, conversation, actor, command }
}
