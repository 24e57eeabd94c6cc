//! Checks an app's quotas for groups and their members.

use chat::command::ConversationAction;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ConversationId};
use chat::state::query;
use cluster::{Cluster, ShardView};
use node_base::apps;
use node_base::apps::quota::{QuotaExceeded, counts};
use storage::StorageError;

use super::{ActionFailure, ConversationKey};

/// Checks that the app allows a new group, or more members of an existing one.
pub(crate) fn check_group_quota(
    cluster: &Cluster,
    view: &ShardView,
    key: &ConversationKey,
    action: &ConversationAction,
) -> Result<(), ActionFailure> {
    match check_growth(cluster, view, key, action) {
        Ok(()) => Ok(()),
        Err(QuotaExceeded::Full) => Err(ActionFailure::Rejected(ErrorCode::LimitReached)),
        Err(QuotaExceeded::Unreadable(error)) if error.is_repairable() => Err(ActionFailure::Unavailable),
        Err(QuotaExceeded::Unreadable(_)) => Err(ActionFailure::Internal),
    }
}

fn check_growth(
    cluster: &Cluster,
    view: &ShardView,
    key: &ConversationKey,
    action: &ConversationAction,
) -> Result<(), QuotaExceeded> {
    let ConversationKey { app, conversation: id } = key;
    let added = match action {
        ConversationAction::Invite { users } => users.len() as u64,
        ConversationAction::Join { .. } | ConversationAction::AnswerJoin { accept: true, .. } => 1,
        other => match other.first_members() {
            Some(members) => members.len() as u64 + 1,
            None => return Ok(()),
        },
    };
    let Some(settings) = apps::record(cluster, app)?.map(|record| record.settings) else { return Ok(()) };
    let conversation = query::conversation(view, app, id)?;
    let members = match (&conversation, action.first_members()) {
        // A repeated creation gets the answer of the first one.
        (Some(_), Some(_)) => return Ok(()),
        (None, Some(_)) if counts(cluster, app)?.groups >= settings.groups_max => {
            return Err(QuotaExceeded::Full);
        }
        (conversation, _) => conversation.as_ref().map_or(0, |conversation| conversation.members),
    };
    if members + added <= settings.group_members_max {
        return Ok(());
    }
    // Users who are members already do not count.
    let new_count = new_members(view, app, id, action)?;
    if members + new_count.unwrap_or(added) > settings.group_members_max { Err(QuotaExceeded::Full) } else { Ok(()) }
}

/// The number of invited users who are not members yet. `None` if the action is not an invitation.
fn new_members(
    view: &ShardView,
    app: &AppId,
    id: &ConversationId,
    action: &ConversationAction,
) -> Result<Option<u64>, StorageError> {
    let ConversationAction::Invite { users } = action else { return Ok(None) };
    let mut new = 0;
    for user in users {
        new += u64::from(query::member(view, app, id, user)?.is_none());
    }
    Ok(Some(new))
}
