//! Checks the disk of the data directory: the time of a durable write, and free space.

use std::io::{self, Write};
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use node_base::quoting::shell_quoted;
use tokio::process::Command;

use super::deadline::{DEADLINE, within};
use super::finding::Finding;

const SPEED: &str = "disk speed";
pub(super) const SPACE: &str = "disk space";
/// Maximum number of writes, and maximum time for them.
const WRITES: usize = 50;
const MEASURE_TIME_MAX: Duration = Duration::from_secs(1);
/// Approximate size of a message in the log.
const WRITE_BYTES: usize = 1_024;
/// Every message waits for one write and flush on two disks.
const SLOW: Duration = Duration::from_millis(20);
const TOO_SLOW: Duration = Duration::from_millis(100);
/// File systems in memory: `TMPFS_MAGIC`, `RAMFS_MAGIC`.
const IN_MEMORY: [i64; 2] = [0x0102_1994, 0x8584_58f6];

/// The sorted times of writes, or the kind of the error.
type WriteTimes = Result<Vec<Duration>, String>;

/// Lets a process of its own do the writes. A thread that writes to a frozen file system cannot be killed, and would
/// keep this process from ending.
pub(super) async fn examine_speed(config: &Path, dir: &Path) -> Finding {
    let measure = async {
        let mut command = Command::new(std::env::current_exe()?);
        command.arg("doctor").arg("--config").arg(config).arg("--time-writes-in").arg(std::path::absolute(dir)?);
        let output = command.stdin(Stdio::null()).kill_on_drop(true).output().await?;
        io::Result::Ok(serde_json::from_slice::<WriteTimes>(&output.stdout)?)
    };
    match within(SPEED, DEADLINE, measure).await {
        Ok(times) => judge_speed(dir, &times.unwrap_or_else(|error| Err(error.kind().to_string()))),
        Err(overdue) => overdue.about(dir.display().to_string()),
    }
}

/// The work of that process.
pub(super) fn time_writes(dir: &Path) -> WriteTimes {
    write_times(dir).map_err(|error| error.kind().to_string())
}

/// Measures writes with a flush. The file has no name, so that it never stays behind. Returns the sorted times.
fn write_times(dir: &Path) -> io::Result<Vec<Duration>> {
    let mut file = tempfile::tempfile_in(dir)?;
    let begun = Instant::now();
    let mut times = Vec::new();
    while times.len() < WRITES && begun.elapsed() < MEASURE_TIME_MAX {
        let start = Instant::now();
        file.write_all(&[0x5a; WRITE_BYTES])?;
        file.sync_data()?;
        times.push(start.elapsed());
    }
    times.sort_unstable();
    Ok(times)
}

fn judge_speed(dir: &Path, times: &WriteTimes) -> Finding {
    let times = match times {
        Ok(times) => times,
        Err(kind) => {
            let next = format!("run it as the user that the node runs as: ls -ld {}", shell_quoted(dir.display()));
            return Finding::warning(SPEED, format!("not measured ({kind})"), next).about(dir.display().to_string());
        }
    };
    let median = times.get(times.len() / 2);
    let most = times.last();
    let median = median.copied().unwrap_or_default();
    let most = most.copied().unwrap_or_default();
    let ms = |time: Duration| format!("{:.1} ms", time.as_secs_f64() * 1e3);
    let found = format!("{} for a durable write (median of {}), {} at most", ms(median), times.len(), ms(most));
    let next = "every message waits for it: use a local SSD, and check what else writes there (iostat -x 1)";
    match median {
        fast if fast < SLOW => Finding::ok(SPEED, found),
        slow if slow < TOO_SLOW => Finding::warning(SPEED, found, next),
        _ => Finding::problem(SPEED, found, next),
    }
}

/// Free space, and the node's limits.
#[derive(Debug, Clone, Copy)]
pub(super) struct SpaceFacts {
    pub(super) free: u64,
    pub(super) warn_below: u64,
    pub(super) stop_below: u64,
    /// Size of the live records, which a compaction copies. 0 if the node does not run.
    pub(super) live: u64,
}

pub(super) fn judge_space(dir: &Path, facts: SpaceFacts) -> Finding {
    let SpaceFacts { free, warn_below, stop_below, live } = facts;
    let shown = shell_quoted(dir.display());
    let next = format!("free space on the volume of {shown} (df -h {shown}), or use a larger disk");
    let free_text = format!("{} free", size(free));
    if free < stop_below {
        let found = format!("{free_text}: below {} a node refuses writes", size(stop_below));
        return Finding::problem(SPACE, found, next);
    }
    if free < warn_below {
        return Finding::warning(SPACE, format!("{free_text}, less than {}", size(warn_below)), next);
    }
    if free < live.saturating_add(stop_below) {
        return Finding::warning(SPACE, format!("{free_text}: a compaction needs {}", size(live + stop_below)), next);
    }
    Finding::ok(SPACE, free_text)
}

/// Reports a data directory in memory, because a restart of the machine deletes it.
pub(super) fn judge_kind(dir: &Path) -> Option<Finding> {
    let kind = rustix::fs::statfs(dir).ok()?.f_type;
    let next = "move the data directory to a disk while the node is stopped ([node] data_dir)";
    let lost = || Finding::problem(SPACE, "the data is in memory: a restart of the machine loses it", next);
    #[allow(clippy::unnecessary_cast, reason = "the field has another width on other machines")]
    let kind = kind as i64;
    IN_MEMORY.contains(&kind).then(lost)
}

pub(crate) fn size(bytes: u64) -> String {
    match bytes {
        0..1_048_576 => format!("{} KiB", bytes / 1_024),
        1_048_576..1_073_741_824 => format!("{} MiB", bytes >> 20),
        _ => format!("{:.1} GiB", bytes as f64 / 1_073_741_824.0),
    }
}

#[cfg(test)]
mod tests {
    use super::super::finding::Severity;
    use super::*;

    #[test]
    fn a_full_disk_is_a_problem_and_a_low_one_a_warning() {
        let judge = |free, live| {
            judge_space(Path::new("data"), SpaceFacts { free, warn_below: 2 << 30, stop_below: 512 << 20, live })
                .severity
        };
        assert_eq!((judge(100 << 20, 0), judge(1 << 30, 0)), (Severity::Problem, Severity::Warning));
        assert_eq!((judge(9 << 30, 0), judge(9 << 30, 9 << 30)), (Severity::Ok, Severity::Warning));
    }

    #[test]
    fn a_disk_is_judged_by_its_median_write() {
        let judge = |ms: [u64; 3]| judge_speed(Path::new("data"), &Ok(ms.map(Duration::from_millis).to_vec()));
        assert_eq!(judge([1, 2, 900]).found, "2.0 ms for a durable write (median of 3), 900.0 ms at most");
        assert_eq!(
            [judge([1, 2, 900]), judge([1, 30, 31]), judge([1, 200, 300])].map(|finding| finding.severity),
            [Severity::Ok, Severity::Warning, Severity::Problem]
        );
    }

    #[test]
    fn measuring_leaves_nothing() {
        let dir = tempfile::tempdir().unwrap();
        assert!(!write_times(dir.path()).unwrap().is_empty());
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
        assert!(write_times(&dir.path().join("none")).is_err());
    }
}
