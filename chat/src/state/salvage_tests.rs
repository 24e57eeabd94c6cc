use std::convert::Infallible;

use super::*;
use crate::command::Original;
use crate::event::BodyKind;
use crate::state::history::is_history;
use crate::state::memory::MemoryState;
use crate::state::query::Located;
use crate::state::testing::{Shard, app, by, create, duplicate, group, ok, send, user};

const HEAD: u64 = 74;
const RECALLED: u64 = 3;
const EDITED: u64 = 4;

#[derive(Default, Clone)]
struct Log(BTreeMap<u64, Rc<EntryBatch>>);

impl SalvageSource<Infallible> for Log {
    fn entry(&mut self, log_index: u64) -> Result<Option<Rc<EntryBatch>>, Infallible> {
        Ok(self.0.get(&log_index).cloned())
    }

    fn is_erased(&self, _: &AppId, user: &UserId) -> bool {
        user.as_str() == "erased"
    }
}

/// A group with two pages of messages, whose ids are their seqs, a recall, an edit and a reaction.
fn talk() -> (Shard, Log) {
    talk_until(HEAD)
}

fn talk_until(head: u64) -> (Shard, Log) {
    let original = |seq: u64| {
        let client_msg_id = ClientMsgId(Uuid::from_u128(seq.into()));
        let author = user("alice");
        let kind = BodyKind::Text;
        Box::new(Original { seq, author, client_msg_id, time_ms: seq * 1_000, kind, fixed: false, window_ms: u64::MAX })
    };
    let ConversationCommand::Send { client_msg_id, digest, body, .. } = send(99, "new") else { unreachable!() };
    let changes = [
        ConversationCommand::Recall { original: original(RECALLED) },
        ConversationCommand::Edit { original: original(EDITED), client_msg_id, digest, body },
        ConversationCommand::React { seq: 5, reaction: "+1".to_owned(), on: true },
    ];
    let mut shard = Shard::default();
    let mut log = Log::default();
    let commands = [create("g", &["bob"])].into_iter().chain((2..=71).map(|seq| send(seq, "hi"))).chain(changes);
    for (seq, command) in (1..=head).zip(commands) {
        let commands = vec![by("alice", &group(1), command)];
        assert_eq!(shard.entry(commands.clone()).outcomes, [ok(seq)]);
        log.0.insert(shard.index, Rc::new(EntryBatch { time_ms: shard.index * 1_000, commands }));
    }
    (shard, log)
}

fn salvage(state: &mut MemoryState, log: &mut Log) -> Vec<u64> {
    let removed = log.0.values().flat_map(|batch| removals(batch)).map(|(_, _, seq)| seq).collect();
    let record = query::conversation(state, &app(), &group(1)).unwrap().unwrap();
    let app = app();
    let conversation = group(1);
    let mut salvage = Salvage::new(state, &app, &conversation, &record, removed).unwrap();
    let mut lost = Vec::new();
    while let Some(page) = salvage.next_page(state, log).unwrap() {
        state.write(page.writes);
        lost.extend(page.lost_seqs);
    }
    lost
}

fn events(state: &MemoryState) -> Vec<Located> {
    query::locate(state, &app(), &group(1), 1, usize::MAX).unwrap()
}

#[test]
fn a_whole_conversation_stays_as_it_is() {
    let (shard, mut log) = talk();
    let mut state = shard.state.clone();
    assert_eq!((salvage(&mut state, &mut log), state), (Vec::new(), shard.state));
}

#[test]
fn whichever_record_or_entry_is_lost_the_others_stay_and_the_conversation_goes_on() {
    let (whole, whole_log) = talk();
    let before = events(&whole.state);
    let keys = whole.state.scan(&[], None, usize::MAX).unwrap().into_iter().map(|(key, _)| key);
    let history: Vec<Bytes> = keys.filter(|key| is_history(key)).collect();
    let of_state = history.iter().map(|key| vec![key.clone()]).chain([history.clone()]).map(|keys| (keys, 0));
    for (keys, entry) in of_state.chain(whole_log.0.keys().map(|index| (Vec::new(), *index))) {
        let mut shard = Shard { state: whole.state.clone(), index: whole.index };
        let mut log = whole_log.clone();
        shard.state.write(keys.iter().map(|key| (key.clone(), None)));
        log.0.remove(&entry);
        let lost = salvage(&mut shard.state, &mut log);

        let after = events(&shard.state);
        let changed: Vec<u64> =
            before.iter().zip(&after).filter(|(old, new)| old != new).map(|(old, _)| old.seq()).collect();
        assert_eq!((after.len() as u64, &changed), (HEAD, &lost), "{keys:?} {entry}");
        assert!(matches!(after[RECALLED as usize - 1], Located::Inline(..)), "a recalled message has no text");
        let annotation = query::annotation(&shard.state, &app(), &group(1), EDITED).unwrap().unwrap_or_default();
        for edit in annotation.edits {
            let event = &after[edit.seq as usize - 1];
            assert!(!lost.contains(&EDITED) && !matches!(event, Located::Inline(_, _, Event::Message { .. })));
        }
        for seq in (2..=71).filter(|seq| *seq != RECALLED && !lost.contains(seq)) {
            assert_eq!(shard.act("alice", &group(1), send(seq.into(), "hi")), duplicate(seq), "{keys:?}");
        }
        assert_eq!(shard.act("bob", &group(1), send(200, "hi")), ok(HEAD + 1));
    }
}

#[test]
fn a_recalled_text_does_not_return_with_older_records_while_anything_tells_of_its_recall() {
    let (whole, whole_log) = talk();
    let (older, older_log) = talk_until(71);
    let event = key::inline(&app(), &group(1), 72);
    let annotation = key::annotation(&app(), &group(1), RECALLED);
    let of_message =
        [Bytes::copy_from_slice(&key::index_page(&app(), &group(1), 0)), key::inline(&app(), &group(1), RECALLED)];
    for (also_lost, log) in
        [(vec![&event], &older_log), (vec![&annotation], &older_log), (vec![&event, &annotation], &whole_log)]
    {
        let mut state = whole.state.clone();
        state.write(of_message.iter().chain(also_lost).map(|key| (key.clone(), older.state.get(key).unwrap())));
        salvage(&mut state, &mut log.clone());
        assert!(matches!(events(&state)[RECALLED as usize - 1], Located::Inline(..)));
    }
}

#[test]
fn the_ballot_of_an_erased_user_does_not_return() {
    let (mut shard, mut log) = talk();
    let keys = ["bob", "erased"].map(|voter| key::ballot(&app(), &group(1), 5, &user(voter)));
    shard.state.write(keys.clone().map(|key| (key, Some(Bytes::new()))));
    salvage(&mut shard.state, &mut log);
    assert_eq!(keys.map(|key| shard.state.get(&key).unwrap().is_some()), [true, false]);
}
