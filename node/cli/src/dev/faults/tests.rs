//! A small client with one mistake at a time, and a small node, on both sides of the referee.

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use uuid::Uuid;

use super::kinds::{Fault, Mistake};
use super::referee::{Action, Link, Referee};

const CONVERSATION: &str = "p:ann:bob";

struct Scene {
    mistake: Option<Mistake>,
    referee: Referee,
    /// `None` after the connection has ended.
    link: Option<Link>,
    now: Instant,
    /// The ids of the node's messages.
    stored: Vec<Value>,
    /// The last event that the client has received.
    position: u64,
}

impl Scene {
    fn makes(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }

    /// Returns the frames that arrive at either side, with `frame` if it passes.
    fn carry(&mut self, frame: Value, is_request: bool) -> Vec<Value> {
        let Some(link) = &mut self.link else { return Vec::new() };
        let actions = match is_request {
            true => self.referee.on_request(link, &frame, self.now),
            false => self.referee.on_node_frame(link, frame.clone(), self.now),
        };
        let mut arrived = Vec::new();
        for action in actions {
            match action {
                Action::Pass => arrived.push(frame.clone()),
                Action::ToClient(frame) => arrived.push(frame),
                Action::Close(_) | Action::Cut | Action::FallSilent => {
                    let has_stayed = action == Action::FallSilent && self.makes(Mistake::StaysOnSilentConnection);
                    self.referee.on_end(&self.link.take().unwrap(), has_stayed, self.now);
                }
            }
        }
        arrived
    }

    fn connect(&mut self) {
        let mut pause = Duration::from_millis(50);
        while self.link.is_none() {
            self.now += pause;
            pause *= if self.makes(Mistake::ReconnectWithoutPause) { 1 } else { 2 };
            self.link = Some(self.referee.open());
            self.carry(json!({"id": 1, "type": "login", "device": {"id": "desk"}}), true);
            self.carry(json!({"type": "hello", "re": 1, "user": "ann"}), false);
            if self.makes(Mistake::NoResume) && !self.stored.is_empty() {
                continue;
            }
            // Bob has written meanwhile.
            self.stored.push(json!(Uuid::now_v7()));
            if self.makes(Mistake::ResumeSkipsEvents) {
                self.position = self.stored.len() as u64;
            }
            let resumed = json!({"conversation": CONVERSATION, "live_after": self.position});
            self.carry(json!({"type": "resumed", "re": 2, "conversations": [resumed]}), false);
        }
    }

    fn request(&mut self, request: u64, id: Uuid, text: u64) -> bool {
        let send = json!({"id": request, "type": "send", "to": {"user": "bob"}, "client_msg_id": id, "body": text});
        let has_arrived = self.carry(send, true).iter().any(|frame| frame["type"] == "send");
        if has_arrived && !self.stored.contains(&json!(id)) {
            self.stored.push(json!(id));
        }
        has_arrived
    }

    fn is_acked(&mut self, request: u64) -> bool {
        let ack = json!({"type": "ack", "re": request, "conversation": CONVERSATION, "seq": self.stored.len()});
        self.carry(ack, false).iter().any(|frame| frame["type"] == "ack")
    }

    fn send(&mut self, text: u64) {
        let mut id = Uuid::now_v7();
        loop {
            self.connect();
            let is_early = self.makes(Mistake::MissingAfter) && self.request(4, Uuid::now_v7(), 0);
            let is_acked = self.request(3, id, text) && self.is_acked(3);
            let _ = is_early && self.is_acked(4);
            if is_acked || self.makes(Mistake::SendNotRepeated) {
                return;
            }
            id = if self.makes(Mistake::NewIdForRetry) { Uuid::now_v7() } else { id };
        }
    }

    fn deliver(&mut self) {
        while let Some(id) = self.stored.get(self.position as usize).filter(|_| self.link.is_some()) {
            let event =
                json!({"type": "event", "conversation": CONVERSATION, "seq": self.position + 1, "client_msg_id": id});
            self.position += u64::from(self.carry(event, false).iter().any(|frame| frame["type"] == "event"));
        }
    }
}

