//! Retention: its settings, the deletion of old events, and the later removal of their ids.

use bytes::Bytes;

use super::{annotate, call, life, poll};
use crate::command::{Outcome, RetentionCommand};
use crate::errors::ErrorCode;
use crate::ids::{AppId, ConversationId};
use crate::level::since;
use crate::limits;
use crate::retention::Retention;
use crate::state::key::{self, PAGE_SLOTS, page_of};
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, require};
use crate::state::record::{App, Conversation, Dedupe, Floor, IdWindow, Slot};
use crate::state::threads::answers;
use crate::state::view::View;
use crate::state::{authors, walk};

pub(crate) fn apply<V: View>(overlay: &mut Overlay<'_, V>, command: &RetentionCommand) -> ApplyResult<Outcome, V> {
    match command {
        RetentionCommand::SetApp { app, retention } => set_app(overlay, app, *retention),
        RetentionCommand::Expire { app, conversation, seq, at_ms } => {
            life::expire_at(overlay, app, conversation, *seq, *at_ms)
        }
        RetentionCommand::SetConversation { app, conversation, retention } => {
            set_conversation(overlay, app, conversation, *retention)
        }
        RetentionCommand::Trim { app, conversation, oldest_seq } => {
            trim(overlay, app, conversation, *oldest_seq, limits::DEDUPE_WINDOW_MS)
        }
        RetentionCommand::TrimWithin { app, conversation, oldest_seq, window_ms } => {
            trim(overlay, app, conversation, *oldest_seq, *window_ms)
        }
        RetentionCommand::Forget { app, conversation, below, after, through } => {
            let positions = (after.as_deref(), through.as_deref());
            forget(overlay, app, conversation, *below, positions, limits::DEDUPE_WINDOW_MS)
        }
        RetentionCommand::ForgetWithin { app, conversation, below, after, through, window_ms } => {
            forget(overlay, app, conversation, *below, (after.as_deref(), through.as_deref()), *window_ms)
        }
        RetentionCommand::SetIdWindow { app, window_ms } => set_id_window(overlay, app, *window_ms),
        RetentionCommand::Purge { .. } => Ok(done(false)),
    }
}

fn set_app<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, retention: Retention) -> ApplyResult<Outcome, V> {
    require(retention.is_valid(), ErrorCode::InvalidField)?;
    require(overlay.load::<App>(&key::app(app))?.is_some(), ErrorCode::InvalidField)?;
    let key = key::app_retention(app);
    let same = overlay.load::<Retention>(&key)?.unwrap_or_default() == retention;
    overlay.store(key, &retention);
    Ok(done(same))
}

fn set_conversation<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    conversation: &ConversationId,
    retention: Option<Retention>,
) -> ApplyResult<Outcome, V> {
    require(retention.is_none_or(|retention| retention.is_valid()), ErrorCode::InvalidField)?;
    require_conversation(overlay, app, conversation)?;
    let key = key::retention(app, conversation);
    let same = overlay.load::<Retention>(&key)? == retention;
    match retention {
        Some(retention) => overlay.store(key, &retention),
        None => overlay.remove(key),
    }
    Ok(done(same))
}

fn set_id_window<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, window_ms: u64) -> ApplyResult<Outcome, V> {
    require(is_id_window(window_ms), ErrorCode::InvalidField)?;
    require(overlay.load::<App>(&key::app(app))?.is_some(), ErrorCode::InvalidField)?;
    let key = key::id_window(app);
    let record = IdWindow { window_ms };
    let same = overlay.load::<IdWindow>(&key)? == Some(record);
    if !same {
        overlay.store(key, &record);
    }
    Ok(done(same))
}

/// Shorter windows are rejected for every proposer.
fn is_id_window(window_ms: u64) -> bool {
    (limits::DEDUPE_WINDOW_MS_MIN..=limits::DEDUPE_WINDOW_MS).contains(&window_ms)
}

fn require_conversation<V: View>(
    overlay: &Overlay<'_, V>,
    app: &AppId,
    conversation: &ConversationId,
) -> ApplyResult<Conversation, V> {
    overlay.load(&key::conversation(app, conversation))?.ok_or(ApplyError::Rejected(ErrorCode::NotAMember))
}

