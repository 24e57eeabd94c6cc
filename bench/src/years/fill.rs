//! Fills the data directory of a stopped node with history. A running node would take hours, and give every message
//! today's time. Conversations are created here, too, because retention stops at their first young event.

use std::ops::Range;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use anyhow::{Result, anyhow};
use chat::command::{Command, ConversationCommand, EntryBatch, Original, Owed};
use chat::event::{BodyKind, SealedBody};
use chat::group::GroupKind;
use chat::ids::{AppId, ClientMsgId, ConversationId, ShardId, UserId};
use chat::state::query;
use node_base::config::NodeConfig;
use storage::{BodyContext, BodySealer, Engine, Owner};

use super::population::{YearsPopulation, text_of, uuid_of};
use super::shard::{BulkWrites, OfflineShard};
use crate::progress::Progress;
use crate::target::unix_ms;

/// Messages of a shard between two rounds of its maintenance.
const ROUND_MESSAGES: u64 = 16_384;
/// The same for messages that go straight into segments.
const BULK_ROUND_MESSAGES: u64 = 8 * ROUND_MESSAGES;
/// Entries that are appended at once.
const APPEND_ENTRIES: usize = 256;

pub(super) struct HistoryFill<'a> {
    pub(super) config: &'a NodeConfig,
    pub(super) app: AppId,
    pub(super) sealer: BodySealer,
    pub(super) population: &'a YearsPopulation,
    pub(super) erased: usize,
    pub(super) level: u16,
    pub(super) through_sled: u64,
    /// The numbers of the new messages, which are spread evenly over `times_ms`.
    pub(super) numbers: Range<u64>,
    pub(super) times_ms: Range<u64>,
}

