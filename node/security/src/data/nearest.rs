//! Finds the known name that is nearest to a misspelt one: a key, an event, a rule or any other word of a list.

/// A shorter word is the end of too many names by chance.
const ENDING_BYTES_MIN: usize = 4;

/// The candidate nearest to `word`, if it is near enough to be a typing error. Otherwise the shortest one that ends with
/// the word, as `node::auth` does with `auth`. Capitals do not count.
pub fn nearest<'a>(word: &str, candidates: &[&'a str]) -> Option<&'a str> {
    let word = word.to_lowercase();
    let lowered = || candidates.iter().map(|candidate| (candidate.to_lowercase(), *candidate));
    let distances = lowered().map(|(lower, candidate)| (strsim::osa_distance(&word, &lower), candidate));
    let (distance, best) = distances.min_by_key(|(distance, _)| *distance)?;
    if distance <= 2.max(best.len() / 3) {
        return Some(best);
    }
    let longer = lowered().filter(|(lower, _)| word.len() >= ENDING_BYTES_MIN && lower.ends_with(&word));
    longer.map(|(_, candidate)| candidate).min_by_key(|candidate| candidate.len())
}

/// The end of a message about an unknown word: the question for the nearest candidate, or nothing if none is near.
pub fn did_you_mean(word: &str, candidates: &[&str]) -> String {
    nearest(word, candidates).map(|near| format!("; did you mean `{near}`?")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slip_finds_its_key_and_a_stranger_none() {
        let keys = ["listen", "certificate", "private_key"];
        assert_eq!(nearest("lisen", &keys), Some("listen"));
        assert_eq!(nearest("privatekey", &keys), Some("private_key"));
        assert_eq!(nearest("LISTEN", &keys), Some("listen"));
        assert_eq!(nearest("colour", &keys), None);
        assert_eq!(nearest("listen", &[]), None);
    }

    #[test]
    fn the_end_of_a_name_finds_it() {
        let names = ["node::auth::factor", "node::net::factor", "private_key"];
        assert_eq!(did_you_mean("factor", &names), "; did you mean `node::net::factor`?");
        assert_eq!(did_you_mean("key", &names), "");
    }
}
