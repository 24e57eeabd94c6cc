//! The output for three nodes.

use std::time::Instant;

use node_control::status::Readiness;
use serde_json::json;

use super::*;
use crate::shared::sample_status::sample_status;

/// Answers of a node after `acks` acknowledgements of at most a millisecond each.
fn answers(node: NodeId, acks: u64, reasons: &[&str]) -> NodeAnswers {
    let peers = [1, 2, 3].map(|node| json!({ "node": node, "address": "10.0.0.1:1", "connected": true }));
    let shard = |id: u16| json!({ "shard": id, "leader": 1 + id % 3, "preferred": 1, "term": 1, "last": 100, "applied": 90 + node, "failed": null });
    let status = sample_status(json!({
        "version": "0.1.0", "uptime_ms": 90_000, "sessions": 12, "cluster": "0190c0de-0000", "node": node, "peers": peers,
        "shards": [shard(1), shard(2)], "storage": { "commits": 0, "records": 0, "bytes_on_disk": 5_000_000, "queued": 0,
            "failed": null, "free_bytes": 60_000_000_000_u64 },
    }));
    let page = format!(
        "{ACKS}_count {acks}\n{ACKS}_bucket{{le=\"0.001\"}} {acks}\n{ACKS}_bucket{{le=\"+Inf\"}} {acks}\n\
         campanile_sessions 11\ncampanile_deliveries_total {}\nprocess_cpu_seconds_total {}\n",
        acks * 3,
        acks as f64 / 1e3
    );
    let reasons: Vec<String> = reasons.iter().map(|why| (*why).to_owned()).collect();
    let readiness = Readiness { ready: reasons.is_empty(), reasons, warnings: Vec::new() };
    NodeAnswers { status, readiness, page: MetricsPage::parse(&page) }
}

fn snapshot(at: Instant, nodes: Vec<NodeAnswers>) -> TopSnapshot {
    TopSnapshot { at, members: vec![1, 2, 3], nodes }
}

fn text(lines: &[ScreenLine]) -> String {
    lines.iter().map(|line| format!("{}\n", line.text)).collect()
}

#[test]
fn rates_and_latencies_are_of_the_time_between_two_looks() {
    let start = Instant::now();
    let before = snapshot(start, [1, 2, 3].map(|node| answers(node, 1_000, &[])).into());
    let now = snapshot(start + Duration::from_secs(2), [1, 2, 3].map(|node| answers(node, 1_500, &[])).into());
    let lines = Change { before: Some(&before), now: &now, now_s: 3_661 }.lines(80);
    let text = text(&lines);
    assert!(
        text.starts_with("cluster 0190c0de   3 of 3 nodes answer   2 shards   level 10   01:01:01 UTC\n"),
        "{text}"
    );
    assert!(
        text.contains("\n   1     12     11    250     750    0.5    1.0    25     -   56G     0     2\n"),
        "{text}"
    );
    assert!(
        text.contains("\n all     36     33    750    2250    0.5    1.0    75     -     -     2     -\n"),
        "{text}"
    );
    assert!(text.contains("\nleaders 1:2 2:3\n") && text.ends_with("\nno warnings\n"), "{text}");
    assert!(lines.iter().all(|line| line.text.len() <= 80), "it fits into 80 columns");
}

#[test]
fn a_node_that_is_silent_and_one_that_is_not_ready_stand_out() {
    let now = snapshot(Instant::now(), vec![answers(1, 5, &[]), answers(2, 5, &["shard 2 has no leader"])]);
    let lines = Change { before: None, now: &now, now_s: 0 }.lines(120);
    let alarms: Vec<&str> = lines.iter().filter(|line| line.tone == Tone::Alarm).map(|line| line.text.trim()).collect();
    assert_eq!(alarms.len(), 4, "{alarms:?}");
    assert_eq!(alarms[2..], ["node 3 does not answer", "node 2 is not ready: shard 2 has no leader"]);
    let empty = snapshot(Instant::now(), Vec::new());
    assert!(text(&Change { before: Some(&now), now: &empty, now_s: 0 }.lines(80)).starts_with("0 of 3 nodes answer"));
}

#[test]
fn numbers_stay_within_their_columns() {
    for value in [0.0, 9.96, 99.96, 1_023.0, 99_999.4, 99_999.6, 9_999_499.0, 9e9] {
        assert!(count(value).len() <= 5 && fraction(value.min(9_999.0)).len() <= 5, "{value}");
    }
    let sizes = [0.0, 1_048_575.0, 1_048_576.0, 9.96 * 1_048_576.0, 1_073_741_823.0, 5e12].map(size);
    assert!(sizes.iter().all(|size| size.len() <= 5), "{sizes:?}");
    assert_eq!(
        [size(536_870_912.0), size(1.5 * 1_073_741_824.0), up(90.0), up(7_300.0)],
        ["512M", "1.5G", "90 s", "2 h"]
    );
}

#[test]
fn refusals_count_that_are_not_the_clients_fault() {
    let refusing = |count: u32| {
        let mut answers = answers(1, 0, &[]);
        let page = format!(
            "campanile_refusals_total{{code=\"overloaded\"}} {count}\ncampanile_refusals_total{{code=\"user_not_found\"}} {count}"
        );
        answers.page = MetricsPage::parse(&page);
        TopSnapshot { at: Instant::now(), members: vec![1], nodes: vec![answers] }
    };
    let before = refusing(3);
    let now = refusing(10);
    let lines = text(&Change { before: Some(&before), now: &now, now_s: 0 }.lines(80));
    assert!(lines.ends_with("\n\nnode 1: 7 request(s) refused: overloaded\n"), "{lines}");
}
