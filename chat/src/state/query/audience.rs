//! The audiences of restricted events.

use super::load::load;
use crate::event::EventAudience;
use crate::ids::{AppId, ConversationId, UserId};
use crate::state::key::{self, SeqOrder};
use crate::state::record::Record;
use crate::state::view::View;

/// `None` if all members see the event, or if it is from before feature level 10.
pub fn audience<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    seq: u64,
) -> Result<Option<EventAudience>, V::Error> {
    load(view, &key::audience(app, conversation, seq))
}

/// The seqs that the user does not see, among the next `limit` restricted events after `seq`.
pub fn hidden_after<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    user: &UserId,
    seq: u64,
    limit: usize,
) -> Result<Vec<u64>, V::Error> {
    let records = view.scan(&key::audiences(app, conversation), Some(&key::audience(app, conversation, seq)), limit)?;
    let hidden = records.iter().filter(|(_, value)| !EventAudience::from_bytes(value).users.contains(user));
    Ok(hidden.filter_map(|(key, _)| SeqOrder::Oldest.seq(key)).collect())
}
