//! Accepts frames that other languages write differently: integers with a fraction, and text that was cut in the middle
//! of a surrogate pair.

use serde::de::DeserializeOwned;
use serde_json::{Number, Value};

/// All integers up to this one have an exact `f64`.
const MAX_EXACT_INTEGER: f64 = 9_007_199_254_740_992.0;

/// Deserializes a value. Integers may be written as `1.0` or `1e3`, because many languages write all numbers so.
pub(super) fn deserialize<T: DeserializeOwned>(value: Value) -> Result<T, serde_json::Error> {
    if !has_float(&value) {
        return serde_json::from_value(value);
    }
    T::deserialize(&value).or_else(|error| serde_json::from_value(with_integers(value)).map_err(|_| error))
}

fn has_float(value: &Value) -> bool {
    match value {
        Value::Number(number) => number.is_f64(),
        Value::Array(items) => items.iter().any(has_float),
        Value::Object(fields) => fields.values().any(has_float),
        _ => false,
    }
}

fn with_integers(value: Value) -> Value {
    match value {
        Value::Number(number) => Value::Number(number.as_f64().and_then(as_integer).unwrap_or(number)),
        Value::Array(items) => items.into_iter().map(with_integers).collect(),
        Value::Object(fields) => fields.into_iter().map(|(key, value)| (key, with_integers(value))).collect(),
        other => other,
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
