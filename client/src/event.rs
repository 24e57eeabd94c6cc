//! The stream of events that the client passes to the user of the library.

use campanile_core::event::ClientEvent;
use tokio::sync::mpsc;

/// The client's events. No event is lost if they are read slowly: the client then stops reading events from the
/// connection, and later reads the missing ones from the history. Requests continue to work meanwhile.
#[derive(Debug)]
pub struct Events {
    pub(crate) receiver: mpsc::Receiver<ClientEvent>,
}

impl Events {
    /// Waits for the next event. Returns `None` once the client is closed or dropped.
    pub async fn next(&mut self) -> Option<ClientEvent> {
        self.receiver.recv().await
    }

    /// Returns the next event if it has already arrived.
    pub fn try_next(&mut self) -> Option<ClientEvent> {
        self.receiver.try_recv().ok()
    }
}
