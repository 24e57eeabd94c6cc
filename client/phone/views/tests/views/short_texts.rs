//! The short text of each kind of body. The JavaScript client and the node's notifications run the same cases.

use serde_json::{Value, json};

use crate::phone::{Phone, message, with};

#[test]
fn a_row_has_the_short_text_of_each_kind_of_body() {
    let cases: Vec<Value> = serde_json::from_str(include_str!("../../../../js/test/short-texts.json")).unwrap();
    let mut phone = Phone::with_chat(&[message(1, "hello")]);
    for (seq, case) in (2..).zip(cases) {
        phone.hear(with(message(seq, ""), json!({"body": case["body"]})));
        assert_eq!(phone.list()["items"][0]["lastMessage"]["text"], case["text"], "{case}");
    }
}
