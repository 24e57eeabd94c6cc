//! Records as RFC 5424 messages in RFC 5425 frames. Pure.

use chat::limits;
use serde_json::{Value, json};
use storage::audit::Day;

/// Facility 13, log audit; severities warning and informational (RFC 5424, section 6.2.1).
const FACILITY: u8 = 13;
const WARNING: u8 = 4;
const INFORMATIONAL: u8 = 6;
/// Bytes of a host name and of a message's id (RFC 5424, section 6).
const HOST_BYTES: usize = 255;
const ID_BYTES: usize = 32;
/// Characters of a parameter's value. Even with escapes, the parameters leave room for a shortened event.
const VALUE_CHARS: usize = 200;
/// The enterprise number that RFC 5612 keeps for documentation: Campanile has none of its own.
const ENTERPRISE: &str = "32473";

/// A header field: visible ASCII without spaces. Other characters become `_`, and an empty text a dash.
fn name(text: &str, max_bytes: usize) -> String {
    let plain = |c: char| if c.is_ascii_graphic() { c } else { '_' };
    let name: String = text.chars().map(plain).take(max_bytes).collect();
    if name.is_empty() { "-".to_owned() } else { name }
}

/// Escapes a parameter's value: the characters that would end it, and control characters as text.
fn value(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars().take(VALUE_CHARS) {
        match c {
            '"' | '\\' | ']' => escaped.extend(['\\', c]),
            c if c.is_control() => escaped.extend(c.escape_unicode().flat_map(|c| match c {
                '\\' => vec!['\\', '\\'],
                c => vec![c],
            })),
            c => escaped.push(c),
        }
    }
    escaped
}

/// The event as JSON in ASCII only, so that the message needs no byte order mark.
fn ascii(event: &Value) -> String {
    let mut ascii = String::new();
    let mut units = [0; 2];
    for c in event.to_string().chars() {
        if c.is_ascii() {
            ascii.push(c);
        } else {
            c.encode_utf16(&mut units).iter().for_each(|unit| ascii.push_str(&format!("\\u{unit:04x}")));
        }
    }
    ascii
}

/// A time in RFC 3339 form, UTC with milliseconds.
fn timestamp(time_ms: u64) -> String {
    let day = Day::of(time_ms);
    let ms = time_ms - day.start_ms();
    let seconds = ms / 1_000;
    let ms = ms % 1_000;
    format!("{day}T{:02}:{:02}:{:02}.{ms:03}Z", seconds / 3_600, seconds / 60 % 60, seconds % 60)
}

/// One OCSF event (`ocsf::event`) in a frame: its length, a space, the message.
pub(super) fn frame(host: &str, node: u64, event: &Value) -> String {
    let metadata = &event["metadata"];
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let is_warning = event["status_id"] == 2 || event["severity_id"].as_u64() >= Some(2);
    let severity = if is_warning { WARNING } else { INFORMATIONAL };
    let priority = FACILITY * 8 + severity;
    let time = timestamp(event["time"].as_u64().unwrap_or_default());
    let host = name(host, HOST_BYTES);
    let id = name(&text(&metadata["event_code"]), ID_BYTES);
    let parameters = [
        ("log", text(&metadata["log_name"])),
        ("seq", metadata["sequence"].to_string()),
        ("tenant", text(&metadata["tenant_uid"])),
        ("origin", text(&metadata["log_provider"])),
    ];
    let data: String = parameters.iter().map(|(name, text)| format!(" {name}=\"{}\"", value(text))).collect();
    let header = format!("<{priority}>1 {time} {host} campanile {node} {id} [campanile@{ENTERPRISE}{data}] ");
    let mut body = ascii(event);
    if header.len() + body.len() > limits::SYSLOG_MESSAGE_BYTES {
        body = ascii(&shortened(event));
    }
    format!("{} {header}{body}", header.len() + body.len())
}

/// The numbers of an event that is too long. A collector would cut it in the middle of its JSON, or close the connection
/// each time that it comes. The header says where the whole record is.
fn shortened(event: &Value) -> Value {
    let mut short = json!({ "metadata": { "is_truncated": true, "sequence": event["metadata"]["sequence"].as_u64() } });
    for (name, value) in event.as_object().into_iter().flatten().filter(|(_, value)| value.is_number()) {
        short[name] = value.clone();
    }
    short
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(tenant: &str, detail: &str) -> Value {
        let metadata = json!({ "event_code": "authn_login_fail", "log_name": "login", "sequence": 7,
                               "tenant_uid": tenant, "log_provider": "campanile/c/node-1/login" });
        json!({ "time": 1_795_392_000_123u64, "status_id": 2, "metadata": metadata, "status_detail": detail })
    }

    #[test]
    fn a_record_is_one_message_in_a_counted_frame() {
        let frame = frame("node 1", 1, &event("main", "x"));
        let (len, message) = frame.split_once(' ').unwrap();
        assert_eq!(len.parse::<usize>().unwrap(), message.len());
        let wanted = "<108>1 2026-11-23T00:00:00.123Z node_1 campanile 1 authn_login_fail [campanile@32473 log=\"login\" \
                      seq=\"7\" tenant=\"main\" origin=\"campanile/c/node-1/login\"] {";
        assert!(message.starts_with(wanted), "{message}");
    }

    #[test]
    fn nothing_from_outside_ends_a_frame_a_line_or_a_parameter() {
        let hostile = "a\"]\\\r\n<0>1 - - - - - - \u{1b}[2J\u{202e}ü\u{1F600}";
        let frame = frame("h\n", 1, &event(hostile, hostile));
        assert!(!frame.contains(['\r', '\n', '\u{1b}']));
        let (_, data) = frame.split_once("tenant=\"").unwrap();
        // Every quote, bracket and backslash of the value is escaped.
        let value: String = data.split(" origin=").next().unwrap().to_owned();
        assert!(value.starts_with("a\\\"\\]\\\\\\\\u{d}"), "{value}");
        let json = &frame[frame.rfind("] {").unwrap() + 2..];
        let read: Value = serde_json::from_str(json).unwrap();
        assert_eq!(read["status_detail"], hostile);
        assert!(json.is_ascii());
    }

    #[test]
    fn headers_are_never_empty_or_too_long() {
        assert_eq!(name("", 5), "-");
        assert_eq!(name("a b\u{0}cdef", 5), "a_b_c");
    }

    #[test]
    fn an_event_that_is_too_long_is_shortened_and_stays_json() {
        let long = "\u{9f}".repeat(limits::SYSLOG_MESSAGE_BYTES);
        let frame = frame(&long, 1, &event(&long, &long));
        let (len, message) = frame.split_once(' ').unwrap();
        assert_eq!(len.parse::<usize>().unwrap(), message.len());
        assert!(message.len() <= limits::SYSLOG_MESSAGE_BYTES, "{len}");
        let read: Value = serde_json::from_str(&message[message.rfind("] {").unwrap() + 2..]).unwrap();
        let metadata = json!({ "is_truncated": true, "sequence": 7 });
        assert_eq!(read, json!({ "time": 1_795_392_000_123u64, "status_id": 2, "metadata": metadata }));
    }
}
