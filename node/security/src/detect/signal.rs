//! Signals: observations in clear, for rules. They live in memory only. The audit log seals what it stores of them.

use std::borrow::Cow;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::condition::ConditionValue;
use crate::addresses::subscriber_prefix;
use crate::named::named;

named! {
    /// The kinds of signals. Each lists its facts besides user, address and time.
    Kind {
        /// `new_device`, `known_device`, `place`, `tag` (of the password).
        LoginSuccess = "login_success",
        /// `reason`: `wrong_password`, `unknown_user`, `locked`, `not_allowed`; `tag` (of the password).
        LoginFailure = "login_failure",
        /// An account was created by its first login.
        SignUp = "sign_up",
        /// `reason`: `bad_signature`, `unknown_kid`, `unknown_alg`, `alg_none`, `malformed`, `expired`.
        TokenProblem = "token_problem",
        /// A credential is used from an address: an app's token. `session` is its hash.
        SessionUse = "session_use",
        /// `reason`: `password_change`, `email_change`, `export`, `device_removed`.
        SensitiveAct = "sensitive_act",
        /// `object`: the conversation; `tag`: of the text, if it is long enough to compare; `amount`: mentioned users;
        /// `media`; `exempt`: sent by staff or a bot; `related`: a repeated text goes to a colleague; `count`: messages.
        MessageSent = "message_sent",
        /// `object`: the group; `expected`: with an invitation.
        GroupJoined = "group_joined",
        /// `amount`: messages read; `first_sync`: the device's first session; `new_device`: that, or the first day of a
        /// further device.
        HistoryRead = "history_read",
        /// `object`: the user, if neither a contact nor a member of a common group; `first_sync`; `new_device`.
        ProfileRead = "profile_read",
        /// `staff`: the reader; `subject`: the user whose data was read; `reason`: `takeover` if a way into
        /// the account was changed; `watched`.
        StaffRead = "staff_read",
        /// `staff` or `tag` (API key): the exporter; `amount`: rows; `share`: of the app's users, in thousandths.
        ExportRows = "export_rows",
        /// `reason`: `oversize`, `bad_mask`, `fragments`, `deep_json`, `bad_utf8`, `reserved`.
        ProtocolViolation = "protocol_violation",
        /// `amount`: connections of the address on this node without a login.
        ConnectionOpened = "connection_opened",
        /// `reason`: `login_timeout` if it never logged in.
        ConnectionClosed = "connection_closed",
        /// `amount`: open connections of the user on this node.
        SessionOpened = "session_opened",
        /// `reason`: `tls`, `unknown_certificate`, `not_a_member`, `wrong_node`, `replaced`; `expected`: a node is about to join.
        NodePortRefused = "node_port_refused",
        /// Retired.
        NodeIntegrity = "node_integrity",
        /// `reason`: `term_jump`, `removed_member`, `state_divergence`.
        RaftAnomaly = "raft_anomaly",
        /// `reason`: `gap`, `checkpoint_inconsistent`, `logging_disabled`, `clock_moved`.
        LogProblem = "log_problem",
        /// A checkpoint of a node's log.
        LogCheckpoint = "log_checkpoint",
        /// A node closes its log before a planned stop.
        LogGoodbye = "log_goodbye",
        /// Retired.
        KeyMisuse = "key_misuse",
        /// Retired.
        KeyUsed = "key_used",
        /// A sealed value cannot be opened.
        AeadFailure = "aead_failure",
        /// `reason`: `expiring`, `unusable`; `amount`: days left.
        CertificateProblem = "certificate_problem",
        /// `object`: the advisory; `amount`: CVSS in tenths; `exploited`.
        Advisory = "advisory",
        /// `object`: package and signature.
        AppNotAuthorised = "app_not_authorised",
        /// `object`: the claim.
        ClaimFalse = "claim_false",
        /// Retired.
        TenantMismatch = "tenant_mismatch",
        /// `object`: the honeytoken that was used.
        HoneyToken = "honey_token",
        /// Retired.
        Egress = "egress",
        /// Another rule gave an alert. `reason`: that rule's id; the other facts are those of the alert.
        Alert = "alert",
        /// A user says that another person did something in the user's name. `device`: the one that did it.
        LoginDenied = "login_denied",
        /// The scanner has found a virus in a file that the user wanted to send.
        VirusFound = "virus_found",
    }
}

