//! Tells the errors of the admin API after which a command can try again.

use chat::errors::ErrorCode;
use node_control::client::AdminError;

pub(crate) fn is_refused_for_now(error: &AdminError) -> bool {
    let codes = [ErrorCode::Overloaded, ErrorCode::Unavailable, ErrorCode::RateLimited, ErrorCode::OutcomeUnknown];
    codes.into_iter().any(|code| error.has_code(code))
}

pub(crate) fn is_temporary(error: &AdminError) -> bool {
    matches!(error, AdminError::Connect { .. } | AdminError::Timeout { .. } | AdminError::Http { .. })
        || is_refused_for_now(error)
}
