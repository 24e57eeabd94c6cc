//! Searches by raw requests. A node answers with a cursor after some time of work, so on a busy machine any page can be
//! short or empty.

use anyhow::{Context, Result};
use serde_json::Value;

/// Follows the cursors of `search` to its end, and returns the last page with the hits of all pages. `ask` sends one
/// request, as a frame or over HTTP.
pub async fn search_all(mut search: Value, mut ask: impl AsyncFnMut(Value) -> Result<Value>) -> Result<Value> {
    let mut hits = Vec::new();
    loop {
        let mut page = ask(search.clone()).await?;
        hits.extend_from_slice(page["hits"].as_array().with_context(|| format!("{search} got {page}"))?);
        let Some(cursor) = page["cursor"].as_str() else {
            page["hits"] = hits.into();
            return Ok(page);
        };
        search["cursor"] = cursor.into();
    }
}
