//! Connections that have not yet completed the handshake. Their number is limited, for each address and in total. If
//! there is one too many, the oldest is closed, so that silent connections keep no peer out.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::oneshot;

/// All nodes may share one address, and connect at the same moment.
const PER_ADDRESS_MAX: usize = 64;
const TOTAL_MAX: usize = 128;

#[derive(Default)]
pub(super) struct HalfOpen(Mutex<WaitingConnections>);

#[derive(Default)]
struct WaitingConnections {
    last: u64,
    /// The oldest first.
    connections: VecDeque<(u64, IpAddr, oneshot::Sender<()>)>,
}

/// The slot of one connection, until it is dropped.
pub(super) struct HalfOpenSlot {
    half_open: Arc<HalfOpen>,
    number: u64,
}

impl HalfOpen {
    /// Adds a connection. Returns its slot and a channel that signals when another connection takes the slot.
    pub(super) fn add(self: &Arc<Self>, from: IpAddr) -> (HalfOpenSlot, oneshot::Receiver<()>) {
        let (end, ended) = oneshot::channel();
        let mut waiting = self.0.lock();
        let of_one = waiting.connections.iter().filter(|(_, other, _)| *other == from).count();
        let oldest = match () {
            () if of_one >= PER_ADDRESS_MAX => waiting.connections.iter().position(|(_, other, _)| *other == from),
            () if waiting.connections.len() >= TOTAL_MAX => Some(0),
            () => None,
        };
        if let Some((_, _, end)) = oldest.and_then(|index| waiting.connections.remove(index)) {
            // The connection may have completed its handshake just now.
            let _ = end.send(());
        }
        waiting.last += 1;
        let number = waiting.last;
        waiting.connections.push_back((number, from, end));
        (HalfOpenSlot { half_open: self.clone(), number }, ended)
    }
}

impl Drop for HalfOpenSlot {
    fn drop(&mut self) {
        self.half_open.0.lock().connections.retain(|(number, ..)| *number != self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silent_connection_keeps_no_peer_out() {
        let all = Arc::new(HalfOpen::default());
        let silent = IpAddr::from([203, 0, 113, 9]);
        let node = IpAddr::from([10, 0, 0, 2]);
        let (_place, mut greeting) = all.add(node);
        let mut others: Vec<_> = (0..10 * TOTAL_MAX).map(|_| all.add(silent)).collect();
        assert!(greeting.try_recv().is_err_and(|error| error == oneshot::error::TryRecvError::Empty));
        let stay = others.iter_mut().filter_map(|(_, ended)| ended.try_recv().err()).count();
        assert_eq!(stay, PER_ADDRESS_MAX);
        drop(others);
        assert_eq!(all.0.lock().connections.len(), 1);
        let many: Vec<_> = (0..TOTAL_MAX as u32).map(|n| all.add(IpAddr::from(n.to_be_bytes()))).collect();
        assert_eq!((greeting.try_recv(), many.len()), (Ok(()), TOTAL_MAX), "the oldest connection is closed");
    }
}
