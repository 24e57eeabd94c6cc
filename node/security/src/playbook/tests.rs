//! Playbooks are read, signed, decided and executed against the replicated state, with coordinators that are lost
//! between any two steps.

use std::collections::{BTreeMap, BTreeSet};

use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use base64::Engine as _;
use chat::command::{ClusterCommand, Command, EntryBatch, Outcome};
use chat::incident::{Alarm, Category, IncidentCommand, Initiator, Level, RunCommand, Sealed, SkipReason, StepStatus};
use chat::state::memory::MemoryState;
use chat::state::{query, record};
use proptest::prelude::{any, proptest};

use super::file::PlaybookStep;
use super::sign::signing_input;
use super::*;
use crate::detect::Ruleset;

/// The metadata shard with one incident, and the executed effects.
struct Stage {
    state: MemoryState,
    index: u64,
    now_ms: u64,
    playbook: Playbook,
    context: Context,
    /// The number of times that each effect was executed. Outlives coordinators.
    executions: BTreeMap<EffectKey, u32>,
    /// Effects of the present coordinator.
    executed: BTreeSet<EffectKey>,
    fails: BTreeSet<(String, u8)>,
}

impl Stage {
    fn new(playbook: Playbook, context: Context) -> Self {
        let mut stage = Self {
            state: MemoryState::default(),
            index: 0,
            now_ms: 1_000_000,
            playbook,
            context: Context { incident: 1, ..context },
            executions: BTreeMap::new(),
            executed: BTreeSet::new(),
            fails: BTreeSet::new(),
        };
        let found = ClusterCommand::FoundAt {
            cluster: "c".to_owned(),
            shards: 4,
            stream_epoch: 1,
            nodes: vec![(1, "one:1".to_owned())],
            level: chat::level::NEWEST,
        };
        stage.commit(found);
        let alarm = Alarm {
            correlation: [1; 16],
            rule: "A08.device".to_owned(),
            category: Category::NetworkAttack,
            level: Level::III,
            at_ms: 1,
            subjects: 1,
            drill: false,
            detail: Sealed::from_static(b"sealed"),
        };
        stage.incident(IncidentCommand::Raise { alarm });
        let version = stage.playbook.version;
        let digest = stage.playbook.digest;
        let steps = u16::try_from(stage.playbook.steps.len()).unwrap();
        assert!(stage.run(RunCommand::Start { version, digest, steps, by: Initiator::Machine }));
        stage
    }

    fn commit(&mut self, command: ClusterCommand) -> Outcome {
        self.index += 1;
        let batch = EntryBatch { time_ms: self.now_ms, commands: vec![Command::Cluster(command)] };
        self.state.apply(self.index, &batch).outcomes.remove(0)
    }

    fn incident(&mut self, command: IncidentCommand) -> Outcome {
        self.commit(ClusterCommand::Incident { command: Box::new(command) })
    }

    /// Returns true if the command was applied for the first time.
    fn run(&mut self, command: RunCommand) -> bool {
        let playbook = self.playbook.id.clone();
        let outcome = self.incident(IncidentCommand::Run { incident: 1, playbook, command: command.clone() });
        assert!(!matches!(outcome, Outcome::Rejected(_)), "{command:?}: {outcome:?}");
        matches!(outcome, Outcome::Applied { duplicate: false, .. })
    }

    fn run_state(&self) -> record::Run {
        query::incident_runs(&self.state, 1).unwrap().remove(0).1
    }

    fn step(&self, id: &str) -> record::Step {
        let at = self.playbook.steps.iter().position(|step| step.id == id).unwrap();
        self.run_state().steps[at].clone()
    }

    /// Acts until nothing is left to do, or until the coordinator is lost after `crash_at` acts.
    fn advance(&mut self, mut crash_at: usize) {
        loop {
            let todo = decide(&self.playbook, &self.run_state(), &self.context, &self.executed, self.now_ms);
            let Some(first) = todo.into_iter().next() else { return };
            if crash_at == 0 {
                self.executed.clear();
                return;
            }
            crash_at -= 1;
            match first {
                Decision::Propose(command) => {
                    self.run(command);
                }
                Decision::Execute(effect) => {
                    // Half of the crashes are here: the effect is executed, but its end is not recorded.
                    self.executed.insert(effect.key.clone());
                    *self.executions.entry(effect.key.clone()).or_default() += 1;
                    if crash_at == 0 {
                        self.executed.clear();
                        return;
                    }
                    crash_at -= 1;
                    let id = self.playbook.steps[usize::from(effect.key.step)].id.clone();
                    let done = !self.fails.contains(&(id, effect.key.attempt));
                    let end = end_command(&self.playbook, &effect.key, done, self.now_ms, Sealed::new());
                    self.run(end);
                }
            }
        }
    }
}

