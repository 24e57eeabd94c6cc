//! Says what is wrong with a value in the words of JSON, and shows the right form.

use std::any::TypeId;

use crate::group::GroupChange;
use crate::privacy::Right;
use crate::user::{Profile, UserSettings};
use crate::wire::{
    Body, Device, DueTime, Forwarded, Mentions, Position, PushTarget, Revoked, ScheduledMessage, SignalBody, Target,
};

/// A right value for each type of a field that has objects.
pub(super) fn example(field_type: TypeId) -> Option<&'static str> {
    let examples = [
        (TypeId::of::<Body>(), r#"{"kind":"text","text":"Hello"}"#),
        (TypeId::of::<Target>(), r#"{"user":"bob"}"#),
        (TypeId::of::<Mentions>(), r#"{"users":["bob"]}"#),
        (TypeId::of::<Forwarded>(), r#"{"from":"bob","conversation":"p:alice:bob","seq":7}"#),
        (TypeId::of::<Device>(), r#"{"id":"laptop-1","platform":"web"}"#),
        (TypeId::of::<Vec<Position>>(), r#"[{"conversation":"p:alice:bob","seq":7}]"#),
        (TypeId::of::<SignalBody>(), r#"{"any":"JSON"}"#),
        (TypeId::of::<GroupChange>(), r#"{"name":"Team"}"#),
        (TypeId::of::<Profile>(), r#"{"name":"Alice"}"#),
        (TypeId::of::<UserSettings>(), r#"{"strangers":"may_ask"}"#),
        (TypeId::of::<Revoked>(), r#"{"device":"laptop-1"}"#),
        (TypeId::of::<Right>(), r#"{"scope":["C8"]}"#),
        (TypeId::of::<DueTime>(), r#"{"at_ms":1806195600000}"#),
        (TypeId::of::<PushTarget>(), r#"{"carrier":"fcm","token":"abc"}"#),
        (TypeId::of::<Box<ScheduledMessage>>(), r#"{"to":{"user":"bob"},"body":{"kind":"text","text":"Hello"}}"#),
    ];
    examples.into_iter().find_map(|(known, example)| (known == field_type).then_some(example))
}

/// Translates an error of serde, which names Rust types and quotes the invalid value.
#[doc(hidden)]
pub fn plain_error(message: &str) -> String {
    let quoted = |text: &str| text.split('`').nth(1).unwrap_or_default().to_owned();
    if let Some(rest) = message.strip_prefix("invalid type: ") {
        let (found, expected) = rest.rsplit_once(", expected ").unwrap_or((rest, "something else"));
        return format!("expected {}, not {}", expected_kind(expected), found_kind(found));
    }
    if let Some((_, expected)) =
        message.strip_prefix("invalid value: ").and_then(|rest| rest.rsplit_once(", expected "))
    {
        return format!("expected {}", expected_kind(expected));
    }
    if let Some((_, expected)) = message.strip_prefix("invalid length ").and_then(|rest| rest.split_once(", expected "))
    {
        return format!("expected {}", expected_kind(expected));
    }
    if message.starts_with("data did not match") {
        return "it has none of the possible forms".to_owned();
    }
    if message.starts_with("missing field") {
        return format!("`{}` is missing", quoted(message));
    }
    if let Some(rest) = message.strip_prefix("unknown field ") {
        let known = rest.split_once(", expected ").map(|(_, known)| known.trim_start_matches("one of "));
        return match known {
            Some(known) => format!("there is no field `{}`, only {known}", quoted(message)),
            None => format!("there is no field `{}`", quoted(message)),
        };
    }
    if let Some((_, known)) = message.strip_prefix("unknown variant ").and_then(|rest| rest.rsplit_once(", expected "))
    {
        return format!("expected {known}");
    }
    let is_number = ["invalid digit", "cannot parse integer", "number too large", "number too small"];
    if is_number.iter().any(|error| message.contains(error)) {
        return "expected a whole number".to_owned();
    }
    if message.starts_with("UUID parsing failed") {
        return "expected a UUID".to_owned();
    }
    if message.starts_with("expected value") {
        return "expected an object with one field".to_owned();
    }
    message.to_owned()
}

fn found_kind(found: &str) -> &'static str {
    match found.split([' ', '`']).next() {
        Some("integer") => "a number",
        Some("floating") => "a number with a fraction",
        Some("string" | "character") => "a text",
        Some("boolean") => "`true` or `false`",
        Some("null" | "unit" | "Option") => "`null`",
        Some("sequence") => "a list",
        Some("map") => "an object",
        _ => "this",
    }
}

fn expected_kind(expected: &str) -> String {
    let first = expected.split(' ').next().unwrap_or_default();
    match first {
        "internally" | "adjacently" => "an object with a `kind`".to_owned(),
        "variant" => "a text".to_owned(),
        "unit" => "`null`".to_owned(),
        "string" => "a text, or an object with one field".to_owned(),
        "newtype" | "tuple" => "an object with one field".to_owned(),
        "struct" | "enum" | "map" => "an object".to_owned(),
        "u8" | "u16" | "u32" | "u64" | "usize" | "i32" | "i64" => "a whole number".to_owned(),
        "f32" | "f64" => "a number".to_owned(),
        _ if expected.starts_with("a string") || expected.starts_with("a borrowed string") => "a text".to_owned(),
        _ if expected.starts_with("a sequence") => "a list".to_owned(),
        _ if expected.starts_with("a map") => "an object".to_owned(),
        _ if expected.starts_with("a boolean") => "`true` or `false`".to_owned(),
        _ => expected.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::super::mangled_tests::golden;
    use super::super::parse_frame;

    const RUST_WORDS: [&str; 13] = [
        "enum", "struct", "variant", "sequence", "map", "tuple", "unit", "invalid", "u8", "u16", "u32", "u64", "usize",
    ];

    /// The JSON pointers of all that is inside the value.
    fn places(value: &Value, at: &str) -> Vec<String> {
        let inner: Vec<(String, &Value)> = match value {
            Value::Object(fields) => fields.iter().map(|(name, value)| (format!("{at}/{name}"), value)).collect(),
            Value::Array(items) => items.iter().enumerate().map(|(n, value)| (format!("{at}/{n}"), value)).collect(),
            _ => Vec::new(),
        };
        inner.into_iter().flat_map(|(at, value)| places(value, &at).into_iter().chain([at])).collect()
    }

    fn error_with(frame: &Value, place: &str, value: Value) -> Option<String> {
        let mut frame = frame.clone();
        *frame.pointer_mut(place)? = value;
        parse_frame(&frame.to_string()).err().map(|error| error.to_string())
    }

    fn frames() -> impl Iterator<Item = Value> {
        golden("client").into_iter().map(|frame| serde_json::from_slice(&frame).unwrap())
    }

    #[test]
    fn no_error_of_any_field_names_a_rust_type() {
        let wrong = json!([null, true, -1, 1.5, 1e30, 4_294_967_296_u64, "x y", [], ["x"], [1], {}, {"x": 1}, {"x": 1, "y": 2}]);
        let mut found = std::collections::BTreeSet::new();
        for frame in frames() {
            for place in places(&frame, "") {
                let errors =
                    wrong.as_array().unwrap().iter().filter_map(|value| error_with(&frame, &place, value.clone()));
                found.extend(errors.filter(|error| error.split([' ', ',']).any(|word| RUST_WORDS.contains(&word))));
            }
        }
        assert!(found.is_empty(), "{found:#?}");
    }

    #[test]
    fn the_error_of_each_field_with_objects_shows_a_form_that_is_accepted() {
        for frame in frames() {
            let has_objects = |value: &Value| value.is_object() || value[0].is_object();
            for (field, _) in frame.as_object().unwrap().iter().filter(|(_, value)| has_objects(value)) {
                let place = format!("/{field}");
                let error = error_with(&frame, &place, json!(7)).unwrap();
                // The errors of secrets describe their forms without an example.
                if !error.contains("it must be {") && !error.contains("second-factor.md") {
                    let (_, example) = error.split_once("; for example ").unwrap_or_else(|| panic!("{error}"));
                    assert_eq!(error_with(&frame, &place, example.parse().unwrap()), None);
                }
            }
        }
    }
}
