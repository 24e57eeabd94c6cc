//! The command line: `campanile <noun> <verb>`. Long because it has every verb.

use std::net::IpAddr;
use std::path::PathBuf;

use chat::ids::{AppId, DeviceId, UserId};
use clap::{Args, Parser, Subcommand};
use security::data::Millis;

use super::args_apps::AppSubcommand;
use super::args_nodes::{
    AuthorityArgs, JoinTokenArgs, MetricsTokenArgs, NodeJoinArgs, NodeListenArgs, NodeRemoveArgs, RepairArgs, SetArgs,
    ShardCommand, TrustArgs, UpgradeArgs,
};
use super::at::AdminTarget;
use super::audit_args::AuditCommand;
use super::backup_args::BackupCommand;
use super::chat_args::{SendArgs, TailArgs};
use super::deferred::DeferredSubcommand;
use super::dev::DevArgs;
use super::disclosure_args::DisclosureSubcommand;
use super::doctor::DoctorArgs;
use super::erase_args::{EraseArgs, ErasedArgs, UserTarget};
use super::evidence_args::EvidenceCommand;
use super::export::ExportSubcommand;
use super::filter_args::FilterSubcommand;
use super::group_args::GroupSubcommand;
use super::hooks_args::HooksSubcommand;
use super::identity_commands::IdentitySubcommand;
use super::import::ImportSubcommand;
use super::incident_args::IncidentSubcommand;
use super::keys_args::KeysSubcommand;
use super::ldap_args::LdapSubcommand;
use super::node_health::HealthArgs;
use super::privacy_args::{PolicyCommand, PrivacyCommand};
use super::provider_args::ProviderSubcommand;
use super::provider_login::{ProviderLoginArgs, TokenFileArgs};
use super::push_args::PushSubcommand;
use super::retention_args::RetentionSubcommand;
use super::root_token::RootTokenArgs;
use super::security_args::SecuritySubcommand;
use super::shell::{CompletionsArgs, ManualArgs};
use super::staff_args::StaffSubcommand;
use super::support::SupportCommand;
use super::top::TopArgs;
use super::user_import::UserImportArgs;

const EXIT_CODES: &str = "\
Exit codes:
  0  done
  1  failed
  2  the command line is wrong
  3  the configuration, or a file it names, is wrong
  4  no answer, or refused for the moment: retry later
  5  the service refused
  6  the outcome is unknown: it is safe to retry
 70  node start: a replica cannot continue, restart the node
 74  node start: the disk failed, check it first
 75  node start: the disk is full or read-only: fix that, then restart the node
 78  node start: the node cannot run again, for example after it was removed

Examples:
  campanile demo
  campanile cluster init --dir chat --nodes 3
  campanile node start --config chat/node-1/campanile.toml
  campanile cluster status --dir chat";

