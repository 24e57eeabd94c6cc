//! Imported events. Their items in the log name other messages by id, and the state has the seqs of those.

use chat::event::{Event, InThread, Relations};
use chat::ids::{AppId, ClientMsgId, ConversationId};
use chat::import::{ImportContent, ImportItem};
use chat::state::query;
use cluster::ShardView;

use super::HistoryError;

/// The message or the edit that an item became at `seq`.
pub(super) fn event(
    view: &ShardView,
    (app, conversation): (&AppId, &ConversationId),
    seq: u64,
    item: &ImportItem,
) -> Result<Event, HistoryError> {
    // A message that a later run brought was not there when this one came.
    let earlier = |id: ClientMsgId| -> Result<Option<u64>, HistoryError> {
        let known = query::imported_id(view, app, conversation, id)?;
        Ok(known.map(|known| known.seq).filter(|earlier| *earlier < seq))
    };
    let client_msg_id = item.id;
    match &item.content {
        ImportContent::Message { body, relations, thread, reply_to } => {
            let thread = thread.map(|_| query::thread_of(view, app, conversation, seq));
            let reply_to = reply_to.map(earlier).transpose()?.flatten();
            let thread = thread.transpose()?.flatten().map(InThread::new);
            let mut relations = relations.clone();
            if thread.is_some() || reply_to.is_some() {
                let others = relations.map_or_else(Relations::default, |others| *others);
                relations = Some(Box::new(Relations { reply_to, thread, ..others }));
            }
            Ok(Event::Message { author: item.user.clone(), client_msg_id, body: Some(body.clone()), relations })
        }
        ImportContent::Edit { message, body, .. } => {
            // Only an edit that a backup had lost is without its message.
            let target = earlier(*message)?.unwrap_or(0);
            Ok(Event::Edited { target, by: item.user.clone(), client_msg_id, body: Some(body.clone()) })
        }
        _ => Err(HistoryError::Missing { seq }),
    }
}
