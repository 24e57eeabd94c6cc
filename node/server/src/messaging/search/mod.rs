//! Finds messages by their words, without a stored index (ADR 112). The nodes that hold the conversations read them from
//! the newest message on. Signatures rule out the messages that need not be read.
//!
//! - `pattern`, `terms`, `texts`: what matches. `signature`, `cache`, `stored`: what cannot match.
//! - `core`: the search in many conversations at once. `replica`: its reads. `page`: its result.
//!
//! **Invariant:** every hit is read as the history reads it, after a read barrier. A signature that is outdated can
//! never show a message.

mod cache;
mod core;
#[cfg(test)]
mod mangled_tests;
mod page;
mod pattern;
mod replica;
mod signature;
mod stored;
mod terms;
#[cfg(test)]
mod terms_tests;
#[cfg(test)]
mod tests;
mod texts;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use chat::errors::ErrorCode;
use chat::event::{Committed, Event, SequencedEvent};
use chat::ids::{AppId, ConversationId, NodeId, ShardId, UserId};
use chat::limits;
use chat::wire::{MessageQuery, SearchHit};
use cluster::Cluster;
use cluster::outcome::code_of;
use cluster::pending_calls::Questions;
use futures_util::future::try_join_all;
use node_auth::{Caller, Tenant};
use node_base::clock::unix_ms;
use node_base::fair_limit::{FairLimit, FairSlot};
use node_base::started_cluster::StartedCluster;
use serde::{Deserialize, Serialize};
use storage::BodySealer;
use storage::vault::Vault;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use self::cache::SignatureCache;
use self::core::{MessageScan, ScanRequest};
use self::page::{HitPosition, ScannedPage};
use self::replica::ReplicaSource;
pub(crate) use self::stored::SignatureFiles;
use crate::keys_gone::{KeyDependent, KeysGone};
use crate::messaging::history::{EventEncoder, HistoryError, HistoryReader};
use crate::peers::Topic;

/// The other node may have to wait for its turn.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(8);
/// Interval of the check for signatures that are no longer used.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(600);
/// The files are swept at every so many of these checks, because a sweep reads them all.
const CLEANUPS_PER_SWEEP: u64 = 5;

/// Messages between nodes. The order of variants is the format.
#[derive(Serialize, Deserialize)]
pub(crate) enum ScanMessage {
    Ask {
        number: u64,
        request: ScanRequest,
        conversations: Vec<ConversationId>,
    },
    Answer {
        number: u64,
        page: Result<ScannedPage, ErrorCode>,
    },
    /// The request has `only_mentions`.
    AskMentions {
        number: u64,
        request: ScanRequest,
        conversations: Vec<ConversationId>,
    },
}

/// The caller whose view of the messages is searched.
pub(crate) enum MessageSearcher {
    User(Caller),
    /// Sees all messages of the one conversation that the query names.
    Backend(Tenant),
}

/// A valid request for one page of a search.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct WantedHits {
    query: MessageQuery,
    only_mentions: bool,
    cursor: Option<HitPosition>,
    limit: usize,
}

impl WantedHits {
    /// The error names the invalid field, and never quotes its value.
    pub(crate) fn new(
        query: MessageQuery,
        only_mentions: bool,
        cursor: Option<&str>,
        limit: Option<usize>,
    ) -> Result<Self, String> {
        if !(only_mentions && query.text.trim().is_empty()) {
            query.check_text().map_err(|error| format!("text: {error}"))?;
        }
        let position = |cursor| HitPosition::of_cursor(cursor).ok_or("cursor: use the value of an earlier answer");
        let cursor = cursor.map(position).transpose()?;
        match limit.unwrap_or(limits::SEARCH_HITS).min(limits::SEARCH_HITS_MAX) {
            0 => Err("limit: must be at least 1".to_owned()),
            limit => Ok(Self { query, only_mentions, cursor, limit }),
        }
    }
}

