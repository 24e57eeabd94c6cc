//! The true reasons of refusals, for `campanile dev`: clients often get a neutral answer. These lines have a target of
//! their own at the level `trace`, because their texts may repeat what a client sent. Other nodes do not write them.
//! `node_control::local` reads them.

use chat::errors::ErrorCode;
use tracing::{Level, trace};

const TARGET: &str = "refusals";

/// The log level `level`, with the refusals.
pub fn with_refusals(level: &str) -> String {
    format!("{level},{TARGET}=trace")
}

pub fn is_enabled() -> bool {
    tracing::enabled!(target: TARGET, Level::TRACE)
}

/// `needs_key`: the token has to be signed with the app's key.
pub fn login(user: Option<&str>, reason: &str, needs_key: bool) {
    trace!(target: TARGET, event = "login_refused", user, reason, needs_key, "login refused");
}

/// A request on a connection. `user` is none before the login.
pub fn request(user: Option<&str>, code: ErrorCode, reason: &str) {
    trace!(target: TARGET, event = "request_refused", user, name = code.name(), reason, "request refused");
}

/// `request` is its method and path.
pub fn api_call(app: Option<&str>, request: &str, name: &str, reason: &str) {
    trace!(target: TARGET, event = "api_call_refused", app, request, name, reason, "API call refused");
}

/// `origin` is that of the page, if the client is a browser.
pub fn connection(origin: Option<&str>, code: ErrorCode, reason: &str) {
    trace!(target: TARGET, event = "connection_refused", origin, name = code.name(), reason, "connection refused");
}
