//! The command line. Commands print their output and return a [`CommandFailure`] on failure; [`run`] maps it to an exit
//! code.

mod api_key_id;
mod app_commands;
mod app_usage;
mod args;
mod args_apps;
mod args_nodes;
mod at;
mod audit_args;
mod audit_commands;
mod audit_others;
mod audit_reads;
mod backup;
mod backup_args;
mod backup_check;
mod backup_commands;
mod backup_drill;
mod backup_lacks;
mod backup_left;
mod backup_note;
mod backup_restore;
mod backup_run;
mod backup_verify;
mod chat_args;
mod chat_commands;
mod cluster_init;
mod cluster_nodes;
mod cluster_scrub;
mod cluster_set;
mod cluster_status;
mod cluster_upgrade;
mod cluster_verify;
mod config_commands;
mod copies;
mod deferred;
pub(crate) mod demo;
mod dev;
mod disclosure_args;
mod disclosure_commands;
mod doctor;
mod download;
mod erase_args;
mod erase_commands;
mod evidence_args;
mod evidence_commands;
mod export;
mod factor_args;
mod factor_commands;
mod failure;
mod filter_args;
mod filter_commands;
mod group_args;
mod group_commands;
mod help;
mod hooks_args;
mod hooks_commands;
mod hooks_listen;
mod identity_commands;
mod import;
mod incident_args;
mod incident_commands;
mod incident_drill;
mod incident_show;
mod installed;
mod invitation_commands;
mod keyboard;
mod keys_args;
mod keys_commands;
mod ldap_args;
mod ldap_commands;
mod logging;
mod login;
#[cfg(test)]
mod manual_tests;
mod metrics_token;
mod node_clock;
mod node_compact;
mod node_disk;
mod node_duty;
mod node_health;
mod node_listen;
mod node_membership;
mod node_removal;
mod node_renew;
mod node_repair;
mod node_start;
mod node_trust;
pub(crate) mod output;
mod password;
mod policy_evidence;
mod privacy_args;
mod privacy_commands;
mod progress;
mod provider_args;
mod provider_commands;
mod provider_login;
mod push_args;
mod push_commands;
mod read_progress;
#[cfg(test)]
mod reference_tests;
mod request_commands;
mod retention_args;
mod retention_commands;
mod retryable;
mod root_token;
mod rule_commands;
mod security_args;
mod security_commands;
mod set_aside;
mod shard_commands;
mod shell;
mod staff_args;
mod staff_commands;
mod support;
mod team_args;
mod top;
mod user_commands;
mod user_import;
mod user_logins;
mod when;

#[cfg(test)]
#[path = "../../server/src/golden.rs"]
mod golden;
#[cfg(test)]
#[path = "../../../chat/protocol/src/growth.rs"]
mod growth;
#[cfg(test)]
#[allow(dead_code, reason = "lists of users are bytes, not text")]
#[path = "../../../chat/src/mangled.rs"]
mod mangled;

use std::ffi::OsString;
use std::future::Future;
use std::path::Path;
use std::process::ExitCode;

pub(crate) use args::DemoArgs;
use args::{CliCommand, ClusterSubcommand, ConfigCommand, NodeCommand, UserSubcommand};
pub(crate) use failure::{Code, CommandFailure};
use futures_util::future::LocalBoxFuture;
use node_base::config::{ConfigError, NodeConfig, NodeKeys};
use node_control::exit::Exit;
use node_control::spreadsheets::READ_LIST_ARGUMENT;
use node_control::status::TriedService;
use retention_args::RetentionSubcommand;
use security::text_files::read_text;
use storage::FailureHook;

/// What commands need of the server. The program passes it in, so that this crate compiles beside the server.
#[derive(Clone, Copy)]
pub struct Server {
    /// Runs a node until it has to stop.
    pub run: fn(NodeConfig, FailureHook) -> anyhow::Result<()>,
    /// Tries the services that a configuration names.
    pub try_settings: fn(&NodeConfig) -> LocalBoxFuture<'_, TriedServices>,
}

type TriedServices = Result<Vec<TriedService>, String>;

/// Runs the command in `arguments`, which begin with the program's name, and returns the exit code.
pub fn run(arguments: impl IntoIterator<Item = OsString>, server: Server) -> ExitCode {
    node_control::local::declare_own_binary();
    let arguments: Vec<OsString> = arguments.into_iter().collect();
    if arguments.get(1).is_some_and(|first| first == READ_LIST_ARGUMENT) {
        user_import::print_list(arguments.get(2).map(|sheet| sheet.to_string_lossy().into_owned()));
        return ExitCode::SUCCESS;
    }
    let cli = match installed::parse(arguments.clone(), installed::config().as_deref()) {
        Ok(cli) => cli,
        Err(error) => {
            let error = import::explain_unknown_service(error, &arguments);
            drop(error.print());
            return ExitCode::from(u8::try_from(error.exit_code()).unwrap_or(Exit::Usage as u8));
        }
    };
    match dispatch(cli.command, server) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            output::eprint(&failure);
            ExitCode::from(failure.exit as u8)
        }
    }
}