fn context() -> Context {
    let values = [
        ("alert.subjects", "alice"),
        ("alert.sessions", "s1"),
        ("alert.rule", "A08.device"),
        ("alert.networks", "198.51.100.7"),
        ("trace.cidrs", "198.51.100.0/24"),
    ];
    let values = values.map(|(name, value)| (name.to_owned(), vec![value.to_owned()])).into();
    let numbers = [("alert.confidence".to_owned(), 0.95)].into();
    Context { incident: 1, level: Some(Level::III), values, numbers, users: 1_000, ..Context::default() }
}

fn takeover() -> Playbook {
    shipped().into_iter().find(|playbook| playbook.id == "pb.account_takeover").unwrap()
}

const SMALL: &str = "[playbook]\nid='pb.x'\nversion=1\ntitle='x'\ntriggers=['A08']\nmax_level_auto='III'\nowners=['ops']\n\
[limits]\nmax_users=2\nmax_share_of_tenant=1.0\n\
[[step]]\nid='lock'\nphase='contain'\naction='account.lock'\ntargets=['$alert.subjects']\ntimeout='5s'\nretry=1\nttl='1h'\n\
[[step]]\nid='tell'\nphase='notify'\naction='notify.user'\ntargets=['$alert.subjects']\ntimeout='5s'\nneeds=['lock']\n\
[[step]]\nid='out'\nphase='contain'\naction='node.isolate'\ntargets=['$alert.node']\ntimeout='5s'\n";

fn small() -> Playbook {
    Playbook::built_in("x.toml", SMALL).unwrap()
}

#[test]
fn every_rule_that_ships_is_answered_by_one_playbook() {
    let playbooks = shipped();
    let rules = Ruleset::shipped();
    for rule in &rules.rules {
        let answering = playbooks.iter().filter(|playbook| playbook.is_triggered_by(&rule.id)).count();
        assert_eq!(answering, 1, "{} is answered by {answering} playbooks", rule.id);
    }
    for playbook in &playbooks {
        let collects = playbook.steps.iter().any(|step| step.verb == Verb::EvidenceSnapshot);
        let reviews = playbook.steps.iter().any(|step| step.verb == Verb::TaskCreate);
        assert!(collects && reviews, "{} ends without evidence or review", playbook.id);
    }
}

#[test]
fn a_dry_run_resolves_and_nothing_else() {
    let preview = dry_run(&takeover(), &context());
    let kill = &preview[0];
    assert_eq!(
        (kill.verb, &kill.targets[..], kill.approvers, kill.holds),
        (Verb::SessionKill, &["s1".to_owned()][..], 0, true)
    );
    let block = preview.iter().find(|step| step.step == "block").unwrap();
    assert_eq!((block.approvers, block.ttl_ms), (1, Some(3_600_000)));
    let nothing = dry_run(&takeover(), &Context::default());
    assert_eq!(nothing[0].unknown, ["$alert.sessions"]);
    assert!(nothing.iter().all(|step| step.targets.is_empty()));
}

#[test]
fn a_coordinator_lost_between_any_two_steps_leaves_each_done_once() {
    for crash_at in 0..60 {
        let mut context = context();
        // With this rule, each step is needed.
        context.values.insert("alert.rule".to_owned(), vec!["A05.ip".to_owned()]);
        context.values.insert("alert.entered".to_owned(), vec!["alice".to_owned()]);
        let mut stage = Stage::new(takeover(), context);
        stage.advance(crash_at);
        // Another coordinator takes over.
        stage.advance(usize::MAX);
        let run = stage.run_state();
        let gated = ["block", "reset"];
        assert_eq!(gated.map(|id| stage.step(id).status), [StepStatus::Asking; 2], "they wait for approval");
        for (step, at) in stage.playbook.steps.iter().zip(&run.steps).filter(|(step, _)| !gated.contains(&&*step.id)) {
            assert_eq!((at.status, at.attempt), (StepStatus::Done, 1), "{} after {crash_at}", step.id);
        }
        // The new coordinator may have executed the running effect again with the same key. It counts once.
        assert_eq!(stage.executions.len(), run.steps.len() - gated.len());
        assert!(stage.executions.values().filter(|times| **times > 1).count() <= 1, "{:?}", stage.executions);
    }
}

