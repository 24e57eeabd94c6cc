//! Tells guesses of API keys and staff tokens from a program that goes on with an old key. Detection must not block the address of a
//! backend whose key was replaced.

use std::collections::HashSet;
use std::net::IpAddr;

use parking_lot::Mutex;

/// Number of wrong keys that are remembered.
const MAX_KEYS: usize = 1_024;

/// Digests of wrong keys, each with the address that sent it.
#[derive(Default)]
pub(crate) struct WrongKeys(Mutex<HashSet<blake3::Hash>>);

impl WrongKeys {
    /// Returns true if this may be a guess: the address has not sent the same key before, or it sent none.
    pub(crate) fn is_guess(&self, from: IpAddr, key: Option<&str>) -> bool {
        let Some(key) = key else { return true };
        let digest = blake3::hash(format!("{} {key}", from.to_canonical()).as_bytes());
        let mut known = self.0.lock();
        if known.len() >= MAX_KEYS {
            known.clear();
        }
        known.insert(digest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_key_is_one_guess_and_different_keys_are_many() {
        let wrong = WrongKeys::default();
        let backend = IpAddr::from([10, 0, 0, 1]);
        let guesses = |keys: &[Option<&str>]| keys.iter().filter(|key| wrong.is_guess(backend, **key)).count();
        assert_eq!(guesses(&[Some("old"); 100]), 1);
        assert_eq!(guesses(&[Some("a"), Some("b"), Some("c"), Some("old")]), 3);
        assert_eq!(guesses(&[None; 3]), 3, "a request without a key is no mistake of a program");
        assert!(wrong.is_guess([10, 0, 0, 2].into(), Some("old")));
        let many: Vec<String> = (0..2 * MAX_KEYS).map(|n| n.to_string()).collect();
        assert!(many.iter().all(|key| wrong.is_guess(backend, Some(key))));
        assert!(wrong.0.lock().len() <= MAX_KEYS);
    }
}
