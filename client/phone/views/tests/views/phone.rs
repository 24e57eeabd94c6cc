//! Alice's phone: the views with a disk and a clock. The test plays the node.

use std::collections::BTreeMap;

use campanile_views::{ServiceError, ViewEffect, ViewKey, Views};
use serde_json::{Value, json};

pub(crate) const CHAT: &str = "p:alice:bob";
pub(crate) const START_MS: u64 = 1_700_000_000_000;
pub(crate) const DAY_MS: u64 = 86_400_000;

pub(crate) type Disk = BTreeMap<String, Vec<u8>>;

pub(crate) fn commit(disk: &mut Disk, writes: Vec<(String, Option<Vec<u8>>)>) {
    for (name, value) in writes {
        match value {
            Some(bytes) => disk.insert(name, bytes),
            None => disk.remove(&name),
        };
    }
}

pub(crate) fn with(mut object: Value, more: Value) -> Value {
    object.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    object
}

pub(crate) fn event(seq: u64, fields: Value) -> Value {
    with(json!({"type": "event", "conversation": CHAT, "seq": seq, "time_ms": START_MS}), fields)
}

pub(crate) fn message(seq: u64, text: &str) -> Value {
    let body = json!({"kind": "text", "text": text});
    event(seq, json!({"event": "message", "from": "bob", "client_msg_id": seq.to_string(), "body": body}))
}

/// A conversation of `resumed` that ends with this message, all unread.
pub(crate) fn resumption(last: &Value) -> Value {
    let place = json!({"conversation": last["conversation"], "head": last["seq"]});
    let item = with(place.clone(), json!({"unread": last["seq"], "last_message": last}));
    with(place, json!({"live_after": last["seq"], "item": item}))
}

pub(crate) fn page(events: &[Value]) -> Value {
    let head = &events.last().unwrap()["seq"];
    json!({"type": "history", "events": events, "head": head, "as_of_seq": head})
}

pub(crate) struct Phone {
    pub(crate) views: Views,
    pub(crate) disk: Disk,
    pub(crate) is_full: bool,
    pub(crate) commits: usize,
    /// Of the names and the values of records.
    pub(crate) written_bytes: usize,
    pub(crate) effects: Vec<ViewEffect>,
    now_ms: u64,
    calls: u64,
}

impl Phone {
    pub(crate) fn start(disk: Disk, now_ms: u64) -> Self {
        let views =
            Views::new("alice", false, u128::from(now_ms).to_be_bytes(), Vec::from_iter(disk.clone()), now_ms).unwrap();
        let mut phone =
            Self { views, disk, is_full: false, commits: 0, written_bytes: 0, effects: Vec::new(), now_ms, calls: 0 };
        phone.wait(0);
        phone
    }

    /// It is online, and has stored these messages of Bob.
    pub(crate) fn with_chat(events: &[Value]) -> Self {
        let mut phone = Self::start(Disk::new(), START_MS);
        phone.connect(1, &[resumption(events.last().unwrap())]);
        phone.answer("history", page(events));
        phone
    }

    /// The app is killed, and starts again later.
    pub(crate) fn restart(&self, pause_ms: u64) -> Self {
        Self::start(self.disk.clone(), self.now_ms + pause_ms)
    }

    pub(crate) fn step(&mut self, input: impl FnOnce(&mut Views, u64)) {
        input(&mut self.views, self.now_ms);
        let writes = self.views.writes();
        self.commits += usize::from(!writes.is_empty());
        self.written_bytes +=
            writes.iter().map(|(name, value)| name.len() + value.as_ref().map_or(0, Vec::len)).sum::<usize>();
        if self.is_full && !writes.is_empty() {
            self.views.write_failed(ServiceError::new("disk_full", 0, ""));
        } else {
            commit(&mut self.disk, writes);
        }
        self.effects.extend(self.views.effects());
    }

    pub(crate) fn wait(&mut self, pause_ms: u64) {
        let end_ms = self.now_ms + pause_ms;
        self.step(Views::tick);
        while let Some(at_ms) = self.views.wake_at_ms().filter(|at_ms| *at_ms <= end_ms) {
            self.now_ms = at_ms;
            self.step(Views::tick);
        }
        self.now_ms = end_ms;
    }

    pub(crate) fn connect(&mut self, epoch: u64, conversations: &[Value]) {
        let limits = json!({"history_page": 200, "dedupe_window_ms": 7 * DAY_MS});
        let hello = json!({"epoch": epoch, "time_ms": self.now_ms, "limits": limits});
        self.step(|views, now_ms| views.up(&hello, &json!({"conversations": conversations}), now_ms));
    }

    pub(crate) fn hear(&mut self, frame: Value) {
        self.step(|views, now_ms| views.frame(&frame, now_ms));
    }

    /// Runs a command about the chat. Returns what [`Self::result`] does.
    pub(crate) fn run(&mut self, kind: &str, fields: Value) -> Value {
        self.calls += 1;
        let call = self.calls;
        let command = serde_json::from_value(with(json!({"type": kind, "target": CHAT}), fields)).unwrap();
        self.step(|views, now_ms| views.command(call, command, now_ms));
        self.result()
    }

    /// The last command's result, the name of its error, or "waits".
    pub(crate) fn result(&self) -> Value {
        let mut results = self.effects.iter().filter_map(|effect| match effect {
            ViewEffect::Settle { call, result } if *call == self.calls => Some(result.clone()),
            _ => None,
        });
        let result = results.next();
        assert_eq!(results.next(), None, "a call ends once");
        result.map_or(json!("waits"), |result| result.unwrap_or_else(|error| json!(error.name)))
    }

    /// Takes the requests of one type, with their tickets.
    pub(crate) fn asked(&mut self, kind: &str) -> Vec<(u64, Value)> {
        let mut asked = Vec::new();
        self.effects.retain(|effect| match effect {
            ViewEffect::Ask { ticket, frame, .. } if frame["type"] == kind => {
                asked.push((*ticket, frame.clone()));
                false
            }
            _ => true,
        });
        asked
    }

    /// Answers the only request of this type, and returns it.
    #[track_caller]
    pub(crate) fn answer(&mut self, kind: &str, answer: Value) -> Value {
        let [(ticket, request)] = self.asked(kind).try_into().unwrap();
        self.step(|views, now_ms| views.answered(ticket, &answer, now_ms));
        request
    }

    /// One field of each item of the chat.
    pub(crate) fn shown(&mut self, field: &str) -> Vec<Value> {
        let view = self.views.view(&ViewKey::Messages(CHAT.to_owned()));
        view["items"].as_array().unwrap().iter().map(|item| item[field].clone()).collect()
    }

    pub(crate) fn list(&mut self) -> Value {
        self.views.view(&ViewKey::Conversations)
    }

    pub(crate) fn stores(&self, word: &str) -> bool {
        self.disk.values().any(|bytes| String::from_utf8_lossy(bytes).contains(word))
    }
}
