//! Finds more activity of an attacker from known clues: addresses lead to devices, devices to addresses. Pure.
//!
//! Users on devices that are known to be theirs are not followed. A shared address is not among the resulting networks, and
//! makes nobody a victim (ADR 186).

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use chat::ids::{AppId, DeviceId, UserId};
use chat::limits;
use ipnet::IpNet;
use storage::audit::BlindIndex;

use crate::addresses::subscriber_prefix;
use crate::detect::shared::AddressUsers;
use crate::envelope::{Index, Indexed, net_of};
use crate::record::Visit;

/// A device guesses if it has failed at this many accounts.
const GUESSED_ACCOUNTS: usize = 5;
/// A login is part of an attack if its address has this many failures within this time of it, in milliseconds.
const NEAR_FAILURES: usize = 5;
const NEAR_MS: u64 = 3_600_000;

/// A device that came within this time before a login is not yet the user's own, in milliseconds.
pub const RECENT_DEVICE_MS: u64 = 24 * 3_600_000;

type UserDevice = (Option<UserId>, DeviceId);

/// What a visitor has achieved.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VisitResult {
    Refused,
    /// The visitor was in the account, in a way that the search is about.
    Entered,
    Other,
}

/// The reason to take a login on a new device for the attacker's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Suspicion {
    /// The device was in the alert, or has guessed.
    Device,
    /// It only came from the attacker's address, during the attack.
    Address,
}

/// A fact by which records are searched.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Clue {
    Ip(IpAddr),
    /// Searched by the larger network that logs are indexed by. Visits outside this one are ignored.
    Net(IpNet),
    Device(AppId, DeviceId),
    User(AppId, UserId),
    /// Credentials of an administrator, as a fingerprint.
    Staff(String),
}

impl Clue {
    pub fn index(&self, index: &BlindIndex) -> Index {
        let (of, tenant, value) = match self {
            Self::Ip(ip) => (Indexed::Ip, "", ip.to_string()),
            Self::Net(net) => (Indexed::Net, "", net_of(net.network())),
            Self::Device(app, device) => (Indexed::Device, app.as_str(), device.to_string()),
            Self::User(app, user) => (Indexed::User, app.as_str(), user.to_string()),
            Self::Staff(by) => (Indexed::By, "", by.clone()),
        };
        Index { of, value: index.of(tenant, of.as_str(), &value) }
    }
}

/// The state of a search.
#[derive(Debug, Default)]
pub struct Pivot {
    seen: BTreeSet<Clue>,
    next: Vec<Clue>,
    /// Users are followed to their other addresses too, because they are suspects, not victims.
    follow_users: bool,
    ips: BTreeSet<IpAddr>,
    devices: BTreeSet<DeviceId>,
    subjects: BTreeSet<UserId>,
    /// The times of logins on known devices, and on new ones.
    known_logins: BTreeMap<IpAddr, BTreeMap<UserDevice, u64>>,
    first_logins: BTreeMap<UserDevice, u64>,
    /// Addresses that the alerts know to be shared.
    shared: BTreeSet<IpAddr>,
    /// The devices of the alerts.
    alerted: BTreeSet<DeviceId>,
    /// The accounts at which each device has failed, and the times of failures of each subscriber.
    tried: BTreeMap<DeviceId, BTreeSet<UserId>>,
    failures: BTreeMap<IpAddr, BTreeSet<u64>>,
}

impl Pivot {
    pub fn new(clues: impl IntoIterator<Item = Clue>, follow_users: bool) -> Self {
        let mut pivot = Self { follow_users, ..Self::default() };
        for clue in clues {
            match &clue {
                Clue::Ip(ip) => _ = pivot.ips.insert(*ip),
                Clue::Device(_, device) => _ = pivot.devices.insert(device.clone()),
                Clue::Net(_) | Clue::User(..) | Clue::Staff(_) => {}
            }
            pivot.follow(clue);
        }
        Self { alerted: pivot.devices.clone(), ..pivot }
    }

    #[must_use]
    pub fn with_shared(self, addresses: impl Iterator<Item = IpAddr>) -> Self {
        Self { shared: addresses.map(subscriber_prefix).collect(), ..self }
    }

    /// The search has only recent logins, so their age does not matter.
    fn is_shared(&self, ip: IpAddr) -> bool {
        let ip = subscriber_prefix(ip);
        let mut users = AddressUsers::default();
        for (own @ (user, device), at_ms) in self.known_logins.get(&ip).into_iter().flatten() {
            if !self.is_attackers(device) && self.first_logins.get(own).is_none_or(|ms| ms + RECENT_DEVICE_MS < *at_ms)
            {
                users.note(ip, user, device, *at_ms);
            }
        }
        self.shared.contains(&ip) || users.is_shared(ip, None, 0)
    }

