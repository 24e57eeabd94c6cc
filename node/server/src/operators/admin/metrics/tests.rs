use std::collections::BTreeMap;
use std::fmt::Write as _;

use actix_web::http::header::HeaderValue;
use chat::errors::{CloseCode, ErrorCode};
use cluster::{ClockStatus, ClusterStatus, Integrity, PeerStatus, ReplicaLag, ScrubProgress, ShardStatus, Unfit};
use node_base::connection_limit::LimitCause;
use node_control::backups::BackupPart;
use node_control::status::{StorageStatus, metrics_token};

use super::*;
use crate::golden::is_page;

fn readings() -> NodeReadings {
    let shard = ShardStatus {
        shard: ShardId(3),
        takes_writes: true,
        held: true,
        leader: Some(1),
        voters: vec![1, 2],
        learners: Vec::new(),
        preferred: Some(1),
        term: 4,
        last: 90,
        applied: 88,
        failed: None,
        diverged: None,
        integrity: Integrity::default(),
        purged: 50,
        snapshots: 0,
        lag: vec![ReplicaLag { node: 2, entries: Some(31) }, ReplicaLag { node: 3, entries: None }],
    };
    let unfit = Some(Unfit { cause: UnfitCause::CutOff, what: String::new() });
    let peers = vec![
        PeerStatus { node: 1, connected: true, unreached: vec![2], slow: vec![3], ..PeerStatus::default() },
        PeerStatus { node: 2, unfit, ..PeerStatus::default() },
        PeerStatus { node: 3, connected: true, ..PeerStatus::default() },
    ];
    let clients = Arc::<ClientMetrics>::default();
    clients.add(7, 21);
    clients.refused(ErrorCode::NotAMember);
    clients.closed(CloseCode::GoingAway);
    clients.acked(std::time::Duration::from_millis(3));
    let status = NodeStatus {
        jobs: cluster::jobs::Jobs::default().status(),
        version: "0.1.0".into(),
        uptime_ms: 1_500,
        sessions: 5,
        draining: false,
        storage: StorageStatus::default(),
        presence: Default::default(),
        passwords: Default::default(),
        files: Default::default(),
        shared_address: None,
        authorities: Vec::new(),
        restore: Default::default(),
        audit_logs: Default::default(),
        bucket_error: None,
        settings: Default::default(),
        closed: None,
        cluster: ClusterStatus {
            recovery: None,
            cluster: "c".into(),
            node: 1,
            level: 5,
            supported: 5,
            copies: 3,
            peers,
            shards: vec![shard],
            scrub: ScrubProgress::default(),
            clock: ClockStatus { ahead_ms: -250, ..ClockStatus::default() },
        },
    };
    NodeReadings {
        status,
        ready: true,
        clients,
        connection_limit: ConnectionLimit { connections: 592, cause: LimitCause::OpenFiles },
        storage: EngineStats::default(),
        audit: Some(SecurityState::default()),
        incidents: Some(vec![(Level::II, 1)]),
        certificates: vec![("clients", 1_900_000_000)],
        backups: LastCopies {
            shards: [(ShardId(3), 1_800_000_000_000)].into(),
            parts: [(BackupPart::Files, 1_800_000_001_000)].into(),
        },
        files: Some(ClusterFiles { files: 20, lacking: 8, known: true, silent: Vec::new() }),
        leaving: vec![(2, 11)],
        questions: 4,
        records_read: 9,
        file_requests_to_all: 2,
        search_cache_bytes: 4_096,
        process: ProcessUse::now(),
    }
}

#[test]
fn each_value_is_in_its_unit() {
    let open = page(readings(), MetricsFormat::OpenMetrics).unwrap();
    for line in [
        "campanile_uptime_seconds 1.5",
        "campanile_clock_offset_seconds -0.25",
        "campanile_connections_limit{cause=\"open_files\"} 592",
        "campanile_requests_total 7",
        "campanile_deliveries_total 21",
        "campanile_refusals_total{code=\"not_a_member\"} 1",
        "campanile_closes_total{code=\"4000\"} 1",
        "campanile_acknowledgement_seconds_bucket{le=\"0.0025\"} 0",
        "campanile_acknowledgement_seconds_bucket{le=\"0.005\"} 1",
        "campanile_acknowledgement_seconds_bucket{le=\"+Inf\"} 1",
        "campanile_shard_lag{shard=\"3\"} 2",
        "campanile_shard_terms_total{shard=\"3\"} 4",
        "campanile_peer_connected{node=\"2\"} 0",
        "campanile_link_broken{from=\"1\",to=\"2\"} 1",
        "campanile_link_slow{from=\"1\",to=\"3\"} 1",
        "campanile_replica_lag{shard=\"3\",node=\"2\"} 31",
        "campanile_shard_questions_total 4",
        "campanile_cluster_files_lacking 8",
        "campanile_leaving_remaining{node=\"2\"} 11",
        "campanile_incidents{level=\"II\"} 1",
        "campanile_certificate_end_timestamp_seconds{certificate=\"clients\"} 1900000000",
        "campanile_backup_timestamp_seconds{shard=\"3\"} 1800000000.0",
        "campanile_backup_part_timestamp_seconds{part=\"files\"} 1800000001.0",
    ] {
        assert!(open.lines().any(|one| one == line), "{line}\n{open}");
    }
    assert!(open.ends_with("# EOF\n"));
    let old = page(readings(), MetricsFormat::Prometheus).unwrap();
    assert!(old.contains("campanile_requests_total 7\n") && !old.contains("# EOF"), "{old}");
}

