use chat::limits;
use serde_json::json;

use super::super::tests::{group, live, ready, take_effects, user};
use super::*;
use crate::messaging::delivery::live::LiveDelivery;

fn take_requests(core: &mut SessionCore) -> (Vec<String>, Vec<EphemeralMessage>) {
    let (written, others) = take_effects(core);
    let asks = others.into_iter().filter_map(|effect| match effect {
        SessionEffect::SendEphemeral(ask) => Some(ask),
        _ => None,
    });
    (written, asks.collect())
}

#[test]
fn typing_is_said_once_in_a_while_and_a_refusal_does_not_count() {
    let mut core = live(1);
    let frame = |id: u64| json!({"id": id, "type": "typing", "conversation": group(1)}).to_string();
    core.on_text(0, &frame(3));
    assert_eq!(take_requests(&mut core), (vec![], vec![EphemeralMessage::Typing(group(1))]));
    core.task_done(Err(ErrorCode::NotAMember.into()));
    assert_eq!(take_requests(&mut core).0, ["error:not_a_member"]);
    core.on_text(1, &frame(4));
    assert_eq!(take_requests(&mut core).1.len(), 1);
    core.task_done(Ok(None));
    core.on_text(limits::TYPING_EVERY_MS, &frame(5));
    assert_eq!(
        take_requests(&mut core),
        (vec!["done".to_owned(), "done".to_owned()], vec![]),
        "accepted, but not sent"
    );
    core.on_text(limits::TYPING_EVERY_MS + 1, &frame(6));
    assert_eq!(take_requests(&mut core).1.len(), 1);
}

#[test]
fn the_parts_after_a_refused_one_continue_nothing() {
    let mut core = live(1);
    let id = uuid::Uuid::from_u128(7);
    for (re, offset) in [(3, 0), (4, 2), (5, 4), (6, 0)] {
        let to = json!({"user": "bob"});
        let part = json!({"id": re, "type": "stream", "to": to, "client_msg_id": id, "offset": offset, "text": "ab"});
        core.on_text(re * limits::STREAM_EVERY_MS, &part.to_string());
    }
    core.task_done(Ok(None));
    core.task_done(Err(ErrorCode::MessageRefused.into()));
    core.task_done(Ok(None));
    let is_known = |request| matches!(request, EphemeralMessage::Stream(_, StreamedText { before: Some(_), .. }));
    let known: Vec<bool> = take_requests(&mut core).1.into_iter().map(is_known).collect();
    assert_eq!(known, [true, true, false, true]);
}

#[test]
fn what_is_written_is_told_now_and_then_and_nothing_of_it_is_missing() {
    let mut core = live(1);
    let id = "01936f3e-7c00-7000-8000-000000000045";
    let stream = |re: u64, offset: usize, text: &str| {
        json!({"id": re, "type": "stream", "to": {"user": "bob"}, "client_msg_id": id, "offset": offset, "text": text})
            .to_string()
    };
    let take_sent = |core: &mut SessionCore| {
        let (written, asks) = take_requests(core);
        let text = |ask| {
            if let EphemeralMessage::Stream(_, written) = ask { (written.offset, written.text) } else { panic!() }
        };
        (written, asks.into_iter().map(text).collect::<Vec<_>>())
    };
    core.on_text(0, &stream(3, 0, "It "));
    assert_eq!(take_sent(&mut core).1, [(0, "It ".to_owned())]);
    core.task_done(Ok(None));
    core.on_text(10, &stream(4, 3, "is "));
    core.on_text(20, &stream(5, 6, "no"));
    assert_eq!(take_sent(&mut core), (vec!["done".to_owned(); 3], vec![]), "accepted, and sent later");
    core.on_text(limits::STREAM_EVERY_MS, &stream(6, 8, "on"));
    assert_eq!(take_sent(&mut core).1, [(3, "is noon".to_owned())]);
    core.task_done(Ok(None));
    core.on_text(2 * limits::STREAM_EVERY_MS, &stream(7, 0, "Anew"));
    assert_eq!(take_sent(&mut core).1, [(0, "Anew".to_owned())]);
    core.task_done(Ok(None));
    for n in 1..limits::STREAMS as u64 {
        core.on_text(900, &stream(10 + n, 0, "x").replace("045", &format!("{n:03}")));
        core.task_done(Ok(None));
    }
    take_sent(&mut core);
    core.on_text(900, &stream(30, 0, "x").replace("045", "999"));
    assert_eq!(take_sent(&mut core).0, ["error:limit_reached"]);
    let body = json!({"kind": "text", "text": "Anew"});
    core.on_text(
        900,
        &json!({"id": 31, "type": "send", "to": {"user": "bob"}, "client_msg_id": id, "body": body}).to_string(),
    );
    core.on_text(900, &stream(32, 0, "x").replace("045", "999"));
    assert_eq!(take_sent(&mut core).1.len(), 1, "a sent message ends its stream");
}

