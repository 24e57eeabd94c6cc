//! The pace of messages.

use std::time::Duration;

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub enum Loop {
    /// A lane sends its next message when fewer than `window` of its own are in flight.
    Closed { window: u32 },
    /// This many messages per second over all lanes, regardless of acks.
    Open { per_second: f64 },
}

impl Loop {
    /// The change in each second that leads from this rate to `end_rate`.
    pub fn ramp(self, end_rate: Option<f64>, within: Duration) -> f64 {
        match (self, end_rate) {
            (Self::Open { per_second }, Some(end_rate)) if !within.is_zero() => {
                (end_rate - per_second) / within.as_secs_f64()
            }
            _ => 0.0,
        }
    }
}
