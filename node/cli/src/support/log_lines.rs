//! Removes from log lines what may not be passed on. Some lines name staff, addresses or files, and error texts may
//! contain anything. So only listed fields are kept.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;
use std::time::Duration;

use serde_json::{Map, Value, json};
use tokio::process::Command;

use crate::shared::output::without_colours;

/// Limits of the log that is read: the newest lines, and the end of a file.
const LINES: usize = 5_000;
const FILE_BYTES: u64 = 8 << 20;
const TIMEOUT: Duration = Duration::from_secs(20);

/// The message of these crates is a constant text. Variable values are in fields.
const OWN_CRATES: [&str; 6] = ["campanile", "chat", "cluster", "node", "security", "storage"];
/// Fields with words of the program.
const WORD_FIELDS: [&str; 2] = ["event", "shard"];
/// Fields with numbers about the cluster.
const NUMBER_FIELDS: [&str; 40] = [
    "acknowledged",
    "after_bytes",
    "ahead_ms",
    "before_bytes",
    "bytes",
    "code",
    "connections",
    "conversations",
    "count",
    "damaged",
    "database_bytes",
    "epoch",
    "frames",
    "free_mib",
    "generation",
    "index",
    "isolated",
    "last",
    "leading",
    "left",
    "level",
    "live_bytes",
    "most",
    "node",
    "open",
    "peer",
    "places",
    "records",
    "removed",
    "resting",
    "retry_after_ms",
    "seq",
    "shard",
    "shards",
    "source",
    "supports",
    "term",
    "through",
    "to",
    "uses",
];
const LEVELS: [&str; 5] = ["ERROR", "WARN", "INFO", "DEBUG", "TRACE"];

/// Reads the end of the node's log, from a file or from the system's journal. Returns `None` if there is no log.
pub(super) async fn newest(file: Option<&Path>) -> io::Result<Option<String>> {
    if let Some(file) = file {
        return tail(file).map(Some);
    }
    let mut ask = Command::new("journalctl");
    let lines = format!("--lines={LINES}");
    ask.args(["--identifier=campanile", "--output=cat", "--no-pager", "--quiet", &lines]).kill_on_drop(true);
    let Ok(Ok(output)) = tokio::time::timeout(TIMEOUT, ask.output()).await else { return Ok(None) };
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    Ok(Some(text).filter(|text| output.status.success() && !text.trim().is_empty()))
}

fn tail(file: &Path) -> io::Result<String> {
    let mut file = File::open(file)?;
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(FILE_BYTES)))?;
    let mut bytes = Vec::new();
    file.take(FILE_BYTES).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Returns the cleaned lines as JSON, and the number of lines that were omitted because of an unknown form.
pub(super) fn cleaned(log: &str) -> (String, usize) {
    let lines: Vec<&str> = log.lines().filter(|line| !line.trim().is_empty()).collect();
    let newest = &lines[lines.len().saturating_sub(LINES)..];
    let kept: Vec<String> = newest.iter().filter_map(|line| clean(line)).map(|line| line.to_string() + "\n").collect();
    (kept.concat(), newest.len() - kept.len())
}

fn clean(line: &str) -> Option<Value> {
    match serde_json::from_str::<Value>(line) {
        Ok(line) => from_json(&line),
        Err(_) => from_text(line),
    }
}

fn from_json(line: &Value) -> Option<Value> {
    let text = |name: &str| line.get(name).and_then(Value::as_str);
    let mut kept = head(text("timestamp")?, text("level")?, text("target")?)?;
    let fields = line.get("fields").and_then(Value::as_object);
    for (name, value) in fields.into_iter().flatten() {
        let is_own_crate = kept["target"].as_str().is_some_and(is_own);
        let is_allowed = match value {
            Value::Number(_) | Value::Bool(_) => NUMBER_FIELDS.contains(&name.as_str()),
            Value::String(text) => WORD_FIELDS.contains(&name.as_str()) && is_word(text),
            _ => false,
        };
        if is_allowed && is_own_crate {
            kept.insert(name.clone(), value.clone());
        } else if let (true, "message", Some(message)) = (is_own_crate, name.as_str(), value.as_str()) {
            // The text after a colon may come from elsewhere.
            kept.insert(name.clone(), json!(message.split(':').next()));
        } else if let Some(number) = value.as_str().and_then(os_error) {
            kept.insert("os_error".to_owned(), json!(number));
        }
    }
    Some(Value::Object(kept))
}

/// Parses the form for terminals: `2026-12-21T20:15:03.000000Z  INFO node::start: serving event="node_ready" …`, with
/// or without colours.
fn from_text(line: &str) -> Option<Value> {
    let plain = without_colours(line);
    let mut words = plain.split_whitespace();
    let mut kept = head(words.next()?, words.next()?, words.next()?.strip_suffix(':')?)?;
    let event = plain.split_once("event=\"").and_then(|(_, rest)| rest.split('"').next());
    if let Some(event) = event.filter(|event| is_word(event)) {
        kept.insert("event".to_owned(), json!(event));
    }
    kept.extend(os_error(&plain).map(|number| ("os_error".to_owned(), json!(number))));
    Some(Value::Object(kept))
}

