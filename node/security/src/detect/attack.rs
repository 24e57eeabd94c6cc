//! Which alerts can be parts of one attack, and what an attack is about. Pure.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::alert::Alert;
use super::signal::Field;
use crate::addresses::subscriber_prefix;
use crate::named::named;

named! {
    /// Families of rules that see sides of the same thing. Mutes take these names too.
    AttackKind {
        /// Guessed and stolen passwords, and what came of them.
        Accounts = "accounts",
        /// Forged tokens.
        Tokens = "tokens",
        SignUps = "sign-ups",
        /// Spam.
        Messages = "messages",
        /// Connections and frames that only load the service.
        Floods = "floods",
        /// Data that is read in bulk.
        Copies = "copies",
        /// Strangers at the port between the nodes.
        Peers = "peers",
    }
}

impl AttackKind {
    /// None for rules about the service itself. Each of their findings is an incident of its own.
    pub fn of(family: &str) -> Option<Self> {
        Some(match family {
            "A01" | "A02" | "A03" | "A04" | "A05" | "A06" | "A07" | "A08" | "A11" => Self::Accounts,
            "A09" => Self::Tokens,
            "A10" => Self::SignUps,
            "B01" | "B02" | "B03" | "B06" => Self::Messages,
            "B04" | "B05" => Self::Floods,
            "D01" | "D02" | "D04" | "D07" => Self::Copies,
            "N01" => Self::Peers,
            _ => return None,
        })
    }

    /// True if a false alarm of this kind lets its rules trust the address. Otherwise they may trust the user, if
    /// [`Self::trusts_users`].
    pub fn trusts_addresses(self) -> bool {
        !matches!(self, Self::Messages | Self::Copies)
    }

    /// False where the user is the one in danger: trust would leave the account unprotected.
    pub fn trusts_users(self) -> bool {
        matches!(self, Self::Messages | Self::Floods)
    }
}

/// The one spelling of an address, or of the network of one subscriber. Other texts stay as they are.
pub fn source_name(text: &str) -> String {
    let address = text.split('/').next().and_then(|address| address.parse().ok());
    address.map_or_else(|| text.to_owned(), |address| subscriber_prefix(address).to_string())
}

/// The rule of incidents that a person has declared.
pub const DECLARED: &str = "declared";

/// The rule about vulnerable components.
const VULNERABILITY: &str = "V01";

/// True for rules that see an attack from many addresses piece by piece, one address or password at a time.
fn is_spread(family: &str) -> bool {
    matches!(family, "A02" | "A03" | "A04" | "A05" | "A09" | "A10" | "A11" | "B04" | "B05" | "N01")
}

/// An attack from many addresses goes on if the next one follows within this time, in milliseconds.
const NEXT_ADDRESS_MS: u64 = 30 * 60 * 1_000;
/// The time in which an alert about the same user belongs to the attack, in milliseconds.
const SAME_USER_MS: u64 = 24 * 3_600 * 1_000;

/// The most addresses, and the most users, that are kept of one incident.
const KEPT: usize = 2_000;

/// What an incident is about, by its alerts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AttackSubjects {
    pub app: Option<String>,
    /// What staff has written who declared the incident.
    pub reported: Option<String>,
    /// The name of the vulnerability, such as `CVE-2026-1234`.
    pub advisory: Option<String>,
    kinds: BTreeSet<AttackKind>,
    /// In the order of the alerts.
    pub addresses: Vec<String>,
    /// Users whose accounts were attacked or used. Some of the names may not exist.
    pub users: Vec<String>,
    /// Users that an alert was about, not only among others.
    pub suspects: Vec<String>,
    /// Users whose accounts or data were reached.
    affected: BTreeSet<String>,
    is_spread: bool,
    /// The time of the last alert, Unix milliseconds.
    last_ms: u64,
}

impl AttackSubjects {
    pub fn add(&mut self, alert: &Alert, at_ms: u64) {
        self.app = self.app.take().or_else(|| app_of(alert).map(str::to_owned));
        if alert.rule == DECLARED {
            self.reported = self.reported.take().or_else(|| alert.facts.reason.as_deref().map(str::to_owned));
        }
        if alert.family() == VULNERABILITY {
            self.advisory = self.advisory.take().or_else(|| alert.facts.object.as_deref().map(str::to_owned));
        }
        self.kinds.extend(AttackKind::of(alert.family()));
        self.is_spread |= is_spread(alert.family());
        self.last_ms = self.last_ms.max(at_ms);
        add_new(&mut self.addresses, address_of(alert));
        add_new(&mut self.users, alert.subjects());
        add_new(&mut self.suspects, alert.key_value(Field::Subject).map(str::to_owned));
        if alert.reaches_users() {
            self.affected.extend(alert.subjects());
        }
    }

    /// Adds those of an incident that was merged into this one.
    pub fn merge(&mut self, other: &Self) {
        self.app = self.app.take().or_else(|| other.app.clone());
        self.kinds.extend(&other.kinds);
        self.is_spread |= other.is_spread;
        self.last_ms = self.last_ms.max(other.last_ms);
        add_new(&mut self.addresses, other.addresses.iter().cloned());
        add_new(&mut self.users, other.users.iter().cloned());
        add_new(&mut self.suspects, other.suspects.iter().cloned());
        self.affected.extend(other.affected.iter().cloned());
    }

    pub fn affected(&self) -> u64 {
        self.affected.len() as u64
    }

