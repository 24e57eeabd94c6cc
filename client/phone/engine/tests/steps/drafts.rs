//! What the user has begun to write. The tests of the C interface have the copies of files.

use serde_json::{Value, json};

use crate::phone::{Phone, hello, refusal};

fn set(phone: &mut Phone, draft: Value) -> Value {
    phone.call(json!({"type": "set_draft", "conversation": "u:bob", "draft": draft}))
}

fn load(phone: &mut Phone) -> Value {
    phone.call(json!({"type": "load_draft", "conversation": "p:alice:bob"}))["value"].take()
}

fn draft(text: &str) -> Value {
    json!({"text": text, "replyTo": 1, "files": [{"path": "/small", "size": 9, "name": "cat", "type": "image/png"}]})
}

#[test]
fn a_draft_outlives_a_restart_until_it_is_emptied() {
    let mut phone = Phone::online([].into());
    assert_eq!(set(&mut phone, draft("Yes, at"))["value"], draft("Yes, at"));
    let mut phone = phone.restart();
    assert_eq!(load(&mut phone), draft("Yes, at"));
    phone.log_in(hello());
    assert_eq!(load(&mut phone), draft("Yes, at"));
    assert_eq!(phone.call(json!({"type": "load_draft", "conversation": "u:cat"}))["value"]["text"], "");

    set(&mut phone, json!({}));
    assert_eq!(load(&mut phone), json!({"text": "", "files": []}));
    assert!(!phone.records.keys().any(|name| name.contains("draft")));
}

#[test]
fn a_restore_takes_only_the_reply_of_a_draft() {
    let mut phone = Phone::online([].into());
    set(&mut phone, draft("Yes, agreed"));
    let mut phone = phone.restart();
    log_in_after_restore(&mut phone);
    // The field was open meanwhile.
    set(&mut phone, draft("Yes, agreed!"));
    assert_eq!(load(&mut phone), json!({"text": "Yes, agreed!", "files": draft("")["files"]}));
    // The user answers the message that has this seq now.
    set(&mut phone, draft("No"));
    assert_eq!(load(&mut phone), draft("No"));
}

#[test]
fn first_login_keeps_the_reply_of_a_draft() {
    let mut phone = Phone::open([].into()).restart();
    set(&mut phone, draft("Yes"));
    phone.log_in(hello());
    assert_eq!(load(&mut phone.restart()), draft("Yes"));
}

const GROUP: &str = "g:01936f3e-7c00-7000-8000-000000000001";

fn log_in_after_restore(phone: &mut Phone) {
    let mut restored = hello();
    restored["epoch"] = json!(restored["epoch"].as_u64().unwrap() + 1);
    phone.log_in(restored);
}

/// Plays the words of a story about the message at seq 1, which at first is bob's to alice alone.
fn play(story: &str) {
    let mut phone = Phone::online([].into());
    let restricted = |from: &str| {
        json!({
            "type": "event", "conversation": GROUP, "seq": 1, "time_ms": 1, "event": "message", "from": from,
            "only_to": ["alice"], "client_msg_id": "01936f3e-7c00-7000-8000-00000000000b",
            "body": {"kind": "text", "text": "Between us"},
        })
    };
    let page = json!({"type": "events", "conversation": GROUP, "head": 1, "events": [restricted("bob")]});
    let mut reply_to = json!(1);
    for word in story.split(' ') {
        let set = |draft| json!({"type": "set_draft", "conversation": GROUP, "draft": draft});
        let send = json!({"type": "send", "conversation": GROUP, "text": "Agreed", "replyTo": reply_to});
        match word {
            "shown" => {
                phone.step(&[json!({"type": "watch", "id": 99, "view": {"type": "messages", "conversation": GROUP}})]);
                phone.answer("history", page.clone());
            }
            "fetched" => {
                phone.command(json!({"type": "load_message", "conversation": GROUP, "seq": 1}));
                phone.answer("history", page.clone());
            }
            "pins" | "search" => {
                phone.command(json!({"type": "request", "frame": {"type": word}}));
                let hits = json!({"type": "search_results", "hits": [{"message": restricted("bob")}]});
                phone.answer(word, if word == "pins" { page.clone() } else { hits });
            }
            "listed" => {
                let row = json!({"conversation": GROUP, "head": 1, "last_message": restricted("bob")});
                phone.push(json!({"type": "conversation_added", "conversation": GROUP, "item": row}));
            }
            "public" | "recalled" => {
                let mut message = restricted("bob");
                message["only_to"].take();
                if word == "recalled" {
                    message["body"].take();
                    message["recalled"] = json!({"by": "bob"});
                }
                phone.push(message);
            }
            "new" => phone = Phone::open([].into()).restart(),
            "queued" => _ = phone.call(send),
            "silent" => assert_eq!(phone.count("send"), 0, "{story}"),
            "pushed" => phone.push(restricted("bob")),
            "reused" => phone.push(restricted("cat")),
            "save" => _ = phone.call(set(json!({"text": "Agreed", "replyTo": reply_to}))),
            "empty" => _ = phone.call(set(json!({}))),
            "retyped" => {
                let drafts = [(90, json!({})), (91, json!({"text": "Other"}))];
                phone.step(&drafts.map(|(id, draft)| json!({"type": "command", "id": id, "command": set(draft)})));
            }
            "load" => {
                reply_to = phone.call(json!({"type": "load_draft", "conversation": GROUP}))["value"]["replyTo"].take();
            }
            "plain" => reply_to = Value::Null,
            "reply" => reply_to = json!(1),
            "restart" => phone = phone.restart(),
            "drop" => phone.close(1006),
            "frozen" => {
                phone.dial();
                phone.answer("login", refusal("app_frozen", true));
            }
            "restored" => log_in_after_restore(&mut phone),
            "online" => _ = phone.log_in(hello()),
            "refused" => assert_eq!(phone.call(send)["error"]["name"], "event_not_found", "{story}"),
            _ => {
                phone.call(send);
                let sent = phone.answer("send", json!({"type": "ack", "conversation": GROUP, "seq": 2}));
                let (only_to, original) = match word {
                    "to_all" => (Value::Null, reply_to.clone()),
                    "to_bob" => (json!(["bob"]), Value::Null),
                    "quoting_to_bob" => (json!(["bob"]), json!(1)),
                    _ => panic!("unknown word {word}"),
                };
                assert_eq!([&sent["only_to"], &sent["reply_to"]], [&only_to, &original], "{story}");
            }
        }
    }
}

