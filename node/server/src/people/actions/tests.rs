use std::collections::{BTreeMap, BTreeSet};

use chat::containment::{Contained, LoginScope};
use security::playbook::{Action, Context, EffectKey, PlaybookEffect, Verb, dry_run, shipped};
use security::response::ActionError;

use super::core::{plan_step, unsupported_reason};
use crate::people::actions::rehearsal::Rehearsal;

fn context() -> Context {
    let values = [
        ("alert.app", "main"),
        ("alert.other_app", "shop"),
        ("alert.subjects", "eve"),
        ("alert.staff", "eve"),
        ("alert.values", "eve"),
        ("alert.devices", "phone"),
        ("alert.sessions", "a1b2c3"),
        ("alert.networks", "203.0.113.0/24"),
        ("alert.groups", "g:0192f0c1-7b7e-7cc3-9a52-6f1d8c1c0001"),
        ("alert.keys", "k1"),
        ("alert.node", "3"),
        ("alert.objects", "com.example.fake"),
        ("alert.tags", "t1"),
        ("alert.case", "17"),
        ("trace.cidrs", "203.0.113.9"),
        ("trace.subjects", "mallory"),
    ];
    let values = values.map(|(name, value)| (name.to_owned(), vec![value.to_owned()]));
    Context { incident: 1, values: values.into(), users: 1_000, drill: true, ..Context::default() }
}

fn effect(verb: Verb, targets: &[&str], args: &[(&str, &str)]) -> PlaybookEffect {
    let args = args.iter().map(|(name, value)| ((*name).to_owned(), vec![(*value).to_owned()]));
    let targets = targets.iter().map(|target| (*target).to_owned()).collect();
    PlaybookEffect {
        key: EffectKey { incident: 1, playbook: "pb.test".to_owned(), step: 2, attempt: 1, undo: false },
        action: Action { verb, targets, args: args.collect::<BTreeMap<_, _>>(), verify: None },
        drill: true,
        ttl_ms: Some(60_000),
    }
}

/// Every step of the playbooks is supported, or the error explains why not.
#[test]
fn each_step_of_the_shipped_playbooks_is_carried_out_or_named_as_not_there() {
    let context = context();
    let rehearsal = Rehearsal::default();
    let mut absent = BTreeSet::new();
    let playbooks = shipped();
    for playbook in &playbooks {
        for (number, (step, preview)) in playbook.steps.iter().zip(dry_run(playbook, &context)).enumerate() {
            let resolve = |text: &String| match text.strip_prefix('$') {
                Some(name) => context.values.get(name).cloned().unwrap_or_default(),
                None => vec![text.clone()],
            };
            let args = step.args.iter().map(|(name, values)| (name.clone(), values.iter().flat_map(resolve).collect()));
            let action =
                Action { verb: step.verb, targets: preview.targets, args: args.collect(), verify: step.verify.clone() };
            let key = EffectKey {
                incident: 1,
                playbook: playbook.id.clone(),
                step: u16::try_from(number).unwrap(),
                attempt: 1,
                undo: false,
            };
            let effect = PlaybookEffect { key, action, drill: true, ttl_ms: step.ttl_ms };
            let carried = rehearsal.carry(&effect, &context);
            let missing = unsupported_reason(step.verb);
            match missing {
                None => assert!(carried.is_ok(), "{} {}: {carried:?}", playbook.id, step.id),
                Some(why) => {
                    let ActionError(message) = carried.unwrap_err();
                    assert!(message.contains(why), "{message}");
                    absent.insert(step.verb.name());
                }
            }
        }
    }
    let elsewhere = [
        "evidence.snapshot",
        "search.pivot",
        "notify.user",
        "notify.announce",
        "notify.controller",
        "page",
        "report.draft",
        "task.create",
    ];
    let absent: BTreeSet<&str> = absent.into_iter().filter(|verb| !elsewhere.contains(verb)).collect();
    assert_eq!(absent, BTreeSet::new(), "unsupported steps");
}

#[test]
fn a_step_on_the_stage_is_done_once_and_taken_back() {
    let context = context();
    let rehearsal = Rehearsal::default();
    let lock = effect(Verb::AccountLock, &["eve", "shop/mallory"], &[]);
    for attempt in 1..=2 {
        let again = PlaybookEffect { key: EffectKey { attempt, ..lock.key.clone() }, ..lock.clone() };
        assert!(rehearsal.carry(&again, &context).is_ok());
        assert_eq!(rehearsal.containments().len(), 2);
    }
    assert!(rehearsal.containments().iter().all(|(_, by)| by == "incident 1, pb.test, step 2"));
    let undo = PlaybookEffect { key: EffectKey { undo: true, ..lock.key.clone() }, ..lock };
    assert!(rehearsal.carry(&undo, &context).is_ok() && rehearsal.containments().is_empty());
}

#[test]
fn of_two_devices_that_use_one_token_none_is_believed() {
    let kill = effect(Verb::SessionKill, &["a1b2c3"], &[("scope", "token_family")]);
    let ended = |devices: &[&str]| {
        let mut context = context();
        let rehearsal = Rehearsal::default();
        context.values.insert("alert.devices".to_owned(), devices.iter().map(|name| (*name).to_owned()).collect());
        rehearsal.carry(&kill, &context).unwrap();
        match rehearsal.containments().remove(0).0 {
            Contained::LoginsEnded { whose, .. } => whose,
            other => panic!("{other:?}"),
        }
    };
    assert!(matches!(ended(&["phone"]), LoginScope::Device(..)));
    assert!(matches!(ended(&["phone", "laptop"]), LoginScope::User(..)));
}

#[test]
fn what_cannot_be_read_is_done_for_no_user() {
    let context = context();
    let refused = |verb, targets: &[&str], args: &[(&str, &str)]| {
        plan_step(&effect(verb, targets, args), &context).unwrap_err().0
    };
    assert!(refused(Verb::AccountLock, &["eve", "no:user"], &[]).contains("no:user"));
    assert!(refused(Verb::NetBlock, &["10.0.0.0/8"], &[]).contains("too wide"));
    assert!(refused(Verb::NetBlock, &["here"], &[]).contains("not an address"));
    assert!(refused(Verb::SessionKill, &["eve"], &[("scope", "all")]).contains("scope"));
    assert!(refused(Verb::TenantFreeze, &["main"], &[("what", "some")]).contains("writes, logins or all"));
    assert!(refused(Verb::NodeIsolate, &["three"], &[]).contains("number"));
    assert!(refused(Verb::AccountLock, &[], &[]).contains("no target"));
    let no_app = plan_step(&effect(Verb::AccountLock, &["eve"], &[]), &Context::default()).unwrap_err().0;
    assert!(no_app.contains("app/name"), "{no_app}");
}
