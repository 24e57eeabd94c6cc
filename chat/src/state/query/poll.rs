//! Polls and their votes.

use bytes::Bytes;

use super::load::{Page, load, page_by_user};
use crate::ids::{AppId, ConversationId, UserId};
use crate::state::key;
use crate::state::record::{Ballot, PollDue, Record, StoredPoll};
use crate::state::view::View;

/// The number of polls to read at once.
const POLLS_STEP: usize = 256;

pub fn poll<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    seq: u64,
) -> Result<Option<StoredPoll>, V::Error> {
    load(view, &key::poll(app, conversation, seq))
}

/// The polls of a conversation below `below_seq`, with their seqs, in order.
pub fn polls<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    below_seq: u64,
) -> Result<Vec<(u64, StoredPoll)>, V::Error> {
    let prefix = key::polls(app, conversation);
    let parse = |(key, value): &(Bytes, Bytes)| {
        let seq = key::parse_poll(key).filter(|seq| *seq < below_seq)?;
        Some((seq, StoredPoll::from_bytes(value)))
    };
    let mut all: Vec<(u64, StoredPoll)> = Vec::new();
    loop {
        let after = all.last().map(|(seq, _)| key::poll(app, conversation, *seq));
        let before = all.len();
        all.extend(view.scan(&prefix, after.as_deref(), POLLS_STEP)?.iter().map_while(parse));
        if all.len() < before + POLLS_STEP {
            return Ok(all);
        }
    }
}

/// The user's vote in the poll at `seq`. If the poll is secret, only that user may learn it.
pub fn ballot<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    seq: u64,
    user: &UserId,
) -> Result<Option<Ballot>, V::Error> {
    load(view, &key::ballot(app, conversation, seq, user))
}

/// The votes in the poll at `seq` after the user `after`, in byte order of the users' ids. A secret poll shows none.
pub fn open_ballots<V: View>(
    view: &V,
    (app, conversation): (&AppId, &ConversationId),
    seq: u64,
    after: Option<&UserId>,
    limit: usize,
) -> Result<Page<(UserId, Ballot)>, V::Error> {
    if poll(view, app, conversation, seq)?.is_none_or(|poll| poll.rules.secret) {
        return Ok(Page { items: Vec::new(), more: false });
    }
    let after = after.map(|user| key::ballot(app, conversation, seq, user));
    page_by_user(view, &key::ballots(app, conversation, seq), after, limit)
}

/// Up to `limit` polls of all apps that are to be ended or cleared by `now_ms`.
pub fn polls_due<V: View>(view: &V, now_ms: u64, limit: usize) -> Result<Vec<PollDue>, V::Error> {
    let records = view.scan(&key::polls_due(), None, limit)?;
    Ok(records.iter().map(|(_, due)| PollDue::from_bytes(due)).take_while(|due| due.at_ms <= now_ms).collect())
}
