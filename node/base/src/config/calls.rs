//! `[calls]`: the servers that carry the sound and pictures of calls.

use std::fmt;
use std::net::Ipv6Addr;
use std::path::PathBuf;
use std::str::FromStr;

use serde::Deserialize;

use super::outbound::{is_host, parsed_list};
use super::parse::Report;
use super::values::trimmed;

/// A device opens an allocation at each address, from each of its networks.
const RELAYS_MAX: usize = 8;

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CallsSection {
    pub enabled: bool,
    pub relay_only: RelayOnly,
    #[serde(default, deserialize_with = "parsed_list")]
    pub relays: Vec<RelayUrl>,
    pub relay_secret_file: Option<PathBuf>,
    /// `None` if groups have no calls.
    pub livekit: Option<LiveKitSection>,
}

/// The calls that must use the relay, which hides each side's address from the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum RelayOnly {
    Strangers,
    Always,
    Never,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct LiveKitSection {
    /// The address for clients. The server's API is at the same address.
    #[serde(deserialize_with = "trimmed")]
    pub url: String,
    #[serde(deserialize_with = "trimmed")]
    pub api_key: String,
    pub api_secret_file: PathBuf,
    /// LiveKit throws a participant out when another one with the same identity joins.
    pub identity_per_device: bool,
}

impl CallsSection {
    /// The secret files, each with its key.
    pub fn secret_files(&self) -> impl Iterator<Item = (&'static str, &PathBuf)> {
        let relay = self.relay_secret_file.iter().map(|file| ("calls.relay_secret_file", file));
        relay.chain(self.livekit.iter().map(|livekit| ("calls.livekit.api_secret_file", &livekit.api_secret_file)))
    }

    pub(super) fn check(&self, report: &mut Report<'_>) {
        let has_secret = self.relay_secret_file.as_ref().is_some_and(|path| !path.as_os_str().is_empty());
        report.rule("calls.relays", self.relays.is_empty() || has_secret, "a relay needs `relay_secret_file`", None);
        report.value("calls.relays", self.relays.len() <= RELAYS_MAX, format!("at most {RELAYS_MAX} are allowed"));
        let Some(LiveKitSection { url, api_key, api_secret_file, .. }) = &self.livekit else { return };
        let is_complete = !url.is_empty() && !api_key.is_empty() && !api_secret_file.as_os_str().is_empty();
        report.rule("calls.livekit.url", is_complete, "LiveKit needs `url`, `api_key` and `api_secret_file`", None);
        let is_socket = url.starts_with("wss://") || url.starts_with("ws://");
        let fits = is_socket && !url.contains(['@', '?', '#']) && reqwest::Url::parse(url).is_ok();
        let message = "expected an address such as \"wss://livekit.example.org\"";
        report.value("calls.livekit.url", fits || url.is_empty(), message);
    }
}

/// The address of a TURN server (RFC 7065). A browser refuses all servers if one address is malformed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RelayUrl {
    /// An IPv6 address has no brackets here.
    pub host: String,
    pub port: u16,
    pub transport: RelayTransport,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RelayTransport {
    Udp,
    Tcp,
    Tls,
}

impl RelayUrl {
    fn parse(text: &str) -> Option<Self> {
        let (scheme, rest) = text.split_once(':')?;
        let (server, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (transport, default_port) = match (scheme, query) {
            ("turn", "" | "transport=udp") => (RelayTransport::Udp, 3478),
            ("turn", "transport=tcp") => (RelayTransport::Tcp, 3478),
            ("turns", "" | "transport=tcp") => (RelayTransport::Tls, 5349),
            _ => return None,
        };
        let (host, port) = match server.rsplit_once(':').filter(|_| !server.ends_with(']')) {
            Some((host, port)) => (host, port.parse().ok().filter(|port| *port != 0)?),
            None => (server, default_port),
        };
        let host = match host.strip_prefix('[') {
            Some(rest) => rest.strip_suffix(']').filter(|address| address.parse::<Ipv6Addr>().is_ok())?,
            None => is_host(host).then_some(host)?,
        };
        Some(Self { host: host.to_owned(), port, transport })
    }
}

impl FromStr for RelayUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let examples =
            "\"turn:relay.example.org:3478\", the same with \"?transport=tcp\", or \"turns:relay.example.org\"";
        Self::parse(&text.trim().to_ascii_lowercase())
            .ok_or_else(|| format!("{text:?} is not a relay such as {examples}"))
    }
}

impl fmt::Display for RelayUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port, transport } = self;
        let host = if host.contains(':') { &format!("[{host}]") } else { host };
        match transport {
            RelayTransport::Udp => write!(f, "turn:{host}:{port}"),
            RelayTransport::Tcp => write!(f, "turn:{host}:{port}?transport=tcp"),
            RelayTransport::Tls => write!(f, "turns:{host}:{port}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::path::Path;

    use super::super::NodeConfig;
    use super::*;

    #[test]
    fn a_relay_is_named_as_browsers_expect_it() {
        for (written, sent) in [
            (" TURN:Relay.example?transport=udp", "turn:relay.example:3478"),
            ("turn:[2001:db8::1]:80?transport=tcp", "turn:[2001:db8::1]:80?transport=tcp"),
            ("turns:[2001:db8::1]", "turns:[2001:db8::1]:5349"),
        ] {
            assert_eq!(written.parse::<RelayUrl>().unwrap().to_string(), sent);
        }
        for wrong in ["a:3478", "stun:a", "turn://a", "turn:", "turn:a:0", "turn:u@a", "turns:a?transport=udp"] {
            assert!(wrong.parse::<RelayUrl>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn incomplete_settings_name_what_is_missing() {
        for (text, cause) in [
            ("relays = ['turn:a']", "needs `relay_secret_file`"),
            ("relays = ['a']", "is not a relay"),
            ("livekit = { url = 'wss://a' }", "`api_key`"),
            ("livekit = { url = 'a', api_key = 'k', api_secret_file = 's' }", "wss://"),
        ] {
            let found = NodeConfig::parse(&format!("[calls]\n{text}"), &BTreeMap::new(), Path::new("")).unwrap_err();
            assert!(found[0].message.contains(cause), "{found:?}");
        }
    }
}
