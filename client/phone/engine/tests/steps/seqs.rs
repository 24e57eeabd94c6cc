//! Which requests a restore from a backup makes void. The fields come from the protocol's schema, so none is forgotten.

use serde_json::{Value, json};

use crate::phone::{Phone, hello};

const PROTOCOL: &str = include_str!("../../../../../docs/asyncapi.json");
const TABLE: &str = include_str!("../../../../js/test/seqs.json");

/// For each integer of a schema: the name of its field, and a value that has only this one.
fn integers(protocol: &Value, schema: &Value, name: &str, within: &[&Value]) -> Vec<(String, Value)> {
    if !schema.is_object() || within.iter().any(|outer| std::ptr::eq(*outer, schema)) {
        return Vec::new();
    }
    let within = [within, &[schema]].concat();
    let inner = |part: &Value, name: &str| integers(protocol, part, name, &within).into_iter();
    let mut found = Vec::new();
    if schema["type"] == "integer" || schema["type"].as_array().is_some_and(|all| all.contains(&json!("integer"))) {
        found.push((name.to_owned(), json!(1)));
    }
    let named = schema["$ref"].as_str().map(|path| protocol.pointer(&path[1..]).unwrap());
    let choices = ["oneOf", "anyOf", "allOf"].into_iter().filter_map(|kind| schema[kind].as_array()).flatten();
    found.extend(choices.chain(named).flat_map(|part| inner(part, name)));
    found.extend(inner(&schema["items"], name).map(|(name, value)| (name, json!([value]))));
    found.extend(inner(&schema["additionalProperties"], name).map(|(name, value)| (name, json!({"key": value}))));
    for (field, part) in schema["properties"].as_object().into_iter().flatten() {
        found.extend(inner(part, field).map(|(name, value)| (name, json!({field: value}))));
    }
    found
}

fn fails_after_restore(frame: &Value) -> bool {
    let mut phone = Phone::online([].into());
    phone.close(1006);
    let id = phone.command(json!({"type": "request", "frame": frame}));
    let mut restored = hello();
    restored["epoch"] = json!(restored["epoch"].as_u64().unwrap() + 1);
    phone.log_in(restored);
    phone.result_now(id).is_some_and(|result| result["error"]["name"] == "event_not_found")
}

#[test]
fn a_restore_fails_exactly_the_waiting_requests_that_have_a_seq() {
    let protocol: Value = PROTOCOL.parse().unwrap();
    let table: Value = TABLE.parse().unwrap();
    let harmless = Vec::from_iter(table["harmless"].as_object().unwrap().values().flat_map(Value::as_array).flatten());
    let messages = protocol["components"]["messages"].as_object().unwrap();
    let mut wrong = Vec::new();
    let mut seqs = 0;
    // A resume is made for one connection, and never waits.
    for (_, request) in messages.iter().filter(|(key, _)| key.starts_with("ask_") && *key != "ask_resume") {
        for (name, mut frame) in integers(&protocol, &request["payload"], "", &[]) {
            frame["type"] = request["name"].clone();
            let is_seq = !name.ends_with("_ms") && !harmless.contains(&&json!(name));
            seqs += usize::from(is_seq);
            if fails_after_restore(&frame) != is_seq {
                wrong.push(frame.to_string());
            }
        }
    }
    assert!(seqs > 0 && wrong.is_empty(), "add the field to `names_seq` or to seqs.json: {wrong:#?}");
}
