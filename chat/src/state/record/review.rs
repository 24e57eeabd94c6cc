//! Records of apps' filters, and of messages that wait for review.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::event::{Relations, ReportedMessage, SealedBody};
use crate::filter::{FilterAction, FilterRule};
use crate::sealed::SealedText;
use crate::state::key::Space;
use crate::stored;

/// A filter of an app. Its id is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppFilter {
    pub rule: FilterRule,
    pub action: FilterAction,
}

/// A held message that is not published yet. The conversation, author and id are in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldMessage {
    pub time_ms: u64,
    pub digest: [u8; 16],
    pub body: SealedBody,
    pub relations: Option<Box<Relations>>,
    /// The filter that held it.
    pub filter: String,
}

/// Marks a held message that came from the app's backend. It has the same key as the message, in another space.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldFromBackend {
    pub time_ms: u64,
}

/// A report of a message. The conversation, the reporting user and the message's seq are in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageReport {
    pub time_ms: u64,
    /// The reason that the user gave.
    pub text: SealedText,
}

/// Counts a report for its user. The key is that of the report, with the user first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenReport {
    pub time_ms: u64,
}

/// An entry of the index of reviews. The time and the key of the held message or the report are in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReviewOrder {
    pub time_ms: u64,
}

/// How many of an app's reviews from before the index are in it. Without this record, none is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReviewIndexing {
    /// Those up to this key. It names users, so it is always that of a review that has not ended.
    Through(Bytes),
    Complete,
}

stored! {
    AppFilter in Filter: APP { rule: G1, action: G1 } => APP_SETTINGS;
    HeldMessage in HeldMessage: REVIEW {
        time_ms: G2, digest: G1, body: G4, relations: G3, filter: G1,
    } => REVIEWS.preserved();
    HeldFromBackend in HeldFromBackend: REVIEW { time_ms: G2 } => REVIEWS;
    MessageReport in MessageReport: REVIEW { time_ms: G2, text: G4 } => REPORTS.preserved();
    ReportedMessage in ReportedMessage: REVIEW { author: G2, id: G2, body: G4 } => REPORTED_MESSAGES;
    OpenReport in OpenReport: REVIEW { time_ms: G2 } => REVIEWS;
    ReviewOrder in ReviewOrder: REVIEW { time_ms: G2 } => REVIEWS;
    ReviewIndexing in ReviewIndexing: REVIEW [ Through: G3, Complete: G1 ] => IN_TRANSIT;
}
