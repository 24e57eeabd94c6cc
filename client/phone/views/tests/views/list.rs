//! A list with more rows than a connection renews. The random histories have none so long.

use serde_json::json;

use crate::phone::{Disk, Phone, START_MS};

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
