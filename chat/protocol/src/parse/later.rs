//! Requests about scheduled messages, reminders and saved messages.

use super::checks::{check_count, check_expiry, check_message_body, in_field};
use super::fields::Fields;
use super::problem::Problem;
use crate::body::tidy_body;
use crate::wire::{Request, ScheduledMessage};
use crate::{limits, text};

/// Parses a request of this type, and checks its values. Returns none if another module has the type. The node checks
/// times, because it has the clock and the zones.
pub(super) fn parse_request(kind: &str, fields: &mut Fields) -> Result<Option<Request>, Problem> {
    Ok(Some(match kind {
        "schedule" => Request::Schedule {
            later_id: fields.required("later_id")?,
            when: fields.required("when")?,
            message: message(fields)?,
            replace: fields.or_default("replace")?,
        },
        "remind" => Request::Remind {
            later_id: fields.required("later_id")?,
            when: fields.required("when")?,
            conversation: fields.required("conversation")?,
            seq: fields.required("seq")?,
            note: note(fields)?,
            replace: fields.or_default("replace")?,
        },
        "withdraw_later" => Request::WithdrawLater { later_id: fields.required("later_id")? },
        "later" => Request::Later { after: fields.optional("after")?, limit: fields.optional("limit")? },
        "save" => Request::Save {
            client_msg_id: fields.required("client_msg_id")?,
            conversation: fields.required("conversation")?,
            seq: fields.required("seq")?,
            note: note(fields)?,
        },
        "saved" => Request::Saved { before: fields.optional("before")?, limit: fields.optional("limit")? },
        _ => return Ok(None),
    }))
}

fn message(fields: &mut Fields) -> Result<Box<ScheduledMessage>, Problem> {
    let mut message: Box<ScheduledMessage> = fields.required("message")?;
    tidy_body(&mut message.body);
    check_message_body(&message.body)?;
    check_count("only_to", &message.only_to, limits::TARGET_USERS)?;
    check_expiry(message.expires_in_ms)?;
    check_count("mentions", &message.mentions.users, limits::MENTION_USERS)?;
    check_count("mentions", &message.mentions.roles, limits::MENTION_ROLES)?;
    Ok(message)
}

fn note(fields: &mut Fields) -> Result<String, Problem> {
    let mut note: String = fields.or_default("note")?;
    text::tidy(&mut note);
    if !note.is_empty() {
        in_field("note", text::check_long(&note, limits::LATER_NOTE_BYTES))?;
    }
    Ok(note)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::parse::parse_frame;

    const ID: &str = "01936f3e-7c00-7000-8000-00000000000b";

    fn refusal(frame: Value) -> String {
        parse_frame(&frame.to_string()).unwrap_err().to_string()
    }

    #[test]
    fn a_scheduled_message_is_checked_like_one_that_is_sent() {
        let schedule = |text: &str, expires_in_ms: u64| {
            let body = json!({ "kind": "text", "text": text });
            let message = json!({ "to": { "user": "bob" }, "body": body, "expires_in_ms": expires_in_ms });
            json!({ "id": 1, "type": "schedule", "later_id": ID, "when": { "at_ms": 5 }, "message": message })
        };
        assert!(parse_frame(&schedule("a\r\nb", 1_000).to_string()).is_ok());
        assert!(refusal(schedule(" ", 1_000)).contains("`body`"));
        assert!(refusal(schedule("hi", 5)).contains("`expires_in_ms`"));
        let note = "x".repeat(crate::limits::LATER_NOTE_BYTES + 1);
        let save =
            json!({ "id": 1, "type": "save", "client_msg_id": ID, "conversation": "p:a:b", "seq": 1, "note": note });
        assert!(refusal(save).contains("`note`"));
    }
}
