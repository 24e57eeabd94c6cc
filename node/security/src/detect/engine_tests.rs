//! Tests of the engine that hold for all rules. Each rule is tested by its traces.

use std::sync::Arc;

use proptest::prelude::{any, proptest};

use super::alert::AlertStanding;
use super::{Alert, DetectionDelta, Field, Kind, Mute, RuleEngine, Ruleset, Signal, SignalFacts, trace};

fn shipped() -> Arc<Ruleset> {
    Arc::new(Ruleset::shipped())
}

fn rules(text: &str) -> Arc<Ruleset> {
    Arc::new(Ruleset::parse("test.toml", text).unwrap())
}

fn from_ip(ip: &str, subject: &str) -> SignalFacts {
    let reason = Some("wrong_password".into());
    SignalFacts {
        app: Some("main".into()),
        subject: Some(subject.into()),
        ip: ip.parse().ok(),
        reason,
        ..SignalFacts::default()
    }
}

fn failure(at_ms: u64, ip: &str, subject: &str) -> Signal {
    Signal::new(at_ms, Kind::LoginFailure, from_ip(ip, subject))
}

fn fired(alerts: &[Alert], rule: &str) -> usize {
    alerts.iter().filter(|alert| alert.rule == rule).count()
}

#[test]
fn every_exception_of_a_shipped_rule_can_come_true() {
    for rule in &Ruleset::shipped().rules {
        assert_eq!(rule.unreachable_flags(), [], "{}: none of its signals has these flags", rule.id);
    }
}

#[test]
fn every_shipped_rule_does_what_its_traces_say() {
    let errors = trace::check(&shipped(), &trace::SHIPPED);
    let lines: Vec<_> = errors.iter().map(ToString::to_string).collect();
    assert!(lines.is_empty(), "\n{}", lines.join("\n"));
}

#[test]
fn a_trace_that_shows_something_else_is_found_and_so_is_a_rule_without_traces() {
    let rules = rules(ONE_RULE);
    let case = |fires| {
        format!(
            "[[case]]\nrule='X'\nshows='positive'\nfires={fires}\nwith={{ip='1.2.3.4'}}\nsteps=[{{on='login_failure',times=3,every='1s'}}]"
        )
    };
    let errors = trace::check(&rules, &[("t", &case(0))]);
    assert!(matches!(errors[0], trace::TraceError::Fired { fired: 1, wanted: 0, .. }), "{errors:?}");
    let errors = trace::check(&rules, &[("t", &case(1))]);
    assert!(
        matches!(errors.as_slice(), [trace::TraceError::Missing { .. }, trace::TraceError::Missing { .. }]),
        "{errors:?}"
    );
}

const ONE_RULE: &str = "version = 7\n[[rule]]\nid='X'\ntitle='x'\ncategory='NA'\nlevel='IV'\nconfidence=0.5\non=['login_failure']\n\
                        group_by=['ip']\nwindow='1m'\ncontain=[{action='net.throttle',ttl='15m'}]\n[[rule.test]]\ntype='event_count'\nat_least=3\n";

#[test]
fn an_attack_over_three_nodes_is_seen_though_none_of_them_sees_enough() {
    let rules = shipped();
    let mut nodes: Vec<_> = (0..3).map(|_| RuleEngine::new(Arc::clone(&rules))).collect();
    let mut coordinator = RuleEngine::correlator(rules);
    for n in 0..27_u64 {
        let node = &mut nodes[n as usize % 3];
        let alerts = node.observe(&failure(1_000_000 + n * 20_000, "198.51.100.1", &format!("u{n}")));
        assert_eq!(fired(&alerts, "A03.ip"), 0, "one node sees nine accounts at most");
    }
    let deltas: Vec<DetectionDelta> = nodes.iter_mut().map(RuleEngine::take_delta).collect();
    let (alerts, all) = coordinator.merge(&deltas);
    assert_eq!((fired(&alerts, "A03.ip"), all), (1, Ok(())));
    let alert = alerts.iter().find(|alert| alert.rule == "A03.ip").unwrap();
    assert_eq!(alert.key, [(Field::Ip, "198.51.100.1".to_owned())]);
    assert!(alert.values.len() >= 20 && alert.values.iter().all(|name| name.starts_with('u')), "{:?}", alert.values);
    // The nodes get the coordinator's alert and evaluate the rules that follow from it.
    let mut facts = from_ip("198.51.100.1", "victim");
    facts.reason = None;
    assert_eq!(fired(&nodes[1].on_alert(alert), "A05.ip"), 0);
    let alerts = nodes[1].observe(&Signal::new(1_600_000, Kind::LoginSuccess, facts));
    assert_eq!(fired(&alerts, "A05.ip"), 1);
    assert_eq!(nodes[0].take_delta().keys, [], "a delta is taken once");
}

