//! Every command of `interface.json` in every situation: it takes effect, waits visibly, or fails. The situations and the
//! fates are those of `fates.json`, which the JavaScript client plays too.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::disk::PhoneFiles;
use crate::phone::{Phone, hello, refusal};

const INTERFACE: &str = include_str!("../../../interface.json");
const TABLE: &str = include_str!("../../../../js/test/fates.json");
const GROUP: &str = "g:01936f3e-7c00-7000-8000-000000000001";

/// What a command promises. The last text is the request that carries it out.
#[derive(Clone, Copy, PartialEq)]
enum Promise {
    /// It is the table's command of this name.
    Shared(&'static str, &'static str),
    /// Only phones have it, and it is of this kind in the table.
    Like(&'static str, &'static str),
    /// It reads from the service, so it waits or fails.
    Reads(&'static str),
    /// It concerns the device, or only this moment, and succeeds.
    Local,
    /// It fails, or the view `calls` tells how it goes on.
    Tells,
    /// The story has nothing that it could be about.
    Fails,
}

/// A command that is missing here fails the test.
fn examples(kind: &str) -> Vec<(Value, Promise)> {
    use Promise::{Fails, Like, Local, Reads, Shared, Tells};
    let body = json!({"kind": "text", "text": "Yes, agreed"});
    let file = json!({"path": "/small", "size": 9, "name": "cat", "type": ""});
    let (fields, promise) = match kind {
        "send" => {
            let forwarded = |origin: Value| json!({"body": body, "more": {"forwarded": origin}});
            return vec![
                (json!({"body": body}), Shared("text", "send")),
                (json!({"body": body, "replyTo": 1}), Shared("reply", "send")),
                (json!({"body": body, "thread": 1}), Shared("answer in a thread", "send")),
                (forwarded(json!({"from": "bob"})), Shared("forwarded text", "send")),
                (forwarded(json!({"from": "bob", "seq": 1})), Like("stored with a seq", "send")),
            ];
        }
        "send_file" => {
            return vec![
                (json!({"file": file}), Shared("file", "upload")),
                (json!({"file": file, "replyTo": 1}), Shared("file as a reply", "upload")),
            ];
        }
        "request" => {
            let schedule = json!({"type": "schedule", "message": {"reply_to": 1}});
            return vec![
                (json!({"frame": {"type": "block", "user": "bob"}}), Shared("request", "block")),
                (json!({"frame": {"type": "save", "seq": 1}}), Shared("request about a message", "save")),
                (json!({"frame": schedule}), Shared("request that holds a reply", "schedule")),
            ];
        }
        "edit" => (json!({"seq": 1, "body": body}), Shared("edit", "edit")),
        "recall" => (json!({"seq": 1}), Shared("recall", "recall")),
        "react" => (json!({"seq": 1, "reaction": "+", "on": true}), Shared("react", "react")),
        "pin" => (json!({"seq": 1, "on": true}), Shared("pin", "pin")),
        "follow_thread" => (json!({"thread": 1, "on": true}), Shared("follow a thread", "follow_thread")),
        "mark" => (json!({"mutedUntil": 9}), Shared("mute", "mark")),
        "set_profile" => (json!({"name": "Ann"}), Shared("set the profile", "set_profile")),
        "create_group" => (json!({"name": "Bells", "members": []}), Shared("create a group", "create_group")),
        "invite" => (json!({"group": GROUP, "users": ["bob"]}), Shared("invite", "invite")),
        "leave" => (json!({"group": GROUP}), Shared("leave", "leave")),
        "set_push" => (json!({}), Shared("end notifications", "set_push")),
        "set_call_push" => (json!({}), Like("stored", "set_call_push")),
        "mark_read" => (json!({}), Shared("mark as read", "read")),
        "typing" => (json!({}), Shared("typing", "typing")),
        "load_message" => (json!({"seq": 7}), Reads("history")),
        "connect" | "disconnect" | "logout" | "hang_up" => (json!({}), Local),
        "load_earlier" | "load_later" | "load_latest" | "load_more_conversations" | "load_more_threads" => {
            (json!({}), Local)
        }
        "load_around" => (json!({"seq": 1}), Local),
        "set_draft" => (json!({"draft": {"text": "Yes, at", "replyTo": 1, "files": [file]}}), Local),
        "load_draft" => (json!({}), Local),
        "wait_all_sent" => (json!({"timeout": 1}), Local),
        "wait_sent" | "resend" | "discard" => (json!({"id": "unknown"}), Fails),
        "file_url" => (json!({"seq": 1}), Fails),
        // This service has no calls. `calls.rs` has their stories.
        "answer_call" | "call_servers" | "send_call_signal" => (json!({"signal": {}}), Fails),
        "start_call" => (json!({"user": "bob"}), Tells),
        _ => panic!("{kind} has no example"),
    };
    vec![(fields, promise)]
}

struct Story {
    phone: Phone,
    epoch: u64,
}

impl Story {
    fn after(steps: &[&str]) -> Self {
        let mut story = Self { phone: Phone::open([].into()), epoch: 1 };
        story.phone.command(json!({"type": "connect", "login": {"type": "token"}}));
        story.play("connect");
        story.phone.receive(json!({"kind": "text", "text": "Lunch at one?"}));
        story.watch_chat();
        story.phone.serve();
        steps.iter().for_each(|step| story.play(step));
        story
    }

