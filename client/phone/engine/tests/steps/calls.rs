//! Calls whose frames are lost, late or crossed.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::phone::{Phone, hello, refusal};

fn log_in(phone: &mut Phone) {
    let mut hello = hello();
    hello["calls"] = json!({"groups": false});
    phone.log_in(hello);
}

fn phone_with(calls: &[Value]) -> Phone {
    let mut phone = Phone::open(BTreeMap::new());
    phone.command(json!({"type": "connect", "login": {"type": "token"}}));
    log_in(&mut phone);
    assert_eq!(phone.view("calls"), json!({"available": true, "loading": true}));
    phone.answer("calls", json!({"type": "calls", "calls": calls}));
    phone
}

/// The service's clock is far from the phone's.
fn ring(from: &str) -> Value {
    json!({
        "type": "event", "event": "message", "conversation": format!("p:alice:{from}"), "seq": 1, "from": from,
        "client_msg_id": "theirs", "body": {"kind": "text", "text": "Video call"},
        "call": {"state": "ringing", "video": true, "relay_only": true, "started_ms": hello()["time_ms"]},
    })
}

fn answered(seat: &Value) -> Value {
    json!({
        "type": "event", "event": "call_changed", "conversation": "p:alice:bob", "seq": 2, "target": 1,
        "call": {"state": "active", "video": true, "relay_only": true, "seat": seat},
    })
}

/// The call's status, or why it has ended.
fn status(phone: &mut Phone) -> Value {
    let call = phone.view("calls")["call"].take();
    call.get("reason").unwrap_or(&call["status"]).clone()
}

/// Returns the phone's seat too.
fn in_call() -> (Phone, Value) {
    let mut phone = phone_with(&[ring("bob")]);
    phone.call(json!({"type": "answer_call"}));
    let seat = phone.answer("answer_call", json!({"type": "ack"}))["seat"].take();
    (phone, seat)
}

fn pass(phone: &mut Phone, time_ms: u64) {
    phone.now_ms += time_ms;
    phone.step(&[]);
}

#[test]
fn ringing_stops_by_another_device_by_time_and_after_a_reconnect() {
    let mut phone = phone_with(&[ring("bob"), ring("carol")]);
    phone.push(answered(&json!("laptop")));
    phone.push(ring("bob"));
    assert_eq!(phone.view("calls")["call"]["peer"], "carol");

    phone.close(1006);
    log_in(&mut phone);
    assert_eq!(status(&mut phone), "ringing");
    phone.answer("calls", json!({"type": "calls", "calls": []}));
    assert_eq!(status(&mut phone), "missed");

    phone.push(ring("dave"));
    phone.call(json!({"type": "disconnect"}));
    pass(&mut phone, 44_999);
    assert_eq!(status(&mut phone), "ringing");
    assert_eq!(phone.wake_ms, Some(phone.now_ms + 1));
    pass(&mut phone, 1);
    assert_eq!(status(&mut phone), "missed");
    assert_eq!(phone.call(json!({"type": "answer_call"}))["error"]["name"], "no_call");
}

#[test]
fn when_both_call_at_once_the_later_one_answers_without_a_camera_that_it_did_not_choose() {
    for is_event_first in [true, false] {
        let mut phone = phone_with(&[]);
        phone.call(json!({"type": "start_call", "user": "bob"}));
        if is_event_first {
            phone.push(ring("bob"));
        }
        phone.answer("start_call", refusal("call_in_progress", false));
        phone.answer("calls", json!({"type": "calls", "calls": [ring("bob")]}));
        phone.answer("answer_call", json!({"type": "ack"}));
        let call = phone.view("calls")["call"].take();
        assert_eq!(json!([call["status"], call["outgoing"], call["video"]]), json!(["active", false, false]));
    }
}

#[test]
fn a_refused_call_names_its_cause() {
    let mut phone = phone_with(&[]);
    phone.call(json!({"type": "start_call", "user": "bob"}));
    phone.answer("start_call", refusal("rate_limited", true));
    assert_eq!(phone.view("calls")["call"]["error"]["name"], "rate_limited");

    phone.call(json!({"type": "start_call", "user": "bob"}));
    phone.answer("start_call", refusal("call_in_progress", false));
    phone.answer("calls", json!({"type": "calls", "calls": []}));
    assert_eq!(phone.view("calls")["call"]["error"]["name"], "call_in_progress");
}

#[test]
fn a_call_that_was_given_up_is_not_repeated_and_is_ended_if_it_exists() {
    let mut phone = phone_with(&[]);
    phone.call(json!({"type": "start_call", "user": "bob"}));
    let mut own = ring("bob");
    own["from"] = json!("alice");
    own["client_msg_id"] = phone.take("start_call")["client_msg_id"].take();
    phone.close(1006);
    phone.call(json!({"type": "hang_up"}));
    log_in(&mut phone);
    phone.answer("calls", json!({"type": "calls", "calls": [own]}));
    assert!(phone.has("end_call") && !phone.has("start_call"));
    assert_eq!(status(&mut phone), "cancelled");
}