/// Long because it has an arm for each command.
fn dispatch(command: CliCommand, server: Server) -> Result<(), CommandFailure> {
    match command {
        CliCommand::Demo(args) => block_on(crate::demo::run(args)),
        CliCommand::Node(NodeCommand::Start { config, exit_with_stdin }) => {
            node_start::run(&config, exit_with_stdin, server)
        }
        CliCommand::Node(NodeCommand::Join(args)) => block_on(node_membership::join(args)),
        CliCommand::Node(NodeCommand::Remove(args)) => block_on(node_removal::run(args)),
        CliCommand::Node(NodeCommand::Drain { at, over }) => block_on(node_duty::drain(&at, over)),
        CliCommand::Node(NodeCommand::Compact { config, json }) => node_compact::run(&config, json),
        CliCommand::Node(NodeCommand::Listen(args)) => {
            block_on(node_renew::require_trusted(&args.config))?;
            node_listen::run(&args)
        }
        CliCommand::Node(NodeCommand::Renew { config, insist, json }) => {
            block_on(node_renew::run(&config, insist, json))
        }
        CliCommand::Node(NodeCommand::Repair(args)) => node_repair::run(&args),
        CliCommand::Node(NodeCommand::Trust(args)) => block_on(node_trust::trust(args)),
        CliCommand::Cluster(ClusterSubcommand::Authority(args)) => node_trust::authority(&args),
        CliCommand::Node(NodeCommand::ConfirmTime { at, yes }) => block_on(node_clock::confirm_time(&at, yes)),
        CliCommand::Node(NodeCommand::Health(args)) => block_on(node_health::run(args)),
        CliCommand::Node(NodeCommand::Resume { at }) => block_on(node_duty::resume(&at)),
        CliCommand::Cluster(ClusterSubcommand::Init(args)) => cluster_init::run(args),
        CliCommand::Cluster(ClusterSubcommand::MetricsToken(args)) => metrics_token::run(&args),
        CliCommand::Cluster(ClusterSubcommand::RootToken(args)) => block_on(root_token::run(args)),
        CliCommand::Cluster(ClusterSubcommand::Status(args)) => block_on(cluster_status::run(args)),
        CliCommand::Cluster(ClusterSubcommand::Set(args)) => block_on(cluster_set::run(args)),
        CliCommand::Cluster(ClusterSubcommand::Upgrade(args)) => block_on(cluster_upgrade::run(args)),
        CliCommand::Cluster(ClusterSubcommand::JoinToken(args)) => block_on(node_membership::join_token(args)),
        CliCommand::Shard(command) => block_on(shard_commands::run(command)),
        CliCommand::Cluster(ClusterSubcommand::Verify(args)) => block_on(cluster_verify::run(args)),
        CliCommand::Cluster(ClusterSubcommand::Scrub(args)) => block_on(cluster_scrub::run(args)),
        CliCommand::Audit(command) => audit_commands::run(command),
        CliCommand::Evidence(command) => evidence_commands::run(command),
        CliCommand::Backup(command) => block_on(backup_commands::run(command)),
        CliCommand::Config(ConfigCommand::Check { file, text_only, json }) => {
            config_commands::check(&file, text_only, json)
        }
        CliCommand::Config(ConfigCommand::Default) => {
            config_commands::default();
            Ok(())
        }
        CliCommand::User(UserSubcommand::Add { at, app, user, name, mail_address, password_file }) => {
            let password = password::read_password(password_file.as_deref())?;
            block_on(user_commands::add(&at, app, user, name, mail_address, password))
        }
        CliCommand::User(UserSubcommand::Import(args)) => block_on(user_import::run(args)),
        CliCommand::User(UserSubcommand::List { at, app, after, search: None }) => {
            block_on(user_commands::list(&at, &app, after))
        }
        CliCommand::User(UserSubcommand::List { at, app, search: Some(text), .. }) => {
            block_on(user_commands::find(&at, &app, &text))
        }
        CliCommand::User(UserSubcommand::Show(target)) => block_on(user_commands::show(&target)),
        CliCommand::User(UserSubcommand::Password { target, password_file }) => {
            let password = password::read_password(password_file.as_deref())?;
            block_on(user_commands::set_password(&target, password))
        }
        CliCommand::User(UserSubcommand::Reset { target, mail }) => block_on(user_logins::reset(&target, mail)),
        CliCommand::User(UserSubcommand::Devices(target)) => block_on(user_logins::devices(&target)),
        CliCommand::User(UserSubcommand::LogOut { target, device }) => {
            block_on(user_logins::log_out(&target, device.as_ref()))
        }
        CliCommand::User(UserSubcommand::AllowDevice { target, device }) => {
            block_on(user_logins::allow_device(&target, &device))
        }
        CliCommand::User(UserSubcommand::Factors(target)) => block_on(factor_commands::of_user(&target)),
        CliCommand::User(UserSubcommand::ResetFactors(target)) => block_on(factor_commands::reset_user(&target)),
        CliCommand::User(UserSubcommand::Deactivate(target)) => block_on(user_commands::set_active(&target, false)),
        CliCommand::User(UserSubcommand::Activate(target)) => block_on(user_commands::set_active(&target, true)),
        CliCommand::User(UserSubcommand::Erase(args)) => block_on(erase_commands::erase(args)),
        CliCommand::User(UserSubcommand::Erased(args)) => block_on(erase_commands::erased(args)),
        CliCommand::User(UserSubcommand::Keep(target)) => block_on(erase_commands::keep(target)),
        CliCommand::User(UserSubcommand::Kind { target, kind }) => block_on(user_commands::set_kind(&target, &kind)),
        CliCommand::Invitation(command) => block_on(invitation_commands::run(command)),
        CliCommand::Group(command) => block_on(group_commands::run(command)),
        CliCommand::Import(command) => import::run(command),
        CliCommand::Export(command) => block_on(export::run(command)),
        CliCommand::App(command) => block_on(app_commands::run(command)),
        CliCommand::Filter(command) => block_on(filter_commands::run(command)),
        CliCommand::Push(command) => block_on(push_commands::run(command)),
        CliCommand::Hooks(command) => block_on(hooks_commands::run(command)),
        CliCommand::Privacy(command) => privacy_commands::privacy(command),
        CliCommand::Policy(command) => block_on(privacy_commands::policy(command)),
        CliCommand::Security(command) => block_on(security_commands::run(command)),
        CliCommand::Incident(command) => block_on(incident_commands::run(command)),
        CliCommand::Disclosure(command) => block_on(disclosure_commands::run(command)),
        CliCommand::Keys(command) => block_on(keys_commands::run(command)),
        CliCommand::Staff(command) => block_on(staff_commands::run(command)),
        CliCommand::Provider(command) => block_on(provider_commands::run(command)),
        CliCommand::Ldap(command) => block_on(ldap_commands::run(command)),
        CliCommand::Identity(command) => block_on(identity_commands::run(command)),
        CliCommand::Login(args) => block_on(provider_login::log_in(args)),
        CliCommand::Logout(args) => block_on(provider_login::log_out(args)),
        CliCommand::Retention(RetentionSubcommand::Show { target }) => block_on(retention_commands::show(target)),
        CliCommand::Retention(RetentionSubcommand::Set(args)) => block_on(retention_commands::set(args)),
        CliCommand::Retention(RetentionSubcommand::Ids(args)) => block_on(retention_commands::ids(args)),
        CliCommand::Deferred(command) => block_on(deferred::run(command)),
        CliCommand::Send(args) => block_on(chat_commands::send(args)),
        CliCommand::Tail(args) => block_on(chat_commands::tail(args)),
        CliCommand::Dev(args) => block_on(dev::run(args)),
        CliCommand::Doctor(args) => block_on(doctor::run(args, server)),
        CliCommand::Top(args) => block_on(top::run(args)),
        CliCommand::Support(command) => block_on(support::run(command)),
        CliCommand::Completions(args) => shell::completions(&args),
        CliCommand::Manual(args) => shell::manual(&args),
    }
}

