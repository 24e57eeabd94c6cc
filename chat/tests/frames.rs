//! Protects the format of the client protocol against accidental changes: every example frame in `golden/frames` and in
//! the manual is parsed and written again without a difference, and every type of frame has examples in both.

#![expect(clippy::unwrap_used, clippy::panic, reason = "a test stops where it fails")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;

use chat::errors::ErrorCode;
use chat::render::parse_frame;
use chat::wire::{ClientFrame, Limits, Request, ServerFrame};
use serde_json::Value;

fn crate_dir() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

/// The `type` of a frame from a node, and for an event its kind as well.
fn answer_name(frame_type: &Value, event: &Value) -> String {
    [frame_type, event].iter().filter_map(|name| name.as_str()).collect::<Vec<_>>().join(": ")
}

/// All frames from nodes. A test of `protocol` checks that the description is what the types say.
fn described_answers() -> BTreeSet<String> {
    let description: Value = serde_json::from_str(include_str!("../../docs/asyncapi.json")).unwrap();
    let messages = description["components"]["messages"].as_object().unwrap();
    let mut names = BTreeSet::new();
    for (_, message) in messages.iter().filter(|(key, _)| key.starts_with("tell_")) {
        let kinds = message["payload"]["oneOf"].as_array().cloned().unwrap_or_else(|| vec![Value::Null]);
        names.extend(kinds.iter().map(|kind| answer_name(&message["name"], &kind["properties"]["event"]["const"])));
    }
    names
}

/// The types of frames that were found in examples.
#[derive(Default)]
struct Seen {
    requests: BTreeSet<String>,
    answers: BTreeSet<String>,
}

impl Seen {
    /// Frames from clients have an `id`, frames from nodes do not.
    fn example(&mut self, place: &str, text: &str) {
        let json: Value = serde_json::from_str(text).unwrap_or_else(|error| panic!("{place}: {error}"));
        if json.get("id").is_some() {
            let frame = parse_frame(text).unwrap_or_else(|error| panic!("{place}: {error}"));
            let derived: ClientFrame = serde_json::from_str(text).unwrap();
            assert_eq!(frame, derived, "{place}");
            written_alike(place, &json, &serde_json::to_value(&frame).unwrap());
            self.requests.insert(json["type"].as_str().unwrap().to_owned());
        } else {
            let frame: ServerFrame = serde_json::from_str(text).unwrap_or_else(|error| panic!("{place}: {error}"));
            written_alike(place, &json, &serde_json::to_value(&frame).unwrap());
            assert_eq!(frame.re(), json["re"].as_u64(), "{place}");
            self.answers.insert(answer_name(&json["type"], &json["event"]));
        }
    }

    fn all(&self) {
        assert_eq!(self.requests, Request::TYPES.iter().map(|(name, _)| (*name).to_owned()).collect());
        assert_eq!(self.answers, described_answers());
    }
}

/// Checks that every field of the example is written again unchanged. Omitted optional fields may be written too.
fn written_alike(place: &str, example: &Value, written: &Value) {
    let (Some(example), Some(written)) = (example.as_object(), written.as_object()) else {
        panic!("{place}: not an object");
    };
    for (field, value) in example {
        assert_eq!(Some(value), written.get(field), "{place}: `{field}`");
    }
    for (field, value) in written.iter().filter(|(field, _)| !example.contains_key(*field)) {
        let empty = value.is_null() || value == 0 || value.as_array().is_some_and(Vec::is_empty);
        assert!(empty, "{place}: `{field}` is missing from the example");
    }
}

#[test]
fn every_golden_frame_reads_and_writes_itself() {
    let mut seen = Seen::default();
    for file in fs::read_dir(crate_dir().join("golden/frames")).unwrap() {
        let path = file.unwrap().path();
        seen.example(&path.display().to_string(), &fs::read_to_string(&path).unwrap());
    }
    seen.all();
}

/// The pages of the manual that describe the protocol, by name.
fn pages() -> BTreeMap<String, String> {
    let dirs = ["build", "reference"].map(|dir| crate_dir().join("../docs").join(dir));
    let files = dirs.iter().flat_map(|dir| fs::read_dir(dir).unwrap()).map(|file| file.unwrap().path());
    let files = files.filter(|path| path.is_file());
    files.map(|path| (path.display().to_string(), fs::read_to_string(&path).unwrap())).collect()
}

