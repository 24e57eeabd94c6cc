//! Lists of hundreds of rows. The random histories have none so long.

use campanile_views::ViewEffect;
use serde_json::{Value, json};

use crate::phone::{CHAT, Disk, Phone, START_MS, message, resumption, with};

fn customer(number: usize) -> String {
    format!("p:alice:customer{number}")
}

fn question(number: usize) -> Value {
    with(message(1, "Hello?"), json!({"conversation": customer(number), "from": format!("customer{number}")}))
}

/// Connects with this many unread conversations, of which the first 50 are loaded, and leaves no request open.
fn desk(size: usize) -> Phone {
    let mut rows = Vec::from_iter((0..size).map(|number| resumption(&question(number))));
    for row in &mut rows[50..] {
        row.as_object_mut().unwrap().remove("item");
    }
    let mut phone = Phone::start(Disk::new(), START_MS);
    let hello = json!({"epoch": 1, "time_ms": START_MS, "limits": {"rows_at_once": 50}});
    phone.step(|views, now_ms| views.up(&hello, &json!({"conversations": rows}), now_ms));
    let counts = (0..size).map(|number| json!({"conversation": customer(number), "head": 1, "unread": 1}));
    phone.answer("unread_counts", json!({"counts": Vec::from_iter(counts)}));
    requests(&mut phone);
    phone
}

/// Takes all requests of the next seconds, apart from those for the pages of the offline copy.
fn requests(phone: &mut Phone) -> Vec<Value> {
    phone.wait(2_000);
    let frames = phone.effects.drain(..).filter_map(|effect| match effect {
        ViewEffect::Ask { frame, .. } if frame["type"] != "history" => Some(frame),
        _ => None,
    });
    frames.collect()
}

#[test]
fn a_long_list_is_asked_only_for_a_row_that_is_missing() {
    for size in [190, 1_900] {
        let mut phone = desk(size);
        let item = &resumption(&question(size))["item"];
        phone
            .hear(json!({"type": "conversation_added", "conversation": customer(size), "live_after": 0, "item": item}));
        phone.hear(question(size));
        phone.hear(with(question(0), json!({"seq": 2, "from": "alice"})));
        assert_eq!(requests(&mut phone), [json!(null); 0]);

        for (number, marks) in [(100, json!({"pinned": true})), (101, json!({"unread": true}))] {
            let item = json!({"item": "marks", "conversation": customer(number), "marks": marks});
            phone.hear(json!({"type": "items_changed", "items": [item]}));
            let row = json!({"type": "recent_conversations", "only": [customer(number)], "limit": 50});
            assert_eq!(requests(&mut phone), [row], "{marks}");
        }
    }
}

#[test]
fn a_renamed_peer_gets_his_new_name_with_his_next_message() {
    let mut phone = desk(60);
    phone.hear(with(question(0), json!({"seq": 2})));
    phone.wait(100);
    phone.answer("profiles", json!({"profiles": [{"user": "customer0", "name": "Bell Shop"}]}));
    assert_eq!(phone.list()["items"][0]["title"], "Bell Shop");
}

#[test]
fn a_list_that_drops_a_row_is_full() {
    let mut phone = Phone::start(Disk::new(), START_MS);
    phone.connect(1, &Vec::from_iter((0..2_200).map(|number| resumption(&question(number)))));
    assert_eq!(phone.list()["full"], Value::Null);
    phone.hear(question(2_200));
    let list = phone.list();
    assert_eq!((list["items"].as_array().unwrap().len(), &list["full"]), (2_200, &json!(true)));
}

#[test]
fn a_reconnect_finds_what_was_read_far_down_a_wholly_loaded_list() {
    let rows = Vec::from_iter((0..502).map(|number| {
        let id = format!("p:alice:user{number}");
        let item =
            json!({"conversation": id, "head": 1, "unread": u64::from(number == 501), "active_ms": 999 - number});
        json!({"conversation": id, "head": 1, "live_after": 1, "item": item})
    }));
    let mut phone = Phone::start(Disk::new(), START_MS);
    phone.connect(1, &rows);
    phone.step(|views, now_ms| views.down(now_ms));
    let mut resumed = rows.clone();
    for row in &mut resumed[3..] {
        row.as_object_mut().unwrap().remove("item");
    }
    let hello = json!({"epoch": 1, "time_ms": START_MS, "limits": {"rows_at_once": 50}});
    phone.step(|views, now_ms| views.up(&hello, &json!({"conversations": resumed}), now_ms));
    let first = Vec::from_iter(rows[..500].iter().map(|row| &row["item"]));
    phone.answer("recent_conversations", json!({"items": first, "cursor": "500"}));
    phone.answer("unread_counts", json!({"counts": []}));
    let asked = Vec::from_iter(phone.asked("recent_conversations").into_iter().map(|(_, frame)| frame["only"].clone()));
    assert_eq!(asked, [json!(["p:alice:user501"])]);
}

#[test]
fn typing_lasts_as_long_as_its_notice_says() {
    let mut phone = Phone::with_chat(&[message(1, "hello")]);
    let notice = |for_ms: Option<u64>| json!({"type": "typing", "conversation": CHAT, "user": "bob", "for_ms": for_ms});
    let mut typing_after = |frame: Value, pause_ms| {
        phone.hear(frame);
        phone.wait(pause_ms);
        phone.list()["items"][0]["typing"] == json!(["bob"])
    };
    assert!(typing_after(notice(None), 4_900));
    assert!(!typing_after(notice(None), 5_100));
    assert!(!typing_after(notice(Some(15_000)), 15_100));
    assert!(typing_after(notice(Some(15_000)), 14_000));
    assert!(!typing_after(notice(Some(0)), 1));
    assert!(typing_after(notice(Some(15_000)), 1));
    assert!(!typing_after(message(2, "done"), 1));
    assert!(typing_after(notice(Some(15_000)), 1));
    assert!(!typing_after(with(message(3, "aside"), json!({"thread": 1})), 1));
    assert!(typing_after(notice(Some(15_000)), 1));
    assert!(!typing_after(message(9, "after a gap"), 1));
    assert!(typing_after(notice(Some(15_000)), 1));
    phone.connect(1, &[resumption(&message(3, "aside"))]);
    assert_eq!(phone.list()["items"][0]["typing"], json!([]));
}