/// Self-hosted instant messaging: a cluster of equal nodes, one binary.
#[derive(Debug, Parser)]
#[command(name = "campanile", version, after_help = EXIT_CODES, arg_required_else_help = true, max_term_width = 110)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: CliCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum CliCommand {
    /// Run three nodes on this machine with sample users, a group and a chat page. You can kill and restart them
    Demo(DemoArgs),
    /// Run one node for app development. It keeps its data, and accepts web pages from this machine
    Dev(DevArgs),
    /// Start, add, remove and maintain nodes
    #[command(subcommand)]
    Node(NodeCommand),
    /// Create a cluster, and manage it
    #[command(subcommand)]
    Cluster(ClusterSubcommand),
    /// Show where shards are, or move them
    #[command(subcommand)]
    Shard(ShardCommand),
    /// Verify, search and export the audit logs
    #[command(subcommand)]
    Audit(AuditCommand),
    /// Verify and open evidence packages of incidents
    #[command(subcommand)]
    Evidence(EvidenceCommand),
    /// Back up a cluster, and restore a new one from a backup
    #[command(subcommand)]
    Backup(BackupCommand),
    /// Block or limit users, groups, apps and addresses during an incident, and manage detection rules
    #[command(subcommand)]
    Security(SecuritySubcommand),
    /// Respond to security incidents
    #[command(subcommand)]
    Incident(IncidentSubcommand),
    /// Disclose user data to staff and authorities, and show the ledger of disclosures
    #[command(subcommand)]
    Disclosure(DisclosureSubcommand),
    /// Rotate, destroy and copy the keys of users
    #[command(subcommand)]
    Keys(KeysSubcommand),
    /// Manage the accounts of staff
    #[command(subcommand)]
    Staff(StaffSubcommand),
    /// Let users or staff log in with the company's account (OpenID Connect)
    #[command(subcommand)]
    Provider(ProviderSubcommand),
    /// Let users or staff log in with the passwords of an LDAP directory
    #[command(subcommand)]
    Ldap(LdapSubcommand),
    /// Decide which people of a directory get which accounts
    #[command(subcommand)]
    Identity(IdentitySubcommand),
    /// Log in as staff by a provider or an LDAP directory, and get a token for other commands
    Login(ProviderLoginArgs),
    /// End a login of `campanile login`
    #[command(after_help = "Example:\n  campanile logout --admin https://chat.acme.example:7413 --ca ca.pem")]
    Logout(TokenFileArgs),
    /// Show which personal data is stored, and answer privacy requests
    #[command(subcommand)]
    Privacy(PrivacyCommand),
    /// Publish an app's privacy policy, or verify that its promises are kept
    #[command(subcommand)]
    Policy(PolicyCommand),
    /// Check a configuration, or print the default one
    #[command(subcommand)]
    Config(ConfigCommand),
    /// Administer users
    #[command(subcommand)]
    User(UserSubcommand),
    /// Create groups, and manage their members
    #[command(subcommand)]
    Group(GroupSubcommand),
    /// Invite people by a link or a mail
    #[command(subcommand)]
    Invitation(super::invitation_commands::InvitationSubcommand),
    /// Bring users, groups and their history from another service
    #[command(subcommand)]
    Import(ImportSubcommand),
    /// Export all data of an app, with the approval of two members of staff
    #[command(subcommand)]
    Export(ExportSubcommand),
    /// Administer apps: settings, token keys, API keys
    #[command(subcommand)]
    App(AppSubcommand),
    /// Send an app's events to its backend (webhooks)
    #[command(subcommand)]
    Hooks(HooksSubcommand),
    /// Refuse, hold or change messages before they are sent
    #[command(subcommand)]
    Filter(FilterSubcommand),
    /// Configure notifications to devices, and mail to absent users
    #[command(subcommand)]
    Push(PushSubcommand),
    /// Show or set how long messages are kept
    #[command(subcommand)]
    Retention(RetentionSubcommand),
    /// List, stop or resume broadcasts, scheduled messages and reminders
    #[command(subcommand)]
    Deferred(DeferredSubcommand),
    /// Send one message, and wait until a majority of the replicas has stored it
    Send(SendArgs),
    /// Follow a user's conversations
    Tail(TailArgs),
    /// Check a node for problems: limits, clock, disk, ports, certificates, backups
    Doctor(DoctorArgs),
    /// Show live figures of the cluster
    Top(TopArgs),
    /// Collect diagnostic data for support
    #[command(subcommand)]
    Support(SupportCommand),
    /// Print completions for a shell
    Completions(CompletionsArgs),
    /// Write the man pages (man 1 campanile)
    Manual(ManualArgs),
}

#[derive(Debug, Args)]
#[command(after_help = "\
Keys on a terminal: k kills a node (SIGKILL), each in turn; r restarts it; a guesses passwords; q quits.

Examples:
  campanile demo
  campanile demo --dir demo --port 7400       keeps the data in ./demo, and continues with it the next time
  campanile demo --no-input                   for scripts: runs until SIGINT or SIGTERM
  campanile demo --no-input --keys krq        kills a node, restarts it, quits")]
pub(crate) struct DemoArgs {
    /// Directory for the data [default: a temporary one, removed at the end]
    #[arg(long)]
    pub(crate) dir: Option<PathBuf>,
    /// First port: node i uses PORT + 10 * i + 1 to 4 [default: free ports]
    #[arg(long, default_value_t = 0, hide_default_value = true)]
    pub(crate) port: u16,
    /// Ignore the keyboard, even on a terminal
    #[arg(long)]
    pub(crate) no_input: bool,
    /// Keys to press in turn, for scripts. Without a terminal, the demo then quits
    #[arg(long, value_name = "KEYS", default_value = "", hide_default_value = true, value_parser = keys)]
    pub(crate) keys: String,
    /// Number of sample users whose addresses are printed
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(2..=12))]
    pub(crate) users: u8,
}

