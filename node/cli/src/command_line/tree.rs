//! The command line: `campanile <noun> <verb>`.

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand};
use clap_complete::Shell;

use crate::access::AccessSubcommand;
use crate::app::args::AppSubcommand;
use crate::audit::args::AuditCommand;
use crate::backup::commands::args::BackupCommand;
use crate::cluster::args::ClusterSubcommand;
use crate::config::ConfigCommand;
use crate::deferred::DeferredSubcommand;
use crate::demo::args::DemoArgs;
use crate::dev::DevArgs;
use crate::disclosure::args::DisclosureSubcommand;
use crate::doctor::DoctorArgs;
use crate::evidence::args::EvidenceCommand;
use crate::export::ExportSubcommand;
use crate::filter::args::FilterSubcommand;
use crate::group::args::GroupSubcommand;
use crate::hooks::args::HooksSubcommand;
use crate::identity::IdentitySubcommand;
use crate::import::ImportSubcommand;
use crate::incident::args::IncidentSubcommand;
use crate::invitation::InvitationSubcommand;
use crate::keys::args::KeysSubcommand;
use crate::ldap::args::LdapSubcommand;
use crate::login::{ProviderLoginArgs, TokenFileArgs};
use crate::node::args::NodeCommand;
use crate::privacy::args::{PolicyCommand, PrivacyCommand};
use crate::provider::args::ProviderSubcommand;
use crate::push::args::PushSubcommand;
use crate::retention::args::RetentionSubcommand;
use crate::security::args::SecuritySubcommand;
use crate::send_tail::args::{SendArgs, TailArgs};
use crate::shard::args::ShardCommand;
use crate::shared::output::OutputRole;
use crate::staff::args::StaffSubcommand;
use crate::support::SupportCommand;
use crate::top::TopArgs;
use crate::user::args::UserSubcommand;

const EXIT_CODES: &str = "\
Exit codes:
  0  done
  1  failed, or the result could not be written
  2  the command line is wrong
  3  the configuration, or a file it names, is wrong
  4  no answer, or refused for the moment: retry later
  5  the service refused
  6  the outcome is unknown: it is safe to retry
 70  node start: a replica cannot continue, restart the node
 74  node start: the disk failed, check it first
 75  node start: the disk is full or read-only: fix that, then restart the node
 78  node start: the node cannot run again, for example after it was removed

Examples:
  campanile demo
  campanile cluster init --dir chat --nodes 3
  campanile node start --config chat/node-1/campanile.toml
  campanile cluster status --dir chat";

