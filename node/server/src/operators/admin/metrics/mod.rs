//! The metrics of a node for monitoring, in the text format of OpenMetrics. Dashboards and alerts depend on the names,
//! units and labels, so none is renamed. Labels name shards, codes and files, never users, groups or apps.

mod process;

use std::fmt;
use std::sync::Arc;

use actix_web::http::header::{ACCEPT, HeaderMap};
use chat::ids::{NodeId, ShardId};
use chat::incident::Level;
use chat::limits;
use chat::state::incident;
use cluster::jobs::JobStatus;
use cluster::{ClockState, Cluster, DiskSpace, UnfitCause};
use node_base::connection_limit::ConnectionLimit;
use node_control::files::{ClusterFiles, FileCounts};
use node_control::status::NodeStatus;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{
    DescriptorEncoder, EncodeCounterValue, EncodeGaugeValue, NoLabelSet, prometheus_text, text,
};
use prometheus_client::metrics::MetricType;
use prometheus_client::registry::{Registry, Unit};
use security::SecurityState;
use storage::{CLASS_ENDS_US, DurationCounts, EngineStats};

use crate::clients::client_metrics::ClientMetrics;
use crate::operators::backup_times::LastCopies;

pub(super) use self::process::ProcessUse;

/// The format of the page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum MetricsFormat {
    OpenMetrics,
    /// The older format of Prometheus, for people and tools that do not request OpenMetrics.
    Prometheus,
}

impl MetricsFormat {
    pub(super) fn from_headers(headers: &HeaderMap) -> Self {
        let wanted = headers.get_all(ACCEPT).filter_map(|value| value.to_str().ok());
        let mut kinds = wanted.flat_map(|value| value.split(','));
        let open = kinds.any(|kind| kind.trim().to_ascii_lowercase().starts_with("application/openmetrics-text"));
        if open { Self::OpenMetrics } else { Self::Prometheus }
    }

    pub(super) fn content_type(self) -> &'static str {
        match self {
            Self::OpenMetrics => "application/openmetrics-text; version=1.0.0; charset=utf-8",
            Self::Prometheus => "text/plain; version=0.0.4; charset=utf-8",
        }
    }
}

/// The state of a node at one moment.
#[derive(Debug)]
pub(super) struct NodeReadings {
    pub(super) status: NodeStatus,
    pub(super) ready: bool,
    pub(super) clients: Arc<ClientMetrics>,
    pub(super) connection_limit: ConnectionLimit,
    pub(super) storage: EngineStats,
    /// `None` if the audit logs do not respond.
    pub(super) audit: Option<SecurityState>,
    /// Open incidents. `None` if this node has not applied them yet.
    pub(super) incidents: Option<Vec<(Level, u64)>>,
    /// The ends of the certificates, Unix seconds.
    pub(super) certificates: Vec<(&'static str, i64)>,
    pub(super) backups: LastCopies,
    /// The files of the whole cluster. `None` if it is unknown which of them lack a copy.
    pub(super) files: Option<ClusterFiles>,
    /// Nodes that are leaving the cluster, each with the number of files and shards that it still has to hand over.
    pub(super) leaving: Vec<(NodeId, u64)>,
    /// Number of requests to other nodes about shards that this node does not have.
    pub(super) questions: u64,
    pub(super) records_read: u64,
    pub(super) file_requests_to_all: u64,
    pub(super) search_cache_bytes: u64,
    pub(super) process: ProcessUse,
}

/// The page for monitoring.
pub(super) fn page(readings: NodeReadings, format: MetricsFormat) -> Result<String, fmt::Error> {
    let mut registry = Registry::default();
    registry.register_collector(Box::new(readings));
    let mut text = String::new();
    match format {
        MetricsFormat::OpenMetrics => text::encode(&mut text, &registry)?,
        MetricsFormat::Prometheus => prometheus_text::encode(&mut text, &registry)?,
    }
    Ok(text)
}

/// Number of open incidents, by level. `None` if this node has no state yet.
pub(super) fn open_incidents(cluster: &Cluster) -> Option<Vec<(Level, u64)>> {
    let all = incident::list(&cluster.view(ShardId::META)?, 0, limits::INCIDENTS as usize).ok()?;
    let open: Vec<Level> =
        all.iter().filter(|(_, one)| one.over_ms.is_none() && !one.drill).map(|(_, one)| one.internal).collect();
    Some(Level::ALL.map(|level| (level, open.iter().filter(|one| **one == level).count() as u64)).into())
}

/// One label and its value.
type Label = (&'static str, String);

/// Writes metrics one after the other.
struct Writer<'e>(DescriptorEncoder<'e>);

impl Writer<'_> {
    fn gauge<V: EncodeGaugeValue>(&mut self, name: &str, help: &str, unit: Option<Unit>, value: V) -> fmt::Result {
        self.0.encode_descriptor(name, help, unit.as_ref(), MetricType::Gauge)?.encode_gauge(&value)
    }

