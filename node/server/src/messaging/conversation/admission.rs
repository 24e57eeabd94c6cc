//! The parts of an admission to a group that other shards know: blocks, the rules for strangers and guests, and locked accounts.

use std::collections::HashSet;

use chat::app::is_system;
use chat::command::ConversationAction;
use chat::containment::Contained;
use chat::errors::ErrorCode;
use chat::event::Role;
use chat::group::JoinMode;
use chat::ids::{ConversationId, ShardId, UserId};
use chat::state::{containment, query, team};
use chat::user::AccountKind;
use cluster::{Cluster, ShardView};
use futures_util::future::{join_all, try_join_all};
use node_auth::{AccountStatus, account_status};
use node_base::clock::unix_ms;
use node_base::fresh_read::read_fresh;
use storage::StorageError;
use tokio::sync::OnceCell;

use super::checks::{self, StrangerRule};
use super::{ActionFailure, ConversationKey};

const NOT_ACCEPTED: ActionFailure = ActionFailure::Rejected(ErrorCode::NotAccepted);
/// Groups of two users that are examined for one in which they know each other.
const COMMON_GROUPS: usize = 32;

pub(super) fn needs_check(actor: &UserId, action: &ConversationAction) -> bool {
    !is_system(actor) && !action.added_users().is_empty()
        || matches!(action, ConversationAction::Join { invite: Some(_), .. })
}

pub(super) async fn check(
    cluster: &Cluster,
    key: &ConversationKey,
    actor: &UserId,
    action: &ConversationAction,
) -> Result<(), ActionFailure> {
    if let ConversationAction::Join { invite: Some(code), .. } = action {
        return check_invite(cluster, key, code).await;
    }
    if let ConversationAction::Invite { users } = action {
        check_guests(cluster, key, actor, users).await?;
    }
    let makes_owner = matches!(action, ConversationAction::SetRole { role: Role::Owner, .. });
    let addition = Addition { cluster, group: key, actor, groups_of_actor: OnceCell::new() };
    try_join_all(action.added_users().iter().map(|user| addition.check_accepts(user, makes_owner))).await.map(drop)
}

/// A guest reads what the members wrote for colleagues, so only an admin lets one in, unless the app allows more.
async fn check_guests(
    cluster: &Cluster,
    ConversationKey { app, conversation }: &ConversationKey,
    actor: &UserId,
    users: &[UserId],
) -> Result<(), ActionFailure> {
    let meta = cluster.view(ShardId::META).ok_or(ActionFailure::Internal)?;
    if team::people(&meta, app).or(Err(ActionFailure::Unavailable))?.members_add_guests {
        return Ok(());
    }
    let added_by_member = |view: &ShardView| {
        let role = query::role(view, app, conversation, actor);
        let members: Vec<_> = users.iter().map(|user| query::member(view, app, conversation, user)).collect();
        let members = members.into_iter().collect::<Result<Vec<_>, _>>()?;
        let is_checked = role? == Some(Role::Member);
        Ok(users
            .iter()
            .zip(members)
            .filter(|(_, member)| is_checked && member.is_none())
            .map(|(user, _)| user)
            .collect())
    };
    let added: Vec<&UserId> = read(cluster, cluster.conversation_shard(app, conversation), added_by_member).await?;
    let kind_of = |user| read(cluster, cluster.home_shard(app, user), move |home| query::account_kind(home, app, user));
    match try_join_all(added.into_iter().map(kind_of)).await?.contains(&AccountKind::Limited) {
        true => Err(ActionFailure::Rejected(ErrorCode::Forbidden)),
        false => Ok(()),
    }
}

/// The first of the users whom `actor` cannot add to the group. A block counts like any other reason: if only the
/// others were named, the missing name would give it away.
pub(crate) async fn first_refusing_user(
    cluster: Cluster,
    group: ConversationKey,
    actor: UserId,
    users: Vec<UserId>,
) -> Option<UserId> {
    let addition = Addition { cluster: &cluster, group: &group, actor: &actor, groups_of_actor: OnceCell::new() };
    let answers = join_all(users.iter().map(|user| addition.check_accepts(user, false))).await;
    users.into_iter().zip(answers).find(|(_, answer)| *answer == Err(NOT_ACCEPTED)).map(|(user, _)| user)
}

async fn read<T>(
    cluster: &Cluster,
    shard: ShardId,
    read: impl Fn(&ShardView) -> Result<T, StorageError>,
) -> Result<T, ActionFailure> {
    read_fresh(cluster, shard, read).await.or(Err(ActionFailure::Unavailable))
}

/// A user's request to put others into a group.
struct Addition<'a> {
    cluster: &'a Cluster,
    group: &'a ConversationKey,
    actor: &'a UserId,
    /// Read once for all users of the request.
    groups_of_actor: OnceCell<HashSet<ConversationId>>,
}

