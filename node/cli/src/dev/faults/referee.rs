//! Decides which frames to disturb, and judges what the clients do then. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::errors::ErrorCode;
use chat::wire::{ServerFrame, WireError};
use serde_json::{Value, json};

use super::kinds::{Fault, Mistake, Remark, Verdict};

/// One in so many new messages meets a fault. A client that only listens meets one after so many events.
const SENDS_PER_FAULT: u32 = 3;
const EVENTS_PER_FAULT: u32 = 8;
/// The time that a client has to repeat a send, or to fetch events that it has skipped.
const PATIENCE: Duration = Duration::from_secs(30);
/// The same at the end, when it has no more time.
const LAST_PATIENCE: Duration = Duration::from_secs(5);
const OUTAGE: Duration = Duration::from_secs(2);
/// More logins during an outage are too many.
const LOGINS_IN_OUTAGE: u32 = 12;
/// So many repeated texts are no longer a person's doing.
const TWINS_OF_A_MISTAKE: u64 = 3;
/// A client that reads so many events leaves the older ones for its user to scroll to.
const PAGE_EVENTS: usize = 20;

/// An instruction to the relay about one frame or its connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Action {
    /// Forwards the frame as it is.
    Pass,
    ToClient(Value),
    Close(u16),
    /// Ends both connections without a close frame.
    Cut,
    /// Leaves the node, and ignores the client.
    FallSilent,
}

/// The state of one connection.
#[derive(Debug, Default)]
pub(super) struct Link {
    number: u64,
    device: String,
    /// The user and the device, from `hello` on.
    client: String,
    /// The sends without an answer, by the request's id: the message's id, and the fault that its ack meets.
    sends: BTreeMap<u64, (String, Option<Fault>)>,
    /// The messages that the relay has refused. Their successors are refused too, as a node does it.
    refused: BTreeSet<String>,
    adds_fields: bool,
}

/// A message without a final answer.
#[derive(Debug)]
struct OpenMessage {
    to: Value,
    body: Value,
    /// Its place in the order of first attempts.
    number: u64,
    /// The connection of its last attempt.
    link: u64,
    failed_at: Option<Instant>,
    may_exist: bool,
    /// The client has received it as an event, and need not repeat it.
    was_seen: bool,
    /// The same content came with a new id after the failure.
    has_twin: bool,
}

#[derive(Debug, Default)]
struct Client {
    faults: usize,
    /// Since the last fault.
    sends: u32,
    events: u32,
    messages: BTreeMap<String, OpenMessage>,
    /// For each conversation, the seq up to which the client has all events since it first connected.
    positions: BTreeMap<String, u64>,
    /// The conversations in which a `resume` has skipped events, with its time and the position before it.
    gaps: BTreeMap<String, (Instant, u64)>,
    /// For each conversation, the number and the seq of the newest message that is stored.
    newest: BTreeMap<String, (u64, u64)>,
    /// A fault has taken an event and the connection away, and the user has not logged in since.
    away_since: Option<Instant>,
    /// A fault has ended its connection. Otherwise it may have started anew, without stored events.
    was_cut_off: bool,
    /// A client that only sends never resumes.
    has_resumed: bool,
    /// It has logged in again after a fault, and has not resumed since.
    unresumed_since: Option<Instant>,
}

/// The relay refuses a device's logins for a while.
#[derive(Debug)]
struct Outage {
    client: String,
    until: Instant,
    logins: u32,
}

#[derive(Debug, Default)]
pub(super) struct Referee {
    links: u64,
    sends: u64,
    clients: BTreeMap<String, Client>,
    /// By device, because a login does not always show its user.
    outages: BTreeMap<String, Outage>,
    verdict: Verdict,
    lines: Vec<String>,
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

/// A UUID has several spellings, and the node repeats only one.
fn message_id(value: &Value) -> String {
    uuid::Uuid::parse_str(&text(value)).map(|id| id.to_string()).unwrap_or_default()
}

/// Clients may write a request's id as `7.0`.
fn request_id(value: &Value) -> Option<u64> {
    value.as_u64().or_else(|| value.as_f64().map(|id| id as u64))
}

fn error(re: Option<u64>, code: ErrorCode) -> Action {
    let error = WireError::new(code, "a fault of campanile dev --faults", "");
    Action::ToClient(json!(ServerFrame::Error { re, error }))
}

impl Referee {
    pub(super) fn new(seed: u32) -> Self {
        Self { verdict: Verdict { seed, ..Verdict::default() }, ..Self::default() }
    }

    pub(super) fn take_lines(&mut self) -> Vec<String> {
        std::mem::take(&mut self.lines)
    }

    pub(super) fn open(&mut self) -> Link {
        self.links += 1;
        Link { number: self.links, ..Link::default() }
    }

