//! What the end of a login leaves on the device.

use campanile_engine::FileSystem;
use serde_json::{Value, json};

use crate::phone::{OPTIONS, Phone, START_MS, hello, refusal};

fn chatting() -> Phone {
    let mut phone = Phone::online([].into());
    phone.receive(json!({"kind": "text", "text": "of bob"}));
    phone.send("unsent");
    phone
}

#[test]
fn each_close_code_takes_what_the_manual_says() {
    for (code, kept) in [(1006, [true, true]), (4004, [true, true]), (4504, [false, true]), (4507, [false, false])] {
        let mut phone = chatting();
        phone.close(code);
        phone.call(json!({"type": "disconnect"}));
        assert_eq!([phone.stores("of bob"), phone.stores("unsent")], kept, "{code}");
        assert_eq!(phone.has("destroy_key"), code == 4507);
    }
}

#[test]
fn an_erased_user_and_a_lost_device_keep_nothing() {
    for name in ["user_erased", "account_erasing", "device_logged_out"] {
        let mut phone = chatting();
        let waiting = phone.command(json!({"type": "request", "frame": {"type": "devices"}}));
        phone.close(1006);
        phone.dial();
        phone.answer("login", refusal(name, false));
        assert_eq!(phone.result(waiting)["error"]["name"], name);
        assert_eq!(phone.view("messages")["items"], json!([]));
        assert_eq!(phone.send("later")["error"]["name"], "logged_out");
        assert!(phone.has("destroy_key") && phone.records.is_empty());
    }
}

#[test]
fn a_logout_deletes_at_once_and_says_whether_the_service_knows() {
    for is_reachable in [true, false] {
        let mut phone = chatting();
        phone.close(1006);
        let logout = phone.command(json!({"type": "logout"}));
        assert!(phone.records.is_empty());
        if is_reachable {
            phone.log_in(hello());
            phone.answer("logout", json!({"type": "done"}));
        }
        assert_eq!(phone.result(logout)["value"], is_reachable);
        phone.take("destroy_key");
        assert!(!phone.has("destroy_key") && !phone.has("send") && phone.records.is_empty());
        assert_eq!(phone.files.logouts().is_empty(), is_reachable);
    }
}

/// The app starts again, and its backend has no token.
fn without_token(is_final: bool) -> Phone {
    let mut phone = chatting();
    phone.call(json!({"type": "disconnect"}));
    let mut phone = Phone::open(phone.records);
    phone.command(json!({"type": "connect"}));
    refuse_token(&mut phone, is_final);
    phone
}

fn refuse_token(phone: &mut Phone, is_final: bool) {
    phone.take("get_token");
    phone.step(&[json!({"type": "token_failed", "message": "403", "isFinal": is_final})]);
}

#[test]
fn without_a_new_token_the_last_one_finds_out_why_and_starts_no_session() {
    for is_final in [false, true] {
        for (answer, kept) in [
            (refusal("account_erasing", false), [false, false]),
            (refusal("device_logged_out", false), [false, false]),
            (refusal("login_revoked", false), [false, true]),
            (refusal("token_expired", false), [!is_final, true]),
            (hello(), [!is_final, true]),
        ] {
            let mut phone = without_token(is_final);
            phone.dial();
            assert_eq!(phone.answer("login", answer.clone())["auth"]["token"], format!("a.b.{START_MS}"));
            assert_eq!([phone.stores("of bob"), phone.stores("unsent")], kept, "{answer}");
            assert_eq!(phone.has("destroy_key"), !kept[1]);
            assert_eq!(phone.view("connection")["status"] == "recovering", kept[1] && !is_final);
            assert!(!phone.has("resume"));
        }
    }
}

#[test]
fn the_last_token_is_tried_until_the_service_has_answered() {
    let mut phone = without_token(false);
    phone.dial();
    phone.close(1006);
    refuse_token(&mut phone, false);
    phone.dial();
    phone.answer("login", refusal("token_expired", false));
    refuse_token(&mut phone, false);
    assert!(!phone.has("describe_device"));
    phone.log_in(hello());
    assert_eq!(phone.take("send")["body"]["text"], "unsent");
}

