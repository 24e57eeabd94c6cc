use serde_json::{Value, json};

use super::*;
use crate::errors::ErrorCode;
use crate::wire::Body;

const SEND: &str = r#"{"id":7,"type":"send","to":{"user":"bob"},
    "client_msg_id":"01936f3e-1111-7000-8000-000000000001","body":{"kind":"text","text":"hi"}}"#;

fn problem(text: &str) -> (Option<u64>, Problem) {
    let error = parse_frame(text).unwrap_err();
    (error.re, error.problem)
}

/// Returns the invalid field and the number of the error.
fn wrong_field(text: &str) -> (&'static str, u16) {
    let error = parse_frame(text).unwrap_err();
    assert_eq!(error.re, Some(1), "{error}");
    match error.problem {
        Problem::Field { field, .. } | Problem::TooMany { field, .. } => (field, error.code().number()),
        other => panic!("{other}"),
    }
}

#[test]
fn a_frame_is_read_as_its_types_own_derive_reads_it() {
    assert_eq!(parse_frame(SEND).unwrap(), serde_json::from_str(SEND).unwrap());
    let unknown = SEND.replace("{\"id\":7,", "{\"id\":7,\"new\":{\"a\":1},");
    assert_eq!(parse_frame(&unknown), parse_frame(SEND));
}

