//! Prevents calls to private addresses. A name is refused if any of its addresses is private, and the connection uses
//! the addresses that were checked.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use chat::ids::AppId;
use ipnet::IpNet;

use crate::config::{HostPattern, NamedServer, NodeConfig};

/// Whose server is called. Each has its own connections, so that no call uses one that another could not open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallPurpose {
    /// Servers in the node's configuration: recipients of notices, the authority of `[acme]`, and LiveKit.
    Notices,
    /// Servers that the staff of an app names: webhooks, hooks of filters, push services with the app's credentials.
    Apps,
    /// Push services that users' devices name.
    Devices,
    /// Web pages that users name, for previews of links.
    LinkPreviews,
}

/// An address that must not be called. The staff of an app reads this error, so it never has the address of the host.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{host} is not public: {}", advice(*purpose))]
pub(super) struct NotPublic {
    host: String,
    purpose: CallPurpose,
}

fn advice(purpose: CallPurpose) -> &'static str {
    match purpose {
        CallPurpose::Notices => "add its network to [notify] private to allow it",
        CallPurpose::Apps => {
            "an operator can add its network to [outbound] private, or to that of the app in [[outbound.apps]]"
        }
        CallPurpose::Devices => "an operator can add the server to [outbound] push_services",
        CallPurpose::LinkPreviews => "an operator can add the server to [outbound] preview_sites",
    }
}

/// The server of a call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Target {
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) is_encrypted: bool,
}

#[derive(Clone)]
pub(super) struct Guard {
    purpose: CallPurpose,
    /// Private networks that can be called.
    private: Arc<[IpNet]>,
    /// Servers that can be called whatever their address is.
    servers: Arc<[NamedServer]>,
    /// Hosts that a proxy may look up.
    hosts: Arc<[HostPattern]>,
}

impl Guard {
    pub(super) fn new(config: &NodeConfig, purpose: CallPurpose) -> Self {
        let private = match purpose {
            CallPurpose::Notices => config.notify.private.clone(),
            CallPurpose::Apps => config.outbound.private.clone().unwrap_or_else(|| config.notify.private.clone()),
            // A developer's browser may have its push service on the same machine.
            CallPurpose::Devices if config.client.local_pages => {
                config.notify.private.iter().filter(|network| network.addr().is_loopback()).copied().collect()
            }
            CallPurpose::Devices | CallPurpose::LinkPreviews => Vec::new(),
        };
        let servers = match purpose {
            CallPurpose::Devices => config.outbound.push_services.clone(),
            CallPurpose::LinkPreviews => config.outbound.preview_sites.clone(),
            CallPurpose::Notices | CallPurpose::Apps => Vec::new(),
        };
        Self { purpose, private: private.into(), servers: servers.into(), hosts: config.outbound.hosts.clone().into() }
    }

    /// Returns the guard for servers of one app, which may be in the app's own networks, too.
    pub(super) fn for_app(config: &NodeConfig, app: &AppId) -> Self {
        let common = Self::new(config, CallPurpose::Apps);
        let own = config.outbound.apps.iter().filter(|named| named.id == *app).flat_map(|named| &named.private);
        Self { private: common.private.iter().chain(own).copied().collect(), ..common }
    }

    /// What is not encrypted only goes to servers that the operator names, in private networks.
    pub(super) fn check(&self, target: &Target, ip: IpAddr) -> Result<(), NotPublic> {
        let ip = translated(ip);
        let is_public = is_public(ip);
        let is_named = self.private.iter().any(|network| network.contains(&ip))
            || !is_public && self.servers.iter().any(|server| server.is(&target.host, target.port));
        if is_named || target.is_encrypted && is_public {
            return Ok(());
        }
        // A link is part of a user's message, so it stays out of the log.
        if self.purpose != CallPurpose::LinkPreviews {
            tracing::debug!(target: "node::net::outbound::guard", host = target.host, %ip, purpose = ?self.purpose, "a call to this address is refused");
        }
        Err(NotPublic { host: target.host.clone(), purpose: self.purpose })
    }

    pub(super) fn purpose(&self) -> CallPurpose {
        self.purpose
    }

    /// True if a proxy may look up the host, whose address is then unknown here.
    pub(super) fn may_be_looked_up(&self, host: &str) -> bool {
        self.hosts.iter().any(|pattern| pattern.includes(host))
    }
}

/// The IPv4 address behind an IPv6 address: of a socket for both, or of the translation with which hosts without IPv4
/// reach it (NAT64, RFC 6052).
fn translated(ip: IpAddr) -> IpAddr {
    match ip.to_canonical() {
        IpAddr::V6(ip) => match ip.segments() {
            [0x64, 0xff9b, 0, 0, 0, 0, high, low] => Ipv4Addr::from_bits(u32::from(high) << 16 | u32::from(low)).into(),
            _ => ip.into(),
        },
        ip => ip,
    }
}

/// True for an address of the public Internet, also if it stands for an IPv4 address.
pub fn is_public_address(ip: IpAddr) -> bool {
    is_public(translated(ip))
}

