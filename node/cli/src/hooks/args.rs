//! Arguments of `campanile hooks`.
#![allow(rustdoc::broken_intra_doc_links, reason = "help texts name sections of the configuration")]

use std::path::PathBuf;

use chat::ids::{AppId, ConversationId, KeyId};
use clap::{Args, Subcommand};

use crate::shared::arguments::{duration_ms, parse_conversation};
use crate::shared::at::AdminTarget;

/// A webhook of an app.
#[derive(Debug, Args)]
pub(crate) struct HookTarget {
    #[command(flatten)]
    pub(super) at: AdminTarget,
    /// Id of the app
    pub(super) app: AppId,
    /// Name of the webhook. You choose it
    pub(super) id: KeyId,
}

#[derive(Debug, Subcommand)]
pub(crate) enum IncomingSubcommand {
    /// Make an address that posts to one group. It is shown only once
    #[command(after_help = "\
Example:
  campanile hooks incoming add --config chat/node-1/campanile.toml main Operations --name Alerts")]
    Add {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// Name or id of the group
        group: String,
        /// The name under which its messages appear
        #[arg(long)]
        name: String,
    },
    /// List an app's incoming webhooks
    List {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
    },
    /// Remove an incoming webhook. Its messages are kept
    Remove {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// Its id, as `hooks incoming list` shows it
        id: KeyId,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum HooksSubcommand {
    /// Send the events of an app to a URL from now on
    #[command(after_help = "\
The secret is shown only once. The receiver verifies calls with it, as Standard Webhooks specify (https://www.standardwebhooks.com).
A webhook leaves out messages that the app's own backend sent, so a bot that answers each message does not answer itself.
Events: message.sent, message.edited, message.recalled, group.created, member.joined and more. message.* stands for all types that
begin with it.

Examples:
  campanile hooks add --config chat/node-1/campanile.toml shop orders https://shop.example.org/chat-events
  campanile hooks add --config chat/node-1/campanile.toml shop bot https://bot.example.org/ --event message.sent --texts")]
    Add {
        #[command(flatten)]
        hook: HookTarget,
        /// https://…, or http://… in a network of [notify] private
        url: String,
        /// Only events of this type; may be given several times
        #[arg(long = "event", value_name = "TYPE")]
        events: Vec<String>,
        /// Include the text and files of messages
        #[arg(long)]
        texts: bool,
        /// Include messages that the app's own backend sent
        #[arg(long)]
        own_messages: bool,
    },
    /// List an app's webhooks and the state of their deliveries
    List {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
    },
    /// Call a webhook once, and show its answer
    Test(HookTarget),
    /// Show the newest events of a webhook, and whether it accepted them
    Deliveries(HookTarget),
    /// Send events again
    #[command(after_help = "\
A repeated event has the same webhook-id.

Examples:
  campanile hooks replay --config chat/node-1/campanile.toml shop orders --since 2h
  campanile hooks replay --config chat/node-1/campanile.toml shop orders --conversation p:alice:bob --seq 7")]
    Replay {
        #[command(flatten)]
        hook: HookTarget,
        /// All events of the last 30m, 2h, 3d. A few earlier ones may be sent, too
        #[arg(long, value_name = "TIME", value_parser = duration_ms, required_unless_present = "conversation")]
        since: Option<u64>,
        /// Send one event at once
        #[arg(long, requires = "seq", conflicts_with = "since", value_parser = parse_conversation)]
        conversation: Option<ConversationId>,
        /// Number of that event in the conversation
        #[arg(long, requires = "conversation")]
        seq: Option<u64>,
    },
    /// Change the address of a webhook. It keeps its secret, and pending events go to the new one
    Move {
        #[command(flatten)]
        hook: HookTarget,
        /// The new address
        url: String,
    },
    /// Manage the addresses at which tools post to groups, as they would to Slack
    #[command(subcommand)]
    Incoming(IncomingSubcommand),
    /// Create a new secret. The old one stays valid for a day
    Rotate(HookTarget),
    /// Enable a webhook that was disabled. It continues where it stopped
    On(HookTarget),
    /// Disable a webhook until it is enabled again
    Off(HookTarget),
    /// Remove a webhook
    Remove(HookTarget),
    /// Print the events of an app, and forward them to this machine
    Listen(ListenArgs),
}

#[derive(Debug, Args)]
#[command(after_help = "\
Without options, it asks the node of `campanile dev`. This machine needs no public address.

Examples:
  campanile hooks listen
  campanile hooks listen --dir .campanile --forward http://localhost:3000/chat-events
  campanile hooks listen --server https://chat.example.org --api-key-file shop.key --event message.sent")]
pub(crate) struct ListenArgs {
    /// Directory of the `campanile dev` node, if it has its own
    #[arg(long, value_name = "DIR", conflicts_with = "api_key_file")]
    pub(super) dir: Option<PathBuf>,
    /// URL where clients connect [default: that of `campanile dev`]
    #[arg(long, value_name = "URL")]
    pub(super) server: Option<String>,
    /// File with an API key that has the scope messages:read [default: that of `campanile dev`]
    #[arg(long, value_name = "FILE")]
    pub(super) api_key_file: Option<PathBuf>,
    /// Certificate authority of the server (PEM), if the system does not know it
    #[arg(long, value_name = "FILE")]
    pub(super) ca: Option<PathBuf>,
    /// Send each event to this URL, signed as by a webhook
    #[arg(long, value_name = "URL")]
    pub(super) forward: Option<String>,
    /// Secret that signs the events, whsec_… [default: a new one, which is printed]
    #[arg(long, env = "CAMPANILE_WEBHOOK_SECRET", hide_env_values = true, requires = "forward")]
    pub(super) secret: Option<String>,
    /// Only events of this type; may be given several times
    #[arg(long = "event", value_name = "TYPE")]
    pub(super) events: Vec<String>,
    /// Forward messages that the app's own backend sent, too
    #[arg(long, requires = "forward")]
    pub(super) own_messages: bool,
    /// Print one line of JSON for each event
    #[arg(long)]
    pub(super) json: bool,
}
