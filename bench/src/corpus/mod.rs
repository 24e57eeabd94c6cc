//! A labelled corpus for detection: a week of about 100,000 benign logins, with attacks among them. It is generated
//! from a seed, so that results can be reproduced.
//!
//! [`world`] defines users and networks, [`benign`] the users' behaviour, [`attacks`] the attacks; none of them knows
//! the rules. [`busy_days`] adds innocent people who cross the rules' thresholds. Signals have only what a node can see. [`replay()`] plays the week to three nodes and their coordinator, and counts attacks found, attacks missed
//! and false alarms. `campanile-bench corpus` prints the result.

mod attacks;
mod benign;
mod busy_days;
mod harm;
mod label;
mod replay;
pub(crate) mod rng;
mod world;

use security::detect::Kind;

pub use label::{Attack, AttackKind, LabelledSignal};
pub use replay::{Score, replay};
pub(crate) use rng::Rng;
use world::World;

/// A week of signals.
pub struct SignalCorpus {
    /// In time order.
    pub items: Vec<LabelledSignal>,
    pub attacks: Vec<Attack>,
}

/// Average number of logins per user.
const LOGINS_A_USER: usize = 20;

impl SignalCorpus {
    /// Generates about `logins` attempts of benign users, with attacks among them.
    pub fn generate(seed: u64, logins: usize) -> Self {
        let world = World::new(seed, (logins / LOGINS_A_USER).max(200));
        let mut benign = benign::Benign::new(&world);
        benign.people(logins);
        benign.others();
        let mut items = benign.items;
        items.extend(busy_days::signals());
        let mut made = benign.logins;
        made.sort_by_cached_key(|login| login.at_ms);
        let mut attacker = attacks::Attacker::new(&world, &made);
        attacker.attack();
        let attacks = attacker.attacks;
        items.append(&mut attacker.items);
        items.sort_by_cached_key(|item| item.signal.at_ms);
        Self { items, attacks }
    }

    /// Login attempts of benign users, including failed ones.
    pub fn benign_logins(&self) -> usize {
        let login = |item: &&LabelledSignal| matches!(item.signal.kind, Kind::LoginSuccess | Kind::LoginFailure);
        self.items.iter().filter(login).filter(|item| item.attack.is_none()).count()
    }
}

/// Whether an alarm is about the large office whose users share one address.
pub fn names_the_office(alarm: &str) -> bool {
    alarm.contains(benign::CROWD) || alarm.contains(&format!("ip={}", benign::office().ip))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use security::detect::Ruleset;

    use super::*;

    #[test]
    fn a_seed_makes_the_same_week_again_and_another_seed_another() {
        let signals =
            |seed| SignalCorpus::generate(seed, 2_000).items.into_iter().map(|item| item.signal).collect::<Vec<_>>();
        assert!(signals(7) == signals(7) && signals(7) != signals(8));
    }

    #[test]
    fn of_the_busy_days_only_the_first_one_of_a_new_office_restricts_people() {
        let corpus = SignalCorpus { items: busy_days::signals(), attacks: Vec::new() };
        let score = replay(&corpus, &Arc::new(Ruleset::shipped()));
        let found = ["A03.ip", "A01.ceiling", "B02.related", "B03.mentions", "D01.user"];
        assert!(found.iter().all(|rule| score.busy_findings.contains(*rule)), "{:?}", score.busy_findings);
        assert!(score.restricted.iter().all(|name| name.starts_with("busy-founder")), "{:?}", score.restricted);
        assert!(!score.restricted.is_empty(), "the count finds those whom a block keeps out");
    }

    #[test]
    fn without_rules_nothing_is_found() {
        let corpus = SignalCorpus::generate(3, 4_000);
        let mut none = Ruleset::shipped();
        none.rules.clear();
        let score = replay(&corpus, &Arc::new(none));
        assert_eq!((score.recall(), score.false_alarms.len()), (0.0, 0));
    }
}