/// Self-hosted instant messaging: a cluster of equal nodes, one binary.
#[derive(Debug, Parser)]
#[command(name = "campanile", version = node_control::version::with_commit())]
#[command(after_help = EXIT_CODES, arg_required_else_help = true, max_term_width = 110)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: CliCommand,
    #[arg(skip)]
    pub(crate) role: OutputRole,
    /// The configurations of the nodes into whose directories the command may write.
    #[arg(skip)]
    pub(crate) written_nodes: Vec<PathBuf>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum CliCommand {
    /// Run three nodes on this machine with sample users, a group and a chat page. You can kill and restart them
    Demo(DemoArgs),
    /// Run one node for app development. It keeps its data, and accepts web pages from this machine
    Dev(DevArgs),
    /// Start, add, remove and maintain nodes
    #[command(subcommand)]
    Node(NodeCommand),
    /// Create a cluster, and manage it
    #[command(subcommand)]
    Cluster(ClusterSubcommand),
    /// Show where shards are, or move them
    #[command(subcommand)]
    Shard(ShardCommand),
    /// Verify, search and export the audit logs
    #[command(subcommand)]
    Audit(AuditCommand),
    /// Verify and open evidence packages of incidents
    #[command(subcommand)]
    Evidence(EvidenceCommand),
    /// Back up a cluster, and restore a new one from a backup
    #[command(subcommand)]
    Backup(BackupCommand),
    /// Block or limit users, groups, apps and addresses during an incident, and manage detection rules
    #[command(subcommand)]
    Security(SecuritySubcommand),
    /// Respond to security incidents
    #[command(subcommand)]
    Incident(IncidentSubcommand),
    /// Disclose user data to staff and authorities, and show the ledger of disclosures
    #[command(subcommand)]
    Disclosure(DisclosureSubcommand),
    /// Rotate, destroy and copy the keys of users
    #[command(subcommand)]
    Keys(KeysSubcommand),
    /// Manage the accounts of staff
    #[command(subcommand)]
    Staff(StaffSubcommand),
    /// Review the keys, links, webhooks and providers that staff have set up
    #[command(subcommand)]
    Access(AccessSubcommand),
    /// Let users or staff log in with the company's account (OpenID Connect)
    #[command(subcommand)]
    Provider(ProviderSubcommand),
    /// Let users or staff log in with the passwords of an LDAP directory
    #[command(subcommand)]
    Ldap(LdapSubcommand),
    /// Decide which people of a directory get which accounts
    #[command(subcommand)]
    Identity(IdentitySubcommand),
    /// Log in as staff through a provider or an LDAP directory, and get a token for other commands
    Login(ProviderLoginArgs),
    /// End a login of `campanile login`
    #[command(after_help = "Example:\n  campanile logout --admin https://chat.acme.example:7413 --ca ca.pem")]
    Logout(TokenFileArgs),
    /// Show which personal data is stored, and answer privacy requests
    #[command(subcommand)]
    Privacy(PrivacyCommand),
    /// Publish an app's privacy policy, or verify that its guarantees hold
    #[command(subcommand)]
    Policy(PolicyCommand),
    /// Check a configuration, or print the default one
    #[command(subcommand)]
    Config(ConfigCommand),
    /// Administer users
    #[command(subcommand)]
    User(UserSubcommand),
    /// Create groups, and manage their members
    #[command(subcommand)]
    Group(GroupSubcommand),
    /// Invite people by link or email
    #[command(subcommand)]
    Invitation(InvitationSubcommand),
    /// Import users, groups and their history from another service
    #[command(subcommand)]
    Import(ImportSubcommand),
    /// Export all data of an app, with the approval of two members of staff
    #[command(subcommand)]
    Export(ExportSubcommand),
    /// Administer apps: settings, token keys, API keys
    #[command(subcommand)]
    App(AppSubcommand),
    /// Send an app's events to its backend (webhooks)
    #[command(subcommand)]
    Hooks(HooksSubcommand),
    /// Refuse, hold or change messages before they are sent
    #[command(subcommand)]
    Filter(FilterSubcommand),
    /// Configure notifications to devices, and email to absent users
    #[command(subcommand)]
    Push(PushSubcommand),
    /// Show or set how long messages are kept
    #[command(subcommand)]
    Retention(RetentionSubcommand),
    /// List, stop or resume broadcasts, scheduled messages and reminders
    #[command(subcommand)]
    Deferred(DeferredSubcommand),
    /// Send one message, and wait until a majority of the replicas has stored it
    Send(SendArgs),
    /// Follow a user's conversations
    Tail(TailArgs),
    /// Check a node for problems: limits, clock, disk, ports, certificates, backups
    Doctor(DoctorArgs),
    /// Show live figures of the cluster
    Top(TopArgs),
    /// Collect diagnostic data for support
    #[command(subcommand)]
    Support(SupportCommand),
    /// Print completions for a shell
    Completions(CompletionsArgs),
    /// Write the man pages (man 1 campanile)
    Manual(ManualArgs),
}

#[derive(Debug, Args)]
#[command(after_help = "\
You can also add this to ~/.bashrc: source <(campanile completions bash). zsh reads the directories in its fpath.

Examples:
  campanile completions bash > ~/.local/share/bash-completion/completions/campanile
  campanile completions zsh > ~/.zfunc/_campanile
  campanile completions fish > ~/.config/fish/completions/campanile.fish")]
pub(crate) struct CompletionsArgs {
    /// Shell to complete for
    pub(crate) shell: Shell,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Writes a page for the program and one for each command: man campanile, man campanile-node-start.

Example:
  campanile manual ~/.local/share/man/man1")]
pub(crate) struct ManualArgs {
    /// Directory for the pages. It is created if it does not exist
    pub(crate) dir: PathBuf,
}

#[cfg(test)]
#[path = "tree_tests.rs"]
mod tests;
