//! Decides the next steps of a run. The caller proposes the commands, executes the effects, and decides again after
//! each change. Additional calls do no harm.
//!
//! Each step takes effect once. It begins with an entry of the log (`Begin`), which the state accepts once. A new
//! coordinator that finds a running step executes it again with the *same key*, and executors handle each key once.
//! Verbs that set a state are idempotent anyway. Those that add something (a mail, a task) use [`EffectKey::once`].

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};

use chat::incident::{Level, RunCommand, Sealed, SkipReason, StepStatus};
use chat::state::record::{self, Run};

use super::file::{Playbook, PlaybookStep};
use crate::action::{Action, Verb};
use crate::detect::condition::ConditionValue;

/// The result of a search with the logins of strangers to users' accounts: `USER TIME PLACE`.
pub const STRANGER_LOGINS: &str = "logins";
/// Those of its users who are suspected only for their address: `USER ADDRESS`.
pub const BY_ADDRESS: &str = "by_address";
/// A result with this name says that a search could not read all logs.
pub const INCOMPLETE: &str = "incomplete";
/// The longest pause before such a search is repeated, in milliseconds.
const SEARCH_AGAIN_MS: u64 = 3_600_000;

/// What one alert of the incident says.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct AlertFacts {
    /// The time at which the incident got it, Unix milliseconds.
    pub at_ms: u64,
    pub values: BTreeMap<String, Vec<String>>,
    pub numbers: BTreeMap<String, f64>,
}

/// The inputs of a decision. They come only from the incident and from results of earlier steps, so that every
/// coordinator decides the same.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Context {
    pub incident: u64,
    pub level: Option<Level>,
    /// Variables of targets and arguments: `alert.subject`, `alert.ip`, `trace.cidrs` …
    pub values: BTreeMap<String, Vec<String>>,
    /// Numbers for conditions: `alert.confidence`, `impact.subjects` …
    pub numbers: BTreeMap<String, f64>,
    /// Users of the app concerned.
    pub users: u64,
    /// Nodes of which one may be isolated: every shard keeps a majority of its voters.
    pub dispensable: BTreeSet<String>,
    /// Addresses that stand for several people. Blocking or slowing them always needs approval.
    pub shared: BTreeSet<String>,
    /// The number of people who can approve, if it is known.
    pub officers: Option<u8>,
    pub drill: bool,
    /// The incident was a false alarm, so all actions are undone now.
    pub false_alarm: bool,
    /// The alerts that the run answers, oldest first. `values` and `numbers` have what all of them say together. Each
    /// step acts on those for which its condition holds.
    pub alerts: Vec<Arc<AlertFacts>>,
    /// For each step the targets on which it has acted, each with the time.
    pub covered: BTreeMap<u16, BTreeMap<String, u64>>,
    /// The searches that are to be repeated.
    pub incomplete: BTreeSet<u16>,
    /// A step that has acted is decided again for later alerts, but only after this pause, in milliseconds. None: never.
    pub widen_after_ms: Option<u64>,
}

impl Context {
    /// The alerts for which the step's condition holds, as one context. None if there are none.
    fn of_step(&self, step: &PlaybookStep) -> Option<Cow<'_, Self>> {
        if self.alerts.len() < 2 {
            let holds = step.when.iter().all(|condition| condition.holds(look_up(self, &condition.name).as_ref()));
            return holds.then_some(Cow::Borrowed(self));
        }
        let relevant: Vec<&Arc<AlertFacts>> =
            self.alerts.iter().filter(|alert| self.condition_holds_for(step, alert)).collect();
        if relevant.len() == self.alerts.len() {
            return Some(Cow::Borrowed(self));
        }
        let first = relevant.first()?;
        let mut context = self.clone();
        context.values.retain(|name, _| !name.starts_with(ALERT_PREFIX));
        context.values.extend(merged_values(relevant.iter().map(|alert| &***alert)));
        context.numbers.extend(first.numbers.clone());
        context.alerts = relevant.into_iter().cloned().collect();
        Some(Cow::Owned(context))
    }

    fn condition_holds_for(&self, step: &PlaybookStep, alert: &AlertFacts) -> bool {
        step.when.iter().all(|condition| {
            let name = condition.name.as_str();
            let value = match name.starts_with(ALERT_PREFIX) {
                true => look_up_in(&alert.numbers, &alert.values, name),
                false => look_up(self, name),
            };
            condition.holds(value.as_ref())
        })
    }
}

