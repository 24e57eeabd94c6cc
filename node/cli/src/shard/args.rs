//! Arguments of `campanile shard`.

use chat::ids::NodeId;
use clap::Subcommand;

use crate::shared::admin::NodesArgs;
use crate::shared::arguments::replicas;

#[derive(Debug, Subcommand)]
pub(crate) enum ShardCommand {
    /// Show the voters, the leader and the other replicas of each shard
    #[command(after_help = "\
Examples:
  campanile shard list --dir chat
  campanile shard list --config chat/node-1/campanile.toml --json")]
    List {
        #[command(flatten)]
        node: NodesArgs,
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// Move a shard's replica from one node to another
    #[command(after_help = "\
The shard stays in use while it is copied. Then the old copy is deleted. `shard rebalance` may move it back.

Example:
  campanile shard move 3 --from 1 --to 4 --dir chat")]
    Move {
        /// Number of the shard; 0 is the metadata shard
        shard: u16,
        /// Node that gives up its replica
        #[arg(long, value_name = "NODE")]
        from: NodeId,
        /// Node that gets a replica
        #[arg(long, value_name = "NODE")]
        to: NodeId,
        #[command(flatten)]
        node: NodesArgs,
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// Spread voters and leaders evenly over nodes and zones
    #[command(after_help = "\
Happens automatically when a node has joined. A few shards move at a time. Large and busy shards count for more than others, and
nothing moves without a clear gain. --dry-run shows what each node has and would have, and how much would be copied.

Examples:
  campanile shard rebalance --dry-run --dir chat
  campanile shard rebalance --replicas 5 --dir chat")]
    Rebalance {
        /// Only show what would move
        #[arg(long, conflicts_with = "replicas")]
        dry_run: bool,
        /// Number of voters in each shard from now on: 1, 3, 5 or 7
        #[arg(long, value_parser = replicas)]
        replicas: Option<u8>,
        #[command(flatten)]
        node: NodesArgs,
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
}
