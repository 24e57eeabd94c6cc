//! Finds addresses that stand for many clients although `[client] proxies` does not name them: a forgotten proxy, or a
//! gateway that puts its own address in place of the clients', as networks of containers do. Blocking such an
//! address as one attacker would lock everybody out.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::hash::{BuildHasher, Hash, RandomState};
use std::net::IpAddr;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

/// The present period counts, and the one before.
const PERIOD: Duration = Duration::from_secs(24 * 3_600);
/// So many users show that an address is not one person's.
const USERS_MIN: usize = 10;
/// So many requests show that a proxy names its clients in each of them.
const REQUESTS_MIN: u64 = 10;
/// Limits of the memory for one period. What comes on top is not counted.
const ADDRESSES_MAX: usize = 1_000;
const USERS_MAX: usize = 20_000;

/// An address that stands for many clients, and that the operator should look at.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedAddress {
    pub address: IpAddr,
    /// Users who tried to log in from there, and all who tried, in a day.
    pub users: usize,
    pub of_users: usize,
    /// It is a proxy that names its clients, but it is not trusted to do so.
    pub names_clients: bool,
}

/// The users of one address. Public addresses are counted together.
#[derive(Debug, Default)]
struct Origin {
    /// A hash of each user who tried to log in, and whether one succeeded.
    users: HashMap<u64, bool>,
    accepted: usize,
}

#[derive(Debug, Default, Clone, Copy)]
struct Requests {
    /// With a header that names a client.
    forwarded: u64,
    direct: u64,
}

#[derive(Debug, Default)]
struct PeriodCounts {
    origins: HashMap<Option<IpAddr>, Origin>,
    users: usize,
    accepted: usize,
    requests: HashMap<IpAddr, Requests>,
    all_requests: u64,
}

impl PeriodCounts {
    fn add_login(&mut self, origin: Option<IpAddr>, user: u64, accepted: bool) {
        let is_new = !self.origins.contains_key(&origin);
        if is_new && self.origins.len() >= ADDRESSES_MAX {
            return;
        }
        let known = self.origins.entry(origin).or_default();
        match known.users.entry(user) {
            Entry::Occupied(mut before) if accepted && !*before.get() => {
                before.insert(true);
            }
            Entry::Occupied(_) => return,
            Entry::Vacant(_) if self.users >= USERS_MAX => return,
            Entry::Vacant(new) => {
                new.insert(accepted);
                self.users += 1;
            }
        }
        known.accepted += usize::from(accepted);
        self.accepted += usize::from(accepted);
    }

    fn add_request(&mut self, ip: IpAddr, names_client: bool) {
        self.all_requests += 1;
        if self.requests.len() >= ADDRESSES_MAX && !self.requests.contains_key(&ip) {
            return;
        }
        let requests = self.requests.entry(ip).or_default();
        if names_client {
            requests.forwarded += 1;
        } else {
            requests.direct += 1;
        }
    }

    /// Most users who logged in came from this address.
    fn has_most_users(&self, ip: IpAddr) -> bool {
        let accepted = self.origins.get(&Some(ip)).map_or(0, |origin| origin.accepted);
        accepted >= USERS_MIN && accepted * 2 > self.accepted
    }

    /// A visitor can write such a header, too. So a public address counts only if most requests come from there.
    fn names_clients(&self, ip: IpAddr) -> bool {
        let Requests { forwarded, direct } = self.requests.get(&ip).copied().unwrap_or_default();
        forwarded >= REQUESTS_MIN && direct * 20 <= forwarded && (is_private(ip) || forwarded * 2 > self.all_requests)
    }
}

/// What is known about the clients' addresses. It is pure: the time comes with each call.
#[derive(Debug)]
pub(super) struct AddressUse {
    /// The gateways of this machine. A client whose address is one of them came through it, and its own is hidden.
    gateways: Vec<IpAddr>,
    hasher: RandomState,
    begun: Instant,
    now: PeriodCounts,
    before: PeriodCounts,
}

impl AddressUse {
    pub(super) fn new(gateways: Vec<IpAddr>, now: Instant) -> Self {
        let hasher = RandomState::new();
        Self { gateways, hasher, begun: now, now: PeriodCounts::default(), before: PeriodCounts::default() }
    }

    pub(super) fn on_login(&mut self, ip: IpAddr, user: impl Hash, accepted: bool, now: Instant) {
        self.rotate(now);
        let user = self.hasher.hash_one(user);
        self.now.add_login(Some(ip).filter(|ip| is_private(*ip)), user, accepted);
    }