/// One page of a search.
pub(crate) struct FoundMessages {
    /// The newest first.
    pub(crate) hits: Vec<SearchHit>,
    /// `None` once everything was searched.
    pub(crate) cursor: Option<String>,
    /// The user has more conversations than are searched at once.
    pub(crate) partial: bool,
}

/// Clones share their state.
#[derive(Clone)]
pub(crate) struct MessageSearch(Arc<MessageSearchInner>);

struct MessageSearchInner {
    cluster: StartedCluster,
    vault: Vault,
    files: SignatureFiles,
    cache: SignatureCache,
    /// One for each thread that may search at a time.
    turns: Arc<Semaphore>,
    /// Searches that run or wait, with a share for each app and for each user.
    apps: FairLimit<AppId>,
    users: FairLimit<(AppId, UserId)>,
    pending_calls: Questions<Result<ScannedPage, ErrorCode>>,
}

impl KeyDependent for MessageSearch {
    fn on_keys_gone(&self, gone: &KeysGone<'_>) {
        self.0.cache.forget_subjects(gone.subjects);
    }
}

impl MessageSearch {
    pub(crate) fn new(
        cluster: StartedCluster,
        vault: Vault,
        files: SignatureFiles,
        cache_bytes: u64,
        threads: usize,
    ) -> Self {
        let at_once = threads * limits::SEARCHES_PER_THREAD;
        Self(Arc::new(MessageSearchInner {
            cluster,
            vault,
            files,
            cache: SignatureCache::new(usize::try_from(cache_bytes).unwrap_or(usize::MAX)),
            turns: Arc::new(Semaphore::new(threads)),
            apps: FairLimit::in_quarters(at_once),
            users: FairLimit::new(at_once, limits::SEARCHES_PER_USER),
            pending_calls: Questions::default(),
        }))
    }

    /// Finds one page of messages, on all nodes that hold the conversations.
    pub(crate) async fn find(&self, searcher: MessageSearcher, wanted: WantedHits) -> Result<FoundMessages, ErrorCode> {
        let (app, user) = match searcher {
            MessageSearcher::User(caller) => (caller.app.clone(), Some(caller.user.clone())),
            MessageSearcher::Backend(tenant) => (AppId::clone(&tenant), None),
        };
        let WantedHits { query, only_mentions, cursor, limit } = wanted;
        let MessageQuery { text, conversation, from, since_ms, before_ms, files } = query;
        let request = ScanRequest {
            app,
            user,
            text,
            from,
            since_ms: since_ms.unwrap_or(0),
            before_ms: before_ms.unwrap_or(u64::MAX),
            only_files: files,
            only_mentions,
            is_named: conversation.is_some(),
            cursor,
            limit,
        };
        // The box keeps the futures of all requests small.
        let found = Box::pin(self.find_everywhere(request, conversation));
        let deadline = Duration::from_millis(limits::REQUEST_TIMEOUT_MS);
        tokio::time::timeout(deadline, found).await.unwrap_or(Err(ErrorCode::Unavailable))
    }

    async fn find_everywhere(
        &self,
        request: ScanRequest,
        only: Option<ConversationId>,
    ) -> Result<FoundMessages, ErrorCode> {
        let cluster = self.0.cluster.get().ok_or(ErrorCode::Unavailable)?;
        let app = &request.app;
        let _of_app = self.admit(cluster, app)?;
        let of_user = |user: &UserId| self.0.users.acquire(&(app.clone(), user.clone())).ok_or(ErrorCode::Overloaded);
        let _of_user = request.user.as_ref().map(of_user).transpose()?;
        let (conversations, partial) = match only {
            Some(only) => (vec![only], false),
            None => self.conversations(cluster, &request).await?,
        };
        let mut by_shard: BTreeMap<ShardId, Vec<ConversationId>> = BTreeMap::new();
        for conversation in conversations {
            by_shard.entry(cluster.conversation_shard(app, &conversation)).or_default().push(conversation);
        }
        let mut by_node: BTreeMap<NodeId, Vec<ConversationId>> = BTreeMap::new();
        for (shard, conversations) in by_shard {
            let node = if cluster.holds(shard) { Some(cluster.node()) } else { cluster.leader(shard) };
            by_node.entry(node.ok_or(ErrorCode::Unavailable)?).or_default().extend(conversations);
        }
        let asked = by_node.into_iter().map(|(node, conversations)| self.ask(cluster, node, &request, conversations));
        let ScannedPage { hits, rest } = ScannedPage::merge(try_join_all(asked).await?, request.limit);
        let hits = hits.into_iter().map(|scanned| scanned.hit).collect();
        Ok(FoundMessages { hits, cursor: rest.as_ref().map(HitPosition::cursor), partial })
    }

