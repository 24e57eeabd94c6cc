//! Audit records in clear, as services report them and as detection and the admin API see them. Their stored form is in
//! `envelope`.

use std::net::{IpAddr, Ipv4Addr};

use chat::errors::CloseCode;
use chat::ids::{AppId, DeviceId, NodeId, UserId};
use chat::incident::Level;
use chat::limits;
use chat::privacy::FieldGroup;
use chat::wire::Device;
use serde::{Deserialize, Serialize};
use storage::audit::LogName;
use uuid::Uuid;

use super::agent::Agent;
use super::detect::alert::AlertStanding;
use super::features::{self, Feature, KeptFeatures};
use super::network::Network;
use super::usage::{RecordedOperation, RequestGroup};
pub use crate::bounded::bounded;
use crate::consented::Consented;
use crate::{graded, plain_values};

/// A record with its sequence in one of the node's logs. Serializes as the admin API shows it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct LoggedRecord {
    pub log: LogName,
    pub sequence: u64,
    #[serde(flatten)]
    pub record: SecurityRecord,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct SecurityRecord {
    /// Unix milliseconds of this node's clock. Only the sequence gives the order.
    pub time_ms: u64,
    pub node: NodeId,
    pub event: SecurityEvent,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum SecurityEvent {
    /// The node started. `torn_bytes` were cut off the end of the log: they belonged to a record that was never
    /// durable.
    Opened {
        version: String,
        torn_bytes: u64,
    },
    Login {
        visit: Visit,
        method: Method,
        result: LoginResult,
        /// Keyed hash of the password or token that was used. Only rules use it: it is never stored, shown or sent.
        #[serde(skip)]
        tag: Option<Box<str>>,
    },
    /// The client logged out.
    Logout {
        visit: Visit,
    },
    SessionEnded {
        visit: Visit,
        reason: EndReason,
        duration_ms: u64,
        counters: Counters,
    },
    /// `count` records of this log are missing here, because the actor's mailbox was full.
    Gap {
        first_ms: u64,
        last_ms: u64,
        count: u64,
    },
    /// An administrative action: one record before it is done, and one with the result.
    Administration(Administration),
    /// A node joins, was promoted, leaves or is removed. Recorded when this node learns of the cluster's decision.
    Membership {
        node: NodeId,
        /// `joining`, `active`, `leaving` or `removed`.
        state: String,
    },
    /// Requests of one kind that a session sent, in a time window that ends with the record.
    Usage {
        visit: Visit,
        group: RequestGroup,
        window_ms: u64,
        requests: u64,
        errors: u64,
    },
    /// An operation that is recorded each time, such as reading much data, joining a group or changing data that others
    /// see.
    Act {
        visit: Visit,
        operation: RecordedOperation,
        /// The group, conversation or user concerned. Empty if there is none.
        object: String,
        /// Pages read, users named, invitations shown.
        amount: u64,
    },
    /// An alert of a rule. The visit is that of the record that triggered it.
    Alert {
        visit: Visit,
        alert: AlertRecord,
    },
    /// A claim of the privacy policy is false on this node. The visit is empty.
    ClaimFalse {
        visit: Visit,
        /// Its id in `claims.toml`.
        claim: String,
    },
}

impl SecurityEvent {
    /// The visit, for events that have one.
    pub fn visit_mut(&mut self) -> Option<&mut Visit> {
        match self {
            Self::Login { visit, .. } | Self::Logout { visit } | Self::SessionEnded { visit, .. } => Some(visit),
            Self::Usage { visit, .. } | Self::Act { visit, .. } | Self::Alert { visit, .. } => Some(visit),
            Self::ClaimFalse { visit, .. } => Some(visit),
            Self::Opened { .. } | Self::Gap { .. } | Self::Administration(_) | Self::Membership { .. } => None,
        }
    }

    /// Prepares an event for storage, after rules have seen it: the object of an operation is sealed, or removed
    /// without consent.
    pub(super) fn apply_consent(mut self) -> Self {
        if let Self::Act { visit, operation, object, .. } = &mut self
            && !operation.is_address_history()
        {
            *object = visit.consented.seal(FieldGroup::C8, ACT_OBJECT, object).unwrap_or_default();
        }
        self
    }

    /// Opens the fields that were stored with the user's consent, for every reader. `withdrawn` stands for those whose
    /// consent has ended.
    pub fn open_consented(&mut self, consented: &Consented, withdrawn: &str) {
        let open =
            |group, field: &str, value: &str| consented.open(group, field, value).unwrap_or(withdrawn.to_owned());
        if let Self::Act { operation, object, .. } = self
            && !operation.is_address_history()
            && !object.is_empty()
        {
            *object = open(FieldGroup::C8, ACT_OBJECT, object);
        }
        if let Some(device) = self.visit_mut().and_then(|visit| visit.device.as_mut()) {
            device.features.retain_mut(|feature| {
                let group = features::group_of(&feature.name).unwrap_or(FieldGroup::C0);
                feature.value = open(group, &feature.name, &feature.value);
                !feature.value.is_empty()
            });
        }
    }
}

/// The field name under which an operation's object is sealed.
const ACT_OBJECT: &str = "object";

/// A rule's alert, without the data of the users concerned.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlertRecord {
    /// The rule's id, `A11`.
    pub rule: String,
    /// Version of the rule table.
    pub version: u32,
    pub level: Level,
    /// Thousandths.
    pub confidence: u16,
    pub standing: AlertStanding,
    /// Earlier alerts of the rule for the same key.
    pub repeats: u32,
}

