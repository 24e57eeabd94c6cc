//! The list of standing access: all that staff have set up to reach users' data.

use chat::access::AccessKind;
use chat::ids::AppId;
use ipnet::IpNet;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The creator of an entry from before feature level 10.
pub const UNKNOWN: &str = "unknown";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AccessState {
    Active,
    /// It has expired, is disabled, or has stopped with its creator's account.
    Inactive,
    /// It works, although its owner's account was revoked or has expired.
    OwnerLeft,
    /// An operator knows passwords of accounts that the team's groups or directory are open to now.
    NeedsReview,
}

/// An entry. It has no secret, and names no user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccessEntry {
    /// `APP/KIND/ID`, or `KIND/ID`.
    pub entry: String,
    pub app: Option<AppId>,
    pub kind: AccessKind,
    /// Its name, or the server that it calls.
    pub label: String,
    pub state: AccessState,
    /// A staff account, `root`, `API key ID`, `configuration` or [`UNKNOWN`].
    pub creator: String,
    /// The current owner: the creator, or the staff member who took the entry over.
    pub owner: String,
    pub created_ms: Option<u64>,
    /// `None` if no use is recorded.
    pub used_ms: Option<u64>,
    pub expires_ms: Option<u64>,
    /// The settings that determine its permissions. Secrets and the paths of addresses appear as fingerprints.
    pub settings: Value,
    /// The method and the path of the request that ends it.
    pub end: Option<(String, String)>,
}

impl AccessEntry {
    /// Stays true until the entry is ended or taken over.
    pub fn needs_decision(&self) -> bool {
        matches!(self.state, AccessState::OwnerLeft | AccessState::NeedsReview)
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct AccessList {
    pub entries: Vec<AccessEntry>,
    /// Nodes that did not respond, and may know later uses.
    pub silent: Vec<chat::ids::NodeId>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeyNetworks {
    /// An empty list allows all.
    #[serde(deserialize_with = "networks")]
    pub networks: Vec<IpNet>,
}

/// Also reads single addresses.
pub(crate) fn networks<'de, D: serde::Deserializer<'de>>(from: D) -> Result<Vec<IpNet>, D::Error> {
    let parse = |text: &String| parse_network(text).map_err(serde::de::Error::custom);
    Vec::<String>::deserialize(from)?.iter().map(parse).collect()
}

/// Reads a network or a single address. An IPv4 address in IPv6 form becomes IPv4, as those of callers do.
pub fn parse_network(text: &str) -> Result<IpNet, String> {
    let text = text.trim();
    let address = || text.parse().map(|ip: std::net::IpAddr| IpNet::from(ip.to_canonical()));
    let network = text.parse().or_else(|_| address());
    network.map(|it| it.trunc()).map_err(|_| format!("{text:?} is not an address or a network such as 203.0.113.0/24"))
}
