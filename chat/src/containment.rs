//! Containment: temporary restrictions that limit the damage of an incident. The metadata shard has one list for the
//! whole cluster, and every node enforces it as soon as it receives a change.

use ipnet::IpNet;
use serde::{Deserialize, Serialize};

use crate::ids::{AppId, ConversationId, DeviceId, KeyId, NodeId, UserId};
use crate::{limits, text};

/// A restriction and its subject. If two are equal, the later end and the new reason apply.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Contained {
    /// The user cannot log in, and existing sessions end.
    AccountLocked { app: AppId, user: UserId },
    /// The user cannot send messages, edits, reactions or requests to others.
    AccountMuted { app: AppId, user: UserId },
    /// The user cannot change anything.
    AccountReadOnly { app: AppId, user: UserId },
    /// The user's password is invalid until it is reset. Tokens of the app remain valid.
    PasswordReset { app: AppId, user: UserId },
    /// Logins from this network are refused, and its sessions end.
    NetBlocked { net: IpNet },
    /// Only the app's backend can change the group.
    GroupQuarantined { app: AppId, conversation: ConversationId },
    /// Users of the app cannot log in, and its sessions end.
    AppFrozen { app: AppId },
    /// Logins of the user need a proof of work.
    AccountChallenged { app: AppId, user: UserId },
    /// Requests of the user are rate limited.
    AccountThrottled { app: AppId, user: UserId },
    /// Logins from this network need a proof of work.
    NetChallenged { net: IpNet },
    /// Connections, logins and requests of this network share a rate limit.
    NetThrottled { net: IpNet },
    /// Members must wait this long between two messages.
    GroupSlowed { app: AppId, conversation: ConversationId, interval_ms: u64 },
    /// Refuses clients that claim to be this package, or only those that also claim this signature.
    ClientDenied { package: String, signature: Option<String> },
    /// An API key of the app's backend is invalid.
    ApiKeyDisabled { app: AppId, key: KeyId },
    /// Ends sessions that began before the containment and invalidates their tokens. New logins are allowed.
    LoginsEnded { app: AppId, whose: LoginScope },
    /// Users of the app cannot change anything; its backend can.
    AppReadOnly { app: AppId },
    /// Users of the app cannot log in. Existing sessions continue.
    AppClosed { app: AppId },
    /// The node does not lead, vote or serve clients. Only a person can end this.
    NodeIsolated { node: NodeId },
    /// The node does not lead. It still votes and serves clients.
    NodeResting { node: NodeId },
    /// Nodes log more about this part of the program. Message texts are never logged.
    LogRaised { part: LogPart },
    /// A legal hold on the user. Only a person can end this.
    UserKept { app: AppId, user: UserId },
    /// A legal hold on the conversation. Only a person can end this.
    ConversationKept { app: AppId, conversation: ConversationId },
    /// Messages that name this host or a subdomain are refused, except those of the app's backend.
    LinkBlocked { app: AppId, host: String },
    /// Exports of user data wait. Without a user this applies to all users of the app.
    ExportsPaused { app: AppId, user: Option<UserId> },
    /// The staff account cannot use the admin listener.
    StaffSuspended { name: KeyId },
}

/// A part of the program whose log level can be raised.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LogPart {
    /// Connections, logins, sessions.
    Clients,
    /// Messages between nodes, elections, placement.
    Cluster,
    /// Audit logs, detection, containment.
    Security,
}

/// The logins that end.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LoginScope {
    Everybody,
    User(UserId),
    Device(UserId, DeviceId),
    /// One session, by its name in the audit logs. Its token remains valid for new sessions.
    Session(String),
    /// Logins with a token: signed with this key or with any, and issued before this time (Unix milliseconds) or before
    /// the containment.
    Tokens {
        key: Option<KeyId>,
        before_ms: Option<u64>,
    },
}

/// The duration of a [`Contained`] restriction, with its reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Containment {
    /// The time of the entry that began it, Unix milliseconds.
    pub since_ms: u64,
    /// The restriction ends at this time without a further command.
    pub until_ms: u64,
    /// The reason, for staff.
    pub reason: String,
    /// The initiator: a person, or a step of an incident's playbook.
    pub by: String,
}

/// The name of a playbook step as the initiator of a containment. Names of staff have no spaces.
pub fn step_name(incident: u64, playbook: &str, step: u16) -> String {
    format!("{STEP_PREFIX}{incident}, {playbook}, step {step}")
}

const STEP_PREFIX: &str = "incident ";

/// Returns true if the initiator is a playbook step and not a person.
pub fn is_playbook_step(by: &str) -> bool {
    by.starts_with(STEP_PREFIX)
}

