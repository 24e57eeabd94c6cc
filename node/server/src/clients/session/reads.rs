//! Reads this node's replicas for a session: pages for the client, and events that the session missed.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use bytestring::ByteString;
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, DeviceId, ShardId};
use chat::limits;
use chat::state::{query, record};
use chat::wire::{ReadMode, ResyncReason, ServerFrame, WireEvent};
use cluster::{Cluster, ProposeError, ReadAhead, ShardView};
use futures_util::future::try_join_all;
use node_auth::{Caller, Identity};
use node_base::clock::{now_ms, unix_ms};
use node_base::net::frames::encode;
use parking_lot::Mutex;
use security::detect::{Flags, Kind, Signal, SignalFacts};
use security::watch::signals;

use super::member::{HistoryPage, MemberReader, RequestedEvents};
pub(super) use super::member::{internal, read_all};
use super::question::ReadPart;
use super::work::{Checked, PageRead, page_limit};
use crate::clients::services::Services;
use crate::messaging::delivery::live::LiveEvent;
use crate::messaging::files::HolderToken;
use crate::messaging::history::{EventSpan, HistoryReader, ShownEvent, Viewer};
use crate::messaging::lists;

/// Pause before data that is being repaired is read again.
const REPAIR_PAUSE: Duration = Duration::from_millis(200);

/// Events that a session missed.
#[derive(Debug)]
pub(super) struct Backfill {
    /// Earlier events are deleted.
    pub(super) oldest_seq: u64,
    pub(super) events: Vec<LiveEvent>,
}

/// Reads for one user.
#[derive(Clone)]
pub(super) struct SessionReader {
    pub(super) services: Arc<Services>,
    /// Each read uses its own handle; see [`Self::gather`].
    pub(super) cluster: Cluster,
    pub(super) history: HistoryReader,
    pub(super) caller: Caller,
    pub(super) ip: IpAddr,
    pub(super) device: Arc<DeviceId>,
    pub(super) platform: Arc<str>,
    /// The session's current token, for addresses of files.
    pub(super) token: Option<HolderToken>,
    /// What detection knows of the device's age. A new one fetches what another device has.
    pub(super) device_flags: Flags,
    /// The time of the login, by the monotonic clock.
    pub(super) since_ms: u64,
    /// The status of a conversation is read with its chat list item.
    pub(super) with_items: bool,
    /// Answers in threads are no activity of their conversation, and not among its unread messages.
    pub(super) knows_threads: bool,
    pub(super) item_pages: Arc<Mutex<query::ItemPages>>,
}

/// Limits the time that a client waits.
pub(super) async fn within_deadline<T>(work: impl Future<Output = Result<T, ErrorCode>>) -> Result<T, ErrorCode> {
    let deadline = Duration::from_millis(limits::REQUEST_TIMEOUT_MS);
    tokio::time::timeout(deadline, work).await.unwrap_or(Err(ErrorCode::Unavailable))
}

/// Waits until this node shows everything that was committed in these shards before now.
pub(super) async fn await_barriers(cluster: &Cluster, shards: BTreeSet<ShardId>) -> Result<(), ErrorCode> {
    try_join_all(shards.into_iter().map(|shard| cluster.read_barrier(shard))).await.map(drop).map_err(barrier_failure)
}

fn barrier_failure(error: ProposeError) -> ErrorCode {
    match error {
        ProposeError::Overloaded => ErrorCode::Overloaded,
        ProposeError::Storage | ProposeError::NotSwitchedOn { .. } => ErrorCode::Internal,
        ProposeError::NotLeader { .. } | ProposeError::Unavailable | ProposeError::Unknown | ProposeError::NoSpace => {
            ErrorCode::Unavailable
        }
    }
}

