//! The same seeded random histories give the same views in the JavaScript core and in this one, after every input.
//! Requests, events for the app, positions and the number of open calls are compared too. `SEEDS=3,4` repeats some.

use std::collections::BTreeMap;
use std::process::Command;

use campanile_views::{ViewEffect, ViewKey, Views};
use serde_json::{Value, json};

use crate::phone::{Disk, commit};

fn history(seed: u64) -> Vec<Value> {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/views/comparison/history.js");
    let output = Command::new("node").args([script, &seed.to_string()]).output().expect("Node is installed");
    assert!(output.status.success(), "seed {seed}: {}", String::from_utf8_lossy(&output.stderr));
    serde_json::Deserializer::from_slice(&output.stdout).into_iter().map(Result::unwrap).collect()
}

/// Names the innermost value that differs.
fn compare(path: &str, javascript: &Value, rust: &Value) -> Result<(), String> {
    match (javascript, rust) {
        _ if javascript == rust => return Ok(()),
        (Value::Object(one), Value::Object(other)) => {
            for name in one.keys().chain(other.keys()) {
                compare(&format!("{path}.{name}"), &javascript[name], &rust[name])?;
            }
        }
        (Value::Array(one), Value::Array(other)) => {
            for index in 0..one.len().max(other.len()) {
                compare(&format!("{path}[{index}]"), &javascript[index], &rust[index])?;
            }
        }
        _ => {}
    }
    Err(format!("{path} is {javascript} in JavaScript and {rust} in Rust"))
}

/// Blanks the messages with a change that waits. How these show is tested with the engine's table of commands.
fn without_changing(view: &Value, changes: &[Value]) -> Value {
    let is_about = |change: &Value| change["seq"] == view["seq"] && change["conversation"] == view["conversation"];
    match view {
        _ if view["type"] == "message" && changes.iter().any(is_about) => view["id"].clone(),
        Value::Array(items) => items.iter().map(|item| without_changing(item, changes)).collect(),
        Value::Object(fields) => fields.iter().map(|(name, field)| (name, without_changing(field, changes))).collect(),
        _ => view.clone(),
    }
}

fn key_of(words: &[&str]) -> ViewKey {
    match *words {
        ["conversations"] => ViewKey::Conversations,
        ["conversation", id] => ViewKey::Conversation(id.to_owned()),
        ["messages", id] => ViewKey::Messages(id.to_owned()),
        ["threads"] => ViewKey::Threads,
        ["unread"] => ViewKey::Unread,
        ["pending_changes"] => ViewKey::PendingChanges,
        ["profile", user] => ViewKey::Profile(user.to_owned()),
        ["presence", user] => ViewKey::Presence(user.to_owned()),
        ["blocked"] => ViewKey::Blocked,
        _ => panic!("no such view: {words:?}"),
    }
}

struct Replay {
    views: Views,
    disk: Disk,
    /// The tickets of this core, by those of the history.
    tickets: BTreeMap<u64, u64>,
    open_calls: u64,
    expected: BTreeMap<String, Value>,
}

impl Replay {
    fn input(&mut self, call: u64, line: &Value) -> Result<(), String> {
        let now_ms = line["now"].as_u64().unwrap();
        match line["type"].as_str().unwrap() {
            "start" => {
                let seed = [line["seed"].as_u64().unwrap() as u8; 16];
                let records = Vec::from_iter(self.disk.clone());
                self.views = Views::new("alice", line["threads"] == true, seed, records, now_ms)?.without_copy();
                self.open_calls = 0;
            }
            "up" => {
                compare("positions", &line["positions"], &Value::from_iter(self.views.positions(1, now_ms)))?;
                self.views.up(&line["hello"], &line["resumed"], now_ms);
            }
            "down" => self.views.down(now_ms),
            "tick" => self.views.tick(now_ms),
            "frame" => self.views.frame(&line["frame"], now_ms),
            "answer" => self.views.answered(self.tickets[&line["ticket"].as_u64().unwrap()], &line["frame"], now_ms),
            _ => {
                self.open_calls += 1;
                self.views.command(call, serde_json::from_value(line["command"].clone()).unwrap(), now_ms);
            }
        }
        commit(&mut self.disk, self.views.writes());
        Ok(())
    }