    /// The kinds of attack that staff judges with the incident.
    pub fn kinds(&self) -> impl Iterator<Item = AttackKind> + '_ {
        self.kinds.iter().copied()
    }

    /// True if the alert, which was raised now, belongs to this attack: it is of the same kind and app, and it is about
    /// the same address or user, or another piece of an attack that is under way.
    pub fn includes(&self, alert: &Alert, now_ms: u64) -> bool {
        let is_same_kind = AttackKind::of(alert.family()).is_some_and(|kind| self.kinds.contains(&kind));
        let is_same_app = match (app_of(alert), &self.app) {
            (Some(app), Some(own)) => app == own,
            _ => true,
        };
        if !is_same_kind || !is_same_app {
            return false;
        }
        let quiet_ms = now_ms.saturating_sub(self.last_ms);
        let has_address = address_of(alert).is_some_and(|address| self.addresses.contains(&address));
        let has_user = || alert.subjects().iter().any(|user| self.users.contains(user));
        let goes_on = self.is_spread && is_spread(alert.family()) && quiet_ms < NEXT_ADDRESS_MS;
        has_address || goes_on || (quiet_ms < SAME_USER_MS && has_user())
    }
}

/// True for alerts that can be parts of one attack although they have no address and no user in common.
pub fn is_piece(alert: &Alert) -> bool {
    is_spread(alert.family())
}

fn app_of(alert: &Alert) -> Option<&str> {
    alert.key_value(Field::App).or(alert.facts.app.as_deref())
}

fn address_of(alert: &Alert) -> Option<String> {
    let address = alert.key_value(Field::Ip).map(str::to_owned);
    address.or_else(|| alert.facts.ip.map(|ip| ip.to_string()))
}

fn add_new(known: &mut Vec<String>, new: impl IntoIterator<Item = String>) {
    for value in new {
        if known.len() < KEPT && !known.contains(&value) {
            known.push(value);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::detect::SignalFacts;
    use crate::detect::alert::tests::alert;

    const MINUTE_MS: u64 = 60_000;

    fn from(rule: &str, address: &str) -> Alert {
        let facts = SignalFacts { app: Some("main".into()), ip: address.parse().ok(), ..SignalFacts::default() };
        Alert { key: vec![(Field::Ip, address.to_owned())], facts, ..alert(rule) }
    }

    fn about(rule: &str, user: &str, address: &str) -> Alert {
        let key = vec![(Field::App, "main".to_owned()), (Field::Subject, user.to_owned())];
        Alert { key, ..from(rule, address) }
    }

    #[test]
    fn an_attack_goes_on_from_other_addresses_and_with_other_rules() {
        let mut attack = AttackSubjects::default();
        attack.add(&from("A03.ip", "203.0.113.1"), 0);
        assert!(attack.includes(&from("A03.ip", "203.0.113.2"), MINUTE_MS));
        assert!(attack.includes(&from("A11", "203.0.113.3"), MINUTE_MS));
        attack.add(&from("A03.ip", "203.0.113.2"), 29 * MINUTE_MS);
        assert!(attack.includes(&from("A02", "203.0.113.4"), 58 * MINUTE_MS), "as long as it goes on");
        assert!(attack.includes(&about("A05.ip", "clara", "203.0.113.1"), 500 * MINUTE_MS), "what came of it");
        assert_eq!((attack.addresses.len(), attack.affected()), (2, 0));
        attack.add(&about("A05.ip", "clara", "203.0.113.1"), 30 * MINUTE_MS);
        assert_eq!(
            (attack.addresses.len(), attack.affected(), &attack.suspects[..]),
            (2, 1, &["clara".to_owned()][..])
        );
    }

    #[test]
    fn attacks_that_have_nothing_in_common_stay_apart() {
        let mut attack = AttackSubjects::default();
        attack.add(&from("A03.ip", "203.0.113.1"), 0);
        assert!(!attack.includes(&from("A03.ip", "198.51.100.1"), 31 * MINUTE_MS), "it was over");
        assert!(!attack.includes(&from("B05", "203.0.113.1"), MINUTE_MS), "of another kind");
        assert!(!attack.includes(&about("A07", "dora", "198.51.100.1"), MINUTE_MS), "one user's own matter");
        let mut other = from("A03.ip", "198.51.100.1");
        other.facts.app = Some("shop".into());
        assert!(!attack.includes(&other, MINUTE_MS), "another app");
        assert!(!attack.includes(&from("V01", "203.0.113.1"), MINUTE_MS));
        let mut spam = AttackSubjects::default();
        spam.add(&about("B01.burst", "eve", "203.0.113.1"), 0);
        assert!(spam.includes(&about("B01.sustained", "eve", "203.0.113.9"), MINUTE_MS));
        assert!(!spam.includes(&about("B01.burst", "mallory", "203.0.113.9"), MINUTE_MS));
    }

    #[test]
    fn a_merged_attack_keeps_all_addresses_and_users() {
        let mut attack = AttackSubjects::default();
        attack.add(&from("A03.ip", "203.0.113.1"), 0);
        let mut other = AttackSubjects::default();
        other.add(&about("A05.ip", "clara", "203.0.113.2"), 5);
        attack.merge(&other);
        assert_eq!(attack.addresses, ["203.0.113.1", "203.0.113.2"]);
        assert!(attack.users.contains(&"clara".to_owned()) && attack.affected() == 1);
        assert!(attack.includes(&about("A06", "clara", "198.51.100.1"), MINUTE_MS));
    }
}
