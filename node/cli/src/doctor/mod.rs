//! `campanile doctor`: finds problems early, and suggests the next command. Each module evaluates given facts. The
//! facts are collected here and in `machine`.

mod access;
mod audit_logs;
mod backups;
mod certificates;
mod clock;
mod copies;
mod deadline;
mod deferred;
mod disk;
mod finding;
mod identities;
mod machine;
mod network;
mod outbound;
mod proxies;
mod resources;
mod restrictions;
pub(crate) mod running;
mod scanner;
mod secrets;
mod settings;

use std::io;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use clap::Args;
use futures_util::FutureExt;
use futures_util::future::join_all;
use node_base::config::NodeConfig;
use node_base::connection_limit::ConnectionLimit;
use node_base::quoting::shell_quoted;
use node_control::client::AdminClient;
use node_control::files::ClusterFiles;
use node_control::volume::free_bytes;
use serde_json::json;

use super::top::answers::NodeAnswers;
use crate::shared::admin::{TOKEN_ADVICE, client_from_config};
use crate::shared::files::load_config_with_warnings;
use crate::shared::output::{print, print_json};
use crate::shared::ownership::find_foreign_file;
use crate::{Code, CommandFailure, Exit};
use deadline::{DEADLINE, on_thread, or_overdue, within};
use disk::SpaceFacts;

pub(super) use finding::{Finding, Severity};
use network::PortFacts;

/// A node that takes longer has a problem.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Limit for a check that makes several requests, each with a limit of its own.
const REQUESTS_DEADLINE: Duration = Duration::from_secs(100);

#[derive(Debug, Args)]
#[command(after_help = "\
Checks the machine and the node's files, and asks the node if it is running. Changes nothing. Contacts other machines only with --outbound.
Exit code 1 if there is a problem. Warnings do not count. A check that does not finish in time is a problem.

Examples:
  campanile doctor --config chat/node-1/campanile.toml
  campanile doctor --config chat/node-1/campanile.toml --outbound
  campanile doctor --config chat/node-1/campanile.toml --json")]
pub(crate) struct DoctorArgs {
    /// The node's configuration
    #[arg(long, value_name = "FILE")]
    pub(crate) config: PathBuf,
    /// Instead of the other checks, try each service that the node calls: mail, webhooks, push services, S3. Nothing is
    /// sent to users
    #[arg(long)]
    pub(crate) outbound: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
    /// Only time writes in this directory, for the doctor command that started this process
    #[arg(long, value_name = "DIR", hide = true)]
    time_writes_in: Option<PathBuf>,
}

/// Results of all checks.
pub(super) struct Examination {
    pub(super) config: Arc<NodeConfig>,
    /// The most severe findings come first.
    pub(super) findings: Vec<Finding>,
    /// `None` if the node does not run or does not answer.
    pub(super) node: Option<NodeAnswers>,
}

pub(crate) async fn run(args: DoctorArgs, server: crate::Server) -> Result<(), CommandFailure> {
    if let Some(dir) = &args.time_writes_in {
        print_json(&disk::time_writes(dir));
        return Ok(());
    }
    let (findings, is_running) = if args.outbound {
        (outbound::examine(&args.config, server).await?, None)
    } else {
        let Examination { findings, node, .. } = Box::pin(examine(&args.config)).await?;
        (findings, Some(node.is_some()))
    };
    let count = |severity| findings.iter().filter(|finding| finding.severity == severity).count();
    let problems = count(Severity::Problem);
    let warnings = count(Severity::Warning);
    if args.json {
        print_json(&json!({ "problems": problems, "warnings": warnings, "running": is_running, "findings": findings }));
    } else {
        print(finding::listing(&findings));
    }
    match problems {
        0 => Ok(()),
        _ => {
            let message = format!("{problems} problem(s), {warnings} warning(s)");
            let outbound = if args.outbound { " --outbound" } else { "" };
            let again = format!("campanile doctor --config {}{outbound}", shell_quoted(args.config.display()));
            Err(CommandFailure::new(Code::Doctor, Exit::Failed, message)
                .next(format!("follow the steps under the problems, then run {again}")))
        }
    }
}