#[test]
fn hanging_up_while_answering_ends_the_call_only_if_this_device_won() {
    for has_won in [true, false] {
        let mut phone = phone_with(&[ring("bob")]);
        phone.call(json!({"type": "answer_call"}));
        let seat = phone.take("answer_call")["seat"].take();
        phone.call(json!({"type": "hang_up"}));
        phone.push(answered(&if has_won { seat } else { json!("laptop") }));
        assert_eq!(phone.has("end_call"), has_won);
    }
}

#[test]
fn a_call_makes_the_user_busy_and_lasts_while_it_is_renewed() {
    let (mut phone, seat) = in_call();
    phone.push(ring("carol"));
    assert_eq!(phone.take("decline_call")["busy"], true);

    for _ in 0..2 {
        phone.call(json!({"type": "disconnect"}));
        phone.close(1000);
        pass(&mut phone, 100_000);
        phone.call(json!({"type": "connect"}));
        log_in(&mut phone);
        assert_eq!(phone.answer("renew_call", json!({"type": "ack"}))["seat"], seat);
    }
    assert_eq!(status(&mut phone), "active");
    pass(&mut phone, 150_000);
    assert_eq!(status(&mut phone), "lost");
}

#[test]
fn a_logout_hangs_up_first() {
    let (mut phone, _) = in_call();
    phone.command(json!({"type": "logout"}));
    assert!(phone.take("end_call")["id"].as_u64() < phone.take("logout")["id"].as_u64());
    assert_eq!(status(&mut phone), Value::Null);
}

#[test]
fn signals_arrive_once_in_order_and_well_formed() {
    let (mut phone, seat) = in_call();
    let signal = |body: Value| json!({"type": "call_signal", "seat": seat, "body": body});
    let offer = json!({"n": 1, "type": "offer", "sdp": "v=0", "fresh": true});
    let restart = json!({"n": 3, "type": "restart"});
    phone.push(signal(json!({"items": [offer, restart, 7]})));
    assert_eq!(phone.take("call_signal")["body"], json!({"ack": 1, "items": []}));
    phone.push(signal(json!({"items": [offer, {"n": 2, "type": "offer", "sdp": 5}, restart]})));
    assert!(!phone.has("event"));

    let send = |bytes| json!({"type": "send_call_signal", "signal": {"type": "answer", "sdp": "a".repeat(bytes)}});
    assert_eq!(phone.call(send(17_000))["error"]["name"], "invalid_input");
    phone.call(send(10_000));
    phone.call(send(10_000));
    assert_eq!(phone.take("event")["event"]["signal"], json!({"type": "offer", "sdp": "v=0", "fresh": true}));
    assert_eq!(phone.take("event")["event"]["signal"], json!({"type": "restart"}));
    assert!(!phone.has("event"));

    for ack in [1, 2] {
        let lost = phone.take("call_signal")["body"].take();
        assert_eq!(json!([lost["ack"], lost["items"][0]["n"], lost["items"][1]]), json!([3, ack, null]));
        assert_eq!(phone.take("call_signal")["body"], lost);
        phone.push(signal(json!({"ack": ack, "items": []})));
    }
    pass(&mut phone, 2_000);
    assert!(!phone.has("call_signal"));
}

#[test]
fn after_a_notification_a_command_waits_for_the_connection_and_takes_its_call() {
    for (command, rings, request) in [
        (json!({"type": "hang_up"}), vec![ring("bob")], Some("decline_call")),
        (json!({"type": "answer_call"}), vec![ring("bob")], Some("answer_call")),
        (
            json!({"type": "hang_up", "conversation": "u:bob", "seq": 1}),
            vec![ring("carol"), ring("bob")],
            Some("decline_call"),
        ),
        (json!({"type": "answer_call", "conversation": "u:bob", "seq": 1}), vec![ring("carol")], None),
    ] {
        let mut phone = Phone::open(BTreeMap::new()).restart();
        let id = phone.command(command);
        log_in(&mut phone);
        assert_eq!(phone.result_now(id), None);
        while phone.has("calls") {
            phone.answer("calls", json!({"type": "calls", "calls": rings}));
        }
        assert_eq!(phone.result(id).get("error").is_none(), request.is_some());
        match request {
            Some(request) => assert_eq!(phone.take(request)["conversation"], "p:alice:bob"),
            None => assert_eq!(status(&mut phone), "ringing"),
        }
    }
    assert_eq!(Phone::open(BTreeMap::new()).call(json!({"type": "hang_up"}))["error"]["name"], "unavailable");
}
