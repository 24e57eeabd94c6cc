//! Selects data that may be passed on. Every field is listed by name, so a new setting or status field stays out until
//! it is added here. Texts from users or operators, addresses and paths are never included.

use std::net::IpAddr;
use std::time::Duration;

use node_base::config::{ListenerSection, NodeConfig, Recipients};
use node_control::status::{NodeStatus, Readiness};
use serde_json::{Value, json};

use crate::doctor::Finding;
use crate::top::metrics_page::{MetricSample, MetricsPage};

/// Labels of metrics that are kept. Their values are checked, too.
const LABELS: [&str; 10] = ["cause", "certificate", "code", "from", "le", "level", "node", "shard", "to", "version"];

/// Numbers, switches and words of the program. For all other settings, only whether they are set.
pub(super) fn configuration(config: &NodeConfig) -> Value {
    let NodeConfig { node, cluster, storage, retention, rates, keys, security, notify, apps, .. } = config;
    json!({
        "node": { "id": node.id, "zone_is_set": !node.zone.is_empty(), "core_dumps": node.core_dumps },
        "cluster": {
            "shards": cluster.shards, "heartbeat_ms": ms(cluster.heartbeat), "election_min_ms": ms(cluster.election_min),
            "election_max_ms": ms(cluster.election_max), "members": cluster.members.len(), "level": cluster.level,
            "joined": cluster.joined,
        },
        "client": listener(&config.client),
        "peer": { "address": kind(config.peer.listen.ip()), "port": config.peer.listen.port() },
        "admin": { "address": kind(config.admin.listen.ip()), "port": config.admin.listen.port() },
        "storage": {
            "cache_bytes": storage.cache_bytes, "scrub_every_s": storage.scrub_every.as_secs(),
            "scrub_bytes_per_s": storage.scrub_bytes_per_s, "copy_bytes_per_s": storage.copy_bytes_per_s,
            "compact": format!("{:?}", storage.compact).to_lowercase(),
            "compact_dead_percent": storage.compact_dead_percent, "compact_min_bytes": storage.compact_min_bytes,
            "compact_pause_s": storage.compact_pause.as_secs(), "warn_below_bytes": storage.warn_below_bytes,
            "stop_below_bytes": storage.stop_below_bytes,
        },
        "retention": {
            "sweep_every_s": retention.sweep_every.as_secs(), "purge_every_s": retention.purge_every.as_secs(),
            "collect_every_s": retention.collect_every.as_secs(), "log_keep_entries": retention.log_keep_entries,
            "keep_copies_s": retention.keep_copies.as_secs(),
        },
        "rates": {
            "connections_per_ip": rates.connections_per_ip, "logins_per_ip": rates.logins_per_ip,
            "requests_per_user": rates.requests_per_user, "requests_per_device": rates.requests_per_device,
            "messages_per_conversation": rates.messages_per_conversation, "messages_per_app": rates.messages_per_app,
        },
        "keys": { "unlock_is_set": keys.unlock.is_some(), "ca_key_is_there": keys.ca_key.is_file() },
        "security": {
            "login_days": security.login_days, "usage_days": security.usage_days,
            "admin_days": security.admin_days, "automatic_playbooks": security.automatic_playbooks,
            "geoip_city_is_set": security.geoip_city.is_some(), "geoip_asn_is_set": security.geoip_asn.is_some(),
            "syslog_is_set": security.syslog.is_some(), "own_rules": security.rules.is_some(),
            "own_playbooks": security.playbooks.is_some(), "evidence_recipients": security.evidence_recipients.len(),
        },
        "notify": {
            "mail_is_set": notify.mail.is_some(), "webhook_key_is_set": notify.webhook_key.is_some(),
            "page": recipients(&notify.page), "drill": recipients(&notify.drill), "privacy": recipients(&notify.privacy),
            "reviews": recipients(&notify.reviews),
            "apps": notify.apps.len(),
        },
        "calls": {
            "enabled": config.calls.enabled, "relay_only": format!("{:?}", config.calls.relay_only).to_lowercase(),
            "relays": config.calls.relays.len(), "livekit_is_set": config.calls.livekit.is_some(),
        },
        "log": { "format": format!("{:?}", config.log.format).to_lowercase() },
        "apps": apps.len(),
    })
}

fn listener(section: &ListenerSection) -> Value {
    json!({
        "address": kind(section.listen.ip()), "port": section.listen.port(), "tls": section.tls,
        "url_is_set": section.url.is_some(), "proxies": section.proxies.len(),
    })
}