#[test]
fn a_final_refusal_by_the_backend_deletes_received_messages_without_the_service() {
    let mut phone = without_token(true);
    assert!(!phone.stores("of bob"));
    phone.dial();
    phone.close(1006);
    assert_eq!(phone.view("connection")["error"]["name"], "token_failed");
}

#[test]
fn a_logout_right_after_a_start_reaches_the_service() {
    let mut phone = Phone::open(chatting().records);
    phone.command(json!({"type": "logout"}));
    phone.log_in(hello());
    assert!(phone.has("logout"));
}

#[test]
fn a_stale_token_is_named_and_not_presented_twice() {
    let mut phone = chatting();
    phone.close(4003);
    phone.dial();
    let stale = phone.answer("login", refusal("token_expired", false))["auth"]["token"].take();
    for _ in 0..5 {
        phone.take("get_token");
        phone.step(&[json!({"type": "token", "token": stale})]);
        let connection = phone.view("connection");
        assert_eq!([&connection["status"], &connection["reason"]], ["recovering", "token_expired"]);
    }
    assert!(phone.stores("of bob") && !phone.has("describe_device"));
    phone.log_in(hello());
    assert_eq!(phone.view("connection")["status"], "online");
}

/// Alice logs out without a network, and the app is killed at once. Returns her last login too.
fn handed_on() -> (Phone, Value) {
    let mut phone = chatting();
    phone.close(1006);
    phone.command(json!({"type": "logout"}));
    let login = phone.sent[0].1.clone();
    (phone, login)
}

fn next_client(last: &Phone, options: &str) -> Phone {
    let mut phone = Phone::start(options, [].into(), last.files.clone(), last.now_ms + 1);
    phone.command(json!({"type": "connect", "login": {"type": "token"}}));
    phone.dial();
    phone
}

#[test]
fn the_next_user_completes_a_logout_and_keeps_her_own_store() {
    let (alice, login) = handed_on();
    let mut cat = next_client(&alice, &OPTIONS.replace("alice", "cat"));
    let again = cat.answer("login", hello());
    assert_eq!([&again["auth"], &again["device"]["id"]], [&login["auth"], &login["device"]["id"]]);
    cat.take("logout");
    cat.close(4507);
    assert!(cat.files.logouts().is_empty() && !cat.has("destroy_key") && cat.count("resume") == 0);
    cat.dial();
    assert_ne!(cat.take("login")["device"]["id"], login["device"]["id"]);
}

#[test]
fn a_logout_whose_token_has_expired_waits_for_its_user() {
    let (alice, login) = handed_on();
    let mut cat = next_client(&alice, &OPTIONS.replace("alice", "cat"));
    cat.answer("login", refusal("token_expired", false));
    let mut cat = next_client(&cat, &OPTIONS.replace("alice", "cat"));
    assert_ne!(cat.take("login")["device"]["id"], login["device"]["id"]);

    let mut alice = next_client(&cat, OPTIONS);
    let again = alice.answer("login", hello());
    assert!(again["device"]["id"] == login["device"]["id"] && again["auth"] != login["auth"]);
    alice.answer("logout", json!({"type": "done"}));
    assert!(alice.files.logouts().is_empty());
}

#[test]
fn a_logout_can_be_repeated_without_a_login_but_not_at_another_service() {
    let (alice, login) = handed_on();
    assert_ne!(next_client(&alice, &OPTIONS.replace("one.test", "other.test")).take("login")["auth"], login["auth"]);

    let mut phone = Phone::start(OPTIONS, [].into(), alice.files.clone(), alice.now_ms + 1);
    let logout = phone.command(json!({"type": "logout"}));
    phone.dial();
    phone.answer("login", hello());
    phone.answer("logout", json!({"type": "done"}));
    assert_eq!(phone.result(logout)["value"], true);
}
