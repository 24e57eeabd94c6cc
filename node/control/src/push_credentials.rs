//! An app's credentials for push carriers. They are sealed in the cluster's metadata.

use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use chat::incident::Sealed;
use chat::wire::PushCarrier;
use jsonwebtoken::EncodingKey;
use node_base::net::outbound::signing::SigningKey;
use serde::{Deserialize, Serialize};
use storage::WordSealer;
use zeroize::Zeroizing;

const PURPOSE: &str = "push credentials";
/// Seals credentials that are disabled.
const OFF: &str = "push credentials, switched off";
const APNS: &str = "https://api.push.apple.com";
const APNS_SANDBOX: &str = "https://api.sandbox.push.apple.com";
const FCM: &str = "https://fcm.googleapis.com";

/// The body of `PUT /v1/apps/APP/push`, and the stored form.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "carrier", rename_all = "snake_case", deny_unknown_fields)]
pub enum PushCredentials {
    Web {
        /// Contact for push services: `mailto:…` or `https://…`.
        contact: String,
        /// PKCS#8 in base64. If it is missing, the app keeps its key, or gets its first one.
        #[serde(default)]
        key: Option<String>,
    },
    Apns {
        /// The app's bundle id.
        topic: String,
        team: String,
        key_id: String,
        /// The `.p8` file.
        key: String,
        #[serde(default = "apns")]
        server: String,
    },
    /// The fields of the service account's file.
    Fcm {
        project_id: String,
        client_email: String,
        private_key: String,
        token_uri: String,
        #[serde(default = "fcm")]
        server: String,
    },
    /// Calls the app's backend. Calls are signed like those of webhooks.
    Backend { url: String, secret: String },
}

/// Disables sealed credentials without deleting them. `None` if they are disabled already.
pub fn switched_off(sealer: &WordSealer, sealed: &Sealed) -> Option<Sealed> {
    reseal(sealer, sealed, (PURPOSE, OFF))
}

/// Reverses [`switched_off`]. `None` if the credentials are enabled.
pub fn switched_on(sealer: &WordSealer, sealed: &Sealed) -> Option<Sealed> {
    reseal(sealer, sealed, (OFF, PURPOSE))
}

fn reseal(sealer: &WordSealer, sealed: &Sealed, (from, to): (&str, &str)) -> Option<Sealed> {
    let plain = Zeroizing::new(sealer.open(from, sealed).ok()?);
    Some(sealer.seal(to, &plain).into())
}

fn apns() -> String {
    APNS.to_owned()
}

fn fcm() -> String {
    FCM.to_owned()
}

impl std::fmt::Debug for PushCredentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "PushCredentials({:?})", self.carrier())
    }
}

impl PushCredentials {
    pub fn carrier(&self) -> PushCarrier {
        match self {
            Self::Web { .. } => PushCarrier::Web,
            Self::Apns { .. } => PushCarrier::Apns,
            Self::Fcm { .. } => PushCarrier::Fcm,
            Self::Backend { .. } => PushCarrier::Backend,
        }
    }

    /// True if notifications would go to a server other than those of Apple, Google and the users' browsers.
    pub fn names_own_server(&self) -> bool {
        match self {
            Self::Web { .. } => false,
            Self::Apns { server, .. } => server != APNS && server != APNS_SANDBOX,
            Self::Fcm { server, .. } => server != FCM,
            Self::Backend { .. } => true,
        }
    }

    /// Takes the key of the stored credentials unless another is named: subscriptions of browsers work with one key only.
    pub fn keep_web_key(&mut self, sealer: &WordSealer, stored: &Sealed) {
        let Self::Web { key: key @ None, .. } = self else { return };
        let enabled = switched_on(sealer, stored);
        if let Some(Self::Web { key: kept, .. }) = Self::open(sealer, enabled.as_ref().unwrap_or(stored)) {
            *key = kept;
        }
    }

    /// Checks the credentials, and creates a key if one can be created and is missing.
    pub fn complete(mut self) -> Result<Self, String> {
        if let Self::Web { contact, key } = &mut self {
            if !contact.starts_with("mailto:") && !contact.starts_with("https://") {
                return Err("contact: must be like mailto:ops@example.org, or an https:// address".to_owned());
            }
            if key.is_none() {
                let made = EcdsaKeyPair::generate_pkcs8(
                    &ECDSA_P256_SHA256_FIXED_SIGNING,
                    &aws_lc_rs::rand::SystemRandom::new(),
                );
                *key = Some(STANDARD.encode(made.map_err(|_| "the system returned no random bytes")?));
            }
        }
        if let Self::Backend { url, secret } = &self {
            node_base::net::outbound::parse(url).map_err(|why| format!("url: {why}"))?;
            SigningKey::read(secret).map_err(|_| "secret: must be whsec_ and at least 24 bytes in base64")?;
            return Ok(self);
        }
        self.signing_key().map(drop)?;
        Ok(self)
    }

