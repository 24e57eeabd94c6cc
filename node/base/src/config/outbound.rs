//! `[outbound]`: how a node calls servers outside of the cluster.

use std::fmt;
use std::net::IpAddr;
use std::path::PathBuf;
use std::str::FromStr;

use actix_web::http::Uri;
use chat::ids::AppId;
use ipnet::IpNet;
use reqwest::Url;
use serde::{Deserialize, Deserializer};

use super::values;

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutboundSection {
    /// The proxy for HTTPS calls, without user and password. `None`: the environment names it. Empty: there is none.
    #[serde(default, deserialize_with = "values::proxy")]
    pub proxy: Option<String>,
    #[serde(default, deserialize_with = "values::trimmed")]
    pub user: String,
    pub password_file: Option<PathBuf>,
    /// Names, addresses and networks that are called without the proxy, as in `NO_PROXY`.
    #[serde(default, deserialize_with = "values::trimmed_list")]
    pub no_proxy: Vec<String>,
    /// Hosts that the proxy may look up if this machine cannot.
    #[serde(deserialize_with = "values::host_patterns")]
    pub hosts: Vec<HostPattern>,
    /// Push services of users' devices that need not be public.
    #[serde(default, deserialize_with = "values::named_servers")]
    pub push_services: Vec<NamedServer>,
    /// The node fetches web pages for previews of links.
    pub link_previews: bool,
    /// Sites for previews that need not be public, encrypted or at the port of HTTPS.
    #[serde(default, deserialize_with = "values::named_servers")]
    pub preview_sites: Vec<NamedServer>,
    /// Private networks that servers of apps may be in. `None`: those of `[notify] private`.
    #[serde(default, deserialize_with = "values::some_networks")]
    pub private: Option<Vec<IpNet>>,
    /// Further private networks, each for the servers of one app.
    #[serde(default)]
    pub apps: Vec<AppNetworks>,
}

impl OutboundSection {
    /// A warning for each entry of `no_proxy` that matches no host.
    pub(super) fn unmatched(&self) -> impl Iterator<Item = String> {
        let matches = |entry: &str| {
            let is_address = entry.parse::<IpNet>().is_ok() || entry.parse::<IpAddr>().is_ok();
            is_address || entry == "*" || !entry.contains(['*', '/', ':', ';', ' '])
        };
        let entries = self.no_proxy.iter().flat_map(|entries| entries.split(',')).map(str::trim);
        entries.filter(move |entry| !matches(entry)).map(HostPattern::explain_unmatched)
    }
}

impl HostPattern {
    /// Explains an entry of a list of hosts that is more than a host, such as a URL.
    pub fn explain_unmatched(entry: &str) -> String {
        let rest = entry.split_once("://").map_or(entry, |(_, rest)| rest);
        let host = rest.trim_start_matches(['*', '.']).split(['/', ':']).next().filter(|host| is_host(host));
        let question = host.map(|host| format!("; did you mean `{host}`?")).unwrap_or_default();
        format!("{entry:?} matches no host{question}")
    }
}

/// Private networks that no other app may reach.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AppNetworks {
    pub id: AppId,
    #[serde(deserialize_with = "values::networks")]
    pub private: Vec<IpNet>,
}

/// A host name, or all names below one: `*.example.org`.
#[derive(Clone, PartialEq, Eq)]
pub struct HostPattern {
    name: String,
    is_below: bool,
}

impl HostPattern {
    pub fn includes(&self, host: &str) -> bool {
        let host = host.trim_end_matches('.').to_ascii_lowercase();
        match self.is_below {
            true => host.strip_suffix(&self.name).is_some_and(|rest| rest.len() > 1 && rest.ends_with('.')),
            false => host == self.name,
        }
    }

    /// The name, unless the pattern stands for many.
    pub fn single(&self) -> Option<&str> {
        (!self.is_below).then_some(self.name.as_str())
    }
}

impl FromStr for HostPattern {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (name, is_below) = text.trim().strip_prefix("*.").map_or((text.trim(), false), |name| (name, true));
        match is_host(name) {
            true => Ok(Self { name: name.to_ascii_lowercase(), is_below }),
            false => Err(format!("{text:?} is not a host such as \"push.example.org\" or \"*.example.org\"")),
        }
    }
}

