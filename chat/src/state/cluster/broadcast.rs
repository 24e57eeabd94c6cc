//! Broadcasts of apps: their start, their progress and their end (metadata shard).

use uuid::Uuid;

use super::app::require_app;
use crate::broadcast::{BroadcastCommand, BroadcastCounts, BroadcastPosition, BroadcastState};
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::ids::{AppId, ShardId};
use crate::limits;
use crate::sealed::Words;
use crate::state::key::later as key;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, require};
use crate::state::record::{Broadcast, BroadcastContent, BroadcastQuota, OpenBroadcast};
use crate::state::view::View;

const DAY_MS: u64 = 24 * 3_600_000;

pub(crate) fn apply<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    id: Uuid,
    command: &BroadcastCommand,
) -> ApplyResult<Outcome, V> {
    let stored: Option<Broadcast> = overlay.load(&key::broadcast(app, id))?;
    let changed = match (command, stored) {
        (BroadcastCommand::Start { digest, .. }, Some(stored)) => {
            require(stored.digest == *digest, ErrorCode::IdConflict)?;
            return Ok(done(true));
        }
        (BroadcastCommand::Start { digest, content, per_second, accounts }, None) => {
            open(overlay, app, id, &BroadcastContent { content: content.clone(), per_second: *per_second })?;
            Broadcast {
                digest: *digest,
                state: BroadcastState::Running,
                started_ms: overlay.time_ms,
                ended_ms: None,
                accounts: *accounts,
                counts: BroadcastCounts::default(),
                pages: 0,
                position: Some(BroadcastPosition { shard: ShardId(1), after: None }),
            }
        }
        (_, None) => return Err(ApplyError::Rejected(ErrorCode::NoSuchResource)),
        (BroadcastCommand::Stop, Some(stored)) if stored.state == BroadcastState::Running => {
            Broadcast { state: BroadcastState::Stopping, ..stored }
        }
        (BroadcastCommand::Advance { page, counts, next }, Some(stored))
            if stored.pages == *page && stored.position.is_some() =>
        {
            let advanced = with_page(stored, *counts, next.clone());
            if next.is_some() { advanced } else { close(overlay, app, id, advanced)? }
        }
        (BroadcastCommand::Stop | BroadcastCommand::Advance { .. }, Some(_)) => return Ok(done(true)),
    };
    overlay.store(key::broadcast(app, id), &changed);
    Ok(done(false))
}

fn with_page(stored: Broadcast, page: BroadcastCounts, position: Option<BroadcastPosition>) -> Broadcast {
    let counts = BroadcastCounts {
        checked: stored.counts.checked.saturating_add(page.checked),
        sent: stored.counts.sent.saturating_add(page.sent),
        refused: stored.counts.refused.saturating_add(page.refused),
    };
    Broadcast { counts, pages: stored.pages + 1, position, ..stored }
}

/// Checks the app's limits, and stores what a broadcast needs while it runs.
fn open<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    id: Uuid,
    content: &BroadcastContent,
) -> ApplyResult<(), V> {
    require_app(overlay, app)?;
    require(content.content.check_len(limits::LATER_BYTES).is_ok(), ErrorCode::LimitReached)?;
    require((1..=limits::BROADCAST_PER_S_MAX).contains(&content.per_second), ErrorCode::InvalidField)?;
    let mut quota: BroadcastQuota = overlay.load(&key::broadcast_quota(app))?.unwrap_or_default();
    // A day that began in the future was counted while the clock was wrong.
    if quota.since_ms.abs_diff(overlay.time_ms) >= DAY_MS {
        quota = BroadcastQuota { since_ms: overlay.time_ms, started: 0, ..quota };
    }
    let has_room = quota.open < limits::BROADCASTS_OPEN && quota.started < limits::BROADCASTS_PER_DAY;
    require(has_room, ErrorCode::LimitReached)?;
    let quota = BroadcastQuota { open: quota.open + 1, started: quota.started + 1, ..quota };
    overlay.store(key::broadcast_quota(app), &quota);
    overlay.store(key::broadcast_content(app, id), content);
    overlay.store(key::open_broadcast(app, id), &OpenBroadcast { app: app.clone(), id });
    Ok(())
}

