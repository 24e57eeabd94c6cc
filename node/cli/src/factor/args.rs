//! Arguments of `campanile staff login` and `campanile staff factor`.

use chat::ids::KeyId;
use chat::staff::StaffRole;
use clap::{Args, Subcommand};

use crate::shared::arguments::parse_staff_role;
use crate::shared::at::AdminTarget;

/// The caller's own account, and a proof of its second factor.
#[derive(Debug, Args)]
pub(crate) struct OwnFactorArgs {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// One-time code or recovery code of your current second factor [default: asked for if it is needed]
    #[arg(long)]
    pub(crate) code: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum FactorSubcommand {
    /// Show your own second factors
    Show {
        #[command(flatten)]
        at: AdminTarget,
    },
    /// Set up an authenticator app for your own account, or replace it with one on a new phone
    #[command(after_help = "\
Shows a QR code for the app, and asks for the app's first code. Passkeys are added in the console.

Example:
  campanile staff factor add --config chat/node-1/campanile.toml --token-file ann.token")]
    Add(OwnFactorArgs),
    /// Remove your authenticator app, or one of your passkeys
    Remove {
        #[command(flatten)]
        own: OwnFactorArgs,
        /// Name of the passkey to remove, instead of the app
        #[arg(long, value_name = "NAME")]
        passkey: Option<String>,
    },
    /// Replace your recovery codes
    Renew(OwnFactorArgs),
    /// List the roles that require a second factor, and the accounts that have one
    List {
        #[command(flatten)]
        at: AdminTarget,
    },
    /// Remove the second factors of another account, whose owner has lost them and the recovery codes
    Reset {
        #[command(flatten)]
        at: AdminTarget,
        /// Name of the account
        name: KeyId,
    },
    /// Set the roles whose accounts must have a second factor
    #[command(after_help = "\
An account with such a role can do nothing until it has one. This also stops scripts that use such an account. The root account is
never asked, so it can undo this.

Examples:
  campanile staff factor require --config chat/node-1/campanile.toml --role security --role privacy
  campanile staff factor require --config chat/node-1/campanile.toml --none")]
    Require {
        #[command(flatten)]
        at: AdminTarget,
        /// A role; may be given several times. The roles replace the current ones
        #[arg(long = "role", value_name = "ROLE", required_unless_present = "none", value_parser = parse_staff_role)]
        roles: Vec<StaffRole>,
        /// Require it for no role
        #[arg(long, conflicts_with = "roles")]
        none: bool,
    },
}
