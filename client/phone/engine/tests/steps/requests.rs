//! Every command gets one result, whatever goes wrong.

use serde_json::json;

use crate::phone::{Phone, hello, refusal};

#[test]
fn a_request_outlasts_a_refusal_and_a_connection_but_a_signal_is_not_repeated() {
    let mut phone = Phone::online([].into());
    let [_, newer, signal] = ["set_presence", "newer", "signal"]
        .map(|kind| phone.command(json!({"type": "request", "frame": {"type": kind, "id": 1}})));
    phone.answer("set_presence", json!({"type": "done"}));
    phone.answer("newer", refusal("overloaded", true));
    phone.take("newer");
    phone.close(1006);
    assert_eq!(phone.result(signal)["error"]["name"], "outcome_unknown");

    phone.log_in(hello());
    phone.push(json!({"type": "newer_push"}));
    phone.answer("newer", json!({"type": "newer_answer", "field": 7}));
    assert_eq!(phone.result(newer)["value"]["field"], 7);
    assert!(phone.has("set_presence") && !phone.has("signal"));
}

#[test]
fn a_wrong_command_fails_alone() {
    let mut phone = Phone::open([].into());
    for (command, name) in [
        (json!({"type": "dance"}), "invalid_input"),
        (json!({"type": "typing", "conversation": "bob"}), "invalid_input"),
        (json!({"type": "typing", "conversation": "p:bob:carol"}), "invalid_input"),
        (json!({"type": "recall", "conversation": "u:bob", "seq": -1}), "invalid_input"),
        (json!({"type": "send_file", "conversation": "u:bob", "file": 3}), "invalid_input"),
        (json!({"type": "request", "frame": []}), "invalid_input"),
        (json!({"type": "request", "frame": {"type": "logout"}}), "invalid_input"),
        (json!({"type": "request", "frame": {"type": "search", "text": "x".repeat(70_000)}}), "frame_too_large"),
        (json!({"type": "request", "frame": {"type": "devices"}}), "unavailable"),
    ] {
        assert_eq!(phone.call(command)["error"]["name"], name);
    }
}

#[test]
fn a_message_beyond_a_frame_holds_no_other_back() {
    let mut phone = Phone::online([].into());
    phone.send(&"x".repeat(70_000));
    phone.send("short");
    assert_eq!(phone.take("send")["body"]["text"], "short");
}

#[test]
fn a_message_that_a_full_disk_refuses_is_never_sent() {
    let mut phone = Phone::online([].into());
    phone.is_disk_full = true;
    for _ in 0..2 {
        assert_eq!(phone.send("refused")["error"]["name"], "disk_full");
    }
    assert_eq!(phone.take("event")["event"]["type"], "store_failed");
    assert!(!phone.has("event") && !phone.has("send"));

    phone.is_disk_full = false;
    let id = phone.send("taken")["value"].take();
    let sent = phone.answer("send", json!({"type": "ack", "seq": 4}));
    assert_eq!(sent["body"]["text"], "taken");
    assert_eq!(phone.call(json!({"type": "wait_sent", "id": id}))["value"], 4);
    assert!(!phone.stores("refused"));
}
