//! The replay, phase by phase: reads the logs, logs in all users, creates the groups, sends, then checks.

mod connect;
mod drive;
mod files;
mod kill;
mod options;
pub(crate) mod report;
mod run;
mod setup;
mod verify;

use std::path::Path;
use std::sync::Arc;

use campanile_client::{Client, Stats};
use chat::app::AppChange;
use chat::ids::ShardId;

use crate::interrupt;
use crate::ledger::new_run;
use crate::logs::{ChannelLog, parse_log};
use crate::plan::ReplayPlan;
use crate::spawn::Spawned;
use crate::target::ClusterAccess;
pub use options::{ReplayError, ReplayOptions, ReplayTarget};
use report::{ReplayReport, Violations};
pub(crate) use run::ReplayRun;

/// Replays and checks. A report with violations is a result, not an error.
pub async fn run(options: ReplayOptions) -> Result<ReplayReport, ReplayError> {
    if options.kill_leader_at.is_some() && !matches!(options.target, ReplayTarget::Spawn(_)) {
        return Err(ReplayError::Usage("only a spawned cluster can be killed: add --spawn".to_owned()));
    }
    let mut logs = read_logs(&options.logs, options.files)?;
    let skipped_lines = logs.iter().map(|log| log.skipped.len()).sum();
    if let Some((name, line)) = logs.iter().find_map(|log| Some((&log.name, log.skipped.first()?))) {
        options.progress.print_line(&format!(
            "skipped {skipped_lines} lines, first line {line} of {name}. Messages look like: [12:00] <nick> text"
        ));
    }
    logs.retain(|log| !log.messages.is_empty());
    replay_logs(options, &logs).await.map(|report| ReplayReport { skipped_lines, ..report })
}

async fn replay_logs(options: ReplayOptions, logs: &[ChannelLog]) -> Result<ReplayReport, ReplayError> {
    let plan = ReplayPlan::of(logs, options.pace, options.lurkers);
    if plan.messages.is_empty() {
        return Err(ReplayError::Usage(format!("{} contains no messages", options.logs.display())));
    }
    let users = plan.users.len();
    let groups = plan.groups.len();
    let messages = plan.messages.len();
    files::check(users)?;
    options.progress.print_line(&format!("{users} users, {groups} groups, {messages} messages, seed {}", options.seed));
    match &options.target {
        ReplayTarget::Target(target) => replay(&options, ClusterAccess::new(target.clone())?, plan, &mut None).await,
        ReplayTarget::Spawn(spawn) => {
            let spawned = Spawned::start(*spawn).await?;
            options.progress.print_line(&format!("{} nodes in {}", spawn.nodes, spawned.dir().display()));
            let target = spawned.target()?;
            // The logs have nicks that differ in capitals alone.
            if let Some(admin) = target.admins.first() {
                let changed = admin.set_app(&target.app, vec![AppChange::CaseSensitiveIds(true)]).await;
                changed.map_err(|error| ReplayError::Unhealthy(format!("cannot set up the app: {error}")))?;
            }
            let target = ClusterAccess::new(target)?;
            let mut cluster = Some(spawned);
            let outcome = replay(&options, target, plan, &mut cluster).await;
            let failed = !matches!(&outcome, Ok(report) if [0, interrupt::EXIT_CODE].contains(&report.exit_code()));
            let Some(spawned) = cluster else { return outcome };
            match (spawned.stop(failed).await, outcome) {
                (Ok(None), outcome) => outcome,
                (Ok(Some(dir)), outcome) => {
                    options.progress.print_line(&format!("the nodes' data and output are kept in {}", dir.display()));
                    outcome
                }
                (Err(error), Ok(report)) => Ok(ReplayReport { failure: Some(error.to_string()), ..report }),
                (Err(error), Err(_)) => Err(error.into()),
            }
        }
    }
}

async fn replay(
    options: &ReplayOptions,
    target: ClusterAccess,
    plan: ReplayPlan,
    cluster: &mut Option<Spawned>,
) -> Result<ReplayReport, ReplayError> {
    let shards = shards_of(&target).await?;
    let target = Arc::new(target);
    let run = Arc::new(ReplayRun::new(plan, new_run(), shards, &target.app));
    let clients = connect::connect_all(options, &target, &run).await?;
    setup::make_groups(options, &run, &clients).await?;

    let drive = Box::pin(drive::send_everything(options, &target, &run, &clients));
    let kill = interrupt::unless(interrupt::is_urgent, Box::pin(kill::kill_leader(options, &target, &run, cluster)));
    let ((duration, sent), killed) = tokio::join!(drive, kill);
    let mut not_run: Vec<String> = sent.err().map(|why| format!("sending the rest: {why}")).into_iter().collect();
    let killed = killed.and_then(|killed| killed.map_err(|error| format!("{:#}", anyhow::Error::from(error))));
    let killed = killed.unwrap_or_else(|why| {
        not_run.push(format!("killing and restarting the leader: {why}"));
        None
    });
    let (pause_ms, shard_pauses) = run.meters.pauses_ms(run.now_us());

    let mut violations = Violations::default();
    not_run.extend(Box::pin(verify::check(options, &target, &run, &mut violations)).await);
    let stats = total_stats(&clients).await;
    violations.count("events arrived twice on a connection", stats.duplicates);
    violations.count("events arrived before their predecessors", stats.gaps);
    let kill = killed.map(|kill| kill.report(pause_ms, &shard_pauses));
    Ok(ReplayReport::of(&run, duration, stats, kill, violations, not_run))
}

/// The number of the cluster's shards, for pauses per shard. 0 without access to its status.
async fn shards_of(target: &ClusterAccess) -> Result<u16, ReplayError> {
    let Some(admin) = target.admins.first() else { return Ok(0) };
    let status = admin.status().await.map_err(|e| ReplayError::Unhealthy(format!("no status: {e}")))?;
    Ok(status.cluster.shards.iter().map(|s| s.shard).filter(|s| *s != ShardId::META).count() as u16)
}

async fn total_stats(clients: &[Client]) -> Stats {
    let mut total = Stats::default();
    for client in clients {
        let stats = client.stats().await.unwrap_or_default();
        total.connections += stats.connections;
        total.retries += stats.retries;
        total.duplicates += stats.duplicates;
        total.gaps += stats.gaps;
        total.backfills += stats.backfills;
    }
    total
}

/// Reads the logs at `path`, in order of their names.
fn read_logs(path: &Path, most: usize) -> Result<Vec<ChannelLog>, ReplayError> {
    let failed = |path: &Path| {
        let path = path.to_owned();
        move |source| ReplayError::Logs { path, source }
    };
    let mut files = Vec::new();
    if path.is_file() {
        files.push(path.to_owned());
    } else {
        for entry in std::fs::read_dir(path).map_err(failed(path))? {
            let file = entry.map_err(failed(path))?.path();
            if file.extension().is_some_and(|extension| extension == "txt") {
                files.push(file);
            }
        }
    }
    files.sort();
    files.truncate(most);
    let mut logs = Vec::new();
    for file in files {
        let name = file.file_stem().map(|stem| stem.to_string_lossy().into_owned()).unwrap_or_default();
        let log = parse_log(&name, &std::fs::read(&file).map_err(failed(&file))?);
        logs.push(log);
    }
    Ok(logs)
}