/// True for addresses of the public Internet.
fn is_public(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => {
            let [a, b, c, _] = ip.octets();
            let shared = a == 100 && (64..128).contains(&b);
            let special = a == 0 || a >= 240 || (a, b, c) == (192, 0, 0) || (a == 198 && (b == 18 || b == 19));
            let reserved = ip.is_private() || ip.is_loopback() || ip.is_link_local() || ip.is_documentation();
            !(reserved || shared || special || ip.is_multicast() || ip.is_broadcast())
        }
        IpAddr::V6(ip) => {
            // Global unicast (RFC 4291), except documentation and addresses that contain an IPv4 address.
            let [first, second, ..] = ip.segments();
            let carries = first == 0x2002 || (first == 0x2001 && second == 0);
            first & 0xe000 == 0x2000 && !carries && (first, second) != (0x2001, 0xdb8)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::AppNetworks;

    fn guard(purpose: CallPurpose, private: &[&str]) -> Guard {
        let mut config = NodeConfig::default();
        config.notify.private = private.iter().map(|network| network.parse().unwrap()).collect();
        config.outbound.push_services = vec!["10.0.0.9:8443".parse().unwrap()];
        Guard::new(&config, purpose)
    }

    fn target(host: &str, port: u16, is_encrypted: bool) -> Target {
        Target { host: host.to_owned(), port, is_encrypted }
    }

    fn may_reach(ip: &str, private: &[&str]) -> bool {
        guard(CallPurpose::Apps, private).check(&target("host", 443, true), ip.parse().unwrap()).is_ok()
    }

    #[test]
    fn only_public_addresses_are_reached_and_those_that_are_named() {
        // The last one is the first one, as hosts without IPv4 reach it.
        for public in ["93.184.216.34", "2606:2800:220:1::1", "64:ff9b::5db8:d822"] {
            assert!(may_reach(public, &[]), "{public}");
        }
        let private = [
            "127.0.0.1",
            "10.0.0.1",
            "172.16.0.1",
            "192.168.1.1",
            "169.254.169.254",
            "100.64.0.1",
            "0.0.0.0",
            "198.18.0.1",
            "224.0.0.1",
            "255.255.255.255",
            "::1",
            "::",
            "fe80::1",
            "fd00::1",
            "::ffff:10.0.0.1",
            "2002:a00:1::",
            "64:ff9b::a00:1",
            "64:ff9b:1::5db8:d822",
        ];
        for private in private {
            assert!(!may_reach(private, &[]), "{private}");
        }
        assert!(may_reach("10.1.2.3", &["10.1.2.0/24"]) && !may_reach("10.1.3.3", &["10.1.2.0/24"]));
    }

    #[test]
    fn what_is_not_encrypted_goes_to_named_networks_alone() {
        let guard = guard(CallPurpose::Notices, &["10.0.0.0/8"]);
        let judged = |ip: &str| guard.check(&target("host", 80, false), ip.parse().unwrap()).is_ok();
        assert_eq!((judged("10.1.2.3"), judged("93.184.216.34"), judged("127.0.0.1")), (true, false, false));
    }

    #[test]
    fn the_networks_of_one_app_are_closed_to_others_and_a_refusal_names_no_address() {
        let app = |id: &str| AppId::new(id).unwrap();
        let mut config = NodeConfig::default();
        config.outbound.private = Some(vec!["10.1.0.0/16".parse().unwrap()]);
        config.outbound.apps = vec![AppNetworks { id: app("shop"), private: vec!["10.2.0.0/16".parse().unwrap()] }];
        let judged = |guard: Guard, ip: &str| guard.check(&target("orders.internal", 443, true), ip.parse().unwrap());
        for ip in ["10.1.7.7", "10.2.7.7"] {
            assert_eq!(judged(Guard::for_app(&config, &app("shop")), ip), Ok(()));
        }
        assert_eq!(judged(Guard::for_app(&config, &app("game")), "10.1.7.7"), Ok(()));
        let others = [CallPurpose::Apps, CallPurpose::Notices, CallPurpose::Devices];
        let others = others.map(|purpose| Guard::new(&config, purpose));
        for guard in others.into_iter().chain([Guard::for_app(&config, &app("game"))]) {
            let refusal = judged(guard, "10.2.7.7").unwrap_err().to_string();
            assert!(refusal.starts_with("orders.internal is not public") && !refusal.contains("10.2"), "{refusal}");
        }
    }

    #[test]
    fn previews_reach_no_private_server_but_their_own_sites() {
        let mut config = NodeConfig::default();
        config.client.local_pages = true;
        config.notify.private = vec!["10.0.0.0/8".parse().unwrap(), "127.0.0.0/8".parse().unwrap()];
        config.outbound.push_services = vec!["push.internal".parse().unwrap()];
        config.outbound.preview_sites = vec!["wiki.internal".parse().unwrap()];
        let guard = Guard::new(&config, CallPurpose::LinkPreviews);
        let judged = |host, ip: &str| guard.check(&target(host, 443, true), ip.parse().unwrap()).is_ok();
        assert!(judged("wiki.internal", "10.0.0.9") && judged("example.org", "93.184.216.34"));
        assert!(!judged("push.internal", "10.0.0.9") && !judged("localhost", "127.0.0.1"));
    }

    #[test]
    fn devices_reach_no_network_that_is_named_for_others() {
        let guard = guard(CallPurpose::Devices, &["10.0.0.0/8"]);
        let judged = |target: Target| guard.check(&target, "10.0.0.9".parse().unwrap()).is_ok();
        assert!(!judged(target("push.example.org", 443, true)) && !judged(target("10.0.0.9", 22, true)));
        assert!(judged(target("10.0.0.9", 8443, true)) && judged(target("10.0.0.9", 8443, false)));
        assert!(guard.check(&target("push.example.org", 80, false), "93.184.216.34".parse().unwrap()).is_err());
    }
}