impl Addition<'_> {
    /// A block and the rule for strangers keep the actor from adding the user. Groups that they share stay.
    async fn check_accepts(&self, user: &UserId, makes_owner: bool) -> Result<(), ActionFailure> {
        let cluster = self.cluster;
        let ConversationKey { app, conversation: group } = self.group;
        let private = ConversationId::private(self.actor.clone(), user.clone());
        let of_pair = |view: &ShardView| {
            let is_blocked =
                query::pair(view, app, &private).map(|pair| pair.blocked_by.iter().any(|(by, _)| by == user));
            let has_written = query::conversation(view, app, &private)?.is_some();
            Ok((is_blocked?, has_written))
        };
        let rules = node_base::apps::rules(cluster, app).or(Err(ActionFailure::Unavailable))?;
        let accepted = match read(cluster, cluster.conversation_shard(app, &private), of_pair).await? {
            // An owner cannot leave.
            (true, _) if makes_owner => return Err(NOT_ACCEPTED),
            (true, _) => Err(NOT_ACCEPTED),
            (false, true) if !rules.contacts_by_app => Ok(()),
            (false, _) => self.check_stranger(user, private).await,
        };
        if !matches!(accepted, Err(ActionFailure::Rejected(_))) {
            return accepted;
        }
        // A repetition, or a list that names a member, adds nobody.
        let is_member = |view: &ShardView| {
            let is_writer = query::is_live_writer(view, app, group, user)?;
            Ok(!is_writer && query::member(view, app, group, user)?.is_some())
        };
        if read(cluster, cluster.conversation_shard(app, group), is_member).await? { Ok(()) } else { accepted }
    }

    async fn check_stranger(&self, user: &UserId, private: ConversationId) -> Result<(), ActionFailure> {
        let key = ConversationKey { app: self.group.app.clone(), conversation: private };
        let rule = checks::refusal_of_stranger(self.cluster.clone(), key, self.actor.clone(), user.clone(), false);
        let is_refused = match rule.await? {
            None => false,
            Some(StrangerRule::OwnChoice) => true,
            Some(StrangerRule::AppDefault) => !Box::pin(self.shares_group(user)).await?,
        };
        if is_refused { Err(NOT_ACCEPTED) } else { Ok(()) }
    }

    /// Groups that anybody can join do not count: a stranger could join one to reach all its members.
    async fn shares_group(&self, user: &UserId) -> Result<bool, ActionFailure> {
        let app = &self.group.app;
        let own = self.groups_of_actor.get_or_try_init(|| self.groups_of(self.actor)).await?;
        let others = self.groups_of(user).await?;
        for group in others.intersection(own).take(COMMON_GROUPS) {
            // The lists follow the groups with a delay.
            let counts = |view: &ShardView| {
                let is_member = |who: &UserId| query::member(view, app, group, who).map(|member| member.is_some());
                let is_closed = query::group_settings(view, app, group)?.is_some_and(|of| of.join != JoinMode::Open);
                Ok(is_closed && is_member(self.actor)? && is_member(user)?)
            };
            if read(self.cluster, self.cluster.conversation_shard(app, group), counts).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn groups_of(&self, user: &UserId) -> Result<HashSet<ConversationId>, ActionFailure> {
        let app = &self.group.app;
        let list = |home: &ShardView| query::shown_list(home, app, user);
        let list = read(self.cluster, self.cluster.home_shard(app, user), list).await?;
        Ok(list.into_iter().filter(|conversation| matches!(conversation, ConversationId::Group(_))).collect())
    }
}

/// An invite works only while its maker could make it: not while the account is restricted, limited or not active.
async fn check_invite(cluster: &Cluster, key: &ConversationKey, code: &[u8; 32]) -> Result<(), ActionFailure> {
    let ConversationKey { app, conversation } = key;
    let maker = |view: &ShardView| query::invite_maker(view, app, conversation, code);
    let Some(user) = read(cluster, cluster.conversation_shard(app, conversation), maker).await? else { return Ok(()) };
    let is_able = |home: &ShardView| {
        let kind = query::account_kind(home, app, &user);
        Ok(account_status(home, app, &user)? == AccountStatus::Active && !kind?.is_outsider())
    };
    let is_able = read(cluster, cluster.home_shard(app, &user), is_able).await?;
    let restrictions = [
        Contained::AccountLocked { app: app.clone(), user: user.clone() },
        Contained::AccountMuted { app: app.clone(), user: user.clone() },
        Contained::AccountReadOnly { app: app.clone(), user: user.clone() },
        Contained::PasswordReset { app: app.clone(), user },
    ];
    let restricts = |meta: &ShardView, what: &Contained| {
        let is_lock = matches!(what, Contained::AccountLocked { .. });
        let held = containment::get(meta, what)?.filter(|held| held.until_ms > unix_ms());
        Ok(held.is_some_and(|held| !(is_lock && held.spares_known(what))))
    };
    let in_force = |meta: &ShardView| restrictions.iter().map(|what| restricts(meta, what)).collect();
    let in_force: Vec<bool> = read(cluster, ShardId::META, in_force).await?;
    match !is_able || in_force.contains(&true) {
        true => Err(ActionFailure::Rejected(ErrorCode::InviteInvalid)),
        false => Ok(()),
    }
}
