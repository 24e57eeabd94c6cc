//! Requests about the user's own data, and others with a text of the user.

use super::checks::{check_count, in_field};
use super::problem::Problem;
use crate::limits;
use crate::text;
use crate::user::{check_contact_text, check_draft, check_profile, check_remark};
use crate::wire::Request;

/// Checks values beyond their types.
pub(super) fn check(request: &Request) -> Result<(), Problem> {
    match request {
        Request::SetProfile { profile } => in_field("profile", check_profile(profile))?,
        Request::Profiles { users } => check_count("users", users, limits::PROFILES)?,
        Request::Report { text, .. } => in_field("text", check_contact_text(text))?,
        Request::AskContact { text, .. } => in_field("text", check_contact_text(text))?,
        Request::DescribeContact { remark, tags, .. } => in_field("remark", check_remark(remark, tags))?,
        Request::Stream { text, .. } => in_field("text", text::check_long(text, limits::STREAM_BYTES))?,
        Request::LinkPreview { url } => in_field("url", text::check_long(url, limits::PREVIEW_URL_BYTES))?,
        Request::SetPush { push: Some(push), .. } => match push.problem() {
            Some(message) => return Err(Problem::Field { field: "push", message: message.to_owned() }),
            None => return Ok(()),
        },
        Request::Mark { draft: Some(draft), .. } => in_field("draft", check_draft(draft))?,
        _ => {}
    }
    Ok(())
}
