//! Arguments of `campanile user erase`, `erased` and `keep`.

use std::path::PathBuf;

use clap::Args;

use crate::shared::named_user::NamedUser;

#[derive(Debug, Args)]
#[command(after_help = "\
The user's logins are refused on every node from now on. The erasure can be cancelled for the time that the app has set (campanile app
set --cooling-off). Then all data of the user is deleted, their messages become unreadable, and the id is never used again.

Examples:
  campanile user erase --config chat/node-1/campanile.toml alice --dry-run
  campanile user erase --config chat/node-1/campanile.toml --app main alice --yes")]
pub(crate) struct EraseArgs {
    #[command(flatten)]
    pub(crate) target: NamedUser,
    /// Do not ask for confirmation
    #[arg(long)]
    pub(crate) yes: bool,
    /// Only show the current state, and what would happen
    #[arg(long)]
    pub(crate) dry_run: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  campanile user erased --config chat/node-1/campanile.toml alice
  campanile user erased --config chat/node-1/campanile.toml alice --certificate alice.jwt")]
pub(crate) struct ErasedArgs {
    #[command(flatten)]
    pub(crate) target: NamedUser,
    /// Write the certificate to this file
    #[arg(long, value_name = "FILE")]
    pub(crate) certificate: Option<PathBuf>,
}