    /// Returns the key that signs tokens.
    pub fn signing_key(&self) -> Result<EncodingKey, String> {
        let invalid_key = |what: &str| format!("{what}: not a valid key");
        match self {
            Self::Web { key, .. } => {
                let der = STANDARD.decode(key.as_deref().unwrap_or_default()).map_err(|_| invalid_key("key"))?;
                EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &der).map_err(|_| invalid_key("key"))?;
                Ok(EncodingKey::from_ec_der(&der))
            }
            Self::Apns { key, .. } => EncodingKey::from_ec_pem(key.as_bytes()).map_err(|_| invalid_key("key")),
            Self::Fcm { private_key, .. } => {
                EncodingKey::from_rsa_pem(private_key.as_bytes()).map_err(|_| invalid_key("private_key"))
            }
            Self::Backend { .. } => Err("a backend has no key for tokens".to_owned()),
        }
    }

    /// Returns the app's public key for browsers.
    pub fn web_key(&self) -> Option<String> {
        let Self::Web { key: Some(key), .. } = self else { return None };
        let der = STANDARD.decode(key).ok()?;
        let pair = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &der).ok()?;
        Some(URL_SAFE_NO_PAD.encode(pair.public_key().as_ref()))
    }

    pub fn seal(&self, sealer: &WordSealer) -> Sealed {
        let text = serde_json::to_vec(self).expect("plain fields serialize");
        sealer.seal(PURPOSE, &text).into()
    }

    pub fn open(sealer: &WordSealer, sealed: &Sealed) -> Option<Self> {
        serde_json::from_slice(&sealer.open(PURPOSE, sealed).ok()?).ok()
    }
}

#[cfg(test)]
mod tests {
    use storage::ClusterKey;

    use super::*;

    #[test]
    fn credentials_that_are_switched_off_are_kept_and_do_not_open() {
        let words = WordSealer::new(&ClusterKey::from_bytes([1; 32]));
        let web = PushCredentials::Web { contact: "mailto:ops@example.org".to_owned(), key: None }.complete().unwrap();
        let on = web.seal(&words);
        let off = switched_off(&words, &on).unwrap();
        assert!(PushCredentials::open(&words, &off).is_none() && switched_off(&words, &off).is_none());
        assert!(PushCredentials::open(&words, &switched_on(&words, &off).unwrap()) == Some(web));
        assert!(switched_on(&words, &on).is_none());
    }

    #[test]
    fn a_new_contact_keeps_the_key_for_browsers_also_after_a_restore() {
        let words = WordSealer::new(&ClusterKey::from_bytes([1; 32]));
        let web = |contact: &str| PushCredentials::Web { contact: contact.to_owned(), key: None };
        let first = web("mailto:a@example.org").complete().unwrap();
        let on = first.seal(&words);
        for stored in [switched_off(&words, &on).unwrap(), on] {
            let mut changed = web("mailto:b@example.org");
            changed.keep_web_key(&words, &stored);
            assert_eq!(changed.web_key(), first.web_key());
            let mut with_own_key = web("mailto:b@example.org").complete().unwrap();
            with_own_key.keep_web_key(&words, &stored);
            assert_ne!(with_own_key.web_key(), first.web_key());
        }
    }

    #[test]
    fn a_key_for_browsers_is_made_and_known_by_its_public_half() {
        let web = PushCredentials::Web { contact: "mailto:ops@example.org".to_owned(), key: None }.complete().unwrap();
        assert_eq!(URL_SAFE_NO_PAD.decode(web.web_key().unwrap()).unwrap().len(), 65);
        let again = web.clone().complete().unwrap();
        assert_eq!(again.web_key(), web.web_key());
        assert!(PushCredentials::Web { contact: "ops".to_owned(), key: None }.complete().is_err());
        assert!(
            PushCredentials::Backend { url: "https://a.example".to_owned(), secret: "x".to_owned() }
                .complete()
                .is_err()
        );
        assert_eq!(format!("{web:?}"), "PushCredentials(Web)");
    }
}
