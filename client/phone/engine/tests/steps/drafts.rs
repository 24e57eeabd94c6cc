//! What the user has begun to write. The tests of the C interface have the copies of files.

use serde_json::{Value, json};

use crate::phone::{Phone, hello, refusal};

fn set(phone: &mut Phone, draft: Value) -> Value {
    phone.call(json!({"type": "set_draft", "conversation": "u:bob", "draft": draft}))
}

fn load(phone: &mut Phone) -> Value {
    phone.call(json!({"type": "load_draft", "conversation": "p:alice:bob"}))["value"].take()
}

fn draft(text: &str) -> Value {
    json!({"text": text, "replyTo": 1, "files": [{"path": "/small", "size": 9, "name": "cat", "type": "image/png"}]})
}

#[test]
fn a_draft_outlives_a_restart_until_it_is_emptied() {
    let mut phone = Phone::online([].into());
    assert_eq!(set(&mut phone, draft("Yes, at"))["value"], draft("Yes, at"));
    let mut phone = phone.restart();
    assert_eq!(load(&mut phone), draft("Yes, at"));
    phone.log_in(hello());
    assert_eq!(load(&mut phone), draft("Yes, at"));
    assert_eq!(phone.call(json!({"type": "load_draft", "conversation": "u:cat"}))["value"]["text"], "");

    set(&mut phone, json!({}));
    assert_eq!(load(&mut phone), json!({"text": "", "files": []}));
    assert!(!phone.records.keys().any(|name| name.contains("draft")));
}

#[test]
fn a_restore_takes_only_the_reply_of_a_draft() {
    let mut phone = Phone::online([].into());
    set(&mut phone, draft("Yes, agreed"));
    let mut phone = phone.restart();
    log_in_after_restore(&mut phone);
    // The field was open meanwhile.
    set(&mut phone, draft("Yes, agreed!"));
    assert_eq!(load(&mut phone), json!({"text": "Yes, agreed!", "files": draft("")["files"]}));
    // The user answers the message that has this seq now.
    set(&mut phone, draft("No"));
    assert_eq!(load(&mut phone), draft("No"));
}

const GROUP: &str = "g:01936f3e-7c00-7000-8000-000000000001";

/// The phone shows a message of bob with seq 1, which only alice can read.
fn phone_with_restricted_message() -> Phone {
    let mut phone = Phone::online([].into());
    phone.step(&[json!({"type": "watch", "id": 99, "view": {"type": "messages", "conversation": GROUP}})]);
    let original = json!({
        "conversation": GROUP, "seq": 1, "time_ms": 1, "event": "message", "from": "bob", "only_to": ["alice"],
        "client_msg_id": "01936f3e-7c00-7000-8000-00000000000b", "body": {"kind": "text", "text": "Between us"},
    });
    phone.answer("history", json!({"type": "events", "conversation": GROUP, "head": 1, "events": [original]}));
    phone
}

fn log_in_after_restore(phone: &mut Phone) {
    let mut restored = hello();
    restored["epoch"] = json!(restored["epoch"].as_u64().unwrap() + 1);
    phone.log_in(restored);
}

/// Sends a message, and returns its `only_to`.
fn recipients(phone: &mut Phone, reply_to: &Value) -> Value {
    phone.call(json!({"type": "send", "conversation": GROUP, "text": "Agreed", "replyTo": reply_to}));
    phone.answer("send", json!({"type": "ack", "conversation": GROUP, "seq": 2}))["only_to"].take()
}

#[test]
fn restricted_reply_from_before_a_restore_keeps_its_recipients() {
    let set = |phone: &mut Phone, draft: &Value| {
        phone.call(json!({"type": "set_draft", "conversation": GROUP, "draft": draft}));
    };
    for (is_loaded, reply_to) in [true, false].into_iter().flat_map(|it| [(it, json!(1)), (it, Value::Null)]) {
        let mut phone = phone_with_restricted_message();
        set(&mut phone, &json!({"text": "Agreed", "replyTo": 1}));
        assert_eq!(recipients(&mut phone, &Value::Null), Value::Null, "a draft restricts no other message");

        let mut phone = phone.restart();
        log_in_after_restore(&mut phone);
        if is_loaded {
            phone.call(json!({"type": "load_draft", "conversation": GROUP}));
        }
        set(&mut phone, &json!({"text": "Agreed!", "replyTo": reply_to}));
        assert_eq!(recipients(&mut phone, &reply_to), json!(["bob"]), "{is_loaded} {reply_to}");
        set(&mut phone, &json!({}));
        assert_eq!(recipients(&mut phone, &Value::Null), Value::Null);
    }
}

#[test]
fn restricted_reply_without_a_saved_draft_keeps_its_recipients_after_a_restore() {
    let mut phone = phone_with_restricted_message();
    log_in_after_restore(&mut phone);
    assert_eq!(recipients(&mut phone, &Value::Null), Value::Null);
    assert_eq!(recipients(&mut phone, &json!(1)), json!(["bob"]));
    let mut phone = phone.restart();
    log_in_after_restore(&mut phone);
    assert_eq!(recipients(&mut phone, &json!(1)), Value::Null, "a later reply answers the message that is there now");
}

#[test]
fn a_draft_that_is_refused_leaves_the_last_one() {
    let mut phone = Phone::online([].into());
    set(&mut phone, draft("first"));
    for (next, name) in [
        (json!({"replyTo": "one"}), "invalid_input"),
        (draft(&"x".repeat(70_000)), "invalid_input"),
        (json!({"files": [3]}), "invalid_input"),
        (json!({"files": [{"path": "/gone", "size": 9, "name": "cat", "type": ""}]}), "file_unreadable"),
        (draft("second"), "disk_full"),
    ] {
        phone.is_disk_full = name == "disk_full";
        assert_eq!(set(&mut phone, next)["error"]["name"], name);
        assert_eq!(load(&mut phone), draft("first"));
    }
    phone.is_disk_full = false;
    phone.send("another write");
    assert_eq!(load(&mut phone.restart()), draft("first"));
}

#[test]
fn a_logout_and_an_erasure_take_the_drafts() {
    for is_erased in [false, true] {
        let mut phone = Phone::online([].into());
        set(&mut phone, draft("a secret"));
        assert!(phone.stores("a secret"));
        phone.close(1006);
        if is_erased {
            phone.dial();
            phone.answer("login", refusal("user_erased", false));
        } else {
            phone.call(json!({"type": "logout"}));
        }
        assert!(load(&mut phone).is_null() && phone.records.is_empty());
    }
}
