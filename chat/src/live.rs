//! Live rooms: open groups that users and guests watch without being members (ADR 152).

use crate::event::Event;
use crate::group::GroupChange;

pub use crate::group::LIVE_ATTRIBUTE;

/// Returns the room's new rate if the event changes it. The inner value is none if the group is not live afterwards.
pub fn rate_change(event: &Event) -> Option<Option<u32>> {
    match event {
        Event::GroupChanged { change: GroupChange::Attribute { key, value }, .. } if key == LIVE_ATTRIBUTE => {
            Some(value.as_deref().and_then(|rate| rate.parse().ok()))
        }
        Event::Dissolved { .. } => Some(None),
        _ => None,
    }
}

/// Returns true for the kinds of events that viewers receive. An edit does not say who may read its message, so the
/// caller must check that.
pub fn is_for_viewers(event: &Event) -> bool {
    match event {
        Event::Message { relations, .. } => relations.as_ref().is_none_or(|relations| relations.only_to.is_empty()),
        Event::Edited { .. } | Event::Recalled { .. } | Event::Expired { .. } => true,
        Event::GroupChanged { change: GroupChange::Attribute { key, .. }, .. } => key == LIVE_ATTRIBUTE,
        Event::GroupChanged { change, .. } => matches!(
            change,
            GroupChange::Name(_)
                | GroupChange::Announcement(_)
                | GroupChange::SlowModeMs(_)
                | GroupChange::MuteAll(_)
                | GroupChange::MuteAllForMs(_)
        ),
        _ => false,
    }
}
