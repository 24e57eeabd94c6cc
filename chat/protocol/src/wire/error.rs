//! Error frames.

use serde::{Deserialize, Serialize};

use super::factor::FactorOffer;
use crate::errors::{Effect, ErrorCode};
use crate::proof::Challenge;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct WireError {
    pub code: u16,
    pub name: String,
    pub message: String,
    pub retryable: bool,
    /// The time in milliseconds until the reason ends or a retry is useful.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retry_after_ms: Option<u64>,
    pub effect: Effect,
    /// The id of the request in the node's log.
    pub trace_id: String,
    /// Only with `challenge_required`: the proof of work that the next attempt on this connection needs.
    // Boxed because few errors have a challenge.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub challenge: Option<Box<Challenge>>,
    /// Only with errors about the second factor: the proofs that the next attempt can give.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub factor: Option<Box<FactorOffer>>,
}

impl WireError {
    pub fn new(code: ErrorCode, message: impl Into<String>, trace_id: impl Into<String>) -> Self {
        Self {
            code: code.number(),
            name: code.name().to_owned(),
            message: message.into(),
            retryable: code.retryable(),
            retry_after_ms: code.usual_wait_ms(),
            effect: code.effect(),
            trace_id: trace_id.into(),
            challenge: None,
            factor: None,
        }
    }
}
