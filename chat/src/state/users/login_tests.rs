use super::*;
use crate::command::{Command, UserCommand};
use crate::login::LoginQuestionKind;
use crate::state::query;
use crate::state::testing::{Shard, app, duplicate, ok, rejected, user};

fn of(name: &str, command: UserCommand) -> Command {
    Command::User { app: app(), user: user(name), command }
}

fn login(command: LoginCommand) -> Command {
    of("alice", UserCommand::Login { command })
}

fn home() -> Shard {
    let mut home = Shard::default();
    home.one(of("alice", UserCommand::CreateAccount { password: Some(SealedText::new("old")) }));
    home
}

fn device(id: &str) -> DeviceId {
    DeviceId::new(id).unwrap()
}

fn keep(id: &str, until_ms: u64) -> Command {
    login(LoginCommand::KeepLogin { device: device(id), login: Some(KeptLogin { hash: [7; 32], until_ms }) })
}

fn is_kept(home: &Shard, id: &str) -> bool {
    query::kept_login(&home.state, &app(), &user("alice"), &device(id)).unwrap().is_some()
}

#[test]
fn a_new_password_ends_all_other_logins_and_a_repetition_does_not_end_newer_ones() {
    let mut home = home();
    assert_eq!([keep("web", 9), keep("web", 9), keep("phone", 9)].map(|c| home.one(c)), [ok(0), duplicate(0), ok(0)]);
    let change =
        || login(LoginCommand::ChangePassword { password: SealedText::new("new"), device: Some(device("web")) });
    let delta = home.entry(vec![change()]);
    let which = Revoked::Others(device("web"));
    assert_eq!(delta.events, [Committed::LoginsRevoked { app: app(), user: user("alice"), which }]);
    assert_eq!((is_kept(&home, "web"), is_kept(&home, "phone")), (true, false));
    let revoked_ms = |home: &Shard| query::account(&home.state, &app(), &user("alice")).unwrap().unwrap().revoked_ms;
    let at_ms = revoked_ms(&home);
    assert_eq!(home.one(change()), duplicate(0));
    assert_eq!(revoked_ms(&home), at_ms);
}

#[test]
fn a_first_password_has_to_be_replaced() {
    let mut home = home();
    home.one(keep("web", 9));
    let first = LoginCommand::SetFirstPassword { password: SealedText::new("first"), until_ms: 70_000 };
    assert_eq!(home.one(login(first)), ok(0));
    let until = |home: &Shard| query::first_password(&home.state, &app(), &user("alice")).unwrap();
    assert_eq!((until(&home), is_kept(&home, "web")), (Some(70_000), false));
    home.one(login(LoginCommand::ChangePassword { password: SealedText::new("own"), device: None }));
    assert_eq!(until(&home), None);
}

fn set_address(address: &str) -> Command {
    of("alice", UserCommand::SetMailAddress { address: Some(SealedText::new(address)) })
}

fn add_link(number: u8) -> Command {
    login(LoginCommand::AddResetLink { hash: [number; 32] })
}

fn use_link(number: u8, password: &str) -> Command {
    login(LoginCommand::UseResetLink { hash: [number; 32], password: SealedText::new(password) })
}

#[test]
fn a_reset_link_changes_nothing_until_it_is_used_and_works_once() {
    const PAUSE_MS: u64 = limits::RESET_LINK_PAUSE_MS;
    let mut home = home();
    home.entry(vec![set_address("a"), keep("web", 9)]);
    assert_eq!(
        [1, 1, 2].map(|n| home.at(PAUSE_MS, add_link(n))),
        [ok(0), duplicate(0), rejected(ErrorCode::Forbidden)]
    );
    for number in 2..=5 {
        assert_eq!(home.at(u64::from(number) * PAUSE_MS, add_link(number)), ok(0));
    }
    assert!(is_kept(&home, "web"));

    let now_ms = PAUSE_MS + limits::RESET_LINK_MS;
    home.at(now_ms, set_address("a"));
    let refused = || rejected(ErrorCode::BadCredentials);
    let uses = [(9, "new"), (1, "new"), (2, "new"), (2, "new"), (2, "other"), (3, "other")];
    let outcomes = uses.map(|(number, password)| home.at(now_ms, use_link(number, password)));
    assert_eq!(outcomes, [refused(), refused(), ok(0), duplicate(0), refused(), refused()]);
    assert!(!is_kept(&home, "web"));

    assert_eq!(home.at(now_ms, add_link(6)), rejected(ErrorCode::Forbidden), "ended links count for the day");
    assert_eq!(home.at(PAUSE_MS + 24 * 3_600_000, add_link(6)), ok(0));
}

