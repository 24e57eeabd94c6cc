//! A proof of work that logins may need during an incident. It is cheap for one login and expensive for many attempts.

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::limits;

/// A proof of work. The client finds a text `proof` of at most [`limits::PROOF_BYTES`] bytes for which the SHA-256 of
/// `nonce`, a colon and `proof` begins with `bits` zero bits. It is valid once, on the same connection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Challenge {
    pub nonce: String,
    pub bits: u8,
}

impl Challenge {
    pub fn new(nonce: String) -> Self {
        Self { nonce, bits: limits::CHALLENGE_BITS }
    }

    pub fn is_met_by(&self, proof: &str) -> bool {
        proof.len() <= limits::PROOF_BYTES
            && leading_zero_bits(&self.hasher().chain_update(proof).finalize()) >= u32::from(self.bits)
    }

    /// Searches for a proof: some hundred thousand hashes, a tenth of a second. Returns none if the challenge has more
    /// than [`limits::CHALLENGE_BITS_MAX`] bits, which would take too long.
    pub fn meet(&self) -> Option<String> {
        let hasher = self.hasher();
        let meets =
            |n: &u64| leading_zero_bits(&hasher.clone().chain_update(n.to_string()).finalize()) >= u32::from(self.bits);
        (self.bits <= limits::CHALLENGE_BITS_MAX).then(|| (0..u64::MAX).find(meets))?.map(|n| n.to_string())
    }

    fn hasher(&self) -> Sha256 {
        Sha256::new_with_prefix(&self.nonce).chain_update(":")
    }
}

fn leading_zero_bits(digest: &[u8]) -> u32 {
    let zero_bytes = digest.iter().take_while(|byte| **byte == 0).count();
    8 * zero_bytes as u32 + digest.get(zero_bytes).map_or(0, |byte| byte.leading_zeros())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proof_meets_its_own_challenge_only() {
        let (one, other) = (Challenge::new("one".to_owned()), Challenge::new("other".to_owned()));
        let proof = one.meet().unwrap();
        assert!(one.is_met_by(&proof) && !other.is_met_by(&proof) && !one.is_met_by(""));
        assert!(!one.is_met_by(&"0".repeat(limits::PROOF_BYTES + 1)));
        assert_eq!(Challenge { nonce: String::new(), bits: limits::CHALLENGE_BITS_MAX + 1 }.meet(), None);
    }

    #[test]
    fn zero_bits_are_counted_from_the_left() {
        assert_eq!(
            (leading_zero_bits(&[0, 0x1f, 0]), leading_zero_bits(&[0x80]), leading_zero_bits(&[0, 0])),
            (11, 0, 16)
        );
        // The example of docs/build/log-in.md#proof-of-work.
        let example = Challenge { nonce: "0192f0c1".to_owned(), bits: 12 };
        assert!(example.is_met_by(&example.meet().unwrap()));
    }
}
