//! Public keys that verify tokens: one in PEM, or a key set (RFC 7517). Each key has one algorithm, which follows from
//! its kind. A token cannot choose another one. Pure.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::limits;
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{Algorithm, DecodingKey, Header, Validation};
use security::identity::TokenFault;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// 2,048 bits.
const RSA_BYTES_MIN: usize = 256;

pub struct VerifyingKey {
    /// A key without an id is tried for every token.
    id: Option<String>,
    algorithm: Algorithm,
    key: DecodingKey,
}

impl VerifyingKey {
    pub fn from_pem(pem: &str) -> Option<Self> {
        let pem = pem.as_bytes();
        let (algorithm, key) = DecodingKey::from_ed_pem(pem)
            .map(|key| (Algorithm::EdDSA, key))
            .or_else(|_| DecodingKey::from_rsa_pem(pem).map(|key| (Algorithm::RS256, key)))
            .or_else(|_| DecodingKey::from_ec_pem(pem).map(|key| (Algorithm::ES256, key)))
            .ok()?;
        Some(Self { id: None, algorithm, key })
    }

    /// `None` for keys of other kinds or purposes, and for keys that have their private part with them.
    pub(crate) fn from_jwk(jwk: &Value) -> Option<Self> {
        let text = |name: &str| jwk[name].as_str();
        let bytes = |name: &str| URL_SAFE_NO_PAD.decode(text(name)?.trim_end_matches('=')).ok();
        let coordinate = |name: &str| bytes(name).filter(|bytes| bytes.len() == 32);
        if text("use").is_some_and(|purpose| purpose != "sig") || text("d").is_some() {
            return None;
        }
        let (algorithm, key) = match (text("kty")?, text("crv"), text("alg")) {
            ("RSA", _, None | Some("RS256")) => {
                // Some libraries write the sign of the number, too.
                let modulus: Vec<u8> = bytes("n")?.into_iter().skip_while(|byte| *byte == 0).collect();
                let exponent = bytes("e").filter(|_| modulus.len() >= RSA_BYTES_MIN)?;
                (Algorithm::RS256, DecodingKey::from_rsa_raw_components(&modulus, &exponent))
            }
            ("EC", Some("P-256"), None | Some("ES256")) => {
                (Algorithm::ES256, DecodingKey::from_ec_der(&[vec![4], coordinate("x")?, coordinate("y")?].concat()))
            }
            ("OKP", Some("Ed25519"), None | Some("EdDSA" | "Ed25519")) => {
                (Algorithm::EdDSA, DecodingKey::from_ed_der(&coordinate("x")?))
            }
            _ => return None,
        };
        Some(Self { id: text("kid").map(str::to_owned), algorithm, key })
    }

    /// The usable keys of a key set.
    pub fn of_set(set: &Value) -> Vec<Self> {
        let all = set["keys"].as_array().into_iter().flatten();
        all.filter_map(Self::from_jwk).take(limits::KEY_SET_KEYS).collect()
    }
}

/// Reads a token's header, and refuses the algorithms that no key has.
pub fn read_header(token: &str) -> Result<Header, TokenFault> {
    // Headers with `none` or an unknown algorithm cannot be parsed. The security log still distinguishes them.
    let header_fault = |_| if claims_no_signature(token) { TokenFault::Unsigned } else { TokenFault::Form };
    let header = jsonwebtoken::decode_header(token).map_err(header_fault)?;
    match header.alg {
        Algorithm::EdDSA | Algorithm::ES256 | Algorithm::RS256 if header.crit.is_some() => Err(TokenFault::Header),
        Algorithm::EdDSA | Algorithm::ES256 | Algorithm::RS256 => Ok(header),
        Algorithm::HS256 | Algorithm::HS384 | Algorithm::HS512 => Err(TokenFault::SharedSecret),
        _ => Err(TokenFault::Algorithm),
    }
}

/// Such a header is always an attack.
fn claims_no_signature(token: &str) -> bool {
    let header = token.split('.').next().and_then(|header| URL_SAFE_NO_PAD.decode(header).ok());
    let header: Option<Value> = header.and_then(|header| serde_json::from_slice(&header).ok());
    header.is_some_and(|header| header["alg"].as_str().is_some_and(|alg| alg.eq_ignore_ascii_case("none")))
}

