//! Nothing personal and no secrets are in the bundle.

use std::collections::BTreeMap;
use std::path::Path;

use super::*;
use crate::shared::sample_status::sample_status;

/// Every text that a person wrote contains `ann`. Every address is in 203.0.113.0/24 or 2001:db8::/32.
const PERSONAL: &str = r#"
[node]
name = "ann-laptop"
data_dir = "/srv/ann/data"
zone = "ann's flat"
[cluster]
id = "0190c0de-0000-7000-8000-000000000001"
members = [{ id = 1, peer = "203.0.113.1:7412", client = "ann.example:7411" }, { id = 2, peer = "[2001:db8::2]:7412" }]
[client]
listen = "203.0.113.1:7411"
certificate = "ann.pem"
private_key = "ann.key"
url = "wss://ann.example"
proxies = ["203.0.113.9"]
[peer]
listen = "203.0.113.1:7412"
[admin]
listen = "[2001:db8::1]:7413"
token_file = "ann.token"
[keys]
unlock = "ann.unlock"
[notify]
service = "ann's chat"
operator = "ann"
contact = "ann@example.org"
place = "ann's street"
webhook_key = "ann.webhook"
private = ["203.0.113.0/28"]
[notify.mail]
server = "smtp.ann.example:465"
from = "ann <ann@example.org>"
user = "ann"
password_file = "ann.password"
[notify.page]
webhooks = ["https://hooks.example.org/ann-secret"]
mail = ["ann@example.org"]
[[notify.apps]]
id = "ann"
mail = ["ann@example.org"]
[log]
level = "info,ann=debug"
[[apps]]
id = "ann"
token_public_key = "ann.pem"
"#;

fn is_clean(text: &str) {
    for personal in ["ann", "203.0.113", "2001:db8", "example", "secret", "/srv", "@"] {
        assert!(!text.contains(personal), "{personal} is in {text}");
    }
}

#[test]
fn a_configuration_keeps_its_figures_and_loses_what_people_wrote() {
    let config = NodeConfig::parse(PERSONAL, &BTreeMap::new(), Path::new("/srv/ann")).unwrap();
    let kept = configuration(&config);
    is_clean(&kept.to_string());
    assert_eq!((&kept["client"]["port"], &kept["client"]["address"]), (&json!(7411), &json!("one IPv4 address")));
    assert_eq!((&kept["notify"]["page"]["mail"], &kept["cluster"]["members"]), (&json!(1), &json!(2)));
}

#[test]
fn a_status_loses_addresses_and_texts() {
    let node_status = sample_status(json!({
        "version": "0.1.0", "uptime_ms": 90_000, "sessions": 12, "cluster": "ann", "node": 1,
        "peers": [{ "node": 2, "address": "203.0.113.1:1", "connected": false, "zone": "ann", "client": "ann.example:1",
            "admin": "203.0.113.1:3", "refused": "ann said so", "state": "active" }],
        "shards": [{ "shard": 1, "leader": 1, "preferred": 1, "term": 1, "last": 100, "applied": 90, "failed": "ann",
            "integrity": { "found": 1, "repaired": 0, "pending": 1, "quarantined": false, "last": "ann", "stuck": "ann" } }],
        "storage": { "commits": 0, "records": 0, "bytes_on_disk": 5, "queued": 0, "failed": "/srv/ann", "compaction_waits": "ann" },
    }));
    let readiness = Readiness { ready: false, reasons: vec!["/srv/ann".into()], warnings: vec!["ann".into()] };
    let kept = status(&node_status, &readiness);
    is_clean(&kept.to_string());
    assert_eq!((&kept["shards"][0]["damaged"]["pending"], &kept["peers"][0]["refused"]), (&json!(1), &json!(true)));
}

#[test]
fn metrics_and_findings_lose_what_they_are_not_known_to_have() {
    let page = "campanile_sessions 3\ncampanile_shard_lag{shard=\"meta\"} 7\ncampanile_new{user=\"ann\"} 1\n\
                campanile_incidents{level=\"a@example\"} 1\nann 1\n";
    let kept = metrics(&MetricsPage::parse(page));
    assert_eq!(kept, "campanile_sessions 3\ncampanile_shard_lag{shard=\"meta\"} 7\n");
    let finding = Finding {
        severity: crate::doctor::Severity::Problem,
        check: "files",
        found: "not fit to use".into(),
        about: Some("/srv/ann".into()),
        next: Some("chmod 600 /srv/ann".into()),
    };
    let kept = findings(&[finding]);
    is_clean(&kept.to_string());
    assert_eq!(kept[0]["found"], "not fit to use");
}
