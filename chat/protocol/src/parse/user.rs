//! Requests about the user's own sessions and data, about presence and about receipts.

use super::checks::{check_count, in_field};
use super::fields::Fields;
use super::problem::Problem;
use crate::limits;
use crate::text;
use crate::user::{check_contact_text, check_draft, check_profile, check_remark};
use crate::wire::Request;

/// Parses a request of this type. Returns none if another module has the type. Long because it has an arm for each
/// request.
pub(super) fn parse_request(kind: &str, fields: &mut Fields) -> Result<Option<Request>, Problem> {
    Ok(Some(match kind {
        "refresh" => Request::Refresh { token: fields.required("token").map_err(without_text)? },
        "devices" => Request::Devices,
        "upload" => Request::Upload { size: fields.required("size")? },
        "set_push" => Request::SetPush { push: fields.optional("push")? },
        "report" => Request::Report {
            conversation: fields.required("conversation")?,
            seq: fields.required("seq")?,
            text: fields.or_default("text")?,
        },
        "download" => Request::Download {
            conversation: fields.required("conversation")?,
            seq: fields.required("seq")?,
            file: fields.required("file")?,
        },
        "revoke_logins" => Request::RevokeLogins { which: fields.required("which")? },
        "subscribe_presence" => Request::SubscribePresence { users: fields.required("users")? },
        "unsubscribe_presence" => Request::UnsubscribePresence { users: fields.required("users")? },
        "set_presence" => Request::SetPresence { state: fields.required("state")? },
        "set_privacy" => {
            let last_seen = fields.required("last_seen")?;
            Request::SetPrivacy { last_seen, online: fields.required("online")?, read: fields.optional("read")? }
        }
        "get_privacy" => Request::GetPrivacy,
        "typing" => Request::Typing { conversation: fields.required("conversation")? },
        "set_profile" => Request::SetProfile { profile: fields.required("profile")? },
        "profiles" => Request::Profiles { users: fields.required("users")? },
        "set_settings" => Request::SetSettings { settings: fields.required("settings")? },
        "sync" => Request::Sync {
            after: fields.or_default("after")?,
            limit: fields.optional("limit")?,
            list: fields.or_default("list")?,
        },
        "ask_contact" => Request::AskContact { user: fields.required("user")?, text: fields.or_default("text")? },
        "answer_contact" => {
            Request::AnswerContact { user: fields.required("user")?, accept: fields.required("accept")? }
        }
        "remove_contact" => Request::RemoveContact { user: fields.required("user")? },
        "describe_contact" => Request::DescribeContact {
            user: fields.required("user")?,
            remark: fields.or_default("remark")?,
            tags: fields.or_default("tags")?,
        },
        "block" => Request::Block { user: fields.required("user")? },
        "unblock" => Request::Unblock { user: fields.required("user")? },
        "mark" => Request::Mark {
            conversation: fields.required("conversation")?,
            pinned: fields.optional("pinned")?,
            muted_until_ms: fields.optional("muted_until_ms")?,
            unread: fields.optional("unread")?,
            draft: fields.optional("draft")?,
        },
        "delivered" => {
            Request::Delivered { conversation: fields.required("conversation")?, seq: fields.required("seq")? }
        }
        "readers" => Request::Readers {
            conversation: fields.required("conversation")?,
            seq: fields.required("seq")?,
            after: fields.optional("after")?,
            limit: fields.optional("limit")?,
        },
        "stream" => Request::Stream {
            to: fields.required("to")?,
            client_msg_id: fields.required("client_msg_id")?,
            offset: fields.required("offset")?,
            text: fields.required("text")?,
        },
        "recent_conversations" => Request::RecentConversations {
            cursor: fields.optional("cursor")?,
            shelf: fields.optional("shelf")?,
            folder: fields.optional("folder")?,
            limit: fields.optional("limit")?,
            read: fields.or_default("read")?,
        },
        "unread_total" => Request::UnreadTotal,
        "link_preview" => Request::LinkPreview { url: fields.required("url")? },
        "signal" => Request::Signal { to: fields.required("to")?, body: fields.required("body")? },
        _ => return Ok(None),
    }))
}

/// Checks values beyond their types. Returns false if another module has the request.
pub(super) fn check(request: &Request) -> Result<bool, Problem> {
    match request {
        Request::SetProfile { profile } => in_field("profile", check_profile(profile))?,
        Request::Profiles { users } => check_count("users", users, limits::PROFILES)?,
        Request::Report { text, .. } => in_field("text", check_contact_text(text))?,
        Request::AskContact { text, .. } => in_field("text", check_contact_text(text))?,
        Request::DescribeContact { remark, tags, .. } => in_field("remark", check_remark(remark, tags))?,
        Request::Stream { text, .. } => in_field("text", text::check_long(text, limits::STREAM_BYTES))?,
        Request::LinkPreview { url } => in_field("url", text::check_long(url, limits::PREVIEW_URL_BYTES))?,
        Request::SetPush { push: Some(push) } => match push.problem() {
            Some(message) => return Err(Problem::Field { field: "push", message: message.to_owned() }),
            None => return Ok(true),
        },
        Request::Mark { draft: Some(draft), .. } => in_field("draft", check_draft(draft))?,
        _ => return Ok(false),
    }
    Ok(true)
}

/// Replaces serde's message, because it quotes the invalid value, which may be a secret.
pub(super) fn without_text(problem: Problem) -> Problem {
    match problem {
        Problem::Field { field, .. } => Problem::Field { field, message: "it must be a string".to_owned() },
        other => other,
    }
}
