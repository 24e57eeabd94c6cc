//! Describes groups, for members and for the app's backend.

use chat::ids::{AppId, ConversationId, GroupId};
use chat::state::query;
use chat::wire::group::GroupInfo;
use cluster::{Cluster, ShardView};
use storage::StorageError;

/// Returns `None` if there is no such group. `muted_until_ms` is not set, because it depends on the member who asks.
pub fn group_info(
    cluster: &Cluster,
    view: &ShardView,
    app: &AppId,
    group: GroupId,
    now_ms: u64,
) -> Result<Option<GroupInfo>, StorageError> {
    let conversation = ConversationId::from(group);
    let Some(record) = query::conversation(view, app, &conversation)? else { return Ok(None) };
    let Some(settings) = query::group_settings(view, app, &conversation)? else { return Ok(None) };
    let allowed = super::record(cluster, app)?.map_or(u64::MAX, |record| record.settings.group_members_max);
    let mute_all = settings.is_muted(now_ms);
    Ok(Some(GroupInfo {
        group,
        name: record.name.unwrap_or_default(),
        kind: settings.kind,
        members: record.members,
        members_max: settings.kind.members_max().min(allowed),
        created_by: record.created_by,
        created_ms: record.created_ms,
        admins: settings.admins.into_iter().collect(),
        join: settings.join,
        history: settings.history,
        rights: settings.rights,
        mute_all,
        mute_all_until_ms: (mute_all && !settings.mute_all).then_some(settings.mute_all_until_ms),
        permissions: settings.permissions,
        slow_mode_ms: settings.slow_mode_ms,
        announcement: settings.announcement,
        attributes: settings.attributes,
        dissolved: settings.dissolved,
        muted_until_ms: None,
        findable: query::is_findable(view, app, &conversation)?,
        directory: query::directory_of_group(view, app, &conversation)?.map(|name| name.to_string()),
    }))
}