#[test]
fn what_was_done_is_taken_back_when_its_time_is_over_or_when_it_was_for_nothing() {
    let mut stage = Stage::new(small(), context());
    stage.advance(usize::MAX);
    assert_eq!(stage.step("lock").status, StepStatus::Done);
    stage.now_ms += 3_599_999;
    stage.advance(usize::MAX);
    assert_eq!(stage.step("lock").status, StepStatus::Done);
    stage.now_ms += 1;
    stage.advance(usize::MAX);
    assert_eq!(stage.step("lock").status, StepStatus::Undone);
    assert_eq!(stage.executions.keys().filter(|key| key.undo).count(), 1);
    let mut stage = Stage::new(small(), context());
    stage.advance(usize::MAX);
    stage.context.false_alarm = true;
    stage.advance(usize::MAX);
    assert_eq!(stage.step("lock").status, StepStatus::Undone, "a false alarm keeps no user locked out");
}

#[test]
fn an_attempt_that_fails_comes_again_and_what_needs_it_is_passed_over_when_none_is_left() {
    let mut stage = Stage::new(small(), context());
    stage.fails.insert(("lock".to_owned(), 1));
    stage.advance(usize::MAX);
    assert_eq!((stage.step("lock").status, stage.step("lock").attempt), (StepStatus::Done, 2));
    assert_eq!(stage.step("tell").status, StepStatus::Done);
    let mut stage = Stage::new(small(), context());
    stage.fails.extend([("lock".to_owned(), 1), ("lock".to_owned(), 2)]);
    stage.advance(usize::MAX);
    assert_eq!(stage.step("lock").status, StepStatus::Failed);
    assert_eq!(stage.step("tell").status, StepStatus::Skipped(SkipReason::Needs));
}

#[test]
fn an_attempt_of_which_nothing_is_heard_is_over_when_its_time_is() {
    let mut stage = Stage::new(small(), context());
    stage.advance(1);
    assert_eq!(stage.step("lock").status, StepStatus::Running);
    stage.now_ms += 5_000;
    stage.advance(usize::MAX);
    assert_eq!((stage.step("lock").status, stage.step("lock").attempt), (StepStatus::Done, 2));
}

#[test]
fn more_than_the_limit_waits_for_people_and_goes_no_further_than_they_saw() {
    let three: Vec<_> = ["alice", "bob", "carol"].map(str::to_owned).into();
    let mut crowd = context();
    crowd.values.insert("alert.subjects".to_owned(), three);
    let mut stage = Stage::new(small(), crowd);
    stage.advance(usize::MAX);
    assert_eq!((stage.step("lock").status, stage.step("lock").approvers), (StepStatus::Asking, 1));
    assert!(stage.executions.is_empty(), "{:?}", stage.executions);
    let by = Initiator::Person("kim".to_owned());
    let reason = Sealed::from_static(b"seen");
    stage.run(RunCommand::Answer { step: 0, by, approve: true, reason });
    stage.context.values.get_mut("alert.subjects").unwrap().push("dave".to_owned());
    let todo = decide(&stage.playbook, &stage.run_state(), &stage.context, &stage.executed, stage.now_ms);
    assert!(matches!(todo[0], Decision::Propose(RunCommand::Begin { targets: 3, .. })), "{todo:?}");
    stage.advance(1);
    let todo = decide(&stage.playbook, &stage.run_state(), &stage.context, &stage.executed, stage.now_ms);
    let Decision::Execute(effect) = &todo[0] else { panic!("{todo:?}") };
    assert_eq!(effect.action.targets, ["alice", "bob", "carol"]);
    // The other step gets no approval in time.
    let mut stage = Stage::new(small(), stage.context);
    stage.advance(usize::MAX);
    stage.now_ms += 30 * 60 * 1_000;
    stage.advance(usize::MAX);
    assert_eq!(stage.step("lock").status, StepStatus::Skipped(SkipReason::NotApproved));
}

