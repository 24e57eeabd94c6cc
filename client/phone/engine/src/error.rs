//! The one kind of error that apps see.

use std::fmt::Display;

pub use campanile_views::ServiceError as ChatError;

pub(crate) fn invalid_input(why: impl Display) -> ChatError {
    ChatError::new("invalid_input", 0, why.to_string())
}

pub(crate) fn logged_out() -> ChatError {
    ChatError::new("logged_out", 4507, "You logged out.")
}
