//! Client addresses behind proxies. Proxies that the operator names report the addresses of their clients. A proxy's
//! own address is never counted or blocked, because it stands for all its clients.

mod gateways;
mod unnamed;

use std::hash::Hash;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Instant;

use ipnet::IpNet;
use parking_lot::{Mutex, RwLock};

use unnamed::AddressUse;
pub use unnamed::SharedAddress;

/// More addresses than this are not logged.
const LOGGED_MAX: usize = 16;

/// Networks of the operator's proxies, and what is known about others that may be some. Clones share them.
#[derive(Debug, Clone)]
pub struct Proxies(Arc<ProxiesInner>);

#[derive(Debug)]
struct ProxiesInner {
    named: Box<[IpNet]>,
    observed: RwLock<AddressUse>,
    /// Those that the log has named.
    logged: Mutex<Vec<IpAddr>>,
}

impl Proxies {
    pub fn new(nets: &[IpNet]) -> Self {
        Self::with_gateways(nets, Vec::new())
    }

    /// Also recognizes clients whose addresses are hidden by a gateway of this machine.
    pub fn of_this_machine(nets: &[IpNet]) -> Self {
        Self::with_gateways(nets, gateways::own_gateways())
    }

    fn with_gateways(nets: &[IpNet], gateways: Vec<IpAddr>) -> Self {
        let observed = RwLock::new(AddressUse::new(gateways, Instant::now()));
        Self(Arc::new(ProxiesInner { named: nets.into(), observed, logged: Mutex::default() }))
    }

    /// A proxy is trusted about its clients' addresses, and is never blocked itself.
    pub fn contains(&self, ip: IpAddr) -> bool {
        let ip = ip.to_canonical();
        self.0.named.iter().any(|net| net.contains(&ip))
    }

    /// The address, or `None` for a proxy, which stands for many clients.
    pub fn unless_proxy(&self, ip: IpAddr) -> Option<IpAddr> {
        (!self.contains(ip)).then_some(ip)
    }

    /// The address, or `None` if it stands for many clients, whether the operator has named it or not.
    pub fn unless_shared(&self, ip: IpAddr) -> Option<IpAddr> {
        self.unless_proxy(ip).filter(|ip| !self.0.observed.read().is_shared(ip.to_canonical()))
    }

    /// Records a login attempt.
    pub fn observe_login(&self, ip: IpAddr, user: impl Hash, accepted: bool) {
        if !self.contains(ip) {
            self.0.observed.write().on_login(ip.to_canonical(), user, accepted, Instant::now());
            self.log_shared(ip.to_canonical());
        }
    }

    /// A request came from this address. `names_client`: it has a header of proxies.
    pub fn observe_request(&self, ip: IpAddr, names_client: bool) {
        if !self.contains(ip) {
            self.0.observed.write().on_request(ip.to_canonical(), names_client, Instant::now());
            if names_client {
                self.log_shared(ip.to_canonical());
            }
        }
    }

    /// The address that stands for most users, although the operator has not named it.
    pub fn shared_address(&self) -> Option<SharedAddress> {
        self.0.observed.read().most_shared()
    }

    /// Once for each address.
    fn log_shared(&self, address: IpAddr) {
        let Some(found) = self.0.observed.read().finding(address) else { return };
        let mut logged = self.0.logged.lock();
        if logged.contains(&address) || logged.len() >= LOGGED_MAX {
            return;
        }
        logged.push(address);
        if found.names_clients {
            tracing::warn!(event = "proxy_not_named", %address, "clients come through a proxy that [client] proxies does not name");
        } else {
            tracing::warn!(event = "clients_hidden", %address, "clients come from one private address: a gateway hides their real addresses");
        }
    }
}

/// The address at which this machine reaches a listener: loopback if it listens on all interfaces.
pub fn local_address(listener: SocketAddr) -> SocketAddr {
    let ip = match listener.ip() {
        ip if !ip.is_unspecified() => ip,
        IpAddr::V4(_) => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
    };
    SocketAddr::new(ip, listener.port())
}

/// The address that limits count by. An IPv6 subscriber has at least a /64 and changes addresses within it.
pub fn subscriber_prefix(ip: IpAddr) -> IpAddr {
    match ip.to_canonical() {
        IpAddr::V6(ip) => Ipv6Addr::from_bits(ip.to_bits() & !u128::from(u64::MAX)).into(),
        ip => ip,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_of_one_subscriber_are_one() {
        let of = |ip: &str| subscriber_prefix(ip.parse().unwrap()).to_string();
        assert_eq!(of("2001:db8:1:2:3:4:5:6"), "2001:db8:1:2::");
        assert_eq!((of("192.0.2.1"), of("::ffff:192.0.2.1")), ("192.0.2.1".to_owned(), "192.0.2.1".to_owned()));
    }
}
