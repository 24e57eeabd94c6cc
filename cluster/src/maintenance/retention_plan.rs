//! Decides what retention deletes of a conversation now, and when there will be more.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use chat::command::{Command, RetentionCommand};
use chat::hold::LegalHolds;
use chat::ids::{AppId, ConversationId};
use chat::import::is_imported;
use chat::limits;
use chat::retention::Retention;
use chat::state::hold::keeps_history;
use chat::state::query::{self, Located};
use chat::state::record::{Floor, ImportedHistory};
use storage::{LogStore, StorageError};

use super::id_removal::{IdCursor, IdRemoval};
use super::imported::{self, ImportedItems};
use super::retention_schedule::{NextCheck, ScheduledConversation};
use crate::clock::Clock;
use crate::clock::stamps::LogTimes;
use crate::integrity::ShardView;

/// Events that are located at once in a conversation with expired messages.
const EVENTS: usize = 64;

/// The times that ages are calculated with, in Unix milliseconds.
#[derive(Debug, Clone, Copy)]
pub(super) struct RetentionTimes {
    now_ms: u64,
    /// A time that has certainly passed ([`crate::clock`]).
    sure_ms: u64,
}

impl RetentionTimes {
    /// Returns `None` if nothing may be deleted for its age.
    pub(super) fn of(clock: &Clock) -> Option<Self> {
        Some(Self { sure_ms: clock.sure_ms()?, now_ms: clock.now_ms() })
    }
}

/// Returns the first seq to keep. `time_of` returns the time of an event, or `None` if it cannot be read. The result is
/// limited to the number of events that one command may delete.
///
/// Events are in the order in which they happened, whatever their times are. The search ends at the first event that is
/// young enough. A time in the future, or before that of an earlier event, comes from a wrong clock. Such events are
/// deleted together with the ones after them.
fn oldest_to_keep<E>(
    retention: Retention,
    (oldest, head): (u64, u64),
    now: RetentionTimes,
    mut time_of: impl FnMut(u64) -> Result<Option<u64>, E>,
) -> Result<u64, E> {
    let end = (head + 1).min(oldest.saturating_add(limits::TRIM_EVENTS));
    let start = retention.oldest_by_count(head).min(end).max(oldest);
    let Some(old_before_ms) = retention.oldest_time_ms(now.sure_ms) else { return Ok(start) };
    let mut first_kept = start;
    let mut newest_ms = 0;
    let mut went_back = false;
    for seq in start..end {
        let Some(time_ms) = time_of(seq)? else { continue };
        if time_ms > now.now_ms.saturating_add(limits::CLOCK_APART_MS) {
            continue;
        }
        if time_ms.saturating_add(limits::CLOCK_APART_MS) < newest_ms {
            went_back = true;
            continue;
        }
        if time_ms >= old_before_ms {
            break;
        }
        first_kept = seq + 1;
        newest_ms = newest_ms.max(time_ms);
        went_back = false;
    }
    // The event before them stays, because it shows next time that their times are wrong.
    Ok(if went_back { first_kept.saturating_sub(1).max(start) } else { first_kept })
}

/// Returns the time at which an event becomes too old, unless it is already. One without a readable time is due at
/// once, so that it is read again after its repair.
fn due_ms(retention: Retention, now: RetentionTimes, time_ms: Option<u64>) -> Option<u64> {
    let max_age_ms = retention.max_age_ms?;
    let Some(time_ms) = time_ms else { return Some(0) };
    let at_ms = time_ms.saturating_add(max_age_ms).saturating_add(1);
    (at_ms > now.sure_ms).then_some(at_ms)
}

/// The policies of the apps. Default ones are left out, so that a new app changes nothing.
#[derive(Default, PartialEq)]
pub(super) struct AppPolicies(BTreeMap<AppId, AppPolicy>);

/// The policy of one app.
#[derive(Clone, Copy, PartialEq)]
struct AppPolicy {
    retention: Retention,
    /// Time for which the ids of deleted messages are kept, in milliseconds.
    id_window_ms: u64,
}

const DEFAULT_POLICY: AppPolicy = AppPolicy { retention: Retention::FOR_EVER, id_window_ms: limits::DEDUPE_WINDOW_MS };

impl AppPolicies {
    pub(super) fn read(meta: &ShardView) -> Result<Self, StorageError> {
        let mut policies = BTreeMap::new();
        for (app, _) in query::apps(meta, usize::MAX)? {
            let retention = query::app_retention(meta, &app)?;
            let policy = AppPolicy { retention, id_window_ms: query::id_window(meta, &app)? };
            if policy != DEFAULT_POLICY {
                policies.insert(app, policy);
            }
        }
        Ok(Self(policies))
    }