impl Kind {
    /// The flags with which nodes emit this kind. None: no node emits it. Such a kind is only known so that
    /// tables of earlier releases load.
    pub fn emitted_flags(self) -> Option<&'static [Flag]> {
        const DEVICE: &[Flag] = &[Flag::NewDevice, Flag::KnownDevice];
        Some(match self {
            Self::LoginSuccess
            | Self::LoginFailure
            | Self::TokenProblem
            | Self::SensitiveAct
            | Self::AppNotAuthorised
            | Self::ClaimFalse => DEVICE,
            Self::SessionUse => &[Flag::NewDevice, Flag::KnownDevice, Flag::FirstSync],
            Self::MessageSent => &[Flag::Media, Flag::Exempt, Flag::Related],
            Self::SessionOpened => &[Flag::Exempt, Flag::KnownDevice],
            Self::HistoryRead | Self::ProfileRead => &[Flag::FirstSync, Flag::NewDevice],
            Self::GroupJoined => &[Flag::NewDevice, Flag::KnownDevice, Flag::Expected],
            Self::NodePortRefused => &[Flag::Expected],
            Self::StaffRead => &[Flag::Watched],
            Self::Advisory => &[Flag::Exploited],
            Self::SignUp
            | Self::ProtocolViolation
            | Self::ConnectionOpened
            | Self::ConnectionClosed
            | Self::RaftAnomaly
            | Self::LogProblem
            | Self::LogCheckpoint
            | Self::LogGoodbye
            | Self::AeadFailure
            | Self::CertificateProblem
            | Self::ExportRows
            | Self::LoginDenied
            | Self::HoneyToken
            | Self::VirusFound
            | Self::Alert => &[],
            Self::NodeIntegrity | Self::KeyMisuse | Self::KeyUsed | Self::TenantMismatch | Self::Egress => return None,
        })
    }
}

named! {
    /// The kinds of network operators.
    AsnKind {
        Residential = "residential",
        Office = "office",
        /// Mobile networks: many users behind one address.
        Carrier = "carrier",
        Hosting = "hosting",
        Vpn = "vpn",
    }
}

/// The location of an address at city level, in degrees.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct GeoPoint {
    pub latitude: f64,
    pub longitude: f64,
}

named! {
    /// Facts that are true or false. Unknown ones are false.
    Flag {
        NewDevice = "new_device",
        KnownDevice = "known_device",
        Proof = "proof",
        Exempt = "exempt",
        FirstSync = "first_sync",
        Related = "related",
        Ticketed = "ticketed",
        OffHours = "off_hours",
        Watched = "watched",
        Scheduled = "scheduled",
        Expected = "expected",
        Maintenance = "maintenance",
        Rotating = "rotating",
        Media = "media",
        Exploited = "exploited",
        /// Retired.
        CommonClient = "common_client",
        /// Part of a drill. The names in it do not exist.
        Drill = "drill",
        /// The address stands for several people. The engine sets it on signals of every kind.
        SharedAddress = "shared_address",
    }
}

/// A set of [`Flag`]s.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Flags(u32);

impl Flags {
    pub fn has(self, flag: Flag) -> bool {
        self.0 & (1 << flag as u32) != 0
    }

    #[must_use]
    pub fn with(self, flag: Flag) -> Self {
        Self(self.0 | 1 << flag as u32)
    }
}

named! {
    /// Facts that rules group by, count the values of, or compare.
    Field {
        App = "app",
        Subject = "subject",
        Staff = "staff",
        Ip = "ip",
        Asn = "asn",
        AsnKind = "asn_kind",
        Country = "country",
        Device = "device",
        Client = "client",
        Tls = "tls",
        Session = "session",
        Object = "object",
        Tag = "tag",
        Reason = "reason",
        Node = "node",
        Amount = "amount",
        Share = "share",
        /// The device, if it is known to be the user's. All other devices count as one: an attacker could change the
        /// device's name with every try, and must not lock out the owner's device.
        Bearer = "bearer",
    }
}

/// The known facts of a signal. Unknown ones are empty, and rules that need them ignore the signal.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct SignalFacts {
    pub app: Option<Box<str>>,
    pub subject: Option<Box<str>>,
    pub staff: Option<Box<str>>,
    pub ip: Option<IpAddr>,
    pub asn: Option<u32>,
    pub asn_kind: Option<AsnKind>,
    /// ISO 3166, two letters.
    pub country: Option<Box<str>>,
    pub place: Option<GeoPoint>,
    pub device: Option<Box<str>>,
    /// Browser or app with its version, as the client reports it.
    pub client: Option<Box<str>>,
    /// No node sets it. It keeps its place in the messages between nodes.
    pub tls: Option<Box<str>>,
    /// A hash of the session's id, never the id.
    pub session: Option<Box<str>>,
    pub object: Option<Box<str>>,
    /// A keyed hash of something that must not be kept, such as a tried password or a text. Never stored.
    pub tag: Option<Box<str>>,
    pub reason: Option<Cow<'static, str>>,
    pub node: Option<u64>,
    pub amount: u64,
    /// Thousandths.
    pub share: u64,
    pub flags: Flags,
}

