//! Requests about groups, except those that create groups or change members.

use super::checks::in_field;
use super::problem::Problem;
use crate::group::{ChangeError, check_code};
use crate::limits;
use crate::text;
use crate::wire::Request;

/// Checks values beyond their types.
pub(super) fn check(request: &Request) -> Result<(), Problem> {
    match request {
        Request::ChangeGroup { change, .. } => {
            change.check().map_err(|error: ChangeError| invalid_field("change", error))
        }
        Request::Ban { duration_ms: Some(ms), .. } | Request::Mute { duration_ms: Some(ms), .. } => {
            check_range("duration_ms", *ms, limits::SENTENCE_MS_MAX)
        }
        Request::SetNickname { nickname: Some(nickname), .. } => in_field("nickname", text::check_name(nickname)),
        Request::AddInvite { code, life_ms, uses, .. } => {
            check_code(code).map_err(|error| invalid_field("code", error))?;
            check_range("life_ms", *life_ms, limits::INVITE_LIFE_MS_MAX)?;
            check_range("uses", u64::from(*uses), u64::from(u32::MAX))
        }
        Request::Join { invite: Some(code), .. } | Request::RevokeInvite { code, .. } => {
            check_code(code).map_err(|error| invalid_field("invite", error))
        }
        Request::Join { text, .. } if !text.is_empty() => {
            in_field("text", text::check_long(text, limits::REQUEST_TEXT_BYTES))
        }
        Request::SetLive { rate: Some(rate), .. } => check_range("rate", (*rate).into(), limits::LIVE_RATE_MAX.into()),
        Request::LikeRoom { count: Some(count), .. } => {
            check_range("count", (*count).into(), limits::LIVE_LIKES_PER_S.into())
        }
        _ => Ok(()),
    }
}

fn invalid_field(field: &'static str, error: impl std::fmt::Display) -> Problem {
    Problem::Field { field, message: error.to_string() }
}

fn check_range(field: &'static str, value: u64, max: u64) -> Result<(), Problem> {
    if (1..=max).contains(&value) { Ok(()) } else { Err(invalid_field(field, format!("it is from 1 to {max}"))) }
}
