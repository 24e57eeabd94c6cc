//! Review by the app's moderators: messages that a filter held, and messages that users reported.

use super::ids::first_use;
use super::review_index;
use crate::app::deleted_user;
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::event::{Relations, ReportedMessage, SealedBody};
use crate::ids::{ClientMsgId, ConversationId, UserId};
use crate::level::since;
use crate::limits;
use crate::sealed::SealedText;
use crate::state::groups::{moderation, pair};
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, done, require};
use crate::state::record::{HeldFromBackend, HeldMessage, MessageReport, OpenReport, Record};
use crate::state::threads::answers;
use crate::state::view::View;
use crate::state::{key, query, sequence};

/// The content of a held message.
pub(crate) struct HeldContent<'a> {
    pub(crate) digest: [u8; 16],
    pub(crate) body: &'a SealedBody,
    pub(crate) relations: Option<&'a Relations>,
    pub(crate) filter: &'a str,
}

/// Users who may not send in the conversation are rejected at once.
pub(crate) fn hold<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    id: ClientMsgId,
    content: &HeldContent<'_>,
) -> ApplyResult<Outcome, V> {
    let CommandScope { app, conversation, actor } = scope;
    // A call would ring long after its caller has given up.
    require(!content.body.kind.is_call(), ErrorCode::InvalidField)?;
    if let Err(outcome) = first_use(overlay, scope, id, content.digest)? {
        return Ok(outcome);
    }
    if let Some(relations) = content.relations {
        answers::require_valid(overlay, scope, relations)?;
    }
    match sequence::conversation(overlay, scope)? {
        None if matches!(conversation, ConversationId::Private(..)) => {
            conversation.peer_of(actor).ok_or(ApplyError::Rejected(ErrorCode::NotAMember))?;
            if pair::has_block(overlay, scope)? {
                pair::require_not_blocked(overlay, scope)?;
            }
        }
        _ => {
            let (record, mut author) = sequence::require_member(overlay, scope)?;
            moderation::require_may_send(overlay, scope, &record, &mut author)?;
        }
    }
    let key = key::held(app, conversation, actor, id);
    if let Some(stored) = overlay.load::<HeldMessage>(&key)? {
        require(stored.digest == content.digest, ErrorCode::IdConflict)?;
        return Ok(done(true));
    }
    let all = overlay.scan(&key::held_of(app, conversation, actor), limits::REVIEWS_OF_USER)?;
    require(all.len() < limits::REVIEWS_OF_USER, ErrorCode::LimitReached)?;
    let HeldContent { digest, body, relations, filter } = *content;
    let relations = relations.cloned().map(Box::new);
    let held =
        HeldMessage { time_ms: overlay.time_ms, digest, body: body.clone(), relations, filter: filter.to_owned() };
    overlay.store(key.clone(), &held);
    review_index::add(overlay, app, &key)?;
    Ok(done(false))
}

/// Marks a message that was just held as one of the app's backend. If it is sent after all, its event has that mark.
pub(crate) fn mark_from_backend<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>, id: ClientMsgId) {
    let time_ms = overlay.time_ms;
    let key = key::held_from_backend(scope.app, scope.conversation, scope.actor, id);
    overlay.store(key, &HeldFromBackend { time_ms });
}

