//! Parses a client's text into a valid request, or returns an error that names the invalid field.
//!
//! Parsing has two steps: JSON with limits ([`strict`]), then field by field, so that errors name the field. The
//! `Deserialize` derive of `wire::ClientFrame` gives the same frames, which a test checks. `plain_text` reads the most
//! frequent frame in one step.

use crate::body::tidy_body;
use crate::group::GroupChange;
use crate::ids::ClientMsgId;
use crate::limits;
use crate::text::{self, TextError};
use crate::wire::{ClientFrame, Credentials, Request};

mod arrangement;
mod checks;
mod fields;
mod group;
mod later;
mod logins;
mod mend;
mod plain_text;
mod polls;
mod privacy;
mod problem;
mod search;
pub(crate) mod strict;
mod thread;
mod user;

use checks::{check_count, check_expiry, check_message_body, check_secret, in_field};
use fields::{Fields, without_secret};

pub use mend::replace_lone_surrogates;
pub use problem::{ParseError, Problem};

/// Parses one client frame and checks its values. Unknown fields are ignored.
pub fn parse_frame(text: &str) -> Result<ClientFrame, ParseError> {
    let ClientFrame { id, request } = plain_text::read(text).map_or_else(|| read_fields(text), Ok)?;
    let request = validate(normalize(request));
    request.map(|request| ClientFrame { id, request }).map_err(|problem| ParseError { re: Some(id), problem })
}

/// Reads any frame, field by field.
fn read_fields(text: &str) -> Result<ClientFrame, ParseError> {
    let mut fields = match mend::read_mended(text, strict::parse_object) {
        Ok(fields) => Fields(fields),
        Err(problem) => return Err(ParseError { re: frame_id(text), problem }),
    };
    let id: u64 = fields.required("id").map_err(|problem| ParseError { re: None, problem })?;
    let request = parse_request(&mut fields);
    request.map(|request| ClientFrame { id, request }).map_err(|problem| ParseError { re: Some(id), problem })
}

/// Reads the id of a refused frame, for the error's `re`.
pub fn frame_id(text: &str) -> Option<u64> {
    mend::read_mended(text, |json| strict::read_id(json).ok_or(())).ok()
}

/// Reads the `client_msg_id` of a refused `send` frame.
pub fn frame_message(text: &str) -> Option<ClientMsgId> {
    mend::read_mended(text, |json| strict::read_message_id(json).ok_or(())).ok()
}

fn parse_request(fields: &mut Fields) -> Result<Request, Problem> {
    let kind: String = fields.required("type")?;
    Ok(match kind.as_str() {
        "login" => Request::Login {
            auth: fields.required("auth").map_err(without_secret)?,
            device: fields.required("device")?,
            proof: fields.optional("proof")?,
            stay: fields.or_default("stay")?,
            threads: fields.or_default("threads")?,
            factor: fields.optional("factor").map_err(logins::without_code)?,
        },
        "resume" => Request::Resume {
            have: fields.or_default("have")?,
            items: fields.or_default("items")?,
            since_ms: fields.optional("since_ms")?,
        },
        "send" => Request::Send {
            to: fields.required("to")?,
            client_msg_id: fields.required("client_msg_id")?,
            body: fields.required("body")?,
            reply_to: fields.optional("reply_to")?,
            mentions: fields.or_default("mentions")?,
            forwarded: fields.optional("forwarded")?,
            only_to: fields.or_default("only_to")?,
            expires_in_ms: fields.optional("expires_in_ms")?,
            burn: fields.or_default("burn")?,
            after: fields.optional("after")?,
            thread: fields.optional("thread")?,
        },
        "create_group" => Request::CreateGroup {
            group: fields.required("group")?,
            name: fields.required("name")?,
            members: fields.or_default("members")?,
            kind: fields.or_default("kind")?,
        },
        "join" => Request::Join {
            group: fields.required("group")?,
            invite: fields.optional("invite")?,
            text: fields.or_default("text")?,
        },
        "leave" => Request::Leave { group: fields.required("group")? },
        "invite" => Request::Invite { group: fields.required("group")?, users: fields.required("users")? },
        "kick" => Request::Kick { group: fields.required("group")?, user: fields.required("user")? },
        "members" => Request::Members {
            group: fields.required("group")?,
            after: fields.optional("after")?,
            limit: fields.optional("limit")?,
            read: fields.or_default("read")?,
        },
        "read" => Request::Read { conversation: fields.required("conversation")?, seq: fields.required("seq")? },
        "history" => Request::History {
            conversation: fields.required("conversation")?,
            after: fields.or_default("after")?,
            before: fields.optional("before")?,
            limit: fields.optional("limit")?,
            read: fields.or_default("read")?,
        },
        "conversations" => Request::Conversations {
            after: fields.optional("after")?,
            limit: fields.optional("limit")?,
            read: fields.or_default("read")?,
        },
        "ping" => Request::Ping,
        "logout" => Request::Logout,
        other => {
            if let Some(request) = later::parse_request(other, fields)? {
                return Ok(request);
            }
            if let Some(request) = logins::parse_request(other, fields)? {
                return Ok(request);
            }
            if let Some(request) = thread::parse_request(other, fields)? {
                return Ok(request);
            }
            if let Some(request) = polls::parse_request(other, fields)? {
                return Ok(request);
            }
            if let Some(request) = arrangement::parse_request(other, fields)? {
                return Ok(request);
            }
            match (
                user::parse_request(other, fields)?,
                group::parse_request(other, fields)?,
                privacy::parse_request(other, fields)?,
            ) {
                (Some(request), ..) | (None, Some(request), _) | (None, None, Some(request)) => request,
                (None, None, None) => return parse_message_request(&kind, fields),
            }
        }
    })
}

