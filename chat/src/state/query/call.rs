//! Calls between two users.

use super::load::load;
use crate::call::DUE_WITHIN_MS;
use crate::ids::{AppId, ConversationId, UserId};
use crate::state::key;
use crate::state::record::{CallDue, OpenCall, Record, StoredCall};
use crate::state::view::View;

/// The number of calls to read at once.
const CALLS_STEP: usize = 256;

/// The call whose message is at `seq`, even if that message was recalled.
pub fn call<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    seq: u64,
) -> Result<Option<StoredCall>, V::Error> {
    load(view, &key::call(app, conversation, seq))
}

/// All calls of a conversation, with their seqs, in order.
pub fn calls<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
) -> Result<Vec<(u64, StoredCall)>, V::Error> {
    let prefix = key::calls(app, conversation);
    let mut all: Vec<(u64, StoredCall)> = Vec::new();
    loop {
        let after = all.last().map(|(seq, _)| key::call(app, conversation, *seq));
        let records = view.scan(&prefix, after.as_deref(), CALLS_STEP)?;
        all.extend(
            records.iter().filter_map(|(key, call)| Some((key::parse_call(key)?, StoredCall::from_bytes(call)))),
        );
        if records.len() < CALLS_STEP {
            return Ok(all);
        }
    }
}

/// The call that rings or is active in this conversation of the user.
pub fn open_call<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    user: &UserId,
) -> Result<Option<OpenCall>, V::Error> {
    load(view, &key::open_call(app, conversation, user))
}

/// The user's calls that ring or are active in the conversations of this shard.
pub fn open_calls<V: View>(view: &V, app: &AppId, user: &UserId, limit: usize) -> Result<Vec<OpenCall>, V::Error> {
    let records = view.scan(&key::open_calls(app, user), None, limit)?;
    Ok(records.iter().map(|(_, open)| OpenCall::from_bytes(open)).collect())
}

/// Up to `limit` calls of all apps that are to be ended at `now_ms`, including those with the time of a wrong clock.
pub fn calls_due<V: View>(view: &V, now_ms: u64, limit: usize) -> Result<Vec<CallDue>, V::Error> {
    let prefix = key::calls_due();
    let first = view.scan(&prefix, None, limit)?;
    let over = first.iter().map(|(_, due)| CallDue::from_bytes(due)).take_while(|due| due.at_ms <= now_ms);
    let too_far = key::calls_due_at(now_ms.saturating_add(DUE_WITHIN_MS));
    let wrong = view.scan(&prefix, Some(&too_far[..]), limit)?;
    Ok(over.chain(wrong.iter().map(|(_, due)| CallDue::from_bytes(due))).take(limit).collect())
}

/// The earliest time at which one of the shard's open calls ends.
pub fn next_call_due_ms<V: View>(view: &V) -> Result<Option<u64>, V::Error> {
    Ok(view.scan(&key::calls_due(), None, 1)?.first().map(|(_, due)| CallDue::from_bytes(due).at_ms))
}