impl HistoryFill<'_> {
    pub(super) fn run(&self, engine: &Engine, progress: Progress) -> Result<()> {
        let begun = Instant::now();
        let mut shards = Vec::new();
        for id in (1..=self.config.cluster.shards).map(ShardId) {
            let mut shard = OfflineShard::open(engine, id)?;
            if query::level(&shard)? < self.level {
                shard.write(&[entry_of_today(Command::Upgrade { level: self.level })])?;
            }
            shards.push(shard);
        }
        let bulk_end = self.numbers.end.saturating_sub(self.through_sled);
        let mut end = self.numbers.start;
        while end < self.numbers.end {
            let first = end;
            if first < bulk_end {
                end = bulk_end.min(first + BULK_ROUND_MESSAGES * shards.len() as u64);
                shards.iter_mut().for_each(|shard| shard.bulk = Some(BulkWrites::default()));
            } else {
                end = self.numbers.end.min(first + ROUND_MESSAGES * shards.len() as u64);
            }
            self.fill_round(&mut shards, first..end)?;
            progress.print_line(&format!("filled {end}/{} after {:.1?}", self.numbers.end, begun.elapsed()));
        }
        self.deliver_outboxes(&mut shards)?;
        shards.iter_mut().try_for_each(OfflineShard::maintain)
    }

    fn fill_round(&self, shards: &mut [OfflineShard], numbers: Range<u64>) -> Result<()> {
        let waiting = Mutex::new(shards.iter_mut());
        let work = || -> Result<()> {
            loop {
                let next = waiting.lock().unwrap_or_else(PoisonError::into_inner).next();
                let Some(shard) = next else { return Ok(()) };
                self.fill_shard(shard, numbers.clone())?;
            }
        };
        let cores = std::thread::available_parallelism()?.get();
        std::thread::scope(|scope| -> Result<()> {
            let threads: Vec<_> = (0..cores).map(|_| scope.spawn(work)).collect();
            for thread in threads {
                thread.join().map_err(|_| anyhow!("a thread panicked"))??;
            }
            Ok(())
        })
    }

    fn fill_shard(&self, shard: &mut OfflineShard, numbers: Range<u64>) -> Result<()> {
        // Conversations of other shards have no head here.
        let mut heads = vec![None; self.population.conversations.len()];
        for (head, planned) in heads.iter_mut().zip(&self.population.conversations) {
            if ShardId::of_conversation(&self.app, &planned.id, self.config.cluster.shards) == shard.id {
                *head = Some(query::conversation(&*shard, &self.app, &planned.id)?.map_or(0, |stored| stored.head));
            }
        }
        let mut batches = Vec::new();
        for number in numbers {
            let Some(head) = &mut heads[self.population.conversation_of(number)] else { continue };
            self.plan_entries(number, head, &mut batches)?;
            if batches.len() >= APPEND_ENTRIES {
                shard.write(&batches)?;
                batches.clear();
            }
        }
        shard.write(&batches)?;
        shard.maintain()
    }

    /// Adds the entries of a message and of the responses to it, and moves its conversation's head.
    fn plan_entries(&self, number: u64, head: &mut u64, batches: &mut Vec<EntryBatch>) -> Result<()> {
        let app = &self.app;
        let index = self.population.conversation_of(number);
        let conversation = &self.population.conversations[index].id;
        let message = self.population.message(number, self.erased);
        let author = message.author;
        let time_ms = self.time_of(number);
        let entry = |actor: &UserId, command: ConversationCommand| {
            let conversation = conversation.clone();
            let command = Command::Conversation { app: app.clone(), conversation, actor: actor.clone(), command };
            EntryBatch { time_ms, commands: vec![command] }
        };
        if *head == 0 && matches!(conversation, ConversationId::Group(_)) {
            let members = self.population.members(index, self.erased).to_vec();
            let name = format!("Team {index}");
            batches.push(entry(author, ConversationCommand::CreateGroup { name, members, kind: GroupKind::Work }));
            *head += 1;
        }
        let client_msg_id = ClientMsgId(uuid_of(time_ms, 2 * number));
        let context = BodyContext { app, conversation, author, client_msg_id };
        let (digest, body) = self.seal(&context, &[], &text_of(number, false))?;
        let mut sent = entry(author, ConversationCommand::Send { client_msg_id, digest, body, relations: None });
        if let Some(mut earlier) =
            batches.pop_if(|earlier| message.shares_entry && !earlier.commands.iter().any(is_edit))
        {
            earlier.commands.append(&mut sent.commands);
            sent.commands = earlier.commands;
        }
        batches.push(sent);
        *head += 1;
        let seq = *head;
        if message.is_edited {
            let original = Box::new(Original {
                seq,
                author: author.clone(),
                client_msg_id,
                time_ms,
                kind: BodyKind::Text,
                fixed: false,
                window_ms: chat::limits::EDIT_WINDOW_MS,
            });
            let client_msg_id = ClientMsgId(uuid_of(time_ms, 2 * number + 1));
            let context = BodyContext { client_msg_id, ..context };
            let (digest, body) = self.seal(&context, &seq.to_be_bytes(), &text_of(number, true))?;
            batches.push(entry(author, ConversationCommand::Edit { original, client_msg_id, digest, body }));
            *head += 1;
        }
        if message.is_read {
            batches.push(entry(message.recipient, ConversationCommand::MarkRead { seq }));
        }
        if message.has_reaction {
            let reaction = "👍".to_owned();
            batches.push(entry(message.recipient, ConversationCommand::React { seq, reaction, on: true }));
            *head += 1;
        }
        Ok(())
    }

    fn time_of(&self, number: u64) -> u64 {
        let share = (number - self.numbers.start) as f64 / (self.numbers.end - self.numbers.start) as f64;
        self.times_ms.start + (share * (self.times_ms.end - self.times_ms.start) as f64) as u64
    }

    fn seal(&self, context: &BodyContext<'_>, extra: &[u8], text: &str) -> Result<([u8; 16], SealedBody)> {
        let digest = self.sealer.digest(context, BodyKind::Text, extra, text.as_bytes());
        let body = self.sealer.seal(context, Owner::Author, BodyKind::Text, text.as_bytes());
        digest.ok().zip(body.ok()).ok_or_else(|| anyhow!("the key of {} is destroyed", context.author))
    }

    /// Puts new conversations into their members' lists, which searches, copies and erasures begin with.
    fn deliver_outboxes(&self, shards: &mut [OfflineShard]) -> Result<()> {
        let mut items = Vec::new();
        for shard in shards.iter_mut() {
            loop {
                let page = query::outbox(&*shard, 128)?;
                let Some(&(through, _)) = page.last() else { break };
                shard.write(&[entry_of_today(Command::OutboxDelivered { through })])?;
                items.extend(page);
            }
        }
        for (_, owed) in items {
            let (app, user) = owed.recipient();
            let home = ShardId::of_user(app, user, self.config.cluster.shards);
            let command = match owed {
                Owed::List(change) => Command::ListChanges { changes: vec![change] },
                Owed::Pair(news) => Command::PairNews { news: vec![news] },
            };
            shards[usize::from(home.0) - 1].write(&[entry_of_today(command)])?;
        }
        Ok(())
    }
}

/// An edit would be too late in the entry of the next message.
fn is_edit(command: &Command) -> bool {
    matches!(command, Command::Conversation { command: ConversationCommand::Edit { .. }, .. })
}

fn entry_of_today(command: Command) -> EntryBatch {
    EntryBatch { time_ms: unix_ms(), commands: vec![command] }
}