const ALERT_PREFIX: &str = "alert.";

/// The values of all alerts, in their order. Each appears once.
pub(crate) fn merged_values<'a>(alerts: impl Iterator<Item = &'a AlertFacts>) -> BTreeMap<String, Vec<String>> {
    let mut merged: BTreeMap<String, Vec<String>> = BTreeMap::new();
    let mut known: BTreeSet<(&str, &str)> = BTreeSet::new();
    for (name, value) in
        alerts.flat_map(|alert| &alert.values).flat_map(|(name, all)| all.iter().map(move |one| (name, one)))
    {
        if known.insert((name, value)) {
            merged.entry(name.clone()).or_default().push(value.clone());
        }
    }
    merged
}

/// Steps of which one is enough for a target, whichever playbook has it.
pub(crate) fn is_done_once(verb: Verb) -> bool {
    is_widened(verb) && verb != Verb::SearchPivot
}

/// Steps that later alerts widen: they set a state for each target, or search.
fn is_widened(verb: Verb) -> bool {
    matches!(
        verb,
        Verb::NetBlock
            | Verb::NetChallenge
            | Verb::NetThrottle
            | Verb::SessionKill
            | Verb::AccountLock
            | Verb::AccountMute
            | Verb::AccountReadOnly
            | Verb::AccountChallenge
            | Verb::AccountThrottle
            | Verb::PasswordForceReset
            | Verb::ActHold
            | Verb::GroupSlowMode
            | Verb::GroupQuarantine
            | Verb::SearchPivot
            | Verb::NotifyUser
    )
}

/// Steps whose condition can begin to hold later: staff may find out that an incident is about personal data.
fn can_follow_category(verb: Verb) -> bool {
    matches!(verb, Verb::NotifyAnnounce | Verb::NotifyController | Verb::ExportPause | Verb::Page)
}

/// Identifies an effect.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EffectKey {
    pub incident: u64,
    pub playbook: String,
    pub step: u16,
    pub attempt: u8,
    /// The effect undoes the step.
    pub undo: bool,
}

impl EffectKey {
    /// The key without the attempt, for effects that add something: a second attempt sends no second mail.
    pub fn once(&self) -> (u64, &str, u16, bool) {
        (self.incident, &self.playbook, self.step, self.undo)
    }
}

/// An effect to execute. Its end is recorded with [`end_command`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlaybookEffect {
    pub key: EffectKey,
    pub action: Action,
    /// A rehearsal, which must not reach real users or anyone outside.
    pub drill: bool,
    /// The lifetime of the action, for its executor: it also ends by itself, if no coordinator undoes it.
    pub ttl_ms: Option<u64>,
}

/// The caller's next step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Decision {
    /// A command for the log. If it was applied for the first time, decide again.
    Propose(RunCommand),
    Execute(PlaybookEffect),
}

/// All steps that can be taken now. `executed`: effects that this caller has started.
pub fn decide(
    playbook: &Playbook,
    run: &Run,
    context: &Context,
    executed: &BTreeSet<EffectKey>,
    now_ms: u64,
) -> Vec<Decision> {
    // A run continues with the playbook that it began with, or not at all.
    if run.digest != playbook.digest || run.steps.len() != playbook.steps.len() {
        return Vec::new();
    }
    let one = |number: usize| {
        let run_step = RunStep::new(playbook, run, context, u16::try_from(number).ok()?, now_ms);
        run_step
            .decide()
            .filter(|decision| !matches!(decision, Decision::Execute(effect) if executed.contains(&effect.key)))
    };
    (0..playbook.steps.len()).filter_map(one).collect()
}

/// The effect of a step after its approval. None if the run has another version of the playbook, or no such step.
pub fn effect(playbook: &Playbook, run: &Run, context: &Context, step: u16) -> Option<PlaybookEffect> {
    let is_known = run.digest == playbook.digest && usize::from(step) < run.steps.len().min(playbook.steps.len());
    is_known.then(|| {
        let run_step = RunStep::new(playbook, run, context, step, 0);
        run_step.effect(run_step.state().attempt + 1, false)
    })
}

