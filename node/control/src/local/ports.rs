//! Free ports for a local cluster.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};

use chat::ids::NodeId;
use parking_lot::Mutex;

use crate::init::Addresses;

/// The range in which blocks are searched: below the range that systems use for outgoing connections.
const FIRST_PORT: u16 = 10_000;
const LAST_PORT: u16 = 30_000;
const ATTEMPTS: u32 = 200;
/// Number of ports for each node.
const PORTS_PER_NODE: u16 = 10;

/// Listeners on the first port of each node's ten, of all blocks that this process has reserved. No node listens there,
/// so this process does: other processes then avoid the block, and a node that was down finds its ports free.
static RESERVED: Mutex<Vec<TcpListener>> = Mutex::new(Vec::new());

/// Finds a base port such that the ports of all nodes are free at this moment. Blocks are tried in random order, so
/// that clusters that several programs start at the same time do not choose the same.
pub(super) fn free_block(nodes: u16) -> Option<u16> {
    let size = PORTS_PER_NODE * (nodes + 1);
    let blocks = (LAST_PORT - FIRST_PORT) / size;
    (0..ATTEMPTS).find_map(|_| {
        let mut random = [0; 2];
        getrandom::fill(&mut random).ok()?;
        let base = FIRST_PORT + (u16::from_le_bytes(random) % blocks) * size;
        // The check binds a port for a moment, so it must not touch ports that belong to others.
        (reserve(base, size) && is_free(base, nodes)).then_some(base)
    })
}

/// Reserves the block, also against other processes. Returns false if a part of it is taken.
fn reserve(base: u16, size: u16) -> bool {
    let firsts = (base..base + size).step_by(usize::from(PORTS_PER_NODE));
    let listeners: io::Result<Vec<_>> = firsts.map(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, port))).collect();
    listeners.map(|held| RESERVED.lock().extend(held)).is_ok()
}

fn is_free(base: u16, nodes: u16) -> bool {
    (1..=NodeId::from(nodes)).all(|node| {
        let addresses = Addresses::of(IpAddr::V4(Ipv4Addr::LOCALHOST), base, node);
        addresses.is_some_and(|a| [a.client, a.peer, a.admin].into_iter().all(bindable))
    })
}

fn bindable(address: SocketAddr) -> bool {
    TcpListener::bind(address).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_block_is_given_twice() {
        assert!(reserve(9_000, 40));
        assert!(!reserve(9_030, 20) && !reserve(9_000, 10));
        assert!(reserve(9_040, 20));
    }

    #[test]
    fn a_block_with_a_taken_port_is_passed_over() {
        let base = free_block(3).unwrap();
        assert!(is_free(base, 3));
        let _taken = TcpListener::bind(("127.0.0.1", base + 22)).unwrap();
        assert!(!is_free(base, 3));
        assert!(is_free(base, 1));
    }
}
