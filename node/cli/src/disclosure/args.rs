//! Arguments of `campanile disclosure`.

use std::path::PathBuf;

use chat::ids::{AppId, UserId};
use clap::{Args, Subcommand, ValueEnum};

use crate::shared::arguments::duration_ms;
use crate::shared::at::AdminTarget;
use node_control::disclosures::ArchivePart;

#[derive(Debug, Subcommand)]
pub(crate) enum DisclosureSubcommand {
    /// Request a copy of a user's data, for yourself, for an authority or for the user
    #[command(after_help = "\
Another member of staff with the role security or privacy must agree. Then the copy can be fetched for the requested time. A copy for an
authority is encrypted for its key: --for-reader.

Examples:
  campanile disclosure ask --config node-1.toml --token-file ann.token eve --part all --reason 'She asked by letter' --case T-813 --for-person
  campanile disclosure ask --config node-1.toml --token-file ann.token eve --part logins --reason 'She was locked out' --case T-812
  campanile disclosure ask --config node-1.toml --token-file ann.token eve --part messages --reason 'Court order' --case '12 Js 34/26' \\
    --authority 'District Court' --law 'StPO 100j' --for-reader age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p")]
    Ask(Box<AskArgs>),
    /// Agree to a request of another member of staff
    Agree {
        #[command(flatten)]
        at: AdminTarget,
        /// Number of the disclosure
        number: u64,
    },
    /// End a disclosure or a request: no more copies are made
    End {
        #[command(flatten)]
        at: AdminTarget,
        /// Number of the disclosure
        number: u64,
    },
    /// Download the copy. Its hash is recorded in the ledger before the download completes
    #[command(after_help = "\
If the name ends in .zip, the copy is a zip file. Open its index.html to read it.

Example:
  campanile disclosure fetch --config node-1.toml --token-file ann.token 1 --to eve.zip")]
    Fetch {
        #[command(flatten)]
        at: AdminTarget,
        /// Number of the disclosure
        number: u64,
        /// File to write [default: disclosure-N.tar, or disclosure-N.tar.age if it is encrypted]
        #[arg(long, value_name = "FILE")]
        to: Option<PathBuf>,
    },
    /// Show the ledger: who got which data of which user, and why
    #[command(after_help = "\
Example:
  campanile disclosure list --config chat/node-1/campanile.toml")]
    List {
        #[command(flatten)]
        at: AdminTarget,
    },
}

#[derive(Debug, Args)]
pub(crate) struct AskArgs {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// Id of the app
    #[arg(long, default_value = "main")]
    pub(crate) app: AppId,
    /// Id of the user
    pub(crate) user: UserId,
    /// Part of the data to copy, as little as is needed, or all; may be given several times
    #[arg(long = "part", required = true)]
    pub(crate) parts: Vec<PartArg>,
    /// Reason for the copy. The ledger records it
    #[arg(long)]
    pub(crate) reason: String,
    /// Number of the ticket or court case
    #[arg(long)]
    pub(crate) case: String,
    /// External authority that gets the copy
    #[arg(long, value_name = "NAME", requires = "law", requires = "readers")]
    pub(crate) authority: Option<String>,
    /// The copy is for the user, who asked for it outside the app
    #[arg(long, conflicts_with = "authority")]
    pub(crate) for_person: bool,
    /// Legal basis of the authority's request
    #[arg(long, requires = "authority")]
    pub(crate) law: Option<String>,
    /// Public key that the copy is encrypted for, as age-keygen prints it; may be given several times
    #[arg(long = "for-reader", value_name = "age1…")]
    pub(crate) readers: Vec<String>,
    /// How long copies can be fetched after the second person has agreed: 30m, at most 8h
    #[arg(long = "for", value_name = "TIME", default_value = "1h", value_parser = duration_ms)]
    pub(crate) for_ms: u64,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum PartArg {
    Profile,
    Contacts,
    Groups,
    /// Messages that the user sent
    Messages,
    Devices,
    Consents,
    Requests,
    /// Logins and usage, from the audit logs
    Logins,
    /// Who looked at the user's data
    Readers,
    All,
}

impl PartArg {
    pub(crate) fn parts(self) -> Vec<ArchivePart> {
        let part = match self {
            Self::Profile => ArchivePart::Profile,
            Self::Contacts => ArchivePart::Contacts,
            Self::Groups => ArchivePart::Groups,
            Self::Messages => ArchivePart::Messages,
            Self::Devices => ArchivePart::Devices,
            Self::Consents => ArchivePart::Consents,
            Self::Requests => ArchivePart::Requests,
            Self::Logins => ArchivePart::Records,
            Self::Readers => ArchivePart::Readers,
            Self::All => return ArchivePart::ALL.to_vec(),
        };
        vec![part]
    }
}