#[derive(Debug, Subcommand)]
pub(crate) enum NodeCommand {
    /// Create the directory of a new node that joins a cluster
    Join(NodeJoinArgs),
    /// Remove a node from its cluster for good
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
    /// Issue a new certificate and key for a node, signed by the cluster's authority
    #[command(after_help = "\
A running node uses them for new connections within seconds. To use a certificate of another authority, write it into the files
that [client] certificate and private_key name. The node loads it in the same way.

Example:
  campanile node renew --config chat/node-1/campanile.toml")]
    Renew {
        /// The node's configuration
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// Renew although another node does not trust the new authority yet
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
}

#[derive(Debug, Args)]
pub(crate) struct InitArgs {
    /// Directory to create. It must be empty or not exist
    #[arg(long)]
    pub(crate) dir: PathBuf,
    /// Number of nodes, 1 to 64. Start all of them: up to nine can begin with a majority, more may need every node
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
    /// Feature level to start with. Choose an earlier one if the cluster must be able to go back to that release
    #[arg(long, default_value_t = chat::level::NEWEST,
          value_parser = clap::value_parser!(u16).range(i64::from(chat::level::OLDEST)..=i64::from(chat::level::NEWEST)))]
    pub(crate) level: u16,
    /// Copies of each shard, once there are as many nodes: 1, 3, 5 or 7. `campanile cluster set` changes it later
    #[arg(long, value_name = "N", default_value_t = chat::limits::REPLICAS_DEFAULT, value_parser = super::args_nodes::replicas)]
    pub(crate) copies: u8,
    /// Write the configuration of a single node here, not into its directory
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// The running nodes that a command asks.
#[derive(Debug, Args)]
#[command(group(clap::ArgGroup::new("target").required(true).args(["dir", "config", "admin"])))]
pub(crate) struct NodesArgs {
    /// Cluster directory, made by `cluster init`. The command asks all its nodes
    #[arg(long)]
    pub(crate) dir: Option<PathBuf>,
    /// Configuration of the node to ask
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// URL of a node's admin listener
    #[arg(long, value_name = "URL", requires = "ca", requires = "token_file")]
    pub(crate) admin: Option<String>,
    /// Certificate authority of the cluster (PEM)
    #[arg(long, value_name = "FILE", requires = "admin")]
    pub(crate) ca: Option<PathBuf>,
    /// File with your token, made by `campanile staff add` [default: the root account's, from the configuration]
    #[arg(long, value_name = "FILE", conflicts_with = "dir")]
    pub(crate) token_file: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(crate) struct StatusArgs {
    #[command(flatten)]
    pub(crate) node: NodesArgs,
    /// Also compute and compare the digests of the replicas' states
    #[arg(long)]
    pub(crate) digests: bool,
    /// Wait until every shard and file has all its copies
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

#[derive(Debug, Subcommand)]
pub(crate) enum ConfigCommand {
    /// Check a configuration and the files that it names, and report every problem
    #[command(after_help = "Example:\n  campanile config check chat/node-1/campanile.toml")]
    Check {
        /// The configuration
        file: PathBuf,
        /// Check only the text, not the files that it names
        #[arg(long)]
        text_only: bool,
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// Print the default configuration with an explanation of every key
    #[command(after_help = "Example:\n  campanile config default > campanile.toml")]
    Default,
}

#[derive(Debug, Subcommand)]
pub(crate) enum UserSubcommand {
    /// Add a user who logs in with a password
    #[command(after_help = "\
Without --password-file, the command asks for the password on a terminal, or reads it as one line from standard input.

Examples:
  campanile user add --config chat/node-1/campanile.toml alice
  campanile user add --config chat/node-1/campanile.toml --password-file alice.pw alice")]
    Add {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        #[arg(long, default_value = "main")]
        app: AppId,
        /// Id of the user
        user: UserId,
        /// Name that other users see
        #[arg(long)]
        name: Option<String>,
        /// Mail address of the user
        #[arg(long, value_name = "ADDRESS")]
        mail_address: Option<String>,
        /// File with the password, readable only by its owner
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
    },
    /// Import users from a spreadsheet or a CSV file
    Import(UserImportArgs),
    /// List users in the order of their ids, or find users by name, id or mail address
    #[command(after_help = "\
Examples:
  campanile user list --config chat/node-1/campanile.toml
  campanile user list --config chat/node-1/campanile.toml --search Muller      finds Jürgen Müller, too")]
    List {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        #[arg(long, default_value = "main")]
        app: AppId,
        /// Begin after this user
        #[arg(long, value_name = "USER", conflicts_with = "search")]
        after: Option<UserId>,
        /// Part of a name, an id or a mail address
        #[arg(long, value_name = "TEXT")]
        search: Option<String>,
    },
    /// Show whether a user can log in, and when the user was last seen
    #[command(after_help = "\
Example:
  campanile user show --config chat/node-1/campanile.toml alice")]
    Show(UserTarget),
    /// Set a password of your choice for a user. For a temporary one, use `user reset`
    #[command(after_help = "\
Without --password-file, the command asks for the password on a terminal, or reads it as one line from standard input.

Example:
  campanile user password --config chat/node-1/campanile.toml alice")]
    Password {
        #[command(flatten)]
        target: UserTarget,
        /// File with the password, readable only by its owner
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
    },
    /// Give a user a temporary password, for example because the old one is forgotten
    #[command(
        visible_alias = "reset-password",
        after_help = "\
Prints a random password, and a link to the chat page that contains it. Either is valid for 7 days: the user logs in with it once, and
chooses a password. All sessions of the user end. This also ends a password reset that an incident requires.

Examples:
  campanile user reset --config chat/node-1/campanile.toml dora
  campanile user reset --config chat/node-1/campanile.toml dora --mail"
    )]
    Reset {
        #[command(flatten)]
        target: UserTarget,
        /// Send the link to the user's mail address
        #[arg(long)]
        mail: bool,
    },
    /// List a user's devices
    #[command(after_help = "\
Example:
  campanile user devices --config chat/node-1/campanile.toml alice")]
    Devices(UserTarget),
    /// Log a user out on all devices, or block a lost device
    #[command(
        visible_alias = "logout",
        after_help = "\
Without --device, all sessions of the user end, and the user can log in again. With --device, that device cannot log in until the
user allows it on another device, or `user allow-device` does.

Examples:
  campanile user log-out --config chat/node-1/campanile.toml alice
  campanile user log-out --config chat/node-1/campanile.toml alice --device phone-1"
    )]
    LogOut {
        #[command(flatten)]
        target: UserTarget,
        /// The lost device, as `user devices` lists it
        #[arg(long, value_name = "DEVICE")]
        device: Option<DeviceId>,
    },
    /// Let a device log in again that was logged out as lost
    #[command(after_help = "\
