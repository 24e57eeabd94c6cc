//! The command line. Commands print their output and return a [`CommandFailure`] on failure; [`run`] maps it to an exit
//! code.
//!
//! Each command has a module of its name. `command_line` lies above them, and `shared` below.

mod access;
mod app;
mod audit;
mod backup;
mod cluster;
mod command_line;
mod config;
mod deferred;
mod demo;
mod dev;
mod disclosure;
mod doctor;
mod evidence;
mod export;
mod factor;
mod filter;
mod group;
mod hooks;
mod identity;
mod import;
mod incident;
mod invitation;
mod keys;
mod ldap;
mod login;
mod node;
mod privacy;
mod provider;
mod push;
mod retention;
mod security;
mod send_tail;
mod shard;
mod shared;
mod shell;
mod staff;
mod support;
mod top;
mod user;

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
use std::process::ExitCode;

use futures_util::future::LocalBoxFuture;
use node_base::config::NodeConfig;
use node_control::exit::Exit;
use node_control::spreadsheets::READ_LIST_ARGUMENT;
use node_control::status::TriedService;
use storage::FailureHook;

use cluster::args::ClusterSubcommand;
use command_line::tree::CliCommand;
use config::ConfigCommand;
use node::args::NodeCommand;
use retention::args::RetentionSubcommand;
pub(crate) use shared::failure::{Code, CommandFailure};
use shared::output;
use shared::runtime::block_on;
use user::args::UserSubcommand;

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
        user::import::print_list(arguments.get(2).map(|sheet| sheet.to_string_lossy().into_owned()));
        return output::finish(Ok(())).into();
    }
    let cli = match command_line::parse(arguments.clone(), shared::installed::config().as_deref()) {
        Ok(cli) => cli,
        Err(error) => return output::print_usage(&import::explain_unknown_service(error, &arguments)).into(),
    };
    let done = output::begin(cli.role).and_then(|()| dispatch(cli.command, server));
    let done = done.map_err(|failure| shared::ownership::explain_failure(failure, &cli.written_nodes));
    output::finish(done.and(shared::ownership::restore(&cli.written_nodes))).into()
}

