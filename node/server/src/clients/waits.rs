//! Finds out how long a conversation refuses a user, so that the client can show it and does not try again before.

use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::ConversationId;
use chat::limits;
use chat::state::query;
use cluster::Cluster;
use node_auth::Identity;
use node_base::clock::unix_ms;
use tokio::time::timeout;

/// Returns true if a refusal for this reason may end by itself.
pub(crate) fn is_temporary(code: ErrorCode) -> bool {
    matches!(code, ErrorCode::Muted | ErrorCode::SlowMode | ErrorCode::Banned)
}

/// The remaining time in milliseconds. `None` if the refusal is permanent, or if the time cannot be read soon.
pub(crate) async fn remaining_ms(
    cluster: Cluster,
    Identity { app, user }: Identity,
    conversation: ConversationId,
    code: ErrorCode,
) -> Option<u64> {
    let shard = cluster.conversation_shard(&app, &conversation);
    // The user's last message may not be applied here yet.
    let reached = timeout(Duration::from_millis(limits::PEER_TIMEOUT_MS), cluster.read_barrier(shard)).await;
    reached.ok()?.ok()?;
    let view = cluster.view(shard)?;
    let read = move || query::refused_until_ms(&view, (&app, &conversation), &user, code);
    let until_ms = tokio::task::spawn_blocking(read).await.ok()?.ok()??;
    until_ms.checked_sub(unix_ms()).filter(|left_ms| *left_ms > 0)
}
