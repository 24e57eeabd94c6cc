//! The report of its own state that each node sends twice a second. The order of fields and variants is the format.

use std::collections::BTreeSet;

use chat::ids::{NodeId, ShardId};
use serde::{Deserialize, Serialize};

use crate::identity::Introduction;

/// The reasons why a node is unfit to serve clients, the gravest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UnfitCause {
    /// Its data and that of other nodes contradict each other.
    OtherHistory,
    /// Its data directory is new or went back in time.
    LostData,
    /// Writes to its disk do not end.
    Disk,
    /// Calls do not work in both directions with a majority.
    CutOff,
    /// It does not apply what the leaders have committed.
    Behind,
}

impl UnfitCause {
    pub const ALL: [Self; 5] = [Self::OtherHistory, Self::LostData, Self::Disk, Self::CutOff, Self::Behind];

    pub fn name(self) -> &'static str {
        match self {
            Self::OtherHistory => "other_history",
            Self::LostData => "lost_data",
            Self::Disk => "disk",
            Self::CutOff => "cut_off",
            Self::Behind => "behind",
        }
    }

    /// The operator's next step. `--config FILE` stands for the configuration of the unfit node.
    pub fn next(self) -> &'static str {
        match self {
            Self::OtherHistory => {
                "delete nothing. campanile cluster status --config FILE lists the histories and the next step"
            }
            Self::LostData => {
                "keep all other nodes running, and wait while it catches up. If it cannot, campanile cluster status --config \
                 FILE soon names the next step"
            }
            Self::Disk => "check that node's disk: dmesg, campanile doctor --config FILE",
            Self::CutOff => "check the firewalls and routes between the nodes' peer ports, in both directions",
            Self::Behind => {
                "wait while its lag shrinks. Otherwise check its network and load: campanile doctor --config FILE"
            }
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unfit {
    pub cause: UnfitCause,
    /// A clause for operators, without addresses and paths.
    pub what: String,
}

/// The committed entries that a replica lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaLag {
    pub node: NodeId,
    /// `None` if the leader has not heard from it.
    pub entries: Option<u64>,
}

/// The result of a node's last check of itself.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Condition {
    pub(crate) unfit: Option<Unfit>,
    /// It is unfit, or about to be.
    pub(crate) is_strained: bool,
    pub(crate) drains: bool,
    /// It has not caught up since it started.
    pub(crate) is_catching_up: bool,
    /// Nodes that run, and that it has not reached for a while.
    pub(crate) unreached: BTreeSet<NodeId>,
    /// The last applied entry of each of its replicas.
    pub(crate) applied: Vec<(ShardId, u64)>,
    /// The members of the shards that it leads.
    pub(crate) lags: Vec<(ShardId, Vec<ReplicaLag>)>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NodeReport {
    /// The members that it is connected to, and itself.
    pub(crate) reaches: BTreeSet<NodeId>,
    /// Those of them whose answers come too late for a leader's heartbeats.
    pub(crate) slow: BTreeSet<NodeId>,
    pub(crate) condition: Condition,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct IntroducedReport {
    pub(crate) sender: Introduction,
    pub(crate) report: NodeReport,
}