    pub(super) fn keep_for_ever(&self) -> bool {
        self.0.values().all(|policy| policy.retention.keeps_for_ever())
    }

    fn of_app(&self, app: &AppId) -> AppPolicy {
        self.0.get(app).copied().unwrap_or(DEFAULT_POLICY)
    }
}

/// Checks a batch of conversations on the blocking pool.
pub(super) struct RetentionBatch {
    pub(super) view: ShardView,
    pub(super) log: LogStore,
    pub(super) policies: Arc<AppPolicies>,
    pub(super) holds: Arc<LegalHolds>,
    pub(super) now: RetentionTimes,
}

#[derive(Default)]
pub(super) struct Planned {
    pub(super) commands: Vec<Command>,
    /// The conversations for which the commands are not enough.
    pub(super) incomplete: Vec<ScheduledConversation>,
    /// These are valid once the commands are applied.
    pub(super) checks: Vec<(ScheduledConversation, NextCheck)>,
}

#[derive(Default)]
struct ConversationPlan {
    commands: Vec<Command>,
    is_incomplete: bool,
    next: NextCheck,
}

impl RetentionBatch {
    pub(super) fn plan(&self, due: Vec<(ScheduledConversation, Option<IdCursor>)>) -> Result<Planned, StorageError> {
        let mut planned = Planned::default();
        for (scheduled, cursor) in due {
            let (app, conversation) = &*scheduled;
            let floor = query::floor(&self.view, app, conversation)?;
            let mut plan = ConversationPlan::default();
            self.plan_ids(app, conversation, &floor, cursor, &mut plan)?;
            self.plan_events(app, conversation, &floor, &mut plan)?;
            // The next pass sees what the commands have left, also if one was rejected.
            if !plan.commands.is_empty() || plan.next.id_cursor.is_some() {
                plan.next.no_later_than(0);
            }
            if plan.is_incomplete {
                planned.incomplete.push(scheduled.clone());
            }
            planned.commands.extend(plan.commands);
            planned.checks.push((scheduled, plan.next));
        }
        Ok(planned)
    }

    fn plan_ids(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        floor: &Floor,
        cursor: Option<IdCursor>,
        plan: &mut ConversationPlan,
    ) -> Result<(), StorageError> {
        let window_ms = self.policies.of_app(app).id_window_ms;
        if let Some(mark) = floor.marks.first() {
            plan.next.no_later_than(mark.time_ms.saturating_add(window_ms));
        }
        let Some(due) = floor.forgettable(self.now.sure_ms, window_ms) else { return Ok(()) };
        let oldest_ms = EventTimes::new(self, app, conversation, &ImportedHistory::default()).read(floor.oldest_seq)?;
        let kept_ms = oldest_ms.unwrap_or(self.now.now_ms)..self.now.now_ms;
        let removal = IdRemoval { app, conversation, window_ms, kept_ms };
        let (commands, cursor) = removal.plan(&self.view, cursor.unwrap_or(IdCursor { due, after: None }))?;
        plan.is_incomplete |= cursor.is_some() && !commands.is_empty();
        plan.next.id_cursor = cursor;
        plan.commands.extend(commands.into_iter().map(Command::Retention));
        Ok(())
    }

    fn plan_events(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        floor: &Floor,
        plan: &mut ConversationPlan,
    ) -> Result<(), StorageError> {
        let policy = self.policies.of_app(app);
        let retention = query::conversation_retention(&self.view, app, conversation)?.unwrap_or(policy.retention);
        if retention.keeps_for_ever() {
            return Ok(());
        }
        if keeps_history(&self.holds, &self.view, app, conversation)? {
            plan.next.is_held = true;
            return Ok(());
        }
        let Some(record) = query::conversation(&self.view, app, conversation)? else { return Ok(()) };
        let old_before_ms = retention.oldest_time_ms(self.now.sure_ms);
        let imported = match old_before_ms {
            Some(_) => query::imported_history(&self.view, app, conversation)?.unwrap_or_default(),
            None => ImportedHistory::default(),
        };
        let mut times = EventTimes::new(self, app, conversation, &imported);
        let mut note_time = |time_ms: Option<u64>| {
            if let Some(at_ms) = due_ms(retention, self.now, time_ms) {
                plan.next.no_later_than(at_ms);
            }
        };
        let time_of = |seq: u64| times.of(seq).inspect(|time_ms| note_time(*time_ms));
        let oldest_seq = oldest_to_keep(retention, (floor.oldest_seq, record.head), self.now, time_of)?;
        let later_runs = imported.runs.iter().filter(|run| run.first > oldest_seq);
        let of = (app, conversation);
        let expired = imported::expire(&self.view, &self.log, of, later_runs, old_before_ms.unwrap_or(0), note_time)?;
        plan.is_incomplete |= !expired.is_empty() || oldest_seq >= floor.oldest_seq + limits::TRIM_EVENTS;
        plan.commands.extend(expired);
        if oldest_seq > floor.oldest_seq {
            let command = trim(app.clone(), conversation.clone(), oldest_seq, policy.id_window_ms);
            plan.commands.push(Command::Retention(command));
        }
        Ok(())
    }
}

