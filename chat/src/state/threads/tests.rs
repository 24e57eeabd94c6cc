//! The cases of docs/build/threads.md.

use uuid::Uuid;

use crate::command::ConversationCommand::{self, Ban, ChangeGroup, ForgetMember, Invite, Leave, MarkRead, Mute, React};
use crate::command::{Command, Original, Outcome, RetentionCommand, ThreadChange};
use crate::errors::ErrorCode;
use crate::event::{BodyKind, Committed, Event, InThread, Life, Mentions, Relations};
use crate::group::{GroupChange, Visibility};
use crate::ids::{ClientMsgId, ConversationId};
use crate::limits;
use crate::state::query::{self, SeqWindow};
use crate::state::testing::{Shard, app, by, create, duplicate, group, ok, private, rejected, send, user, users};

/// Alice's message that begins the thread.
const FIRST: u64 = 2;
const ALL: SeqWindow = SeqWindow { first: 1, last: 1_000, limit: 1_000, newest: false };

/// A group of alice, bob, carol and dave with the first message.
fn team() -> Shard {
    let mut shard = Shard::default();
    shard.act("alice", &group(1), create("Team", &["bob", "carol", "dave"]));
    assert_eq!(shard.act("alice", &group(1), send(1, "Release?")), ok(FIRST));
    shard
}

/// An answer to a message of alice, as the conversation's leader proposes it.
fn answer_with(id: u128, first: u64, relations: Relations) -> ConversationCommand {
    let ConversationCommand::Send { client_msg_id, digest, body, .. } = send(id, "x") else { unreachable!() };
    let thread = Some(InThread { first, first_author: Some(user("alice")) });
    ConversationCommand::Send {
        client_msg_id,
        digest,
        body,
        relations: Some(Box::new(Relations { thread, ..relations })),
    }
}

fn answer(id: u128) -> ConversationCommand {
    answer_with(id, FIRST, Relations::default())
}

fn mentioning(id: u128, names: &[&str], all: bool) -> ConversationCommand {
    let mentions = Mentions { users: users(names), all, roles: Vec::new() };
    answer_with(id, FIRST, Relations { mentions, ..Relations::default() })
}

fn change(change: ThreadChange) -> ConversationCommand {
    ConversationCommand::Thread { thread: FIRST, change }
}

fn original(seq: u64, author: &str) -> Box<Original> {
    let author = user(author);
    let client_msg_id = ClientMsgId(Uuid::nil());
    let kind = BodyKind::Text;
    Box::new(Original { seq, author, client_msg_id, time_ms: 0, kind, fixed: false, window_ms: u64::MAX })
}

fn trim(oldest_seq: u64) -> Command {
    Command::Retention(RetentionCommand::Trim { app: app(), conversation: group(1), oldest_seq })
}

impl Shard {
    fn does(&mut self, actor: &str, command: ConversationCommand) -> Outcome {
        self.act(actor, &group(1), command)
    }

    fn answers(&self) -> Vec<u64> {
        let seqs = query::answer_seqs(&self.state, &app(), &group(1), FIRST, ALL).unwrap().items;
        let head = query::thread(&self.state, &app(), &group(1), FIRST).unwrap();
        assert_eq!(head.map(|head| (head.count, head.last)), seqs.last().map(|last| (seqs.len() as u64, *last)));
        seqs
    }

    fn main_stream(&self) -> Vec<u64> {
        let first = query::oldest_seq(&self.state, &app(), &group(1)).unwrap();
        let window = SeqWindow { first, last: self.head(&group(1)), ..ALL };
        query::main_seqs(&self.state, &app(), &group(1), window).unwrap().items
    }

    /// The followers with their read positions.
    fn followers(&self, conversation: &ConversationId, thread: u64) -> Vec<String> {
        let all = query::thread_followers(&self.state, &app(), conversation, thread, None, 99).unwrap().items;
        let read = |user: &_| query::followed_threads(&self.state, &app(), conversation, user).unwrap().read(thread);
        all.iter().map(|(user, _)| format!("{user} {}", read(user).unwrap())).collect()
    }

