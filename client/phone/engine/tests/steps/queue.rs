//! The pace and the order of the queue, and what an app can wait for.

use serde_json::{Value, json};

use crate::phone::{Phone, hello, refusal};

fn write(phone: &mut Phone, peers: usize, texts: std::ops::Range<usize>) {
    let input = |number: usize| {
        let body = json!({"kind": "text", "text": number.to_string()});
        let command = json!({"type": "send", "conversation": format!("u:peer{}", number % peers), "body": body});
        json!({"type": "command", "id": 10_000 + number, "command": command})
    };
    phone.step(&Vec::from_iter(texts.map(input)));
}

/// Acknowledges messages until so many have left, and returns their times and numbers.
fn deliver(phone: &mut Phone, count: usize) -> Vec<(u64, usize)> {
    phone.serve();
    while phone.count("send") < count {
        phone.now_ms = phone.wake_ms.unwrap();
        phone.step(&[]);
        phone.serve();
    }
    let sent = phone.sent.iter().filter(|(_, frame)| frame["type"] == "send");
    sent.map(|(time_ms, frame)| (*time_ms, frame["body"]["text"].as_str().unwrap().parse().unwrap())).collect()
}

fn assert_paced(sent: &[(u64, usize)]) {
    for (most, window_ms) in [(60, 5_000), (250, 180_000)] {
        assert!(sent.windows(most + 1).all(|some| some[most].0 - some[0].0 > window_ms), "over {most}");
    }
}

#[test]
fn a_full_outbox_leaves_in_order_at_a_pace_that_a_restart_does_not_reset() {
    let mut phone = Phone::open([].into());
    write(&mut phone, 10, 0..1_000);
    let mut sent = Vec::new();
    for _ in 0..4 {
        phone = phone.restart();
        phone.log_in(hello());
        sent.extend(deliver(&mut phone, 250));
    }
    assert_paced(&sent);
    assert!(sent[999].0 - sent[0].0 < 600_000);
    sent.sort_by_key(|(_, number)| number % 10);
    let in_order = (0..10).flat_map(|peer| (peer..1_000).step_by(10));
    assert!(sent.iter().map(|(_, number)| *number).eq(in_order));
}

#[test]
fn what_is_written_online_is_paced_only_behind_a_backlog() {
    let mut phone = Phone::online([].into());
    write(&mut phone, 1, 0..100);
    assert!(deliver(&mut phone, 100).iter().all(|(time_ms, _)| *time_ms == phone.now_ms));

    let mut phone = Phone::open([].into());
    write(&mut phone, 1, 0..10);
    let mut phone = Phone::online(phone.records);
    write(&mut phone, 1, 10..130);
    assert_paced(&deliver(&mut phone, 130));
}

#[test]
fn after_a_week_offline_a_message_leaves_with_its_id_or_fails_visibly() {
    let week_ms = hello()["limits"]["dedupe_window_ms"].as_u64().unwrap();
    for (away_ms, is_repeated) in [(week_ms - 60_000, true), (week_ms, false)] {
        let mut phone = Phone::online([].into());
        phone.receive(json!({"kind": "text", "text": "Lunch at one?"}));
        // Only the first leaves, and its answer is lost.
        let ids = ["left", "waited"].map(|text| phone.send(text)["value"].take());
        phone.close(1006);
        phone.now_ms += away_ms;

        let mut phone = phone.restart();
        assert!(phone.stores("Lunch at one?"));
        phone.log_in(hello());
        phone.serve();
        let sent = phone.sent.iter().filter(|(_, frame)| frame["type"] == "send");
        assert!(sent.map(|(_, frame)| &frame["client_msg_id"]).eq(&ids[usize::from(!is_repeated)..]));
        let items = phone.view("messages")["items"].take();
        let errors = items.as_array().unwrap().iter().filter_map(|item| item["error"]["name"].as_str());
        assert!(errors.eq((!is_repeated).then_some("outcome_unknown")), "{items}");
    }
}

#[test]
fn a_message_that_has_left_cannot_be_discarded() {
    let mut phone = Phone::online([].into());
    let [first, second] = ["first", "second"].map(|text| phone.send(text)["value"].take());
    phone.close(1006);
    let mut discard = |id: &Value| phone.call(json!({"type": "discard", "id": id}))["error"]["name"].take();
    assert_eq!([discard(&first), discard(&second), discard(&second)], [json!("too_late"), Value::Null, Value::Null]);
}

#[test]
fn an_app_waits_for_an_empty_queue_until_a_deadline() {
    let mut phone = Phone::online([].into());
    phone.send("first");
    phone.command(json!({"type": "set_push"}));
    assert_eq!(phone.call(json!({"type": "wait_all_sent", "timeout": 2_000}))["value"], false);
    let waiting = phone.command(json!({"type": "wait_all_sent", "timeout": 2_000}));
    phone.answer("send", json!({"type": "ack", "seq": 1}));
    assert_eq!(phone.result_now(waiting), None);
    phone.answer("set_push", json!({"type": "done"}));
    assert_eq!(phone.result_now(waiting).unwrap()["value"], true);
}

#[test]
fn a_group_is_created_written_to_and_left_in_this_order() {
    let mut phone = Phone::open([].into());
    let group = phone.call(json!({"type": "create_group", "name": "Bells", "members": []}))["value"].take();
    phone.call(json!({"type": "send", "conversation": group, "body": {"kind": "text", "text": "Bye"}}));
    assert_eq!(phone.view("conversations")["items"][0]["title"], "Bells");
    phone.call(json!({"type": "leave", "group": group}));
    assert_eq!(phone.view("conversations")["items"], json!([]));

    let mut phone = Phone::online(phone.records);
    let order = ["create_group", "send", "leave"];
    for next in order {
        assert_eq!(order.map(|kind| phone.has(kind)), order.map(|kind| kind == next));
        phone.answer(next, json!({"type": "ack", "seq": 1}));
    }
}

#[test]
fn a_change_that_is_refused_later_leaves_no_trace_but_its_error() {
    let mut phone = Phone::open([].into());
    phone.call(json!({"type": "mark", "conversation": "u:bob", "pinned": true}));
    let mut phone = Phone::online(phone.records);
    assert_eq!(phone.view("conversation")["pinned"], true);
    phone.answer("mark", refusal("forbidden", false));
    assert_eq!(phone.view("conversation")["pinned"], false);
    assert_eq!(phone.view("pending_changes")[0]["error"]["name"], "forbidden");
}

#[test]
fn a_reply_that_a_restore_has_failed_is_sent_again_as_a_plain_message() {
    let mut phone = Phone::online([].into());
    let body = json!({"kind": "text", "text": "Yes, agreed"});
    let id = phone.call(json!({"type": "send", "conversation": "u:bob", "body": body, "replyTo": 1}))["value"].take();
    phone.close(1006);
    let mut restored = hello();
    restored["epoch"] = json!(restored["epoch"].as_u64().unwrap() + 1);
    phone.log_in(restored);
    assert_eq!(phone.view("messages")["items"][0].get("replyTo"), None);
    phone.call(json!({"type": "resend", "id": id}));
    assert_eq!(phone.take("send").get("reply_to"), None);
}

#[test]
fn a_push_address_is_shared_only_on_request() {
    for (shared, sent) in [(true, json!(true)), (false, Value::Null)] {
        let mut phone = Phone::online([].into());
        phone.command(json!({"type": "set_push", "push": {"carrier": "fcm", "token": "a"}, "shared": shared}));
        assert_eq!(phone.take("set_push")["shared"], sent);
    }
}