/// Reads the times of the events of one conversation, in ascending order.
struct EventTimes<'p> {
    piece: &'p RetentionBatch,
    app: &'p AppId,
    conversation: &'p ConversationId,
    /// Events that were located together and are not used yet.
    located: VecDeque<Located>,
    /// Number of events to locate at once. Usually one is enough, and later calls locate more.
    at_once: usize,
    /// The last log entry that was read, with its time. Neighbours are often in the same entry.
    entry: (u64, Option<u64>),
    imported: &'p ImportedHistory,
    items: ImportedItems<'p>,
    /// The latest plausible time so far.
    latest_ms: u64,
}

impl<'p> EventTimes<'p> {
    fn new(
        piece: &'p RetentionBatch,
        app: &'p AppId,
        conversation: &'p ConversationId,
        imported: &'p ImportedHistory,
    ) -> Self {
        let items = ImportedItems::new(&piece.log);
        let located = VecDeque::new();
        Self { piece, app, conversation, located, at_once: 1, entry: (0, None), imported, items, latest_ms: 0 }
    }

    /// An imported event may be older than those before it without a wrong clock. It then counts as old as they are.
    fn of(&mut self, seq: u64) -> Result<Option<u64>, StorageError> {
        let Some(time_ms) = self.read(seq)? else { return Ok(None) };
        if time_ms <= self.piece.now.now_ms {
            self.latest_ms = self.latest_ms.max(time_ms);
        }
        Ok(Some(if self.imported.contains(seq) { time_ms.max(self.latest_ms) } else { time_ms }))
    }

    fn read(&mut self, seq: u64) -> Result<Option<u64>, StorageError> {
        if self.located.is_empty() {
            let view = &self.piece.view;
            self.located = query::locate(view, self.app, self.conversation, seq, self.at_once)?.into();
            self.at_once = EVENTS;
        }
        // An event that cannot be located has none before it here.
        let Some(located) = self.located.pop_front_if(|located| located.seq() == seq) else { return Ok(None) };
        Ok(match located {
            Located::Inline(_, time_ms, _) => Some(time_ms),
            Located::Message { log_index, position_in_batch, .. } if is_imported(position_in_batch) => {
                self.items.at(log_index, position_in_batch).map(|item| item.time_ms)
            }
            Located::Message { log_index, .. } => {
                if self.entry.0 != log_index {
                    // An entry that cannot be decoded is not deleted for its age, because it must be repaired first.
                    self.entry = (log_index, self.piece.log.time_ms(log_index));
                }
                self.entry.1
            }
        })
    }
}

