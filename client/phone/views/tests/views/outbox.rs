//! Unsent messages, where the random histories do not reach: the disk, files and limits.

use campanile_views::{UploadNews, ViewEffect, Views};
use serde_json::{Value, json};

use crate::phone::{DAY_MS, Disk, Phone, START_MS, event, message, page, resumption, with};

fn online(mut phone: Phone) -> Phone {
    phone.connect(1, &[]);
    phone
}

fn new_phone() -> Phone {
    online(Phone::start(Disk::new(), START_MS))
}

fn send_file(phone: &mut Phone, path: &str) -> String {
    let id = phone.run("send", json!({"body": {"kind": "file", "name": path}, "upload": {"path": path}}));
    id.as_str().unwrap().to_owned()
}

fn uploads(phone: &Phone) -> Vec<Value> {
    let upload = |effect: &ViewEffect| match effect {
        ViewEffect::Upload { upload, .. } => Some(upload.clone()),
        _ => None,
    };
    phone.effects.iter().filter_map(upload).collect()
}

#[test]
fn after_a_kill_messages_leave_in_order_with_their_ids() {
    let mut phone = new_phone();
    let ids: Vec<Value> = (0..8).map(|_| phone.run("send", json!({"text": "unsent"}))).collect();

    let mut phone = online(phone.restart(1));
    assert_eq!(phone.run("wait_sent", json!({"id": ids[7]})), "waits");
    for (seq, id) in (1..).zip(&ids) {
        assert_eq!(phone.answer("send", json!({"seq": seq}))["client_msg_id"], *id);
    }
    assert_eq!(phone.result(), 8);
    assert_eq!(phone.run("wait_sent", json!({"id": ids[0]})), 1);
    assert!(!phone.stores("unsent"));
}

#[test]
fn a_message_is_not_repeated_once_the_service_has_forgotten_its_id() {
    let mut phone = new_phone();
    let tried = phone.run("send", json!({"text": "tried"}));
    phone.run("send", json!({"text": "untried"}));

    let mut phone = online(phone.restart(7 * DAY_MS));
    assert_eq!(phone.run("wait_sent", json!({"id": tried})), "outcome_unknown");
    assert_eq!(phone.answer("send", json!({"seq": 1}))["body"]["text"], "untried");
}

#[test]
fn a_full_disk_refuses_what_is_new_and_loses_nothing() {
    let mut phone = new_phone();
    let failed = phone.run("send", json!({"text": "kept"}));
    phone.answer("send", json!({"type": "error", "name": "muted"}));

    phone.is_full = true;
    assert_eq!(phone.run("send", json!({"text": "refused"})), "disk_full");
    assert_eq!(phone.run("edit", json!({"seq": 1, "text": "refused"})), "disk_full");
    assert_eq!(phone.run("resend", json!({"id": failed})), "disk_full");
    assert_eq!(send_file(&mut phone, "refused"), "disk_full");
    assert_eq!([phone.asked("send"), phone.asked("edit")], [[], []]);
    assert!(uploads(&phone).is_empty());
    assert_eq!(phone.shown("text"), ["kept"]);

    phone.is_full = false;
    phone.run("send", json!({"text": "later"}));
    assert!(!phone.stores("refused"));
    assert_eq!(phone.restart(1).shown("text"), ["kept", "later"]);
}

#[test]
fn the_first_layout_is_read_and_an_unreadable_message_is_an_error() {
    let unsent = r#"{"id":"m","conversation":"p:alice:bob","time_ms":1,"frame":{"body":{"kind":"file","name":"a"}},
        "upload":{"source":{},"state":{},"is_done":true,"is_repeated":false}}"#;
    let act = r#"{"id":"c","time_ms":1,"frame":{"type":"recall","seq":4},"epoch":1,"is_late":true}"#;
    let record = |name: &str, version, json: &str| (format!("views/{name}"), [&[version], json.as_bytes()].concat());

    let mut phone = online(Phone::start([record("unsent/m", 1, unsent), record("act/c", 1, act)].into(), START_MS));
    assert_eq!(phone.answer("send", json!({"seq": 1}))["client_msg_id"], "m");
    assert_eq!(phone.answer("recall", json!({}))["seq"], 4);

    for bad in [record("unsent/m", 2, unsent), record("unsent/m", 1, "{"), record("act/c", 1, "{}")] {
        assert_eq!(Views::new("alice", false, [0; 16], vec![bad.clone()], 0).err(), Some(bad.0));
    }
}

#[test]
fn files_keep_their_order_and_texts_pass_them() {
    let mut phone = new_phone();
    let ids = ["a", "b", "c", "d"].map(|path| send_file(&mut phone, path));
    assert_eq!(uploads(&phone).len(), 3);
    phone.step(|views, now_ms| views.upload_moved(&ids[1], UploadNews::Done(json!({"file": "B"})), now_ms));
    assert_eq!(uploads(&phone).len(), 4);
    phone.run("send", json!({"text": "text"}));
    assert_eq!(phone.answer("send", json!({"seq": 1}))["body"]["text"], "text");
    assert_eq!(phone.asked("send"), []);

    phone.run("discard", json!({"id": ids[0]}));
    assert!(phone.effects.iter().any(|effect| matches!(effect, ViewEffect::StopUpload { id, .. } if *id == ids[0])));
    assert_eq!(phone.answer("send", json!({"seq": 2}))["body"]["file"], "B");
}

