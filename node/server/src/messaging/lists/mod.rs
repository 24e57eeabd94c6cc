//! Keeps users' lists of conversations as short as a client can handle. The leader of a user's home shard finds full
//! lists. It reads when each conversation of such a list was last active, and has the quietest ones leave the list:
//! archived ones first, and unread or marked ones last.
//! These conversations remember it, and their next event brings them back (`chat::state`, `list`).
//!
//! `core`: selects the conversations that leave.

mod core;

use std::collections::BTreeSet;
use std::time::Duration;

use chat::arrangement::Shelf;
use chat::command::{Command, ConversationCommand};
use chat::event::Event;
use chat::ids::{AppId, ConversationId, ShardId, UserId};
use chat::import::is_imported;
use chat::limits;
use chat::state::query::{self, Located};
use chat::state::record::CrowdedList;
use chat::user::{ItemKey, ItemValue};
use cluster::jobs::{ChangedShard, Job, JobRound, QuietShards};
use cluster::{Cluster, ProposeError, ReplicaReadError, ShardView};
use futures_util::{StreamExt, TryStreamExt, stream};
use storage::StorageError;

pub(crate) use self::core::{LastActivity, ListPosition, ListedConversation, newest};
use self::core::{ListWorth, least_missed};

/// Interval of the search for full lists.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Lists of one shard that are shortened in one run, and commands that are in flight at once.
const LISTS_PER_RUN: usize = 64;
const CONCURRENT_COMMANDS: usize = 16;

