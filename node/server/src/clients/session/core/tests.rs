//! Tests of a session's core: inputs, and the frames and effects that follow.

use chat::ids::{ClientMsgId, GroupId};
use chat::proof::Challenge;
use node_base::net::connection::InputEnd;
use serde_json::{Value, json};
use uuid::Uuid;

use super::*;
use crate::clients::session::reads::Backfill;
use crate::messaging::conversation::ActionFailure;
use crate::messaging::delivery::live::{LiveDelivery, LiveEvent};

pub(super) fn group(n: u128) -> ConversationId {
    ConversationId::Group(GroupId(Uuid::from_u128(n)))
}

pub(super) fn user(name: &str) -> UserId {
    UserId::new(name).unwrap()
}

fn connected() -> SessionCore {
    SessionCore::new("s".to_owned(), NodeInfo { cluster: "c".to_owned(), node: 1, epoch: 0 }, 0)
}

fn login_frame(id: u64) -> String {
    let auth = json!({"password": {"app": "main", "user": "alice", "password": "correct horse"}});
    json!({"id": id, "type": "login", "auth": auth, "device": {"id": "d", "platform": "web"}}).to_string()
}

pub(super) fn ready() -> SessionCore {
    let mut core = connected();
    core.on_text(0, &login_frame(1));
    core.logged_in(
        0,
        1,
        LoginInfo {
            app: AppId::new("main").unwrap(),
            user: user("alice"),
            expires_ms: None,
            ends_ms: None,
            limits: Limits::default(),
            push_key: None,
            calls: None,
            stay: None,
        },
        0,
    );
    core.effects();
    core
}

/// A page of a conversation without deleted events.
pub(super) fn full_page(events: Vec<LiveEvent>) -> Backfill {
    Backfill { oldest_seq: 1, events }
}

/// The status for a user who is a member from the beginning.
pub(super) fn status(n: u128, head: u64) -> ConversationStatus {
    ConversationStatus { conversation: group(n), head, joined: 1, oldest: 1, item: None, is_new: false }
}