/// The outcome's seq is the new oldest seq. The numbering of events continues unchanged.
fn trim<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    conversation: &ConversationId,
    oldest_seq: u64,
    window_ms: u64,
) -> ApplyResult<Outcome, V> {
    require(is_id_window(window_ms), ErrorCode::InvalidField)?;
    let head = require_conversation(overlay, app, conversation)?.head;
    let floor_key = key::floor(app, conversation);
    let mut floor: Floor = overlay.load(&floor_key)?.unwrap_or_default();
    let before = floor.oldest_seq;
    if oldest_seq <= before {
        return Ok(Outcome::Applied { seq: before, duplicate: true });
    }
    require(oldest_seq <= head + 1, ErrorCode::SeqBeyondHead)?;
    require(oldest_seq - before <= limits::TRIM_EVENTS, ErrorCode::LimitReached)?;
    for page in page_of(before).0..=page_of(oldest_seq - 1).0 {
        let first_seq = page * PAGE_SLOTS + 1;
        let page_key = key::index_page(app, conversation, page);
        let slots = &overlay.page(&page_key)?.slots;
        let inline: Vec<u64> = (first_seq..oldest_seq)
            .zip(slots)
            .filter(|(seq, slot)| *seq >= before && **slot == Slot::Inline)
            .map(|(seq, _)| seq)
            .collect();
        for seq in inline {
            let key = key::inline(app, conversation, seq);
            authors::remove(overlay, app, conversation, &key)?;
            overlay.remove(key);
        }
        // Keeps a page that has slots of remaining or future events.
        if first_seq + PAGE_SLOTS <= oldest_seq {
            overlay.remove_page(page_key);
        }
    }
    annotate::trim(overlay, app, conversation, oldest_seq)?;
    answers::trim(overlay, app, conversation, before..oldest_seq)?;
    call::trim(overlay, app, conversation, oldest_seq)?;
    poll::trim(overlay, app, conversation, oldest_seq)?;
    floor.raise(oldest_seq, overlay.time_ms, window_ms);
    overlay.store(floor_key, &floor);
    Ok(Outcome::Applied { seq: oldest_seq, duplicate: false })
}

/// Forgets message ids in this range of positions. At its end, the marks of the floor are removed.
fn forget<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    conversation: &ConversationId,
    below: u64,
    (after, through): (Option<&[u8]>, Option<&[u8]>),
    window_ms: u64,
) -> ApplyResult<Outcome, V> {
    require(is_id_window(window_ms), ErrorCode::InvalidField)?;
    let floor_key = key::floor(app, conversation);
    let mut floor: Floor = overlay.load(&floor_key)?.unwrap_or_default();
    // The time of the entry decides, so that all replicas have the same result.
    let due = floor.forgettable(overlay.time_ms, window_ms).map_or(0, |mark| mark.seq);
    require(below <= due, ErrorCode::Forbidden)?;
    for position in id_positions(overlay, app, conversation, (after, through))? {
        let Some((space, key)) = walk::id_key(app, conversation, &position) else { continue };
        let newest_seq = match space {
            key::ID_PAGES => overlay.newest_id(&key)?,
            _ => overlay.load::<Dedupe>(&key)?.map_or(0, |used| used.seq),
        };
        if newest_seq < below && !has_overflow_ids(overlay, app, conversation, &position, &key)? {
            authors::remove(overlay, app, conversation, &key)?;
            overlay.remove_ids(key);
        }
    }
    if through.is_none() {
        floor.marks.retain(|mark| mark.seq > below);
        overlay.store(floor_key, &floor);
    }
    Ok(done(false))
}

