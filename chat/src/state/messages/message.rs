//! Sends messages. Each `client_msg_id` takes effect once.

use super::ids::first_use;
use super::{call, life, mention, poll, read};
use crate::command::{Original, Outcome};
use crate::errors::ErrorCode;
use crate::event::{BodyKind, Event, Relations, Role, SealedBody};
use crate::ids::{ClientMsgId, ConversationId};
use crate::level::since;
use crate::state::groups::{moderation, pair};
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, made, require};
use crate::state::record::{Conversation, Member};
use crate::state::threads::answers;
use crate::state::view::View;
use crate::state::{outbox, sequence};

pub(crate) fn send<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    client_msg_id: ClientMsgId,
    digest: [u8; 16],
    body: &SealedBody,
    relations: Option<&Relations>,
) -> ApplyResult<Outcome, V> {
    // This comes before the check of the membership: a retry returns the first outcome, even if the author was removed
    // since.
    let id = match first_use(overlay, scope, client_msg_id, digest)? {
        Ok(id) => id,
        Err(outcome) => return Ok(outcome),
    };
    if body.kind.is_call() {
        call::require_may_start(overlay, scope, relations)?;
    }
    if let Some(relations) = relations {
        require_valid_relations(overlay, scope, relations)?;
        life::require_valid_life(overlay, scope, relations)?;
        answers::require_valid(overlay, scope, relations)?;
        poll::require_valid(body.kind, relations)?;
    }
    let (conversation, mut author) = load_or_create(overlay, scope)?;
    let author_before = author;
    moderation::require_may_send(overlay, scope, &conversation, &mut author)?;
    let seen = seen_up_to(overlay, &conversation, relations);
    read::mark_read_by_sending(overlay, scope, &conversation, &mut author, seen)?;
    if author != author_before || conversation.head == 0 {
        sequence::store_member(overlay, scope, scope.actor, &author);
    }
    let event = Event::Message {
        author: scope.actor.clone(),
        client_msg_id,
        body: Some(body.clone()),
        relations: relations.cloned().map(Box::new),
    };
    let seq = sequence::append(overlay, scope, conversation, event)?;
    poll::begin(overlay, scope, seq, body.kind, relations);
    if let BodyKind::Call(mode) = body.kind {
        call::begin(overlay, scope, seq, mode, client_msg_id.into());
    }
    if let Some(relations) = relations {
        mention::record_mentions(overlay, scope, &relations.mentions, seq)?;
        if let Some(thread) = &relations.thread {
            let mut addressees = mention::addressees(overlay, scope, &relations.mentions)?;
            if overlay.level >= since::ADDRESSEES && answers::is_new(overlay, scope, thread.first)? {
                addressees.extend(mention::meant_by(overlay, scope, thread.first)?);
            }
            answers::add(overlay, scope, thread, &addressees, seq)?;
        }
        let author = scope.actor.clone();
        let time_ms = overlay.time_ms;
        let kind = body.kind;
        let original =
            Original { seq, author, client_msg_id, time_ms, kind, fixed: relations.is_fixed(), window_ms: u64::MAX };
        life::remember_expiry(overlay, scope, relations, original)?;
    }
    if matches!(scope.conversation, ConversationId::Private(..)) {
        life::expire_read(overlay, scope, seen)?;
    }
    id.keep(overlay, scope, seq);
    Ok(made(seq))
}

/// The last seq that the author has certainly seen: the message that this one replies to. Other messages may have
/// arrived while the author was writing or offline. Before [`since::READ_IS_SEEN`], all earlier messages counted as
/// seen. An answer in a thread says nothing about the main stream.
fn seen_up_to<V: View>(overlay: &Overlay<'_, V>, conversation: &Conversation, relations: Option<&Relations>) -> u64 {
    if overlay.level < since::READ_IS_SEEN {
        return conversation.head;
    }
    relations.filter(|relations| relations.thread.is_none()).and_then(|relations| relations.reply_to).unwrap_or(0)
}

