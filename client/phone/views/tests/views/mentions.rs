//! Mentions that an edit adds and removes.

use serde_json::json;

use crate::phone::{Phone, event, message, page, with};

#[test]
fn an_edit_changes_whom_a_message_mentions() {
    let mut phone = Phone::with_chat(&[message(1, "hello")]);
    let edit =
        |seq, text| event(seq, json!({"event": "edited", "target": 1, "by": "bob", "body": message(1, text)["body"]}));
    for (seq, text, mentions) in
        [(2, "hello @alice", json!({"users": ["alice"], "all": false})), (3, "hi", json!(null))]
    {
        phone.hear(edit(seq, text));
        phone.answer("history", page(&[with(message(1, text), json!({"mentions": mentions}))]));
        assert_eq!(phone.list()["items"][0]["lastMessage"]["mentions"], mentions);
    }
    phone.hear(edit(4, "hey"));
    assert_eq!(phone.asked("history"), []);
}
