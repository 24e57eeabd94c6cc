use uuid::Uuid;

use crate::command::{Command, ConversationCommand, Outcome, UserCommand};
use crate::directory::{DirectoryCommand, DirectoryPerson, NameHash, OwnedProfile, PersonStatus};
use crate::errors::ErrorCode;
use crate::group::GroupChange;
use crate::ids::{GroupId, KeyId};
use crate::sealed::SealedText;
use crate::state::apps;
use crate::state::query::{self, DirectoryView};
use crate::state::testing::{Shard, app, create, duplicate, group, join, ok, rejected, send, user, users};
use crate::user::{ItemKey, ItemValue, Profile};

fn of(shard: &mut Shard, directory: &str, command: DirectoryCommand) -> Outcome {
    shard.one(Command::Directory { app: app(), directory: KeyId::new(directory).unwrap(), command: Box::new(command) })
}

fn local(shard: &mut Shard, command: UserCommand) -> Outcome {
    shard.one(Command::User { app: app(), user: user("alice"), command })
}

fn link(takes_over: bool) -> DirectoryCommand {
    DirectoryCommand::LinkAccount { user: user("alice"), takes_over }
}

fn sealed(text: &str) -> Option<SealedText> {
    Some(SealedText::new(text))
}

#[test]
fn a_directory_takes_a_local_account_only_when_told_and_never_that_of_another_directory() {
    let mut home = Shard::default();
    local(&mut home, UserCommand::CreateAccount { password: sealed("hash") });
    assert_eq!(of(&mut home, "acme", link(false)), rejected(ErrorCode::AccountExists));
    assert_eq!(of(&mut home, "acme", link(true)), ok(0));
    assert_eq!(of(&mut home, "acme", link(false)), duplicate(0));
    assert_eq!(of(&mut home, "other", link(true)), rejected(ErrorCode::AccountExists));
    let disable = DirectoryCommand::SetEnabled { user: user("alice"), is_enabled: false };
    assert_eq!(of(&mut home, "other", disable), rejected(ErrorCode::UserNotFound));
    let account = query::account(&home.state, &app(), &user("alice")).unwrap().unwrap();
    assert!(account.password.is_none() && account.revoked_ms > 0);
}

#[test]
fn what_the_directory_supplies_is_not_changed_here() {
    let mut home = Shard::default();
    of(&mut home, "acme", link(false));
    let describe = |profile| DirectoryCommand::DescribeAccount { user: user("alice"), profile };
    of(&mut home, "acme", describe(OwnedProfile { name: sealed("A"), picture: None, mail_address: sealed("a@") }));
    let managed = rejected(ErrorCode::ManagedByDirectory);
    assert_eq!(local(&mut home, UserCommand::SetPassword { password: sealed("hash") }), managed);
    assert_eq!(local(&mut home, UserCommand::ClaimAccount { password: SealedText::new("hash") }), managed);
    assert_eq!(local(&mut home, UserCommand::SetMailAddress { address: None }), managed);
    let profile = |name| Profile { name: SealedText::new(name), avatar: SealedText::new("own"), ..Profile::default() };
    let stored = |home: &Shard| query::item(&home.state, &app(), &user("alice"), &ItemKey::Profile).unwrap();
    assert_eq!(local(&mut home, UserCommand::SetProfile { profile: profile("B") }), ok(0));
    assert_eq!(stored(&home), Some(ItemValue::Profile(profile("A"))));

    of(&mut home, "acme", describe(OwnedProfile::default()));
    assert_eq!(stored(&home), Some(ItemValue::Profile(profile(""))));
    assert_eq!(query::mail_address(&home.state, &app(), &user("alice")).unwrap(), None);
    assert_eq!(local(&mut home, UserCommand::SetMailAddress { address: sealed("b@") }), ok(0));
}

#[test]
fn neither_side_undoes_the_deactivation_of_the_other() {
    let mut home = Shard::default();
    of(&mut home, "acme", link(false));
    let enable = |is_enabled| DirectoryCommand::SetEnabled { user: user("alice"), is_enabled };
    let is_out = |home: &Shard| apps::is_deactivated(&home.state, &app(), &user("alice")).unwrap();
    assert_eq!((of(&mut home, "acme", enable(false)), is_out(&home)), (ok(0), true));
    assert_eq!(local(&mut home, UserCommand::SetActive { active: true }), rejected(ErrorCode::ManagedByDirectory));
    assert_eq!((of(&mut home, "acme", enable(true)), is_out(&home)), (ok(0), false));
    local(&mut home, UserCommand::SetActive { active: false });
    of(&mut home, "acme", enable(false));
    assert_eq!((of(&mut home, "acme", enable(true)), is_out(&home)), (ok(0), true));
    assert_eq!((local(&mut home, UserCommand::SetActive { active: true }), is_out(&home)), (ok(0), false));
}

