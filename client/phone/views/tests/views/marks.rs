//! Marks that other devices set.

use serde_json::json;

use crate::phone::{CHAT, Phone, message};

#[test]
fn no_late_answer_to_sync_undoes_a_newer_mark() {
    let items = |pinned: bool| json!([{"item": "marks", "conversation": CHAT, "marks": {"pinned": pinned}}]);
    let mut phone = Phone::with_chat(&[message(1, "hello")]);
    for pushed in [json!([]), items(true), json!([])] {
        phone.hear(json!({"type": "items_changed", "items": pushed}));
    }
    let mut syncs = phone.asked("sync");
    let (newest, _) = syncs.pop().unwrap();
    phone.step(|views, now_ms| views.answered(newest, &json!({"items": items(true)}), now_ms));
    assert!(!syncs.is_empty());
    for (older, _) in syncs {
        phone.step(|views, now_ms| views.answered(older, &json!({"items": items(false)}), now_ms));
        assert_eq!(phone.list()["items"][0]["pinned"], true);
    }
}
