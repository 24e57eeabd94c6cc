//! Values that are written as text, or as a list of texts.

pub(super) mod log_filter;

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use actix_web::http::Uri;
use chat::limits;
use ipnet::IpNet;
use security::evidence::age::AgeRecipient;
use serde::de::Error;
use serde::{Deserialize, Deserializer};
use uuid::Uuid;

use super::outbound::{HostPattern, NamedServer, check_proxy, parsed_list};
use super::units;

fn parse<'de, D: Deserializer<'de>, T>(from: D, parse: impl FnOnce(&str) -> Result<T, String>) -> Result<T, D::Error> {
    parse(&String::deserialize(from)?).map_err(D::Error::custom)
}

pub(super) fn duration<'de, D: Deserializer<'de>>(from: D) -> Result<Duration, D::Error> {
    parse(from, units::duration)
}

pub(super) fn size<'de, D: Deserializer<'de>>(from: D) -> Result<u64, D::Error> {
    parse(from, units::size)
}

pub(super) fn node_id<'de, D: Deserializer<'de>>(from: D) -> Result<u64, D::Error> {
    match u64::deserialize(from)? {
        0 => Err(D::Error::custom("node ids start at 1")),
        id => Ok(id),
    }
}

pub(super) fn trimmed<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    parse(from, |text| Ok(text.trim().to_owned()))
}

pub(super) fn trimmed_list<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    let texts =
        Vec::<String>::deserialize(from).map_err(|_| D::Error::custom("expected a list of texts, in brackets"))?;
    Ok(texts.iter().map(|text| text.trim().to_owned()).collect())
}

/// The address of an HTTP proxy, or nothing.
pub(super) fn proxy<'de, D: Deserializer<'de>>(from: D) -> Result<Option<String>, D::Error> {
    parse(from, |text| match text.trim() {
        "" => Ok(Some(String::new())),
        text => check_proxy(text).map(|()| Some(text.to_owned())),
    })
}

pub(super) fn host_patterns<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<HostPattern>, D::Error> {
    parsed_list(from)
}

pub(super) fn named_servers<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<NamedServer>, D::Error> {
    parsed_list(from)
}

/// A UUID, or nothing.
pub(super) fn cluster_id<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    parse(from, |text| match text {
        "" => Ok(String::new()),
        text => Uuid::parse_str(text).map(|id| id.to_string()).map_err(|_| format!("{text:?} is not a UUID")),
    })
}

pub(super) fn log_filter<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    parse(from, log_filter::read)
}

/// An address of this machine.
pub(super) fn address<'de, D: Deserializer<'de>>(from: D) -> Result<SocketAddr, D::Error> {
    parse(from, |text| {
        let wrong = |_| format!("{text:?} is not an address such as \"127.0.0.1:7411\" or \"[::]:7411\"");
        text.parse().map_err(wrong)
    })
}

/// An address for other nodes. The host may be a name.
pub(super) fn peer_address<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    parse(from, |text| {
        let is_name = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
        let fits = match text.parse::<SocketAddr>() {
            Ok(address) => !address.ip().is_unspecified(),
            Err(_) => split_port(text).is_some_and(|(host, port)| port > 0 && host.chars().all(is_name)),
        };
        fits.then(|| text.to_owned()).ok_or_else(|| {
            format!("{text:?} is not an address that others can reach, such as \"10.0.0.1:7412\" or \"node-1.internal:7412\"")
        })
    })
}

/// The host and the port of `host:port`.
pub(super) fn split_port(text: &str) -> Option<(&str, u16)> {
    let (host, port) = text.rsplit_once(':')?;
    Some((host, port.parse().ok()?)).filter(|_| !host.is_empty())
}

/// An address for clients, as `wss://host` or `wss://host:port`, with the path below which a proxy offers the service.
pub(super) fn client_url<'de, D: Deserializer<'de>>(from: D) -> Result<Option<String>, D::Error> {
    parse(from, |text| normalize_url(text).map(Some))
}