    fn readers(&self) -> Vec<String> {
        self.followers(&group(1), FIRST)
    }

    /// The answers that can be unread.
    fn news(&self) -> Vec<u64> {
        query::news_among(&self.state, &app(), &group(1), &self.answers()).unwrap()
    }
}

#[test]
fn answers_take_seqs_of_the_group_and_are_no_part_of_its_main_stream() {
    let mut shard = team();
    let delta = shard.entry(vec![by("bob", &group(1), answer(2)), by("bob", &group(1), answer(2))]);
    assert_eq!(delta.outcomes, [ok(3), duplicate(3)]);
    let delta = shard.entry(vec![by("dave", &group(1), send(3, "Lunch?"))]);
    assert_eq!(delta.writes.len(), 4, "index page, page of ids, its author and conversation, as without threads");
    shard.entry((4..604).map(|id| by("carol", &group(1), answer(id))).collect());
    assert_eq!((shard.answers().len(), shard.main_stream()), (601, vec![1, 2, 4]));
    assert_eq!(query::last_main_message(&shard.state, &app(), &group(1), 605).unwrap(), Some(4));
    assert_eq!(query::last_main_seq(&shard.state, &app(), &group(1), 604).unwrap(), 4);
    assert_eq!(shard.readers(), ["alice 2", "bob 3", "carol 604"]);
}

#[test]
fn only_a_message_of_the_main_stream_begins_a_thread() {
    let mut shard = team();
    shard.does("bob", answer(2));
    let under = |first| answer_with(9, first, Relations::default());
    for missing in [0, 1, 4] {
        assert_eq!(shard.does("bob", under(missing)), rejected(ErrorCode::EventNotFound));
    }
    assert_eq!(shard.does("bob", under(3)), rejected(ErrorCode::InvalidField));
    assert_eq!(shard.does("eve", answer(9)), rejected(ErrorCode::NotAMember));
    assert_eq!(shard.act("bob", &private("alice", "bob"), answer(9)), rejected(ErrorCode::NotAMember));
}

#[test]
fn messages_for_some_members_or_for_one_reading_are_in_no_thread() {
    let mut shard = team();
    let for_carol = Relations { only_to: users(&["carol"]), ..Relations::default() };
    assert_eq!(shard.does("bob", answer_with(2, FIRST, for_carol)), rejected(ErrorCode::InvalidField));
    // The leader names no author of such a first message.
    let mut unnamed = answer(2);
    if let ConversationCommand::Send { relations, .. } = &mut unnamed {
        *relations = Some(Box::new(Relations::in_thread(FIRST)));
    }
    assert_eq!(shard.does("bob", unnamed), rejected(ErrorCode::EventNotFound));

    let talk = private("alice", "bob");
    shard.act("alice", &talk, send(1, "x"));
    let burning = Relations { life: Life { expires_in_ms: None, burn: true }, ..Relations::default() };
    assert_eq!(shard.act("bob", &talk, answer_with(2, 1, burning)), rejected(ErrorCode::InvalidField));
    assert_eq!(shard.act("bob", &talk, answer_with(2, 1, Relations::default())), ok(2));
}

#[test]
fn a_thread_outlives_its_recalled_first_message_but_does_not_begin_under_one() {
    let mut shard = team();
    shard.does("bob", answer(2));
    assert_eq!(shard.does("alice", ConversationCommand::Recall { original: original(FIRST, "alice") }), ok(4));
    assert_eq!(shard.does("carol", answer(3)), ok(5));
    assert_eq!((shard.answers(), shard.main_stream()), (vec![3, 5], vec![1, 2, 4]));
    shard.does("alice", send(4, "Oops"));
    shard.does("alice", ConversationCommand::Recall { original: original(6, "alice") });
    assert_eq!(shard.does("bob", answer_with(5, 6, Relations::default())), rejected(ErrorCode::MessageRecalled));
}