    fn gauges<V: EncodeGaugeValue>(
        &mut self,
        name: &str,
        help: &str,
        unit: Option<Unit>,
        values: impl IntoIterator<Item = (Label, V)>,
    ) -> fmt::Result {
        let mut metric = self.0.encode_descriptor(name, help, unit.as_ref(), MetricType::Gauge)?;
        values.into_iter().try_for_each(|(label, value)| metric.encode_family(&[label])?.encode_gauge(&value))
    }

    fn gauges_by_two(
        &mut self,
        name: &str,
        help: &str,
        values: impl IntoIterator<Item = ([Label; 2], u64)>,
    ) -> fmt::Result {
        let mut metric = self.0.encode_descriptor(name, help, None, MetricType::Gauge)?;
        values.into_iter().try_for_each(|(labels, value)| metric.encode_family(&labels)?.encode_gauge(&value))
    }

    fn counter<V: EncodeCounterValue>(&mut self, name: &str, help: &str, unit: Option<Unit>, value: V) -> fmt::Result {
        let mut metric = self.0.encode_descriptor(name, help, unit.as_ref(), MetricType::Counter)?;
        metric.encode_counter::<NoLabelSet, V, u64>(&value, None)
    }

    fn counters(&mut self, name: &str, help: &str, values: impl IntoIterator<Item = (Label, u64)>) -> fmt::Result {
        let mut metric = self.0.encode_descriptor(name, help, None, MetricType::Counter)?;
        values.into_iter().try_for_each(|(label, value)| {
            metric.encode_family(&[label])?.encode_counter::<NoLabelSet, u64, u64>(&value, None)
        })
    }

    fn histogram(&mut self, name: &str, help: &str, counts: &DurationCounts) -> fmt::Result {
        let ends = CLASS_ENDS_US.iter().map(|us| *us as f64 / 1e6).chain([f64::INFINITY]);
        let buckets: Vec<(f64, u64)> = ends.zip(counts.classes).collect();
        let sum = counts.sum_us as f64 / 1e6;
        let count = counts.classes.iter().sum();
        let mut metric = self.0.encode_descriptor(name, help, Some(&Unit::Seconds), MetricType::Histogram)?;
        metric.encode_histogram::<NoLabelSet>(sum, count, &buckets, None)
    }
}

fn shard_label(shard: ShardId) -> Label {
    ("shard", shard.to_string())
}

impl Collector for NodeReadings {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut writer = Writer(encoder);
        self.node(&mut writer)?;
        self.fitness(&mut writer)?;
        self.jobs(&mut writer)?;
        self.clients(&mut writer)?;
        self.storage(&mut writer)?;
        self.files(&mut writer)?;
        self.shards(&mut writer)?;
        self.security(&mut writer)?;
        self.process(&mut writer)
    }
}

