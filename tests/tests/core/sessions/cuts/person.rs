//! A client as docs/build/receive.md asks for it, and no more: it keeps every event in its place, repeats what had no answer with the
//! same ids, and finds fault with everything that comes twice, out of order or unasked.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use tests::raw::{Raw, RawHeard};

/// So often at most a request is repeated.
const REPEATS: u32 = 5_000;

/// How one conversation goes on on this connection.
#[derive(Debug, Clone, Copy)]
struct Live {
    next: u64,
    /// What is not held before it: it is read from history, and what comes live waits.
    hole: bool,
}

/// What is held of a conversation: event n is at place n - 1.
#[derive(Debug, Default)]
struct Log {
    events: Vec<Value>,
    waiting: Vec<Value>,
    live: Option<Live>,
}

impl Log {
    fn held(&self) -> u64 {
        self.events.len() as u64
    }

    fn keep(&mut self, event: Value) -> Result<()> {
        ensure!(event["seq"] == self.held() + 1, "event {} after {} that are held", event, self.held());
        self.events.push(event);
        Ok(())
    }

    /// Events after `after` follow from now on.
    fn goes_on(&mut self, after: u64) -> Result<()> {
        ensure!(after >= self.held(), "live after {after}, although {} events are held: they come twice", self.held());
        self.waiting.clear();
        self.live = Some(Live { next: after + 1, hole: after > self.held() });
        Ok(())
    }

    fn came(&mut self, event: Value) -> Result<()> {
        let live = self.live.as_mut().with_context(|| format!("nothing of this is followed: {event}"))?;
        ensure!(event["seq"] == live.next, "event {} comes, not that event: {event}", live.next);
        live.next += 1;
        if live.hole {
            self.waiting.push(event);
            return Ok(());
        }
        self.keep(event)
    }

    /// A page of what is not held.
    fn read(&mut self, events: Vec<Value>) -> Result<()> {
        ensure!(!events.is_empty(), "an empty page before event {:?}", self.live);
        for event in events {
            self.keep(event)?;
        }
        let first = self.live.map_or(u64::MAX, |live| live.next - self.waiting.len() as u64);
        if self.held() + 1 == first {
            self.live = self.live.map(|live| Live { hole: false, ..live });
            for event in std::mem::take(&mut self.waiting) {
                self.keep(event)?;
            }
        }
        Ok(())
    }
}

/// A request without an answer.
pub(crate) struct Ask {
    pub(crate) label: String,
    pub(crate) request: Value,
    /// Errors that say, when it is repeated, that it was done; with `~`, words of an answer that comes too early.
    pub(crate) done: Vec<String>,
    said: u32,
}

impl Ask {
    pub(crate) fn new(label: &str, request: Value, done: &[String]) -> Self {
        Self { label: label.to_owned(), request, done: done.to_vec(), said: 0 }
    }

    fn of(kind: &str, fields: Value) -> Self {
        let mut request = fields;
        request["type"] = kind.into();
        Self::new("", request, &[])
    }
}

/// Why an exchange is not over.
pub(crate) enum Turn {
    Done,
    Lost,
}

pub(crate) struct Person {
    token: String,
    device: String,
    /// In MessagePack.
    packed: bool,
    raw: Option<Raw>,
    last_id: u64,
    logs: BTreeMap<String, Log>,
    open: BTreeMap<u64, Ask>,
    answers: BTreeMap<String, Value>,
}

impl Person {
    pub(crate) fn new(token: String, device: &str, packed: bool) -> Self {
        Self {
            token,
            device: device.to_owned(),
            packed,
            raw: None,
            last_id: 1,
            logs: BTreeMap::new(),
            open: BTreeMap::new(),
            answers: BTreeMap::new(),
        }
    }

