//! Helpers for the state machine's tests.

use std::cell::Cell;
use std::convert::Infallible;

use bytes::Bytes;
use uuid::Uuid;

use crate::command::{ClusterCommand, Command, ConversationCommand, EntryBatch, ListChange, Outcome, Owed};
use crate::errors::ErrorCode;
use crate::event::{BodyKind, Event, Relations, SealedBody};
use crate::group::GroupKind;
use crate::ids::{AppId, ClientMsgId, ConversationId, GroupId, UserId};
use crate::sealed::SealedText;
use crate::state::memory::MemoryState;
use crate::state::query;
use crate::state::view::{Delta, View};

pub(crate) fn app() -> AppId {
    AppId::new("main").unwrap()
}

pub(crate) fn user(name: &str) -> UserId {
    UserId::new(name).unwrap()
}

pub(crate) fn users(names: &[&str]) -> Vec<UserId> {
    names.iter().map(|name| user(name)).collect()
}

pub(crate) fn group(n: u128) -> ConversationId {
    ConversationId::Group(GroupId(Uuid::from_u128(n)))
}

pub(crate) fn private(a: &str, b: &str) -> ConversationId {
    ConversationId::private(user(a), user(b))
}

pub(crate) fn by(actor: &str, conversation: &ConversationId, command: ConversationCommand) -> Command {
    Command::Conversation { app: app(), conversation: conversation.clone(), actor: user(actor), command }
}

/// A send command whose digest is its text.
pub(crate) fn send(id: u128, text: &str) -> ConversationCommand {
    let mut digest = [0; 16];
    digest[..text.len().min(16)].copy_from_slice(&text.as_bytes()[..text.len().min(16)]);
    let bytes = Bytes::copy_from_slice(text.as_bytes());
    let body = SealedBody { key_id: 1, kind: BodyKind::Text, bytes };
    ConversationCommand::Send { client_msg_id: ClientMsgId(Uuid::from_u128(id)), digest, body, relations: None }
}

/// A send command that replies to the message at `reply_to`.
pub(crate) fn answer(id: u128, text: &str, reply_to: u64) -> ConversationCommand {
    let ConversationCommand::Send { client_msg_id, digest, body, .. } = send(id, text) else { unreachable!() };
    let relations = Some(Box::new(Relations { reply_to: Some(reply_to), ..Relations::default() }));
    ConversationCommand::Send { client_msg_id, digest, body, relations }
}

pub(crate) fn create(name: &str, members: &[&str]) -> ConversationCommand {
    ConversationCommand::CreateGroup { name: name.to_owned(), members: users(members), kind: GroupKind::Public }
}

pub(crate) fn join() -> ConversationCommand {
    ConversationCommand::Join { invite: None, text: SealedText::default() }
}

pub(crate) fn ok(seq: u64) -> Outcome {
    Outcome::Applied { seq, duplicate: false }
}

pub(crate) fn duplicate(seq: u64) -> Outcome {
    Outcome::Applied { seq, duplicate: true }
}

pub(crate) fn rejected(code: ErrorCode) -> Outcome {
    Outcome::Rejected(code)
}

/// A shard that applies entries one after the other. Its clock is 1000 times the log index.
pub(crate) struct Shard {
    pub(crate) state: MemoryState,
    pub(crate) index: u64,
}

impl Default for Shard {
    fn default() -> Self {
        Self::at_level(crate::level::NEWEST)
    }
}

impl Shard {
    /// The metadata shard of a new cluster.
    pub(crate) fn founded() -> Self {
        let mut meta = Self::default();
        let cluster = "c".to_owned();
        let nodes = vec![(1, "one:1".to_owned())];
        let level = crate::level::NEWEST;
        let found = ClusterCommand::FoundAt { cluster, shards: 1, stream_epoch: 1, nodes, level };
        assert_eq!(meta.one(Command::Cluster(found)), ok(0));
        meta
    }

    /// An empty shard that applies the rules of this feature level.
    pub(crate) fn at_level(level: u16) -> Self {
        let mut shard = Self { state: MemoryState::default(), index: 0 };
        // This takes no entry, so that indexes and times are the same at every level.
        let upgrade = EntryBatch { time_ms: 0, commands: vec![Command::Upgrade { level }] };
        shard.state.apply(0, &upgrade);
        shard
    }

    pub(crate) fn entry(&mut self, commands: Vec<Command>) -> Delta {
        self.entry_at((self.index + 1) * 1_000, commands)
    }

    pub(crate) fn entry_at(&mut self, time_ms: u64, commands: Vec<Command>) -> Delta {
        self.index += 1;
        self.state.apply(self.index, &EntryBatch { time_ms, commands })
    }

    pub(crate) fn one(&mut self, command: Command) -> Outcome {
        self.entry(vec![command]).outcomes[0].clone()
    }

    /// Applies a command in an entry with this time.
    pub(crate) fn at(&mut self, time_ms: u64, command: Command) -> Outcome {
        self.entry_at(time_ms, vec![command]).outcomes.remove(0)
    }

    pub(crate) fn act(&mut self, actor: &str, conversation: &ConversationId, command: ConversationCommand) -> Outcome {
        self.one(by(actor, conversation, command))
    }

    pub(crate) fn outbox(&self) -> Vec<(u64, ListChange)> {
        let list = |(number, owed)| match owed {
            Owed::List(change) => Some((number, change)),
            Owed::Pair(_) => None,
        };
        query::outbox(&self.state, usize::MAX).unwrap().into_iter().filter_map(list).collect()
    }

    /// The outbox as `(number, user, seq, listed)`.
    pub(crate) fn announced(&self) -> Vec<(u64, String, u64, bool)> {
        self.outbox().into_iter().map(|(n, c)| (n, c.user.to_string(), c.seq, c.listed)).collect()
    }

    pub(crate) fn head(&self, conversation: &ConversationId) -> u64 {
        query::conversation(&self.state, &app(), conversation).unwrap().map_or(0, |c| c.head)
    }

    /// The event at `seq`, which must not be a message.
    pub(crate) fn inline(&self, conversation: &ConversationId, seq: u64) -> Event {
        match query::locate(&self.state, &app(), conversation, seq, 1).unwrap().pop() {
            Some(query::Located::Inline(at, _, event)) if at == seq => event,
            other => panic!("no inline event at {seq}: {other:?}"),
        }
    }
}

/// Counts the records that scans return.
pub(crate) struct CountedView<'a>(pub(crate) &'a MemoryState, pub(crate) Cell<usize>);

impl View for CountedView<'_> {
    type Error = Infallible;

    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Infallible> {
        self.0.get(key)
    }

    fn scan(&self, prefix: &[u8], after: Option<&[u8]>, limit: usize) -> Result<Vec<(Bytes, Bytes)>, Infallible> {
        self.0.scan(prefix, after, limit).inspect(|pairs| self.1.set(self.1.get() + pairs.len()))
    }
}
