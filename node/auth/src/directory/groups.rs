//! The groups of a directory. Logins put people into them, and SCIM lists their members.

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

use super::{Directory, DirectoryError, collect_all};
use crate::identity::{GroupFacts, GroupVerdict, KnownPerson, OutsideGroup, decide_group, usable_name};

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

    /// The group that has this name, or that logins have made for a claim with this text.
    pub async fn group_named(&self, name: &str) -> Result<Option<(GroupId, DirectoryGroup)>, DirectoryError> {
        let by_name = NameHash::of_group(&self.app, &usable_name(name).unwrap_or_default());
        let hashes = [by_name, NameHash::of_group_id(&self.app, name)];
        let found = self.read(|lists| collect_all(hashes.iter().map(|hash| lists.group_of_name(hash)))).await?;
        Ok(found.into_iter().flatten().next())
    }

    /// The members, by the ids that SCIM has for them.
    pub async fn members_for_scim(&self, group: GroupId) -> Result<BTreeSet<UserId>, DirectoryError> {
        let id = ConversationId::from(group);
        let mut all: BTreeSet<UserId> = BTreeSet::new();
        let mut after: Option<UserId> = None;
        loop {
            let read = |view: &ShardView| query::members(view, &self.app, &id, after.as_ref(), limits::LIST_PAGE);
            let page = read_fresh(&self.cluster, self.group_shard(group), read).await?;
            let users: Vec<UserId> = page.items.into_iter().map(|(user, _)| user).collect();
            after = users.last().cloned();
            let records = self.read(|lists| collect_all(users.iter().map(|user| lists.person(user)))).await?;
            for (user, record) in users.into_iter().zip(records) {
                all.insert(record.and_then(|record| self.open(user.clone(), record)?.details.scim_id).unwrap_or(user));
            }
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
        let name = usable_name(name).ok_or(DirectoryError::Invalid("displayName has no visible character"))?;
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
            self.update_group(group, entry, &[], &self.present_ids(leaving).await?).await?;
        }
        for users in joining.chunks(limits::INVITE_USERS) {
            let users = self.present_ids(users).await?;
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

    async fn present_ids(&self, users: &[UserId]) -> Result<Vec<UserId>, DirectoryError> {
        futures_util::future::try_join_all(users.iter().map(|user| self.present_id(user.clone()))).await
    }

    pub async fn delete_group(&self, group: GroupId) -> Result<(), DirectoryError> {
        self.submit(self.group_shard(group), DirectoryCommand::DissolveGroup { group }).await?;
        self.submit(self.shard(), DirectoryCommand::ForgetGroup { group }).await?;
        Ok(())
    }

    /// Puts the person into the groups that a login names, and out of those that earlier logins named. Groups of SCIM
    /// stay as they are.
    pub(super) async fn follow_groups(
        &self,
        before: &KnownPerson,
        groups: &[OutsideGroup],
    ) -> Result<(), DirectoryError> {
        let named = Box::pin(self.groups_of_login(groups)).await?;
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

    /// The groups that a login means, except those of SCIM. Missing ones are added to the directory.
    async fn groups_of_login(&self, named: &[OutsideGroup]) -> Result<Vec<(GroupId, DirectoryGroup)>, DirectoryError> {
        // Sorted, so that the same ones count each time if there are too many.
        let named: BTreeSet<_> = named.iter().filter_map(|group| Some((usable_name(&group.name)?, group))).collect();
        let named: Vec<_> = named.into_iter().take(limits::DIRECTORY_LOGIN_GROUPS).collect();
        let hashes: Vec<[NameHash; 2]> = named
            .iter()
            .map(|(name, group)| [NameHash::of_group_id(&self.app, &group.id), NameHash::of_group(&self.app, name)])
            .collect();
        let stored =
            self.read(|lists| collect_all(hashes.iter().flatten().map(|hash| lists.group_of_name(hash)))).await?;
        let has_unknown = stored.chunks(2).any(|found| found == [None, None]);
        let external_ids = if has_unknown { self.external_group_ids().await? } else { BTreeSet::new() };
        let mut groups = Vec::new();
        for (((name, outside), [by_id, _]), found) in named.into_iter().zip(hashes).zip(stored.chunks(2)) {
            let facts = GroupFacts {
                is_known: found[0].is_some(),
                is_external_id: external_ids.contains(&outside.id),
                of_name: found[1].as_ref().map(|(_, entry)| entry),
            };
            let before = match decide_group(outside, &facts) {
                GroupVerdict::Known => &found[0],
                GroupVerdict::Adopt => &found[1],
                GroupVerdict::New => &None,
                GroupVerdict::Provisioned => continue,
            };
            let mut entry = DirectoryGroup { name_hash: by_id, ..self.new_group(name) };
            let Some((group, stored)) = before else {
                groups.extend(self.add_group(entry).await?.filter(|(_, entry)| !entry.is_provisioned));
                continue;
            };
            if (&stored.name, stored.name_hash) != (&entry.name, entry.name_hash) {
                entry.created_ms = stored.created_ms;
                self.update_group(*group, &entry, &[], &[]).await?;
                self.store_group(*group, &entry).await?;
            }
            groups.push((*group, entry));
        }
        Ok(groups)
    }

    async fn external_group_ids(&self) -> Result<BTreeSet<String>, DirectoryError> {
        let mut ids = BTreeSet::new();
        let mut after = None;
        loop {
            let page = self.groups(after).await?;
            let Some((last, _)) = page.last() else { return Ok(ids) };
            after = Some(*last);
            ids.extend(page.into_iter().filter_map(|(_, entry)| entry.external_id));
            // Sessions share this thread.
            tokio::task::yield_now().await;
        }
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
            Err(DirectoryError::Taken) => Ok(self.read(|lists| lists.group_of_name(&entry.name_hash)).await?),
            Err(error) => Err(error),
        }
    }

    pub(super) async fn leave_all_groups(&self, user: &UserId) -> Result<(), DirectoryError> {
        for group in Box::pin(self.app_groups().possible_groups(user)).await? {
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
            "cannot add a person to a directory group: the app's limit of groups or members is reached"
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

    pub(super) async fn update_group(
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
