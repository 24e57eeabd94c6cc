//! Reads a poll for a member.

use bytestring::ByteString;
use chat::errors::ErrorCode;
use chat::wire::{ReadMode, ServerFrame};
use node_base::net::frames::encode;

use super::reads::{SessionReader, internal};
use crate::messaging::history::{PollPage, PollQuery};

impl SessionReader {
    pub(super) async fn poll(self, re: u64, query: PollQuery) -> Result<ByteString, ErrorCode> {
        self.await_shards(std::slice::from_ref(&query.conversation), ReadMode::Linearizable).await?;
        self.gather(move |reader| {
            let (head, visible) = reader.readable_range(&query.conversation)?;
            if !(visible..=head).contains(&query.seq) {
                return Err(ErrorCode::EventNotFound);
            }
            let viewer = reader.viewer(&query.conversation)?;
            let PollPage { poll, votes, more } =
                reader.history.poll(&reader.caller.app, &query, &viewer).map_err(internal)??;
            let conversation = query.conversation.clone();
            Ok(encode(&ServerFrame::Poll { re, conversation, seq: query.seq, poll, votes, more }))
        })
        .await
    }
}
