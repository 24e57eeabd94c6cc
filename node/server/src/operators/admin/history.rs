//! The last hours of a node's figures, for the curves of the console. They begin anew when the node starts.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use actix_web::web;
use node_base::clock::unix_ms;
use parking_lot::Mutex;
use serde::Serialize;

use super::node_parts::NodeParts;

const INTERVAL: Duration = Duration::from_secs(60);
/// Six hours.
const SAMPLES: usize = 6 * 60;

/// The figures at one moment. All except `sessions` are counted since the node started.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
struct FigureSample {
    at_ms: u64,
    sessions: u64,
    sends: u64,
    deliveries: u64,
    /// Logins with a wrong password or token.
    refused_logins: u64,
}

/// The newest sample is last. Clones share it.
#[derive(Clone, Default)]
pub(super) struct FigureHistory(Arc<Mutex<VecDeque<FigureSample>>>);

impl FigureHistory {
    /// Takes a sample each minute until the node stops.
    pub(super) async fn run(self, node: web::Data<NodeParts>) {
        let mut clock = tokio::time::interval(INTERVAL);
        clock.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            clock.tick().await;
            self.add(read(&node));
        }
    }

    fn add(&self, sample: FigureSample) {
        let mut samples = self.0.lock();
        if samples.len() == SAMPLES {
            samples.pop_front();
        }
        samples.push_back(sample);
    }

    /// The samples as JSON, with the figures of this moment.
    pub(super) fn report(&self, node: &NodeParts) -> Option<String> {
        let mut samples: Vec<FigureSample> = self.0.lock().iter().copied().collect();
        samples.push(read(node));
        serde_json::to_string(&samples).ok()
    }
}

fn read(node: &NodeParts) -> FigureSample {
    let metrics = &node.metrics;
    FigureSample {
        at_ms: unix_ms(),
        sessions: node.drain_control.sessions.connections() as u64,
        sends: metrics.acks.counts().classes.iter().sum(),
        deliveries: metrics.deliveries(),
        refused_logins: metrics.refusals().get("bad_credentials").copied().unwrap_or(0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_sample_goes_when_there_are_enough() {
        let history = FigureHistory::default();
        for at_ms in 0..=SAMPLES as u64 {
            history.add(FigureSample { at_ms, sessions: 0, sends: 0, deliveries: 0, refused_logins: 0 });
        }
        let samples = history.0.lock();
        assert_eq!((samples.len(), samples[0].at_ms, samples[SAMPLES - 1].at_ms), (SAMPLES, 1, SAMPLES as u64));
    }
}
