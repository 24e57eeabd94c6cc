//! Reads JSON of any size in pieces, and keeps what is readable of a damaged text.

use std::io::{self, BufRead, Read};

pub(crate) use node_interchange::texts::LooseValue;
use node_interchange::texts::mend;
use serde_json::Value;

use crate::user::import::decode;

/// The largest record. Mattermost has the same limit for a post with its replies.
pub(super) const RECORD_BYTES: usize = 16 << 20;

/// The reason why the rest of a text cannot be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum JsonDamage {
    #[error("it is truncated")]
    CutShort,
    #[error("it is not JSON")]
    NotJson,
    #[error(transparent)]
    Read(#[from] io::Error),
}

#[derive(Debug, PartialEq)]
pub(crate) enum JsonPiece {
    Value(Value),
    /// A list or an object that is too large or not valid.
    Unreadable,
    /// The end of a list or an object that was entered.
    End,
}

/// Decides by the path and the opening bracket whether a list or an object is read in pieces.
pub(crate) type JsonEntering = fn(&[String], u8) -> bool;

pub(crate) struct JsonPieces<R> {
    input: R,
    enters: JsonEntering,
    /// The closing brackets of what was entered.
    open: Vec<u8>,
    path: Vec<String>,
    is_empty: bool,
}

impl<R: BufRead> JsonPieces<R> {
    pub(crate) fn new(input: R, enters: JsonEntering) -> Self {
        Self { input, enters, open: Vec::new(), path: Vec::new(), is_empty: true }
    }

    /// The keys that lead to the last piece. The root and the elements of lists have an empty key.
    pub(crate) fn path(&self) -> &[String] {
        &self.path
    }

    pub(crate) fn read(&mut self) -> Result<Option<JsonPiece>, JsonDamage> {
        loop {
            self.path.truncate(self.open.len());
            let Some(mut first) = self.skip_separators()? else {
                return if self.open.is_empty() && !self.is_empty { Ok(None) } else { Err(JsonDamage::CutShort) };
            };
            self.is_empty = false;
            if self.open.last() == Some(&first) {
                self.input.consume(1);
                self.open.pop();
                return Ok(Some(JsonPiece::End));
            }
            let mut key = String::new();
            if self.open.last() == Some(&b'}') {
                let Some(Value::String(text)) = parse(&self.read_value()?) else { return Err(JsonDamage::NotJson) };
                key = text;
                first = self.skip_separators()?.ok_or(JsonDamage::CutShort)?;
            }
            self.path.push(key);
            let has_parts = matches!(first, b'[' | b'{');
            if has_parts && (self.enters)(&self.path, first) {
                self.input.consume(1);
                self.open.push(if first == b'[' { b']' } else { b'}' });
                continue;
            }
            return match parse(&self.read_value()?) {
                Some(value) => Ok(Some(JsonPiece::Value(value))),
                None if has_parts => Ok(Some(JsonPiece::Unreadable)),
                None => Err(JsonDamage::NotJson),
            };
        }
    }

    /// Returns the next other byte without consuming it.
    fn skip_separators(&mut self) -> io::Result<Option<u8>> {
        loop {
            let bytes = self.input.fill_buf()?;
            let skipped = bytes.iter().take_while(|byte| is_separator(**byte)).count();
            let next = bytes.get(skipped).copied();
            self.input.consume(skipped);
            if next.is_some() || skipped == 0 {
                return Ok(next);
            }
        }
    }

    /// Consumes one value. One that is too large is returned in part.
    fn read_value(&mut self) -> Result<Vec<u8>, JsonDamage> {
        let mut value = Vec::new();
        let mut scanner = ValueScanner::default();
        loop {
            let bytes = self.input.fill_buf()?;
            if bytes.is_empty() {
                return if scanner.depth == 0 && !scanner.in_string { Ok(value) } else { Err(JsonDamage::CutShort) };
            }
            let end = scanner.find_end(bytes);
            let length = end.unwrap_or(bytes.len());
            value.extend_from_slice(&bytes[..length.min(RECORD_BYTES - value.len())]);
            self.input.consume(length);
            if end.is_some() {
                return Ok(value);
            }
        }
    }
}

/// Editors of MS-DOS and interrupted copies leave the last two behind a text.
fn is_separator(byte: u8) -> bool {
    matches!(byte, b' ' | b'\n' | b'\r' | b'\t' | b',' | b':' | 0x1a | 0)
}