    fn client(&mut self, link: &Link) -> &mut Client {
        self.clients.entry(link.client.clone()).or_default()
    }

    fn remark(&mut self, client: &str, mistake: Mistake) {
        match self.verdict.remarks.iter_mut().find(|remark| remark.client == client && remark.mistake == mistake) {
            Some(remark) => {
                remark.count += 1;
                remark.is_warning &= remark.count < TWINS_OF_A_MISTAKE;
            }
            None => {
                let remark = Remark::new(client, mistake);
                self.lines.push(remark.to_string());
                self.verdict.remarks.push(remark);
            }
        }
    }

    pub(super) fn on_request(&mut self, link: &mut Link, frame: &Value, now: Instant) -> Vec<Action> {
        match (frame["type"].as_str(), request_id(&frame["id"])) {
            (Some("login"), _) if link.client.is_empty() => self.on_login(link, frame, now),
            (Some("send"), Some(id)) if !link.client.is_empty() => self.on_send(link, id, frame, now),
            _ => vec![Action::Pass],
        }
    }

    fn on_login(&mut self, link: &mut Link, frame: &Value, now: Instant) -> Vec<Action> {
        link.device = text(&frame["device"]["id"]);
        let Some(outage) = self.outages.get_mut(&link.device).filter(|outage| now < outage.until) else {
            return vec![Action::Pass];
        };
        outage.logins += 1;
        if outage.logins == LOGINS_IN_OUTAGE + 1 {
            let client = outage.client.clone();
            self.remark(&client, Mistake::ReconnectWithoutPause);
        }
        vec![Action::Cut]
    }

    fn on_send(&mut self, link: &mut Link, request: u64, frame: &Value, now: Instant) -> Vec<Action> {
        let id = message_id(&frame["client_msg_id"]);
        // The node refuses it.
        if id.is_empty() {
            return vec![Action::Pass];
        }
        let earlier =
            self.clients.iter_mut().find_map(|(name, it)| Some((it.messages.remove(&id)?, *name != link.client)));
        if earlier.as_ref().is_some_and(|(_, is_other_device)| *is_other_device) {
            // Under the user's name, because each of the many devices would get its own remark.
            self.remark(link.client.split(' ').next().unwrap_or_default(), Mistake::NewDeviceId);
        }
        let earlier = earlier.map(|(message, _)| message);
        self.sends += 1;
        let number = earlier.as_ref().map_or(self.sends, |it| it.number);
        let messages = &mut self.client(link).messages;
        let is_ahead = |it: &OpenMessage| it.link == link.number && it.failed_at.is_none() && !it.was_seen;
        let overtakes = frame["after"].is_null() && messages.values().any(|it| is_ahead(it) && it.to == frame["to"]);
        let is_twin =
            |it: &&mut OpenMessage| it.failed_at.is_some() && it.to == frame["to"] && it.body == frame["body"];
        let twin = messages.values_mut().filter(|it| !it.has_twin && earlier.is_none()).find(is_twin);
        let is_new = earlier.is_none() && twin.map(|twin| twin.has_twin = true).is_none();
        let message = OpenMessage {
            to: frame["to"].clone(),
            body: frame["body"].clone(),
            number,
            link: link.number,
            failed_at: None,
            may_exist: earlier.as_ref().is_some_and(|it| it.may_exist),
            was_seen: earlier.is_some_and(|it| it.was_seen),
            has_twin: false,
        };
        messages.insert(id.clone(), message);
        // A repeated message may be older than those in flight.
        if overtakes && is_new {
            self.remark(&link.client, Mistake::MissingAfter);
        }
        if link.refused.contains(&message_id(&frame["after"])) {
            return self.refuse(link, request, id, ErrorCode::PredecessorMissing, now);
        }
        link.refused.remove(&id);
        self.client(link).sends += u32::from(is_new);
        let fault =
            (is_new && self.client(link).sends >= SENDS_PER_FAULT).then(|| self.next_fault(link, true)).flatten();
        if fault == Some(Fault::Overloaded) {
            return self.refuse(link, request, id, ErrorCode::Overloaded, now);
        }
        link.sends.insert(request, (id, fault));
        self.disturb(link, fault, now)
    }

    fn refuse(&mut self, link: &mut Link, request: u64, id: String, code: ErrorCode, now: Instant) -> Vec<Action> {
        self.client(link).messages.get_mut(&id).into_iter().for_each(|message| message.failed_at = Some(now));
        link.refused.insert(id);
        vec![error(Some(request), code)]
    }

