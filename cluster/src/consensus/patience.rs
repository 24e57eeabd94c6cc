//! Timeouts of a leader that sends a follower a copy of the state. The installation takes longer for a larger copy, and
//! connections can break. If the copy was sent again each time, a large one would never arrive.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::peer::connection::CallError;
use crate::peer::message::Response;

/// A follower that is asked again reports within this time that the installation is still running.
pub(crate) const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

pub(crate) struct SnapshotTimeouts {
    /// Timeout for a response.
    answer: Duration,
    /// Time limit for a follower that does not respond or cannot be reached.
    silence: Duration,
    /// Pause between two attempts to reach such a follower.
    pause: Duration,
}

impl Default for SnapshotTimeouts {
    fn default() -> Self {
        Self { answer: 2 * PROGRESS_INTERVAL, silence: Duration::from_secs(60), pause: Duration::from_millis(200) }
    }
}

impl SnapshotTimeouts {
    /// Sends one chunk, repeatedly if necessary.
    pub(crate) async fn send_chunk<F>(&self, ask: impl Fn(Duration) -> F) -> Result<Response, CallError>
    where
        F: Future<Output = Result<Response, CallError>>,
    {
        self.retry(&ask).await
    }

    /// Asks for the result of the installation until it is complete.
    pub(crate) async fn finish<F>(&self, ask: impl Fn(Duration) -> F) -> Result<Response, CallError>
    where
        F: Future<Output = Result<Response, CallError>>,
    {
        let mut answer = self.retry(&ask).await;
        while let Ok(Response::SnapshotChunk) = answer {
            answer = self.retry(&ask).await;
        }
        answer
    }

    async fn retry<F>(&self, ask: &impl Fn(Duration) -> F) -> Result<Response, CallError>
    where
        F: Future<Output = Result<Response, CallError>>,
    {
        let mut answer = ask(self.answer).await;
        let silent = Instant::now();
        while answer.is_err() && silent.elapsed() < self.silence {
            sleep(self.pause).await;
            answer = ask(self.answer).await;
        }
        answer
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use parking_lot::Mutex;

    use super::*;
    use crate::peer::message::{PeerFailure, VoteRecord};

    const MS: Duration = Duration::from_millis(1);

    /// Asks a follower that gives these responses and then none. Also returns the number of responses that were not
    /// used.
    async fn asked(script: Vec<Result<Response, CallError>>) -> (Result<Response, CallError>, usize) {
        let script = Mutex::new(VecDeque::from(script));
        let timeouts = SnapshotTimeouts { answer: MS, silence: 50 * MS, pause: MS };
        let answer = timeouts
            .finish(|_| {
                let next = script.lock().pop_front();
                async { next.unwrap_or(Err(CallError::Unreachable)) }
            })
            .await;
        (answer, script.into_inner().len())
    }

    #[tokio::test]
    async fn a_follower_has_as_long_as_it_says_that_it_is_at_it() {
        let done = Response::Snapshot { vote: VoteRecord { term: 1, node: 1, committed: true } };
        let (answer, left) = asked(vec![Ok(done.clone()), Ok(Response::SnapshotChunk)]).await;
        assert!(matches!(answer, Ok(Response::Snapshot { .. })) && left == 1, "{answer:?}");
        // A timeout, a broken connection and a long installation.
        let mut script = vec![Err(CallError::NoAnswer), Err(CallError::Unreachable)];
        script.extend(vec![Ok(Response::SnapshotChunk); 1_000]);
        script.push(Ok(done));
        let (answer, left) = asked(script).await;
        assert!(matches!(answer, Ok(Response::Snapshot { .. })) && left == 0, "{answer:?}");
    }

    #[tokio::test]
    async fn one_that_is_gone_or_has_lost_the_copy_is_given_up() {
        let (answer, _) = asked(Vec::new()).await;
        assert!(matches!(answer, Err(CallError::Unreachable)), "{answer:?}");
        let lost = Ok(Response::Failed(PeerFailure::Fault("it has none".to_owned())));
        let (answer, left) = asked(vec![Err(CallError::NoAnswer), lost, Ok(Response::SnapshotChunk)]).await;
        assert!(matches!(answer, Ok(Response::Failed(_))) && left == 1, "{answer:?}");
    }
}