#[test]
fn a_reset_link_ends_for_good_when_the_account_changes() {
    let active = |active| of("alice", UserCommand::SetActive { active });
    for changes in [
        vec![set_address("b"), set_address("a")],
        vec![active(false), active(true)],
        vec![login(LoginCommand::ChangePassword { password: SealedText::new("own"), device: Some(device("web")) })],
        vec![of("alice", UserCommand::SetPassword { password: Some(SealedText::new("given")) })],
        vec![of("alice", UserCommand::RevokeLogins { which: Revoked::All })],
    ] {
        let mut home = home();
        assert_eq!([set_address("a"), add_link(1)].map(|command| home.one(command)), [ok(0), ok(0)]);
        home.entry(changes.clone());
        assert_eq!(home.one(use_link(1, "new")), rejected(ErrorCode::BadCredentials), "{changes:?}");
    }
}

#[test]
fn a_reset_link_opens_no_new_way_in() {
    for change in [
        UserCommand::SetPassword { password: None },
        UserCommand::SetActive { active: false },
        UserCommand::SetMailAddress { address: None },
    ] {
        let mut home = home();
        home.entry(vec![set_address("a"), of("alice", change.clone())]);
        assert_eq!(home.one(add_link(1)), rejected(ErrorCode::Forbidden), "{change:?}");
    }
}

#[test]
fn a_device_that_was_logged_out_stays_out_until_it_is_allowed() {
    let mut home = home();
    home.one(keep("phone", 9));
    let out = || login(LoginCommand::LogOutDevice { device: device("phone") });
    assert_eq!((home.one(out()), home.one(out())), (ok(0), duplicate(0)));
    let is_out = |home: &Shard| query::is_logged_out(&home.state, &app(), &user("alice"), &device("phone")).unwrap();
    assert!(is_out(&home) && !is_kept(&home, "phone"));
    assert_eq!(home.one(keep("phone", 9)), rejected(ErrorCode::DeviceLoggedOut));
    let allow = || login(LoginCommand::AllowDevice { device: device("phone") });
    assert_eq!((home.one(allow()), home.one(allow())), (ok(0), duplicate(0)));
    assert!(!is_out(&home));
}

#[test]
fn a_deactivated_user_logs_in_anew() {
    let mut home = home();
    home.one(keep("web", 9));
    home.one(of("alice", UserCommand::SetActive { active: false }));
    assert!(!is_kept(&home, "web"));
}

#[test]
fn a_question_is_asked_once_and_a_no_is_final() {
    let mut home = home();
    let id = Uuid::from_u128;
    let ask = |n| {
        let kind = LoginQuestionKind::Login;
        login(LoginCommand::Ask { id: id(n), kind, device: Some(device("phone")), place: SealedText::default() })
    };
    let answer = |n, mine| login(LoginCommand::Answer { id: id(n), mine });
    assert_eq!((home.one(ask(1)), home.one(ask(1))), (ok(0), duplicate(0)));
    assert_eq!(home.one(answer(2, true)), rejected(ErrorCode::NoSuchResource));
    let answers = [(true, ok(0)), (true, duplicate(0)), (false, ok(0)), (true, rejected(ErrorCode::TooLate))];
    for (mine, outcome) in answers {
        assert_eq!(home.one(answer(1, mine)), outcome);
    }
    for n in 2..=limits::LOGIN_QUESTIONS as u128 + 1 {
        home.one(ask(n));
    }
    let asked = query::asked_logins(&home.state, &app(), &user("alice")).unwrap();
    assert_eq!(asked.len(), limits::LOGIN_QUESTIONS);
    assert!(asked[0].0 == id(limits::LOGIN_QUESTIONS as u128 + 1) && asked.iter().all(|(asked, _)| *asked != id(1)));
}

#[test]
fn ids_that_differ_in_capitals_alone_have_one_account() {
    let mut home = Shard::default();
    let create = |name: &str| of(name, UserCommand::CreateAccount { password: None });
    let claim = |name: &str| {
        let command = LoginCommand::ClaimSpelling { spelling: user(name) };
        of(&name.to_lowercase(), UserCommand::Login { command })
    };
    let found = |home: &Shard| query::spelled_account(&home.state, &app(), &user("alice")).unwrap();
    assert_eq!(
        (home.one(claim("Alice")), home.one(claim("Alice")), home.one(create("Alice"))),
        (ok(0), duplicate(0), ok(0))
    );
    assert_eq!(home.one(create("alice")), rejected(ErrorCode::AccountExists));
    assert_eq!(home.one(claim("ALICE")), rejected(ErrorCode::AccountExists));
    assert_eq!(found(&home), Some(user("Alice")));
    let release = LoginCommand::ReleaseSpelling { spelling: user("Alice") };
    assert_eq!(home.one(login(release)), ok(0));
    assert_eq!((home.one(create("alice")), found(&home)), (ok(0), Some(user("alice"))));
    assert_eq!(home.one(claim("Alice")), rejected(ErrorCode::AccountExists));
}