impl fmt::Debug for HostPattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{}{}\"", if self.is_below { "*." } else { "" }, self.name)
    }
}

/// One server: a host and a port, which is that of HTTPS if none is named.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamedServer {
    host: String,
    port: u16,
}

const HTTPS: u16 = 443;

impl NamedServer {
    pub fn is(&self, host: &str, port: u16) -> bool {
        self.port == port && self.host.eq_ignore_ascii_case(host.trim_end_matches('.'))
    }
}

impl FromStr for NamedServer {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = || format!("{text:?} is not a server such as \"push.example.org\" or \"push.example.org:8443\"");
        let text = text.trim();
        let is_address = text.parse::<IpAddr>().is_ok();
        let (host, port) = match text.rsplit_once(':').filter(|_| !is_address && !text.ends_with(']')) {
            Some((host, port)) => (host, port.parse().map_err(|_| wrong())?),
            None => (text, HTTPS),
        };
        let host = host.trim_matches(['[', ']']);
        match is_host(host) || host.parse::<IpAddr>().is_ok() {
            true => Ok(Self { host: host.to_owned(), port }),
            false => Err(wrong()),
        }
    }
}

pub(super) fn is_host(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_'))
}

/// Checks the address of a proxy. User and password are in settings of their own, because the configuration is shown.
pub(super) fn check_proxy(text: &str) -> Result<(), String> {
    let wrong = || format!("{text:?} is not a proxy such as \"http://proxy.example.org:3128\"");
    let uri: Uri = text.parse().map_err(|_| wrong())?;
    let authority = uri.authority().ok_or_else(wrong)?;
    if authority.as_str().contains('@') {
        return Err("a user and a password belong in `user` and `password_file`".to_owned());
    }
    match uri.scheme_str() {
        // The node connects with this parser, which also judges the host and the port.
        Some("http" | "https") => Url::parse(text).map(drop).map_err(|_| wrong()),
        Some(scheme) if scheme.starts_with("socks") => Err("only HTTP proxies are supported, not SOCKS".to_owned()),
        _ => Err(wrong()),
    }
}

/// Reads a list, and parses each text in it.
pub(super) fn parsed_list<'de, D: Deserializer<'de>, T: FromStr<Err = String>>(from: D) -> Result<Vec<T>, D::Error> {
    let texts = Vec::<String>::deserialize(from)
        .map_err(|_| serde::de::Error::custom("expected a list of texts, in brackets"))?;
    texts.iter().map(|text| text.parse().map_err(serde::de::Error::custom)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_stands_for_one_host_or_for_all_below_a_name() {
        let includes = |pattern: &str, host: &str| pattern.parse::<HostPattern>().unwrap().includes(host);
        assert!(includes("Push.example.org", "push.EXAMPLE.org.") && !includes("example.org", "push.example.org"));
        assert!(includes("*.example.org", "a.b.example.org"));
        assert!(!includes("*.example.org", "example.org") && !includes("*.example.org", "badexample.org"));
        for wrong in ["", "*", "*.", "https://a.example", "a.example:443", "a*.example"] {
            assert!(wrong.parse::<HostPattern>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_server_is_a_host_at_one_port() {
        let is = |server: &str, host: &str, port| server.parse::<NamedServer>().unwrap().is(host, port);
        assert!(is("push.example.org", "PUSH.example.org", 443) && !is("push.example.org", "push.example.org", 22));
        assert!(is("127.0.0.1:8443", "127.0.0.1", 8443) && is("[::1]:8443", "::1", 8443) && is("::1", "::1", 443));
        assert!("push.example.org:x".parse::<NamedServer>().is_err() && "".parse::<NamedServer>().is_err());
    }

    #[test]
    fn a_proxy_is_named_without_its_password() {
        assert_eq!(check_proxy("http://proxy.example.org:3128"), Ok(()));
        for wrong in [
            "proxy",
            "socks5://proxy:1080",
            "http://ann:secret@proxy:3128",
            "ftp://proxy",
            "http://proxy:99999",
            "http://10.0.0.256",
        ] {
            assert!(check_proxy(wrong).is_err(), "{wrong}");
        }
    }
}
