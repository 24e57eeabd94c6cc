//! The shipped rules judge whole weeks of logins. The published figures are from more and larger ones, made by the command.

use std::sync::Arc;

use bench::corpus::{SignalCorpus, names_the_office, replay};
use security::detect::Ruleset;

#[test]
fn attacks_are_found_and_people_are_left_alone() {
    for seed in [11, 12] {
        let corpus = SignalCorpus::generate(seed, 50_000);
        assert!(corpus.benign_logins() >= 47_500, "{}", corpus.benign_logins());
        let score = replay(&corpus, &Arc::new(Ruleset::shipped()));
        assert!(score.recall() >= 0.85, "{score:#?}");
        assert!(score.false_alarms.len() <= 5, "{:#?}", score.false_alarms);
        // A10 may report five hundred new accounts from one address: it restricts no user.
        let held = |alarm: &&String| names_the_office(alarm) && !alarm.starts_with("A10");
        assert_eq!(score.false_alarms.iter().find(held), None);
    }
}
