//! Finds messages for the user of a session.

use bytestring::ByteString;
use chat::errors::ErrorCode;
use chat::wire::ServerFrame;
use node_base::net::frames::encode;

use super::reads::SessionReader;
use crate::messaging::search::{FoundMessages, MessageSearcher, WantedHits};

impl SessionReader {
    pub(super) async fn search(&self, re: u64, wanted: WantedHits) -> Result<ByteString, ErrorCode> {
        self.services.rate_limits.search(&self.caller.app, &self.caller.user).map_err(|_| ErrorCode::RateLimited)?;
        let searcher = MessageSearcher::User(self.caller.clone());
        let FoundMessages { hits, cursor, partial } = self.services.message_search.find(searcher, wanted).await?;
        // Hits are read messages, or a search would be a way around the rules against copying.
        self.report_reads(hits.len());
        Ok(encode(&ServerFrame::SearchResults { re, hits, cursor, partial }))
    }
}
