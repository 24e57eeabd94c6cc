//! `campanile node drain` and `node resume`.

use std::time::{Duration, Instant};

use serde_json::json;

use crate::shared::at::AdminTarget;
use crate::{Code, CommandFailure, Exit};
use node_control::client::AdminClient;
use node_control::status::{DrainRequest, NodeStatus};

/// Interval of the progress check.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Time that a drain may take beyond the one given to clients. After that it counts as stuck.
const DRAIN_GRACE: Duration = Duration::from_secs(15);

pub(crate) async fn drain(at: &AdminTarget, spread_s: u64) -> Result<(), CommandFailure> {
    let admin = at.client()?;
    let spread = Duration::from_secs(spread_s);
    admin.call(&DrainRequest { spread_ms: spread.as_millis() as u64 }).await?;
    let status = wait_until_drained(&admin, spread + DRAIN_GRACE).await?;
    let node = status.cluster.node;
    let leads = status.leads();
    if leads > 0 || status.sessions > 0 {
        let what = format!("node {node} still leads {leads} shards and serves {} clients", status.sessions);
        return Err(CommandFailure::new(Code::Node, Exit::Failed, what)
            .next("campanile cluster status shows whether the other nodes are reachable and caught up"));
    }
    at.print(&json!({ "node": node, "draining": true, "leads": leads, "sessions": status.sessions }), || {
        format!(
            "node {node} leads no shard and serves no client; its replicas are kept up to date\n\
             next: stop it, or campanile node resume{}",
            at.options()
        )
    })
}

/// Returns the status once the node is drained, or after the timeout.
async fn wait_until_drained(admin: &AdminClient, timeout: Duration) -> Result<NodeStatus, CommandFailure> {
    let begun = Instant::now();
    loop {
        let status = admin.status().await?;
        if status.leads() == 0 && status.sessions == 0 || begun.elapsed() >= timeout {
            return Ok(status);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

pub(crate) async fn resume(at: &AdminTarget) -> Result<(), CommandFailure> {
    let admin = at.client()?;
    admin.resume().await?;
    at.print(
        &json!({ "draining": false }),
        || "the node serves clients again; it leads its shards again within seconds",
    )
}
