//! The groups of a directory. Logins put people into them by name, and SCIM lists their members.

use std::collections::BTreeSet;

use chat::app::AppSettings;
use chat::directory::{DirectoryCommand, DirectoryGroup, NameHash, PersonStatus};
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, GroupId, ShardId, UserId};
use chat::limits;
use chat::state::query;
use cluster::ShardView;
use node_base::apps::{self, quota};
use node_base::clock::unix_ms;
use node_base::fresh_read::{read_failure, read_fresh};
use uuid::Uuid;

use super::core::{self, KnownPerson};
use super::{Directory, DirectoryError, collect_all};

/// Members that one command removes. Each of them is an event.
const LEAVING_AT_ONCE: usize = 50;

impl Directory {
    pub async fn group(&self, group: GroupId) -> Result<Option<DirectoryGroup>, DirectoryError> {
        Ok(self.read(|lists| lists.group(group)).await?)
    }

    /// A page of groups in the order of their ids. It is empty after the last one.
    pub async fn groups(&self, after: Option<GroupId>) -> Result<Vec<(GroupId, DirectoryGroup)>, DirectoryError> {
        Ok(self.read(|lists| lists.groups(after)).await?)
    }

    /// The group that has this name, or would get it.
    pub async fn group_named(&self, name: &str) -> Result<Option<(GroupId, DirectoryGroup)>, DirectoryError> {
        let Some(name) = core::usable_name(name) else { return Ok(None) };
        let hash = NameHash::of_group(&self.app, &name);
        Ok(self.read(|lists| lists.group_of_name(&hash)).await?)
    }

    pub async fn members(&self, group: GroupId) -> Result<BTreeSet<UserId>, DirectoryError> {
        let id = ConversationId::from(group);
        let mut all: BTreeSet<UserId> = BTreeSet::new();
        loop {
            let read = |view: &ShardView| query::members(view, &self.app, &id, all.last(), limits::LIST_PAGE);
            let page = read_fresh(&self.cluster, self.group_shard(group), read).await?;
            all.extend(page.items.into_iter().map(|(user, _)| user));
            if !page.more {
                return Ok(all);
            }
        }
    }

    /// Creates a group for SCIM, or changes the one in `before`. Its members are not changed.
    pub async fn provision_group(
        &self,
        before: Option<(GroupId, DirectoryGroup)>,
        name: &str,
        external_id: Option<&str>,
    ) -> Result<(GroupId, DirectoryGroup), DirectoryError> {
        let name = core::usable_name(name).ok_or(DirectoryError::Invalid("displayName has no visible character"))?;
        if external_id.is_some_and(|id| id.len() > limits::DIRECTORY_NAME_BYTES) {
            return Err(DirectoryError::Invalid("externalId has at most 255 bytes"));
        }
        let external_id = external_id.map(str::to_owned);
        let mut entry = DirectoryGroup { external_id, is_provisioned: true, ..self.new_group(name) };
        let group = match before {
            Some((group, stored)) => {
                entry.created_ms = stored.created_ms;
                if stored.is_provisioned && stored.name == entry.name && stored.external_id == entry.external_id {
                    return Ok((group, stored));
                }
                group
            }
            None => self.new_group_id().await?,
        };
        self.store_group(group, &entry).await?;
        Ok((group, entry))
    }

    /// Changes the members, and gives the conversation the entry's name. Ignores users who are not people of this
    /// directory: SCIM's clients also name groups, and people whom they do not provision.
    pub async fn change_members(
        &self,
        group: GroupId,
        entry: &DirectoryGroup,
        joining: &[UserId],
        leaving: &[UserId],
    ) -> Result<(), DirectoryError> {
        let id = ConversationId::from(group);
        let read = |view: &ShardView| query::conversation(view, &self.app, &id);
        let stored = read_fresh(&self.cluster, self.group_shard(group), read).await?;
        if stored.and_then(|stored| stored.name).as_ref() != Some(&entry.name) {
            self.update_group(group, entry, &[], &[]).await?;
        }
        for leaving in leaving.chunks(LEAVING_AT_ONCE) {
            self.update_group(group, entry, &[], leaving).await?;
        }
        for users in joining.chunks(limits::INVITE_USERS) {
            let records = self.read(|lists| collect_all(users.iter().map(|user| lists.person(user)))).await?;
            let mut people = Vec::new();
            for (user, record) in users.iter().zip(records) {
                if record.is_some_and(|record| record.status != PersonStatus::Deleted) {
                    people.push(user.clone());
                }
            }
            if !people.is_empty() {
                self.update_group(group, entry, &people, &[]).await?;
            }
        }
        Ok(())
    }

    pub async fn delete_group(&self, group: GroupId) -> Result<(), DirectoryError> {
        self.submit(self.group_shard(group), DirectoryCommand::DissolveGroup { group }).await?;
        self.submit(self.shard(), DirectoryCommand::ForgetGroup { group }).await?;
        Ok(())
    }