/// Runs an asynchronous command to its end.
fn block_on(command: impl Future<Output = Result<(), CommandFailure>>) -> Result<(), CommandFailure> {
    match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime.block_on(command),
        Err(error) => Err(CommandFailure::new(Code::Node, Exit::Failed, "the runtime does not start").because(&error)),
    }
}

/// Loads a configuration. The failure lists all its problems.
fn load_config(path: &Path) -> Result<NodeConfig, CommandFailure> {
    NodeConfig::load(path).map_err(|error| match &error {
        ConfigError::Read { .. } => CommandFailure::new(Code::File, Exit::Configuration, error.to_string())
            .because(&error)
            .next("campanile cluster init --dir DIR --nodes 3 makes complete configurations"),
        ConfigError::Invalid { problems, .. } => problems
            .iter()
            .fold(
                CommandFailure::new(Code::Configuration, Exit::Configuration, error.to_string()),
                CommandFailure::detail,
            )
            .next("campanile config default shows and explains every key"),
    })
}

/// Loads the keys that a configuration names.
fn load_keys(config: &NodeConfig) -> Result<NodeKeys, CommandFailure> {
    config.load_keys().map_err(|error| CommandFailure::of_file(&error))
}

fn read_file(path: &Path) -> Result<Vec<u8>, CommandFailure> {
    std::fs::read(path).map_err(|error| CommandFailure::unreadable(path, &error))
}

/// Reads a text in any encoding that editors write.
fn read_text_file(path: &Path) -> Result<String, CommandFailure> {
    read_text(path).map_err(|error| CommandFailure::unreadable(path, &error))
}

/// Reads a secret from a file that only its owner may read.
fn read_secret(path: &Path) -> Result<zeroize::Zeroizing<String>, CommandFailure> {
    node_base::config::read_secret_text(path).map_err(|error| CommandFailure::of_file(&error))
}
