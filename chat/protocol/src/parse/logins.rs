//! Requests about passwords and mail addresses, and the search for users and groups.

use super::checks::{check_proof, check_secret, in_field};
use super::problem::Problem;
use crate::limits;
use crate::text::{self, TextError};
use crate::wire::{Password, Request};

/// Checks values beyond their types.
pub(super) fn check(request: &Request) -> Result<(), Problem> {
    match request {
        Request::ChangePassword { password, new, proof } => {
            check_proof(proof.as_deref())?;
            check_password("password", password)?;
            check_password("new", new)?;
        }
        Request::ChangeFactors { password, proof, .. } => {
            check_proof(proof.as_deref())?;
            check_password("password", password)?;
        }
        Request::FindPeople { text, browse: true, .. } | Request::FindGroups { text, browse: true, .. }
            if text.is_empty() => {}
        Request::FindPeople { text, .. } | Request::FindGroups { text, .. } => {
            in_field("text", if text.trim().is_empty() { Err(TextError::Empty) } else { Ok(()) })?;
            in_field("text", text::check_long(text, limits::FIND_TEXT_BYTES))?;
        }
        Request::SetMailAddress { address, auth, proof } => {
            let address = address.as_deref().map_or(Ok(()), |address| text::check_long(address, limits::ADDRESS_BYTES));
            in_field("address", address)?;
            check_secret("auth", auth)?;
            check_proof(proof.as_deref())?;
        }
        _ => {}
    }
    Ok(())
}

/// The rules for a new password are checked when it is hashed.
fn check_password(field: &'static str, password: &Password) -> Result<(), Problem> {
    let len = password.0.len();
    let max = limits::PASSWORD_BYTES_MAX;
    in_field(field, if len > max { Err(TextError::TooLong { len, max }) } else { Ok(()) })
}
