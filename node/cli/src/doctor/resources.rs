//! Compares the limits of connections, open files and memory with what the node needs.

use node_base::config::NodeConfig;
use node_base::connection_limit::{
    CACHE_FACTOR, ConnectionLimit, FEW_CONNECTIONS, IDLE_CONNECTION_BYTES, LimitCause, connections_for_files,
};

use super::disk::size;
use super::finding::Finding;
use super::machine::MemoryFacts;
use crate::top::metrics_page::MetricsPage;

const CONNECTIONS: &str = "connections";
const FILES: &str = "open files";
const MEMORY: &str = "memory";
/// The least memory of a node besides its cache and connections.
const PROGRAM_BYTES: u64 = 64 << 20;

/// The limit with which the running node has started.
pub(super) fn reported_limit(page: &MetricsPage) -> Option<ConnectionLimit> {
    let (cause, connections) = page.by_label("campanile_connections_limit").next()?;
    Some(ConnectionLimit { connections: connections as u64, cause: LimitCause::from_name(cause)? })
}

/// `connections` is their present number.
pub(super) fn judge_connections(limit: ConnectionLimit, connections: u64) -> Finding {
    let cause = match limit.cause {
        LimitCause::Setting => "[client] max_connections",
        LimitCause::Memory => MEMORY,
        LimitCause::OpenFiles => FILES,
    };
    let found = format!("{connections} of at most {}, limited by {cause}", limit.connections);
    if is_nearly_full(connections, limit.connections) {
        Finding::warning(CONNECTIONS, found, limit.cause.remedy())
    } else {
        Finding::ok(CONNECTIONS, found)
    }
}

/// Returns true if the node will soon refuse clients.
fn is_nearly_full(connections: u64, limit: u64) -> bool {
    connections.saturating_add(connections / 4) >= limit
}

/// `open` is `None` without a limit. `connections` is their present number.
pub(super) fn judge_files(config: &NodeConfig, open: Option<u64>, connections: u64) -> Finding {
    let Some(open) = open else { return Finding::ok(FILES, "no limit") };
    let next = LimitCause::OpenFiles.remedy();
    let connections_max = connections_for_files(config, open);
    let found = match connections {
        0 => format!("room for {connections_max} connections"),
        now => format!("room for {connections_max} connections, {now} now"),
    };
    match connections_max {
        few if is_nearly_full(connections, few) => Finding::problem(FILES, found, next),
        few if few < FEW_CONNECTIONS.max(u64::from(config.client.max_connections)) => {
            Finding::warning(FILES, found, next)
        }
        _ => Finding::ok(FILES, found),
    }
}

/// `resident` is the memory that the running node uses.
pub(super) fn judge_memory(facts: MemoryFacts, cache: u64, connections: u64, resident: Option<u64>) -> Vec<Finding> {
    let MemoryFacts { bytes, limited, swap_bytes } = facts;
    let needed = cache.saturating_mul(CACHE_FACTOR).saturating_add(connections * IDLE_CONNECTION_BYTES + PROGRAM_BYTES);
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
        let judge = |open, connections| judge_files(&NodeConfig::default(), open, connections).severity;
        assert_eq!((judge(Some(65_536), 900), judge(None, 40_000)), (Severity::Ok, Severity::Ok));
        assert_eq!((judge(Some(1_024), 10), judge(Some(1_024), 850)), (Severity::Warning, Severity::Problem));
    }

    #[test]
    fn a_setting_above_the_open_files_is_a_warning() {
        let mut config = NodeConfig::default();
        config.client.max_connections = 100_000;
        assert_eq!(judge_files(&config, Some(65_536), 0).severity, Severity::Warning);
    }

    #[test]
    fn a_node_near_its_reported_limit_is_a_warning() {
        let page = MetricsPage::parse("campanile_connections_limit{cause=\"memory\"} 1000");
        let limit = reported_limit(&page).unwrap();
        assert_eq!([700, 800].map(|now| judge_connections(limit, now).severity), [Severity::Ok, Severity::Warning]);
        assert_eq!(reported_limit(&MetricsPage::default()), None);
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
