//! `campanile node accept-loss`.

use cluster::UnfitCause;
use serde_json::json;

use crate::shared::at::AdminTarget;
use crate::shared::output::confirm;
use crate::{Code, CommandFailure, Exit};

pub(crate) async fn accept(at: &AdminTarget, yes: bool) -> Result<(), CommandFailure> {
    let admin = at.client()?;
    let status = admin.status().await?.cluster;
    let node = status.node;
    let status_command = format!("campanile cluster status{}", at.options());
    if status.own().and_then(|own| own.unfit.as_ref()).is_none_or(|unfit| unfit.cause != UnfitCause::LostData) {
        let why = format!("node {node} does not wait for lost data: nothing was changed");
        return Err(CommandFailure::new(Code::Node, Exit::Refused, why).next(status_command));
    }
    let question = format!(
        "node {node} has lost data that it had acknowledged, and is to vote again without it.\n\
         Messages and changes that no running node has are then lost for good. First start every node that still has its data.\n\
         Type yes to accept the loss: "
    );
    if !yes && !confirm(&question, "yes") {
        let failure = CommandFailure::new(Code::Argument, Exit::Usage, "nothing was changed");
        return Err(failure.next("--yes confirms without a question"));
    }
    admin.accept_loss().await?;
    at.print(&json!({ "node": node, "accepted": true }), || {
        format!(
            "node {node} votes again. Other nodes that have lost data catch up by themselves once a majority votes\n\
             next: {status_command} --wait"
        )
    })
}
