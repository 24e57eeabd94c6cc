//! Arguments of `campanile node`.

use std::net::IpAddr;
use std::path::PathBuf;

use chat::ids::NodeId;
use clap::{Args, Subcommand};

use super::health::HealthArgs;
use crate::shared::admin::NodesArgs;
use crate::shared::at::AdminTarget;

#[derive(Debug, Subcommand)]
pub(crate) enum NodeCommand {
    /// Create the directory of a new node that joins a cluster
    Join(NodeJoinArgs),
    /// Remove a node from its cluster permanently
    Remove(NodeRemoveArgs),
    /// Move a node to another address of its machine, so that other machines reach it
    Listen(NodeListenArgs),
    /// Run a node until SIGINT or SIGTERM
    #[command(after_help = "\
Prints one line once the node serves clients: ready node=1 client=wss://... admin=https://...

Example:
  campanile node start --config chat/node-1/campanile.toml")]
    Start {
        /// The node's configuration
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// Stop when standard input ends: for nodes that another program starts
        #[arg(long, env = "CAMPANILE_EXIT_WITH_STDIN", value_parser = clap::builder::BoolishValueParser::new(),
              num_args = 0..=1, default_value = "false", default_missing_value = "true", hide_default_value = true,
              hide_env_values = true, hide_possible_values = true)]
        exit_with_stdin: bool,
    },
    /// Drain a node before maintenance: move its clients and its leadership of shards to other nodes
    #[command(after_help = "\
Waits until the node leads no shard and has no clients. Its replicas stay up to date. SIGTERM does the same within seconds, and
then stops the node. A restart ends the drain.

Examples:
  campanile node drain --config chat/node-1/campanile.toml
  campanile node drain --config chat/node-1/campanile.toml --over 60")]
    Drain {
        #[command(flatten)]
        at: AdminTarget,
        /// Time over which clients are asked, one after the other, to connect to another node
        #[arg(long, value_name = "SECONDS", default_value_t = 10, value_parser = clap::value_parser!(u64).range(0..=3_600))]
        over: u64,
    },
    /// Compact the database of a stopped node, to free disk space and memory
    #[command(after_help = "\
Copies the live records into a new database, which needs as much free disk space as they take (`live` in cluster status --json).
An interruption does no harm. A node does the same when it starts, if [storage] compact_dead_percent of its database is dead.

Example:
  campanile node compact --config chat/node-1/campanile.toml")]
    Compact {
        /// The node's configuration
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// Repair the damaged data of a stopped node from a backup, or accept its loss
    Repair(RepairArgs),
    /// Let the shards that have lost their majority continue with what the running nodes have
    #[command(after_help = "\
A node whose data directory is new or was rolled back does not vote until it has caught up from a majority of the others. That
needs no command. If a shard has no such majority, it waits, and campanile cluster status names the node on which to run this.
The shards then continue with that node's history. What it lacks is permanently lost, so first start every node that still has
its data.

The command lists the losses before it asks. It refuses while a majority works without the node. It needs the root account, and is
recorded in the audit log.

Example:
  campanile node accept-loss --config chat/node-2/campanile.toml")]
    AcceptLoss {
        #[command(flatten)]
        at: AdminTarget,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Reset a stopped node whose history has diverged, so that it fetches the cluster's data
    Reset(ResetArgs),
    /// Issue a new certificate and key for a node, signed by the cluster's certificate authority
    #[command(after_help = "\
A running node uses them for new connections within seconds. To use a certificate of another authority, write it into the files
that [client] certificate and private_key name. The node loads it in the same way.

Example:
  campanile node renew --config chat/node-1/campanile.toml")]
    Renew {
        /// The node's configuration
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// Renew even if another node does not trust the new authority yet
        #[arg(long)]
        insist: bool,
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// Trust another certificate authority besides the first, or only the newest
    Trust(TrustArgs),
    /// Confirm that the clock of a node's machine is right, after a long pause or a correction
    #[command(after_help = "\
If a node's clock is far from the last confirmed time, it deletes nothing by age and runs no detection rules until an operator
or other nodes confirm the clock, or an hour has passed (docs/operate/clocks.md).

Example:
  campanile node confirm-time --config chat/node-1/campanile.toml")]
    ConfirmTime {
        #[command(flatten)]
        at: AdminTarget,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Check whether a node is ready for clients
    Health(HealthArgs),
    /// End a drain: the node serves clients and leads shards again
    #[command(after_help = "\
Example:
  campanile node resume --config chat/node-1/campanile.toml")]
    Resume {
        #[command(flatten)]
        at: AdminTarget,
    },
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
A running node applies the change within 5 seconds. --newest-alone first checks that every node has a certificate of the newest authority.

Examples:
  campanile node trust --config chat/node-1/campanile.toml --authority chat/ca.next.pem --key chat/ca.next.key
  campanile node trust --config chat/node-1/campanile.toml --newest-alone")]
pub(crate) struct TrustArgs {
    /// The node's configuration
    #[arg(long, value_name = "FILE")]
    pub(crate) config: PathBuf,
    /// Certificate of an additional certificate authority to trust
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
For damage that no other node can repair, as on a single node. It reads all of the node's data, and takes damaged history and files from
the backup. Newer messages stay. If the backup lacks something, it lists the lost messages and ends with exit code 1.

With --accept-loss, lost messages appear as recalled, and everything else keeps working. The node's next start records that in the audit log.

Examples:
  campanile node repair --config chat/node-1/campanile.toml --backup /mnt/disk/backups --key backup.key
  campanile node repair --config chat/node-1/campanile.toml --backup /mnt/disk/backups --key backup.key --accept-loss")]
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
    /// Discard what cannot be repaired. This cannot be undone
    #[arg(long)]
    pub(crate) accept_loss: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Run it when campanile cluster status recommends it. The node keeps its id, keys and configuration. Its old data, with its files and
audit logs, moves into the directory before-reset within the data directory. Nothing is deleted.

Example:
  campanile node reset --config chat/node-1/campanile.toml")]
pub(crate) struct ResetArgs {
    /// The node's configuration
    #[arg(long, value_name = "FILE")]
    pub(crate) config: PathBuf,
    /// Do not ask for confirmation
    #[arg(long)]
    pub(crate) yes: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}
