//! Arguments of `campanile backup`.

use std::ffi::OsString;
use std::net::IpAddr;
use std::path::PathBuf;

use clap::{Args, Subcommand};

use crate::backup::KeepRule;

#[derive(Debug, Subcommand)]
pub(crate) enum BackupCommand {
    /// Back up everything that a restore needs, and remove old backups. Run it every night or every hour
    #[command(after_help = "\
Makes a new directory in DIR, named after the time, with messages, files, user keys and settings. Everything is encrypted. The backup is
checked before older ones are removed. What has not changed since the last backup is not copied, and takes no more space (hard links).
An interrupted backup resumes on the next run.

DIR must exist. Name a directory below the mount point of the backup disk, so that the command fails while that disk is not mounted.
Keep the backup key somewhere else, too: it decrypts everything, and nothing can be restored without it.

Without a terminal, the command is silent unless it fails: cron mails failures only. Exit code 1 if something is missing in the backup or its
copy has failed, 4 if no node answers or another backup is being made.

Examples:
  campanile backup key new backup.key
  campanile backup run --config chat/node-1/campanile.toml --key backup.key --to /mnt/disk/backups
  campanile backup run --config chat/node-1/campanile.toml --key backup.key --to /mnt/disk/backups --keep 14 --keep-monthly 12")]
    Run(RunArgs),
    /// Make a backup from the disks of stopped nodes, after most nodes are lost
    #[command(after_help = "\
Use this if the cluster has permanently lost its majority. Stop the surviving nodes, and name each one that this machine can read. The
command takes the most advanced replica of each shard, and writes an ordinary backup, from which `campanile backup restore` creates a
new cluster. The nodes' directories stay as they are.

Messages that had not reached these nodes are missing, even acknowledged ones. Name the directory with your earlier backups: they supply
the files that the nodes lack, and the erasures that they have missed. None of them is removed. Exit code 1 if files or texts are missing.

Examples:
  campanile backup rescue --config chat/node-3/campanile.toml --key backup.key --to /mnt/disk/backups
  campanile backup rescue --config node-4/campanile.toml --config node-5/campanile.toml --key backup.key --to /mnt/disk/backups")]
    Rescue(RescueArgs),
    /// Remove old backups without making a new one
    #[command(after_help = "\
Keeps what `backup run` would keep with the same options, and always the newest complete backup. It also removes an unfinished one.

Example:
  campanile backup prune --config chat/node-1/campanile.toml --to /mnt/disk/backups --keep 2 --keep-weekly 0")]
    Prune(PruneArgs),
    /// Create a backup of a running cluster
    #[command(after_help = "\
Run this where a node's configuration and keys are: a node gives its data only to a holder of the cluster key. The backup contains that
key, and is encrypted with the backup key. Store the backup key in another place.

This backup has neither user keys nor the files of messages: copy them with `campanile keys copy` and `campanile backup files`, and store
the user keys apart from backups. `campanile backup run` backs up everything at once.

Examples:
  campanile backup key new backup.key
  campanile backup create --config chat/node-1/campanile.toml --key backup.key --to backups/monday
  campanile backup create --dir chat --key backup.key --to backups/monday")]
    Create(CreateArgs),
    /// Copy the files of messages, or update an earlier copy of them
    #[command(after_help = "\
A backup has the messages and the keys of their files, but not the files themselves. This copies files that are new since the last run,
and removes those that no message has any more. They are encrypted: reading them requires a backup and the user keys.

Example:
  campanile backup files --config chat/node-1/campanile.toml --to backups/files")]
    Files(FilesArgs),
    /// Verify that a backup is complete and unchanged
    #[command(after_help = "\
BACKUP is a backup, or a directory of backups, of which the newest is checked. Without the key, files are compared with their checksums:
this works wherever a backup is stored. With the key, this is the check that a restore begins with. It also finds missing messages and
files, and changes that were made without the key. It names what it has not checked. Exit code 1 if anything is wrong.

Examples:
  campanile backup verify backups/monday
  campanile backup verify backups/monday --key backup.key")]
    Verify(BackupVerifyArgs),
    /// Create a new cluster from a backup
    #[command(after_help = "\
The new cluster has its own id, certificates, node keys and admin token, and as many nodes as you like. The number of shards
is the backup's. Apps keep their signing keys. Clients of the old cluster read everything again, because the epoch is new.

BACKUP is a backup, or a directory of backups, of which the newest is restored. A backup by `campanile backup run` has everything that is
needed, also the settings. For one by `campanile backup create`, name the copies of user keys and files with --people and --files.

The new cluster calls no outside service and sends no notices until you enable that, because the old one may still run.
If it does not, --old-is-gone keeps these settings as they were. At the end, a list says what is left to do by hand.

On a machine with the package, leave out --to: the restored node takes the place of the package's own, empty one.

Examples:
  campanile backup restore /mnt/disk/backups --key backup.key --to chat2 --nodes 1
  sudo campanile backup restore /mnt/disk/backups --key backup.key --old-is-gone --closed
  campanile backup restore backups/monday --key backup.key --people people.keys --to chat2 --nodes 3 --dry-run
  campanile backup restore backups/monday --key backup.key --people people.keys --to chat2 --nodes 3
  campanile backup restore backups/monday --key backup.key --people people.keys --to chat2 --host 10.0.0.1")]
    Restore(RestoreArgs),
    /// Test a backup: restore it into a scratch directory, start it, read it, and remove it again
    #[command(after_help = "\
BACKUPS is a backup, or a directory of backups, of which the newest is tested. It is restored into a scratch directory and started on
loopback addresses. Conversations are read there as an app's backend reads them, and compared with the backup. The scratch directory
is always removed, also after a failure or an interruption. Your cluster is not contacted. Exit code 1 if anything differs.

Examples:
  campanile backup drill /mnt/disk/backups --key backup.key
  campanile backup drill backups --key backup.key --people people.keys --files backups/files
  campanile backup drill backups/monday --key backup.key --people people.keys --nodes 3 --scratch /var/tmp --json")]
    Drill(DrillArgs),
    /// Manage the key that encrypts backups
    #[command(subcommand)]
    Key(KeyCommand),
}