#[test]
fn changes_of_answers_stay_in_the_thread_and_removed_answers_keep_their_place() {
    let mut shard = team();
    shard.does("alice", MarkRead { seq: FIRST });
    shard.does("bob", answer(2));
    let life = Life { expires_in_ms: Some(1_000), burn: false };
    assert_eq!(shard.does("bob", answer_with(3, FIRST, Relations { life, ..Relations::default() })), ok(4));
    let at_ms = shard.index * 1_000 + 1_000;
    shard.one(Command::Retention(RetentionCommand::Expire { app: app(), conversation: group(1), seq: 4, at_ms }));
    assert_eq!(shard.news(), [3]);
    let ConversationCommand::Send { client_msg_id, digest, body, .. } = send(4, "y") else { unreachable!() };
    shard.does("bob", ConversationCommand::Edit { original: original(3, "bob"), client_msg_id, digest, body });
    shard.does("carol", React { seq: 3, reaction: "+1".to_owned(), on: true });
    assert_eq!(shard.does("alice", ConversationCommand::Pin { seq: 3, on: true }), ok(8));
    assert_eq!(shard.does("bob", ConversationCommand::Recall { original: original(3, "bob") }), ok(9));
    assert_eq!((shard.answers(), shard.main_stream()), (vec![3, 4], vec![1, 2, 8]));
    for seq in [3, 4] {
        let Event::Message { body: None, relations, .. } = shard.inline(&group(1), seq) else { panic!("{seq}") };
        assert_eq!(relations, Some(Box::new(Relations::in_thread(FIRST))));
    }
    assert!(shard.news().is_empty());
}

#[test]
fn a_member_who_joined_later_takes_part_from_the_first_answer_that_they_may_read() {
    let mut shard = team();
    shard.does("bob", answer(2));
    shard.does("alice", ChangeGroup { change: GroupChange::History(Visibility::SinceJoin) });
    assert_eq!(shard.does("alice", Invite { users: users(&["eve"]) }), ok(5));
    assert_eq!(shard.does("eve", answer(3)), rejected(ErrorCode::EventNotFound));
    assert_eq!(shard.does("eve", change(ThreadChange::Follow)), rejected(ErrorCode::EventNotFound));
    shard.does("bob", answer(3));
    assert_eq!(shard.does("eve", answer(3)), ok(7));
}

#[test]
fn members_who_leave_are_banned_or_are_erased_follow_nothing_and_their_answers_stay() {
    let mut shard = team();
    for name in ["bob", "carol", "dave"] {
        shard.does(name, answer(2));
    }
    shard.does("bob", Leave);
    shard.does("alice", Ban { user: user("carol"), duration_ms: None });
    assert_eq!(shard.does("carol", answer(3)), rejected(ErrorCode::NotAMember));
    shard.does("alice", Invite { users: users(&["bob"]) });
    shard.does("alice", ForgetMember);
    assert_eq!((shard.readers(), shard.answers()), (vec!["dave 5".to_owned()], vec![3, 4, 5]));
    for name in ["alice", "bob", "carol"] {
        assert_eq!(query::followed_threads(&shard.state, &app(), &group(1), &user(name)).unwrap().threads, []);
    }
    assert!(matches!(shard.does("dave", answer(3)), Outcome::Applied { .. }), "its first author is erased");

    // An author who has gone does not begin to follow, and a private conversation forgets an erased user, too.
    let mut shard = team();
    shard.does("alice", ForgetMember);
    shard.does("bob", answer(2));
    assert_eq!(shard.readers(), ["bob 4"]);
    let talk = private("alice", "bob");
    shard.act("alice", &talk, send(1, "x"));
    shard.act("bob", &talk, answer_with(2, 1, Relations::default()));
    shard.act("bob", &talk, ForgetMember);
    assert_eq!(shard.followers(&talk, 1), ["alice 1"]);
}

