//! Finds names in a table of rules that can match nothing. Earlier releases took them, so they are only warnings.

use super::attack::AttackKind;
use super::condition::Condition;
use super::file::names_retired_rule;
use super::rule::{ConditionName, Rule, Ruleset};
use super::signal::{AsnKind, Field};
use crate::data::nearest::did_you_mean;

impl Ruleset {
    /// The ids of all rules, and their families.
    pub fn names(&self) -> Vec<&str> {
        self.rules.iter().flat_map(|rule| [&*rule.id, rule.family()]).collect()
    }

    /// All that a mute may name.
    pub fn mutable_names(&self) -> Vec<&str> {
        self.names().into_iter().chain(AttackKind::ALL.iter().map(|kind| kind.name())).collect()
    }

    /// A warning for each name that matches nothing.
    pub(crate) fn unmatched(&self) -> Vec<String> {
        let names = self.names();
        let mutable = self.mutable_names();
        let allowed = self.allow.iter().flat_map(|allow| &allow.rules).filter(|name| *name != "*");
        let allowed = allowed.filter_map(|name| unknown_rule("[[allow]]", name, &names));
        let muted = self.mutes.iter().filter_map(|mute| unknown_rule("[[mute]]", &mute.rule, &mutable));
        allowed.chain(muted).chain(self.rules.iter().flat_map(unmatched_words)).collect()
    }
}

/// Retired rules have a warning of their own.
pub(crate) fn unknown_rule(place: &str, name: &str, known: &[&str]) -> Option<String> {
    let is_known = known.contains(&name) || names_retired_rule(name);
    (!is_known).then(|| format!("{place}: there is no rule {name:?}{}", did_you_mean(name, known)))
}

fn unmatched_words(rule: &Rule) -> Vec<String> {
    let matches = rule.tests.iter().flat_map(|test| &test.matches).chain(&rule.reset);
    let of_levels = rule.adjust.iter().flat_map(|(conditions, _)| conditions);
    let conditions = rule.when.iter().chain(matches.flat_map(|found| &found.when)).chain(of_levels);
    let problems = conditions
        .flat_map(|condition| condition.words().iter().filter_map(move |word| unmatched_word(condition, word)));
    problems.map(|problem| format!("rule {}: {problem}", rule.id)).collect()
}

fn unmatched_word(condition: &Condition<ConditionName>, word: &str) -> Option<String> {
    match condition.name {
        ConditionName::Field(Field::AsnKind) if AsnKind::parse(word).is_none() => {
            let kinds: Vec<&str> = AsnKind::ALL.iter().map(|kind| kind.name()).collect();
            Some(format!("{word:?} is not a kind of network{}", did_you_mean(word, &kinds)))
        }
        ConditionName::Field(Field::Country) => {
            let code = word.to_ascii_uppercase().replace("UK", "GB");
            if code.len() != 2 || !code.bytes().all(|byte| byte.is_ascii_uppercase()) {
                return Some(format!("{word:?} is not a country's code of two capitals, such as DE"));
            }
            (code != word).then(|| format!("{word:?} is not a country's code{}", did_you_mean(&code, &[&code])))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warnings(tables: &str) -> Vec<String> {
        Ruleset::parse("rules.toml", &format!("version = 1\n{tables}")).unwrap().unmatched()
    }

    #[test]
    fn every_misspelt_rule_of_an_exception_or_a_mute_is_named() {
        let shipped = Ruleset::shipped();
        assert_eq!(shipped.unmatched(), [""; 0]);
        let names = shipped.names();
        let misspelt: Vec<String> = names.iter().map(|name| name.to_lowercase()).collect();
        let found = warnings(&format!("[[allow]]\nrules = {misspelt:?}\nasns = [1]\nowner = 'o'\nreason = 'r'"));
        let expected = |(name, wrong)| format!("[[allow]]: there is no rule {wrong:?}; did you mean `{name}`?");
        assert_eq!(found, names.iter().zip(&misspelt).map(expected).collect::<Vec<_>>());
        let mute = |rule| format!("[[mute]]\nrule = '{rule}'\nowner = 'o'\nreason = 'r'\nuntil = 2030-01-01\n");
        let found = warnings(&["floods", "flods", "D05"].map(mute).concat());
        assert_eq!(found, ["[[mute]]: there is no rule \"flods\"; did you mean `floods`?"]);
    }

    #[test]
    fn countries_and_kinds_of_networks_are_checked() {
        let found = warnings(
            "[[rule]]\nid = 'X1'\ntitle = 't'\ncategory = 'NA'\nlevel = 'IV'\nconfidence = 0.5\non = ['login_failure']\n\
             where = ['country in DE, fr, UK, Spain']\ngroup_by = ['ip']\nwindow = '1m'\n\
             [[rule.test]]\ntype = 'event_count'\nat_least = 2\nwhere = ['asn_kind not in vpn, hostng']",
        );
        let expected = [
            "rule X1: \"fr\" is not a country's code; did you mean `FR`?",
            "rule X1: \"UK\" is not a country's code; did you mean `GB`?",
            "rule X1: \"Spain\" is not a country's code of two capitals, such as DE",
            "rule X1: \"hostng\" is not a kind of network; did you mean `hosting`?",
        ];
        assert_eq!(found, expected);
    }
}
