//! Signatures of webhooks, according to Standard Webhooks 1.0: HMAC-SHA-256 over id, time and body.

use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use reqwest::header::{CONTENT_TYPE, HeaderMap, HeaderValue};
use zeroize::Zeroizing;

/// Prefix of secrets in the format of the standard.
const PREFIX: &str = "whsec_";
/// Minimum length of a key in the standard.
const KEY_BYTES: usize = 24;
/// Minimum length of a secret in any other format: short texts can be guessed.
const KEY_CHARS: usize = 32;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BadSecret {
    /// Too few bytes in base64 after `whsec_`. `bytes` is the minimum.
    NoKey { bytes: usize },
    /// Too few characters. `chars` is the minimum.
    Short { chars: usize },
}

#[derive(Clone)]
pub struct SigningKey(hmac::Key);

impl SigningKey {
    /// Reads the key of a `whsec_` secret. Any other text is the key itself.
    pub fn read(text: &str) -> Result<Self, BadSecret> {
        let key = match text.strip_prefix(PREFIX) {
            Some(encoded) => {
                let key = STANDARD.decode(encoded).ok().map(Zeroizing::new).filter(|key| key.len() >= KEY_BYTES);
                key.ok_or(BadSecret::NoKey { bytes: KEY_BYTES })?
            }
            None if text.len() < KEY_CHARS => return Err(BadSecret::Short { chars: KEY_CHARS }),
            None => Zeroizing::new(text.as_bytes().to_vec()),
        };
        Ok(Self(hmac::Key::new(hmac::HMAC_SHA256, &key)))
    }

    fn signature(&self, id: &str, seconds: &str, body: &[u8]) -> String {
        let mut context = hmac::Context::with_key(&self.0);
        for part in [id.as_bytes(), b".", seconds.as_bytes(), b".", body] {
            context.update(part);
        }
        format!("v1,{}", STANDARD.encode(context.sign()))
    }
}

/// Creates a secret. `None` if the system returns no random bytes.
pub fn make_secret() -> Option<Zeroizing<String>> {
    let mut key = Zeroizing::new([0; KEY_BYTES]);
    getrandom::fill(&mut key[..]).ok()?;
    Some(Zeroizing::new(format!("{PREFIX}{}", STANDARD.encode(&key[..]))))
}

/// Returns the headers of a call, with a signature for each key. One valid signature is enough for the receiver.
pub fn signed_headers(keys: &[SigningKey], id: &str, now_ms: u64, body: &[u8]) -> HeaderMap {
    let seconds = (now_ms / 1_000).to_string();
    let signatures: Vec<String> = keys.iter().map(|key| key.signature(id, &seconds, body)).collect();
    let value = |text: &str| HeaderValue::from_str(text).expect("ids, numbers and base64 are plain text");
    HeaderMap::from_iter([
        (CONTENT_TYPE, HeaderValue::from_static("application/json")),
        ("webhook-id".parse().expect("it is a name"), value(id)),
        ("webhook-timestamp".parse().expect("it is a name"), value(&seconds)),
        ("webhook-signature".parse().expect("it is a name"), value(&signatures.join(" "))),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signature_is_what_the_standards_own_library_makes_of_it() {
        let signed = |text| SigningKey::read(text).unwrap().signature("msg_1", "1766275200", br#"{"type":"page"}"#);
        // Webhook("whsec_…").sign of the Python package standardwebhooks.
        let known = "v1,o1xhI8iENUpl5SLxZ966MRiL9xBZZZw2cO6hI4ewJSY=";
        assert_eq!(signed("whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3"), known);
        assert_ne!(signed("MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3"), known, "a text is the key itself");
        let refused = |text| SigningKey::read(text).err();
        assert_eq!(refused("whsec_c2hvcnQ="), Some(BadSecret::NoKey { bytes: KEY_BYTES }));
        assert_eq!(refused("short"), Some(BadSecret::Short { chars: KEY_CHARS }));
    }

    #[test]
    fn a_call_is_signed_with_every_key_and_a_new_secret_is_one() {
        let secrets = [make_secret().unwrap(), make_secret().unwrap()];
        let keys = secrets.map(|secret| SigningKey::read(&secret).unwrap());
        let headers = signed_headers(&keys, "evt_1", 1_766_275_200_999, b"{}");
        let both = keys.map(|key| key.signature("evt_1", "1766275200", b"{}")).join(" ");
        assert!(headers["webhook-timestamp"] == "1766275200" && headers["webhook-signature"] == both);
    }
}
