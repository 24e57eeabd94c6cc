//! Sends broadcasts page by page, on the leader of the metadata shard.
//!
//! A page is counted only after all of its messages are decided. After a failure the next leader sends it again, and
//! the conversations recognize the messages by their id. The messages go straight to their shards: a conversation actor
//! for each recipient would use up those that chats need.

use std::collections::HashMap;
use std::time::Duration;

use chat::body::plain_files;
use chat::broadcast::{BroadcastCommand, BroadcastCounts, BroadcastPosition, BroadcastState, message_id};
use chat::command::{Command, ConversationCommand, Outcome, PlainBody};
use chat::errors::ErrorCode;
use chat::event::BodyKind;
use chat::ids::{ConversationId, ShardId, UserId};
use chat::state::record::OpenBroadcast;
use chat::state::{apps, query};
use cluster::Cluster;
use cluster::jobs::Job;
use cluster::outcome::code_of;
use futures_util::future::{join_all, try_join_all};
use node_auth::Caller;
use node_base::clock::unix_ms;
use node_base::fresh_read::{await_commits, read_failure, read_fresh};
use storage::files::NamedBy;
use storage::{BodyContext, Owner, StorageError};
use tokio::time::{Instant, sleep, sleep_until};

use super::core::{ACCOUNTS_MAX, BroadcastPace, time_for};
use super::recipients::{RecipientReader, view};
use super::{BroadcastMessage, Broadcasts, JudgedBroadcast};
use crate::backends::app_events::read_each;
use crate::people::deferred::WorkVerdict;

/// Interval of the search for broadcasts, and the pause of one after a failure.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Failures in a row after which the operator learns of them.
const FAILURES_LOGGED: u32 = 60;

/// When a broadcast may send its next page.
#[derive(Clone, Copy)]
struct BroadcastTurn {
    at: Instant,
    failures: u32,
}

impl Broadcasts {
    /// Runs on every node until the node stops. Broadcasts take turns, so that a large one holds up no other.
    pub(crate) async fn run(self) {
        let mut pace = BroadcastPace::default();
        let mut turns: HashMap<OpenBroadcast, BroadcastTurn> = HashMap::new();
        let mut read_at = None;
        let mut changes = self.cluster.jobs().changes();
        loop {
            self.refresh(&mut turns, &mut read_at);
            let now = Instant::now();
            let next = turns.iter_mut().min_by_key(|(_, turn)| turn.at);
            let Some((open, turn)) = next.filter(|(_, turn)| turn.at <= now + CHECK_INTERVAL) else {
                tokio::select! {
                    () = changes.next() => {}
                    () = self.cluster.jobs().ticks.next(CHECK_INTERVAL) => {}
                }
                continue;
            };
            sleep_until(turn.at).await;
            let started = Instant::now();
            let mut round = self.cluster.jobs().round_of_part(Job::Broadcasts, open);
            match Box::pin(self.step(open, &mut pace)).await {
                Ok(spacing) => *turn = BroadcastTurn { at: started + spacing, failures: 0 },
                Err(code) => {
                    round.fail(&code.name());
                    let failures = turn.failures.saturating_add(1);
                    *turn = BroadcastTurn { at: Instant::now() + CHECK_INTERVAL, failures };
                    if failures == FAILURES_LOGGED {
                        let OpenBroadcast { app, id } = open;
                        tracing::warn!(
                            event = "broadcast_stalled",
                            %app,
                            %id,
                            reason = code.name(),
                            "a broadcast is not making progress, will retry"
                        );
                    }
                }
            }
        }
    }

    /// Brings `turns` up to date with the broadcasts that this node has to send. Blocks on storage.
    fn refresh(&self, turns: &mut HashMap<OpenBroadcast, BroadcastTurn>, read_at: &mut Option<u64>) {
        let is_leader = self.cluster.leader(ShardId::META) == Some(self.cluster.node());
        let applied = self.cluster.applied(ShardId::META).filter(|_| is_leader);
        if applied == *read_at {
            return;
        }
        let meta = self.cluster.view_here(ShardId::META).filter(|_| is_leader);
        // After an error the next turn reads again.
        let Ok(open) = meta.map_or(Ok(Vec::new()), |meta| query::open_broadcasts(&meta)) else { return };
        *read_at = applied;
        let first = BroadcastTurn { at: Instant::now(), failures: 0 };
        let turn = |open: OpenBroadcast| {
            let turn = turns.get(&open).copied().unwrap_or(first);
            (open, turn)
        };
        let current = open.into_iter().map(turn).collect();
        *turns = current;
    }