#[test]
fn people_are_asked_again_if_the_step_would_act_on_a_target_that_they_have_not_read() {
    let three: Vec<_> = ["bob", "carol", "dave"].map(str::to_owned).into();
    let mut crowd = Context { widen_after_ms: Some(0), ..context() };
    crowd.values.insert("alert.subjects".to_owned(), three);
    let mut stage = Stage::new(small(), crowd);
    stage.advance(usize::MAX);
    assert_eq!((stage.step("lock").status, stage.step("lock").targets), (StepStatus::Asking, 3));
    let by = Initiator::Person("kim".to_owned());
    stage.context.values.get_mut("alert.subjects").unwrap().insert(0, "alice".to_owned());
    stage.run(RunCommand::Answer { step: 0, by, approve: true, reason: Sealed::from_static(b"seen") });
    stage.advance(usize::MAX);
    let asked = stage.step("lock");
    assert_eq!((asked.status, asked.targets, asked.approved.len()), (StepStatus::Asking, 4, 0));
    assert!(stage.executions.is_empty(), "{:?}", stage.executions);
}

#[test]
fn steps_about_personal_data_follow_once_staff_say_that_the_incident_is_about_them() {
    let declared = shipped().into_iter().find(|playbook| playbook.id == "pb.declared").unwrap();
    let values = |category: &str| {
        let named = [("alert.app", "main"), ("incident.category", category)];
        named.map(|(name, value)| (name.to_owned(), vec![value.to_owned()])).into()
    };
    let context = Context { values: values("NA"), widen_after_ms: Some(0), ..Context::default() };
    let mut stage = Stage::new(declared, context);
    stage.advance(usize::MAX);
    assert_eq!(stage.step("announce").status, StepStatus::Skipped(SkipReason::Condition));
    stage.context.values = values("DS");
    stage.advance(usize::MAX);
    assert_eq!(stage.step("announce").status, StepStatus::Asking);
    assert_eq!((stage.step("controller").status, stage.step("pause").status), (StepStatus::Done, StepStatus::Done));
}

#[test]
fn a_grave_incident_waits_for_a_person_where_the_playbook_says_so() {
    let mut stage = Stage::new(small(), Context { level: Some(Level::II), ..context() });
    stage.advance(usize::MAX);
    assert_eq!(stage.step("lock").status, StepStatus::Asking);
}

/// An attack on so many of an app's people, of which each step of the playbook gets all as its targets.
fn attack_on(playbook: &Playbook, victims: u64, users: u64, level: Level) -> Context {
    let names = playbook.steps.iter().flat_map(|step| &step.targets).filter_map(|target| target.strip_prefix('$'));
    let targets = |name: &str| match name {
        "alert.networks" => vec!["198.51.100.7".to_owned()],
        _ => (0..victims).map(|number| format!("user{number}")).collect(),
    };
    let values = names.map(|name| (name.to_owned(), targets(name))).collect();
    Context { level: Some(level), values, users, ..Context::default() }
}

/// The step challenges logins, keeps or puts out devices that an attack has brought, or tells victims without a gate.
fn protects_victims(step: &PlaybookStep) -> bool {
    step.costs_owner_nothing() && step.approvers == 0 && step.verb != Verb::AccountThrottle
}

#[test]
fn shipped_playbooks_protect_victims_at_once_in_an_app_of_any_size() {
    let mut seen = BTreeSet::new();
    for playbook in shipped() {
        for (victims, users) in [(1, 3), (2, 3), (3, 3), (2, 25), (10, 25), (2, 5_000), (1_200, 5_000)] {
            for level in [Level::I, Level::II, Level::III, Level::IV] {
                let previews = dry_run(&playbook, &attack_on(&playbook, victims, users, level));
                for (step, preview) in playbook.steps.iter().zip(previews) {
                    let name = format!("{} {}", playbook.id, step.id);
                    assert_eq!(step.is_urgent, protects_victims(step) || name == "pb.stuffing block", "{name}");
                    if step.is_urgent {
                        assert_eq!(preview.approvers, 0, "{name}: {victims} of {users} at {level:?}");
                        seen.insert(name);
                    }
                }
            }
        }
    }
    assert!(seen.contains("pb.stuffing evict") && seen.contains("pb.account_takeover evict"), "{seen:?}");
}

