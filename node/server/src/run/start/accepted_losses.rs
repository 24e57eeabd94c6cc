//! Records the losses that an operator has accepted with `campanile node repair`.

use std::path::Path;

use anyhow::{Context, anyhow};
use chat::errors::ErrorCode;
use node_control::losses::AcceptedLosses;
use security::SecurityLog;

/// Clients are served only once the audit log has them.
pub(super) async fn record(data_dir: &Path, security: &SecurityLog) -> anyhow::Result<()> {
    const FAILED: &str = "cannot record the accepted losses";
    let losses = AcceptedLosses::of(data_dir);
    let lines = losses.lines().context(FAILED)?;
    if lines.is_empty() {
        return Ok(());
    }
    for loss in lines {
        tracing::warn!(event = "loss_accepted", loss, "an operator has accepted the loss of damaged data");
        let by = "the node's machine".to_owned();
        let recorded = security.record_act(by, "node.accept_loss", loss, async { Ok(()) }, |code: &ErrorCode| *code);
        recorded.await.map_err(|_| anyhow!(FAILED))?;
    }
    losses.remove().context(FAILED)
}
