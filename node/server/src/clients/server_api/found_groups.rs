//! Finds groups by an attribute. An app's first search builds the index.

use chat::command::Outcome;
use chat::errors::ErrorCode;
use chat::ids::ShardId;
use chat::state::attributes;
use futures_util::future::try_join_all;

use super::call::ApiCall;
use super::problem::ApiProblem;

/// Checks the parameters, and completes the index. A request that runs out of time leaves its progress to the next one.
pub(super) async fn prepare(
    call: &ApiCall,
    attribute: Option<String>,
    value: Option<String>,
    has_search: bool,
) -> Result<Option<(String, String)>, ApiProblem> {
    let wanted = match (attribute, value) {
        (None, None) => return Ok(None),
        (Some(attribute), Some(value)) if !has_search => (attribute, value),
        _ => {
            let message =
                "attribute: use it together with `value`, as in attribute=status&value=open, and without `search`";
            return Err(ApiProblem::new(ErrorCode::InvalidField, message));
        }
    };
    try_join_all(call.data_shards().map(|shard| Box::pin(complete_index(call, shard)))).await?;
    Ok(Some(wanted))
}

async fn complete_index(call: &ApiCall, shard: ShardId) -> Result<(), ApiProblem> {
    let cluster = &call.services().cluster;
    while let Some(step) = call.read(shard, |view| attributes::next_step(view, &call.app)).await? {
        if let Outcome::Rejected(code) = cluster.submit(shard, step).await?.outcome {
            return Err(code.into());
        }
    }
    Ok(())
}