#[test]
fn a_delta_of_other_rules_is_left_out_and_said() {
    let mut node = RuleEngine::new(rules(&ONE_RULE.replace("group_by", "scope='cluster'\ngroup_by")));
    let mut coordinator = RuleEngine::correlator(shipped());
    for n in 0..3 {
        node.observe(&failure(n, "198.51.100.1", "u"));
    }
    let delta = node.take_delta();
    assert_eq!(delta.keys.len(), 1);
    let (alerts, all) = coordinator.merge(&[delta]);
    assert!(alerts.is_empty() && all.is_err());
}

#[test]
fn a_rule_on_trial_and_a_muted_one_are_counted_and_nothing_follows() {
    let shadow = rules(&ONE_RULE.replace("window='1m'", "window='1m'\nshadow=true"));
    let mut engine = RuleEngine::new(shadow);
    let standing = |engine: &mut RuleEngine, from_ms: u64| {
        let alerts: Vec<_> =
            (0..3_u64).flat_map(|n| engine.observe(&failure(from_ms + n, "198.51.100.1", "u"))).collect();
        alerts.iter().map(|alert| alert.standing).collect::<Vec<_>>()
    };
    assert_eq!(standing(&mut engine, 1), [AlertStanding::Shadow]);
    let mut engine = RuleEngine::new(rules(ONE_RULE));
    let rule = "X".to_owned();
    let owner = "ops".to_owned();
    let reason = "load test".to_owned();
    engine.set_mutes([Mute { rule, value: Some("198.51.100.1".to_owned()), owner, reason, until_ms: 100_000 }]);
    assert_eq!(standing(&mut engine, 1), [AlertStanding::Muted]);
    assert_eq!(standing(&mut engine, 200_000), [AlertStanding::Active], "the mute has ended");
    let (_, stats) = engine.stats().remove(0);
    assert_eq!((stats.alerts, stats.muted, stats.signals), (1, 1, 6));
}

#[test]
fn containment_grows_with_repetition_and_starts_anew_after_quiet() {
    let mut engine = RuleEngine::new(rules(ONE_RULE));
    let mut ttl = |from_ms: u64| {
        let alerts: Vec<_> =
            (0..3_u64).flat_map(|n| engine.observe(&failure(from_ms + n, "198.51.100.1", "u"))).collect();
        alerts.into_iter().map(|alert| (alert.repeats, alert.contain[0].ttl_ms)).collect::<Vec<_>>()
    };
    let minutes = |minutes: u64| Some(minutes * 60_000);
    assert_eq!(ttl(1), [(0, minutes(15))]);
    assert_eq!(ttl(30_000), [], "within the cool-down");
    assert_eq!(ttl(70_000), [(1, minutes(30))]);
    assert_eq!(ttl(140_000), [(2, minutes(60))]);
    assert_eq!(ttl(200_000_000), [(0, minutes(15))]);
}

#[test]
fn an_allow_list_takes_its_signals_out_until_it_ends() {
    let allow =
        "[[allow]]\nrules=['X']\nnetworks=['198.51.100.0/24']\nowner='ops'\nreason='our office'\nuntil=1970-01-02\n";
    let mut engine = RuleEngine::new(rules(&format!("{ONE_RULE}{allow}")));
    let mut alerts = |from_ms: u64, ip| (0..3_u64).flat_map(|n| engine.observe(&failure(from_ms + n, ip, "u"))).count();
    assert_eq!((alerts(1, "198.51.100.1"), alerts(1, "203.0.113.1"), alerts(90_000_000, "198.51.100.1")), (0, 1, 1));
}