/// Marks, in its reason, a playbook's lock or throttle of an account that leaves the owner's devices alone.
pub const NEW_DEVICES_ONLY: &str = ", new devices only";

impl Containment {
    /// True if a playbook has made the restriction, so that it spares what is known to be a user's own.
    pub fn spares_known(&self, what: &Contained) -> bool {
        let is_of_account = matches!(what, Contained::AccountLocked { .. } | Contained::AccountThrottled { .. });
        is_playbook_step(&self.by) && (!is_of_account || self.reason.contains(NEW_DEVICES_ONLY))
    }
}

/// The incident of the playbook step that is the initiator. None for people.
pub fn incident_of_step(by: &str) -> Option<u64> {
    by.strip_prefix(STEP_PREFIX)?.split_once(',')?.0.parse().ok()
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SecurityCommand {
    /// Begins a restriction for this duration. An existing one is extended if the new end is later.
    Contain { what: Contained, for_ms: u64, reason: String, by: String },
    /// Ends a restriction now. Changes nothing if it does not exist.
    Release { what: Contained, by: String },
    /// Removes up to [`limits::CONTAINMENTS_SWEPT`] expired restrictions.
    SweepContainments,
    /// Begins the restrictions of a playbook step, named by `by`: all or none. Restrictions that the same step began
    /// are not extended, so that a repetition changes nothing.
    Carry { what: Vec<Contained>, for_ms: u64, reason: String, by: String },
    /// Ends the restrictions of the same step. Restrictions that another initiator extended remain.
    TakeBack { what: Vec<Contained>, by: String },
}

impl SecurityCommand {
    pub(crate) fn concerns_nodes(&self) -> bool {
        let isolates_node = |what: &Contained| matches!(what, Contained::NodeIsolated { .. });
        match self {
            Self::Contain { what, .. } | Self::Release { what, .. } => isolates_node(what),
            Self::Carry { what, .. } | Self::TakeBack { what, .. } => what.iter().any(isolates_node),
            Self::SweepContainments => false,
        }
    }

    /// An upper bound of the encoded bytes.
    pub(crate) fn size_bound(&self) -> usize {
        const EACH: usize = limits::HOST_BYTES + 2 * limits::ID_BYTES + 64;
        let count = match self {
            Self::Carry { what, .. } | Self::TakeBack { what, .. } => what.len(),
            Self::Contain { .. } | Self::Release { .. } | Self::SweepContainments => 1,
        };
        count * EACH + 2 * limits::REASON_BYTES
    }
}

impl Contained {
    /// Checks the values. Very wide networks cannot be restricted, because that would affect too many users.
    pub fn is_valid(&self) -> bool {
        let label = |text: &str| text::check_name(text).is_ok();
        match self {
            Self::NetBlocked { net } | Self::NetChallenged { net } | Self::NetThrottled { net } => match net {
                IpNet::V4(net) => net.prefix_len() >= limits::BLOCK_PREFIX_V4,
                IpNet::V6(net) => net.prefix_len() >= limits::BLOCK_PREFIX_V6,
            },
            Self::GroupQuarantined { conversation, .. } => matches!(conversation, ConversationId::Group(_)),
            Self::GroupSlowed { conversation, interval_ms, .. } => {
                matches!(conversation, ConversationId::Group(_)) && (1..=limits::SLOW_MODE_MS_MAX).contains(interval_ms)
            }
            Self::LoginsEnded { whose: LoginScope::Session(name), .. } => (1..=limits::ID_BYTES).contains(&name.len()),
            Self::ClientDenied { package, signature } => label(package) && signature.as_deref().is_none_or(label),
            Self::LinkBlocked { host, .. } => is_host(host),
            _ => true,
        }
    }

    /// Returns true if the restriction concerns logins before its start. Repeating it then moves the start.
    pub fn ends_earlier_logins(&self) -> bool {
        matches!(self, Self::LoginsEnded { .. })
    }

    /// The minimum duration, in milliseconds. An invalidated token must expire before the restriction ends.
    pub fn min_duration_ms(&self) -> u64 {
        if self.ends_earlier_logins() { (limits::TOKEN_LIFETIME_S + 2 * limits::TOKEN_LEEWAY_S) * 1_000 } else { 1 }
    }

    /// The duration to propose for a restriction of `for_ms`. Tokens of a server whose clock is ahead expire after
    /// [`Self::min_duration_ms`], which is a rule of the log and cannot change.
    pub fn duration_ms(&self, for_ms: u64) -> u64 {
        let longest_token_s = limits::TOKEN_LIFETIME_S + limits::TOKEN_AHEAD_S + limits::TOKEN_LEEWAY_S;
        if self.ends_earlier_logins() { for_ms.max(longest_token_s * 1_000) } else { for_ms }
    }

    pub fn is_legal_hold(&self) -> bool {
        matches!(self, Self::UserKept { .. } | Self::ConversationKept { .. })
    }

    /// Returns true if the restriction ends after its duration. Legal holds and the isolation of a node do not.
    pub fn ends_by_itself(&self) -> bool {
        !matches!(self, Self::UserKept { .. } | Self::ConversationKept { .. } | Self::NodeIsolated { .. })
    }

    /// The app that the restriction belongs to. None if it concerns all apps.
    pub fn app(&self) -> Option<&AppId> {
        match self {
            Self::AccountLocked { app, .. }
            | Self::AccountMuted { app, .. }
            | Self::AccountReadOnly { app, .. }
            | Self::PasswordReset { app, .. }
            | Self::GroupQuarantined { app, .. }
            | Self::AppFrozen { app }
            | Self::AccountChallenged { app, .. }
            | Self::AccountThrottled { app, .. }
            | Self::GroupSlowed { app, .. }
            | Self::ApiKeyDisabled { app, .. }
            | Self::LoginsEnded { app, .. }
            | Self::AppReadOnly { app }
            | Self::AppClosed { app }
            | Self::UserKept { app, .. }
            | Self::ConversationKept { app, .. }
            | Self::LinkBlocked { app, .. }
            | Self::ExportsPaused { app, .. } => Some(app),
            Self::NetBlocked { .. }
            | Self::NetChallenged { .. }
            | Self::NetThrottled { .. }
            | Self::ClientDenied { .. }
            | Self::NodeIsolated { .. }
            | Self::NodeResting { .. }
            | Self::LogRaised { .. }
            | Self::StaffSuspended { .. } => None,
        }
    }

    /// The user whose account is restricted. None for other restrictions.
    pub fn user(&self) -> Option<&UserId> {
        match self {
            Self::AccountLocked { user, .. }
            | Self::AccountMuted { user, .. }
            | Self::AccountReadOnly { user, .. }
            | Self::PasswordReset { user, .. }
            | Self::AccountChallenged { user, .. }
            | Self::AccountThrottled { user, .. }
            | Self::UserKept { user, .. }
            | Self::ExportsPaused { user: Some(user), .. } => Some(user),
            _ => None,
        }
    }

    /// The stored form: networks without host bits, and host names in lower case.
    #[must_use]
    pub fn canonical(self) -> Self {
        match self {
            Self::NetBlocked { net } => Self::NetBlocked { net: net.trunc() },
            Self::NetChallenged { net } => Self::NetChallenged { net: net.trunc() },
            Self::NetThrottled { net } => Self::NetThrottled { net: net.trunc() },
            Self::LinkBlocked { app, host } => Self::LinkBlocked { app, host: host.to_lowercase() },
            other => other,
        }
    }
}

/// Checks for a name with a dot, or an IPv4 address. A top-level domain alone would match too much.
fn is_host(text: &str) -> bool {
    let label = |label: &str| !label.is_empty() && label.chars().all(|c| c.is_alphanumeric() || c == '-');
    text.len() <= limits::HOST_BYTES && text.contains('.') && text.split('.').all(label)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_net_may_be_so_wide_and_has_no_host() {
        let net = |text: &str| Contained::NetBlocked { net: text.parse().unwrap() };
        assert!(net("10.1.0.0/16").is_valid() && net("2001:db8::/32").is_valid());
        assert!(!net("10.0.0.0/15").is_valid() && !net("2001:db8::/31").is_valid() && !net("0.0.0.0/0").is_valid());
        assert_eq!(net("10.1.2.3/16").canonical(), net("10.1.0.0/16"));
    }

    #[test]
    fn a_host_has_a_dot_and_is_no_address_of_a_page() {
        let link = |host: &str| Contained::LinkBlocked { app: AppId::new("main").unwrap(), host: host.to_owned() };
        for host in ["evil.example", "203.0.113.9", "Пример.рф"] {
            assert!(link(host).is_valid(), "{host}");
        }
        for host in ["example", "", ".", "evil.example.", "https://evil.example", "evil.example/path", "a b.example"] {
            assert!(!link(host).is_valid(), "{host}");
        }
        assert!(!link(&format!("{}.example", "a".repeat(limits::HOST_BYTES))).is_valid());
        assert_eq!(link("Evil.Example").canonical(), link("evil.example"));
    }

    #[test]
    fn a_private_conversation_is_not_quarantined() {
        let user = |name| UserId::new(name).unwrap();
        let conversation = ConversationId::private(user("ann"), user("ben"));
        assert!(!Contained::GroupQuarantined { app: AppId::new("main").unwrap(), conversation }.is_valid());
    }
}