    fn is_attackers(&self, device: &DeviceId) -> bool {
        self.alerted.contains(device) || self.tried.get(device).is_some_and(|users| users.len() >= GUESSED_ACCOUNTS)
    }

    /// Judges a login on a new device, once all records are observed.
    pub fn suspicion(&self, ip: IpAddr, device: Option<&DeviceId>, time_ms: u64) -> Option<Suspicion> {
        if device.is_some_and(|device| self.is_attackers(device)) {
            return Some(Suspicion::Device);
        }
        let near = self.failures.get(&subscriber_prefix(ip))?.range(time_ms.saturating_sub(NEAR_MS)..time_ms + NEAR_MS);
        (near.count() >= NEAR_FAILURES && !self.is_shared(ip)).then_some(Suspicion::Address)
    }

    fn follow(&mut self, clue: Clue) {
        if self.seen.len() < limits::DETECT_ALERT_VALUES && self.seen.insert(clue.clone()) {
            self.next.push(clue);
        }
    }

    /// The clues to search by next. Empty at the end.
    pub fn take_next(&mut self) -> Vec<Clue> {
        std::mem::take(&mut self.next)
    }

    /// True if a clue leads to the visit. A search by network also finds records of others.
    pub fn is_connected(&self, visit: &Visit) -> bool {
        let ip = visit.ip.to_canonical();
        self.seen.iter().any(|clue| match clue {
            Clue::Ip(known) => *known == ip,
            Clue::Net(net) => net.contains(&ip),
            Clue::Device(app, id) => {
                visit.app.as_ref() == Some(app) && visit.device.as_ref().is_some_and(|device| device.id == *id)
            }
            Clue::User(app, user) => visit.app.as_ref() == Some(app) && visit.user.as_ref() == Some(user),
            Clue::Staff(_) => true,
        })
    }

    /// Adds a record that was found.
    pub fn observe(&mut self, visit: &Visit, result: VisitResult, time_ms: u64) {
        if !self.is_connected(visit) {
            return;
        }
        let ip = visit.ip.to_canonical();
        let device = visit.device.as_ref().zip(visit.app.as_ref());
        let is_known = visit.new_device == Some(false);
        if let Some((device, _)) = device.filter(|_| result != VisitResult::Refused && visit.new_device.is_some()) {
            let logins = if is_known {
                self.known_logins.entry(subscriber_prefix(ip)).or_default()
            } else {
                &mut self.first_logins
            };
            let last_ms = logins.entry((visit.user.clone(), device.id.clone())).or_default();
            *last_ms = time_ms.max(*last_ms);
        }
        if !is_known && result == VisitResult::Refused {
            self.failures.entry(subscriber_prefix(ip)).or_default().insert(time_ms);
            if let Some((device, _)) = device {
                self.tried.entry(device.id.clone()).or_default().extend(visit.user.clone());
            }
        }
        let is_followed =
            device.is_some_and(|(device, app)| self.seen.contains(&Clue::Device(app.clone(), device.id.clone())));
        if is_known && !is_followed && !self.follow_users {
            return;
        }
        let logged_in = result == VisitResult::Entered;
        self.ips.insert(ip);
        self.follow(Clue::Ip(ip));
        if let Some((device, app)) = device {
            self.devices.insert(device.id.clone());
            self.follow(Clue::Device(app.clone(), device.id.clone()));
        }
        if let Some((user, app)) = visit.user.clone().filter(|_| logged_in).zip(visit.app.clone()) {
            self.subjects.insert(user.clone());
            if self.follow_users {
                self.follow(Clue::User(app, user));
            }
        }
    }