    fn watch_chat(&mut self) {
        let view = json!({"type": "messages", "conversation": "u:bob"});
        self.phone.step(&[json!({"type": "watch", "id": 1_000, "view": view})]);
    }

    fn play(&mut self, step: &str) {
        let phone = &mut self.phone;
        match step {
            "cut" => phone.close(1006),
            "connect" => {
                let mut hello = hello();
                hello["epoch"] = json!(self.epoch);
                phone.log_in(hello);
                phone.serve();
            }
            "restart" => {
                let waiting = queue(phone);
                let sent = std::mem::take(&mut phone.sent);
                *phone = phone.restart();
                phone.sent = sent;
                self.watch_chat();
                assert_eq!(queue(&mut self.phone), waiting);
            }
            "restore" => self.epoch += 1,
            "logout" => {
                let id = phone.command(json!({"type": "logout"}));
                phone.serve();
                phone.result(id);
                // `ending.rs` shows how the next client completes a logout.
                phone.files = PhoneFiles::new();
            }
            "expire" => {
                for _ in 0..5 {
                    phone.dial();
                    phone.answer("login", refusal("token_expired", false));
                }
                assert!(phone.stores("Lunch at one?"));
                // The app's next token is a new one.
                phone.now_ms += 1;
            }
            "discard" => {
                for item in queue(phone) {
                    assert_eq!(phone.call(json!({"type": "discard", "id": item["id"]})).get("error"), None);
                }
            }
            _ => panic!("there is no step {step}"),
        }
    }
}

/// What the user sees, apart from the list of pending changes.
fn screens(phone: &mut Phone) -> Value {
    let thread = phone.shows(json!({"type": "conversation", "conversation": "u:bob", "thread": 1}));
    let profile = phone.shows(json!({"type": "profile", "user": "alice"}));
    json!([phone.view("messages")["items"], phone.view("conversations")["items"], thread["following"], profile])
}

/// The unsent messages and the pending changes.
fn queue(phone: &mut Phone) -> Vec<Value> {
    let items = [phone.view("messages")["items"].take(), phone.view("pending_changes")];
    items.iter().flat_map(|items| items.as_array().unwrap()).filter(|item| item["status"] != "sent").cloned().collect()
}

fn fate_of<'a>(table: &'a Value, kind: &str, situation: &str) -> &'a str {
    let has = |list: &Value, name: &str| list.as_array().unwrap().contains(&json!(name));
    let mut differences = table["differences"].as_array().unwrap().iter();
    let own =
        differences.find(|one| one["client"] == "phone" && one["situation"] == situation && has(&one["kinds"], kind));
    let mut fates = table["kinds"][kind].as_object().unwrap().iter();
    own.map_or_else(|| &**fates.find(|(_, all)| has(all, situation)).unwrap().0, |own| own["fate"].as_str().unwrap())
}