pub(crate) fn report<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
    text: &SealedText,
    message: Option<&ReportedMessage>,
) -> ApplyResult<Outcome, V> {
    let CommandScope { app, conversation, actor } = scope;
    let (_, member) = sequence::require_member(overlay, scope)?;
    sequence::require_visible(overlay, scope, &member, seq)?;
    sequence::find_event(overlay, scope, seq)?;
    let key = key::report(app, conversation, actor, seq);
    if overlay.load::<MessageReport>(&key)?.is_some() {
        return Ok(done(true));
    }
    let all = overlay.scan(&key::reports_of(app, conversation, actor), limits::REVIEWS_OF_USER)?;
    require(all.len() < limits::REVIEWS_OF_USER, ErrorCode::LimitReached)?;
    if overlay.level >= since::REPORTS_BY_USER {
        require(conversation.peer_of(actor) != Some(*actor), ErrorCode::Forbidden)?;
        let open = overlay.scan(&key::open_reports(app, actor), limits::REVIEWS_OF_USER)?;
        require(open.len() < limits::REVIEWS_OF_USER, ErrorCode::LimitReached)?;
        overlay.store(key::open_report(app, conversation, actor, seq), &OpenReport { time_ms: overlay.time_ms });
    }
    overlay.store(key.clone(), &MessageReport { time_ms: overlay.time_ms, text: text.clone() });
    if let Some(message) = message {
        overlay.store(key::reported_message(app, conversation, actor, seq), message);
    }
    review_index::add(overlay, app, &key)?;
    Ok(done(false))
}

/// Ends the review of the actor's held message, after a decision or a timeout.
pub(crate) fn end_hold<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    id: ClientMsgId,
) -> ApplyResult<Outcome, V> {
    let key = key::held(scope.app, scope.conversation, scope.actor, id);
    let ended = overlay.load::<HeldMessage>(&key)?.map(|held| (held.time_ms, key));
    review_index::remove_reviews(overlay, scope.app, ended.as_slice())?;
    let mark = key::held_from_backend(scope.app, scope.conversation, scope.actor, id);
    if overlay.load::<HeldFromBackend>(&mark)?.is_some() {
        overlay.remove(mark);
    }
    Ok(done(ended.is_none()))
}

/// Ends the review of the actor's report.
pub(crate) fn end_report<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
) -> ApplyResult<Outcome, V> {
    let key = key::report(scope.app, scope.conversation, scope.actor, seq);
    let ended = overlay.load::<MessageReport>(&key)?.map(|report| (report.time_ms, key));
    review_index::remove_reviews(overlay, scope.app, ended.as_slice())?;
    let counted = key::open_report(scope.app, scope.conversation, scope.actor, seq);
    if overlay.load::<OpenReport>(&counted)?.is_some() {
        overlay.remove(counted);
    }
    let message = key::reported_message(scope.app, scope.conversation, scope.actor, seq);
    if overlay.load::<ReportedMessage>(&message)?.is_some() {
        overlay.remove(message);
    }
    Ok(done(ended.is_none()))
}

/// Stores an erased user's report as one of `deleted-user`, without its reason. A victim who leaves must not take the
/// evidence along.
fn copy_without_reporter<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    reporter: &UserId,
    mut seq: u64,
    time_ms: u64,
) -> ApplyResult<(), V> {
    let CommandScope { app, conversation, .. } = scope;
    let nobody = deleted_user();
    if let Some(message) = overlay.load::<ReportedMessage>(&key::reported_message(app, conversation, reporter, seq))? {
        // Reports with the same seq become one, so each version of the message goes by the seq of its own edit.
        let annotation = query::annotation(&*overlay, app, conversation, seq).map_err(ApplyError::View)?;
        let edits = annotation.map(|annotation| annotation.edits).unwrap_or_default();
        seq = edits.iter().find(|edit| edit.client_msg_id == message.id).map_or(seq, |edit| edit.seq);
        overlay.store(key::reported_message(app, conversation, &nobody, seq), &message);
    }
    let key = key::report(app, conversation, &nobody, seq);
    if overlay.load::<MessageReport>(&key)?.is_some() {
        return Ok(());
    }
    overlay.store(key.clone(), &MessageReport { time_ms, text: SealedText::default() });
    overlay.at_time(time_ms, |overlay| review_index::add(overlay, app, &key))
}