/// Sends a message each second, for a minute. Returns the kinds of fault and the mistakes.
fn chat(seed: u32, mistake: Option<Mistake>) -> (usize, Vec<Mistake>) {
    let begun = Instant::now();
    let mut scene =
        Scene { mistake, referee: Referee::new(seed), link: None, now: begun, stored: Vec::new(), position: 0 };
    let mut text = 0;
    while scene.now < begun + Duration::from_secs(60) {
        text += 1;
        scene.send(text);
        scene.deliver();
        scene.now += Duration::from_secs(1);
        scene.referee.tick(scene.now);
    }
    let told = scene.referee.take_lines().iter().filter(|line| !line.starts_with("fault")).count();
    let verdict = scene.referee.finish(scene.now);
    assert_eq!(told > 0, mistake.is_some(), "seed {seed}: {verdict}");
    (verdict.faults.len(), verdict.remarks.iter().map(|remark| remark.mistake).collect())
}

#[test]
fn correct_client_meets_every_fault_and_gets_no_remark() {
    (0..20).for_each(|seed| assert_eq!(chat(seed, None), (Fault::ALL.len(), vec![]), "seed {seed}"));
}

#[test]
fn each_mistake_is_named_within_a_minute() {
    use Mistake::{MissingAfter, NewIdForRetry, ReconnectWithoutPause, ResumeSkipsEvents, SendNotRepeated};
    let all = [NewIdForRetry, SendNotRepeated, MissingAfter, ResumeSkipsEvents, ReconnectWithoutPause];
    for mistake in all.into_iter().chain([Mistake::NoResume, Mistake::StaysOnSilentConnection]) {
        for seed in 0..20 {
            let (_, found) = chat(seed, Some(mistake));
            // That client also drops the message that it sends early.
            let is_only = found == [mistake] || mistake == MissingAfter && found[0] == mistake;
            assert!(is_only, "seed {seed}, {mistake:?}: {found:?}");
        }
    }
}

fn connected() -> Scene {
    let referee = Referee::new(1);
    let mut scene = Scene { mistake: None, referee, link: None, now: Instant::now(), stored: Vec::new(), position: 0 };
    scene.connect();
    scene
}

fn mistakes(mut scene: Scene) -> Vec<Mistake> {
    let verdict = scene.referee.finish(scene.now + Duration::from_secs(10));
    assert!(!verdict.passed);
    verdict.remarks.iter().map(|remark| remark.mistake).collect()
}

#[test]
fn run_without_a_fault_fails() {
    assert_eq!(mistakes(connected()), []);
}

#[test]
fn repeating_in_reverse_order_is_a_mistake() {
    let mut scene = connected();
    let ids = [Uuid::now_v7(), Uuid::now_v7()];
    for id in ids {
        scene.carry(json!({"id": 3, "type": "send", "client_msg_id": id, "after": Uuid::nil()}), true);
    }
    scene.referee.on_end(&scene.link.take().unwrap(), false, scene.now);
    scene.connect();
    assert!(ids.iter().rev().all(|id| scene.request(3, *id, 0) && scene.is_acked(3)));
    assert_eq!(mistakes(scene), [Mistake::OutOfOrder]);
}

#[test]
fn new_device_for_each_retry_gets_one_remark() {
    let mut scene = connected();
    let id = Uuid::now_v7();
    for device in ["one", "two", "three"] {
        scene.link = Some(scene.referee.open());
        scene.carry(json!({"id": 1, "type": "login", "device": {"id": device}}), true);
        scene.carry(json!({"type": "hello", "re": 1, "user": "ann"}), false);
        scene.request(3, id, 0);
    }
    assert_eq!(mistakes(scene), [Mistake::NewDeviceId]);
}

#[test]
fn listener_that_stays_away_makes_a_mistake() {
    let mut scene = connected();
    scene.stored.resize(40, Value::Null);
    scene.deliver();
    assert_eq!(mistakes(scene), [Mistake::NoReconnect]);
}

#[test]
fn seed_decides_the_order_of_faults() {
    let order = |seed| (0..14).map(|number| Fault::at(seed, number)).collect::<Vec<_>>();
    assert!(order(1) == order(1) && order(1) != order(2) && order(1)[..7] != order(1)[7..]);
}
