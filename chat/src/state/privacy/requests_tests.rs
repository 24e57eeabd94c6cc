use uuid::Uuid;

use crate::app::AppCommand;
use crate::command::{ClusterCommand, Command, UserCommand};
use crate::errors::ErrorCode;
use crate::limits;
use crate::privacy::{
    ConsentChange, FieldGroup as G, FieldGroups, PolicyDocument, RequestState as S, Right, RightCommand,
};
use crate::sealed::SealedText;
use crate::state::query;
use crate::state::record::{Consent, Policies};
use crate::state::testing::{Shard, app, duplicate, ok, rejected, user};

fn alice(command: UserCommand) -> Command {
    Command::User { app: app(), user: user("alice"), command }
}

/// A shard that is both the home shard and the metadata shard, at feature level 4.
fn home() -> Shard {
    home_at(4)
}

fn home_at(level: u16) -> Shard {
    let mut shard = Shard::default();
    let founded = ClusterCommand::FoundAt {
        cluster: "c".to_owned(),
        shards: 1,
        stream_epoch: 1,
        nodes: vec![(1, "a:1".to_owned())],
        level,
    };
    shard.one(Command::Cluster(founded));
    shard
        .one(Command::Cluster(ClusterCommand::App { app: app(), command: AppCommand::Create { name: "Main".into() } }));
    shard.one(alice(UserCommand::CreateAccount { password: None }));
    shard
}

fn document(version: u32, material: bool) -> PolicyDocument {
    let url = format!("https://example.org/privacy/{version}");
    PolicyDocument { version, sha256: [version as u8; 32], url, material, children: false }
}

fn publish(document: PolicyDocument) -> Command {
    Command::Cluster(ClusterCommand::App { app: app(), command: AppCommand::PublishPolicy { document } })
}

fn agree(version: u32, groups: &[G], child: bool) -> Command {
    let sha256 = [version as u8; 32];
    let groups = groups.iter().copied().collect();
    let change =
        ConsentChange::Agree { version, sha256, groups, language: "en".to_owned(), child, seed: [version as u8; 32] };
    alice(UserCommand::Consent { change })
}

fn withdraw(groups: &[G]) -> Command {
    let change = ConsentChange::Withdraw { groups: groups.iter().copied().collect() };
    alice(UserCommand::Consent { change })
}

fn right(command: RightCommand) -> Command {
    alice(UserCommand::Right { command })
}

impl Shard {
    fn consent(&self) -> (Consent, Policies) {
        let consent = query::consent(&self.state, &app(), &user("alice")).unwrap();
        (consent, query::policies(&self.state, &app()).unwrap())
    }

    fn collected(&self) -> Vec<&'static str> {
        let (consent, policies) = self.consent();
        consent.collected(&policies).iter().filter(|group| !group.is_required()).map(G::name).collect()
    }
}

#[test]
fn nothing_optional_is_collected_before_it_was_agreed_to_or_after_it_was_withdrawn() {
    let mut shard = home();
    assert_eq!(shard.collected(), [""; 0]);
    assert_eq!(shard.one(publish(document(1, true))), ok(0));
    assert_eq!(shard.one(agree(1, &[G::C0, G::C2, G::C5], false)), ok(0));
    assert_eq!(shard.collected(), ["C2", "C5"]);
    assert_eq!(shard.one(agree(1, &[G::C2, G::C5], false)), duplicate(0));
    let key = *shard.consent().0.key(G::C5).unwrap();
    let kept = *shard.consent().0.key(G::C2).unwrap();
    assert!(key != kept && shard.consent().0.key(G::C0).is_none());

    assert_eq!(shard.one(withdraw(&[G::C5])), ok(0));
    assert_eq!(shard.collected(), ["C2"]);
    assert!(shard.consent().0.key(G::C5).is_none(), "collected data is unreadable");
    assert_eq!(shard.one(withdraw(&[G::C5])), duplicate(0));
    // A group that is granted again gets a new key. Other groups keep theirs.
    shard.one(publish(document(2, false)));
    shard.one(agree(2, &[G::C2, G::C5], false));
    assert_ne!(*shard.consent().0.key(G::C5).unwrap(), key);
    assert_eq!(*shard.consent().0.key(G::C2).unwrap(), kept);
    let lines = query::consent_lines(&shard.state, &app(), &user("alice")).unwrap();
    assert_eq!(lines.iter().map(|line| line.version).collect::<Vec<_>>(), [1, 1, 2]);
}