/// Removes the held messages of an erased user, and the user from open reports. Returns true if there were any.
pub(crate) fn remove_all_of<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
) -> ApplyResult<bool, V> {
    let CommandScope { app, conversation, .. } = scope;
    if overlay.level >= since::REPORTS_OUTLAST_REPORTERS {
        let open = query::reports_of(&*overlay, app, conversation, user).map_err(ApplyError::View)?;
        for (seq, report) in open {
            copy_without_reporter(overlay, scope, user, seq, report.time_ms)?;
        }
    }
    let held = overlay.scan(&key::held_of(app, conversation, user), limits::REVIEWS_OF_USER)?;
    let reports = overlay.scan(&key::reports_of(app, conversation, user), limits::REVIEWS_OF_USER)?;
    let held = held.into_iter().map(|(key, value)| (HeldMessage::from_bytes(&value).time_ms, key));
    let reports = reports.into_iter().map(|(key, value)| (MessageReport::from_bytes(&value).time_ms, key));
    let reviews: Vec<_> = held.chain(reports).collect();
    review_index::remove_reviews(overlay, app, &reviews)?;
    let mut removed = !reviews.is_empty();
    let marks = key::held_from_backend_of(app, conversation, user);
    let counted = key::open_reports_in(app, conversation, user);
    for prefix in [marks, counted, key::reported_messages(app, conversation, user)] {
        for (key, _) in overlay.scan(&prefix, limits::REVIEWS_OF_USER)? {
            overlay.remove(key);
            removed = true;
        }
    }
    Ok(removed)
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;
    use crate::command::{Command, ConversationCommand};
    use crate::state::query::StoredReview;
    use crate::state::testing::{Shard, app, create, duplicate, group, ok, private, rejected, send, user};

    fn held(id: u128, text: &str) -> ConversationCommand {
        let ConversationCommand::Send { client_msg_id, digest, body, relations } = send(id, text) else { panic!() };
        ConversationCommand::Hold { client_msg_id, digest, body, relations, filter: "words".to_owned() }
    }

    fn report(seq: u64) -> ConversationCommand {
        ConversationCommand::Report { seq, text: SealedText::new("why") }
    }

    fn waiting(shard: &Shard) -> Vec<StoredReview> {
        let positions = query::reviews(&shard.state, &app(), None, 10).unwrap();
        positions.iter().map(|position| position.review(&shard.state, &app()).unwrap().unwrap()).collect()
    }

    #[test]
    fn a_held_message_is_no_event_until_it_is_sent_after_all() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        assert_eq!(shard.act("alice", &talk, held(1, "hm")), ok(0));
        assert_eq!(shard.act("alice", &talk, held(1, "hm")), duplicate(0));
        assert_eq!(shard.act("alice", &talk, held(1, "other")), rejected(ErrorCode::IdConflict));
        assert!(query::conversation(&shard.state, &app(), &talk).unwrap().is_none());
        let all = waiting(&shard);
        let StoredReview::Held((conversation, author, id), message) = &all[0] else { panic!("{all:?}") };
        assert_eq!((conversation, author, all.len()), (&talk, &user("alice"), 1));
        let sent = ConversationCommand::Send {
            client_msg_id: *id,
            digest: message.digest,
            body: message.body.clone(),
            relations: None,
        };
        assert_eq!(shard.act("alice", &talk, sent), ok(1));
        assert_eq!(shard.act("alice", &talk, ConversationCommand::EndHold { client_msg_id: *id }), ok(0));
        assert_eq!(shard.act("alice", &talk, held(1, "hm")), duplicate(1), "it was sent since");
        assert_eq!(waiting(&shard), []);
    }

    #[test]
    fn a_held_message_of_the_backend_is_marked_until_its_review_ends() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        let from_backend =
            |command| Command::FromBackend { app: app(), conversation: talk.clone(), actor: user("alice"), command };
        let is_marked = |shard: &Shard, id: u128| {
            let id = ClientMsgId(Uuid::from_u128(id));
            query::is_held_from_backend(&shard.state, &app(), &talk, &user("alice"), id).unwrap()
        };
        assert_eq!(shard.one(from_backend(held(1, "hm"))), ok(0));
        assert_eq!(shard.act("alice", &talk, held(2, "hm")), ok(0));
        assert!(is_marked(&shard, 1) && !is_marked(&shard, 2));
        assert_eq!(shard.one(from_backend(send(1, "hm"))), ok(1), "it has the effects of any message");
        let id = ClientMsgId(Uuid::from_u128(1));
        assert_eq!(shard.act("alice", &talk, ConversationCommand::EndHold { client_msg_id: id }), ok(0));
        assert_eq!(shard.one(from_backend(held(1, "hm"))), duplicate(1));
        assert!(!is_marked(&shard, 1));
    }

    #[test]
    fn members_report_messages_once_each_and_strangers_hold_and_report_nothing() {
        let mut shard = Shard::default();
        let group = group(1);
        shard.act("alice", &group, create("g", &["bob"]));
        shard.act("alice", &group, send(1, "rude"));
        assert_eq!(shard.act("bob", &group, report(2)), ok(0));
        assert_eq!(shard.act("bob", &group, report(2)), duplicate(0));
        assert_eq!(shard.act("bob", &group, report(9)), rejected(ErrorCode::EventNotFound));
        assert_eq!(shard.act("eve", &group, report(2)), rejected(ErrorCode::NotAMember));
        assert_eq!(shard.act("eve", &group, held(2, "x")), rejected(ErrorCode::NotAMember));
        let [StoredReview::Reported(reported, _)] = &waiting(&shard)[..] else { panic!("one report") };
        assert_eq!(*reported, (group.clone(), user("bob"), 2));
    }

    #[test]
    fn before_level_9_an_erasure_removes_the_users_reports_with_the_held_messages() {
        let mut shard = Shard::at_level(8);
        let group = group(1);
        shard.act("alice", &group, create("g", &["bob"]));
        shard.act("alice", &group, send(1, "rude"));
        assert_eq!(shard.act("bob", &group, report(2)), ok(0));
        shard.act("bob", &group, held(Uuid::from_u128(3).as_u128(), "x"));
        shard.act("bob", &group, ConversationCommand::ForgetMember);
        assert_eq!(waiting(&shard), []);
    }

    #[test]
    fn a_reported_message_is_once_among_the_open_reviews_of_its_author() {
        use crate::state::hold::open_reviews;
        use crate::state::record::PreservedContent;

        let mut shard = Shard::default();
        shard.act("alice", &group(1), create("g", &["bob", "carol"]));
        shard.act("alice", &group(1), send(1, "rude"));
        let ConversationCommand::Send { client_msg_id: id, body, .. } = send(1, "rude") else { panic!() };
        for reporter in ["bob", "carol"] {
            let message = Box::new(ReportedMessage::new(user("alice"), id, body.clone()));
            let report = ConversationCommand::ReportWith { seq: 2, text: SealedText::new("why"), message };
            assert_eq!(shard.act(reporter, &group(1), report), ok(0));
        }
        let contents = |author: &str| -> Vec<PreservedContent> {
            let open = open_reviews(&shard.state, &app(), &group(1), &user(author)).unwrap();
            open.into_iter().map(|record| record.content).collect()
        };
        assert_eq!(contents("alice"), [PreservedContent::Reviewed { id, body }]);
        assert_eq!(contents("bob"), [PreservedContent::Report { seq: 2, text: SealedText::new("why") }]);
    }

    #[test]
    fn each_reported_version_of_a_message_stays_open_without_its_erased_reporters() {
        use crate::command::Original;

        let mut shard = Shard::default();
        let team = group(1);
        shard.act("alice", &team, create("g", &["bob", "carol", "dave"]));
        let version = |number: u128, text: &str| {
            let ConversationCommand::Send { client_msg_id, body, .. } = send(number, text) else { panic!() };
            ReportedMessage::new(user("alice"), client_msg_id, body)
        };
        let report_of = |message: &ReportedMessage| ConversationCommand::ReportWith {
            seq: 2,
            text: SealedText::new("why"),
            message: Box::new(message.clone()),
        };
        let rude = version(1, "rude");
        let threat = version(2, "threat");
        assert_eq!(shard.act("alice", &team, send(1, "rude")), ok(2));
        assert_eq!(shard.act("bob", &team, report_of(&rude)), ok(0));
        assert_eq!(shard.act("carol", &team, report_of(&rude)), ok(0));
        let original = Box::new(Original {
            seq: 2,
            author: user("alice"),
            client_msg_id: rude.id,
            time_ms: 0,
            kind: rude.body.kind,
            fixed: false,
            window_ms: u64::MAX,
        });
        let body = threat.body.clone();
        let edit = ConversationCommand::Edit { original, client_msg_id: threat.id, digest: [0; 16], body };
        assert_eq!(shard.act("alice", &team, edit), ok(3));
        assert_eq!(shard.act("dave", &team, report_of(&threat)), ok(0));
        let before = waiting(&shard);
        for reporter in ["bob", "carol", "dave"] {
            shard.act(reporter, &team, ConversationCommand::ForgetMember);
        }

        let nameless = |seq: u64, earlier: &StoredReview| {
            let report = MessageReport { time_ms: earlier.time_ms(), text: SealedText::default() };
            StoredReview::Reported((team.clone(), deleted_user(), seq), report)
        };
        assert_eq!(waiting(&shard), [nameless(2, &before[0]), nameless(3, &before[2])]);
        let kept = |shard: &Shard| query::reported_messages(&shard.state, &app(), &team, |_| true).unwrap();
        assert_eq!(kept(&shard), [rude, threat]);
        for seq in [2, 3] {
            assert_eq!(shard.act(deleted_user().as_str(), &team, ConversationCommand::EndReport { seq }), ok(0));
        }
        assert!(waiting(&shard).is_empty() && kept(&shard).is_empty());
    }

    #[test]
    fn a_users_open_reports_are_counted_over_all_conversations() {
        let mut shard = Shard::default();
        let notes = private("alice", "alice");
        shard.act("alice", &notes, send(1, "milk"));
        assert_eq!(shard.act("alice", &notes, report(1)), rejected(ErrorCode::Forbidden));
        let limit = limits::REVIEWS_OF_USER as u128;
        for number in 0..limit + 2 {
            shard.act("carol", &group(number), create("g", &["alice", "bob"]));
            shard.act("carol", &group(number), send(1, "rude"));
            let expected = if number < limit { ok(0) } else { rejected(ErrorCode::LimitReached) };
            assert_eq!(shard.act("alice", &group(number), report(2)), expected);
        }
        assert_eq!(shard.act("bob", &group(limit), report(2)), ok(0), "other users have their own count");
        assert_eq!(shard.act("alice", &group(0), report(2)), duplicate(0));
        shard.act("alice", &group(0), ConversationCommand::EndReport { seq: 2 });
        assert_eq!(shard.act("alice", &group(limit), report(2)), ok(0), "a decision makes room");
        shard.act("alice", &group(1), ConversationCommand::ForgetMember);
        assert_eq!(shard.act("alice", &group(limit + 1), report(2)), ok(0), "an erasure leaves no count behind");
    }

    #[test]
    fn a_scan_of_reviews_goes_on_where_it_stopped_even_if_that_review_has_ended() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        for number in 1..=3 {
            shard.act("alice", &talk, send(number, "rude"));
            shard.act("alice", &talk, held(10 + number, "hm"));
            shard.act("bob", &talk, report(number as u64));
        }
        let step = |shard: &Shard, after: Option<&[u8]>| query::scan_reviews(&shard.state, &app(), after, 4).unwrap();
        let first = step(&shard, None);
        let reports = first.reviews.iter().filter(|(_, review)| matches!(review, StoredReview::Reported(..)));
        assert_eq!((first.reviews.len(), reports.count()), (4, 1));
        let Some((_, StoredReview::Reported((.., seq), _))) = first.reviews.last() else { panic!("a report") };
        assert_eq!(shard.act("bob", &talk, ConversationCommand::EndReport { seq: *seq }), ok(0));
        let second = step(&shard, first.next.as_deref());
        assert_eq!((second.reviews.len(), second.next), (2, None));
    }
}