/// The command that records the end of an effect. `done` requires that the action's `verify` condition holds.
pub fn end_command(playbook: &Playbook, key: &EffectKey, done: bool, now_ms: u64, detail: Sealed) -> RunCommand {
    let step = key.step;
    let attempt = key.attempt;
    if key.undo {
        return RunCommand::EndUndo { step, attempt, done };
    }
    let ttl_ms = playbook.steps.get(usize::from(step)).and_then(|step| step.ttl_ms);
    let undo_ms = ttl_ms.map(|ttl_ms| now_ms.saturating_add(ttl_ms));
    RunCommand::End { step, attempt, done, undo_ms, detail }
}

struct RunStep<'a> {
    playbook: &'a Playbook,
    run: &'a Run,
    context: Cow<'a, Context>,
    /// The step's condition holds.
    is_needed: bool,
    number: u16,
    now_ms: u64,
}

impl<'a> RunStep<'a> {
    fn new(playbook: &'a Playbook, run: &'a Run, context: &'a Context, number: u16, now_ms: u64) -> Self {
        let of_step = context.of_step(&playbook.steps[usize::from(number)]);
        let is_needed = of_step.is_some();
        Self { playbook, run, context: of_step.unwrap_or(Cow::Borrowed(context)), is_needed, number, now_ms }
    }

    fn step(&self) -> &PlaybookStep {
        &self.playbook.steps[usize::from(self.number)]
    }

    fn state(&self) -> &record::Step {
        &self.run.steps[usize::from(self.number)]
    }

    fn decide(&self) -> Option<Decision> {
        let state = self.state();
        match state.status {
            StepStatus::Waiting => self.begin_or_skip(),
            _ if self.has_more_targets() => Some(Decision::Propose(RunCommand::Widen { step: self.number })),
            // Another playbook has done it meanwhile.
            StepStatus::Asking if is_done_once(self.step().verb) && self.targets().is_empty() => {
                Some(self.skip(SkipReason::NoTargets))
            }
            StepStatus::Asking if state.is_approved() => Some(self.begin(state.targets)),
            StepStatus::Asking => (self.now_ms >= state.until_ms).then(|| self.skip(SkipReason::NotApproved)),
            // Another playbook has done it since this step began. As a failure, it would answer no later alert.
            StepStatus::Running if self.is_covered() => {
                let (step, attempt) = (self.number, state.attempt);
                Some(Decision::Propose(RunCommand::End {
                    step,
                    attempt,
                    done: true,
                    undo_ms: state.undo_ms,
                    detail: Sealed::new(),
                }))
            }
            StepStatus::Running if self.now_ms >= state.until_ms => Some(self.fail_attempt()),
            StepStatus::Running => Some(self.execute(state.attempt, false)),
            StepStatus::Failed => {
                let again = state.attempt < self.step().attempts && !self.context.false_alarm;
                again.then(|| self.begin(state.targets))
            }
            StepStatus::Done => self.is_undo_due().then(|| self.undo(1)),
            StepStatus::Undoing if self.now_ms >= state.since_ms.saturating_add(self.step().timeout_ms) => {
                let step = self.number;
                let attempt = state.attempt;
                Some(Decision::Propose(RunCommand::EndUndo { step, attempt, done: false }))
            }
            StepStatus::Undoing => Some(self.execute(state.attempt, true)),
            StepStatus::UndoFailed => (state.attempt < self.step().attempts).then(|| self.undo(state.attempt + 1)),
            StepStatus::Skipped(_) | StepStatus::Undone => None,
        }
    }

    fn is_covered(&self) -> bool {
        is_done_once(self.step().verb) && self.context.covered.contains_key(&self.number) && self.targets().is_empty()
    }

