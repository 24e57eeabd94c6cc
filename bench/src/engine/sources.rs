//! Source addresses. Each one has a limited number of local ports for its connections to one node.

use std::collections::BTreeSet;
use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::os::fd::AsRawFd;

use mio::net::TcpStream;
use nix::errno::Errno;
use nix::sys::socket::{self, AddressFamily, SockFlag, SockType, SockaddrStorage, sockopt};

const PORT_RANGE: &str = "/proc/sys/net/ipv4/ip_local_port_range";
/// For the connections that create groups and read histories.
const SPARE_PORTS: usize = 32;

/// Returns whether this machine has the address.
pub(crate) fn is_local(source: IpAddr) -> bool {
    UdpSocket::bind((source, 0)).is_ok()
}

pub(super) fn check(sources: &[IpAddr], targets: &[SocketAddr], connections: usize) -> Result<(), String> {
    for source in sources {
        if !is_local(*source) {
            return Err(format!("--source {source} is not an address of this machine"));
        }
        if let Some(target) = targets.iter().find(|target| target.is_ipv4() != source.is_ipv4()) {
            return Err(format!("--source {source} cannot reach {target}, which has another IP version"));
        }
    }
    let range = std::fs::read_to_string(PORT_RANGE).unwrap_or_default();
    let bounds: Vec<usize> = range.split_whitespace().filter_map(|port| port.parse().ok()).collect();
    let [first, last] = bounds[..] else { return Ok(()) };
    let sources = sources.iter().collect::<BTreeSet<_>>().len().max(1);
    check_ports(last + 1 - first, sources, targets.iter().collect::<BTreeSet<_>>().len(), connections)
}

fn check_ports(ports: usize, sources: usize, nodes: usize, connections: usize) -> Result<(), String> {
    let for_node = connections.div_ceil(nodes.max(1));
    let needed = for_node.div_ceil(ports.saturating_sub(SPARE_PORTS).max(1));
    if needed <= sources {
        return Ok(());
    }
    Err(format!(
        "{for_node} connections to one node need {needed} source addresses, because each has {ports} local ports. Add \
         addresses with --source, add machines with --generator, or widen net.ipv4.ip_local_port_range"
    ))
}

/// Starts to connect, without blocking.
pub(super) fn connect(source: IpAddr, target: SocketAddr) -> io::Result<TcpStream> {
    let family = if source.is_ipv4() { AddressFamily::Inet } else { AddressFamily::Inet6 };
    let fd = socket::socket(family, SockType::Stream, SockFlag::SOCK_NONBLOCK | SockFlag::SOCK_CLOEXEC, None)?;
    // A port that `bind` chooses could serve no other node, and no connection without a bound address (ip(7)).
    socket::setsockopt(&fd, sockopt::IpBindAddressNoPort, &true)?;
    socket::bind(fd.as_raw_fd(), &SockaddrStorage::from(SocketAddr::new(source, 0)))?;
    match socket::connect(fd.as_raw_fd(), &SockaddrStorage::from(target)) {
        Ok(()) | Err(Errno::EINPROGRESS) => Ok(TcpStream::from_std(fd.into())),
        Err(error) => Err(error.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_are_counted_for_each_source_and_node() {
        assert!(check_ports(500, 1, 1, 1_200).unwrap_err().contains("need 3 source addresses"));
        assert_eq!([check_ports(500, 3, 1, 1_200), check_ports(500, 1, 3, 1_200)], [Ok(()), Ok(())]);
    }

    #[test]
    fn connection_comes_from_the_source_address() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let source = IpAddr::from([127, 0, 0, 7]);
        let _stream = connect(source, listener.local_addr().unwrap()).unwrap();
        assert_eq!(listener.accept().unwrap().1.ip(), source);
    }
}
