//! The composition root: opens the storage, starts the replicas, the services and the listeners, and stops them in
//! order.

mod accepted_losses;
mod apply_listener;
mod audit_peers;
mod compacted;
mod descriptors;
mod disk;
mod dumps;
mod founding;
mod listeners;
mod options;
mod peer_services;
mod renewing;
mod replicas;
mod services;
mod signals;
mod standing;
mod storage;
mod supervisor;
mod watching;

use std::fs::File;
use std::io::{self, Write};
use std::num::NonZero;
use std::os::fd::AsFd;
use std::path::Path;
use std::time::Duration;

use ::storage::FailureHook;
use actix::Arbiter;
use actix_web::web;
use anyhow::Context;
use cluster::StartError;
use node_base::config::NodeConfig;
use node_base::drill::is_drill_node;
use node_base::log_level;
use node_control::exit::removal_mark;
use security::response;

use crate::messaging::{files, lists};
use crate::operators::{compaction, nodes};
use crate::peers::Topic;
use crate::people::{notify, spellings};
use listeners::NodeListeners;
use replicas::Replicas;
use services::NodeServices;
use signals::StopSignals;
use storage::Stored;
use supervisor::Supervisor;

/// Before a planned stop clients reconnect elsewhere, spread over this time.
const RECONNECT_SPREAD: Duration = Duration::from_secs(2);
/// Time that the last sessions have to record their usage and their end.
const SESSIONS_END_TIMEOUT: Duration = Duration::from_secs(5);
const CLOCK_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Runs a node until it has to stop. `disk_failed` ends the process after a failed write, and tells the operator what
/// to do.
pub fn run(config: NodeConfig, disk_failed: FailureHook) -> anyhow::Result<()> {
    if !config.node.core_dumps {
        dumps::disable();
    }
    descriptors::raise_limit();
    match actix::System::new().block_on(serve(config, disk_failed))? {
        NodeEnd::Stopped => Ok(()),
        NodeEnd::ToCompact => {
            Err(compacted::restart_to_compact()).context("cannot restart the program to compact its database")
        }
    }
}

/// The way in which a node ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum NodeEnd {
    Stopped,
    /// The node restarts with a compaction.
    ToCompact,
}

/// The parts of a node that must be stopped.
struct RunningNode {
    stored: Stored,
    replicas: Replicas,
    parts: NodeServices,
    listeners: NodeListeners,
    supervisor: Supervisor,
}

/// Starts the node, runs it and stops it.
async fn serve(config: NodeConfig, disk_failed: FailureHook) -> anyhow::Result<NodeEnd> {
    let supervisor = Supervisor::start();
    let stored = storage::open(&config, disk_failed).await?;
    let (replicas, mail) = replicas::start(&config, &stored).await?;
    accepted_losses::record(&config.node.data_dir, &replicas.security).await?;
    let parts = services::start(&config, &stored, &replicas, mail)?;
    let listeners = NodeListeners::open(&config, &stored, &replicas, &parts)?;
    let mut node = RunningNode { stored, replicas, parts, listeners, supervisor };
    let mut signals = StopSignals::listen();
    let cluster = node.replicas.cluster.clone();
    tokio::select! {
        ready = Box::pin(wait_until_ready(&config, &node)) => ready?,
        () = cluster.expelled() => return removed(node, &config.node.data_dir).await,
        level = cluster.outgrown() => return outgrown(node, level).await,
        address = cluster.duplicated() => return duplicated(node, address).await,
        () = signals.await_stop() => return stop(node).await,
    }
    let containments = &node.replicas.containments;
    containments.load(&cluster).context("cannot read the containment measures")?;
    node.replicas.filters.reload();
    node.parts.response.mutes.apply(&node.replicas.detector).context("cannot read the muted rules")?;
    tokio::spawn(containments.clone().run(cluster.clone()));
    actix::spawn(containments.clone().apply_to_node(node.parts.drain_control.clone()));
    node.listeners.serve_clients(&config, &node.replicas, &node.parts)?;
    print_ready(&config);
    node.supervisor.ready(&config.client.listen.to_string());
    if !is_drill_node() {
        start_background_tasks(&config, &node);
    }
    Box::pin(run_until_end(node, signals, &config.node.data_dir)).await
}