/// Reason why a list is shortened later.
#[derive(Debug, thiserror::Error)]
enum ListError {
    #[error(transparent)]
    Propose(#[from] ProposeError),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(transparent)]
    Read(#[from] ReplicaReadError),
    #[error("the node is stopping")]
    Ending,
}

/// Runs on every node until the node stops. Only the leader of a shard has something to do.
pub(crate) async fn shorten_full_lists(cluster: Cluster) {
    let mut timer = cluster.jobs().every(Job::FullLists, CHECK_INTERVAL);
    let mut quiet = QuietShards::default();
    loop {
        let mut round = timer.next().await;
        for ChangedShard { shard, applied, view } in quiet.changed_led_shards(&cluster, 0) {
            match shorten_lists(&cluster, shard, view, &mut round).await {
                Ok(true) => quiet.insert(shard, applied, u64::MAX),
                Ok(false) => {}
                Err(error) => {
                    round.fail(&error);
                    tracing::debug!(%shard, %error, "cannot find full lists, will retry");
                }
            }
        }
    }
}

/// Returns true if there was nothing to do.
async fn shorten_lists(
    cluster: &Cluster,
    shard: ShardId,
    home: ShardView,
    round: &mut JobRound,
) -> Result<bool, ListError> {
    let full_lists = blocking(move || Ok(query::crowded_lists(&home, LISTS_PER_RUN)?)).await?;
    for list in &full_lists {
        // A failure does not stop the work on the other lists.
        if let Err(error) = shorten(cluster, list).await {
            round.fail(&error);
            tracing::debug!(%shard, %error, "cannot shorten a full list, will retry");
        }
    }
    Ok(full_lists.is_empty())
}

/// The list itself is updated by the outboxes of the conversations' shards.
async fn shorten(cluster: &Cluster, list: &CrowdedList) -> Result<(), ListError> {
    let node = cluster.clone();
    let full_list = list.clone();
    let quietest = blocking(move || {
        let CrowdedList { app, user } = &full_list;
        let home = node.view(node.home_shard(app, user)).ok_or(ListError::Ending)?;
        find_quietest(&node, &full_list, &query::listed(&home, app, user)?)
    })
    .await?;
    tracing::debug!(leaving = quietest.len(), "shortening a full list of conversations");
    let unlist = async |ListedConversation { conversation, shard, head, .. }| {
        let app = list.app.clone();
        let actor = list.user.clone();
        let command = ConversationCommand::Unlist { head };
        // Rejected if the user is no longer a member. Then the conversation leaves the list for that reason.
        cluster.submit(shard, Command::Conversation { app, conversation, actor, command }).await.map(drop)
    };
    stream::iter(quietest).map(unlist).buffer_unordered(CONCURRENT_COMMANDS).try_collect::<()>().await?;
    Ok(())
}

/// A full list as it will be once it is shortened. `None` if that cannot be read now.
pub(crate) async fn shortened(
    cluster: Cluster,
    owner: CrowdedList,
    listed: Vec<ConversationId>,
) -> Option<Vec<ConversationId>> {
    let kept = cluster.reading_all(move |cluster| -> Option<Vec<ConversationId>> {
        let leaving = find_quietest(cluster, &owner, &listed).ok()?;
        let leaving: BTreeSet<ConversationId> = leaving.into_iter().map(|quiet| quiet.conversation).collect();
        Some(listed.iter().filter(|conversation| !leaving.contains(*conversation)).cloned().collect())
    });
    kept.await.flatten()
}

fn find_quietest(
    cluster: &Cluster,
    CrowdedList { app, user }: &CrowdedList,
    listed: &[ConversationId],
) -> Result<Vec<ListedConversation>, ListError> {
    let count = listed.len().saturating_sub(limits::USER_CONVERSATIONS);
    let candidate = |conversation: &ConversationId| -> Result<Option<ListedConversation>, ListError> {
        let shard = cluster.conversation_shard(app, conversation);
        let view = cluster.view(shard).ok_or(ListError::Ending)?;
        let found = read_listed(&view, shard, (app, conversation, user), false);
        Ok(if may_leave(&view, (app, conversation, user))? { found? } else { None })
    };
    // All are read before the first failure is returned, so that missing data is requested at once.
    let all: Vec<_> = listed.iter().map(candidate).collect();
    let all = all.into_iter().filter_map(Result::transpose).collect::<Result<Vec<_>, _>>()?;
    let home = cluster.view(cluster.home_shard(app, user)).ok_or(ListError::Ending)?;
    let arrangements = query::arrangements(&home, app, user)?;
    let is_shelved = |listed: &ListedConversation| {
        let arranged = arrangements.get(&listed.conversation).filter(|it| it.folders.is_empty());
        arranged.is_some_and(|it| it.shelf_now(Some(listed.head)) != Shelf::Main)
    };
    let worth_of = |listed: &ListedConversation| {
        let conversation = &listed.conversation;
        let is_marked = matches!(query::item(&home, app, user, &ItemKey::Marks(conversation.clone()))?,
            Some(ItemValue::Marks(marks)) if marks.pinned || marks.unread || !marks.draft.is_empty());
        if is_marked || arrangements.get(conversation).is_some_and(|it| !it.folders.is_empty()) {
            return Ok(ListWorth::Marked);
        }
        let view = cluster.view(listed.shard).ok_or(ListError::Ending)?;
        // Other events, such as the creation of a group, are nothing that a person misses.
        let member = query::member(&view, app, conversation, user);
        let last_message = query::last_message(&view, app, conversation, listed.head + 1)?;
        let is_unread = !is_shelved(listed) && member?.is_some_and(|member| last_message > Some(member.seen(0)));
        Ok::<_, ListError>(if is_unread { ListWorth::Unread } else { ListWorth::Ordinary })
    };
    // An entry that cannot be read is old.
    let time_of = |shard, index| Ok(cluster.entry(shard, index)?.map_or(0, |entry| entry.time_ms));
    let (shelved, others): (Vec<_>, Vec<_>) = all.into_iter().partition(is_shelved);
    let mut leaving = least_missed(shelved, count, time_of, worth_of)?;
    leaving.extend(least_missed(others, count - leaving.len(), time_of, worth_of)?);
    Ok(leaving)
}

/// Conversations may have left a list of this length.
pub(crate) fn is_full(listed: &[ConversationId]) -> bool {
    listed.len() >= limits::USER_CONVERSATIONS
}

/// Reads when a conversation of this shard was last active for a user. The comings and goings of other people are no
/// activity, and neither are answers in threads for a client that `knows_threads`.
pub(crate) fn read_listed(
    view: &ShardView,
    shard: ShardId,
    (app, conversation, user): (&AppId, &ConversationId, &UserId),
    knows_threads: bool,
) -> Result<Option<ListedConversation>, StorageError> {
    let Some(head) = query::conversation(view, app, conversation)?.map(|record| record.head) else { return Ok(None) };
    let locate =
        |seq| Ok::<_, StorageError>(query::locate(view, app, conversation, seq, 1)?.pop().filter(|it| it.seq() == seq));
    let mut seq = if knows_threads { query::last_main_seq(view, app, conversation, head)? } else { head };
    let mut located = locate(seq)?;
    if let Some(Located::Inline(
        ..,
        Event::Joined { .. } | Event::Left { .. } | Event::Kicked { .. } | Event::Banned { .. },
    )) = located
    {
        let last_message = if knows_threads { query::last_main_message } else { query::last_message };
        let joined = query::member(view, app, conversation, user);
        seq = last_message(view, app, conversation, seq)?.unwrap_or(0).max(joined?.map_or(0, |member| member.joined));
        located = locate(seq)?;
    }
    let last = activity_at(view, shard, (app, conversation), seq, located)?;
    Ok(Some(ListedConversation { conversation: conversation.clone(), shard, head, last }))
}

fn activity_at(
    view: &ShardView,
    shard: ShardId,
    (app, conversation): (&AppId, &ConversationId),
    seq: u64,
    located: Option<Located>,
) -> Result<LastActivity, StorageError> {
    let was_sent =
        matches!(located, Some(Located::Message { position_in_batch, .. }) if !is_imported(position_in_batch));
    // An imported event may be older than the events before it.
    if !was_sent && let Some(imported) = query::imported_history(view, app, conversation)?.filter(|it| it.contains(seq))
    {
        return Ok(LastActivity::At(imported.latest_ms));
    }
    Ok(match located {
        Some(Located::Message { log_index, .. }) => LastActivity::With(shard, log_index),
        Some(Located::Inline(_, time_ms, _)) => LastActivity::At(time_ms),
        // Retention has deleted the event.
        None => LastActivity::At(0),
    })
}

/// Returns true if the conversation can leave the list. A group remembers only a limited number of members whose lists
/// it has left.
fn may_leave(
    view: &ShardView,
    (app, conversation, user): (&AppId, &ConversationId, &UserId),
) -> Result<bool, StorageError> {
    let unlisted = query::unlisted(view, app, conversation)?;
    Ok(unlisted.len() < limits::UNLISTED || unlisted.contains(user))
}

/// Runs a read on the blocking pool.
async fn blocking<T: Send + 'static>(
    read: impl FnOnce() -> Result<T, ListError> + Send + 'static,
) -> Result<T, ListError> {
    tokio::task::spawn_blocking(read).await.map_err(|_| ListError::Ending)?
}
