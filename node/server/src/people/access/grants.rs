//! Takes back what a stranger has granted in the groups of an account: invites, roles, and the members who came by him.
//! Groups do not know the device behind a grant, so the owner is told what has ended.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use chat::app::system_user;
use chat::command::{Command, ConversationCommand};
use chat::errors::ErrorCode;
use chat::event::Role;
use chat::ids::{AppId, ConversationId, GroupId, UserId};
use chat::state::query;
use chat::state::record::{GroupGrant, MemberGrants};
use cluster::ShardView;
use cluster::outcome::propose;
use futures_util::future::try_join_all;
use node_auth::Identity;
use node_auth::directory::AppGroups;
use node_base::clock::unix_ms;
use node_base::fresh_read::read_fresh;

use super::AccountAccess;
use super::intruder::{AT_ONCE, Intrusion};
use crate::people::notify::NoticeTo;

/// The clocks of two shards differ by at most this, in milliseconds.
const CLOCKS_APART_MS: u64 = 1_000;

/// For each account, the time in which a stranger was in it.
type StrangerStays = BTreeMap<UserId, RangeInclusive<u64>>;

/// What was taken back of one account.
#[derive(Default)]
struct EndedGrants {
    links: usize,
    removed: BTreeSet<UserId>,
    demoted: BTreeSet<UserId>,
}

impl AccountAccess {
    /// `until_ms` is the time at which the strangers were put out. Returns the members who have lost something.
    pub(crate) async fn end_grants(
        &self,
        intrusions: &[Intrusion],
        until_ms: u64,
    ) -> Result<BTreeSet<UserId>, ErrorCode> {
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
        let mut ended = BTreeMap::new();
        let mut result = Ok(());
        for ((app, group), stays) in groups {
            let own = ended.entry(app.clone()).or_default();
            result = result.and(Box::pin(self.end_grants_in(&app, group.into(), &stays, own)).await);
        }
        let mut members = BTreeSet::new();
        for (app, of_app) in ended {
            for (user, EndedGrants { links, removed, demoted }) in of_app {
                let names = |users: &BTreeSet<UserId>| users.iter().map(UserId::as_str).collect::<Vec<_>>().join(", ");
                let links = if links > 0 { links.to_string() } else { String::new() };
                let texts = vec![("links", links), ("removed", names(&removed)), ("demoted", names(&demoted))];
                let owner = Identity { app: app.clone(), user };
                self.0.notifier.prepare(&owner, NoticeTo::MailboxOrApp, "grants_ended", texts).await?.send();
                members.extend(removed.into_iter().chain(demoted));
            }
        }
        result.map(|()| members)
    }

    async fn groups_of(&self, Intrusion { identity, .. }: &Intrusion) -> Result<Vec<GroupId>, ErrorCode> {
        let groups = AppGroups { cluster: self.0.cluster.clone(), app: identity.app.clone() };
        Ok(Box::pin(groups.possible_groups(&identity.user)).await?.into_iter().collect())
    }

    async fn end_grants_in(
        &self,
        app: &AppId,
        group: ConversationId,
        stays: &StrangerStays,
        ended: &mut BTreeMap<UserId, EndedGrants>,
    ) -> Result<(), ErrorCode> {
        let cluster = &self.0.cluster;
        let shard = cluster.conversation_shard(app, &group);
        let change = async |command| {
            let command =
                Command::Conversation { app: app.clone(), conversation: group.clone(), actor: system_user(), command };
            match Box::pin(propose(cluster, shard, command)).await {
                // The member has left, or the group is dissolved.
                Err(code) if !code.retryable() => {
                    tracing::warn!(
                        event = "grant_not_ended",
                        why = code.name(),
                        "cannot revoke access that an intruder granted"
                    );
                    Ok(false)
                }
                done => done.map(|is_duplicate| !is_duplicate),
            }
        };
        let read_grants = |view: &ShardView| query::member_grants(view, app, &group);
        let invites = read_fresh(cluster, shard, |view| query::invites(view, app, &group, unix_ms())).await?;
        let grants = read_fresh(cluster, shard, read_grants).await?;
        for (code, invite) in invites {
            let Some(stay) = stays.get(&invite.by) else { continue };
            let made_ms = grants.iter().find(|(user, _)| *user == invite.by).map_or(0, |(_, own)| own.made_ms(&code));
            if stay.contains(&made_ms) && change(ConversationCommand::RevokeInvite { code }).await? {
                ended.entry(invite.by).or_default().links += 1;
            }
        }
        // Somebody may have joined before the invites ended.
        for (user, Favoured { victim, was_let_in }) in favoured(&read_fresh(cluster, shard, read_grants).await?, stays)
        {
            if read_fresh(cluster, shard, |view| query::role(view, app, &group, &user)).await? == Some(Role::Owner) {
                change(ConversationCommand::SetRole { user: victim.clone(), role: Role::Owner }).await?;
            }
            let demote = ConversationCommand::SetRole { user: user.clone(), role: Role::Member };
            if change(if was_let_in { ConversationCommand::Kick { user: user.clone() } } else { demote }).await? {
                let EndedGrants { removed, demoted, .. } = ended.entry(victim).or_default();
                if was_let_in { removed } else { demoted }.insert(user);
            }
        }
        Ok(())
    }
}

/// A member who owes the membership, or else a role, to a stranger.
#[derive(Debug, PartialEq, Eq)]
struct Favoured {
    /// The account that the stranger used.
    victim: UserId,
    was_let_in: bool,
}

/// What such members have granted since counts as the stranger's too.
fn favoured(grants: &[(UserId, MemberGrants)], stays: &StrangerStays) -> BTreeMap<UserId, Favoured> {
    let mut found: BTreeMap<UserId, (Favoured, u64)> = BTreeMap::new();
    loop {
        let before = found.len();
        for (user, own) in grants {
            let owed = |grant: &Option<GroupGrant>, was_let_in| {
                let GroupGrant { by, made_ms, .. } = grant.as_ref()?;
                let is_strangers = stays.get(by).is_some_and(|stay| stay.contains(made_ms));
                let by_favoured = found.get(by).filter(|(it, since_ms)| made_ms >= since_ms && it.victim != *user);
                let victim = if is_strangers { by } else { &by_favoured?.0.victim };
                Some((Favoured { victim: victim.clone(), was_let_in }, *made_ms))
            };
            if let Some(favour) = owed(&own.came_by, true).or_else(|| owed(&own.promoted_by, false)) {
                found.insert(user.clone(), favour);
            }
        }
        if found.len() == before {
            return found.into_iter().map(|(user, (favoured, _))| (user, favoured)).collect();
        }
    }
}
