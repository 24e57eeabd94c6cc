//! Tests of more reactions than the record of a message holds.

use uuid::Uuid;

use crate::command::{Command, ConversationCommand, Original, Outcome, RetentionCommand};
use crate::errors::ErrorCode;
use crate::event::BodyKind;
use crate::ids::ClientMsgId;
use crate::limits;
use crate::state::testing::{Shard, app, by, create, duplicate, group, rejected, send, user};
use crate::state::view::View;
use crate::state::{key, query};

const MEMBERS: usize = 2_000;

/// A group with the members u0 to u1999, and the seq of its message.
fn crowd() -> (Shard, u64) {
    let mut shard = Shard::default();
    shard.act("alice", &group(1), create("g", &[]));
    let members: Vec<_> = (0..MEMBERS).map(|n| user(&format!("u{n}"))).collect();
    for users in members.chunks(limits::INVITE_USERS) {
        shard.act("alice", &group(1), ConversationCommand::Invite { users: users.to_vec() });
    }
    shard.act("alice", &group(1), send(1, "x"));
    let seq = shard.head(&group(1));
    (shard, seq)
}

fn react(member: usize, seq: u64, reaction: &str, on: bool) -> Command {
    by(&format!("u{member}"), &group(1), ConversationCommand::React { seq, reaction: reaction.to_owned(), on })
}

fn all_react(shard: &mut Shard, members: std::ops::Range<usize>, seq: u64, reaction: &str, on: bool) {
    let delta = shard.entry(members.map(|member| react(member, seq, reaction, on)).collect());
    assert!(delta.outcomes.iter().all(|outcome| matches!(outcome, Outcome::Applied { duplicate: false, .. })));
}

/// Each reaction as the member sees it: its text, its number, and whether it is the member's.
fn seen_by(shard: &Shard, member: usize, seq: u64) -> Vec<String> {
    let annotation = query::annotation(&shard.state, &app(), &group(1), seq).unwrap().unwrap_or_default();
    let reader = user(&format!("u{member}"));
    let all = query::reactions(&shard.state, &app(), &group(1), (seq, &annotation), &reader).unwrap();
    all.iter().map(|one| format!("{} {} {}", one.reaction, one.count, one.mine)).collect()
}

fn has_further(shard: &Shard, seq: u64) -> bool {
    shard.state.get(&key::further_reactions(&app(), &group(1), seq)).unwrap().is_some()
        || !shard.state.scan(&key::reactor_pages(&app(), &group(1), seq), None, 1).unwrap().is_empty()
}

#[test]
fn two_thousand_members_react_once_each_and_take_it_back_in_any_order() {
    let (mut shard, seq) = crowd();
    all_react(&mut shard, 0..MEMBERS, seq, "+1", true);
    all_react(&mut shard, 1_900..MEMBERS, seq, "late", true);
    for member in [0, 1_999] {
        assert_eq!(shard.one(react(member, seq, "+1", true)), duplicate(0));
    }
    assert_eq!(shard.one(react(1_000, seq, "late", false)), duplicate(0));
    assert_eq!(seen_by(&shard, 1_999, seq), ["+1 2000 true", "late 100 true"]);
    assert_eq!(seen_by(&shard, 1_000, seq), ["+1 2000 true", "late 100 false"]);

    // Further users take the places of the first ones.
    all_react(&mut shard, 1_900..1_905, seq, "late", false);
    all_react(&mut shard, 0..600, seq, "+1", false);
    assert_eq!(seen_by(&shard, 1_999, seq), ["+1 1400 true", "late 95 true"]);
    assert_eq!(seen_by(&shard, 599, seq), ["+1 1400 false", "late 95 false"]);
    all_react(&mut shard, 600..MEMBERS, seq, "+1", false);
    assert_eq!((seen_by(&shard, 1_999, seq), has_further(&shard, seq)), (vec!["late 95 true".to_owned()], false));
}

#[test]
fn further_reactions_have_few_kinds_too_and_end_with_their_message() {
    let (mut shard, seq) = crowd();
    all_react(&mut shard, 0..600, seq, "+1", true);
    (1..limits::REACTION_KINDS).for_each(|kind| all_react(&mut shard, 0..9, seq, &format!("r{kind}"), true));
    assert_eq!(shard.one(react(0, seq, "more", true)), rejected(ErrorCode::LimitReached));
    // A new reaction takes the bit of one that no user has any more.
    all_react(&mut shard, 0..9, seq, "r1", false);
    all_react(&mut shard, 20..29, seq, "more", true);
    assert_eq!(seen_by(&shard, 8, seq).pop().unwrap(), "more 9 false");
    assert!(has_further(&shard, seq));

    let mut trimmed = Shard { state: shard.state.clone(), index: shard.index };
    trimmed.one(Command::Retention(RetentionCommand::Trim { app: app(), conversation: group(1), oldest_seq: seq + 1 }));
    let author = user("alice");
    let client_msg_id = ClientMsgId(Uuid::from_u128(1));
    let kind = BodyKind::Text;
    let original = Original { seq, author, client_msg_id, time_ms: 0, kind, fixed: false, window_ms: u64::MAX };
    shard.act("alice", &group(1), ConversationCommand::Recall { original: Box::new(original) });
    assert!(!has_further(&trimmed, seq) && !has_further(&shard, seq));
}
