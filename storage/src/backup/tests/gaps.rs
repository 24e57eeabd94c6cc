//! Every message in a backup's state is searched for in its log. All missing ones are reported, and no others.

use std::collections::BTreeSet;

use chat::codec::{self, Kind};
use chat::command::{Command, ConversationCommand, EntryBatch, Original, Outcome, RetentionCommand};
use chat::event::{BodyKind, SealedBody};
use chat::ids::{AppId, ClientMsgId, ConversationId, UserId};
use chat::state::View;
use chat::state::memory::MemoryState;
use chat::state::walk;

use super::*;

const SHARD: ShardId = ShardId(1);

/// A shard's state with the log that made it; entries begin at 1.
#[derive(Default)]
struct Shard {
    state: MemoryState,
    records: Vec<LogRecord>,
}

fn user(name: &str) -> UserId {
    UserId::new(name).unwrap()
}

fn talk(peer: &str) -> ConversationId {
    ConversationId::private(user("alice"), user(peer))
}

pub(super) fn by_alice(peer: &str, command: ConversationCommand) -> Command {
    Command::Conversation { app: AppId::new("main").unwrap(), conversation: talk(peer), actor: user("alice"), command }
}

fn id(number: u64) -> ClientMsgId {
    ClientMsgId(Uuid::from_u64_pair(number, 1))
}

fn body() -> SealedBody {
    SealedBody { key_id: 1, kind: BodyKind::Text, bytes: Bytes::from("sealed") }
}

pub(super) fn send(number: u64) -> ConversationCommand {
    ConversationCommand::Send { client_msg_id: id(number), digest: [1; 16], body: body(), relations: None }
}

/// The message with this `seq` from alice to bob. It is in the entry of the same number.
fn original(seq: u64) -> Original {
    let author = user("alice");
    let client_msg_id = id(seq);
    let time_ms = 1_000 * seq;
    Original { seq, author, client_msg_id, time_ms, kind: BodyKind::Text, fixed: false, window_ms: u64::MAX }
}

impl Shard {
    fn act(&mut self, commands: Vec<Command>) {
        let index = self.records.len() as u64 + 1;
        let batch = EntryBatch { time_ms: 1_000 * index, commands };
        let outcomes = self.state.apply(index, &batch).outcomes;
        assert!(outcomes.iter().all(|outcome| matches!(outcome, Outcome::Applied { .. })), "{index}: {outcomes:?}");
        let payload = LogPayload::Batch(codec::encode(Kind::Entry, &batch).unwrap());
        self.records.push(LogRecord { position: position(index), payload });
    }

    /// Alice writes to two users in every entry. Some of the messages are edited, recalled or deleted.
    fn busy() -> Self {
        let mut shard = Self::default();
        for number in 1..=100 {
            shard.act(vec![by_alice("bob", send(number)), by_alice("carol", send(1_000 + number))]);
        }
        let client_msg_id = id(500);
        let digest = [1; 16];
        let edit = ConversationCommand::Edit { original: Box::new(original(90)), client_msg_id, digest, body: body() };
        shard.act(vec![by_alice("bob", edit)]);
        shard.act(vec![by_alice("bob", ConversationCommand::Recall { original: Box::new(original(95)) })]);
        let app = AppId::new("main").unwrap();
        let conversation = talk("carol");
        shard.act(vec![Command::Retention(RetentionCommand::Trim { app, conversation, oldest_seq: 80 })]);
        shard.act(vec![by_alice("bob", send(600))]);
        shard
    }

    /// Returns the shard as a node sends it, without the records of some entries.
    fn chunks(&self, dropped: &BTreeSet<u64>) -> Vec<SnapshotChunk> {
        let Ok(pairs) = self.state.scan(&[], None, usize::MAX);
        let mut chunks: Vec<_> = pairs.chunks(7).map(|pairs| SnapshotChunk::State(pairs.to_vec())).collect();
        let kept = self.records.iter().filter(|record| !dropped.contains(&record.position.index)).cloned();
        chunks.extend(kept.collect::<Vec<_>>().chunks(9).map(|records| SnapshotChunk::Records(records.to_vec())));
        chunks
    }