#[test]
fn restricted_reply_keeps_its_recipients_after_a_restore() {
    for origin in ["shown", "fetched", "pushed", "pins", "search", "listed"] {
        for restore in ["drop restored", "drop frozen restored"] {
            for story in [
                "RESTORE plain to_all reply to_bob to_bob restart restored to_all",
                "RESTORE save restart restored load to_bob",
                "RESTORE reused quoting_to_bob",
                "save plain to_all",
                "save RESTORE plain save drop frozen restart save restored to_bob",
                "save RESTORE empty to_bob to_bob plain to_all",
                "save RESTORE retyped plain to_all",
                "save RESTORE restart restored load empty to_bob to_bob plain to_all",
                "save RESTORE load plain save restart restored load to_bob empty to_all",
                "save restart restored load save to_bob empty plain to_all",
                "drop frozen save restart restored load empty to_bob",
            ] {
                play(&format!("{origin} {}", story.replace("RESTORE", restore)));
            }
        }
    }
}

#[test]
fn saved_reply_to_an_unknown_message_is_not_published_after_a_restore() {
    play("save restart restored load refused plain refused save refused empty to_all");
    play("save pushed drop restored load to_bob");
    play("save pushed restart restored load to_bob");
    play("save restart online load to_all");
    play("save drop frozen restart load save queued restored silent");
    play("save drop frozen restart load queued restored silent");
    play("new save online restart restored restart restored load refused");
    play("new save online pushed restart restored restart restored load to_bob");
}

#[test]
fn reply_to_a_recalled_message_is_not_published_after_a_restore() {
    play("recalled to_all drop restored refused");
}

#[test]
fn reply_is_sent_after_a_restore_if_its_original_proved_public() {
    play("save public empty drop restored to_all");
}

#[test]
fn lost_offline_copy_is_not_taken_for_a_restore() {
    play("shown save drop frozen restart online load save plain save to_all");
    play("shown save drop frozen restart online shown load quoting_to_bob");
}

#[test]
fn a_draft_that_is_refused_leaves_the_last_one() {
    let mut phone = Phone::online([].into());
    set(&mut phone, draft("first"));
    for (next, name) in [
        (json!({"replyTo": "one"}), "invalid_input"),
        (draft(&"x".repeat(70_000)), "invalid_input"),
        (json!({"files": [3]}), "invalid_input"),
        (json!({"files": [{"path": "/gone", "size": 9, "name": "cat", "type": ""}]}), "file_unreadable"),
        (draft("second"), "disk_full"),
    ] {
        phone.is_disk_full = name == "disk_full";
        assert_eq!(set(&mut phone, next)["error"]["name"], name);
        assert_eq!(load(&mut phone), draft("first"));
    }
    phone.is_disk_full = false;
    phone.send("another write");
    assert_eq!(load(&mut phone.restart()), draft("first"));
}

#[test]
fn a_logout_and_an_erasure_take_the_drafts() {
    for is_erased in [false, true] {
        let mut phone = Phone::online([].into());
        set(&mut phone, draft("a secret"));
        assert!(phone.stores("a secret"));
        phone.close(1006);
        if is_erased {
            phone.dial();
            phone.answer("login", refusal("user_erased", false));
        } else {
            phone.call(json!({"type": "logout"}));
        }
        assert!(load(&mut phone).is_null() && phone.records.is_empty());
    }
}
