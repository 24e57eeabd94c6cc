//! Marks that other devices set.

use serde_json::{Value, json};

use crate::phone::{CHAT, Phone, message, resumption};

fn items(pinned: bool, version: u64) -> Value {
    json!([{"item": "marks", "conversation": CHAT, "marks": {"pinned": pinned}, "version": version}])
}

#[test]
fn no_late_push_undoes_a_newer_answer_to_sync() {
    let mut phone = Phone::with_chat(&[message(1, "hello")]);
    phone.hear(json!({"type": "items_changed", "items": items(true, 5)}));
    phone.answer("sync", json!({"items": items(false, 6), "version": 6}));
    assert_eq!(phone.list()["items"][0]["pinned"], false);
}

#[test]
fn no_late_answer_to_sync_undoes_a_newer_mark() {
    let mut phone = Phone::with_chat(&[message(1, "hello")]);
    for pushed in [json!([]), items(true, 2), json!([])] {
        phone.hear(json!({"type": "items_changed", "items": pushed}));
    }
    let mut syncs = phone.asked("sync");
    let (newest, _) = syncs.pop().unwrap();
    phone.step(|views, now_ms| views.answered(newest, &json!({"items": items(true, 2), "version": 2}), now_ms));
    assert!(!syncs.is_empty());
    for (older, _) in syncs {
        phone.step(|views, now_ms| views.answered(older, &json!({"items": items(false, 1), "version": 1}), now_ms));
        assert_eq!(phone.list()["items"][0]["pinned"], true);
    }
}

#[test]
fn a_reconnect_asks_for_changed_items_and_a_restore_for_all() {
    let pin = json!({"item": "marks", "conversation": CHAT, "marks": {"pinned": true}});
    let mut phone = Phone::with_chat(&[message(1, "hello")]);
    phone.answer("sync", json!({"items": [pin], "version": 9}));
    for (epoch, after, is_pinned) in [(1, 9, true), (2, 0, false)] {
        phone.connect(epoch, &[resumption(&message(1, "hello"))]);
        let (ticket, frame) = phone.asked("sync").pop().unwrap();
        phone.step(|views, now_ms| views.answered(ticket, &json!({"items": [], "version": 9}), now_ms));
        assert_eq!(frame["after"], after);
        assert_eq!(phone.list()["items"][0]["pinned"], is_pinned);
    }
}
