//! Reads accounts, groups and invitations before and after a request changes them, for its audit record (ADR 201). A
//! concurrent change of the same object shows in both requests' records.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chat::errors::ErrorCode;
use chat::group::GroupSettings;
use chat::ids::{AppId, ConversationId, GroupId, KeyId, ShardId, UserId};
use chat::state::{apps, factors, query, team};
use chat::team::Invitation;
use cluster::{Cluster, ShardView};
use futures_util::future::try_join_all;
use node_base::clock::unix_ms;
use node_base::fresh_read::read_fresh;
use parking_lot::Mutex;
use security::fingerprint;
use security::record::Administration;
use serde_json::{Value, json};
use storage::StorageError;

use super::differences::{Difference, difference, sealed_value};

/// What a request is about to change.
#[derive(Debug, Clone)]
pub(crate) enum Watched {
    Accounts(Vec<UserId>),
    /// A group's settings, and the membership of these users.
    Group(GroupId, Vec<UserId>),
    Invitation(KeyId),
    /// The contact of two users, and the first one's block of the second.
    Pair(UserId, UserId),
}

/// The state of each user concerned. `None` stands for the object itself.
type Snapshot = BTreeMap<Option<UserId>, Value>;

/// A change that was requested, and has no result yet.
pub(crate) struct PendingChange {
    /// The record of a backend's request. That of staff is the admin listener's.
    pub(crate) asked: Option<(Administration, Vec<(AppId, UserId)>)>,
    app: AppId,
    watched: Watched,
    before: Option<Snapshot>,
}

impl PendingChange {
    pub(crate) async fn read(cluster: &Cluster, app: &AppId, watched: Watched) -> Self {
        let before = Box::pin(snapshot(cluster, app, &watched)).await.ok();
        Self { asked: None, app: app.clone(), watched, before }
    }

    /// For an object that has just been created.
    pub(crate) fn without_past(self) -> Self {
        Self { before: Some(Snapshot::new()), ..self }
    }

    /// Users to whom the same has happened share a difference.
    pub(crate) async fn differences(&self, cluster: &Cluster) -> Vec<Difference> {
        let after = Box::pin(snapshot(cluster, &self.app, &self.watched)).await;
        let (Some(before), Ok(after)) = (&self.before, after) else { return vec![Difference::unknown()] };
        let mut found = BTreeMap::<String, Vec<_>>::new();
        for (user, new) in after {
            if let Some(text) = difference(before.get(&user).unwrap_or(&Value::Null), &new) {
                found.entry(text).or_default().extend(user.map(|user| (self.app.clone(), user)));
            }
        }
        found.into_iter().map(|(text, people)| Difference { text, people }).collect()
    }
}

impl Difference {
    /// The object could not be read.
    pub(crate) fn unknown() -> Self {
        Self { text: "before=unknown after=unknown".to_owned(), people: Vec::new() }
    }
}

/// The pending changes of one request. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct ChangeWatch(Arc<Mutex<Vec<PendingChange>>>);

impl ChangeWatch {
    pub(crate) fn add(&self, change: PendingChange) {
        self.0.lock().push(change);
    }

    pub(crate) fn take(&self) -> Vec<PendingChange> {
        std::mem::take(&mut self.0.lock())
    }
}

async fn snapshot(cluster: &Cluster, app: &AppId, watched: &Watched) -> Result<Snapshot, ErrorCode> {
    match watched {
        Watched::Accounts(users) => {
            let homes: BTreeSet<ShardId> = users.iter().map(|user| cluster.home_shard(app, user)).collect();
            let read = homes.into_iter().map(|shard| {
                read_fresh(cluster, shard, move |home| {
                    let own = users.iter().filter(|user| cluster.home_shard(app, user) == shard);
                    all(own.map(|user| Ok((Some(user.clone()), account(home, app, user, users.len() == 1)?))))
                })
            });
            Ok(try_join_all(read).await?.into_iter().flatten().collect())
        }
        Watched::Group(id, users) => {
            let conversation = ConversationId::from(*id);
            let shard = cluster.conversation_shard(app, &conversation);
            read_fresh(cluster, shard, |view| group(view, app, &conversation, users)).await
        }
        Watched::Pair(user, other) => {
            let conversation = ConversationId::private(user.clone(), other.clone());
            let shard = cluster.conversation_shard(app, &conversation);
            let pair = read_fresh(cluster, shard, |view| query::pair(view, app, &conversation)).await?;
            let blocked = pair.blocked_by.iter().any(|(by, _)| by == user);
            Ok([(None, json!({ "contact": pair.since_ms.is_some(), "blocked": blocked }))].into())
        }
        Watched::Invitation(id) => {
            let found = read_fresh(cluster, ShardId::META, |meta| team::invitation(meta, app, id)).await?;
            Ok([(None, json!(found.map(|found| json!({ id.as_str(): invitation_settings(&found) }))))].into())
        }
    }
}

