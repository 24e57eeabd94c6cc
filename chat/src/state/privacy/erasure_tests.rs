use uuid::Uuid;

use crate::command::{Command, ConversationCommand, ListChange, Outcome, PairNews, UserCommand};
use crate::erasure::ErasureStep::{self, Again, Begin, End, Keep, Part, Remove};
use crate::errors::ErrorCode;
use crate::event::{Committed, Event, Role};
use crate::ids::{ConversationId, DeviceId};
use crate::limits;
use crate::privacy::{RequestState, Right, RightCommand};
use crate::sealed::SealedText;
use crate::state::query;
use crate::state::testing::{Shard, app, create, duplicate, group, join, ok, private, rejected, send, user};
use crate::state::view::View;
use crate::user::Profile;
use crate::wire::Audience;

fn of(name: &str, command: UserCommand) -> Command {
    Command::User { app: app(), user: user(name), command }
}

fn step(step: ErasureStep) -> Command {
    of("alice", UserCommand::Erase { step })
}

fn wants_to_go(id: u128) -> Command {
    let command = RightCommand::Ask { id: Uuid::from_u128(id), right: Right::Deletion, verified: true };
    of("alice", UserCommand::Right { command })
}

/// A home shard with two accounts that have records of every kind.
fn home() -> Shard {
    let mut home = Shard::founded();
    for name in ["alice", "alicia"] {
        home.one(of(name, UserCommand::CreateAccount { password: None }));
        let profile = Profile { name: SealedText::new(name), ..Profile::default() };
        home.one(of(name, UserCommand::SetProfile { profile }));
        home.one(of(name, UserCommand::SeeUser { at_ms: 9 }));
        home.one(of(name, UserCommand::SetMailAddress { address: Some(SealedText::new("sealed")) }));
        for n in 0..9 {
            let device = DeviceId::new(format!("d{n}")).unwrap();
            home.one(of(
                name,
                UserCommand::SeeDevice { device, platform: SealedText::new("web"), name: SealedText::default() },
            ));
        }
        for n in 0..limits::ERASED_AT_ONCE as u128 {
            home.one(listed(name, &group(n + 1), 1));
        }
    }
    home
}

fn listed(name: &str, conversation: &ConversationId, seq: u64) -> Command {
    let app = app();
    let user = user(name);
    let conversation = conversation.clone();
    Command::ListChanges { changes: vec![ListChange { app, user, conversation, seq, listed: true }] }
}

fn traces(home: &Shard, name: &str) -> usize {
    let names = |bytes: &[u8]| bytes.windows(name.len()).any(|part| part == name.as_bytes());
    let all = View::scan(&home.state, &[], None, usize::MAX).unwrap();
    all.iter().filter(|(key, value)| names(key) || names(value)).count()
}

#[test]
fn staff_or_the_app_takes_over_the_erasure_that_a_session_has_asked_for() {
    let right = |command| of("alice", UserCommand::Right { command });
    let ask = |id| right(RightCommand::Ask { id: Uuid::from_u128(id), right: Right::Deletion, verified: false });
    let verify =
        RightCommand::Move { id: Uuid::from_u128(2), to: RequestState::Verified, reason: SealedText::default() };
    for by_staff in [wants_to_go(3), right(verify)] {
        let mut home = home();
        for command in [ask(1), right(RightCommand::VerifyOwnErasure { id: Uuid::from_u128(1) }), ask(2)] {
            assert_eq!(home.one(command), ok(0));
        }
        let is_own = |home: &Shard| query::own_erasure(&home.state, &app(), &user("alice")).unwrap().is_some();
        assert!(is_own(&home), "a request that is not verified changes nothing");
        assert_eq!((home.one(by_staff), is_own(&home)), (ok(0), false));
        assert_eq!(home.one(step(ErasureStep::KeepIfOwn)), duplicate(0), "the response to an intrusion came late");
        assert_eq!(query::erasures(&home.state, None, 9).unwrap().len(), 1);
        assert_eq!(home.one(wants_to_go(5)), rejected(ErrorCode::AccountErasing));
    }
}

