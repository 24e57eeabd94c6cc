//! Arguments of `campanile cluster`.

use std::net::IpAddr;
use std::path::PathBuf;

use chat::level::{NEWEST, SERVED};
use clap::{Args, Subcommand};

use super::root_token::RootTokenArgs;
use crate::shared::admin::NodesArgs;
use crate::shared::arguments::replicas;
use crate::shared::at::AdminTarget;

#[derive(Debug, Subcommand)]
pub(crate) enum ClusterSubcommand {
    /// Create the keys, certificates, configuration and data directories of a new cluster
    #[command(after_help = "\
Each DIR/node-N has everything that its node needs: move it to its machine. Keep DIR/ca.key and DIR/apps offline. To add nodes later,
run campanile cluster join-token and campanile node join.

Examples:
  campanile cluster init --dir chat --nodes 3
  campanile cluster init --dir chat --nodes 3 --host 10.0.0.1 --host 10.0.0.2 --host 10.0.0.3
  campanile cluster init --dir /var/lib/campanile/cluster --nodes 1 --config /etc/campanile/campanile.toml")]
    Init(InitArgs),
    /// Show nodes, shards, leaders and the lag of replicas
    #[command(after_help = "\
With --wait, it first waits until every node is active and reachable, and every shard and file has all its copies. Use it between
two removals, and after a node has joined. Exit code 4 if there is no progress for five minutes.

Examples:
  campanile cluster status --dir chat                 asks every node of a cluster directory
  campanile cluster status --dir chat --wait          returns once all copies are complete
  campanile cluster status --dir chat --digests       also compares the replicas' states
  campanile cluster status --config chat/node-1/campanile.toml --json
  campanile cluster status --admin https://127.0.0.1:7413 --ca chat/ca.pem --token-file chat/admin.token")]
    Status(StatusArgs),
    /// Create a token that lets nodes join
    JoinToken(JoinTokenArgs),
    /// Print the token for monitoring, which gives access to the metrics only
    #[command(after_help = "\
All nodes accept the same token. It is derived from the admin token, and changes with it.

Example:
  campanile cluster metrics-token --dir chat > metrics.token")]
    MetricsToken(MetricsTokenArgs),
    /// Replace the token of the root account on all nodes
    RootToken(RootTokenArgs),
    /// Create a new certificate authority, to replace the old one while the cluster runs
    Authority(AuthorityArgs),
    /// Change settings of the whole cluster: the number of copies of each shard
    Set(SetArgs),
    /// Show which release each node runs, and enable the features that all of them support
    Upgrade(UpgradeArgs),
    /// Compare all replicas of every shard, at the same log entry
    #[command(after_help = "\
Succeeds if every replica was compared and all are equal. Exit code 1 if some differ, 4 if some did not answer. The nodes read the
whole state of every replica in the background. They do the same by themselves, once an hour for each shard.

Examples:
  campanile cluster verify --dir chat
  campanile cluster verify --config chat/node-1/campanile.toml --json")]
    Verify(ClusterVerifyArgs),
    /// Check every stored record of the given nodes, and repair damaged ones from the other nodes
    #[command(after_help = "\
Waits until every record was checked and all damage is repaired. Exit code 1 if damage is left. The scrub runs slowly in the
background ([storage] scrub_rate). Nodes also scrub by themselves ([storage] scrub_every).

Examples:
  campanile cluster scrub --dir chat
  campanile cluster scrub --config chat/node-1/campanile.toml --no-wait")]
    Scrub(ScrubArgs),
    /// Admit users, API keys and webhooks to a cluster that was restored with --closed
    #[command(after_help = "\
Examples:
  campanile cluster open --config restored/node-1/campanile.toml")]
    Open(AdminTarget),
    /// Let a restored cluster erase users and delete old data again
    #[command(after_help = "\
Whatever is due is then deleted immediately and permanently. First reapply the legal holds that were placed after the backup, and cancel
the erasures that were cancelled after it.

Examples:
  campanile cluster allow-deletion --config restored/node-1/campanile.toml")]
    AllowDeletion(AdminTarget),
}

