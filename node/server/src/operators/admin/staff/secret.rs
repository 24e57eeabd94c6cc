//! The token of an account of staff: `cst_NAME_SECRET`. The name identifies the account. The secret has 256 random
//! bits, and the cluster only stores its SHA-256.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{SHA256, digest};
use chat::ids::KeyId;
use storage::hex;
use zeroize::Zeroizing;

/// People and scanners of source code recognise the token by it.
pub(super) const PREFIX: &str = "cst_";
const SECRET_BYTES: usize = 32;

/// The complete token, as its owner has it.
pub(super) struct StaffToken {
    pub(super) name: KeyId,
    /// Hexadecimal. It comes after the last underscore, since names may have underscores too.
    secret: Zeroizing<String>,
}

impl StaffToken {
    pub(super) fn generate(name: KeyId) -> Result<Self, getrandom::Error> {
        let mut secret = Zeroizing::new([0; SECRET_BYTES]);
        getrandom::fill(&mut *secret)?;
        Ok(Self { name, secret: Zeroizing::new(hex(&*secret)) })
    }

    /// Parses a token. `None` if the format is wrong.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (name, secret) = text.strip_prefix(PREFIX)?.rsplit_once('_')?;
        let name = KeyId::new(name).ok().filter(|_| secret.len() == 2 * SECRET_BYTES)?;
        Some(Self { name, secret: Zeroizing::new(secret.to_owned()) })
    }

    /// The text for its owner. It is shown once.
    pub(super) fn reveal(&self) -> Zeroizing<String> {
        Zeroizing::new(format!("{PREFIX}{}_{}", self.name, *self.secret))
    }

    pub(super) fn hash(&self) -> [u8; 32] {
        let mut hash = [0; 32];
        hash.copy_from_slice(digest(&SHA256, self.secret.as_bytes()).as_ref());
        hash
    }

    pub(super) fn matches(&self, hash: &[u8; 32]) -> bool {
        verify_slices_are_equal(&self.hash(), hash).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_recognized_by_its_hash_and_nothing_else_is() {
        let name = KeyId::new("ann_of-security").unwrap();
        let token = StaffToken::generate(name.clone()).unwrap();
        let other = StaffToken::generate(name.clone()).unwrap();
        let text = token.reveal();
        let parsed = StaffToken::parse(&text).unwrap();
        assert!(parsed.name == name && parsed.matches(&token.hash()) && !other.matches(&token.hash()));
        for wrong in ["", "cst_", "cst_ann", &text[4..], &text[..text.len() - 1], &format!("{}0", *text)] {
            assert!(StaffToken::parse(wrong).is_none(), "{wrong}");
        }
    }

    #[test]
    fn a_mangled_token_is_refused_or_is_written_alike() {
        crate::mangled::each_text(&[&format!("cst_ann_b_{}", "0f".repeat(SECRET_BYTES))], |text| {
            let Some(token) = StaffToken::parse(text) else { return false };
            // White space around the name is dropped.
            assert_eq!(token.reveal().replace(char::is_whitespace, ""), text.replace(char::is_whitespace, ""));
            assert!(text.ends_with(token.secret.as_str()));
            true
        });
    }
}
