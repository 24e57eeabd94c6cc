//! Compares who can read a group here with who can read it at the source.

use std::collections::BTreeSet;

use chat::group::{GroupSettings, JoinMode, Visibility};
use chat::ids::{ConversationId, ShardId, UserId};
use chat::limits;
use chat::state::query;
use node_base::operator_error::OperatorRefusal;
use node_control::imports::{ReadersDifference, SourceReaders};

use super::ImportService;
use super::selection::ids;
use crate::messaging::conversation::ConversationKey;

fn is_easier(here: JoinMode, there: JoinMode) -> bool {
    here != there && (here == JoinMode::Open || there == JoinMode::Invite)
}

fn can_read(source: &SourceReaders, user: &UserId) -> bool {
    let is_public = source.join == JoinMode::Open && source.history == Visibility::All;
    source.members.contains(user) || is_public && !source.banned.contains(user)
}

impl ImportService {
    pub(crate) async fn compare_readers(
        &self,
        key: &ConversationKey,
        source: &SourceReaders,
    ) -> Result<ReadersDifference, OperatorRefusal> {
        let ConversationKey { app, conversation } = key;
        self.require_ready(app)?;
        let shard = self.cluster.conversation_shard(app, conversation);
        self.cluster.read_barrier(shard).await?;
        if self.read(shard, |view| query::conversation(view, app, conversation)).await?.is_none() {
            return Ok(ReadersDifference::default());
        }
        self.await_shards((1..=self.cluster.shards()).map(ShardId).collect()).await?;
        let here = self.read(shard, |view| query::group_settings(view, app, conversation)).await?;
        let here = here.unwrap_or_else(|| GroupSettings::new(Default::default()));
        let imported =
            self.read(shard, |view| query::imported_history(view, app, conversation)).await?.unwrap_or_default();
        let mut found = ReadersDifference {
            is_easier_to_join: !here.dissolved && is_easier(here.join, source.join),
            shows_more_history: here.history == Visibility::All && source.history != Visibility::All,
            imported_until_ms: imported.last_ms,
            ..ReadersDifference::default()
        };
        let mut absent = source.members.clone();
        let mut after: Option<UserId> = None;
        loop {
            let page = self
                .read(shard, |view| query::members(view, app, conversation, after.as_ref(), limits::LIST_PAGE))
                .await?;
            for (user, _) in page.items {
                found.has_other_members |= !absent.remove(&user);
                if found.strangers.len() < limits::API_USERS
                    && !can_read(source, &user)
                    && self.is_active(app, &user).await?
                {
                    found.strangers.push(user.clone());
                }
                after = Some(user);
            }
            if !page.more {
                break;
            }
            // The listener has only one thread.
            tokio::task::yield_now().await;
        }
        found.late_members = source.late_members.difference(&absent).cloned().collect();
        found.gets_members = imported.is_open && self.adds_any(key, &absent).await?;
        Ok(found)
    }

    /// An import adds a member only once, so those who have left here do not return.
    async fn adds_any(&self, key: &ConversationKey, users: &BTreeSet<UserId>) -> Result<bool, OperatorRefusal> {
        let ConversationKey { app, conversation } = key;
        let ConversationId::Group(group) = conversation else { return Ok(false) };
        let shard = self.cluster.conversation_shard(app, conversation);
        for user in users {
            let id = ids::of_member(*group, user);
            if self.read(shard, |view| query::imported_id(view, app, conversation, id)).await?.is_none() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
