//! The order of hits, the cursor, and the page that is put together from the hits of several nodes.

use chat::ids::ConversationId;
use chat::limits;
use chat::wire::SearchHit;
use serde::{Deserialize, Serialize};

/// The place of a message among those of all conversations. Searches go from the highest to the lowest. As a cursor, it
/// stands for everything below it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct HitPosition {
    pub(super) time_ms: u64,
    pub(super) conversation: ConversationId,
    pub(super) seq: u64,
}

impl HitPosition {
    /// `None` if the text is not a cursor.
    pub(super) fn of_cursor(cursor: &str) -> Option<Self> {
        let (time_ms, rest) = cursor.split_once('.')?;
        let (seq, conversation) = rest.split_once('.')?;
        Some(Self { time_ms: time_ms.parse().ok()?, conversation: conversation.parse().ok()?, seq: seq.parse().ok()? })
    }

    pub(super) fn cursor(&self) -> String {
        format!("{}.{}.{}", self.time_ms, self.seq, self.conversation)
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct ScannedHit {
    pub(super) position: HitPosition,
    #[serde(with = "as_json")]
    pub(super) hit: SearchHit,
    /// Its size as JSON.
    bytes: usize,
}

impl ScannedHit {
    pub(super) fn new(position: HitPosition, hit: SearchHit) -> Self {
        let bytes = serde_json::to_vec(&hit).expect("a hit holds text, numbers and lists").len();
        Self { position, hit, bytes }
    }
}

/// The format between nodes cannot describe events, because these omit empty fields.
mod as_json {
    use chat::wire::SearchHit;
    use serde::{Deserialize, Deserializer, Serializer, de, ser};

    pub(super) fn serialize<S: Serializer>(hit: &SearchHit, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&serde_json::to_string(hit).map_err(ser::Error::custom)?)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<SearchHit, D::Error> {
        // The error is logged, so it must not quote the message.
        serde_json::from_str(&String::deserialize(deserializer)?).map_err(|_| de::Error::custom("an invalid hit"))
    }
}

/// All hits from the request's cursor down to `rest`. Sent between nodes: new fields need a new message.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct ScannedPage {
    /// The highest position first.
    pub(super) hits: Vec<ScannedHit>,
    /// Everything below this is still to be searched.
    pub(super) rest: Option<HitPosition>,
}

impl ScannedPage {
    pub(super) fn is_full(&self, limit: usize) -> bool {
        self.hits.len() >= limit || self.hits.iter().map(|hit| hit.bytes).sum::<usize>() >= limits::HISTORY_PAGE_BYTES
    }

    /// Joins the pages of different conversations. The result ends where the first of them ends, so it has no gap.
    pub(super) fn merge(pages: Vec<Self>, limit: usize) -> Self {
        let rest = pages.iter().filter_map(|page| page.rest.clone()).max();
        let mut hits: Vec<ScannedHit> = pages.into_iter().flat_map(|page| page.hits).collect();
        hits.retain(|hit| rest.as_ref().is_none_or(|rest| hit.position >= *rest));
        hits.sort_unstable_by(|one, other| other.position.cmp(&one.position));
        let mut merged = Self { hits: Vec::new(), rest };
        for hit in hits {
            if merged.is_full(limit) {
                merged.rest = merged.hits.last().map(|last| last.position.clone());
                break;
            }
            merged.hits.push(hit);
        }
        merged
    }
}