/// Returns true if there are ids with a record of their own because the page at `position` is full. They would not be
/// found without the page. If there are too many ids to check, the page is kept and checked again later.
fn has_overflow_ids<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    conversation: &ConversationId,
    position: &[u8],
    key: &Bytes,
) -> ApplyResult<bool, V> {
    let Some((overflow_prefix, author)) = walk::overflow_ids_of_page(app, conversation, position) else {
        return Ok(false);
    };
    if overlay.level < since::IDS_OUTLIVE_OTHERS || !overlay.ids(key)?.is_full() {
        return Ok(false);
    }
    let records = overlay.scan(&overflow_prefix, limits::FORGET_PAGES)?;
    let prefix = key::ids(app, conversation, key::OWN_IDS);
    let is_by_author = |key: &[u8]| key::author_of_ids(key, &prefix, key::OWN_IDS) == Some(author);
    Ok(records.len() == limits::FORGET_PAGES || records.iter().any(|(key, _)| is_by_author(key)))
}

/// The positions of id records after `after`, up to `through`. There are at most twice as many as the proposer saw,
/// because newer records may have been added.
fn id_positions<V: View>(
    overlay: &Overlay<'_, V>,
    app: &AppId,
    conversation: &ConversationId,
    (after, through): (Option<&[u8]>, Option<&[u8]>),
) -> ApplyResult<Vec<Bytes>, V> {
    const PAGE: usize = limits::FORGET_PAGES / 4;
    let mut positions: Vec<Bytes> = Vec::new();
    while positions.len() < 2 * limits::FORGET_PAGES {
        let last = positions.last().map(|place| &place[..]).or(after);
        let page = walk::ids(overlay, app, conversation, last, PAGE).map_err(ApplyError::View)?;
        let is_full = page.len() == PAGE;
        let before = positions.len();
        let is_in_range = |place: &Bytes| through.is_none_or(|end| *place <= end);
        positions.extend(page.into_iter().map(|page| page.position).take_while(is_in_range));
        if !is_full || positions.len() < before + PAGE {
            break;
        }
    }
    Ok(positions)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use crate::command::{ClusterCommand, Command, ConversationCommand, EntryBatch, RetentionCommand};
    use crate::errors::ErrorCode;
    use crate::ids::ConversationId;
    use crate::limits;
    use crate::retention::Retention;
    use crate::state::testing::{Shard, app, by, create, duplicate, group, ok, private, rejected, send, user};
    use crate::state::{query, walk};

    fn trim(conversation: &ConversationId, oldest_seq: u64) -> Command {
        Command::Retention(RetentionCommand::Trim { app: app(), conversation: conversation.clone(), oldest_seq })
    }

    fn forget(conversation: &ConversationId, below: u64) -> Command {
        let app = app();
        let conversation = conversation.clone();
        Command::Retention(RetentionCommand::Forget { app, conversation, below, after: None, through: None })
    }

    fn messages(shard: &mut Shard, talk: &ConversationId, count: u128) {
        for n in 0..count {
            // Each id has another time and so a page of its own.
            shard.act("alice", talk, send(n << 92, "x"));
        }
    }

    fn seqs(shard: &Shard, talk: &ConversationId) -> Vec<u64> {
        query::locate(&shard.state, &app(), talk, 1, 10_000).unwrap().iter().map(query::Located::seq).collect()
    }

    #[test]
    fn what_is_below_the_floor_is_gone_and_the_seqs_go_on() {
        let mut shard = Shard::default();
        let g = group(1);
        shard.act("alice", &g, create("Team", &["bob"]));
        messages(&mut shard, &g, 199);
        let values = shard.state.len();
        assert_eq!(shard.one(trim(&g, 1)), duplicate(1));
        assert_eq!(shard.one(trim(&g, 202)), rejected(ErrorCode::SeqBeyondHead));
        assert_eq!(shard.one(trim(&g, 131)), ok(131));
        assert_eq!(seqs(&shard, &g), (131..=200).collect::<Vec<_>>());
        assert_eq!(
            shard.state.len(),
            values + 1 - 2 - 2,
            "a floor; without the creation, its author and two whole pages"
        );
        let unread = |shard: &Shard| query::unread(&shard.state, &app(), &g, &user("bob")).unwrap();
        assert_eq!(unread(&shard), Some(70));
        assert_eq!(shard.one(trim(&g, 100)), duplicate(131));
        assert_eq!(shard.one(trim(&g, 201)), ok(201));
        assert_eq!((seqs(&shard, &g), unread(&shard)), (vec![], Some(0)));
        assert_eq!(shard.act("alice", &g, send(1, "on")), ok(201));
        assert_eq!((seqs(&shard, &g), unread(&shard)), (vec![201], Some(1)));
        assert_eq!(shard.act("alice", &g, send(0, "x")), duplicate(2), "an id outlives its message");
    }

    #[test]
    fn a_page_that_was_full_when_it_went_is_followed_by_the_next() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        messages(&mut shard, &talk, 128);
        // All in one entry, so that its changes of the page are included.
        let delta = shard.entry(vec![trim(&talk, 129), by("bob", &talk, send(1, "next")), trim(&talk, 130)]);
        assert_eq!(delta.outcomes, [ok(129), ok(129), ok(130)]);
        assert_eq!(shard.act("bob", &talk, send(2, "more")), ok(130));
        assert_eq!(seqs(&shard, &talk), [130]);
    }

    #[test]
    fn one_command_deletes_so_much_and_only_what_there_is() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        assert_eq!(shard.one(trim(&talk, 2)), rejected(ErrorCode::NotAMember));
        messages(&mut shard, &talk, u128::from(limits::TRIM_EVENTS) + 2);
        assert_eq!(shard.one(trim(&talk, limits::TRIM_EVENTS + 2)), rejected(ErrorCode::LimitReached));
        assert_eq!(shard.one(trim(&talk, limits::TRIM_EVENTS + 1)), ok(limits::TRIM_EVENTS + 1));
    }

    #[test]
    fn an_app_may_forget_its_ids_sooner_and_not_too_soon() {
        let mut meta = Shard::founded();
        let set = |window_ms| Command::Retention(RetentionCommand::SetIdWindow { app: app(), window_ms });
        let shortest = limits::DEDUPE_WINDOW_MS_MIN;
        let longest = limits::DEDUPE_WINDOW_MS;
        assert_eq!(meta.one(set(shortest)), rejected(ErrorCode::InvalidField), "there is no such app");
        let token_public_key_pem = "key".to_owned();
        meta.one(Command::Cluster(ClusterCommand::RegisterApp { app: app(), token_public_key_pem }));
        assert_eq!(query::id_window(&meta.state, &app()).unwrap(), longest);
        assert_eq!((meta.one(set(shortest)), meta.one(set(shortest))), (ok(0), duplicate(0)));
        assert_eq!(query::id_window(&meta.state, &app()).unwrap(), shortest);
        for bad in [0, shortest - 1, longest + 1] {
            assert_eq!(meta.one(set(bad)), rejected(ErrorCode::InvalidField));
        }

        // Each command has the window for the shard.
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        messages(&mut shard, &talk, 10);
        let day = 24 * 3_600 * 1_000;
        let trim_within = |window_ms| {
            let app = app();
            let conversation = talk.clone();
            Command::Retention(RetentionCommand::TrimWithin { app, conversation, oldest_seq: 6, window_ms })
        };
        let forget_within = |window_ms| {
            let app = app();
            let conversation = talk.clone();
            let below = 6;
            let after = None;
            let through = None;
            let command = RetentionCommand::ForgetWithin { app, conversation, below, after, through, window_ms };
            Command::Retention(command)
        };
        assert_eq!(shard.at(day, trim_within(shortest - 1)), rejected(ErrorCode::InvalidField));
        assert_eq!(shard.at(day, trim_within(shortest)), ok(6));
        let later = day + shortest + shortest / limits::FORGET_STEPS;
        let ids = |shard: &Shard| walk::ids(&shard.state, &app(), &talk, None, 100).unwrap().len();
        assert_eq!(shard.at(day + shortest - 1, forget_within(shortest)), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.at(later, forget_within(longest)), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.at(later, forget_within(1)), rejected(ErrorCode::InvalidField));
        assert_eq!((ids(&shard), shard.at(later, forget_within(shortest)), ids(&shard)), (10, ok(0), 5));
    }

    #[test]
    fn ids_are_forgotten_when_their_window_is_over_and_not_before() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        messages(&mut shard, &talk, 10);
        let day = 24 * 3_600 * 1_000;
        assert_eq!(shard.at(day, trim(&talk, 6)), ok(6));
        let ids = |shard: &Shard| walk::ids(&shard.state, &app(), &talk, None, 100).unwrap().len();
        assert_eq!(shard.at(day + limits::DEDUPE_WINDOW_MS - 1, forget(&talk, 6)), rejected(ErrorCode::Forbidden));
        let later = day + limits::DEDUPE_WINDOW_MS + limits::DEDUPE_WINDOW_MS / limits::FORGET_STEPS;
        assert_eq!(shard.at(later, forget(&talk, 7)), rejected(ErrorCode::Forbidden), "of messages that are kept");
        assert_eq!((ids(&shard), shard.at(later, forget(&talk, 6)), ids(&shard)), (10, ok(0), 5));
        assert_eq!(query::floor(&shard.state, &app(), &talk).unwrap().marks, []);
        assert_eq!(shard.act("alice", &talk, send(5 << 92, "x")), duplicate(6), "ids of remaining messages are known");
        assert_eq!(shard.act("alice", &talk, send(0, "x")), ok(11));
    }

    #[test]
    fn an_id_that_found_its_page_full_is_not_forgotten_with_the_page() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        // The ids of a bot that counts. All belong on one page, which has space for 64. Another author uses similar
        // ids.
        for n in 1..=66 {
            assert_eq!(shard.act("alice", &talk, send(n, "x")), ok(n as u64));
        }
        shard.act("bob", &talk, send(1, "x"));
        let day = 24 * 3_600 * 1_000;
        assert_eq!(shard.at(day, trim(&talk, 66)), ok(66));
        let later = day + 2 * limits::DEDUPE_WINDOW_MS;
        assert_eq!(shard.at(later, forget(&talk, 66)), ok(0));
        assert_eq!(shard.act("alice", &talk, send(66, "x")), duplicate(66), "its message is kept");
        // Now all of them can be forgotten.
        assert_eq!(shard.at(later, trim(&talk, 68)), ok(68));
        assert_eq!(shard.at(2 * later, forget(&talk, 68)), ok(0));
        assert_eq!(walk::ids(&shard.state, &app(), &talk, None, 9).unwrap(), []);
    }

    #[test]
    fn an_entry_that_uses_a_page_of_ids_and_forgets_it_does_both() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        shard.entry(vec![by("alice", &talk, send(1, "x")), trim(&talk, 2)]);
        let later = 2 * limits::DEDUPE_WINDOW_MS;
        // The page is read, removed and used again.
        let retry = by("alice", &talk, send(1, "x"));
        let commands = vec![retry.clone(), forget(&talk, 2), retry.clone(), retry];
        let apart = commands.iter().fold(shard.state.clone(), |mut state, command| {
            state.apply(9, &EntryBatch { time_ms: later, commands: vec![command.clone()] });
            state
        });
        let outcomes = shard.state.apply(9, &EntryBatch { time_ms: later, commands }).outcomes;
        assert_eq!(outcomes, [duplicate(1), ok(0), ok(2), duplicate(2)]);
        assert_eq!(walk::ids(&shard.state, &app(), &talk, None, 9), walk::ids(&apart, &app(), &talk, None, 9));
    }

    #[test]
    fn places_of_ids_are_walked_once_each_over_both_kinds() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        messages(&mut shard, &talk, 5);
        // More ids than fit on the page of their time: some have a record of their own.
        for n in 0..70 {
            shard.act("bob", &talk, send(1 << 120 | n, "x"));
        }
        let all = walk::ids(&shard.state, &app(), &talk, None, 100).unwrap();
        let (mut walked, mut after): (Vec<walk::IdPage>, Option<Bytes>) = (Vec::new(), None);
        while let Some(last) = walk::ids(&shard.state, &app(), &talk, after.as_deref(), 3).unwrap().last().cloned() {
            walked.extend(walk::ids(&shard.state, &app(), &talk, after.as_deref(), 3).unwrap());
            after = Some(last.position);
        }
        let own = all[0].position.clone();
        assert_eq!((walked, all.len()), (all, 5 + 1 + 6));
        let pages = walk::ids(&shard.state, &app(), &talk, Some(&walk::end_of_ids_like(&own)), 100).unwrap();
        assert_eq!(pages.len(), 5 + 1, "not one of those with a record of their own");
        let end = walk::end_of_ids_like(&pages[0].position);
        assert_eq!(walk::ids(&shard.state, &app(), &talk, Some(&end), 100).unwrap(), []);
    }

    #[test]
    fn ids_of_all_authors_lie_in_the_order_of_their_times() {
        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        for n in 0..10 {
            shard.act(["bob", "alice"][n % 2], &talk, send((n as u128) << 92, "x"));
        }
        let seqs: Vec<u64> =
            walk::ids(&shard.state, &app(), &talk, None, 100).unwrap().iter().map(|page| page.newest_seq).collect();
        assert_eq!(seqs, (1..=10).collect::<Vec<_>>());
    }

    #[test]
    fn policies_are_the_apps_or_a_conversations_own() {
        let mut meta = Shard::default();
        let week = Retention { max_age_ms: Some(7 * 24 * 3_600 * 1_000), max_count: None };
        let set = |retention| Command::Retention(RetentionCommand::SetApp { app: app(), retention });
        assert_eq!(meta.one(set(week)), rejected(ErrorCode::InvalidField), "no such app");
        let pem = "key".to_owned();
        meta.one(Command::Cluster(ClusterCommand::RegisterApp { app: app(), token_public_key_pem: pem }));
        assert_eq!((meta.one(set(week)), meta.one(set(week))), (ok(0), duplicate(0)));
        assert_eq!(meta.one(set(Retention { max_age_ms: Some(1), ..week })), rejected(ErrorCode::InvalidField));
        assert_eq!(query::app_retention(&meta.state, &app()).unwrap(), week);

        let mut shard = Shard::default();
        let talk = private("alice", "bob");
        let own = |retention| {
            let app = app();
            let conversation = talk.clone();
            Command::Retention(RetentionCommand::SetConversation { app, conversation, retention })
        };
        assert_eq!(shard.one(own(Some(week))), rejected(ErrorCode::NotAMember));
        shard.act("alice", &talk, ConversationCommand::MarkRead { seq: 0 });
        messages(&mut shard, &talk, 1);
        assert!(!walk::has_retention(&shard.state).unwrap());
        assert_eq!(shard.one(own(Some(week))), ok(0));
        assert!(walk::has_retention(&shard.state).unwrap());
        assert_eq!(query::conversation_retention(&shard.state, &app(), &talk).unwrap(), Some(week));
        assert_eq!((shard.one(own(None)), shard.one(own(None))), (ok(0), duplicate(0)));
        assert_eq!(query::conversation_retention(&shard.state, &app(), &talk).unwrap(), None);
    }

    #[test]
    fn a_walk_sees_all_apps_and_which_entries_are_in_use() {
        let mut shard = Shard::default();
        let other = crate::ids::AppId::new("other-app").unwrap();
        let talk = private("alice", "bob");
        messages(&mut shard, &talk, 100);
        shard.act("alice", &group(1), create("Team", &[]));
        let Command::Conversation { actor, command, .. } = by("alice", &talk, send(7, "x")) else { panic!() };
        shard.one(Command::Conversation { app: other.clone(), conversation: talk.clone(), actor, command });
        shard.one(trim(&talk, 91));
        let mut found = Vec::new();
        let mut after = None;
        while let walk::Piece { items, next: Some(next) } = walk::conversations(&shard.state, after, 1).unwrap() {
            found.extend(items.into_iter().map(|(app, conversation, _)| (app, conversation)));
            after = Some(next);
        }
        assert_eq!(found, [(app(), group(1)), (app(), talk.clone()), (other, talk)]);
        let mut used = Vec::new();
        let mut after = None;
        while let Some(next) = walk::entries_in_use(&shard.state, after, 1, |entry| used.push(entry)).unwrap() {
            after = Some(next);
        }
        assert_eq!(used, (91..=100).chain([102]).collect::<Vec<_>>());
    }
}