    /// Searches can wait, so under pressure they are refused before messages are.
    fn admit(&self, cluster: &Cluster, app: &AppId) -> Result<FairSlot<AppId>, ErrorCode> {
        if cluster.is_pressed() {
            return Err(ErrorCode::Overloaded);
        }
        self.0.apps.acquire_spare(app).ok_or(ErrorCode::Overloaded)
    }

    /// A turn is never held while another node searches: two nodes would wait for each other.
    async fn turn(&self) -> Result<OwnedSemaphorePermit, ErrorCode> {
        self.0.turns.clone().acquire_owned().await.map_err(|_| ErrorCode::Internal)
    }

    async fn conversations(
        &self,
        cluster: &Cluster,
        request: &ScanRequest,
    ) -> Result<(Vec<ConversationId>, bool), ErrorCode> {
        let ScanRequest { app, user, from, .. } = request.clone();
        let user = user.ok_or(ErrorCode::InvalidField)?;
        cluster.read_barrier(cluster.home_shard(&app, &user)).await.map_err(|error| code_of(&error))?;
        let _turn = self.turn().await?;
        let read = cluster.reading_all(move |cluster| replica::conversations_of(cluster, &app, &user, from.as_ref()));
        read.await.ok_or(ErrorCode::Internal)?.map_err(unreadable)
    }

    async fn ask(
        &self,
        cluster: &Cluster,
        node: NodeId,
        request: &ScanRequest,
        conversations: Vec<ConversationId>,
    ) -> Result<ScannedPage, ErrorCode> {
        if node == cluster.node() {
            return self.scan_here(cluster, request.clone(), conversations).await;
        }
        let ask = |number| match request.clone() {
            request if request.only_mentions => ScanMessage::AskMentions { number, request, conversations },
            request => ScanMessage::Ask { number, request, conversations },
        };
        let send = |number| cluster.send_message(node, Topic::MessageSearch.encode(&ask(number)));
        self.0.pending_calls.ask(node, ANSWER_TIMEOUT, send).await.unwrap_or_else(|error| {
            tracing::debug!(peer = node, %error, "a node does not answer a search for messages");
            Err(ErrorCode::Unavailable)
        })
    }

    /// Searches the replicas of this node, on the blocking pool.
    async fn scan_here(
        &self,
        cluster: &Cluster,
        request: ScanRequest,
        conversations: Vec<ConversationId>,
    ) -> Result<ScannedPage, ErrorCode> {
        let shards: BTreeSet<ShardId> =
            conversations.iter().map(|conversation| cluster.conversation_shard(&request.app, conversation)).collect();
        let barriers = shards.into_iter().map(|shard| cluster.read_barrier(shard));
        try_join_all(barriers).await.map_err(|error| code_of(&error))?;
        let turn = self.turn().await?;
        let search = self.0.clone();
        let cluster = cluster.clone();
        let scanned = tokio::task::spawn_blocking(move || {
            // The thread keeps its turn, even if the caller gives up.
            let _turn = turn;
            search.scan(cluster, &request, conversations)
        });
        scanned.await.map_err(|_| ErrorCode::Internal)?
    }