    /// Puts the person into the groups that a login names, and out of those that earlier logins named. Groups of SCIM
    /// stay as they are.
    pub(super) async fn follow_groups(&self, before: &KnownPerson, names: &[String]) -> Result<(), DirectoryError> {
        let named = Box::pin(self.groups_of_login(names)).await?;
        let mut wanted: BTreeSet<GroupId> = named.iter().map(|(group, _)| *group).collect();
        let record = &before.record;
        if wanted == record.groups && !record.are_groups_changing {
            return Ok(());
        }
        // Stored first, so that no membership is forgotten if this is interrupted.
        let mut changing = before.clone();
        changing.record.groups.extend(&wanted);
        changing.record.are_groups_changing = true;
        let changing = self.save(before, changing).await?;
        let user = std::slice::from_ref(&before.user);
        let leaving: Vec<GroupId> = record.groups.difference(&wanted).copied().collect();
        for group in leaving {
            if let Some(entry) = self.group(group).await?.filter(|entry| !entry.is_provisioned) {
                self.update_group(group, &entry, &[], user).await?;
            }
        }
        for (group, entry) in &named {
            if !record.are_groups_changing && record.groups.contains(group) {
                continue;
            }
            match self.update_group(*group, entry, user, &[]).await {
                Err(ErrorCode::LimitReached) => {
                    self.warn_of_limit();
                    wanted.remove(group);
                }
                result => result?,
            }
        }
        let mut done = changing.clone();
        done.record.groups = wanted;
        done.record.are_groups_changing = false;
        self.save(&changing, done).await.map(drop)
    }

    /// The groups with these names, except those of SCIM. Missing ones are added to the directory.
    async fn groups_of_login(&self, names: &[String]) -> Result<Vec<(GroupId, DirectoryGroup)>, DirectoryError> {
        // Sorted, so that the same ones count each time if there are too many.
        let names: BTreeSet<String> = names.iter().filter_map(|name| core::usable_name(name)).collect();
        let new: Vec<DirectoryGroup> =
            names.into_iter().take(limits::DIRECTORY_LOGIN_GROUPS).map(|name| self.new_group(name)).collect();
        let stored = self.read(|lists| collect_all(new.iter().map(|new| lists.group_of_name(&new.name_hash)))).await?;
        let mut groups = Vec::new();
        for (new, stored) in new.into_iter().zip(stored) {
            let group = match stored {
                Some(stored) => Some(stored),
                None => self.add_group(new).await?,
            };
            groups.extend(group.filter(|(_, entry)| !entry.is_provisioned));
        }
        Ok(groups)
    }

    /// `None` if the app cannot have more groups. That does not keep the person out.
    async fn add_group(&self, entry: DirectoryGroup) -> Result<Option<(GroupId, DirectoryGroup)>, DirectoryError> {
        let group = match self.new_group_id().await {
            Err(ErrorCode::LimitReached) => {
                self.warn_of_limit();
                return Ok(None);
            }
            result => result?,
        };
        match self.store_group(group, &entry).await {
            Ok(()) => Ok(Some((group, entry))),
            // A colleague has logged in at the same moment.
            Err(DirectoryError::Taken) => self.group_named(&entry.name).await,
            Err(error) => Err(error),
        }
    }

    pub(super) async fn leave_all_groups(&self, user: &UserId) -> Result<(), DirectoryError> {
        for group in Box::pin(self.possible_groups(user)).await? {
            if let Some(entry) = self.group(group).await? {
                self.update_group(group, &entry, &[], std::slice::from_ref(user)).await?;
            }
        }
        Ok(())
    }

    fn warn_of_limit(&self) {
        tracing::warn!(target: "node::auth::directory::groups",
            event = "directory_group_left_out",
            app = %self.app,
            directory = %self.name,
            "a person is not put into a group of the directory: the app's limit of groups or members is reached"
        );
    }

    fn new_group(&self, name: String) -> DirectoryGroup {
        let name_hash = NameHash::of_group(&self.app, &name);
        let now_ms = unix_ms();
        DirectoryGroup {
            name,
            name_hash,
            external_id: None,
            is_provisioned: false,
            created_ms: now_ms,
            modified_ms: now_ms,
        }
    }

    /// The id is random, so that no user can create a group with it first.
    async fn new_group_id(&self) -> Result<GroupId, ErrorCode> {
        quota::load_remote_counts(&self.cluster, &self.app).await;
        let groups = quota::counts(&self.cluster, &self.app).map_err(read_failure)?.groups;
        if groups >= self.app_settings()?.groups_max {
            Err(ErrorCode::LimitReached)
        } else {
            Ok(GroupId(Uuid::now_v7()))
        }
    }

    fn app_settings(&self) -> Result<AppSettings, ErrorCode> {
        let app = apps::record(&self.cluster, &self.app).map_err(read_failure)?;
        Ok(app.ok_or(ErrorCode::AppNotFound)?.settings)
    }

    async fn store_group(&self, group: GroupId, entry: &DirectoryGroup) -> Result<(), DirectoryError> {
        match self.submit(self.shard(), DirectoryCommand::StoreGroup { group, entry: entry.clone() }).await {
            Ok(_) => Ok(()),
            Err(ErrorCode::GroupExists) => Err(DirectoryError::Taken),
            Err(code) => Err(code.into()),
        }
    }

    async fn update_group(
        &self,
        group: GroupId,
        entry: &DirectoryGroup,
        joining: &[UserId],
        leaving: &[UserId],
    ) -> Result<(), ErrorCode> {
        let command = DirectoryCommand::UpdateGroup {
            group,
            name: entry.name.clone(),
            joining: joining.to_vec(),
            leaving: leaving.to_vec(),
            members_max: self.app_settings()?.group_members_max,
        };
        self.submit(self.group_shard(group), command).await.map(drop)
    }

    pub(super) fn group_shard(&self, group: GroupId) -> ShardId {
        self.cluster.conversation_shard(&self.app, &group.into())
    }
}