#[test]
fn the_last_words_before_a_pause_are_sent_without_a_further_part() {
    let mut core = live(1);
    let id = ClientMsgId(uuid::Uuid::from_u128(7));
    let part = |re: u64, offset: u64| {
        json!({"id": re, "type": "stream", "to": {"user": "bob"}, "client_msg_id": id, "offset": offset, "text": "ab"})
            .to_string()
    };
    core.on_text(0, &part(3, 0));
    core.task_done(Ok(None));
    take_effects(&mut core);
    core.on_text(10, &part(4, 2));
    core.on_text(20, &part(5, 4));
    let (_, timers) = take_effects(&mut core);
    assert!(matches!(timers[..], [SessionEffect::StreamTimer { after_ms: 90, .. }]));
    core.stream_timer_ended(limits::STREAM_EVERY_MS, id);
    core.task_done(Ok(None));
    let (answers, requests) = take_requests(&mut core);
    assert!(matches!(&requests[..], [EphemeralMessage::Stream(_, part)] if part.offset == 2 && part.text == "abab"));
    assert!(answers.is_empty(), "{answers:?}");
}

#[test]
fn signals_keep_their_order_and_are_few() {
    let mut core = live(1);
    let frame = |id: u64| json!({"id": id, "type": "signal", "to": {"user": "bob"}, "body": {"n": id}}).to_string();
    for id in 0..u64::from(limits::SIGNALS_PER_S) {
        core.on_text(0, &frame(id));
    }
    assert_eq!(take_requests(&mut core).1.len(), 1, "one at a time");
    core.on_text(999, &frame(99));
    assert_eq!(take_requests(&mut core).0, ["error:overloaded"]);
    core.task_done(Ok(None));
    let (written, next) = take_requests(&mut core);
    assert_eq!((written.len(), next.len()), (1, 1));
    assert!(matches!(&next[0], EphemeralMessage::Signal(_, SignalBody::Object(body)) if body["n"] == 1), "{next:?}");
}

#[test]
fn tasks_and_ephemeral_messages_share_a_queue_and_a_topic_explains_its_errors() {
    let mut core = live(1);
    core.on_text(0, &json!({"id": 3, "type": "mark", "conversation": group(1), "pinned": true}).to_string());
    core.on_text(0, &json!({"id": 4, "type": "typing", "conversation": group(1)}).to_string());
    assert!(matches!(core.effects()[..], [SessionEffect::RunTask { re: 3, .. }]));
    core.task_done(Err(ErrorCode::LimitReached.into()));
    let effects = core.effects();
    let [SessionEffect::Write(error), SessionEffect::SendEphemeral(_)] = &effects[..] else { panic!("{effects:?}") };
    assert!(error.contains("too many stored items"), "{error}");
}

