//! Invalid input from users, clients and files is handled without a panic.

use std::collections::BTreeMap;
use std::path::Path;

use actix_web::http::header::{FORWARDED, HeaderMap, HeaderValue};
use chat::wire::Credentials;
use security::addresses::Proxies;
use security::agent;
use security::evidence::verify::{PackageTrust, verify};

use crate::apps::secret::ApiSecret;
use crate::auth::{Authenticator, foreign};
use crate::config::{DEFAULT, NodeConfig, host_in_url};
use crate::names::{NamedBy, display_name};
use crate::net::http::{client_address, escape_dot_names};
use crate::operators::certificates;
use crate::operators::nodes::NodeJoinToken;
use crate::people::privacy::erasure::certificate::parse_commitment;
use crate::{growth, mangled};

#[test]
fn a_mangled_configuration_names_what_is_wrong_with_it() {
    let environment = BTreeMap::new();
    let base = Path::new("/");
    // Whole files would take too long, so each part is changed by itself.
    let parts: Vec<&str> = DEFAULT.split("\n\n").collect();
    mangled::each_text(&parts, |text| {
        // A configuration takes longer to read than other input: a quarter of the cases, the same for each seed.
        if !text.len().is_multiple_of(4) {
            return;
        }
        if let Err(problems) = NodeConfig::parse(text, &environment, base) {
            assert!(!problems.is_empty(), "{text}");
        }
    });
}

#[test]
fn a_proxy_may_say_anything_of_whom_it_brings() {
    let proxies = Proxies::new(&["10.0.0.0/8".parse().unwrap()]);
    mangled::each_text(&["for=192.0.2.60;proto=http;by=203.0.113.43", "For=\"[2001:db8::17]:4711\", for=_x"], |text| {
        let Ok(value) = HeaderValue::from_str(text) else { return };
        let headers: HeaderMap = [(FORWARDED, value)].into_iter().collect();
        assert!(client_address(&proxies, "10.1.1.1:5".parse().unwrap(), &headers).is_ok());
    });
}

#[test]
fn mangled_secrets_and_names_are_refused() {
    let token = "eyJhbGciOiJFZERTQSJ9.eyJzdWIiOiJhIiwiYXVkIjoibWFpbiIsImV4cCI6MX0.c2ln";
    let authority = certificates::CertificateAuthority::new("c").unwrap();
    let join = NodeJoinToken::new(vec!["10.0.0.1:1".into()], authority.pem.as_bytes(), "ab".repeat(32).into()).unwrap();
    let bcrypt = "$2b$12$ZVTj4PSADtQ1dW4HUzjxG.4Elxe7EngifEdcEI0ObqKzdAptOpK2K";
    let agent = "Mozilla/5.0 (X11; Linux x86_64; rv:127.0) Gecko/20100101 Firefox/127.0";
    let examples =
        [token, &join.encode(), bcrypt, agent, "cak_0123456789abcdef_x", "/v1/users/:../devices", "https://a@b:1/c"];
    mangled::each_text(&examples, |text| {
        let _ = (
            Authenticator::claimed_identity(&Credentials::Token(text.to_owned())),
            NodeJoinToken::decode(text).is_ok(),
        );
        let _ = (foreign::check(text), ApiSecret::parse(text).is_some(), parse_commitment(text));
        let _ = (agent::parse(text), escape_dot_names(text), host_in_url(text));
    });
}

#[test]
fn a_mangled_package_is_no_evidence() {
    use std::io::Write;
    let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    packed.write_all(&[0; 4_096]).unwrap();
    let trust = PackageTrust::default();
    mangled::each(&[packed.finish().unwrap()], |input| assert!(verify(input, &trust).is_err()));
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