impl NodeReadings {
    fn node(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let NodeStatus { version, cluster, draining, .. } = &self.status;
        let release = [(("version", version.clone()), 1_u64)];
        writer.gauges("campanile_build", "1, labelled with the release", None, release)?;
        let up_s = self.status.uptime_ms as f64 / 1e3;
        writer.gauge("campanile_uptime", "Time since the node started", Some(Unit::Seconds), up_s)?;
        let ready = u64::from(self.ready);
        writer.gauge("campanile_ready", "1 if the node is ready for clients, as in /readyz", None, ready)?;
        writer.gauge("campanile_draining", "1 while the node is drained", None, u64::from(*draining))?;
        let others = cluster.peers.iter().filter(|peer| peer.node != cluster.node);
        let connected = others.map(|peer| (("node", NodeId::to_string(&peer.node)), u64::from(peer.connected)));
        writer.gauges("campanile_peer_connected", "1 if the other node is connected", None, connected)?;
        writer.gauge("campanile_feature_level", "Feature level of the cluster", None, u64::from(cluster.level))?;
        let ahead_s = cluster.clock.ahead_ms as f64 / 1e3;
        let help = "How far the machine's clock is ahead of the cluster's time";
        writer.gauge("campanile_clock_offset", help, Some(Unit::Seconds), ahead_s)?;
        let right = u64::from(cluster.clock.state == ClockState::Right);
        writer.gauge("campanile_clock_right", "1 if the machine's clock is trusted", None, right)?;
        let leaving = self.leaving.iter().map(|(node, left)| (("node", NodeId::to_string(node)), *left));
        let help = "Files and shards that a leaving node still has to hand over; absent if no node is leaving";
        writer.gauges("campanile_leaving_remaining", help, None, leaving)?;
        let ends = self.certificates.iter().map(|(name, ends_s)| (("certificate", (*name).to_owned()), *ends_s));
        let help = "Expiry of a certificate, in Unix time";
        writer.gauges("campanile_certificate_end_timestamp", help, Some(Unit::Seconds), ends)
    }

    /// Only faults have a series: one for each pair of nodes on every node would be too many.
    fn fitness(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let cluster = &self.status.cluster;
        let unfit = cluster.peers.iter().filter_map(|peer| {
            Some(([("node", peer.node.to_string()), ("cause", peer.unfit.as_ref()?.cause.name().to_owned())], 1))
        });
        let causes = UnfitCause::ALL.map(|cause| format!("`{}`", cause.name())).join(", ");
        let help = format!("1 for each node of the cluster that is unfit; absent for the others. Causes: {causes}");
        writer.gauges_by_two("campanile_node_unfit", &help, unfit)?;
        let faults = cluster.link_faults();
        let links = |is_slow: bool| {
            let links = faults.iter().filter(move |link| link.is_slow == is_slow);
            links.map(|link| ([("from", link.from.to_string()), ("to", link.to.to_string())], 1))
        };
        let help = "1 if a node does not reach another one that runs; absent otherwise";
        writer.gauges_by_two("campanile_link_broken", help, links(false))?;
        let help = "1 if a node gets slow answers from another one; absent otherwise";
        writer.gauges_by_two("campanile_link_slow", help, links(true))?;
        let led = cluster.shards.iter().filter(|shard| shard.leader == Some(cluster.node));
        let lags = led.flat_map(|shard| {
            let labels = |node: NodeId| [shard_label(shard.shard), ("node", node.to_string())];
            shard.lag.iter().filter_map(move |lag| Some((labels(lag.node), lag.entries?)))
        });
        let help = "Entries that a replica is behind its leader, on the node that leads; absent if it has not answered";
        writer.gauges_by_two("campanile_replica_lag", help, lags)
    }

