//! The stored form of events. Facts without personal data are in a record's skeleton. All personal data is sealed
//! beside it. The order of fields and variants is the format on disk: add new variants at the end. `golden/` has the
//! forms that were ever written.

use chat::codec::{self, CodecError, Kind};
use chat::ids::{AppId, NodeId};
use chat::privacy::FieldGroups;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use storage::audit::{BlindIndex, LogName};
use uuid::Uuid;

use super::graded::{Grade, Graded};
use super::lifecycle::RecordLifecycle;
use super::record::{
    Administration, AdministrationResult, AlertRecord, Counters, EndReason, LoginResult, Method, SecurityEvent,
    SecurityRecord, Visit,
};
use super::usage::{RecordedOperation, RequestGroup};
use crate::consented::Consented;
use crate::{graded, plain_values};

graded! {
    /// The unsealed part of a record, besides its sequence and time.
    pub struct RecordSkeleton {
        /// UUIDv7. Names the record in exports.
        [G1] pub id: Uuid,
        [G1] pub node: NodeId,
        /// Milliseconds since the node started, by a monotonic clock.
        [G1] pub monotonic_ms: u64,
        [G1] pub tenant: Option<AppId>,
        /// The highest grade of anything in the record.
        [G1] pub grade: Grade,
        /// The version of the app's policy that the user has accepted, and the consent as a bit for each group; 0 for
        /// none.
        [G1] pub policy: u32,
        [G1] pub consent: u64,
        /// The same in records that belong together.
        [G1] pub correlation: Option<Uuid>,
        /// Blind indexes, to find the record without opening it.
        [G1] pub indexes: Vec<Index>,
        [G1] pub what: RecordedEvent,
    }
}

graded! {
    /// A keyed hash of a personal value, cut to 64 bits.
    pub struct Index {
        [G1] pub of: Indexed,
        [G1] pub value: u64,
    }
}

graded! {
    /// Personal data, sealed with the subject's key.
    pub struct Personal {
        [G3] pub visit: Option<Visit>,
        /// The credentials of an administrative action, as a fingerprint.
        [G3] pub by: String,
        /// The object of an operation.
        [G3] pub object: String,
    }
}

/// The kinds of blind indexes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Indexed {
    User,
    Ip,
    /// The /24 of an IPv4 address, the /48 of an IPv6 one.
    Net,
    Device,
    Session,
    Object,
    By,
}

impl Indexed {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::User => "user",
            Self::Ip => "ip",
            Self::Net => "net",
            Self::Device => "device",
            Self::Session => "session",
            Self::Object => "object",
            Self::By => "by",
        }
    }
}

/// An event without its personal data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RecordedEvent {
    Opened { version: String, torn_bytes: u64 },
    Login { method: Method, result: LoginResult },
    Logout,
    SessionEnded { reason: EndReason, duration_ms: u64, counters: Counters },
    Administration { verb: String, result: AdministrationResult },
    Membership { node: NodeId, state: String },
    Usage { group: RequestGroup, window_ms: u64, requests: u64, errors: u64 },
    Act { operation: RecordedOperation, amount: u64 },
    Alert { alert: AlertRecord },
    ClaimFalse { claim: String },
}

plain_values!(Grade, Indexed, RecordedEvent);

/// An event in its stored form.
pub(super) struct StoredEvent {
    pub(super) log: LogName,
    pub(super) facts: Vec<u8>,
    /// None if the event has no personal data.
    pub(super) personal: Option<Sealable>,
}

/// Personal data to seal, and the subject whose key seals it.
pub(super) struct Sealable {
    pub(super) tenant: String,
    pub(super) subject: String,
    pub(super) bytes: Vec<u8>,
}

fn encode<T: Graded>(value: &T) -> Result<Vec<u8>, CodecError> {
    codec::encode(Kind::Security, value).map(|bytes| bytes.to_vec())
}

fn decode<T: Graded + DeserializeOwned>(bytes: &[u8]) -> Result<T, CodecError> {
    codec::decode(Kind::Security, bytes)
}

impl RecordSkeleton {
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        decode(bytes)
    }
}

impl Personal {
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        decode(bytes)
    }
}

/// The log that an event belongs to.
pub fn log_of(event: &SecurityEvent) -> LogName {
    RecordLifecycle::of(event).log()
}

/// The records of changed mail addresses are found as if this were their author, so that one search finds those of all
/// users.
pub const ADDRESS_HISTORY: &str = "history of mail addresses";

