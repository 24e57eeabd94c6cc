//! Takes back what a stranger has granted in the groups of an account: invites, and the members who came by him.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use chat::app::system_user;
use chat::command::{Command, ConversationCommand};
use chat::errors::ErrorCode;
use chat::event::Role;
use chat::ids::{AppId, ConversationId, GroupId, UserId};
use chat::level;
use chat::state::query;
use chat::state::record::MemberGrants;
use cluster::ShardView;
use cluster::outcome::propose;
use futures_util::future::try_join_all;
use node_auth::directory::AppGroups;
use node_base::clock::unix_ms;
use node_base::fresh_read::read_fresh;

use super::AccountAccess;
use super::intruder::{AT_ONCE, Intrusion};

/// The clocks of two shards differ by at most this, in milliseconds.
const CLOCKS_APART_MS: u64 = 1_000;

/// For each account, the time in which a stranger was in it.
type StrangerStays = BTreeMap<UserId, RangeInclusive<u64>>;

impl AccountAccess {
    /// `until_ms` is the time at which the strangers were put out.
    pub(crate) async fn end_grants(&self, intrusions: &[Intrusion], until_ms: u64) -> Result<(), ErrorCode> {
        let mut groups: BTreeMap<(AppId, GroupId), StrangerStays> = BTreeMap::new();
        for some in intrusions.chunks(AT_ONCE) {
            let found = try_join_all(some.iter().map(|one| self.groups_of(one))).await?;
            for (Intrusion { identity, since_ms, .. }, own) in some.iter().zip(found) {
                for group in own {
                    let stays = groups.entry((identity.app.clone(), group)).or_default();
                    stays.insert(identity.user.clone(), *since_ms..=until_ms + CLOCKS_APART_MS);
                }
            }
        }
        for ((app, group), stays) in groups {
            Box::pin(self.end_grants_in(&app, group.into(), &stays)).await?;
        }
        Ok(())
    }

    async fn groups_of(&self, Intrusion { identity, .. }: &Intrusion) -> Result<Vec<GroupId>, ErrorCode> {
        let groups = AppGroups { cluster: self.0.cluster.clone(), app: identity.app.clone() };
        Ok(Box::pin(groups.possible_groups(&identity.user)).await?.into_iter().collect())
    }

    async fn end_grants_in(&self, app: &AppId, group: ConversationId, stays: &StrangerStays) -> Result<(), ErrorCode> {
        let cluster = &self.0.cluster;
        let shard = cluster.conversation_shard(app, &group);
        let change = async |command| {
            let command =
                Command::Conversation { app: app.clone(), conversation: group.clone(), actor: system_user(), command };
            match Box::pin(propose(cluster, shard, command)).await {
                // The member has left, or the group is dissolved.
                Err(code) if !code.retryable() => {
                    tracing::warn!(event = "grant_not_ended", why = code.name(), "cannot end a stranger's grant");
                    Ok(())
                }
                done => done.map(drop),
            }
        };
        let read_grants = |view: &ShardView| query::member_grants(view, app, &group);
        let invites = read_fresh(cluster, shard, |view| query::invites(view, app, &group, unix_ms())).await?;
        let grants = read_fresh(cluster, shard, read_grants).await?;
        for (code, invite) in invites {
            let Some(stay) = stays.get(&invite.by) else { continue };
            let made_ms = grants.iter().find(|(user, _)| *user == invite.by).map_or(0, |(_, own)| own.made_ms(&code));
            // Below that level an invite has no time.
            if stay.contains(&made_ms) || cluster.level() < level::GRANTS {
                change(ConversationCommand::RevokeInvite { code }).await?;
            }
        }
        // Somebody may have joined before the invites ended.
        for (user, victim) in let_in(&read_fresh(cluster, shard, read_grants).await?, stays) {
            if read_fresh(cluster, shard, |view| query::role(view, app, &group, &user)).await? == Some(Role::Owner) {
                change(ConversationCommand::SetRole { user: victim, role: Role::Owner }).await?;
            }
            change(ConversationCommand::Kick { user }).await?;
        }
        Ok(())
    }
}

/// The members whom a stranger has let in, or whom these have, each with the account that he used.
fn let_in(grants: &[(UserId, MemberGrants)], stays: &StrangerStays) -> BTreeMap<UserId, UserId> {
    let mut found: BTreeMap<UserId, UserId> = BTreeMap::new();
    loop {
        let before = found.len();
        for (user, grant) in grants.iter().filter_map(|(user, own)| Some((user, own.came_by.as_ref()?))) {
            let is_strangers = stays.get(&grant.by).is_some_and(|stay| stay.contains(&grant.made_ms));
            if let Some(victim) = if is_strangers { Some(&grant.by) } else { found.get(&grant.by) }.cloned() {
                found.entry(user.clone()).or_insert(victim);
            }
        }
        if found.len() == before {
            return found;
        }
    }
}
