//! Real tokens, signed as an app would sign them, and the ways they are forged.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::ids::KeyId;
use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey, encode};
use node_base::app_key::{to_store, with_issuer};
use serde_json::{Value, json};

use super::*;

const NOW_S: u64 = 1_800_000_000;
const HOUR_S: u64 = 3_600;

struct App {
    signing: EncodingKey,
    public_pem: String,
}

fn app() -> App {
    let pair = rcgen::KeyPair::generate_for(&rcgen::PKCS_ED25519).unwrap();
    let signing = EncodingKey::from_ed_pem(pair.serialize_pem().as_bytes()).unwrap();
    App { signing, public_pem: pair.public_key_pem() }
}

fn main_app() -> AppId {
    AppId::new("main").unwrap()
}

fn claims() -> Value {
    json!({ "sub": "alice", "aud": "main", "exp": NOW_S + HOUR_S })
}

impl App {
    fn sign(&self, claims: &Value) -> String {
        encode(&Header::new(Algorithm::EdDSA), claims, &self.signing).unwrap()
    }

    fn verify(&self, token: &str) -> Result<Identity, TokenFault> {
        self.verify_as("any", token)
    }

    /// With the app's key under this id, and another key beside it.
    fn verify_as(&self, id: &str, token: &str) -> Result<Identity, TokenFault> {
        let key = |id: &str, pem: &str| TokenKey { id: KeyId::new(id).unwrap(), pem: pem.to_owned(), added_ms: 1 };
        let keys = [key("older", &app().public_pem), key(id, &self.public_pem)];
        verify::<Identity>(token, &main_app(), &keys, NOW_S).map(|verified| verified.identity)
    }

    fn verify_claim(&self, name: &str, value: Value) -> Result<Identity, TokenFault> {
        let mut changed = claims();
        changed[name] = value;
        self.verify(&self.sign(&changed))
    }
}

/// A token with a header of our choice and whatever signature.
fn forge(header: &Value, claims: &Value, signature: &[u8]) -> String {
    let part = |value: &Value| URL_SAFE_NO_PAD.encode(value.to_string());
    format!("{}.{}.{}", part(header), part(claims), URL_SAFE_NO_PAD.encode(signature))
}

#[test]
fn a_key_that_names_its_issuer_accepts_no_other() {
    let app = app();
    let key = |issuer: &str, text: &str| {
        let pem = to_store(&with_issuer(Some(issuer), text).unwrap()).unwrap();
        TokenKey { id: KeyId::new(issuer).unwrap(), pem, added_ms: 1 }
    };
    let stored = [key("first", &app.public_pem), key("ours", &app.public_pem)];
    let address = key("ours", "https://login.example/keys");
    assert_eq!(StoredKey::read(&address.pem), StoredKey::Address("https://login.example/keys"));
    let fetched: Vec<_> = VerifyingKey::from_pem(&app.public_pem).into_iter().collect();
    let refused = Some(TokenFault::Issuer);
    for (issuer, fault) in [(json!("ours"), None), (json!("theirs"), refused), (Value::Null, refused)] {
        let mut claims = claims();
        claims["iss"] = issuer;
        let token = app.sign(&claims);
        assert_eq!(verify::<Identity>(&token, &main_app(), &stored, NOW_S).err(), fault);
        assert_eq!(
            verify_with_set::<Identity>(&token, &main_app(), (&address, fetched.as_slice()), NOW_S).err(),
            fault
        );
        assert!(app.verify(&token).is_ok(), "a key without an issuer accepts any");
    }
}

#[test]
fn the_app_vouches_for_its_user() {
    let app = app();
    let identity = app.verify(&app.sign(&claims())).unwrap();
    assert_eq!((identity.app.as_str(), identity.user.as_str()), ("main", "alice"));
    assert!(app.verify_claim("aud", json!(["main"])).is_ok());
    assert_eq!(claimed_identity(&app.sign(&claims())).unwrap(), identity);
}

#[test]
fn a_header_may_say_which_key_it_was() {
    let app = app();
    let header = Header { kid: Some("2026".to_owned()), ..Header::new(Algorithm::EdDSA) };
    let token = encode(&header, &claims(), &app.signing).unwrap();
    assert!(app.verify_as("2026", &token).is_ok());
    assert_eq!(app.verify_as("2027", &token), Err(TokenFault::UnknownKey));
    let header = Header { kid: Some("older".to_owned()), ..Header::new(Algorithm::EdDSA) };
    let token = encode(&header, &claims(), &app.signing).unwrap();
    assert_eq!(app.verify_as("2026", &token), Err(TokenFault::Signature));
}

