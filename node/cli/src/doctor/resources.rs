//! Compares the limits of open files and memory with what the node needs.

use chat::limits::NODE_SESSIONS;

use super::disk::size;
use super::finding::Finding;
use super::machine::MemoryFacts;

const FILES: &str = "open files";
const MEMORY: &str = "memory";
/// Files that the node reserves for itself.
const OWN_FILES: u64 = 128;
/// The node also warns about fewer connections when it starts.
const FEW_CONNECTIONS: u64 = 1_000;
/// Resident memory reaches this multiple of the cache. Connections need additional memory.
const CACHE_FACTOR: u64 = 3;
const CONNECTION_BYTES: u64 = 20 << 10;
const PROGRAM_BYTES: u64 = 64 << 20;

/// `open` is `None` without a limit. `connections` is their present number.
pub(super) fn judge_files(open: Option<u64>, connections: u64) -> Finding {
    let next = "LimitNOFILE=65536 in the systemd unit, or ulimit -n 65536, then restart the node";
    let connections_max =
        open.map_or(NODE_SESSIONS as u64, |open| open.saturating_sub(OWN_FILES).min(NODE_SESSIONS as u64));
    let found = match connections {
        0 => format!("room for {connections_max} connections"),
        now => format!("room for {connections_max} connections, {now} now"),
    };
    match connections_max {
        // The node will soon refuse clients.
        few if few < connections.saturating_add(connections / 4) => Finding::problem(FILES, found, next),
        few if few < FEW_CONNECTIONS => Finding::warning(FILES, found, next),
        _ => Finding::ok(FILES, found),
    }
}

/// `resident` is the memory that the running node uses.
pub(super) fn judge_memory(facts: MemoryFacts, cache: u64, connections: u64, resident: Option<u64>) -> Vec<Finding> {
    let MemoryFacts { bytes, limited, swap_bytes } = facts;
    let needed = cache.saturating_mul(CACHE_FACTOR).saturating_add(connections * CONNECTION_BYTES + PROGRAM_BYTES);
    let whose = if limited { "its control group may use" } else { "the machine has" };
    let used = resident.map_or_else(String::new, |resident| format!(", the node uses {}", size(resident)));
    let found =
        format!("{whose} {}{used}, up to {} with its cache", size(bytes), size(needed.max(resident.unwrap_or(0))));
    let next = "a smaller [storage] cache, or more memory (MemoryMax= of systemd)";
    let mut findings = vec![match needed.max(resident.unwrap_or(0)) {
        more if more > bytes => Finding::problem(MEMORY, found, next),
        much if much > bytes / 10 * 9 => Finding::warning(MEMORY, found, next),
        _ => Finding::ok(MEMORY, found),
    }];
    if swap_bytes > 0 {
        let found =
            format!("{} of swap on a disk: keys may be written there, and answers become slow", size(swap_bytes));
        let next = "MemorySwapMax=0 in the systemd unit, or swapoff -a";
        findings.push(Finding::warning(MEMORY, found, next));
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::super::finding::Severity;
    use super::*;

    #[test]
    fn few_files_are_a_warning_and_a_problem_once_clients_need_them() {
        let judge = |open, connections| judge_files(open, connections).severity;
        assert_eq!((judge(Some(65_536), 900), judge(None, 40_000)), (Severity::Ok, Severity::Ok));
        assert_eq!((judge(Some(1_024), 10), judge(Some(1_024), 850)), (Severity::Warning, Severity::Problem));
    }

    #[test]
    fn a_cache_that_does_not_fit_is_a_problem() {
        let machine = |mib: u64, swap_bytes| MemoryFacts { bytes: mib << 20, limited: true, swap_bytes };
        let judge = |facts, resident| judge_memory(facts, 64 << 20, 0, resident)[0].severity;
        assert_eq!(
            (judge(machine(200, 0), None), judge(machine(270, 0), None)),
            (Severity::Problem, Severity::Warning)
        );
        assert_eq!(
            (judge(machine(900, 0), None), judge(machine(900, 0), Some(1 << 30))),
            (Severity::Ok, Severity::Problem)
        );
        assert_eq!(judge_memory(machine(900, 1), 1, 0, None).len(), 2, "swap is said apart");
    }
}
