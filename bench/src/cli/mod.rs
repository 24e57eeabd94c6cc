//! The command line of the load harness.

mod args;
mod bans;
mod capacity;
mod cluster;
mod common;
mod compare;
mod connections;
mod corpus;
mod crowds;
mod day;
mod desk;
mod failover;
mod groups;
mod growth;
mod idle;
mod live;
mod load;
mod logins;
mod outcome;
mod pace;
mod people;
mod preflight;
mod replay;
mod retries;
mod scenario;
mod simulate;
mod sizing;
mod soak;
mod years;

use std::process::ExitCode;

use clap::{Command, CommandFactory, FromArgMatches, Parser, Subcommand};
use outcome::BenchFailure;
use tracing_subscriber::EnvFilter;

use crate::simulate::Simulator;

const EXIT_CODES: &str = "Exit codes:
  0  every guarantee held, every SLO met
  1  an SLO missed
  2  wrong usage, or a result cannot be written
  3  the cluster does not start, does not answer, or did not accept every send; a node panicked; a check could not run
  4  a guarantee was violated: something lost, duplicated, out of order, or replicas that differ
  130  interrupted";

/// The commands that are no loads, under their headings in the help.
const TOOLS: [&str; 3] = ["sizing", "compare", "report"];
const OWN_CHECKS: [&str; 10] =
    ["soak", "years", "corpus", "bans", "retries", "simulate", "logins", "people", "crowds", "idle"];

/// Loads a chat cluster, measures it, and checks its delivery guarantees.
#[derive(Parser)]
#[command(name = "campanile-bench", version = node_control::version::with_commit(), after_help = EXIT_CODES)]
struct BenchCli {
    #[command(subcommand)]
    command: BenchCommand,
}

#[derive(Subcommand)]
enum BenchCommand {
    /// Groups whose members do not overlap; some members of each send.
    #[command(after_help = EXIT_CODES)]
    Group(Box<load::GroupArgs>),
    /// Private conversations: pairs of users, one of each sends.
    #[command(after_help = EXIT_CODES)]
    Private(Box<load::Private>),
    /// One huge group.
    #[command(after_help = EXIT_CODES)]
    Community(Box<load::CommunityArgs>),
    /// Connections: memory of idle ones, or a storm of logins beside users who are connected already.
    #[command(after_help = EXIT_CODES)]
    Connect(Box<connections::ConnectArgs>),
    /// A thundering herd: all connections are cut while messages are sent, and all clients reconnect at once.
    #[command(after_help = EXIT_CODES)]
    Reconnect(Box<connections::ReconnectArgs>),
    /// An ordinary day: groups of many sizes, private pairs, logins, reads, history.
    #[command(after_help = EXIT_CODES)]
    Mixed(Box<connections::Mixed>),
    /// People who type and read in groups: measures CPU and frames for each message.
    #[command(after_help = EXIT_CODES)]
    Day(Box<day::DayArgs>),
    /// A support desk: customers write to one account, and its agents answer and archive.
    #[command(after_help = EXIT_CODES)]
    Desk(desk::DeskArgs),
    /// Kills, freezes or disconnects leaders while messages are sent: measures pauses, and checks for lost and
    /// duplicated messages.
    #[command(after_help = EXIT_CODES)]
    Failover(Box<failover::FailoverArgs>),
    /// Adds and removes nodes while messages are sent, by default from one to five and back to three: checks for lost
    /// and duplicated messages.
    #[command(after_help = EXIT_CODES)]
    Growth(Box<growth::GrowthArgs>),
    /// A custom load from a file, phase by phase.
    #[command(after_help = EXIT_CODES)]
    Scenario(Box<scenario::ScenarioArgs>),
    /// Finds the highest rate that meets objectives.
    #[command(after_help = EXIT_CODES)]
    Capacity(Box<capacity::CapacityArgs>),
    /// Calculates how many nodes a number of users needs.
    Sizing(sizing::SizingArgs),
    /// Sends many messages into a cluster that keeps few of them: checks that memory and disk stay flat.
    #[command(after_help = EXIT_CODES)]
    Soak(Box<soak::Soak>),
    /// Fills a node with years of history: measures disk, memory, starts, backups, searches and more at several sizes.
    #[command(after_help = EXIT_CODES)]
    Years(Box<years::YearsArgs>),
    /// Tests detection on a labelled corpus: attacks found, and false alarms. Needs no cluster.
    Corpus(Box<corpus::CorpusArgs>),
    /// Races bans with sends from every node: checks that a banned user receives nothing later than the ban.
    #[command(after_help = EXIT_CODES)]
    Bans(Box<bans::BansArgs>),
    /// Sends messages again with the same ids while leaders are killed: checks for duplicates.
    #[command(after_help = EXIT_CODES)]
    Retries(Box<retries::RetriesArgs>),
    /// Simulates thousands of clusters with random faults: checks for lost, duplicated and reordered messages. Needs no
    /// cluster.
    #[command(after_help = EXIT_CODES)]
    Simulate(simulate::Simulate),
    /// Logs in while nodes are killed: checks that the audit logs have each answered login, and measures how soon it is
    /// signed.
    #[command(after_help = EXIT_CODES)]
    Logins(logins::LoginsArgs),
    /// Data copies, erasures, key renewals and password logins at scale, and their effect on other users.
    #[command(after_help = EXIT_CODES)]
    People(people::PeopleArgs),
    /// Communities of very different sizes: bytes written per send, unread counts, time for a page of members.
    #[command(after_help = EXIT_CODES)]
    Crowds(Box<crowds::Crowds>),
    /// A sale in a live room: guests arrive, users write at once, an insult is recalled, and a node is killed.
    #[command(after_help = EXIT_CODES)]
    Live(live::LiveArgs),
    /// Holds a share of the viewers. Started by `live`.
    #[command(hide = true)]
    LiveViewers,
    /// Measures idle clusters with different numbers of shards.
    #[command(after_help = EXIT_CODES)]
    Idle(idle::IdleArgs),
    /// Runs a share of a load. Started by `--processes` and `--generator`.
    #[command(hide = true)]
    Generator,
    /// The broadcast server without storage. Started by `--system bare`.
    #[command(hide = true)]
    BareServer { address: std::net::SocketAddr },
    /// Replays channel logs: each nick is a user with a connection of its own, each file a group.
    #[command(after_help = EXIT_CODES)]
    Replay(Box<replay::ReplayArgs>),
    /// Compares two runs: shows which figures are better or worse by more than noise.
    Compare(compare::Compare),
    /// Prints a run's summary again, and can write all files of its report.
    Report(compare::CompareArgs),
}

