//! `campanile import convert matrix` reads the same history from a stand-in and from a real Synapse. The real one runs
//! only with `JOURNEY_SCALE=10`: from the Python in `SYNAPSE_PYTHON`, or installed from PyPI.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tests::cli::{done, refused};
use tests::developer::python_with;
use tests::outside::free_port;
use tests::source_server::{SourceAnswer, SourceServer};
use tests::{scale, secret, skip};
use tidy::workspace;

use crate::convert::{checked, left_out, lines, text};

const TOKEN: &str = "syt_admin";

/// Converts the history of `tests/scripts/synapse.py`.
async fn convert_and_compare(server: &str, token: &str, dir: &Path) -> Result<()> {
    let [right, wrong, to] = ["right", "wrong", "history"].map(|name| text(&dir.join(name)));
    secret(Path::new(&right), token)?;
    secret(Path::new(&wrong), "syt_wrong")?;
    let command = ["import", "convert", "matrix", "--server", server, "--to", &to, "--json", "--token-file"];
    refused(&[&command[..], &[wrong.as_str()][..]].concat(), 5, "server admin").await?;
    let command = [&command[..], &[right.as_str()][..]].concat();
    let report: Value = serde_json::from_str(&done(&command).await?)?;
    let omitted = ["encrypted_message", "erased_author", "deleted_message"].map(|reason| left_out(&report, reason));
    ensure!(omitted == [1, 1, 2], "{report}");

    let history = Path::new(&to);
    let counts = json!({ "users": 5, "groups": 2, "memberships": 3, "messages": 4, "reactions": 1, "files": 1, "file_bytes": 9 });
    let check = checked(history).await?;
    ensure!(check["counts"] == counts && report["counts"] == counts, "{check} {report}");
    let all = lines(history)?;
    let line = |field: &str, value: &str| {
        all.iter().find(|line| line[field] == value).with_context(|| format!("{value}: {all:?}"))
    };
    ensure!(line("user", "anna")?["email"] == "anna@example.org" && line("user", "dora")?["deactivated"] == true);
    ensure!(line("name", "General")?["findable"] == true && line("name", "Board")?["kind"] == "work");
    let question = line("text", "Where is the stopcock?")?;
    ensure!(question["pinned"] == true && question["edited"].is_string());
    let picture = line("text", "Here")?;
    ensure!(picture["thread"] == question["id"] && picture["reply_to"].is_null());
    ensure!(picture["files"][0] == line("name", "valve.png")?["id"]);
    let reply = line("text", "Ask Anna")?;
    ensure!(reply["reply_to"] == question["id"] && reply["mentions"]["users"] == json!(["@ben:example.org"]));
    ensure!(line("reaction", "👍")?["message"] == question["id"]);
    ensure!(line("text", "Lunch?")?["private"] == json!(["@anna:example.org", "@ben:example.org"]));

    done(&command).await?;
    ensure!(lines(history)? == all, "a second conversion is the same");
    Ok(())
}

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
    convert_and_compare(&format!("http://{}", server.host), TOKEN, tempfile::tempdir()?.path()).await
}

#[tokio::test]
async fn matrix_is_read_from_a_real_synapse() -> Result<()> {
    if scale() == 1 {
        return skip::journey("imports");
    }
    let dir = tempfile::tempdir()?;
    let python = match std::env::var_os("SYNAPSE_PYTHON") {
        Some(python) => Some(python.into()),
        None => python_with(&dir.path().join("venv"), &["matrix-synapse"])?,
    };
    let Some(python) = python else { return skip::tool("python3-venv") };
    let port = free_port()?;
    let mut script = Command::new(python);
    script.arg(workspace().join("tests/scripts/synapse.py")).arg(dir.path()).arg(port.to_string());
    let mut script = script.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    let mut token = String::new();
    BufReader::new(script.stdout.take().context("it is piped")?).read_line(&mut token)?;
    let result = convert_and_compare(&format!("http://127.0.0.1:{port}"), token.trim(), dir.path()).await;
    // This closes its input, and so ends the server.
    ensure!(script.wait()?.success(), "Synapse was not filled");
    result
}