#[test]
fn an_upload_resumes_after_a_kill_and_a_lost_file_is_uploaded_once_more() {
    let mut phone = new_phone();
    let id = send_file(&mut phone, "a");
    phone.step(|views, now_ms| views.upload_moved(&id, UploadNews::State(json!({"address": "A"})), now_ms));
    phone.step(|views, now_ms| views.upload_moved(&id, UploadNews::Progress(0.5), now_ms));
    assert_eq!(phone.shown("attachment")[0]["progress"], 0.5);

    let mut phone = online(phone.restart(1));
    for _ in 0..2 {
        phone.step(|views, now_ms| views.upload_moved(&id, UploadNews::Done(json!({"file": "A"})), now_ms));
        phone.answer("send", json!({"type": "error", "name": "file_not_found"}));
    }
    assert_eq!(uploads(&phone), [json!({"path": "a", "address": "A"}), json!({"path": "a"})]);
    assert_eq!(phone.shown("status"), ["failed"]);
}

#[test]
fn a_full_outbox_refuses_and_keeps_what_it_has() {
    let mut phone = Phone::start(Disk::new(), START_MS);
    for _ in 0..1_000 {
        phone.run("send", json!({"text": "waits"}));
    }
    assert_eq!(phone.run("send", json!({"text": "one more"})), "outbox_full");
    assert_eq!(phone.disk.len(), 1_000);
}

#[test]
fn send_sets_the_recipients_of_the_shared_cases() {
    let cases: Vec<Value> = serde_json::from_str(include_str!("../../../../js/test/recipients.json")).unwrap();
    for case in cases {
        let events = [with(message(1, "note"), case["original"].clone())];
        let mut phone = Phone::with_chat(&events);
        phone.run("open", json!({}));
        phone.answer("history", page(&events));
        if case["recalled"] == true {
            phone.hear(event(2, json!({"event": "recalled", "target": 1, "by": "bob"})));
        }
        let body = with(json!({"kind": "text", "text": "reply"}), case.get("body").cloned().unwrap_or(json!({})));
        let result = phone.run("send", json!({"body": body, "replyTo": 1, "more": case["more"]}));
        if case["refused"] == true {
            assert_eq!((result, phone.asked("send").len()), (json!("invalid_field"), 0), "{case}");
            continue;
        }
        let pending = if case["sent"] == json!([]) { Value::Null } else { case["sent"].clone() };
        assert_eq!(phone.shown("onlyTo"), [case["original"]["only_to"].clone(), pending], "{case}");
        assert_eq!(phone.answer("send", json!({"seq": 3}))["only_to"], case["sent"], "{case}");
    }
}

/// Whether `resend` sends the failed message after a restore. If not, it stays for the user to see.
fn is_resent_after_restore(phone: &Phone, id: &Value) -> bool {
    let mut phone = phone.restart(1);
    phone.connect(2, &[]);
    let mut phone = phone.restart(1);
    phone.connect(2, &[]);
    let is_refused = phone.run("resend", json!({"id": id})) == "event_not_found";
    assert_eq!(phone.asked("send").is_empty(), is_refused);
    assert!(phone.stores("4711"));
    !is_refused
}

#[test]
fn resend_after_a_restore_refuses_a_reply_with_unknown_readers() {
    let in_group = |event| with(event, json!({"conversation": "g:desk"}));
    let events = [
        in_group(with(message(2, ""), json!({"body": null, "recalled": {"by": "bob"}}))),
        in_group(with(message(3, "note"), json!({"only_to": ["alice"]}))),
        in_group(message(4, "open")),
    ];
    for (reply, is_resent) in [
        (json!({"replyTo": 1}), false),
        (json!({"replyTo": 1, "more": {"only_to": []}}), false),
        (json!({"replyTo": 2}), false),
        (json!({"replyTo": 3}), true),
        (json!({"replyTo": 4}), true),
        (json!({"replyTo": 1, "more": {"only_to": ["bob"]}}), true),
        (json!({"replyTo": 1, "target": "p:alice:bob"}), true),
        (json!({"target": "t:1:g:desk"}), true),
    ] {
        let mut phone = Phone::start(Disk::new(), START_MS);
        phone.connect(1, &[resumption(&events[2])]);
        phone.answer("history", page(&events));
        phone.run("open", json!({"target": "g:desk"}));
        phone.answer("history", page(&events));
        let id = phone.run("send", with(json!({"target": "g:desk", "text": "4711"}), reply.clone()));
        // What is known of the readers has to outlast an earlier `resend`.
        phone.answer("send", json!({"type": "error", "name": "muted"}));
        let id = phone.run("resend", json!({"id": id}));
        assert_eq!(is_resent_after_restore(&phone, &id), is_resent, "{reply}");
    }
}

#[test]
fn resend_after_a_restore_refuses_a_reply_that_an_earlier_version_stored() {
    let restored = json!(campanile_views::ServiceError::restored());
    for (fields, error, is_resent) in [
        (json!({"reply_to": 1}), &Value::Null, false),
        (json!({}), &restored, false),
        (json!({"reply_to": 1, "thread": 1}), &Value::Null, true),
        (json!({"only_to": ["bob"]}), &restored, true),
        (json!({"forwarded": {"from": "bob"}}), &restored, true),
        (json!({"to": {"user": "bob"}}), &restored, true),
    ] {
        let frame = with(json!({"to": {"group": "desk"}, "body": {"kind": "text", "text": "4711"}}), fields);
        let unsent =
            json!({"id": "m", "conversation": "g:desk", "time_ms": 1, "frame": frame, "epoch": 1, "error": error});
        let record = [&[1], unsent.to_string().as_bytes()].concat();
        let phone = Phone::start([("views/unsent/m".to_owned(), record)].into(), START_MS);
        assert_eq!(is_resent_after_restore(&phone, &json!("m")), is_resent, "{unsent}");
    }
}
