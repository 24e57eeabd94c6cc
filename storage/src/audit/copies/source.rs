//! Whose logs a copy has, and which records are in no copy. Pure.

use std::collections::BTreeSet;
use std::fmt;

use chat::ids::NodeId;
use serde::{Deserialize, Serialize};

use crate::audit::Day;
use crate::audit::intact::LogDamage;
use crate::audit::lengths::LogCopyHead;

/// The node that wrote some logs. A restored cluster has a new id, and numbers its nodes from 1 again.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LogSource {
    pub cluster: String,
    pub node: NodeId,
}

impl LogSource {
    /// Stands for all nodes before a restore that left no word of them.
    pub fn unknown() -> Self {
        Self { cluster: "unknown".to_owned(), node: 0 }
    }

    /// Returns the directory of its copy, below that of all copies.
    pub fn path(&self) -> String {
        format!("{}/node-{}", self.cluster, self.node)
    }

    /// Says that an answer of `cluster` lacks this node's records of a period.
    pub fn gap(&self, cluster: &str, since_ms: u64, until_ms: Option<u64>) -> LogGap {
        let former_cluster = (self.cluster != cluster).then(|| self.cluster.clone());
        LogGap { node: (self.node != 0).then_some(self.node), former_cluster, since_ms, until_ms }
    }

    /// Returns what an answer of `cluster` lacks because records of this node are damaged.
    pub fn damaged(&self, cluster: &str, damage: &LogDamage) -> Vec<LogGap> {
        damage.0.iter().map(|(since_ms, until_ms)| self.gap(cluster, *since_ms, Some(*until_ms))).collect()
    }

    /// Returns what an answer of `cluster` lacks, if it is made from a copy or else from the original.
    pub fn gaps(&self, cluster: &str, head: &LogCopyHead, from_copy: bool) -> Vec<LogGap> {
        let before = head.replaced_ms.map(|replaced_ms| self.gap(cluster, 0, Some(replaced_ms)));
        let after = (from_copy && !head.is_final).then(|| self.gap(cluster, head.as_of_ms, head.ended_ms));
        before.into_iter().chain(after).collect()
    }
}

/// A period of which an answer lacks a node's records, if there were any. Times are Unix milliseconds.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LogGap {
    /// `None` stands for all nodes.
    pub node: Option<NodeId>,
    /// The node belonged to this cluster, from whose backup the present one was restored.
    pub former_cluster: Option<String>,
    /// Zero if all earlier records are lacking, too.
    pub since_ms: u64,
    /// `None` while a later answer may have the records.
    pub until_ms: Option<u64>,
}

impl LogGap {
    /// Returns the nodes of the present cluster that have gaps, in order.
    pub fn nodes<'a>(gaps: impl IntoIterator<Item = &'a Self>) -> Vec<NodeId> {
        let nodes = gaps.into_iter().filter(|gap| gap.former_cluster.is_none()).filter_map(|gap| gap.node);
        nodes.collect::<BTreeSet<_>>().into_iter().collect()
    }
}

impl fmt::Display for LogGap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time = |ms: u64| {
            format!("{} {:02}:{:02}:{:02} UTC", Day::of(ms), ms / 3_600_000 % 24, ms / 60_000 % 60, ms / 1_000 % 60)
        };
        match self.node {
            Some(node) => write!(f, "records of node {node}")?,
            None => f.write_str("records")?,
        }
        match (&self.former_cluster, self.node) {
            (Some(cluster), Some(_)) => write!(f, " of the former cluster {cluster}")?,
            (Some(_), None) => f.write_str(" of the cluster before a restore")?,
            (None, _) => {}
        }
        if self.since_ms > 0 {
            write!(f, " from {}", time(self.since_ms))?;
        }
        write!(f, " until {}", self.until_ms.map_or_else(|| "now".to_owned(), time))
    }
}
