//! Deletes messages whose retention has expired. The leader of a shard checks its conversations in the background,
//! decides from the policies and its clock where the kept events of each one begin, and proposes that. So all replicas
//! delete the same. The ids of deleted messages are removed later in the same way.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use chat::command::{Command, RetentionCommand};
use chat::hold::LegalHolds;
use chat::ids::{AppId, ConversationId, ShardId};
use chat::import::is_imported;
use chat::limits;
use chat::retention::Retention;
use chat::state::hold::keeps_history;
use chat::state::query::{self, Located};
use chat::state::record::{FloorMark, ImportedHistory};
use chat::state::walk;
use futures_util::future::join_all;
use storage::{LogStore, StorageError};
use tokio::time::{MissedTickBehavior, interval};

use super::housekeeping::Housekeeping;
use super::imported::{self, ImportedItems};
use super::{holds, polls};
use crate::clock::Clock;
use crate::clock::stamps::LogTimes;
use crate::context::ClusterInner;
use crate::integrity::ShardView;
use crate::replica::Replica;
use crate::storage_work::{PAUSE, blocking};

/// Conversations that are checked at once.
const PAGE: usize = 64;
/// Maximum number of repetitions for the same conversations. A conversation with many expired messages needs several.
const REPEATS_MAX: u32 = 64;
/// Events that are located at once in a conversation with expired messages.
const EVENTS: usize = 64;
/// Commands at once that remove ids of one conversation.
const FORGETS: usize = 8;

/// The times that ages are calculated with, in Unix milliseconds.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RetentionTimes {
    now_ms: u64,
    /// A time that has certainly passed ([`crate::clock`]).
    sure_ms: u64,
}

impl RetentionTimes {
    /// Returns `None` if nothing may be deleted for its age.
    fn of(clock: &Clock) -> Option<Self> {
        Some(Self { sure_ms: clock.sure_ms()?, now_ms: clock.now_ms() })
    }
}

/// Returns the first seq to keep. `time_of` returns the time of an event, or `None` if it cannot be read. The result is
/// limited to the number of events that one command may delete.
///
/// Events are in the order in which they happened, whatever their times are. The search ends at the first event that is
/// young enough. A time in the future, or before that of an earlier event, comes from a wrong clock. Such events are
/// deleted together with the ones after them.
pub(crate) fn oldest_to_keep<E>(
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

pub(crate) async fn run(inner: Arc<ClusterInner>, housekeeping: Housekeeping) {
    let mut ticker = interval(housekeeping.sweep_every);
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticker.tick().await;
        for replica in &inner.replicas() {
            if let Err(error) = sweep(&inner, replica).await {
                tracing::warn!(shard = %replica.shard, %error, "retention check of the shard failed, will retry");
            }
        }
    }
}

/// The policies of the apps, from this node's replica of the metadata shard.
#[derive(Clone)]
struct AppPolicies {
    meta: ShardView,
    apps: BTreeMap<AppId, AppPolicy>,
    kept: Arc<LegalHolds>,
}

/// The policy of one app.
#[derive(Clone, Copy)]
struct AppPolicy {
    retention: Retention,
    /// Time for which the ids of deleted messages are kept, in milliseconds.
    id_window_ms: u64,
}

impl AppPolicies {
    fn of_app(&mut self, app: &AppId) -> Result<AppPolicy, StorageError> {
        if let Some(known) = self.apps.get(app) {
            return Ok(*known);
        }
        let retention = query::app_retention(&self.meta, app)?;
        let policy = AppPolicy { retention, id_window_ms: query::id_window(&self.meta, app)? };
        self.apps.insert(app.clone(), policy);
        Ok(policy)
    }