#[test]
fn a_material_version_parks_what_was_granted_and_another_does_not() {
    let mut shard = home();
    shard.one(publish(document(1, false)));
    shard.one(agree(1, &[G::C7], false));
    shard.one(publish(document(2, false)));
    assert_eq!(shard.collected(), ["C7"]);
    shard.one(publish(document(3, true)));
    assert_eq!(shard.collected(), [""; 0]);
    let (consent, policies) = shard.consent();
    assert!(consent.is_parked(&policies) && consent.key(G::C7).is_some());
    assert_eq!(shard.one(agree(3, &[G::C7], false)), ok(0));
    assert_eq!(shard.collected(), ["C7"]);
    assert_eq!(shard.one(agree(1, &[G::C7, G::C6], false)), rejected(ErrorCode::PolicyOutdated));
    assert_eq!(shard.one(publish(document(3, true))), duplicate(0));
    assert_eq!(shard.one(publish(document(2, true))), rejected(ErrorCode::IdConflict));
}

#[test]
fn of_children_nothing_is_collected_but_the_kind_of_device_despite_consent() {
    let mut shard = home();
    shard.one(publish(document(1, true)));
    shard.one(agree(1, &[G::C2, G::C3, G::C8], true));
    assert_eq!(shard.collected(), ["C2"]);
    // The user cannot change this back.
    shard.one(agree(1, &[G::C2, G::C3], false));
    assert_eq!(shard.collected(), ["C2"]);
    shard.one(alice(UserCommand::Consent { change: ConsentChange::SetChild { child: false } }));
    shard.one(agree(1, &[G::C3], false));
    assert_eq!(shard.collected(), ["C3"]);
    shard.one(publish(PolicyDocument { children: true, ..document(2, false) }));
    assert_eq!(shard.collected(), [""; 0]);
}

#[test]
fn old_lines_of_a_consent_make_room() {
    let mut shard = home();
    shard.one(publish(document(1, true)));
    for n in 0..limits::CONSENT_LINES + 9 {
        shard.one(agree(1, if n % 2 == 0 { &[G::C2] } else { &[G::C5] }, false));
    }
    let lines = query::consent_lines(&shard.state, &app(), &user("alice")).unwrap();
    assert_eq!(lines.len(), limits::CONSENT_LINES as usize);
    assert_eq!(lines.last().map(|line| line.groups), Some(FieldGroups::from_iter([G::C2])));
}

#[test]
fn a_request_goes_its_way_and_its_clock_stops_with_the_answer() {
    let mut shard = home();
    let first = Uuid::from_u128(1);
    let second = Uuid::from_u128(2);
    let ask = |id, right, verified| self::right(RightCommand::Ask { id, right, verified });
    let go = |id, to, reason: &str| self::right(RightCommand::Move { id, to, reason: SealedText::new(reason) });
    let due = |shard: &Shard| query::requests_due(&shard.state, &app(), 9).unwrap();
    let state = |shard: &Shard, id| {
        query::request(&shard.state, &app(), &user("alice"), id).unwrap().map(|request| request.state())
    };

    assert_eq!(shard.one(ask(first, Right::Correction(SealedText::new("my age")), false)), ok(0));
    assert_eq!(shard.one(ask(second, Right::Review(SealedText::new("I was locked")), true)), ok(0));
    assert_eq!(due(&shard).iter().map(|(_, due)| due.id).collect::<Vec<_>>(), [second, first], "the review is urgent");
    assert_eq!(shard.one(go(first, S::Delivered, "")), rejected(ErrorCode::OutOfOrder), "the user is not verified");
    assert_eq!(shard.one(go(second, S::Refused, "")), rejected(ErrorCode::InvalidField), "without a reason");
    assert_eq!(shard.one(go(second, S::Refused, "it was right")), ok(0));
    assert_eq!(shard.one(go(first, S::Verified, "")), ok(0));
    assert_eq!(shard.one(go(first, S::Delivered, "")), ok(0));
    assert_eq!((due(&shard).len(), state(&shard, first)), (0, Some(S::Delivered)));
    assert_eq!(shard.one(go(first, S::Closed, "")), ok(0));
    assert_eq!(shard.one(go(Uuid::from_u128(3), S::Closed, "")), rejected(ErrorCode::RequestNotFound));
}

#[test]
fn what_needs_nobody_is_done_at_once() {
    let mut shard = home();
    shard.one(publish(document(1, true)));
    shard.one(agree(1, &[G::C2, G::C5], false));
    let ask = |id: u128, right| self::right(RightCommand::Ask { id: Uuid::from_u128(id), right, verified: true });
    shard.one(ask(1, Right::Restriction(true)));
    assert_eq!(shard.collected(), [""; 0]);
    assert!(shard.consent().0.key(G::C2).is_some(), "existing data remains");
    shard.one(ask(2, Right::Restriction(false)));
    assert_eq!(shard.collected(), ["C2", "C5"]);
    shard.one(ask(3, Right::Scope(vec![G::C5])));
    assert_eq!(shard.collected(), ["C2"]);
    assert_eq!(shard.one(ask(4, Right::Scope(vec![G::C0]))), rejected(ErrorCode::InvalidField));
    let all = query::requests(&shard.state, &app(), &user("alice")).unwrap();
    assert!(all.len() == 3 && all.iter().all(|(_, request)| request.state() == S::Delivered));
}