/// Starts the background tasks, which run as long as the node does.
fn start_background_tasks(config: &NodeConfig, RunningNode { replicas, parts, .. }: &RunningNode) {
    let cluster = &replicas.cluster;
    let node = config.node.id;
    let rates = replicas.rate_limits.clone();
    tokio::spawn(async move { rates.run_cleanup().await });
    tokio::spawn(replicas.message_search.clone().run_cleanup());
    tokio::spawn(nodes::publish_certificate(cluster.clone(), replicas.peer_certificate.clone()));
    if let Some(acme) = &replicas.acme {
        tokio::spawn(acme.clone().run());
    }
    let due_epoch = node_control::losses::DueStep::epoch(&config.node.data_dir);
    tokio::spawn(crate::operators::after_loss::complete(due_epoch, cluster.clone(), replicas.key_sync.clone()));
    tokio::spawn(nodes::publish_facts(cluster.clone(), node, nodes::node_facts(config)));
    tokio::spawn(cluster.clone().follow_legal_holds());
    tokio::spawn(spellings::reserve_existing(cluster.clone()));
    let texts = ::storage::Texts::new(parts.people.eraser.vault.clone());
    tokio::spawn(crate::people::search::AddressIndex { cluster: cluster.clone(), texts }.run());
    tokio::spawn(lists::shorten_full_lists(cluster.clone()));
    tokio::spawn(parts.people.claims.clone().run(cluster.jobs().clone()));
    if let Some(inbox) = replicas.notice_copies.lock().take() {
        tokio::spawn(parts.notifier.clone().resume_notices(inbox));
    }
    tokio::spawn(notify::remind(cluster.clone(), parts.people.privacy.clone(), parts.notifier.clone()));
    tokio::spawn(notify::tell_moderators(cluster.clone(), parts.notifier.clone()));
    tokio::spawn(replicas.key_sync.clone().run(cluster.clone()));
    tokio::spawn(parts.people.eraser.clone().run());
    tokio::spawn(compaction::release_turn(cluster.clone()));
    tokio::spawn(cluster.jobs().clone().watch());
    let filters = replicas.filters.clone().run(cluster.jobs().clone());
    let cleanup = crate::backends::consumers::clean_up_feeds(cluster.clone());
    let teller = parts.notifier.clone();
    let webhooks = parts.backends.webhooks.clone();
    let push = parts.backends.push.clone();
    let later = parts.later.clone();
    let broadcasts = parts.backends.broadcasts.clone();
    let ldap = parts.logins.ldap.clone();
    let read = replicas.notified_keys.lock().take();
    // Tasks that call other servers or send messages by themselves have a thread of their own, which may wait for disks.
    Arbiter::new().spawn_fn(move || {
        actix::spawn(filters);
        actix::spawn(webhooks.run());
        actix::spawn(cleanup);
        actix::spawn(later.clone().run_sweeps());
        actix::spawn(later.run());
        actix::spawn(broadcasts.run());
        actix::spawn(ldap.run_sync());
        actix::spawn(push.clone().run_away_mail(teller));
        if let Some(read) = read {
            actix::spawn(push.run(read));
        }
    });
    let every = config.retention.sweep_every;
    tokio::spawn(files::check(replicas.files.clone(), parts.history.clone(), config.storage.scrub_every));
    tokio::spawn(files::sweep(replicas.files.clone(), parts.history.clone(), cluster.jobs().clone(), every));
}

/// Returns once the cluster is founded and open, and this node has applied the ledger of keys, knows the time and does
/// not drain.
async fn wait_until_ready(config: &NodeConfig, node: &RunningNode) -> anyhow::Result<()> {
    let Replicas { cluster, key_sync, .. } = &node.replicas;
    founding::found_cluster(cluster, config).await?;
    // A closed node runs these, too: the upgrade needs the release of each node, and a removal its files.
    tokio::spawn(nodes::publish_build(cluster.clone(), config.node.id));
    if !is_drill_node() {
        files::spread(&node.replicas.files, config.retention.sweep_every, config.cluster.replace_after);
    }
    if let Some(reason) = node.listeners.close_if_outdated() {
        tracing::warn!(event = "node_closed", "{reason}");
        node.supervisor.closed(&reason);
        let id = config.node.id;
        let admin = config.admin.listen;
        print_line(format!("closed node={id} admin=https://{admin} next: campanile cluster upgrade\n"));
    }
    cluster.opened().await;
    founding::register_apps(cluster, config).await?;
    key_sync.catch_up(cluster).await;
    // By the time from before a long pause, it would refuse valid tokens and accept expired ones.
    while node.stored.clock.waits_for_peers() {
        tokio::time::sleep(CLOCK_POLL_INTERVAL).await;
    }
    cluster.drain_changes().wait_for(|drains| !drains).await.context("the replicas have stopped")?;
    // Sessions take the epoch from the member table, which follows the state with a delay.
    cluster.refresh();
    Ok(())
}

/// Serves until there is a reason to stop, and stops.
async fn run_until_end(node: RunningNode, mut signals: StopSignals, data_dir: &Path) -> anyhow::Result<NodeEnd> {
    let compaction_parts = compaction::CompactionParts {
        cluster: &node.replicas.cluster,
        engine: &node.stored.engine,
        drain_control: &node.parts.drain_control,
        backups: &node.parts.backups,
        disk_space: &node.stored.disk_space,
        up_since: node.stored.started,
    };
    tokio::select! {
        () = signals.await_stop() => {
            node.supervisor.stopping();
            stop(node).await
        }
        () = await_removal(&node) => removed(node, data_dir).await,
        level = node.replicas.cluster.outgrown() => outgrown(node, level).await,
        address = node.replicas.cluster.duplicated() => duplicated(node, address).await,
        () = node.parts.compaction.await_turn(&compaction_parts) => {
            node.supervisor.pause("compacting the database, then starting again");
            stop(node).await?;
            // A node that was asked to stop meanwhile does not restart.
            Ok(if signals.is_stopping() { NodeEnd::Stopped } else { NodeEnd::ToCompact })
        }
    }
}

