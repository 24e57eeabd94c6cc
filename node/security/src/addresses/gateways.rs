//! Reads the gateways of this machine from the kernel's tables.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The addresses through which this machine reaches all others. Empty if the tables cannot be read.
pub(super) fn own_gateways() -> Vec<IpAddr> {
    let read = |table: &str| fs::read_to_string(format!("/proc/self/net/{table}")).unwrap_or_default();
    let (v4, v6) = (read("route"), read("ipv6_route"));
    v4.lines().filter_map(gateway_v4).chain(v6.lines().filter_map(gateway_v6)).collect()
}

/// `eth0 00000000 010011AC 0003 …`: interface, destination and gateway, in the machine's byte order.
fn gateway_v4(line: &str) -> Option<IpAddr> {
    let words: Vec<&str> = line.split_whitespace().take(3).collect();
    let [_, "00000000", gateway] = words[..] else { return None };
    let ip = Ipv4Addr::from(u32::from_str_radix(gateway, 16).ok()?.to_ne_bytes());
    (!ip.is_unspecified()).then_some(ip.into())
}

/// Destination, its length, source, its length, and the gateway.
fn gateway_v6(line: &str) -> Option<IpAddr> {
    let words: Vec<&str> = line.split_whitespace().take(5).collect();
    let [_, "00", _, _, gateway] = words[..] else { return None };
    let ip = Ipv6Addr::from_bits(u128::from_str_radix(gateway, 16).ok()?);
    (!ip.is_unspecified()).then_some(ip.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(target_endian = "little")]
    fn the_default_route_has_the_gateway() {
        let v4 = |line: &str| gateway_v4(line).map(|ip| ip.to_string());
        assert_eq!(v4("eth0\t00000000\t010011AC\t0003\t0\t0\t0\t00000000\t0\t0\t0"), Some("172.17.0.1".to_owned()));
        assert_eq!(v4("eth0\t000011AC\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0"), None);
        assert_eq!(v4("Iface\tDestination\tGateway \tFlags"), None);
        let zeros = "0".repeat(32);
        let v6 = |gateway: &str| gateway_v6(&format!("{zeros} 00 {zeros} 00 {gateway} 00000400 1 0 3 eth0"));
        assert_eq!(v6("fd000000000000000000000000000001"), Some("fd00::1".parse().unwrap()));
        assert_eq!(v6(&zeros), None);
    }
}