    /// Writes the shard to a backup, without the records of some entries.
    fn without(&self, dir: &Path, dropped: &BTreeSet<u64>) -> Backup {
        write(dir, &[content(1, 3, 10), self.chunks(dropped), content(3, 3, 10)]).unwrap();
        Backup::open(dir, &key()).unwrap()
    }

    fn in_use(&self) -> BTreeSet<u64> {
        let mut used = BTreeSet::new();
        let mut after = None;
        loop {
            let Ok(next) = walk::entries_in_use(&self.state, after, 100, |index| _ = used.insert(index));
            match next {
                Some(next) => after = Some(next),
                None => return used,
            }
        }
    }
}

#[test]
fn a_message_without_its_record_is_named_with_its_place() {
    let temp = tempfile::tempdir().unwrap();
    let shard = Shard::busy();
    let whole = shard.without(&temp.path().join("whole"), &BTreeSet::new()).verify().unwrap();
    // Bob has a hundred messages without the recalled one, an edit and one more. Carol has those that retention keeps.
    assert_eq!(whole, VerifiedBackup { messages: 99 + 1 + 1 + 21, ..VerifiedBackup::default() });

    let verified = shard.without(&temp.path().join("holes"), &[1, 5, 95, 101].into()).verify().unwrap();
    let gap = |peer, seq, log_index, near: u64| BackupGap {
        app: AppId::new("main").unwrap(),
        conversation: talk(peer),
        seq,
        is_edit: log_index == 101,
        log_index,
        position: u32::from(peer == "carol"),
        near: Near { position: position(near), time_ms: 1_000 * near },
    };
    let gaps = vec![gap("bob", 1, 1, 2), gap("bob", 5, 5, 4), gap("carol", 95, 95, 94), gap("bob", 101, 101, 100)];
    let found = VerifiedBackup { messages: 122 - 4, gaps: [(SHARD, gaps)].into(), ..VerifiedBackup::default() };
    assert_eq!(verified, found);
}

#[test]
fn another_command_in_its_place_is_no_message() {
    let temp = tempfile::tempdir().unwrap();
    let mut shard = Shard::busy();
    let batch = EntryBatch { time_ms: 1, commands: vec![by_alice("carol", send(1)), by_alice("carol", send(2))] };
    shard.records[89].payload = LogPayload::Batch(codec::encode(Kind::Entry, &batch).unwrap());
    let verified = shard.without(&temp.path().join("backup"), &BTreeSet::new()).verify().unwrap();
    let named: Vec<_> = verified.gaps[&SHARD].iter().map(|gap| (gap.conversation.clone(), gap.log_index)).collect();
    assert_eq!(named, [(talk("bob"), 90)]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    /// The number of messages in a pass does not change the result.
    #[test]
    fn what_is_in_use_and_not_there_is_what_is_missing(
        dropped in prop::collection::btree_set(1..105u64, 0..60), most in 1..90usize,
    ) {
        let temp = tempfile::tempdir().unwrap();
        let shard = Shard::busy();
        let backup = shard.without(&temp.path().join("backup"), &dropped);
        let mut found = Vec::new();
        let count = |message: FoundMessage<'_>| {
            found.push(message.time_ms / 1_000);
            true
        };
        let gaps = backup.follow_some(SHARD, most, count).unwrap();
        prop_assert!(found.is_sorted() && gaps.is_sorted_by_key(|gap| (gap.log_index, gap.position)));
        let missing: BTreeSet<u64> = gaps.iter().map(|gap| gap.log_index).collect();
        let there: BTreeSet<u64> = found.into_iter().collect();
        prop_assert_eq!(&missing | &there, shard.in_use());
        prop_assert_eq!(missing, &shard.in_use() & &dropped);
    }
}