/// clap has no headings for commands, so it renders each list by itself.
fn with_headings(cli: Command) -> Command {
    let is_load = |name: &str| !TOOLS.contains(&name) && !OWN_CHECKS.contains(&name);
    let list = |is_listed: &dyn Fn(&str) -> bool| {
        let commands = cli.get_subcommands().filter(|command| is_listed(command.get_name())).cloned();
        let list = Command::new("list").subcommands(commands).disable_help_subcommand(true);
        list.help_template("{subcommands}").render_help()
    };
    let template = format!(
        "{{about}}\n\nUsage: {{usage}}\n\nLoads:\n{}\nPlanning and results:\n{}\nChecks of Campanile itself:\n{}\n\
         Options:\n{{options}}{{after-help}}",
        list(&is_load),
        list(&|name| TOOLS.contains(&name)),
        list(&|name| OWN_CHECKS.contains(&name)),
    );
    cli.help_template(template)
}

/// Runs the command that the arguments of this process name.
pub fn main(simulator: Simulator) -> ExitCode {
    outcome::exit(run(simulator))
}

fn run(simulator: Simulator) -> Result<u8, BenchFailure> {
    let matches = match with_headings(BenchCli::command()).try_get_matches() {
        Ok(matches) => matches,
        Err(error) if error.use_stderr() => error.exit(),
        Err(help) => {
            outcome::note_printed(help.print());
            return Ok(0);
        }
    };
    let command = BenchCli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit()).command;
    // Simulated faults cause errors all the time.
    let level = if matches!(command, BenchCommand::Simulate(_)) { "off" } else { "error" };
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new(level));
    // The report of a failed write would go to standard error too, and panic.
    tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr).log_internal_errors(false).init();
    if let Some((name, arguments)) = matches.subcommand() {
        preflight::check(name, arguments)?;
    }
    match command {
        BenchCommand::Group(group) => group.run(),
        BenchCommand::Private(private) => private.run(),
        BenchCommand::Community(community) => community.run(),
        BenchCommand::Connect(connect) => connect.run(),
        BenchCommand::Reconnect(reconnect) => reconnect.run(),
        BenchCommand::Mixed(mixed) => mixed.run(),
        BenchCommand::Day(day) => day.run(),
        BenchCommand::Desk(desk) => desk.run(),
        BenchCommand::Failover(failover) => failover.run(),
        BenchCommand::Growth(growth) => growth.run(),
        BenchCommand::Scenario(scenario) => scenario.run(),
        BenchCommand::Capacity(capacity) => capacity.run(),
        BenchCommand::Sizing(sizing) => sizing.run(),
        BenchCommand::Soak(soak) => soak.run(),
        BenchCommand::Years(years) => years.run(),
        BenchCommand::Bans(bans) => bans.run(),
        BenchCommand::Corpus(corpus) => corpus.run(),
        BenchCommand::Crowds(crowds) => crowds.run(),
        BenchCommand::Live(live) => live.run(),
        BenchCommand::LiveViewers => crate::live::serve_viewers().map(|()| 0).map_err(BenchFailure::from),
        BenchCommand::Retries(retries) => retries.run(),
        BenchCommand::Simulate(simulate) => simulate.run(simulator),
        BenchCommand::Idle(idle) => idle.run(),
        BenchCommand::Logins(logins) => logins.run(),
        BenchCommand::People(people) => people.run(),
        BenchCommand::Generator => {
            crate::run::generator::serve();
            Ok(0)
        }
        BenchCommand::BareServer { address } => bare_server(address),
        BenchCommand::Replay(replay) => replay.run(),
        BenchCommand::Compare(compare) => compare.run(),
        BenchCommand::Report(report) => report.run(),
    }
}

fn bare_server(address: std::net::SocketAddr) -> Result<u8, BenchFailure> {
    crate::systems::serve_bare(address).map_err(anyhow::Error::from)?;
    Ok(0)
}

#[cfg(test)]
mod tests;
