//! Checks of field values beyond their types. Errors name the field.

use super::problem::Problem;
use crate::body::check_body;
use crate::ids::UserId;
use crate::limits;
use crate::text::TextError;
use crate::wire::{Body, Credentials, Mentions};

/// Checks the length of a proof of work.
pub(super) fn check_proof(proof: Option<&str>) -> Result<(), Problem> {
    if proof.is_none_or(|proof| proof.len() <= limits::PROOF_BYTES) {
        return Ok(());
    }
    Err(Problem::Field { field: "proof", message: format!("it has at most {} bytes", limits::PROOF_BYTES) })
}

pub(super) fn in_field(field: &'static str, checked: Result<(), TextError>) -> Result<(), Problem> {
    checked.map_err(|error| Problem::Field { field, message: error.to_string() })
}

pub(super) fn check_message_body(body: &Body) -> Result<(), Problem> {
    check_body(body).map_err(|error| Problem::Field { field: "body", message: error.to_string() })
}

/// Checks a message that is sent now or later.
pub(super) fn check_message(
    body: &Body,
    only_to: &[UserId],
    expires_in_ms: Option<u64>,
    mentions: &Mentions,
) -> Result<(), Problem> {
    check_message_body(body)?;
    check_count("only_to", only_to, limits::TARGET_USERS)?;
    check_expiry(expires_in_ms)?;
    check_count("mentions", &mentions.users, limits::MENTION_USERS)?;
    check_count("mentions", &mentions.roles, limits::MENTION_ROLES)
}

pub(super) fn check_metadata(request: &crate::wire::Request) -> Result<(), Problem> {
    let metadata = match request {
        crate::wire::Request::Send { metadata, .. } => metadata.as_ref(),
        crate::wire::Request::Schedule { message, .. } => message.metadata.as_ref(),
        _ => None,
    };
    let checked = metadata.map_or(Ok(()), crate::metadata::Metadata::check);
    checked.map_err(|error| Problem::Field { field: "metadata", message: error.to_string() })
}

fn check_expiry(expires_in_ms: Option<u64>) -> Result<(), Problem> {
    let allowed = limits::EXPIRY_MS_MIN..=limits::EXPIRY_MS_MAX;
    if expires_in_ms.is_none_or(|ms| allowed.contains(&ms)) {
        return Ok(());
    }
    let message = format!("it must be between {} and {}", allowed.start(), allowed.end());
    Err(Problem::Field { field: "expires_in_ms", message })
}

pub(super) fn check_count(field: &'static str, items: &[impl Sized], max: usize) -> Result<(), Problem> {
    let len = items.len();
    if len > max { Err(Problem::TooMany { field, len, max }) } else { Ok(()) }
}

/// Limits the bytes that are hashed or verified before the user is authenticated. The minimum length of a password is
/// checked when it is set.
pub(super) fn check_secret(field: &'static str, auth: &Credentials) -> Result<(), Problem> {
    let (len, max) = match auth {
        Credentials::Password { password, .. } => (password.len(), limits::PASSWORD_BYTES_MAX),
        Credentials::NewPassword { password, new, .. } => (password.len().max(new.len()), limits::PASSWORD_BYTES_MAX),
        Credentials::Stay { secret, .. } => (secret.len(), limits::STAY_SECRET_BYTES),
        Credentials::Token(token) => (token.len(), limits::TOKEN_BYTES),
        Credentials::Provider { ticket, verifier, .. } => (ticket.len().max(verifier.len()), limits::TICKET_BYTES),
    };
    in_field(field, if len > max { Err(TextError::TooLong { len, max }) } else { Ok(()) })
}