#[test]
fn another_key_or_a_changed_byte_is_no_signature() {
    let (app, other) = (app(), app());
    assert_eq!(app.verify(&other.sign(&claims())), Err(TokenFault::Signature));
    // The same signature under changed claims.
    let token = app.sign(&claims());
    let signature = token.rsplit('.').next().unwrap();
    let mut mallory = claims();
    mallory["sub"] = json!("mallory");
    let header = token.split('.').next().unwrap();
    let changed = format!("{header}.{}.{signature}", URL_SAFE_NO_PAD.encode(mallory.to_string()));
    assert_eq!(app.verify(&changed), Err(TokenFault::Signature));
}

#[test]
fn no_algorithm_but_that_of_the_key() {
    let app = app();
    // HMAC keyed with the public key, in PEM and in raw form: the classic confusion.
    let raw = DecodingKey::from_ed_pem(app.public_pem.as_bytes()).unwrap();
    for secret in [app.public_pem.as_bytes(), raw.try_get_as_bytes().unwrap()] {
        let token =
            encode(&Header::new(Algorithm::HS256), &claims(), &EncodingKey::from_secret(secret).unwrap()).unwrap();
        assert_eq!(app.verify(&token), Err(TokenFault::SharedSecret));
    }
    for other in ["RS256", "ES256", "PS256"] {
        assert_eq!(app.verify(&forge(&json!({ "alg": other }), &claims(), &[0; 64])), Err(TokenFault::Algorithm));
    }
    for none in ["none", "None", "NONE", ""] {
        let token = forge(&json!({ "alg": none, "typ": "JWT" }), &claims(), b"");
        let fault = if none.is_empty() { TokenFault::Form } else { TokenFault::Unsigned };
        assert_eq!(app.verify(&token), Err(fault), "{none:?}");
    }
    // EdDSA in the header, but an empty or invalid signature.
    for signature in [&b""[..], &[0; 64], &[0; 63]] {
        let token = forge(&json!({ "alg": "EdDSA" }), &claims(), signature);
        assert_eq!(app.verify(&token), Err(TokenFault::Signature));
    }
}

#[test]
fn a_header_brings_no_keys_of_its_own() {
    let app = app();
    for change in [
        json!({ "jku": "https://evil.example/jwks.json" }),
        json!({ "x5u": "https://evil.example/cert.pem" }),
        json!({ "x5c": ["AAAA"] }),
        json!({ "crit": ["b64"], "b64": false }),
        json!({ "zip": "DEF" }),
        json!({ "jwk": { "kty": "OKP", "crv": "Ed25519", "x": "AAAA" } }),
    ] {
        let mut header = json!({ "alg": "EdDSA" });
        header.as_object_mut().unwrap().extend(change.as_object().unwrap().clone());
        let token = forge(&header, &claims(), &[0; 64]);
        assert!(matches!(app.verify(&token), Err(TokenFault::Header | TokenFault::Form)), "{change}");
    }
    // Properly signed, but refused because of the header.
    let header = Header { jku: Some("https://evil.example/".to_owned()), ..Header::new(Algorithm::EdDSA) };
    let token = encode(&header, &claims(), &app.signing).unwrap();
    assert_eq!(app.verify(&token), Err(TokenFault::Header));
}

#[test]
fn audience_and_subject_are_ours() {
    let app = app();
    assert_eq!(app.verify_claim("aud", json!("other")), Err(TokenFault::Audience));
    assert_eq!(app.verify_claim("aud", json!(["main", "other"])), Err(TokenFault::Audience));
    assert_eq!(app.verify_claim("aud", json!("Not An App")), Err(TokenFault::Audience));
    assert_eq!(app.verify_claim("sub", json!("")), Err(TokenFault::Subject));
    assert_eq!(app.verify_claim("sub", json!("a:b")), Err(TokenFault::Subject));
    for missing in ["sub", "aud", "exp"] {
        let mut changed = claims();
        changed.as_object_mut().unwrap().remove(missing);
        assert_eq!(app.verify(&app.sign(&changed)), Err(TokenFault::Form), "{missing}");
    }
}

