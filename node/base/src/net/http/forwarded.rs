//! Finds the client's address in the headers that a proxy adds to a request.

use std::net::SocketAddr;

use actix_web::http::header::{FORWARDED, HeaderMap, HeaderName, HeaderValue};
use security::addresses::Proxies;

const X_FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");

/// Two headers name different clients. A proxy wrote one of them, and the client perhaps the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConflictingHeaders;

/// The address of the client that has sent a request, which came from `peer`.
pub fn client_address(
    proxies: &Proxies,
    peer: SocketAddr,
    headers: &HeaderMap,
) -> Result<SocketAddr, ConflictingHeaders> {
    let peer = SocketAddr::new(peer.ip().to_canonical(), peer.port());
    if !proxies.contains(peer.ip()) {
        return Ok(peer);
    }
    let forwarded = last_untrusted(proxies, values(headers, &FORWARDED).map(forwarded_for));
    let listed = last_untrusted(proxies, values(headers, &X_FORWARDED_FOR));
    match (forwarded, listed) {
        (Some(one), Some(other)) if one.ip() != other.ip() => Err(ConflictingHeaders),
        (one, other) => Ok(one.or(other).unwrap_or(peer)),
    }
}

/// True if a header names a client, as proxies write it.
pub fn names_client(headers: &HeaderMap) -> bool {
    headers.contains_key(X_FORWARDED_FOR) || headers.contains_key(FORWARDED)
}

/// The last address that is not a proxy. Each proxy appends the address of its own peer, so a client can only forge
/// addresses in front of that.
fn last_untrusted<'h>(proxies: &Proxies, hops: impl Iterator<Item = &'h str>) -> Option<SocketAddr> {
    let hops: Vec<&str> = hops.collect();
    let mut last = None;
    for hop in hops.into_iter().rev() {
        let Some(address) = address(hop) else { break };
        last = Some(address);
        if !proxies.contains(address.ip()) {
            break;
        }
    }
    last
}

/// The parts of a header, which may occur several times, and each time with a list.
fn values<'h>(headers: &'h HeaderMap, name: &HeaderName) -> impl Iterator<Item = &'h str> {
    headers.get_all(name).filter_map(|value: &HeaderValue| value.to_str().ok()).flat_map(|value| value.split(','))
}

/// The client in an element of `Forwarded` (RFC 7239): `for=192.0.2.60;proto=https`. Empty if the element names none.
fn forwarded_for(element: &str) -> &str {
    let named = element.split(';').filter_map(|pair| pair.split_once('='));
    named.into_iter().find(|(name, _)| name.trim().eq_ignore_ascii_case("for")).map_or("", |(_, value)| value)
}

/// Parses an address with or without a port, brackets and quotes. `None` if it is hidden or unknown.
fn address(text: &str) -> Option<SocketAddr> {
    let text = text.trim().trim_matches('"');
    let alone = || Some(SocketAddr::new(text.trim_matches(['[', ']']).parse().ok()?, 0));
    let address: SocketAddr = text.parse().ok().or_else(alone)?;
    Some(SocketAddr::new(address.ip().to_canonical(), address.port()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(lines: &[(&'static str, &'static str)]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for (name, value) in lines {
            headers.append(HeaderName::from_static(name), HeaderValue::from_static(value));
        }
        headers
    }

    fn client_address(peer: &str, lines: &[(&'static str, &'static str)]) -> Result<String, ConflictingHeaders> {
        let proxies = Proxies::new(&["10.0.0.0/8".parse().unwrap(), "2001:db8:1::/48".parse().unwrap()]);
        super::client_address(&proxies, peer.parse().unwrap(), &headers(lines)).map(|address| address.to_string())
    }

    #[test]
    fn a_named_proxy_says_who_is_behind_it_and_no_other_sender_does() {
        let xff = "x-forwarded-for";
        assert_eq!(client_address("10.1.1.1:5", &[(xff, "198.51.100.7")]), Ok("198.51.100.7:0".to_owned()));
        assert_eq!(client_address("203.0.113.5:5", &[(xff, "198.51.100.7")]), Ok("203.0.113.5:5".to_owned()));
        assert_eq!(client_address("[::ffff:10.1.1.1]:5", &[(xff, "198.51.100.7")]), Ok("198.51.100.7:0".to_owned()));
        assert_eq!(client_address("10.1.1.1:5", &[]), Ok("10.1.1.1:5".to_owned()), "a health check by the proxy");
    }

    #[test]
    fn what_a_visitor_invents_stands_in_front_of_what_proxies_add() {
        let xff = "x-forwarded-for";
        let through_two = [(xff, "127.0.0.1, 10.9.9.9, 198.51.100.7, 10.2.2.2")];
        assert_eq!(client_address("10.1.1.1:5", &through_two), Ok("198.51.100.7:0".to_owned()));
        let two_lines = [(xff, "1.1.1.1"), (xff, "198.51.100.7")];
        assert_eq!(client_address("10.1.1.1:5", &two_lines), Ok("198.51.100.7:0".to_owned()));
        assert_eq!(client_address("10.1.1.1:5", &[(xff, "1.1.1.1, unknown")]), Ok("10.1.1.1:5".to_owned()));
    }

    #[test]
    fn forwarded_is_read_as_it_is_written() {
        for (written, found) in [
            ("for=192.0.2.60;proto=http;by=203.0.113.43", "192.0.2.60:0"),
            ("For=\"[2001:db8:cafe::17]:4711\"", "[2001:db8:cafe::17]:4711"),
            ("for=1.1.1.1, proto=https;for=192.0.2.43:47011", "192.0.2.43:47011"),
            ("for=\"2001:db8:cafe::17\"", "[2001:db8:cafe::17]:0"),
            ("for=_hidden", "10.1.1.1:5"),
            ("proto=https", "10.1.1.1:5"),
        ] {
            assert_eq!(client_address("10.1.1.1:5", &[("forwarded", written)]), Ok(found.to_owned()), "{written}");
        }
    }

    #[test]
    fn two_headers_that_contradict_each_other_are_not_believed() {
        let both = |other| [("forwarded", "for=192.0.2.60"), ("x-forwarded-for", other)];
        assert_eq!(client_address("10.1.1.1:5", &both("192.0.2.60")), Ok("192.0.2.60:0".to_owned()));
        assert_eq!(client_address("10.1.1.1:5", &both("192.0.2.61")), Err(ConflictingHeaders));
    }
}