#[test]
fn a_subject_is_one_person_and_a_forgotten_person_leaves_no_record() {
    let mut shard = Shard::default();
    let subject = NameHash::of_subject(&app(), "1");
    let person = |version, login, status| DirectoryPerson {
        version,
        status,
        subject: Some(subject),
        login: NameHash::of_login(&app(), login),
        ..DirectoryPerson::default()
    };
    let mut store = |id, person| of(&mut shard, "acme", DirectoryCommand::StorePerson { user: user(id), person });
    assert_eq!(store("alice", person(1, "alice", PersonStatus::Enabled)), ok(0));
    assert_eq!(store("alice", person(1, "alice", PersonStatus::Enabled)), duplicate(0));
    assert_eq!(store("alice", person(1, "ann", PersonStatus::Enabled)), rejected(ErrorCode::IdConflict));
    assert_eq!(store("bob", person(1, "bob", PersonStatus::Enabled)), rejected(ErrorCode::AccountExists));
    assert_eq!(store("alice", person(2, "Ann", PersonStatus::Deleted)), ok(0));
    assert_eq!(store("bob", person(1, "bob", PersonStatus::Enabled)), ok(0));
    let view = DirectoryView { view: &shard.state, app: &app(), name: &KeyId::new("acme").unwrap() };
    let count = |login| view.people_of_name(&NameHash::of_login(&app(), login)).unwrap().len();
    assert_eq!((count("alice"), count("ann")), (0, 1));
    for id in ["alice", "bob"] {
        of(&mut shard, "acme", DirectoryCommand::ForgetPerson { user: user(id) });
    }
    assert_eq!(shard.state, Shard::default().state);
}

#[test]
fn only_the_directory_changes_the_name_and_the_members_of_its_group() {
    let mut shard = Shard::default();
    let id = |number| GroupId(Uuid::from_u128(number));
    let update = |number, name: &str, joining: &[&str], leaving: &[&str]| DirectoryCommand::UpdateGroup {
        group: id(number),
        name: name.to_owned(),
        joining: users(joining),
        leaving: users(leaving),
        members_max: 2,
    };
    let sales = group(1);
    assert_eq!(of(&mut shard, "acme", update(1, "Sales", &["alice", "bob"], &[])), ok(0));
    assert_eq!(of(&mut shard, "acme", update(1, "Sales", &["alice"], &["eve"])), duplicate(0));
    assert_eq!(of(&mut shard, "acme", update(1, "Sales", &["carol"], &[])), rejected(ErrorCode::LimitReached));
    assert_eq!(shard.act("alice", &sales, send(1, "hi")), ok(3));
    let rename = ConversationCommand::ChangeGroup { change: GroupChange::Name("Mine".to_owned()) };
    for command in [ConversationCommand::Invite { users: users(&["eve"]) }, rename, ConversationCommand::Dissolve] {
        assert_eq!(shard.act("system", &sales, command.clone()), rejected(ErrorCode::ManagedByDirectory));
        assert_eq!(shard.act("eve", &sales, command), rejected(ErrorCode::NotAMember));
    }
    assert_eq!(shard.act("eve", &sales, join()), rejected(ErrorCode::NotAMember));
    assert_eq!(shard.act("alice", &sales, ConversationCommand::Leave), rejected(ErrorCode::ManagedByDirectory));
    assert_eq!(of(&mut shard, "acme", update(1, "Selling", &["carol"], &["bob"])), ok(0));
    let stored = query::conversation(&shard.state, &app(), &sales).unwrap().unwrap();
    assert_eq!((stored.name.as_deref(), stored.members, stored.head), (Some("Selling"), 2, 6));

    shard.act("bob", &group(2), create("Local", &[]));
    assert_eq!(of(&mut shard, "acme", update(2, "Local", &["alice"], &[])), rejected(ErrorCode::GroupExists));
    assert_eq!(of(&mut shard, "other", update(1, "Sales", &[], &["alice"])), rejected(ErrorCode::GroupExists));
    assert_eq!(of(&mut shard, "acme", DirectoryCommand::DissolveGroup { group: id(1) }), ok(7));
    assert_eq!(shard.act("alice", &sales, ConversationCommand::Leave), ok(8));
}
