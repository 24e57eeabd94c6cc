//! Every request that can name a message, applied to a restricted one. Other members receive, find and count nothing.

use std::collections::BTreeSet;

use anyhow::{Context, Result, ensure};
use node_base::clock::unix_ms;
use serde_json::{Value, json};
use tests::developer::repository;
use tests::http::HttpBackend;
use tests::{TestStage, until};
use uuid::Uuid;

use super::every_request::examples;
use super::{DoorUser, SETTINGS};
use crate::releases::fixture;

const SECRET: &str = "biopsy";
/// The places in which a request names a message.
const REFERENCES: [&str; 6] = ["/seq", "/first", "/reply_to", "/thread", "/forwarded", "/message/reply_to"];
/// A restricted message cannot be edited, and is neither a poll nor a call.
const IMPOSSIBLE_EVENTS: [&str; 3] = ["edited", "poll_closed", "call_changed"];

/// A group in which the doctor writes notes to the nurse.
struct Ward {
    group: Uuid,
    doctor: DoorUser,
    nurse: DoorUser,
    /// Sends requests about notes that he cannot read.
    visitor: DoorUser,
    /// One on each node. They only listen.
    patients: Vec<DoorUser>,
    /// The last event that is for all members.
    start: Value,
}

impl Ward {
    async fn new(stage: &TestStage) -> Result<Self> {
        let mut patients = Vec::new();
        for node in stage.cluster.nodes() {
            patients.push(DoorUser::on(stage, &format!("patient{node}"), node).await?);
        }
        let mut doctor = DoorUser::new(stage, "doctor").await?;
        let nurse = DoorUser::new(stage, "nurse").await?;
        let visitor = DoorUser::new(stage, "visitor").await?;
        let members: Vec<&str> = patients.iter().chain([&nurse, &visitor]).map(|user| &*user.name).collect();
        let group = doctor.creates("work", &members).await?;
        doctor.does(json!({"type": "set_role", "group": group, "user": "nurse", "role": "admin"})).await?;
        let start = doctor.says(&json!({"group": group}), "Welcome").await?;
        for patient in &mut patients {
            patient.hears("Welcome").await?;
            patient.pushed.clear();
        }
        Ok(Self { group, doctor, nurse, visitor, patients, start })
    }

    fn message(&self, fields: Value) -> Value {
        let body = json!({"kind": "text", "text": SECRET});
        with(
            json!({"type": "send", "to": {"group": self.group}, "client_msg_id": Uuid::now_v7(), "body": body}),
            fields,
        )
    }

    fn request(&self, kind: &str, fields: Value) -> Value {
        with(json!({"type": kind, "conversation": format!("g:{}", self.group)}), fields)
    }

    async fn note(&mut self, fields: Value) -> Result<Value> {
        // A node closes silent connections.
        for user in self.patients.iter_mut().chain([&mut self.nurse, &mut self.visitor]) {
            user.does(json!({"type": "ping"})).await?;
        }
        let note = with(self.message(json!({"only_to": ["nurse"], "mentions": {"all": true}})), fields);
        Ok(self.doctor.does(note).await?["seq"].take())
    }

    /// The example, with one of its references pointing to `seq`.
    fn aim(&self, example: &Value, reference: &str, seq: &Value) -> Value {
        let id = Uuid::now_v7();
        let source = json!({"from": "doctor", "conversation": format!("g:{}", self.group), "seq": seq});
        let mut request = with(example.clone(), json!({"client_msg_id": id, "later_id": id, "replace": false}));
        request["conversation"] = source["conversation"].clone();
        request["last"] = seq.clone();
        request["when"] = json!({"at_ms": unix_ms()});
        request["message"] =
            self.message(json!({"reply_to": seq, "body": {"kind": "text", "text": format!("{SECRET} {id}")}}));
        match (example["type"] == "send", &reference[1..]) {
            (true, "forwarded") => self.message(json!({"forwarded": source})),
            (true, field) => self.message(json!({field: seq})),
            (false, field) => with(request, json!({field: seq})),
        }
    }