    /// True if later alerts name targets on which the step has not acted, or about which no officer was asked.
    fn has_more_targets(&self) -> bool {
        let state = self.state();
        let Some(pause_ms) = self.context.widen_after_ms.filter(|_| !self.context.false_alarm) else { return false };
        let was_needless = state.status == StepStatus::Skipped(SkipReason::Condition);
        let can_widen = is_widened(self.step().verb) || (was_needless && can_follow_category(self.step().verb));
        if !self.is_needed || !can_widen {
            return false;
        }
        // People have approved what they read. If more was found meanwhile, they are asked again, without a pause.
        if state.status == StepStatus::Asking && state.is_approved() {
            return !acts_on_networks(self.step().verb) && self.targets().len() > state.targets as usize;
        }
        if self.now_ms < state.since_ms.saturating_add(pause_ms) {
            return false;
        }
        match state.status {
            StepStatus::Done if self.is_search_due() => true,
            // Without this, an earlier release has done it, and it is unknown on what.
            StepStatus::Done => self.context.covered.contains_key(&self.number) && !self.targets().is_empty(),
            StepStatus::Asking => self.targets().len() > state.targets as usize,
            StepStatus::Skipped(SkipReason::Condition) if self.step().verb == Verb::Page => true,
            StepStatus::Skipped(SkipReason::Condition | SkipReason::NoTargets) => !self.targets().is_empty(),
            _ => false,
        }
    }

    /// The targets on which the step has to act: not those on which it has acted already, unless a later alert names
    /// them again when that is over.
    fn targets(&self) -> Vec<String> {
        let mut targets = resolve(self.named_targets(), &self.context);
        // The others must not wait for the approval that a shared address needs.
        let needs_approval = |target: &String| is_shared_for(self.step().verb, &self.context, target);
        if !targets.iter().all(needs_approval) {
            targets.retain(|target| !needs_approval(target));
        }
        let Some(covered) = self.context.covered.get(&self.number) else { return targets };
        targets.retain(|target| match (covered.get(target), self.step().ttl_ms) {
            (None, _) => true,
            (Some(covered_ms), Some(ttl_ms)) => {
                let over_ms = covered_ms.saturating_add(ttl_ms);
                over_ms <= self.now_ms && self.last_alert_ms(target) >= over_ms
            }
            (Some(covered_ms), None) => self.is_entered_since(target, *covered_ms),
        });
        targets
    }

    /// The pauses double, so that a node that stays away does not fill the history.
    fn is_search_due(&self) -> bool {
        let since_ms = self.state().since_ms;
        let pause_ms = since_ms.saturating_sub(self.context.alerts.first().map_or(0, |alert| alert.at_ms));
        self.context.incomplete.contains(&self.number) && self.now_ms >= since_ms + pause_ms.min(SEARCH_AGAIN_MS)
    }

    /// True if the step puts strangers out, and one has got into this user's account again.
    fn is_entered_since(&self, user: &String, since_ms: u64) -> bool {
        let results = self.context.values.iter().filter(|(name, _)| name.rsplit('.').next() == Some(STRANGER_LOGINS));
        let time_ms =
            |login: &String| login.strip_prefix(user)?.strip_prefix(' ')?.split(' ').next()?.parse::<u64>().ok();
        let names_user =
            |alert: &&Arc<AlertFacts>| alert.values.get("alert.entered").is_some_and(|all| all.contains(user));
        let alerted = self.context.alerts.iter().filter(names_user).map(|alert| alert.at_ms);
        matches!(self.step().verb, Verb::SessionKill | Verb::PasswordForceReset)
            && results.flat_map(|(_, logins)| logins).filter_map(time_ms).chain(alerted).any(|at_ms| at_ms > since_ms)
    }

    /// A search follows the addresses of the alerts.
    fn named_targets(&self) -> &[String] {
        static ADDRESSES: LazyLock<[String; 1]> = LazyLock::new(|| ["$alert.networks".to_owned()]);
        let step = self.step();
        if step.verb == Verb::SearchPivot && step.targets.is_empty() { &*ADDRESSES } else { &step.targets }
    }

    /// The time of the last alert that names the target. 0 if an earlier step has found it.
    fn last_alert_ms(&self, target: &String) -> u64 {
        let names: Vec<&str> = self.named_targets().iter().filter_map(|text| text.strip_prefix('$')).collect();
        let has_target = |alert: &&Arc<AlertFacts>| {
            names.iter().any(|name| alert.values.get(*name).is_some_and(|all| all.contains(target)))
        };
        self.context.alerts.iter().filter(has_target).map(|alert| alert.at_ms).max().unwrap_or(0)
    }

