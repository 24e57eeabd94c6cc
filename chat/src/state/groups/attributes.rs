//! The index by which backends find groups with an attribute. A shard keeps it from an app's first search on, so other apps
//! do not pay for it.

use std::collections::BTreeMap;

use uuid::Uuid;

use crate::group::GroupSettings;
use crate::ids::{AppId, ConversationId, GroupId};
use crate::level::since::ATTRIBUTE_INDEX;
use crate::state::key;
use crate::state::overlay::{ApplyResult, CommandScope, Overlay};
use crate::state::query::Page;
use crate::state::record::{AttributeIndexing, GroupByAttribute};
use crate::state::view::View;

/// Groups that one command adds.
pub const GROUPS_AT_ONCE: usize = 256;

/// Follows a change of the group's attributes. The stored settings must still be the former ones.
pub(super) fn update<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    attributes: &BTreeMap<String, String>,
) -> ApplyResult<(), V> {
    let ConversationId::Group(group) = *scope.conversation else { return Ok(()) };
    if overlay.level < ATTRIBUTE_INDEX
        || overlay.load::<AttributeIndexing>(&key::attribute_indexing(scope.app))?.is_none()
    {
        return Ok(());
    }
    let before = stored_attributes(overlay, scope.app, group)?;
    for (name, value) in before.iter().filter(|(name, value)| attributes.get(*name) != Some(value)) {
        overlay.remove(key::group_by_attribute(scope.app, (name, value), Some(group)));
    }
    for (name, value) in attributes.iter().filter(|(name, value)| before.get(*name) != Some(value)) {
        insert(overlay, scope.app, (name, value), group);
    }
    Ok(())
}

fn insert<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, attribute: (&str, &str), group: GroupId) {
    let entry = GroupByAttribute { since_ms: overlay.time_ms };
    overlay.store(key::group_by_attribute(app, attribute, Some(group)), &entry);
}

fn stored_attributes<V: View>(
    overlay: &Overlay<'_, V>,
    app: &AppId,
    group: GroupId,
) -> ApplyResult<BTreeMap<String, String>, V> {
    let settings: Option<GroupSettings> = overlay.load(&key::group_settings(app, &group.into()))?;
    Ok(settings.map(|settings| settings.attributes).unwrap_or_default())
}

/// Adds groups from before the index. A step that another node has taken already changes nothing.
pub(crate) fn index<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    after: Option<GroupId>,
    groups: &[GroupId],
    is_last: bool,
) -> ApplyResult<crate::command::Outcome, V> {
    use crate::state::overlay::{done, require};
    require(groups.len() <= GROUPS_AT_ONCE, crate::errors::ErrorCode::LimitReached)?;
    let progress: AttributeIndexing = overlay.load(&key::attribute_indexing(app))?.unwrap_or_default();
    if progress.is_complete || progress.after != after {
        return Ok(done(true));
    }
    for group in groups {
        for (name, value) in &stored_attributes(overlay, app, *group)? {
            insert(overlay, app, (name, value), *group);
        }
    }
    let progress = AttributeIndexing { after: groups.last().copied().or(after), is_complete: is_last };
    overlay.store(key::attribute_indexing(app), &progress);
    Ok(done(false))
}

/// The command that brings the shard's index nearer to completion. `None` if it is complete.
pub fn next_step<V: View>(view: &V, app: &AppId) -> Result<Option<crate::command::Command>, V::Error> {
    use crate::state::record::Record;
    let progress = view.get(&key::attribute_indexing(app))?.as_deref().map(AttributeIndexing::from_bytes);
    let (after, page) = match progress {
        Some(AttributeIndexing { is_complete: true, .. }) => return Ok(None),
        Some(AttributeIndexing { after, .. }) => (after, crate::state::apps::groups(view, app, after, GROUPS_AT_ONCE)?),
        // A list from before the first command could lack a group that is created in between.
        None => (None, Page { items: Vec::new(), more: true }),
    };
    Ok(Some(crate::command::Command::IndexAttributes {
        app: app.clone(),
        after,
        groups: page.items,
        is_last: !page.more,
    }))
}

/// The shard's groups after `after` whose attribute has this value, in the order of their ids.
pub fn groups_with<V: View>(
    view: &V,
    app: &AppId,
    attribute: (&str, &str),
    after: Option<GroupId>,
    limit: usize,
) -> Result<Page<GroupId>, V::Error> {
    let prefix = key::group_by_attribute(app, attribute, None);
    let after = after.map(|group| key::group_by_attribute(app, attribute, Some(group)));
    let records = view.scan(&prefix, after.as_deref(), limit.saturating_add(1))?;
    let groups = records.iter().take(limit).filter_map(|(key, _)| Uuid::from_slice(key.get(prefix.len()..)?).ok());
    Ok(Page { items: groups.map(GroupId).collect(), more: records.len() > limit })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::ConversationCommand::ChangeGroup;
    use crate::group::GroupChange;
    use crate::state::testing::{Shard, app, create, group};

    fn set_status(shard: &mut Shard, number: u128, value: Option<&str>) {
        let change = GroupChange::Attribute { key: "status".to_owned(), value: value.map(str::to_owned) };
        shard.act("alice", &group(number), create("Ticket", &[]));
        shard.act("alice", &group(number), ChangeGroup { change });
    }

    fn found(shard: &Shard, value: &str) -> Vec<u128> {
        let page = groups_with(&shard.state, &app(), ("status", value), None, 1_000).unwrap();
        page.items.iter().map(|group| group.0.as_u128()).collect()
    }

    #[test]
    fn index_has_older_groups_and_changes_between_its_steps() {
        let mut shard = Shard::default();
        let last = GROUPS_AT_ONCE as u128 + 10;
        for number in 2..=last {
            set_status(&mut shard, number, Some(if number == 2 || number > last - 3 { "open" } else { "closed" }));
        }
        assert_eq!(found(&shard, "open"), [0; 0], "no index before the first search");
        let mut changes = [(1, Some("open")), (2, Some("waiting")), (last, None)].into_iter();
        while let Some(step) = next_step(&shard.state, &app()).unwrap() {
            let (number, value) = changes.next().unwrap();
            shard.one(step.clone());
            set_status(&mut shard, number, value);
            shard.one(step);
        }
        assert_eq!((found(&shard, "open"), found(&shard, "waiting")), (vec![1, last - 2, last - 1], vec![2]));
    }
}
