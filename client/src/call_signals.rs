//! The stream of signals for the seats of a client. They are no `ClientEvent`, because programs match all of those.

use std::sync::{Mutex, MutexGuard, PoisonError, Weak};

use protocol::call::Seat;
use protocol::ids::ConversationId;
use protocol::wire::SignalBody;
use tokio::sync::mpsc;

/// Signals that wait for their reader. Further ones are dropped, and their sender repeats them.
const SIGNAL_QUEUE: usize = 64;

/// Data from the other side of the call at `seq`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct SeatSignal {
    pub conversation: ConversationId,
    pub seq: u64,
    /// The receiver's seat.
    pub seat: Seat,
    pub body: SignalBody,
}

/// The signals of all calls of a client.
#[derive(Debug)]
pub struct CallSignals(mpsc::Receiver<SeatSignal>);

impl CallSignals {
    /// Waits for the next signal. Returns `None` once the client is closed or dropped.
    pub async fn next(&mut self) -> Option<SeatSignal> {
        self.0.recv().await
    }
}

/// The client's task owns this, so that the streams end with it. A client without calls has no queue.
#[derive(Default)]
pub(crate) struct SignalReaders(Mutex<Vec<mpsc::Sender<SeatSignal>>>);

impl SignalReaders {
    pub(crate) fn subscribe(readers: &Weak<Self>) -> CallSignals {
        let (sender, receiver) = mpsc::channel(SIGNAL_QUEUE);
        if let Some(readers) = readers.upgrade() {
            let mut senders = readers.senders();
            senders.retain(|sender| !sender.is_closed());
            senders.push(sender);
        }
        CallSignals(receiver)
    }

    pub(crate) fn pass_on(&self, signal: &SeatSignal) {
        self.senders().iter().for_each(|sender| drop(sender.try_send(signal.clone())));
    }

    fn senders(&self) -> MutexGuard<'_, Vec<mpsc::Sender<SeatSignal>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