    /// Sends one page, and rests. Returns the time that the page takes at the broadcast's own rate.
    async fn step(&self, open: &OpenBroadcast, pace: &mut BroadcastPace) -> Result<Duration, ErrorCode> {
        let OpenBroadcast { app, id } = open;
        let (judged, record) =
            read_fresh(&self.cluster, ShardId::META, |meta| Ok((self.judge(meta, open)?, query::app(meta, app)?)))
                .await?;
        let Some(JudgedBroadcast { broadcast, per_second, message, verdict }) = judged else {
            return Ok(CHECK_INTERVAL);
        };
        let position = broadcast.position.ok_or(ErrorCode::Internal)?;
        let page = broadcast.pages;
        let system = Caller::service(app.clone()).user.clone();
        let texts = self.sealer.texts();
        if broadcast.state == BroadcastState::Stopping || texts.is_erased(app, &system) {
            let sent = self.count_uncounted(open, system, position).await?;
            let counts = BroadcastCounts { checked: sent, sent, refused: 0 };
            self.submit(app, *id, BroadcastCommand::Advance { page, counts, next: None }).await?;
            return Ok(CHECK_INTERVAL);
        }
        match verdict {
            WorkVerdict::Run => {}
            WorkVerdict::Wait(_) => return Ok(CHECK_INTERVAL),
            WorkVerdict::Stop(_) => return self.stop(app, *id).await.map(|_| Duration::ZERO),
        }
        if record.is_none_or(|record| record.frozen) || self.containments.freezes(app) {
            return Err(ErrorCode::AppFrozen);
        }
        let message = message.ok_or(ErrorCode::Internal)?;
        let started = Instant::now();
        let reader = RecipientReader { texts, app: app.clone(), filter: message.filter.clone(), position };
        let recipients = Box::pin(reader.page(&self.cluster, pace.messages(per_second))).await?;
        let counts = self.send_page(open, &system, &message, &recipients.users).await;
        let rest = pace.rest_after(started.elapsed(), self.cluster.is_pressed() || counts.is_err());
        let rested = sleep(rest);
        let advanced = match counts {
            Ok(counts) => {
                let counts = BroadcastCounts { checked: recipients.checked, ..counts };
                self.submit(app, *id, BroadcastCommand::Advance { page, counts, next: recipients.next }).await
            }
            Err(code) => Err(code),
        };
        rested.await;
        advanced.map(|_| time_for(recipients.users.len() as u64, per_second))
    }

    /// Fails unless every message is decided.
    async fn send_page(
        &self,
        open: &OpenBroadcast,
        system: &UserId,
        message: &BroadcastMessage,
        users: &[UserId],
    ) -> Result<BroadcastCounts, ErrorCode> {
        let body = match message.files.is_empty() {
            true => PlainBody::from(message.body.clone()),
            false => {
                PlainBody { kind: BodyKind::File, bytes: plain_files(message.body.clone(), message.files.clone()) }
            }
        };
        let body = body.with_metadata(message.metadata.as_ref());
        let sending = users.iter().map(|user| {
            let conversation = ConversationId::private(system.clone(), user.clone());
            let body = &body;
            Box::pin(async move {
                self.name_files(open, system, &conversation, message).await?;
                self.send_message(open, system, conversation, body).await
            })
        });
        let mut counts = BroadcastCounts::default();
        for outcome in join_all(sending).await {
            match outcome? {
                Outcome::Applied { .. } => counts.sent += 1,
                Outcome::Rejected(_) => counts.refused += 1,
            }
        }
        Ok(counts)
    }

    /// A file stays as long as one of the messages that name it.
    async fn name_files(
        &self,
        open: &OpenBroadcast,
        system: &UserId,
        conversation: &ConversationId,
        message: &BroadcastMessage,
    ) -> Result<(), ErrorCode> {
        for file in &message.files {
            let conversation = conversation.clone();
            let name = NamedBy { conversation, author: system.clone(), message: message_id(open.id), at_ms: unix_ms() };
            Box::pin(self.files.add_name(file.id, name)).await?;
        }
        Ok(())
    }

    async fn send_message(
        &self,
        OpenBroadcast { app, id }: &OpenBroadcast,
        system: &UserId,
        conversation: ConversationId,
        plain: &PlainBody,
    ) -> Result<Outcome, ErrorCode> {
        let client_msg_id = message_id(*id);
        let context = BodyContext { app, conversation: &conversation, author: system, client_msg_id };
        let digest = self.sealer.digest(&context, plain.kind, b"", &plain.bytes).map_err(|_| ErrorCode::UserErased)?;
        let body = self.sealer.seal(&context, Owner::Author, plain.kind, &plain.bytes);
        let body = body.map_err(|_| ErrorCode::UserErased)?;
        let shard = self.cluster.conversation_shard(app, &conversation);
        let command = ConversationCommand::Send { client_msg_id, digest, body, relations: None };
        let command = Command::FromBackend { app: app.clone(), conversation, actor: system.clone(), command };
        self.cluster.submit(shard, command).await.map(|proposed| proposed.outcome).map_err(|error| code_of(&error))
    }

    /// Counts the users behind the position who have the message. A page may have failed half-way before the stop.
    async fn count_uncounted(
        &self,
        open: &OpenBroadcast,
        system: UserId,
        position: BroadcastPosition,
    ) -> Result<u64, ErrorCode> {
        try_join_all((1..=self.cluster.shards()).map(|shard| await_commits(&self.cluster, ShardId(shard)))).await?;
        let open = open.clone();
        let counted = self.cluster.reading_all(move |cluster| count_sent(cluster, &open, &system, &position)).await;
        counted.ok_or(ErrorCode::Unavailable)?.map_err(read_failure)
    }
}

fn count_sent(
    cluster: &Cluster,
    open: &OpenBroadcast,
    system: &UserId,
    position: &BroadcastPosition,
) -> Result<u64, StorageError> {
    let app = &open.app;
    let accounts = apps::accounts(&view(cluster, position.shard)?, app, position.after.as_ref(), ACCOUNTS_MAX)?;
    let sent = read_each(&accounts.items, |(user, _)| {
        let conversation = ConversationId::private(system.clone(), user.clone());
        let shard = view(cluster, cluster.conversation_shard(app, &conversation))?;
        query::was_sent(&shard, app, &conversation, system, message_id(open.id))
    })?;
    Ok(sent.into_iter().filter(|was_sent| *was_sent).count() as u64)
}