/// Returns the warnings of `config check` about certificates and file owners.
pub(super) fn warnings_about_files(config: &NodeConfig, path: &Path) -> Vec<String> {
    let renew = format!("campanile node renew --config {}", shell_quoted(path.display()));
    let now_ms = i64::try_from(node_base::clock::unix_ms()).unwrap_or(i64::MAX);
    let is_own_choice = config.client.certificate != config.peer.certificate;
    let problems = certificates::judge(config, now_ms, &renew)
        .into_iter()
        .filter(|it| it.severity == Severity::Problem || is_own_choice && it.text().contains(certificates::OTHER_HOST));
    let certificates = problems.map(|it| (format!("certificate {}", it.text()), it.next.unwrap_or_default()));
    let foreign = find_foreign_file(config).map(|file| (file.description, file.remedy));
    certificates.chain(foreign).map(|(problem, remedy)| format!("{problem}\n  {remedy}")).collect()
}

/// What the machine and the node say about the node's process.
struct NodeFacts {
    /// The addresses of its listeners that this machine does not have.
    foreign: Vec<IpAddr>,
    /// `None` if it is not known whether a process runs.
    runs: Option<bool>,
    pid: Option<u32>,
    /// `None` if the node does not run or does not answer.
    answers: Option<NodeAnswers>,
}

/// Runs all checks, each with a deadline. Fails only without a valid configuration.
pub(super) async fn examine(path: &Path) -> Result<Examination, CommandFailure> {
    let file = path.to_owned();
    let loaded = on_thread("settings", DEADLINE, move || load_config_with_warnings(&file)).await;
    let (config, warnings) = loaded.map_err(|overdue| {
        let message = format!("cannot read {}: {}", path.display(), overdue.found);
        CommandFailure { next: overdue.next, ..CommandFailure::new(Code::Doctor, Exit::Failed, message) }
    })??;
    let config = Arc::new(config);
    let shown = shell_quoted(path.display());
    let mut findings = Vec::new();
    let (node, admin) = find_node(path, &config, &mut findings).await;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let now_ms = u64::try_from(now.as_millis()).unwrap_or(u64::MAX);
    findings.extend(node.answers.iter().flat_map(|answers| running::judge(answers, &shown, now_ms)));
    findings.extend(settings::judge(&warnings));
    let facts = Arc::new(LocalFacts { config: config.clone(), node, shown, now_ms });
    let local = LOCAL_CHECKS.map(|(name, check)| {
        let facts = facts.clone();
        on_thread(name, DEADLINE, move || check(&facts))
    });
    // The checks run side by side, so that one fault does not cost each of them its deadline in turn.
    let (remote, local, speed) = tokio::join!(
        ask_services(admin.as_ref(), &facts),
        join_all(local),
        disk::examine_speed(path, &config.node.data_dir),
    );
    findings.extend(remote.into_iter().chain(local).flat_map(or_overdue));
    findings.push(speed);
    findings.sort_by_key(|finding| finding.severity);
    Ok(Examination { config, findings, node: facts.node.answers.clone() })
}

/// Looks for the node's process, and asks it. Returns its client too, if it answers.
async fn find_node(path: &Path, config: &NodeConfig, findings: &mut Vec<Finding>) -> (NodeFacts, Option<AdminClient>) {
    let shown = shell_quoted(path.display());
    let addresses = network::listeners(config).map(|(_, listen)| listen.ip());
    let foreign: Vec<_> = addresses.into_iter().filter(|ip| !machine::is_local_address(*ip)).collect();
    let mut node = NodeFacts { foreign, runs: None, pid: None, answers: None };
    let file = path.to_owned();
    let dir = config.node.data_dir.clone();
    let read = on_thread("node", DEADLINE, move || (machine::node_pid(&dir), client_from_config(&file, None))).await;
    let (process, client) = match read {
        Ok(read) => read,
        Err(overdue) => {
            findings.push(overdue);
            return (node, None);
        }
    };
    node.pid = process.as_ref().ok().copied().flatten();
    node.runs = process.as_ref().ok().map(Option::is_some);
    // The token is sent only to an address of this machine.
    if node.foreign.contains(&config.admin.listen.ip()) {
        return (node, None);
    }
    let asked = async {
        let (_, admin) = client?;
        Ok::<_, CommandFailure>((query_node(&admin, config).await?, admin))
    };
    match asked.await {
        Ok(((answers, files), admin)) => {
            findings.extend(files.map(|files| copies::judge_files(&files, &shown)));
            (NodeFacts { runs: Some(true), answers: Some(answers), ..node }, Some(admin))
        }
        Err(why) => {
            findings.push(unanswered_finding(&why, &process, &shown));
            (node, None)
        }
    }
}

