//! Logins, tokens, reconnecting and reports about the device.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use campanile_engine::EngineOptions;
use protocol::proof::Challenge;
use serde_json::{Value, json};

use crate::disk::PhoneFiles;
use crate::phone::{OPTIONS, Phone, START_MS, hello, refusal};

#[test]
fn a_silent_node_is_left_and_the_next_one_gets_the_same_message() {
    let mut phone = Phone::online([].into());
    phone.serve();
    phone.send("hi");
    let first = phone.take("send");
    let url = phone.socket["url"].clone();
    phone.serve();
    phone.take("ping");
    assert_eq!(phone.now_ms, START_MS + 2_000);
    phone.take("close_socket");
    assert_eq!((phone.now_ms - START_MS) / 1_000, 4);
    // The old socket no longer counts, whatever it says.
    phone.close(4507);
    assert_eq!(phone.view("connection")["status"], "recovering");

    phone.log_in(hello());
    assert_ne!(phone.socket["url"], url);
    assert_eq!(phone.take("send")["client_msg_id"], first["client_msg_id"]);
    assert!(!phone.has("send"));
}

#[test]
fn an_idle_phone_leaves_a_silent_node_within_seconds() {
    let mut phone = Phone::online([].into());
    phone.settle();
    let heard_ms = phone.now_ms;
    phone.take("ping");
    assert_eq!(phone.now_ms, heard_ms + 4_000);
    phone.take("close_socket");
    assert_eq!(phone.now_ms, heard_ms + 8_000);
}

#[test]
fn after_goaway_the_next_node_is_tried_at_once() {
    let mut phone = Phone::online([].into());
    let url = phone.socket["url"].clone();
    phone.push(json!({"type": "goaway", "reconnect_after_ms": 0}));
    phone.dial();
    assert!(phone.socket["url"] != url && phone.now_ms <= START_MS + 500);
}

#[test]
fn a_clock_that_is_set_back_delays_no_attempt() {
    let mut phone = Phone::online([].into());
    phone.close(1006);
    phone.now_ms -= 3_600_000;
    phone.step(&[]);
    assert!(phone.wake_ms.unwrap() <= phone.now_ms + 500);
}

