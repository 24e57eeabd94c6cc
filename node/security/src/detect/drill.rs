//! The signals of a drill: those of a rule's positive trace, with users, networks and nodes that do not exist. Rules
//! count drills separately ([`Flag::Drill`]), and everything that follows from a drill has the flag too.

use std::net::{IpAddr, Ipv6Addr};

use chat::ids::NodeId;

use super::rule::{Rule, Ruleset};
use super::signal::{Flag, Kind, Signal, SignalFacts};
use super::trace::positive_signals;

/// Names that no real app, user, group or device has.
#[derive(Debug, Clone)]
pub struct DrillNamespace {
    /// Eight hexadecimal digits, so that two drills do not mix.
    pub name: String,
}

/// Signals that make the rule fire, the last one at `now_ms`. None if only silence does.
pub fn signals(rules: &Ruleset, rule: &str, namespace: &DrillNamespace, now_ms: u64) -> Option<Vec<Signal>> {
    let mut signals = positive_signals(rules.rule(rule)?.id.as_ref())?;
    let last_ms = signals.last()?.at_ms;
    for signal in &mut signals {
        signal.at_ms = now_ms.saturating_sub(last_ms - signal.at_ms);
        // The reason stays, because it may be the name of a rule.
        signal.facts = namespace.rename_facts(std::mem::take(&mut signal.facts));
    }
    Some(signals)
}

/// The best rule for a drill of a playbook: the gravest one that can be played, then the surest.
pub fn rule_for(rules: &Ruleset, answers: impl Fn(&str) -> bool) -> Option<&Rule> {
    let is_playable = |rule: &&Rule| {
        // A rule that follows from the alert of another would play that one's attack.
        let stands_alone = !rule.on.contains(&Kind::Alert) && !rule.shadow && !rule.feeds && !rule.asks;
        answers(&rule.id) && stands_alone && positive_signals(&rule.id).is_some()
    };
    rules.rules.iter().filter(is_playable).min_by_key(|rule| (rule.level, std::cmp::Reverse(rule.confidence)))
}

impl DrillNamespace {
    fn rename_facts(&self, facts: SignalFacts) -> SignalFacts {
        let name = |text: Option<Box<str>>| text.map(|text| format!("drill-{}-{text}", self.name).into_boxed_str());
        let SignalFacts { subject, staff, device, session, object, tag, .. } = facts;
        SignalFacts {
            // Set even if the trace has no app, because drills are recognized by it.
            app: Some(format!("drill-{}", self.name).into_boxed_str()),
            subject: name(subject),
            staff: name(staff),
            device: name(device),
            session: name(session),
            object: name(object),
            tag: name(tag),
            ip: facts.ip.map(|ip| self.address(ip)),
            node: facts.node.map(|node| self.node(node)),
            flags: facts.flags.with(Flag::Drill),
            ..facts
        }
    }

    /// Another node in each drill, because a rule does not fire again for the same one within its cool-down.
    fn node(&self, node: NodeId) -> NodeId {
        let hash = blake3::hash(self.name.as_bytes());
        let [a, b, c, d, ..] = *hash.as_bytes();
        FIRST_DRILL_NODE + (u64::from(u32::from_be_bytes([a, b, c, d])) << 8) + node
    }

    /// An address from the range for documentation (RFC 3849), with a separate network for each address in the trace.
    fn address(&self, ip: IpAddr) -> IpAddr {
        let hash = blake3::hash(format!("{}{ip}", self.name).as_bytes());
        let mut octets = [0; 16];
        octets[..4].copy_from_slice(&[0x20, 0x01, 0x0d, 0xb8]);
        octets[4..8].copy_from_slice(&hash.as_bytes()[..4]);
        octets[15] = 1;
        Ipv6Addr::from(octets).into()
    }
}

/// The ids of real nodes are lower.
const FIRST_DRILL_NODE: u64 = 1 << 40;

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::detect::RuleEngine;
    use crate::playbook::shipped;

    #[test]
    fn what_is_played_makes_its_rule_fire_and_is_about_no_real_user() {
        let rules = Arc::new(Ruleset::shipped());
        let now_ms = 1_900_000_000_000;
        let namespace = DrillNamespace { name: "00c0ffee".to_owned() };
        let mut played = 0;
        for playbook in shipped() {
            let Some(rule) = rule_for(&rules, |rule| playbook.is_triggered_by(rule)) else { continue };
            played += 1;
            let signals = signals(&rules, &rule.id, &namespace, now_ms).unwrap();
            assert_eq!(signals.last().unwrap().at_ms, now_ms);
            let mut engine = RuleEngine::new(Arc::clone(&rules));
            let alerts: Vec<_> = signals.iter().flat_map(|signal| engine.observe(signal)).collect();
            let found = alerts.iter().find(|alert| alert.rule == *rule.id);
            let found = found.unwrap_or_else(|| panic!("{} does not fire: {alerts:?}", rule.id));
            assert!(alerts.iter().all(|alert| alert.facts.is_of_drill(&namespace.name)));
            let named = [&found.facts.app, &found.facts.subject, &found.facts.staff, &found.facts.session];
            assert!(named.into_iter().flatten().all(|name| name.starts_with("drill-00c0ffee")), "{found:?}");
        }
        assert!(played >= 10, "{played} of the shipped playbooks can be played");
    }

    #[test]
    fn a_second_drill_is_found_as_the_first_was() {
        let rules = Arc::new(Ruleset::shipped());
        for playbook in shipped() {
            let Some(rule) = rule_for(&rules, |rule| playbook.is_triggered_by(rule)) else { continue };
            let mut engine = RuleEngine::new(Arc::clone(&rules));
            for (name, now_ms) in [("00c0ffee", 1_900_000_000_000), ("00c0ffef", 1_900_000_060_000)] {
                let signals = signals(&rules, &rule.id, &DrillNamespace { name: name.to_owned() }, now_ms).unwrap();
                let mut alerts = signals.iter().flat_map(|signal| engine.observe(signal));
                assert!(alerts.any(|alert| alert.rule == *rule.id), "{} of drill {name}", rule.id);
            }
        }
    }

    #[test]
    fn a_drill_adds_nothing_to_what_is_counted_of_people() {
        let rules = Arc::new(Ruleset::shipped());
        let namespace = DrillNamespace { name: "1".to_owned() };
        let signals = signals(&rules, "A01.burst", &namespace, 1_900_000_000_000).unwrap();
        let mut engine = RuleEngine::new(rules);
        let (last, before) = signals.split_last().unwrap();
        before.iter().for_each(|signal| assert_eq!(engine.observe(signal), []));
        // The same facts without the flag are from a real user, who has done it once.
        let flags = Default::default();
        let real = Signal { facts: SignalFacts { flags, ..last.facts.clone() }, ..last.clone() };
        assert_eq!(engine.observe(&real), []);
        assert!(!engine.observe(last).is_empty());
    }
}