/// The default window is left out, which makes the entry shorter.
fn trim(app: AppId, conversation: ConversationId, oldest_seq: u64, window_ms: u64) -> RetentionCommand {
    match window_ms {
        limits::DEDUPE_WINDOW_MS => RetentionCommand::Trim { app, conversation, oldest_seq },
        _ => RetentionCommand::TrimWithin { app, conversation, oldest_seq, window_ms },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The times of a plausible clock.
    fn at(now_ms: u64) -> RetentionTimes {
        RetentionTimes { now_ms, sure_ms: now_ms }
    }

    /// Event `n` happened at `10 * n`.
    fn oldest(retention: Retention, range: (u64, u64), now_ms: u64) -> (u64, u32) {
        let mut reads = 0;
        let found = oldest_to_keep::<()>(retention, range, at(now_ms), |seq| {
            reads += 1;
            Ok(Some(10 * seq))
        });
        (found.unwrap(), reads)
    }

    fn policy(max_age_ms: Option<u64>, max_count: Option<u64>) -> Retention {
        Retention { max_age_ms, max_count }
    }

    #[test]
    fn a_conversation_is_due_exactly_when_its_oldest_event_can_be_deleted() {
        let retention = policy(Some(1_000), None);
        let at_ms = due_ms(retention, at(4_500), Some(4_000)).unwrap();
        assert_eq!(oldest(retention, (400, 500), at_ms - 1).0, 400);
        assert_eq!(oldest(retention, (400, 500), at_ms).0, 401);
        assert_eq!(due_ms(retention, at(at_ms), Some(4_000)), None);
        assert_eq!(due_ms(retention, at(at_ms), None), Some(0));
    }

    #[test]
    fn the_stricter_of_age_and_count_decides() {
        assert_eq!(oldest(Retention::FOR_EVER, (1, 500), 9_000), (1, 0));
        assert_eq!(oldest(policy(None, Some(100)), (1, 500), 9_000), (401, 0));
        assert_eq!(oldest(policy(Some(1_000), None), (1, 500), 5_000).0, 400, "at 4000 and later");
        assert_eq!(oldest(policy(Some(1_000), Some(50)), (1, 500), 5_000).0, 451);
        assert_eq!(oldest(policy(Some(1_000), Some(300)), (1, 500), 5_000).0, 400);
    }

    #[test]
    fn usually_one_event_is_read_and_otherwise_those_that_go() {
        assert_eq!(oldest(policy(Some(1_000), None), (400, 500), 5_000), (400, 1));
        assert_eq!(oldest(policy(Some(1_000), None), (396, 500), 5_000), (400, 5));
    }

    #[test]
    fn all_may_go_and_no_more_at_once_than_a_command_deletes() {
        assert_eq!(oldest(policy(Some(1_000), None), (1, 500), 90_000).0, 501);
        assert_eq!(oldest(policy(Some(1_000), None), (501, 500), 90_000), (501, 0));
        let far = 10 * limits::TRIM_EVENTS;
        assert_eq!(oldest(policy(None, Some(1)), (7, far), 0).0, 7 + limits::TRIM_EVENTS);
        assert_eq!(oldest(policy(Some(1_000), None), (7, far), u64::MAX).0, 7 + limits::TRIM_EVENTS);
    }

    #[test]
    fn what_cannot_be_read_is_not_old_unless_something_later_is() {
        let found = oldest_to_keep::<()>(policy(Some(1_000), None), (5, 50), at(90_000), |_| Ok(None));
        assert_eq!(found, Ok(5));
        let readable = |seq| Ok((seq != 7).then_some(10 * seq));
        assert_eq!(oldest_to_keep::<()>(policy(Some(1_000), None), (5, 50), at(1_100), readable), Ok(10));
    }

    #[test]
    fn young_messages_stay_whatever_one_between_them_says_of_its_time() {
        let year_2000 = |seq| Ok(Some(if (240..=260).contains(&seq) { 0 } else { 10 * seq }));
        assert_eq!(oldest_to_keep::<()>(policy(Some(1_000), None), (1, 500), at(1_015), year_2000), Ok(2));

        // One message an hour. The clock was wrong from the 240th to the 260th.
        const HOUR: u64 = 3_600_000;
        let keep = |from: u64, wrong_ms: u64, now: u64| {
            let time_of = |seq| Ok(Some(if (240..=260).contains(&seq) { wrong_ms } else { HOUR * seq }));
            oldest_to_keep::<()>(policy(Some(100 * HOUR), None), (from, 500), at(now * HOUR), time_of).unwrap()
        };
        let ahead = 9_000 * HOUR;
        assert_eq!((keep(230, 0, 335), keep(230, ahead, 335)), (235, 235));
        assert_eq!(keep(230, ahead, 350), 240, "they stay until the next one is old");
        assert_eq!(
            (keep(230, 0, 350), keep(239, 0, 350)),
            (239, 239),
            "and so does the one that shows that they are not"
        );
        assert_eq!((keep(240, ahead, 361), keep(239, 0, 361)), (240, 239));
        assert_eq!((keep(240, ahead, 362), keep(239, 0, 362)), (262, 262));
    }

    #[test]
    fn nothing_is_old_by_a_time_that_is_not_sure() {
        let jumped = RetentionTimes { now_ms: 10 * limits::CLOCK_SETTLE_MS, sure_ms: 5_000 };
        let found = oldest_to_keep::<()>(policy(Some(1_000), None), (1, 500), jumped, |seq| Ok(Some(10 * seq)));
        assert_eq!(found, Ok(400));
    }
}
