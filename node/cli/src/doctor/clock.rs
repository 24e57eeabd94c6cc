//! Checks that the clock is right, and that it is synchronized.

use std::path::Path;
use std::time::Duration;

use cluster::{ClockState, ClockStatus};
use tokio::process::Command;

use super::finding::Finding;
use super::machine;
use crate::shared::when::span;

const CHECK: &str = "clock";
/// Time limit for `timedatectl`, which asks a service of this machine.
const TIMEOUT: Duration = Duration::from_secs(3);
/// Programs that synchronize the clock, by the names that the kernel shortens.
const TIME_DAEMONS: [&str; 5] = ["chronyd", "ntpd", "systemd-timesyn", "ptp4l", "phc2sys"];
/// Files that exist only in containers.
const CONTAINER_MARKS: [&str; 2] = ["/.dockerenv", "/run/.containerenv"];

/// The source of the machine's time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TimeSource {
    /// The kernel reports a synchronized clock.
    Synchronized,
    /// This program is running.
    Program(&'static str),
    /// The host of this container is responsible.
    Host,
    Missing,
}

pub(super) async fn detect_time_source() -> TimeSource {
    let mut ask = Command::new("timedatectl");
    ask.args(["show", "--property=NTPSynchronized", "--value"]).kill_on_drop(true);
    let output = tokio::time::timeout(TIMEOUT, ask.output()).await;
    if output.is_ok_and(|output| output.is_ok_and(|output| output.stdout.trim_ascii() == b"yes")) {
        return TimeSource::Synchronized;
    }
    match machine::running_process(&TIME_DAEMONS) {
        Some(program) => TimeSource::Program(program),
        None if CONTAINER_MARKS.iter().any(|mark| Path::new(mark).exists()) => TimeSource::Host,
        None => TimeSource::Missing,
    }
}

/// A running node's report about its clock counts more than the time source.
pub(super) fn judge(source: TimeSource, clock: Option<&ClockStatus>) -> Vec<Finding> {
    let mut findings = Vec::new();
    if let Some(clock) = clock {
        let by = span(clock.ahead_ms.unsigned_abs());
        let next = "compare the clocks of all machines (date -u), and correct the wrong one";
        match clock.state {
            ClockState::Right => {}
            ClockState::Off | ClockState::Apart => {
                findings.push(Finding::problem(CHECK, format!("{by} from the other nodes' clocks"), next));
            }
            ClockState::Jumped => {
                let next = "if the clock is right, run campanile node confirm-time; otherwise correct it";
                findings.push(Finding::warning(CHECK, format!("{by} from the last confirmed time"), next));
            }
        }
    }
    let largest_difference =
        clock.and_then(|clock| clock.others.iter().map(|other| other.ahead_ms.unsigned_abs()).max());
    let difference_text =
        largest_difference.map_or_else(String::new, |ms| format!(", {} from the other nodes' at most", span(ms)));
    findings.push(match source {
        TimeSource::Synchronized => Finding::ok(CHECK, format!("synchronized{difference_text}")),
        TimeSource::Program(program) => Finding::ok(CHECK, format!("synchronized by {program}{difference_text}")),
        TimeSource::Host => Finding::ok(CHECK, format!("managed by the host of this container{difference_text}")),
        TimeSource::Missing => {
            let next = "timedatectl set-ntp true, or install chrony";
            Finding::warning(CHECK, format!("nothing on this machine synchronizes it{difference_text}"), next)
        }
    });
    findings
}

#[cfg(test)]
mod tests {
    use cluster::OtherClock;

    use super::super::finding::Severity;
    use super::*;

    #[test]
    fn an_unsynchronized_clock_is_a_warning_and_a_wrong_one_a_problem() {
        let severities = |keeper, clock: Option<&ClockStatus>| {
            judge(keeper, clock).iter().map(|finding| finding.severity).collect::<Vec<_>>()
        };
        assert_eq!(severities(TimeSource::Missing, None), [Severity::Warning]);
        let off = ClockStatus { state: ClockState::Off, ahead_ms: -90_000, ..ClockStatus::default() };
        assert_eq!(severities(TimeSource::Synchronized, Some(&off)), [Severity::Problem, Severity::Ok]);
        assert_eq!(judge(TimeSource::Missing, Some(&off))[0].found, "1 min 30 s from the other nodes' clocks");
        let right = ClockStatus { others: vec![OtherClock { node: 2, ahead_ms: -3 }], ..ClockStatus::default() };
        let found = &judge(TimeSource::Program("chronyd"), Some(&right))[0].found;
        assert_eq!(found, "synchronized by chronyd, 3 ms from the other nodes' at most");
    }
}
