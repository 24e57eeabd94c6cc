//! Figures of the operating system about this process.

use std::fs;

use node_base::log_output;
use node_base::memory_limit::{MemoryLimit, kilobytes};
use rustix::process::{Resource, getrlimit};

/// Linux counts processor time in hundredths of a second on every machine.
const TICKS_PER_S: f64 = 100.0;

/// `None` for figures that the system does not provide.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub(in crate::operators::admin) struct ProcessUse {
    pub(super) cpu_s: Option<f64>,
    pub(super) memory_bytes: Option<u64>,
    pub(super) open_files: Option<u64>,
    /// Limits: the machine's memory or the lowest limit of its control groups, and the number of open files.
    pub(super) memory_limit_bytes: Option<u64>,
    pub(super) max_files: Option<u64>,
    pub(super) dropped_log_lines: u64,
}

impl ProcessUse {
    pub(in crate::operators::admin) fn now() -> Self {
        let stat = fs::read_to_string("/proc/self/stat").ok();
        let status = fs::read_to_string("/proc/self/status").ok();
        Self {
            cpu_s: stat.as_deref().and_then(cpu_s),
            memory_bytes: status.as_deref().and_then(memory_bytes),
            open_files: fs::read_dir("/proc/self/fd").ok().map(|files| files.count() as u64),
            memory_limit_bytes: MemoryLimit::of_process(None).map(|memory| memory.bytes),
            max_files: getrlimit(Resource::Nofile).current,
            dropped_log_lines: log_output::dropped_lines(),
        }
    }
}

/// User and system time. The program's name comes first, in brackets, and may contain spaces and brackets itself.
fn cpu_s(stat: &str) -> Option<f64> {
    let (_, fields) = stat.rsplit_once(')')?;
    let mut times = fields.split_whitespace().skip(11).map(str::parse::<u32>);
    let user = times.next()?.ok()?;
    let system = times.next()?.ok()?;
    Some((f64::from(user) + f64::from(system)) / TICKS_PER_S)
}

fn memory_bytes(status: &str) -> Option<u64> {
    kilobytes(status, "VmRSS:")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_the_program_may_be_anything() {
        let stat = "77 (a) b (c) S 1 77 77 0 -1 4194560 900 0 0 0 250 50 0 0 20 0 4 0 100 1 1";
        assert_eq!(cpu_s(stat), Some(3.0));
        assert_eq!(memory_bytes("VmPeak:\t 9 kB\nVmRSS:\t  2048 kB\n"), Some(2_097_152));
        assert_eq!((cpu_s(""), memory_bytes("VmRSS: much")), (None, None));
    }

    #[test]
    fn the_service_of_the_debian_package_can_read_the_memory_of_the_machine() {
        // `ProcSubset=pid` hides `/proc/meminfo`, which the alert for low memory needs.
        let unit = include_str!("../../../../../deploy/debian/campanile.service");
        assert!(unit.contains("[Service]") && !unit.lines().any(|line| line.starts_with("ProcSubset=pid")));
    }
}