#[derive(Default)]
struct ValueScanner {
    depth: usize,
    in_string: bool,
    is_escaped: bool,
}

impl ValueScanner {
    fn find_end(&mut self, bytes: &[u8]) -> Option<usize> {
        for (at, byte) in bytes.iter().copied().enumerate() {
            match byte {
                _ if self.is_escaped => self.is_escaped = false,
                b'\\' if self.in_string => self.is_escaped = true,
                b'"' if self.in_string && self.depth == 0 => return Some(at + 1),
                b'"' => self.in_string = !self.in_string,
                _ if self.in_string => {}
                b'[' | b'{' => self.depth += 1,
                b']' | b'}' if self.depth <= 1 => return Some(at + self.depth),
                b']' | b'}' => self.depth -= 1,
                _ if self.depth == 0 && is_separator(byte) => return Some(at),
                _ => {}
            }
        }
        None
    }
}

/// Reads the next line of a text that has one value on each. A blank line is `null`.
pub(crate) fn read_line(input: &mut impl BufRead) -> io::Result<Option<JsonPiece>> {
    let mut line = Vec::new();
    if input.by_ref().take(RECORD_BYTES as u64).read_until(b'\n', &mut line)? == 0 {
        return Ok(None);
    }
    if !line.ends_with(b"\n") {
        input.skip_until(b'\n')?;
    }
    let value = if line.iter().copied().all(is_separator) { Some(Value::Null) } else { parse(&line) };
    Ok(Some(value.map_or(JsonPiece::Unreadable, JsonPiece::Value)))
}

/// Also accepts another encoding, control characters in strings, and emoji that were cut in half.
pub(crate) fn parse(bytes: &[u8]) -> Option<Value> {
    serde_json::from_slice(bytes).ok().or_else(|| match std::str::from_utf8(bytes) {
        Ok(text) => serde_json::from_str(&mend(text)).ok(),
        Err(_) => serde_json::from_str(&mend(&decode(bytes).text)).ok(),
    })
}

/// All texts with the key `text` in a layout, such as the blocks of a bot's message.
pub(crate) fn texts_below(value: &Value) -> Vec<&str> {
    match value {
        Value::Array(parts) => parts.iter().flat_map(texts_below).collect(),
        Value::Object(fields) => {
            value["text"].filled().into_iter().chain(fields.values().flat_map(texts_below)).collect()
        }
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use std::io::BufReader;

    use serde_json::json;

    use super::*;

    /// The pieces with their paths, and the damage. The buffer is so small that every value is read in parts.
    fn pieces(text: &[u8]) -> Vec<String> {
        let mut pieces = JsonPieces::new(BufReader::with_capacity(3, text), |path, _| path.len() < 3);
        let mut found = Vec::new();
        loop {
            match pieces.read() {
                Ok(Some(JsonPiece::Value(value))) => found.push(format!("{} {value}", pieces.path().join("/"))),
                Ok(Some(other)) => found.push(format!("{} {other:?}", pieces.path().join("/"))),
                Ok(None) => return found,
                Err(damage) => return [found, vec![damage.to_string()]].concat(),
            }
        }
    }

    #[test]
    fn a_text_is_read_in_pieces_up_to_its_damage() {
        let whole = pieces(br#"{"id": 7, "list": [{"a": "}\"]"}, {"b" 1}, 5]}"#);
        assert_eq!(whole, ["/id 7", r#"/list/ {"a":"}\"]"}"#, "/list/ Unreadable", "/list/ 5", "/list End", " End"]);
        assert_eq!(pieces(br#"[[{"a": 1}, {"a": "#), [r#"// {"a":1}"#, "it is truncated"]);
        assert_eq!(pieces(b""), ["it is truncated"]);
        assert_eq!(pieces(b"<html>"), ["it is not JSON"]);
        assert_eq!(pieces(b"[}"), ["it is not JSON"]);
    }

    #[test]
    fn a_broken_character_costs_no_record() {
        assert_eq!(parse(br#""\ud83d\ude00 \\ud83d \ud83d""#), Some(json!("😀 \\ud83d \u{fffd}")));
        assert_eq!(parse(b"[\n\"one\ntwo\"]"), Some(json!(["one\ntwo"])));
        assert_eq!(parse(b"\"J\xf6rg M\xfcller\""), Some(json!("Jörg Müller")));
    }
}
