//! The conversation as it is written, and as it is said in one of many plays of it.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result};
use serde_json::Value;
use uuid::Uuid;

const TEXT: &str = include_str!("whole.talk");

/// One request.
#[derive(Debug, Clone)]
pub(crate) struct Line {
    pub(crate) who: String,
    pub(crate) label: String,
    request: String,
    /// Errors that say, when it is repeated, that it was done; with `~`, words of an answer that comes too early.
    pub(crate) done: Vec<String>,
}

/// What is played by itself.
#[derive(Debug, Default)]
pub(crate) struct Part {
    /// `private`, `notes`, or a group.
    conversations: Vec<String>,
    /// What is said at once by one user, step by step.
    pub(crate) steps: Vec<Vec<Line>>,
    /// So many of them, at the beginning, are in earlier parts.
    pub(crate) repeated: usize,
}

impl Part {
    pub(crate) fn lines(&self) -> impl Iterator<Item = &Line> {
        self.steps.iter().flatten()
    }

    /// True if a step says something of `who`.
    pub(crate) fn names(&self, who: &str) -> bool {
        self.lines().any(|line| line.request.contains(&format!("${who}")))
    }

    pub(crate) fn has_private(&self) -> bool {
        self.conversations.iter().any(|name| name == "private")
    }

    pub(crate) fn groups(&self) -> impl Iterator<Item = &str> {
        self.conversations.iter().map(String::as_str).filter(|name| GROUPS.contains(name))
    }
}

pub(crate) fn parts() -> Result<Vec<Part>> {
    let mut parts = Vec::new();
    for text in TEXT.lines().filter(|text| !text.starts_with('#')) {
        if let Some(conversations) = text.strip_prefix("== ") {
            let conversations = conversations.split(' ').map(str::to_owned).collect();
            parts.push(Part { conversations, steps: vec![Vec::new()], repeated: 0 });
            continue;
        }
        let Some(part) = parts.last_mut() else { continue };
        if text.is_empty() {
            part.steps.push(Vec::new());
        } else if let Some(step) = part.steps.last_mut() {
            step.push(line(text).with_context(|| text.to_owned())?);
        }
    }
    let mut said = BTreeSet::new();
    for part in &mut parts {
        part.steps.retain(|step| !step.is_empty());
        let is_repeated = |step: &&Vec<Line>| step.iter().all(|line| said.contains(&line.request));
        part.repeated = part.steps.iter().take_while(is_repeated).count();
        said.extend(part.lines().map(|line| line.request.clone()));
    }
    Ok(parts)
}

fn line(text: &str) -> Option<Line> {
    let (who, rest) = text.split_once(' ')?;
    let (label, rest) = rest.split_once(' ')?;
    let (request, done) = rest.split_once(" | ").unwrap_or((rest, ""));
    let done = done.split(", ").filter(|name| !name.is_empty()).map(str::to_owned).collect();
    Some(Line { who: who.to_owned(), label: label.to_owned(), request: request.to_owned(), done })
}

/// Groups of the conversation, in the order in which their ids are numbered.
const GROUPS: [&str; 3] = ["g", "h", "w"];
const USERS: [&str; 3] = ["alice", "bob", "carol"];

/// What a play calls users, groups and messages: nothing of it is in another play.
#[derive(Debug, Clone)]
pub(crate) struct Names {
    number: u32,
    labels: BTreeMap<String, u16>,
    /// Of answered requests.
    pub(crate) seqs: BTreeMap<String, u64>,
}

impl Names {
    pub(crate) fn new(number: u32, part: &Part) -> Self {
        let labels = (100..).zip(part.lines()).map(|(place, line)| (line.label.clone(), place)).collect();
        Self { number, labels, seqs: BTreeMap::new() }
    }

    pub(crate) fn user(&self, who: &str) -> String {
        format!("{who}-{:08x}", self.number)
    }

    /// Its last twelve digits are those of the play and of what it names.
    pub(crate) fn id(&self, place: u16) -> Uuid {
        Uuid::from_u128(0x0193_6f3e_7c00_7000_8000 << 48 | u128::from(self.number) << 16 | u128::from(place))
    }

    pub(crate) fn group(&self, name: &str) -> Uuid {
        let place = GROUPS.iter().position(|group| *group == name).unwrap_or_default();
        self.id(place as u16)
    }

    /// Alice's conversations, and whether bob has them too.
    pub(crate) fn conversations(&self, part: &Part) -> Vec<(String, bool)> {
        let alice = self.user("alice");
        let id = |name: &String| match name.as_str() {
            "private" => (format!("p:{alice}:{}", self.user("bob")), true),
            "notes" => (format!("p:{alice}:{alice}"), false),
            group => (format!("g:{}", self.group(group)), true),
        };
        part.conversations.iter().map(id).collect()
    }

    /// The request with this play's names.
    pub(crate) fn request(&self, line: &Line) -> Result<Value> {
        let mut text = line.request.clone();
        let names = |kind: &str| line.request.contains(kind);
        for (label, seq) in self.seqs.iter().filter(|_| names("$seq:")) {
            text = text.replace(&format!("\"$seq:{label}\""), &seq.to_string());
        }
        for (label, place) in self.labels.iter().filter(|_| names("$id:")) {
            text = text.replace(&format!("\"$id:{label}\""), &format!("\"{}\"", self.id(*place)));
        }
        let own = self.labels.get(&line.label).context("a line of the conversation")?;
        text = text.replace("$id", &self.id(*own).to_string());
        for name in USERS {
            text = text.replace(&format!("${name}"), &self.user(name));
        }
        for name in GROUPS {
            text = text.replace(&format!("${name}"), &self.group(name).to_string());
        }
        serde_json::from_str(&text).with_context(|| text)
    }

    /// What every play shows alike: without the names, times, and seqs of this one.
    pub(crate) fn alike(&self, shown: &Value) -> Result<Value> {
        let text = shown.to_string().replace(&format!("-{:08x}", self.number), "-");
        let mut alike: Value = serde_json::from_str(&text)?;
        forget(&mut alike);
        Ok(alike)
    }
}

/// Differs between plays: more is said where a connection is cut, and clocks go on.
const OWN: &[&str] = &[
    "re",
    "seq",
    "head",
    "target",
    "reply_to",
    "edited_seq",
    "as_of_seq",
    "joined",
    "version",
    "time_ms",
    "created_ms",
    "since_ms",
    "expires_ms",
    "first_seen_ms",
    "last_login_ms",
    "read",
    "delivered",
];

fn forget(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|field, _| !OWN.contains(&field.as_str()));
            fields.values_mut().for_each(forget);
        }
        Value::Array(items) => items.iter_mut().for_each(forget),
        _ => {}
    }
}