fn recipients(to: &Recipients) -> Value {
    json!({ "webhooks": to.webhooks.len(), "mail": to.mail.len() })
}

fn ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// The kind of an address, without the address.
fn kind(ip: IpAddr) -> &'static str {
    match ip {
        ip if ip.is_unspecified() => "all addresses",
        ip if ip.is_loopback() => "loopback",
        IpAddr::V4(_) => "one IPv4 address",
        IpAddr::V6(_) => "one IPv6 address",
    }
}

pub(super) fn status(status: &NodeStatus, readiness: &Readiness) -> Value {
    let cluster = &status.cluster;
    let storage = &status.storage;
    let peer = |peer: &cluster::PeerStatus| {
        json!({
            "node": peer.node, "connected": peer.connected, "leaving": peer.leaving, "state": peer.state,
            "protocol": peer.version, "release": peer.release, "supports": peer.supports, "refused": peer.refused.is_some(),
            "unfit": peer.unfit.as_ref().map(|unfit| unfit.cause), "drains": peer.drains, "catching_up": peer.catching_up,
            "unreached": peer.unreached, "slow": peer.slow,
        })
    };
    let shard = |shard: &cluster::ShardStatus| {
        let integrity = &shard.integrity;
        json!({
            "shard": shard.shard, "leader": shard.leader, "voters": shard.voters, "learners": shard.learners,
            "preferred": shard.preferred, "term": shard.term, "last": shard.last, "applied": shard.applied,
            "purged": shard.purged, "failed": shard.failed.is_some(), "diverged": shard.diverged, "lag": shard.lag,
            "damaged": {
                "found": integrity.found, "repaired": integrity.repaired, "dropped": integrity.dropped,
                "pending": integrity.pending, "quarantined": integrity.quarantined,
            },
        })
    };
    let scrub = &cluster.scrub;
    json!({
        "version": status.version, "uptime_ms": status.uptime_ms, "connections": status.sessions,
        "ready": readiness.ready, "reasons": readiness.reasons.len(), "warnings": readiness.warnings.len(),
        "draining": status.draining, "node": cluster.node, "level": cluster.level, "supported": cluster.supported,
        "storage": {
            "commits": storage.commits, "records": storage.records, "bytes_on_disk": storage.bytes_on_disk,
            "database_bytes": storage.database_bytes, "live_bytes": storage.live_bytes,
            "dead_percent": storage.dead_percent, "compaction_due": storage.compaction_due, "queued": storage.queued,
            "failed": storage.failed.is_some(), "room": storage.room, "free_bytes": storage.free_bytes,
        },
        "peers": cluster.peers.iter().map(peer).collect::<Vec<_>>(),
        "shards": cluster.shards.iter().map(shard).collect::<Vec<_>>(),
        "scrub": {
            "shards_done": scrub.shards_done, "records": scrub.records, "bytes": scrub.bytes, "damaged": scrub.damaged,
            "began_ms": scrub.began_ms, "ended_ms": scrub.ended_ms, "failed": scrub.failed.is_some(),
        },
        "clock": { "state": cluster.clock.state, "ahead_ms": cluster.clock.ahead_ms, "others": cluster.clock.others },
    })
}

/// The metrics in their original form, with labels that name parts of the cluster.
pub(super) fn metrics(page: &MetricsPage) -> String {
    let plain = |text: &str| text.len() <= 40 && text.chars().all(|c| c.is_ascii_alphanumeric() || "._+-".contains(c));
    let known = |sample: &&MetricSample| {
        let own = sample.name.starts_with("campanile_") || sample.name.starts_with("process_");
        own && sample.labels.iter().all(|(name, value)| LABELS.contains(&name.as_str()) && plain(value))
    };
    let line = |sample: &MetricSample| {
        let labels: Vec<String> = sample.labels.iter().map(|(name, value)| format!("{name}=\"{value}\"")).collect();
        let labels = if labels.is_empty() { String::new() } else { format!("{{{}}}", labels.join(",")) };
        format!("{}{labels} {}\n", sample.name, sample.value)
    };
    page.samples().iter().filter(known).map(line).collect()
}

/// Findings without the files, addresses and error messages that they are about.
pub(super) fn findings(findings: &[Finding]) -> Value {
    let finding =
        |finding: &Finding| json!({ "severity": finding.severity, "check": finding.check, "found": finding.found });
    findings.iter().map(finding).collect()
}

#[cfg(test)]
#[path = "parts_tests.rs"]
mod tests;
