//! Read and delivery positions. They only move forward, up to the last event.

use super::life;
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::event::{Committed, Receipt};
use crate::ids::UserId;
use crate::level::since;
use crate::limits;
use crate::state::overlay::{ApplyResult, CommandScope, Overlay, require};
use crate::state::record::{Conversation, HiddenRead, Member};
use crate::state::view::View;
use crate::state::{key, sequence};

/// The outcome's seq is the new read position.
pub(crate) fn mark<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
) -> ApplyResult<Outcome, V> {
    let (conversation, mut member) = sequence::require_member(overlay, scope)?;
    require(seq <= conversation.head, ErrorCode::SeqBeyondHead)?;
    if seq <= member.read {
        return Ok(Outcome::Applied { seq: member.read, duplicate: true });
    }
    member.read = seq;
    sequence::store_member(overlay, scope, scope.actor, &member);
    if hidden_read(overlay, scope)?.is_some() {
        overlay.remove(key::hidden_read(scope.app, scope.conversation, scope.actor));
    }
    let outcome = emit_receipt(overlay, scope, &conversation, Receipt::Read, seq);
    life::expire_read(overlay, scope, seq)?;
    Ok(outcome)
}

/// Does the same without telling other members than `viewers`. They go on seeing the position from before.
pub(crate) fn mark_for<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
    viewers: &[UserId],
) -> ApplyResult<Outcome, V> {
    let (conversation, mut member) = sequence::require_member(overlay, scope)?;
    require(seq <= conversation.head, ErrorCode::SeqBeyondHead)?;
    require(viewers.len() as u64 <= limits::RECEIPT_GROUP_MEMBERS, ErrorCode::LimitReached)?;
    if seq <= member.read {
        return Ok(Outcome::Applied { seq: member.read, duplicate: true });
    }
    let shown = hidden_read(overlay, scope)?.map_or(member.read, |hidden| hidden.shown);
    let hidden = HiddenRead { shown, viewers: viewers.to_vec() };
    overlay.store(key::hidden_read(scope.app, scope.conversation, scope.actor), &hidden);
    member.read = seq;
    sequence::store_member(overlay, scope, scope.actor, &member);
    emit_hidden_read(overlay, scope, hidden, seq);
    life::expire_read(overlay, scope, seq)?;
    Ok(Outcome::Applied { seq, duplicate: false })
}

fn hidden_read<V: View>(overlay: &Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<Option<HiddenRead>, V> {
    overlay.load(&key::hidden_read(scope.app, scope.conversation, scope.actor))
}

/// Moves the author's read position to `seen`. If that is the last event, the new message also counts as read.
pub(crate) fn mark_read_by_sending<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    conversation: &Conversation,
    author: &mut Member,
    seen: u64,
) -> ApplyResult<(), V> {
    if sequence::is_app_outside(scope, scope.actor) {
        return Ok(());
    }
    let has_moved = seen > author.read;
    author.read = author.read.max(seen);
    if author.read == conversation.head {
        author.read += 1;
    }
    if has_moved && overlay.level >= since::READ_IS_SEEN {
        match hidden_read(overlay, scope)? {
            Some(hidden) => emit_hidden_read(overlay, scope, hidden, author.read),
            None => drop(emit_receipt(overlay, scope, conversation, Receipt::Read, author.read)),
        }
    }
    Ok(())
}

/// The outcome's seq is the new delivery position. Events that were read also count as delivered.
pub(crate) fn mark_delivered<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
) -> ApplyResult<Outcome, V> {
    let (conversation, mut member) = sequence::require_member(overlay, scope)?;
    require(seq <= conversation.head, ErrorCode::SeqBeyondHead)?;
    // A user who hides read receipts still shows that the message has arrived.
    let hidden = if seq <= member.read { hidden_read(overlay, scope)? } else { None };
    let position = member.delivered.max(hidden.map_or(member.read, |hidden| hidden.shown));
    if seq <= position {
        return Ok(Outcome::Applied { seq: position, duplicate: true });
    }
    member.delivered = seq;
    sequence::store_member(overlay, scope, scope.actor, &member);
    Ok(emit_receipt(overlay, scope, &conversation, Receipt::Delivered, seq))
}

fn emit_hidden_read<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>, hidden: HiddenRead, seq: u64) {
    let app = scope.app.clone();
    let conversation = scope.conversation.clone();
    let user = scope.actor.clone();
    overlay.emit(Committed::ReadMovedFor { app, conversation, user, seq, viewers: hidden.viewers });
}

fn emit_receipt<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    conversation: &Conversation,
    receipt: Receipt,
    seq: u64,
) -> Outcome {
    let to_all = conversation.members <= limits::RECEIPT_GROUP_MEMBERS;
    let app = scope.app.clone();
    let conversation = scope.conversation.clone();
    let user = scope.actor.clone();
    overlay.emit(Committed::ReadMoved { app, conversation, user, receipt, seq, to_all });
    Outcome::Applied { seq, duplicate: false }
}

#[cfg(test)]
mod tests {
    use crate::command::ConversationCommand::{MarkDelivered, MarkRead, MarkReadFor};
    use crate::errors::ErrorCode;
    use crate::event::{Committed, Receipt};
    use crate::state::query;
    use crate::state::testing::{Shard, answer, app, by, duplicate, ok, private, rejected, send, user};

