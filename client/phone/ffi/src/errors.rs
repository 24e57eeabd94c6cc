//! Turns failures around the engine into the one type of error that apps see.

use std::fmt::Display;
use std::panic::{AssertUnwindSafe, catch_unwind};

use campanile_engine::ChatError;
use campanile_store::StoreError;

/// An error that does not come from the service, and so has no code.
pub(crate) fn local_error(name: &str, message: impl Display) -> ChatError {
    ChatError::new(name, 0, message.to_string())
}

pub(crate) fn invalid_input(message: impl Display) -> ChatError {
    local_error("invalid_input", message)
}

pub(crate) fn store_error(error: StoreError) -> ChatError {
    let name = match error {
        StoreError::WrongKey => "wrong_key",
        StoreError::WrongAccount => "wrong_account",
        StoreError::Damaged { .. } => "store_damaged",
        StoreError::Newer { .. } => "store_newer",
        StoreError::InUse => "store_in_use",
        StoreError::DiskFull => "disk_full",
        _ => "store_failed",
    };
    local_error(name, error)
}

/// A panic that reached the caller would end the app.
pub(crate) fn catching_panics<T>(work: impl FnOnce() -> Result<T, ChatError>) -> Result<T, ChatError> {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|panic| {
        let cause = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref::<&str>().copied());
        let cause = cause.unwrap_or("its cause is unknown");
        Err(local_error("panic", format!("the library has met a bug, and keeps what was stored before: {cause}")))
    })
}
