use proptest::collection::vec;
use proptest::sample::select;
use uuid::Uuid;

use super::*;
use crate::command::{ClusterCommand, Command};
use crate::factor::{FactorAction, FactorCommand, FactorEdit};
use crate::incident::Sealed;
use crate::provider::{ClaimNames, LdapDirectory, ProviderCommand, ProviderOwner, ProviderSettings};
use crate::sealed::SealedText;
use crate::staff::{NewStaff, StaffCommand, StaffRole};
use crate::state::factors;
use crate::state::testing::{Shard, ok, rejected};

/// Each name with its source. `bell` is an LDAP directory.
const PEOPLE: [(&str, &str); 3] = [("ann", "acme"), ("ben", "acme"), ("cy", "bell")];

fn id(text: &str) -> KeyId {
    KeyId::new(text).unwrap()
}

fn ask(meta: &mut Shard, command: StaffCommand) -> Outcome {
    meta.one(Command::Cluster(ClusterCommand::Staff { command: Box::new(command) }))
}

fn ask_provider(meta: &mut Shard, command: ProviderCommand) -> Outcome {
    meta.one(Command::Cluster(ClusterCommand::Provider { command: Box::new(command) }))
}

fn switch_source(meta: &mut Shard, source: &str, is_on: bool) {
    let owner = ProviderOwner::Staff;
    let settings = Box::new(ProviderSettings {
        name: source.to_owned(),
        issuer: "https://login.example".to_owned(),
        client_id: "chat".to_owned(),
        client_secret: None,
        address: "https://chat.example".to_owned(),
        scopes: Vec::new(),
        claims: ClaimNames::default(),
        roles: Vec::new(),
        takes_over: false,
    });
    let command = match (source, is_on) {
        ("bell", true) => {
            let directory = LdapDirectory { owner, id: id(source), settings: Sealed::from_static(b"sealed") };
            ProviderCommand::SetLdap { directory }
        }
        ("bell", false) => ProviderCommand::RemoveLdap { owner },
        (_, true) => ProviderCommand::Set { owner, id: id(source), settings },
        (_, false) => ProviderCommand::Remove { owner, id: id(source) },
    };
    ask_provider(meta, command);
}

/// A time between the last entry and the next one.
fn now_ms(meta: &Shard) -> u64 {
    meta.index * 1_000 + 1
}

/// The hash of the login that the entry at this index makes.
fn hash_at(index: u64) -> [u8; 32] {
    [u8::try_from(index).unwrap(); 32]
}

fn log_in(meta: &mut Shard, name: &str, source: &str, subject: &str, ticket_ms: Option<u64>) -> Outcome {
    let expires_ms = ticket_ms.unwrap_or(now_ms(meta)) + limits::PROVIDER_STAFF_LOGIN_MS;
    let command = ProviderCommand::BeginStaffLogin {
        provider: id(source),
        subject: subject.to_owned(),
        name: id(name),
        roles: [StaffRole::Security].into(),
        app: None,
        login: ProvidedLogin { hash: hash_at(meta.index + 1), session: Some(subject.to_owned()), expires_ms },
    };
    ask_provider(meta, command)
}

fn change_factor(meta: &mut Shard, name: &str, action: FactorAction) {
    let command = Box::new(FactorCommand { id: Uuid::from_u128(meta.index.into()), device: None, action });
    ask(meta, StaffCommand::Factor { name: id(name), command });
}

fn enrol(meta: &mut Shard, name: &str) {
    let edit = FactorEdit::SetCode { secret: SealedText::new("secret"), step: 1 };
    change_factor(meta, name, FactorAction::Change { changed_ms: 0, edit, recovery: Vec::new() });
}

