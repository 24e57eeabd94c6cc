//! Requests about consent and about the user's own data.

use super::checks::{check_proof, check_secret};
use super::problem::Problem;
use crate::privacy::is_language;
use crate::wire::Request;
use crate::wire::privacy::parse_hash;

fn check_field(field: &'static str, is_valid: bool, message: &str) -> Result<(), Problem> {
    if is_valid { Ok(()) } else { Err(Problem::Field { field, message: message.to_owned() }) }
}

/// Checks values beyond their types.
pub(super) fn check(request: &Request) -> Result<(), Problem> {
    match request {
        Request::Consent { sha256, language, .. } => {
            check_field("sha256", parse_hash(sha256).is_some(), "it must be 64 hexadecimal digits")?;
            check_field("language", is_language(language), "it must be a language tag such as en or zh-Hans")?;
        }
        Request::AskRight { right, auth, proof: work, .. } => {
            let message = "it needs a text of 1 to 2048 bytes, or optional groups (C2 to C8)";
            check_field("right", right.is_valid(), message)?;
            check_secret("auth", auth)?;
            check_proof(work.as_deref())?;
        }
        _ => {}
    }
    Ok(())
}