#[test]
fn a_muted_member_does_not_answer_and_a_held_answer_counts_once_it_is_approved() {
    let mut shard = team();
    shard.does("alice", Mute { user: user("bob"), duration_ms: None });
    assert_eq!(shard.does("bob", answer(2)), rejected(ErrorCode::Muted));
    assert_eq!(shard.does("bob", change(ThreadChange::Follow)), ok(0));
    let hold = |command| {
        let ConversationCommand::Send { client_msg_id, digest, body, relations } = command else { unreachable!() };
        ConversationCommand::Hold { client_msg_id, digest, body, relations, filter: "words".to_owned() }
    };
    assert_eq!(shard.does("carol", hold(answer_with(2, 9, Relations::default()))), rejected(ErrorCode::EventNotFound));
    assert_eq!((shard.does("carol", hold(answer(2))), shard.answers()), (ok(0), vec![]));
    let client_msg_id = ClientMsgId(Uuid::from_u128(2));
    let held = query::held_message(&shard.state, &app(), &group(1), &user("carol"), client_msg_id).unwrap().unwrap();
    let approved =
        ConversationCommand::Send { client_msg_id, digest: held.digest, body: held.body, relations: held.relations };
    assert_eq!((shard.does("carol", approved), shard.answers()), (ok(4), vec![4]));
    assert_eq!(shard.readers(), ["alice 2", "bob 2", "carol 4"]);
}

#[test]
fn a_mention_makes_a_follower_also_of_a_member_who_has_left_the_thread() {
    let mut shard = team();
    shard.does("bob", mentioning(2, &[], true));
    assert_eq!(shard.does("alice", change(ThreadChange::Leave)), ok(0));
    assert_eq!(shard.does("alice", change(ThreadChange::Leave)), duplicate(0));
    shard.does("bob", answer(3));
    assert_eq!(shard.readers(), ["bob 4", "carol 2", "dave 2"]);
    shard.does("bob", mentioning(4, &["alice", "eve"], false));
    assert_eq!(shard.readers(), ["alice 4", "bob 5", "carol 2", "dave 2"]);
    assert_eq!(query::mentions_after(&shard.state, &app(), &group(1), &user("alice"), 2).unwrap(), [3, 5]);
}

#[test]
fn from_level_7_on_both_users_of_a_private_chat_follow_its_threads_until_they_leave() {
    for (level, author, count) in [(6, "alice", 1), (7, "alice", 2), (7, "system", 2)] {
        let mut shard = Shard::at_level(level);
        let talk = private(author, "bob");
        shard.act(author, &talk, send(1, "Hello"));
        shard.act(author, &talk, send(2, "The offer"));
        assert_eq!(shard.act(author, &talk, answer(3)), ok(3));
        assert_eq!(shard.followers(&talk, FIRST).len(), count, "{author} at level {level}");
        shard.act("bob", &talk, change(ThreadChange::Leave));
        shard.act(author, &talk, answer(4));
        assert_eq!(shard.followers(&talk, FIRST), [format!("{author} 4")]);
    }
}

#[test]
fn edited_mentions_decide_who_follows_and_end_with_their_message() {
    let edit = |id, seq, name: &str| {
        let ConversationCommand::Send { client_msg_id, digest, body, .. } = send(id, "y") else { unreachable!() };
        let mentions = Box::new(Mentions { users: users(&[name]), ..Mentions::default() });
        ConversationCommand::EditWithMentions {
            original: original(seq, "alice"),
            client_msg_id,
            digest,
            body,
            mentions,
        }
    };
    let mut shard = team();
    shard.does("alice", edit(2, FIRST, "carol"));
    shard.does("alice", edit(3, FIRST, "bob"));
    assert_eq!(shard.does("alice", answer(4)), ok(5));
    shard.does("alice", edit(5, 5, "dave"));
    assert_eq!(shard.readers(), ["alice 5", "bob 4", "dave 4"]);
    let mentions = |name| query::mentions_after(&shard.state, &app(), &group(1), &user(name), 0).unwrap();
    assert_eq!(["bob", "carol", "dave"].map(mentions), [vec![FIRST], vec![], vec![5]]);
    shard.does("dave", change(ThreadChange::Leave));
    shard.does("alice", edit(6, 5, "dave"));
    assert_eq!(shard.readers(), ["alice 5", "bob 4"], "the same mention brings no member back");
    shard.does("alice", ConversationCommand::Recall { original: original(5, "alice") });
    shard.one(trim(3));
    for seq in [FIRST, 5] {
        assert_eq!(query::message_mentions(&shard.state, &app(), &group(1), seq).unwrap(), None);
    }
}

