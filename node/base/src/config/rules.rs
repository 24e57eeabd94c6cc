//! Limits of values, and rules between keys.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use chat::{level, limits};
use security::incident::notice::ALL_LANGUAGES;

use super::parse::Report;
use super::values::split_port;
use super::{MailEncryption, NodeConfig, NotifySection};

/// Numbers of days that fit the calendar of the audit logs' files.
const DAYS: std::ops::RangeInclusive<u32> = 1..=36_500;

/// Completes a configuration, and reports what does not fit.
pub(super) fn apply(mut config: NodeConfig, base: &Path, report: &mut Report<'_>) -> NodeConfig {
    if !report.is_set("node", "name") {
        config.node.name = format!("node-{}", config.node.id);
    }
    config.bucket = config.bucket.filter(|bucket| !bucket.name.is_empty());
    config.acme = config.acme.filter(|acme| !acme.name.is_empty());
    config.acme.iter().for_each(|acme| acme.check(config.client.tls, report));
    check_cluster(&config, report);
    check_listeners(&config, report);
    check_storage(&config, report);
    check_people(&config, report);
    config.calls.check(report);
    resolve_paths(&mut config, base, report);
    config
}

fn check_cluster(config: &NodeConfig, report: &mut Report<'_>) {
    let cluster = &config.cluster;
    let shards = cluster.shards;
    let message = format!("{shards} shards; must be 1 to {}", limits::SHARDS_MAX);
    report.value("cluster.shards", (1..=limits::SHARDS_MAX).contains(&shards), message);
    let message = format!("feature level {}; this release knows {} to {}", cluster.level, level::OLDEST, level::NEWEST);
    report.value("cluster.level", (level::OLDEST..=level::NEWEST).contains(&cluster.level), message);
    let message = format!("a zone has at most {} bytes", limits::NAME_BYTES);
    report.value("node.zone", config.node.zone.len() <= limits::NAME_BYTES, message);

    let fits = !cluster.heartbeat.is_zero() && cluster.election_min >= 3 * cluster.heartbeat;
    let message = "must be at least three heartbeats, or followers replace a leader that is alive";
    report.rule("cluster.election_min", fits, message, Some(format!("heartbeat is {:?}", cluster.heartbeat)));
    let fits = cluster.election_max > cluster.election_min;
    report.rule("cluster.election_max", fits, "must be longer than election_min", None);

    let fits = cluster.replace_after >= 10 * cluster.election_max;
    report.rule("cluster.replace_after", fits, "must be at least ten times election_max", None);
    let message = format!("{} copies; must be 1, 3, 5 or 7", cluster.copies);
    let fits = cluster.copies % 2 == 1 && usize::from(cluster.copies) <= limits::VOTERS_MAX;
    report.value("cluster.copies", fits, message);

    let members = &cluster.members;
    let ids: BTreeSet<_> = members.iter().map(|member| member.id).collect();
    let addresses: BTreeSet<_> = members.iter().map(|member| &member.peer).collect();
    let fits = ids.len() == members.len() && addresses.len() == members.len();
    report.rule("cluster.members", fits, "two members have the same id or the same peer address", None);
    let fits = members.is_empty() || ids.contains(&config.node.id);
    report.rule("cluster.members", fits, format!("this node ({}) is not among them", config.node.id), None);
    let message = format!("{} members; at most {} are allowed", members.len(), limits::NODES_MAX);
    report.rule("cluster.members", members.len() <= limits::NODES_MAX, message, None);
}

fn check_listeners(config: &NodeConfig, report: &mut Report<'_>) {
    let client = &config.client;
    let is_local = client.listen.ip().is_loopback();
    let help = Some(format!("other machines can reach {}", client.listen));
    let message = "clients without TLS are only possible on loopback addresses";
    report.rule("client.tls", client.tls || is_local, message, help.clone());
    let message = "pages of any local address are only allowed if `listen` is a loopback address";
    report.rule("client.local_pages", !client.local_pages || is_local, message, help);
    let is_short = client.max_login_age.as_millis() <= u128::from(chat::limits::STAY_MS);
    report.rule("client.max_login_age", is_short, "it must be at most 90d, or 0s for no limit", None);
    let listeners = [client.listen, config.peer.listen, config.admin.listen];
    let fixed: Vec<_> = listeners.iter().filter(|address| address.port() != 0).collect();
    let fits = fixed.iter().collect::<BTreeSet<_>>().len() == fixed.len();
    report.rule("admin.listen", fits, "the client, peer and admin listeners need three different addresses", None);
}

