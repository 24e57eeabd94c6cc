//! Response actions of playbooks. Each verb has its targets, and limits on what it may do without approval. The limits
//! are in the code, not in settings. A playbook can only be stricter.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::named::named;

named! {
    /// The kinds of response actions, each with its targets and arguments.
    Verb {
        /// Users, devices, sessions or an app. `scope`: `session`, `device`, `token_family`, `user`, `app`,
        /// or `intruder` for the devices that a user has had since the attack.
        SessionKill = "session.kill",
        /// Users.
        AccountLock = "account.lock",
        AccountMute = "account.mute",
        AccountReadOnly = "account.read_only",
        AccountChallenge = "account.challenge",
        AccountThrottle = "account.throttle",
        /// Users: the password is void, all logins end, and what the intruder has set up is taken back.
        PasswordForceReset = "password.force_reset",
        /// Users, or an app. `before`: Unix milliseconds or `now`; `kid`.
        TokenRevokeBefore = "token.revoke_before",
        /// Networks, at most /16 or /32 (IPv6).
        NetBlock = "net.block",
        NetThrottle = "net.throttle",
        NetChallenge = "net.challenge",
        /// Groups. `interval` for slow mode.
        GroupQuarantine = "group.quarantine",
        GroupSlowMode = "group.slow_mode",
        /// Hosts, or addresses of pages on them.
        LinkBlock = "link.block",
        /// Users: copies of their data are withheld.
        ActHold = "act.hold",
        /// Packages.
        AppDeny = "app.deny",
        /// Apps. `what`: `writes`, `logins`, `all`.
        TenantFreeze = "tenant.freeze",
        /// API keys.
        ApikeyDisable = "apikey.disable",
        /// Keys. `kind`: `token`, `app`, `node`.
        KeyRotate = "key.rotate",
        /// Keys. Not in playbooks.
        KeyDestroy = "key.destroy",
        /// Nodes.
        NodeIsolate = "node.isolate",
        NodeRemove = "node.remove",
        LeaderTransfer = "leader.transfer",
        /// Logs. Never content.
        LogRaiseLevel = "log.raise_level",
        /// Users, groups. `case`: the authority's number; `range`.
        LegalHold = "legal.hold",
        /// Apps: users' data cannot be exported.
        ExportPause = "export.pause",
        /// Staff accounts: their tokens are rejected.
        StaffSuspend = "staff.suspend",
        /// `window`, `subjects`.
        EvidenceSnapshot = "evidence.snapshot",
        /// `from`: facts to start at; `depth`. Returns `cidrs`, `subjects`, `devices`.
        SearchPivot = "search.pivot",
        /// Users. `template`, `channels`.
        NotifyUser = "notify.user",
        /// All users. `template`.
        NotifyAnnounce = "notify.announce",
        /// Apps. `template`.
        NotifyController = "notify.controller",
        /// The staff on call. `channels`.
        Page = "page",
        /// `forms`: templates.
        ReportDraft = "report.draft",
        /// Authorities. Not in playbooks: a person signs.
        ReportSubmit = "report.submit",
        /// `due`, `template`.
        TaskCreate = "task.create",
    }
}

/// Limits on a verb without approval.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ActionLimits {
    /// The most targets without approval.
    pub automatic_targets: u64,
    /// Approvals needed for more targets.
    pub approvers: u8,
    /// The action lasts until it is undone, so a playbook must give it a `ttl`.
    pub reversible: bool,
    /// A repetition has another effect, so the action is executed once per step, not once per attempt.
    pub once_per_step: bool,
    /// The action changes nothing for users, so it needs no approval in grave incidents.
    pub harmless: bool,
    /// The targets are users, so the playbook's limits on users apply.
    pub affects_users: bool,
}

impl Verb {
    /// Only a person can do it: playbooks cannot.
    pub fn is_manual(self) -> bool {
        matches!(self, Self::KeyDestroy | Self::ReportSubmit)
    }