pub(super) fn history(
    conversation: ConversationId,
    after: u64,
    before: Option<u64>,
    limit: Option<usize>,
    read: ReadMode,
) -> Checked<PageRead> {
    let limit = page_limit(limit, limits::HISTORY_PAGE)?;
    let viewed = Some(conversation.clone());
    let page = PageRead::of_frames(async move |reader, re| {
        let range = RequestedEvents { after, before, limit };
        let part = (reader.shard(&conversation), ReadPart::History(conversation.clone(), range));
        let ahead = reader.read_ahead([part], read).await?;
        reader.gather_after(ahead, move |reader| reader.history(re, &conversation, range, read)).await
    });
    Ok(PageRead { viewed, may_be_missing: true, ..page })
}

pub(super) fn pins(conversation: ConversationId, read: ReadMode) -> PageRead {
    let page = PageRead::of_conversation(conversation, read, move |reader, re, conversation| {
        reader.pins(re, conversation, read)
    });
    PageRead { may_be_missing: true, ..page }
}

pub(super) fn conversations(after: Option<ConversationId>, limit: Option<usize>, read: ReadMode) -> Checked<PageRead> {
    let limit = page_limit(limit, limits::LIST_PAGE)?;
    Ok(PageRead::new(async move |reader, re| {
        let (listed, more) = reader.list(after, limit, read).await?;
        let ahead = reader.read_ahead(reader.by_shard(&listed, ReadPart::Items), read).await?;
        reader.gather_after(ahead, move |reader| reader.conversations(re, &listed, more, read)).await
    }))
}