    fn any(&self) -> Result<bool, StorageError> {
        let apps = query::apps(&self.meta, usize::MAX)?;
        for (app, _) in apps {
            if !query::app_retention(&self.meta, &app)?.keeps_for_ever() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Checks one shard, as long as this node leads it.
async fn sweep(inner: &Arc<ClusterInner>, replica: &Replica) -> Result<(), StorageError> {
    let Some(meta) = inner.replica(ShardId::META).map(|meta| meta.view()) else { return Ok(()) };
    // The holds are only read once there is something to delete.
    let mut kept = Arc::new(LegalHolds::default());
    expire(inner, replica, &meta, &mut kept).await?;
    polls::sweep(inner, replica).await?;
    let view = replica.view();
    let mut policies = AppPolicies { meta, apps: BTreeMap::new(), kept };
    let asked = policies.clone();
    if !blocking(move || Ok(walk::has_retention(&view)? || asked.any()?)).await? {
        return Ok(());
    }
    let (mut after, mut rounds): (Option<Bytes>, u32) = (None, 0);
    while replica.leader() == Some(inner.node) {
        let Some(now) = RetentionTimes::of(&inner.clock) else { return Ok(()) };
        let piece = RetentionBatch { view: replica.view(), log: replica.log.clone(), policies: policies.clone(), now };
        let from = after.clone();
        let Planned { commands, is_incomplete: again, next } = blocking(move || piece.plan(from)).await?;
        if !commands.is_empty() {
            match refresh_holds(inner, &mut policies.kept).await {
                HoldsCheck::Same => {}
                HoldsCheck::Changed => continue,
                HoldsCheck::Unknown => return Ok(()),
            }
        }
        let done = join_all(commands.into_iter().map(|command| replica.proposer.propose(command)));
        if let Some(error) = done.await.into_iter().find_map(Result::err) {
            tracing::debug!(shard = %replica.shard, %error, "retention continues at the next interval");
            return Ok(());
        }
        rounds += 1;
        if !again || rounds >= REPEATS_MAX {
            rounds = 0;
            match next {
                Some(next) => after = Some(next),
                None => return Ok(()),
            }
        }
        tokio::time::sleep(PAUSE).await;
    }
    Ok(())
}

/// Deletes the messages of one shard that have expired. Clients no longer see them.
async fn expire(
    inner: &Arc<ClusterInner>,
    replica: &Replica,
    meta: &ShardView,
    known_holds: &mut Arc<LegalHolds>,
) -> Result<(), StorageError> {
    while replica.leader() == Some(inner.node) {
        let Some(RetentionTimes { sure_ms, .. }) = RetentionTimes::of(&inner.clock) else { return Ok(()) };
        let view = replica.view();
        let meta = meta.clone();
        let kept = Arc::clone(known_holds);
        // Extra items, so that conversations on hold do not block the others.
        let more = if kept.is_empty() { 0 } else { limits::KEPT_EXPIRED };
        let find_expired = move || {
            let mut commands = Vec::new();
            for (app, _) in query::apps(&meta, usize::MAX)? {
                let left = limits::EXPIRE_AT_ONCE - commands.len();
                let over = query::expired(&view, &app, sure_ms, left + more)?;
                for (at_ms, conversation, seq) in over {
                    if commands.len() < limits::EXPIRE_AT_ONCE && !keeps_history(&kept, &view, &app, &conversation)? {
                        commands.push(RetentionCommand::Expire { app: app.clone(), conversation, seq, at_ms });
                    }
                }
            }
            Ok::<_, StorageError>(commands)
        };
        let commands = blocking(find_expired).await?;
        if !commands.is_empty() {
            match refresh_holds(inner, known_holds).await {
                HoldsCheck::Same => {}
                HoldsCheck::Changed => continue,
                HoldsCheck::Unknown => return Ok(()),
            }
        }
        let last = commands.len() < limits::EXPIRE_AT_ONCE;
        let done = join_all(commands.into_iter().map(|command| replica.proposer.propose(Command::Retention(command))));
        if let Some(error) = done.await.into_iter().find_map(Result::err) {
            tracing::debug!(shard = %replica.shard, %error, "expired messages are deleted at the next interval");
            return Ok(());
        }
        if last {
            return Ok(());
        }
    }
    Ok(())
}

/// How the holds in force compare with those that a plan was made with.
enum HoldsCheck {
    Same,
    Changed,
    Unknown,
}

/// Runs between each plan and its commands, because a hold may be placed during a long sweep.
async fn refresh_holds(inner: &Arc<ClusterInner>, known: &mut Arc<LegalHolds>) -> HoldsCheck {
    match holds::with_conversations(inner).await {
        Ok(now) if now == **known => HoldsCheck::Same,
        Ok(now) => {
            *known = Arc::new(now);
            HoldsCheck::Changed
        }
        Err(error) => {
            tracing::debug!(%error, "retention waits until the legal holds can be read");
            HoldsCheck::Unknown
        }
    }
}

/// A batch of conversations that is checked on the blocking pool.
struct RetentionBatch {
    view: ShardView,
    log: LogStore,
    policies: AppPolicies,
    now: RetentionTimes,
}

struct Planned {
    commands: Vec<Command>,
    /// Set if one command was not enough for one of the conversations.
    is_incomplete: bool,
    next: Option<Bytes>,
}

impl RetentionBatch {
    fn plan(mut self, after: Option<Bytes>) -> Result<Planned, StorageError> {
        let walk::Piece { items, next } = walk::conversations(&self.view, after, PAGE)?;
        let mut planned = Planned { commands: Vec::new(), is_incomplete: false, next };
        for (app, conversation, record) in items {
            let policy = self.policies.of_app(&app)?;
            let own = query::conversation_retention(&self.view, &app, &conversation)?;
            let retention = own.unwrap_or(policy.retention);
            let window_ms = policy.id_window_ms;
            let floor = query::floor(&self.view, &app, &conversation)?;
            let range = (floor.oldest_seq, record.head);
            let old_before_ms = retention.oldest_time_ms(self.now.sure_ms);
            let imported = match old_before_ms {
                Some(_) => query::imported_history(&self.view, &app, &conversation)?.unwrap_or_default(),
                None => ImportedHistory::default(),
            };
            let mut times = EventTimes::new(&self, &app, &conversation, &imported);
            let oldest_seq = oldest_to_keep(retention, range, self.now, |seq| times.of(seq))?;
            if let Some(due) = floor.forgettable(self.now.sure_ms, window_ms) {
                let commands = forget(&self.view, &app, &conversation, due, window_ms)?;
                planned.is_incomplete |= commands.len() == FORGETS;
                planned.commands.extend(commands.into_iter().map(Command::Retention));
            }
            let later_runs = imported.runs.iter().filter(|run| run.first > oldest_seq);
            let of = (&app, &conversation);
            let expired = imported::expire(&self.view, &self.log, of, later_runs, old_before_ms.unwrap_or(0))?;
            if !expired.is_empty() && !keeps_history(&self.policies.kept, &self.view, &app, &conversation)? {
                planned.is_incomplete = true;
                planned.commands.extend(expired);
            }
            if oldest_seq > floor.oldest_seq && !keeps_history(&self.policies.kept, &self.view, &app, &conversation)? {
                planned.is_incomplete |= oldest_seq >= floor.oldest_seq + limits::TRIM_EVENTS;
                planned.commands.push(Command::Retention(trim(app, conversation, oldest_seq, window_ms)));
            }
        }
        Ok(planned)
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

/// The default window is left out, because earlier feature levels do not know any other.
fn trim(app: AppId, conversation: ConversationId, oldest_seq: u64, window_ms: u64) -> RetentionCommand {
    match window_ms {
        limits::DEDUPE_WINDOW_MS => RetentionCommand::Trim { app, conversation, oldest_seq },
        _ => RetentionCommand::TrimWithin { app, conversation, oldest_seq, window_ms },
    }
}

/// Returns at most [`FORGETS`] commands that remove the ids of messages below `due.seq`. Pages without such ids need no
/// command, except for the last one, which marks the removal as complete.
///
/// Ids are sorted by the time in them, so that the old ones come first, and the rest is usually skipped. Ids without a
/// time, or with a wrong one, are removed once in a window, when all pages are checked.
fn forget(
    view: &ShardView,
    app: &AppId,
    conversation: &ConversationId,
    due: FloorMark,
    window_ms: u64,
) -> Result<Vec<RetentionCommand>, StorageError> {
    let below = due.seq;
    let all = due.is_round(window_ms);
    let mut commands = Vec::new();
    let mut after: Option<Bytes> = None;
    while commands.len() < FORGETS {
        let pages = walk::ids(view, app, conversation, after.as_deref(), limits::FORGET_PAGES)?;
        let full = pages.len() == limits::FORGET_PAGES;
        let through = pages.last().filter(|_| full).map(|page| page.position.clone());
        let any = pages.iter().any(|page| page.newest_seq < below);
        if through.is_none() || any {
            let app = app.clone();
            let conversation = conversation.clone();
            let after = after.clone();
            let through = through.clone();
            commands.push(match window_ms {
                limits::DEDUPE_WINDOW_MS => RetentionCommand::Forget { app, conversation, below, after, through },
                _ => RetentionCommand::ForgetWithin { app, conversation, below, after, through, window_ms },
            });
        }
        after = match through {
            Some(through) if any || all => Some(through),
            Some(through) => Some(walk::end_of_ids_like(&through)),
            None => break,
        };
    }
    Ok(commands)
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
