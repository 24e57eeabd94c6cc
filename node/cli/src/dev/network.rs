//! Lets other machines reach the node (`--host`). The node itself stays on a loopback address, because only there it
//! serves clients without TLS and pages of any port. A listener on the network passes connections on to it, with the
//! client's address in front (PROXY protocol).

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};
use std::path::Path;
use std::time::Duration;

use node_control::init::Addresses;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

/// Pause after a connection could not be accepted, for example because too many files are open.
pub(super) const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// Files that container engines create in their containers.
const CONTAINER_FILES: [&str; 2] = ["/.dockerenv", "/run/.containerenv"];
/// Interfaces of containers and virtual machines on this machine. Others on the network cannot reach them.
const VIRTUAL_INTERFACES: [&str; 6] = ["docker", "br-", "veth", "virbr", "vmnet", "bridge"];

/// The addresses of a development node.
pub(super) struct DevAddresses {
    /// The node's listeners, all on loopback addresses.
    pub(super) node: Addresses,
    /// The address that clients use.
    pub(super) clients: SocketAddr,
    /// The listener on the network. `None` if only this machine can connect.
    pub(super) network: Option<TcpListener>,
}

/// An address that cannot be used.
pub(super) struct Unavailable {
    pub(super) address: SocketAddr,
    pub(super) error: io::Error,
}

impl DevAddresses {
    /// The node uses `port` for clients, and the two after it for itself.
    pub(super) fn new(host: IpAddr, port: u16) -> Result<Self, Unavailable> {
        let wanted = SocketAddr::new(host, port);
        let unavailable = |address| move |error| Unavailable { address, error };
        let local = |port| SocketAddr::new(Ipv4Addr::LOCALHOST.into(), port);
        let network = match host.is_loopback() {
            true => None,
            false => Some(TcpListener::bind(wanted).map_err(unavailable(wanted))?),
        };
        let client = match host {
            host if host.is_loopback() => wanted,
            // The listener on all addresses has the port on loopback, too.
            host if host.is_unspecified() => {
                let free = TcpListener::bind(local(0)).and_then(|free| free.local_addr());
                free.map_err(unavailable(local(0)))?
            }
            _ => local(port),
        };
        let node = Addresses { client, peer: local(port + 1), admin: local(port + 2) };
        for address in [node.client, node.peer, node.admin] {
            TcpListener::bind(address).map_err(unavailable(address))?;
        }
        Ok(Self { node, clients: SocketAddr::new(reachable(host), port), network })
    }
}

/// The address under which others reach a listener at `host`.
fn reachable(host: IpAddr) -> IpAddr {
    match host {
        host if !host.is_unspecified() => host,
        // The machine around the container publishes the port.
        _ if is_in_container() => Ipv4Addr::LOCALHOST.into(),
        _ => network_address().unwrap_or(Ipv4Addr::LOCALHOST.into()),
    }
}

pub(super) fn is_in_container() -> bool {
    CONTAINER_FILES.iter().any(|file| Path::new(file).exists())
}

/// This machine's address on the network.
pub(super) fn network_address() -> Option<IpAddr> {
    let interfaces = if_addrs::get_if_addrs().ok()?;
    let interfaces: Vec<(String, IpAddr)> = interfaces.into_iter().map(|one| (one.name.clone(), one.ip())).collect();
    let routes = std::fs::read_to_string("/proc/net/route").unwrap_or_default();
    choose_address(&interfaces, &routes)
}

/// Chooses the interface of the default route, or else the first that others may reach. `routes` has the format of
/// Linux. Elsewhere it is empty.
fn choose_address(interfaces: &[(String, IpAddr)], routes: &str) -> Option<IpAddr> {
    let columns = routes.lines().map(|line| line.split_whitespace().take(2).collect::<Vec<_>>());
    let default = columns.into_iter().find_map(|columns| match columns[..] {
        [name, "00000000"] => Some(name.to_owned()),
        _ => None,
    });
    let is_usable = |ip: &IpAddr| matches!(ip, IpAddr::V4(ip) if !ip.is_loopback() && !ip.is_link_local());
    let is_virtual = |name: &str| VIRTUAL_INTERFACES.iter().any(|prefix| name.starts_with(prefix));
    let usable = || interfaces.iter().filter(|(_, ip)| is_usable(ip));
    let on_default = usable().find(|(name, _)| Some(name) == default.as_ref());
    on_default.or_else(|| usable().find(|(name, _)| !is_virtual(name))).map(|(_, ip)| *ip)
}

/// Passes connections on to the node. Never returns.
pub(super) async fn forward(network: TcpListener, node: SocketAddr) -> io::Result<()> {
    network.set_nonblocking(true)?;
    let network = tokio::net::TcpListener::from_std(network)?;
    loop {
        match network.accept().await {
            Ok((client, from)) => {
                // An error means that one side has closed the connection. The other one learns it, too.
                tokio::spawn(async move { drop(pass_on(client, from, node).await) });
            }
            Err(_) => tokio::time::sleep(ACCEPT_PAUSE).await,
        }
    }
}

async fn pass_on(mut client: TcpStream, from: SocketAddr, node: SocketAddr) -> io::Result<()> {
    client.set_nodelay(true)?;
    let mut node = TcpStream::connect(node).await?;
    node.set_nodelay(true)?;
    node.write_all(proxy_header(from, client.local_addr()?).as_bytes()).await?;
    tokio::io::copy_bidirectional(&mut client, &mut node).await.map(drop)
}

/// The header of the PROXY protocol, version 1.
pub(super) fn proxy_header(from: SocketAddr, to: SocketAddr) -> String {
    let (source, destination) = (from.ip().to_canonical(), to.ip().to_canonical());
    let family = if source.is_ipv4() { "TCP4" } else { "TCP6" };
    format!("PROXY {family} {source} {destination} {} {}\r\n", from.port(), to.port())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn interfaces() -> Vec<(String, IpAddr)> {
        let all = [
            ("lo", "127.0.0.1"),
            ("docker0", "172.17.0.1"),
            ("eth0", "169.254.7.7"),
            ("eth0", "fd00::1"),
            ("eth1", "10.0.0.5"),
            ("wlan0", "192.168.1.5"),
        ];
        all.map(|(name, ip)| (name.to_owned(), ip.parse().unwrap())).to_vec()
    }

    #[test]
    fn a_phone_gets_the_address_on_its_network() {
        let routes = "Iface\tDestination\tGateway\nwlan0\t00000000\t0101A8C0\nwlan0\t0001A8C0\t00000000\n";
        let chosen = |routes: &str| choose_address(&interfaces(), routes).map(|ip| ip.to_string());
        assert_eq!(chosen(routes).as_deref(), Some("192.168.1.5"));
        assert_eq!(chosen("").as_deref(), Some("10.0.0.5"));
        assert_eq!(choose_address(&interfaces()[..4], ""), None);
    }

    #[test]
    fn the_node_learns_the_clients_address() {
        let header = |from: &str, to: &str| proxy_header(from.parse().unwrap(), to.parse().unwrap());
        assert_eq!(
            header("[::ffff:192.0.2.7]:40001", "[::ffff:192.0.2.1]:7400"),
            "PROXY TCP4 192.0.2.7 192.0.2.1 40001 7400\r\n"
        );
        assert_eq!(
            header("[2001:db8::7]:40001", "[2001:db8::1]:7400"),
            "PROXY TCP6 2001:db8::7 2001:db8::1 40001 7400\r\n"
        );
    }
}