    /// The label is `task`, because Prometheus gives each series its own `job`.
    fn jobs(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let each = |value: fn(&JobStatus) -> u64| {
            self.status.jobs.iter().map(move |job| (("task", job.name.clone()), value(job)))
        };
        let help = "1 if a background job keeps failing, or if a round of it hangs";
        writer.gauges("campanile_job_stuck", help, None, each(|job| u64::from(job.trouble.is_some())))?;
        writer.gauges(
            "campanile_job_failures",
            "Failed rounds of a background job in a row",
            None,
            each(|job| job.failures),
        )?;
        let help = "End of the last successful round of a background job, in Unix time; 0 if it has had none";
        writer.gauges(
            "campanile_job_success_timestamp",
            help,
            Some(Unit::Seconds),
            each(|job| job.succeeded_ms / 1_000),
        )
    }

    fn clients(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let clients = &self.clients;
        let status = &self.status;
        writer.gauge("campanile_connections", "Connections of clients", None, status.sessions)?;
        let ConnectionLimit { connections, cause } = self.connection_limit;
        let help = "Limit of connections, by its cause: `setting`, `memory` or `open_files`";
        writer.gauges(
            "campanile_connections_limit",
            help,
            None,
            [(("cause", cause.name().to_owned()), connections)],
        )?;
        let help = "Connections of clients that use long polling";
        writer.gauge("campanile_polling_connections", help, None, clients.polling_connections())?;
        let polls = clients.polling_requests().into_iter().map(|(route, times)| (("route", route.to_owned()), times));
        writer.counters("campanile_polling_requests", "Requests of long polling: `local` or `forwarded`", polls)?;
        writer.gauge("campanile_sessions", "Sessions that are logged in", None, status.presence.sessions)?;
        writer.counter("campanile_requests", "Requests of clients", None, clients.requests())?;
        writer.counter("campanile_deliveries", "Events delivered to sessions", None, clients.deliveries())?;
        writer.counter("campanile_resumes", "Sessions that resumed their conversations", None, clients.resumes())?;
        let refusals = clients.refusals().into_iter().map(|(code, times)| (("code", code.to_owned()), times));
        writer.counters("campanile_refusals", "Requests refused, by error", refusals)?;
        let closes = clients.closes().into_iter().map(|(code, times)| (("code", code.to_string()), times));
        writer.counters("campanile_closes", "Connections closed by the node, by close code", closes)?;
        let help = "Time from a request that changes something until its acknowledgement";
        writer.histogram("campanile_acknowledgement", help, &clients.acks.counts())?;
        let help = "Time from a message's proposal until this node delivers it to its sessions";
        writer.histogram("campanile_delivery", help, &clients.delivery.counts())?;
        let passwords = &status.passwords;
        writer.counter("campanile_password_hashes", "Password hashes computed", None, passwords.computed)?;
        let help = "Password hashes refused because the queue was full or too slow";
        writer.counter("campanile_password_hashes_refused", help, None, passwords.refused)
    }

