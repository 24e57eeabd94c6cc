//! The arguments of `campanile send` and `tail`.

use std::path::PathBuf;

use chat::ids::{AppId, UserId};
use clap::Args;
use uuid::Uuid;

/// The user who connects, and the nodes to connect to.
#[derive(Debug, Args)]
#[command(group(clap::ArgGroup::new("proof").required(true).args(["password_file", "app_key"])))]
pub(crate) struct LoginArgs {
    /// A node's client listener, wss://host:port; may be repeated
    #[arg(long, required = true)]
    pub(crate) url: Vec<String>,
    /// Certificate authority of the cluster (PEM). Not needed for ws://, as with `campanile dev`
    #[arg(long, value_name = "FILE")]
    pub(crate) ca: Option<PathBuf>,
    /// Id of the app
    #[arg(long, default_value = "main")]
    pub(crate) app: AppId,
    /// Id of the user
    #[arg(long)]
    pub(crate) user: UserId,
    /// File with the user's password, readable only by its owner
    #[arg(long, value_name = "FILE")]
    pub(crate) password_file: Option<PathBuf>,
    /// The app's signing key (apps/main.key), to log in with a token. An unknown user is added
    #[arg(long, value_name = "FILE")]
    pub(crate) app_key: Option<PathBuf>,
    /// One-time code or recovery code, if the user has a second factor [default: asked for on a terminal]
    #[arg(long, requires = "password_file")]
    pub(crate) code: Option<String>,
}

#[derive(Debug, Args)]
#[command(group(clap::ArgGroup::new("addressee").required(true).args(["to", "group"])))]
#[command(after_help = "\
Examples:
  campanile send --url wss://127.0.0.1:7411 --ca chat/ca.pem --user alice --app-key chat/apps/main.key --to bob hello
  campanile send --url wss://127.0.0.1:7411 --ca chat/ca.pem --user alice --password-file pw --group UUID 'hello all'")]
pub(crate) struct SendArgs {
    #[command(flatten)]
    pub(crate) login: LoginArgs,
    /// Recipient of a private message
    #[arg(long, value_name = "USER")]
    pub(crate) to: Option<UserId>,
    /// Group that gets the message
    #[arg(long, value_name = "UUID")]
    pub(crate) group: Option<Uuid>,
    /// Message id, to repeat a send whose outcome is unknown
    #[arg(long, value_name = "UUID")]
    pub(crate) id: Option<Uuid>,
    /// Text of the message, or - for the standard input
    pub(crate) text: String,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Example:
  campanile tail --url wss://127.0.0.1:7411 --ca chat/ca.pem --user bob --app-key chat/apps/main.key
  campanile tail --url ws://127.0.0.1:7400 --user bob --app-key KEY     with the token key that `campanile dev` prints")]
pub(crate) struct TailArgs {
    #[command(flatten)]
    pub(crate) login: LoginArgs,
    /// First show the last N events of each conversation
    #[arg(long, default_value_t = 0, value_name = "N")]
    pub(crate) last: u64,
    /// Print each event as one line of JSON
    #[arg(long)]
    pub(crate) json: bool,
}