impl SessionReader {
    /// Reads shards of any node, without waiting in between: `read` is called again until no data is missing. So it
    /// must not change anything, and it continues after missing data ([`read_all`]).
    pub(super) async fn gather<T: Send + 'static>(
        &self,
        read: impl Fn(&Self) -> Result<T, ErrorCode> + Send + Sync + 'static,
    ) -> Result<T, ErrorCode> {
        self.gather_after(ReadAhead::default(), read).await
    }

    /// Waits for these shards, unless the read is local. Those of other nodes answer their part of the read at once.
    pub(super) async fn read_ahead(
        &self,
        parts: impl IntoIterator<Item = (ShardId, ReadPart)>,
        read: ReadMode,
    ) -> Result<ReadAhead, ErrorCode> {
        if read == ReadMode::Local {
            return Ok(ReadAhead::default());
        }
        let question =
            |(shard, part)| (shard, if self.cluster.holds(shard) { None } else { self.member().question(part) });
        self.cluster.read_ahead(parts.into_iter().map(question).collect()).await.map_err(barrier_failure)
    }

    pub(super) fn by_shard(
        &self,
        conversations: &[ConversationId],
        part: impl Fn(Vec<ConversationId>) -> ReadPart,
    ) -> BTreeMap<ShardId, ReadPart> {
        let mut shards = BTreeMap::<ShardId, Vec<_>>::new();
        conversations.iter().for_each(|it| shards.entry(self.shard(it)).or_default().push(it.clone()));
        shards.into_iter().map(|(shard, conversations)| (shard, part(conversations))).collect()
    }

    pub(super) async fn gather_after<T: Send + 'static>(
        &self,
        ahead: ReadAhead,
        read: impl Fn(&Self) -> Result<T, ErrorCode> + Send + Sync + 'static,
    ) -> Result<T, ErrorCode> {
        let reader = self.clone();
        let gathered = self.cluster.reading_all_after(ahead, move |cluster| {
            let history = reader.history.with_cluster(cluster);
            read(&Self { cluster: cluster.clone(), history, ..reader.clone() })
        });
        gathered.await.unwrap_or(Err(ErrorCode::Internal))
    }

    pub(super) fn shard(&self, conversation: &ConversationId) -> ShardId {
        self.cluster.conversation_shard(&self.caller.app, conversation)
    }

    pub(super) fn view(&self, shard: ShardId) -> Result<ShardView, ErrorCode> {
        self.cluster.view(shard).ok_or(ErrorCode::Internal)
    }

    /// Waits for the shards of these conversations. A local read does not wait.
    pub(super) async fn await_shards(&self, conversations: &[ConversationId], read: ReadMode) -> Result<(), ErrorCode> {
        if read == ReadMode::Local {
            return Ok(());
        }
        let shards = conversations.iter().map(|conversation| self.shard(conversation)).collect();
        await_barriers(&self.cluster, shards).await
    }

    /// A page of the user's list after `after`, and whether there is more.
    pub(super) async fn list(
        &self,
        after: Option<ConversationId>,
        limit: usize,
        read: ReadMode,
    ) -> Result<(Vec<ConversationId>, bool), ErrorCode> {
        let listed = self.kept_list(read).await?;
        let page = query::page_of_list(listed, &self.caller.app, &self.caller.user, after.as_ref(), limit);
        Ok((page.items, page.more))
    }

    /// The user's list without the conversations that are about to leave it. So pages and totals agree, whether they are
    /// read before or after a full list is shortened.
    pub(super) async fn kept_list(&self, read: ReadMode) -> Result<Vec<ConversationId>, ErrorCode> {
        let (listed, is_crowded) = self.listed_as(read).await?;
        if !is_crowded {
            return Ok(listed);
        }
        self.await_shards(&listed, read).await?;
        let Identity { app, user } = &*self.caller;
        let owner = record::CrowdedList { app: app.clone(), user: user.clone() };
        lists::shortened(self.cluster.clone(), owner, listed).await.ok_or(ErrorCode::Unavailable)
    }

    /// The user's list. From a list that is too long, the conversations that entered it last.
    pub(super) async fn listed(&self) -> Result<Vec<ConversationId>, ErrorCode> {
        Ok(self.listed_as(ReadMode::Linearizable).await?.0)
    }

    /// The list, and whether it is being cut.
    async fn listed_as(&self, read: ReadMode) -> Result<(Vec<ConversationId>, bool), ErrorCode> {
        let home = self.cluster.home_shard(&self.caller.app, &self.caller.user);
        let ahead = self.read_ahead([(home, ReadPart::List)], read).await?;
        self.gather_after(ahead, |reader| reader.member().list()).await
    }

    pub(super) async fn privacy(self, re: u64) -> Result<ByteString, ErrorCode> {
        let home = self.cluster.home_shard(&self.caller.app, &self.caller.user);
        await_barriers(&self.cluster, [home].into()).await?;
        self.gather(move |reader| {
            let Identity { app, user } = &*reader.caller;
            let record::Privacy { last_seen, online } =
                query::privacy(&reader.view(home)?, app, user).map_err(internal)?;
            let read = query::read_privacy(&reader.view(home)?, app, user).map_err(internal)?;
            Ok(encode(&ServerFrame::Privacy { re, last_seen, online, read: Some(read) }))
        })
        .await
    }

    /// Reports the number of events that were read to detection.
    pub(super) fn report_reads(&self, events: usize) {
        if events > 0 {
            let read = self.signal(Kind::HistoryRead);
            let facts = SignalFacts { amount: events as u64, ..read.facts };
            self.services.detector.observe(Signal { facts, ..read });
        }
    }

    /// A signal for detection about a read.
    pub(super) fn signal(&self, kind: Kind) -> Signal {
        let read = signals::of_user(kind, &self.caller, self.ip);
        let device = Some(self.device.as_str().into());
        Signal { facts: SignalFacts { device, flags: self.device_flags, ..read.facts }, ..read }
    }

    /// True if the event happened while this session was open and its user was a member.
    fn was_live(&self, conversation: &ConversationId, event: &WireEvent) -> Result<bool, ErrorCode> {
        let login_ms = unix_ms().saturating_sub(now_ms().saturating_sub(self.since_ms));
        let membership = self.member().membership(&self.view(self.shard(conversation))?, conversation)?;
        Ok(event.time_ms > login_ms && membership.is_some_and(|(member, _)| event.seq >= member.joined))
    }

    fn history(
        &self,
        re: u64,
        conversation: &ConversationId,
        range: RequestedEvents,
        read: ReadMode,
    ) -> Result<Vec<ByteString>, ErrorCode> {
        let HistoryPage { events, head, more, oldest_seq, gap } = self.member().history(conversation, range)?;
        let resync = gap.then(|| ServerFrame::MustResync {
            conversation: conversation.clone(),
            reason: ResyncReason::Retention,
            oldest_seq,
        });
        // Bots read each message again that had to wait, which discloses nothing more.
        if !matches!(&events[..], [only] if self.was_live(conversation, only)?) {
            self.report_reads(events.len());
        }
        let conversation = conversation.clone();
        let page = ServerFrame::History { re, conversation, events, head, more, oldest_seq, read, as_of_seq: head };
        Ok(resync.iter().chain([&page]).map(encode).collect())
    }

    fn pins(&self, re: u64, conversation: &ConversationId, read: ReadMode) -> Result<ByteString, ErrorCode> {
        // Read first, so that the events are at least as new as this seq.
        let (as_of_seq, visible) = self.readable_range(conversation)?;
        let view = self.view(self.shard(conversation))?;
        let history = &self.history;
        let viewer = self.viewer(conversation)?;
        let seqs = query::pins(&view, &self.caller.app, conversation).map_err(internal)?;
        let events = read_all(seqs.into_iter().filter(|seq| *seq >= visible), |seq| {
            let mut span = history.events(&self.caller.app, conversation, seq, 1, usize::MAX).map_err(internal)?;
            // A pinned event may have been deleted a moment ago. Then another one is found instead.
            span.events.retain(|event| event.seq() == seq && event.is_for(&self.caller.user));
            history.show_with_answers(&self.caller.app, conversation, &viewer, &span.events).map_err(internal)
        })?;
        let events = events.into_iter().flatten().collect();
        let conversation = conversation.clone();
        Ok(encode(&ServerFrame::Pins { re, conversation, events, read, as_of_seq }))
    }

    pub(super) fn member(&self) -> MemberReader<'_> {
        let Identity { app, user } = &*self.caller;
        MemberReader { history: &self.history, app, user, knows_threads: self.knows_threads }
    }

    pub(super) fn viewer(&self, conversation: &ConversationId) -> Result<Viewer<'_>, ErrorCode> {
        self.member().viewer(conversation)
    }

    pub(super) fn readable_range(&self, conversation: &ConversationId) -> Result<(u64, u64), ErrorCode> {
        self.member().readable_range(conversation)
    }

    fn conversations(
        &self,
        re: u64,
        listed: &[ConversationId],
        more: bool,
        read: ReadMode,
    ) -> Result<ByteString, ErrorCode> {
        let items = read_all(listed, |conversation| self.member().item(conversation.clone()))?;
        // The list is in another shard, and may be a moment behind a removal.
        let items = items.into_iter().flatten().collect();
        Ok(encode(&ServerFrame::Conversations { re, items, more, read }))
    }

    /// The next events of a lagging conversation. This needs no barrier, because the replica has applied the events
    /// that the session was notified of. It needs no check of the membership either: an event that removes the user
    /// ends the conversation.
    pub(super) async fn backfill(self, conversation: ConversationId, after: u64) -> Result<Backfill, ErrorCode> {
        within_deadline(async {
            loop {
                match self.clone().backfill_once(conversation.clone(), after).await {
                    // The data is being repaired.
                    Err(ErrorCode::Unavailable) => tokio::time::sleep(REPAIR_PAUSE).await,
                    done => return done,
                }
            }
        })
        .await
    }

    async fn backfill_once(self, conversation: ConversationId, after: u64) -> Result<Backfill, ErrorCode> {
        self.gather(move |reader| {
            let history = &reader.history;
            let limit = limits::HISTORY_PAGE;
            let max_bytes = limits::HISTORY_PAGE_BYTES;
            let span =
                history.events(&reader.caller.app, &conversation, after + 1, limit, max_bytes).map_err(internal)?;
            let EventSpan { oldest_seq, events } = span;
            let viewer = reader.viewer(&conversation)?;
            let live = |shown: &ShownEvent| {
                let event = history.encoder().show(shown, &viewer).map_err(internal)?;
                Ok(LiveEvent::new(&shown.event, encode(&ServerFrame::Event { event }), None))
            };
            Ok(Backfill { oldest_seq, events: read_all(&events, live)? })
        })
        .await
    }
}
