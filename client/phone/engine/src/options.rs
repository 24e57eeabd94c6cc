//! Who uses the client, and where the service is.

use std::net::IpAddr;

use protocol::ids::{AppId, UserId};
use protocol::text::check_label;
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::error::{ChatError, invalid_input};

const CONNECT_PATH: &str = "/v1/connect";

/// `OpenOptions` of interface.json.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct EngineOptions {
    pub(crate) urls: Vec<NodeUrl>,
    pub(crate) user: UserId,
    /// Keeps the store when `urls` changes.
    service: Option<NodeUrl>,
    /// Without a store, no messages are loaded in advance.
    pub(crate) store: Option<IgnoredAny>,
    app: Option<AppId>,
    pub(crate) platform: String,
    #[serde(default)]
    pub(crate) device_name: String,
    #[serde(default)]
    pub(crate) threads: bool,
}

impl EngineOptions {
    pub fn parse(json: &str) -> Result<Self, ChatError> {
        let options: Self = serde_json::from_str(json).map_err(invalid_input)?;
        if options.urls.is_empty() {
            return Err(invalid_input("urls needs the address of a node"));
        }
        for (field, label) in [("platform", &options.platform), ("deviceName", &options.device_name)] {
            check_label(label).map_err(|why| invalid_input(format!("{field}: {why}")))?;
        }
        Ok(options)
    }

    /// Names the service, the app and the user. A store belongs to one such name.
    pub fn account(&self) -> String {
        format!("{} {}", self.service(), self.user)
    }

    /// Names the service and the app.
    pub(crate) fn service(&self) -> String {
        format!("{} {}", self.service.as_ref().unwrap_or(&self.urls[0]).http_base, self.app())
    }

    pub(crate) fn app(&self) -> &str {
        self.app.as_ref().map_or("main", AppId::as_str)
    }
}

#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct NodeUrl {
    pub(crate) socket: String,
    /// What stands before the paths of files.
    pub(crate) http_base: String,
}

impl TryFrom<String> for NodeUrl {
    type Error = String;

    fn try_from(url: String) -> Result<Self, String> {
        let malformed = || format!("{url:?} is not an address such as wss://chat.example.org{CONNECT_PATH}");
        let (scheme, rest) = url.trim().split_once("://").ok_or_else(malformed)?;
        let (rest, query) = rest.split_at(rest.find('?').unwrap_or(rest.len()));
        let (host, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        if host.is_empty() || rest.contains(['@', '#', '\\', ' ']) {
            return Err(malformed());
        }
        let host = host.to_lowercase();
        let secure = match scheme {
            "wss" | "https" => "s",
            "ws" | "http" if is_local(&host) => "",
            "ws" | "http" => return Err(format!("{url:?} needs wss://: only local addresses work without TLS")),
            _ => return Err(malformed()),
        };
        let prefix = path.trim_end_matches('/').trim_end_matches(CONNECT_PATH);
        Ok(Self {
            socket: format!("ws{secure}://{host}{prefix}{CONNECT_PATH}{query}"),
            http_base: format!("http{secure}://{host}{prefix}"),
        })
    }
}

/// An emulator or a phone reaches its developer's computer at a private address.
fn is_local(host_and_port: &str) -> bool {
    let host = match host_and_port.strip_prefix('[') {
        Some(rest) => rest.split(']').next(),
        None => host_and_port.split(':').next(),
    };
    match host.unwrap_or_default().parse() {
        Ok(IpAddr::V4(address)) => address.is_loopback() || address.is_private(),
        Ok(IpAddr::V6(address)) => address.is_loopback() || address.is_unique_local(),
        Err(_) => host == Some("localhost"),
    }
}