fn has_factor(meta: &Shard, name: &str) -> bool {
    factors::of_staff(&meta.state, &id(name)).unwrap().is_set()
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum StaffStep {
    Login,
    RepeatTicket,
    Enrol,
    Reset,
    Revoke,
    Allow,
    Logout,
    RemoveSource,
    AddSource,
}

#[derive(Default)]
struct ExpectedStaff {
    is_known: bool,
    is_open: bool,
    is_revoked: bool,
    has_factor: bool,
    lacks_source: bool,
    ticket_ms: Option<u64>,
    is_ticket_ended: bool,
}

fn take_step(meta: &mut Shard, people: &mut [ExpectedStaff], who: usize, step: StaffStep) {
    let (name, source) = PEOPLE[who];
    let person = &mut people[who];
    match step {
        StaffStep::Login | StaffStep::RepeatTicket => {
            if step == StaffStep::Login || person.ticket_ms.is_none() {
                person.ticket_ms = Some(now_ms(meta));
                person.is_ticket_ended = false;
            }
            let may = !(person.lacks_source || person.is_revoked || person.is_ticket_ended);
            assert_eq!(log_in(meta, name, source, name, person.ticket_ms) == ok(0), may, "{name} logs in");
            person.is_known |= may;
            person.is_open |= may;
            if person.is_known {
                assert_ne!(log_in(meta, "other", source, name, None), ok(0), "{name} gets a second account");
                assert_ne!(log_in(meta, name, source, "namesake", None), ok(0), "a namesake becomes {name}");
            }
        }
        StaffStep::Enrol => {
            enrol(meta, name);
            person.has_factor |= person.is_open;
        }
        StaffStep::Reset => {
            change_factor(meta, name, FactorAction::Reset);
            person.has_factor = false;
        }
        StaffStep::Revoke => {
            ask(meta, StaffCommand::Revoke { name: id(name) });
            person.is_open = false;
            person.is_revoked = person.is_known;
            person.is_ticket_ended |= person.is_known;
        }
        StaffStep::Allow => {
            ask(meta, StaffCommand::Allow { name: id(name) });
            person.is_ticket_ended |= person.is_revoked;
            person.is_revoked = false;
        }
        StaffStep::Logout => {
            let logout = StaffLogout { subject: None, session: Some(name.to_owned()), until_ms: now_ms(meta) };
            ask(meta, StaffCommand::EndTickets { provider: id(source), logout });
            person.is_ticket_ended = true;
        }
        StaffStep::RemoveSource | StaffStep::AddSource => {
            let is_on = step == StaffStep::AddSource;
            switch_source(meta, source, is_on);
            for (person, _) in people.iter_mut().zip(PEOPLE).filter(|(_, (_, own))| *own == source) {
                person.is_ticket_ended |= !is_on && !person.lacks_source;
                person.is_open &= is_on;
                person.lacks_source = !is_on;
            }
        }
    }
}

fn steps() -> Vec<StaffStep> {
    use StaffStep::{AddSource, Allow, Enrol, Login, Logout, RemoveSource, RepeatTicket, Reset, Revoke};
    Vec::from([
        Login,
        Login,
        RepeatTicket,
        Enrol,
        Enrol,
        Reset,
        Revoke,
        Allow,
        Logout,
        RemoveSource,
        AddSource,
        AddSource,
    ])
}

proptest::proptest! {
    #[test]
    fn who_is_out_stays_out_and_keeps_the_factor(history in vec((0..PEOPLE.len(), select(steps())), 0..60)) {
        let mut meta = Shard::founded();
        switch_source(&mut meta, "acme", true);
        switch_source(&mut meta, "bell", true);
        let mut people = PEOPLE.map(|_| ExpectedStaff::default());
        for (who, step) in history {
            take_step(&mut meta, &mut people, who, step);
            for (person, (name, _)) in people.iter().zip(PEOPLE) {
                assert_eq!(staff::get(&meta.state, &id(name)).unwrap().is_some(), person.is_open, "{name}");
                assert_eq!(has_factor(&meta, name), person.has_factor, "the factor of {name}");
            }
        }
    }
}

#[test]
fn an_account_moves_from_its_token_to_a_provider_with_its_factor() {
    let mut meta = Shard::founded();
    switch_source(&mut meta, "acme", true);
    let roles = [StaffRole::Security].into();
    let account = NewStaff { roles, app: None, hash: [255; 32], expires_ms: 900_000, by: "root".to_owned() };
    let add = StaffCommand::Add { name: id("ann"), account };
    ask(&mut meta, add.clone());
    enrol(&mut meta, "ann");
    let assign = |name: &str| StaffCommand::Assign { name: id(name), provider: id("acme"), subject: "1".to_owned() };
    assert_eq!(ask(&mut meta, assign("ann")), ok(0));
    assert_eq!(ask(&mut meta, assign("ann-acme")), rejected(ErrorCode::IdConflict));
    let ticket_ms = Some(now_ms(&meta));
    assert_eq!(log_in(&mut meta, "ann", "acme", "1", ticket_ms), ok(0));
    assert!(has_factor(&meta, "ann") && staff::get(&meta.state, &id("ann")).unwrap().unwrap().hash != [255; 32]);

    let hashes = Vec::from([hash_at(meta.index)]);
    assert_eq!(ask_provider(&mut meta, ProviderCommand::EndStaffLogins { name: id("ann"), hashes }), ok(0));
    assert_eq!(log_in(&mut meta, "ann", "acme", "1", ticket_ms), rejected(ErrorCode::TokenExpired));

    ask(&mut meta, StaffCommand::Revoke { name: id("ann") });
    assert_eq!(ask(&mut meta, add.clone()), rejected(ErrorCode::AccountExists));
    assert_eq!(ask(&mut meta, StaffCommand::Forget { name: id("ann") }), ok(0));
    assert_eq!(ask(&mut meta, add), ok(0));
    assert!(!has_factor(&meta, "ann"));
}

#[test]
fn at_level_6_a_revoked_person_logs_in_again() {
    let mut meta = Shard::at_level(6);
    switch_source(&mut meta, "acme", true);
    assert_eq!(log_in(&mut meta, "ann", "acme", "1", Some(1)), ok(0));
    assert_eq!(ask(&mut meta, StaffCommand::Revoke { name: id("ann") }), ok(0));
    assert_eq!(log_in(&mut meta, "ann", "acme", "1", Some(1)), ok(0));
}
