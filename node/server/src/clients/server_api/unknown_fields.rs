//! Finds the fields of a request that its description does not have. A request refuses them at its top, but inner objects
//! such as a message's body have always ignored them. So the response warns instead.

use std::sync::Arc;

use serde_json::{Map, Value};

use super::input::BYTE_ORDER_MARK;

/// Limits of a warning: proxies refuse long headers.
const NAMES_SHOWN: usize = 10;
const NAME_CHARS: usize = 64;

/// The schema of a request's body, and the named schemas to which it refers.
pub(super) struct BodyShape {
    pub(super) schema: Value,
    pub(super) schemas: Arc<Value>,
}

/// A header takes visible ASCII only.
pub(super) fn for_header(names: &[String]) -> Option<String> {
    let plain = |c: char| if c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '.') { c } else { '?' };
    let shown = names.iter().take(NAMES_SHOWN).map(|name| name.chars().map(plain).take(NAME_CHARS).collect());
    (!names.is_empty()).then(|| shown.collect::<Vec<String>>().join(", "))
}

impl BodyShape {
    pub(super) fn unknown_fields(&self, body: &[u8]) -> Option<String> {
        let body = serde_json::from_slice(body.strip_prefix(BYTE_ORDER_MARK).unwrap_or(body)).ok()?;
        let mut unknown = Vec::new();
        self.collect(&self.schema, &body, &mut Vec::new(), &mut unknown);
        let is_own_data = unknown.iter().any(|path| matches!(path.as_str(), "body.data" | "body.metadata"));
        let advice = if is_own_data { "; an app's own data belongs in metadata, beside body" } else { "" };
        Some(for_header(&unknown)? + advice)
    }

    fn collect<'a>(&self, schema: &Value, value: &'a Value, path: &mut Vec<&'a str>, unknown: &mut Vec<String>) {
        match value {
            Value::Array(items) => items.iter().for_each(|item| self.collect(&schema["items"], item, path, unknown)),
            Value::Object(fields) => {
                let parts = self.parts(schema, fields);
                // Objects without properties have the app's own keys.
                for (name, value) in fields.iter().filter(|_| !parts.is_empty()) {
                    path.push(name);
                    match parts.iter().find_map(|properties| properties.get(name)) {
                        Some(schema) => self.collect(schema, value, path, unknown),
                        None if value.is_null() || unknown.len() == NAMES_SHOWN => {}
                        None => unknown.extend(Some(path.join(".")).filter(|path| !unknown.contains(path))),
                    }
                    path.pop();
                }
            }
            _ => {}
        }
    }

    /// The lists of properties that describe the object together. Empty if it is not of this schema.
    fn parts<'s>(&'s self, schema: &'s Value, fields: &Map<String, Value>) -> Vec<&'s Map<String, Value>> {
        if let Some((_, name)) = schema["$ref"].as_str().and_then(|path| path.rsplit_once('/')) {
            return self.parts(&self.schemas[name], fields);
        }
        let inner = |list: &'s Value| list.as_array().into_iter().flatten().map(|part| self.parts(part, fields));
        if schema.get("allOf").is_some() {
            let all: Vec<_> = inner(&schema["allOf"]).collect();
            return if all.iter().any(Vec::is_empty) { Vec::new() } else { all.concat() };
        }
        let Some(properties) = schema["properties"].as_object() else {
            return inner(&schema["oneOf"]).find(|parts| !parts.is_empty()).unwrap_or_default();
        };
        // A variant has a tag, or a field of its own.
        let is_this = match properties.get("kind").and_then(|kind| kind["enum"].as_array()) {
            Some(kinds) if kinds.len() == 1 => fields.get("kind") == kinds.first(),
            _ => properties.keys().any(|name| fields.contains_key(name)) || schema.get("title").is_none(),
        };
        if is_this { vec![properties] } else { Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::described_endpoints;

    #[test]
    fn unknown_fields_are_named_and_an_apps_own_keys_are_not() {
        let (_, send) = described_endpoints().named().find(|(name, _)| name == "POST /v1/messages").unwrap();
        let text = json!({"kind": "text", "text": "hi"});
        let merged =
            |body| json!({"kind": "merged", "title": "t", "items": [{"from": "a", "time_ms": 1, "body": body}]});
        for (request, expected) in [
            (json!({"body": text, "to": {"group": "g"}, "metadata": {"any": {"thing": 1}}}), None),
            (
                json!({"body": {"kind": "custom", "data": {"any": 1}}, "mentions": {"users": [], "all": true, "roles": []}}),
                None,
            ),
            (
                json!({"body": {"kind": "image", "file": "f", "name": "n", "type": "t", "size": 1, "width": 1, "x": null}}),
                None,
            ),
            (json!({"body": {"kind": "file", "file": "f", "caption": "c"}}), Some("body.caption")),
            (
                json!({"body": {"kind": "buttons", "text": "t", "buttons": [{"url": "u"}, {"url": "u"}]}}),
                Some("body.buttons.url"),
            ),
            (json!({"body": merged(json!({"kind": "text", "text": "t", "lang": "de"}))}), Some("body.items.body.lang")),
            (json!({"body": text, "mentions": {"user": "bob"}}), Some("mentions.user")),
            (
                json!({"body": {"kind": "text", "text": "t", "data": 1}}),
                Some("body.data; an app's own data belongs in metadata, beside body"),
            ),
        ] {
            assert_eq!(send.unknown_fields(request.to_string().as_bytes()).as_deref(), expected, "{request}");
        }
    }
}
