//! Finds groups by name, where their owners allow it.

use bytestring::ByteString;
use chat::errors::ErrorCode;
use chat::group::JoinMode;
use chat::ids::{ConversationId, GroupId, ShardId};
use chat::limits;
use chat::picture::AVATAR;
use chat::state::query;
use chat::wire::ServerFrame;
use chat::wire::group::FoundGroup;
use node_auth::Identity;
use node_base::net::frames::encode;

use super::reads::{SessionReader, await_barriers, internal, read_all};
use super::work::{Checked, PageRead, page_limit};

pub(super) fn find(text: String, limit: Option<usize>) -> Checked<PageRead> {
    let limit = page_limit(limit, limits::FIND_GROUPS)?;
    Ok(PageRead::new(async move |reader, re| reader.find_groups(re, text, limit).await))
}

impl SessionReader {
    async fn find_groups(self, re: u64, text: String, limit: usize) -> Result<ByteString, ErrorCode> {
        let shards = (1..=self.cluster.shards()).map(ShardId);
        // A group must not be found after its owner has the ack that says so.
        await_barriers(&self.cluster, shards.clone().collect()).await?;
        let restraint = self.services.containments.restraint(&self.caller, 0);
        let read = move |reader: &Self| {
            let is_shown = |group: GroupId| !restraint.quarantines(&group.into());
            let found = read_all(shards.clone(), |shard| {
                let view = reader.view(shard)?;
                let names = &reader.services.group_names;
                names.find(&view, (&reader.caller.app, shard), &text, limit, is_shown).map_err(internal)
            })?;
            let mut found: Vec<_> = found.into_iter().flatten().collect();
            found.sort_unstable();
            read_all(found.into_iter().take(limit), |found| reader.found_group(found.group))
        };
        let groups = self.gather(read).await?.into_iter().flatten().collect();
        Ok(encode(&ServerFrame::Groups { re, groups }))
    }

    /// What every user may know of the group. None if that has changed a moment ago.
    pub(super) fn found_group(&self, group: GroupId) -> Result<Option<FoundGroup>, ErrorCode> {
        let Identity { app, user } = &*self.caller;
        let conversation = ConversationId::from(group);
        let view = self.view(self.shard(&conversation))?;
        // All is read before the first failure is returned, so that missing data is requested at once.
        let record = query::conversation(&view, app, &conversation);
        let settings = query::group_settings(&view, app, &conversation);
        let member = query::member(&view, app, &conversation, user);
        let asked = query::has_asked_to_join(&view, app, &conversation, user);
        let is_findable = query::is_findable(&view, app, &conversation).map_err(internal)?;
        let (Some(record), Some(mut settings)) = (record.map_err(internal)?, settings.map_err(internal)?) else {
            return Ok(None);
        };
        if !is_findable || settings.join == JoinMode::Invite {
            return Ok(None);
        }
        Ok(Some(FoundGroup {
            group,
            name: record.name.unwrap_or_default(),
            kind: settings.kind,
            members: record.members,
            join: settings.join,
            avatar: settings.attributes.remove(AVATAR),
            member: member.map_err(internal)?.is_some(),
            asked: asked.map_err(internal)?,
        }))
    }
}
