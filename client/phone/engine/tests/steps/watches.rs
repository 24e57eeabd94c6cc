//! Each watch keeps its range, and gets differences.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::phone::{Phone, START_MS};

fn message(seq: u64) -> Value {
    json!({
        "type": "event", "conversation": "p:alice:bob", "seq": seq, "time_ms": START_MS, "event": "message",
        "from": "bob", "client_msg_id": format!("01936f3e-7c00-7000-8000-{seq:012}"),
        "body": {"kind": "text", "text": "A message of an ordinary length, as people write them"},
    })
}

/// An app with several watches, which puts their differences together.
struct App {
    phone: Phone,
    head: u64,
    /// What the service answers at most.
    page_events: u64,
    items: BTreeMap<u64, Vec<Value>>,
}

impl App {
    fn with_messages(head: u64) -> Self {
        let mut app = Self { phone: Phone::online([].into()), head: head - 1, page_events: 50, items: BTreeMap::new() };
        app.receive();
        app
    }

    fn receive(&mut self) {
        self.head += 1;
        self.phone.push(message(self.head));
        self.settle();
    }

    fn watch(&mut self, id: u64, mut view: Value) {
        view["type"] = view.get("type").cloned().unwrap_or(json!("messages"));
        view["conversation"] = json!("u:bob");
        self.phone.step(&[json!({"type": "watch", "id": id, "view": view, "differences": true})]);
        self.settle();
    }

    fn run(&mut self, mut command: Value) {
        command["conversation"] = json!("u:bob");
        let id = self.phone.command(command);
        self.settle();
        assert_eq!(self.phone.result_now(id).unwrap().get("error"), None);
    }

    fn settle(&mut self) {
        while self.phone.has("history") {
            let request = self.phone.take("history");
            let end = request["before"].as_u64().unwrap_or(u64::MAX).min(self.head + 1);
            let first =
                request["after"].as_u64().map_or(end.saturating_sub(self.page_events).max(1), |after| after + 1);
            let seqs = first..end.min(first + self.page_events);
            let more = if request["after"].is_u64() { seqs.end < end } else { first > 1 };
            self.phone.push(json!({
                "type": "history", "re": request["id"], "events": Vec::from_iter(seqs.map(message)), "more": more,
                "head": self.head, "as_of_seq": self.head,
            }));
        }
        for view in self.phone.effects.extract_if(.., |effect| effect["type"] == "view") {
            let last = self.items.entry(view["id"].as_u64().unwrap()).or_default();
            let mut items = view["value"]["items"].as_array().unwrap().clone();
            for run in view["kept"].as_array().into_iter().flatten() {
                let [at, from, count] = ["at", "from", "count"].map(|name| run[name].as_u64().unwrap() as usize);
                items.splice(at..at, last[from..from + count].iter().cloned());
            }
            *last = items;
        }
    }

    /// The first and the last seq of a watch, which has all between them.
    fn range(&self, id: u64) -> [u64; 2] {
        let seqs: Vec<u64> = self.items[&id].iter().filter_map(|item| item["seq"].as_u64()).collect();
        assert!(seqs.windows(2).all(|pair| pair[0] + 1 == pair[1]));
        [seqs[0], seqs[seqs.len() - 1]]
    }
}

#[test]
fn a_second_screen_does_not_move_the_first() {
    let mut app = App::with_messages(160);
    app.watch(101, json!({}));
    app.watch(102, json!({"at": 5}));
    assert_eq!([app.range(101), app.range(102)], [[111, 160], [1, 30]]);
    app.run(json!({"type": "load_later"}));
    app.receive();
    assert_eq!([app.range(101), app.range(102)], [[111, 161], [1, 80]]);

    app.phone.step(&[json!({"type": "unwatch", "id": 102})]);
    app.receive();
    app.run(json!({"type": "load_earlier"}));
    assert_eq!(app.range(101), [61, 162]);
}

#[test]
fn a_name_reaches_one_watch_and_equal_watches_move_together() {
    let mut app = App::with_messages(300);
    app.watch(101, json!({"range": "search", "at": 5}));
    app.watch(102, json!({}));
    app.watch(103, json!({}));
    app.run(json!({"type": "load_around", "seq": 100, "range": "search"}));
    app.run(json!({"type": "load_around", "seq": 5, "range": "closed"}));
    app.run(json!({"type": "load_earlier"}));
    assert_eq!([101, 102, 103].map(|id| app.range(id)), [[76, 125], [201, 300], [201, 300]]);
}

#[test]
fn a_removed_text_leaves_every_range() {
    let mut app = App::with_messages(10);
    app.watch(101, json!({}));
    app.watch(102, json!({"at": 5}));
    let recall = json!({"type": "event", "conversation": "p:alice:bob", "seq": 11, "event": "recalled", "target": 5, "by": "bob"});
    app.phone.push(recall);
    app.phone.push(json!({"type": "deleted_for_me", "conversation": "p:alice:bob", "first": 7, "last": 8}));
    app.settle();
    assert_eq!((app.items[&102].len(), &app.items[&102][4]["text"]), (8, &json!("")));
    assert_eq!(json!(app.items[&101]), app.phone.view("messages")["items"]);
    assert_eq!(app.items[&101], app.items[&102]);
}

#[test]
fn a_new_message_moves_under_4_kb_however_many_lines_are_loaded() {
    for lines in [50, 2_000] {
        let mut app = App::with_messages(lines);
        app.page_events = lines;
        app.watch(101, json!({}));
        app.watch(102, json!({"type": "conversations"}));
        app.phone.moved_bytes = 0;
        app.receive();
        assert_eq!(app.range(101), [1, lines + 1]);
        assert!(app.phone.moved_bytes < 4_000, "{} bytes with {lines} lines", app.phone.moved_bytes);
    }
}