/// Live in group 1 with `live_after` as its last event.
pub(super) fn live(live_after: u64) -> SessionCore {
    let mut core = ready();
    core.on_text(0, r#"{"id":2,"type":"resume"}"#);
    core.effects();
    core.resumed(Ok(vec![status(1, live_after)]));
    core.effects();
    core
}

pub(super) fn send_frame(id: u64) -> String {
    let body = json!({"kind": "text", "text": "hi"});
    let message = Uuid::from_u128(u128::from(id));
    json!({"id": id, "type": "send", "to": {"user": "bob"}, "client_msg_id": message, "body": body}).to_string()
}

pub(super) fn event(seq: u64) -> LiveEvent {
    LiveEvent {
        seq,
        frame: format!(r#"{{"type":"event","seq":{seq}}}"#).into(),
        removed: None,
        sent: None,
        edited: None,
        audience: None,
    }
}

fn deliver(core: &mut SessionCore, n: u128, events: &[LiveEvent]) {
    core.on_delivery(0, LiveDelivery::Events { conversation: &group(n), events });
}

pub(super) fn deliver_all(core: &mut SessionCore, n: u128, seqs: std::ops::RangeInclusive<u64>) {
    deliver(core, n, &seqs.map(event).collect::<Vec<_>>());
}

/// Returns the written frames as `type`, `type:name` for errors or `type:seq` for events, and all other effects.
pub(super) fn take_effects(core: &mut SessionCore) -> (Vec<String>, Vec<SessionEffect>) {
    let mut written = Vec::new();
    let mut others = Vec::new();
    for effect in core.effects() {
        let SessionEffect::Write(frame) = effect else {
            others.push(effect);
            continue;
        };
        let frame: Value = serde_json::from_str(&frame).unwrap();
        let detail = frame.get("name").and_then(Value::as_str).map(str::to_owned);
        let seq = frame.get("seq").map(ToString::to_string);
        let kind = frame["type"].as_str().unwrap();
        written.push(detail.or(seq).map_or(kind.to_owned(), |detail| format!("{kind}:{detail}")));
    }
    (written, others)
}

#[test]
fn nothing_is_answered_before_a_login_and_the_login_has_five_seconds() {
    let mut core = connected();
    core.on_text(0, r#"{"id":1,"type":"conversations"}"#);
    let (written, others) = take_effects(&mut core);
    assert_eq!(
        (written, others),
        (vec!["error:not_logged_in".to_owned()], vec![SessionEffect::Close(CloseCode::LoginFailed)])
    );

    let mut core = connected();
    core.tick(limits::LOGIN_TIMEOUT_MS - 1, 0, 0);
    assert_eq!(take_effects(&mut core).1, []);
    core.tick(limits::LOGIN_TIMEOUT_MS, 0, 0);
    let (written, others) = take_effects(&mut core);
    assert_eq!(written, ["error:login_timeout"]);
    assert_eq!(others, [SessionEffect::Close(CloseCode::LoginTimeout)]);
}

#[test]
fn a_client_that_looks_for_a_proof_of_work_has_the_time_for_it() {
    let mut core = connected();
    core.on_text(0, &login_frame(1));
    core.effects();
    core.challenged(4_000, 1, Challenge::new("n".to_owned()));
    assert_eq!(take_effects(&mut core).0, ["error:challenge_required"]);
    let due_ms = 4_000 + limits::PROOF_TIMEOUT_MS;
    core.tick(due_ms - 1, due_ms, 0);
    assert_eq!(take_effects(&mut core).1, [SessionEffect::Ping]);
    core.tick(due_ms, due_ms, 0);
    assert_eq!(take_effects(&mut core).1, [SessionEffect::Close(CloseCode::LoginTimeout)]);
}

#[test]
fn wrong_credentials_end_the_connection_and_an_overloaded_service_does_not() {
    let mut core = connected();
    core.on_text(0, &login_frame(1));
    assert!(matches!(take_effects(&mut core).1[..], [SessionEffect::Login { re: 1, .. }]));
    core.on_text(0, &send_frame(2));
    assert_eq!(take_effects(&mut core).0, ["error:out_of_order"]);
    core.login_failed(0, 1, (ErrorCode::Overloaded, ""), None);
    assert_eq!(take_effects(&mut core), (vec!["error:overloaded".to_owned()], vec![]));
    core.on_text(0, &login_frame(3));
    core.effects();
    core.login_failed(0, 3, (ErrorCode::BadCredentials, ""), None);
    let (written, others) = take_effects(&mut core);
    assert_eq!(
        (written, others),
        (vec!["error:bad_credentials".to_owned()], vec![SessionEffect::Close(CloseCode::LoginFailed)])
    );
    for over in [ErrorCode::TokenExpired, ErrorCode::LoginRevoked, ErrorCode::TokenNotYetValid] {
        let mut core = connected();
        core.on_text(0, &login_frame(1));
        core.effects();
        core.login_failed(0, 1, (over, ""), None);
        assert_eq!(take_effects(&mut core).1, [SessionEffect::Close(CloseCode::TokenExpired)], "a new token helps");
    }
}

#[test]
fn a_session_lasts_as_long_as_its_token_and_one_request_about_the_login_is_under_way() {
    let mut core = connected();
    core.on_text(0, &login_frame(1));
    let login_info = LoginInfo {
        app: AppId::new("main").unwrap(),
        user: user("alice"),
        expires_ms: Some(1_005_000),
        ends_ms: None,
        limits: Limits::default(),
        push_key: None,
        calls: None,
        stay: None,
    };
    core.logged_in(0, 1, login_info, 1_000_000);
    core.tick(4_999, 4_999, 0);
    core.on_text(4_999, &json!({"id": 2, "type": "refresh", "token": "t"}).to_string());
    core.on_text(4_999, &json!({"id": 3, "type": "revoke_logins", "which": "all"}).to_string());
    core.refreshed(4_999, 2, Ok(1_010_000), 1_004_999);
    let effects = core.effects();
    let login_requests = effects
        .iter()
        .filter(|effect| matches!(effect, SessionEffect::Refresh { .. } | SessionEffect::Account { .. }))
        .count();
    assert_eq!(login_requests, 1);
    core.tick(9_999, 9_999, 0);
    assert!(!core.effects().contains(&SessionEffect::Close(CloseCode::TokenExpired)));
    core.tick(10_000, 10_000, 0);
    assert!(core.effects().contains(&SessionEffect::Close(CloseCode::TokenExpired)));
}

#[test]
fn login_and_resume_happen_once() {
    let mut core = live(0);
    core.on_text(0, &login_frame(5));
    core.on_text(0, r#"{"id":6,"type":"resume"}"#);
    assert_eq!(take_effects(&mut core).0, ["error:out_of_order", "error:out_of_order"]);
}

#[test]
fn what_changes_before_resume_is_answered_is_told_after_it() {
    let mut core = ready();
    core.on_text(0, r#"{"id":2,"type":"resume"}"#);
    core.effects();
    let frame = ByteString::from_static(r#"{"type":"items_changed","items":[],"version":7}"#);
    core.on_delivery(0, LiveDelivery::ItemsChanged { version: 7, frame: Some(&frame) });
    assert_eq!(take_effects(&mut core).0, [""; 0]);
    core.resumed(Ok(Vec::new()));
    assert_eq!(take_effects(&mut core).0, ["resumed", "items_changed"]);
}

#[test]
fn a_failed_resume_may_be_tried_again() {
    let mut core = ready();
    core.on_text(0, r#"{"id":2,"type":"resume"}"#);
    core.effects();
    core.resumed(Err(ErrorCode::Unavailable));
    assert_eq!(take_effects(&mut core).0, ["error:unavailable"]);
    core.on_text(0, r#"{"id":3,"type":"resume"}"#);
    assert_eq!(
        take_effects(&mut core).1,
        [SessionEffect::Resume { client_conversations: vec![], with_items: false, since_ms: None }]
    );
}

#[test]
fn unreadable_frames_are_answered_and_too_many_close() {
    let mut core = ready();
    for n in 1..limits::BAD_FRAMES {
        core.on_text(0, "{");
        assert_eq!(take_effects(&mut core), (vec!["error:malformed_frame".to_owned()], vec![]), "{n}");
    }
    core.unsupported(0);
    let (written, others) = take_effects(&mut core);
    assert_eq!(
        (written, others),
        (vec!["error:unsupported_frame".to_owned()], vec![SessionEffect::Close(CloseCode::BadFrames)])
    );
    core.on_text(0, &send_frame(9));
    assert_eq!(take_effects(&mut core), (vec![], vec![]), "a closing connection ignores input");
}

#[test]
fn a_field_that_is_not_valid_is_refused_and_is_no_bad_frame() {
    let mut core = ready();
    for _ in 0..=limits::BAD_FRAMES {
        core.on_text(0, r#"{"id":4,"type":"create_group","group":"00000000-0000-0000-0000-000000000001","name":""}"#);
        assert_eq!(take_effects(&mut core), (vec!["error:invalid_field".to_owned()], vec![]));
    }
}

#[test]
fn the_window_bounds_what_is_unanswered() {
    let mut core = ready();
    for n in 0..limits::SESSION_IN_FLIGHT as u64 {
        core.on_text(0, &send_frame(10 + n));
    }
    assert_eq!(take_effects(&mut core).1.len(), limits::SESSION_IN_FLIGHT);
    core.on_text(0, &send_frame(5));
    assert_eq!(take_effects(&mut core).0, ["error:too_many_in_flight"]);
    let done = Ok(crate::messaging::conversation::message::ActionDone { seq: 1, duplicate: false });
    core.on_answer(0, 1, done);
    core.on_text(0, &send_frame(6));
    let (written, others) = take_effects(&mut core);
    assert_eq!(written, ["ack:1"]);
    assert!(matches!(others[..], [SessionEffect::Submit { .. }]));
}

#[test]
fn an_unknown_outcome_is_said() {
    let mut core = ready();
    core.on_text(0, &send_frame(10));
    core.effects();
    core.on_answer(0, 1, Err(ActionFailure::Unknown));
    assert!(matches!(
        take_effects(&mut core).1[..],
        [SessionEffect::RetryUntil { ticket: 1, maybe_happened: true, .. }]
    ));
    core.retried(0, 1, Err(ActionFailure::Unavailable));
    assert_eq!(take_effects(&mut core).0, ["error:outcome_unknown"]);
}

#[test]
fn resuming_reads_what_the_client_lacks_and_then_goes_live() {
    let mut core = ready();
    let have = json!([{"conversation": group(1), "seq": 3}, {"conversation": group(9), "seq": 1}]);
    core.on_text(0, &json!({"id": 2, "type": "resume", "have": have}).to_string());
    assert_eq!(
        take_effects(&mut core).1,
        [SessionEffect::Resume { client_conversations: vec![group(1), group(9)], with_items: false, since_ms: None }]
    );
    // The conversation is followed, but its status is not known yet.
    deliver_all(&mut core, 1, 6..=6);
    core.resumed(Ok(vec![status(1, 5)]));
    let frames = core.effects();
    let SessionEffect::Write(resumed) = &frames[0] else { panic!("{frames:?}") };
    let resumed: Value = serde_json::from_str(resumed).unwrap();
    assert_eq!(resumed["conversations"][0], json!({"conversation": group(1), "live_after": 3, "head": 5}));
    assert_eq!(resumed["conversations"][1]["gone"], true);
    assert_eq!(frames[1..], [SessionEffect::Backfill { conversation: group(1), after: 3 }]);
    core.backfilled(0, &group(1), Ok(full_page(vec![event(4), event(5)])));
    let (written, others) = take_effects(&mut core);
    assert_eq!(written, ["event:4", "event:5"]);
    assert_eq!(others, [SessionEffect::Backfill { conversation: group(1), after: 5 }], "6 came while it resumed");
    core.backfilled(0, &group(1), Ok(full_page(vec![event(6)])));
    deliver_all(&mut core, 1, 6..=8);
    assert_eq!(take_effects(&mut core).0, ["event:6", "event:7", "event:8"]);
}

#[test]
fn a_client_that_holds_more_than_there_is_must_resync() {
    let mut core = ready();
    let have = json!([{"conversation": group(1), "seq": 30}]);
    core.on_text(0, &json!({"id": 2, "type": "resume", "have": have}).to_string());
    core.resumed(Ok(vec![status(1, 5)]));
    assert_eq!(take_effects(&mut core).0, ["resumed", "must_resync"]);
    deliver_all(&mut core, 1, 6..=6);
    assert_eq!(take_effects(&mut core).0, ["event:6"]);
}

#[test]
fn what_retention_deleted_is_said_at_resume_and_while_lagging() {
    let mut core = ready();
    let have = json!([{"conversation": group(1), "seq": 3}]);
    core.on_text(0, &json!({"id": 2, "type": "resume", "have": have}).to_string());
    core.effects();
    core.resumed(Ok(vec![ConversationStatus { oldest: 8, ..status(1, 9) }]));
    let (written, others) = take_effects(&mut core);
    assert_eq!(written, ["resumed", "must_resync"]);
    assert_eq!(others, [SessionEffect::Backfill { conversation: group(1), after: 7 }]);
    // More events are deleted in the meantime, in the end all of them.
    core.backfilled(0, &group(1), Ok(Backfill { oldest_seq: 9, events: vec![event(9)] }));
    assert_eq!(take_effects(&mut core).0, ["must_resync", "event:9"]);
    deliver_all(&mut core, 1, 12..=12);
    assert_eq!(take_effects(&mut core).1, [SessionEffect::Backfill { conversation: group(1), after: 9 }]);
    core.backfilled(0, &group(1), Ok(Backfill { oldest_seq: 13, events: vec![] }));
    assert_eq!(take_effects(&mut core).0, ["must_resync"]);
    deliver_all(&mut core, 1, 13..=13);
    assert_eq!(take_effects(&mut core).0, ["event:13"]);
}

#[test]
fn without_room_events_wait_in_history_until_there_is_room() {
    let mut core = live(0);
    core.set_queued_bytes(limits::SESSION_CREDIT_BYTES);
    deliver_all(&mut core, 1, 1..=50);
    assert_eq!(take_effects(&mut core), (vec![], vec![]));
    assert!(core.waits_for_space());
    core.set_queued_bytes(0);
    assert_eq!(take_effects(&mut core).1, [SessionEffect::Backfill { conversation: group(1), after: 0 }]);
    assert!(!core.waits_for_space());
    core.backfilled(0, &group(1), Ok(full_page((1..=50).map(event).collect())));
    assert_eq!(take_effects(&mut core).0.len(), 50);
}

#[test]
fn a_gap_that_history_does_not_fill_closes_for_another_try() {
    let mut core = live(3);
    deliver_all(&mut core, 1, 5..=5);
    assert_eq!(take_effects(&mut core).1, [SessionEffect::Backfill { conversation: group(1), after: 3 }]);
    core.backfilled(0, &group(1), Ok(full_page(vec![])));
    assert_eq!(take_effects(&mut core).1, [SessionEffect::Close(CloseCode::Internal)]);
}

#[test]
fn after_ones_own_removal_nothing_of_the_conversation_follows() {
    let mut core = live(0);
    let removal = LiveEvent { removed: Some(user("alice")), ..event(2) };
    let other = LiveEvent { removed: Some(user("bob")), ..event(1) };
    deliver(&mut core, 1, &[other, removal, event(3)]);
    let (written, others) = take_effects(&mut core);
    assert_eq!(written, ["event:1", "event:2", "conversation_removed"]);
    assert_eq!(others, [SessionEffect::Unfollow(group(1))]);
    deliver_all(&mut core, 1, 3..=4);
    assert_eq!(take_effects(&mut core), (vec![], vec![]));
}

#[test]
fn who_was_removed_and_came_back_while_away_reads_of_it_and_stays() {
    let mut core = ready();
    let have = json!([{"conversation": group(1), "seq": 3}]);
    core.on_text(0, &json!({"id": 2, "type": "resume", "have": have}).to_string());
    core.resumed(Ok(vec![ConversationStatus { joined: 6, ..status(1, 6) }]));
    take_effects(&mut core);
    let removal = LiveEvent { removed: Some(user("alice")), ..event(5) };
    core.backfilled(0, &group(1), Ok(full_page(vec![event(4), removal.clone(), event(6)])));
    deliver_all(&mut core, 1, 7..=7);
    let (written, others) = take_effects(&mut core);
    assert_eq!((written, others), (["event:4", "event:5", "event:6", "event:7"].map(str::to_owned).to_vec(), vec![]));
    deliver(&mut core, 1, &[LiveEvent { seq: 8, ..removal }]);
    assert_eq!(take_effects(&mut core).0, ["event:5", "conversation_removed"]);
}

#[test]
fn a_new_conversation_is_followed_before_it_is_read() {
    let mut core = live(0);
    core.on_delivery(0, LiveDelivery::Listed { conversation: &group(2), seq: 7 });
    assert_eq!(take_effects(&mut core).1, [SessionEffect::Add(group(2))]);
    core.on_delivery(0, LiveDelivery::Listed { conversation: &group(2), seq: 7 });
    deliver_all(&mut core, 2, 8..=8);
    core.added(group(2), Ok(Some(ConversationStatus { joined: 7, ..status(2, 7) })));
    let (written, others) = take_effects(&mut core);
    assert_eq!(written, ["conversation_added"]);
    assert_eq!(others, [SessionEffect::Backfill { conversation: group(2), after: 6 }]);
    core.backfilled(0, &group(2), Ok(full_page(vec![event(7), event(8)])));
    assert_eq!(take_effects(&mut core).0, ["event:7", "event:8"]);
}

#[test]
fn a_conversation_that_cannot_be_read_now_is_taken_up_later() {
    let mut core = live(0);
    core.on_delivery(0, LiveDelivery::Listed { conversation: &group(2), seq: 7 });
    core.effects();
    core.added(group(2), Err(ErrorCode::Unavailable));
    assert_eq!(take_effects(&mut core).1, []);
    core.tick(1_000, 1_000, 0);
    assert_eq!(take_effects(&mut core).1, [SessionEffect::Add(group(2))]);
    core.added(group(2), Ok(None));
    assert_eq!(take_effects(&mut core).1, [SessionEffect::Unfollow(group(2))]);
}

#[test]
fn pages_are_read_one_at_a_time() {
    let mut core = ready();
    core.on_text(0, r#"{"id":4,"type":"conversations"}"#);
    core.on_text(0, r#"{"id":5,"type":"conversations"}"#);
    assert!(matches!(take_effects(&mut core).1[..], [SessionEffect::ReadPage { re: 4, .. }]));
    core.page_read(4, Ok(vec![r#"{"type":"conversations"}"#.into()]));
    let (written, others) = take_effects(&mut core);
    assert!(written == ["conversations"] && matches!(others[..], [SessionEffect::ReadPage { re: 5, .. }]));
    core.page_read(5, Err(ErrorCode::NotAMember));
    assert_eq!(take_effects(&mut core).0, ["error:not_a_member"]);
}

#[test]
fn opening_a_new_private_chat_is_not_reported_as_a_refusal() {
    for (conversation, is_reported) in [("p:alice:bob", false), ("p:bob:carol", true)] {
        let mut core = ready();
        core.on_text(0, &format!(r#"{{"id":4,"type":"history","conversation":"{conversation}"}}"#));
        take_effects(&mut core);
        core.page_read(4, Err(ErrorCode::NotAMember));
        assert_eq!(take_effects(&mut core).0, ["error:not_a_member"]);
        assert_eq!(core.take_errors().pop().unwrap().is_reported, is_reported, "{conversation}");
    }
}

#[test]
fn a_silent_connection_is_pinged_and_then_dead_and_a_stuck_one_is_cut() {
    let mut core = live(0);
    core.tick(limits::HEARTBEAT_MS, 0, 0);
    assert_eq!(take_effects(&mut core).1, [SessionEffect::Ping]);
    core.tick(limits::HEARTBEAT_TIMEOUT_MS, 0, 0);
    assert_eq!(take_effects(&mut core).1, [SessionEffect::Close(CloseCode::HeartbeatTimeout)]);

    let mut core = live(0);
    core.tick(1_000, 1_000, limits::SLOW_CONSUMER_MS - 1);
    assert_eq!(take_effects(&mut core).1, []);
    core.tick(2_000, 2_000, limits::SLOW_CONSUMER_MS);
    assert_eq!(take_effects(&mut core).1, [SessionEffect::Close(CloseCode::SlowConsumer)]);
    core.tick(2_000 + CLOSE_GRACE_MS, 2_000, limits::SLOW_CONSUMER_MS);
    assert_eq!(take_effects(&mut core).1, [SessionEffect::Abort]);
}

#[test]
fn an_oversize_frame_is_named_and_closes() {
    let mut core = ready();
    core.check_end(0, Some(InputEnd::TooLarge));
    let (written, others) = take_effects(&mut core);
    assert_eq!(
        (written, others),
        (vec!["error:frame_too_large".to_owned()], vec![SessionEffect::Close(CloseCode::FrameTooLarge)])
    );
    core.check_end(0, Some(InputEnd::Gone));
    assert_eq!(take_effects(&mut core).1, [SessionEffect::Stop]);
}

#[test]
fn ones_own_event_is_the_ack_and_the_later_answer_is_not_said_again() {
    let mut core = live(0);
    let group_send = |id: u64| {
        let body = json!({"kind": "text", "text": "hi"});
        let message = Uuid::from_u128(u128::from(id));
        json!({"id": id, "type": "send", "to": {"group": Uuid::from_u128(1)}, "client_msg_id": message, "body": body})
            .to_string()
    };
    core.on_text(0, &group_send(10));
    core.on_text(0, &group_send(11));
    core.effects();
    let by = |name: &str, id: u128, seq| LiveEvent {
        sent: Some((user(name), ClientMsgId(Uuid::from_u128(id)))),
        ..event(seq)
    };
    deliver(&mut core, 1, &[by("bob", 11, 1), by("alice", 10, 2)]);
    assert_eq!(take_effects(&mut core).0, ["event:1", "ack:2", "event:2"]);
    let done = |seq| Ok(crate::messaging::conversation::message::ActionDone { seq, duplicate: false });
    core.on_answer(0, 1, done(2));
    assert_eq!(take_effects(&mut core).0, Vec::<String>::new());
    core.on_answer(0, 2, done(3));
    deliver(&mut core, 1, &[by("alice", 11, 3)]);
    assert_eq!(take_effects(&mut core).0, ["ack:3", "event:3"]);
    assert_eq!(core.in_flight(), 0);
}

#[test]
fn what_can_be_written_at_once_stays_in_order_with_what_cannot() {
    let mut core = live(0);
    deliver_all(&mut core, 1, 1..=2);
    let mut written = 0;
    assert!(!core.take_frames(|_| written += 1));
    let removal = LiveEvent { removed: Some(user("alice")), ..event(3) };
    deliver(&mut core, 1, &[removal]);
    assert!(core.take_frames(|_| written += 1), "the conversation still has to be unfollowed");
    assert_eq!(written, 4);
    assert_eq!(core.effects(), [SessionEffect::Unfollow(group(1))]);
}
