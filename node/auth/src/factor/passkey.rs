//! Verifies passkeys: sections 7.1 and 7.2 of WebAuthn Level 3, without attestation. Browsers hand out the public key as
//! a SubjectPublicKeyInfo, so no CBOR is read. The caller checks the challenge, and the log checks the counter.

use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_ASN1, ED25519, ParsedPublicKey, RSA_PKCS1_2048_8192_SHA256, VerificationAlgorithm,
};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::factor::StoredPasskey;
use chat::limits;
use chat::wire::{NewPasskey, PasskeyAssertion};
use serde::Deserialize;

/// The COSE numbers of the algorithms.
const ES256: i32 = -7;
const EDDSA: i32 = -8;
const RS256: i32 = -257;
pub(super) const ALGORITHMS: [i32; 3] = [ES256, EDDSA, RS256];
/// Flags of the authenticator's data: the user touched the device, and the data has a new credential.
const USER_PRESENT: u8 = 0x01;
const HAS_CREDENTIAL: u8 = 0x40;
/// Bytes of the id of the authenticator's model.
const MODEL_BYTES: usize = 16;
/// Bytes of a name in DNS.
const HOST_BYTES: usize = 253;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct PasskeyClientData {
    #[serde(rename = "type")]
    kind: String,
    challenge: String,
    origin: String,
    /// The page is in a frame, below a page of another origin.
    #[serde(default)]
    cross_origin: bool,
    top_origin: Option<String>,
}

/// The relying party of pages of this origin. `None` if browsers make no passkeys there: they need a name, and HTTPS
/// unless the name is `localhost`.
pub(super) fn rp_id(origin: &str) -> Option<&str> {
    let (scheme, authority) = origin.split_once("://")?;
    let (host, port) = authority.split_once(':').unwrap_or((authority, "443"));
    let is_label =
        |label: &str| !label.is_empty() && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    let last = host.rsplit('.').next()?;
    let is_name = host.len() <= HOST_BYTES && host.split('.').all(is_label) && last.parse::<u32>().is_err();
    let is_secure = scheme == "https" || (scheme == "http" && last == "localhost");
    (is_name && is_secure && port.len() <= 5 && port.parse::<u16>().is_ok()).then_some(host)
}

/// Checks a new passkey that a page of `origin` made. The result has no name and no times yet.
pub(super) fn register(
    new: &NewPasskey,
    origin: &str,
    top_origins: &[String],
    is_challenge: impl Fn(&str) -> bool,
) -> Result<StoredPasskey, &'static str> {
    check_client_data(&decode(&new.client_data)?, "webauthn.create", origin, top_origins, is_challenge)?;
    let data = decode(&new.authenticator_data)?;
    let (flags, counter, rest) = read_authenticator_data(&data, origin)?;
    let id = decode(&new.id)?;
    let is_valid_id = !id.is_empty() && new.id.len() <= limits::PASSKEY_ID_BYTES;
    if !is_valid_id || flags & HAS_CREDENTIAL == 0 || credential_id(rest) != Some(id.as_slice()) {
        return Err("the passkey's id does not match its authenticator data");
    }
    let public_key = decode(&new.public_key)?;
    if public_key.len() > limits::PASSKEY_KEY_BYTES || parse_key(new.algorithm, &public_key).is_none() {
        return Err("the passkey's public key is not one for ES256, EdDSA or RS256");
    }
    Ok(StoredPasskey {
        id: new.id.clone(),
        name: Default::default(),
        origin: origin.to_owned(),
        algorithm: new.algorithm,
        public_key,
        counter,
        created_ms: 0,
        used_ms: 0,
    })
}

/// Checks a signature, and returns its counter. The signed origin must be the stored one, so a page that only looks
/// like the service's gets no signature that counts.
pub(super) fn verify(
    assertion: &PasskeyAssertion,
    passkey: &StoredPasskey,
    top_origins: &[String],
    is_challenge: impl Fn(&str) -> bool,
) -> Result<u32, &'static str> {
    let client_data = decode(&assertion.client_data)?;
    check_client_data(&client_data, "webauthn.get", &passkey.origin, top_origins, is_challenge)?;
    let mut signed = decode(&assertion.authenticator_data)?;
    let (_, counter, _) = read_authenticator_data(&signed, &passkey.origin)?;
    signed.extend_from_slice(digest(&SHA256, &client_data).as_ref());
    let key = parse_key(passkey.algorithm, &passkey.public_key).ok_or("the passkey's public key cannot be read")?;
    key.verify_sig(&signed, &decode(&assertion.signature)?).map_err(|_| "the passkey's signature is wrong")?;
    Ok(counter)
}

fn decode(text: &str) -> Result<Vec<u8>, &'static str> {
    URL_SAFE_NO_PAD.decode(text).map_err(|_| "the bytes of a passkey must be base64url without padding")
}

/// `top_origins`: the sites that may show the page in a frame. A frame whose browser does not name the site is refused.
fn check_client_data(
    json: &[u8],
    kind: &str,
    origin: &str,
    top_origins: &[String],
    is_challenge: impl Fn(&str) -> bool,
) -> Result<(), &'static str> {
    let data = serde_json::from_slice::<PasskeyClientData>(json).ok().filter(|data| data.kind == kind);
    let data = data.ok_or("the passkey's client data does not belong to this step")?;
    if data.origin != origin {
        return Err("the passkey was used on a page of another origin");
    }
    if data.top_origin.map_or(data.cross_origin, |top| !top_origins.contains(&top)) {
        return Err("the passkey was used in a frame of a site that the app does not list");
    }
    if is_challenge(&data.challenge) { Ok(()) } else { Err("the passkey's challenge is used or expired: try again") }
}

/// Returns the flags, the counter, and the bytes after them.
fn read_authenticator_data<'d>(data: &'d [u8], origin: &str) -> Result<(u8, u32, &'d [u8]), &'static str> {
    const SHORT: &str = "the passkey's authenticator data is too short";
    let (rp_id_hash, rest) = data.split_first_chunk::<32>().ok_or(SHORT)?;
    let (flags, rest) = rest.split_first().ok_or(SHORT)?;
    let (counter, rest) = rest.split_first_chunk::<4>().ok_or(SHORT)?;
    if rp_id(origin).is_none_or(|rp_id| digest(&SHA256, rp_id.as_bytes()).as_ref() != rp_id_hash.as_slice()) {
        return Err("the passkey belongs to another relying party");
    }
    if flags & USER_PRESENT == 0 {
        return Err("the user did not confirm the passkey");
    }
    Ok((*flags, u32::from_be_bytes(*counter), rest))
}

fn credential_id(credential: &[u8]) -> Option<&[u8]> {
    let (length, rest) = credential.get(MODEL_BYTES..)?.split_first_chunk::<2>()?;
    rest.get(..usize::from(u16::from_be_bytes(*length)))
}

fn parse_key(algorithm: i32, key: &[u8]) -> Option<ParsedPublicKey> {
    let algorithm: &'static dyn VerificationAlgorithm = match algorithm {
        ES256 => &ECDSA_P256_SHA256_ASN1,
        EDDSA => &ED25519,
        RS256 => &RSA_PKCS1_2048_8192_SHA256,
        _ => return None,
    };
    ParsedPublicKey::new(algorithm, key).ok()
}

#[cfg(test)]
#[path = "passkey_tests.rs"]
mod tests;
