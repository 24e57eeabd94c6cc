//! Runs the scripts in `tests/scripts/client`, which define the behaviour of all clients. The README there describes
//! the format.

use std::collections::{BTreeMap, VecDeque};
use std::fs;
use std::path::Path;

use protocol::wire::Limits;
use serde_json::{Value, json};
use uuid::Uuid;

use super::*;

/// The only requests that the scripts contain.
const REQUESTS: [&str; 3] = ["resume", "send", "history"];
/// Frames that are no responses.
const PUSHED: [&str; 4] = ["event", "must_resync", "conversation_added", "conversation_removed"];

struct ScriptRun {
    core: Core<String>,
    now_ms: u64,
    messages: u128,
    /// The values of the `$name` variables.
    variables: BTreeMap<String, Value>,
    requests: VecDeque<Value>,
    results: VecDeque<Value>,
    events: VecDeque<Value>,
    last_request_id: Value,
}

impl ScriptRun {
    fn new(holds: &Value) -> Self {
        let positions = holds.as_object().into_iter().flatten();
        let have = positions.map(|(conversation, seq)| from(json!({"conversation": conversation, "seq": seq})));
        Self {
            core: Core::new(have.collect()),
            now_ms: 0,
            messages: 0,
            variables: BTreeMap::new(),
            requests: VecDeque::new(),
            results: VecDeque::new(),
            events: VecDeque::new(),
            last_request_id: Value::Null,
        }
    }

    fn step(&mut self, name: &str, value: Value) {
        match name {
            "holds" => *self = Self::new(&value),
            "connect" => self.connect(),
            "cut" => {
                self.core.disconnected("cut");
                self.effects();
                self.requests.clear();
            }
            "wait" => {
                self.now_ms += value.as_u64().unwrap();
                self.core.tick(self.now_ms);
            }
            "app>" => self.send(&value),
            "app<" if value.get("event").is_some() => _ = expect_next(&mut self.events, &value, &mut self.variables),
            "app<" => _ = expect_next(&mut self.results, &value, &mut self.variables),
            "node<" => {
                self.last_request_id = expect_next(&mut self.requests, &value, &mut self.variables)["id"].clone()
            }
            "node>" => self.receive_frame(value),
            "quiet" => {
                let rest: Vec<_> = [&self.requests, &self.results, &self.events].into_iter().flatten().collect();
                assert!(rest.is_empty(), "{rest:?}");
            }
            other => panic!("{other} is no step"),
        }
        self.effects();
    }

    fn connect(&mut self) {
        let device = from(json!({"id": "d", "platform": "test"}));
        self.core.connected(Credentials::Token("t".into()), device, self.now_ms);
        let Some(Effect::Transmit(login)) = self.core.poll_effect() else { panic!("no login") };
        let re = &serde_json::from_str::<Value>(&login).unwrap()["id"];
        let hello = json!({"type": "hello", "re": re, "user": "alice", "app": "main", "session": "s", "cluster": "c",
            "node": 1, "epoch": 1, "time_ms": 0, "limits": Limits::default()});
        self.core.on_frame(from(hello), self.now_ms, 0);
    }

    fn send(&mut self, asked: &Value) {
        self.messages += 1;
        let text = asked["send"].as_str().unwrap();
        let request: Request = from(json!({"type": "send", "to": asked["to"],
            "client_msg_id": Uuid::from_u128(self.messages), "body": {"kind": "text", "text": text}}));
        let message = Message::of(&request);
        let purpose = Purpose::Caller(text.to_owned(), None);
        self.core.request(encode(&request), message, purpose, u64::MAX, true, self.now_ms);
    }

    fn receive_frame(&mut self, mut frame: Value) {
        if !PUSHED.contains(&frame["type"].as_str().unwrap()) {
            let named = frame["re"].as_str().map(|name| self.variables[name].clone());
            frame["re"] = named.unwrap_or_else(|| self.last_request_id.clone());
        }
        self.core.on_input(self.now_ms);
        self.core.on_frame(from(frame), self.now_ms, 0);
    }

    fn effects(&mut self) {
        while let Some(effect) = self.core.poll_effect() {
            match effect {
                Effect::Transmit(text) => {
                    let frame: Value = serde_json::from_str(&text).unwrap();
                    if REQUESTS.contains(&frame["type"].as_str().unwrap()) {
                        self.requests.push_back(frame);
                    }
                }
                Effect::Answer(sent, answer) => self.results.push_back(match answer.map(|frame| *frame) {
                    Ok(ServerFrame::Ack { seq, .. }) => json!({"sent": sent, "acked": seq}),
                    Err(Failure::Rejected { error, .. }) => json!({"sent": sent, "refused": error.name}),
                    other => panic!("{other:?}"),
                }),
                Effect::Online(_) => {}
                other => panic!("{other:?}"),
            }
        }
        while let Some(event) = self.core.poll_event(self.now_ms) {
            if let ClientEvent::Event(event) = event {
                self.events.push_back(json!({ "event": event }));
            }
        }
    }
}

fn from<T: serde::de::DeserializeOwned>(value: Value) -> T {
    let text = value.to_string();
    serde_json::from_value(value).unwrap_or_else(|error| panic!("{error}: {text}"))
}

/// Removes the next item and compares it with the expected one.
fn expect_next(row: &mut VecDeque<Value>, expected: &Value, known: &mut BTreeMap<String, Value>) -> Value {
    let came = row.pop_front().unwrap_or_else(|| panic!("nothing came, expected {expected}"));
    assert!(matches_value(expected, &came, known), "\nexpected {expected}\ncame     {came}");
    came
}

fn matches_value(expected: &Value, came: &Value, known: &mut BTreeMap<String, Value>) -> bool {
    match (expected, came) {
        (Value::String(any), _) if any == "*" => true,
        (Value::String(name), _) if name.starts_with('$') => {
            *known.entry(name.clone()).or_insert_with(|| came.clone()) == *came
        }
        (Value::Object(expected), Value::Object(came)) => {
            let others = expected.contains_key("*");
            (others || came.keys().all(|field| expected.contains_key(field)))
                && expected
                    .iter()
                    .filter(|(field, _)| *field != "*")
                    .all(|(field, value)| came.get(field).is_some_and(|came| matches_value(value, came, known)))
        }
        (Value::Array(expected), Value::Array(came)) => {
            expected.len() == came.len()
                && expected.iter().zip(came).all(|(value, came)| matches_value(value, came, known))
        }
        _ => expected == came,
    }
}

#[test]
fn the_client_keeps_to_every_script() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/scripts/client");
    let files = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let scripts: Vec<_> = files.filter(|path| path.extension().is_some_and(|ending| ending == "script")).collect();
    assert!(!scripts.is_empty());
    for script in scripts {
        let text = fs::read_to_string(&script).unwrap().replace("\n ", " ");
        let mut play = ScriptRun::new(&Value::Null);
        let lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
        for line in lines.chain(["quiet"]) {
            println!("{}: {line}", script.display());
            let (name, value) = line.split_once(' ').unwrap_or((line, "null"));
            play.step(name, serde_json::from_str(value).unwrap());
        }
    }
}
