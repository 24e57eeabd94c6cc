//! What a shard preserves under a hold, and whom a hold covers.

use uuid::Uuid;

use super::*;
use crate::command::{Command, ConversationCommand, Original, UserCommand};
use crate::containment::Contained;
use crate::event::BodyKind;
use crate::ids::ClientMsgId;
use crate::sealed::SealedText;
use crate::state::testing::{Shard, app, create, group, ok, private, send, user};

fn alice() -> Contained {
    Contained::UserKept { app: app(), user: user("alice") }
}

fn shard_that_holds(what: Contained) -> Shard {
    let mut shard = Shard::default();
    assert_eq!(shard.one(Command::LegalHold(HoldCommand::Place { what, since_ms: 7 })), ok(0));
    shard
}

fn contents(shard: &Shard, author: &str) -> Vec<PreservedContent> {
    let page = preserved(&shard.state, &app(), &user(author), None).unwrap();
    page.items.into_iter().map(|record| record.content).collect()
}

fn entries_in_use(shard: &Shard) -> Vec<u64> {
    let mut used = Vec::new();
    let mut after = None;
    while let Some(next) = walk::entries_in_use(&shard.state, after, 1, |entry| used.push(entry)).unwrap() {
        after = Some(next);
    }
    used
}

#[test]
fn a_recalled_message_keeps_its_log_record_until_the_hold_ends() {
    let mut shard = shard_that_holds(alice());
    shard.act("bob", &group(1), create("g", &["alice"]));
    shard.act("alice", &group(1), send(1, "evidence"));
    let log_index = shard.index;
    let original = Box::new(Original {
        seq: 2,
        author: user("alice"),
        client_msg_id: ClientMsgId(Uuid::from_u128(1)),
        time_ms: 0,
        kind: BodyKind::Text,
        fixed: false,
        window_ms: 0,
    });
    assert_eq!(shard.act("bob", &group(1), ConversationCommand::Recall { original }), ok(3));
    assert_eq!(contents(&shard, "alice"), [PreservedContent::Event { seq: 2, log_index, position: 0 }]);

    shard.one(Command::LegalHold(HoldCommand::End { what: alice(), since_ms: 7 }));
    let keys = discardable(&shard.state, None).unwrap().items;
    // Late commands of the first hold leave a second one alone.
    shard.one(Command::LegalHold(HoldCommand::Place { what: alice(), since_ms: 8 }));
    shard.one(Command::LegalHold(HoldCommand::End { what: alice(), since_ms: 7 }));
    shard.one(Command::LegalHold(HoldCommand::Discard { keys: keys.clone() }));
    assert_eq!(entries_in_use(&shard), [log_index]);

    shard.one(Command::LegalHold(HoldCommand::End { what: alice(), since_ms: 8 }));
    shard.one(Command::LegalHold(HoldCommand::Discard { keys }));
    assert!(entries_in_use(&shard).is_empty());
}

#[test]
fn replaced_texts_of_the_held_user_stay_even_if_they_lived_within_one_entry() {
    let mut shard = shard_that_holds(alice());
    for name in ["alice", "bob"] {
        let of = |command| Command::User { app: app(), user: user(name), command };
        let set = |address: &str| of(UserCommand::SetMailAddress { address: Some(SealedText::new(address)) });
        shard.entry(vec![of(UserCommand::CreateAccount { password: None }), set("first")]);
        shard.entry(vec![set("second"), set("third"), set("third")]);
    }
    let kept = contents(&shard, "alice");
    let has = |address: &str| kept.contains(&PreservedContent::MailAddress(SealedText::new(address)));
    assert!(kept.len() == 2 && has("first") && has("second"), "{kept:?}");
    assert!(contents(&shard, "bob").is_empty());
}

#[test]
fn a_held_group_keeps_what_a_kick_and_a_review_remove() {
    let mut shard = shard_that_holds(Contained::ConversationKept { app: app(), conversation: group(1) });
    let text = SealedText::new("words");
    for id in [group(1), group(2)] {
        shard.act("bob", &id, create("g", &["alice"]));
        shard.act("bob", &id, send(1, "rude"));
        shard.act("alice", &id, ConversationCommand::SetNickname { nickname: Some(text.clone()) });
        shard.act("alice", &id, ConversationCommand::Report { seq: 2, text: text.clone() });
        shard.act("alice", &id, ConversationCommand::EndReport { seq: 2 });
        assert_eq!(shard.act("bob", &id, ConversationCommand::Kick { user: user("alice") }), ok(4));
    }
    let kept = contents(&shard, "alice");
    assert!(kept.len() == 2 && kept.contains(&PreservedContent::Nickname(text.clone())), "{kept:?}");
    assert!(kept.contains(&PreservedContent::Report { seq: 2, text }));
}

#[test]
fn a_hold_covers_former_groups_and_private_partners_but_not_other_members() {
    let mut holds = containment::legal_holds(&shard_that_holds(alice()).state).unwrap();
    holds.0[0].conversations = [group(1), private("alice", "bob")].into();
    let known = BTreeSet::from([group(1)]);
    let person = |name: &str| holds.covering(&app(), Holdable::Person { user: &user(name), known: &known }).is_some();
    assert_eq!(["alice", "bob", "carol"].map(person), [true, true, false]);
    assert_eq!([1, 2].map(|n| holds.covering(&app(), Holdable::History(&group(n))).is_some()), [true, false]);
    assert!(holds.covering(&AppId::new("other").unwrap(), Holdable::App).is_none());
}
