//! Accepts frames that other languages write differently: `null` for unset fields, one form for empty lists and objects,
//! integers with a fraction, and text that was cut in the middle of a surrogate pair.

use serde::de::DeserializeOwned;
use serde_json::{Map, Number, Value};

/// All integers up to this one have an exact `f64`.
const MAX_EXACT_INTEGER: f64 = 9_007_199_254_740_992.0;

/// A value that has not the form of its type.
pub(super) struct Mismatch {
    /// The value after those repairs that are never wrong.
    pub(super) value: Value,
    pub(super) error: serde_json::Error,
}

/// Deserializes a value. It is only changed if that fails, so a valid one keeps its meaning.
pub(super) fn deserialize<T: DeserializeOwned>(mut value: Value) -> Result<T, Mismatch> {
    if let Ok(valid) = T::deserialize(&value) {
        return Ok(valid);
    }
    for_each_part(&mut value, &|part| match part {
        Value::Object(fields) => remove_nulls(fields),
        // Many languages write all numbers as `1.0` or `1e3`.
        Value::Number(number) if number.is_f64() => {
            *number = number.as_f64().and_then(as_integer).unwrap_or_else(|| number.clone());
        }
        _ => {}
    });
    let error = match T::deserialize(&value) {
        Ok(valid) => return Ok(valid),
        Err(error) => error,
    };
    // Lua writes an empty list as `{}`, and PHP an empty object as `[]`.
    let with_empty = |empty: Value| {
        let mut value = value.clone();
        for_each_part(&mut value, &|part| {
            if is_empty(part) {
                part.clone_from(&empty);
            }
        });
        T::deserialize(value).ok()
    };
    let mended = with_empty(Value::Array(Vec::new())).or_else(|| with_empty(Value::Object(Map::new())));
    mended.ok_or(Mismatch { value, error })
}

/// Returns whether the value is `[]` or `{}`.
pub(super) fn is_empty(value: &Value) -> bool {
    value.as_array().is_some_and(Vec::is_empty) || value.as_object().is_some_and(Map::is_empty)
}

/// The field of this object that holds an app's own data, which stays as it is.
fn own_data(fields: &Map<String, Value>) -> Option<&'static str> {
    (fields.get("kind")? == "custom").then_some("data")
}

fn remove_nulls(fields: &mut Map<String, Value>) {
    let kept = own_data(fields);
    fields.retain(|name, value| !value.is_null() || Some(name.as_str()) == kept);
}

fn for_each_part(value: &mut Value, change: &impl Fn(&mut Value)) {
    change(value);
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| for_each_part(item, change)),
        Value::Object(fields) => {
            let kept = own_data(fields);
            let parts = fields.iter_mut().filter(|(name, _)| Some(name.as_str()) != kept);
            parts.for_each(|(_, part)| for_each_part(part, change));
        }
        _ => {}
    }
}

fn as_integer(number: f64) -> Option<Number> {
    let is_exact = number.fract() == 0.0 && number.abs() <= MAX_EXACT_INTEGER;
    is_exact.then(|| if number < 0.0 { Number::from(number as i64) } else { Number::from(number as u64) })
}

/// Calls `read` for the JSON. If that fails and the JSON has lone surrogates, calls it again without them.
pub(super) fn read_mended<T, E>(json: &str, read: impl Fn(&str) -> Result<T, E>) -> Result<T, E> {
    read(json).or_else(|error| replace_lone_surrogates(json).map_or(Err(error), |mended| read(&mended)))
}

/// Replaces each lone surrogate in the JSON by U+FFFD. Programs that count UTF-16 units may cut characters in two.
/// Returns none if there is no lone surrogate.
pub fn replace_lone_surrogates(json: &str) -> Option<String> {
    let mut mended = String::with_capacity(json.len());
    let mut rest = json;
    let mut replaced = false;
    while let Some(at) = rest.find('\\') {
        let (before, escape) = rest.split_at(at);
        mended.push_str(before);
        let len = match utf16_unit(escape) {
            Some(0xd800..=0xdbff) if matches!(utf16_unit(&escape[6..]), Some(0xdc00..=0xdfff)) => 12,
            Some(0xd800..=0xdfff) => {
                replaced = true;
                mended.push_str("\\ufffd");
                rest = &escape[6..];
                continue;
            }
            Some(_) => 6,
            // An escaped character, or a backslash at the end.
            None => 1 + escape[1..].chars().next().map_or(0, char::len_utf8),
        };
        mended.push_str(&escape[..len]);
        rest = &escape[len..];
    }
    mended.push_str(rest);
    replaced.then_some(mended)
}

/// Parses the UTF-16 unit at the start of a text, as `\uXXXX`.
fn utf16_unit(text: &str) -> Option<u16> {
    let digits = text.strip_prefix("\\u")?.get(..4)?;
    digits.bytes().all(|digit| digit.is_ascii_hexdigit()).then(|| u16::from_str_radix(digits, 16).ok()).flatten()
}
