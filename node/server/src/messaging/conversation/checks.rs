//! Linearizable reads that a conversation actor needs before it proposes a command.

use std::collections::BTreeSet;

use chat::app::is_system;
use chat::command::{Command, ConversationAction, ConversationCommand, Original};
use chat::errors::ErrorCode;
use chat::event::{BodyKind, Event, SequencedEvent};
use chat::ids::{AppId, ClientMsgId, ConversationId, ShardId, UserId};
use chat::limits;
use chat::state::query;
use chat::user::{ItemKey, ItemValue, Strangers};
use cluster::{Cluster, ProposeError, ShardView};
use futures_util::future::try_join_all;
use node_base::apps;
use node_base::clock::unix_ms;
use node_base::names::{NamedBy, display_name};
use storage::StorageError;

use super::ConversationKey;
use super::message::ActionFailure;
use crate::messaging::history::HistoryReader;

/// Waits until this node shows everything committed in the shard before now.
pub(super) async fn barrier(cluster: &Cluster, shard: ShardId) -> Result<(), ActionFailure> {
    match cluster.read_barrier(shard).await {
        Ok(_) => Ok(()),
        Err(ProposeError::Overloaded) => Err(ActionFailure::Overloaded { retry_after_ms: limits::FULL_RETRY_MS }),
        // Nothing has been proposed yet, whatever happened to the read.
        Err(_) => Err(ActionFailure::Unavailable),
    }
}

/// Checks that all users have accounts.
pub(super) async fn users_exist(cluster: Cluster, app: AppId, users: Vec<UserId>) -> Result<(), ActionFailure> {
    match first_unknown_user(cluster, app, users).await? {
        Some(_) => Err(ActionFailure::Rejected(ErrorCode::UserNotFound)),
        None => Ok(()),
    }
}

/// Returns the first of the users who has no account.
pub(crate) async fn first_unknown_user(
    cluster: Cluster,
    app: AppId,
    users: Vec<UserId>,
) -> Result<Option<UserId>, ActionFailure> {
    let shards: BTreeSet<_> = users.iter().map(|user| cluster.home_shard(&app, user)).collect();
    try_join_all(shards.into_iter().map(|shard| barrier(&cluster, shard))).await?;
    let read = move |cluster: &Cluster| {
        let exists = |user: &UserId| {
            let view = cluster.view(cluster.home_shard(&app, user)).ok_or(ActionFailure::Internal)?;
            let erasure = query::erasure(&view, &app, user);
            let account = query::account(&view, &app, user).map_err(read_failure)?;
            // A user who is being erased counts as missing.
            Ok::<_, ActionFailure>(account.is_some() && erasure.map_err(read_failure)?.is_none())
        };
        // Reads all of them before the first failure is returned, so that missing data is requested from other nodes at
        // once.
        users.iter().map(|user| (user.clone(), exists(user))).collect::<Vec<_>>()
    };
    for (user, exists) in cluster.reading_all(read).await.ok_or(ActionFailure::Internal)? {
        if !exists? {
            return Ok(Some(user));
        }
    }
    Ok(None)
}

/// Checks that the peer has an account, and accepts a first message or a contact request from `user`.
pub(super) async fn check_peer_accepts(
    cluster: Cluster,
    key: ConversationKey,
    user: UserId,
    peer: UserId,
    is_contact_request: bool,
) -> Result<(), ActionFailure> {
    match refusal_of_stranger(cluster, key, user, peer, is_contact_request).await? {
        Some(_) => Err(ActionFailure::Rejected(ErrorCode::NotAccepted)),
        None => Ok(()),
    }
}

/// The setting that keeps a stranger away from a user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum StrangerRule {
    /// Also the app's rule that only its backend makes contacts, which holds for groups on every node.
    OwnChoice,
    AppDefault,
}