    fn storage(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let storage = &self.status.storage;
        writer.gauge("campanile_storage_queue", "Writes that wait for the storage thread", None, storage.queued)?;
        writer.counter("campanile_storage_records", "Log records made durable", None, storage.records)?;
        let help = "Duration of a write to the write-ahead log, with its fdatasync";
        writer.histogram("campanile_storage_sync", help, &self.storage.syncs)?;
        let help = "Time for which the current write has been running";
        let age_s = self.storage.syncing.as_secs_f64();
        writer.gauge("campanile_storage_sync_age", help, Some(Unit::Seconds), age_s)?;
        let failed = u64::from(storage.failed.is_some());
        writer.gauge("campanile_storage_failed", "1 if the storage has failed", None, failed)?;
        let bytes = || Some(Unit::Bytes);
        writer.gauge("campanile_disk_free", "Free space on the data directory's disk", bytes(), storage.free_bytes)?;
        writer.gauge("campanile_storage_size", "Size of the node's storage on disk", bytes(), storage.bytes_on_disk)?;
        writer.gauge("campanile_database_size", "Size of the database", bytes(), storage.database_bytes)?;
        writer.gauge(
            "campanile_database_live",
            "Bytes of the database that are in use",
            bytes(),
            storage.live_bytes,
        )?;
        let help = "Memory that the search in messages uses, up to `[storage] search_cache`";
        writer.gauge("campanile_search_cache", help, bytes(), self.search_cache_bytes)?;
        let space = match storage.room {
            DiskSpace::Ample => 0_u64,
            DiskSpace::Low => 1,
            DiskSpace::Tight => 2,
            DiskSpace::Full => 3,
        };
        writer.gauge("campanile_disk_space", "0: ample, 1: low, 2: tight, 3: full", None, space)?;
        let parts = self.backups.parts.iter().map(|(part, ms)| (("part", part.name().to_owned()), *ms as f64 / 1e3));
        let help = "Time of the last complete backup of messages, files, keys and settings, and of one outside the node's disk (elsewhere), in Unix time; absent if there is none, and 0 if copies off site have only failed";
        writer.gauges("campanile_backup_part_timestamp", help, Some(Unit::Seconds), parts)?;
        let backups = self.backups.shards.iter().map(|(shard, ms)| (shard_label(*shard), *ms as f64 / 1e3));
        let help =
            "Time of this node's last complete copy of the shard for a backup, in Unix time; absent if there is none";
        writer.gauges("campanile_backup_timestamp", help, Some(Unit::Seconds), backups)
    }

    fn files(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let FileCounts { files, bytes, missing, .. } = self.status.files;
        let help = "Files of messages that this node has found missing or damaged on all nodes";
        writer.gauge("campanile_files_missing", help, None, missing)?;
        writer.gauge("campanile_files", "Files of messages on this node", None, files)?;
        writer.gauge("campanile_files_size", "Size of the files of messages on this node", Some(Unit::Bytes), bytes)?;
        let help = "Requests about files that this node has sent to all nodes";
        writer.counter("campanile_file_requests_to_all", help, None, self.file_requests_to_all)?;
        let Some(all) = &self.files else { return Ok(()) };
        let help = "Files of the whole cluster that lack a copy; absent while that is not known";
        writer.gauge("campanile_cluster_files_lacking", help, None, all.lacking)
    }

