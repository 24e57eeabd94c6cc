//! The viewers and likes of a room on all nodes. Nothing is stored.

use std::collections::BTreeMap;

use chat::ids::NodeId;
use serde::{Deserialize, Serialize};

/// The viewers of another node count for this many ticks after its last report.
const REPORT_TICKS: u8 = 5;
/// Likes outlast the last viewer by this many ticks, so that a reload does not lose them.
const IDLE_TICKS: u8 = 60;

/// Sent between nodes once a tick.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct CountsReport {
    viewers: u64,
    likes: BTreeMap<NodeId, u64>,
}

#[derive(Debug, Default)]
pub(super) struct RoomCounts {
    pub(super) own_viewers: u64,
    /// The viewers of each other node, and the ticks for which they still count.
    other_viewers: BTreeMap<NodeId, (u64, u8)>,
    /// A grow-only counter. Every node repeats all of it, so the likes of a node that stops are kept.
    likes: BTreeMap<NodeId, u64>,
    ticks_left: u8,
}

impl RoomCounts {
    pub(super) fn viewers(&self) -> u64 {
        self.own_viewers + self.other_viewers.values().map(|(viewers, _)| viewers).sum::<u64>()
    }

    pub(super) fn likes(&self) -> u64 {
        self.likes.values().sum()
    }

    pub(super) fn like(&mut self, own: NodeId, count: u32) {
        *self.likes.entry(own).or_default() += u64::from(count);
        self.ticks_left = IDLE_TICKS;
    }

    pub(super) fn merge(&mut self, from: NodeId, report: CountsReport) {
        self.other_viewers.insert(from, (report.viewers, REPORT_TICKS));
        for (node, likes) in report.likes {
            let known = self.likes.entry(node).or_default();
            *known = likes.max(*known);
        }
    }

    /// Returns the report for other nodes, unless this node has had no viewer for long.
    pub(super) fn tick(&mut self) -> Option<CountsReport> {
        self.other_viewers.retain(|_, (_, ticks)| {
            *ticks -= 1;
            *ticks > 0
        });
        self.ticks_left = if self.own_viewers > 0 { IDLE_TICKS } else { self.ticks_left.checked_sub(1)? };
        Some(CountsReport { viewers: self.own_viewers, likes: self.likes.clone() })
    }
}