#[test]
fn positions_in_a_thread_and_in_the_group_move_apart_and_only_the_members_own_devices_learn_of_the_first() {
    let mut shard = team();
    shard.does("bob", answer(2));
    shard.does("dave", send(3, "Lunch?"));
    shard.does("bob", answer_with(4, FIRST, Relations { reply_to: Some(4), ..Relations::default() }));
    let group_read =
        |shard: &Shard, name| query::member(&shard.state, &app(), &group(1), &user(name)).unwrap().unwrap().read;
    assert!(group_read(&shard, "bob") < 4);
    shard.does("alice", answer(5));
    shard.does("alice", MarkRead { seq: 3 });
    assert_eq!(shard.readers(), ["alice 2", "bob 5"], "her answer does not mark the earlier ones as read");
    let delta = shard.entry(vec![by("alice", &group(1), change(ThreadChange::Read { seq: 5 }))]);
    assert!(matches!(&delta.events[..], [Committed::ThreadMoved { thread: FIRST, read: Some(5), .. }]));
    assert_eq!((&delta.outcomes[..], group_read(&shard, "alice")), (&[ok(5)][..], 3));
    assert_eq!(shard.does("alice", change(ThreadChange::Read { seq: 4 })), duplicate(5));
    assert_eq!(shard.does("alice", change(ThreadChange::Read { seq: 7 })), rejected(ErrorCode::SeqBeyondHead));
    assert_eq!(shard.does("carol", change(ThreadChange::Read { seq: 5 })), duplicate(0), "she does not follow");
}

#[test]
fn the_thread_that_was_used_longest_ago_makes_room() {
    let mut shard = team();
    let firsts = FIRST..FIRST + limits::FOLLOWED_THREADS as u64;
    for thread in firsts.clone() {
        shard.does("alice", send(u128::from(thread), "x"));
        shard.does("bob", ConversationCommand::Thread { thread, change: ThreadChange::Follow });
    }
    shard.does("bob", answer(2));
    shard.does("bob", answer_with(3, firsts.end, Relations::default()));
    let followed = query::followed_threads(&shard.state, &app(), &group(1), &user("bob")).unwrap();
    assert_eq!(followed.threads.len(), limits::FOLLOWED_THREADS);
    assert!(followed.read(FIRST).is_some() && followed.read(FIRST + 1).is_none());
    assert!(shard.followers(&group(1), FIRST + 1).is_empty());
}

#[test]
fn retention_shortens_a_thread_and_ends_it_with_its_last_answer() {
    let mut shard = team();
    shard.does("bob", answer(2));
    shard.does("dave", send(3, "Lunch?"));
    shard.does("bob", answer(4));
    shard.does("bob", answer(5));
    shard.one(trim(6));
    assert_eq!((shard.answers(), shard.main_stream()), (vec![6], vec![]));
    assert_eq!(shard.does("carol", answer(6)), ok(7), "without its first message");
    shard.one(trim(8));
    assert!(shard.answers().is_empty());
    assert_eq!(query::last_thread_run(&shard.state, &app(), &group(1)).unwrap(), None);
    assert_eq!(shard.does("carol", answer(7)), rejected(ErrorCode::EventNotFound));
}