    /// Checks all that the patients have received or can ask for.
    async fn require_nothing_disclosed(&mut self) -> Result<()> {
        let end = self.doctor.says(&json!({"group": self.group}), "Goodbye").await?;
        let requests = [
            self.request("pins", json!({})),
            self.request("threads", json!({})),
            self.request("search", json!({"text": SECRET})),
        ];
        let history = self.request("history", json!({}));
        for patient in &mut self.patients {
            patient.hears("Goodbye").await?;
            let mut events: Vec<Value> =
                patient.pushed.iter().filter(|frame| frame["type"] == "event").cloned().collect();
            let mut after = self.start.clone();
            while after != end {
                let page = patient.does(with(history.clone(), json!({"after": after}))).await?;
                events.extend(page["events"].as_array().context("events")?.clone());
                after = events.last().context("an event")?["seq"].clone();
            }
            events.retain(|event| event["event"] != "hidden" && event["seq"] != end);
            ensure!(events.is_empty(), "{} sees {}", patient.name, json!(events));
            for request in &requests {
                let answer = patient.does(request.clone()).await?;
                let mut lists = answer.as_object().context("a frame")?.values().filter_map(Value::as_array);
                ensure!(lists.all(Vec::is_empty), "{answer}");
            }
            let list = patient.does(json!({"type": "recent_conversations"})).await?;
            let row = &list["items"][0];
            ensure!(row["unread"] == 2 && row["mentions"].as_u64().unwrap_or(0) == 0, "{list}");
            ensure!(!json!(patient.pushed).to_string().contains(SECRET));
        }
        Ok(())
    }
}

fn with(mut object: Value, fields: Value) -> Value {
    for (name, value) in fields.as_object().into_iter().flatten() {
        object[name] = value.clone();
    }
    object
}

/// The events that name a message, from the protocol's description.
fn events_with_target() -> Result<BTreeSet<String>> {
    let api: Value = serde_json::from_slice(&std::fs::read(repository().join("docs/asyncapi.json"))?)?;
    let events = api["components"]["schemas"]["WireEvent"]["oneOf"].as_array().context("events")?;
    let with_target = events.iter().map(|event| &event["properties"]).filter(|fields| fields.get("target").is_some());
    Ok(with_target.filter_map(|fields| Some(fields["event"]["const"].as_str()?.to_owned())).collect())
}

