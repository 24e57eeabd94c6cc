//! What the offline copy has, and when a text leaves it.

use campanile_views::Views;
use serde_json::{Value, json};

use crate::phone::{CHAT, DAY_MS, Disk, Phone, START_MS, event, message, page, resumption, with};

/// The secret is both in a page and in the list.
fn with_secret() -> Phone {
    let phone = Phone::with_chat(&[message(1, "hello"), message(2, "secret")]);
    assert!(phone.stores("secret"));
    phone
}

fn recall() -> Value {
    event(3, json!({"event": "recalled", "target": 2, "by": "bob"}))
}

#[track_caller]
fn assert_secret_is_gone(phone: &mut Phone, cause: &str) {
    assert!(!phone.stores("secret"), "stored after {cause}");
    assert!(!json!([phone.list(), phone.shown("text")]).to_string().contains("secret"), "shown after {cause}");
}

#[test]
fn a_killed_app_shows_the_same_without_a_network() {
    let mut before = with_secret();
    before.hear(message(3, "🔔\0"));
    before.wait(1_000);

    let mut phone = before.restart(DAY_MS);
    assert_eq!(phone.list(), with(before.list(), json!({"stored": true})));
    assert_eq!(phone.shown("text"), ["hello", "secret", "🔔\0"]);
    assert_eq!(phone.commits, 0);
    assert_eq!(phone.views.positions(1, START_MS), []);
}

#[test]
fn the_copy_is_bounded_and_has_what_the_user_opened() {
    let last = |id: &str| with(message(1, "hello"), json!({"conversation": id, "from": "carol"}));
    let ids: Vec<String> = (100..250).map(|number| format!("p:alice:user{number}")).collect();
    let mut phone = Phone::start(Disk::new(), START_MS);
    phone.connect(1, &ids.iter().map(|id| resumption(&last(id))).collect::<Vec<_>>());
    for id in &ids[..20] {
        assert_eq!(phone.answer("history", page(&[last(id)]))["conversation"], *id);
    }
    phone.run("open", json!({"target": ids[70]}));
    phone.answer("history", page(&[last(&ids[70])]));

    assert_eq!(phone.disk.len(), 1 + 100 + 2 * (20 + 1), "the list, its rows, and pages with their times");
    let list = phone.restart(1).list();
    assert_eq!(list["items"].as_array().unwrap().len(), 100);
    assert_eq!(list["items"][99]["lastMessage"]["text"], "hello");
    assert_eq!(list["hasMore"], true);
}

/// Connects to a service with 301 conversations of 30 messages, and returns the bytes that this writes.
fn connect_to_many(phone: &mut Phone) -> usize {
    let events = |id: &Value| {
        let text = "A message of an ordinary length, as people write them";
        Vec::from_iter((1..=30).map(|seq| with(message(seq, text), json!({"conversation": id}))))
    };
    let ids = (0..300).map(|number| format!("p:alice:user{number}")).chain([CHAT.to_owned()]);
    phone.connect(1, &Vec::from_iter(ids.map(|id| resumption(&events(&json!(id))[29]))));
    while let Some((ticket, request)) = phone.asked("history").pop() {
        phone.step(|views, now_ms| views.answered(ticket, &page(&events(&request["conversation"])), now_ms));
    }
    phone.wait(2_000);
    std::mem::take(&mut phone.written_bytes)
}

#[test]
fn what_is_written_follows_what_has_changed() {
    let mut phone = Phone::start(Disk::new(), START_MS);
    let first = connect_to_many(&mut phone);
    phone.step(Views::down);
    phone.wait(60_000);
    let reconnect = connect_to_many(&mut phone);
    // After this time, all pages are read again.
    let mut phone = phone.restart(DAY_MS);
    let next_day = connect_to_many(&mut phone);
    phone.hear(message(31, "news"));
    phone.wait(2_000);
    let written = [first, reconnect, next_day, phone.written_bytes];
    assert!(first > 200_000 && reconnect < 500 && next_day < 2_000 && phone.written_bytes < 15_000, "{written:?}");

    let mut phone = phone.restart(1);
    assert_eq!(phone.shown("text")[29], "news");
    phone.connect(1, &[resumption(&message(31, "news"))]);
    assert_eq!(phone.asked("history"), [], "the copy knows when its pages were read");
}

