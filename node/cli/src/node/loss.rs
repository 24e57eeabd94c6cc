//! `campanile node accept-loss`. The node decides whether that is allowed.

use chat::errors::ErrorCode;
use node_control::client::AdminError;
use serde_json::json;

use crate::shared::at::AdminTarget;
use crate::shared::output::{confirm, eprint};
use crate::shared::recovery::losses;
use crate::{Code, CommandFailure, Exit};

pub(crate) async fn accept(at: &AdminTarget, yes: bool) -> Result<(), CommandFailure> {
    let admin = at.client()?;
    let node = admin.status().await?.cluster.node;
    let status_command = format!("campanile cluster status{}", at.options());
    let refusal = |why| CommandFailure::new(Code::Node, Exit::Refused, why).next(status_command.clone());
    let refused = |error, result| match error {
        AdminError::Refused { problem } if problem.code != ErrorCode::Forbidden.number() => {
            refusal(format!("{result}: {}", problem.message))
        }
        error => error.into(),
    };
    let plan = admin.preview_loss().await.map_err(|error| refused(error, "nothing was changed"))?;
    losses(&plan).into_iter().for_each(eprint);
    let question = "These messages and changes are permanently lost. First start every node that still has its data.\n\
                    Type yes to accept the loss: ";
    require_yes(yes, question)?;
    admin.accept_loss().await.map_err(|error| refused(error, "the command was not completed"))?;
    at.print(&json!({ "node": node, "accepted": true, "shards": plan }), || {
        format!("the loss is accepted, and the nodes that have lost data catch up\nnext: {status_command} --wait")
    })
}

/// Asks the question, unless `--yes` was given.
pub(super) fn require_yes(yes: bool, question: &str) -> Result<(), CommandFailure> {
    if yes || confirm(question, "yes") {
        return Ok(());
    }
    let failure = CommandFailure::new(Code::Argument, Exit::Usage, "nothing was changed");
    Err(failure.next("--yes confirms without asking"))
}
