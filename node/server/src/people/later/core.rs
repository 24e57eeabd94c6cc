//! The decisions about scheduled messages and reminders.

use std::collections::HashMap;

use chat::errors::ErrorCode;
use chat::ids::ConversationId;
use chat::later::LaterStage;
use chat::limits;
use chat::state::record::{LaterDue, StoredLater};

/// The shortest pause between attempts is longer than an attempt, so that a new leader does not overtake the old one.
const PAUSE_MS_MIN: u64 = limits::REQUEST_TIMEOUT_MS + 5_000;
const PAUSE_MS_MAX: u64 = 300_000;

/// Checks the time of a new item. A time that has just passed is accepted, because the client has another clock.
pub(super) fn check_time(at_ms: u64, now_ms: u64) -> Result<(), ErrorCode> {
    if at_ms > now_ms + limits::LATER_AHEAD_MS {
        return Err(ErrorCode::InvalidField);
    }
    if at_ms + limits::CLOCK_APART_MS < now_ms { Err(ErrorCode::TooLate) } else { Ok(()) }
}

/// The stage in which a due item is worked on. None if it is removed.
pub(super) fn working_stage(stage: LaterStage, is_reminder: bool, now_ms: u64) -> Option<LaterStage> {
    match stage {
        LaterStage::Waiting if is_reminder => Some(LaterStage::Notifying { since_ms: now_ms, error: None }),
        LaterStage::Waiting => Some(LaterStage::Sending { since_ms: now_ms }),
        LaterStage::Sending { .. } | LaterStage::Notifying { .. } => Some(stage),
        LaterStage::Ended { .. } => None,
    }
}

/// The time at which an item in this stage is due again. Pauses grow with the time that the attempts have taken.
pub(super) fn due_again_ms(stage: LaterStage, now_ms: u64) -> u64 {
    match stage {
        LaterStage::Sending { since_ms } | LaterStage::Notifying { since_ms, .. } => {
            now_ms + (now_ms.saturating_sub(since_ms) / 2).clamp(PAUSE_MS_MIN, PAUSE_MS_MAX)
        }
        LaterStage::Waiting | LaterStage::Ended { .. } => now_ms + limits::LATER_KEPT_MS,
    }
}

/// Returns true if there is another attempt after this error. A file counts as missing while its nodes are down.
pub(super) fn is_tried_again(error: ErrorCode, since_ms: u64, now_ms: u64) -> bool {
    let may_pass = error.retryable() || matches!(error, ErrorCode::SlowMode | ErrorCode::FileNotFound);
    // A message that may still enter the log cannot be given up.
    error == ErrorCode::OutcomeUnknown || may_pass && now_ms < since_ms + limits::LATER_RETRY_MS
}

/// The text of the notice to the owner. It says nothing about the item, because it is sealed with the app's key and
/// would outlive the owner's erasure.
pub(super) fn notice(error: Option<ErrorCode>, is_chinese: bool) -> &'static str {
    match (error, is_chinese) {
        (None, false) => "⏰ Reminder",
        (None, true) => "⏰ 提醒",
        (Some(ErrorCode::HeldForReview), false) => "⏳ A scheduled message arrives once a moderator has approved it.",
        (Some(ErrorCode::HeldForReview), true) => "⏳ 一条定时消息将在审核通过后送达。",
        (Some(_), false) => "⚠️ A scheduled message was not sent.",
        (Some(_), true) => "⚠️ 一条定时消息未能发送。",
    }
}

/// Returns true if the item is due, or is a message that others must not overtake before its next attempt.
pub(super) fn is_queued(stored: &StoredLater, now_ms: u64) -> bool {
    let ahead_ms = if matches!(stored.stage, LaterStage::Sending { .. }) { PAUSE_MS_MAX } else { 0 };
    stored.due_ms <= now_ms + ahead_ms
}

/// An item, and what decides its turn among those of its owner.
pub(super) struct QueuedLater {
    pub(super) due: LaterDue,
    pub(super) stage: LaterStage,
    /// The log index at which it was scheduled.
    pub(super) place: u64,
    /// None unless it is a message.
    pub(super) conversation: Option<ConversationId>,
}

