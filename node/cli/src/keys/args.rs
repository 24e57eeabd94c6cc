//! Arguments of `campanile keys`.

use std::path::PathBuf;

use chat::ids::{AppId, UserId};
use clap::Subcommand;

use crate::shared::at::AdminTarget;

#[derive(Debug, Subcommand)]
pub(crate) enum KeysSubcommand {
    /// Show the generation of keys that is in use, and which nodes have deleted destroyed keys
    #[command(after_help = "\
Example:
  campanile keys status --config chat/node-1/campanile.toml")]
    Status {
        #[command(flatten)]
        at: AdminTarget,
    },
    /// Create a new generation of keys, for data that is encrypted from now on
    #[command(after_help = "\
The new generation is used once every node has it. Nothing is refused meanwhile, and older data stays readable.

Example:
  campanile keys rotate --config chat/node-1/campanile.toml")]
    Rotate {
        #[command(flatten)]
        at: AdminTarget,
    },
    /// Make all messages of a user, or of all users of an app, permanently unreadable everywhere
    #[command(after_help = "\
This cannot be undone: neither a node nor a backup has the key any more. Conversations keep their events, without content. The
account stays, but can send nothing new. Earlier copies by `campanile keys copy` still have the key: make a new copy, and destroy
the old ones.

Examples:
  campanile keys destroy --config chat/node-1/campanile.toml --app shop --yes
  campanile keys destroy --config chat/node-1/campanile.toml --app main --user eve")]
    Destroy {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        #[arg(long)]
        app: AppId,
        /// Only this user of the app
        #[arg(long)]
        user: Option<UserId>,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Copy a node's keys to a file. A backup cannot be restored without them
    #[command(after_help = "\
The file is encrypted with the backup key. Store it apart from the backups, and keep only the newest: with an older one, the backup key
and a backup, data that was erased since can still be read.

Example:
  campanile keys copy --config chat/node-1/campanile.toml --key backup.key people.keys")]
    Copy {
        /// The node's configuration. The node may be running
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// The backup key
        #[arg(long, value_name = "FILE")]
        key: PathBuf,
        /// File to create or to replace
        file: PathBuf,
    },
}
