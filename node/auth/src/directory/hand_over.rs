//! Finds a user's groups, and gives those of a disabled or erased owner to other members.

use std::collections::BTreeSet;

use chat::command::{Command, ConversationCommand};
use chat::errors::ErrorCode;
use chat::group::{GroupSettings, Role};
use chat::ids::{AppId, ConversationId, GroupId, ShardId, UserId};
use chat::limits;
use chat::state::query;
use chat::user::AccountKind;
use cluster::outcome::propose;
use cluster::{Cluster, ShardView};
use node_base::fresh_read::read_fresh;

use crate::{AccountStatus, Caller, account_status};

/// The groups of one app.
pub struct AppGroups {
    pub cluster: Cluster,
    pub app: AppId,
}

impl AppGroups {
    fn home(&self, user: &UserId) -> ShardId {
        self.cluster.home_shard(&self.app, user)
    }

    fn group_shard(&self, group: GroupId) -> ShardId {
        self.cluster.conversation_shard(&self.app, &group.into())
    }

    /// The groups that the user is or was a member of, up to this moment.
    pub async fn possible_groups(&self, user: &UserId) -> Result<BTreeSet<GroupId>, ErrorCode> {
        Ok(self.possible_conversations(user).await?.iter().filter_map(group_of).collect())
    }

    /// All of those groups, and at least one private conversation if the user has any.
    pub(super) async fn possible_conversations(&self, user: &UserId) -> Result<Vec<ConversationId>, ErrorCode> {
        let mut all = Vec::new();
        for shard in (1..=self.cluster.shards()).map(ShardId) {
            let read = |view: &ShardView| query::joining_conversations(view, &self.app, user);
            all.extend(read_fresh(&self.cluster, shard, read).await?);
        }
        // Conversations that are not joining any more have reached the home shard by now. Groups come first there.
        let mut after: Option<ConversationId> = None;
        loop {
            let read = |home: &ShardView| {
                query::joined_conversations(home, &self.app, user, after.as_ref(), limits::LIST_PAGE)
            };
            let page = read_fresh(&self.cluster, self.home(user), read).await?;
            after = page.items.last().cloned().filter(|last| page.more && group_of(last).is_some());
            all.extend(page.items);
            if after.is_none() {
                return Ok(all);
            }
        }
    }

    /// The user stays a member, and so finds the groups again after a leave of absence.
    pub(super) async fn hand_over_groups(&self, user: &UserId) -> Result<(), ErrorCode> {
        for group in self.possible_groups(user).await? {
            if self.name_heir(group, user).await? {
                self.set_role(group, user.clone(), Role::Member).await?;
            }
        }
        Ok(())
    }

    /// If the user owns the group, another member becomes its owner. Returns false if none does.
    pub async fn name_heir(&self, group: GroupId, user: &UserId) -> Result<bool, ErrorCode> {
        let id = ConversationId::from(group);
        let read = |view: &ShardView| {
            if query::role(view, &self.app, &id, user)? != Some(Role::Owner) {
                return Ok(None);
            }
            query::group_settings(view, &self.app, &id)
        };
        let settings = read_fresh(&self.cluster, self.group_shard(group), read).await?;
        let Some(settings) = settings.filter(|settings| !settings.dissolved) else { return Ok(false) };
        let Some(heir) = Box::pin(self.find_heir(group, &settings)).await? else { return Ok(false) };
        self.set_role(group, heir, Role::Owner).await.map(|()| true)
    }

    /// The first admin by id who can log in and is a colleague (no bot, webhook or limited account), or else the first such member. A live room must not fall to
    /// its audience.
    async fn find_heir(&self, group: GroupId, settings: &GroupSettings) -> Result<Option<UserId>, ErrorCode> {
        let id = ConversationId::from(group);
        let mut candidates: Vec<UserId> = settings.admins.iter().cloned().collect();
        let mut after: Option<UserId> = None;
        loop {
            for candidate in candidates {
                let is_writer = |view: &ShardView| query::is_live_writer(view, &self.app, &id, &candidate);
                if !read_fresh(&self.cluster, self.group_shard(group), is_writer).await?
                    && self.can_own(&candidate).await?
                {
                    return Ok(Some(candidate));
                }
            }
            if settings.is_live() {
                return Ok(None);
            }
            let read = |view: &ShardView| query::members(view, &self.app, &id, after.as_ref(), limits::LIST_PAGE);
            let page = read_fresh(&self.cluster, self.group_shard(group), read).await?;
            candidates = page.items.into_iter().map(|(user, _)| user).collect();
            after = candidates.last().cloned();
            if after.is_none() {
                return Ok(None);
            }
        }
    }

    async fn can_own(&self, user: &UserId) -> Result<bool, ErrorCode> {
        let read = |home: &ShardView| {
            let kind = query::account_kind(home, &self.app, user);
            Ok(account_status(home, &self.app, user)? == AccountStatus::Active
                && matches!(kind?, AccountKind::Person | AccountKind::Staff))
        };
        read_fresh(&self.cluster, self.home(user), read).await
    }

    async fn set_role(&self, group: GroupId, user: UserId, role: Role) -> Result<(), ErrorCode> {
        let actor = Caller::service(self.app.clone()).user.clone();
        let command = ConversationCommand::SetRole { user, role };
        let command = Command::Conversation { app: self.app.clone(), conversation: group.into(), actor, command };
        match Box::pin(propose(&self.cluster, self.group_shard(group), command)).await {
            // The group has as many admins as it may have, and none of them can log in. A repetition would not help.
            Err(ErrorCode::LimitReached | ErrorCode::OwnerMustStay) => {
                tracing::warn!(target: "node::auth::directory::hand_over", event = "group_not_handed_over", app = %self.app, "a group keeps its disabled owner");
                Ok(())
            }
            // The heir has left, or the group was dissolved, a moment ago. The next attempt sees that.
            Err(ErrorCode::UserNotFound | ErrorCode::GroupDissolved) => Err(ErrorCode::Unavailable),
            result => result.map(drop),
        }
    }
}

fn group_of(conversation: &ConversationId) -> Option<GroupId> {
    match conversation {
        ConversationId::Group(group) => Some(*group),
        ConversationId::Private(..) => None,
    }
}
