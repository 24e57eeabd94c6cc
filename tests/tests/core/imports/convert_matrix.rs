//! `campanile import convert matrix` reads a stand-in for Synapse. A journey reads the same history from a real one.

use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::Result;
use serde_json::{Value, json};
use tests::converted::convert_matrix;
use tests::source_server::{SourceAnswer, SourceServer};

const TOKEN: &str = "syt_admin";

fn event(sender: &str, kind: &str, content: Value) -> Value {
    json!({ "type": kind, "sender": format!("@{sender}:example.org"), "content": content })
}

fn state(room: &str) -> Vec<Value> {
    let keyed = |key: String, kind: &str, content: Value| {
        let mut event = event("anna", kind, content);
        event["state_key"] = json!(key);
        event
    };
    let setting = |kind: &str, content: Value| keyed(String::new(), kind, content);
    let member = |user: &str, membership: &str| {
        keyed(format!("@{user}:example.org"), "m.room.member", json!({ "membership": membership }))
    };
    let mut state = vec![setting("m.room.create", json!({})), member("anna", "join")];
    state.extend(match room {
        "!general" => vec![
            setting("m.room.name", json!({ "name": "General" })),
            setting("m.room.join_rules", json!({ "join_rule": "public" })),
            setting("m.room.pinned_events", json!({ "pinned": ["$0"] })),
            member("ben", "join"),
            member("dora", "leave"),
        ],
        "!board" => vec![setting("m.room.name", json!({ "name": "Board" }))],
        _ => vec![member("ben", "join")],
    });
    state
}

fn timeline(room: &str) -> Vec<Value> {
    let say = |sender: &str, content: Value| event(sender, "m.room.message", content);
    let edit = |sender: &str, text: &str| {
        say(
            sender,
            json!({ "m.new_content": { "body": text }, "m.relates_to": { "rel_type": "m.replace", "event_id": "$0" } }),
        )
    };
    let redacted = |kind: &str| json!({ "type": kind, "sender": "@ben:example.org", "content": {}, "unsigned": { "redacted_because": {} } });
    let thread = json!({ "rel_type": "m.thread", "event_id": "$0", "is_falling_back": true, "m.in_reply_to": { "event_id": "$0" } });
    let reply = json!({
        "body": "> <@ben:example.org> Where?\n\nAsk Anna",
        "m.relates_to": { "m.in_reply_to": { "event_id": "$0" } },
        "m.mentions": { "user_ids": ["@ben:example.org"] },
    });
    let url = "mxc://example.org/valve";
    let mut events = match room {
        "!general" => vec![
            say("ben", json!({ "body": "Where is the stopcok?" })),
            edit("ben", "Where is the stopcock?"),
            edit("dora", "An edit of another user"),
            redacted("m.room.message"),
            say(
                "anna",
                json!({ "msgtype": "m.image", "body": "Here", "filename": "valve.png", "url": url, "m.relates_to": thread }),
            ),
            say("dora", reply),
            event(
                "anna",
                "m.reaction",
                json!({ "m.relates_to": { "rel_type": "m.annotation", "event_id": "$0", "key": "👍" } }),
            ),
            redacted("m.reaction"),
            redacted("m.room.message"),
            say("emil", json!({ "body": "A message of an erased user" })),
        ],
        "!board" => vec![event("anna", "m.room.encrypted", json!({ "ciphertext": "AwgA" }))],
        _ => vec![say("ben", json!({ "body": "Lunch?" }))],
    };
    for (number, event) in events.iter_mut().enumerate() {
        event["event_id"] = json!(format!("${number}"));
        event["origin_server_ts"] = json!(1_700_000_000_000 + number as u64);
    }
    events
}

/// Two entries from the position `from`, and the position of the next page.
fn page(all: &[Value], from: usize, list: &str, next: &str) -> Value {
    let mut page = json!({ list: all.iter().skip(from).take(2).collect::<Vec<_>>() });
    if from + 2 < all.len() {
        page[next] = json!(from + 2);
    }
    page
}

fn admin_answer(path: &[&str], from: usize) -> Option<Value> {
    let account = |name: &str| {
        let id = format!("@{name}:example.org");
        let mail = json!([{ "medium": "email", "address": format!("{name}@example.org") }]);
        json!({ "name": id, "threepids": mail, "deactivated": matches!(name, "dora" | "emil"), "erased": name == "emil" })
    };
    let accounts = ["admin", "anna", "ben", "dora", "emil"].map(account);
    let rooms = ["!board", "!general", "!lunch"].map(|id| json!({ "room_id": id }));
    match path {
        ["v2", "users"] => Some(page(&accounts, from, "users", "next_token")),
        ["v2", "users", id] => accounts.into_iter().find(|account| account["name"] == *id),
        ["v1", "rooms"] => Some(page(&rooms, from, "rooms", "next_batch")),
        ["v1", "rooms", id, "state"] => Some(json!({ "state": state(id) })),
        ["v1", "rooms", id, "messages"] => Some(page(&timeline(id), from, "chunk", "end")),
        _ => None,
    }
}

#[tokio::test]
async fn matrix_is_read_in_pages_from_a_server_that_limits_requests() -> Result<()> {
    let is_limited = AtomicBool::new(false);
    let server = SourceServer::start(move |address, request| {
        let (path, query) = address.split_once('?').unwrap_or((address, ""));
        let from = query.split('&').find_map(|pair| pair.strip_prefix("from=")?.parse().ok()).unwrap_or(0);
        match path.split('/').skip(1).collect::<Vec<_>>().as_slice() {
            ["_matrix", "client", "versions"] => SourceAnswer::new(200, r#"{"versions": ["v1.11"]}"#),
            _ if request.header("authorization") != format!("Bearer {TOKEN}") => SourceAnswer::new(401, "{}"),
            _ if is_limited.fetch_xor(true, Ordering::Relaxed) => SourceAnswer::new(429, r#"{"retry_after_ms": 1}"#),
            ["_matrix", "client", "v1", "media", "download", "example.org", "valve"] => {
                SourceAnswer::new(200, "a picture")
            }
            ["_synapse", "admin", rest @ ..] => match admin_answer(rest, from) {
                Some(answer) => SourceAnswer::new(200, answer.to_string()),
                None => SourceAnswer::new(404, "{}"),
            },
            _ => SourceAnswer::new(404, "{}"),
        }
    })
    .await?;
    convert_matrix(&format!("http://{}", server.host), TOKEN, tempfile::tempdir()?.path()).await
}
