//! Shows a public group's history to a user who has not joined it, in apps that allow this.

use bytestring::ByteString;
use chat::command::ConversationAction;
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, ShardId};
use chat::limits;
use chat::state::{query, rules};
use chat::wire::{ReadMode, ServerFrame};
use node_auth::Identity;
use node_base::clock::unix_ms;
use node_base::net::frames::encode;

use super::member::{HistoryPage, RequestedEvents};
use super::reads::{SessionReader, await_barriers, internal};
use super::work::{Checked, PageRead, page_limit};

pub(super) fn history(
    conversation: ConversationId,
    after: u64,
    before: Option<u64>,
    limit: Option<usize>,
) -> Checked<PageRead> {
    let range = RequestedEvents { after, before, limit: page_limit(limit, limits::HISTORY_PAGE)? };
    Ok(PageRead::new(async move |reader, re| {
        // Nothing is shown after the ack of a change that closes the group or the app.
        await_barriers(&reader.cluster, [ShardId::META, reader.shard(&conversation)].into()).await?;
        reader.gather(move |reader| reader.preview(re, &conversation, range)).await
    }))
}

impl SessionReader {
    fn preview(&self, re: u64, group: &ConversationId, range: RequestedEvents) -> Result<ByteString, ErrorCode> {
        let readable = match self.member().readable_range(group) {
            Err(ErrorCode::NotAMember) => self.public_range(group)?,
            readable => readable?,
        };
        let HistoryPage { events, head, more, oldest_seq, .. } = self.member().page(group, range, readable)?;
        self.report_reads(events.len());
        let conversation = group.clone();
        let read = ReadMode::Linearizable;
        Ok(encode(&ServerFrame::History { re, conversation, events, head, more, oldest_seq, read, as_of_seq: head }))
    }

    /// The head and the first event, if the user could join the group now and read all of it.
    fn public_range(&self, group: &ConversationId) -> Result<(u64, u64), ErrorCode> {
        let Identity { app, user } = &*self.caller;
        let join = ConversationAction::Join { invite: None, text: String::new() };
        let is_restrained = self.services.containments.restraint(&self.caller, 0).forbids(group, &join).is_some();
        if is_restrained || !rules::of_app(&self.view(ShardId::META)?, app).map_err(internal)?.read_before_joining {
            return Err(ErrorCode::NotAMember);
        }
        let view = self.view(self.shard(group))?;
        query::public_range(&view, (app, group), user, unix_ms()).map_err(internal)?.ok_or(ErrorCode::NotAMember)
    }
}