#[derive(Debug, Subcommand)]
pub(crate) enum KeyCommand {
    /// Write a new backup key to a new file
    #[command(after_help = "\
Store the key in two places, apart from the backups. Without it a backup cannot be read.

Example:
  campanile backup key new backup.key")]
    New {
        /// File to create
        file: PathBuf,
    },
}

#[derive(Debug, Args)]
pub(crate) struct RunArgs {
    /// Configuration of the node to ask. Its settings are backed up
    #[arg(long, value_name = "FILE")]
    pub(crate) config: PathBuf,
    /// URL of the node's admin listener, if it is not the one in the configuration
    #[arg(long, value_name = "URL")]
    pub(crate) admin: Option<String>,
    /// File with your token, made by `campanile staff add` [default: the root account's, from the configuration]
    #[arg(long, value_name = "FILE")]
    pub(crate) token_file: Option<PathBuf>,
    /// The backup key
    #[arg(long, value_name = "FILE", env = "CAMPANILE_BACKUP_KEY", hide_env_values = true)]
    pub(crate) key: PathBuf,
    /// Directory of the backups. It must exist
    #[arg(long, value_name = "DIR", env = "CAMPANILE_BACKUP_DIR", hide_env_values = true)]
    pub(crate) to: PathBuf,
    #[command(flatten)]
    pub(crate) keep: KeepArgs,
    /// Copy only the list of files that are in the S3 store, which keeps their content
    #[arg(long)]
    pub(crate) without_bucket: bool,
    /// Copy everything from the nodes: reuse nothing of an earlier or interrupted backup
    #[arg(long)]
    pub(crate) full: bool,
    /// Copy each new backup off site with this program. Its arguments are the backup's directory, a slot (a or b) and the
    /// cluster's id. The slot changes after each success
    #[arg(long, value_name = "PROGRAM", env = "CAMPANILE_BACKUP_COPY_WITH", hide_env_values = true)]
    pub(crate) copy_with: Option<OsString>,
    /// Record that the files which no node and no backup has are lost. Later backups are complete without them
    #[arg(long)]
    pub(crate) accept_loss: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
pub(crate) struct RescueArgs {
    /// Configuration of a stopped node. Name as many as have survived. The settings of the first are backed up
    #[arg(long, value_name = "FILE", required = true, num_args = 1..)]
    pub(crate) config: Vec<PathBuf>,
    /// The backup key
    #[arg(long, value_name = "FILE", env = "CAMPANILE_BACKUP_KEY", hide_env_values = true)]
    pub(crate) key: PathBuf,
    /// Directory of the backups. It must exist
    #[arg(long, value_name = "DIR", env = "CAMPANILE_BACKUP_DIR", hide_env_values = true)]
    pub(crate) to: PathBuf,
    /// Directory with room for a temporary copy of the nodes' data, without files of messages [default: that of --to]
    #[arg(long, value_name = "DIR")]
    pub(crate) scratch: Option<PathBuf>,
    /// Take the shards that none of the nodes has from the newest backup in --to
    #[arg(long)]
    pub(crate) fill_from_backup: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

const KEPT_DAYS: u16 = 7;

#[derive(Debug, Args)]
pub(crate) struct KeepArgs {
    /// Number of hours whose first backup is kept [default: 24, or 0 if --keep is below 7]
    #[arg(long, value_name = "HOURS", env = "CAMPANILE_BACKUP_KEEP_HOURLY", hide_env_values = true)]
    keep_hourly: Option<u16>,
    /// Number of days whose last backup is kept
    #[arg(long, value_name = "DAYS", default_value_t = KEPT_DAYS, env = "CAMPANILE_BACKUP_KEEP", hide_env_values = true,
          value_parser = clap::value_parser!(u16).range(1..))]
    keep: u16,
    /// Number of weeks whose last backup is kept
    #[arg(
        long,
        value_name = "WEEKS",
        default_value_t = 4,
        env = "CAMPANILE_BACKUP_KEEP_WEEKLY",
        hide_env_values = true
    )]
    keep_weekly: u16,
    /// Number of months whose last backup is kept
    #[arg(
        long,
        value_name = "MONTHS",
        default_value_t = 0,
        env = "CAMPANILE_BACKUP_KEEP_MONTHLY",
        hide_env_values = true
    )]
    keep_monthly: u16,
}