fn check_storage(config: &NodeConfig, report: &mut Report<'_>) {
    let storage = &config.storage;
    report.value("storage.cache", storage.cache_bytes >= 1 << 20, "the cache needs at least 1 MiB");
    // A search needs signatures of all its conversations at once.
    report.value("storage.search_cache", storage.search_cache_bytes >= 16 << 20, "searches need at least 16 MiB");
    for (key, bytes_per_s) in
        [("storage.scrub_rate", storage.scrub_bytes_per_s), ("storage.copy_rate", storage.copy_bytes_per_s)]
    {
        report.value(key, bytes_per_s >= 64 << 10, "must be at least 64 KiB per second, or a scrub never finishes");
    }
    let percent = storage.compact_dead_percent;
    let message = format!("{percent} percent; must be 60 to 99: half to three quarters is usual");
    report.value("storage.compact_dead_percent", (60..=99).contains(&percent), message);
    let message = "at least 16 MiB are needed: a new database has that size";
    report.value("storage.compact_min_size", storage.compact_min_bytes >= 16 << 20, message);
    report.value("storage.compact_pause", storage.compact_pause >= Duration::from_secs(1), "at least a second");
    let least = 4 * ::storage::DISK_OPEN_BYTES;
    let message = format!("at least {} MiB: closing and opening need this space", least >> 20);
    report.value("storage.stop_below", storage.stop_below_bytes >= least, message);
    let fits = storage.warn_below_bytes >= storage.stop_below_bytes;
    report.rule("storage.warn_below", fits, "must not be below stop_below", None);
    if let Some(bucket) = &config.bucket {
        let fits = [&bucket.access_key_file, &bucket.secret_key_file].iter().all(|path| !path.as_os_str().is_empty());
        report.rule("bucket.name", fits, "a bucket needs `access_key_file` and `secret_key_file`", None);
    }
    let retention = &config.retention;
    for (key, every) in [
        ("retention.sweep_every", retention.sweep_every),
        ("retention.purge_every", retention.purge_every),
        ("retention.collect_every", retention.collect_every),
    ] {
        report.value(key, every >= Duration::from_millis(100), "not more often than every 100 ms");
    }
}

fn check_people(config: &NodeConfig, report: &mut Report<'_>) {
    let security = &config.security;
    for (key, days) in [
        ("security.login_days", security.login_days),
        ("security.usage_days", security.usage_days),
        ("security.admin_days", security.admin_days),
    ] {
        let message = format!("{days} days; must be {} to {}", DAYS.start(), DAYS.end());
        report.value(key, DAYS.contains(&days), message);
    }
    if let Some(syslog) = &security.syslog {
        let is_complete = !syslog.address.is_empty() && !syslog.ca.as_os_str().is_empty();
        report.rule("security.syslog.address", is_complete, "a collector needs `address` and `ca`", None);
        let fits = syslog.address.is_empty() || split_port(&syslog.address).is_some();
        let message = format!("{:?} is not a collector such as \"logs.example.org:6514\"", syslog.address);
        report.value("security.syslog.address", fits, message);
        let is_set = |path: &Option<PathBuf>| path.as_ref().is_some_and(|path| !path.as_os_str().is_empty());
        let is_pair = is_set(&syslog.certificate) == is_set(&syslog.private_key);
        report.rule("security.syslog.certificate", is_pair, "set both `certificate` and `private_key`, or none", None);
    }
    let apps: BTreeSet<_> = config.apps.iter().map(|app| &app.id).collect();
    report.rule("apps", apps.len() == config.apps.len(), "two [[apps]] have the same id", None);
    check_notify(&config.notify, report);
    let outbound = &config.outbound;
    let fits =
        outbound.user.is_empty() == outbound.password_file.as_ref().is_none_or(|path| path.as_os_str().is_empty());
    report.rule("outbound.user", fits, "`user` and `password_file` must be set together", None);
    let fits = outbound.user.is_empty() || outbound.proxy.as_ref().is_some_and(|proxy| !proxy.is_empty());
    report.rule("outbound.user", fits, "a user needs a `proxy`", None);
}