/// Removes what [`open`] has stored, and returns the broadcast as it stays.
fn close<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, id: Uuid, last: Broadcast) -> ApplyResult<Broadcast, V> {
    let quota: BroadcastQuota = overlay.load(&key::broadcast_quota(app))?.unwrap_or_default();
    overlay.store(key::broadcast_quota(app), &BroadcastQuota { open: quota.open.saturating_sub(1), ..quota });
    overlay.remove(key::broadcast_content(app, id));
    overlay.remove(key::open_broadcast(app, id));
    let state = if last.state == BroadcastState::Running { BroadcastState::Finished } else { BroadcastState::Stopped };
    Ok(Broadcast { state, ended_ms: Some(overlay.time_ms), ..last })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::app::AppCommand;
    use crate::command::{ClusterCommand, Command, EntryBatch};
    use crate::sealed::SealedText;
    use crate::state::query;
    use crate::state::testing::{Shard, app, duplicate, ok, rejected, user};

    fn meta() -> Shard {
        let mut meta = Shard::founded();
        let command = AppCommand::Create { name: "Main".to_owned() };
        assert_eq!(meta.one(Command::Cluster(ClusterCommand::App { app: app(), command })), ok(0));
        meta
    }

    fn about(number: u128, command: BroadcastCommand) -> Command {
        Command::Broadcast { app: app(), id: Uuid::from_u128(number), command }
    }

    fn start(number: u128, digest: u8) -> Command {
        let content = SealedText::new("sealed");
        about(number, BroadcastCommand::Start { digest: [digest; 16], content, per_second: 10, accounts: 7 })
    }

    fn advance(number: u128, page: u64, after: Option<&str>) -> Command {
        let counts = BroadcastCounts { checked: 3, sent: 2, refused: 1 };
        let next = after.map(|name| BroadcastPosition { shard: ShardId(1), after: Some(user(name)) });
        about(number, BroadcastCommand::Advance { page, counts, next })
    }

    fn first(meta: &Shard) -> (BroadcastState, u64) {
        let stored = query::broadcast(&meta.state, &app(), Uuid::from_u128(1)).unwrap().unwrap();
        (stored.state, stored.counts.sent)
    }

    fn after_days(meta: &mut Shard, days: u64, command: Command) -> Outcome {
        meta.index += 1;
        let batch = EntryBatch { time_ms: days * DAY_MS, commands: vec![command] };
        meta.state.apply(meta.index, &batch).outcomes[0].clone()
    }

    #[test]
    fn each_page_counts_once_and_a_repetition_starts_nothing_a_month_later() {
        let mut meta = meta();
        assert_eq!(meta.one(start(1, 1)), ok(0));
        assert_eq!(meta.one(advance(1, 0, Some("carol"))), ok(0));
        assert_eq!(meta.one(advance(1, 0, Some("dave"))), duplicate(0), "an earlier leader was late");
        assert_eq!(meta.one(advance(1, 1, None)), ok(0));
        assert_eq!(meta.one(advance(1, 2, Some("eve"))), duplicate(0));
        assert_eq!(meta.one(about(1, BroadcastCommand::Stop)), duplicate(0));
        assert_eq!(after_days(&mut meta, 31, start(1, 1)), duplicate(0));
        assert_eq!(after_days(&mut meta, 31, start(1, 2)), rejected(ErrorCode::IdConflict));
        assert_eq!(first(&meta), (BroadcastState::Finished, 4));
        assert_eq!(query::open_broadcasts(&meta.state).unwrap(), []);
        assert_eq!(query::broadcast_content(&meta.state, &app(), Uuid::from_u128(1)).unwrap(), None);
    }

    #[test]
    fn a_stopped_broadcast_counts_the_page_that_was_under_way() {
        let mut meta = meta();
        assert_eq!(meta.one(about(1, BroadcastCommand::Stop)), rejected(ErrorCode::NoSuchResource));
        meta.one(start(1, 1));
        assert_eq!(meta.one(about(1, BroadcastCommand::Stop)), ok(0));
        meta.one(advance(1, 0, Some("carol")));
        assert_eq!(first(&meta), (BroadcastState::Stopping, 2));
        meta.one(advance(1, 1, None));
        assert_eq!((meta.one(start(1, 1)), first(&meta)), (duplicate(0), (BroadcastState::Stopped, 4)));
    }

    #[test]
    fn an_app_has_a_limited_number_at_once_and_in_a_day() {
        let mut meta = meta();
        let open = u128::from(limits::BROADCASTS_OPEN);
        let daily = u128::from(limits::BROADCASTS_PER_DAY);
        meta.entry((0..open).map(|number| start(number, 1)).collect());
        assert_eq!(meta.one(start(open, 1)), rejected(ErrorCode::LimitReached));
        for number in open..daily {
            meta.one(advance(number - 1, 0, None));
            assert_eq!(meta.one(start(number, 1)), ok(0));
        }
        meta.one(advance(0, 0, None));
        assert_eq!(meta.one(start(daily, 1)), rejected(ErrorCode::LimitReached));
        assert_eq!(after_days(&mut meta, 2, start(daily, 1)), ok(0));
        let page = query::broadcasts(&meta.state, &app(), Some(Uuid::from_u128(daily - 1)), 5).unwrap();
        assert_eq!((page.items.len(), page.items[0].0.as_u128(), page.more), (1, daily, false));
    }
}