    /// Returns `None` while the client recovers from the last fault.
    fn next_fault(&mut self, link: &Link, is_send: bool) -> Option<Fault> {
        let seed = self.verdict.seed;
        let client = self.client(link);
        let is_waiting = |it: &OpenMessage| it.failed_at.is_some() && !it.was_seen && !it.has_twin;
        if client.messages.values().any(is_waiting) || link.sends.values().any(|(_, fault)| fault.is_some()) {
            return None;
        }
        client.faults = (client.faults..).find(|number| is_send || !Fault::at(seed, *number).needs_send())? + 1;
        client.sends = 0;
        client.events = 0;
        let fault = Fault::at(seed, client.faults - 1);
        client.was_cut_off |= !matches!(fault, Fault::OutcomeUnknown | Fault::Overloaded | Fault::UnknownFrames);
        *self.verdict.faults.entry(fault).or_default() += 1;
        self.lines.push(format!("fault   {}: {}", link.client, fault.text()));
        Some(fault)
    }

    /// The frame is dropped if the connection ends.
    fn disturb(&mut self, link: &mut Link, fault: Option<Fault>, now: Instant) -> Vec<Action> {
        match fault {
            Some(Fault::Restart) => {
                self.outages.insert(
                    link.device.clone(),
                    Outage { client: link.client.clone(), until: now + OUTAGE, logins: 0 },
                );
                vec![Action::ToClient(json!({"type": "goaway", "reconnect_after_ms": 0})), Action::Close(4000)]
            }
            Some(Fault::TokenExpired) => vec![error(None, ErrorCode::TokenExpired), Action::Close(4003)],
            Some(Fault::Silence) => vec![Action::FallSilent],
            Some(Fault::UnknownFrames) => {
                link.adds_fields = true;
                vec![Action::ToClient(json!({"type": "added_later", "added_later": [1, {"a": null}]})), Action::Pass]
            }
            Some(Fault::LostAck | Fault::OutcomeUnknown | Fault::Overloaded) | None => vec![Action::Pass],
        }
    }

    pub(super) fn on_node_frame(&mut self, link: &mut Link, mut frame: Value, now: Instant) -> Vec<Action> {
        let answered = frame["re"].as_u64().and_then(|re| link.sends.remove(&re));
        let mut actions = match (frame["type"].as_str(), answered) {
            (Some("hello"), _) => {
                let user = format!("{} (", text(&frame["user"]));
                link.client = format!("{user}{})", link.device.escape_debug());
                self.clients
                    .iter_mut()
                    .filter(|(name, _)| name.starts_with(&user))
                    .for_each(|(_, it)| it.away_since = None);
                let client = self.client(link);
                if client.has_resumed && client.was_cut_off {
                    client.unresumed_since.get_or_insert(now);
                }
                vec![Action::Pass]
            }
            (_, Some((id, fault))) => self.on_answer(link, &frame, &id, fault, now),
            (Some("event"), _) => self.on_event(link, &frame, now),
            _ => {
                self.client(link).note_positions(&frame, now);
                vec![Action::Pass]
            }
        };
        if link.adds_fields && actions.last() == Some(&Action::Pass) && frame.is_object() {
            frame["added_later"] = json!({"a": [1, null]});
            actions.pop();
            actions.push(Action::ToClient(frame));
        }
        actions
    }

    fn on_answer(&mut self, link: &Link, frame: &Value, id: &str, fault: Option<Fault>, now: Instant) -> Vec<Action> {
        if self.client(link).is_out_of_order(id, frame) {
            self.remark(&link.client, Mistake::OutOfOrder);
        }
        let client = self.client(link);
        let actions = match fault.filter(|_| frame["type"] == "ack") {
            Some(Fault::LostAck) => vec![Action::Cut],
            Some(Fault::OutcomeUnknown) => vec![error(frame["re"].as_u64(), ErrorCode::OutcomeUnknown)],
            // A client may show the user a refusal that lasts, such as a mute, and give up.
            _ => {
                client.messages.remove(id);
                let position = client.positions.get_mut(&text(&frame["conversation"]));
                position.filter(|seq| frame["seq"] == **seq + 1).into_iter().for_each(|seq| *seq += 1);
                return vec![Action::Pass];
            }
        };
        client.messages.get_mut(id).into_iter().for_each(|message| message.fail_unanswered(now));
        actions
    }

    fn on_event(&mut self, link: &mut Link, frame: &Value, now: Instant) -> Vec<Action> {
        let client = self.client(link);
        client.events += 1;
        // A sender would lose the faults that need a send.
        let is_due = client.events >= EVENTS_PER_FAULT && client.newest.is_empty() && client.messages.is_empty();
        let fault = is_due.then(|| self.next_fault(link, false)).flatten();
        let actions = self.disturb(link, fault, now);
        if actions.contains(&Action::Pass) {
            self.client(link).note_event(frame);
        } else if fault != Some(Fault::Silence) {
            self.client(link).away_since = Some(now);
        }
        actions
    }

