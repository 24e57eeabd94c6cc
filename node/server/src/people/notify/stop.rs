//! Lets a node finish the mails that it is transmitting before it stops. An interrupted one may or may not have arrived,
//! so it would be repeated or lost.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;

use super::SendError;

const STOP_TIMEOUT: Duration = Duration::from_secs(10);

/// The stop waits until this is dropped. A sender keeps it until it has recorded the result of its mail.
pub(crate) struct StopDelay {
    _receiver: watch::Receiver<bool>,
}

/// It is true once the stop has begun.
#[derive(Default)]
pub(super) struct MailStop(watch::Sender<bool>);

impl MailStop {
    pub(super) fn delay(&self) -> StopDelay {
        StopDelay { _receiver: self.0.subscribe() }
    }

    pub(super) fn has_begun(&self) -> bool {
        *self.0.borrow()
    }

    /// Runs a step that comes before the message itself, and so can be abandoned.
    pub(super) async fn interruptible<T>(&self, step: impl Future<Output = T>) -> Result<T, SendError> {
        let mut is_stopping = self.0.subscribe();
        tokio::select! {
            biased;
            _ = is_stopping.wait_for(|is_stopping| *is_stopping) => Err(SendError::retryable("the node is stopping")),
            result = step => Ok(result),
        }
    }

    /// Begins the stop, and waits for its delays.
    pub(super) async fn run(&self) {
        self.0.send_replace(true);
        if timeout(STOP_TIMEOUT, self.0.closed()).await.is_err() {
            tracing::warn!(
                event = "mail_interrupted",
                "stopping before an email's result is recorded: it may be lost or repeated"
            );
        }
    }
}
