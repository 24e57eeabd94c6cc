//! Restrictions of a logged-in user, as the session knows them.

use chat::errors::ErrorCode;
use chat::ids::ConversationId;

use super::core::Quarantined;
use super::links::BlockedHosts;
use chat::command::{ConversationAction, Reach};

/// Actions that a logged-in user may not do.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Restraint {
    /// The end of the restriction, in milliseconds of the session's clock.
    pub(super) muted: Option<u64>,
    pub(super) read_only: Option<u64>,
    pub(super) app_read_only: Option<u64>,
    pub(super) quarantined: Quarantined,
    pub(super) blocked_hosts: BlockedHosts,
    /// The delay of the session's clock behind the clock of `quarantined`.
    pub(super) behind_ms: u64,
}

impl Restraint {
    /// Converts the times for a clock that is so many milliseconds behind.
    pub(super) fn shift_clock(mut self, ms: u64) -> Self {
        for until in [&mut self.muted, &mut self.read_only, &mut self.app_read_only] {
            *until = until.map(|at| at.saturating_sub(ms));
        }
        self.behind_ms += ms;
        self
    }

    /// The end of the restriction that causes this error, if it is known.
    pub(crate) fn until(&self, code: ErrorCode, conversation: Option<&ConversationId>) -> Option<u64> {
        match code {
            ErrorCode::AccountMuted => self.muted,
            ErrorCode::AccountReadOnly => self.read_only,
            ErrorCode::AppReadOnly => self.app_read_only,
            ErrorCode::GroupQuarantined => {
                let until_ms = self.quarantined.get(conversation?)?;
                Some(until_ms.saturating_sub(self.behind_ms))
            }
            _ => None,
        }
    }

    /// The error if the user may not do this in the conversation.
    pub(crate) fn forbids(&self, conversation: &ConversationId, action: &ConversationAction) -> Option<ErrorCode> {
        // Each restriction, and the most that it allows. None refuses a user's own protection.
        let restrictions = [
            (self.read_only.is_some(), Reach::Recalls, ErrorCode::AccountReadOnly),
            (self.app_read_only.is_some(), Reach::Protects, ErrorCode::AppReadOnly),
            (self.muted.is_some(), Reach::Private, ErrorCode::AccountMuted),
            (self.quarantines(conversation), Reach::Moderates, ErrorCode::GroupQuarantined),
        ];
        if let Some((.., code)) = restrictions.into_iter().find(|(applies, most, _)| *applies && action.reach() > *most)
        {
            return Some(code);
        }
        self.blocked_hosts.in_action(action).then_some(ErrorCode::LinkBlocked)
    }

    /// The error if the user may not send ephemeral signals, such as typing, to the conversation.
    pub(crate) fn forbids_ephemeral(&self, conversation: &ConversationId) -> Option<ErrorCode> {
        self.quarantined.contains_key(conversation).then_some(ErrorCode::GroupQuarantined)
    }

    pub(crate) fn quarantines(&self, conversation: &ConversationId) -> bool {
        self.quarantined.contains_key(conversation)
    }

    /// Hosts that messages may not name.
    pub(crate) fn blocked_hosts(&self) -> &BlockedHosts {
        &self.blocked_hosts
    }

    /// The error if the user may do nothing that others see.
    pub(crate) fn forbids_visible_activity(&self) -> Option<ErrorCode> {
        match self {
            Self { read_only: Some(_), .. } => Some(ErrorCode::AccountReadOnly),
            Self { app_read_only: Some(_), .. } => Some(ErrorCode::AppReadOnly),
            Self { muted: Some(_), .. } => Some(ErrorCode::AccountMuted),
            Self { .. } => None,
        }
    }
}