/// Sorts the items of one owner into queues that do not wait for each other. The unsent messages to a conversation
/// share a queue: first one that is on its way, then by time, and then as they were scheduled.
pub(super) fn queues(mut items: Vec<QueuedLater>) -> Vec<Vec<LaterDue>> {
    items.sort_by_key(|item| (item.stage == LaterStage::Waiting, item.due.due_ms, item.place));
    let mut queues: Vec<Vec<LaterDue>> = Vec::new();
    let mut indexes = HashMap::new();
    for QueuedLater { due, stage, conversation, .. } in items {
        let index = match (conversation, stage) {
            (Some(to), LaterStage::Waiting | LaterStage::Sending { .. }) => *indexes.entry(to).or_insert(queues.len()),
            _ => queues.len(),
        };
        if index == queues.len() {
            queues.push(Vec::new());
        }
        queues[index].push(due);
    }
    queues
}

#[cfg(test)]
mod tests {
    use chat::ids::{AppId, ClientMsgId, UserId};
    use uuid::Uuid;

    use super::*;

    const NOW: u64 = 1_800_000_000_000;

    #[test]
    fn a_time_is_neither_past_nor_far_ahead() {
        let checked = [0, NOW - 60_001, NOW - 60_000, NOW + limits::LATER_AHEAD_MS, u64::MAX];
        let expected = [Err(ErrorCode::TooLate), Err(ErrorCode::TooLate), Ok(()), Ok(()), Err(ErrorCode::InvalidField)];
        assert_eq!(checked.map(|at_ms| check_time(at_ms, NOW)), expected);
    }

    #[test]
    fn an_item_goes_on_where_the_last_leader_stopped() {
        let sending = LaterStage::Sending { since_ms: NOW };
        assert_eq!(working_stage(LaterStage::Waiting, false, NOW), Some(sending));
        assert_eq!(working_stage(sending, false, NOW + 9), Some(sending));
        let notifying = LaterStage::Notifying { since_ms: NOW, error: None };
        assert_eq!(working_stage(LaterStage::Waiting, true, NOW), Some(notifying));
        assert_eq!(working_stage(LaterStage::Ended { error: None }, true, NOW), None);
        let pause = |after_ms| due_again_ms(sending, NOW + after_ms) - (NOW + after_ms);
        assert_eq!([0, 100_000, 3_000_000].map(pause), [PAUSE_MS_MIN, 50_000, PAUSE_MS_MAX]);
    }

    #[test]
    fn a_refusal_for_now_is_tried_for_an_hour_and_an_unknown_outcome_until_it_is_known() {
        let tried = |error| [0, limits::LATER_RETRY_MS].map(|after_ms| is_tried_again(error, NOW, NOW + after_ms));
        for error in [ErrorCode::RateLimited, ErrorCode::Unavailable, ErrorCode::SlowMode, ErrorCode::FileNotFound] {
            assert_eq!(tried(error), [true, false], "{error:?}");
        }
        for error in [ErrorCode::NotAccepted, ErrorCode::Muted, ErrorCode::MessageRefused, ErrorCode::AccountLocked] {
            assert_eq!(tried(error), [false, false], "{error:?}");
        }
        assert_eq!(tried(ErrorCode::OutcomeUnknown), [true, true]);
    }

    #[test]
    fn messages_to_one_conversation_keep_their_order_whatever_their_ids() {
        let user = |name: &str| UserId::new(name).unwrap();
        let item = |id: u128, to: &str, stage: LaterStage, due_ms: u64, place: u64| {
            let id = ClientMsgId(Uuid::from_u128(id));
            let due = LaterDue { due_ms, app: AppId::new("main").unwrap(), user: user("system"), id };
            QueuedLater { due, stage, place, conversation: Some(ConversationId::private(user("system"), user(to))) }
        };
        let all = vec![
            item(1, "bob", LaterStage::Waiting, 9, 21),
            item(2, "bob", LaterStage::Waiting, 9, 20),
            item(3, "bob", LaterStage::Waiting, 8, 22),
            item(4, "bob", LaterStage::Sending { since_ms: 7 }, 99, 30),
            item(5, "carol", LaterStage::Waiting, 9, 10),
            item(6, "bob", LaterStage::Ended { error: None }, 5, 1),
        ];
        let ids = |queue: Vec<LaterDue>| queue.iter().map(|due| due.id.0.as_u128()).collect();
        let sorted: Vec<Vec<u128>> = queues(all).into_iter().map(ids).collect();
        assert_eq!(sorted, [vec![6], vec![4, 3, 2, 1], vec![5]]);
    }
}
