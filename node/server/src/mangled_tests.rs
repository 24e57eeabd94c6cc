//! Invalid input from users, clients and files is handled without a panic.

use std::collections::BTreeMap;
use std::io::{self, Cursor, Write};
use std::path::Path;

use actix_web::http::header::{FORWARDED, HeaderMap, HeaderValue, RANGE, X_FORWARDED_FOR};
use chat::wire::Credentials;
use node_auth::{Authenticator, foreign};
use node_base::apps::secret::ApiSecret;
use node_base::certificates;
use node_base::config::{DEFAULT, NodeConfig, host_in_url};
use node_base::names::{NamedBy, display_name};
use node_base::net::http::{RequestedRange, client_address, escape_dot_names, requested_range};
use node_control::erasure_certificate::parse_commitment;
use node_control::join_token::NodeJoinToken;
use security::addresses::Proxies;
use security::agent;
use security::evidence::age::{AgeIdentity, AgeOpener, AgeSealer};
use security::evidence::verify::{InvalidPackage, PackageTrust, verify};
use security::evidence::{append, gzip};
use storage::ClusterKey;

use crate::{growth, mangled};

#[test]
fn a_mangled_configuration_names_what_is_wrong_with_it() {
    let environment = BTreeMap::new();
    let base = Path::new("/");
    // Whole files would take too long, so each section is changed by itself.
    let parts: Vec<_> = DEFAULT.split("\n[").skip(1).map(|section| format!("[{section}").into_bytes()).collect();
    mangled::sample(4, &parts, |input| {
        let text = String::from_utf8_lossy(input);
        NodeConfig::parse(&text, &environment, base)
            .inspect_err(|problems| assert!(!problems.is_empty(), "{text}"))
            .is_ok()
    });
}

#[test]
fn a_mangled_header_of_a_proxy_still_gives_an_address() {
    let proxies = Proxies::new(&["10.0.0.0/8".parse().unwrap()]);
    let examples = [
        "for=192.0.2.60;proto=http;by=203.0.113.43",
        "For=\"[2001:db8::17]:4711\", for=_x",
        "192.0.2.60, [2001:db8::17]:4711, 10.0.0.2",
    ];
    mangled::each_text(&examples, |text| {
        let Ok(value) = HeaderValue::from_str(text) else { return false };
        for name in [FORWARDED, X_FORWARDED_FOR] {
            let headers: HeaderMap = [(name, value.clone())].into_iter().collect();
            assert!(client_address(&proxies, "10.1.1.1:5".parse().unwrap(), &headers).is_ok());
        }
        true
    });
}

#[test]
fn a_mangled_range_stays_within_its_file() {
    let tag = HeaderValue::from_static("\"a\"");
    mangled::each_text(&["bytes=0-99", "bytes=-10", "bytes=512-", "bytes=1-18446744073709551615,3-4"], |text| {
        let Ok(value) = HeaderValue::from_str(text) else { return false };
        let headers: HeaderMap = [(RANGE, value)].into_iter().collect();
        for size in [0, 1_000] {
            if let RequestedRange::Part(from, to) = requested_range(&headers, &tag, size) {
                assert!(from < to && to <= size, "{text}");
            }
        }
        // Several parts at once are answered with the whole file.
        matches!(requested_range(&headers, &tag, 1_000), RequestedRange::Part(..)) || text.contains(',')
    });
}

#[test]
fn mangled_secrets_and_names_are_refused() {
    let token = "eyJhbGciOiJFZERTQSJ9.eyJzdWIiOiJhIiwiYXVkIjoibWFpbiIsImV4cCI6MX0.c2ln";
    let authority = certificates::CertificateAuthority::new("c").unwrap();
    let join = NodeJoinToken::new(vec!["10.0.0.1:1".into()], authority.pem.as_bytes(), "ab".repeat(32).into()).unwrap();
    let bcrypt = "$2b$12$ZVTj4PSADtQ1dW4HUzjxG.4Elxe7EngifEdcEI0ObqKzdAptOpK2K";
    let agent = "Mozilla/5.0 (X11; Linux x86_64; rv:127.0) Gecko/20100101 Firefox/127.0";
    let key = format!("cak_0123456789abcdef_{}", "x".repeat(43));
    let url = "https://a@b:1/c";
    let examples = [token, &join.encode(), bcrypt, agent, &key, "0123456789abcdef", "/v1/users/:../devices", url];
    mangled::each_text(&examples, |text| {
        // These two refuse nothing.
        let _ = (agent::parse(text), host_in_url(text));
        let accepted = [
            Authenticator::claimed_identity(&Credentials::Token(text.to_owned())).is_some(),
            NodeJoinToken::decode(text).is_ok(),
            foreign::check(text).is_ok(),
            ApiSecret::parse(text).is_some(),
            parse_commitment(text).is_some(),
            escape_dot_names(text).is_some(),
        ];
        accepted.contains(&true) || [agent, url].contains(&text)
    });
}