#[test]
fn access_ends_at_once_and_the_user_may_stay_until_it_has_begun() {
    let mut home = home();
    let told = home.entry(vec![wants_to_go(1)]).events;
    assert!(matches!(&told[..], [Committed::LoginsRevoked { .. }, Committed::PrivacySet { .. }]), "{told:?}");
    let seen = |home: &Shard| query::privacy(&home.state, &app(), &user("alice")).unwrap().last_seen;
    assert_eq!(seen(&home), Audience::Nobody);
    assert_eq!(home.one(wants_to_go(1)), duplicate(0));
    assert_eq!(home.one(wants_to_go(2)), rejected(ErrorCode::AccountErasing));
    let waiting = |home: &Shard| query::erasures(&home.state, None, 9).unwrap().len();
    assert_eq!((waiting(&home), home.one(step(Remove))), (1, rejected(ErrorCode::OutOfOrder)));
    assert_eq!((home.one(step(Keep)), home.one(step(Keep)), waiting(&home)), (ok(0), duplicate(0), 0));
    assert_eq!(seen(&home), Audience::Everyone);
    let request = query::request(&home.state, &app(), &user("alice"), Uuid::from_u128(1)).unwrap().unwrap();
    assert_eq!(request.state(), RequestState::Closed);
    assert!(query::requests_due(&home.state, &app(), 9).unwrap().is_empty());

    assert_eq!(home.one(wants_to_go(3)), ok(0));
    assert_eq!((home.one(step(Begin)), home.one(step(Begin))), (ok(0), duplicate(0)));
    assert_eq!(home.one(step(Keep)), rejected(ErrorCode::ErasureBegun));
}

#[test]
fn everything_under_the_users_id_goes_piece_by_piece_and_nothing_comes_back() {
    let mut home = home();
    home.one(wants_to_go(1));
    home.one(step(Begin));
    assert_eq!(home.one(step(Remove)), rejected(ErrorCode::OutOfOrder), "the conversations are still needed");
    assert_eq!(home.one(step(Part { conversations: 2, messages: 300 })), ok(0));
    assert_eq!(home.one(step(Part { conversations: 0, messages: 0 })), duplicate(0));
    assert_eq!(home.one(step(End)), rejected(ErrorCode::OutOfOrder), "records remain");
    let others = traces(&home, "alicia");
    let mut pieces = 0;
    while matches!(home.one(step(Remove)), Outcome::Applied { duplicate: false, .. }) {
        pieces += 1;
    }
    let gone = query::erasure(&home.state, &app(), &user("alice")).unwrap().unwrap().gone.unwrap();
    assert_eq!((gone.conversations, gone.messages), (2, 300));
    assert!(pieces > 2 && gone.records > 2 * limits::ERASED_AT_ONCE as u64, "{pieces} pieces: {gone:?}");
    // Changes that were on their way to the shard arrive late.
    assert_eq!(home.one(listed("alice", &group(7), 99)), duplicate(0));
    let app = app();
    let peer = user("bob");
    let news = PairNews { app, user: user("alice"), peer, stamp: 99, contact: None, blocked_ms: Some(1) };
    assert_eq!(home.one(Command::PairNews { news: vec![news] }), duplicate(0));
    assert_eq!(home.one(of("alice", UserCommand::CreateAccount { password: None })), rejected(ErrorCode::UserErased));
    assert_eq!(traces(&home, "alice"), 2, "the erasure and its deadline");
    assert_eq!((home.one(step(End)), home.one(step(End))), (ok(0), duplicate(0)));
    assert_eq!((traces(&home, "alice"), traces(&home, "alicia")), (0, others));
    let counts = crate::state::apps::counts(&home.state, &crate::state::testing::app()).unwrap();
    assert_eq!(counts.users, 1);
}

#[test]
fn a_user_that_a_backup_brought_back_goes_again() {
    let mut home = home();
    assert_eq!(home.one(step(Again)), ok(0));
    assert_eq!((home.one(step(Again)), home.one(step(Keep))), (duplicate(0), rejected(ErrorCode::ErasureBegun)));
    assert_eq!(query::erasures(&home.state, None, 9).unwrap().len(), 1);
    let nobody = of("nobody", UserCommand::Erase { step: Again });
    assert_eq!((home.one(nobody), traces(&home, "nobody")), (duplicate(0), 0));
}

