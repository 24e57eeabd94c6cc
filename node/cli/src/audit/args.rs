//! Arguments of `campanile audit`.

use std::path::PathBuf;

use chat::ids::KeyId;
use clap::{Args, Subcommand};

use crate::shared::admin::NodesArgs;
use crate::shared::at::AdminTarget;

#[derive(Debug, Subcommand)]
pub(crate) enum AuditCommand {
    /// Verify that the audit logs are unchanged. Needs no server and no network
    #[command(after_help = "\
DIR is an export, or the audit directory of a node, running or not. The command names the first record that was changed, and exits
with 1. Without --log-key, a file that `campanile audit keys` wrote earlier, it does not detect a log that was completely rewritten
with other keys. Without --seen, checkpoints from elsewhere (an earlier export, another node), it does not detect a log that was
completely rolled back to an earlier time.

Examples:
  campanile audit verify chat/node-1/data/audit --log-key node-1.keys
  campanile audit verify export --log-key node-1.keys --seen last-week.checkpoints")]
    Verify(AuditVerifyArgs),
    /// Print the keys with which an auditor verifies a node's logs, or the logs' newest checkpoints
    #[command(after_help = "\
Store the output where the node's administrators cannot change it.

Examples:
  campanile audit keys chat/node-1/data/audit > node-1.keys
  campanile audit keys chat/node-1/data/audit --checkpoints > last-week.checkpoints")]
    Keys(KeysArgs),
    /// Print the newest checkpoints of all nodes' logs that the cluster has replicated, for --seen
    #[command(after_help = "\
Other nodes have cosigned these checkpoints, and a majority of the cluster stores them. They reveal a log that was rolled back or
rewritten on its node's disk. New checkpoints are replicated within ten seconds.

Examples:
  campanile audit checkpoints --dir chat > seen
  campanile audit verify chat/node-1/data/audit --seen seen")]
    Checkpoints {
        #[command(flatten)]
        node: NodesArgs,
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// Find records by user, address, session, time or kind. Personal fields stay encrypted without --decrypt
    #[command(after_help = "\
Prints one OCSF event a line. Addresses and users are found by keyed hashes, which requires the cluster key of the configuration.

Examples:
  campanile audit search --config chat/node-1/campanile.toml --user alice --since 2026-11-01
  campanile audit search --config chat/node-1/campanile.toml --user alice --log admin --decrypt --reason 'ticket 77'
  campanile audit search --config chat/node-1/campanile.toml --ip 203.0.113.9 --event authn_login_fail")]
    Search(SearchArgs),
    /// Read the newest records of a running node, with personal fields decrypted: logins, addresses, actions of staff
    #[command(after_help = "\
Prints one JSON record a line. The admin log records the reader, the reason and the number of users. An account can read records of 100
users an hour on each node. For more, another member of staff must agree (campanile audit agree).

Example:
  campanile audit read --config chat/node-1/campanile.toml --token-file ann.token --reason 'ticket 77'")]
    Read(ReadArgs),
    /// Allow another member of staff to read the records of many users for an hour
    #[command(after_help = "\
This requires an account of your own (campanile staff add). It applies to the node that is asked.

Example:
  campanile audit agree --config chat/node-1/campanile.toml --token-file ben.token ann --reason 'ticket 77'")]
    Agree(AgreeArgs),
    /// Export records as OCSF JSON lines, with everything that is needed to verify them elsewhere
    #[command(after_help = "\
The directory gets <log>.jsonl with one event a line, proof/<log>, which is a copy of the log up to its newest checkpoint, and a signed
manifest of all files. Personal fields stay encrypted.

Examples:
  campanile audit export --config chat/node-1/campanile.toml --to export
  campanile audit verify export --log-key node-1.keys")]
    Export(ExportArgs),
}

#[derive(Debug, Args)]
pub(crate) struct AuditVerifyArgs {
    /// A node's audit directory, or an export
    pub(crate) dir: PathBuf,
    /// First keys of the logs, as `audit keys` prints them
    #[arg(long, value_name = "FILE")]
    pub(crate) log_key: Option<PathBuf>,
    /// Keys of witnesses, one a line, to check cosignatures
    #[arg(long, value_name = "FILE")]
    pub(crate) witness: Option<PathBuf>,
    /// Checkpoints that were saved elsewhere
    #[arg(long, value_name = "FILE")]
    pub(crate) seen: Option<PathBuf>,
    /// DIR is a copy that another node kept: accept that expired days are gone without a signed record
    #[arg(long)]
    pub(crate) copy: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
pub(crate) struct KeysArgs {
    /// A node's audit directory
    pub(crate) dir: PathBuf,
    /// Print the newest checkpoints of the logs instead, for --seen
    #[arg(long)]
    pub(crate) checkpoints: bool,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct SearchArgs {
    /// The node's configuration
    #[arg(long, value_name = "FILE")]
    pub(crate) config: PathBuf,
    /// Include the logs of all other nodes, including former ones. With more than three nodes, this one must be running
    #[arg(long)]
    pub(crate) all_nodes: bool,
    /// One log: login, usage, admin or incident
    #[arg(long)]
    pub(crate) log: Option<String>,
    /// Only records about this user of --app. While the node runs, an email address or an id in different case works too
    #[arg(long)]
    pub(crate) user: Option<String>,
    /// Id of the app
    #[arg(long, default_value = "main")]
    pub(crate) app: String,
    /// Only records from this address
    #[arg(long)]
    pub(crate) ip: Option<std::net::IpAddr>,
    /// Only records from the network of this address: its /24, or /48 for IPv6
    #[arg(long)]
    pub(crate) net: Option<std::net::IpAddr>,
    /// Only records of this session, by the id that the client knows
    #[arg(long)]
    pub(crate) session: Option<String>,
    /// Only actions of this staff account
    #[arg(long, value_name = "NAME")]
    pub(crate) staff: Option<KeyId>,
    /// Only actions of this API key of the app
    #[arg(long, value_name = "ID", conflicts_with = "staff")]
    pub(crate) api_key: Option<KeyId>,
    /// Ask the running node for the newest records of all nodes, decrypted: with the old and new values of changes
    #[arg(long, requires = "reason", conflicts_with_all = ["net", "session", "event"])]
    pub(crate) decrypt: bool,
    /// Only records with this event code, such as authn_login_fail
    #[arg(long)]
    pub(crate) event: Option<String>,
    /// First day or time in UTC, such as 2026-11-30, '2026-11-30 14:03' or 14:03, or an age such as 1h
    #[arg(long, value_name = "TIME")]
    pub(crate) since: Option<String>,
    /// Last day or time, in the same forms
    #[arg(long, value_name = "TIME")]
    pub(crate) until: Option<String>,
    /// Maximum number of records
    #[arg(long, default_value_t = 1_000)]
    pub(crate) limit: u64,
    /// Reason for searching for a user. A running node records it
    #[arg(long, value_name = "TEXT", default_value = "none given")]
    pub(crate) reason: String,
    /// File with your token, so that a running node records who searches
    #[arg(long, value_name = "FILE")]
    pub(crate) token_file: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(crate) struct ReadArgs {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// Reason, such as a ticket or an incident. It is recorded
    #[arg(long, value_name = "TEXT")]
    pub(crate) reason: String,
    /// Number of records
    #[arg(long, default_value_t = 100)]
    pub(crate) limit: usize,
}

#[derive(Debug, Args)]
pub(crate) struct AgreeArgs {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// Account that reads the records
    pub(crate) reader: KeyId,
    /// Reason. It is recorded
    #[arg(long, value_name = "TEXT")]
    pub(crate) reason: String,
}

#[derive(Debug, Args)]
pub(crate) struct ExportArgs {
    /// The node's configuration
    #[arg(long, value_name = "FILE")]
    pub(crate) config: PathBuf,
    /// Include the logs of all other nodes, including former ones. With more than three nodes, this one must be running
    #[arg(long)]
    pub(crate) all_nodes: bool,
    /// Directory to create. It must not exist
    #[arg(long)]
    pub(crate) to: PathBuf,
    /// One log: login, usage, admin or incident [default: all]
    #[arg(long)]
    pub(crate) log: Option<String>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}
