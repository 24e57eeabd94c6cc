//! Tests that every input gets a result, without a panic.

use std::fs;
use std::path::Path;
use std::str::FromStr;

use super::{frame_id, frame_message, parse_frame};
use crate::ids::ConversationId;
use crate::{growth, limits, mangled, packed};

/// The frames whose file names begin with `prefix`.
pub(super) fn golden(prefix: &str) -> Vec<Vec<u8>> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../golden/frames");
    let mut paths: Vec<_> = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.retain(|path| path.file_name().unwrap().to_string_lossy().starts_with(prefix));
    // The same inputs on every file system.
    paths.sort();
    paths.into_iter().map(|path| fs::read(path).unwrap()).collect()
}

#[test]
fn a_mangled_frame_is_refused_or_means_the_same_again() {
    mangled::each(&golden("client"), |input| {
        let text = String::from_utf8_lossy(input);
        let Ok(frame) = parse_frame(&text) else { return false };
        assert_eq!(frame_id(&text), Some(frame.id));
        true
    });
}

#[test]
fn a_lone_surrogate_in_a_key_hides_no_id_of_a_refused_frame() {
    let message = "01936f3e-7c00-7000-8000-000000000045";
    let text = format!(r#"{{"\ud800":0,"id":7,"type":"send","client_msg_id":"{message}"}}"#);
    assert_eq!(parse_frame(&text).err().and_then(|error| error.re), Some(7));
    assert_eq!(frame_id(&text), Some(7));
    assert_eq!(frame_message(&text).map(|id| id.0.to_string()).as_deref(), Some(message));
}

#[test]
fn a_mangled_frame_of_messagepack_is_refused_or_is_json() {
    let frames = golden("").into_iter().map(|frame| packed::pack(&String::from_utf8(frame).unwrap()).unwrap());
    mangled::each(&frames.collect::<Vec<_>>(), |input| {
        let Ok(json) = packed::unpack(input) else { return false };
        assert!(serde_json::from_str::<serde_json::Value>(&json).is_ok(), "{json}");
        true
    });
}

#[test]
fn a_mangled_name_of_a_conversation_is_refused_or_stands_for_one() {
    mangled::each_text(&["p:alice:bob", "g:0193a1b2-7c00-7000-8000-00000000000a"], |text| {
        let Ok(conversation) = ConversationId::from_str(text) else { return false };
        assert_eq!(ConversationId::from_str(&conversation.to_string()).as_ref(), Ok(&conversation));
        true
    });
}

#[test]
fn the_cost_of_a_frame_grows_in_a_line() {
    // The beginning of a frame, a part that is repeated, and the end.
    let shapes = [
        ("line ends", r#"{"id":1,"type":"ask_contact","user":"bob","text":""#, r"\r\n", r#""}"#),
        ("lone surrogates", r#"{"id":1,"type":"ask_contact","user":"bob","text":""#, r"\ud800", r#""}"#),
        ("users", r#"{"id":1,"type":"profiles","users":["#, r#""a","#, r#""a"]}"#),
        ("one field many times", r#"{"id":1,"#, r#""x":0,"#, r#""type":"ping"}"#),
        ("nested lists", r#"{"id":1,"type":"ping","x":"#, "[", "}"),
    ];
    for (what, start, part, end) in shapes {
        let frame = |bytes: usize| format!("{start}{}{end}", part.repeat(bytes / part.len()));
        growth::assert_linear(what, limits::FRAME_BYTES, frame, |frame| drop(parse_frame(frame)));
    }
    let fields = |bytes: usize| {
        let fields: String = (0..bytes / 10).map(|number| format!(r#""f{number:04}":0,"#)).collect();
        format!(r#"{{"id":1,{fields}"type":"ping"}}"#)
    };
    growth::assert_linear("many fields", limits::FRAME_BYTES, fields, |frame| drop(parse_frame(frame)));
}

#[test]
fn the_cost_of_a_frame_of_messagepack_grows_in_a_line() {
    // Lists in lists, and lists that claim to have 2^32 - 1 entries.
    for part in [&b"\x91"[..], b"\xdd\xff\xff\xff\xff"] {
        let frame = |bytes: usize| part.repeat(bytes / part.len());
        growth::assert_linear("lists", limits::FRAME_BYTES, frame, |frame| assert!(packed::unpack(frame).is_err()));
    }
    let numbers = |bytes: usize| packed::pack(&format!(r#"{{"x":[{}0]}}"#, "0,".repeat(bytes - 16))).unwrap();
    growth::assert_linear("numbers", limits::FRAME_BYTES, numbers, |frame| drop(packed::unpack(frame)));
}
