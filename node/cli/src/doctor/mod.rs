//! `campanile doctor`: finds problems early, and suggests the next command. Each module evaluates given facts. The
//! facts are collected here and in `machine`.

mod audit_logs;
mod backups;
mod certificates;
mod clock;
mod copies;
mod deferred;
mod disk;
mod finding;
mod identities;
mod machine;
mod network;
mod outbound;
mod proxies;
mod resources;
mod running;
mod scanner;
mod secrets;
mod settings;

use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use clap::Args;
use node_base::config::NodeConfig;
use node_base::connection_limit::ConnectionLimit;
use node_base::quoting::shell_quoted;
use node_control::files::ClusterFiles;
use node_control::volume::free_bytes;
use serde_json::json;

use super::top::answers::NodeAnswers;
use crate::shared::admin::{TOKEN_ADVICE, client_from_config};
use crate::shared::files::load_config_with_warnings;
use crate::shared::output::{print, print_json};
use crate::{Code, CommandFailure, Exit};
use disk::SpaceFacts;

pub(super) use finding::{Finding, Severity};
use network::PortFacts;

/// A node that takes longer has a problem.
const TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Args)]
#[command(after_help = "\
Checks the machine and the node's files, and asks the node if it is running. Changes nothing. Contacts other machines only with --outbound.
Exit code 1 if there is a problem. Warnings do not count.

Examples:
  campanile doctor --config chat/node-1/campanile.toml
  campanile doctor --config chat/node-1/campanile.toml --outbound
  campanile doctor --config chat/node-1/campanile.toml --json")]
pub(crate) struct DoctorArgs {
    /// The node's configuration
    #[arg(long, value_name = "FILE")]
    pub(crate) config: PathBuf,
    /// Instead of the other checks, try each service that the node calls: mail, webhooks, push services, S3. Users get nothing from this
    #[arg(long)]
    pub(crate) outbound: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Results of all checks.
pub(super) struct Examination {
    pub(super) config: NodeConfig,
    /// The most severe findings come first.
    pub(super) findings: Vec<Finding>,
    /// `None` if the node does not run or does not answer.
    pub(super) node: Option<NodeAnswers>,
}

pub(crate) async fn run(args: DoctorArgs, server: crate::Server) -> Result<(), CommandFailure> {
    let (findings, is_running) = if args.outbound {
        (outbound::examine(&args.config, server).await?, None)
    } else {
        let Examination { findings, node, .. } = examine(&args.config).await?;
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

/// Runs all checks. Fails only without a valid configuration.
pub(super) async fn examine(path: &Path) -> Result<Examination, CommandFailure> {
    let (config, warnings) = load_config_with_warnings(path)?;
    let shown = shell_quoted(path.display());
    let addresses = network::listeners(&config).map(|(_, listen)| listen.ip());
    let foreign: Vec<_> = addresses.into_iter().filter(|ip| !machine::is_local_address(*ip)).collect();
    let process = machine::node_pid(&config.node.data_dir);
    let pid = process.as_ref().ok().copied().flatten();
    // The token is sent only to an address of this machine.
    let response =
        if foreign.contains(&config.admin.listen.ip()) { None } else { Some(query_node(path, &config).await) };
    let (node, mut findings) = match response {
        Some(Ok((answers, files))) => {
            (Some(answers), files.iter().map(|files| copies::judge_files(files, &shown)).collect())
        }
        Some(Err(why)) => (None, vec![unanswered_finding(&why, &process, &shown)]),
        None => (None, Vec::new()),
    };
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let now_ms = u64::try_from(now.as_millis()).unwrap_or(u64::MAX);
    findings.extend(node.iter().flat_map(|answers| running::judge(answers, &shown, now_ms)));
    if node.is_some() {
        findings.extend(Box::pin(identities::examine(path, &shown)).await);
        findings.extend(Box::pin(deferred::examine(path, &shown)).await);
        findings.extend(Box::pin(settings::examine_apps(path, &config)).await);
    }
    findings.extend(settings::judge(&warnings));
    let time_source = clock::detect_time_source().await;
    findings.extend(clock::judge(time_source, node.as_ref().map(|answers| &answers.status.cluster.clock)));
    let ports = PortFacts {
        node_runs: if node.is_some() { Some(true) } else { process.ok().map(|process| process.is_some()) },
        listening: machine::listening_addresses(),
        low_ports_end: machine::low_ports_end(),
        foreign,
    };
    findings.extend(network::judge_ports(&config, &ports));
    let peers = node.as_ref().map(|answers| answers.status.cluster.peers.as_slice());
    findings.extend(network::judge_addresses(&config, &network::node_addresses(&config, peers)));
    findings.extend(proxies::judge(&config, node.as_ref().and_then(|answers| answers.status.shared_address.as_ref())));
    findings.extend(proxies::judge_rates(&config));
    findings.extend(Box::pin(scanner::examine(&config.scan)).await);
    findings.extend(secrets::judge_guard(&config));
    findings.extend(secrets::judge_guard_of_users(&config));
    findings.extend(copies::judge_leaving(peers.unwrap_or_default(), &shown));
    findings.extend(resources(&config, node.as_ref(), pid));
    findings.extend(disk(&config, node.as_ref(), now_ms).await);
    let renew = format!("campanile node renew --config {shown}");
    findings.extend(certificates::judge(&config, i64::try_from(now_ms).unwrap_or(i64::MAX), &renew));
    findings.extend(secrets::judge(
        &config,
        &format!("campanile config check {shown}"),
        machine::is_node_user(&config.node.data_dir),
    ));
    findings.sort_by_key(|finding| finding.severity);
    Ok(Examination { config, findings, node })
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

async fn disk(config: &NodeConfig, node: Option<&NodeAnswers>, now_ms: u64) -> Vec<Finding> {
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
    let measured = tokio::task::spawn_blocking(move || disk::judge_speed(&dir, &disk::write_times(&dir))).await;
    findings.extend(measured.ok());
    findings
}

/// Asks the node about itself.
async fn query_node(path: &Path, config: &NodeConfig) -> Result<(NodeAnswers, Option<ClusterFiles>), CommandFailure> {
    let (_, admin) = client_from_config(path, None)?;
    let response = tokio::time::timeout(TIMEOUT, NodeAnswers::of(&admin)).await;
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