/// The setting by which the peer refuses `user`, if there is one. Fails if the peer has no account.
pub(super) async fn refusal_of_stranger(
    cluster: Cluster,
    key: ConversationKey,
    user: UserId,
    peer: UserId,
    is_contact_request: bool,
) -> Result<Option<StrangerRule>, ActionFailure> {
    let ConversationKey { app, conversation } = key;
    if is_system(&peer) {
        let meta = cluster.view(ShardId::META).ok_or(ActionFailure::Internal)?;
        let is_open = chat::state::apps::has_inbox(&meta, &app).map_err(read_failure)?;
        return if is_open { Ok(None) } else { Err(ActionFailure::Rejected(ErrorCode::UserNotFound)) };
    }
    users_exist(cluster.clone(), app.clone(), vec![peer.clone()]).await?;
    let kind = cluster.reading(cluster.home_shard(&app, &user), |own| query::account_kind(own, &app, &user)).await;
    if is_system(&user) || kind.ok_or(ActionFailure::Internal)?.map_err(read_failure)?.works_for_app() {
        return Ok(None);
    }
    let home = cluster.home_shard(&app, &peer);
    let settings = cluster.reading(home, |home| query::item(home, &app, &peer, &ItemKey::Settings)).await;
    let (strangers, rule) = match settings.ok_or(ActionFailure::Internal)?.map_err(read_failure)? {
        _ if apps::rules(&cluster, &app).map_err(|_| ActionFailure::Unavailable)?.contacts_by_app => {
            (Strangers::Refused, StrangerRule::OwnChoice)
        }
        Some(ItemValue::Settings(settings)) => (settings.strangers, StrangerRule::OwnChoice),
        // Users without the setting have the default of the app.
        _ => {
            let record = apps::record(&cluster, &app).map_err(read_failure)?;
            (record.map_or_else(Strangers::default, |app| app.settings.strangers), StrangerRule::AppDefault)
        }
    };
    if user == peer || strangers == Strangers::Welcome || is_contact_request && strangers == Strangers::MayAsk {
        return Ok(None);
    }
    let shard = cluster.conversation_shard(&app, &conversation);
    barrier(&cluster, shard).await?;
    let pair = cluster.reading(shard, |view| query::pair(view, &app, &conversation)).await;
    let pair = pair.ok_or(ActionFailure::Internal)?.map_err(read_failure)?;
    // The receiver of a contact request may answer with a request of their own.
    if pair.since_ms.is_some() || is_contact_request && pair.asked_by.as_ref() == Some(&peer) {
        return Ok(None);
    }
    Ok(Some(rule))
}

/// Finds the message at `seq`. If it is missing, it may be about to be applied here, so it is read again after a
/// barrier.
pub(super) async fn find_original(
    history: HistoryReader,
    cluster: Cluster,
    key: ConversationKey,
    (user, id): (UserId, Option<ClientMsgId>),
    seq: u64,
) -> Result<Original, ActionFailure> {
    let shard = cluster.conversation_shard(&key.app, &key.conversation);
    let read_original = || {
        let history = history.clone();
        let cluster = cluster.clone();
        let key = key.clone();
        let user = user.clone();
        let reading = tokio::task::spawn_blocking(move || {
            let view = cluster.view(shard).ok_or(ActionFailure::Internal)?;
            check_member(&view, &key, &user, id)?;
            original(&history, &key, seq)
        });
        async { reading.await.unwrap_or(Err(ActionFailure::Internal)) }
    };
    match read_original().await {
        Err(ActionFailure::Rejected(_)) => {}
        found => return found,
    }
    barrier(&cluster, shard).await?;
    read_original().await
}

fn original(history: &HistoryReader, key: &ConversationKey, seq: u64) -> Result<Original, ActionFailure> {
    let span = history
        .events(&key.app, &key.conversation, seq, 1, usize::MAX)
        .map_err(|error| if error.is_repairable() { ActionFailure::Unavailable } else { ActionFailure::Internal })?;
    let event = span.events.into_iter().next().map(|shown| shown.event).filter(|event| event.seq == seq);
    let Some(SequencedEvent { time_ms, event, .. }) = event else {
        return Err(ActionFailure::Rejected(ErrorCode::EventNotFound));
    };
    let Event::Message { author, client_msg_id, body, relations } = event else {
        return Err(ActionFailure::Rejected(ErrorCode::EventNotFound));
    };
    // A recalled message has no kind any more. The state machine rejects changes of it.
    let kind = body.map_or(BodyKind::Text, |body| body.kind);
    let fixed = relations.is_some_and(|relations| relations.is_fixed());
    Ok(Original { seq, author, client_msg_id, time_ms, kind, fixed, window_ms: u64::MAX })
}

/// Checks that the user is a member, or that they repeat a message from when they were one: then the log answers with
/// its seq.
pub(super) async fn confirm_member(
    cluster: Cluster,
    key: ConversationKey,
    user: UserId,
    message: Option<ClientMsgId>,
) -> Result<(), ActionFailure> {
    let shard = cluster.conversation_shard(&key.app, &key.conversation);
    barrier(&cluster, shard).await?;
    let check = |view: &ShardView| match query::live_room(view, &key.app, &key.conversation).map_err(read_failure)? {
        // The actor did not know yet that the room is live. The session repeats the message.
        Some(_) if message.is_some() => Err(ActionFailure::Unavailable),
        _ => check_member(view, &key, &user, message),
    };
    cluster.reading(shard, check).await.ok_or(ActionFailure::Internal)?
}

/// Checks that the log would accept a message of the user, or an edit. A rejection is confirmed after a barrier.
pub(super) async fn check_may_write(
    cluster: &Cluster,
    key: &ConversationKey,
    user: &UserId,
    is_edit: bool,
) -> Result<(), ActionFailure> {
    let shard = cluster.conversation_shard(&key.app, &key.conversation);
    let read = async || {
        let refusal = cluster.reading(shard, |view| refusal_to_write(view, key, user, is_edit)).await;
        refusal.ok_or(ActionFailure::Internal)?.map_err(read_failure)
    };
    if read().await?.is_none() {
        return Ok(());
    }
    barrier(cluster, shard).await?;
    match (read().await?, key.conversation.peer_of(user)) {
        (None, _) => Ok(()),
        // The first message creates a private conversation.
        (Some(ErrorCode::NotAMember), Some(peer)) if !is_edit => {
            check_peer_accepts(cluster.clone(), key.clone(), user.clone(), peer.clone(), false).await
        }
        (Some(code), _) => Err(ActionFailure::Rejected(code)),
    }
}

