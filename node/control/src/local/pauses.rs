//! Pauses between two looks at a condition that nodes can only be asked for.

use std::time::Duration;

const FIRST: Duration = Duration::from_millis(20);
const LONGEST: Duration = Duration::from_millis(100);

/// Short pauses first, because most conditions hold soon. Later ones are longer: each look costs a node time.
#[derive(Debug)]
pub struct PollPauses(Duration);

impl Default for PollPauses {
    fn default() -> Self {
        Self(FIRST)
    }
}

impl PollPauses {
    pub async fn pause(&mut self) {
        tokio::time::sleep(self.0).await;
        self.0 = (self.0 * 5 / 4).min(LONGEST);
    }
}