/// `before` and `later` are the steps around the command.
fn check_fate(command: &Value, request: &str, kind: &str, fate: &str, before: &[&str], later: &[&str]) {
    let mut story = Story::after(before);
    let phone = &mut story.phone;
    let shown = screens(phone);
    let id = phone.command(command.clone());
    if kind.starts_with("stored") {
        let has_screen = !matches!(request, "invite" | "leave" | "set_push" | "set_call_push");
        assert_eq!(screens(phone) != shown, has_screen, "it shows at once");
        assert!(before.is_empty() || queue(phone).len() == 1, "it waits visibly");
    }
    phone.serve();
    // A change waits for its answer also during the first attempt to connect.
    let is_awaited = kind.starts_with("awaited") || before.contains(&"restart");
    if !is_awaited {
        assert_eq!(phone.result_now(id).expect("it returns").get("error"), None);
        phone.now_ms += 60_000;
    }
    later.iter().for_each(|step| story.play(step));
    let phone = &mut story.phone;
    if is_awaited && !later.contains(&"restart") {
        assert_eq!(phone.result(id).get("error").is_some(), fate == "rejected");
    }
    // A read position is safe to repeat.
    let count = if kind.starts_with("noted") { phone.count(request).min(1) } else { phone.count(request) };
    assert_eq!(count, usize::from(fate == "sent"));
    let failures: Vec<Value> = queue(phone).iter().filter_map(|item| item["error"].get("name")).cloned().collect();
    assert_eq!(failures, Vec::from_iter((fate == "failed").then_some("event_not_found")));
}

fn check(table: &Value, command: &Value, promise: Promise, situation: &str) {
    let steps = Vec::from_iter(table["situations"][situation].as_array().unwrap().iter().flat_map(Value::as_str));
    let (before, later) = steps.split_at(steps.iter().position(|step| *step == "give").unwrap());
    let later = &later[1..];
    let row = match promise {
        Promise::Shared(name, request) => Some((table["commands"][name].as_str().unwrap(), request)),
        Promise::Like(kind, request) => Some((kind, request)),
        _ => None,
    };
    if before.contains(&"logout") {
        // This client never connects again.
        assert!(row.is_none_or(|(kind, _)| matches!(fate_of(table, kind, situation), "rejected" | "dropped")));
        let error = Story::after(before).phone.call(command.clone())["error"]["name"].take();
        return assert_eq!(error == "logged_out", command["type"] != "disconnect");
    }
    if let Some((kind, request)) = row {
        return check_fate(command, request, kind, fate_of(table, kind, situation), before, later);
    }
    // Nothing is kept of the others, so what ends a client or its login is tried only before them.
    if later.iter().any(|step| !matches!(*step, "restore" | "connect")) {
        return;
    }
    let mut story = Story::after(before);
    let asked = if let Promise::Reads(request) = promise { story.phone.count(request) } else { 0 };
    let id = story.phone.command(command.clone());
    if command["type"] != "disconnect" {
        later.iter().for_each(|step| story.play(step));
    }
    let phone = &mut story.phone;
    phone.serve();
    match promise {
        Promise::Reads(request) => assert!(phone.result(id).get("error").is_none() && phone.count(request) > asked),
        Promise::Tells => assert!(phone.result(id).get("error").is_some() || phone.view("calls")["call"].is_object()),
        _ => assert_eq!(phone.result(id).get("error").is_some(), promise == Promise::Fails),
    }
}

#[test]
fn every_command_takes_effect_waits_visibly_or_fails() {
    let interface: Value = INTERFACE.parse().unwrap();
    let table: Value = TABLE.parse().unwrap();
    let mut unplayed = BTreeSet::from_iter(table["commands"].as_object().unwrap().keys().map(String::as_str));
    let mut failed = Vec::new();
    for schema in interface["$defs"]["Command"]["oneOf"].as_array().unwrap() {
        let kind = schema["properties"]["type"]["const"].as_str().unwrap();
        for (mut command, promise) in examples(kind) {
            command["type"] = json!(kind);
            if schema["required"].as_array().unwrap().contains(&json!("conversation")) {
                command["conversation"] = json!("u:bob");
            }
            if let Promise::Shared(name, _) = promise {
                unplayed.remove(name);
            }
            for situation in table["situations"].as_object().unwrap().keys() {
                if std::panic::catch_unwind(|| check(&table, &command, promise, situation)).is_err() {
                    failed.push(format!("{situation}: {command}"));
                }
            }
        }
    }
    assert!(failed.is_empty(), "{} cases fail:\n{}", failed.len(), failed.join("\n"));
    assert_eq!(unplayed, BTreeSet::new());
}
