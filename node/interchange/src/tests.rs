//! Folders as converters and people write them.

use std::path::Path;

use chat::body::check_body;
use chat::group::Role;
use chat::limits;
use chat::wire::Body;
use serde_json::{Value, json};

use super::core::{FoundFile, LineChecker};
use super::text_lines::{TextLine, TextLines};
use super::{CheckReport, CheckedLine, CheckedMessage, FolderError, FolderReader, FolderWriter, LineFate, UserLine};

const NOW_MS: u64 = 1_800_000_000_000;
const START: &str = r#"{"type":"user","id":"U1","user":"alice","name":"Älice"}
{"type":"user","id":"U2","user":"bob"}
{"type":"group","id":"C1","name":"general"}
{"type":"file","id":"F1","path":"files/cat.png"}
"#;

fn folder(lines: &[u8]) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("manifest.json"), r#"{"format":1,"source":"test:1"}"#).unwrap();
    std::fs::write(dir.path().join("lines.jsonl"), lines).unwrap();
    std::fs::create_dir(dir.path().join("files")).unwrap();
    std::fs::write(dir.path().join("files/cat.png"), "a cat").unwrap();
    dir
}

fn with_lines(lines: &[Value]) -> tempfile::TempDir {
    folder(lines.iter().fold(START.to_owned(), |text, line| format!("{text}{line}\n")).as_bytes())
}

fn read(folder: &Path) -> (Vec<CheckedLine>, CheckReport) {
    let mut reader = FolderReader::open(folder, NOW_MS).unwrap();
    let lines = std::iter::from_fn(|| reader.read().unwrap()).collect();
    assert_eq!(reader.progress().0, reader.progress().1);
    (lines, reader.report().clone())
}

fn messages(lines: &[CheckedLine]) -> Vec<&CheckedMessage> {
    lines
        .iter()
        .filter_map(|line| if let CheckedLine::Message(message) = line { Some(&**message) } else { None })
        .collect()
}

fn message(id: &str, more: Value) -> Value {
    let mut line =
        json!({ "type": "message", "id": id, "group": "C1", "from": "U1", "time": 1_700_000_000, "text": "hi" });
    line.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    line
}

/// The first place of each finding with this fate.
fn places(report: &CheckReport, fate: LineFate) -> Vec<&str> {
    report.findings.iter().filter(|finding| finding.fate == fate).map(|finding| finding.examples[0].as_str()).collect()
}