/// The address of a member for clients: a URL, or `host:port`.
pub(super) fn member_client<'de, D: Deserializer<'de>>(from: D) -> Result<Option<String>, D::Error> {
    parse(from, |text| if text.contains("://") { normalize_url(text).map(Some) } else { Ok(Some(text.to_owned())) })
}

/// Pages use the same address with https.
fn normalize_url(text: &str) -> Result<String, String> {
    let wrong = || format!("{text:?} is not an address such as \"wss://chat.example.org\"");
    let (scheme, rest) = text.trim().trim_end_matches('/').split_once("://").ok_or_else(wrong)?;
    // The address of the WebSocket names the same service.
    let rest = rest.strip_suffix(chat::wire::PATH).unwrap_or(rest);
    let (host, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let scheme = match scheme.to_ascii_lowercase().as_str() {
        "wss" | "https" => "wss",
        "ws" | "http" => "ws",
        _ => return Err(wrong()),
    };
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || ".-:[]".contains(c);
    let is_segment = |segment: &str| {
        !matches!(segment, "" | "." | "..") && segment.chars().all(|c| c.is_ascii_alphanumeric() || "-._~".contains(c))
    };
    if host.is_empty() || !host.chars().all(is_allowed) || !path.split('/').skip(1).all(is_segment) {
        return Err(wrong());
    }
    Ok(format!("{scheme}://{}{path}", host.to_ascii_lowercase()))
}

/// A mail server: `host:port`.
pub(super) fn mail_server<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    parse(from, |text| match split_port(text) {
        Some(_) => Ok(text.to_owned()),
        None => Err(format!("{text:?} is not a server such as \"smtp.example.org:465\"")),
    })
}

/// The sender of mail, as `name <address>`.
pub(super) fn mail_sender<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    parse(from, |text| match crate::mail_address::parse_sender(text) {
        Some(_) => Ok(text.to_owned()),
        None => Err(format!("{text:?} is not a sender such as \"Security <security@example.org>\"")),
    })
}

/// Reads a list, and parses each text in it.
fn list<'de, D: Deserializer<'de>, T>(from: D, parse: impl Fn(&str) -> Result<T, String>) -> Result<Vec<T>, D::Error> {
    let wrong = |_| D::Error::custom("expected a list of texts, in brackets");
    let texts = Vec::<String>::deserialize(from).map_err(wrong)?;
    if texts.len() > limits::NOTIFY_RECIPIENTS {
        return Err(D::Error::custom(format!("at most {} are allowed", limits::NOTIFY_RECIPIENTS)));
    }
    texts.iter().map(|text| parse(text).map_err(D::Error::custom)).collect()
}

/// Networks or single addresses.
pub(super) fn networks<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<IpNet>, D::Error> {
    list(from, |text| {
        let network = text.parse().or_else(|_| text.parse::<IpAddr>().map(IpNet::from));
        network.map_err(|_| "expected networks such as \"10.1.2.0/24\"".to_owned())
    })
}

pub(super) fn some_networks<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Vec<IpNet>>, D::Error> {
    networks(from).map(Some)
}

pub(super) fn age_recipients<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<AgeRecipient>, D::Error> {
    list(from, |text| text.parse::<AgeRecipient>().map_err(|error| error.to_string()))
}

pub(super) fn webhooks<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    list(from, |url| {
        let is_https = |uri: Uri| uri.scheme_str() == Some("https") && uri.host().is_some();
        match url.parse().is_ok_and(is_https) {
            true => Ok(url.to_owned()),
            false => Err(format!("{url:?} is not an address such as \"https://example.org/hook\"")),
        }
    })
}

pub(super) fn mail_addresses<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    list(from, |text| match crate::mail_address::parse(text) {
        Some(_) => Ok(text.to_owned()),
        None => Err(format!("{text:?} is not a mail address")),
    })
}