/// The network under which an address is indexed: its first 24 bits, or 48 of an IPv6 address.
pub fn net_of(ip: std::net::IpAddr) -> String {
    match ip {
        std::net::IpAddr::V4(ip) => {
            let [a, b, c, _] = ip.octets();
            format!("{a}.{b}.{c}.0/24")
        }
        std::net::IpAddr::V6(ip) => {
            let [a, b, c, ..] = ip.segments();
            format!("{a:x}:{b:x}:{c:x}::/48")
        }
    }
}

/// An event, divided into facts and personal data.
struct EventParts {
    what: RecordedEvent,
    visit: Option<Visit>,
    by: String,
    object: String,
    correlation: Option<Uuid>,
}

impl EventParts {
    fn of_node(what: RecordedEvent) -> Self {
        Self { what, visit: None, by: String::new(), object: String::new(), correlation: None }
    }

    fn of_visit(what: RecordedEvent, visit: &Visit) -> Self {
        Self { visit: Some(visit.clone()), ..Self::of_node(what) }
    }

    fn of(event: &SecurityEvent) -> Self {
        match event.clone() {
            SecurityEvent::Opened { version, torn_bytes } => {
                Self::of_node(RecordedEvent::Opened { version, torn_bytes })
            }
            SecurityEvent::Membership { node, state } => Self::of_node(RecordedEvent::Membership { node, state }),
            SecurityEvent::Login { visit, method, result, tag: _ } => {
                Self::of_visit(RecordedEvent::Login { method, result }, &visit)
            }
            SecurityEvent::Logout { visit } => Self::of_visit(RecordedEvent::Logout, &visit),
            SecurityEvent::SessionEnded { visit, reason, duration_ms, counters } => {
                Self::of_visit(RecordedEvent::SessionEnded { reason, duration_ms, counters }, &visit)
            }
            SecurityEvent::Usage { visit, group, window_ms, requests, errors } => {
                Self::of_visit(RecordedEvent::Usage { group, window_ms, requests, errors }, &visit)
            }
            SecurityEvent::Act { visit, operation, object, amount } => {
                Self { object, ..Self::of_visit(RecordedEvent::Act { operation, amount }, &visit) }
            }
            SecurityEvent::Alert { visit, alert } => Self::of_visit(RecordedEvent::Alert { alert }, &visit),
            SecurityEvent::ClaimFalse { visit, claim } => Self::of_visit(RecordedEvent::ClaimFalse { claim }, &visit),
            SecurityEvent::Administration(act) => Self::of_administration(act),
            // Never stored in this form: the log has its own records for gaps.
            SecurityEvent::Gap { .. } => Self::of_node(RecordedEvent::Opened { version: String::new(), torn_bytes: 0 }),
        }
    }

    fn of_administration(act: Administration) -> Self {
        let Administration { act, by, ip, port, user_agent, verb, subject: object, result } = act;
        let agent = super::agent::parse(&user_agent);
        let visit = Visit {
            app: None,
            user: None,
            session: None,
            ip,
            port,
            user_agent,
            agent,
            tls: None,
            network: None,
            new_device: None,
            device: None,
            consented: Consented::default(),
        };
        Self {
            what: RecordedEvent::Administration { verb, result },
            visit: Some(visit),
            by,
            object,
            correlation: Some(act),
        }
    }

    /// The blind indexes of the event. Those of users, devices, sessions and objects are separate for each app.
    fn indexes(&self, index: &BlindIndex) -> Vec<Index> {
        let Some(visit) = &self.visit else { return Vec::new() };
        let tenant = visit.app.as_ref().map_or("", |app| app.as_str());
        let ip = visit.ip.to_string();
        let net = net_of(visit.ip);
        let by = match &self.what {
            RecordedEvent::Act { operation, .. } if operation.is_address_history() => ADDRESS_HISTORY,
            _ => self.by.as_str(),
        };
        let values = [
            (Indexed::User, visit.user.as_ref().map(|user| user.as_str())),
            // Addresses are indexed across apps, because attackers use several.
            (Indexed::Ip, Some(ip.as_str())),
            (Indexed::Net, Some(net.as_str())),
            (Indexed::Device, visit.device.as_ref().map(|device| device.id.as_str())),
            (Indexed::Session, visit.session.as_deref()),
            // The objects of users' operations are private, so they are not indexed.
            (Indexed::Object, Some(self.object.as_str()).filter(|object| !object.is_empty() && visit.user.is_none())),
            (Indexed::By, Some(by).filter(|by| !by.is_empty())),
        ];
        let indexed = values.into_iter().filter_map(|(of, value)| {
            let scope = if matches!(of, Indexed::Ip | Indexed::Net | Indexed::By) { "" } else { tenant };
            Some(Index { of, value: index.of(scope, of.as_str(), value?) })
        });
        indexed.collect()
    }

