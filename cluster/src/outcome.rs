//! Proposes commands, and translates errors into codes for the caller.

use chat::command::{Command, Outcome, UserCommand};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId, UserId};

use crate::{Cluster, ProposeError};

/// The error code for a client, a backend or an operator.
pub fn code_of(error: &ProposeError) -> ErrorCode {
    match error {
        ProposeError::Overloaded => ErrorCode::Overloaded,
        ProposeError::NoSpace => ErrorCode::StorageFull,
        ProposeError::NotLeader { .. } | ProposeError::Unavailable => ErrorCode::Unavailable,
        ProposeError::Unknown => ErrorCode::OutcomeUnknown,
        ProposeError::Storage => ErrorCode::Internal,
        ProposeError::NotSwitchedOn { .. } => ErrorCode::NotSwitchedOn,
    }
}

/// Proposes a command. Returns `true` if it changed nothing because it was already executed.
pub async fn propose(cluster: &Cluster, shard: ShardId, command: Command) -> Result<bool, ErrorCode> {
    match cluster.submit(shard, command).await.map_err(|error| code_of(&error))?.outcome {
        Outcome::Applied { duplicate, .. } => Ok(duplicate),
        Outcome::Rejected(code) => Err(code),
    }
}

/// Proposes a command about a user. Returns `true` if it changed nothing because it was already executed.
pub async fn propose_for(
    cluster: &Cluster,
    app: &AppId,
    user: &UserId,
    command: UserCommand,
) -> Result<bool, ErrorCode> {
    let command = Command::User { app: app.clone(), user: user.clone(), command };
    propose(cluster, cluster.home_shard(app, user), command).await
}
