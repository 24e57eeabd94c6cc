//! Counts what is unread in all conversations of a user's list.

use bytestring::ByteString;
use chat::errors::ErrorCode;
use chat::wire::{ConversationItem, ReadMode, ServerFrame, UnreadCount};
use node_base::net::frames::encode;

use super::question::ReadPart;
use super::reads::{SessionReader, read_all};
use crate::messaging::lists::is_full;

pub(crate) struct UnreadTotals {
    pub(crate) unread: u64,
    pub(crate) mentions: u64,
    /// The number of conversations with unread messages.
    pub(crate) conversations: u64,
}

impl UnreadTotals {
    pub(crate) fn of(counts: &[UnreadCount]) -> Self {
        Self {
            unread: counts.iter().map(|count| count.unread).sum(),
            mentions: counts.iter().map(|count| count.mentions).sum(),
            conversations: counts.iter().filter(|count| count.unread > 0).count() as u64,
        }
    }
}

impl SessionReader {
    pub(super) async fn unread_total(self, re: u64) -> Result<ByteString, ErrorCode> {
        let (counts, full) = self.count_unread().await?;
        let UnreadTotals { unread, mentions, conversations } = UnreadTotals::of(&counts);
        Ok(encode(&ServerFrame::UnreadTotal { re, unread, mentions, conversations, full }))
    }

    pub(super) async fn unread_counts(self, re: u64) -> Result<ByteString, ErrorCode> {
        let (counts, full) = self.count_unread().await?;
        Ok(encode(&ServerFrame::UnreadCounts { re, counts, full }))
    }

    /// The conversations in which something is unread, and whether the list is full.
    pub(super) async fn count_unread(&self) -> Result<(Vec<UnreadCount>, bool), ErrorCode> {
        let listed = self.kept_list(ReadMode::Linearizable).await?;
        let ahead = self.read_ahead(self.by_shard(&listed, ReadPart::Items), ReadMode::Linearizable).await?;
        self.gather_after(ahead, move |reader| {
            let items = read_all(&listed, |conversation| reader.member().item(conversation.clone()))?;
            let count = |ConversationItem { conversation, head, unread, mentions, .. }| {
                (unread + mentions > 0).then(|| UnreadCount::new(conversation, head, unread, mentions))
            };
            Ok((items.into_iter().flatten().filter_map(count).collect(), is_full(&listed)))
        })
        .await
    }
}
