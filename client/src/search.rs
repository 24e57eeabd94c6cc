//! The search in messages.

use protocol::wire::{MessageQuery, Request, SearchHit, ServerFrame};

use crate::client::Client;
use crate::error::RequestError;

/// One page of a search, the newest message first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SearchPage {
    pub hits: Vec<SearchHit>,
    /// The start of the next page. `None` once everything was searched.
    pub cursor: Option<String>,
    /// The user has too many conversations to search them all. The others are searched one at a time.
    pub partial: bool,
}

impl Client {
    /// Finds messages that the user can read. The page has `limit` hits, or [`protocol::limits::SEARCH_HITS`] without
    /// a limit, unless there are no more: this asks again while the service pauses a long search. Dropping the future
    /// ends the search.
    pub async fn search(
        &self,
        query: &MessageQuery,
        cursor: Option<String>,
        limit: Option<usize>,
    ) -> Result<SearchPage, RequestError> {
        let limit = limit.unwrap_or(protocol::limits::SEARCH_HITS);
        let mut page = self.search_once(query, cursor, Some(limit)).await?;
        while page.hits.len() < limit && page.cursor.is_some() {
            let next = self.search_once(query, page.cursor.take(), Some(limit - page.hits.len())).await?;
            page.hits.extend(next.hits);
            page.cursor = next.cursor;
            page.partial |= next.partial;
        }
        Ok(page)
    }

    /// Sends one request of a search, to show hits as they are found. The page can be short or empty and still have a
    /// cursor.
    pub async fn search_once(
        &self,
        query: &MessageQuery,
        cursor: Option<String>,
        limit: Option<usize>,
    ) -> Result<SearchPage, RequestError> {
        let request = Request::Search { query: query.clone(), cursor, limit, mentions: false };
        match *self.ask(&request).await? {
            ServerFrame::SearchResults { hits, cursor, partial, .. } => Ok(SearchPage { hits, cursor, partial }),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }
}
