//! Arguments of the commands that add and remove nodes, move shards and manage authorities.

use std::net::IpAddr;
use std::path::PathBuf;

use chat::ids::NodeId;
use clap::{Args, Subcommand};

use super::args::NodesArgs;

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
#[command(group(clap::ArgGroup::new("by").required(true).args(["token", "token_file"])), after_help = "\
Creates the node's directory with its own keys, a certificate that the cluster signs, its configuration and empty data. It does not
start the node. Without --dir, the installed package's node joins. If its own cluster is still unused,
that cluster's data is moved aside. Once started, the node catches up before it serves clients and votes. If the command is repeated
after a failure, the node gets the same id.

With --wait, the command waits until you or a service manager have started the node, it is active, and every shard and file has all
its copies. Exit code 4 if there is no progress for five minutes.

Examples:
  campanile node join --token-file join.token
  campanile node join --dir chat/node-4 --port 7440 --token-file join.token
  campanile node join --dir /var/lib/campanile --host 10.0.0.4 --zone b --token-file -")]
pub(crate) struct NodeJoinArgs {
    /// Directory to create. It must be empty or not exist [default: the installed package's directory]
    #[arg(long)]
    pub(crate) dir: Option<PathBuf>,
    /// Address at which the other nodes reach this one [default: the one from which this machine reaches them]
    #[arg(long, value_name = "IP")]
    pub(crate) host: Option<IpAddr>,
    /// Address to bind, if it differs: 0.0.0.0 in a container whose ports are published
    #[arg(long, value_name = "IP")]
    pub(crate) bind: Option<IpAddr>,
    /// Replace this machine's earlier node, even if it is in use. Its data is not deleted
    #[arg(long, conflicts_with = "dir")]
    pub(crate) replace: bool,
    /// Host name at which the other nodes find this one, if its address changes
    #[arg(long)]
    pub(crate) name: Option<String>,
    /// First port: the node listens on PORT + 1 (clients), 2 (peers) and 3 (admin)
    #[arg(long, default_value_t = 7410)]
    pub(crate) port: u16,
    /// Write the configuration here, not into the node's directory
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Failure zone of the node: a rack, a room, a provider's zone
    #[arg(long, default_value = "", hide_default_value = true)]
    pub(crate) zone: String,
    /// Token from `campanile cluster join-token`. All users of this machine can see arguments: the variable or a file
    /// is safer
    #[arg(long, env = "CAMPANILE_JOIN_TOKEN", hide_env_values = true)]
    pub(crate) token: Option<String>,
    /// File with the token; - for standard input
    #[arg(long, value_name = "FILE")]
    pub(crate) token_file: Option<PathBuf>,
    /// Wait until the node was started and is active, and every shard and file has all its copies
    #[arg(long)]
    pub(crate) wait: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Changes the addresses in the node's configuration, also in its entry in the list of members, and issues a certificate that is valid
there. Ports, keys and data stay. The node uses the new address once it is started again, and tells the other nodes. If a step fails,
nothing is changed.

Examples:
  campanile node listen --on 10.0.0.1 --config chat/node-1/campanile.toml
  campanile node listen --on 10.0.0.1 --bind 0.0.0.0 --config /var/lib/campanile/campanile.toml      in a container")]
pub(crate) struct NodeListenArgs {
    /// Address at which other machines reach this one
    #[arg(long, value_name = "IP")]
    pub(crate) on: IpAddr,
    /// Address to bind, if it differs: 0.0.0.0 in a container whose ports are published
    #[arg(long, value_name = "IP")]
    pub(crate) bind: Option<IpAddr>,
    /// The node's configuration
    #[arg(long, value_name = "FILE")]
    pub(crate) config: PathBuf,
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
A running node applies the change within 5 seconds. --newest-alone first checks that every node has a certificate of the newest authority.

Examples:
  campanile node trust --config chat/node-1/campanile.toml --authority chat/ca.next.pem --key chat/ca.next.key
  campanile node trust --config chat/node-1/campanile.toml --newest-alone")]
pub(crate) struct TrustArgs {
    /// The node's configuration
    #[arg(long, value_name = "FILE")]
    pub(crate) config: PathBuf,
    /// Certificate of a further authority to trust
    #[arg(long, value_name = "FILE", requires = "key", required_unless_present = "newest_alone")]
    pub(crate) authority: Option<PathBuf>,
    /// Key of that authority. This node signs with it from now on
    #[arg(long, value_name = "FILE", requires = "authority")]
    pub(crate) key: Option<PathBuf>,
    /// Trust only the newest authority
    #[arg(long, conflicts_with_all = ["authority", "key"])]
    pub(crate) newest_alone: bool,
    /// Continue even if a node does not answer, or would be locked out
    #[arg(long, requires = "newest_alone")]
    pub(crate) insist: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "\
The node's shards and files are first copied to the other nodes, and its clients connect there. Then the node is no longer a member,
its process ends, and its directory can be deleted. The command shows the progress. Exit code 4 if there is none for five minutes:
the node continues to leave.

A lost node can be removed, too, if a majority of each shard's voters is running. If some files may be on no other node, the command
says so and asks whether to continue without them. The node's id is never used again.

Before you remove another node, wait until all copies are complete: campanile cluster status --wait.

Examples:
  campanile node remove 4 --dir chat
  campanile node remove 4 --config chat/node-1/campanile.toml --yes
  campanile node remove 4 --dir chat --yes --accept-loss      removes a lost node, and gives up files that only it had")]
pub(crate) struct NodeRemoveArgs {
    /// Number of the node
    pub(crate) id: NodeId,
    #[command(flatten)]
    pub(crate) node: NodesArgs,
    /// Do not ask for confirmation. If files may be lost, this also needs --accept-loss
    #[arg(long)]
    pub(crate) yes: bool,
    /// Remove a lost node even if files are lost with it
    #[arg(long)]
    pub(crate) accept_loss: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Until you run this, a new release writes nothing that the earlier one cannot read, so that each node can go back to it. Afterwards
no node can. First install the new release on every node, one after the other (docs/operate/upgrade.md).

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

pub(super) fn replicas(text: &str) -> Result<u8, String> {
    match text.parse() {
        Ok(number @ (1 | 3 | 5 | 7)) => Ok(number),
        _ => Err("1, 3, 5 or 7".to_owned()),
    }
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

#[derive(Debug, Args)]
#[command(after_help = "\
For damage that no other node can repair, as on a single node. It reads all of the node's data, and takes damaged history and files from
the backup. Newer messages stay. If the backup lacks something, it lists the lost messages and ends with exit code 1.

With --accept-loss, lost messages appear as recalled, and everything else goes on. The node's next start records that in the audit log.

Examples:
  campanile node repair --config chat/node-1/campanile.toml --backup /mnt/backups --key backup.key
  campanile node repair --config chat/node-1/campanile.toml --backup /mnt/backups --key backup.key --accept-loss")]
pub(crate) struct RepairArgs {
    /// The node's configuration
    #[arg(long, value_name = "FILE")]
    pub(crate) config: PathBuf,
    /// A backup of this cluster, or a directory of backups, of which the newest is taken
    #[arg(long, value_name = "DIR", requires = "key")]
    pub(crate) backup: Option<PathBuf>,
    /// The backup key
    #[arg(long, value_name = "FILE", requires = "backup")]
    pub(crate) key: Option<PathBuf>,
    /// Give up what cannot be repaired. This cannot be undone
    #[arg(long)]
    pub(crate) accept_loss: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}
