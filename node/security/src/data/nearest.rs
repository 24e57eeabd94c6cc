//! Finds the known key that is nearest to a misspelt one.

/// The candidate nearest to `word`, if it is near enough to be a typing error.
pub fn nearest<'a>(word: &str, candidates: &[&'a str]) -> Option<&'a str> {
    let (distance, best) = candidates.iter().map(|c| (strsim::levenshtein(word, c), *c)).min_by_key(|(d, _)| *d)?;
    (distance <= 2.max(best.len() / 3)).then_some(best)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slip_finds_its_key_and_a_stranger_none() {
        let keys = ["listen", "certificate", "private_key"];
        assert_eq!(nearest("lisen", &keys), Some("listen"));
        assert_eq!(nearest("privatekey", &keys), Some("private_key"));
        assert_eq!(nearest("colour", &keys), None);
        assert_eq!(nearest("listen", &[]), None);
    }
}