#[test]
fn before_level_9_a_member_inherits_the_group_of_an_erased_owner() {
    let mut shard = Shard::at_level(8);
    let team = group(1);
    let alone = group(2);
    shard.act("alice", &team, create("Team", &["bob", "carol"]));
    shard.act("alice", &team, ConversationCommand::SetRole { user: user("carol"), role: Role::Admin });
    assert_eq!(shard.act("alice", &team, ConversationCommand::ForgetMember), ok(4));
    let heir = user("carol");
    let by = user("system");
    assert_eq!(shard.inline(&team, 3), Event::RoleChanged { user: heir.clone(), role: Role::Owner, by });
    assert_eq!(shard.inline(&team, 4), Event::Left { user: user("alice") });
    assert_eq!(query::role(&shard.state, &app(), &team, &heir).unwrap(), Some(Role::Owner));
    assert_eq!(query::member(&shard.state, &app(), &team, &user("alice")).unwrap(), None);
    assert_eq!(shard.act("alice", &team, ConversationCommand::ForgetMember), duplicate(0));
    assert_eq!(query::conversation(&shard.state, &app(), &team).unwrap().unwrap().members, 2);

    // Without admins any member becomes the owner. Without members there is none.
    shard.act("alice", &alone, create("Two", &["bob"]));
    shard.act("alice", &alone, ConversationCommand::ForgetMember);
    assert_eq!(query::role(&shard.state, &app(), &alone, &user("bob")).unwrap(), Some(Role::Owner));
    assert_eq!(shard.act("bob", &alone, ConversationCommand::ForgetMember), ok(4));
    assert_eq!(query::conversation(&shard.state, &app(), &alone).unwrap().unwrap().members, 0);
}

#[test]
fn a_group_forgets_the_ban_of_an_erased_user() {
    let mut shard = Shard::default();
    let team = group(1);
    shard.act("carol", &team, create("Team", &[]));
    shard.act("carol", &team, ConversationCommand::Ban { user: user("dan"), duration_ms: None });
    assert_eq!(shard.act("dan", &team, ConversationCommand::ForgetMember), ok(0));
    assert_eq!(shard.act("dan", &team, join()), ok(3), "nothing is left of the ban");
}

#[test]
fn in_private_the_other_side_keeps_what_it_said_and_talks_to_a_deleted_user() {
    let mut shard = Shard::default();
    let talk = private("alice", "bob");
    shard.act("alice", &talk, ConversationCommand::AskContact { text: SealedText::new("it is me") });
    shard.act("bob", &talk, ConversationCommand::AnswerContact { accept: true });
    shard.act("alice", &talk, send(1, "hi"));
    shard.act("alice", &talk, send(2, "there"));
    shard.act("bob", &talk, send(1, "hi"));
    let said = |name| query::count_messages_by(&shard.state, &app(), &talk, &user(name)).unwrap();
    assert_eq!((said("alice"), said("bob"), said("al")), (2, 1, 0));
    assert_eq!(shard.act("alice", &talk, ConversationCommand::ForgetMember), ok(0));
    assert_eq!(shard.act("alice", &talk, ConversationCommand::ForgetMember), duplicate(0));
    assert_eq!(shard.act("bob", &talk, send(2, "are you there?")), rejected(ErrorCode::NotAccepted));
    assert_eq!(query::unread(&shard.state, &app(), &talk, &user("bob")).unwrap(), Some(3));
    let last = query::outbox(&shard.state, usize::MAX).unwrap().pop().unwrap().1;
    let crate::command::Owed::Pair(news) = last else { panic!("{last:?}") };
    assert_eq!((news.user, news.contact, news.blocked_ms), (user("bob"), None, None), "no contact any more");
    // No records are created for users who never met.
    assert_eq!(shard.act("eve", &private("eve", "bob"), ConversationCommand::ForgetMember), duplicate(0));
}
