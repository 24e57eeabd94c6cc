//! The arguments of `campanile retention`.

use chat::ids::{AppId, ConversationId};
use clap::{Args, Subcommand};

use crate::shared::arguments::{duration_ms, parse_conversation};
use crate::shared::at::AdminTarget;

#[derive(Debug, Subcommand)]
pub(crate) enum RetentionSubcommand {
    /// Show the retention policy of an app, or of one of its conversations
    #[command(after_help = "\
Examples:
  campanile retention show --config chat/node-1/campanile.toml
  campanile retention show --config chat/node-1/campanile.toml --app main --conversation p:alice:bob --json")]
    Show {
        #[command(flatten)]
        target: RetentionArgs,
    },
    /// Set the retention policy of an app, or of one of its conversations
    #[command(after_help = "\
Events that are older than --max-age, or not among the newest --max-count, are permanently deleted on all nodes within minutes.

Examples:
  campanile retention set --config chat/node-1/campanile.toml --app main --max-age 30d --yes
  campanile retention set --config chat/node-1/campanile.toml --conversation g:UUID --max-count 10000 --dry-run
  campanile retention set --config chat/node-1/campanile.toml --conversation g:UUID --inherit
  campanile retention set --config chat/node-1/campanile.toml --keep-for-ever")]
    Set(RetentionSetArgs),
    /// Show or set how long an app remembers the ids of deleted messages
    #[command(after_help = "\
If a client repeats a send later than that, and the message was deleted meanwhile, the message is stored again. The default is 7 days.
`hello` tells clients the value.

Examples:
  campanile retention ids --config chat/node-1/campanile.toml --app main
  campanile retention ids --config chat/node-1/campanile.toml --app main --remember 12h")]
    Ids(RetentionIdsArgs),
}

#[derive(Debug, Args)]
pub(crate) struct RetentionIdsArgs {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// Id of the app
    #[arg(long, default_value = "main")]
    pub(crate) app: AppId,
    /// Time for which they are remembered: 5m to 7d
    #[arg(long, value_name = "TIME", value_parser = duration_ms)]
    pub(crate) remember: Option<u64>,
}

/// An app, or one of its conversations.
#[derive(Debug, Args)]
pub(crate) struct RetentionArgs {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// Id of the app
    #[arg(long, default_value = "main")]
    pub(crate) app: AppId,
    /// One conversation of the app: p:USER:USER or g:UUID
    #[arg(long, value_name = "ID", value_parser = parse_conversation)]
    pub(crate) conversation: Option<ConversationId>,
}

#[derive(Debug, Args)]
#[command(group(clap::ArgGroup::new("policy").required(true).multiple(true)
    .args(["max_age", "max_count", "keep_for_ever", "inherit"])))]
pub(crate) struct RetentionSetArgs {
    #[command(flatten)]
    pub(crate) target: RetentionArgs,
    /// Keep messages for this long: 90s, 12h, 30d
    #[arg(long, value_name = "TIME", value_parser = duration_ms)]
    pub(crate) max_age: Option<u64>,
    /// Keep the newest N events of a conversation
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) max_count: Option<u64>,
    /// Delete nothing
    #[arg(long, conflicts_with_all = ["max_age", "max_count"])]
    pub(crate) keep_for_ever: bool,
    /// Remove the conversation's own policy, so that the app's applies
    #[arg(long, conflicts_with_all = ["max_age", "max_count", "keep_for_ever"])]
    pub(crate) inherit: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    pub(crate) yes: bool,
    /// Only show what would change
    #[arg(long)]
    pub(crate) dry_run: bool,
}
