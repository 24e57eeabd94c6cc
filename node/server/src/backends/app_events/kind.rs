//! Public names of event types, as Standard Webhooks recommend: the subject, a full stop, and what happened to it.

use chat::call::CallPhase;
use chat::feed::AccountEvent;
use chat::limits;
use chat::wire::EventContent;
use node_control::event_types::{ACCOUNT_KINDS, check_pattern, pattern_matches};

pub(crate) fn of(content: &EventContent) -> &'static str {
    match content {
        EventContent::Message { .. } => "message.sent",
        EventContent::Edited { .. } => "message.edited",
        EventContent::Recalled { .. } => "message.recalled",
        EventContent::Expired { .. } => "message.expired",
        EventContent::Reacted { .. } => "message.reacted",
        EventContent::Pinned { .. } => "message.pinned",
        EventContent::Unpinned { .. } => "message.unpinned",
        EventContent::GroupCreated { .. } => "group.created",
        EventContent::GroupChanged { .. } => "group.changed",
        EventContent::Dissolved { .. } => "group.dissolved",
        EventContent::Joined { .. } => "member.joined",
        EventContent::Left { .. } => "member.left",
        EventContent::Kicked { .. } => "member.kicked",
        EventContent::Banned { .. } => "member.banned",
        EventContent::Unbanned { .. } => "member.unbanned",
        EventContent::Muted { .. } => "member.muted",
        EventContent::Unmuted { .. } => "member.unmuted",
        EventContent::RoleChanged { .. } => "member.role_changed",
        EventContent::NicknameChanged { .. } => "member.nickname_changed",
        EventContent::PollClosed { .. } => "poll.closed",
        EventContent::CallChanged { call, .. } if call.state == CallPhase::Ended => "call.ended",
        EventContent::CallChanged { .. } => "call.answered",
        EventContent::FindableChanged { .. } => "group.findable_changed",
        // Backends never receive these.
        EventContent::Hidden | EventContent::Unknown => "message.hidden",
    }
}

pub(crate) fn of_account(event: &AccountEvent) -> &'static str {
    match event {
        AccountEvent::DeviceLoggedOut { .. } => "device.logged_out",
        AccountEvent::DeviceAllowed { .. } => "device.allowed",
        AccountEvent::PasswordChanged => "user.password_changed",
        AccountEvent::Deactivated => "user.deactivated",
        AccountEvent::Activated => "user.activated",
        AccountEvent::DeletionRequested => "user.deletion_requested",
        AccountEvent::DeletionCancelled => "user.deletion_cancelled",
        AccountEvent::Erased => "user.erased",
        AccountEvent::FactorChanged => "user.factor_changed",
        AccountEvent::FactorReset => "user.factor_reset",
        AccountEvent::Created => "user.created",
    }
}

/// Selects event types by name or by prefix, as in `message.*`. An empty list selects all events of conversations. Those
/// of accounts must be named, because receivers from before they existed do not expect them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct KindFilter(Vec<String>);

impl KindFilter {
    /// Uses the patterns of a stored webhook.
    pub(crate) fn from_stored(names: Vec<String>) -> Self {
        Self(names)
    }

    /// Checks patterns. Returns them sorted, without duplicates.
    pub(crate) fn parse(names: &[String]) -> Result<Vec<String>, String> {
        let mut patterns: Vec<String> = names.iter().map(|name| name.trim().to_ascii_lowercase()).collect();
        patterns.sort_unstable();
        patterns.dedup();
        patterns.iter().try_for_each(|name| check_pattern(name)).map_err(|why| format!("events: {why}"))?;
        if patterns.len() > limits::WEBHOOK_EVENTS {
            return Err(format!("events: at most {}", limits::WEBHOOK_EVENTS));
        }
        Ok(patterns)
    }

    pub(crate) fn matches(&self, kind: &str) -> bool {
        let is_named = |name: &String| pattern_matches(name, kind);
        match ACCOUNT_KINDS.contains(&kind) {
            // Receivers of `user.*` from before this type do not expect it.
            true if kind == "user.created" => self.0.iter().any(|name| name == kind),
            true => self.0.iter().any(|name| name != "*" && is_named(name)),
            false => self.0.is_empty() || self.0.iter().any(is_named),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn types_are_named_one_by_one_or_by_how_they_begin() {
        let names =
            |names: &[&str]| KindFilter::parse(&names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>());
        let some = KindFilter::from_stored(names(&[" Message.* ", "member.left", "message.*"]).unwrap());
        assert!(some.matches("message.sent") && some.matches("member.left") && !some.matches("member.joined"));
        assert!(KindFilter::default().matches("member.joined"));
        assert!(names(&["massage.sent"]).is_err() && names(&["reaction.*"]).is_err());
    }

    #[test]
    fn events_of_accounts_are_for_those_who_name_them() {
        let matches = |names: &[&str], kind| {
            KindFilter::from_stored(names.iter().map(|name| (*name).to_owned()).collect()).matches(kind)
        };
        assert!(matches(&["device.*"], "device.allowed") && matches(&["user.erased"], "user.erased"));
        assert!(
            !matches(&[], "device.allowed") && !matches(&["*"], "device.allowed") && matches(&["*"], "member.left")
        );
        assert!(!matches(&["device.*"], "message.sent") && !matches(&["device.*"], "user.erased"));
        assert!(matches(&["user.created"], "user.created") && !matches(&["user.*"], "user.created"));
    }
}
