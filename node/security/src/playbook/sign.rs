//! Signatures of playbooks. Shipped playbooks are part of the binary and are known by their digests. An operator's
//! playbook needs the Ed25519 signature of a signer whom the operator has named (ADR 55).

use std::collections::BTreeMap;

use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::signature::{ED25519, UnparsedPublicKey};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

/// Precedes the signed text, so that a signature for another purpose is not valid for a playbook.
const DOMAIN: &[u8] = b"campanile playbook v1\n";
/// The beginning of the signature's line, which is not signed itself.
const SIGNATURE_LINE: &str = "signature = \"ed25519:";

/// Reasons why a playbook's signature is rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SignatureError {
    #[error("it has no signature")]
    Missing,
    #[error("it has more than one signature")]
    Several,
    #[error("its signature is not of the form \"ed25519:SIGNER:BASE64\"")]
    Form,
    #[error("unknown signer {signer:?}")]
    UnknownSigner { signer: String },
    #[error("the signature of {signer:?} does not match the text")]
    Wrong { signer: String },
}

/// Known signers by name, each with an Ed25519 public key (32 bytes).
#[derive(Debug, Clone, Default)]
pub struct Signers(BTreeMap<String, [u8; 32]>);

impl Signers {
    pub fn new(keys: impl IntoIterator<Item = (String, [u8; 32])>) -> Self {
        Self(keys.into_iter().collect())
    }

    /// The signer of the text, if the signer is known and the signature valid.
    pub fn verify(&self, text: &str) -> Result<&str, SignatureError> {
        let (signed, signature) = split(text)?;
        let (signer, encoded) = signature.split_once(':').ok_or(SignatureError::Form)?;
        let bytes = STANDARD.decode(encoded).map_err(|_| SignatureError::Form)?;
        let unknown = || SignatureError::UnknownSigner { signer: signer.to_owned() };
        let (name, key) = self.0.get_key_value(signer).ok_or_else(unknown)?;
        let wrong = |_| SignatureError::Wrong { signer: signer.to_owned() };
        UnparsedPublicKey::new(&ED25519, key).verify(&signed, &bytes).map_err(wrong)?;
        Ok(name)
    }
}

/// Separates the signed text from the signature. The signature must be a line of its own.
fn split(text: &str) -> Result<(Vec<u8>, &str), SignatureError> {
    let mut found = None;
    let mut signed = DOMAIN.to_vec();
    for line in text.split_inclusive('\n') {
        match line.strip_prefix(SIGNATURE_LINE) {
            Some(rest) => {
                let value = rest.trim_end().strip_suffix('"').ok_or(SignatureError::Form)?;
                if found.replace(value).is_some() {
                    return Err(SignatureError::Several);
                }
            }
            None => signed.extend_from_slice(line.as_bytes()),
        }
    }
    Ok((signed, found.ok_or(SignatureError::Missing)?))
}

/// The text to sign: everything except the line of the signature.
pub fn signing_input(text: &str) -> Vec<u8> {
    let lines = text.split_inclusive('\n').filter(|line| !line.starts_with(SIGNATURE_LINE));
    DOMAIN.iter().copied().chain(lines.flat_map(str::bytes)).collect()
}

/// The digest by which a run identifies its playbook: SHA-256 of the whole text.
pub fn fingerprint(text: &str) -> [u8; 32] {
    digest(&SHA256, text.as_bytes()).as_ref().try_into().expect("SHA-256 has 32 bytes")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_a_mangled_playbook_all_is_signed_but_one_line() {
        crate::mangled::each_text(&["name = \"é\"\nsignature = \"ed25519:ann:c2ln\"\r\nversion = 1\n"], |text| {
            assert!(Signers::default().verify(text).is_err());
            let Ok((signed, signature)) = split(text) else { return false };
            assert_eq!(signed, signing_input(text));
            assert!(!signature.contains('\n'));
            true
        });
    }
}