#[tokio::test]
async fn requests_about_a_restricted_message_reach_only_its_audience() -> Result<()> {
    // One of four nodes has no replica of the group.
    let stage = TestStage::configured(4, 1, &format!("{SETTINGS}[retention]\nsweep_every = \"200ms\"\n")).await?;
    until("the replicas are placed", async || {
        Ok(stage.cluster.admin(1)?.status().await?.cluster.shards.iter().all(|shard| shard.voters.len() == 3))
    })
    .await?;
    stage.settled().await?;
    let mut ward = Ward::new(&stage).await?;
    for example in examples()? {
        for reference in REFERENCES.into_iter().filter(|reference| example.pointer(reference).is_some()) {
            for is_recalled in [false, true] {
                let seq = ward.note(json!({})).await?;
                if is_recalled {
                    ward.doctor.does(ward.request("recall", json!({"seq": seq}))).await?;
                }
                // These two only have the visitor's own text.
                if !["/forwarded", "/message/reply_to"].contains(&reference) {
                    let answer = ward.visitor.asks(ward.aim(&example, reference, &seq)).await?;
                    ensure!(!answer.to_string().contains(SECRET), "{answer}");
                }
                let request = ward.aim(&example, reference, &seq);
                let answer = ward.nurse.asks(request.clone()).await?;
                let must_work = reference.ends_with("/reply_to");
                ensure!(answer["type"] != "error" || !must_work && answer["retryable"] == false, "{request}: {answer}");
                if request["type"] == "schedule" {
                    ward.doctor.hears(request["later_id"].as_str().context("an id")?).await?;
                }
            }
        }
    }
    let seq = ward.note(json!({})).await?;
    let readers = ward.request("readers", json!({"seq": seq}));
    ward.visitor.does(ward.request("read", json!({"seq": seq}))).await?;
    assert_eq!(ward.visitor.asks(readers.clone()).await?["name"], "event_not_found");
    assert_eq!(ward.doctor.does(readers).await?["read"], 1);
    for on in [true, false] {
        let pin = ward.nurse.does(ward.request("pin", json!({"seq": seq, "on": on}))).await?;
        ward.nurse.does(ward.message(json!({"reply_to": pin["seq"]}))).await?;
    }
    let mut reply = ward.message(json!({"from": "system", "reply_to": seq}));
    reply.as_object_mut().context("a message")?.remove("type");
    HttpBackend::of(&stage, 1).await?.done("POST", "/v1/messages", Some(reply)).await?;
    ward.note(json!({"expires_in_ms": 1_000})).await?;
    for event in events_with_target()?.iter().filter(|event| !IMPOSSIBLE_EVENTS.contains(&event.as_str())) {
        ward.doctor.hears(&format!(r#""event":"{event}""#)).await?;
    }
    // Unread messages behind the first hundred events are counted in another way.
    while ward.note(json!({})).await?.as_u64() < Some(110) {}
    let kept = [ward.visitor.does(json!({"type": "saved"})).await?, ward.visitor.does(json!({"type": "later"})).await?];
    ensure!(!json!([kept, ward.visitor.pushed]).to_string().contains(SECRET));
    ward.require_nothing_disclosed().await
}

#[tokio::test]
async fn slips_in_only_to_are_refused() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let mut ward = Ward::new(&stage).await?;
    let in_body = |name: &str| json!({"body": {"kind": "text", "text": SECRET, name: ["nurse"]}});
    let slips = [
        json!({"only_to": []}),
        json!({"onlyTo": ["nurse"]}),
        json!({"Only-To": "nurse"}),
        in_body("only_to"),
        in_body("onlyTo"),
        in_body("_only_to"),
        json!({"onlyTo": []}),
        json!({"body": {"kind": "text", "text": SECRET, "only_to": []}}),
        json!({"mentions": {"only_to": ["nurse"]}}),
        json!({"more": {"only_to": ["nurse"]}}),
    ];
    let schedule = json!({"type": "schedule", "later_id": Uuid::now_v7(), "when": {"at_ms": unix_ms()}});
    let mut frames = vec![
        with(schedule.clone(), json!({"message": ward.message(json!({})), "only_to": ["nurse"]})),
        ward.message(json!({"type": "stream", "offset": 0, "text": SECRET, "only_to": ["nurse"]})),
        ward.message(json!({"type": "signal", "only_to": ["nurse"]})),
        ward.message(ward.request("edit", json!({"seq": ward.start, "only_to": ["nurse"]}))),
    ];
    for slip in slips {
        let mut message = with(ward.message(slip), json!({"from": "doctor"}));
        frames.extend([message.clone(), with(schedule.clone(), json!({"message": message}))]);
        message.as_object_mut().context("a message")?.remove("type");
        backend.refused("POST", "/v1/messages", Some(message), 400, "invalid_field").await?;
    }
    for frame in frames {
        let answer = ward.doctor.asks(frame.clone()).await?;
        ensure!(
            answer["name"] == "invalid_field" && answer["message"].to_string().contains("only_to"),
            "{frame}: {answer}"
        );
    }

    let seq = ward.note(json!({})).await?;
    let source = json!({"from": "doctor", "conversation": format!("g:{}", ward.group), "seq": seq});
    for (user, refusal) in [("doctor", Value::Null), ("patient1", json!("message_refused"))] {
        for fields in [
            json!({"reply_to": seq, "only_to": [user]}),
            json!({"forwarded": source, "only_to": [user]}),
            json!({"forwarded": source, "to": {"user": user}}),
        ] {
            assert_eq!(ward.nurse.asks(ward.message(fields.clone())).await?["name"], refusal, "{fields}");
        }
    }
    ward.require_nothing_disclosed().await
}

/// Its audience is only in the log. In the fixture, Alice's message 5 is only for Bob, and the group has 14 events.
#[tokio::test]
async fn events_about_a_restricted_message_of_level_9_reach_only_its_audience() -> Result<()> {
    let stage = fixture::upgraded("level-9").await?;
    let group = "01936f3e-7c00-7000-8000-0000000000d1";
    let conversation = format!("g:{group}");
    let connect = async |name: &str| {
        let raw = fixture::connected(&stage, name).await?;
        anyhow::Ok(DoorUser { name: name.to_owned(), raw, pushed: Vec::new() })
    };
    let mut alice = connect("alice").await?;
    for kind in ["react", "pin"] {
        alice.does(json!({"type": kind, "conversation": conversation, "seq": 5, "reaction": "👍", "on": true})).await?;
    }
    let body = json!({"kind": "text", "text": SECRET});
    let reply = json!({"type": "send", "to": {"group": group}, "client_msg_id": Uuid::now_v7(), "body": body});
    alice.does(with(reply, json!({"reply_to": 5}))).await?;
    alice.does(json!({"type": "recall", "conversation": conversation, "seq": 5})).await?;
    for (name, is_hidden) in [("bob", false), ("cara", true)] {
        let history = json!({"type": "history", "conversation": conversation, "after": 14});
        let page = connect(name).await?.does(history).await?;
        let events = page["events"].as_array().context("events")?;
        ensure!(page["head"] == 18 && !events.is_empty(), "{name}: {page}");
        ensure!(events.iter().all(|event| (event["event"] == "hidden") == is_hidden), "{name}: {page}");
    }
    Ok(())
}