    /// Handles a message from another node.
    pub(crate) fn on_message(&self, from: NodeId, message: ScanMessage) {
        match message {
            ScanMessage::Answer { number, page } => self.0.pending_calls.answered(from, number, page),
            ScanMessage::AskMentions { number, request, conversations } => {
                let request = ScanRequest { only_mentions: true, ..request };
                self.on_message(from, ScanMessage::Ask { number, request, conversations });
            }
            ScanMessage::Ask { number, request, conversations } => {
                let Some((cluster, runtime)) = self.0.cluster.with_runtime() else { return };
                let search = self.clone();
                let cluster = cluster.clone();
                runtime.spawn(async move {
                    let page = match search.admit(&cluster, &request.app) {
                        Ok(_slot) => search.scan_here(&cluster, request, conversations).await,
                        Err(code) => Err(code),
                    };
                    // Ignore errors: the caller has a timeout.
                    let answer = Topic::MessageSearch.encode(&ScanMessage::Answer { number, page });
                    let _ = cluster.send_message(from, answer);
                });
            }
        }
    }

    /// Called while entries are applied, before a read barrier shows them.
    pub(crate) fn on_applied(&self, events: &[Committed]) {
        for event in events {
            if let Committed::Sequenced(SequencedEvent { app, conversation, event, .. }) = event
                && let Event::Edited { target, .. } | Event::Recalled { target, .. } | Event::Expired { target } = event
            {
                self.0.cache.forget_message(&(app.clone(), conversation.clone()), *target);
            }
            if let Committed::Imported { app, conversation, changed, .. } = event {
                let key = (app.clone(), conversation.clone());
                changed.iter().for_each(|seq| self.0.cache.forget_message(&key, *seq));
            }
        }
    }

    /// The replica has entries whose events were not passed on.
    pub(crate) fn on_missed_events(&self, shard: ShardId) {
        self.0.cache.forget_shard(shard);
    }

    pub(crate) fn cache_bytes(&self) -> u64 {
        self.0.cache.bytes() as u64
    }

    /// Drops unused signatures and sweeps the files until the node stops. Retention emits no event, so this ends the
    /// signatures of deleted messages.
    pub(crate) async fn run_cleanup(self) {
        let mut clock = tokio::time::interval(CLEANUP_INTERVAL);
        for round in (0..CLEANUPS_PER_SWEEP).cycle() {
            clock.tick().await;
            let search = self.0.clone();
            let since_ms = unix_ms().saturating_sub(limits::SEARCH_KEPT_MS);
            let clean = move || {
                search.cache.forget_unused(since_ms);
                // Round 0 is at the start, when replicas may still be behind their files.
                if round == 1
                    && let Some(cluster) = search.cluster.get()
                {
                    search.files.sweep(&search.history(cluster.clone()));
                }
            };
            // It fails only while the node stops.
            let _ = tokio::task::spawn_blocking(clean).await;
        }
    }
}

impl MessageSearchInner {
    fn history(&self, cluster: Cluster) -> HistoryReader {
        HistoryReader::new(cluster, EventEncoder::new(BodySealer::new(self.vault.clone())))
    }

    fn scan(
        &self,
        cluster: Cluster,
        request: &ScanRequest,
        conversations: Vec<ConversationId>,
    ) -> Result<ScannedPage, ErrorCode> {
        let history = self.history(cluster);
        let source = ReplicaSource::new(&history, &self.vault, &self.files, request);
        let ranges = source.ranges(&self.cache, conversations).map_err(unreadable)?;
        if ranges.is_empty() && request.is_named {
            return Err(ErrorCode::NotAMember);
        }
        let deadline = Instant::now() + Duration::from_millis(limits::SEARCH_WORK_MS);
        let scan = MessageScan::new(&source, &self.cache, &self.files.key, request, unix_ms());
        let page = scan.run(ranges, || Instant::now() >= deadline);
        self.cache.make_room();
        page.map_err(unreadable)
    }
}

/// The reason is for the log. A shard that has moved or is being repaired can be read soon.
fn unreadable(error: HistoryError) -> ErrorCode {
    if error.is_repairable() || error.is_elsewhere() || matches!(error, HistoryError::NoShard) {
        return ErrorCode::Unavailable;
    }
    tracing::error!(event = "search_failed", %error, "cannot read messages for a search");
    ErrorCode::Internal
}