    /// The values `cidrs`, `subjects` and `devices`.
    pub fn results(&self) -> BTreeMap<String, Vec<String>> {
        let cidr = |ip: &IpAddr| match ip {
            IpAddr::V4(ip) => format!("{ip}/32"),
            // A subscriber has at least a /64 and changes addresses within it.
            IpAddr::V6(ip) => {
                let [a, b, c, d, ..] = ip.segments();
                format!("{a:x}:{b:x}:{c:x}:{d:x}::/64")
            }
        };
        let mut cidrs: Vec<String> = self.ips.iter().filter(|ip| !self.is_shared(**ip)).map(cidr).collect();
        cidrs.dedup();
        let mut subjects: Vec<String> = self.subjects.iter().map(ToString::to_string).collect();
        let mut devices: Vec<String> = self.devices.iter().map(ToString::to_string).collect();
        let mut results = BTreeMap::new();
        for (name, values) in [("cidrs", &mut cidrs), ("subjects", &mut subjects), ("devices", &mut devices)] {
            values.truncate(limits::DETECT_ALERT_VALUES);
            results.insert(name.to_owned(), std::mem::take(values));
        }
        results
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::DeviceRecord;

    fn visit(ip: &str, user: &str, device: &str, new_device: bool) -> Visit {
        let device = DeviceRecord {
            id: DeviceId::new(device).unwrap(),
            platform: "web".to_owned(),
            name: String::new(),
            features: Vec::new(),
        };
        Visit {
            app: Some(AppId::new("main").unwrap()),
            user: Some(UserId::new(user).unwrap()),
            session: None,
            ip: ip.parse().unwrap(),
            port: 1,
            user_agent: String::new(),
            agent: None,
            tls: None,
            network: None,
            new_device: Some(new_device),
            device: Some(device),
            consented: Default::default(),
        }
    }

    fn ip(text: &str) -> Clue {
        Clue::Ip(text.parse().unwrap())
    }

    #[test]
    fn an_address_leads_to_the_device_and_the_device_to_its_other_addresses() {
        let mut pivot = Pivot::new([ip("203.0.113.9")], false);
        assert_eq!(pivot.take_next(), [ip("203.0.113.9")]);
        pivot.observe(&visit("203.0.113.9", "alice", "evil", true), VisitResult::Entered, 1);
        pivot.observe(&visit("203.0.113.9", "bob", "evil", true), VisitResult::Refused, 1);
        let device = Clue::Device(AppId::new("main").unwrap(), DeviceId::new("evil").unwrap());
        assert_eq!(pivot.take_next(), [device]);
        pivot.observe(&visit("2001:db8:1:2:3::4", "carol", "evil", false), VisitResult::Entered, 1);
        assert_eq!(pivot.take_next().len(), 1);
        let given = pivot.results();
        assert_eq!(given["cidrs"], ["203.0.113.9/32", "2001:db8:1:2::/64"]);
        assert_eq!(given["subjects"], ["alice", "carol"], "bob was tried, and not opened");
        assert_eq!(given["devices"], ["evil"]);
    }

    #[test]
    fn people_on_their_own_devices_are_not_followed_and_their_address_is_theirs() {
        let mut pivot = Pivot::new([ip("198.51.100.1"), ip("203.0.113.9")], false);
        pivot.take_next();
        for (number, user) in ["ann", "bea", "cid"].into_iter().enumerate() {
            pivot.observe(&visit("198.51.100.1", user, &format!("own{number}"), false), VisitResult::Entered, 1);
        }
        assert_eq!(pivot.take_next(), []);
        let given = pivot.results();
        assert_eq!(given["cidrs"], ["203.0.113.9/32"]);
        assert!(given["subjects"].is_empty() && given["devices"].is_empty());
    }

    #[test]
    fn a_new_device_is_suspected_for_its_own_guesses_or_for_an_address_that_is_not_shared() {
        let office = "198.51.100.1";
        for (colleagues, back_ms, of_laptop) in [
            (2, 2 * RECENT_DEVICE_MS, Some(Suspicion::Address)),
            (3, 2, Some(Suspicion::Address)),
            (3, 2 * RECENT_DEVICE_MS, None),
        ] {
            let mut pivot = Pivot::new([ip(office)], false);
            for number in 1..=colleagues {
                let name = format!("colleague{number}");
                pivot.observe(&visit(office, &name, &name, true), VisitResult::Entered, 1);
                pivot.observe(&visit(office, &name, &name, false), VisitResult::Other, back_ms);
            }
            for number in 1..=5 {
                pivot.observe(&visit(office, &format!("name{number}"), "evil", true), VisitResult::Refused, number);
            }
            let of = |device, time_ms| {
                pivot.suspicion(office.parse().unwrap(), DeviceId::new(device).ok().as_ref(), time_ms)
            };
            assert_eq!(
                [of("evil", 9), of("laptop", 9), of("laptop", 2 * NEAR_MS)],
                [Some(Suspicion::Device), of_laptop, None]
            );
        }
    }

    #[test]
    fn a_suspect_is_followed_wherever_it_was() {
        let app = AppId::new("main").unwrap();
        let user = UserId::new("mal").unwrap();
        let mut pivot = Pivot::new([Clue::User(app, user)], true);
        pivot.take_next();
        pivot.observe(&visit("203.0.113.9", "mal", "own", false), VisitResult::Entered, 1);
        assert_eq!(pivot.results()["cidrs"], ["203.0.113.9/32"]);
    }
}