#[test]
fn what_is_no_request_says_why_and_whose_it_was() {
    assert!(matches!(problem("hello"), (None, Problem::NotJson { .. })));
    assert!(matches!(problem(r#"{"id":7} x"#), (None, Problem::NotJson { .. })));
    assert_eq!(problem("[1]"), (None, Problem::NotAnObject));
    assert_eq!(problem(r#"{"type":"ping"}"#), (None, Problem::Missing { field: "id" }));
    assert_eq!(problem(r#"{"id":7}"#), (Some(7), Problem::Missing { field: "type" }));
    assert_eq!(problem(r#"{"id":7,"type":"fly"}"#), (Some(7), Problem::UnknownType { found: "fly".into() }));
    assert_eq!(problem(r#"{"id":7,"type":"join"}"#), (Some(7), Problem::Missing { field: "group" }));
    assert_eq!(parse_frame("hello").unwrap_err().code(), ErrorCode::MalformedFrame);
}

#[test]
fn half_an_emoji_spoils_no_frame() {
    let parsed_text = |text: &str| match parse_frame(&SEND.replace(r#""text":"hi""#, &format!(r#""text":"{text}""#)))
        .unwrap()
        .request
    {
        Request::Send { body: Body::Text { text }, .. } => text,
        other => panic!("{other:?}"),
    };
    assert_eq!(parsed_text(r"Good night \ud83d"), "Good night \u{fffd}");
    assert_eq!(parsed_text(r"\ude34\ud83d\ude34\uD83D."), "\u{fffd}\u{1f634}\u{fffd}.");
    assert_eq!(parsed_text(r"\\ud83d \ud83d"), "\\ud83d \u{fffd}", "an escaped backslash");
    assert_eq!(parsed_text("one\\r\\ntwo"), "one\ntwo");
    assert!(parse_frame(r#"{"id":7,"type":"ping","x":"\ud83"}"#).unwrap_err().is_broken());
    assert!(!parse_frame(r#"{"id":7,"type":"fly"}"#).unwrap_err().is_broken(), "a newer client's");
}

#[test]
fn a_whole_number_is_one_however_it_is_written() {
    let with_expiry = |number: &str| SEND.replace(r#""body""#, &format!(r#""expires_in_ms":{number},"body""#));
    assert_eq!(parse_frame(&with_expiry("2592000000.0")), parse_frame(&with_expiry("2592000000")));
    assert_eq!(parse_frame(&with_expiry("2.592e9")), parse_frame(&with_expiry("2592000000")));
    assert!(matches!(
        parse_frame(&with_expiry("1.5")).unwrap_err().problem,
        Problem::Field { field: "expires_in_ms", .. }
    ));
    let read = |seq: &str| parse_frame(&format!(r#"{{"id":1.0,"type":"read","conversation":"p:a:b","seq":{seq}}}"#));
    assert_eq!(read("7.0"), read("7"));
    let custom = parse_frame(&SEND.replace(r#"{"kind":"text","text":"hi"}"#, r#"{"kind":"custom","data":{"x":1.0}}"#));
    let Request::Send { body: Body::Custom { data }, .. } = custom.unwrap().request else { panic!("it is custom") };
    assert_eq!(data.to_string(), r#"{"x":1.0}"#, "data of the app is not changed");
}

#[test]
fn repeated_keys_and_deep_nesting_are_refused() {
    let repeated = r#"{"id":7,"type":"read","conversation":"p:a:b","seq":1,"seq":2}"#;
    assert_eq!(problem(repeated), (Some(7), Problem::RepeatedKey { key: "seq".into() }));
    assert!(matches!(problem(r#"{"id":7,"id":8,"type":"ping"}"#), (None, Problem::RepeatedKey { .. })));
    let nested =
        |levels: usize| format!(r#"{{"id":7,"type":"ping","x":{}{}}}"#, "[".repeat(levels), "]".repeat(levels));
    assert!(parse_frame(&nested(limits::FRAME_DEPTH - 1)).is_ok());
    assert_eq!(problem(&nested(limits::FRAME_DEPTH + 1)), (Some(7), Problem::TooDeep { max: limits::FRAME_DEPTH }));
    assert_eq!(problem(&nested(30_000)).1, Problem::TooDeep { max: limits::FRAME_DEPTH });
}

#[test]
fn a_wrong_value_is_named_with_what_was_expected() {
    assert_eq!(wrong_field(r#"{"id":1,"type":"read","conversation":"p:b:a","seq":1}"#), ("conversation", 1003));
    assert_eq!(wrong_field(r#"{"id":1,"type":"read","conversation":"p:a:b","seq":-1}"#), ("seq", 1003));
    assert_eq!(wrong_field(r#"{"id":1,"type":"join","group":"nonsense"}"#), ("group", 1003));
    assert_eq!(wrong_field(r#"{"id":1,"type":"send","to":{"users":"bob"}}"#), ("to", 1003));
    let error = parse_frame(&SEND.replace("\"text\":\"hi\"", "")).unwrap_err();
    assert!(matches!(error.problem, Problem::NotJson { .. }), "{error}");
    let error = parse_frame(&SEND.replace("\"text\":\"hi\"", "\"txt\":1")).unwrap_err();
    let expected =
        r#"the field `body` is not valid: `body.text` is missing; for example {"kind":"text","text":"Hello"}"#;
    assert_eq!(error.to_string(), expected);
    let error = parse_frame(&SEND.replace("\"body\":", "\"mentions\":[\"bob\"],\"body\":")).unwrap_err();
    assert!(error.to_string().ends_with(r#"expected an object, not a list; for example {"users":["bob"]}"#), "{error}");
}

#[test]
fn texts_and_lists_keep_their_limits() {
    let send = |text: &str| SEND.replace("\"hi\"", text).replace("\"id\":7", "\"id\":1");
    assert_eq!(wrong_field(&send(r#""""#)), ("body", 1003));
    assert_eq!(wrong_field(&send(r#""a\u0000b""#)), ("body", 1003));
    assert_eq!(wrong_field(&send(&format!("\"{}\"", "x".repeat(limits::TEXT_BYTES + 1)))), ("body", 1003));
    let crowd: Vec<String> = (0..=limits::MENTION_USERS).map(|n| format!("\"u{n}\"")).collect();
    let mentions = format!(r#""mentions":{{"users":[{}]}},"body":"#, crowd.join(","));
    assert_eq!(wrong_field(&send("\"hi\"").replace("\"body\":", &mentions)), ("mentions", 1308));
    let location = r#""kind":"location","latitude":91,"longitude":1"#;
    assert_eq!(wrong_field(&send("\"hi\"").replace(r#""kind":"text","text":"hi""#, location)), ("body", 1003));
    let react = |reaction: &str| {
        format!(r#"{{"id":1,"type":"react","conversation":"p:a:b","seq":1,"reaction":"{reaction}","on":true}}"#)
    };
    assert!(parse_frame(&react("+1")).is_ok());
    assert_eq!(wrong_field(&react(&"x".repeat(limits::REACTION_BYTES + 1))), ("reaction", 1003));
    let group = "01936f3e-1111-7000-8000-000000000002";
    let invite = |users: &str| format!(r#"{{"id":1,"type":"invite","group":"{group}","users":[{users}]}}"#);
    assert_eq!(wrong_field(&invite("")), ("users", 1003));
    let crowd: Vec<String> = (0..=limits::INVITE_USERS).map(|n| format!("\"u{n}\"")).collect();
    assert_eq!(wrong_field(&invite(&crowd.join(","))), ("users", 1308));
    let named = |name: &str| format!(r#"{{"id":1,"type":"create_group","group":"{group}","name":"{name}"}}"#);
    assert_eq!(wrong_field(&named(" ")), ("name", 1003));
    let login = |password: &str| {
        format!(
            r#"{{"id":1,"type":"login","auth":{{"password":{{"app":"a","user":"u","password":"{password}"}}}},
            "device":{{"id":"d","platform":"web"}}}}"#
        )
    };
    assert!(parse_frame(&login("short")).is_ok());
    assert_eq!(wrong_field(&login(&"x".repeat(limits::PASSWORD_BYTES_MAX + 1))), ("auth", 1003));
}

#[test]
fn a_signal_of_a_call_has_room_for_an_offer_and_a_push_token_is_hexadecimal() {
    let signal = |bytes: usize| {
        let body = json!({"sdp": "x".repeat(bytes)});
        let seat = uuid::Uuid::nil();
        json!({"id": 1, "type": "call_signal", "conversation": "p:a:b", "seq": 1, "seat": seat, "body": body})
    };
    assert!(parse_frame(&signal(12_000).to_string()).is_ok());
    assert_eq!(wrong_field(&signal(limits::CALL_SIGNAL_BYTES).to_string()), ("body", 1003));
    for token in ["", "../1", &"a".repeat(limits::CALL_PUSH_TOKEN_BYTES + 1)] {
        let frame = json!({"id": 1, "type": "set_call_push", "token": token});
        assert_eq!(wrong_field(&frame.to_string()), ("token", 1003));
    }
}

#[test]
fn an_error_never_repeats_a_secret() {
    let secret = "correct horse";
    let frames = [
        format!(r#"{{"id":1,"type":"login","auth":{{"password":"{secret}"}}}}"#),
        format!(r#"{{"id":1,"type":"login","auth":{{"token":["{secret}"]}}}}"#),
        format!(r#"{{"id":1,"type":"login","auth":"{secret}"}}"#),
        format!(r#"{{"id":1,"type":"login","auth":{{"{secret}":1}}}}"#),
        format!(
            r#"{{"id":1,"type":"login","auth":{{"token":"t"}},"device":{{"id":"d","platform":"web"}},"factor":"{secret}"}}"#
        ),
        format!(r#"{{"id":1,"type":"change_factors","change":"{secret}"}}"#),
    ];
    for frame in frames {
        let error = parse_frame(&frame).unwrap_err();
        assert!(!format!("{error} {error:?}").contains(secret), "{error}");
    }
}

#[test]
fn a_scheduled_message_is_checked_like_one_that_is_sent() {
    const ID: &str = "01936f3e-7c00-7000-8000-00000000000b";
    let refusal = |frame: Value| parse_frame(&frame.to_string()).unwrap_err().to_string();
    let schedule = |text: &str, expires_in_ms: u64| {
        let body = json!({ "kind": "text", "text": text });
        let message = json!({ "to": { "user": "bob" }, "body": body, "expires_in_ms": expires_in_ms });
        json!({ "id": 1, "type": "schedule", "later_id": ID, "when": { "at_ms": 5 }, "message": message })
    };
    assert!(parse_frame(&schedule("a\r\nb", 1_000).to_string()).is_ok());
    assert!(refusal(schedule(" ", 1_000)).contains("`body`"));
    assert!(refusal(schedule("hi", 5)).contains("`expires_in_ms`"));
    let note = "x".repeat(limits::LATER_NOTE_BYTES + 1);
    let save = json!({ "id": 1, "type": "save", "client_msg_id": ID, "conversation": "p:a:b", "seq": 1, "note": note });
    assert!(refusal(save).contains("`note`"));
}

#[test]
fn a_search_needs_a_short_text_or_another_condition() {
    let problem = |fields: &str| {
        let frame = format!(r#"{{"id":1,"type":"search",{fields}}}"#);
        parse_frame(&frame).err().map(|error| error.to_string())
    };
    for fields in [r#""text":"price""#, r#""files":true"#, r#""text":" ","from":"bob""#, r#""since_ms":0"#] {
        assert_eq!(problem(fields), None, "{fields}");
    }
    let long = format!(r#""text":"{}""#, "4711".repeat(limits::SEARCH_TEXT_BYTES));
    for fields in [r#""text":" ""#, r#""limit":5"#, r#""text":4711"#, long.as_str()] {
        assert!(problem(fields).is_some_and(|problem| problem.contains("`text`") && !problem.contains("4711")));
    }
}