#[test]
fn an_urgent_step_keeps_the_limits_that_are_no_shares_and_other_steps_keep_all() {
    let text = SMALL.replace("max_share_of_tenant=1.0", "max_share_of_tenant=0.05");
    let approvers = |more: &str, victims, users, level| {
        let playbook = Playbook::built_in("x", &text.replace("needs=", &format!("{more}\nneeds="))).unwrap();
        dry_run(&playbook, &attack_on(&playbook, victims, users, level))[1].approvers
    };
    // The victims, the app's users, the level, and the approvers of a usual step and of an urgent one.
    for (victims, users, level, expected) in [
        (2, 5_000, Level::III, [0, 0]),
        (2, 25, Level::III, [1, 0]),
        (2, 5_000, Level::II, [1, 0]),
        (3, 5_000, Level::III, [1, 1]),
    ] {
        let found = ["", "urgent=true"].map(|more| approvers(more, victims, users, level));
        assert_eq!(found, expected, "{victims} of {users} at {level:?}");
    }
    assert_eq!(approvers("urgent=true\ngate={approvers=2,timeout='1h'}", 1, 5_000, Level::III), 2);
}

#[test]
fn an_operator_who_works_alone_can_approve_every_shipped_step_but_not_his_own_gate_for_two() {
    for playbook in shipped() {
        let context = Context { officers: Some(0), ..attack_on(&playbook, 60, 100, Level::I) };
        assert!(dry_run(&playbook, &context).iter().all(|step| step.approvers <= 1), "{}", playbook.id);
        let own = Playbook { signer: Some("ann".to_owned()), ..playbook.clone() };
        assert_eq!(dry_run(&own, &context), dry_run(&playbook, &Context { officers: None, ..context }));
    }
}

#[test]
fn no_node_is_isolated_where_a_majority_would_be_lost() {
    let node = |dispensable: &[&str]| {
        let mut context = context();
        context.values.insert("alert.node".to_owned(), vec!["2".to_owned()]);
        context.dispensable = dispensable.iter().map(|node| (*node).to_owned()).collect();
        let mut stage = Stage::new(small(), context);
        stage.advance(usize::MAX);
        stage.step("out").status
    };
    assert_eq!(node(&[]), StepStatus::Skipped(SkipReason::Forbidden));
    assert_eq!(node(&["1", "3"]), StepStatus::Skipped(SkipReason::Forbidden));
    assert_eq!(node(&["2"]), StepStatus::Done);
}

#[test]
fn networks_of_mobile_operators_and_wide_ones_wait_for_a_person() {
    let text = SMALL.replace("account.lock", "net.block").replace("'$alert.subjects'", "'$alert.networks'");
    let playbook =
        Playbook::built_in("x", &text.replace("notify.user", "net.block").replace("needs=", "ttl='1h'\nneeds="))
            .unwrap();
    let asks = |network: &str, carriers: &[&str]| {
        let mut context = context();
        context.values.insert("alert.networks".to_owned(), vec![network.to_owned()]);
        context.shared = carriers.iter().map(|network| (*network).to_owned()).collect();
        dry_run(&playbook, &context)[0].approvers
    };
    assert_eq!([asks("198.51.100.0/24", &[]), asks("198.51.0.0/16", &[]), asks("2001:db8::/32", &[])], [0, 1, 1]);
    assert_eq!([asks("198.51.100.7", &[]), asks("198.51.100.7", &["198.51.100.7"])], [0, 1]);
}

#[test]
fn a_step_whose_targets_another_playbook_takes_meanwhile_is_done_and_answers_later_alerts() {
    let mut stage = Stage::new(small(), Context { widen_after_ms: Some(0), ..context() });
    stage.advance(1);
    assert_eq!(stage.step("lock").status, StepStatus::Running);
    stage.context.covered.insert(0, [("alice".to_owned(), stage.now_ms)].into());
    stage.advance(1);
    assert_eq!((stage.step("lock").status, stage.executions.len()), (StepStatus::Done, 0));

    stage.context.values.insert("alert.subjects".to_owned(), vec!["alice".to_owned(), "bob".to_owned()]);
    let next = decide(&stage.playbook, &stage.run_state(), &stage.context, &stage.executed, stage.now_ms);
    assert_eq!(next[0], Decision::Propose(RunCommand::Widen { step: 0 }));

    // The playbook's own lock still ends at its time.
    stage.advance(4);
    let undo_ms = stage.step("lock").undo_ms;
    assert!(undo_ms.is_some());
    stage.context.covered.entry(0).or_default().insert("bob".to_owned(), stage.now_ms);
    stage.context.values.insert("alert.subjects".to_owned(), vec!["cid".to_owned()]);
    stage.advance(2);
    assert_eq!(stage.step("lock").status, StepStatus::Running);
    stage.context.covered.entry(0).or_default().insert("cid".to_owned(), stage.now_ms);
    stage.advance(1);
    assert_eq!((stage.step("lock").status, stage.step("lock").undo_ms), (StepStatus::Done, undo_ms));
}

