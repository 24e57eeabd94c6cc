//! Reads keys of a terminal in a thread of its own, because the runtime would wait for a read that may never return.

use std::io;
use std::time::Duration;

use crossterm::event::{Event, poll, read};
use tokio::sync::mpsc;

/// Interval at which the thread checks that the receiver still exists.
const POLL: Duration = Duration::from_millis(100);
const QUEUE: usize = 8;

/// Returns a channel of mapped key events. The thread ends when the receiver is dropped.
pub(crate) fn watch<K: Send + 'static>(map_event: fn(&Event) -> Option<K>) -> io::Result<mpsc::Receiver<K>> {
    let (sender, receiver) = mpsc::channel(QUEUE);
    let listen = move || {
        while !sender.is_closed() {
            match poll(POLL).and_then(|ready| if ready { read().map(Some) } else { Ok(None) }) {
                // Events are dropped if the queue is full: keys are pressed faster than they are handled.
                Ok(Some(event)) => drop(map_event(&event).map(|key| sender.try_send(key))),
                Ok(None) => {}
                Err(_) => return,
            }
        }
    };
    std::thread::Builder::new().name("keys".to_owned()).spawn(listen)?;
    Ok(receiver)
}