    fn is_undo_due(&self) -> bool {
        self.state().undo_ms.is_some_and(|undo_ms| self.now_ms >= undo_ms || self.context.false_alarm)
    }

    fn begin_or_skip(&self) -> Option<Decision> {
        let needs = self.step().needs.iter().map(|need| &self.run.steps[*need]);
        if !needs.clone().all(record::Step::is_over) {
            let has_failed = |need: &usize| self.has_failed(*need);
            return self.step().needs.iter().any(has_failed).then(|| self.skip(SkipReason::Needs));
        }
        // A failed attempt that will be repeated is not over yet.
        if self.step().needs.iter().any(|need| self.run.steps[*need].status == StepStatus::Failed) {
            return self.step().needs.iter().any(|need| self.has_failed(*need)).then(|| self.skip(SkipReason::Needs));
        }
        if self.context.false_alarm || !self.is_needed {
            return Some(self.skip(SkipReason::Condition));
        }
        let targets = self.targets();
        if targets.is_empty() && !self.step().verb.works_without_targets() {
            return Some(self.skip(SkipReason::NoTargets));
        }
        if self.breaks_quorum(&targets) {
            return Some(self.skip(SkipReason::Forbidden));
        }
        let count = u32::try_from(targets.len()).unwrap_or(u32::MAX);
        let approvers = required_approvers(self.playbook, self.step(), &self.context, &targets);
        if approvers == 0 || self.is_decided(approvers, &targets) {
            return Some(self.begin(count));
        }
        let until_ms = self.now_ms.saturating_add(self.step().approval_timeout_ms);
        Some(Decision::Propose(RunCommand::Ask { step: self.number, approvers, targets: count, until_ms }))
    }

    fn has_failed(&self, number: usize) -> bool {
        let state = &self.run.steps[number];
        state.status == StepStatus::Failed && state.attempt >= self.playbook.steps[number].attempts
    }

    /// True if people have approved the step for other addresses of the attack. Users, and networks that many share, are
    /// decided by name.
    fn is_decided(&self, approvers: u8, targets: &[String]) -> bool {
        let is_shared = |target: &String| self.context.shared.contains(target) || is_wide(target);
        acts_on_networks(self.step().verb)
            && self.state().approved.len() >= usize::from(approvers)
            && !targets.iter().any(is_shared)
    }

    /// Isolating two nodes at once is too much, even if each of them alone is dispensable.
    fn breaks_quorum(&self, targets: &[String]) -> bool {
        let removes = matches!(self.step().verb, Verb::NodeIsolate | Verb::NodeRemove);
        removes && (targets.len() > 1 || targets.iter().any(|node| !self.context.dispensable.contains(node)))
    }

    fn begin(&self, targets: u32) -> Decision {
        let step = self.number;
        let attempt = self.state().attempt + 1;
        let timeout_ms = self.step().timeout_ms;
        Decision::Propose(RunCommand::Begin { step, attempt, targets, timeout_ms })
    }

    fn skip(&self, why: SkipReason) -> Decision {
        Decision::Propose(RunCommand::Skip { step: self.number, why })
    }

    fn fail_attempt(&self) -> Decision {
        let step = self.number;
        let attempt = self.state().attempt;
        Decision::Propose(RunCommand::End { step, attempt, done: false, undo_ms: None, detail: Sealed::new() })
    }

    fn undo(&self, attempt: u8) -> Decision {
        Decision::Propose(RunCommand::BeginUndo { step: self.number, attempt })
    }

    fn execute(&self, attempt: u8, undo: bool) -> Decision {
        Decision::Execute(self.effect(attempt, undo))
    }

