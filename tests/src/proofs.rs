//! Proofs of work. Without optimisations, the client's own search takes several times as long as this one.

use aws_lc_rs::digest::{SHA256, digest};
use chat::proof::Challenge;

/// Counts upwards in the text itself, so that hardly anything but the hash runs for each try.
pub fn proof_for(challenge: &Challenge) -> String {
    let mut text = format!("{}:0000000000", challenge.nonce).into_bytes();
    let text = text.as_mut_slice();
    let bits = u32::from(challenge.bits);
    loop {
        let hash = digest(&SHA256, text);
        let hash: &[u8] = hash.as_ref();
        if u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]]).leading_zeros() >= bits {
            return String::from_utf8_lossy(&text[challenge.nonce.len() + 1..]).into_owned();
        }
        let mut at = text.len() - 1;
        while text[at] == b'9' {
            text[at] = b'0';
            at -= 1;
        }
        text[at] += 1;
    }
}
