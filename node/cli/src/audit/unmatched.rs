//! Options of a search that can match nothing. An empty result would look like proof that nothing has happened.

use security::data::nearest::did_you_mean;
use security::ocsf;

use super::args::SearchArgs;
use crate::shared::when::parse_period;

pub(super) fn warnings(args: &SearchArgs) -> Vec<String> {
    let unknown = args.event.as_ref().filter(|event| !ocsf::CODES.iter().any(|code| code.eq_ignore_ascii_case(event)));
    let event = unknown.map(|event| {
        let question = did_you_mean(event, &ocsf::CODES);
        let advice = if question.is_empty() { format!("; the codes are {}", ocsf::CODES.join(", ")) } else { question };
        format!("--event: no record has the code {event:?}{advice}")
    });
    let period = parse_period(args.since.as_deref(), args.until.as_deref());
    let is_reversed = period.is_ok_and(|(since_ms, until_ms)| until_ms.is_some_and(|until_ms| since_ms >= until_ms));
    event.into_iter().chain(is_reversed.then(|| "--since is after --until, so no record matches".to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use clap::{Args, Command, FromArgMatches};

    use super::*;

    fn warnings_of(options: &str) -> Vec<String> {
        let line = format!("search --config c {options}");
        let matches = SearchArgs::augment_args(Command::default()).try_get_matches_from(line.split(' ')).unwrap();
        warnings(&SearchArgs::from_arg_matches(&matches).unwrap())
    }

    #[test]
    fn every_misspelt_event_is_named() {
        for code in ocsf::CODES {
            assert_eq!(warnings_of(&format!("--event {}", code.to_uppercase())), [""; 0]);
            let expected = format!("--event: no record has the code \"{code}ed\"; did you mean `{code}`?");
            assert_eq!(warnings_of(&format!("--event {code}ed")), [expected]);
        }
        assert!(warnings_of("--event colour")[0].ends_with(&ocsf::CODES.join(", ")));
    }

    #[test]
    fn a_period_that_ends_before_it_begins_is_named() {
        assert_eq!(warnings_of("--since 2026-01-02 --until 2026-01-02"), [""; 0]);
        assert_eq!(warnings_of("--since 2026-01-02 --until 2026-01-01").len(), 1);
    }
}
