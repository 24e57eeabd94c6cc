use super::*;
use crate::mangled;

const ORIGIN: &str = "https://chat.example:8443";

/// A passkey of each algorithm with a signature of it, made with OpenSSL.
fn examples() -> Vec<(NewPasskey, PasskeyAssertion)> {
    serde_json::from_str(include_str!("passkey_examples.json")).unwrap()
}

fn is_challenge(challenge: &str) -> bool {
    challenge == "Y2hhbGxlbmdl"
}

fn flipped(text: &str, at: usize, bits: u8) -> String {
    let mut bytes = decode(text).unwrap();
    bytes[at] ^= bits;
    URL_SAFE_NO_PAD.encode(bytes)
}

#[test]
fn passkeys_need_a_name_and_https_or_localhost() {
    let offered = [(ORIGIN, "chat.example"), ("https://chat", "chat"), ("http://localhost:7411", "localhost")];
    for (origin, host) in offered {
        assert_eq!(rp_id(origin), Some(host));
    }
    for origin in
        ["http://chat.example", "https://127.0.0.1:7413", "https://[::1]:7413", "capacitor://localhost", "null"]
    {
        assert_eq!(rp_id(origin), None, "{origin}");
    }
}

#[test]
fn each_algorithm_signs_for_its_own_origin_and_challenge_alone() {
    let examples = examples();
    assert_eq!(examples.iter().map(|(new, _)| new.algorithm).collect::<Vec<_>>(), ALGORITHMS);
    for (new, assertion) in &examples {
        let passkey = register(new, ORIGIN, &[], is_challenge).unwrap();
        assert_eq!(verify(assertion, &passkey, &[], is_challenge), Ok(300));
        assert!(verify(assertion, &passkey, &[], |_| false).is_err());
        let elsewhere = StoredPasskey { origin: "https://chat.example".to_owned(), ..passkey.clone() };
        assert!(verify(assertion, &elsewhere, &[], is_challenge).is_err());
        let changed = |at, bits| {
            let authenticator_data = flipped(&assertion.authenticator_data, at, bits);
            verify(&PasskeyAssertion { authenticator_data, ..assertion.clone() }, &passkey, &[], is_challenge)
                .unwrap_err()
        };
        assert_eq!(changed(0, 1), "the passkey belongs to another relying party");
        assert_eq!(changed(32, USER_PRESENT), "the user did not confirm the passkey");
        assert_eq!(changed(36, 1), "the passkey's signature is wrong");
    }
}

#[test]
fn a_frame_counts_only_in_a_site_that_the_app_lists() {
    let listed = ["https://shop.example".to_owned()];
    for (frame, is_accepted) in [
        (r#""crossOrigin":false"#, true),
        (r#""crossOrigin":true,"topOrigin":"https://shop.example""#, true),
        (r#""crossOrigin":true,"topOrigin":"https://evil.example""#, false),
        (r#""crossOrigin":false,"topOrigin":"https://evil.example""#, false),
        (r#""crossOrigin":true"#, false),
    ] {
        let json = format!(r#"{{"type":"webauthn.get","challenge":"Y2hhbGxlbmdl","origin":"{ORIGIN}",{frame}}}"#);
        let checked = check_client_data(json.as_bytes(), "webauthn.get", ORIGIN, &listed, is_challenge);
        assert_eq!(checked.is_ok(), is_accepted, "{frame}");
    }
}

#[test]
fn a_new_passkey_must_fit_together() {
    for (new, assertion) in examples() {
        assert!(register(&new, "https://chat.example", &[], is_challenge).is_err());
        assert!(register(&new, ORIGIN, &[], |_| false).is_err());
        let wrong = [
            NewPasskey { id: flipped(&new.id, 0, 1), ..new.clone() },
            NewPasskey { client_data: assertion.client_data, ..new.clone() },
            NewPasskey { authenticator_data: assertion.authenticator_data, ..new.clone() },
            NewPasskey { algorithm: if new.algorithm == ES256 { RS256 } else { ES256 }, ..new.clone() },
            NewPasskey { algorithm: -35, ..new.clone() },
        ];
        assert!(wrong.iter().all(|wrong| register(wrong, ORIGIN, &[], is_challenge).is_err()), "{}", new.name);
    }
}

#[test]
fn a_mangled_passkey_proves_nothing() {
    let (new, assertion) = examples().remove(0);
    let passkey = register(&new, ORIGIN, &[], is_challenge).unwrap();
    let parts = [&new.authenticator_data, &new.public_key, &assertion.client_data, &assertion.authenticator_data];
    let mut parts = parts.map(|part| decode(part).unwrap()).to_vec();
    parts.push(ORIGIN.into());
    mangled::each(&parts, |bytes| {
        // Longer input is read in the same way, and only takes time.
        let bytes = &bytes[..bytes.len().min(512)];
        let text = URL_SAFE_NO_PAD.encode(bytes);
        let mut is_accepted = rp_id(&String::from_utf8_lossy(bytes)).is_some();
        is_accepted |= parse_key(ES256, bytes).is_some();
        let changed = NewPasskey { authenticator_data: text.clone(), ..new.clone() };
        is_accepted |= register(&changed, ORIGIN, &[], is_challenge).is_ok();
        for changed in [
            PasskeyAssertion { client_data: text.clone(), ..assertion.clone() },
            PasskeyAssertion { authenticator_data: text, ..assertion.clone() },
        ] {
            let is_verified = verify(&changed, &passkey, &[], is_challenge).is_ok();
            assert!(changed == assertion || !is_verified);
            is_accepted |= is_verified;
        }
        is_accepted
    });
}