#[test]
fn a_list_that_holds_its_rows_is_read_and_keeps_no_removed_text() {
    let mut disk = with_secret().disk;
    let mut take = |name: &str| serde_json::from_slice::<Value>(&disk.remove(name).unwrap()[1..]).unwrap();
    let rows = json!([[CHAT, take(&format!("views/copy/row/{CHAT}"))]]);
    let list = with(take("views/copy/list"), json!({"rows": rows, "profiles": []}));
    disk.insert("views/copy/list".to_owned(), format!("\u{1}{list}").into_bytes());

    let mut phone = Phone::start(disk, START_MS);
    assert_eq!(phone.list()["items"][0]["lastMessage"]["text"], "secret");
    phone.step(Views::down);
    let mut phone = phone.restart(1);
    assert_eq!(phone.list()["items"][0]["lastMessage"]["text"], "secret");
    phone.connect(1, &[resumption(&message(2, "secret"))]);
    phone.hear(recall());
    assert_secret_is_gone(&mut phone, "a recall");
}

#[test]
fn a_flood_and_typing_cause_few_writes() {
    let mut phone = with_secret();
    let before = phone.commits;
    for seq in 3..500 {
        phone.hear(message(seq, "more"));
    }
    phone.wait(2_000);
    phone.hear(json!({"type": "typing", "conversation": CHAT, "user": "bob"}));
    // Bob's name is asked for once more, a minute after the first message.
    phone.wait(120_000);
    assert_eq!(phone.commits, before + 1);
    assert_eq!(phone.restart(1).shown("seq"), Vec::from_iter(470..500));
    assert!(phone.views.wake_at_ms().unwrap() > START_MS + 3_600_000, "an idle phone sleeps");
}

#[test]
fn what_removes_a_text_reaches_the_disk_in_the_same_step() {
    let removals = [
        recall(),
        event(3, json!({"event": "expired", "target": 2})),
        event(3, json!({"event": "edited", "target": 2, "by": "bob", "body": {"kind": "text", "text": "other"}})),
        json!({"type": "deleted_for_me", "first": 2, "last": 2}),
        json!({"type": "must_resync", "reason": "retention", "oldest_seq": 3}),
        json!({"type": "must_resync", "reason": "epoch", "oldest_seq": 1}),
        json!({"type": "conversation_removed"}),
        json!({"type": "signal", "from": "deleted-user", "body": {"erased": "bob"}}),
    ];
    for removal in removals {
        let mut phone = with_secret();
        phone.hear(with(removal.clone(), json!({"conversation": CHAT})));
        assert_secret_is_gone(&mut phone, &removal.to_string());
    }
    let mut phone = with_secret();
    phone.hear(json!({"type": "signal", "conversation": CHAT, "from": "carol", "body": {"erased": "bob"}}));
    assert!(phone.stores("secret"), "only the service tells of an erasure");
}

#[test]
fn what_was_removed_meanwhile_goes_at_the_next_connection() {
    let mut phone = with_secret().restart(1);
    phone.connect(1, &[resumption(&message(4, "new"))]);
    assert_eq!(phone.answer("history", page(&[recall(), message(4, "new")]))["after"], 2);
    assert_secret_is_gone(&mut phone, "a recall");
    assert_eq!(phone.restart(1).shown("text"), ["hello", "", "new"]);

    let mut phone = with_secret().restart(DAY_MS);
    phone.connect(1, &[resumption(&message(3, "new"))]);
    phone.answer("history", with(page(&[message(3, "new")]), json!({"oldest_seq": 3})));
    assert_secret_is_gone(&mut phone, "retention");

    let mut phone = with_secret().restart(1);
    phone.connect(1, &[resumption(&message(2, "secret"))]);
    phone.wait(100);
    phone.answer("profiles", json!({"profiles": [{"user": "bob", "name": "deleted-user"}]}));
    assert_secret_is_gone(&mut phone, "an erasure");

    let mut phone = with_secret().restart(1);
    phone.run("send", json!({"text": "unsent"}));
    phone.connect(1, &[]);
    assert_eq!(phone.list()["items"][0]["lastMessage"]["text"], "unsent");
    assert_secret_is_gone(&mut phone, "leaving");

    let mut phone = with_secret().restart(1);
    phone.run("recall", json!({"seq": 2}));
    phone.run("mark_read", json!({}));
    phone.connect(2, &[resumption(&message(1, "hello"))]);
    assert_secret_is_gone(&mut phone, "a restore");
    assert_eq!([phone.asked("recall"), phone.asked("read")], [[], []], "their seqs mean other messages now");
}