/// Checks replies and mentions. The first message of a conversation cannot be a reply.
fn require_valid_relations<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    relations: &Relations,
) -> ApplyResult<(), V> {
    let Relations { reply_to, mentions, .. } = relations;
    mention::require_within_limits::<V>(mentions)?;
    if reply_to.is_none() && !mentions.all {
        return Ok(());
    }
    let (conversation, author) = match sequence::conversation(overlay, scope)? {
        Some(_) => sequence::require_member(overlay, scope)?,
        None => return require(reply_to.is_none(), ErrorCode::EventNotFound),
    };
    require(mention::is_allowed(mentions, &conversation, &author), ErrorCode::Forbidden)?;
    let Some(seq) = *reply_to else { return Ok(()) };
    sequence::require_visible(overlay, scope, &author, seq)?;
    sequence::find_event(overlay, scope, seq).map(drop)
}

/// Returns the conversation and the author's membership. Creates a private conversation that does not exist yet.
fn load_or_create<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
) -> ApplyResult<(Conversation, Member), V> {
    let ConversationId::Private(first, second) = scope.conversation else {
        return sequence::require_member(overlay, scope);
    };
    let peer = scope.conversation.peer_of(scope.actor).ok_or(ApplyError::Rejected(ErrorCode::NotAMember))?;
    if let Some(conversation) = sequence::conversation(overlay, scope)? {
        let author = sequence::member(overlay, scope, scope.actor)?;
        return Ok((conversation, author.ok_or(ApplyError::Rejected(ErrorCode::NotAMember))?));
    }
    let guarded = pair::has_block(overlay, scope)?;
    if guarded {
        pair::require_not_blocked(overlay, scope)?;
    }
    let member = Member::new(Role::Member, 1, 0);
    if peer != scope.actor {
        sequence::store_member(overlay, scope, peer, &member);
    }
    outbox::push_list_change(overlay, scope, first, 1, true)?;
    if first != second {
        outbox::push_list_change(overlay, scope, second, 1, true)?;
    }
    let conversation = Conversation {
        name: None,
        created_by: scope.actor.clone(),
        created_ms: overlay.time_ms,
        head: 0,
        members: if first == second { 1 } else { 2 },
        digest: [0; 32],
        guarded,
    };
    Ok((conversation, member))
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use crate::command::{Command, ConversationCommand};
    use crate::errors::ErrorCode;
    use crate::event::{Committed, Event, Mentions, Relations};
    use crate::ids::ClientMsgId;
    use crate::limits;
    use crate::state::query::{self, Located};
    use crate::state::record::DedupePage;
    use crate::state::testing::{Shard, app, by, create, duplicate, group, ok, private, rejected, send, user};

    #[test]
    fn a_private_conversation_begins_with_its_first_message() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        assert_eq!(shard.act("bob", &talk, send(1, "hi")), ok(1));
        assert_eq!(shard.act("alice", &talk, send(1, "hi")), ok(2), "an id is its author's own");
        assert_eq!(shard.announced(), [(1, "alice".into(), 1, true), (2, "bob".into(), 1, true)]);
        let unread = |name| query::unread(&shard.state, &app(), &talk, &user(name)).unwrap();
        assert_eq!((unread("alice"), unread("bob"), unread("eve")), (Some(2), Some(1), None));
        let record = query::conversation(&shard.state, &app(), &talk).unwrap().unwrap();
        assert_eq!((record.head, record.members, record.name), (2, 2, None));
    }

    #[test]
    fn notes_to_self_have_one_member_listed_once() {
        let mut shard = Shard::default();
        let notes = private("alice", "alice");
        assert_eq!(shard.act("alice", &notes, send(1, "milk")), ok(1));
        assert_eq!(shard.announced(), [(1, "alice".into(), 1, true)]);
        let members = query::members(&shard.state, &app(), &notes, None, 10).unwrap();
        assert_eq!(members.items.len(), 1);
        assert_eq!(query::unread(&shard.state, &app(), &notes, &user("alice")).unwrap(), Some(0));
    }

    #[test]
    fn only_members_send_and_a_stranger_leaves_no_trace() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        assert_eq!(shard.act("eve", &talk, send(1, "hi")), rejected(ErrorCode::NotAMember));
        assert_eq!(shard.act("eve", &group(1), send(1, "hi")), rejected(ErrorCode::NotAMember));
        assert_eq!(shard.state, Shard::default().state);
        shard.act("alice", &group(1), create("g", &[]));
        assert_eq!(shard.act("eve", &group(1), send(1, "hi")), rejected(ErrorCode::NotAMember));
    }

    #[test]
    fn an_id_has_one_effect_even_within_an_entry_and_after_removal() {
        let mut shard = Shard::default();
        let group = group(1);
        shard.act("alice", &group, create("g", &["bob"]));
        let delta = shard.entry(vec![
            by("bob", &group, send(7, "one")),
            by("bob", &group, send(7, "one")),
            by("bob", &group, send(7, "two")),
        ]);
        assert_eq!(delta.outcomes, [ok(2), duplicate(2), rejected(ErrorCode::IdConflict)]);
        assert_eq!(delta.events.len(), 1);
        assert_eq!(shard.act("alice", &group, ConversationCommand::Kick { user: user("bob") }), ok(3));
        assert_eq!(shard.act("bob", &group, send(7, "one")), duplicate(2));
        assert_eq!(shard.act("bob", &group, send(8, "more")), rejected(ErrorCode::NotAMember));
        assert_eq!(shard.head(&group), 3);
    }

    #[test]
    fn an_entrys_messages_share_one_index_page_and_are_found_by_seq() {
        let mut shard = Shard::default();
        let group = group(1);
        shard.act("alice", &group, create("g", &[]));
        let sends = |from: u128, count: u128| -> Vec<Command> {
            (from..from + count).map(|n| by("alice", &group, send(n, "x"))).collect()
        };
        let delta = shard.entry(sends(0, 60));
        assert_eq!(delta.writes.len(), 5, "index page, page of ids, its author, member and conversation once");
        shard.entry(sends(100, 10));
        let located = query::locate(&shard.state, &app(), &group, 1, 1_000).unwrap();
        assert_eq!(located.iter().map(Located::seq).collect::<Vec<_>>(), (1..=71).collect::<Vec<_>>());
        assert!(matches!(&located[0], Located::Inline(1, 1_000, Event::GroupCreated { .. })));
        assert_eq!(located[1], Located::Message { seq: 2, log_index: 2, position_in_batch: 0 });
        assert_eq!(located[70], Located::Message { seq: 71, log_index: 3, position_in_batch: 9 });
        let middle = query::locate(&shard.state, &app(), &group, 63, 4).unwrap();
        assert_eq!(middle.iter().map(Located::seq).collect::<Vec<_>>(), [63, 64, 65, 66]);
        assert_eq!(query::locate(&shard.state, &app(), &group, 72, 4).unwrap(), []);
    }

    #[test]
    fn ids_beyond_a_page_and_of_other_times_are_known_too() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        let made_at = |time_ms: u128, n: u128| send(time_ms << 80 | n, "x");
        let many = 3 * DedupePage::IDS as u128;
        let all: Vec<_> = (0..many).map(|n| (1, n)).chain((0..5).map(|n| (300 * n, 7_000 + n))).collect();
        for (seq, (time_ms, n)) in (1..).zip(&all) {
            assert_eq!(shard.act("alice", &talk, made_at(*time_ms, *n)), ok(seq));
        }
        for (seq, (time_ms, n)) in (1..).zip(&all) {
            assert_eq!(shard.act("alice", &talk, made_at(*time_ms, *n)), duplicate(seq));
            assert_eq!(shard.act("alice", &talk, send(time_ms << 80 | n, "y")), rejected(ErrorCode::IdConflict));
            let id = ClientMsgId(Uuid::from_u128(time_ms << 80 | n));
            assert!(query::was_sent(&shard.state, &app(), &talk, &user("alice"), id).unwrap());
        }
        let other = ClientMsgId(Uuid::from_u128(1 << 80 | many));
        assert!(!query::was_sent(&shard.state, &app(), &talk, &user("alice"), other).unwrap());
    }

    #[test]
    fn the_committed_event_is_the_message_in_its_place() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        let delta = shard.entry(vec![by("alice", &talk, send(1, "hi"))]);
        let [Committed::Sequenced(event)] = delta.events.as_slice() else { panic!("{:?}", delta.events) };
        assert_eq!((event.seq, event.time_ms, &event.conversation), (1, 1_000, &talk));
        let Event::Message { author, body, .. } = &event.event else { panic!("{event:?}") };
        assert_eq!((author, body.as_ref().unwrap().bytes.as_ref()), (&user("alice"), b"hi".as_slice()));
    }

    #[test]
    fn a_message_answers_what_is_there_and_names_everybody_only_where_that_is_few() {
        let mut shard = Shard::default();
        let about = |id: u128, reply_to: Option<u64>, all: bool| {
            let ConversationCommand::Send { client_msg_id, digest, body, .. } = send(id, "x") else { panic!() };
            let mentions = Mentions { all, ..Mentions::default() };
            let relations = Relations { reply_to, mentions, ..Relations::default() };
            ConversationCommand::Send { client_msg_id, digest, body, relations: Some(Box::new(relations)) }
        };
        let talk = private("alice", "bob");
        assert_eq!(shard.act("alice", &talk, about(1, Some(1), false)), rejected(ErrorCode::EventNotFound));
        assert_eq!(shard.state, Shard::default().state);
        assert_eq!(shard.act("alice", &talk, about(1, None, true)), ok(1));
        assert_eq!(shard.act("bob", &talk, about(1, Some(1), false)), ok(2));
        for missing in [0, 3] {
            assert_eq!(shard.act("bob", &talk, about(2, Some(missing), false)), rejected(ErrorCode::EventNotFound));
        }
        assert_eq!(shard.act("eve", &talk, about(2, Some(1), false)), rejected(ErrorCode::NotAMember));
        let members: Vec<String> = (0..limits::MENTION_ALL_MEMBERS).map(|n| format!("u{n}")).collect();
        let members: Vec<&str> = members.iter().map(String::as_str).collect();
        shard.act("alice", &group(1), create("g", &members));
        assert_eq!(shard.act("u1", &group(1), about(1, None, true)), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.act("alice", &group(1), about(1, None, true)), ok(2));
    }

    #[test]
    fn the_digest_tells_histories_apart() {
        let digest = |texts: &[&str]| {
            let mut shard = Shard::default();
            for (n, text) in (0..).zip(texts) {
                shard.act("alice", &private("alice", "bob"), send(n, text));
            }
            query::conversation(&shard.state, &app(), &private("alice", "bob")).unwrap().unwrap().digest
        };
        assert_eq!(digest(&["a", "b"]), digest(&["a", "b"]));
        assert_ne!(digest(&["a", "b"]), digest(&["a", "c"]));
        assert_ne!(digest(&["a", "b"]), digest(&["b", "a"]));
    }

    #[test]
    fn a_full_entry_stays_within_the_value_limit_of_storage() {
        let mut shard = Shard::default();
        let long = |c: &str| c.repeat(limits::ID_BYTES);
        let talk = private(&long("a"), &long("b"));
        let commands = (0..limits::ENTRY_COMMANDS as u128).map(|n| by(&long("a"), &talk, send(n, "x"))).collect();
        let delta = shard.entry(commands);
        let largest = delta.writes.iter().flat_map(|(_, value)| value).map(bytes::Bytes::len).max().unwrap();
        assert!(largest < 4_096, "{largest}");
    }
}