    #[test]
    fn a_position_moves_forward_up_to_the_head() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        for n in 1..=5 {
            shard.act("alice", &talk, send(n, "x"));
        }
        let unread = |shard: &Shard| query::unread(&shard.state, &app(), &talk, &user("bob")).unwrap();
        assert_eq!(unread(&shard), Some(5));
        let delta = shard.entry(vec![by("bob", &talk, MarkRead { seq: 3 })]);
        assert_eq!(delta.outcomes, [ok(3)]);
        assert!(matches!(&delta.events[..], [Committed::ReadMoved { seq: 3, .. }]));
        assert_eq!(unread(&shard), Some(2));
        let delta = shard.entry(vec![by("bob", &talk, MarkRead { seq: 2 }), by("bob", &talk, MarkRead { seq: 6 })]);
        assert_eq!(delta.outcomes, [duplicate(3), rejected(ErrorCode::SeqBeyondHead)]);
        assert!(delta.events.is_empty() && delta.writes.is_empty());
    }

    #[test]
    fn what_a_user_says_marks_nothing_as_read_but_what_it_answers() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        let unread = |shard: &Shard, name| query::unread(&shard.state, &app(), &talk, &user(name)).unwrap();
        for n in 1..=3 {
            shard.act("alice", &talk, send(n, "x"));
        }
        assert_eq!(unread(&shard, "alice"), Some(0), "own messages are read if there are no others");
        let delta = shard.entry(vec![by("bob", &talk, send(1, "written before"))]);
        assert_eq!((delta.events.len(), unread(&shard, "bob"), unread(&shard, "alice")), (1, Some(4), Some(1)));
        let delta = shard.entry(vec![by("bob", &talk, answer(2, "yes", 2))]);
        let [Committed::ReadMoved { seq: 2, receipt: Receipt::Read, .. }, Committed::Sequenced(_)] = &delta.events[..]
        else {
            panic!("{:?}", delta.events)
        };
        assert_eq!(unread(&shard, "bob"), Some(3));
        shard.act("bob", &talk, answer(3, "and yes", 1));
        assert_eq!(unread(&shard, "bob"), Some(4), "a position moves forward alone");
        // A reply to the last message marks everything as read, including the reply.
        let delta = shard.entry(vec![by("alice", &talk, answer(9, "so", 6))]);
        assert!(matches!(&delta.events[0], Committed::ReadMoved { seq: 7, .. }));
        assert_eq!(unread(&shard, "alice"), Some(0));
    }

    #[test]
    fn what_was_delivered_moves_on_its_own_and_what_was_read_was_delivered() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        for n in 1..=5 {
            shard.act("alice", &talk, send(n, "x"));
        }
        let delta = shard.entry(vec![by("bob", &talk, MarkDelivered { seq: 4 })]);
        assert_eq!(delta.outcomes, [ok(4)]);
        assert!(matches!(&delta.events[..], [Committed::ReadMoved { seq: 4, receipt: Receipt::Delivered, .. }]));
        assert_eq!(query::unread(&shard.state, &app(), &talk, &user("bob")).unwrap(), Some(5));
        shard.act("bob", &talk, MarkRead { seq: 5 });
        assert_eq!(shard.act("bob", &talk, MarkDelivered { seq: 5 }), duplicate(5));
        assert_eq!(shard.act("bob", &talk, MarkDelivered { seq: 6 }), rejected(ErrorCode::SeqBeyondHead));
    }

    #[test]
    fn who_hides_what_they_have_read_still_knows_it_and_shows_what_has_arrived() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        for n in 1..=5 {
            shard.act("alice", &talk, send(n, "x"));
        }
        shard.act("bob", &talk, MarkRead { seq: 1 });
        let shown = |shard: &Shard, viewer| {
            let read = query::member(&shard.state, &app(), &talk, &user("bob")).unwrap().unwrap().read;
            let hidden = query::hidden_read(&shard.state, &app(), &talk, &user("bob")).unwrap();
            (read, hidden.map_or(read, |hidden| hidden.shown_to(&user(viewer), read)))
        };
        let delta = shard.entry(vec![by("bob", &talk, MarkReadFor { seq: 3, viewers: Vec::new() })]);
        assert!(matches!(&delta.events[..], [Committed::ReadMovedFor { seq: 3, viewers, .. }] if viewers.is_empty()));
        assert_eq!(shown(&shard, "alice"), (3, 1));
        let delta = shard.entry(vec![by("bob", &talk, MarkDelivered { seq: 3 })]);
        assert!(matches!(&delta.events[..], [Committed::ReadMoved { seq: 3, receipt: Receipt::Delivered, .. }]));
        let delta = shard.entry(vec![by("bob", &talk, answer(1, "yes", 4))]);
        assert!(matches!(&delta.events[0], Committed::ReadMovedFor { seq: 4, .. }), "{:?}", delta.events);
        assert_eq!(shown(&shard, "alice"), (4, 1));

        shard.act("bob", &talk, MarkReadFor { seq: 5, viewers: vec![user("alice")] });
        assert_eq!((shown(&shard, "alice"), shown(&shard, "eve")), ((5, 5), (5, 1)));
        let delta = shard.entry(vec![by("bob", &talk, MarkRead { seq: 6 })]);
        assert!(matches!(&delta.events[..], [Committed::ReadMoved { seq: 6, .. }]));
        assert_eq!(shown(&shard, "eve"), (6, 6));
    }

    #[test]
    fn only_members_have_positions() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        assert_eq!(shard.act("bob", &talk, MarkRead { seq: 0 }), rejected(ErrorCode::NotAMember));
        shard.act("alice", &talk, send(1, "x"));
        assert_eq!(shard.act("eve", &talk, MarkRead { seq: 1 }), rejected(ErrorCode::NotAMember));
    }
}