#[test]
fn presence_is_subscribed_after_resume_within_its_limit_and_news_waits_for_room() {
    let subscribe = |users: Vec<String>| json!({"id": 3, "type": "subscribe_presence", "users": users}).to_string();
    let mut core = ready();
    core.on_text(0, &subscribe(vec!["bob".to_owned()]));
    assert_eq!(take_requests(&mut core).0, ["error:out_of_order"]);

    let mut core = live(1);
    for page in 0..limits::PRESENCE_SUBSCRIPTIONS / limits::PRESENCE_USERS {
        let named = (0..limits::PRESENCE_USERS).map(|n| format!("u{page}-{n}")).collect();
        core.on_text(0, &subscribe(named));
        assert!(matches!(take_effects(&mut core).1[..], [SessionEffect::Subscribe { re: 3, .. }]));
        core.on_delivery(0, LiveDelivery::PresenceAnswer { re: 3, frame: &r#"{"type":"presence"}"#.into() });
        assert_eq!(take_requests(&mut core).0, ["presence"]);
    }
    core.on_text(0, &subscribe(vec!["bob".to_owned()]));
    assert_eq!(take_requests(&mut core).0, ["error:limit_reached"]);
    // Answers to no subscription are dropped, and so is the presence of users without one.
    core.on_delivery(0, LiveDelivery::PresenceAnswer { re: 3, frame: &r#"{"type":"presence"}"#.into() });
    core.on_delivery(0, LiveDelivery::PresenceChanged { user: &user("bob"), frame: &r#"{"type":"presence"}"#.into() });
    assert_eq!(take_requests(&mut core).0, Vec::<String>::new());

    core.set_queued_bytes(limits::SESSION_CREDIT_BYTES);
    for name in ["one", "two"] {
        let frame = json!({"type": "presence", "name": name}).to_string().into();
        core.on_delivery(0, LiveDelivery::PresenceChanged { user: &user("u0-0"), frame: &frame });
    }
    assert!(core.waits_for_space());
    assert_eq!(take_requests(&mut core).0, Vec::<String>::new());
    core.set_queued_bytes(0);
    assert_eq!(take_requests(&mut core).0, ["presence:two"], "the newest");
}

#[test]
fn what_is_said_in_a_conversation_is_heard_while_it_is_followed() {
    let mut core = live(1);
    let frame = r#"{"type":"typing"}"#.into();
    core.on_delivery(0, LiveDelivery::Ephemeral { conversation: &group(1), frame: &frame });
    core.on_delivery(0, LiveDelivery::Ephemeral { conversation: &group(2), frame: &frame });
    assert_eq!(take_requests(&mut core).0, ["typing"]);
}

/// Delivers a notice of Bob at each of these seconds, and returns the seconds and durations of the frames.
fn typing_frames(core: &mut SessionCore, notices: &[u64]) -> Vec<(u64, Option<u64>)> {
    let typing = ServerFrame::Typing { conversation: group(1), user: UserId::new("bob").unwrap(), for_ms: None };
    let frame = node_base::net::frames::encode(&typing);
    let mut frames = Vec::new();
    for second in 0..19 {
        let now_ms = second * 1_000;
        if notices.contains(&second) {
            core.on_delivery(now_ms, LiveDelivery::Ephemeral { conversation: &group(1), frame: &frame });
        }
        core.tick(now_ms, now_ms, 0);
        for effect in core.effects() {
            if let SessionEffect::Write(frame) = effect
                && let Ok(ServerFrame::Typing { for_ms, .. }) = ServerFrame::from_json(&frame)
            {
                frames.push((second, for_ms));
            }
        }
    }
    frames
}

#[test]
fn typing_is_repeated_without_skip_repeats() {
    assert_eq!(typing_frames(&mut live(1), &[0, 3]), [(0, None), (3, None)]);
}

#[test]
fn skip_repeats_renews_typing_until_the_notices_stop() {
    let mut core = live(1);
    core.skips_repeats = true;
    assert_eq!(typing_frames(&mut core, &[0, 3, 6, 9, 12]), [(0, Some(15_000)), (9, Some(15_000)), (17, Some(0))]);
}

#[test]
fn hidden_session_gets_no_typing() {
    let mut core = live(1);
    for (visible, frames) in [(false, 0), (true, 1)] {
        core.on_text(0, &json!({"id": 3, "type": "set_visible", "visible": visible}).to_string());
        assert_eq!(typing_frames(&mut core, &[0]).len(), frames);
    }
}