fn head(timestamp: &str, level: &str, target: &str) -> Option<Map<String, Value>> {
    let time = timestamp.len() <= 40 && timestamp.chars().all(|c| c.is_ascii_digit() || "-:.+TZ".contains(c));
    let module = target.split("::").all(is_word);
    (time && module && LEVELS.contains(&level)).then(|| {
        let fields = [("timestamp", timestamp), ("level", level), ("target", target)];
        fields.map(|(name, value)| (name.to_owned(), json!(value))).into_iter().collect()
    })
}

fn is_own(target: &str) -> bool {
    target.split("::").next().is_some_and(|first| OWN_CRATES.contains(&first))
}

fn is_word(text: &str) -> bool {
    (1..=40).contains(&text.len()) && text.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_')
}

/// The number in `No space left on device (os error 28)`, which tells most about the error.
fn os_error(text: &str) -> Option<u32> {
    text.split_once("(os error ")?.1.split(')').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_addresses_and_texts_of_errors_do_not_stay() {
        let log = r#"
{"timestamp":"2026-12-21T20:15:03.1Z","level":"WARN","fields":{"message":"a token of staff is good for nothing","event":"staff_refused","name":"ann","count":3},"target":"node::admin::staff"}
{"timestamp":"2026-12-21T20:15:04.1Z","level":"WARN","fields":{"message":"peer refused","event":"peer_refused","address":"203.0.113.7:1","error":"ann (os error 28)","shard":"meta","peer":"ann"},"target":"cluster::peer"}
{"timestamp":"2026-12-21T20:15:05.1Z","level":"INFO","fields":{"message":"turned away: ann","trace_id":"ann"},"target":"node::listener","span":{"user":"ann"}}
{"timestamp":"2026-12-21T20:15:05.1Z","level":"INFO","fields":{"message":"ann connected","event":"ann"},"target":"other_library"}
{"timestamp":"ann","level":"INFO","fields":{},"target":"node"}
thread 'main' panicked at ann
"#;
        let (kept, left_out) = cleaned(log);
        assert!(!kept.contains("ann") && !kept.contains("203."), "{kept}");
        assert_eq!((kept.lines().count(), left_out), (4, 2));
        let second: Value = serde_json::from_str(kept.lines().nth(1).unwrap()).unwrap();
        assert_eq!(
            (&second["event"], &second["shard"], &second["os_error"]),
            (&json!("peer_refused"), &json!("meta"), &json!(28))
        );
        assert!(kept.contains(r#""message":"turned away""#) && kept.contains(r#""count":3"#), "{kept}");
    }

    #[test]
    fn lines_of_a_terminal_keep_their_event() {
        let line = "\u{1b}[2m2026-12-21T20:15:03.1Z\u{1b}[0m \u{1b}[32m INFO\u{1b}[0m \u{1b}[2mnode::start\u{1b}[0m\u{1b}[2m:\u{1b}[0m ann \u{1b}[3mevent\u{1b}[0m\u{1b}[2m=\u{1b}[0m\"node_ready\" ann=1";
        let kept = cleaned(line).0;
        assert_eq!(
            kept,
            "{\"event\":\"node_ready\",\"level\":\"INFO\",\"target\":\"node::start\",\"timestamp\":\"2026-12-21T20:15:03.1Z\"}\n"
        );
    }

    #[test]
    fn of_a_long_log_the_newest_lines_count() {
        let line = |number: usize| {
            format!(
                "{{\"timestamp\":\"2026\",\"level\":\"INFO\",\"fields\":{{\"index\":{number}}},\"target\":\"node\"}}\n"
            )
        };
        let (kept, left_out) = cleaned(&(0..LINES + 10).map(line).collect::<String>());
        assert_eq!((kept.lines().count(), left_out), (LINES, 0));
        assert!(kept.lines().next().unwrap().contains("\"index\":10,"), "{}", kept.lines().next().unwrap());
    }

    #[test]
    fn a_mangled_line_is_left_out_or_keeps_only_known_fields() {
        let json = r#"{"timestamp":"2026","level":"WARN","fields":{"name":"ann","count":3},"target":"node"}"#;
        let plain = "2026 \u{1b}[32mINFO\u{1b}[0m node::start: ann event=\"ready\" (os error 28)";
        let known = [&["timestamp", "level", "target", "os_error"][..], &WORD_FIELDS, &NUMBER_FIELDS].concat();
        crate::mangled::each_text(&[json, plain], |line| {
            let Some(kept) = clean(line) else { return false };
            assert!(kept.as_object().unwrap().keys().all(|name| known.contains(&name.as_str())), "{kept}");
            true
        });
    }
}
