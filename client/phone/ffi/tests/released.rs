//! The store that a released library wrote opens after an update of the app. `tests/fixtures/README.md` describes it.
#![cfg(test)]

#[path = "../src/disk.rs"]
mod disk;

use campanile_engine::{Engine, EngineOptions};
use campanile_store::Store;
use serde_json::{Value, json};

const STORE_7: &[u8] = include_bytes!("../../../../tests/fixtures/level-7-phone.redb");
const RECORDED_7: &str = include_str!("../../../../tests/fixtures/level-7-phone.json");
const STORE_9: &[u8] = include_bytes!("../../../../tests/fixtures/level-9-phone.redb");
const RECORDED_9: &str = include_str!("../../../../tests/fixtures/level-9-phone.json");
const STORE_10: &[u8] = include_bytes!("../../../../tests/fixtures/level-10-phone.redb");
const RECORDED_10: &str = include_str!("../../../../tests/fixtures/level-10-phone.json");

struct UpdatedApp {
    engine: Engine,
    store: Store,
    now_ms: u64,
    _directory: tempfile::TempDir,
}

impl UpdatedApp {
    /// Opens the store at the recorded time. `campanile_open` reads the clock, and stored history ends after two weeks.
    fn open(store: &[u8], recorded: &Value) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("chat");
        std::fs::write(&path, store).unwrap();
        let options = EngineOptions::parse(&recorded["options"].to_string()).unwrap();
        let (store, records) = Store::open(&path, &[7; 32], &options.account()).unwrap();
        let now_ms = recorded["now"].as_u64().unwrap();
        let engine = Engine::new(options, records, [0; 32], now_ms, Box::new(disk::PhoneDisk)).unwrap();
        Self { engine, store, now_ms, _directory: directory }
    }

    /// Returns the effects.
    fn step(&mut self, input: Value) -> Vec<Value> {
        let changes = self.engine.step(&json!({ "now": self.now_ms, "inputs": [input] }).to_string()).unwrap();
        self.store.commit(changes.writes).unwrap();
        let output: Value = self.engine.finish(Ok(())).parse().unwrap();
        output["effects"].as_array().unwrap().clone()
    }
}

/// Equal, except that objects may have more fields now.
fn is_kept(before: &Value, now: &Value) -> bool {
    match (before, now) {
        (Value::Object(before), Value::Object(_)) => before.iter().all(|(name, before)| is_kept(before, &now[name])),
        (Value::Array(before), Value::Array(now)) => {
            before.len() == now.len() && before.iter().zip(now).all(|(before, now)| is_kept(before, now))
        }
        _ => before == now,
    }
}

#[test]
fn a_store_of_level_7_shows_offline_what_the_release_showed() {
    let mut recorded: Value = RECORDED_7.parse().unwrap();
    // The release showed the reaction that waits only among the pending changes.
    recorded["views"][3]["value"]["items"][0]["reactions"] = json!([{ "reaction": "🔔", "mine": true }]);
    shows_recorded_views(STORE_7, &recorded);
}

#[test]
fn a_store_of_level_9_shows_offline_what_the_release_showed() {
    shows_recorded_views(STORE_9, &RECORDED_9.parse().unwrap());
}

#[test]
fn a_store_of_level_10_shows_offline_what_the_release_showed() {
    shows_recorded_views(STORE_10, &RECORDED_10.parse().unwrap());
}

fn shows_recorded_views(store: &[u8], recorded: &Value) {
    let mut app = UpdatedApp::open(store, recorded);
    for shown in recorded["views"].as_array().unwrap() {
        let effects = app.step(json!({ "type": "watch", "id": 1, "view": shown["view"] }));
        let view = effects.iter().find(|effect| effect["type"] == "view").unwrap();
        assert!(is_kept(&shown["value"], &view["value"]), "{shown} is not in {view}");
        app.step(json!({ "type": "unwatch", "id": 1 }));
    }
}

#[test]
fn a_store_of_level_7_sends_what_the_release_sent() {
    sends_recorded_frames(STORE_7, &RECORDED_7.parse().unwrap());
}

#[test]
fn a_store_of_level_9_sends_what_the_release_sent() {
    sends_recorded_frames(STORE_9, &RECORDED_9.parse().unwrap());
}

#[test]
fn a_store_of_level_10_sends_what_the_release_sent() {
    sends_recorded_frames(STORE_10, &RECORDED_10.parse().unwrap());
}

fn sends_recorded_frames(store: &[u8], recorded: &Value) {
    let mut app = UpdatedApp::open(store, recorded);
    let mut effects = app.step(json!({ "type": "command", "id": 1, "command": { "type": "connect" } }));
    let mut sent = Vec::new();
    while let Some(effect) = effects.pop() {
        let input = match effect["type"].as_str().unwrap() {
            "describe_device" => json!({ "type": "device", "features": {} }),
            "open_socket" => json!({ "type": "socket_opened", "socket": effect["socket"] }),
            "send_text" => {
                let frame: Value = effect["text"].as_str().unwrap().parse().unwrap();
                sent.push(frame.clone());
                let mut answer = match frame["type"].as_str().unwrap() {
                    "login" => recorded["hello"].clone(),
                    "resume" => json!({ "type": "resumed", "conversations": [] }),
                    _ => continue,
                };
                answer["re"] = frame["id"].clone();
                json!({ "type": "socket_text", "socket": effect["socket"], "text": answer.to_string() })
            }
            _ => continue,
        };
        effects.extend(app.step(input));
    }
    for frame in recorded["frames"].as_array().unwrap() {
        assert_eq!(sent.iter().filter(|now| is_kept(frame, now)).count(), 1, "{frame} in {}", json!(sent));
    }
}