impl SignalFacts {
    pub fn value(&self, field: Field) -> Option<ConditionValue<'_>> {
        match field {
            Field::Ip => self.ip.map(|ip| ConditionValue::Text(Cow::Owned(ip.to_string()))),
            Field::Asn => self.asn.map(|asn| ConditionValue::Number(f64::from(asn))),
            Field::AsnKind => self.asn_kind.map(|kind| ConditionValue::Text(Cow::Borrowed(kind.name()))),
            Field::Reason => self.reason.as_deref().map(|reason| ConditionValue::Text(Cow::Borrowed(reason))),
            Field::Node => self.node.map(|node| ConditionValue::Number(node as f64)),
            Field::Amount => Some(ConditionValue::Number(self.amount as f64)),
            Field::Share => Some(ConditionValue::Number(self.share as f64)),
            _ => self.text(field).map(|text| ConditionValue::Text(Cow::Borrowed(text))),
        }
    }

    /// True if the signal belongs to the drill of this name.
    pub fn is_of_drill(&self, drill: &str) -> bool {
        self.flags.has(Flag::Drill) && self.app.as_ref().is_some_and(|app| app.ends_with(drill))
    }

    /// The value of a text field.
    fn text(&self, field: Field) -> Option<&str> {
        match field {
            Field::App => self.app.as_deref(),
            Field::Subject => self.subject.as_deref(),
            Field::Staff => self.staff.as_deref(),
            Field::Country => self.country.as_deref(),
            Field::Device => self.device.as_deref(),
            Field::Client => self.client.as_deref(),
            Field::Tls => self.tls.as_deref(),
            Field::Session => self.session.as_deref(),
            Field::Object => self.object.as_deref(),
            Field::Tag => self.tag.as_deref(),
            Field::Bearer if self.flags.has(Flag::KnownDevice) => self.device.as_deref(),
            Field::Bearer => Some("unknown"),
            _ => None,
        }
    }

    /// Adds the field to a key. Returns false if it is unknown.
    pub(super) fn write_key(&self, field: Field, key: &mut Vec<u8>) -> bool {
        let start = key.len();
        key.push(0);
        let known = match field {
            Field::Ip => self.ip.map(|ip| match subscriber_prefix(ip) {
                IpAddr::V4(ip) => key.extend_from_slice(&ip.octets()),
                IpAddr::V6(ip) => key.extend_from_slice(&ip.octets()),
            }),
            Field::Asn => self.asn.map(|asn| key.extend_from_slice(&asn.to_be_bytes())),
            Field::Node => self.node.map(|node| key.extend_from_slice(&node.to_be_bytes())),
            Field::AsnKind => self.asn_kind.map(|kind| key.push(kind as u8)),
            Field::Reason => self.reason.as_deref().map(|reason| key.extend_from_slice(truncate(reason))),
            _ => self.text(field).map(|text| key.extend_from_slice(truncate(text))),
        };
        key[start] = u8::try_from(key.len() - start - 1).unwrap_or(u8::MAX);
        known.is_some()
    }

    /// The field's value as text.
    pub fn to_text(&self, field: Field) -> Option<String> {
        self.value(field).map(|value| match value {
            ConditionValue::Text(text) => text.into_owned(),
            ConditionValue::Number(number) => number.to_string(),
            ConditionValue::Flag(flag) => flag.to_string(),
        })
    }
}

/// The most bytes of a field in a key. Values that clients choose freely must not fill the memory.
const FIELD_BYTES: usize = 128;

fn truncate(text: &str) -> &[u8] {
    &text.as_bytes()[..text.len().min(FIELD_BYTES)]
}

/// An observation that rules count.
#[derive(Debug, Clone, PartialEq)]
pub struct Signal {
    /// Unix milliseconds, of the node where it happened.
    pub at_ms: u64,
    pub kind: Kind,
    /// The number of equal events that this signal stands for.
    pub count: u64,
    pub facts: SignalFacts,
}

impl Signal {
    pub fn new(at_ms: u64, kind: Kind, facts: SignalFacts) -> Self {
        Self { at_ms, kind, count: 1, facts }
    }
}