#[test]
fn each_cause_of_unfitness_has_its_series() {
    for cause in UnfitCause::ALL {
        let mut readings = readings();
        readings.status.cluster.peers[1].unfit = Some(Unfit { cause, what: String::new() });
        let text = page(readings, MetricsFormat::Prometheus).unwrap();
        let series: Vec<&str> = text.lines().filter(|line| line.starts_with("campanile_node_unfit")).collect();
        assert_eq!(series, [format!("campanile_node_unfit{{node=\"2\",cause=\"{}\"}} 1", cause.name())]);
    }
}

#[test]
fn nothing_is_said_of_copies_that_are_not_known() {
    let text = page(NodeReadings { files: None, ..readings() }, MetricsFormat::Prometheus).unwrap();
    assert!(text.contains("campanile_files 0\n") && !text.contains("campanile_cluster_files_lacking"), "{text}");
}

#[test]
fn a_scraper_that_asks_for_the_newer_format_gets_it() {
    let wanted = |accept: &str| {
        let mut headers = HeaderMap::new();
        headers.insert(ACCEPT, HeaderValue::from_str(accept).unwrap());
        MetricsFormat::from_headers(&headers)
    };
    assert_eq!(wanted("text/plain;q=0.5, Application/OpenMetrics-Text;version=1.0.0"), MetricsFormat::OpenMetrics);
    assert_eq!((wanted("*/*"), wanted("")), (MetricsFormat::Prometheus, MetricsFormat::Prometheus));
}

#[test]
fn a_metrics_token_is_not_the_one_it_is_made_of() {
    let token = metrics_token("an admin token");
    assert_eq!((token.len(), *token == *metrics_token("an admin token")), (64, true));
    assert_ne!(*token, *metrics_token("another admin token"));
}

/// `docs/reference/metrics.md` has every metric. `just generate` writes it again.
#[test]
fn generated_reference_has_every_metric() {
    let text = page(readings(), MetricsFormat::Prometheus).unwrap();
    let mut labels: BTreeMap<&str, String> = BTreeMap::new();
    for line in text.lines().filter(|line| !line.starts_with('#')) {
        if let Some((name, rest)) = line.split_once('{')
            && !rest.starts_with("le=")
        {
            let names = rest.split(',').filter_map(|pair| Some(format!("`{}`", pair.split_once('=')?.0)));
            labels.insert(name, names.collect::<Vec<_>>().join(" and "));
        }
    }
    let mut rows: BTreeMap<&str, String> = BTreeMap::new();
    let mut helps: BTreeMap<&str, &str> = BTreeMap::new();
    for line in text.lines() {
        if let Some((name, help)) = line.strip_prefix("# HELP ").and_then(|rest| rest.split_once(' ')) {
            helps.insert(name, help.trim_end_matches('.'));
        }
        if let Some((name, kind)) = line.strip_prefix("# TYPE ").and_then(|rest| rest.split_once(' ')) {
            let label = labels.get(name).map_or(String::new(), |label| format!(" by {label}"));
            writeln!(rows.entry(kind).or_default(), "| `{name}`{label} | {} |", helps[name]).unwrap();
        }
    }
    let mut document = "# Metrics\n\n[Monitoring](../operate/monitor.md#prometheus) says how to read them. \
                        A label follows \"by\". Generated from the code.\n"
        .to_owned();
    for (kind, title) in [("gauge", "Gauges"), ("counter", "Counters"), ("histogram", "Histograms")] {
        write!(document, "\n## {title}\n\n| metric | meaning |\n|---|---|\n{}", rows.remove(kind).unwrap()).unwrap();
    }
    assert!(rows.is_empty(), "these types of metrics need a section: {rows:?}");
    is_page("metrics.md", &document);
}
