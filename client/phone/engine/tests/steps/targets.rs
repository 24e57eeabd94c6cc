//! The clients' shared ways to name a conversation.

use serde_json::{Value, json};

use crate::disk::PhoneFiles;
use crate::phone::{OPTIONS, Phone, START_MS};

const CASES: &str = include_str!("../../../../js/test/targets.json");

/// The SDKs name a conversation by a text, so they cannot be given other values than whole numbers and texts.
fn name_of(target: &Value) -> Option<String> {
    match (target.as_str(), target["group"].as_str(), &target["user"]) {
        (Some(id), ..) => Some(id.to_owned()),
        (_, Some(group), _) => Some(format!("g:{}", group.trim_start_matches("g:"))),
        (.., Value::String(user)) => Some(format!("u:{user}")),
        (.., user) => user.as_u64().map(|user| format!("u:{user}")),
    }
}

#[test]
fn a_message_goes_to_the_conversation_that_its_target_names_or_fails() {
    let table: Value = serde_json::from_str(CASES).unwrap();
    let options = OPTIONS.replace("alice", &table["user"].to_string());
    for case in table["cases"].as_array().unwrap() {
        let Some(name) = name_of(&case["target"]) else { continue };
        let mut phone = Phone::start(&options, [].into(), PhoneFiles::new(), START_MS);
        let sent = phone.call(json!({"type": "send", "conversation": name, "body": {"kind": "text", "text": "Hello"}}));
        assert_eq!(sent["error"]["name"] == "invalid_input", case["id"].is_null(), "{case}");
        assert_eq!(phone.view("conversations")["items"][0]["id"], case["id"], "{case}");
    }
}