    /// Connects, logs in, resumes with what is held, and repeats what had no answer in the order in which it was said first.
    pub(crate) async fn connect(&mut self, url: &str) -> Result<Turn> {
        let connected = if self.packed { Raw::connect_packed(url, &[]).await } else { Raw::connect(url, &[]).await };
        let Ok(mut raw) = connected else { return Ok(Turn::Lost) };
        let Ok(hello) = raw.login(&self.token, &self.device).await else { return Ok(Turn::Lost) };
        ensure!(hello["type"] == "hello", "{} is not let in: {hello}", self.device);
        let held = self.logs.iter().filter(|(_, log)| log.held() > 0);
        let have: Vec<Value> = held.map(|(id, log)| json!({"conversation": id, "seq": log.held()})).collect();
        if raw.text(json!({"id": 2, "type": "resume", "have": have}).to_string()).await.is_err() {
            return Ok(Turn::Lost);
        }
        // Nothing comes before the answer.
        let Ok(RawHeard::Frame(resumed)) = raw.hear().await else { return Ok(Turn::Lost) };
        ensure!(resumed["type"] == "resumed", "not the answer to resume: {resumed}");
        self.raw = Some(raw);
        self.last_id = 2;
        self.resumed(&resumed)?;
        let open = std::mem::take(&mut self.open).into_values().filter(|ask| !ask.label.is_empty());
        self.say(open.collect()).await?;
        self.fill().await
    }

    fn resumed(&mut self, resumed: &Value) -> Result<()> {
        self.logs.values_mut().for_each(|log| log.live = None);
        for item in resumed["conversations"].as_array().context("conversations")? {
            let id = item["conversation"].as_str().context("a conversation")?;
            let after = item["live_after"].as_u64().context("live_after")?;
            let log = self.logs.entry(id.to_owned()).or_default();
            if item["gone"] != true {
                ensure!(log.held() == 0 || log.held() == after, "{item}, although {} are held", log.held());
                log.goes_on(after).with_context(|| id.to_owned())?;
            }
        }
        Ok(())
    }

    /// Says these at once; [`Self::settled`] waits for their answers.
    pub(crate) async fn say(&mut self, asks: Vec<Ask>) -> Result<()> {
        for mut ask in asks {
            self.last_id += 1;
            ask.said += 1;
            ensure!(ask.said < REPEATS, "{} is never done", ask.request);
            ask.request["id"] = self.last_id.into();
            let text = ask.request.to_string();
            self.open.insert(self.last_id, ask);
            if let Some(raw) = &mut self.raw
                && raw.text(text).await.is_err()
            {
                self.raw = None;
            }
        }
        Ok(())
    }

    /// Waits until everything that was asked is answered, or the connection is lost.
    pub(crate) async fn settled(&mut self) -> Result<Turn> {
        while !self.open.is_empty() {
            let Some(raw) = &mut self.raw else { return Ok(Turn::Lost) };
            match raw.hear().await {
                Ok(RawHeard::Frame(frame)) => self.heard(frame).await?,
                Ok(RawHeard::Closed(_)) | Err(_) => self.raw = None,
            }
        }
        Ok(Turn::Done)
    }

    async fn heard(&mut self, frame: Value) -> Result<()> {
        if let Some(re) = frame["re"].as_u64() {
            let ask = self.open.remove(&re).with_context(|| format!("an answer to nothing that was asked: {frame}"))?;
            return self.answered(ask, frame).await;
        }
        let conversation = frame["conversation"].as_str().map(str::to_owned);
        match (frame["type"].as_str().unwrap_or_default(), conversation) {
            ("event", Some(id)) => self.logs.entry(id.clone()).or_default().came(frame).context(id),
            ("conversation_added", Some(id)) => {
                let log = self.logs.entry(id.clone()).or_default();
                ensure!(log.live.is_none(), "{id} is followed already");
                log.goes_on(frame["live_after"].as_u64().context("live_after")?).context(id)?;
                self.fill().await.map(|_| ())
            }
            ("conversation_removed", Some(id)) => {
                let log = self.logs.entry(id.clone()).or_default();
                ensure!(log.live.take().is_some(), "{id} was not followed");
                Ok(())
            }
            ("must_resync" | "error" | "goaway", _) => bail!("not to be expected here: {frame}"),
            _ => Ok(()),
        }
    }

