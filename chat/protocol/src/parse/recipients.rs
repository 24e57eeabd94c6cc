//! Finds mistakes in `only_to`, and in the fields that limit a message's lifetime. Unknown fields are ignored, so each
//! mistake would show a message to the whole group, or keep it.

use serde_json::{Map, Value};

use super::problem::Problem;
use super::{mend, strict};
use crate::wire::{Request, Target};

const FIELD: &str = "only_to";
const MISSPELLED: &str = "the field must be spelled exactly so";
const MISPLACED: &str = "it has no effect inside another field: put it beside `body` in a new message";

/// The message of the error for [`is_empty_list`].
pub const EMPTY_LIST: &str = "only_to: the list is empty: name a user, or leave the field out to reach all members";

/// Refuses recipients in a place or a spelling in which a request of this `type` would ignore them.
pub(super) fn check_frame(kind: &str, frame: &Map<String, Value>) -> Result<(), Problem> {
    match kind {
        "send" => check_message(frame),
        "schedule" => {
            refuse_in(frame, None, "it belongs in `message`")?;
            frame.get("message").and_then(Value::as_object).map_or(Ok(()), check_message)
        }
        "edit" => refuse_in(frame, None, "an edit cannot change who reads a message").and_then(|()| check_body(frame)),
        "stream" | "signal" => refuse_in(frame, None, "this request reaches all members"),
        _ => Ok(()),
    }
}

/// Refuses a message in JSON whose recipients are misspelled or inside its `body`. Few messages are parsed for that.
pub fn check_json(json: &[u8]) -> Result<(), Problem> {
    if !may_have_field(json) {
        return Ok(());
    }
    // The caller's own parser reports all other faults.
    mend::read_mended(&String::from_utf8_lossy(json), |text| serde_json::from_str(text))
        .map_or(Ok(()), |message| check_message(&message))
}

/// Looks for a key with one of the words, because many texts have them too.
fn may_have_field(json: &[u8]) -> bool {
    let parts = || json.split(|byte| *byte == b'"');
    let has_word = |part: &[u8]| {
        part.windows(4).any(|word| [b"only", b"expi", b"burn"].iter().any(|start| word.eq_ignore_ascii_case(*start)))
    };
    parts().zip(parts().skip(1)).any(|(part, next)| next.trim_ascii_start().starts_with(b":") && has_word(part))
}

fn check_message(message: &Map<String, Value>) -> Result<(), Problem> {
    for (field, letters) in [("expires_in_ms", "expiresinms"), ("burn", "burn")] {
        let is_set = |value: &Value| !value.is_null() && value != false && value != 0;
        let is_in = |fields| spelled(fields, letters).any(|(_, value)| is_set(value));
        let message = match message.get(field).is_some_and(is_set) {
            false if is_in(message) => MISSPELLED,
            // Other objects, such as a profile's fields, have an app's own keys.
            false if message.get("body").and_then(Value::as_object).is_some_and(is_in) => MISPLACED,
            _ => continue,
        };
        return Err(Problem::Field { field, message: message.to_owned() });
    }
    // Beside the real list, a copy does no harm.
    if message.get(FIELD).is_some_and(names_somebody) {
        return Ok(());
    }
    refuse_in(message, Some(FIELD), MISSPELLED).and_then(|()| check_body(message))
}

fn check_body(request: &Map<String, Value>) -> Result<(), Problem> {
    inner_objects(request).try_for_each(|fields| refuse_in(fields, None, MISPLACED))
}

/// Such as `body` and `mentions`. An app's own data lies deeper.
fn inner_objects(message: &Map<String, Value>) -> impl Iterator<Item = &Map<String, Value>> {
    message.values().filter_map(Value::as_object)
}

/// The values of all fields that are `only_to` in some spelling.
fn spellings(fields: &Map<String, Value>) -> impl Iterator<Item = (&String, &Value)> {
    spelled(fields, "onlyto")
}

fn spelled<'a>(fields: &'a Map<String, Value>, letters: &'a str) -> impl Iterator<Item = (&'a String, &'a Value)> {
    fields.iter().filter(|(name, _)| {
        name.bytes().filter(u8::is_ascii_alphanumeric).map(|letter| letter.to_ascii_lowercase()).eq(letters.bytes())
    })
}

fn refuse_in(fields: &Map<String, Value>, except: Option<&str>, message: &str) -> Result<(), Problem> {
    match spellings(fields).any(|(name, value)| Some(name.as_str()) != except && names_somebody(value)) {
        true => Err(Problem::Field { field: FIELD, message: message.to_owned() }),
        false => Ok(()),
    }
}

fn names_somebody(value: &Value) -> bool {
    !value.is_null() && !mend::is_empty(value)
}

/// Returns true if the frame `text` has a group message with an empty list of recipients. Its parsed `request` does not show
/// that.
pub fn is_empty_list(request: &Request, text: &str) -> bool {
    let (to, only_to) = match request {
        Request::Send { to, only_to, .. } => (to, only_to),
        Request::Schedule { message, .. } => (&message.to, &message.only_to),
        _ => return false,
    };
    matches!(to, Target::Group(_)) && only_to.is_empty() && has_empty_list(text.as_bytes())
}

/// Returns true if a message in JSON, or the `message` in it, has an empty list of recipients in any place or spelling.
pub fn has_empty_list(json: &[u8]) -> bool {
    let is_in = |message: &Map<String, Value>| {
        let mut lists = inner_objects(message).chain([message]).flat_map(spellings);
        lists.any(|(_, value)| mend::is_empty(value))
    };
    may_have_field(json)
        && mend::read_mended(&String::from_utf8_lossy(json), strict::parse_object)
            .is_ok_and(|frame| is_in(&frame) || frame.get("message").and_then(Value::as_object).is_some_and(is_in))
}

#[cfg(test)]
mod tests {
    use super::may_have_field;

    #[test]
    fn own_keys_of_an_app_may_be_named_like_a_lifetime() {
        assert!(super::check_json(br#"{"fields": {"burn": "yes"}, "body": {"data": {"burn": true}}}"#).is_ok());
    }

    #[test]
    fn second_parse_needs_a_key_with_the_word() {
        assert!(may_have_field(b"{\"Only-To\"\n : []}"));
        assert!(!may_have_field(br#"{"text": "only to you", "to": "bob"}"#));
    }
}
