//! Removes a device's own addresses from the signals of a call that must use the relay.
//!
//! Even a relayed candidate may name the address from which the device reached the relay (RFC 8839, section 5.1). This
//! does not replace the client's relay policy: without that, a device sends packets straight to the other side.

use chat::wire::SignalBody;
use serde_json::Value;

const NO_ADDRESS: &str = "IN IP4 0.0.0.0";

pub(super) fn remove(body: &mut SignalBody) {
    if let SignalBody::Object(fields) = body {
        fields.iter_mut().for_each(|(key, value)| remove_in(key, value));
    }
}

/// The parser of frames limits the depth of the recursion.
fn remove_in(key: &str, value: &mut Value) {
    match value {
        Value::Object(fields) => fields.iter_mut().for_each(|(key, value)| remove_in(key, value)),
        Value::Array(items) => items.iter_mut().for_each(|item| remove_in(key, item)),
        // The field stays, because clients number their candidates.
        Value::String(text) if key == "candidate" => *text = relayed_candidate(text).unwrap_or_default(),
        Value::String(text) if key == "sdp" => {
            *text = text.split_inclusive('\n').filter_map(description_line).collect()
        }
        _ => {}
    }
}

/// Returns the line as it is before any candidate is known (RFC 8840, section 4.1.1), or `None` to leave it out.
fn description_line(line: &str) -> Option<String> {
    let (line, ending) = line.split_at(line.trim_end().len());
    let words: Vec<&str> = line.split(' ').collect();
    let kept = match words.as_slice() {
        _ if line.starts_with("a=candidate:") => relayed_candidate(line)?,
        _ if line.starts_with("a=rtcp:") => format!("a=rtcp:9 {NO_ADDRESS}"),
        _ if line.starts_with("c=") => format!("c={NO_ADDRESS}"),
        [name, session, version, ..] if line.starts_with("o=") => format!("{name} {session} {version} {NO_ADDRESS}"),
        // Port 0 switches a section off.
        [media, port, rest @ ..] if line.starts_with("m=") && *port != "0" => format!("{media} 9 {}", rest.join(" ")),
        _ => line.to_owned(),
    };
    Some(kept + ending)
}

/// Returns the candidate without its related address, or `None` if it is not at a relay.
fn relayed_candidate(line: &str) -> Option<String> {
    let mut words: Vec<&str> = line.split_ascii_whitespace().collect();
    let [_, _, _, _, _, _, "typ", "relay", extensions @ ..] = words.as_mut_slice() else { return None };
    for extension in extensions.chunks_mut(2) {
        match extension {
            ["raddr", address] => *address = "0.0.0.0",
            ["rport", port] => *port = "9",
            _ => {}
        }
    }
    Some(words.join(" "))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const HOST: &str = "candidate:1 1 udp 2122260223 2001:db8::7 50000 typ host";
    const MAPPED: &str = "candidate:2 1 UDP 1686052607 203.0.113.7 50000 typ srflx raddr 10.0.0.7 rport 50000";
    const RELAYED: &str = "candidate:3 1 udp 41885439 192.0.2.1 49200 typ relay raddr 203.0.113.7 rport 50000 ufrag a";
    const CLEANED: &str = "candidate:3 1 udp 41885439 192.0.2.1 49200 typ relay raddr 0.0.0.0 rport 9 ufrag a";

    fn cleaned(body: Value) -> Value {
        let mut body = serde_json::from_value(body).unwrap();
        remove(&mut body);
        json!(body)
    }

    #[test]
    fn only_candidates_at_the_relay_keep_their_text() {
        let signal =
            |lines: [&str; 4]| json!({"ack": 1, "items": lines.map(|line| json!({"n": 2, "candidate": line}))});
        assert_eq!(cleaned(signal([HOST, MAPPED, RELAYED, "typ relay"])), signal(["", "", CLEANED, ""]));
    }

    #[test]
    fn a_description_loses_its_addresses_and_nothing_else() {
        let description = |address: &str, port: u16, candidates: &[&str]| {
            let candidates = candidates.join("\r\na=");
            let sdp = format!(
                "v=0\r\no=- 46 2 IN {address}\r\ns= \r\nm=audio {port} UDP/TLS/RTP/SAVPF 111\r\nc=IN {address}\r\n\
                 a=rtcp:{port} IN {address}\r\na={candidates}\r\na=rtcp-mux\r\nm=video 0 UDP/TLS/RTP/SAVPF 96\r\n"
            );
            json!({"offer": {"sdp": sdp}})
        };
        let sent = description("IP6 2001:db8::7", 50_000, &[HOST, RELAYED, MAPPED]);
        assert_eq!(cleaned(sent), description("IP4 0.0.0.0", 9, &[CLEANED]));
    }

    #[test]
    fn a_mangled_description_keeps_no_address_and_no_candidate_but_those_at_the_relay() {
        let head = "o=- 46 2 IN IP4 10.0.0.7\r\nm=audio 5 UDP 111\r\nc=IN IP4 10.0.0.7\r\na=rtcp:5 IN IP4 10.0.0.7";
        crate::mangled::each_text(&[&format!("{head}\r\na={HOST}\r\na={RELAYED}\r\na={MAPPED}\r\n")], |text| {
            let signal = cleaned(json!({"sdp": text}));
            let sdp = signal["sdp"].as_str().unwrap();
            for line in sdp.lines() {
                assert!(!line.starts_with("a=candidate:") || line.contains(" typ relay"), "{line}");
                assert!(!(line.starts_with("c=") || line.starts_with("a=rtcp:")) || !line.contains('7'), "{line}");
            }
            sdp.contains(" typ relay")
        });
    }
}