/// The checks that ask the node or other programs.
async fn ask_services(admin: Option<&AdminClient>, facts: &LocalFacts) -> Vec<Result<Vec<Finding>, Finding>> {
    let LocalFacts { config, node, shown, .. } = facts;
    let clock = node.answers.as_ref().map(|answers| &answers.status.cluster.clock);
    let mut checks = vec![
        ("clock", async move { clock::judge(clock::detect_time_source().await, clock) }.boxed_local()),
        ("virus scan", scanner::examine(&config.scan).map(Vec::from_iter).boxed_local()),
    ];
    // A closed node refuses these requests.
    let is_open = node.answers.as_ref().is_some_and(|answers| answers.status.closed.is_none());
    if let Some(admin) = admin.filter(|_| is_open) {
        checks.push(("identities", identities::examine(admin, shown).boxed_local()));
        checks.push(("deferred work", deferred::examine(admin, shown).boxed_local()));
        checks.push(("restrictions", restrictions::examine(admin, shown).boxed_local()));
        checks.push(("access", access::examine(admin, shown).boxed_local()));
        checks.push(("other nodes", settings::compare_nodes(admin).boxed_local()));
        checks.push(("settings", settings::examine_apps(admin, config).boxed_local()));
    }
    join_all(checks.into_iter().map(|(name, check)| within(name, REQUESTS_DEADLINE, check))).await
}

/// The input of the checks of this machine.
struct LocalFacts {
    config: Arc<NodeConfig>,
    node: NodeFacts,
    /// The configuration's path as a shell takes it.
    shown: String,
    now_ms: u64,
}

type LocalCheck = fn(&LocalFacts) -> Vec<Finding>;

/// The checks that read files, each with the name under which it is reported if it does not end.
const LOCAL_CHECKS: [(&str, LocalCheck); 6] = [
    ("ports", addresses),
    ("memory", |facts| resources(&facts.config, facts.node.answers.as_ref(), facts.node.pid)),
    (disk::SPACE, |facts| disk_space(&facts.config, facts.node.answers.as_ref(), facts.now_ms)),
    ("certificates", |LocalFacts { config, shown, now_ms, .. }| {
        let renew = format!("campanile node renew --config {shown}");
        certificates::judge(config, i64::try_from(*now_ms).unwrap_or(i64::MAX), &renew)
    }),
    ("owners", |facts| {
        let found = "a file of the node belongs to another user";
        let foreign = find_foreign_file(&facts.config).into_iter();
        foreign.map(|file| Finding::problem("owners", found, file.remedy).about(file.description)).collect()
    }),
    ("secret files", |LocalFacts { config, shown, .. }| {
        let is_node_user = machine::is_node_user(&config.node.data_dir);
        secrets::judge(config, &format!("campanile config check {shown}"), is_node_user)
    }),
];

fn addresses(LocalFacts { config, node, shown, .. }: &LocalFacts) -> Vec<Finding> {
    let ports = PortFacts {
        node_runs: node.runs,
        listening: machine::listening_addresses(),
        low_ports_end: machine::low_ports_end(),
        foreign: node.foreign.clone(),
    };
    let status = node.answers.as_ref().map(|answers| &answers.status);
    let peers = status.map(|status| status.cluster.peers.as_slice());
    let mut findings = Vec::new();
    findings.extend(network::judge_ports(config, &ports));
    findings.extend(network::judge_addresses(config, &network::node_addresses(config, peers)));
    findings.extend(proxies::judge(config, status.and_then(|status| status.shared_address.as_ref())));
    findings.extend(proxies::judge_rates(config));
    findings.extend(copies::judge_leaving(peers.unwrap_or_default(), shown));
    findings
}

