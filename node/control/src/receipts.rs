//! Signs receipts of users' consent and the manifests of their archives, and makes the links to these. These are JWTs (RFC 7519) with EdDSA (RFC
//! 8037), which common libraries can verify. The key is the same on every node.

use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::state::record::Consent;
use node_auth::Identity;
use serde::Serialize;
use serde_json::{Value, json};
use storage::{ClusterKey, hex};
use uuid::Uuid;
use zeroize::Zeroizing;

/// Signs with the cluster's key for receipts.
pub struct Receipts {
    key: Ed25519KeyPair,
    /// Links to archives are made with it, so that each node can show a link again.
    link_key: Zeroizing<[u8; 32]>,
    /// The issuer: `campanile/CLUSTER`.
    issuer: String,
}

impl Receipts {
    pub fn new(cluster: &str, key: &ClusterKey) -> Self {
        let seed = key.receipt_seed();
        let key = Ed25519KeyPair::from_seed_unchecked(&*seed).expect("any 32 bytes are a seed of Ed25519");
        let link_key = Zeroizing::new(blake3::derive_key("campanile 2026 links to archives v1", &*seed));
        Self { key, link_key, issuer: format!("campanile/{cluster}") }
    }

    /// Returns the secret of the link to an archive. `nonce` is what the state has of the link.
    pub fn link_secret(&self, Identity { app, user }: &Identity, request: Uuid, nonce: &[u8; 32]) -> String {
        let mut hasher = blake3::Hasher::new_keyed(&self.link_key);
        hasher.update(format!("{app}/{user}/{}/", request.simple()).as_bytes());
        hasher.update(nonce);
        URL_SAFE_NO_PAD.encode(hasher.finalize().as_bytes())
    }

    fn key_id(&self) -> String {
        hex(&digest(&SHA256, self.key.public_key().as_ref()).as_ref()[..8])
    }

    /// Returns the public key as a JWK (RFC 8037).
    pub fn public_key(&self) -> Value {
        let public = URL_SAFE_NO_PAD.encode(self.key.public_key().as_ref());
        json!({ "kty": "OKP", "crv": "Ed25519", "alg": "EdDSA", "use": "sig", "kid": self.key_id(), "x": public })
    }

    pub fn sign(&self, claims: &impl Serialize) -> String {
        let part = |part: &Value| URL_SAFE_NO_PAD.encode(part.to_string());
        let mut claims = serde_json::to_value(claims).expect("claims are numbers, texts and lists");
        claims["iss"] = self.issuer.as_str().into();
        let header = json!({ "alg": "EdDSA", "typ": "JWT", "kid": self.key_id() });
        let signed = format!("{}.{}", part(&header), part(&claims));
        let signature = URL_SAFE_NO_PAD.encode(self.key.sign(signed.as_bytes()).as_ref());
        format!("{signed}.{signature}")
    }

    /// Returns a receipt for a user's consent. It is deterministic. `None` if the user has agreed to nothing.
    pub fn consent(&self, identity: &Identity, consent: &Consent) -> Option<String> {
        let agreed = consent.agreed.as_ref()?;
        Some(self.sign(&json!({
            "sub": identity.user,
            "aud": identity.app,
            "iat": agreed.time_ms / 1_000,
            "policy": agreed.version,
            "sha256": hex(&agreed.sha256),
            "groups": agreed.groups.iter().collect::<Vec<_>>(),
            "language": agreed.language,
            "child": consent.child,
            "number": consent.number,
        })))
    }
}

#[cfg(test)]
mod tests {
    use aws_lc_rs::signature::{ED25519, UnparsedPublicKey};

    use super::*;

    #[test]
    fn anybody_can_verify_what_is_signed() {
        let receipts = Receipts::new("c", &ClusterKey::from_bytes([3; 32]));
        let token = receipts.sign(&json!({ "sub": "alice" }));
        let (signed, signature) = token.rsplit_once('.').unwrap();
        let public = URL_SAFE_NO_PAD.decode(receipts.public_key()["x"].as_str().unwrap()).unwrap();
        let signature = URL_SAFE_NO_PAD.decode(signature).unwrap();
        assert!(UnparsedPublicKey::new(&ED25519, &public).verify(signed.as_bytes(), &signature).is_ok());
        let other = Receipts::new("c", &ClusterKey::from_bytes([4; 32]));
        assert_ne!(other.public_key(), receipts.public_key());
        let claims = URL_SAFE_NO_PAD.decode(signed.split('.').nth(1).unwrap()).unwrap();
        assert_eq!(serde_json::from_slice::<Value>(&claims).unwrap()["iss"], "campanile/c");
    }
}