    fn shards(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let shards = &self.status.cluster.shards;
        let own = self.status.cluster.node;
        writer.gauge("campanile_shards_led", "Shards that this node leads", None, self.status.leads())?;
        let led = shards.iter().map(|shard| (shard_label(shard.shard), u64::from(shard.leader == Some(own))));
        writer.gauges("campanile_shard_leading", "1 if this node leads the shard", None, led)?;
        let known = shards.iter().map(|shard| (shard_label(shard.shard), u64::from(shard.leader.is_some())));
        let help = "1 if this node reaches the shard's leader, and a majority responds to it";
        writer.gauges("campanile_shard_has_leader", help, None, known)?;
        let taking = shards.iter().map(|shard| (shard_label(shard.shard), u64::from(shard.takes_writes)));
        writer.gauges(
            "campanile_shard_takes_writes",
            "1 if the shard has a reachable leader that accepts writes",
            None,
            taking,
        )?;
        let held = shards.iter().map(|shard| (shard_label(shard.shard), u64::from(shard.held)));
        writer.gauges("campanile_shard_held", "1 if this node has a replica of the shard", None, held)?;
        let help = "Requests to other nodes about shards that this node has no replica of";
        writer.counter("campanile_shard_questions", help, None, self.questions)?;
        writer.counter("campanile_records_read", "Records read from this node's shards", None, self.records_read)?;
        // Other nodes report the figures of the other shards.
        let shards: Vec<_> = shards.iter().filter(|shard| shard.held).collect();
        let terms = shards.iter().map(|shard| (shard_label(shard.shard), shard.term));
        writer.counters("campanile_shard_terms", "Term of the shard, which grows with every election", terms)?;
        let lag = shards.iter().map(|shard| (shard_label(shard.shard), shard.last.saturating_sub(shard.applied)));
        writer.gauges("campanile_shard_lag", "Entries in the log that are not applied yet", None, lag)?;
        let applied = shards.iter().map(|shard| (shard_label(shard.shard), shard.applied));
        writer.gauges("campanile_shard_applied", "Index of the last applied entry", None, applied)?;
        let kept = shards.iter().map(|shard| (shard_label(shard.shard), shard.last.saturating_sub(shard.purged)));
        let help = "Entries in the log; a replica that lacks older ones gets a snapshot";
        writer.gauges("campanile_shard_log_entries", help, None, kept)?;
        let copies = shards.iter().map(|shard| (shard_label(shard.shard), shard.snapshots));
        let help = "Snapshots that this replica has installed from other nodes";
        writer.counters("campanile_shard_snapshots", help, copies)?;
        let damaged = shards.iter().map(|shard| (shard_label(shard.shard), shard.integrity.pending));
        writer.gauges("campanile_shard_damaged_records", "Damaged records not yet repaired", None, damaged)?;
        let failing =
            shards.iter().map(|shard| (shard_label(shard.shard), u64::from(shard.integrity.copy_failure.is_some())));
        writer.gauges(
            "campanile_shard_copy_failing",
            "1 if the shard's copy for another node keeps failing",
            None,
            failing,
        )?;
        let differs = shards.iter().map(|shard| (shard_label(shard.shard), u64::from(shard.diverged.is_some())));
        writer.gauges("campanile_shard_diverged", "1 if this replica differs from the others", None, differs)
    }

    fn security(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let failed = u64::from(self.audit.as_ref().is_none_or(|audit| audit.failed.is_some()));
        writer.gauge(
            "campanile_audit_failed",
            "1 if the audit logs cannot be written: no user can log in",
            None,
            failed,
        )?;
        if let Some(audit) = &self.audit {
            writer.counter("campanile_audit_records", "Records written to the audit logs", None, audit.records)?;
            writer.gauge("campanile_audit_waiting", "Records that are not durable yet", None, audit.waiting)?;
            let help = "Records that were dropped because writing was too slow";
            writer.counter("campanile_audit_missed", help, None, audit.missed)?;
        }
        let is_paused = self.status.restore.deletion_paused_since_ms.is_some();
        let help = "1 while retention and erasures are paused after a restore";
        writer.gauge("campanile_deletion_paused", help, None, u64::from(is_paused))?;
        let incidents = self.incidents.iter().flatten();
        let open = incidents.map(|(level, count)| (("level", level.name().to_owned()), *count));
        writer.gauges("campanile_incidents", "Open incidents, by level", None, open)
    }

    fn process(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let ProcessUse { cpu_s, memory_bytes, open_files, memory_limit_bytes, max_files, dropped_log_lines } =
            self.process;
        let help = "Lines of the node's log that could not be written";
        writer.counter("campanile_log_lines_dropped", help, None, dropped_log_lines)?;
        if let Some(cpu_s) = cpu_s {
            writer.counter("process_cpu", "Processor time of the process", Some(Unit::Seconds), cpu_s)?;
        }
        if let Some(bytes) = memory_bytes {
            writer.gauge("process_resident_memory", "Resident memory of the process", Some(Unit::Bytes), bytes)?;
        }
        if let Some(bytes) = memory_limit_bytes {
            let help = "Memory limit of the process";
            writer.gauge("campanile_memory_limit", help, Some(Unit::Bytes), bytes)?;
        }
        if let Some(files) = open_files {
            writer.gauge("process_open_fds", "Open file descriptors", None, files)?;
        }
        match max_files {
            Some(files) => writer.gauge("process_max_fds", "Limit of open file descriptors", None, files),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests;
