//! Decides whether an address stands for several people. Rules, playbooks and searches all ask here (ADR 186). Pure.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::IpAddr;

use super::signal::AsnKind;
use crate::addresses::subscriber_prefix;

/// An address is shared if this many users have logged in there, each on a known device of their own.
const USERS: usize = 3;
/// The time for which such a login counts: a week, in milliseconds.
const LOGIN_COUNTS_MS: u64 = 7 * 24 * 3_600 * 1_000;
/// When a generation has this many addresses, the one before it is forgotten.
const ADDRESSES: usize = 50_000;

#[derive(Debug, Clone, Copy, Default)]
struct KnownLogin {
    user: u32,
    device: u32,
    /// 0 in an empty place.
    at_ms: u64,
}

/// The latest logins on known devices at each address.
#[derive(Debug, Default)]
pub struct AddressUsers {
    recent: HashMap<IpAddr, [KnownLogin; USERS]>,
    earlier: HashMap<IpAddr, [KnownLogin; USERS]>,
}

fn short_hash(value: impl Hash) -> u32 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish() as u32
}

impl AddressUsers {
    /// Notes a login on a known device. One that has just joined an older device of its account is not: an intruder with
    /// three accounts would make his own address shared.
    pub fn note(&mut self, ip: IpAddr, user: impl Hash, device: impl Hash, at_ms: u64) {
        let ip = subscriber_prefix(ip);
        if self.recent.len() >= ADDRESSES {
            self.earlier = std::mem::take(&mut self.recent);
        }
        let logins = self.recent.entry(ip).or_insert_with(|| self.earlier.remove(&ip).unwrap_or_default());
        let new = KnownLogin { user: short_hash(user), device: short_hash(device), at_ms };
        // One machine with many accounts is one person, and so is one account on many machines.
        for same in logins.iter_mut().filter(|login| login.user == new.user || login.device == new.device) {
            *same = KnownLogin::default();
        }
        logins.sort_by_key(|login| login.at_ms);
        logins[0] = new;
    }

    /// `kind` is that of the address's network, if the table of rules has it.
    pub fn is_shared(&self, ip: IpAddr, kind: Option<AsnKind>, now_ms: u64) -> bool {
        let ip = subscriber_prefix(ip);
        let counts = |login: &KnownLogin| login.at_ms > now_ms.saturating_sub(LOGIN_COUNTS_MS);
        matches!(kind, Some(AsnKind::Carrier | AsnKind::Office))
            || self.recent.get(&ip).or_else(|| self.earlier.get(&ip)).is_some_and(|logins| logins.iter().all(counts))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_takes_three_people_with_a_device_each_within_a_week() {
        let ip = |last: u8| format!("2001:db8::{last}").parse().unwrap();
        for (logins, now_ms, is_shared) in [
            (["a1", "b2", "c3", "a1"], 9, true),
            (["a1", "b2", "c3", "a1"], LOGIN_COUNTS_MS + 9, false),
            (["a1", "b1", "c1", "d2"], 9, false),
            (["a1", "a2", "a3", "b4"], 9, false),
        ] {
            let mut users = AddressUsers::default();
            for (at, login) in (1..).zip(logins) {
                users.note(ip(at), &login[..1], &login[1..], at.into());
            }
            assert_eq!(users.is_shared(ip(9), None, now_ms), is_shared, "{logins:?} at {now_ms}");
        }
    }
}
