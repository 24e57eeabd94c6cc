//! Every command of `interface.json` in every situation: it takes effect, waits visibly, or fails.

use serde_json::{Value, json};

use crate::phone::{Phone, hello, refusal};

const INTERFACE: &str = include_str!("../../../interface.json");
const GROUP: &str = "g:01936f3e-7c00-7000-8000-000000000001";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Situation {
    Online,
    Offline,
    Restarted,
    Restored,
    LoggedOut,
    TokenExpired,
    /// Offline, and the user takes it back.
    Discarded,
}

/// What a command promises, with the request that carries it out.
#[derive(Clone, Copy, PartialEq)]
enum Promise {
    /// It is stored, shown at once, and sent later.
    Queued(&'static str),
    /// The same, but it names a seq, which a restore makes void.
    QueuedAbout(&'static str),
    /// A read position is stored too. Nobody wants to hear that it is void.
    Position,
    /// It needs the service's answer, so it waits or fails.
    Asks(&'static str),
    /// It concerns the device, or only this moment, and succeeds.
    Local,
    /// It fails, or the view `calls` tells how it goes on.
    Tells,
    /// The story has nothing that it could be about.
    Fails,
}

/// A command that is missing here fails the test.
fn examples(kind: &str) -> Vec<(Value, Promise)> {
    use Promise::{Asks, Fails, Local, Position, Queued, QueuedAbout, Tells};
    let body = json!({"kind": "text", "text": "Yes, agreed"});
    let file = json!({"path": "/small", "size": 9, "name": "cat", "type": ""});
    let (fields, promise) = match kind {
        "send" => {
            return vec![
                (json!({"body": body}), Queued("send")),
                (json!({"body": body, "replyTo": 1}), QueuedAbout("send")),
                (json!({"body": body, "thread": 1}), QueuedAbout("send")),
                (json!({"body": body, "more": {"forwarded": {"from": "bob", "seq": 1}}}), QueuedAbout("send")),
            ];
        }
        "send_file" => {
            let reply = json!({"file": file, "replyTo": 1});
            return vec![(json!({"file": file}), Queued("upload")), (reply, QueuedAbout("upload"))];
        }
        "edit" => (json!({"seq": 1, "body": body}), QueuedAbout("edit")),
        "recall" => (json!({"seq": 1}), QueuedAbout("recall")),
        "react" => (json!({"seq": 1, "reaction": "+", "on": true}), QueuedAbout("react")),
        "pin" => (json!({"seq": 1, "on": true}), QueuedAbout("pin")),
        "follow_thread" => (json!({"thread": 1, "on": true}), QueuedAbout("follow_thread")),
        "mark" => (json!({"mutedUntil": 9}), Queued("mark")),
        "set_profile" => (json!({"name": "Ann"}), Queued("set_profile")),
        "create_group" => (json!({"name": "Bells", "members": []}), Queued("create_group")),
        "invite" => (json!({"group": GROUP, "users": ["bob"]}), Queued("invite")),
        "leave" => (json!({"group": GROUP}), Queued("leave")),
        "set_push" => (json!({}), Queued("set_push")),
        "set_call_push" => (json!({}), Queued("set_call_push")),
        "mark_read" => (json!({}), Position),
        "request" => (json!({"frame": {"type": "devices"}}), Asks("devices")),
        "load_message" => (json!({"seq": 7}), Asks("history")),
        "connect" | "disconnect" | "logout" | "typing" | "hang_up" => (json!({}), Local),
        "load_earlier" | "load_later" | "load_latest" | "load_more_conversations" | "load_more_threads" => {
            (json!({}), Local)
        }
        "load_around" => (json!({"seq": 1}), Local),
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

fn log_in(phone: &mut Phone, epoch: u64) {
    let mut hello = hello();
    hello["epoch"] = json!(epoch);
    hello["limits"]["followed_threads"] = json!(200);
    phone.log_in(hello);
}

fn watch_chat(phone: &mut Phone) {
    phone.step(&[json!({"type": "watch", "id": 1_000, "view": {"type": "messages", "conversation": "u:bob"}})]);
}

fn phone_in(situation: Situation) -> Phone {
    let mut phone = Phone::open([].into());
    phone.command(json!({"type": "connect", "login": {"type": "token"}}));
    log_in(&mut phone, 1);
    phone.receive(json!({"kind": "text", "text": "Lunch at one?"}));
    watch_chat(&mut phone);
    phone.serve();
    match situation {
        Situation::Online => {}
        Situation::LoggedOut => {
            phone.command(json!({"type": "logout"}));
            phone.serve();
        }
        Situation::TokenExpired => {
            phone.close(4003);
            for _ in 0..5 {
                phone.dial();
                phone.answer("login", refusal("token_expired", false));
            }
            assert!(phone.stores("Lunch at one?"));
            // The app's next token is a new one.
            phone.now_ms += 1;
        }
        _ => phone.close(1006),
    }
    phone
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

fn check_queued(command: &Value, request: &str, names_seq: bool, situation: Situation) {
    let mut phone = phone_in(situation);
    let before = screens(&mut phone);
    let id = phone.command(command.clone());
    let has_screen = !matches!(request, "invite" | "leave" | "set_push" | "set_call_push");
    assert_eq!(screens(&mut phone) != before, has_screen, "it shows at once");
    if situation == Situation::Online {
        phone.serve();
    }
    assert_eq!(phone.result_now(id).expect("it returns").get("error"), None);
    if situation != Situation::Online {
        let waiting = queue(&mut phone);
        assert_eq!(waiting.len(), 1, "it waits visibly");
        if situation == Situation::Discarded {
            assert_eq!(phone.call(json!({"type": "discard", "id": waiting[0]["id"]})).get("error"), None);
            assert_eq!(queue(&mut phone), [] as [Value; 0]);
        }
        if matches!(situation, Situation::Restarted | Situation::Restored) {
            phone = phone.restart();
            watch_chat(&mut phone);
            assert_eq!(queue(&mut phone), waiting);
        }
        phone.now_ms += 60_000;
        log_in(&mut phone, if situation == Situation::Restored { 2 } else { 1 });
        phone.serve();
    }
    let is_void = names_seq && situation == Situation::Restored;
    assert_eq!(phone.count(request), usize::from(!is_void && situation != Situation::Discarded));
    let failures: Vec<Value> = queue(&mut phone).iter().filter_map(|item| item.get("error")).cloned().collect();
    assert_eq!(failures.len(), usize::from(is_void), "{failures:?}");
}

fn check(command: &Value, promise: Promise, situation: Situation) {
    match promise {
        _ if situation == Situation::LoggedOut => {
            let error = phone_in(situation).call(command.clone())["error"]["name"].take();
            return assert_eq!(error == "logged_out", command["type"] != "disconnect");
        }
        Promise::Queued(request) => return check_queued(command, request, false, situation),
        Promise::QueuedAbout(request) => return check_queued(command, request, true, situation),
        _ => {}
    }
    let mut phone = phone_in(situation);
    if situation == Situation::Restarted && promise != Promise::Position {
        phone = phone.restart();
    }
    let asked = if let Promise::Asks(request) = promise { phone.count(request) } else { 0 };
    let id = phone.command(command.clone());
    if situation == Situation::Restarted && promise == Promise::Position {
        assert_eq!(phone.result(id).get("error"), None);
        phone = phone.restart();
    }
    if situation != Situation::Online && command["type"] != "disconnect" {
        log_in(&mut phone, if situation == Situation::Restored { 2 } else { 1 });
    }
    phone.serve();
    match promise {
        Promise::Position => assert_eq!(phone.count("read") > 0, situation != Situation::Restored),
        Promise::Asks(request) => assert!(phone.result(id).get("error").is_none() && phone.count(request) > asked),
        Promise::Tells => assert!(phone.result(id).get("error").is_some() || phone.view("calls")["call"].is_object()),
        _ => assert_eq!(phone.result(id).get("error").is_some(), promise == Promise::Fails),
    }
}

#[test]
fn every_command_takes_effect_waits_visibly_or_fails() {
    use Situation::{Discarded, LoggedOut, Offline, Online, Restarted, Restored, TokenExpired};
    let interface: Value = INTERFACE.parse().unwrap();
    let mut failed = Vec::new();
    for schema in interface["$defs"]["Command"]["oneOf"].as_array().unwrap() {
        let kind = schema["properties"]["type"]["const"].as_str().unwrap();
        for (mut command, promise) in examples(kind) {
            command["type"] = json!(kind);
            if schema["required"].as_array().unwrap().contains(&json!("conversation")) {
                command["conversation"] = json!("u:bob");
            }
            for situation in [Online, Offline, Restarted, Restored, LoggedOut, TokenExpired, Discarded] {
                if std::panic::catch_unwind(|| check(&command, promise, situation)).is_err() {
                    failed.push(format!("{situation:?}: {command}"));
                }
            }
        }
    }
    assert!(failed.is_empty(), "{} cases fail:\n{}", failed.len(), failed.join("\n"));
}
