//! Counts the innocent people whom the shipped playbooks would restrict without asking anybody.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use security::detect::{Alert, Flag, Kind};
use security::playbook::{Playbook, Verb, shipped};
use security::response::automatic_steps;

use super::label::LabelledSignal;

pub(super) struct Harm {
    playbooks: Vec<Playbook>,
    /// The time until which an address is blocked or slowed, in milliseconds.
    closed: BTreeMap<IpAddr, u64>,
    /// The same for accounts that admit no new device.
    locked: BTreeMap<String, u64>,
    pub(super) restricted: BTreeSet<String>,
}

impl Harm {
    pub(super) fn new() -> Self {
        Self { playbooks: shipped(), closed: BTreeMap::new(), locked: BTreeMap::new(), restricted: BTreeSet::new() }
    }

    /// `is_false`: no attacker has caused the alert.
    pub(super) fn answer(&mut self, alert: &Alert, is_false: bool) {
        for (step, targets) in automatic_steps(&self.playbooks, alert) {
            let until_ms = alert.at_ms + step.ttl_ms.unwrap_or_default();
            match step.verb {
                Verb::NetBlock | Verb::NetThrottle => self.closed.extend(alert.facts.ip.map(|ip| (ip, until_ms))),
                Verb::AccountLock if step.costs_owner_nothing() => {
                    self.locked.extend(targets.into_iter().map(|user| (user, until_ms)));
                }
                Verb::AccountChallenge | Verb::NetChallenge | Verb::NotifyUser => {}
                verb if is_false && !verb.limits().harmless => self.restricted.extend(alert.subjects()),
                _ => {}
            }
        }
    }

    /// A block or a lock affects every login from a new device, also that of an innocent user.
    pub(super) fn observe(&mut self, LabelledSignal { signal, attack }: &LabelledSignal) {
        let facts = &signal.facts;
        let Some(user) = facts.subject.as_deref().filter(|_| attack.is_none() && signal.kind == Kind::LoginSuccess)
        else {
            return;
        };
        let ends = facts.ip.and_then(|ip| self.closed.get(&ip)).into_iter().chain(self.locked.get(user));
        if !facts.flags.has(Flag::KnownDevice) && ends.max().is_some_and(|until_ms| signal.at_ms < *until_ms) {
            self.restricted.insert(user.to_owned());
        }
    }
}