    fn effect(&self, attempt: u8, undo: bool) -> PlaybookEffect {
        let incident = self.context.incident;
        let playbook = self.playbook.id.clone();
        let step = self.number;
        let covered = self.context.covered.get(&self.number).filter(|_| undo);
        let mut targets = covered.map_or_else(|| self.targets(), |covered| covered.keys().cloned().collect());
        if covered.is_none() {
            // Keep to the approved number of targets: the context may have grown since.
            targets.truncate(self.state().targets as usize);
        }
        let args = self.step().args.iter().map(|(key, values)| (key.clone(), resolve(values, &self.context))).collect();
        let action = Action { verb: self.step().verb, targets, args, verify: self.step().verify.clone() };
        PlaybookEffect {
            key: EffectKey { incident, playbook, step, attempt, undo },
            action,
            drill: self.context.drill,
            ttl_ms: self.step().ttl_ms,
        }
    }
}

/// The number of approvals that a step needs for these targets.
pub(super) fn required_approvers(
    playbook: &Playbook,
    step: &PlaybookStep,
    context: &Context,
    targets: &[String],
) -> u8 {
    let limits = step.verb.limits();
    let count = targets.len() as u64;
    let mut needed = step.approvers;
    let is_free = step.is_urgent && step.costs_owner_nothing();
    if count > limits.automatic_targets && !is_free || (limits.automatic_targets == 0 && limits.approvers > 0) {
        needed = needed.max(limits.approvers);
    }
    // Ending all sessions of an app is as grave as freezing it.
    if step.verb == Verb::SessionKill && step.args.get("scope").is_some_and(|scope| scope.iter().any(|it| it == "app"))
    {
        needed = needed.max(2);
    }
    let share = count as f64 / context.users.max(1) as f64;
    let too_many = limits.affects_users && count > playbook.max_users;
    let large_share = limits.affects_users && share > playbook.max_share && count > 1;
    let hits_many = |target: &String| is_shared_for(step.verb, context, target) || is_wide(target);
    let is_crowded = acts_on_networks(step.verb) && targets.iter().any(hits_many);
    let grave = !limits.harmless && context.level.is_some_and(|level| level < playbook.max_level_auto);
    if too_many || is_crowded || (!step.is_urgent && (large_share || grave)) {
        needed = needed.max(1);
    }
    // An operator who works alone can finish an incident. The gates of the operator's own playbooks stay as written.
    context.officers.filter(|_| playbook.signer.is_none()).map_or(needed, |officers| needed.min(officers.max(1)))
}

/// True if the step would restrict several people at the address. A proof of work restricts nobody.
fn is_shared_for(verb: Verb, context: &Context, target: &String) -> bool {
    matches!(verb, Verb::NetBlock | Verb::NetThrottle) && context.shared.contains(target)
}

fn acts_on_networks(verb: Verb) -> bool {
    matches!(verb, Verb::NetBlock | Verb::NetChallenge | Verb::NetThrottle)
}

/// True for a network that is larger than a /24, or a /48 of IPv6.
fn is_wide(target: &str) -> bool {
    match target.parse::<ipnet::IpNet>() {
        Ok(ipnet::IpNet::V4(network)) => network.prefix_len() < 24,
        Ok(ipnet::IpNet::V6(network)) => network.prefix_len() < 48,
        // A single address.
        Err(_) => target.parse::<std::net::IpAddr>().is_err(),
    }
}

/// Replaces `$name` by its values. Each value appears once.
pub(super) fn resolve(texts: &[String], context: &Context) -> Vec<String> {
    let mut resolved: Vec<String> = Vec::new();
    for text in texts {
        let named = text.strip_prefix('$').map(|name| context.values.get(name).cloned().unwrap_or_default());
        for one in named.unwrap_or_else(|| vec![text.clone()]) {
            if !resolved.contains(&one) {
                resolved.push(one);
            }
        }
    }
    resolved
}

pub(super) fn look_up<'c>(context: &'c Context, name: &str) -> Option<ConditionValue<'c>> {
    if name == "incident.level" {
        return context.level.map(|level| ConditionValue::Text(Cow::Borrowed(level.name())));
    }
    look_up_in(&context.numbers, &context.values, name)
}

fn look_up_in<'c>(
    numbers: &BTreeMap<String, f64>,
    values: &'c BTreeMap<String, Vec<String>>,
    name: &str,
) -> Option<ConditionValue<'c>> {
    let number = numbers.get(name).copied().map(ConditionValue::Number);
    number.or_else(|| values.get(name)?.first().map(|text| ConditionValue::Text(Cow::Borrowed(text.as_str()))))
}
