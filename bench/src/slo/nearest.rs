//! Finds the name that was probably meant.

/// The one of `names` with the fewest changes from `word`.
pub fn nearest(word: &str, names: impl IntoIterator<Item = String>) -> Option<String> {
    names.into_iter().min_by_key(|name| strsim::levenshtein(word, name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fewest_changes_win() {
        let names = ["ack_p99", "acked_rate", "lost"].map(str::to_owned);
        assert_eq!(nearest("ack_rate", names.clone()).as_deref(), Some("acked_rate"));
        assert_eq!(nearest("akc_p99", names).as_deref(), Some("ack_p99"));
        assert_eq!(nearest("x", Vec::new()), None);
    }
}