/// Writes an archive of files with zeros.
fn archive<W: Write>(to: W, files: impl IntoIterator<Item = (String, usize)>) -> W {
    let mut tar = tar::Builder::new(to);
    for (name, bytes) in files {
        append(&mut tar, &name, bytes as u64, &vec![0_u8; bytes][..]).unwrap();
    }
    tar.into_inner().unwrap()
}

fn compressed(archive: &[u8]) -> Vec<u8> {
    let mut packed = gzip(Vec::new());
    packed.write_all(archive).unwrap();
    packed.finish().unwrap()
}

#[test]
fn a_mangled_package_is_no_evidence() {
    let trust = PackageTrust::default();
    let names = ["logs/a.ndjson", "manifest.json", "manifest.sig.json"];
    let files = archive(Vec::new(), names.map(|name| (name.to_owned(), 9)));
    mangled::sample(8, &[compressed(&files), files], |input| {
        assert!(verify(Cursor::new(input), &trust).is_err());
        assert!(verify(Cursor::new(compressed(input)), &trust).is_err());
        // No example is signed, so none is valid.
        true
    });
}

/// `just journeys` goes to a sixteenth of the limit. The limit itself takes longer than a parser may: see the manual.
#[test]
fn the_cost_of_a_package_grows_in_a_line() {
    let trust = PackageTrust::default();
    let is_full_size = std::env::var("JOURNEY_SCALE").is_ok_and(|scale| scale != "1");
    // Empty files reach the limit for the number of files first.
    for (file_bytes, full_bytes) in [(0, 4 << 20), (32 * 1_024, (chat::limits::EVIDENCE_BYTES / 16) as usize)] {
        // It is compressed at once, so that the archive does not hide the memory that reading takes.
        let package = |bytes: usize| {
            let files = (0..bytes / (file_bytes + 512)).map(|number| (number.to_string(), file_bytes));
            archive(gzip(Vec::new()), files).finish().unwrap()
        };
        growth::assert_linear("package", if is_full_size { full_bytes } else { 1 << 20 }, package, |package| {
            let verified = verify(Cursor::new(package), &trust);
            assert!(matches!(verified, Err(InvalidPackage::Missing { .. })), "all of it is read: {verified:?}");
        });
    }
}

#[test]
fn a_mangled_sealed_file_does_not_open_to_anything_else() {
    let identity = AgeIdentity::of_cluster(&ClusterKey::from_bytes([1; 32])).unwrap();
    let mut sealer = AgeSealer::new(Vec::new(), &[identity.recipient()]).unwrap();
    sealer.write_all(b"evidence").unwrap();
    mangled::sample(8, &[sealer.finish().unwrap()], |input| {
        let Ok(chunks) = AgeOpener::new(input, &identity) else { return false };
        let Ok(chunks) = chunks.collect::<io::Result<Vec<_>>>() else { return false };
        assert_eq!(chunks.concat(), b"evidence");
        true
    });
}

#[test]
fn the_cost_of_headers_names_and_settings_grows_in_a_line() {
    // More than the head of a request, a frame or a configuration has.
    const BYTES: usize = 128 * 1_024;
    let proxies = Proxies::new(&["10.0.0.0/8".parse().unwrap()]);
    for part in ["for=10.0.0.1,", "\"", ";"] {
        let headers = |bytes: usize| -> HeaderMap {
            [(FORWARDED, HeaderValue::from_str(&part.repeat(bytes / part.len())).unwrap())].into_iter().collect()
        };
        growth::assert_linear(part, BYTES, headers, |headers| {
            assert!(client_address(&proxies, "10.1.1.1:5".parse().unwrap(), headers).is_ok());
        });
    }
    let name = |bytes: usize| "\u{301}".repeat(bytes / 2);
    growth::assert_linear("name", BYTES, name, |name| assert!(display_name(name, NamedBy::User).is_err()));
    for (start, part) in [("", "# a comment\n"), ("x = ", "["), ("x = \"", "a")] {
        let text = |bytes: usize| format!("{start}{}", part.repeat(bytes / part.len()));
        growth::assert_linear(part, BYTES, text, |text| {
            let problems = NodeConfig::parse(text, &BTreeMap::new(), Path::new("/")).err();
            assert!(start.is_empty() || problems.is_some());
        });
    }
}

#[test]
fn the_cost_of_settings_that_are_all_wrong_grows_in_a_line() {
    // `N` stands for a number, so that no key is repeated.
    for line in ["keyN = 1\n", "[[outbound.apps]]\nid = N\n", "= N\n"] {
        let text = |bytes: usize| -> String {
            (0..bytes / (line.len() + 3)).map(|number| line.replace('N', &number.to_string())).collect()
        };
        growth::assert_linear(line, 16 * 1_024, text, |text| {
            let problems = NodeConfig::parse(text, &BTreeMap::new(), Path::new("/")).unwrap_err();
            assert!(problems.len() <= 101, "each problem costs a pass over the text: {}", problems.len());
        });
    }
}