pub(super) fn refusal_to_write(
    view: &ShardView,
    ConversationKey { app, conversation }: &ConversationKey,
    user: &UserId,
    is_edit: bool,
) -> Result<Option<ErrorCode>, StorageError> {
    if let Some(peer) = conversation.peer_of(user)
        && query::pair(view, app, conversation)?.blocked_by.iter().any(|(by, _)| by == peer)
    {
        return Ok(Some(ErrorCode::NotAccepted));
    }
    let refusal = query::count_recipients(view, (app, conversation), user, !is_edit, unix_ms())?.err();
    // Members who have lost the right to send may still edit.
    Ok(refusal.filter(|code| !(is_edit && *code == ErrorCode::Forbidden)))
}

fn check_member(
    view: &ShardView,
    ConversationKey { app, conversation }: &ConversationKey,
    user: &UserId,
    message: Option<ClientMsgId>,
) -> Result<(), ActionFailure> {
    if is_member(view, app, conversation, user).map_err(read_failure)? {
        return Ok(());
    }
    match message {
        Some(id) if query::was_sent(view, app, conversation, user, id).map_err(read_failure)? => Ok(()),
        _ => Err(ActionFailure::Rejected(ErrorCode::NotAMember)),
    }
}

/// Returns true if the user is a member. The app itself needs no membership in an existing conversation: the state
/// machine knows its permissions.
pub(super) fn is_member(
    view: &ShardView,
    app: &AppId,
    conversation: &ConversationId,
    user: &UserId,
) -> Result<bool, StorageError> {
    if is_system(user) && conversation.peer_of(user).is_none() {
        return Ok(query::conversation(view, app, conversation)?.is_some());
    }
    Ok(query::member(view, app, conversation, user)?.is_some())
}

/// The commands that record in a private conversation which members' lists it has left.
/// Releases before feature level 5 did not record this.
pub(super) fn missing_unlist_commands(
    cluster: &Cluster,
    ConversationKey { app, conversation }: &ConversationKey,
) -> Result<Vec<Command>, StorageError> {
    let ConversationId::Private(first, second) = conversation else { return Ok(Vec::new()) };
    let Some(view) = cluster.view(cluster.conversation_shard(app, conversation)) else { return Ok(Vec::new()) };
    let Some(record) = query::conversation(&view, app, conversation)? else { return Ok(Vec::new()) };
    let mut commands = Vec::new();
    for user in BTreeSet::from([first, second]) {
        let Some(home) = cluster.view(cluster.home_shard(app, user)) else { continue };
        let has_left = query::has_left_list(&home, app, user, conversation)?;
        if has_left
            && query::member(&view, app, conversation, user)?.is_some()
            && !query::unlisted(&view, app, conversation)?.contains(user)
        {
            commands.push(Command::Conversation {
                app: app.clone(),
                conversation: conversation.clone(),
                actor: user.clone(),
                command: ConversationCommand::Unlist { head: record.head },
            });
        }
    }
    Ok(commands)
}

/// Returns true if this node holds the conversation's shard and the shards of its members' lists.
pub(super) fn holds_lists(cluster: &Cluster, ConversationKey { app, conversation }: &ConversationKey) -> bool {
    let ConversationId::Private(first, second) = conversation else { return true };
    let lists = [first, second].map(|user| cluster.home_shard(app, user));
    cluster.holds(cluster.conversation_shard(app, conversation)) && lists.iter().all(|list| cluster.holds(*list))
}

/// The same if other nodes hold the lists.
pub(super) async fn submit_missing_unlists(cluster: Cluster, key: ConversationKey) {
    let shard = cluster.conversation_shard(&key.app, &key.conversation);
    let commands = cluster.reading_all(move |cluster| missing_unlist_commands(cluster, &key)).await;
    for command in commands.and_then(Result::ok).unwrap_or_default() {
        if let Err(error) = cluster.submit(shard, command).await {
            tracing::debug!(%shard, %error, "cannot record yet that a conversation has left a list");
        }
    }
}

/// The log recognizes a repeated creation by its exact name, and earlier releases stored names without cleaning them.
/// So a creation gets the stored name if that is the same after cleaning.
pub(super) fn keep_stored_name(view: &ShardView, key: &ConversationKey, action: &mut ConversationAction) {
    if let ConversationAction::CreateGroup { name, .. } = action
        && let Ok(Some(group)) = query::conversation(view, &key.app, &key.conversation)
        && let Some(stored) = group.name
        && display_name(&stored, NamedBy::App).is_ok_and(|cleaned| cleaned == *name)
    {
        *name = stored;
    }
}

/// Data that is being repaired is unavailable for now.
fn read_failure(error: StorageError) -> ActionFailure {
    if error.is_repairable() { ActionFailure::Unavailable } else { ActionFailure::Internal }
}