fn resources(config: &NodeConfig, node: Option<&NodeAnswers>, pid: Option<u32>) -> Vec<Finding> {
    let connections = node.map_or(0, |answers| answers.status.sessions);
    let resident =
        node.and_then(|answers| answers.page.value("process_resident_memory_bytes")).map(|bytes| bytes as u64);
    let open_files = machine::open_files(pid);
    let memory = machine::memory(pid);
    let limit = match node {
        Some(answers) => resources::reported_limit(&answers.page),
        None => Some(ConnectionLimit::new(config, memory.map(|facts| facts.bytes), open_files)),
    };
    let mut findings = vec![resources::judge_files(config, open_files, connections)];
    findings.extend(limit.map(|limit| resources::judge_connections(limit, connections)));
    let cache = config.storage.cache_bytes;
    findings.extend(memory.into_iter().flat_map(|facts| resources::judge_memory(facts, cache, connections, resident)));
    findings
}

fn disk_space(config: &NodeConfig, node: Option<&NodeAnswers>, now_ms: u64) -> Vec<Finding> {
    let dir = config.node.data_dir.clone();
    // An unreadable directory is reported with the other files.
    let Ok(free) = free_bytes(&dir) else { return Vec::new() };
    let limits = &config.storage;
    let live = node.map_or(0, |answers| answers.status.storage.live_bytes);
    let facts = SpaceFacts { free, warn_below: limits.warn_below_bytes, stop_below: limits.stop_below_bytes, live };
    let mut findings = vec![disk::judge_space(&dir, facts)];
    findings.extend(disk::judge_kind(&dir));
    let logs = audit_logs::measure(&config.audit_dir()).unwrap_or_default();
    findings.extend(audit_logs::judge(&logs, config.security.retention(), storage::audit::Day::of(now_ms), free));
    findings
}

/// Asks the node about itself.
async fn query_node(
    admin: &AdminClient,
    config: &NodeConfig,
) -> Result<(NodeAnswers, Option<ClusterFiles>), CommandFailure> {
    let response = tokio::time::timeout(TIMEOUT, NodeAnswers::of(admin)).await;
    let timed_out =
        |_| CommandFailure::new(Code::AdminUnreachable, Exit::Unreachable, "no answer on its admin listener");
    let answers = response.map_err(timed_out)??;
    let cluster = &answers.status.cluster;
    if (cluster.node, cluster.cluster.as_str()) != (config.node.id, config.cluster.id.as_str()) {
        let message = "another node answers on its admin listener";
        return Err(CommandFailure::new(Code::AdminForm, Exit::Failed, message));
    }
    Ok((answers, admin.cluster_files().await.ok()))
}

/// A stopped node is a warning. A running node that does not answer is a problem.
fn unanswered_finding(why: &CommandFailure, process: &io::Result<Option<u32>>, config: &str) -> Finding {
    let pid = match process {
        Ok(Some(pid)) => pid,
        Ok(None) => {
            let found = "not running: peers, backups and the feature level are not checked";
            return Finding::warning("node", found, format!("campanile node start --config {config}"));
        }
        Err(_) => {
            let next = "run it as the user that the node runs as, or as root";
            return Finding::warning(
                "node",
                "not asked, and you have no permission to see whether it is running",
                next,
            )
            .about(&why.message);
        }
    };
    if why.exit == Exit::Configuration {
        let next = format!("fix the problems with files, then run campanile doctor --config {config}");
        return Finding::warning("node", format!("process {pid} is running, but was not asked"), next)
            .about(&why.message);
    }
    let next = if why.number == Code::AdminToken.number() { TOKEN_ADVICE } else { "check its log; it may be starting" };
    Finding::problem("node", format!("process {pid} is running, but did not answer"), next).about(&why.message)
}
