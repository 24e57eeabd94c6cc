//! Custom scenarios: a TOML file that defines users and groups, and the load of each phase. `bench/scenarios` has
//! examples. Unknown keys are rejected with their line and the nearest valid key. All problems are reported at once.

mod reader;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};
use toml::de::DeTable;

use self::reader::{ScenarioProblem, ScenarioTable};
use super::{GroupShape, Loop, Shape};
use crate::slo::Slo;

const PHASES_MAX: usize = 100;
const COUNT_MAX: u32 = 100_000;
const MEMBERS_MAX: u32 = 10_000;
const USERS_MAX: u64 = 1_000_000;
const WINDOW_MAX: u32 = 4_096;
const RATE_MAX: f64 = 1e7;
const LONGEST: Duration = Duration::from_secs(7 * 24 * 3_600);
const SHORTEST_PHASE: Duration = Duration::from_millis(100);

/// A load in phases on one set of users.
#[derive(Debug, Clone, PartialEq)]
pub struct LoadScenario {
    pub name: String,
    pub description: String,
    pub shape: Shape,
    /// Bytes of a message's text.
    pub payload_bytes: usize,
    /// Time for which the first phase runs before anything is measured.
    pub warmup: Duration,
    /// Time limit after the last phase for messages in flight.
    pub drain: Duration,
    pub slos: Vec<Slo>,
    pub phases: Vec<ScenarioPhase>,
    /// The parsed file, for the summary.
    pub parameters: BTreeMap<String, Value>,
}