#[test]
fn a_flood_of_keys_makes_a_rule_forget_and_not_grow() {
    let mut engine = RuleEngine::new(rules(ONE_RULE));
    let ip = |n: u32| SignalFacts { ip: Some(std::net::Ipv4Addr::from(n).into()), ..SignalFacts::default() };
    let keys = u32::try_from(chat::limits::DETECT_STATE).unwrap() * 2;
    for n in 0..keys {
        engine.observe(&Signal::new(1_000, Kind::LoginFailure, ip(n)));
    }
    let (_, stats) = engine.stats().remove(0);
    assert!(stats.keys <= chat::limits::DETECT_STATE && stats.evicted >= u64::from(keys / 2), "{stats:?}");
    // The keys used last are kept.
    let alerts: usize = (0..3).map(|_| engine.observe(&Signal::new(1_001, Kind::LoginFailure, ip(5))).len()).sum();
    assert_eq!(alerts, 1);
}

#[test]
fn verdicts_make_a_rules_precision() {
    let mut engine = RuleEngine::new(rules(ONE_RULE));
    assert_eq!(engine.stats()[0].1.precision(), None);
    for right in [true, true, false, true] {
        engine.record_verdict("X", right);
    }
    assert_eq!(engine.stats()[0].1.precision(), Some(0.75));
}

#[test]
fn a_slip_in_a_table_is_named_with_its_line_and_what_was_meant() {
    let error = |from: &str, to: &str| Ruleset::parse("r.toml", &ONE_RULE.replace(from, to)).unwrap_err().to_string();
    assert_eq!(
        error("at_least", "atleast"),
        "r.toml:14:1: unknown field `atleast`, expected one of `type`, `on`, `where`, `of`, `at_least`, `capacity`, `refill`, \
         `part`, `below`, `above`, `steps`, `learn_events`, `learn_for`, `over_kmh`, `over_km`; did you mean `at_least`?"
    );
    assert!(error("login_failure", "login_failed").contains("did you mean `login_failure`?"));
    assert!(error("at_least=3", "at_least=0").contains("rule X: a test needs `at_least`"));
    assert!(error("at_least=3", "at_least=3\nrefill='1s'").contains("`refill` does not apply"));
    assert!(error("window='1m'", "window='1m'\nwhere=['colour is red']").contains("unknown name \"colour\""));
    assert!(
        Ruleset::parse("r", &format!("{ONE_RULE}{}", &ONE_RULE[12..])).unwrap_err().message.contains("two rules X")
    );
}

proptest! {
    #[test]
    fn no_text_makes_the_parser_panic(text in "(\\PC|\n){0,200}", cut in any::<proptest::sample::Index>()) {
        let _ = Ruleset::parse("x", &text);
        let mut shipped = super::file::SHIPPED.to_owned();
        let at = (0..=cut.index(shipped.len())).rev().find(|at| shipped.is_char_boundary(*at)).unwrap();
        shipped.insert_str(at, &text);
        let _ = Ruleset::parse("x", &shipped);
    }

    #[test]
    fn the_same_signals_give_the_same_alerts(picks in proptest::collection::vec((0_u64..5_000, 0..4_u8, 0..30_u8), 0..300)) {
        // Reading the rules takes longer than judging the signals.
        static RULES: std::sync::LazyLock<Arc<Ruleset>> = std::sync::LazyLock::new(shipped);
        let run = || {
            let mut engine = RuleEngine::new(RULES.clone());
            let mut at_ms = 0;
            let mut alerts = Vec::new();
            for (step, ip, subject) in &picks {
                at_ms += step;
                alerts.extend(engine.observe(&failure(at_ms, &format!("198.51.100.{ip}"), &format!("u{subject}"))));
            }
            (alerts, engine.take_delta())
        };
        assert_eq!(run(), run());
    }
}
