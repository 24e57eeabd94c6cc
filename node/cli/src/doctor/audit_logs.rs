//! Checks that the disk has room for the audit logs, which grow until their first day expires.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

use security::RecordRetention;
use storage::audit::copies::LogCopies;
use storage::audit::{Day, LogName};

use super::disk::size;
use super::finding::Finding;

const CHECK: &str = "audit logs";

/// The bytes of one log on each day.
type DailyBytes = (LogName, BTreeMap<Day, u64>);

/// Measures a node's logs, and its copies of those that are still written.
pub(super) fn measure(audit: &Path) -> io::Result<Vec<DailyBytes>> {
    let copies = LogCopies::beside(audit)?;
    let mut dirs = vec![audit.to_owned()];
    for (source, _) in copies.heads().iter().filter(|(_, head)| head.ended_ms.is_none()) {
        dirs.push(copies.dir(source)?);
    }
    let mut logs = Vec::new();
    for (dir, log) in dirs.iter().flat_map(|dir| LogName::ALL.map(|log| (dir, log))) {
        let mut days = BTreeMap::new();
        for entry in fs::read_dir(dir.join(log.as_str())).into_iter().flatten() {
            let entry = entry?;
            let name = entry.file_name();
            if let Some(day) = name.to_str().and_then(|name| Day::named(name.split_once('.')?.0)) {
                *days.entry(day).or_default() += entry.metadata()?.len();
            }
        }
        logs.push((log, days));
    }
    Ok(logs)
}

/// Assumes that the last seven whole days repeat. There is no finding before the first one has ended.
pub(super) fn judge(logs: &[DailyBytes], retention: RecordRetention, today: Day, free: u64) -> Option<Finding> {
    let mut daily = 0;
    let mut growth = 0;
    for (log, days) in logs {
        let age = days.keys().next().map_or(0, |first| today.0.saturating_sub(first.0));
        let recent_days = age.min(7);
        let recent: u64 = days.range(Day(today.0 - recent_days)..today).map(|(_, bytes)| bytes).sum();
        let per_day = recent / u64::from(recent_days.max(1));
        daily += per_day;
        growth += per_day * u64::from(retention.days(*log).saturating_sub(age));
    }
    let found = format!("{} a day, and {} more until their oldest days expire", size(daily), size(growth));
    if growth <= free {
        return (daily > 0).then(|| Finding::ok(CHECK, found));
    }
    let next = "use a larger disk, or lower usage_days and login_days under [security]";
    Some(Finding::warning(CHECK, format!("{found}, but {} is free", size(free)), next))
}

#[cfg(test)]
mod tests {
    use super::super::finding::Severity;
    use super::*;

    #[test]
    fn logs_and_copies_that_will_outgrow_the_disk_are_a_warning() {
        let dir = tempfile::tempdir().unwrap();
        let audit = dir.path().join("audit");
        let copies = LogCopies::beside(&audit).unwrap();
        let source = storage::audit::copies::LogSource { cluster: "c".to_owned(), node: 2 };
        copies.commit(&source, &Default::default()).unwrap();
        for usage in [audit.join("usage"), copies.dir(&source).unwrap().join("usage")] {
            fs::create_dir_all(&usage).unwrap();
            for name in (20_000..=20_010).map(|day| format!("{}.seg", Day(day))).chain(["hashes.0".to_owned()]) {
                fs::File::create(usage.join(name)).unwrap().set_len(1 << 20).unwrap();
            }
        }
        let logs = measure(&audit).unwrap();
        let judge = |usage_days, today, free| {
            judge(&logs, RecordRetention { login_days: 1, usage_days, admin_days: 1 }, Day(today), free)
        };
        let tight = judge(180, 20_010, 300 << 20).unwrap();
        assert_eq!(tight.found, "2 MiB a day, and 340 MiB more until their oldest days expire, but 300 MiB is free");
        assert_eq!((tight.severity, judge(10, 20_010, 0).unwrap().severity), (Severity::Warning, Severity::Ok));
        assert!(judge(180, 20_000, 0).is_none());
    }
}
