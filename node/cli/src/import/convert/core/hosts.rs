//! The servers that a converter may call. The addresses in an export are written by its users, so they decide nothing.

use std::net::IpAddr;
use std::str::FromStr;

use reqwest::Url;

const SLACK_DOMAINS: [&str; 4] = ["slack.com", "slack-edge.com", "slack-files.com", "slack-gov.com"];

/// A server that the operator names. It may have a private address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FileHost {
    host: String,
    port: u16,
}

impl FromStr for FileHost {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let url = Url::parse(&format!("https://{text}")).ok().filter(|_| !text.contains(['/', '@', '?', '#']));
        url.as_ref().and_then(Self::of).ok_or("it must be a host with an optional port, such as files.example.org:8443")
    }
}

impl FileHost {
    fn of(url: &Url) -> Option<Self> {
        Some(Self { host: url.host_str()?.to_owned(), port: url.port_or_known_default()? })
    }

    fn is_this_machine(&self) -> bool {
        self.host == "localhost" || self.host.trim_matches(['[', ']']).parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HostAccess {
    WithToken,
    WithoutToken,
    Refused,
}

#[derive(Debug, Clone)]
pub(crate) struct SourceHosts {
    /// None for Slack.
    homeserver: Option<Url>,
    named: Vec<FileHost>,
}

impl SourceHosts {
    /// The named hosts stand for Slack, and get the token.
    pub(crate) fn slack(named: Vec<FileHost>) -> Self {
        Self { homeserver: None, named }
    }

    /// The named hosts are stores to which the homeserver redirects, and do not get the token.
    pub(crate) fn matrix(homeserver: Url, named: Vec<FileHost>) -> Self {
        Self { homeserver: Some(homeserver), named }
    }

    pub(crate) fn is_slack(&self) -> bool {
        self.homeserver.is_none()
    }

    pub(crate) fn access(&self, url: &Url) -> HostAccess {
        let Some(host) = FileHost::of(url).filter(|_| url.username().is_empty() && url.password().is_none()) else {
            return HostAccess::Refused;
        };
        let is_safe = url.scheme() == "https" || url.scheme() == "http" && host.is_this_machine();
        let is_named = is_safe && self.named.contains(&host);
        match &self.homeserver {
            Some(homeserver) if homeserver.origin() == url.origin() => HostAccess::WithToken,
            Some(_) if is_named => HostAccess::WithoutToken,
            None if is_named || is_safe && host.port == 443 && is_of_slack(&host.host) => HostAccess::WithToken,
            _ => HostAccess::Refused,
        }
    }

    /// Returns true if the name must not lead to a private address.
    pub(crate) fn must_be_public(&self, name: &str) -> bool {
        is_of_slack(name) && !self.named.iter().any(|named| named.host == name)
    }
}

fn is_of_slack(name: &str) -> bool {
    let is_below = |domain: &&str| name.strip_suffix(domain).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'));
    SLACK_DOMAINS.iter().any(is_below)
}

#[cfg(test)]
mod tests {
    use super::HostAccess::{Refused, WithToken, WithoutToken};
    use super::*;

    #[test]
    fn the_token_goes_to_the_hosts_of_the_source_alone() {
        let named = || vec!["store.example:8443".parse().unwrap(), "127.0.0.1:9000".parse().unwrap()];
        let slack = SourceHosts::slack(named());
        let matrix = SourceHosts::matrix(Url::parse("http://matrix.example:8008/").unwrap(), named());
        for (url, of_slack, of_matrix) in [
            ("https://FILES.slack.com/a?t=1", WithToken, Refused),
            ("http://files.slack.com/a", Refused, Refused),
            ("https://files.slack.com:444/a", Refused, Refused),
            ("https://files.slack.com.example/a", Refused, Refused),
            ("https://notslack.com/a", Refused, Refused),
            ("https://files.slack.com@other.example/a", Refused, Refused),
            ("https://store.example:8443/a", WithToken, WithoutToken),
            ("http://store.example:8443/a", Refused, Refused),
            ("http://127.0.0.1:9000/a", WithToken, WithoutToken),
            ("http://127.0.0.1:9001/a", Refused, Refused),
            ("http://matrix.example:8008/a", Refused, WithToken),
            ("file:///a", Refused, Refused),
        ] {
            let url = Url::parse(url).unwrap();
            assert_eq!([slack.access(&url), matrix.access(&url)], [of_slack, of_matrix], "{url}");
        }
        assert!(slack.must_be_public("files.slack.com") && !slack.must_be_public("store.example"));
        assert!("https://store.example".parse::<FileHost>().is_err());
    }
}
