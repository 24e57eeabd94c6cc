//! Finds messages for the user of a session.

use chat::errors::ErrorCode;
use chat::wire::{MessageQuery, ServerFrame};
use node_base::net::frames::encode;

use super::work::{Checked, PageRead, RequestRefusal};
use crate::messaging::search::{FoundMessages, MessageSearcher, WantedHits};

pub(super) fn find(
    query: MessageQuery,
    only_mentions: bool,
    cursor: Option<String>,
    limit: Option<usize>,
) -> Checked<PageRead> {
    let wanted = WantedHits::new(query, only_mentions, cursor.as_deref(), limit).map_err(RequestRefusal::invalid)?;
    // Searches wait for turns of their own, and must not keep other pages waiting meanwhile.
    Ok(PageRead::without_permit(async move |reader, re| {
        reader
            .services
            .rate_limits
            .search(&reader.caller.app, &reader.caller.user)
            .map_err(|_| ErrorCode::RateLimited)?;
        let searcher = MessageSearcher::User(reader.caller.clone());
        let FoundMessages { hits, cursor, partial } = reader.services.message_search.find(searcher, wanted).await?;
        // Hits are read messages, or a search would be a way around the rules against copying.
        reader.report_reads(hits.len());
        Ok(vec![encode(&ServerFrame::SearchResults { re, hits, cursor, partial })])
    }))
}
