//! API keys for an app's backend: `cak_ID_SECRET`. The id finds the record. The secret consists of 256 random bits, and
//! the record has its SHA-256 hash.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{SHA256, digest};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::ids::KeyId;
use storage::hex;
use zeroize::Zeroizing;

/// Identifies API keys for people and for secret scanners.
const PREFIX: &str = "cak_";
const ID_BYTES: usize = 8;
const SECRET_BYTES: usize = 32;

/// A key in the form that its owner has.
pub struct ApiSecret {
    pub id: KeyId,
    secret: Zeroizing<String>,
}

impl ApiSecret {
    pub fn generate() -> Result<Self, getrandom::Error> {
        let mut id = [0; ID_BYTES];
        let mut secret = Zeroizing::new([0; SECRET_BYTES]);
        getrandom::fill(&mut id)?;
        getrandom::fill(&mut *secret)?;
        let id = KeyId::new(hex(&id)).expect("hexadecimal digits are allowed in a key id");
        Ok(Self { id, secret: Zeroizing::new(URL_SAFE_NO_PAD.encode(*secret)) })
    }

    /// Parses a key. `None` if its format is invalid.
    pub fn parse(text: &str) -> Option<Self> {
        let (id, secret) = text.strip_prefix(PREFIX)?.split_once('_')?;
        let secret_chars = (SECRET_BYTES * 4).div_ceil(3);
        let fits = id.len() == 2 * ID_BYTES && secret.len() == secret_chars;
        let id = KeyId::new(id).ok().filter(|_| fits)?;
        Some(Self { id, secret: Zeroizing::new(secret.to_owned()) })
    }

    /// Returns the key for its owner. It is shown only once.
    pub fn reveal(&self) -> Zeroizing<String> {
        Zeroizing::new(format!("{PREFIX}{}_{}", self.id, *self.secret))
    }

    pub fn hash(&self) -> [u8; 32] {
        let mut hash = [0; 32];
        hash.copy_from_slice(digest(&SHA256, self.secret.as_bytes()).as_ref());
        hash
    }

    pub fn matches(&self, hash: &[u8; 32]) -> bool {
        verify_slices_are_equal(&self.hash(), hash).is_ok()
    }

    pub fn last4(&self) -> String {
        self.secret.chars().skip(self.secret.len() - 4).collect()
    }
}

/// Returns true if the text has the form of an API key's id.
pub fn is_api_key_id(text: &str) -> bool {
    text.len() == 2 * ID_BYTES && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

/// Replaces each API key in the text with its id, also if the secret is cut short.
pub fn without_api_secrets(mut text: &str) -> String {
    let mut clean = String::new();
    while let Some((before, after)) = text.split_once(PREFIX) {
        clean.push_str(before);
        if let Some((id, secret)) = after.split_once('_').filter(|(id, _)| is_api_key_id(id)) {
            clean.push_str(id);
            text = secret.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_');
        } else {
            clean.push_str(PREFIX);
            text = after;
        }
    }
    clean + text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_recognized_by_its_hash_and_nothing_else_is() {
        let made = ApiSecret::generate().unwrap();
        let other = ApiSecret::generate().unwrap();
        let text = made.reveal();
        assert!(text.starts_with("cak_") && text.ends_with(&made.last4()), "{}", *text);
        let parsed = ApiSecret::parse(&text).unwrap();
        assert!(parsed.id == made.id && parsed.matches(&made.hash()));
        assert!(!other.matches(&made.hash()));
        // Truncated and extended keys.
        let pasted = format!("cak_x id={} {}", *text, &text[..40]);
        assert_eq!(without_api_secrets(&pasted), format!("cak_x id={0} {0}", made.id));
        for wrong in ["", "cak_", "cak_0011223344556677_x", &text[4..], &text[..text.len() - 1], &format!("{}x", *text)]
        {
            assert!(ApiSecret::parse(wrong).is_none(), "{wrong}");
        }
    }
}