#[derive(Debug, Clone, PartialEq)]
pub struct ScenarioPhase {
    pub name: String,
    pub duration: Duration,
    /// `None` if no messages are sent.
    pub pace: Option<Loop>,
    /// The rate at the end of the phase, if it changes.
    pub ramp_to: Option<f64>,
    /// Per second, over all users.
    pub reads_per_s: f64,
    pub history_per_s: f64,
    /// The share of all connections to cut when the phase begins. The clients reconnect by themselves.
    pub cut: f64,
    /// A node to kill (SIGKILL) when the phase begins.
    pub kill: Option<ScenarioKill>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScenarioKill {
    pub victim: ScenarioVictim,
    /// Time until the node is started again.
    pub restart_after: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ScenarioVictim {
    /// The node that leads the busiest shard.
    Leader,
    /// Numbered from 1.
    Node(u16),
}

/// All problems of a file.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}", .0.iter().map(ScenarioProblem::to_string).collect::<Vec<_>>().join("\n"))]
pub struct ScenarioError(pub Vec<ScenarioProblem>);

impl LoadScenario {
    pub fn parse(text: &str) -> Result<Self, ScenarioError> {
        let document = DeTable::parse(text).map_err(|error| {
            let at = error.span().map_or(0, |span| span.start);
            ScenarioError(vec![ScenarioProblem::new(text, at, error.message().to_owned())])
        })?;
        let mut root = ScenarioTable::new(text, document.get_ref(), String::new(), 0);
        let scenario = read(&mut root);
        let problems = root.finish();
        match scenario {
            Some(scenario) if problems.is_empty() => Ok(scenario),
            _ => Err(ScenarioError(problems)),
        }
    }

    /// The measured time, without warm-up and drain.
    pub fn duration(&self) -> Duration {
        self.phases.iter().map(|phase| phase.duration).sum()
    }

    /// The beginning of each phase, relative to the measured window.
    pub fn begins(&self) -> Vec<Duration> {
        let mut begin = Duration::ZERO;
        let begins = self.phases.iter().map(|phase| {
            let this = begin;
            begin += phase.duration;
            this
        });
        begins.collect()
    }
}

/// Returns `None` if a required value is missing or wrong. The problem is then recorded in the table.
fn read(root: &mut ScenarioTable<'_, '_>) -> Option<LoadScenario> {
    let least = crate::protocol::NUMBER_DIGITS as u32;
    let most = chat::limits::TEXT_BYTES as u32;
    let name = root.text("name");
    let description = root.text("description").unwrap_or_default();
    let payload_bytes = root.integer("payload_bytes", least..=most).unwrap_or(200);
    let warmup = root.duration("warmup", Duration::ZERO..=LONGEST).unwrap_or(Duration::from_secs(2));
    let drain = root.duration("drain", Duration::ZERO..=LONGEST).unwrap_or(Duration::from_secs(15));
    let slos = root.texts("slo").into_iter().filter_map(|(at, text)| match text.parse::<Slo>() {
        Ok(slo) => Some(slo),
        Err(error) => root.problem(at, format!("slo: {error}")),
    });
    let slos = slos.collect();
    let mut parameters = BTreeMap::from([("payload_bytes".to_owned(), json!(payload_bytes))]);
    let shape = shape(root, &mut parameters);
    let mut phases = Vec::new();
    for mut table in root.tables("phase") {
        phases.extend(phase(&mut table));
        root.take_problems(table);
    }
    if phases.is_empty() && !root.has_problems() {
        return root.problem(0, "a scenario needs at least one [[phase]]".to_owned());
    }
    if phases.len() > PHASES_MAX {
        return root.problem(0, format!("{} phases, at most {PHASES_MAX}", phases.len()));
    }
    let sending = phases.iter().any(|phase| phase.pace.is_some());
    if sending && shape.groups.is_empty() && !root.has_problems() {
        return root
            .problem(0, "phases send messages, but there are no conversations: add [[groups]] or [pairs]".to_owned());
    }
    parameters.insert("phases".to_owned(), phases.iter().map(to_json).collect());
    let name = name.or_else(|| root.missing("name"))?;
    let payload_bytes = payload_bytes as usize;
    Some(LoadScenario { name, description, shape, payload_bytes, warmup, drain, slos, phases, parameters })
}

/// Each part has its own users.
fn shape(root: &mut ScenarioTable<'_, '_>, parameters: &mut BTreeMap<String, Value>) -> Shape {
    let mut shape = Shape::default();
    let mut groups = Vec::new();
    for mut table in root.tables("groups") {
        let count = table.integer("count", 1..=COUNT_MAX).unwrap_or(1);
        let members = table.integer("members", 2..=MEMBERS_MAX);
        let members = members.or_else(|| table.missing("members")).unwrap_or(2);
        let senders = table.integer("senders", 1..=members).unwrap_or(1);
        if u64::from(shape.users) + u64::from(count) * u64::from(members) <= USERS_MAX {
            append(&mut shape, Shape::groups(count, members, senders));
        } else {
            table.problem::<()>(table.at(), format!("more than {USERS_MAX} users"));
        }
        groups.push(json!({"count": count, "members": members, "senders": senders}));
        root.take_problems(table);
    }
    if !groups.is_empty() {
        parameters.insert("groups".to_owned(), groups.into());
    }
    for (name, key) in [("pairs", "count"), ("idle", "users")] {
        let Some(mut table) = root.table(name) else { continue };
        let number = table.integer(key, 1..=COUNT_MAX);
        if let Some(number) = number.or_else(|| table.missing(key)) {
            append(&mut shape, if name == "pairs" { Shape::pairs(number) } else { Shape::idle(number) });
            parameters.insert(name.to_owned(), json!(number));
        }
        root.take_problems(table);
    }
    if shape.users == 0 && !root.has_problems() {
        root.problem::<()>(0, "there are no users: add [[groups]], [pairs] or [idle]".to_owned());
    }
    shape
}

fn append(shape: &mut Shape, more: Shape) {
    let first = shape.users;
    let moved = |users: Vec<u32>| users.into_iter().map(|user| user + first).collect();
    shape.users += more.users;
    shape.groups.extend(more.groups.into_iter().map(|group| GroupShape {
        members: moved(group.members),
        senders: moved(group.senders),
        private: group.private,
    }));
}

fn phase(table: &mut ScenarioTable<'_, '_>) -> Option<ScenarioPhase> {
    let name = table.text("name");
    let duration = table.duration("duration", SHORTEST_PHASE..=LONGEST);
    let rate = table.number("rate", RATE_MAX);
    let ramp_to = table.number("ramp_to", RATE_MAX);
    if ramp_to.is_some() && rate.is_none() {
        return table
            .problem(table.at(), "ramp_to needs the rate at which the phase begins, which may be 0".to_owned());
    }
    let rate = rate.filter(|rate| *rate > 0.0 || ramp_to.is_some());
    let window = table.integer("window", 1..=WINDOW_MAX);
    let pace = match (rate, window) {
        (Some(_), Some(_)) => {
            return table
                .problem(table.at(), "a phase has a rate (open loop) or a window (closed loop), not both".to_owned());
        }
        (Some(per_second), None) => Some(Loop::Open { per_second }),
        (None, Some(window)) => Some(Loop::Closed { window }),
        (None, None) => None,
    };
    let reads_per_s = table.number("reads_per_s", RATE_MAX).unwrap_or_default();
    let history_per_s = table.number("history_per_s", RATE_MAX).unwrap_or_default();
    let cut = table.share("cut_connections").unwrap_or_default();
    let kill = kill(table);
    let name = name.or_else(|| table.missing("name"))?;
    let duration = duration.or_else(|| table.missing("duration"))?;
    Some(ScenarioPhase { name, duration, pace, ramp_to, reads_per_s, history_per_s, cut, kill })
}

fn kill(table: &mut ScenarioTable<'_, '_>) -> Option<ScenarioKill> {
    let victim = table.text("kill");
    let restart_after = table.duration("restart_after", Duration::ZERO..=LONGEST);
    let Some(victim) = victim else {
        if restart_after.is_some() {
            table.problem::<()>(table.at(), "restart_after: this phase kills no node".to_owned());
        }
        return None;
    };
    let victim = match victim.strip_prefix("node-").and_then(|number| number.parse().ok()).filter(|number| *number > 0)
    {
        Some(number) => ScenarioVictim::Node(number),
        None if victim == "leader" => ScenarioVictim::Leader,
        None => return table.problem(table.at(), format!("kill: expected \"leader\" or \"node-2\", found {victim:?}")),
    };
    Some(ScenarioKill { victim, restart_after: restart_after.unwrap_or(Duration::from_secs(3)) })
}

/// The phase in the format of a summary.
fn to_json(phase: &ScenarioPhase) -> Value {
    let mut object = json!({"name": phase.name, "duration_s": phase.duration.as_secs_f64()});
    let mut add = |name: &str, value: Value| object[name] = value;
    match phase.pace {
        Some(Loop::Open { per_second }) => add("rate", json!(per_second)),
        Some(Loop::Closed { window }) => add("window", json!(window)),
        None => {}
    }
    if let Some(rate) = phase.ramp_to {
        add("ramp_to", json!(rate));
    }
    for (name, value) in
        [("reads_per_s", phase.reads_per_s), ("history_per_s", phase.history_per_s), ("cut_connections", phase.cut)]
    {
        if value > 0.0 {
            add(name, json!(value));
        }
    }
    if let Some(ScenarioKill { victim, restart_after }) = &phase.kill {
        let victim = match victim {
            ScenarioVictim::Leader => "leader".to_owned(),
            ScenarioVictim::Node(number) => format!("node-{number}"),
        };
        add("kill", json!(victim));
        add("restart_after_s", json!(restart_after.as_secs_f64()));
    }
    object
}
