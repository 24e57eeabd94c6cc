//! Reports notable messages to detection. The same answer to many who have asked is no flood. A session knows only who
//! has written while it was connected, so the conversation is read before a repeated text counts. The same text to
//! colleagues is no spam either, so the signal says whether the receiver is one.

use std::collections::HashSet;
use std::rc::Rc;

use chat::event::Event;
use chat::group::JoinMode;
use chat::ids::{ConversationId, ShardId, UserId};
use chat::state::{query, team};
use chat::wire::Target;
use cluster::Cluster;
use node_auth::Identity;
use node_base::clock::unix_ms;
use security::detect::{Flag, Flags};
use security::texts::NotableMessage;

use super::SessionContext;
use crate::messaging::history::HistoryReader;

/// A question is looked for in this many of the last events.
const QUESTION_EVENTS: u64 = 16;
/// Older messages excuse nothing, so that a stolen account cannot write to all who have ever written to it.
const QUESTION_AGE_MS: u64 = 14 * 24 * 3_600_000;
/// Groups of two users that are examined.
const COMMON_GROUPS: usize = 32;
/// The age from which a group that the author has made counts.
const OWN_GROUP_AGE_MS: u64 = 24 * 3_600_000;

impl SessionContext {
    pub(super) fn report_notable(self: &Rc<Self>, author: &Identity, mut message: NotableMessage, flags: Flags) {
        let ip = self.connection.client.ip;
        if message.letters.is_none() || flags.has(Flag::Exempt) {
            return self.services.detector.observe_message(author, ip, message, flags);
        }
        let peer = if let Target::User(peer) = &message.to { Some(peer.clone()) } else { None };
        let conversation = message.to.conversation(&author.user);
        let services = self.services.clone();
        let author = author.clone();
        // This goes on if the session ends.
        let report = async move {
            let history = services.history.clone();
            let reader = author.clone();
            let read = services.cluster.reading_all(move |cluster| {
                let Some(peer) = &peer else { return (None, is_of_colleagues(cluster, &reader, &conversation)) };
                (asker(&history.with_cluster(cluster), &reader, peer), is_colleague(cluster, &reader, peer))
            });
            let (asked_by, is_related) = Box::pin(read).await.unwrap_or_default();
            if asked_by.is_some() {
                message.letters = None;
            }
            let flags = if is_related == Some(true) { flags.with(Flag::Related) } else { flags };
            services.detector.observe_message(&author, ip, message, flags);
            asked_by
        };
        self.spawn_then(report, |core, _, asked_by: Option<UserId>| {
            if let Some(user) = asked_by {
                core.record_sender(&user);
            }
        });
    }
}

/// Returns `peer` if that user has lately written to this one. None also if that cannot be read. Blocks on storage.
fn asker(history: &HistoryReader, Identity { app, user }: &Identity, peer: &UserId) -> Option<UserId> {
    let conversation = ConversationId::private(user.clone(), peer.clone());
    let cluster = history.cluster();
    let view = cluster.view(cluster.conversation_shard(app, &conversation))?;
    let head = query::conversation(&view, app, &conversation).ok()??.head;
    let first = head.saturating_sub(QUESTION_EVENTS) + 1;
    let span = history.events(app, &conversation, first, QUESTION_EVENTS as usize, usize::MAX).ok()?;
    let since_ms = unix_ms().saturating_sub(QUESTION_AGE_MS);
    span.events.into_iter().find_map(|shown| match shown.event.event {
        Event::Message { author, .. } if author == *peer && shown.event.time_ms >= since_ms => Some(author),
        _ => None,
    })
}

/// True for a contact, and for a member of one of the author's groups of colleagues. Blocks on storage.
fn is_colleague(cluster: &Cluster, author @ Identity { app, user }: &Identity, peer: &UserId) -> Option<bool> {
    let private = ConversationId::private(user.clone(), peer.clone());
    let pair = query::pair(&cluster.view(cluster.conversation_shard(app, &private))?, app, &private);
    let list = |of: &UserId| query::shown_list(&cluster.view(cluster.home_shard(app, of))?, app, of).ok();
    let own = list(user);
    let others = list(peer);
    if pair.ok()?.since_ms.is_some() {
        return Some(true);
    }
    let own: HashSet<ConversationId> = own?.into_iter().filter(|it| matches!(it, ConversationId::Group(_))).collect();
    let common = others?.into_iter().filter(|group| own.contains(group));
    Some(common.take(COMMON_GROUPS).any(|group| is_of_colleagues(cluster, author, &group) == Some(true)))
}

/// False for a group that the author could have joined, or made, in order to reach strangers. Blocks on storage.
fn is_of_colleagues(cluster: &Cluster, Identity { app, user }: &Identity, group: &ConversationId) -> Option<bool> {
    let view = cluster.view(cluster.conversation_shard(app, group))?;
    let record = query::conversation(&view, app, group);
    let settings = query::group_settings(&view, app, group);
    let is_findable = query::is_findable(&view, app, group).ok()?;
    let record = record.ok()??;
    let settings = settings.ok()??;
    let welcome = team::settings(&cluster.view(ShardId::META)?, app).ok()?.welcome_groups;
    let is_public = settings.is_live() || is_findable && settings.join == JoinMode::Open;
    let is_just_made = record.created_by == *user && unix_ms() < record.created_ms + OWN_GROUP_AGE_MS;
    Some(welcome.into_iter().any(|id| *group == id.into()) || !is_public && !is_just_made)
}
