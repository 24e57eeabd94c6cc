//! A shell that keeps effects until a test takes them.

use std::collections::BTreeMap;

use campanile_engine::{ChatError, Engine, EngineOptions};
use serde_json::{Value, json};

use crate::disk::PhoneFiles;

const HELLO: &str = include_str!("../../../../../chat/golden/frames/server_hello.json");
pub(crate) const OPTIONS: &str =
    r#"{"urls": ["wss://one.test", "wss://two.test/chat"], "user": "alice", "platform": "ios", "store": {}}"#;
pub(crate) const START_MS: u64 = 1_800_000_000_000;

pub(crate) struct Phone {
    engine: Engine,
    pub(crate) files: PhoneFiles,
    pub(crate) records: BTreeMap<String, Vec<u8>>,
    pub(crate) is_disk_full: bool,
    pub(crate) now_ms: u64,
    pub(crate) wake_ms: Option<u64>,
    /// The last `open_socket`.
    pub(crate) socket: Value,
    /// Frames are among them, each under its own type.
    pub(crate) effects: Vec<Value>,
    /// All frames, with the times at which they left.
    pub(crate) sent: Vec<(u64, Value)>,
    /// Of all inputs and outputs.
    pub(crate) moved_bytes: usize,
    last_id: u64,
}

pub(crate) fn refusal(name: &str, retryable: bool) -> Value {
    json!({
        "type": "error", "code": 1, "name": name, "message": name, "retryable": retryable,
        "effect": "none", "trace_id": "t",
    })
}

pub(crate) fn hello() -> Value {
    let mut hello: Value = serde_json::from_str(HELLO).unwrap();
    hello["expires_ms"] = json!(hello["time_ms"].as_u64().unwrap() + 600_000);
    hello
}

impl Phone {
    pub(crate) fn open(records: BTreeMap<String, Vec<u8>>) -> Self {
        Self::start(OPTIONS, records, PhoneFiles::new(), START_MS)
    }

    /// The app is killed, starts again, and begins to connect.
    pub(crate) fn restart(&self) -> Self {
        let mut phone = Self::start(OPTIONS, self.records.clone(), self.files.clone(), self.now_ms);
        phone.call(json!({"type": "connect", "login": {"type": "token"}}));
        phone
    }

    pub(crate) fn start(options: &str, records: BTreeMap<String, Vec<u8>>, files: PhoneFiles, now_ms: u64) -> Self {
        let seed = [(records.len() as u64 + now_ms) as u8; 32];
        let options = EngineOptions::parse(options).unwrap();
        let engine = Engine::new(options, records.clone(), seed, now_ms, Box::new(files.clone())).unwrap();
        Self {
            engine,
            files,
            records,
            is_disk_full: false,
            now_ms,
            wake_ms: None,
            socket: Value::Null,
            effects: Vec::new(),
            sent: Vec::new(),
            moved_bytes: 0,
            last_id: 0,
        }
    }

    pub(crate) fn online(records: BTreeMap<String, Vec<u8>>) -> Self {
        let mut phone = Self::open(records);
        phone.command(json!({"type": "connect", "login": {"type": "token"}}));
        phone.log_in(hello());
        phone
    }

    pub(crate) fn step(&mut self, inputs: &[Value]) {
        let changes = self.engine.step(&json!({"now": self.now_ms, "inputs": inputs}).to_string()).unwrap();
        let fails = self.is_disk_full && !changes.writes.is_empty();
        self.records.retain(|_, _| !changes.wipe);
        for (name, value) in changes.writes.into_iter().filter(|_| !fails) {
            self.records.remove(&name);
            self.records.extend(value.map(|value| (name, value)));
        }
        let stored = if fails { Err(ChatError::new("disk_full", 0, "full")) } else { Ok(()) };
        let output: Value = serde_json::from_str(&self.engine.finish(stored)).unwrap();
        self.moved_bytes += json!(inputs).to_string().len() + output.to_string().len();
        self.wake_ms = output["wakeAt"].as_u64();
        for effect in output["effects"].as_array().unwrap() {
            let frame: Option<Value> = effect["text"].as_str().map(|text| text.parse().unwrap());
            self.sent.extend(frame.clone().map(|frame| (self.now_ms, frame)));
            self.effects.push(frame.unwrap_or(effect.clone()));
        }
    }

    /// Agrees to all requests, until none follows.
    pub(crate) fn serve(&mut self) {
        while let Some(place) = self.effects.iter().position(|one| self.sent.iter().rev().any(|(_, sent)| sent == one))
        {
            let request = self.effects.remove(place);
            self.push(json!({"type": "done", "re": request["id"], "seq": 2, "url": "/v1/files/A"}));
        }
    }

