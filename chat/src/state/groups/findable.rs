//! The list of groups that users can find by name. It changes in the same entry as the group.

use crate::errors::ErrorCode;
use crate::group::{GroupSettings, JoinMode};
use crate::limits;
use crate::state::key;
use crate::state::overlay::{ApplyResult, CommandScope, Overlay, require};
use crate::state::record::{Conversation, FindableGroup, FindableHead};
use crate::state::view::View;

/// Adds the group to the list, or removes it. Returns false if nothing changed.
pub(crate) fn set<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    conversation: &Conversation,
    settings: &GroupSettings,
    findable: bool,
) -> ApplyResult<bool, V> {
    // A group without members cannot be joined, and only the app can still change it.
    require(!findable || conversation.members > 0, ErrorCode::NotAMember)?;
    replace(overlay, scope, |_| findable.then(|| entry(conversation, settings)))
}

/// Follows a change of the group's name, or of its rule for joining.
pub(super) fn update<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    conversation: &Conversation,
    settings: &GroupSettings,
) -> ApplyResult<(), V> {
    replace(overlay, scope, |is_listed| is_listed.then(|| entry(conversation, settings))).map(drop)
}

/// Removes a group that has ended.
pub(super) fn remove<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<(), V> {
    replace(overlay, scope, |_| None).map(drop)
}

fn entry(conversation: &Conversation, settings: &GroupSettings) -> FindableGroup {
    let name = conversation.name.clone().unwrap_or_default();
    FindableGroup { name, needs_invite: settings.join == JoinMode::Invite }
}

/// Replaces the group's entry. `new` learns whether it has one. Returns false if nothing changed.
fn replace<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    new: impl FnOnce(bool) -> Option<FindableGroup>,
) -> ApplyResult<bool, V> {
    let key = key::findable_group(scope.app, scope.conversation);
    let stored: Option<FindableGroup> = overlay.load(&key)?;
    let new = new(stored.is_some());
    if new == stored {
        return Ok(false);
    }
    let head_key = key::findable_head(scope.app);
    let head: FindableHead = overlay.load(&head_key)?.unwrap_or_default();
    let groups = (head.groups + u64::from(new.is_some())).saturating_sub(u64::from(stored.is_some()));
    require(groups <= limits::FINDABLE_GROUPS as u64, ErrorCode::LimitReached)?;
    overlay.store(head_key, &FindableHead { version: head.version + 1, groups });
    match new {
        Some(new) => overlay.store(key, &new),
        None => overlay.remove(key),
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::ConversationCommand::{self, Dissolve, Leave, SetRole};
    use crate::event::Role;
    use crate::group::GroupChange::{self, Findable, Join, Name};
    use crate::state::query;
    use crate::state::record::Record;
    use crate::state::testing::{Shard, app, create, duplicate, group, ok, rejected, user};

    fn change(change: GroupChange) -> ConversationCommand {
        ConversationCommand::ChangeGroup { change }
    }

    /// The names that a search sees, and their version.
    fn names(shard: &Shard) -> (Vec<String>, u64) {
        let names = query::findable_names(&shard.state, &app()).unwrap().into_iter().map(|(_, name)| name);
        (names.collect(), query::findable_version(&shard.state, &app()).unwrap())
    }

    #[test]
    fn only_the_owner_makes_a_group_findable_and_the_list_follows_its_changes() {
        let mut shard = Shard::default();
        let choir = group(1);
        shard.act("alice", &choir, create("Choir", &["bob"]));
        shard.act("alice", &choir, SetRole { user: user("bob"), role: Role::Admin });
        shard.act("alice", &choir, change(Name("The choir".into())));
        assert_eq!(shard.act("bob", &choir, change(Findable(true))), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.act("alice", &choir, change(Findable(false))), duplicate(0));
        assert_eq!(names(&shard), (vec![], 0), "off by default");

        assert_eq!(shard.act("alice", &choir, change(Findable(true))), ok(4));
        assert_eq!(shard.act("alice", &choir, change(Findable(true))), duplicate(0));
        shard.act("bob", &choir, change(Name("Singers".into())));
        assert_eq!(names(&shard), (vec!["Singers".to_owned()], 2));
        shard.act("bob", &choir, change(Join(JoinMode::Invite)));
        assert_eq!(names(&shard), (vec![], 3));
        shard.act("bob", &choir, change(Join(JoinMode::Approval)));
        assert_eq!(names(&shard), (vec!["Singers".to_owned()], 4));
        shard.act("alice", &choir, change(Findable(false)));
        assert_eq!(names(&shard), (vec![], 5));
    }

    #[test]
    fn a_group_that_ends_leaves_the_list_and_frees_its_place() {
        let mut shard = Shard::default();
        let nearly_full = FindableHead { version: 0, groups: limits::FINDABLE_GROUPS as u64 - 1 };
        shard.state.write([(key::findable_head(&app()), Some(nearly_full.to_bytes()))]);
        for number in 1..=3 {
            shard.act("alice", &group(number), create("Choir", &[]));
        }
        assert_eq!(shard.act("alice", &group(1), change(Findable(true))), ok(2));
        assert_eq!(shard.act("alice", &group(2), change(Findable(true))), rejected(ErrorCode::LimitReached));
        shard.act("alice", &group(1), Dissolve);
        assert_eq!(shard.act("alice", &group(2), change(Findable(true))), ok(2));
        shard.act("alice", &group(2), Leave);
        assert_eq!(shard.act("system", &group(2), change(Findable(true))), rejected(ErrorCode::NotAMember));
        assert_eq!(names(&shard).0, [""; 0]);
        assert_eq!(shard.act("system", &group(3), change(Findable(true))), ok(2));
    }
}