#[derive(Debug, Args)]
pub(crate) struct InitArgs {
    /// Directory to create. It must be empty or not exist
    #[arg(long)]
    pub(crate) dir: PathBuf,
    /// Number of nodes, 1 to 64. Start all of them: the first start needs a majority, and with more than
    /// nine nodes also two of each shard's three initial nodes
    #[arg(long, default_value_t = 3)]
    pub(crate) nodes: u16,
    /// Number of shards for users and conversations. It cannot be changed later. By default four for each node, and at least 16
    #[arg(long)]
    pub(crate) shards: Option<u16>,
    /// First port: node i listens on PORT + 10 * i + 1 (clients), 2 (peers) and 3 (admin)
    #[arg(long, default_value_t = 7400)]
    pub(crate) port: u16,
    /// Address of the nodes: one for all, or one for each
    #[arg(long, default_value = "127.0.0.1", value_name = "IP")]
    pub(crate) host: Vec<IpAddr>,
    /// Feature level to start with. This release accepts only 10
    #[arg(long, default_value_t = NEWEST, value_parser = founding_level)]
    pub(crate) level: u16,
    /// Copies of each shard, once there are as many nodes: 1, 3, 5 or 7. `campanile cluster set` changes it later
    #[arg(long, value_name = "N", default_value_t = chat::limits::REPLICAS_DEFAULT, value_parser = replicas)]
    pub(crate) copies: u8,
    /// Write the configuration of a single node here, not into its directory
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
pub(crate) struct StatusArgs {
    #[command(flatten)]
    pub(crate) node: NodesArgs,
    /// Also compute and compare the digests of the replicas' states
    #[arg(long)]
    pub(crate) digests: bool,
    /// Wait until every shard and file has all its copies, and all nodes are healthy and reach each other
    #[arg(long)]
    pub(crate) wait: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
pub(crate) struct ClusterVerifyArgs {
    #[command(flatten)]
    pub(crate) node: NodesArgs,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
pub(crate) struct ScrubArgs {
    #[command(flatten)]
    pub(crate) node: NodesArgs,
    /// Start the scrub and return. `campanile cluster status` shows its progress
    #[arg(long)]
    pub(crate) no_wait: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Keep the token secret: its holder can add a node to this cluster, and a node reads everything. The token has the authority's
certificate, a secret, an expiry and a number of uses.

Examples:
  campanile cluster join-token --dir chat
  campanile cluster join-token --config chat/node-1/campanile.toml --uses 2 --valid 24 > join.token
  campanile cluster join-token --dir chat --withdraw      makes all unused tokens invalid")]
pub(crate) struct JoinTokenArgs {
    #[command(flatten)]
    pub(crate) node: NodesArgs,
    /// Number of nodes that may join with the token
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=64))]
    pub(crate) uses: u32,
    /// Create no token, and make all unused ones invalid
    #[arg(long, conflicts_with_all = ["uses", "valid"])]
    pub(crate) withdraw: bool,
    /// Lifetime of the token, in hours
    #[arg(long, value_name = "HOURS", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=168))]
    pub(crate) valid: u64,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Use this if the key of the current authority may be known to others, for example because a machine was stolen. Then let each node trust
both, give it a certificate of the new one, and let it trust the new one only (docs/operate/authority.md).

Example:
  campanile cluster authority --config chat/node-1/campanile.toml --to chat")]
pub(crate) struct AuthorityArgs {
    /// Configuration of any node of the cluster
    #[arg(long, value_name = "FILE")]
    pub(crate) config: PathBuf,
    /// Directory for the new files ca.next.pem and ca.next.key
    #[arg(long, value_name = "DIR")]
    pub(crate) to: PathBuf,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Until you run this, a new release writes nothing that the earlier one cannot read, so that each node can go back to it. Afterwards
no node can. First install the new release on every node (docs/operate/upgrade.md). A cluster below feature level 10 is closed: it
serves no clients until you run this.

Examples:
  campanile cluster upgrade --dir chat --dry-run
  campanile cluster upgrade --config chat/node-1/campanile.toml --yes")]
pub(crate) struct UpgradeArgs {
    #[command(flatten)]
    pub(crate) node: NodesArgs,
    /// Feature level to enable [default: the highest that every node supports]
    #[arg(long, value_name = "N")]
    pub(crate) to: Option<u16>,
    /// Only show what would be enabled
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    pub(crate) yes: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "\
With 3 copies, one node may fail at any time, and a further one some minutes later. With 5 copies, any two may fail at once. Each
message then waits for three disks instead of two. With fewer nodes, each shard has as many copies as possible.

Examples:
  campanile cluster set --copies 5 --dir chat
  campanile cluster set --copies 3 --config chat/node-1/campanile.toml")]
pub(crate) struct SetArgs {
    /// Copies of each shard: 1, 3, 5 or 7
    #[arg(long, value_name = "N", value_parser = replicas)]
    pub(crate) copies: u8,
    #[command(flatten)]
    pub(crate) node: NodesArgs,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
#[command(group(clap::ArgGroup::new("source").required(true).args(["dir", "config"])))]
pub(crate) struct MetricsTokenArgs {
    /// Cluster directory, made by `cluster init`
    #[arg(long)]
    pub(crate) dir: Option<PathBuf>,
    /// A node's configuration
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
}

fn founding_level(text: &str) -> Result<u16, String> {
    text.parse().ok().filter(|level| (SERVED..=NEWEST).contains(level)).ok_or_else(|| {
        let accepted: Vec<String> = (SERVED..=NEWEST).map(|level| level.to_string()).collect();
        format!("this release founds clusters at feature level {}", accepted.join(" or "))
    })
}