#[test]
fn a_token_lives_a_day_at_most() {
    let app = app();
    let day = limits::TOKEN_LIFETIME_S;
    let leeway = limits::TOKEN_LEEWAY_S;
    let latest = NOW_S + limits::TOKEN_AHEAD_S + day;
    assert!(app.verify_claim("exp", json!(NOW_S + day)).is_ok());
    assert!(app.verify_claim("exp", json!(NOW_S - leeway + 1)).is_ok());
    assert_eq!(app.verify_claim("exp", json!(NOW_S - leeway)), Err(TokenFault::Expired));
    assert!(app.verify_claim("exp", json!(latest)).is_ok());
    assert_eq!(app.verify_claim("exp", json!(latest + 2 * HOUR_S)), Err(TokenFault::TooFarAhead));
    assert_eq!(app.verify_claim("exp", json!(u64::MAX)), Err(TokenFault::TooFarAhead));
    assert_eq!(app.verify_claim("exp", json!("tomorrow")), Err(TokenFault::Form));
    assert_eq!(app.verify_claim("exp", json!(-1)), Err(TokenFault::Form));
    // Python's time.time() and others produce fractions.
    assert!(app.verify_claim("exp", json!(NOW_S as f64 + 60.25)).is_ok());
    assert!(app.verify_claim("iat", json!(NOW_S as f64 - 0.5)).is_ok());
    assert_eq!(app.verify_claim("exp", json!((NOW_S - leeway) as f64 + 0.5)), Err(TokenFault::Expired));
}

#[test]
fn a_server_whose_clock_is_ahead_signs_valid_tokens_or_such_as_will_be_valid() {
    let app = app();
    let issued = |ahead_s: u64, lifetime_s: u64, begins: &[&str]| {
        let mut claims = json!({ "sub": "alice", "aud": "main", "exp": NOW_S + ahead_s + lifetime_s });
        for begin in begins {
            claims[*begin] = json!(NOW_S + ahead_s);
        }
        app.verify(&app.sign(&claims)).map(drop)
    };
    let day = limits::TOKEN_LIFETIME_S;
    for begins in [&[][..], &["iat"], &["iat", "nbf"]] {
        for ahead_s in [50, 70, 120, limits::TOKEN_AHEAD_S] {
            assert_eq!(issued(ahead_s, day, begins), Ok(()), "{ahead_s} {begins:?}");
        }
        assert_eq!(issued(600, day, begins), Err(TokenFault::NotYetValid), "{begins:?}");
    }
    // A week ahead, and a token for a month.
    assert_eq!(issued(7 * day, day, &["iat"]), Err(TokenFault::NotYetValid));
    assert_eq!(issued(600, 30 * day, &["iat"]), Err(TokenFault::TooFarAhead));
    // The time of issue alone is no reason to refuse a token.
    assert_eq!(issued(600, HOUR_S, &["iat"]), Ok(()));
    assert_eq!(issued(600, HOUR_S, &["nbf"]), Err(TokenFault::NotYetValid));
}

#[test]
fn expiry_is_told_to_the_signer_only() {
    let (app, other) = (app(), app());
    let mut old = claims();
    old["exp"] = json!(NOW_S - HOUR_S);
    assert_eq!(app.verify(&other.sign(&old)), Err(TokenFault::Signature));
}

#[test]
fn long_and_shapeless_tokens_are_refused() {
    let app = app();
    let mut long = claims();
    long["padding"] = json!("x".repeat(limits::TOKEN_BYTES));
    assert_eq!(app.verify(&app.sign(&long)), Err(TokenFault::TooLong));
    for shapeless in ["", "a", "a.b", "a.b.c", "....", "\u{0}"] {
        assert_eq!(app.verify(shapeless), Err(TokenFault::Form), "{shapeless:?}");
        assert_eq!(claimed_identity(shapeless), Err(TokenFault::Form), "{shapeless:?}");
    }
}

#[test]
fn no_token_is_valid_for_both_a_user_and_a_guest() {
    let app = app();
    let room = GroupId(uuid::Uuid::from_u128(7));
    let bearers = |sub: Option<&str>, watch: Value| {
        let token = app.sign(&json!({ "sub": sub, "aud": "main", "exp": NOW_S + HOUR_S, "watch": watch }));
        (app.verify(&token).is_ok(), claimed::<GuestAccess>(&token).ok().map(|access| access.rooms))
    };
    assert_eq!(bearers(None, json!([room, format!("g:{}", room.0)])), (false, Some(vec![room, room])));
    assert_eq!(bearers(Some("alice"), json!([room])), (false, None));
    assert_eq!(bearers(None, json!(vec![room; GUEST_ROOMS + 1])), (false, None));
    for own in [Value::Null, json!(true), json!([]), json!(["films"])] {
        assert_eq!(bearers(Some("alice"), own.clone()), (true, None));
        assert_eq!(bearers(None, own), (false, None));
    }
}