    fn check_effects(&mut self, line: &Value) -> Result<(), String> {
        let mut asks = line["asks"].as_array().unwrap().clone();
        let mut told = Vec::new();
        for effect in self.views.effects() {
            match effect {
                ViewEffect::Ask { ticket, frame, repeat } => {
                    let index = asks.iter().position(|ask| ask["frame"] == frame && ask["repeat"] == repeat);
                    let index = index.ok_or_else(|| format!("only Rust asks {frame}; JavaScript: {}", line["asks"]))?;
                    self.tickets.insert(asks.remove(index)["ticket"].as_u64().unwrap(), ticket);
                }
                ViewEffect::Settle { .. } => self.open_calls -= 1,
                ViewEffect::Emit { name, value } => told.push(json!([name, value])),
                other => panic!("{other:?}"),
            }
        }
        compare("other requests", &json!(asks), &json!([]))?;
        compare("events", &line["told"], &json!(told))?;
        compare("open calls", &line["calls"], &json!(self.open_calls))
    }

    /// A view that changes must be among `changed`, or no app would see it.
    fn check_views(&mut self, line: &Value) -> Result<(), String> {
        let changed = self.views.changed();
        let news = line["views"].as_object().unwrap();
        let known: Vec<String> = self.expected.keys().cloned().collect();
        self.expected.extend(news.clone());
        let acts = self.disk.iter().filter(|(name, _)| name.starts_with("views/act/"));
        let acts = acts.map(|(_, record)| serde_json::from_slice::<Value>(&record[1..]).unwrap());
        let changes: Vec<Value> = acts.filter(|act| act["error"].is_null()).map(|act| act["frame"].clone()).collect();
        let compare = |name: &str, javascript: &Value, rust: &Value| {
            compare(name, &without_changing(javascript, &changes), &without_changing(rust, &changes))
        };
        for (name, expected) in &self.expected {
            let words: Vec<&str> = name.split(' ').collect();
            if let ["message", conversation, seq] = words[..] {
                compare(name, expected, &self.views.message(conversation, seq.parse().unwrap()))?;
                continue;
            }
            let key = key_of(&words);
            let is_announced = changed.contains(&key) || line["type"] == "start" || !known.contains(name);
            if is_announced || news.contains_key(name) {
                compare(name, expected, &self.views.view(&key))?;
                compare(&format!("the announcement of {name}"), &json!(true), &json!(is_announced))?;
            }
        }
        Ok(())
    }
}

fn replay(history: &[Value]) -> Result<(), String> {
    let views = Views::new("alice", false, [0; 16], Vec::new(), 0)?;
    let mut replay =
        Replay { views, disk: Disk::new(), tickets: BTreeMap::new(), open_calls: 0, expected: BTreeMap::new() };
    for (number, line) in (1..).zip(history) {
        let outcome = replay
            .input(number, line)
            .and_then(|()| replay.check_views(line))
            .and_then(|()| replay.check_effects(line));
        outcome.map_err(|difference| format!("line {number} ({}): {difference}", line["type"]))?;
    }
    Ok(())
}

#[test]
fn random_histories_give_the_same_views() {
    let scale: u64 = std::env::var("JOURNEY_SCALE").map_or(1, |scale| scale.parse().unwrap());
    let seeds: Vec<u64> = match std::env::var("SEEDS") {
        Ok(seeds) => seeds.split(',').map(|seed| seed.parse().unwrap()).collect(),
        Err(_) => (0..3 * scale).collect(),
    };
    let differences =
        seeds.into_iter().filter_map(|seed| Some(format!("seed {seed}, {}", replay(&history(seed)).err()?)));
    let differences: Vec<String> = differences.collect();
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn the_comparison_notices_a_core_that_overlooks_a_field() {
    let history = history(1);
    for (field, symptom) in [("mentions", ".mentions is"), ("reaction", ".reaction"), ("last_seen_ms", ".lastSeen is")]
    {
        let mut planted = history.clone();
        for line in planted.iter_mut().filter(|line| line["type"] == "frame") {
            line["frame"] = line["frame"].to_string().replace(&format!("\"{field}\":"), "\"other\":").parse().unwrap();
        }
        let difference = replay(&planted).unwrap_err();
        assert!(difference.contains(symptom), "{field}: {difference}");
    }
}
