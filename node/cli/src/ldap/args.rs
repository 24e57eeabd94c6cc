//! Arguments of `campanile ldap`.
#![allow(rustdoc::broken_intra_doc_links, reason = "help texts name sections of the configuration")]

use std::path::PathBuf;

use chat::ids::{AppId, KeyId};
use chat::provider::RoleRule;
use clap::{Args, Subcommand};

use crate::provider::args::role;
use crate::shared::at::AdminTarget;

/// The directory of an app, or that of the staff.
#[derive(Debug, Args)]
pub(crate) struct LdapTarget {
    #[command(flatten)]
    pub(super) at: AdminTarget,
    /// App whose users log in through the directory
    #[arg(long, required_unless_present = "staff")]
    pub(super) app: Option<AppId>,
    /// Use the directory of the staff
    #[arg(long, conflicts_with = "app")]
    pub(super) staff: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum LdapSubcommand {
    /// Connect a directory, or replace all its settings. They are only stored if each server works
    #[command(after_help = "\
Examples:
  campanile ldap set --config chat/node-1/campanile.toml bell --app main --url ldaps://ldap.bell.example --ldap-ca bell-ca.pem \\
    --bind-dn cn=chat,dc=bell,dc=example --bind-password-file bind.secret --base ou=people,dc=bell,dc=example
  campanile ldap set --config chat/node-1/campanile.toml bell --staff --active-directory --url ldaps://dc1.bell.example \\
    --bind-dn chat@bell.example --bind-password-file bind.secret --base dc=bell,dc=example \\
    --group-base ou=chat,dc=bell,dc=example --role chat-security=security")]
    Set(Box<LdapSetArgs>),
    /// Show the settings, and check each server
    Show(LdapTarget),
    /// Show what a login of one person would find. This changes nothing
    Try {
        #[command(flatten)]
        target: LdapTarget,
        /// Login name of the person
        user: String,
        /// File with the person's password, to check that too
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
    },
    /// Disable and enable accounts to match the directory now. A node does this automatically every 15 seconds
    Sync {
        #[command(flatten)]
        target: LdapTarget,
        /// Disable people who are missing in the directory, even if they are the majority
        #[arg(long)]
        accept_missing: bool,
    },
    /// Disconnect the directory. Its users keep their accounts and are logged out, and its staff accounts are revoked
    Remove(LdapTarget),
}

#[derive(Debug, Args)]
pub(crate) struct LdapSetArgs {
    #[command(flatten)]
    pub(super) target: LdapTarget,
    /// Name of the directory. You choose it, and accounts belong to it
    pub(super) id: KeyId,
    /// ldaps://HOST, or ldap://HOST with StartTLS; may be given up to three times, for servers with the same content
    #[arg(long = "url", value_name = "URL", required = true)]
    pub(super) urls: Vec<String>,
    /// Certificate authority of the servers (PEM) [default: those of [notify] ca]
    #[arg(long, value_name = "FILE")]
    pub(super) ldap_ca: Option<PathBuf>,
    /// Send passwords in plain text. Only in a network of [outbound] private
    #[arg(long, conflicts_with = "ldap_ca")]
    pub(super) no_tls: bool,
    /// Account that searches the directory [default: none, searches are anonymous]
    #[arg(long, value_name = "DN", requires = "bind_password_file")]
    pub(super) bind_dn: Option<String>,
    /// File with the password of that account
    #[arg(long, value_name = "FILE", requires = "bind_dn")]
    pub(super) bind_password_file: Option<PathBuf>,
    /// Use the defaults for Active Directory instead of those for OpenLDAP
    #[arg(long)]
    pub(super) active_directory: bool,
    /// Entry below which the people are
    #[arg(long, value_name = "DN")]
    pub(super) base: String,
    /// Filter for the people who may log in [default: all people]
    #[arg(long)]
    pub(super) filter: Option<String>,
    /// Attribute with the login name [default: uid, or sAMAccountName]
    #[arg(long, value_name = "NAME")]
    pub(super) user_attribute: Option<String>,
    /// Attribute that permanently identifies a person [default: entryUUID, or objectGUID]
    #[arg(long, value_name = "NAME")]
    pub(super) id_attribute: Option<String>,
    /// Attribute with the name that others see [default: displayName, else cn]
    #[arg(long, value_name = "NAME")]
    pub(super) name_attribute: Option<String>,
    /// Attribute with the mail address [default: mail]
    #[arg(long, value_name = "NAME")]
    pub(super) mail_attribute: Option<String>,
    /// Entry below which the groups are. They become groups of the app, or give roles to staff
    #[arg(long, value_name = "DN")]
    pub(super) group_base: Option<String>,
    /// Filter for the groups of one person, with {dn} or {user} in it [default: the person is a direct member]
    #[arg(long, value_name = "FILTER", requires = "group_base")]
    pub(super) group_filter: Option<String>,
    /// Also count the groups that contain a person's groups. Only Active Directory can do this
    #[arg(long, requires_all = ["group_base", "active_directory"], conflicts_with = "group_filter")]
    pub(super) nested_groups: bool,
    /// Role of staff in a group, named by its cn or its whole DN: GROUP=ROLE or GROUP=app_admin:APP; may be given several times
    #[arg(long = "role", value_name = "GROUP=ROLE", value_parser = role, conflicts_with = "app")]
    pub(super) roles: Vec<RoleRule>,
    /// Give a local account to the person who has its id as login name, at that person's first login
    #[arg(long, conflicts_with = "staff")]
    pub(super) take_over: bool,
}
