//! Reads a poll for a member.

use chat::errors::ErrorCode;
use chat::ids::{ConversationId, UserId};
use chat::limits;
use chat::wire::{ReadMode, ServerFrame};
use node_base::net::frames::encode;

use super::reads::internal;
use super::work::{Checked, PageRead, page_limit};
use crate::messaging::history::{PollPage, PollQuery};

pub(super) fn get(
    conversation: ConversationId,
    seq: u64,
    after: Option<UserId>,
    limit: Option<usize>,
) -> Checked<PageRead> {
    let limit = page_limit(limit, limits::LIST_PAGE)?;
    let query = PollQuery { conversation: conversation.clone(), seq, after, limit };
    Ok(PageRead::of_conversation(conversation, ReadMode::Linearizable, move |reader, re, conversation| {
        let (head, visible) = reader.readable_range(conversation)?;
        if !(visible..=head).contains(&seq) {
            return Err(ErrorCode::EventNotFound);
        }
        let viewer = reader.viewer(conversation)?;
        let page = reader.history.poll(&reader.caller.app, &query, &viewer);
        let PollPage { poll, votes, more } = page.map_err(internal)??;
        Ok(encode(&ServerFrame::Poll { re, conversation: conversation.clone(), seq, poll, votes, more }))
    }))
}
