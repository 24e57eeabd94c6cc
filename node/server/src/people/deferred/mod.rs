//! What all deferred work shares: it carries the credential that ordered it, and asks here before it runs (ADR 135).
//! `core` decides, and this file reads the facts.

mod core;

use chat::errors::ErrorCode;
use chat::state::query;
use chat::state::record::RestorePause;
use cluster::ShardView;
use cluster::process_clock::{steady_since_ms, sure_ms, unix_ms};
use node_auth::Identity;
use storage::StorageError;

use crate::people::containment::Containments;

pub(crate) use self::core::{WorkClock, WorkCredential, WorkOrder, WorkSearch, WorkVerdict};

/// Fails while the node's clock is off.
pub(crate) fn work_clock() -> Result<WorkClock, ErrorCode> {
    let sure_ms = sure_ms().ok_or(ErrorCode::Unavailable)?;
    Ok(WorkClock { now_ms: unix_ms(), sure_ms, steady_since_ms: steady_since_ms() })
}

/// The verdict on the credential. Work outlives an expiry and an ordinary logout, which say nothing against the caller.
/// Work of older releases has no order.
pub(crate) fn judge_credential(
    meta: &ShardView,
    containments: &Containments,
    owner: &Identity,
    order: Option<&WorkOrder>,
) -> Result<WorkVerdict, StorageError> {
    let Some(WorkOrder { by, at_ms }) = order else { return Ok(WorkVerdict::Run) };
    let app = &owner.app;
    Ok(match by {
        WorkCredential::ApiKey(key) => {
            WorkVerdict::of_key(query::is_work_revoked(meta, app, key)?, containments.disables(app, key))
        }
        WorkCredential::Login { device, token } => {
            let is_ended = containments.logins_ended_ms(owner, device) >= *at_ms
                || token.is_some_and(|token| {
                    containments.revokes_tokens(app, token.issued_ms, |key| token.is_signed_by(key))
                });
            if is_ended { WorkVerdict::Stop(ErrorCode::LoginRevoked) } else { WorkVerdict::Run }
        }
    })
}

/// The last restore, if work for the time `at_ms` was overdue then.
pub(crate) fn restore_of(
    meta: &ShardView,
    at_ms: u64,
    order: Option<&WorkOrder>,
) -> Result<Option<RestorePause>, StorageError> {
    Ok(query::restore_pause(meta)?.filter(|pause| self::core::was_overdue(pause, at_ms, order)))
}
