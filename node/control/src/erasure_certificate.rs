//! The certificate of an erasure. It is a JWT, signed like receipts, that contains no names. The service's public key
//! is enough to verify it offline.

use aws_lc_rs::signature::{ED25519, UnparsedPublicKey};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::app::GroupMessages;
use chat::ids::{AppId, NodeId};
use chat::ledger::Subject;
use chat::state::record::Certificate;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use storage::vault::Assurance;

use crate::register::{self, DataKind};

/// The type of the certificate, which distinguishes it from all other signed data.
const KIND: &str = "campanile.erasure.v1";

/// The content of a certificate. Times are in Unix milliseconds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErasureClaims {
    pub kind: String,
    /// The signing cluster.
    #[serde(default)]
    pub iss: String,
    /// Time of the signature, in seconds.
    pub iat: u64,
    pub app: AppId,
    /// Stands for the user: a keyed hash, whose key is only in the cluster's vaults.
    pub commitment: String,
    /// The certificate's number in the ledger of destroyed keys.
    pub ledger: u64,
    pub asked_ms: u64,
    pub begun_ms: u64,
    pub erased_ms: u64,
    pub removed: Removed,
    /// The app's setting for messages of erased users in groups. `Unattributed` means that they can still be read,
    /// without their author.
    #[serde(default)]
    pub group_messages: GroupMessages,
    /// Generations of keys in which the user's key was destroyed.
    pub key_generations: Vec<u32>,
    /// The level of assurance that keys are destroyed, which depends on where the root key is.
    pub assurance: Assurance,
    /// Nodes that have destroyed the key.
    pub nodes: Vec<NodePurge>,
    /// Nodes that were not reachable. They destroy the key before they serve clients again.
    pub pending: Vec<NodeId>,
    /// Nodes that left the cluster before they destroyed the key. Their directories must be destroyed.
    pub left: Vec<NodePurge>,
    /// Time until which older backups, and copies of keys, are destroyed, according to the configuration.
    pub copies_end_ms: u64,
    /// A summary of `kept`, in the words that all releases can verify.
    #[serde(default)]
    pub remains: Vec<Remains>,
    /// Data that an erasure does not remove, from the data map. Empty in certificates of older releases.
    #[serde(default)]
    pub kept: Vec<DataKind>,
}

/// Data about a user that stays after an erasure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Remains {
    /// The user's id in records of others, such as invitations and replies.
    IdInOthersRecords,
    /// Evidence packages of incidents, for the owners of their keys.
    EvidencePackages,
    /// Copies that were handed out to the user or to an authority.
    CopiesHandedOut,
}

impl Remains {
    pub const ALL: [Self; 3] = [Self::IdInOthersRecords, Self::EvidencePackages, Self::CopiesHandedOut];

