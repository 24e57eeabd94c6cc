//! Polls and their votes in the form that clients receive.

use serde::{Deserialize, Serialize};

use crate::ids::UserId;
use crate::poll::Poll;

/// A poll with its counts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = PollForm))]
pub struct ShownPoll {
    pub question: String,
    pub options: Vec<String>,
    /// A voter can choose several options.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<bool>))]
    pub multiple: bool,
    /// Members and backends see the counts, and not who voted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<bool>))]
    pub secret: bool,
    /// A vote cannot be changed or taken back.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<bool>))]
    pub vote_once: bool,
    /// The time when the poll ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ends_ms: Option<u64>,
    /// The number of votes for each option.
    pub counts: Vec<u64>,
    pub voters: u64,
    /// Grows with each vote and each change of one.
    pub version: u64,
    /// The poll takes no more votes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<bool>))]
    pub closed: bool,
    /// The options that the caller has chosen, counted from 0.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub mine: Vec<u8>,
}

impl ShownPoll {
    /// A poll without votes that was sent at `sent_ms`.
    pub fn new(poll: Poll, sent_ms: u64) -> Self {
        let ends_ms = poll.rules().ends_ms(sent_ms);
        let Poll { question, options, multiple, secret, vote_once, .. } = poll;
        Self {
            counts: vec![0; options.len()],
            question,
            options,
            multiple,
            secret,
            vote_once,
            ends_ms,
            voters: 0,
            version: 0,
            closed: false,
            mine: Vec::new(),
        }
    }
}

/// A user's vote in a poll that is not secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = VoteForm))]
pub struct PollVote {
    pub user: UserId,
    /// The chosen options, counted from 0.
    pub choices: Vec<u8>,
    /// The time of the vote, or of its last change.
    pub time_ms: u64,
}