#[test]
fn an_archive_is_fetched_by_a_link_that_ends_with_its_delivery() {
    let mut shard = home();
    let id = Uuid::from_u128(1);
    let link = || right(RightCommand::Link { id, secret: [7; 32] });
    let request = |shard: &Shard| query::request(&shard.state, &app(), &user("alice"), id).unwrap().unwrap();
    shard.one(right(RightCommand::Ask { id, right: Right::Access, verified: false }));
    assert_eq!(shard.one(link()), rejected(ErrorCode::OutOfOrder));
    let go = |to| right(RightCommand::Move { id, to, reason: SealedText::default() });
    shard.one(go(S::Verified));
    assert_eq!(shard.one(link()), ok(0));
    assert!(request(&shard).link.is_some_and(|link| link.secret == [7; 32]));
    assert_eq!((shard.one(go(S::Running)), shard.one(go(S::Running))), (ok(0), ok(0)), "it may be fetched anew");
    shard.one(go(S::Delivered));
    assert_eq!(request(&shard).link, None);
}

#[test]
fn a_copy_that_was_handed_over_can_be_fetched_again_for_a_while() {
    let mut shard = home_at(5);
    let id = Uuid::from_u128(1);
    shard.one(right(RightCommand::Ask { id, right: Right::Access, verified: true }));
    shard.one(right(RightCommand::Link { id, secret: [7; 32] }));
    let link = |shard: &Shard| query::request(&shard.state, &app(), &user("alice"), id).unwrap().unwrap().link;
    let whole = link(&shard).unwrap();
    let go = |to| right(RightCommand::Move { id, to, reason: SealedText::default() });
    shard.one(go(S::Running));
    shard.one(go(S::Delivered));
    let rest = link(&shard).unwrap();
    assert!(rest.secret == whole.secret && rest.until_ms < whole.until_ms, "{rest:?}");
    shard.one(go(S::Closed));
    assert_eq!(link(&shard), None);
}

#[test]
fn a_copy_that_was_not_fetched_makes_room_for_the_next() {
    let mut shard = home_at(6);
    let ask = |id: u128| right(RightCommand::Ask { id: Uuid::from_u128(id), right: Right::Access, verified: true });
    for id in 1..=limits::REQUESTS_OPEN as u128 + 2 {
        assert_eq!(shard.one(ask(id)), ok(0));
        shard.one(right(RightCommand::Link { id: Uuid::from_u128(id), secret: [7; 32] }));
    }
    let all = query::requests(&shard.state, &app(), &user("alice")).unwrap();
    let (newest, older) = all.split_last().unwrap();
    assert!(newest.1.state() == S::Verified && newest.1.link.is_some());
    assert!(older.iter().all(|(_, request)| request.state() == S::Closed && request.link.is_none()));
    assert_eq!(query::requests_due(&shard.state, &app(), 9).unwrap().len(), 1);
    // Only a copy may be given up, and only on the way to its user.
    let close = |id| right(RightCommand::Move { id, to: S::Closed, reason: SealedText::default() });
    assert_eq!(shard.one(close(newest.0)), ok(0));
    let correction = Right::Correction(SealedText::new("my age"));
    let id = Uuid::from_u128(99);
    shard.one(right(RightCommand::Ask { id, right: correction, verified: true }));
    assert_eq!(shard.one(close(id)), rejected(ErrorCode::OutOfOrder));
}

#[test]
fn open_requests_are_few_and_old_answers_make_room() {
    let mut shard = home();
    let ask = |id: u128, right: Right<SealedText>| {
        self::right(RightCommand::Ask { id: Uuid::from_u128(id), right, verified: true })
    };
    for id in 0..limits::REQUESTS as u128 + 5 {
        assert_eq!(shard.one(ask(id, Right::Restriction(id % 2 == 0))), ok(0));
    }
    let all = query::requests(&shard.state, &app(), &user("alice")).unwrap();
    assert_eq!((all.len(), all[0].0), (limits::REQUESTS, Uuid::from_u128(5)));
    for id in 0..limits::REQUESTS_OPEN as u128 {
        assert_eq!(shard.one(ask(1_000 + id, Right::Access)), ok(0));
    }
    assert_eq!(shard.one(ask(2_000, Right::Access)), rejected(ErrorCode::LimitReached));
}
