//! Decides who is disabled, from what the directory says.

use std::collections::HashMap;

use chat::limits;

/// A person who has an account from the directory.
#[derive(Debug, Clone, Copy)]
pub(in crate::ldap) struct CheckedAccount<'a> {
    pub(in crate::ldap) subject: &'a str,
    pub(in crate::ldap) is_enabled: bool,
}

/// What happens to an account.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::ldap) enum AccountStep {
    Keep,
    Enable,
    /// The directory has disabled the person.
    Disable,
    /// The person is deleted, or no longer matches the filter.
    DisableMissing,
    /// The person is missing with so many others that the answer is probably wrong.
    Hold,
}

/// The step for each of the `known` people. `is_disabled` has those whom the directory has found.
pub(super) fn steps(
    known: &[CheckedAccount<'_>],
    is_disabled: &HashMap<String, bool>,
    accepts_missing: bool,
) -> Vec<AccountStep> {
    let enabled = known.iter().filter(|person| person.is_enabled);
    let missing = enabled.clone().filter(|person| !is_disabled.contains_key(person.subject)).count();
    let enabled = enabled.count();
    let are_most = missing > limits::LDAP_MISSING_PEOPLE && missing * 2 > enabled;
    let are_all = missing > 1 && missing == enabled;
    let holds = (are_most || are_all) && !accepts_missing;
    let step = |person: &CheckedAccount<'_>| match (person.is_enabled, is_disabled.get(person.subject).copied()) {
        (true, Some(true)) => AccountStep::Disable,
        (true, None) if holds => AccountStep::Hold,
        (true, None) => AccountStep::DisableMissing,
        (false, Some(false)) => AccountStep::Enable,
        (true, Some(false)) | (false, Some(true) | None) => AccountStep::Keep,
    };
    known.iter().map(step).collect()
}

/// The places of the people whose names and groups are read in this round. All have their turn.
pub(super) fn turn(people: usize, round: usize) -> std::ops::Range<usize> {
    let turns = people.div_ceil(limits::LDAP_PEOPLE_PER_ROUND).max(1);
    let first = round % turns * limits::LDAP_PEOPLE_PER_ROUND;
    first..people.min(first + limits::LDAP_PEOPLE_PER_ROUND)
}

#[cfg(test)]
mod tests {
    use AccountStep::{Disable, DisableMissing, Enable, Hold, Keep};

    use super::*;

    /// For each person: whether the account is enabled, and whether the directory has disabled the person.
    fn decide(people: &[(bool, Option<bool>)], accepts_missing: bool) -> Vec<AccountStep> {
        let subjects: Vec<String> = (0..people.len()).map(|place| place.to_string()).collect();
        let all = || subjects.iter().zip(people);
        let known: Vec<_> =
            all().map(|(subject, (is_enabled, _))| CheckedAccount { subject, is_enabled: *is_enabled }).collect();
        let found = all().filter_map(|(subject, (_, found))| Some((subject.clone(), (*found)?))).collect();
        steps(&known, &found, accepts_missing)
    }

    #[test]
    fn accounts_follow_the_directory() {
        let people = [(true, Some(false)), (true, Some(true)), (true, None), (false, Some(false)), (false, None)];
        assert_eq!(decide(&people, false), [Keep, Disable, DisableMissing, Enable, Keep]);
        assert_eq!(decide(&[(true, None)], false), [DisableMissing]);
    }

    #[test]
    fn most_people_are_only_disabled_at_once_if_an_operator_agrees() {
        assert_eq!(decide(&[(true, None); 2], false), [Hold; 2]);
        assert_eq!(decide(&[(true, None); 2], true), [DisableMissing; 2]);
        let mut most = vec![(true, None); limits::LDAP_MISSING_PEOPLE + 1];
        most.push((true, Some(true)));
        assert!(decide(&most, false).ends_with(&[Hold, Disable]), "a person who is found is judged as ever");
        most.extend([(true, Some(false)); limits::LDAP_MISSING_PEOPLE]);
        assert_eq!(decide(&most, false)[0], DisableMissing);
    }

    #[test]
    fn everyone_has_a_turn() {
        let people = 2 * limits::LDAP_PEOPLE_PER_ROUND + 1;
        assert!((3..6).flat_map(|round| turn(people, round)).eq(0..people));
        assert_eq!((turn(0, 7), turn(5, 7)), (0..0, 0..5));
    }
}