impl KeepArgs {
    pub(crate) fn rule(&self) -> KeepRule {
        // An operator who keeps fewer days than usual may have no room for hours.
        let hours = self.keep_hourly.unwrap_or(if self.keep < KEPT_DAYS { 0 } else { 24 });
        KeepRule { hours, days: self.keep, weeks: self.keep_weekly, months: self.keep_monthly }
    }
}

#[derive(Debug, Args)]
pub(crate) struct PruneArgs {
    /// Configuration of a node. Only the backups of its cluster are removed, and it need not run
    #[arg(long, value_name = "FILE")]
    pub(crate) config: PathBuf,
    /// Directory of the backups
    #[arg(long, value_name = "DIR", env = "CAMPANILE_BACKUP_DIR", hide_env_values = true)]
    pub(crate) to: PathBuf,
    #[command(flatten)]
    pub(crate) keep: KeepArgs,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
#[command(group(clap::ArgGroup::new("source").required(true).args(["dir", "config"])))]
pub(crate) struct CreateArgs {
    /// Cluster directory, made by `cluster init`. The command asks the first node that answers
    #[arg(long)]
    pub(crate) dir: Option<PathBuf>,
    /// Configuration of the node to ask
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// File with your token, made by `campanile staff add` [default: the root account's, from the configuration]
    #[arg(long, value_name = "FILE", conflicts_with = "dir")]
    pub(crate) token_file: Option<PathBuf>,
    /// The backup key
    #[arg(long, value_name = "FILE")]
    pub(crate) key: PathBuf,
    /// Directory to create. It must be empty or not exist
    #[arg(long, value_name = "DIR")]
    pub(crate) to: PathBuf,
    /// An earlier backup, or a directory of backups. What is unchanged is taken from it; the new backup does not need it afterwards
    #[arg(long, value_name = "DIR", conflicts_with = "full")]
    pub(crate) base: Option<PathBuf>,
    /// Copy everything from the nodes: reuse nothing of an earlier or interrupted backup
    #[arg(long)]
    pub(crate) full: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
pub(crate) struct FilesArgs {
    /// Configuration of the node to ask
    #[arg(long, value_name = "FILE")]
    pub(crate) config: PathBuf,
    /// File with your token, made by `campanile staff add` [default: the root account's, from the configuration]
    #[arg(long, value_name = "FILE")]
    pub(crate) token_file: Option<PathBuf>,
    /// Directory of the copy: a new one, or that of an earlier run
    #[arg(long, value_name = "DIR")]
    pub(crate) to: PathBuf,
    /// Copy only the list of files that are in the S3 store, which keeps their content
    #[arg(long)]
    pub(crate) without_bucket: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
pub(crate) struct BackupVerifyArgs {
    /// A backup, or a directory of backups: the newest is checked
    pub(crate) backup: PathBuf,
    /// The backup key, to decrypt and check everything
    #[arg(long, value_name = "FILE")]
    pub(crate) key: Option<PathBuf>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
pub(crate) struct RestoreArgs {
    /// A backup, or a directory with the backups of one cluster: the newest is restored
    pub(crate) backup: PathBuf,
    /// The backup key
    #[arg(long, value_name = "FILE")]
    pub(crate) key: PathBuf,
    /// The newest copy of user keys, made by `campanile keys copy` [default: the one in the backup]
    #[arg(long, value_name = "FILE")]
    pub(crate) people: Option<PathBuf>,
    /// The copy of message files, made by `campanile backup files` [default: the one in the backup]
    #[arg(long, value_name = "DIR")]
    pub(crate) files: Option<PathBuf>,
    /// Directory of the new cluster. It must be empty or not exist [default: the installed package's directory]
    #[arg(long, value_name = "DIR")]
    pub(crate) to: Option<PathBuf>,
    /// Replace this machine's own node, even if it has users. Its data is not deleted
    #[arg(long, conflicts_with = "to")]
    pub(crate) replace: bool,
    /// The old cluster will never run again: keep webhooks, notifications, notices and the S3 store enabled
    #[arg(long)]
    pub(crate) old_is_gone: bool,
    /// Admit only staff until `campanile cluster open`: no users, API keys or webhooks
    #[arg(long)]
    pub(crate) closed: bool,
    /// A newer backup, or the data directory of an old node. Its audit logs are kept, and later changes are listed. Can be
    /// repeated [default: the backups beside this one]
    #[arg(long, value_name = "DIR")]
    pub(crate) later: Vec<PathBuf>,
    /// Number of nodes, 1 to 64. A majority of them must be running [default: 3, or 1 without --to]
    #[arg(long)]
    pub(crate) nodes: Option<u16>,
    /// Number of shards. It must be that of the backup, because conversations are permanently assigned to shards
    #[arg(long)]
    pub(crate) shards: Option<u16>,
    /// First port: node i listens on PORT + 10 * i + 1 (clients), 2 (peers) and 3 (admin)
    #[arg(long, default_value_t = 7400)]
    pub(crate) port: u16,
    /// Address of the nodes: one for all, or one for each
    #[arg(long, default_value = "127.0.0.1", value_name = "IP")]
    pub(crate) host: Vec<IpAddr>,
    /// Create new signing keys for the apps, because the old ones are lost or stolen
    #[arg(long)]
    pub(crate) new_app_keys: bool,
    /// Restore a damaged backup without its damaged files, and list what is lost
    #[arg(long)]
    pub(crate) accept_loss: bool,
    /// Check everything, and only show what would be created
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
pub(crate) struct DrillArgs {
    /// A backup, or a directory of backups: the newest is tested
    pub(crate) backups: PathBuf,
    /// The backup key
    #[arg(long, value_name = "FILE")]
    pub(crate) key: PathBuf,
    /// The newest copy of user keys, made by `campanile keys copy` [default: the one in the backup]
    #[arg(long, value_name = "FILE")]
    pub(crate) people: Option<PathBuf>,
    /// The copy of message files, made by `campanile backup files`. They are tested, too [default: the one in the backup]
    #[arg(long, value_name = "DIR")]
    pub(crate) files: Option<PathBuf>,
    /// Number of nodes to start, 1 to 64
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=chat::limits::NODES_MAX as i64))]
    pub(crate) nodes: u16,
    /// Maximum number of conversations to read in full. They are chosen at random
    #[arg(long, default_value_t = 1_000, value_name = "NUMBER")]
    pub(crate) conversations: usize,
    /// Parent of the scratch directory. It needs space for the restored cluster [default: the system's temporary
    /// directory]
    #[arg(long, value_name = "DIR")]
    pub(crate) scratch: Option<PathBuf>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}