fn check_notify(notify: &NotifySection, report: &mut Report<'_>) {
    let language = notify.language.as_str();
    report.value(
        "notify.language",
        matches!(language, "en" | "zh" | ALL_LANGUAGES),
        format!("{language:?} is not one of \"en\", \"zh\", \"both\""),
    );
    let fits = notify.webhook_key.is_some() || notify.webhooks().next().is_none();
    report.rule("notify.webhook_key", fits, "webhooks are signed: set this to the file of a key", None);
    let apps: BTreeSet<_> = notify.apps.iter().map(|app| &app.id).collect();
    report.rule("notify.apps", apps.len() == notify.apps.len(), "an app needs `id`, once", None);
    if let Some(mail) = &notify.mail {
        let is_complete = !mail.server.is_empty() && !mail.from.is_empty();
        report.rule("notify.mail.server", is_complete, "mail needs `server` and `from`", None);
        // Only addresses count: a name may belong to another machine tomorrow.
        let host = split_port(&mail.server).map_or("", |(host, _)| host).trim_matches(['[', ']']);
        let is_local = host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
        let message = "mail without TLS is only possible on loopback addresses";
        report.rule("notify.mail.tls", mail.encryption() != MailEncryption::None || is_local, message, None);
        let fits = mail.user.is_empty() == mail.password_file.is_none();
        report.rule("notify.mail.user", fits, "`user` and `password_file` must be set together", None);
    }
}

/// Relative paths start at the directory of the configuration file.
fn resolve_paths(config: &mut NodeConfig, base: &Path, report: &mut Report<'_>) {
    let NodeConfig { node, client, peer, admin, bucket, keys, security, notify, outbound, calls, apps, .. } = config;
    let mut required = vec![
        ("node.data_dir", &mut node.data_dir),
        ("client.certificate", &mut client.certificate),
        ("client.private_key", &mut client.private_key),
        ("peer.certificate", &mut peer.certificate),
        ("peer.private_key", &mut peer.private_key),
        ("peer.ca", &mut peer.ca),
        ("admin.token_file", &mut admin.token_file),
        ("keys.node_key", &mut keys.node_key),
        ("keys.cluster_key", &mut keys.cluster_key),
        ("keys.vault", &mut keys.vault),
        ("keys.ca_key", &mut keys.ca_key),
        ("notify.ca", &mut notify.ca),
    ];
    required.extend(apps.iter_mut().map(|app| ("apps.token_public_key", &mut app.token_public_key)));
    for (key, path) in required {
        report.value(key, !path.as_os_str().is_empty(), "the path is empty");
        *path = base.join(&*path);
    }
    let of_bucket = bucket.iter_mut().flat_map(|bucket| [&mut bucket.access_key_file, &mut bucket.secret_key_file]);
    let of_livekit = calls.livekit.as_mut().map(|livekit| &mut livekit.api_secret_file);
    for path in of_bucket.chain(of_livekit).chain(security.syslog.as_mut().map(|syslog| &mut syslog.ca)) {
        *path = base.join(&*path);
    }
    let mut optional: Vec<&mut Option<PathBuf>> = vec![
        &mut keys.unlock,
        &mut security.geoip_city,
        &mut security.geoip_asn,
        &mut security.rules,
        &mut security.levels,
        &mut security.deadlines,
        &mut security.playbooks,
        &mut notify.webhook_key,
        &mut outbound.password_file,
        &mut calls.relay_secret_file,
    ];
    optional.extend(notify.mail.as_mut().map(|mail| &mut mail.password_file));
    optional.extend(security.syslog.iter_mut().flat_map(|syslog| [&mut syslog.certificate, &mut syslog.private_key]));
    for path in optional {
        *path = path.take().filter(|path| !path.as_os_str().is_empty()).map(|path| base.join(path));
    }
}