    /// Also agrees to the requests that follow within a second.
    pub(crate) fn settle(&mut self) {
        let until_ms = self.now_ms + 1_000;
        self.serve();
        while let Some(wake_ms) = self.wake_ms.filter(|wake_ms| *wake_ms < until_ms) {
            self.now_ms = wake_ms.max(self.now_ms);
            self.step(&[]);
            self.serve();
        }
    }

    /// How many requests of a type have left.
    pub(crate) fn count(&self, kind: &str) -> usize {
        self.sent.iter().filter(|(_, frame)| frame["type"] == kind).count()
    }

    pub(crate) fn result_now(&self, id: u64) -> Option<&Value> {
        self.effects.iter().find(|effect| effect["type"] == "result" && effect["id"] == id)
    }

    pub(crate) fn has(&self, kind: &str) -> bool {
        self.effects.iter().any(|effect| effect["type"] == kind)
    }

    /// Lets the timer fire until there is such an effect.
    #[track_caller]
    fn wait(&mut self, is_wanted: impl Fn(&Value) -> bool) -> Value {
        for _ in 0..20 {
            if let Some(place) = self.effects.iter().position(&is_wanted) {
                return self.effects.remove(place);
            }
            self.now_ms = self.wake_ms.unwrap_or(0).max(self.now_ms);
            self.step(&[]);
        }
        panic!("not among {}", json!(self.effects));
    }

    #[track_caller]
    pub(crate) fn take(&mut self, kind: &str) -> Value {
        self.wait(|effect| effect["type"] == kind)
    }

    #[track_caller]
    pub(crate) fn result(&mut self, id: u64) -> Value {
        self.wait(|effect| effect["type"] == "result" && effect["id"] == id)
    }

    pub(crate) fn command(&mut self, command: Value) -> u64 {
        self.last_id += 1;
        self.step(&[json!({"type": "command", "id": self.last_id, "command": command})]);
        self.last_id
    }

    #[track_caller]
    pub(crate) fn call(&mut self, command: Value) -> Value {
        let id = self.command(command);
        self.result(id)
    }

    pub(crate) fn send(&mut self, text: &str) -> Value {
        self.call(json!({"type": "send", "conversation": "u:bob", "body": {"kind": "text", "text": text}}))
    }

    /// Views of a conversation are of that with bob.
    pub(crate) fn view(&mut self, kind: &str) -> Value {
        self.shows(json!({"type": kind, "conversation": "u:bob"}))
    }

    pub(crate) fn shows(&mut self, view: Value) -> Value {
        self.effects.retain(|effect| effect["type"] != "view" || effect["id"] != 0);
        self.step(&[json!({"type": "watch", "id": 0, "view": view})]);
        self.step(&[json!({"type": "unwatch", "id": 0})]);
        self.wait(|effect| effect["type"] == "view" && effect["id"] == 0)["value"].take()
    }

    pub(crate) fn stores(&self, text: &str) -> bool {
        self.records.values().any(|record| String::from_utf8_lossy(record).contains(text))
    }

    pub(crate) fn push(&mut self, frame: Value) {
        self.step(&[json!({"type": "socket_text", "socket": self.socket["socket"], "text": frame.to_string()})]);
    }

    /// Answers the next request of a type, and returns that request.
    #[track_caller]
    pub(crate) fn answer(&mut self, kind: &str, mut answer: Value) -> Value {
        let request = self.take(kind);
        answer["re"] = request["id"].clone();
        self.push(answer);
        request
    }

    pub(crate) fn close(&mut self, code: u16) {
        self.effects.clear();
        self.step(&[json!({"type": "socket_closed", "socket": self.socket["socket"], "code": code})]);
    }

    /// Goes as far as the frame `login`, and returns `describe_device`. The app tells more than it is asked for.
    #[track_caller]
    pub(crate) fn dial(&mut self) -> Value {
        let mut question = self.wait(|effect| effect["type"] == "get_token" || effect["type"] == "describe_device");
        if question["type"] == "get_token" {
            self.step(&[json!({"type": "token", "token": format!("a.b.{}\n", self.now_ms)})]);
            question = self.take("describe_device");
        }
        self.step(&[json!({"type": "device", "features": {"app_version": "1", "model": "Nine", "imei": "4"}})]);
        self.socket = self.take("open_socket");
        self.step(&[json!({"type": "socket_opened", "socket": self.socket["socket"]})]);
        question
    }

    /// Returns the frames `login` and `resume`.
    #[track_caller]
    pub(crate) fn log_in(&mut self, hello: Value) -> [Value; 2] {
        self.dial();
        [self.answer("login", hello), self.answer("resume", json!({"type": "resumed", "conversations": []}))]
    }

    pub(crate) fn receive(&mut self, body: Value) {
        self.push(json!({
            "type": "event", "conversation": "p:alice:bob", "seq": 1, "time_ms": START_MS, "event": "message",
            "from": "bob", "client_msg_id": "01936f3e-7c00-7000-8000-00000000000b",
            "body": body,
        }));
    }
}