fn reference(name: &str) -> String {
    fs::read_to_string(crate_dir().join("../docs/reference").join(name)).unwrap()
}

#[test]
fn every_example_in_the_manual_is_a_frame() {
    let mut seen = Seen::default();
    for (page, text) in pages() {
        for block in text.split("```json\n").skip(1) {
            let example = block.split("```").next().unwrap_or_default();
            seen.example(&format!("{page}: {example}"), example);
        }
    }
    seen.all();
}

#[test]
fn generated_table_of_errors_is_the_catalogue() {
    let stored = reference("errors.md");
    let mut generated = stored.split("\n## ").next().unwrap().to_owned();
    let mut codes = ErrorCode::ALL.to_vec();
    codes.sort_by_key(|code| code.number());
    for section in [RETRY_LATER, RETRY, REFUSED_FOR_A_WHILE, REFUSED] {
        generated.extend(["\n## ", section, "\n\n| code | name | meaning |\n|---|---|---|\n"]);
        generated.extend(codes.iter().copied().filter(|code| error_section(*code) == section).map(error_row));
    }
    if std::env::var_os("GOLDEN").is_some_and(|value| value == "write") {
        return fs::write(crate_dir().join("../docs/reference/errors.md"), generated).unwrap();
    }
    let difference = generated.lines().zip(stored.lines()).find(|(made, written)| made != written);
    assert!(generated == stored, "errors.md differs from the catalogue (`just generate` updates it): {difference:?}");
}

// The sections of errors.md: each has a heading, and says what its errors share.
const RETRY_LATER: &str = "Retry after a wait\n\nThese are `retryable`, and have `retry_after_ms`.";
const RETRY: &str = "Retry\n\nThese are `retryable`, without a time to wait.";
const REFUSED_FOR_A_WHILE: &str = "Refused for a while\n\nThese are not `retryable`. They have `retry_after_ms` if their end is known: show it to the user.";
const REFUSED: &str = "Refused\n\nThese are not `retryable`.";

fn error_section(code: ErrorCode) -> &'static str {
    use ErrorCode as E;
    let waits = code.usual_wait_ms().is_some();
    assert!(code.retryable() || !waits, "no section of errors.md fits {}", code.name());
    match code {
        _ if waits => RETRY_LATER,
        _ if code.retryable() => RETRY,
        E::Muted | E::Banned | E::SlowMode | E::GroupQuarantined | E::AppFrozen | E::AppReadOnly => REFUSED_FOR_A_WHILE,
        E::AccountLocked | E::AccountMuted | E::AccountReadOnly | E::AddressBlocked => REFUSED_FOR_A_WHILE,
        _ => REFUSED,
    }
}

fn error_row(code: ErrorCode) -> String {
    let effect = format!("{:?}", code.effect()).to_lowercase();
    let effect = if effect == "none" { String::new() } else { format!(" The effect is `{effect}`.") };
    format!("| {} | `{}` | {}{effect} |\n", code.number(), code.name(), code.meaning())
}

#[test]
fn the_manuals_limits_are_the_ones_of_hello() {
    let document = reference("limits.md");
    let limits = serde_json::to_value(Limits::default()).unwrap();
    for (name, value) in limits.as_object().unwrap() {
        let row = format!("| `{name}` | {value} |");
        assert!(document.lines().any(|line| line.starts_with(&row)), "docs/reference/limits.md has no row {row}");
    }
}

#[test]
fn the_manual_names_every_close_code() {
    use chat::errors::CloseCode;
    let document = reference("close-codes.md");
    let codes = [
        CloseCode::NotWebSocket,
        CloseCode::NotText,
        CloseCode::GoingAway,
        CloseCode::HeartbeatTimeout,
        CloseCode::Overloaded,
        CloseCode::TokenExpired,
        CloseCode::SlowConsumer,
        CloseCode::Internal,
        CloseCode::BadFrames,
        CloseCode::FrameTooLarge,
        CloseCode::LoginTimeout,
        CloseCode::LoginFailed,
        CloseCode::Revoked,
        CloseCode::LoggedOut,
    ];
    for code in codes {
        let row = format!("| {} | ", code as u16);
        assert!(document.lines().any(|line| line.starts_with(&row)), "docs/reference/close-codes.md has no row {row}");
    }
}
