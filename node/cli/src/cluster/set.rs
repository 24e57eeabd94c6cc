//! `campanile cluster set`: settings of the whole cluster, which the metadata shard keeps.

use cluster::ClusterStatus;
use node_control::nodes::Rebalance;
use serde_json::json;

use super::args::SetArgs;
use crate::CommandFailure;
use crate::shared::admin::reachable_node;
use crate::shared::cluster_nodes::node_options;
use crate::shared::output::{pluralize, print_result};

pub(crate) async fn run(args: SetArgs) -> Result<(), CommandFailure> {
    let (admin, status) = reachable_node(&args.node).await?;
    admin.call(&Rebalance { replicas: args.copies }).await?;
    let cluster = ClusterStatus { copies: args.copies, ..status.cluster };
    let present = cluster.present_copies();
    print_result(args.json, &json!({ "copies": args.copies, "possible_now": present }), || {
        let wanted = pluralize(args.copies.into(), "copy", "copies");
        let limit = match present == usize::from(args.copies) {
            true => "A few shards change at a time.".to_owned(),
            false => {
                format!("With the current nodes it has {}: add nodes.", pluralize(present as u64, "copy", "copies"))
            }
        };
        let nodes = node_options(&args.node);
        format!(
            "each shard gets {wanted}. {limit}\nnext: campanile cluster status{nodes} --wait returns once all copies are complete"
        )
    })
}