/// Long because it has an arm for each command.
fn dispatch(command: CliCommand, server: Server) -> Result<(), CommandFailure> {
    match command {
        CliCommand::Demo(args) => block_on(crate::demo::run(args)),
        CliCommand::Node(NodeCommand::Start { config, exit_with_stdin }) => {
            node::start::run(&config, exit_with_stdin, server)
        }
        CliCommand::Node(NodeCommand::Join(args)) => block_on(node::join::join(args)),
        CliCommand::Node(NodeCommand::Remove(args)) => block_on(node::removal::run(args)),
        CliCommand::Node(NodeCommand::Drain { at, over }) => block_on(node::duty::drain(&at, over)),
        CliCommand::Node(NodeCommand::Compact { config, json }) => node::compact::run(&config, json),
        CliCommand::Node(NodeCommand::Listen(args)) => {
            block_on(node::renew::require_trusted(&args.config))?;
            node::listen::run(&args)
        }
        CliCommand::Node(NodeCommand::Renew { config, insist, json }) => {
            block_on(node::renew::run(&config, insist, json))
        }
        CliCommand::Node(NodeCommand::Repair(args)) => node::repair::run(&args),
        CliCommand::Node(NodeCommand::Reset(args)) => node::reset::run(&args),
        CliCommand::Node(NodeCommand::Trust(args)) => block_on(node::trust::trust(args)),
        CliCommand::Cluster(ClusterSubcommand::Authority(args)) => cluster::authority::authority(&args),
        CliCommand::Node(NodeCommand::ConfirmTime { at, yes }) => block_on(node::clock::confirm_time(&at, yes)),
        CliCommand::Node(NodeCommand::AcceptLoss { at, yes }) => block_on(node::loss::accept(&at, yes)),
        CliCommand::Node(NodeCommand::Health(args)) => block_on(node::health::run(args)),
        CliCommand::Node(NodeCommand::Resume { at }) => block_on(node::duty::resume(&at)),
        CliCommand::Cluster(ClusterSubcommand::Init(args)) => cluster::init::run(args),
        CliCommand::Cluster(ClusterSubcommand::MetricsToken(args)) => cluster::metrics_token::run(&args),
        CliCommand::Cluster(ClusterSubcommand::RootToken(args)) => block_on(cluster::root_token::run(args)),
        CliCommand::Cluster(ClusterSubcommand::Status(args)) => block_on(cluster::status::run(args)),
        CliCommand::Cluster(ClusterSubcommand::Set(args)) => block_on(cluster::set::run(args)),
        CliCommand::Cluster(ClusterSubcommand::Upgrade(args)) => block_on(cluster::upgrade::run(args)),
        CliCommand::Cluster(ClusterSubcommand::JoinToken(args)) => block_on(cluster::join_token::join_token(args)),
        CliCommand::Shard(command) => block_on(shard::run(command)),
        CliCommand::Cluster(ClusterSubcommand::Verify(args)) => block_on(cluster::verify::run(args)),
        CliCommand::Cluster(ClusterSubcommand::Scrub(args)) => block_on(cluster::scrub::run(args)),
        CliCommand::Cluster(ClusterSubcommand::Open(at)) => block_on(cluster::restored::open(at)),
        CliCommand::Cluster(ClusterSubcommand::AllowDeletion(at)) => block_on(cluster::restored::allow_deletion(at)),
        CliCommand::Audit(command) => audit::run(command),
        CliCommand::Evidence(command) => evidence::run(command),
        CliCommand::Backup(command) => block_on(backup::commands::run(command)),
        CliCommand::Config(ConfigCommand::Check { file, text_only, json }) => config::check(&file, text_only, json),
        CliCommand::Config(ConfigCommand::Default) => {
            config::default();
            Ok(())
        }
        CliCommand::User(UserSubcommand::Add { at, app, user, name, mail_address, password_file }) => {
            let password = shared::password::read_password(password_file.as_deref())?;
            block_on(user::add(&at, app, user, name, mail_address, password))
        }
        CliCommand::User(UserSubcommand::Import(args)) => block_on(user::import::run(args)),
        CliCommand::User(UserSubcommand::List { at, app, after, search: None }) => {
            block_on(user::list(&at, &app, after))
        }
        CliCommand::User(UserSubcommand::List { at, app, search: Some(text), .. }) => {
            block_on(user::find(&at, &app, &text))
        }
        CliCommand::User(UserSubcommand::Show(target)) => {
            block_on(async move { user::show(&target.find().await?).await })
        }
        CliCommand::User(UserSubcommand::Password { target, password_file }) => {
            let password = shared::password::read_password(password_file.as_deref())?;
            block_on(async move { user::set_password(&target.find().await?, password).await })
        }
        CliCommand::User(UserSubcommand::Reset { target, mail }) => {
            block_on(async move { user::logins::reset(&target.find().await?, mail).await })
        }
        CliCommand::User(UserSubcommand::Devices(target)) => {
            block_on(async move { user::logins::devices(&target.find().await?).await })
        }
        CliCommand::User(UserSubcommand::LogOut { target, device }) => {
            block_on(async move { user::logins::log_out(&target.find().await?, device.as_ref()).await })
        }
        CliCommand::User(UserSubcommand::AllowDevice { target, device }) => {
            block_on(async move { user::logins::allow_device(&target.find().await?, &device).await })
        }
        CliCommand::User(UserSubcommand::Factors(target)) => {
            block_on(async move { factor::of_user(&target.find().await?).await })
        }
        CliCommand::User(UserSubcommand::ResetFactors(target)) => {
            block_on(async move { factor::reset_user(&target.find().await?).await })
        }
        CliCommand::User(UserSubcommand::Deactivate(target)) => {
            block_on(async move { user::set_active(&target.find().await?, false).await })
        }
        CliCommand::User(UserSubcommand::Activate(target)) => {
            block_on(async move { user::set_active(&target.find().await?, true).await })
        }
        CliCommand::User(UserSubcommand::Erase(args)) => block_on(user::erase::erase(args)),
        CliCommand::User(UserSubcommand::Erased(args)) => block_on(user::erase::erased(args)),
        CliCommand::User(UserSubcommand::Keep(target)) => {
            block_on(async move { user::erase::keep(target.find().await?).await })
        }
        CliCommand::User(UserSubcommand::Kind { target, kind }) => {
            block_on(async move { user::set_kind(&target.find().await?, &kind).await })
        }
        CliCommand::Invitation(command) => block_on(invitation::run(command)),
        CliCommand::Group(command) => block_on(group::run(command)),
        CliCommand::Import(command) => import::run(command),
        CliCommand::Export(command) => block_on(export::run(command)),
        CliCommand::App(command) => block_on(app::run(command)),
        CliCommand::Filter(command) => block_on(filter::run(command)),
        CliCommand::Push(command) => block_on(push::run(command)),
        CliCommand::Hooks(command) => block_on(hooks::run(command)),
        CliCommand::Privacy(command) => privacy::privacy(command),
        CliCommand::Policy(command) => block_on(privacy::policy(command)),
        CliCommand::Security(command) => block_on(security::run(command)),
        CliCommand::Incident(command) => block_on(incident::run(command)),
        CliCommand::Disclosure(command) => block_on(disclosure::run(command)),
        CliCommand::Keys(command) => block_on(keys::run(command)),
        CliCommand::Staff(command) => block_on(staff::run(command)),
        CliCommand::Access(command) => block_on(access::run(command)),
        CliCommand::Provider(command) => block_on(provider::run(command)),
        CliCommand::Ldap(command) => block_on(ldap::run(command)),
        CliCommand::Identity(command) => block_on(identity::run(command)),
        CliCommand::Login(args) => block_on(login::log_in(args)),
        CliCommand::Logout(args) => block_on(login::log_out(args)),
        CliCommand::Retention(RetentionSubcommand::Show { target }) => block_on(retention::show(target)),
        CliCommand::Retention(RetentionSubcommand::Set(args)) => block_on(retention::set(args)),
        CliCommand::Retention(RetentionSubcommand::Ids(args)) => block_on(retention::ids(args)),
        CliCommand::Deferred(command) => block_on(deferred::run(command)),
        CliCommand::Send(args) => block_on(send_tail::send(args)),
        CliCommand::Tail(args) => block_on(send_tail::tail(args)),
        CliCommand::Dev(args) => block_on(dev::run(args)),
        CliCommand::Doctor(args) => block_on(doctor::run(args, server)),
        CliCommand::Top(args) => block_on(top::run(args)),
        CliCommand::Support(command) => block_on(support::run(command)),
        CliCommand::Completions(args) => shell::completions(&args),
        CliCommand::Manual(args) => shell::manual(&args),
    }
}
