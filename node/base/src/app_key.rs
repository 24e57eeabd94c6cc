//! Checks the public key for an app's tokens when it is added. A wrong key is explained at once, before logins fail.

use chat::limits;
use rustls_pki_types::SubjectPublicKeyInfoDer;
use rustls_pki_types::pem::PemObject;
use serde_json::{Map, Value, json};

use super::public_key::VerifyingKey;

/// The bytes before the 32 bytes of an Ed25519 key (RFC 8410).
const ED25519: [u8; 12] = [0x30, 0x2a, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x03, 0x21, 0x00];
const ED25519_BYTES: usize = 44;
/// The object identifier of RSA keys, and the length of one with 2,048 bits.
const RSA: &[u8] = &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x01, 0x01];
const RSA_BYTES_MIN: usize = 292;
/// The object identifier of the curve P-256, and the length of a key on it.
const P256: &[u8] = &[0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07];
const P256_BYTES: usize = 91;
/// Object identifiers of keys that are not accepted.
const OTHER_KINDS: [(&[u8], &str); 3] = [
    (RSA, "an RSA key with fewer than 2,048 bits"),
    (&[0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01], "an ECDSA key that is not for ES256"),
    (&[0x2b, 0x65, 0x71], "an Ed448 key"),
];
const HELP: &str = "tokens are signed with Ed25519, P-256 or RSA: openssl genpkey -algorithm ed25519 -out app.key makes a key for the \
                    app's servers, openssl pkey -in app.key -pubout -out app.pem makes the public key, which belongs here";
/// Completes a sentence about a key set.
pub const NO_USABLE_KEY: &str = "has no public key for RS256 (from 2,048 bits), ES256 or EdDSA";
/// The members of a JSON key that are stored. Others, such as certificates, are long and not used.
const STORED_MEMBERS: [&str; 7] = ["kty", "kid", "crv", "x", "y", "n", "e"];

/// Begins the first line of a stored key that names its issuer.
const ISSUER_LINE: &str = "issuer ";

/// The `iss` that the tokens of a stored key must have, and the key itself.
pub fn split_issuer(text: &str) -> (Option<&str>, &str) {
    let parts = text.strip_prefix(ISSUER_LINE).and_then(|rest| rest.split_once('\n'));
    parts.map_or((None, text), |(issuer, key)| (Some(issuer), key))
}

/// The reverse of [`split_issuer`].
pub fn with_issuer(issuer: Option<&str>, key: &str) -> Result<String, String> {
    let Some(issuer) = issuer else { return Ok(key.to_owned()) };
    if issuer.is_empty() || issuer.contains(char::is_control) {
        return Err("issuer: expected the `iss` of the tokens".to_owned());
    }
    Ok(format!("{ISSUER_LINE}{issuer}\n{}", split_issuer(key).1))
}

