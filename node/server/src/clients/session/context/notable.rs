//! Reports notable messages to detection. The same answer to many who have asked is no flood. A session knows only who
//! has written while it was connected, so the conversation is read before a repeated text counts.

use std::rc::Rc;

use chat::event::Event;
use chat::ids::{ConversationId, UserId};
use chat::state::query;
use chat::wire::Target;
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

impl SessionContext {
    pub(super) fn report_notable(self: &Rc<Self>, author: &Identity, mut message: NotableMessage, flags: Flags) {
        let ip = self.connection.client.ip;
        let peer = match &message.to {
            Target::User(peer) if message.letters.is_some() && !flags.has(Flag::Exempt) => peer.clone(),
            _ => return self.services.detector.observe_message(author, ip, message, flags),
        };
        let services = self.services.clone();
        let author = author.clone();
        // This goes on if the session ends.
        let report = async move {
            let history = services.history.clone();
            let reader = author.clone();
            let read =
                services.cluster.reading_all(move |cluster| asker(&history.with_cluster(cluster), &reader, &peer));
            let asked_by = Box::pin(read).await.flatten();
            if asked_by.is_some() {
                message.letters = None;
            }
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