    async fn answered(&mut self, ask: Ask, answer: Value) -> Result<()> {
        // News of another shard that it rests on are still on their way.
        let text = answer.to_string();
        let mut early = ask.done.iter().filter_map(|done| done.strip_prefix('~'));
        if early.any(|word| text.contains(word)) {
            return self.say(vec![ask]).await;
        }
        if answer["type"] == "error" {
            let name = answer["name"].as_str().unwrap_or_default();
            if ask.label.is_empty() && name == "not_a_member" {
                // The user left before this was read: it is read after the next joining.
                return Ok(());
            }
            if answer["retryable"] == true {
                return self.say(vec![ask]).await;
            }
            let done = ask.said > 1 && ask.done.iter().any(|done| done == name);
            ensure!(done || ask.done.iter().any(|done| done == "*"), "{} is answered with {answer}", ask.request);
        }
        let request = ask.request["type"].as_str().unwrap_or_default();
        let kind = &answer["type"];
        ensure!(
            kind == "error" || described(request)? == *kind,
            "{request} is answered with {answer}: not as described"
        );
        if answer["type"] == "history" && ask.label.is_empty() {
            let id = answer["conversation"].as_str().context("a conversation")?.to_owned();
            let events = answer["events"].as_array().cloned().unwrap_or_default();
            let log = self.logs.entry(id.clone()).or_default();
            // The user may have been removed meanwhile.
            if log.live.is_some_and(|live| live.hole) {
                log.read(events).context(id)?;
            }
            return self.fill().await.map(|_| ());
        }
        self.answers.insert(ask.label, answer);
        Ok(())
    }

    /// Asks for what is not held of the conversations that go on later.
    async fn fill(&mut self) -> Result<Turn> {
        let fills = |ask: &Ask, id: &str| ask.label.is_empty() && ask.request["conversation"] == *id;
        let mut pages = Vec::new();
        for (id, log) in &self.logs {
            let Some(live) = log.live.filter(|live| live.hole) else { continue };
            if !self.open.values().any(|ask| fills(ask, id)) {
                let before = live.next - log.waiting.len() as u64;
                pages.push(Ask::of("history", json!({"conversation": id, "after": log.held(), "before": before})));
            }
        }
        self.say(pages).await?;
        Ok(if self.raw.is_some() { Turn::Done } else { Turn::Lost })
    }

    /// Requests on this connection.
    pub(crate) fn asked(&self) -> usize {
        self.last_id as usize
    }

    /// The answer to the request of this label.
    pub(crate) fn answer(&self, label: &str) -> Result<&Value> {
        self.answers.get(label).with_context(|| format!("{label} is not answered"))
    }

    /// What is held, in order.
    pub(crate) fn events(&self, conversation: &str) -> &[Value] {
        self.logs.get(conversation).map_or(&[], |log| &log.events)
    }

    /// Says goodbye, and hears that it is taken; whether it was.
    pub(crate) async fn leave(&mut self) -> bool {
        let Some(mut raw) = self.raw.take() else { return false };
        let said = raw.text(json!({"id": self.last_id + 1, "type": "logout"}).to_string()).await;
        while said.is_ok() {
            match raw.hear().await {
                Ok(RawHeard::Frame(_)) => {}
                Ok(RawHeard::Closed(code)) => return code == 4507,
                Err(_) => return false,
            }
        }
        false
    }
}

/// The frame that docs/asyncapi.json has as the answer to this request.
fn described(request: &str) -> Result<String> {
    static DOCUMENT: LazyLock<Value> =
        LazyLock::new(|| serde_json::from_str(include_str!("../../../../../docs/asyncapi.json")).unwrap_or_default());
    let answer = DOCUMENT["operations"][request]["reply"]["messages"][0]["$ref"].as_str();
    let answer = answer
        .and_then(|answer| answer.rsplit_once("/tell_"))
        .with_context(|| format!("{request} is not described"))?;
    Ok(answer.1.to_owned())
}