/// The forms of an app's token key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StoredKey<'a> {
    Pem(&'a str),
    /// A key set in JSON.
    Set(&'a str),
    /// The address of a key set.
    Address(&'a str),
}

impl<'a> StoredKey<'a> {
    pub fn read(text: &'a str) -> Self {
        let (_, text) = split_issuer(text);
        match text.trim() {
            set if set.starts_with('{') => Self::Set(set),
            url if url.starts_with("https://") || url.starts_with("http://") => Self::Address(url),
            _ => Self::Pem(text),
        }
    }
}

/// Fails if the key cannot verify tokens. The error names the kind of the key, and explains how to make the right one.
pub fn check(text: &str) -> Result<(), String> {
    to_store(text).map(drop)
}

/// Checks a key, and returns it in the form that is stored.
pub fn to_store(text: &str) -> Result<String, String> {
    let stored = match StoredKey::read(text) {
        StoredKey::Pem(pem) => check_pem(pem).map(|()| pem.to_owned())?,
        StoredKey::Set(set) => shortened_set(set)?,
        StoredKey::Address(url) => url.to_owned(),
    };
    let stored = with_issuer(split_issuer(text).0, &stored)?;
    if stored.len() > limits::PUBLIC_KEY_BYTES {
        return Err(format!("this has more than {} bytes: leave out keys that are not used", limits::PUBLIC_KEY_BYTES));
    }
    Ok(stored)
}

fn is_ed25519(pem: &str) -> bool {
    let key = SubjectPublicKeyInfoDer::from_pem_slice(pem.as_bytes());
    key.is_ok_and(|key| key.len() == ED25519_BYTES && key.starts_with(&ED25519))
}

fn check_pem(pem: &str) -> Result<(), String> {
    let kind = match SubjectPublicKeyInfoDer::from_pem_slice(pem.as_bytes()) {
        Ok(key) => {
            let is = |oid: &[u8]| key.windows(oid.len()).any(|part| part == oid);
            if is_ed25519(pem) || is(RSA) && key.len() >= RSA_BYTES_MIN || is(P256) && key.len() == P256_BYTES {
                return Ok(());
            }
            OTHER_KINDS.iter().find(|(oid, _)| is(oid)).map_or("a key of another kind", |(_, name)| name)
        }
        Err(_) if pem.contains("PRIVATE KEY-----") => {
            return Err("this is the private key, which belongs on the app's servers alone: openssl pkey -in FILE -pubout prints \
                        the public one"
                .to_owned());
        }
        Err(_) if pem.contains("BEGIN RSA PUBLIC KEY-----") => {
            return Err("this is an RSA key in an old form: openssl rsa -RSAPublicKey_in -in FILE -pubout converts it"
                .to_owned());
        }
        Err(_) if pem.contains("BEGIN CERTIFICATE-----") => "a certificate",
        Err(_) if pem.trim_start().starts_with("ssh-") => "a key for SSH",
        Err(_) => "no public key in PEM",
    };
    Err(format!("this is {kind}; {HELP}"))
}

/// A single key counts as a set.
fn shortened_set(text: &str) -> Result<String, String> {
    let set: Value = serde_json::from_str(text).map_err(|error| format!("this is not a JSON key set: {error}"))?;
    let all = set["keys"].as_array().map_or(std::slice::from_ref(&set), Vec::as_slice);
    if all.iter().any(|key| key.get("d").is_some()) {
        return Err("this key set has a private key, which belongs on the app's servers alone".to_owned());
    }
    let shortened = |key: &Value| -> Map<String, Value> {
        STORED_MEMBERS.into_iter().filter_map(|name| Some((name.to_owned(), key.get(name)?.clone()))).collect()
    };
    let keys: Vec<_> = all.iter().filter(|key| VerifyingKey::from_jwk(key).is_some()).map(shortened).collect();
    if keys.is_empty() {
        return Err(format!("this key set {NO_USABLE_KEY}"));
    }
    Ok(json!({ "keys": keys }).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::certificates;

    #[test]
    fn a_key_of_another_kind_is_called_by_its_name() {
        let key = certificates::app_key().unwrap();
        assert_eq!(check(&key.public), Ok(()));
        assert_eq!(check(&key.public.replace('\n', "\r\n")), Ok(()));
        assert!(check(&key.private).unwrap_err().starts_with("this is the private key"));
        let p256 = certificates::generate_key().unwrap().public_key_pem();
        assert!(check(&p256).is_ok() && !is_ed25519(&p256) && is_ed25519(&key.public));
        let p384 = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P384_SHA384).unwrap().public_key_pem();
        for (text, name) in
            [(p384.as_str(), "an ECDSA key"), ("ssh-ed25519 AAAA ann@home", "a key for SSH"), ("", "no public")]
        {
            let error = check(text).unwrap_err();
            assert!(error.contains(name) && error.contains("genpkey"), "{error}");
        }
    }

    #[test]
    fn a_key_set_is_stored_with_its_public_keys_alone() {
        let key = json!({ "kty": "OKP", "crv": "Ed25519", "kid": "1", "x": "A".repeat(43) });
        let mut long = key.clone();
        long["x5c"] = json!(["A".repeat(limits::PUBLIC_KEY_BYTES)]);
        let shared = json!({ "kty": "oct", "k": "AAAA" });
        let stored = |set: Value| to_store(&set.to_string()).map(|text| serde_json::from_str::<Value>(&text).unwrap());
        assert_eq!(stored(json!({ "keys": [long, shared] })), Ok(json!({ "keys": [key] })));
        assert_eq!(stored(key.clone()), Ok(json!({ "keys": [key] })));
        assert!(stored(shared).unwrap_err().contains("no public key"));
        long["d"] = json!("AAAA");
        assert!(stored(long).unwrap_err().contains("private key"));
    }
}
