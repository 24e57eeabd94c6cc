//! Arguments of `campanile staff`.

use std::path::PathBuf;

use chat::ids::{AppId, KeyId};
use chat::staff::StaffRole;
use clap::Subcommand;

use crate::factor::args::{FactorSubcommand, OwnFactorArgs};
use crate::shared::arguments::{duration_ms, parse_staff_role};
use crate::shared::at::AdminTarget;

#[derive(Debug, Subcommand)]
pub(crate) enum StaffSubcommand {
    /// Create an account for one person. Its token is shown only once
    #[command(after_help = "\
This requires the root account, which is the token of a node's configuration ([admin] token_file). Give each person an account of their
own, so that logs show who acted, and two people can approve a step.

Roles:
  operator   nodes, shards, backups, apps: no personal data
  security   incidents, rules, blocks
  privacy    privacy requests, retention
  auditor    sees and verifies, changes nothing
  app_admin  one app (--app): its users, keys and settings

Examples:
  campanile staff add --config chat/node-1/campanile.toml ann --role security --to ann.token
  campanile staff add --config chat/node-1/campanile.toml ben --role operator --role auditor --valid 30d
  campanile staff add --config chat/node-1/campanile.toml eve --role app_admin --app shop")]
    Add {
        #[command(flatten)]
        at: AdminTarget,
        /// Name of the account
        name: KeyId,
        /// Role of the account; may be given several times
        #[arg(long = "role", value_name = "ROLE", required = true, value_parser = parse_staff_role)]
        roles: Vec<StaffRole>,
        /// App of an app_admin
        #[arg(long)]
        app: Option<AppId>,
        /// Lifetime of the account: 12h, 90d; at most 366d
        #[arg(long, value_name = "TIME", value_parser = duration_ms, default_value = "90d")]
        valid: u64,
        /// Write the token to this new file, which only its owner can read, instead of printing it
        #[arg(long, value_name = "FILE")]
        to: Option<PathBuf>,
    },
    /// List all accounts with their roles, their expiry and their last use
    List {
        #[command(flatten)]
        at: AdminTarget,
    },
    /// Link an account to a person of a directory. It is then refused while that person is disabled there
    #[command(after_help = "\
Example:
  campanile staff link --config chat/node-1/campanile.toml ann ann.lee --app main")]
    Link {
        #[command(flatten)]
        at: AdminTarget,
        /// Name of the account
        name: KeyId,
        /// Id of the person's user
        user: chat::ids::UserId,
        /// App of that user
        #[arg(long, default_value = "main")]
        app: AppId,
    },
    /// Revoke an account on every node at once, and list the keys and webhooks that it has set up
    Revoke {
        #[command(flatten)]
        at: AdminTarget,
        /// Name of the account
        name: KeyId,
    },
    /// List the closed accounts of providers and LDAP directories, which keep their names and second factors
    Closed {
        #[command(flatten)]
        at: AdminTarget,
    },
    /// Let a revoked person log in again through the provider or LDAP directory
    Allow {
        #[command(flatten)]
        at: AdminTarget,
        /// Name of the account
        name: KeyId,
    },
    /// Delete a closed account with its second factor. Its person can then log in as a new one
    Forget {
        #[command(flatten)]
        at: AdminTarget,
        /// Name of the account
        name: KeyId,
    },
    /// Give an account, or a free name, to a person whose login was refused because the name is taken
    #[command(after_help = "\
This requires the root account. An existing account keeps its second factor. Its token and its logins end.")]
    Assign {
        #[command(flatten)]
        at: AdminTarget,
        /// Name of the account
        name: KeyId,
        /// Id of the provider or LDAP directory
        #[arg(long, value_name = "ID")]
        provider: KeyId,
        /// The person, as the refusal of the login names them
        #[arg(long)]
        subject: String,
    },
    /// Give the code of your second factor. Your token file then works for 12 hours
    #[command(after_help = "\
The command adds a pass to the file that --token-file names. Every node accepts it.

Example:
  campanile staff login --config chat/node-1/campanile.toml --token-file ann.token")]
    Login(OwnFactorArgs),
    /// Set up, remove or require a second factor
    #[command(subcommand)]
    Factor(FactorSubcommand),
    /// Show your own account, and the requests that it may make
    Whoami {
        #[command(flatten)]
        at: AdminTarget,
    },
}
