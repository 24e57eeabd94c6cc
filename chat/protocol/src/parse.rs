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
use crate::wire::{ClientFrame, Credentials, FieldReader, Mentions, Request, SignalBody};

mod arrangement;
mod checks;
mod error_path;
mod fields;
mod group;
mod logins;
mod mend;
mod plain_text;
mod plain_words;
mod privacy;
mod problem;
pub mod recipients;
pub(crate) mod strict;
mod user;

use checks::{check_count, check_message, check_message_body, check_secret, in_field};
use fields::Fields;

pub use mend::replace_lone_surrogates;
pub use plain_words::plain_error;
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

/// Reads the `mentions` of an `edit` frame. [`Request::Edit`] has no field for them, because programs write literals of it.
pub fn edit_mentions(text: &str) -> Result<Option<Mentions>, Problem> {
    let mentions: Option<Mentions> = Fields(mend::read_mended(text, strict::parse_object)?).optional("mentions")?;
    if let Some(mentions) = &mentions {
        check_count("mentions", &mentions.users, limits::MENTION_USERS)?;
        check_count("mentions", &mentions.roles, limits::MENTION_ROLES)?;
    }
    Ok(mentions)
}

fn parse_request(fields: &mut Fields) -> Result<Request, Problem> {
    let kind: String = fields.required("type")?;
    recipients::check_frame(&kind, &fields.0)?;
    Request::read(&kind, fields)?
        .ok_or_else(|| Problem::UnknownType { found: kind.chars().take(limits::ID_BYTES).collect() })
}

/// Normalizes line ends and emoji in texts of the user.
fn normalize(mut request: Request) -> Request {
    match &mut request {
        Request::Send { body, .. } | Request::Edit { body, .. } => tidy_body(body),
        Request::Schedule { message, .. } => tidy_body(&mut message.body),
        Request::Remind { note, .. } | Request::Save { note, .. } => text::tidy(note),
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
    checks::check_metadata(&request)?;
    match &request {
        Request::Login { auth, device, proof, .. } => {
            check_secret("auth", auth)?;
            checks::check_proof(proof.as_deref())?;
            in_field("device", text::check_label(&device.platform))?;
            in_field("device", text::check_label(&device.name))?;
        }
        Request::Refresh { token } => check_secret("token", &Credentials::Token(token.0.clone()))?,
        Request::Send { body, mentions, only_to, expires_in_ms, .. } => {
            check_message(body, only_to, *expires_in_ms, mentions)?;
        }
        // The node checks times, because it has the clock and the zones.
        Request::Schedule { message, .. } => {
            check_message(&message.body, &message.only_to, message.expires_in_ms, &message.mentions)?;
        }
        Request::Remind { note, .. } | Request::Save { note, .. } if !note.is_empty() => {
            in_field("note", text::check_long(note, limits::LATER_NOTE_BYTES))?;
        }
        Request::Vote { choices, .. } if choices.len() > limits::POLL_OPTIONS => {
            let message = format!("a poll has at most {} options", limits::POLL_OPTIONS);
            return Err(Problem::Field { field: "choices", message });
        }
        Request::Edit { body, .. } => check_message_body(body)?,
        Request::Search { query, mentions: true, .. } if query.text.trim().is_empty() => {}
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
        Request::Signal { body, .. } => check_signal(body, limits::SIGNAL_BYTES)?,
        Request::CallSignal { body, .. } => check_signal(body, limits::CALL_SIGNAL_BYTES)?,
        Request::SetCallPush { token: Some(token) } => check_call_push_token(token)?,
        other => {
            let topics = [user::check, privacy::check, logins::check, arrangement::check, group::check];
            topics.iter().try_for_each(|check| check(other))?;
        }
    }
    Ok(request)
}

fn check_signal(body: &SignalBody, max: usize) -> Result<(), Problem> {
    let len = body.bytes();
    in_field("body", if len > max { Err(TextError::TooLong { len, max }) } else { Ok(()) })
}

/// The token becomes a part of an address at Apple.
fn check_call_push_token(token: &str) -> Result<(), Problem> {
    let max = limits::CALL_PUSH_TOKEN_BYTES;
    if (1..=max).contains(&token.len()) && token.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Ok(());
    }
    Err(Problem::Field { field: "token", message: format!("it must have 1 to {max} hexadecimal digits") })
}

#[cfg(test)]
mod mangled_tests;
#[cfg(test)]
mod schema_tests;
#[cfg(test)]
mod tests;