#[test]
fn a_folder_is_the_same_however_it_was_saved() {
    let text = format!("{START}{}\n", message("1", json!({ "text": "Grüße 👋" })));
    let expected = read(folder(text.as_bytes()).path());
    assert_eq!((expected.1.counts.messages, expected.1.findings.len()), (1, 0));
    let windows = format!("\u{feff}{}", text.replace('\n', " \r\n\r\n"));
    let saved: [Vec<u8>; 5] = [
        windows.clone().into_bytes(),
        windows.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        windows.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        text.trim_end().replace(r#""id":"1""#, r#""id":1,"thread":null"#).into_bytes(),
    ];
    for bytes in saved {
        assert_eq!(read(folder(&bytes).path()), expected);
    }
}

#[test]
fn each_fault_is_named_with_its_place_and_the_other_lines_come() {
    let poll = json!({ "kind": "poll", "question": "Lunch?", "options": ["soup", "salad"] });
    let lines = [
        message("1", json!({ "time": "2024-03-01 09:30" })),
        message("2", json!({ "from": "U9" })),
        message("3", json!({ "thread_id": "1" })),
        message("3", json!({})),
        message("4", json!({ "text": " " })),
        message("5", json!({ "time": NOW_MS * 2 })),
        json!({ "type": "reaction", "group": "C1", "message": "2", "reaction": "👍", "users": ["U1"] }),
        message("6", json!({ "text": "", "body": poll, "only_to": ["U2"] })),
    ];
    let dir = with_lines(&lines);
    std::fs::write(dir.path().join("more.jsonl"), b"{\"type\":\"user\",\"id\":\"J\xfcrgen\"}\n").unwrap();
    let (lines, report) = read(dir.path());
    let left_out = places(&report, LineFate::LeftOut);
    assert!(left_out[0].starts_with("lines.jsonl:5: time: "), "{left_out:?}");
    let others = ["6: U9", "8: 3", "9: 4", "10: 5", "11: 2", "12: 6"].map(|place| format!("lines.jsonl:{place}"));
    assert!(report.findings.iter().any(|finding| finding.reason == "a poll cannot have only_to"));
    assert_eq!(left_out[1..7], others);
    assert_eq!(left_out[7..], ["more.jsonl:1"]);
    assert_eq!(places(&report, LineFate::Changed), ["lines.jsonl:7: thread_id"]);
    assert_eq!((messages(&lines).len(), report.left_out()), (1, 8));
}

#[test]
fn message_with_misplaced_recipients_is_left_out() {
    let in_body = json!({ "text": "", "body": { "kind": "text", "text": "hi", "only_to": ["U2"] } });
    let dir = with_lines(&[message("1", json!({ "onlyTo": ["U2"] })), message("2", in_body)]);
    let (lines, report) = read(dir.path());
    assert_eq!((messages(&lines).len(), report.left_out()), (0, 2));
}

#[test]
fn what_does_not_fit_is_divided_and_nothing_is_lost() {
    let long = "A line of words.\n".repeat(2_000);
    let lines = [
        message("1", json!({ "text": long, "pinned": true })),
        message("2", json!({ "text": "two\u{7} cats", "files": ["F1", "F1"], "thread": "1" })),
        message("3", json!({ "thread": "2", "reply_to": "2" })),
    ];
    let (lines, report) = read(with_lines(&lines).path());
    let all = messages(&lines);
    let text =
        |message: &&CheckedMessage| if let Body::Text { text } = &message.body { text.clone() } else { String::new() };
    assert_eq!(all[..3].iter().map(text).collect::<String>(), long);
    assert_eq!(all.iter().map(|message| message.pinned).collect::<Vec<_>>(), [true, false, false, false, false, false]);
    assert!(matches!(&all[3].body, Body::Image(picture) if picture.text == "two cats" && picture.size == 5));
    assert!(
        all[3..].iter().all(|message| message.thread == Some(all[0].id)),
        "an answer to an answer is in its thread"
    );
    assert_eq!(all[5].reply_to, Some(all[3].id));
    assert_eq!((report.counts.files, report.left_out()), (1, 0));
}

#[test]
fn no_path_leads_out_of_the_folder() {
    let outside = tempfile::NamedTempFile::new().unwrap();
    let name = outside.path().file_name().unwrap().to_str().unwrap();
    let paths = [format!("../{name}"), format!("..\\{name}"), outside.path().display().to_string(), "link".to_owned()];
    let file = |path: &String| json!({ "type": "file", "id": path, "path": path, "name": "secret" });
    let mut lines: Vec<Value> = paths.iter().map(file).collect();
    lines.push(message("1", json!({ "files": paths })));
    let dir = with_lines(&lines);
    std::os::unix::fs::symlink(outside.path(), dir.path().join("link")).unwrap();
    let (lines, report) = read(dir.path());
    assert_eq!((report.counts.files, report.left_out(), report.findings[0].count), (0, 4, 4));
    assert_eq!(messages(&lines)[0].body, Body::Text { text: "hi\n📎 secret".to_owned() });
}

#[test]
fn erased_and_expired_content_is_withheld_with_its_files() {
    let lines = [
        json!({ "type": "membership", "group": "C1", "user": "U2" }),
        message("1", json!({ "from": "U2", "files": ["F1"] })),
        json!({ "type": "reaction", "group": "C1", "message": "1", "reaction": "👍", "users": ["U1"] }),
        message("2", json!({ "mentions": { "users": ["U2"] }, "only_to": ["U2"] })),
        json!({ "type": "reaction", "group": "C1", "message": "2", "reaction": "👍", "users": ["U2"] }),
        message("3", json!({ "group": null, "private": ["U1", "U2"] })),
        message("4", json!({ "expires": NOW_MS })),
    ];
    let dir = with_lines(&lines);
    std::fs::write(dir.path().join("erased.txt"), "# By letter\r\nBob\r\n").unwrap();
    let (lines, report) = read(dir.path());
    assert!(!serde_json::to_string(&lines).unwrap().contains("bob"));
    assert_eq!((lines.len(), report.left_out()), (3, 0));
    assert_eq!(messages(&lines)[0].only_to[0].as_str(), "alice", "it does not become a message to all");
}

#[test]
fn erased_users_are_withheld_however_their_list_was_saved() {
    let dir = with_lines(&[message("1", json!({ "from": "U2" }))]);
    for list in ["# By letter\rbob\r", "bob;\n", "eve;bob", " bob \n"] {
        std::fs::write(dir.path().join("erased.txt"), list).unwrap();
        assert!(!serde_json::to_string(&read(dir.path()).0).unwrap().contains("bob"), "{list:?}");
    }
}

#[test]
fn a_groups_picture_is_withheld_with_its_uploader() {
    let group = |by: &str| json!({ "type": "group", "id": by, "name": "Team", "picture_by": by, "attributes": { "avatar": format!("of {by}") } });
    let dir = with_lines(&[group("U1"), group("U2")]);
    std::fs::write(dir.path().join("erased.txt"), "bob").unwrap();
    let text = serde_json::to_string(&read(dir.path()).0).unwrap();
    assert!(text.contains("of U1") && text.contains(r#""picture_by":"alice""#) && !text.contains("of U2"), "{text}");
}

#[test]
fn two_users_never_share_an_id_and_a_group_has_one_owner() {
    let owner = |user: &str| json!({ "type": "membership", "group": "C1", "user": user, "role": "owner" });
    let lines = [json!({ "type": "user", "id": "U3", "user": "Alice" }), owner("U1"), owner("U3")];
    let (lines, _) = read(with_lines(&lines).path());
    let [.., CheckedLine::Membership(first), CheckedLine::Membership(second)] = &lines[..] else {
        unreachable!("{lines:?}")
    };
    assert_eq!((first.role, second.role), (Role::Owner, Role::Admin));
    assert!(second.user.as_str().starts_with("Alice-"), "{second:?}");
}

#[test]
fn a_folder_is_read_only_when_it_is_complete_and_its_parts_in_their_order() {
    let dir = tempfile::tempdir().unwrap();
    let mut writer = FolderWriter::create(dir.path(), "test:1").unwrap();
    writer.write(UserLine { id: "last".to_owned(), ..UserLine::default() }).unwrap();
    assert!(matches!(FolderReader::open(dir.path(), NOW_MS), Err(FolderError::NoManifest { .. })));
    writer.finish().unwrap();
    for name in ["10", "2", "._2"] {
        std::fs::write(dir.path().join(format!("{name}.jsonl")), json!({ "type": "user", "id": name }).to_string())
            .unwrap();
    }
    let user =
        |line: CheckedLine| if let CheckedLine::User(line) = line { line.user.to_string() } else { String::new() };
    assert_eq!(read(dir.path()).0.into_iter().map(user).collect::<Vec<_>>(), ["2", "10", "last"]);
}

#[test]
fn a_line_without_an_end_costs_no_more_than_the_limit() {
    use std::io::Read;
    let endless = std::io::repeat(b'x').take(limits::IMPORT_LINE_BYTES as u64 + 1).chain(&b"\nnext"[..]);
    let mut lines = TextLines::new(Box::new(endless)).unwrap();
    assert!(matches!(lines.read().unwrap(), Some(TextLine::TooLong)));
    assert!(matches!(lines.read().unwrap(), Some(TextLine::Text("next"))));
    assert!(lines.read().unwrap().is_none());
}

#[test]
fn mangled_folders_give_only_messages_that_the_service_accepts() {
    let text: String = super::schema_tests::full_lines().iter().map(|line| format!("{line}\n")).collect();
    let wide = format!("\u{feff}{START}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    crate::mangled::each(&[text.into_bytes(), wide], |bytes| {
        let mut lines = TextLines::new(Box::new(std::io::Cursor::new(bytes.to_vec()))).unwrap();
        let mut checker = LineChecker::new("test:1", NOW_MS);
        let mut is_accepted = false;
        while let Some(line) = lines.read().unwrap() {
            if let TextLine::Text(json) = line {
                checker.take(json, |path| FoundFile::Found { path: path.into(), size: 1 });
            }
            while let Some(checked) = checker.pop() {
                is_accepted = true;
                if let CheckedLine::Message(message) = checked {
                    assert_eq!(check_body(&message.body), Ok(()));
                }
            }
        }
        is_accepted
    });
}