    /// The tenant and the subject: the user, else the administrator, else the address.
    fn subject(&self) -> Option<(String, String)> {
        let visit = self.visit.as_ref()?;
        let tenant = visit.app.as_ref().map(ToString::to_string).unwrap_or_default();
        let subject = match &visit.user {
            Some(user) => user.to_string(),
            None if !self.by.is_empty() => format!("by {}", self.by),
            None => format!("ip {}", visit.ip),
        };
        Some((tenant, subject))
    }
}

/// The tenant and the subject whose key seals the event. None if nothing is sealed.
pub(super) fn subject(event: &SecurityEvent) -> Option<(String, String)> {
    EventParts::of(event).subject()
}

/// Splits an event for storage. `about` has the indexes of users whose data was read.
pub(super) fn split(
    (node, monotonic_ms, id): (NodeId, u64, Uuid),
    event: &SecurityEvent,
    about: Vec<Index>,
    index: &BlindIndex,
) -> Result<StoredEvent, CodecError> {
    let parts = EventParts::of(event);
    let mut indexes = parts.indexes(index);
    indexes.extend(about);
    let subject = parts.subject();
    let EventParts { what, visit, by, object, correlation } = parts;
    let tenant = visit.as_ref().and_then(|visit| visit.app.clone());
    let grade = if visit.is_some() { Grade::G3 } else { Grade::G1 };
    let agreed = visit.as_ref().map(|visit| (visit.consented.policy, visit.consented.groups.bits()));
    let (policy, consent) = agreed.unwrap_or_default();
    let facts = RecordSkeleton { id, node, monotonic_ms, tenant, grade, policy, consent, correlation, indexes, what };
    let personal = subject.map(|(tenant, subject)| {
        encode(&Personal { visit, by, object }).map(|bytes| Sealable { tenant, subject, bytes })
    });
    Ok(StoredEvent { log: log_of(event), facts: encode(&facts)?, personal: personal.transpose()? })
}

/// Restores the event. None if its sealed part is needed and missing.
pub fn join(facts: &RecordSkeleton, personal: Option<Personal>, time_ms: u64) -> Option<SecurityRecord> {
    let event = match (&facts.what, personal) {
        (RecordedEvent::Opened { version, torn_bytes }, _) => {
            SecurityEvent::Opened { version: version.clone(), torn_bytes: *torn_bytes }
        }
        (RecordedEvent::Membership { node, state }, _) => {
            SecurityEvent::Membership { node: *node, state: state.clone() }
        }
        (what, Some(Personal { visit: Some(visit), by, object })) => {
            let consented = Consented::recorded(facts.policy, FieldGroups::from_bits(facts.consent));
            of_visit(what, facts, Visit { consented, ..visit }, by, object)?
        }
        _ => return None,
    };
    Some(SecurityRecord { time_ms, node: facts.node, event })
}

fn of_visit(
    what: &RecordedEvent,
    facts: &RecordSkeleton,
    visit: Visit,
    by: String,
    object: String,
) -> Option<SecurityEvent> {
    Some(match what.clone() {
        RecordedEvent::Login { method, result } => SecurityEvent::Login { visit, method, result, tag: None },
        RecordedEvent::Logout => SecurityEvent::Logout { visit },
        RecordedEvent::SessionEnded { reason, duration_ms, counters } => {
            SecurityEvent::SessionEnded { visit, reason, duration_ms, counters }
        }
        RecordedEvent::Administration { verb, result } => {
            let Visit { ip, port, user_agent, .. } = visit;
            let act = facts.correlation?;
            SecurityEvent::Administration(Administration {
                act,
                by,
                ip,
                port,
                user_agent,
                verb,
                subject: object,
                result,
            })
        }
        RecordedEvent::Usage { group, window_ms, requests, errors } => {
            SecurityEvent::Usage { visit, group, window_ms, requests, errors }
        }
        RecordedEvent::Act { operation, amount } => SecurityEvent::Act { visit, operation, object, amount },
        RecordedEvent::Alert { alert } => SecurityEvent::Alert { visit, alert },
        RecordedEvent::ClaimFalse { claim } => SecurityEvent::ClaimFalse { visit, claim },
        RecordedEvent::Opened { .. } | RecordedEvent::Membership { .. } => return None,
    })
}

#[cfg(test)]
#[path = "envelope_tests.rs"]
mod tests;
