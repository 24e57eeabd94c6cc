use std::net::IpAddr;

use chat::errors::ErrorCode;
use chat::ids::{AppId, UserId};
use chat::wire::Target;
use cluster::ShardLeader;

use super::super::detect::alert::AlertStanding;
use super::super::record::{LoginResult, Method, Visit};
use super::*;
use crate::addresses::Proxies;
use crate::detect::Kind;
use crate::detect::signal::AsnKind;
use crate::identity::{AuthError, Identity, Refusal, TokenFault};

fn refused(time_ms: u64, user: &str, refusal: Refusal) -> SecurityRecord {
    let visit = Visit {
        app: Some(AppId::new("main").unwrap()),
        user: Some(UserId::new(user).unwrap()),
        session: None,
        ip: IpAddr::from([203, 0, 113, 9]),
        port: 40_000,
        user_agent: String::new(),
        agent: None,
        tls: None,
        network: None,
        new_device: None,
        device: None,
        consented: Default::default(),
    };
    let reason = AuthError::Refused(refusal).to_string();
    let result = LoginResult::Refused { code: ErrorCode::BadCredentials.number(), reason };
    SecurityRecord {
        time_ms,
        node: 1,
        event: SecurityEvent::Login { visit, method: Method::Password, result, tag: None },
    }
}

fn new_detector() -> Detector {
    Detector::new(Arc::new(Ruleset::shipped()), Arc::default(), Proxies::new(&[]))
}

fn rules(alerts: &[Alert]) -> Vec<&str> {
    alerts.iter().map(|alert| alert.rule.as_str()).collect()
}

#[test]
fn who_tries_many_names_is_found_and_who_mistypes_one_is_not() {
    let detector = new_detector();
    let mut hook = detector.hook();
    let mut recorded = Vec::new();
    for n in 0..5 {
        recorded.extend(hook(&refused(n * 1_000, "ann", Refusal::WrongPassword)));
    }
    assert_eq!(recorded, []);
    for n in 0..80 {
        recorded.extend(hook(&refused(10_000 + n * 1_000, &format!("name{n}"), Refusal::UnknownUser)));
    }
    let found = detector.take_alerts();
    assert!(rules(&found).iter().any(|rule| rule.starts_with("A11")), "{found:?}");
    assert_eq!(recorded.len(), found.len(), "what is found is recorded, and looked at");
    assert!(detector.take_alerts().is_empty(), "once");
}

#[test]
fn a_token_that_needs_no_signature_is_found_at_once() {
    let detector = new_detector();
    detector.hook()(&refused(1, "ann", Refusal::Token(TokenFault::Unsigned)));
    assert_eq!(rules(&detector.take_alerts()), ["A09.none"]);
}

#[test]
fn what_sessions_tell_is_judged_and_what_is_too_much_is_counted() {
    let detector = new_detector();
    let identity = Identity { app: AppId::new("main").unwrap(), user: UserId::new("eve").unwrap() };
    let sent = |count| Signal { count, ..signals::of_user(Kind::MessageSent, &identity, IpAddr::from([127, 0, 0, 1])) };
    detector.observe(sent(50));
    assert_eq!(detector.evaluate(), []);
    detector.observe(sent(60));
    assert_eq!(rules(&detector.evaluate()), ["B01.burst"]);
    (0..=limits::DETECT_WAITING).for_each(|_| detector.observe(sent(0)));
    assert_eq!(detector.lost_signals(), 1);
}

#[test]
fn the_same_password_has_the_same_name_under_the_same_key_only() {
    let one = new_detector();
    let other = new_detector();
    assert_ne!(one.tag("secret"), other.tag("secret"));
    other.set_key(one.key().unwrap());
    assert_eq!(one.tag("secret"), other.tag("secret"));
    assert!(one.tag("secret").is_some() && one.tag("secret") != one.tag("Secret"));
}

