use uuid::Uuid;

use super::*;
use crate::command::{ClusterCommand, Command, UserCommand};
use crate::ids::DeviceId;
use crate::login::{KeptLogin, LoginCommand};
use crate::sealed::SealedText;
use crate::staff::{NewStaff, StaffCommand};
use crate::state::query;
use crate::state::testing::{Shard, app, rejected, user};

/// The factors of one account, with a clock.
#[derive(Default)]
struct Story {
    factors: StoredFactors,
    now_ms: u64,
}

impl Story {
    fn with(edit: FactorEdit) -> Self {
        let mut story = Self::default();
        story.run(FactorAction::Change { changed_ms: 0, edit, recovery: vec![[1; 32], [2; 32]] }).unwrap();
        story
    }

    fn run(&mut self, action: FactorAction) -> Result<(), ErrorCode> {
        self.now_ms += 1;
        let command = FactorCommand { id: Uuid::from_u128(self.now_ms.into()), device: None, action };
        if let Some(after) = decide(&self.factors, &command, self.now_ms)? {
            assert!(!after.is_set() || decide(&after, &command, self.now_ms) == Ok(None), "a repetition is harmless");
            self.factors = after;
        }
        Ok(())
    }

    fn try_code(&mut self, step: Option<u64>) -> Result<(), ErrorCode> {
        self.run(FactorAction::TryCode { changed_ms: self.factors.changed_ms, step })
    }

    fn change(&mut self, edit: FactorEdit) -> Result<(), ErrorCode> {
        self.run(FactorAction::Change { changed_ms: self.factors.changed_ms, edit, recovery: Vec::new() })
    }
}

fn set_code() -> FactorEdit {
    FactorEdit::SetCode { secret: SealedText::new("secret"), step: 10 }
}

fn add_passkey(id: &str) -> FactorEdit {
    FactorEdit::AddPasskey(StoredPasskey {
        id: id.to_owned(),
        name: SealedText::new("laptop"),
        origin: "https://chat.example".to_owned(),
        algorithm: -7,
        public_key: vec![4; 65],
        counter: 0,
        created_ms: 0,
        used_ms: 0,
    })
}

#[test]
fn a_code_works_once() {
    let mut story = Story::with(set_code());
    assert_eq!(story.try_code(Some(10)), Err(ErrorCode::WrongFactor), "it confirmed the secret");
    assert_eq!(story.try_code(Some(11)), Ok(()));
    assert_eq!(story.try_code(Some(11)), Err(ErrorCode::WrongFactor));
    assert_eq!(story.run(FactorAction::UseRecoveryCode { hash: [1; 32] }), Ok(()));
    assert_eq!(story.run(FactorAction::UseRecoveryCode { hash: [1; 32] }), Err(ErrorCode::WrongFactor));
    let of_old_phone = FactorAction::TryCode { changed_ms: story.factors.changed_ms, step: Some(12) };
    story.change(set_code()).unwrap();
    assert_eq!(story.run(of_old_phone), Err(ErrorCode::WrongFactor));
    assert_eq!(story.factors.recovery, [[2; 32]], "a new phone keeps the recovery codes");
}

#[test]
fn guesses_wait_longer_each_time_and_a_recovery_code_ends_the_lock() {
    let mut story = Story::with(set_code());
    for _ in 0..limits::FACTOR_TRIES {
        story.try_code(None).unwrap();
    }
    assert_eq!(story.factors.locked_until_ms, story.now_ms + limits::FACTOR_LOCK_MS);
    assert_eq!([story.try_code(Some(11)), story.try_code(None)], [Err(ErrorCode::FactorLocked); 2]);
    let mut guesses = 0;
    while story.now_ms < 365 * 86_400_000 {
        story.now_ms = story.factors.locked_until_ms;
        story.try_code(None).unwrap();
        guesses += 1;
    }
    assert!(guesses < 400, "{guesses} guesses in a year");
    story.run(FactorAction::UseRecoveryCode { hash: [2; 32] }).unwrap();
    assert_eq!(story.try_code(Some(11)), Ok(()));
}

#[test]
fn a_challenge_works_once_and_a_counter_only_rises() {
    let mut story = Story::with(add_passkey("a"));
    let sign = |proofs, counter| FactorAction::UsePasskey { id: "a".to_owned(), proofs, counter };
    assert_eq!(story.run(sign(1, 0)), Ok(()));
    assert_eq!(story.run(sign(1, 0)), Err(ErrorCode::WrongFactor));
    assert_eq!(story.run(sign(2, 5)), Ok(()));
    assert_eq!([story.run(sign(3, 5)), story.run(sign(3, 0))], [Err(ErrorCode::WrongFactor); 2]);
}

