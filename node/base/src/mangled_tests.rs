//! What operators write, and the keys and pictures of apps, are refused or read as they were meant.

use std::collections::BTreeMap;
use std::path::Path;

use chat::app_client::AppClient;
use security::data::Millis;
use security::evidence::age::AgeRecipient;
use security::text_files::decode_text;

use crate::config::{HostPattern, NamedServer, NodeConfig, RelayUrl, parse_size};
use crate::{app_key, mail_address, mangled, picture};

#[test]
fn a_mangled_address_is_refused_or_names_one_host() {
    let examples = [
        "turn:[2001:db8::1]:3478?transport=tcp",
        "turns:a.example",
        "*.a.example",
        "a.example:8443",
        "https://a.example",
        "com.example/AB:CD",
        "ann@a.example",
    ];
    mangled::each_text(&examples, |text| {
        if let Ok(relay) = text.parse::<RelayUrl>() {
            assert_eq!(relay.to_string().parse(), Ok(relay));
        }
        let is_host = text.parse::<HostPattern>().is_ok() || text.parse::<NamedServer>().is_ok();
        assert!(!is_host || !text.trim().contains(['/', '@', ' ']));
        let is_for_header = text.parse::<AppClient>().is_ok() || mail_address::read(text).is_ok();
        assert!(!is_for_header || !text.contains(['\r', '\n', '\0']), "{text:?}");
        text.parse::<RelayUrl>().is_ok() || is_host || is_for_header
    });
}

#[test]
fn a_mangled_size_or_duration_is_refused_or_is_a_multiple_of_its_number() {
    mangled::each_text(&["512 KiB", "18446744073 GB", "250ms", "213503982334d"], |text| {
        let Ok(value) = parse_size(text).or_else(|_| Millis::parse(text).map(|ms| ms.0)) else { return false };
        let number: u64 = text.replace(|c: char| !c.is_ascii_digit(), "").parse().unwrap();
        assert!(value >= number && value.is_multiple_of(number));
        true
    });
}

#[test]
fn a_mangled_variable_of_the_environment_names_what_is_wrong_with_it() {
    let examples = [
        "CLIENT__URL=https://a.example/chat/",
        "CLIENT__PROXIES=['10.0.0.0/8']",
        "CLIENT__TLS=true",
        "OUTBOUND__PROXY=http://a.example:1",
    ];
    mangled::sample(16, &examples.map(Vec::from), |input| {
        let text = String::from_utf8_lossy(input);
        let Some((name, value)) = text.split_once('=') else { return false };
        let environment = BTreeMap::from([(format!("CAMPANILE_{name}"), value.to_owned())]);
        NodeConfig::parse("", &environment, Path::new("/"))
            .inspect_err(|problems| assert!(!problems.is_empty()))
            .is_ok()
    });
}

#[test]
fn a_mangled_key_of_an_app_is_refused_or_is_stored_with_its_issuer() {
    let point = "A".repeat(43);
    let set = format!(r#"{{"keys":[{{"kty":"OKP","crv":"Ed25519","kid":"a","x":"{point}"}}]}}"#);
    let pem = format!("-----BEGIN PUBLIC KEY-----\nMCowBQYDK2VwAyEA{point}=\n-----END PUBLIC KEY-----\n");
    let issued = app_key::with_issuer(Some("https://a.example"), &set).unwrap();
    mangled::each_text(&[&set, &pem, &issued], |text| {
        let Ok(stored) = app_key::to_store(text) else { return false };
        assert_eq!(app_key::check(&stored), Ok(()));
        assert_eq!(app_key::split_issuer(&stored).0, app_key::split_issuer(text).0);
        true
    });
}

#[test]
fn a_mangled_recipient_of_evidence_is_refused() {
    let intact = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p";
    mangled::each_text(&[intact], |text| {
        assert_eq!(text.parse::<AgeRecipient>().is_ok(), text == intact);
        text == intact
    });
}

#[test]
fn a_mangled_text_file_is_refused_or_loses_only_its_byte_order_mark() {
    mangled::each(&["\u{feff}hé".into(), b"\xff\xfeh\0\x3d\xd8\0\xde".to_vec(), b"\xfe\xff\0h".to_vec()], |input| {
        match (decode_text(input), input) {
            (Ok(text), [0xfe | 0xff, _, units @ ..]) => assert_eq!(2 * text.encode_utf16().count(), units.len()),
            (Ok(text), _) => assert!(input.ends_with(text.as_bytes()) && input.len() <= text.len() + 3),
            (Err(_), _) => assert!(str::from_utf8(input).is_err()),
        }
        decode_text(input).is_ok()
    });
}

#[test]
fn a_mangled_profile_picture_is_refused_or_is_what_it_claims() {
    let intact = "data:image/png;base64,iVBORw0KGgoAAAANSUhEUgAAAAEAAAAB";
    mangled::each_text(&[intact], |url| {
        let Ok((media_type, bytes)) = picture::read(url) else { return false };
        assert!(media_type == "image/png" && bytes.starts_with(b"\x89PNG") && !url.contains(['"', '<', '\n']));
        true
    });
}