#[test]
fn a_trial_holds_on_a_node_and_for_a_later_coordinator() {
    let detector = new_detector();
    let mut hook = detector.hook();
    let mut tried = |time_ms| {
        hook(&refused(time_ms, "ann", Refusal::Token(TokenFault::Unsigned)));
        detector.take_alerts().pop().unwrap().standing
    };
    detector.set_trials([("A09.none".to_owned(), true), ("A11".to_owned(), true)].into());
    assert_eq!(tried(1), AlertStanding::Shadow);
    detector.set_coordinator_term(Some(1));
    let names: Vec<_> = (0..60).map(|n| refused(10_000 + n, &format!("name{n}"), Refusal::UnknownUser)).collect();
    let mut other = other_detector();
    names.iter().for_each(|record| drop(other.1(record)));
    other.0.tick(20_000);
    let counted = other.0.unsent_delta(ShardLeader { node: 1, term: 1 }).unwrap();
    let alerts = detector.correlate(&[counted], 20_000, |_| true);
    let standing = |rule| alerts.iter().find(|alert| alert.rule == rule).map(|alert| alert.standing);
    assert_eq!((standing("A11"), standing("A03.ip")), (Some(AlertStanding::Shadow), Some(AlertStanding::Active)));
    detector.set_trials(Trials::new());
    assert_eq!(tried(3_600_000), AlertStanding::Active);
}

#[test]
fn an_attack_over_three_nodes_is_found_though_another_comes_to_coordinate() {
    let nodes = [new_detector(), new_detector(), new_detector()];
    for (n, node) in (0..27).zip(nodes.iter().cycle()) {
        node.hook()(&refused(10_000 + n * 100, &format!("name{n}"), Refusal::UnknownUser));
    }
    nodes.iter().for_each(|node| drop(node.tick(13_000)));
    let found = |coordinator: ShardLeader, told: &[&Detector]| {
        let own = &nodes[coordinator.node as usize];
        own.set_coordinator_term(Some(coordinator.term));
        let counted: Vec<_> = told.iter().filter_map(|node| node.unsent_delta(coordinator)).collect();
        told.iter().for_each(|node| node.mark_sent(coordinator));
        own.correlate(&counted, 13_000, |_| true).iter().any(|alert| alert.rule == "A03.ip")
    };
    let [one, two, three] = &nodes;
    assert!(!found(ShardLeader { node: 0, term: 1 }, &[one, two]), "the third did not get there");
    assert!(found(ShardLeader { node: 2, term: 2 }, &[one, two, three]));
    assert!(!found(ShardLeader { node: 2, term: 2 }, &[one, two, three]), "all counts are sent once");
}

fn other_detector() -> (Detector, Hook) {
    let detector = new_detector();
    let hook = detector.hook();
    (detector, hook)
}

#[test]
fn who_runs_a_network_is_known_by_its_number() {
    let detector = new_detector();
    let of = |asn| {
        let facts = SignalFacts { asn: Some(asn), ..SignalFacts::default() };
        detector.with_network(Signal::new(1, Kind::SignUp, facts)).facts.asn_kind
    };
    assert_eq!((of(9_808), of(16_509), of(64_500)), (Some(AsnKind::Carrier), Some(AsnKind::Hosting), None));
}

#[test]
fn the_same_text_in_many_conversations_has_one_tag_and_no_text() {
    let detector = new_detector();
    let identity = Identity { app: AppId::new("main").unwrap(), user: UserId::new("eve").unwrap() };
    for n in 0..30 {
        let to = Target::User(UserId::new(format!("user{n}")).unwrap());
        let letters = Some("earnadayfromhome".into());
        detector.observe_message(
            &identity,
            [127, 0, 0, 1].into(),
            NotableMessage { to, count: 1, letters, mentions: 0, media: false },
            Flags::default(),
        );
    }
    let found = detector.evaluate();
    assert_eq!(rules(&found), ["B02"]);
    assert!(found[0].values.contains(&"p:eve:user7".to_owned()) && !format!("{found:?}").contains("earn"), "{found:?}");
}

#[test]
fn only_the_silence_of_a_member_is_an_alert() {
    let detector = new_detector();
    let mut engine = RuleEngine::new(detector.0.rules.clone());
    for node in [2, 3] {
        let mut signal = signals::of_node(Kind::LogCheckpoint, node, None, None);
        signal.at_ms = 1_000;
        engine.observe(&signal);
    }
    detector.set_coordinator_term(Some(1));
    let alerts = detector.correlate(&[engine.take_delta()], 200_000, |node| node == 2);
    assert_eq!(alerts.iter().map(|alert| alert.facts.node).collect::<Vec<_>>(), [Some(2)]);
}