    /// True if its targets get a notice when it is done with these arguments.
    pub fn tells_targets(self, args: &BTreeMap<String, Vec<String>>) -> bool {
        self == Self::NotifyUser || args.contains_key("tell")
    }

    pub fn limits(self) -> ActionLimits {
        let defaults = ActionLimits {
            automatic_targets: u64::MAX,
            approvers: 0,
            reversible: false,
            once_per_step: false,
            harmless: false,
            affects_users: false,
        };
        match self {
            Self::SessionKill => ActionLimits { automatic_targets: 50, approvers: 1, affects_users: true, ..defaults },
            Self::AccountLock
            | Self::AccountMute
            | Self::AccountReadOnly
            | Self::AccountChallenge
            | Self::AccountThrottle
            | Self::ActHold => {
                ActionLimits { automatic_targets: 10, approvers: 1, reversible: true, affects_users: true, ..defaults }
            }
            Self::PasswordForceReset => {
                ActionLimits { automatic_targets: 10, approvers: 2, affects_users: true, ..defaults }
            }
            Self::TokenRevokeBefore => ActionLimits { automatic_targets: 0, approvers: 2, ..defaults },
            Self::NetBlock | Self::NetThrottle | Self::NetChallenge => {
                ActionLimits { automatic_targets: 64, approvers: 1, reversible: true, ..defaults }
            }
            Self::GroupQuarantine | Self::GroupSlowMode | Self::LinkBlock | Self::StaffSuspend => {
                ActionLimits { automatic_targets: 1, approvers: 1, reversible: true, ..defaults }
            }
            Self::AppDeny => ActionLimits { automatic_targets: 1, approvers: 1, reversible: true, ..defaults },
            Self::TenantFreeze => ActionLimits { automatic_targets: 0, approvers: 2, reversible: true, ..defaults },
            Self::ApikeyDisable => ActionLimits { automatic_targets: 1, approvers: 2, reversible: true, ..defaults },
            Self::KeyRotate => defaults,
            Self::NodeIsolate => ActionLimits { automatic_targets: 1, approvers: 2, ..defaults },
            Self::NodeRemove | Self::LegalHold => ActionLimits { automatic_targets: 0, approvers: 2, ..defaults },
            Self::LeaderTransfer => defaults,
            Self::ExportPause | Self::LogRaiseLevel => ActionLimits { reversible: true, ..defaults },
            Self::EvidenceSnapshot | Self::SearchPivot => ActionLimits { harmless: true, ..defaults },
            Self::NotifyUser => ActionLimits {
                automatic_targets: 1_000,
                approvers: 1,
                once_per_step: true,
                affects_users: true,
                ..defaults
            },
            Self::NotifyAnnounce => {
                ActionLimits { automatic_targets: 0, approvers: 2, once_per_step: true, ..defaults }
            }
            Self::NotifyController => ActionLimits { once_per_step: true, ..defaults },
            Self::Page | Self::ReportDraft | Self::TaskCreate => {
                ActionLimits { once_per_step: true, harmless: true, ..defaults }
            }
            Self::KeyDestroy | Self::ReportSubmit => ActionLimits { automatic_targets: 0, approvers: 2, ..defaults },
        }
    }

    /// The action runs even if there are no targets.
    pub fn works_without_targets(self) -> bool {
        matches!(
            self,
            Self::EvidenceSnapshot
                | Self::SearchPivot
                | Self::NotifyAnnounce
                | Self::Page
                | Self::ReportDraft
                | Self::TaskCreate
                | Self::LogRaiseLevel
        )
    }
}

/// A response action to execute.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Action {
    pub verb: Verb,
    /// Users, networks or nodes, as the verb requires. Variables are resolved.
    pub targets: Vec<String>,
    pub args: BTreeMap<String, Vec<String>>,
    /// The condition that must hold before the action counts as done.
    pub verify: Option<String>,
}