#[test]
fn a_run_does_not_go_on_with_another_text() {
    let stage = Stage::new(small(), context());
    let other = Playbook::built_in("x", &SMALL.replace("version=1", "version=2")).unwrap();
    assert_eq!(decide(&other, &stage.run_state(), &stage.context, &BTreeSet::new(), 0), []);
}

fn signed(text: &str, signer: &str, key: &Ed25519KeyPair) -> String {
    let signature = base64::engine::general_purpose::STANDARD.encode(key.sign(&signing_input(text)).as_ref());
    text.replacen("[limits]", &format!("signature = \"ed25519:{signer}:{signature}\"\n[limits]"), 1)
}

#[test]
fn a_playbook_from_outside_is_taken_only_with_a_known_signature_that_fits() {
    let key = Ed25519KeyPair::from_seed_unchecked(&[7; 32]).unwrap();
    let public: [u8; 32] = key.public_key().as_ref().try_into().unwrap();
    let signers = Signers::new([("ops".to_owned(), public)]);
    let good = signed(SMALL, "ops", &key);
    assert_eq!(Playbook::signed("x", &good, &signers).unwrap().signer.as_deref(), Some("ops"));
    let why = |text: &str| match Playbook::signed("x", text, &signers).unwrap_err() {
        PlaybookError::Signature { source, .. } => source,
        other => panic!("{other}"),
    };
    let ops = || "ops".to_owned();
    let eve = || "eve".to_owned();
    assert_eq!(why(SMALL), SignatureError::Missing);
    assert_eq!(why(&good.replace("ttl='1h'", "ttl='9h'")), SignatureError::Wrong { signer: ops() });
    assert_eq!(why(&signed(SMALL, "eve", &key)), SignatureError::UnknownSigner { signer: eve() });
    let other = Ed25519KeyPair::from_seed_unchecked(&[8; 32]).unwrap();
    assert_eq!(why(&signed(SMALL, "ops", &other)), SignatureError::Wrong { signer: ops() });
    assert_eq!(why(&signed(&good, "ops", &key)), SignatureError::Several);
    assert_eq!(why(&good.replace("ed25519:ops:", "ed25519:ops")), SignatureError::Form);
    // A change of any bit is detected.
    for at in (0..good.len()).step_by(7) {
        let mut bytes = good.clone().into_bytes();
        bytes[at] ^= 1;
        let Ok(text) = String::from_utf8(bytes) else { continue };
        assert!(Playbook::signed("x", &text, &signers).is_err(), "byte {at}");
    }
}

#[test]
fn a_playbook_that_could_not_be_taken_back_or_never_ends_is_refused() {
    let why = |from: &str, to: &str| Playbook::built_in("x", &SMALL.replace(from, to)).unwrap_err().to_string();
    assert!(why("ttl='1h'", "").contains("needs a `ttl`"));
    assert!(why("needs=['lock']", "ttl='1h'").contains("must not have a `ttl`"));
    assert!(why("retry=1", "needs=['tell']").contains("circular dependency"));
    assert!(why("needs=['lock']", "needs=['lokc']").contains("unknown step"));
    assert!(why("'node.isolate'", "'report.submit'").contains("never automatic"));
    assert!(why("'node.isolate'", "'key.destroy'").contains("never automatic"));
    assert!(why("'node.isolate'", "'node.isolat'").contains("did you mean `node.isolate`?"));
    assert!(why("id='tell'", "id='lock'").contains("two steps"));
    assert!(why("retry=1", "retri=1").contains("did you mean `retry`?"));
    assert!(why("timeout='5s'\nretry", "timeout='0s'\nretry").contains("`timeout`"));
}

proptest! {
    #[test]
    fn no_text_makes_the_parser_panic(text in "(\\PC|\n){0,200}", cut in any::<proptest::sample::Index>()) {
        let at = (0..=cut.index(SMALL.len())).rev().find(|at| SMALL.is_char_boundary(*at)).unwrap();
        let mixed = format!("{}{text}{}", &SMALL[..at], &SMALL[at..]);
        for text in [&text, &mixed] {
            let _ = Playbook::built_in("x", text);
            let _ = Playbook::signed("x", text, &Signers::default());
        }
    }
}