#[test]
fn a_connected_phone_learns_of_retention_within_six_hours() {
    let mut phone = with_secret();
    phone.wait(DAY_MS / 4);
    phone.answer("history", json!({"events": [], "as_of_seq": 2, "oldest_seq": 3}));
    assert_secret_is_gone(&mut phone, "retention");
}

#[test]
fn a_recall_that_overtakes_a_page_counts() {
    let mut phone = Phone::start(Disk::new(), START_MS);
    phone.connect(1, &[resumption(&message(2, "secret"))]);
    phone.hear(recall());
    phone.answer("history", page(&[message(1, "hello"), message(2, "secret")]));
    assert_secret_is_gone(&mut phone, "a recall");
    assert!(phone.stores("hello"));
}

#[test]
fn messages_expire_without_a_connection() {
    let events = [message(1, "hello"), with(message(2, "secret"), json!({"expires_ms": START_MS + 60_000}))];
    let mut phone = Phone::with_chat(&events);
    phone.run("open", json!({}));
    phone.answer("history", page(&events));
    phone.step(Views::down);
    phone.wait(59_999);
    assert!(phone.stores("secret"));
    assert_secret_is_gone(&mut phone.restart(1), "a start");
    phone.wait(1);
    assert_secret_is_gone(&mut phone, "its time");
    assert_eq!(phone.shown("text"), ["hello"]);
}

#[test]
fn a_message_that_burns_is_not_stored_and_stays_unread() {
    let mut phone = Phone::with_chat(&[message(1, "hello"), with(message(2, "secret"), json!({"burn": true}))]);
    phone.hear(event(3, json!({"event": "edited", "target": 2, "body": {"kind": "text", "text": "secret too"}})));
    assert!(!phone.stores("secret"));

    let mut phone = phone.restart(1);
    assert_eq!(phone.shown("notStored")[1], true);
    phone.run("mark_read", json!({}));
    let mut phone = phone.restart(1);
    phone.connect(1, &[resumption(&message(4, "new"))]);
    assert_eq!(phone.list()["items"][0]["read"], 1);
    assert_eq!(phone.answer("read", json!({}))["seq"], 1);
}

#[test]
fn an_old_refused_or_damaged_copy_goes_and_the_outbox_stays() {
    let mut phone = with_secret();
    phone.run("send", json!({"text": "unsent"}));
    assert!(phone.restart(13 * DAY_MS).stores("secret"));
    let mut refused = phone.restart(1);
    refused.step(Views::clear_copy);
    let mut damaged = phone.disk.clone();
    damaged.get_mut("views/copy/list").unwrap().truncate(20);

    for mut phone in [phone.restart(14 * DAY_MS), refused, Phone::start(damaged, START_MS)] {
        assert_eq!(phone.disk.keys().filter(|name| *name != "views/pace").count(), 1);
        assert_eq!(phone.shown("text"), ["unsent"]);
    }
}

#[test]
fn a_removal_that_could_not_be_written_is_written_later() {
    let mut phone = with_secret();
    phone.is_full = true;
    phone.hear(recall());
    phone.is_full = false;
    assert!(phone.stores("secret"));
    phone.wait(10_000);
    assert_secret_is_gone(&mut phone, "a full disk");
}
