//! The state of a node's clock, for operators.

use std::fmt::Write as _;

use chat::ids::NodeId;
use chat::limits::CLOCK_GAP_MS;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ClockState {
    #[default]
    Right,
    /// Most other nodes have another time. The node uses theirs, and leads, deletes and judges nothing.
    Off,
    /// Another node has another time, and there is no majority for either.
    Apart,
    /// The clock is far from the newest confirmed time, and no other clock has confirmed it yet.
    Jumped,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockStatus {
    pub state: ClockState,
    /// The time of the machine's clock, in Unix milliseconds.
    #[serde(default)]
    pub shows_ms: u64,
    /// The difference to the right time, or to the time that contradicts the clock. Negative if the clock is behind.
    #[serde(default)]
    pub ahead_ms: i64,
    /// The time until a clock that has jumped is accepted without a confirmation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settles_in_ms: Option<u64>,
    /// The clocks of the other nodes, as they have reported them.
    #[serde(default)]
    pub others: Vec<OtherClock>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct OtherClock {
    pub node: NodeId,
    /// The difference to this node's clock.
    pub ahead_ms: i64,
}

impl ClockStatus {
    /// Returns whether the clock is reliable enough to accuse a user or a node. Rules and playbooks depend on times.
    pub fn judges(&self) -> bool {
        match self.state {
            ClockState::Right => true,
            ClockState::Apart => self.ahead_ms.unsigned_abs() <= CLOCK_GAP_MS,
            ClockState::Off | ClockState::Jumped => false,
        }
    }

    /// The problem, its consequences and the solution. `None` if the clock is right.
    pub fn complaint(&self) -> Option<String> {
        let by = apart(self.ahead_ms);
        Some(match self.state {
            ClockState::Right => return None,
            ClockState::Off => format!(
                "the clock is {by} most other nodes': this node does not lead shards, delete data or run \
                 detection; correct the clock (NTP)"
            ),
            ClockState::Apart => format!(
                "the clock is {by} another node's, and there is no majority for either: data is only deleted once \
                 it has expired by both clocks; correct the wrong clock (NTP)"
            ),
            ClockState::Jumped => {
                let until =
                    self.settles_in_ms.map_or_else(String::new, |ms| format!(" within {} min", ms.div_ceil(60_000)));
                format!(
                    "the clock is {by} the newest confirmed time: detection is off, and data is only deleted if \
                     it had expired by then; if the clock is wrong, correct it{until}; if it is right, run \
                     campanile node confirm-time"
                )
            }
        })
    }
}

/// Formats a difference, for example `2 d 3 h ahead of`.
fn apart(ahead_ms: i64) -> String {
    let seconds = ahead_ms.unsigned_abs() / 1_000;
    let units = [(seconds / 86_400, "d"), (seconds / 3_600 % 24, "h"), (seconds / 60 % 60, "min"), (seconds % 60, "s")];
    let mut text = String::new();
    for (count, unit) in units.into_iter().skip_while(|(count, _)| *count == 0).take(2).filter(|(count, _)| *count > 0)
    {
        // Writing to a string cannot fail.
        let _ = write!(text, "{count} {unit} ");
    }
    text + if ahead_ms < 0 { "behind" } else { "ahead of" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_difference_is_said_as_people_say_it() {
        const MINUTE: i64 = 60_000;
        let said = [400 * 1_440 * MINUTE, -(25 * 60 + 3) * MINUTE, 90_000, -86_460_000].map(apart);
        assert_eq!(said, ["400 d ahead of", "1 d 1 h behind", "1 min 30 s ahead of", "1 d behind"]);
    }

    #[test]
    fn only_a_clock_that_may_be_right_judges() {
        let status = |state, ahead_ms| ClockStatus { state, ahead_ms, ..ClockStatus::default() };
        let day = CLOCK_GAP_MS as i64;
        assert!(status(ClockState::Right, 0).judges() && status(ClockState::Apart, -day).judges());
        assert!(!status(ClockState::Apart, day + 1).judges());
        assert!(!status(ClockState::Off, 70_000).judges() && !status(ClockState::Jumped, 2 * day).judges());
        let text = status(ClockState::Off, 2 * day).complaint().unwrap();
        assert!(text.starts_with("the clock is 2 d ahead of most other nodes'"), "{text}");
        assert_eq!(status(ClockState::Right, 0).complaint(), None);
    }
}