#[test]
fn changes_are_bounded_and_keep_no_proof_fresh_and_the_last_factor_takes_the_rest_along() {
    let mut story = Story::with(set_code());
    let proved_ms = story.factors.proved_ms;
    for number in 0..limits::PASSKEYS {
        story.change(add_passkey(&number.to_string())).unwrap();
    }
    assert_eq!(story.change(add_passkey("more")), Err(ErrorCode::LimitReached));
    assert_eq!(story.factors.proved_ms, proved_ms);
    let unproved = FactorAction::Change { changed_ms: 0, edit: set_code(), recovery: Vec::new() };
    assert_eq!(story.run(unproved), Err(ErrorCode::IdConflict), "that node saw no factor, and asked for no proof");
    story.change(FactorEdit::RemoveCode).unwrap();
    for number in 0..limits::PASSKEYS {
        story.change(FactorEdit::RemovePasskey { id: number.to_string() }).unwrap();
    }
    assert_eq!(story.factors, StoredFactors::default());
}

fn enrolment(device: Option<DeviceId>) -> Box<FactorCommand> {
    let action = FactorAction::Change { changed_ms: 0, edit: set_code(), recovery: vec![[1; 32]] };
    Box::new(FactorCommand { id: Uuid::from_u128(1), device, action })
}

#[test]
fn the_first_factor_ends_other_logins_a_new_password_keeps_it_and_a_reset_ends_all() {
    let of_alice = |command| Command::User { app: app(), user: user("alice"), command };
    let login = |command| of_alice(UserCommand::Login { command });
    let devices = ["phone", "laptop"].map(|id| DeviceId::new(id).unwrap());
    let is_kept =
        |home: &Shard, device| query::kept_login(&home.state, &app(), &user("alice"), device).unwrap().is_some();
    let is_set = |home: &Shard| of_user(&home.state, &app(), &user("alice")).unwrap().is_set();
    let keep = |device: &DeviceId| {
        let kept = Some(KeptLogin { hash: [7; 32], until_ms: 900_000 });
        login(LoginCommand::KeepLogin { device: device.clone(), login: kept })
    };
    let mut home = Shard::default();
    home.one(of_alice(UserCommand::CreateAccount { password: Some(SealedText::new("old")) }));
    home.entry(devices.iter().map(keep).collect());
    home.one(login(LoginCommand::Factor { command: enrolment(Some(devices[0].clone())) }));
    assert!(is_set(&home) && is_kept(&home, &devices[0]) && !is_kept(&home, &devices[1]));
    home.one(login(LoginCommand::SetFirstPassword { password: SealedText::new("first"), until_ms: 900_000 }));
    home.one(keep(&devices[0]));
    assert!(is_set(&home) && is_kept(&home, &devices[0]));
    let reset = FactorCommand { id: Uuid::from_u128(2), device: None, action: FactorAction::Reset };
    home.one(login(LoginCommand::Factor { command: Box::new(reset) }));
    assert!(!is_set(&home) && !is_kept(&home, &devices[0]));
}

#[test]
fn the_factor_of_staff_ends_with_the_account() {
    let staff = |command| Command::Cluster(ClusterCommand::Staff { command: Box::new(command) });
    let name = KeyId::new("ann").unwrap();
    let enrol = staff(StaffCommand::Factor { name: name.clone(), command: enrolment(None) });
    let roles = BTreeSet::from([StaffRole::Security]);
    let demand = staff(StaffCommand::RequireFactor { roles: roles.clone() });
    let mut meta = Shard::founded();
    assert_eq!(meta.one(enrol.clone()), rejected(ErrorCode::NoSuchResource));
    let by = "root".to_owned();
    let account = NewStaff { roles: roles.clone(), app: None, hash: [1; 32], expires_ms: 900_000, by };
    meta.entry(vec![staff(StaffCommand::Add { name: name.clone(), account }), enrol, demand]);
    assert!(of_staff(&meta.state, &name).unwrap().is_set());
    assert_eq!(required_roles(&meta.state).unwrap(), roles);
    meta.one(staff(StaffCommand::Revoke { name: name.clone() }));
    assert!(!of_staff(&meta.state, &name).unwrap().is_set());
}