/// Reads all before an error is returned, so that the records of another node are requested together.
fn all(read: impl Iterator<Item = Result<(Option<UserId>, Value), StorageError>>) -> Result<Snapshot, StorageError> {
    read.collect::<Vec<_>>().into_iter().collect()
}

/// The accounts of a list share a record, so only a single one has the values that differ from user to user.
fn account(home: &ShardView, app: &AppId, user: &UserId, is_single: bool) -> Result<Value, StorageError> {
    let is_deactivated = apps::is_deactivated(home, app, user);
    let kind = query::account_kind(home, app, user);
    let address = query::mail_address(home, app, user);
    let factors = factors::of_user(home, app, user);
    let link = query::linked_account(home, app, user);
    let erasure = query::erasure(home, app, user);
    let logged_out = query::logged_out_devices(home, app, user);
    let devices = query::devices(home, app, user);
    let Some(account) = query::account(home, app, user)? else { return Ok(Value::Null) };
    let or_set = |value: Value| if is_single { value } else { "set".into() };
    let ended_ms = devices?.iter().map(|(_, device)| device.revoked_ms).fold(account.revoked_ms, u64::max);
    let mut state = json!({
        "active": !is_deactivated?,
        "kind": kind?,
        // Of the ciphertext, so it only shows that the password is another one.
        "password": account.password.map(|sealed| or_set(fingerprint(sealed.as_str())[..8].into())),
        "mail_address": address?.map(|sealed| or_set(sealed_value(&sealed))),
        "second_factor": factors?.is_set(),
        "directory": link?.map(|link| link.directory),
        "erasing": erasure?.is_some(),
        "blocked_devices": logged_out?.len(),
        "logins_ended_ms": (is_single && ended_ms > 0).then_some(ended_ms),
    });
    if let Some(fields) = state.as_object_mut() {
        fields.retain(|_, value| !value.is_null());
    }
    Ok(state)
}

fn group(view: &ShardView, app: &AppId, group: &ConversationId, users: &[UserId]) -> Result<Snapshot, StorageError> {
    let is_findable = query::is_findable(view, app, group);
    let live = query::live_room(view, app, group);
    let invites = query::invites(view, app, group, unix_ms());
    let settings = query::group_settings(view, app, group)?;
    let mut found = all(users.iter().map(|user| {
        let ban = query::ban(view, app, group, user);
        let member = query::member(view, app, group, user)?;
        let sets = settings.iter().flat_map(|it| &it.permissions).filter(|(_, set)| set.users.contains(user));
        let state = json!({
            "role": member.as_ref().map(|member| member.role),
            "muted_until_ms": member.map(|member| member.muted_until_ms).filter(|ms| *ms > 0),
            "banned_until_ms": ban?.map(|ban| ban.until_ms),
            "permissions": sets.map(|(name, set)| (name, &set.may)).collect::<BTreeMap<_, _>>(),
        });
        Ok((Some(user.clone()), state))
    }))?;
    let (is_findable, live, invites) = (is_findable?, live?, invites?);
    let own = settings.map(|GroupSettings { kind, join, history, rights, mute_all, dissolved, permissions, .. }| {
        let sets: BTreeMap<_, _> = permissions.into_iter().map(|(name, set)| (name, set.may)).collect();
        json!({
            "kind": kind, "join": join, "history": history, "rights": rights, "mute_all": mute_all, "permissions": sets,
            "findable": is_findable, "live": live.is_some(), "invites": invites.len(), "dissolved": dissolved,
        })
    });
    found.insert(None, json!(own));
    Ok(found)
}

/// Its name is left out, because staff may note there whom it is for.
pub(crate) fn invitation_settings(invitation: &Invitation) -> Value {
    let Invitation { is_limited, groups, expires_ms, address, .. } = invitation;
    json!({
        "limited": is_limited, "groups": groups, "uses": invitation.uses_left(), "by_mail": address.is_some(),
        "expires_ms": expires_ms,
    })
}
