//! The types, the JSON schema and the page of the format describe the same lines.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::core::{FoundFile, LineChecker};
use super::lines::FormatLine;
use super::parse::FIELDS;

const SCHEMA: &str = include_str!("../../../docs/import.schema.json");
const PAGE: &str = include_str!("../../../docs/reference/import-format.md");
const TIME: &str = "2024-03-01T09:30:00.000Z";

/// A folder in which each field is used, as the writer writes it.
pub(super) fn full_lines() -> Vec<Value> {
    let poll = json!({ "kind": "poll", "question": "Lunch?", "options": ["soup", "salad"] });
    vec![
        json!({ "type": "user", "id": "U1", "user": "alice", "name": "Alice", "email": "alice@example.org",
            "avatar": "a.png", "fields": { "title": "CTO" }, "deactivated": true, "kind": "limited" }),
        json!({ "type": "user", "id": "bob" }),
        json!({ "type": "group", "id": "C1", "name": "general", "kind": "work", "created": TIME, "created_by": "U1",
            "picture_by": "U1",
            "announcement": "Hello", "attributes": { "topic": "all" }, "findable": true, "dissolved": true,
            "ownerless": true,
            "join": "approval", "history": "since_join", "mute_all": true, "slow_mode_ms": 5,
            "rights": { "send": "member", "invite": "admin", "change_info": "owner" },
            "permissions": { "mods": { "may": ["pin"], "users": ["bob"] } } }),
        json!({ "type": "membership", "group": "C1", "user": "U1", "role": "owner", "nickname": "Al",
            "muted_until": TIME, "reads_from": TIME }),
        json!({ "type": "membership", "group": "C1", "user": "bob", "banned_until": "forever" }),
        json!({ "type": "file", "id": "F1", "path": "cat", "name": "cat.png", "media_type": "image/png", "width": 4, "height": 3 }),
        json!({ "type": "message", "id": "1", "group": "C1", "from": "U1", "time": TIME, "body": poll, "pinned": true,
            "poll_result": { "counts": [0, 1], "voters": 1, "closed": true,
                "votes": [{ "user": "bob", "choices": [1], "time": TIME }] } }),
        json!({ "type": "message", "id": "2", "group": "C1", "from": "U1", "time": TIME, "text": "Look", "files": ["F1"],
            "edited": TIME, "thread": "1", "reply_to": "1", "forwarded_from": "bob", "only_to": ["bob"],
            "mentions": { "users": ["bob"], "all": true, "roles": ["admin"] }, "expires": "2999-01-01T00:00:00.000Z" }),
        json!({ "type": "message", "id": "1", "private": ["U1", "bob"], "from": "bob", "time": TIME, "text": "Hi", "metadata": { "order": 7 } }),
        json!({ "type": "reaction", "group": "C1", "message": "2", "reaction": "👍", "users": ["bob"] }),
        json!({ "type": "reaction", "private": ["bob", "U1"], "message": "1", "reaction": "👍", "users": ["U1"] }),
    ]
}

fn page_lines() -> Vec<Value> {
    PAGE.lines().filter(|line| line.starts_with(r#"{"type""#)).map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[test]
fn types_schema_and_page_have_the_same_fields() {
    let schema: Value = serde_json::from_str(SCHEMA).unwrap();
    let keys = |object: &Value| object.as_object().unwrap().keys().cloned().collect::<BTreeSet<String>>();
    for (kind, fields) in FIELDS {
        let listed: BTreeSet<String> = fields.split(' ').chain(["type"]).map(str::to_owned).collect();
        assert_eq!(keys(&schema["$defs"][kind]["properties"]), listed, "{kind} in the schema");
        let used: BTreeSet<String> = full_lines().iter().filter(|line| line["type"] == kind).flat_map(keys).collect();
        assert_eq!(used, listed, "{kind} in the examples");
        let section = PAGE.split("\n## ").find(|section| section.starts_with(&format!("`{kind}`"))).unwrap();
        for field in fields.split(' ') {
            assert!(section.contains(&format!("`{field}`")), "the page does not explain {field} of {kind}");
        }
        // The error for an unknown field names all fields of the type.
        let error = serde_json::from_value::<FormatLine>(json!({ "type": kind, "other": 1 })).unwrap_err().to_string();
        let of_type: BTreeSet<String> =
            error.split('`').skip(3).step_by(2).chain(["type"]).map(str::to_owned).collect();
        assert_eq!(of_type, listed, "{kind} in the types");
    }
}

#[test]
fn examples_fit_the_schema_and_are_imported_unchanged() {
    let schema = jsonschema::validator_for(&serde_json::from_str::<Value>(SCHEMA).unwrap()).unwrap();
    for line in full_lines() {
        assert_eq!(json!(serde_json::from_value::<FormatLine>(line.clone()).unwrap()), line);
    }
    for lines in [full_lines(), page_lines()] {
        let mut checker = LineChecker::new("test:1", 1_800_000_000_000);
        for line in &lines {
            assert!(schema.is_valid(line), "{line}");
            checker.take(&line.to_string(), |path| FoundFile::Found { path: path.into(), size: 1 });
        }
        assert_eq!(std::iter::from_fn(|| checker.pop()).count(), lines.len());
        assert!(checker.report().findings.is_empty(), "{}", checker.report());
    }
    for wrong in [json!({ "type": "user" }), json!({ "type": "user", "id": "U1", "nick": "Al" }), json!({ "id": "U1" })]
    {
        assert!(!schema.is_valid(&wrong), "{wrong}");
    }
}