/// Returns once this node was removed from the cluster. When it is asked to leave, its clients move to other nodes
/// first.
async fn await_removal(node: &RunningNode) {
    let cluster = &node.replicas.cluster;
    let open_logs = node.replicas.records.keeper().keep_open().await;
    tokio::select! {
        () = cluster.removal_requested() => node.parts.drain_control.drain(RECONNECT_SPREAD).await,
        // The node was down when it was asked to leave.
        () = cluster.expelled() => return,
    }
    // The removal closes the audit logs, so that their copies are whole. What is to be recorded comes before this.
    drop(open_logs);
    cluster.expelled().await;
}

async fn removed(node: RunningNode, data_dir: &Path) -> anyhow::Result<NodeEnd> {
    let id = node.replicas.cluster.node();
    tracing::warn!(event = "node_expelled", node = id, "this node was removed from the cluster");
    if let Err(error) = std::fs::write(removal_mark(data_dir), "") {
        tracing::warn!(%error, "cannot record the removal in the data directory: the next start will detect it again");
    }
    Box::pin(stop(node)).await?;
    Err(StartError::Removed { node: id }.into())
}

/// The cluster has switched on a feature level that this build does not support.
async fn outgrown(node: RunningNode, level: u16) -> anyhow::Result<NodeEnd> {
    let id = node.replicas.cluster.node();
    let supports = chat::level::NEWEST;
    tracing::error!(event = "node_outgrown", node = id, supports, level, "this release is too old for the cluster");
    Box::pin(stop(node)).await?;
    Err(StartError::Outgrown { node: id, supports, level }.into())
}

/// Another process of this node was there first.
async fn duplicated(node: RunningNode, address: String) -> anyhow::Result<NodeEnd> {
    let id = node.replicas.cluster.node();
    tracing::error!(event = "node_duplicated", node = id, address, "another process of this node is running");
    Box::pin(stop(node)).await?;
    Err(StartError::Duplicate { node: id, address }.into())
}

/// Worker threads for clients, and arbiters for conversation actors: half the cores each. The replicas and the storage
/// have threads of their own, and fewer threads need fewer switches.
fn threads() -> usize {
    std::thread::available_parallelism().map_or(1, NonZero::get).div_ceil(2)
}

fn print_ready(config: &NodeConfig) {
    let node = config.node.id;
    let client = config.client.listen;
    let admin = config.admin.listen;
    let scheme = config.client_scheme();
    print_line(format!("ready node={node} client={scheme}://{client}{} admin=https://{admin}\n", chat::wire::PATH));
    tracing::info!(event = "node_ready", node, %client, %admin, "serving");
}

/// Prints one line for the program that started this process. Everything else is in the log.
fn print_line(line: String) {
    // The node goes on, whether or not anybody reads the line. The log has the same facts.
    let print = move || File::from(io::stdout().as_fd().try_clone_to_owned()?).write_all(line.as_bytes());
    drop(std::thread::Builder::new().name("ready".to_owned()).spawn(print));
}

async fn stop(node: RunningNode) -> anyhow::Result<NodeEnd> {
    let RunningNode { stored, replicas, parts, listeners, .. } = node;
    tracing::info!(event = "node_stopping", "stopping");
    // Before the drain, because a shard's next leader would repeat the mails that are not recorded yet.
    parts.notifier.stop_mail().await;
    replicas.security.begin_stop();
    parts.drain_control.drain(RECONNECT_SPREAD).await;
    response::announce_stop(&replicas.cluster, &replicas.detector, |message| Topic::Detection.try_encode(&message));
    listeners.stop().await;
    // The threads of a listener end their remaining sessions only after it has stopped.
    let sessions_ended = tokio::time::timeout(SESSIONS_END_TIMEOUT, replicas.sessions.wait_until_empty()).await;
    let has_failed = replicas.security.close().await.is_err() && !replicas.records.keeper().is_closed();
    if has_failed || sessions_ended.is_err() {
        tracing::warn!(event = "security_log_failed", "the audit logs' last records may be missing");
    }
    replicas.health_check.abort();
    log_level::silence_raft();
    replicas.cluster.shutdown().await;
    let usage = replicas.usage.clone();
    web::block(move || usage.save()).await?;
    web::block(move || stored.engine.close()).await?;
    tracing::info!(event = "node_stopped", "stopped");
    Ok(NodeEnd::Stopped)
}
