//! The memory that a process may use, from `/proc` and `/sys`.

use std::fs;
use std::path::Path;

/// The memory of the machine, or the lowest limit of the process's control groups.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MemoryLimit {
    pub bytes: u64,
    pub is_of_control_group: bool,
}

impl MemoryLimit {
    /// Reads the limit of a process, or of this one. `None` if the system does not provide it.
    pub fn of_process(pid: Option<u32>) -> Option<Self> {
        let process = pid.map_or_else(|| "self".to_owned(), |pid| pid.to_string());
        let machine = kilobytes(&fs::read_to_string("/proc/meminfo").ok()?, "MemTotal:")?;
        let groups = fs::read_to_string(format!("/proc/{process}/cgroup")).unwrap_or_default();
        let limits = groups.lines().filter_map(|line| group_limit(Path::new("/sys/fs/cgroup"), line));
        let bytes = limits.fold(machine, u64::min);
        Some(Self { bytes, is_of_control_group: bytes < machine })
    }
}

/// The lowest limit of a control group and its parents. `line` is `0::/a/b`, or `4:memory:/a/b` in version 1.
fn group_limit(root: &Path, line: &str) -> Option<u64> {
    let (hierarchy, group) = line.split_once(":/")?;
    let (_, controller) = hierarchy.split_once(':')?;
    let file = match controller {
        "" => "memory.max",
        "memory" => "memory.limit_in_bytes",
        _ => return None,
    };
    let limits = Path::new(group).ancestors().filter_map(|group| {
        fs::read_to_string(root.join(controller).join(group).join(file)).ok()?.trim().parse::<u64>().ok()
    });
    limits.min()
}

/// Parses a line such as `VmRSS:  2048 kB`, and returns bytes.
pub fn kilobytes(text: &str, name: &str) -> Option<u64> {
    let line = text.lines().find_map(|line| line.strip_prefix(name))?;
    line.trim().strip_suffix("kB")?.trim().parse::<u64>().ok()?.checked_mul(1_024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_of_a_control_group_and_its_parents_counts() {
        let root = tempfile::tempdir().unwrap();
        for (file, limit) in [
            ("a/memory.max", "2000\n"),
            ("a/b/memory.max", "3000\n"),
            ("a/b/c/memory.max", "max\n"),
            ("memory/memory.limit_in_bytes", "1000\n"),
        ] {
            let path = root.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, limit).unwrap();
        }
        let lines = ["0::/a/b/c", "4:memory:/docker/1", "0::/", "3:cpu:/a", ""];
        assert_eq!(lines.map(|line| group_limit(root.path(), line)), [Some(2_000), Some(1_000), None, None, None]);
    }
}
