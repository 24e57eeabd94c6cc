//! Arguments of `campanile filter`.
#![allow(rustdoc::broken_intra_doc_links, reason = "help texts name sections of the configuration")]

use std::path::PathBuf;

use chat::filter::FilterAction;
use chat::ids::{AppId, KeyId};
use clap::{Args, Subcommand, ValueEnum};

use crate::shared::at::AdminTarget;

/// A filter of an app.
#[derive(Debug, Args)]
pub(crate) struct FilterTarget {
    #[command(flatten)]
    pub(super) at: AdminTarget,
    /// Id of the app
    pub(super) app: AppId,
    /// Name of the filter. You choose it
    pub(super) id: KeyId,
}

#[derive(Debug, Subcommand)]
pub(crate) enum FilterSubcommand {
    /// Filter messages by a list of words
    #[command(after_help = "\
FILE has one word or phrase a line, or several between commas, semicolons or tabs. Put a phrase with a comma in quotes. Case and
other forms of a letter do not matter. A word matches only whole words, unless it has a *: \"spam*\" also matches \"spammer\".

Example:
  campanile filter words --config chat/node-1/campanile.toml shop swearing swearing.txt --action mask")]
    Words {
        #[command(flatten)]
        filter: FilterTarget,
        /// File with the words
        #[arg(value_name = "FILE")]
        words: PathBuf,
        /// Action for a message that has one of them
        #[arg(long, value_enum)]
        action: FoundArg,
    },
    /// Filter messages by their links
    #[command(after_help = "\
Example:
  campanile filter links --config chat/node-1/campanile.toml shop links --allow shop.example.org --action hold")]
    Links {
        #[command(flatten)]
        filter: FilterTarget,
        /// Host that messages may link to, with its subdomains; may be given several times
        #[arg(long = "allow", value_name = "HOST")]
        allowed: Vec<String>,
        /// Action for a message with a link to another host
        #[arg(long, value_enum)]
        action: FoundArg,
    },
    /// Ask the app's backend about each message before it is sent
    #[command(after_help = "\
The secret is shown only once. Your backend verifies calls with it, as Standard Webhooks specify (https://www.standardwebhooks.com).

Example:
  campanile filter hook --config chat/node-1/campanile.toml shop backend https://shop.example.org/check --silent allow")]
    Hook {
        #[command(flatten)]
        filter: FilterTarget,
        /// https://…, or http://… in a network of [notify] private
        url: String,
        /// Time that a message waits for the answer, in milliseconds, at most 3000
        #[arg(long, default_value_t = 1_000, value_name = "MS")]
        timeout: u64,
        /// Action for a message if no answer comes
        #[arg(long, value_enum)]
        silent: SilentArg,
    },
    /// List an app's filters
    List {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
    },
    /// Show what the filters do with a text
    Test {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// Text to check
        text: String,
    },
    /// Enable a hook that was disabled by a restore from a backup
    On(FilterTarget),
    /// Remove a filter
    Remove(FilterTarget),
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum FoundArg {
    /// Send it with * in place of each match
    Mask,
    /// Hold it until a moderator approves it
    Hold,
    /// Do not send it
    Refuse,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum SilentArg {
    /// Send it
    Allow,
    /// Hold it until a moderator approves it
    Hold,
    /// Do not send it for now. The sender's client repeats it until an answer comes
    Refuse,
}

impl From<FoundArg> for FilterAction {
    fn from(arg: FoundArg) -> Self {
        match arg {
            FoundArg::Mask => Self::Mask,
            FoundArg::Hold => Self::Hold,
            FoundArg::Refuse => Self::Refuse,
        }
    }
}

impl From<SilentArg> for FilterAction {
    fn from(arg: SilentArg) -> Self {
        match arg {
            SilentArg::Allow => Self::Allow,
            SilentArg::Hold => Self::Hold,
            SilentArg::Refuse => Self::Refuse,
        }
    }
}