/// Checks the signature with the key that the header names, or with all keys if it names none. Returns the claims, which
/// the caller has to check.
pub fn verify_signature<T: DeserializeOwned>(
    token: &str,
    header: &Header,
    keys: &[VerifyingKey],
) -> Result<T, TokenFault> {
    let is_named = |key: &&VerifyingKey| header.kid.is_none() || key.id.is_none() || header.kid == key.id;
    let mut fault = TokenFault::UnknownKey;
    for key in keys.iter().filter(is_named) {
        let error = match jsonwebtoken::decode::<T>(token, &key.key, &signature_only(key.algorithm)) {
            Ok(decoded) => return Ok(decoded.claims),
            Err(error) => error,
        };
        let next = match error.kind() {
            ErrorKind::InvalidSignature => TokenFault::Signature,
            ErrorKind::InvalidAlgorithm => TokenFault::Algorithm,
            _ => TokenFault::Form,
        };
        fault = closer_fault(fault, next);
    }
    Err(fault)
}

/// The library checks algorithm, form and signature.
fn signature_only(algorithm: Algorithm) -> Validation {
    let mut validation = Validation::new(algorithm);
    validation.required_spec_claims.clear();
    validation.validate_exp = false;
    validation.validate_nbf = false;
    validation.validate_aud = false;
    validation
}

/// True if a key that is not known yet could verify the token.
pub fn needs_other_key(fault: TokenFault) -> bool {
    matches!(fault, TokenFault::UnknownKey | TokenFault::Algorithm | TokenFault::Signature | TokenFault::Issuer)
}

/// Of two keys' faults, returns that of the key with which the check got further.
pub fn closer_fault(first: TokenFault, second: TokenFault) -> TokenFault {
    match (first, second) {
        (TokenFault::Issuer, _) | (_, TokenFault::UnknownKey) | (TokenFault::Signature, TokenFault::Algorithm) => first,
        _ => second,
    }
}

#[cfg(test)]
mod tests {
    use jsonwebtoken::EncodingKey;
    use serde_json::json;

    use super::*;

    fn verified(token: &str, keys: &[VerifyingKey]) -> Result<Value, TokenFault> {
        verify_signature(token, &read_header(token)?, keys)
    }

    #[test]
    fn the_algorithm_comes_from_the_key() {
        let pair = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
        let signing = EncodingKey::from_ec_pem(pair.serialize_pem().as_bytes()).unwrap();
        let claims = json!({ "sub": "alice" });
        let header = Header { kid: Some("new".to_owned()), ..Header::new(Algorithm::ES256) };
        let token = jsonwebtoken::encode(&header, &claims, &signing).unwrap();
        let (x, y) = pair.public_key_raw()[1..].split_at(32);
        let jwk = |kid: &str| {
            let [x, y] = [x, y].map(|part| URL_SAFE_NO_PAD.encode(part));
            json!({ "kty": "EC", "crv": "P-256", "kid": kid, "x": x, "y": y })
        };
        let set = |keys: Value| VerifyingKey::of_set(&json!({ "keys": keys }));
        assert_eq!(verified(&token, &[VerifyingKey::from_pem(&pair.public_key_pem()).unwrap()]), Ok(claims.clone()));
        assert_eq!(verified(&token, &set(json!([jwk("old"), jwk("new")]))), Ok(claims.clone()));
        assert_eq!(verified(&token, &set(json!([jwk("old")]))), Err(TokenFault::UnknownKey));
        let other_kind = json!([{ "kty": "OKP", "crv": "Ed25519", "kid": "new", "x": URL_SAFE_NO_PAD.encode(x) }]);
        assert_eq!(verified(&token, &set(other_kind)), Err(TokenFault::Algorithm));
        let shared = EncodingKey::from_secret(pair.public_key_pem().as_bytes()).unwrap();
        let forged = jsonwebtoken::encode(&Header::new(Algorithm::HS256), &claims, &shared).unwrap();
        assert_eq!(verified(&forged, &set(json!([jwk("new")]))), Err(TokenFault::SharedSecret));
    }

    #[test]
    fn keys_of_other_kinds_and_purposes_are_left_out() {
        let rsa = |bytes: usize| json!({ "kty": "RSA", "n": URL_SAFE_NO_PAD.encode(vec![255; bytes]), "e": "AQAB" });
        assert!(VerifyingKey::from_jwk(&rsa(256)).is_some() && VerifyingKey::from_jwk(&rsa(128)).is_none());
        for (name, value) in [("use", "enc"), ("alg", "PS256"), ("d", "AQAB"), ("kty", "oct")] {
            let mut key = rsa(256);
            key[name] = json!(value);
            assert!(VerifyingKey::from_jwk(&key).is_none(), "{name}");
        }
        assert!(VerifyingKey::of_set(&json!([1])).is_empty());
    }
}