#[test]
fn a_token_is_renewed_by_the_clock_of_the_service() {
    // With one address, no ping is due meanwhile.
    let options = OPTIONS.replace(r#""wss://one.test", "#, "");
    let mut phone = Phone::start(&options, [].into(), PhoneFiles::new(), START_MS);
    phone.command(json!({"type": "connect", "login": {"type": "token"}}));
    phone.log_in(hello());
    phone.close(4003);
    let mut hello = hello();
    hello["expires_ms"] = json!(hello["time_ms"].as_u64().unwrap() + 15_000);
    phone.log_in(hello);
    let login_ms = phone.now_ms;
    phone.settle();
    phone.take("get_token");
    assert_eq!(phone.now_ms, login_ms + 12_000);
    phone.step(&[json!({"type": "token", "token": "<html>"})]);
    phone.take("get_token");
    phone.step(&[json!({"type": "token", "token": "n.e.w"})]);
    assert_eq!(phone.take("refresh")["token"], "n.e.w");
}

#[test]
fn after_an_old_token_three_new_ones_are_tried() {
    let mut phone = Phone::online([].into());
    phone.close(1006);
    let mut last = Value::Null;
    for _ in 0..4 {
        phone.dial();
        let auth = phone.answer("login", refusal("login_revoked", false))["auth"].take();
        assert_ne!(auth, last);
        last = auth;
    }
    assert_eq!(phone.view("connection")["error"]["name"], "login_revoked");
}

#[test]
fn a_password_with_a_factor_and_a_proof_earns_a_secret_for_the_next_start() {
    let mut phone = Phone::open([].into());
    phone.command(json!({"type": "connect", "login": {"type": "password", "password": "sesame"}}));
    phone.dial();
    let mut wanted = refusal("factor_required", false);
    wanted["factor"] = json!({"code": true, "recovery": true});
    phone.answer("login", wanted);
    assert_eq!(phone.view("connection")["error"]["factor"]["code"], true);
    phone.command(json!({"type": "connect"}));
    assert_eq!(phone.view("connection")["error"]["name"], "password_needed");

    phone.command(json!({"type": "connect", "login": {"type": "password", "password": "sesame", "code": "123456"}}));
    phone.dial();
    let challenge = Challenge { nonce: "n".into(), bits: 8 };
    let mut wanted = refusal("challenge_required", false);
    wanted["challenge"] = json!(challenge);
    phone.answer("login", wanted);
    let mut hello = hello();
    hello["stay"] = json!("earned");
    let first = phone.answer("login", hello);
    protocol::parse::parse_frame(&first.to_string()).unwrap();
    assert!(challenge.is_met_by(first["proof"].as_str().unwrap()));
    assert_eq!(first["factor"]["code"], "123456");
    assert!(!phone.stores("sesame"));

    let mut phone = Phone::open(phone.records);
    phone.command(json!({"type": "connect"}));
    phone.dial();
    let second = phone.answer("login", refusal("bad_credentials", false));
    assert_eq!(second["auth"], json!({"stay": {"app": "main", "user": "alice", "secret": "earned"}}));
    assert_eq!(second["device"], first["device"]);
    assert!(!phone.stores("earned"));
}

#[test]
fn the_login_of_another_account_sends_nothing() {
    for what in ["user", "app"] {
        let mut phone = Phone::open([].into());
        phone.send("of alice");
        phone.command(json!({"type": "connect", "login": {"type": "token"}}));
        phone.dial();
        let mut hello = hello();
        hello[what] = json!("other");
        phone.answer("login", hello);
        assert_eq!(phone.view("connection")["error"]["name"], format!("wrong_{what}"));
        assert!(!phone.has("resume") && !phone.has("send") && phone.stores("of alice"));
    }
}

#[test]
fn a_broken_socket_is_opened_again_whichever_code_the_system_gives_it() {
    for code in [1001, 1002, 1005, 1006] {
        let mut phone = Phone::online([].into());
        phone.close(code);
        assert_eq!(phone.log_in(hello())[0]["type"], "login", "{code}");
    }
}

#[test]
fn equipment_is_reported_only_while_the_user_agrees() {
    let mut phone = Phone::online([].into());
    for (group, reported) in [("C2", json!({"app_version": "1", "model": "Nine"})), ("C5", json!({"app_version": "1"}))]
    {
        phone.answer("get_consent", json!({"type": "consent", "collected": ["C1", group]}));
        phone.close(1006);
        assert_eq!(phone.log_in(hello())[0]["device"]["features"], reported);
    }
}

#[test]
fn the_fields_of_each_group_are_those_of_the_manual() {
    let page = include_str!("../../../../../docs/operate/consent.md");
    for group in ["C2", "C3", "C4", "C5", "C6", "C7"] {
        let rows = page.lines().filter(|line| line.starts_with("| C1") || line.starts_with(&format!("| {group}")));
        let fields: Vec<&str> = rows.flat_map(|row| row.split('`').skip(1).step_by(2)).collect();
        let mut phone = Phone::online([].into());
        phone.answer("get_consent", json!({"type": "consent", "collected": [group]}));
        phone.close(1006);
        assert_eq!(phone.dial()["fields"], json!(fields));
    }
}

#[test]
fn a_restored_service_gets_no_old_positions() {
    for (epoch, have) in [(1, json!([{"conversation": "p:alice:bob", "seq": 1}])), (2, json!([]))] {
        let mut phone = Phone::online([].into());
        phone.receive(json!({"kind": "text", "text": "before"}));
        phone.close(1006);
        let mut hello = hello();
        hello["epoch"] = json!(epoch);
        phone.dial();
        phone.answer("login", hello);
        assert_eq!(phone.take("resume")["have"], have);
        assert_eq!(phone.stores("before"), epoch == 1);
    }
}

#[test]
fn a_store_belongs_to_an_address_however_it_is_written() {
    let account = |url: &str, service: Option<&str>| {
        let options = json!({"urls": [url], "service": service, "user": "alice", "platform": "ios"});
        EngineOptions::parse(&options.to_string()).ok().map(|options| options.account())
    };
    let own = account("wss://one.test/v1/connect", None).unwrap();
    assert_eq!(account("https://One.test/", None).unwrap(), own);
    assert_eq!(account("wss://two.test", Some("wss://one.test")).unwrap(), own);
    for other in ["wss://one.test/chat", "ws://10.0.2.2:7411", "ws://[::1]:7411"] {
        assert_ne!(account(other, None).unwrap(), own);
    }
    for refused in ["one.test", "wss://", "ws://one.test", "ws://localhost:1@one.test", "ws://10.0.0.1.one.test"] {
        assert_eq!(account(refused, None), None, "{refused}");
    }
}

#[test]
fn a_mangled_address_is_refused_or_has_tls_or_is_local() {
    crate::mangled::each_text(&["wss://chat.example/é/v1/connect?a", "ws://localhost:7411", "http://[::1]"], |url| {
        let options = json!({"urls": [url], "user": "ann", "platform": "ios"}).to_string();
        let Ok(options) = campanile_engine::EngineOptions::parse(&options) else { return false };
        let account = options.account();
        assert!(["https://", "http://localhost", "http://["].iter().any(|start| account.starts_with(start)), "{url}");
        assert!(!account.contains(['@', '#', '\\', '?']), "{url}");
        true
    });
}

#[test]
fn a_token_of_another_app_is_never_sent() {
    for audience in [json!("south"), json!(["south"])] {
        let claims = URL_SAFE_NO_PAD.encode(json!({"aud": audience}).to_string());
        let token = [json!({"type": "token", "token": format!("a.{claims}.c")})];
        let mut phone = Phone::online([].into());
        phone.step(&token);
        assert!(!phone.has("refresh"));
        phone.close(4003);
        phone.send("for main");
        phone.take("get_token");
        phone.step(&token);
        assert_eq!(phone.view("connection")["error"]["name"], "wrong_app");
        assert!(!phone.has("describe_device") && phone.stores("for main"));
    }
}
