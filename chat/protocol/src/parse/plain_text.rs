//! Reads the most frequent frame, a `send` of a text and nothing else, without building a JSON tree first.
//!
//! Every other frame, and every mistake, is left to the general parser. Both give the same request, which a test checks.

use serde::Deserialize;

use crate::ids::ClientMsgId;
use crate::wire::{Body, ClientFrame, Mentions, Request, Target};

/// serde refuses repeated fields, as the general parser does.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TextSend<'a> {
    id: u64,
    #[serde(rename = "type")]
    kind: &'a str,
    to: Target,
    client_msg_id: ClientMsgId,
    #[serde(borrow)]
    body: TextBody<'a>,
    after: Option<ClientMsgId>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TextBody<'a> {
    kind: &'a str,
    text: String,
}

pub(super) fn read(frame: &str) -> Option<ClientFrame> {
    // serde also accepts a list for a struct. Other frames must not pay for serde's error.
    if !frame.starts_with('{') || !frame.contains(r#""send""#) {
        return None;
    }
    let TextSend { id, kind, to, client_msg_id, body, after } = serde_json::from_str(frame).ok()?;
    let is_text = kind == "send" && body.kind == "text";
    is_text.then(|| ClientFrame {
        id,
        request: Request::Send {
            to,
            client_msg_id,
            body: Body::Text { text: body.text },
            reply_to: None,
            mentions: Mentions::default(),
            forwarded: None,
            only_to: Vec::new(),
            expires_in_ms: None,
            burn: false,
            after,
            thread: None,
            metadata: None,
        },
    })
}

#[cfg(test)]
mod tests {
    use super::super::read_fields;
    use super::*;
    use crate::mangled;

    const SENDS: [&str; 3] = [
        r#"{"id":7,"type":"send","to":{"user":"bob"},"client_msg_id":"01936f3e-1111-7000-8000-000000000001","body":{"kind":"text","text":"hi"}}"#,
        r#"{"body": {"text": "é \"x\"\r\n\ud83d\ude34", "kind": "text"}, "after": null, "type": "send", "id": 8,
            "client_msg_id": "01936F3E111170008000000000000002", "to": {"user": " bob "}}"#,
        r#"{"id":9,"type":"send","to":{"group":"0193a1b2-7c00-7000-8000-00000000000a"},"after":"01936f3e-1111-7000-8000-000000000001",
            "client_msg_id":"01936f3e-1111-7000-8000-000000000003","body":{"kind":"text","text":""}}"#,
    ];

    #[test]
    fn a_plain_text_is_read_in_one_step() {
        for send in SENDS {
            assert_eq!(read(send), Some(read_fields(send).unwrap()), "{send}");
        }
    }

    #[test]
    fn everything_else_is_left_to_the_general_parser() {
        let changes = [
            (r#""id":7"#, r#""id":7,"id":8"#),
            (r#""id":7"#, r#""id":7.0"#),
            (r#""id":7"#, r#""id":7,"reply_to":3"#),
            (r#""user":"bob""#, r#""user":"bob","user":"eve""#),
            (r#""text":"hi""#, r#""text":"hi","text":"ho""#),
            (r#""text":"hi""#, r#""text":"\ud83d""#),
            (r#""kind":"text""#, r#""kind":"action""#),
        ];
        for (from, to) in changes {
            assert_eq!(read(&SENDS[0].replace(from, to)), None, "{to}");
        }
    }

    #[test]
    fn a_mangled_text_is_left_to_the_general_parser_or_means_the_same() {
        let as_list = SENDS[0].replace(r#"{"kind":"text","text":"hi"}"#, r#"["text","hi"]"#);
        mangled::each_text(&[SENDS[0], SENDS[1], SENDS[2], &as_list], |text| {
            let Some(frame) = read(text) else { return text == as_list };
            assert_eq!(read_fields(text), Ok(frame), "{text}");
            true
        });
    }
}
