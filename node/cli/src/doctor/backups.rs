//! Checks the age of the backups, like the alerts for Prometheus.

use super::finding::Finding;
use crate::shared::when::span;
use crate::top::metrics_page::MetricsPage;

const BACKUPS: &str = "backups";
/// Older backups cause a warning.
const AGE_MS_MAX: u64 = 2 * 24 * 3_600 * 1_000;
/// What a restore cannot do without.
const PARTS: [&str; 3] = ["messages", "files", "keys"];

/// The program that makes a backup tells all nodes of it. A node that was not told knows only the backups for which it
/// sent data itself.
pub(super) fn judge(page: &MetricsPage, uptime_ms: u64, config: &str, now_ms: u64) -> Finding {
    let age_ms = |at_s: f64| now_ms.saturating_sub((at_s * 1e3) as u64);
    let next = format!("campanile backup run --config {config} --key backup.key --to DIR creates a full backup");
    let shards = page.by_label("campanile_backup_timestamp_seconds").map(|(_, at_s)| age_ms(at_s)).max();
    let known: Vec<(&str, f64)> = page.by_label("campanile_backup_part_timestamp_seconds").collect();
    let part = |name: &str| known.iter().find(|(part, _)| *part == name).map(|(_, at_s)| age_ms(*at_s));
    let ages = PARTS.map(|name| (name, if name == "messages" { part(name).or(shards) } else { part(name) }));
    if ages.iter().all(|(_, age)| age.is_none()) {
        let found = "this node knows of no backup yet";
        return if uptime_ms < AGE_MS_MAX {
            Finding::ok(BACKUPS, found)
        } else {
            Finding::warning(BACKUPS, found, next)
        };
    }
    let say = |(name, age): &(&str, Option<u64>)| match age {
        Some(age) => format!("{name} {} ago", span(*age)),
        None => format!("{name} never"),
    };
    let found = format!("backed up: {}", ages.iter().map(say).collect::<Vec<_>>().join(", "));
    let is_recent = |age: Option<u64>| age.is_some_and(|age| age < AGE_MS_MAX);
    if !ages.iter().all(|(_, age)| is_recent(*age)) {
        return Finding::warning(BACKUPS, found, next);
    }
    // A copy that has never succeeded has the time zero.
    if known.contains(&("elsewhere", 0.0)) {
        let next = "run campanile backup run by hand, to see the error of its --copy-with program";
        return Finding::warning(BACKUPS, format!("{found}, but every off-site copy has failed"), next);
    }
    // Only `backup run` saves the settings, and only it says where the backup is.
    match part("elsewhere") {
        age if is_recent(age) || age.is_none() && part("settings").is_none() => Finding::ok(BACKUPS, found),
        age => {
            let last = age.map_or_else(String::new, |age| format!(" since {} ago", span(age)));
            let next = "mount another disk for the backups, or copy them off site: campanile backup run --copy-with";
            Finding::warning(BACKUPS, format!("{found}, but only to the node's own disk{last}"), next)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::finding::Severity;
    use super::*;

    const DAY_MS: u64 = 24 * 3_600 * 1_000;

    fn judged(metrics: &[(&str, u64)], uptime_ms: u64) -> Finding {
        let line = |(labels, day): &(&str, u64)| format!("campanile_backup_{labels} {}\n", day * DAY_MS / 1_000);
        let page = MetricsPage::parse(&metrics.iter().map(line).collect::<String>());
        judge(&page, uptime_ms, "c", 100 * DAY_MS)
    }

    #[test]
    fn every_part_that_is_old_or_missing_is_a_warning() {
        let part = |name, day| (name, day);
        let messages = "part_timestamp_seconds{part=\"messages\"}";
        let files = "part_timestamp_seconds{part=\"files\"}";
        let keys = "part_timestamp_seconds{part=\"keys\"}";
        let whole = judged(&[part(messages, 99), part(files, 99), part(keys, 99)], 0);
        assert_eq!(
            (whole.severity, whole.found.as_str()),
            (Severity::Ok, "backed up: messages 1 d ago, files 1 d ago, keys 1 d ago")
        );
        assert_eq!(judged(&[part(messages, 99), part(files, 90), part(keys, 99)], 0).severity, Severity::Warning);
        let texts_only =
            judged(&[part("timestamp_seconds{shard=\"1\"}", 99), part("timestamp_seconds{shard=\"2\"}", 98)], 0);
        assert_eq!(texts_only.severity, Severity::Warning);
        assert!(texts_only.found.ends_with("messages 2 d ago, files never, keys never"), "{}", texts_only.found);
    }

    #[test]
    fn backups_that_stay_on_the_nodes_disk_are_a_warning() {
        let names = ["messages", "files", "keys", "settings", "elsewhere"];
        let labels = names.map(|name| format!("part_timestamp_seconds{{part=\"{name}\"}}"));
        for (copied_on, expected, words) in [
            (None, Severity::Warning, "own disk"),
            (Some(0), Severity::Warning, "every off-site copy has failed"),
            (Some(90), Severity::Warning, "own disk since 10 d ago"),
            (Some(99), Severity::Ok, "keys 1 d ago"),
        ] {
            let days = [Some(99), Some(99), Some(99), Some(99), copied_on];
            let metrics: Vec<_> = labels.iter().zip(days).filter_map(|(label, day)| Some((&**label, day?))).collect();
            let Finding { severity, found, .. } = judged(&metrics, 0);
            assert_eq!((severity, found.ends_with(words)), (expected, true), "{found}");
        }
    }

    #[test]
    fn a_young_node_needs_no_backup_yet() {
        assert_eq!(judged(&[], DAY_MS).severity, Severity::Ok);
        assert_eq!(judged(&[], 8 * DAY_MS).severity, Severity::Warning);
    }
}
