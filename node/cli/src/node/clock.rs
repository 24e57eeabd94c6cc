//! `campanile node confirm-time`.

use cluster::ClockState;
use serde_json::json;

use crate::shared::at::AdminTarget;
use crate::shared::output::{confirm, print};
use crate::shared::when::time;
use crate::{Code, CommandFailure, Exit};

pub(crate) async fn confirm_time(at: &AdminTarget, yes: bool) -> Result<(), CommandFailure> {
    let admin = at.client()?;
    let status = admin.status().await?.cluster;
    let node = status.node;
    let unix_ms = status.clock.shows_ms;
    let complaint = status.clock.complaint();
    if status.clock.state == ClockState::Off {
        let why = format!("node {node}: {}", complaint.unwrap_or_default());
        return Err(CommandFailure::new(Code::Node, Exit::Refused, why)
            .next("campanile cluster status shows every node's clock"));
    }
    let shown = format!("{} UTC", time(unix_ms));
    if let Some(why) = complaint.filter(|_| !at.json) {
        print(format_args!("node {node}: {why}"));
    }
    let question = format!(
        "the clock of node {node} shows {shown}: messages that are too old by that time are deleted; type yes if it is right: "
    );
    if !yes && !confirm(&question, "yes") {
        let failure = CommandFailure::new(Code::Argument, Exit::Usage, "nothing was changed");
        return Err(failure.next("--yes confirms without asking"));
    }
    let confirmed = admin.confirm_time().await?;
    at.print(&json!({ "node": node, "unix_ms": confirmed.unix_ms }), || {
        format!("node {node} trusts its clock\nnext: campanile cluster status")
    })
}
