//! An app's usage by day.

use chat::ids::NodeId;
use serde::{Deserialize, Serialize};

pub const DAY_MS: u64 = 86_400_000;
/// Days that are kept: enough to compare a month with that of the year before.
pub const USAGE_DAYS: u64 = 400;

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UsageQuery {
    /// From 1 to [`USAGE_DAYS`]. The default is 30.
    pub days: Option<u64>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct AppUsage {
    /// Today is last.
    pub days: Vec<DayUsage>,
    /// Nodes that did not respond. Their newest counts may be missing.
    pub silent: Vec<NodeId>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DayUsage {
    /// The start of the day in UTC.
    pub day_ms: u64,
    /// Users who were connected.
    pub active_users: u64,
    pub messages: u64,
    /// The encrypted bodies of this day's messages, without their replicas.
    pub message_bytes: u64,
    /// All files that the app had at the end of the day, as its quota counts them. `None` if they were not measured.
    pub file_bytes: Option<u64>,
}