Example:
  campanile user allow-device --config chat/node-1/campanile.toml alice phone-1")]
    AllowDevice {
        #[command(flatten)]
        target: UserTarget,
        /// The device, as `user devices` lists it
        device: DeviceId,
    },
    /// List a user's second factors
    Factors(UserTarget),
    /// Remove the second factors of a user who has lost them and the recovery codes
    #[command(after_help = "\
Make sure first that it is the user who asks. All sessions of the user end, and the password alone logs in again.

Example:
  campanile user reset-factors --config chat/node-1/campanile.toml alice")]
    ResetFactors(UserTarget),
    /// Mark an account as that of a person, staff, a bot, or a client who is limited to own groups
    #[command(after_help = "\
Example:
  campanile user kind --config chat/node-1/campanile.toml carol limited")]
    Kind {
        #[command(flatten)]
        target: UserTarget,
        /// The new kind
        #[arg(value_parser = ["person", "staff", "bot", "limited"])]
        kind: String,
    },
    /// Log a user out, and refuse new logins. The user's data stays
    #[command(after_help = "\
Example:
  campanile user deactivate --config chat/node-1/campanile.toml alice")]
    Deactivate(UserTarget),
    /// Let a deactivated user log in again
    #[command(after_help = "\
Example:
  campanile user activate --config chat/node-1/campanile.toml alice")]
    Activate(UserTarget),
    /// Erase a user. Access ends at once; data and keys are deleted when the erasure can no longer be cancelled
    Erase(EraseArgs),
    /// Show the state of a user's erasure, and get its certificate
    Erased(ErasedArgs),
    /// Cancel the erasure of a user
    #[command(after_help = "\
Example:
  campanile user keep --config chat/node-1/campanile.toml alice")]
    Keep(UserTarget),
}

/// Parses `90s`, `15m`, `12h` or `30d` into milliseconds.
pub(super) fn duration_ms(text: &str) -> Result<u64, String> {
    let duration = Millis::parse(text).ok().map(|duration| duration.0);
    let duration = duration.filter(|ms| *ms >= chat::limits::RETENTION_AGE_MS_MIN);
    duration.ok_or_else(|| format!("{text:?} is not a time such as 90s, 15m, 12h or 30d"))
}

fn keys(text: &str) -> Result<String, String> {
    match text.chars().find(|key| !"krqa".contains(*key)) {
        None => Ok(text.to_owned()),
        Some(key) => Err(format!("{key:?} is not one of the keys k, r, a and q")),
    }
}

#[cfg(test)]
#[path = "args_tests.rs"]
mod tests;
