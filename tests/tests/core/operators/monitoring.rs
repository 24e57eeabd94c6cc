//! The alerts and dashboards that are shipped agree with the manual.

use std::collections::BTreeSet;

use tests::monitoring::{RULES, panels};

const UNIT_TESTS: &str = include_str!("../../../../node/deploy/prometheus/alerts.test.yml");

const PAGE: &str = include_str!("../../../../docs/operate/alerts.md");

const METRICS: &str = include_str!("../../../../docs/reference/metrics.md");

/// What follows `start` on each line that begins with it.
fn after<'a>(text: &'a str, start: &str) -> Vec<&'a str> {
    text.lines().filter_map(|line| line.trim_start().strip_prefix(start)).map(str::trim).collect()
}

#[test]
fn every_alert_has_its_section_and_its_test() {
    let alerts = after(RULES, "- alert: ");
    let set: BTreeSet<&str> = alerts.iter().copied().collect();
    assert_eq!(set, after(PAGE, "### ").into_iter().collect());
    let sections: Vec<String> =
        alerts.iter().map(|name| format!("docs/operate/alerts.md#{}", name.to_lowercase())).collect();
    assert_eq!(after(RULES, "runbook: "), sections);
    let untested: Vec<&&str> = set.iter().filter(|name| !UNIT_TESTS.contains(&format!("\"{name}\""))).collect();
    assert!(untested.is_empty(), "alerts.test.yml lets these never fire: {untested:?}");
}

#[test]
fn alerts_and_dashboards_ask_for_metrics_that_exist() {
    let queries = panels().unwrap().into_iter().map(|panel| panel.query);
    for text in queries.chain([RULES.to_owned()]) {
        let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        for word in words.filter(|word| word.starts_with("campanile_") || word.starts_with("process_")) {
            // A histogram has three.
            let name = ["_bucket", "_count", "_sum"].iter().find_map(|part| word.strip_suffix(part)).unwrap_or(word);
            assert!(METRICS.contains(&format!("`{name}`")), "docs/reference/metrics.md lacks {name}: {text}");
        }
    }
}