    pub(super) fn on_request(&mut self, ip: IpAddr, names_client: bool, now: Instant) {
        self.rotate(now);
        self.now.add_request(ip, names_client);
    }

    fn rotate(&mut self, now: Instant) {
        if now.saturating_duration_since(self.begun) >= PERIOD {
            self.begun = now;
            self.before = std::mem::take(&mut self.now);
        }
    }

    /// True if the address stands for many clients, so that it must not be judged as one.
    pub(super) fn is_shared(&self, ip: IpAddr) -> bool {
        let has_most = || [&self.now, &self.before].into_iter().any(|period| period.has_most_users(ip));
        is_private(ip) && (self.gateways.contains(&ip) || has_most())
    }

    /// What the operator should know about an address.
    pub(super) fn finding(&self, address: IpAddr) -> Option<SharedAddress> {
        let period = self.latest();
        let names_clients = period.names_clients(address);
        let users = period.origins.get(&Some(address)).map_or(0, |origin| origin.users.len());
        let is_found = names_clients || users > 0 && self.is_shared(address);
        is_found.then_some(SharedAddress { address, users, of_users: period.users, names_clients })
    }

    /// The finding that concerns most users.
    pub(super) fn most_shared(&self) -> Option<SharedAddress> {
        let period = self.latest();
        let addresses = period.origins.keys().flatten().chain(period.requests.keys());
        let found = addresses.filter_map(|address| self.finding(*address));
        found.max_by_key(|shared| (shared.users, shared.names_clients, shared.address))
    }

    fn latest(&self) -> &PeriodCounts {
        if self.now.users > 0 || self.now.all_requests > 0 { &self.now } else { &self.before }
    }
}

/// An address of a local network. Loopback is none: programs on this machine use it.
fn is_private(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => {
            let [a, b, ..] = ip.octets();
            ip.is_private() || ip.is_link_local() || a == 100 && (64..128).contains(&b)
        }
        IpAddr::V6(ip) => ip.is_unique_local() || ip.is_unicast_link_local(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GATEWAY: [u8; 4] = [172, 17, 0, 1];

    fn observed(gateways: &[[u8; 4]]) -> (AddressUse, Instant) {
        let begun = Instant::now();
        (AddressUse::new(gateways.iter().map(|ip| IpAddr::from(*ip)).collect(), begun), begun)
    }

    #[test]
    fn the_gateway_of_a_container_is_no_attacker_even_if_no_login_succeeds() {
        let (mut seen, now) = observed(&[GATEWAY]);
        (0..20).for_each(|user| seen.on_login(GATEWAY.into(), user, false, now));
        assert!(seen.is_shared(GATEWAY.into()) && !seen.is_shared([172, 17, 0, 2].into()));
        let expected = SharedAddress { address: GATEWAY.into(), users: 20, of_users: 20, names_clients: false };
        assert_eq!(seen.most_shared(), Some(expected));
    }

    #[test]
    fn an_address_that_most_users_come_from_is_no_attacker_and_one_that_tries_names_is() {
        let (mut seen, now) = observed(&[]);
        let (office, attacker, public) = ([10, 0, 0, 2].into(), [10, 0, 0, 3].into(), [203, 0, 113, 9].into());
        (0..30).for_each(|user| seen.on_login(office, user, true, now));
        (0..500).for_each(|user| seen.on_login(attacker, user, user < 5, now));
        (100..120).for_each(|user| seen.on_login(public, user, true, now));
        assert!(seen.is_shared(office) && !seen.is_shared(attacker) && !seen.is_shared(public));
        // The next morning begins with those who mistype.
        seen.on_login(office, 1, false, now + PERIOD);
        assert!(seen.is_shared(office));
        seen.on_login(office, 1, false, now + 2 * PERIOD);
        assert!(!seen.is_shared(office));
    }

    #[test]
    fn a_proxy_names_a_client_in_each_request_and_a_visitor_is_not_taken_for_one() {
        let (mut seen, now) = observed(&[]);
        let (proxy, visitor) = (IpAddr::from([10, 0, 0, 2]), IpAddr::from([203, 0, 113, 9]));
        (0..50).for_each(|_| seen.on_request(visitor, true, now));
        (0..60).for_each(|_| seen.on_request([203, 0, 113, 10].into(), false, now));
        assert_eq!(seen.most_shared(), None);
        (0..10).for_each(|_| seen.on_request(proxy, true, now));
        let found = seen.most_shared().unwrap();
        assert_eq!((found.address, found.names_clients), (proxy, true));
        assert!(!seen.is_shared(proxy), "a client that writes a header is judged all the same");
    }
}
