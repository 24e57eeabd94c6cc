//! The decisions about scheduled messages and reminders.

use std::collections::HashMap;

use chat::app::is_system;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ClientMsgId, UserId};
use chat::later::LaterStage;
use chat::limits;
use chat::state::record::LaterDue;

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
pub(super) fn notice(has_failed: bool, is_chinese: bool) -> &'static str {
    match (has_failed, is_chinese) {
        (false, false) => "⏰ Reminder",
        (false, true) => "⏰ 提醒",
        (true, false) => "⚠️ A scheduled message was not sent.",
        (true, true) => "⚠️ 一条定时消息未能发送。",
    }
}

/// Items that are worked on one after the other: those of one user, so that they keep their order. The app itself has
/// too many for that.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct LaterLane(AppId, UserId, Option<ClientMsgId>);

/// Sorts due items into lanes. The lane with the oldest item comes first.
pub(super) fn lanes(mut due: Vec<LaterDue>) -> Vec<(LaterLane, Vec<LaterDue>)> {
    due.sort_by_key(|due| (due.due_ms, due.id));
    let mut lanes: Vec<(LaterLane, Vec<LaterDue>)> = Vec::new();
    let mut indexes = HashMap::new();
    for due in due {
        let lane = LaterLane(due.app.clone(), due.user.clone(), is_system(&due.user).then_some(due.id));
        let index = *indexes.entry(lane.clone()).or_insert(lanes.len());
        if index == lanes.len() {
            lanes.push((lane, Vec::new()));
        }
        lanes[index].1.push(due);
    }
    lanes
}

#[cfg(test)]
mod tests {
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
    fn a_users_items_keep_their_order_and_those_of_the_app_do_not_wait() {
        let due = |(name, due_ms, id): (&str, u64, u128)| LaterDue {
            due_ms,
            app: AppId::new("main").unwrap(),
            user: UserId::new(name).unwrap(),
            id: ClientMsgId(Uuid::from_u128(id)),
        };
        let all = [("alice", 9, 2), ("system", 9, 3), ("alice", 9, 1), ("system", 9, 4), ("bob", 5, 5)];
        let ids = |(_, items): (LaterLane, Vec<LaterDue>)| items.iter().map(|due| due.id.0.as_u128()).collect();
        let lanes: Vec<Vec<u128>> = lanes(all.map(due).to_vec()).into_iter().map(ids).collect();
        assert_eq!(lanes, [vec![5], vec![1, 2], vec![3], vec![4]]);
    }
}