    /// `has_stayed`: the client did not leave a silent connection.
    pub(super) fn on_end(&mut self, link: &Link, has_stayed: bool, now: Instant) {
        let messages = self.client(link).messages.values_mut();
        messages.filter(|it| it.link == link.number && it.failed_at.is_none()).for_each(|it| it.fail_unanswered(now));
        if has_stayed {
            self.remark(&link.client, Mistake::StaysOnSilentConnection);
        }
    }

    pub(super) fn tick(&mut self, now: Instant) {
        self.judge(now, PATIENCE);
    }

    pub(super) fn finish(&mut self, now: Instant) -> Verdict {
        self.judge(now, LAST_PATIENCE);
        // The verdict has them.
        self.lines.clear();
        let passed = !self.verdict.faults.is_empty() && self.verdict.remarks.iter().all(|remark| remark.is_warning);
        Verdict { passed, ..self.verdict.clone() }
    }

    fn judge(&mut self, now: Instant, patience: Duration) {
        let mut found = Vec::new();
        for (name, client) in &mut self.clients {
            let overdue = client.messages.extract_if(.., |_, it| it.failed_at.is_some_and(|at| now >= at + patience));
            let mistakes = overdue.filter_map(|(_, message)| match message {
                OpenMessage { has_twin: true, may_exist, .. } => may_exist.then_some(Mistake::NewIdForRetry),
                OpenMessage { was_seen, .. } => (!was_seen).then_some(Mistake::SendNotRepeated),
            });
            let gaps =
                client.gaps.extract_if(.., |_, (at, _)| now >= *at + patience).map(|_| Mistake::ResumeSkipsEvents);
            let away = client.away_since.take_if(|at| now >= *at + OUTAGE + patience).map(|_| Mistake::NoReconnect);
            let deaf = client.unresumed_since.take_if(|at| now >= *at + patience).map(|_| Mistake::NoResume);
            found.extend(mistakes.chain(gaps).chain(away).chain(deaf).map(|mistake| (name.clone(), mistake)));
        }
        found.into_iter().for_each(|(client, mistake)| self.remark(&client, mistake));
    }
}

impl OpenMessage {
    fn fail_unanswered(&mut self, now: Instant) {
        self.failed_at = Some(now);
        self.may_exist = true;
    }
}

impl Client {
    /// Returns true if the answer shows that a later message was stored before this one.
    fn is_out_of_order(&mut self, id: &str, answer: &Value) -> bool {
        let (Some(message), Some(seq)) = (self.messages.get(id), answer["seq"].as_u64()) else { return false };
        let newest = self.newest.entry(text(&answer["conversation"])).or_default();
        let is_out_of_order = message.number < newest.0 && seq > newest.1;
        *newest = (*newest).max((message.number, seq));
        is_out_of_order
    }

    fn note_event(&mut self, event: &Value) {
        self.advance(&event["conversation"], &event["seq"]);
        self.messages.get_mut(&text(&event["client_msg_id"])).into_iter().for_each(|message| message.was_seen = true);
    }

    fn advance(&mut self, conversation: &Value, seq: &Value) {
        let position = self.positions.entry(text(conversation)).or_default();
        *position = (*position).max(seq.as_u64().unwrap_or(0));
    }

    fn note_positions(&mut self, frame: &Value, now: Instant) {
        match frame["type"].as_str() {
            Some("resumed") => {
                self.has_resumed = true;
                self.unresumed_since = None;
                let was_cut_off = std::mem::take(&mut self.was_cut_off);
                for resumed in frame["conversations"].as_array().into_iter().flatten() {
                    let conversation = text(&resumed["conversation"]);
                    let known = self.positions.get(&conversation).copied();
                    let skipped_after = known.filter(|known| Some(*known) < resumed["live_after"].as_u64());
                    if let Some(known) = skipped_after.filter(|_| was_cut_off && resumed["gone"] != true) {
                        self.gaps.entry(conversation).or_insert((now, known));
                    }
                    self.advance(&resumed["conversation"], &resumed["live_after"]);
                }
            }
            Some("conversation_added") => self.advance(&frame["conversation"], &frame["live_after"]),
            Some("history" | "main_history" | "must_resync") => {
                let events = frame["events"].as_array().map_or(&[][..], Vec::as_slice);
                let oldest = events.iter().filter_map(|event| event["seq"].as_u64()).min();
                self.gaps.retain(|conversation, (_, known)| {
                    frame["conversation"] != **conversation || events.len() < PAGE_EVENTS && oldest > Some(*known + 1)
                });
                events.iter().for_each(|event| self.note_event(event));
            }
            _ => {}
        }
    }
}