/// An administrative action: the caller, the address and the change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Administration {
    /// The same in both records of an action.
    pub act: Uuid,
    /// The credentials of the request, with a fingerprint: the admin token or a join token.
    pub by: String,
    pub ip: IpAddr,
    pub port: u16,
    pub user_agent: String,
    /// A stable name, such as `node.remove`.
    pub verb: String,
    /// The target, such as `node=3`.
    pub subject: String,
    pub result: AdministrationResult,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AdministrationResult {
    /// Requested. If no second record follows, the result is unknown.
    Asked,
    Done,
    /// Rejected with this error.
    Refused {
        code: u16,
        name: String,
    },
}

/// Identifies a secret without revealing it: hex of the first 8 bytes of its BLAKE3 hash.
pub fn fingerprint(secret: &str) -> String {
    fingerprint_of(secret_hash(secret))
}

/// The whole hash behind a [`fingerprint`]. The cluster stores it for root tokens.
pub fn secret_hash(secret: &str) -> [u8; 32] {
    blake3::derive_key("campanile security log: secret of administration", secret.as_bytes())
}

pub fn fingerprint_of(hash: [u8; 32]) -> String {
    blake3::Hash::from_bytes(hash).to_hex()[..16].to_owned()
}

graded! {
    /// The user, the address and the client. In a refused login the user is the one that the credentials name.
    pub struct Visit {
        [G1] pub app: Option<AppId>,
        [G3] pub user: Option<UserId>,
        /// Names a session without being usable as one: hex of a keyed hash over its id.
        [G3] pub session: Option<String>,
        [G3] pub ip: IpAddr,
        [G3] pub port: u16,
        [G2] pub user_agent: String,
        /// The parsed user agent.
        [G2] pub agent: Option<Agent>,
        /// None without TLS, which is allowed for loopback addresses only.
        [G2] pub tls: Option<Tls>,
        /// None if no database has the address.
        [G3] pub network: Option<Network>,
        /// True if the user has not used this device before. None if that is unknown.
        [G2] pub new_device: Option<bool>,
        [G2] pub device: Option<DeviceRecord>,
        /// The user's consent at the time. It is stored in the record's facts.
        #[serde(skip)]
        [G1] pub consented: Consented,
    }
}

impl Visit {
    pub fn empty() -> Self {
        Self {
            app: None,
            user: None,
            session: None,
            ip: IpAddr::V4(Ipv4Addr::UNSPECIFIED),
            port: 0,
            user_agent: String::new(),
            agent: None,
            tls: None,
            network: None,
            new_device: None,
            device: None,
            consented: Consented::default(),
        }
    }

    /// Removes everything except the app.
    pub fn anonymize(&mut self) {
        *self = Self { app: self.app.take(), ..Self::empty() };
    }
}

graded! {
    /// The TLS version and cipher suite of a connection.
    pub struct Tls {
        [G2] pub version: String,
        [G2] pub suite: String,
    }
}

graded! {
    /// A device as it describes itself.
    pub struct DeviceRecord {
        [G3] pub id: DeviceId,
        [G2] pub platform: String,
        [G3] pub name: String,
        [G2] pub features: Vec<Feature>,
    }
}

impl DeviceRecord {
    /// Also returns the dropped features.
    pub fn of(device: &Device, consented: &Consented) -> (Self, KeptFeatures) {
        let mut kept = features::filter_features(&device.features, consented);
        let platform = bounded(&device.platform, limits::NAME_BYTES);
        let name = bounded(&device.name, limits::NAME_BYTES);
        let features = std::mem::take(&mut kept.features);
        (Self { id: device.id.clone(), platform, name, features }, kept)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Method {
    Password,
    Token,
    /// None is given: several refused logins in one record.
    None,
    /// The secret of a device that stays logged in.
    Kept,
    /// A login at an OpenID Connect provider.
    Provider,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LoginResult {
    Accepted,
    /// The client got `code`, but not `reason`.
    Refused {
        code: u16,
        reason: String,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EndReason {
    Logout,
    /// The client closed, or the connection broke.
    ClientClosed,
    HeartbeatTimeout,
    SlowConsumer,
    BadFrames,
    FrameTooLarge,
    Overloaded,
    GoingAway,
    Internal,
    /// The token expired and was not refreshed.
    TokenExpired,
    /// The user or the app ended it.
    Revoked,
    /// A newer session of the user replaced it, as the app's limit demands; or the same device connected again.
    Replaced,
}

impl From<CloseCode> for EndReason {
    fn from(code: CloseCode) -> Self {
        match code {
            CloseCode::GoingAway => Self::GoingAway,
            CloseCode::HeartbeatTimeout => Self::HeartbeatTimeout,
            CloseCode::Overloaded => Self::Overloaded,
            CloseCode::SlowConsumer => Self::SlowConsumer,
            CloseCode::BadFrames | CloseCode::NotWebSocket | CloseCode::NotText => Self::BadFrames,
            CloseCode::FrameTooLarge => Self::FrameTooLarge,
            CloseCode::LoggedOut => Self::Logout,
            CloseCode::TokenExpired => Self::TokenExpired,
            CloseCode::Revoked => Self::Revoked,
            CloseCode::Replaced | CloseCode::Reconnected => Self::Replaced,
            CloseCode::Internal | CloseCode::LoginTimeout | CloseCode::LoginFailed => Self::Internal,
        }
    }
}

/// Totals of a session.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counters {
    /// Requests received.
    pub requests: u64,
    /// Requests answered with an error.
    pub errors: u64,
    /// Messages sent.
    pub sends: u64,
    /// Events delivered.
    pub events: u64,
}

plain_values!(Method, LoginResult, EndReason, Counters, AdministrationResult, AlertRecord);

#[cfg(test)]
#[path = "record_tests.rs"]
mod tests;