/// Parses a request about existing messages.
fn parse_message_request(kind: &str, fields: &mut Fields) -> Result<Request, Problem> {
    Ok(match kind {
        "edit" => Request::Edit {
            conversation: fields.required("conversation")?,
            seq: fields.required("seq")?,
            client_msg_id: fields.required("client_msg_id")?,
            body: fields.required("body")?,
        },
        "recall" => Request::Recall { conversation: fields.required("conversation")?, seq: fields.required("seq")? },
        "react" => Request::React {
            conversation: fields.required("conversation")?,
            seq: fields.required("seq")?,
            reaction: fields.required("reaction")?,
            on: fields.required("on")?,
        },
        "pin" => Request::Pin {
            conversation: fields.required("conversation")?,
            seq: fields.required("seq")?,
            on: fields.required("on")?,
        },
        "delete_for_me" => Request::DeleteForMe {
            conversation: fields.required("conversation")?,
            first: fields.required("first")?,
            last: fields.required("last")?,
        },
        "pins" => Request::Pins { conversation: fields.required("conversation")?, read: fields.or_default("read")? },
        "search" => search::parse_request(fields)?,
        _ => return Err(Problem::UnknownType { found: kind.chars().take(limits::ID_BYTES).collect() }),
    })
}

/// Normalizes line ends and emoji in texts of the user.
fn normalize(mut request: Request) -> Request {
    match &mut request {
        Request::Send { body, .. } | Request::Edit { body, .. } => tidy_body(body),
        Request::React { reaction, .. } => text::tidy_reaction(reaction),
        Request::Join { text, .. } | Request::Stream { text, .. } | Request::AskContact { text, .. } => {
            text::tidy(text)
        }
        Request::Mark { draft: Some(text), .. } | Request::DescribeContact { remark: text, .. } => text::tidy(text),
        Request::ChangeGroup { change: GroupChange::Announcement(text), .. } => text::tidy(text),
        _ => {}
    }
    request
}

/// Checks values beyond their types.
fn validate(request: Request) -> Result<Request, Problem> {
    match &request {
        Request::Login { auth, device, proof, .. } => {
            check_secret("auth", auth)?;
            checks::check_proof(proof.as_deref())?;
            in_field("device", text::check_label(&device.platform))?;
            in_field("device", text::check_label(&device.name))?;
        }
        Request::Refresh { token } => check_secret("token", &Credentials::Token(token.0.clone()))?,
        Request::Send { body, mentions, only_to, expires_in_ms, .. } => {
            check_message_body(body)?;
            check_count("only_to", only_to, limits::TARGET_USERS)?;
            check_expiry(*expires_in_ms)?;
            check_count("mentions", &mentions.users, limits::MENTION_USERS)?;
            check_count("mentions", &mentions.roles, limits::MENTION_ROLES)?;
        }
        Request::Edit { body, .. } => check_message_body(body)?,
        Request::Search { query, .. } => in_field("text", query.check_text())?,
        Request::React { reaction, .. } => in_field("reaction", text::check_reaction(reaction))?,
        Request::CreateGroup { name, members, .. } => {
            in_field("name", text::check_name(name))?;
            check_count("members", members, limits::INVITE_USERS)?;
        }
        Request::Invite { users, .. } => {
            in_field("users", if users.is_empty() { Err(TextError::Empty) } else { Ok(()) })?;
            check_count("users", users, limits::INVITE_USERS)?;
        }
        Request::SubscribePresence { users } | Request::UnsubscribePresence { users } => {
            check_count("users", users, limits::PRESENCE_USERS)?;
        }
        Request::Signal { body, .. } => {
            let len = body.bytes();
            let max = limits::SIGNAL_BYTES;
            in_field("body", if len > max { Err(TextError::TooLong { len, max }) } else { Ok(()) })?;
        }
        other if user::check(other)? || privacy::check(other)? || logins::check(other)? => {}
        other if arrangement::check(other)? => {}
        other => group::check(other)?,
    }
    Ok(request)
}

#[cfg(test)]
mod mangled_tests;
#[cfg(test)]
mod tests;