    pub fn description(self) -> &'static str {
        match self {
            Self::IdInOthersRecords => "the user's id in records of others",
            Self::EvidencePackages => "evidence packages of incidents, if there are any",
            Self::CopiesHandedOut => "copies that were handed out, if there are any",
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Removed {
    pub records: u64,
    pub conversations: u64,
    pub messages: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodePurge {
    pub node: NodeId,
    pub at_ms: u64,
}

impl ErasureClaims {
    pub fn new(certificate: &Certificate, assurance: Assurance, now_ms: u64) -> Self {
        let Certificate { number, at_ms, erased, purged, pending, left } = certificate;
        let at = |nodes: &[(NodeId, u64)]| {
            nodes.iter().map(|(node, at_ms)| NodePurge { node: *node, at_ms: *at_ms }).collect()
        };
        Self {
            kind: KIND.to_owned(),
            iss: String::new(),
            iat: now_ms / 1_000,
            app: erased.app.clone(),
            commitment: commitment(erased.subject),
            ledger: *number,
            asked_ms: erased.asked_ms,
            begun_ms: erased.begun_ms,
            erased_ms: *at_ms,
            removed: Removed {
                records: erased.gone.records,
                conversations: erased.gone.conversations,
                messages: erased.gone.messages,
            },
            group_messages: erased.group_messages,
            key_generations: erased.generations.clone(),
            assurance,
            nodes: at(purged),
            pending: pending.clone(),
            left: at(left),
            copies_end_ms: erased.copies_end_ms,
            remains: Remains::ALL.to_vec(),
            kept: register::kept_after_erasure(),
        }
    }
}

/// Encodes a subject as hexadecimal digits: 16 for an app, 32 for a user.
pub fn commitment(Subject { app, user }: Subject) -> String {
    format!("{app:016x}{}", user.map_or_else(String::new, |user| format!("{user:016x}")))
}

pub fn parse_commitment(text: &str) -> Option<Subject> {
    let is_hex = text.bytes().all(|byte| byte.is_ascii_digit() || (b'a'..=b'f').contains(&byte));
    let number = |digits: &str| u64::from_str_radix(digits, 16).ok();
    match text.len() {
        16 if is_hex => Some(Subject { app: number(text)?, user: None }),
        32 if is_hex => Some(Subject { app: number(&text[..16])?, user: Some(number(&text[16..])?) }),
        _ => None,
    }
}

/// The reason why a certificate is invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidCertificate {
    #[error("the key is not an Ed25519 JWK: fetch /v1/privacy/key from any node")]
    Key,
    #[error("not a signed certificate of an erasure")]
    Form,
    #[error("not signed with this key, or changed since")]
    Signature,
}

/// Returns the content of a certificate if `key` (a JWK, RFC 8037) has signed it.
pub fn verify(certificate: &str, key: &Value) -> Result<ErasureClaims, InvalidCertificate> {
    let decoded = |text: &str| URL_SAFE_NO_PAD.decode(text).ok();
    let is_key = key["kty"] == "OKP" && key["crv"] == "Ed25519";
    let public = key["x"].as_str().filter(|_| is_key).and_then(decoded).ok_or(InvalidCertificate::Key)?;
    let (signed, signature) = certificate.trim().rsplit_once('.').ok_or(InvalidCertificate::Form)?;
    let (_, claims) = signed.split_once('.').ok_or(InvalidCertificate::Form)?;
    let claims = decoded(claims).ok_or(InvalidCertificate::Form)?;
    let signature = decoded(signature).ok_or(InvalidCertificate::Form)?;
    let key = UnparsedPublicKey::new(&ED25519, &public);
    key.verify(signed.as_bytes(), &signature).map_err(|_| InvalidCertificate::Signature)?;
    let claims: ErasureClaims = serde_json::from_slice(&claims).map_err(|_| InvalidCertificate::Form)?;
    if claims.kind == KIND { Ok(claims) } else { Err(InvalidCertificate::Form) }
}

/// One node has destroyed the key, one is not reachable, and one has left.
#[cfg(test)]
fn sample() -> Certificate {
    let erased = chat::erasure::Erased {
        subject: Subject { app: 0xab, user: Some(0xcd) },
        app: AppId::new("main").unwrap(),
        asked_ms: 1,
        begun_ms: 2,
        gone: chat::erasure::ErasedCounts { records: 9, conversations: 2, messages: 300 },
        generations: vec![1, 2],
        copies_end_ms: 9,
        group_messages: GroupMessages::Erased,
    };
    Certificate { number: 4, at_ms: 3, erased, purged: vec![(1, 5)], pending: vec![2], left: vec![(3, 7)] }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use storage::ClusterKey;

    use super::*;
    use crate::receipts::Receipts;

    fn claims() -> ErasureClaims {
        ErasureClaims::new(&sample(), Assurance::Software, 8_000)
    }

    #[test]
    fn a_certificate_is_verified_with_the_services_key_alone_and_names_no_user() {
        let receipts = Receipts::new("c", &ClusterKey::from_bytes([3; 32]));
        let signed = receipts.sign(&claims());
        let said = verify(&format!("{signed}\n"), &receipts.public_key()).unwrap();
        assert_eq!(said, ErasureClaims { iss: "campanile/c".to_owned(), ..claims() });
        assert_eq!((said.commitment.len(), said.pending), (32, vec![2]));

        let other = Receipts::new("c", &ClusterKey::from_bytes([4; 32]));
        assert_eq!(verify(&signed, &other.public_key()), Err(InvalidCertificate::Signature));
        assert_eq!(verify(&signed, &json!({})), Err(InvalidCertificate::Key));
        let (header, rest) = signed.split_once('.').unwrap();
        let mut changed = claims();
        changed.pending.clear();
        let payload = URL_SAFE_NO_PAD.encode(serde_json::to_vec(&changed).unwrap());
        let forged = format!("{header}.{payload}.{}", rest.split_once('.').unwrap().1);
        assert_eq!(verify(&forged, &receipts.public_key()), Err(InvalidCertificate::Signature));
        assert_eq!(
            verify(&receipts.sign(&json!({ "sub": "alice" })), &receipts.public_key()),
            Err(InvalidCertificate::Form)
        );
        assert_eq!(verify("x", &receipts.public_key()), Err(InvalidCertificate::Form));
    }

    #[test]
    fn a_commitment_is_read_back() {
        for subject in [Subject { app: 7, user: None }, Subject { app: u64::MAX, user: Some(1) }] {
            assert_eq!(parse_commitment(&commitment(subject)), Some(subject));
        }
        for wrong in ["", "x", "é234567890123456", "+234567890123456", &"a".repeat(31), &"A".repeat(32)] {
            assert_eq!(parse_commitment(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_mangled_certificate_proves_nothing() {
        let receipts = Receipts::new("c", &ClusterKey::from_bytes([3; 32]));
        let signed = receipts.sign(&claims());
        let key = receipts.public_key();
        crate::mangled::each_text(&[&signed], |text| {
            assert_eq!(verify(text, &key).is_ok(), text.trim() == signed);
            text.trim() == signed
        });
    }
}
