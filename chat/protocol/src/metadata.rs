//! An app's own data beside the body of a message (ADR 202). It is sealed in front of the body's bytes, so that everything
//! that keeps, copies or destroys a body does the same with it.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::limits;

/// Starts the plain bytes of a message with metadata. No text and no JSON starts with this byte.
const MARK: u8 = 0xff;

/// The app's own data about a message: a JSON object of at most 2,048 bytes. All who read the message get it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(value_type = std::collections::HashMap<String, Value>))]
#[serde(transparent)]
pub struct Metadata(pub Map<String, Value>);

/// The reason why metadata may not be sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MetadataRefused {
    #[error("it has {len} bytes as JSON, at most {} are allowed", limits::METADATA_BYTES)]
    TooLong { len: usize },
    #[error("it is nested more than {} levels deep", limits::METADATA_DEPTH)]
    TooDeep,
}

impl Metadata {
    pub fn check(&self) -> Result<(), MetadataRefused> {
        let len = self.json().len();
        if len > limits::METADATA_BYTES {
            return Err(MetadataRefused::TooLong { len });
        }
        let is_too_deep = self.0.values().any(|value| depth(value) >= limits::METADATA_DEPTH);
        if is_too_deep { Err(MetadataRefused::TooDeep) } else { Ok(()) }
    }

    fn json(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("JSON values serialize")
    }
}

/// The levels of objects and lists in the value.
pub fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

/// The plain bytes of a message: [`MARK`], the metadata's JSON, a line feed and the body. Without metadata, the body alone.
pub fn join(metadata: Option<&Metadata>, body: Bytes) -> Bytes {
    match metadata.filter(|metadata| !metadata.0.is_empty()) {
        Some(metadata) => [&[MARK], &metadata.json()[..], b"\n", &body].concat().into(),
        None => body,
    }
}

/// The metadata's JSON and the body. Compact JSON has no line feed.
fn split(plain: &[u8]) -> (Option<&[u8]>, &[u8]) {
    let parts = plain.strip_prefix(&[MARK]).and_then(|rest| {
        let end = rest.iter().position(|byte| *byte == b'\n')?;
        Some((Some(&rest[..end]), &rest[end + 1..]))
    });
    parts.unwrap_or((None, plain))
}

/// The metadata in the plain bytes of a message.
pub fn read(plain: &[u8]) -> Option<Metadata> {
    serde_json::from_slice(split(plain).0?).ok()
}

/// The plain bytes of a message without its metadata.
pub fn body_bytes(plain: &[u8]) -> &[u8] {
    split(plain).1
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::body::{open_body, plain_body};
    use crate::wire::Body;

    fn metadata(value: Value) -> Metadata {
        serde_json::from_value(value).unwrap()
    }

    #[test]
    fn joined_metadata_and_body_are_read_back() {
        let sent = metadata(json!({"note": "two\nlines", "ids": [1, 2]}));
        for body in [Body::Text { text: "ÿ\nb".into() }, Body::Custom { data: json!([1]) }] {
            let (kind, bytes) = plain_body(body.clone());
            let plain = join(Some(&sent), bytes.clone());
            assert_eq!((read(&plain), open_body(kind, &plain).unwrap()), (Some(sent.clone()), body));
            assert_eq!((read(&bytes), join(Some(&Metadata::default()), bytes.clone())), (None, bytes));
        }
    }

    #[test]
    fn metadata_beyond_its_limits_is_refused() {
        let long = |len| metadata(json!({"a": "x".repeat(len - 8)})).check();
        assert_eq!(long(limits::METADATA_BYTES), Ok(()));
        assert!(matches!(long(limits::METADATA_BYTES + 1), Err(MetadataRefused::TooLong { .. })));
        let deep = |levels| metadata((0..levels).fold(json!(1), |inner, _| json!({"a": inner}))).check();
        assert_eq!(deep(limits::METADATA_DEPTH), Ok(()));
        assert_eq!(deep(limits::METADATA_DEPTH + 1), Err(MetadataRefused::TooDeep));
    }
}
