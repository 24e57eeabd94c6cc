//! Requests about passwords, devices and unusual logins, and the search for users and groups.

use super::checks::{check_proof, check_secret, in_field};
use super::fields::{Fields, without_secret};
use super::problem::Problem;
use super::user::without_text;
use crate::limits;
use crate::text::{self, TextError};
use crate::wire::{Password, Request};

/// Parses a request of this type. Returns none if another module has the type.
pub(super) fn parse_request(kind: &str, fields: &mut Fields) -> Result<Option<Request>, Problem> {
    Ok(Some(match kind {
        "change_password" => Request::ChangePassword {
            password: fields.required("password").map_err(without_text)?,
            new: fields.required("new").map_err(without_text)?,
            proof: fields.optional("proof")?,
        },
        "allow_device" => Request::AllowDevice { device: fields.required("device")? },
        "find_people" => Request::FindPeople { text: fields.required("text")?, limit: fields.optional("limit")? },
        "find_groups" => Request::FindGroups { text: fields.required("text")?, limit: fields.optional("limit")? },
        "login_questions" => Request::LoginQuestions,
        "answer_login_question" => {
            Request::AnswerLoginQuestion { question: fields.required("question")?, mine: fields.required("mine")? }
        }
        "get_account" => Request::GetAccount,
        "get_factors" => Request::GetFactors,
        "prepare_factor" => Request::PrepareFactor { kind: fields.required("kind")? },
        "change_factors" => Request::ChangeFactors {
            change: fields.required("change").map_err(without_code)?,
            password: fields.required("password").map_err(without_text)?,
            factor: fields.optional("factor").map_err(without_code)?,
            proof: fields.optional("proof")?,
        },
        "set_mail_address" => Request::SetMailAddress {
            address: fields.optional("address")?,
            auth: fields.required("auth").map_err(without_secret)?,
            proof: fields.optional("proof")?,
        },
        _ => return Ok(None),
    }))
}

/// Checks values beyond their types. Returns false if another module has the request.
pub(super) fn check(request: &Request) -> Result<bool, Problem> {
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
        _ => return Ok(false),
    }
    Ok(true)
}

/// Replaces serde's message, because it quotes the invalid value, which may be a code or a secret.
pub(super) fn without_code(problem: Problem) -> Problem {
    match problem {
        Problem::Field { field, .. } => {
            Problem::Field { field, message: "its form is not one of docs/build/second-factor.md".to_owned() }
        }
        other => other,
    }
}

/// The rules for a new password are checked when it is hashed.
fn check_password(field: &'static str, password: &Password) -> Result<(), Problem> {
    let len = password.0.len();
    let max = limits::PASSWORD_BYTES_MAX;
    in_field(field, if len > max { Err(TextError::TooLong { len, max }) } else { Ok(()) })
}
