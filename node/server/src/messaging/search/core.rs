//! Searches many conversations at once, the newest message first. Each conversation is walked from its end to its
//! beginning, and the one whose next message may be the newest of all takes the next step. A step reads one candidate,
//! loads the signature blocks of one file, or builds one block.

use std::collections::BinaryHeap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use chat::ids::{AppId, ConversationId, UserId};
use chat::limits;
use chat::state::record::Deleted;
use chat::wire::{EventContent, SearchHit, WireEvent};
use serde::{Deserialize, Serialize};

use super::cache::{ConversationBlocks, SignatureCache};
use super::page::{HitPosition, ScannedHit, ScannedPage};
use super::signature::{BLOCK_EVENTS, SignatureBlock, SignatureKey, SignatureProbe, span_of};
use super::terms::SearchTerms;
use super::texts::searchable;
use crate::messaging::history::HistoryError;

/// Events of the first block of a conversation. Every conversation needs one before the first hit is known, so it is
/// small.
const FIRST_BLOCK_EVENTS: u64 = 8;

/// One page of a search. It has no `Debug`, so that its text gets into no log. Sent between nodes: new fields need a new
/// message.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ScanRequest {
    pub(super) app: AppId,
    /// `None` for the app's backend.
    pub(super) user: Option<UserId>,
    pub(super) text: String,
    pub(super) from: Option<UserId>,
    pub(super) since_ms: u64,
    pub(super) before_ms: u64,
    pub(super) only_files: bool,
    /// Only messages that mention the user or reply to them. The kind of the message between nodes carries it.
    #[serde(skip)]
    pub(super) only_mentions: bool,
    /// The request names its conversation, so it is an error if the user is not a member.
    pub(super) is_named: bool,
    pub(super) cursor: Option<HitPosition>,
    pub(super) limit: usize,
}

/// Reads the events of conversations. Those that are deleted are missing.
pub(super) trait MessageSource {
    /// Events as the app's backend sees them, because all members share their signatures.
    fn events(&self, conversation: &ConversationId, seqs: RangeInclusive<u64>) -> Result<Vec<WireEvent>, HistoryError>;
    /// An event as the history shows it to the user who searches.
    fn shown(&self, range: &ReadableRange, seq: u64) -> Result<Option<WireEvent>, HistoryError>;
    /// Returns true if the user has this role, or this set of permissions, in the group.
    fn has_role(&self, group: &ConversationId, user: &UserId, role: &str) -> Result<bool, HistoryError>;
    /// The number by which the vault knows the user.
    fn number_of(&self, user: &UserId) -> u64;
    /// The stored blocks of a span that are up to date.
    fn load(&self, conversation: &ConversationId, span: u64) -> Result<Vec<SignatureBlock>, HistoryError>;
    fn store(&self, conversation: &ConversationId, block: &SignatureBlock);
}

/// Events of a conversation that the user may read, in the order of their times.
#[derive(Clone)]
pub(super) struct ReadableRange {
    pub(super) conversation: ConversationId,
    /// At least 1.
    pub(super) first_seq: u64,
    pub(super) head: u64,
    pub(super) deleted: Deleted,
    pub(super) blocks: Arc<ConversationBlocks>,
}

impl ReadableRange {
    /// Begins a new range at each of these ascending seqs, because imports let the time go back there.
    pub(super) fn split_at(mut self, seqs: impl Iterator<Item = u64>) -> Vec<Self> {
        let mut ranges = Vec::new();
        for seq in seqs {
            if self.first_seq < seq && seq <= self.head {
                ranges.push(Self { head: seq - 1, ..self.clone() });
                self.first_seq = seq;
            }
        }
        ranges.push(self);
        ranges
    }

    /// The block that has this event, or else the last one before it in this range.
    fn block_up_to(&self, seq: u64) -> Option<Arc<SignatureBlock>> {
        self.blocks.up_to(seq).filter(|block| block.last_seq >= self.first_seq)
    }
}

/// The progress in one range.
struct ConversationWalk {
    range: ReadableRange,
    /// Later events are done.
    next_seq: u64,
    /// The events up to `next_seq` are not later than this. If a clock went back, they count as if they were not.
    latest_ms: u64,
    /// The message at `next_seq` has passed its signature. Otherwise it has none yet.
    is_candidate: bool,
    /// The block that was built last. The cache may not have kept it.
    built: Option<Arc<SignatureBlock>>,
}

impl ConversationWalk {
    fn new(range: ReadableRange) -> Self {
        Self { next_seq: range.head, latest_ms: u64::MAX, is_candidate: false, built: None, range }
    }

    /// No hit that is still to come has a higher position.
    fn position(&self) -> HitPosition {
        HitPosition { time_ms: self.latest_ms, conversation: self.range.conversation.clone(), seq: self.next_seq }
    }

    /// The block that has the next event, or else the last one before it.
    fn next_block(&self) -> Option<Arc<SignatureBlock>> {
        let built = self.built.as_ref().filter(|block| block.first_seq <= self.next_seq);
        built.cloned().or_else(|| self.range.block_up_to(self.next_seq))
    }
}

pub(super) struct MessageScan<'a, S> {
    source: &'a S,
    cache: &'a SignatureCache,
    key: &'a SignatureKey,
    request: &'a ScanRequest,
    terms: SearchTerms,
    probe: SignatureProbe,
    /// No later message is wanted.
    until_ms: u64,
}

impl<'a, S: MessageSource> MessageScan<'a, S> {
    pub(super) fn new(
        source: &'a S,
        cache: &'a SignatureCache,
        key: &'a SignatureKey,
        request: &'a ScanRequest,
        now_ms: u64,
    ) -> Self {
        let terms = SearchTerms::parse(&request.text);
        let probe = SignatureProbe {
            tokens: key.tokens_of_terms(&terms),
            reader: request.user.as_ref().map(|user| source.number_of(user)),
            from: request.from.as_ref().map(|user| source.number_of(user)),
            only_files: request.only_files,
            only_mentions: request.only_mentions,
            now_ms,
        };
        let until_ms = request.cursor.as_ref().map_or(u64::MAX, |cursor| cursor.time_ms).min(request.before_ms);
        Self { source, cache, key, request, terms, probe, until_ms }
    }

    /// Searches until the page is full or `is_late`, but takes at least one step.
    pub(super) fn run(
        &self,
        ranges: Vec<ReadableRange>,
        mut is_late: impl FnMut() -> bool,
    ) -> Result<ScannedPage, HistoryError> {
        let mut page = ScannedPage::default();
        // A text of punctuation alone is in no message.
        if self.terms.is_empty() && !self.request.text.trim().is_empty() {
            return Ok(page);
        }
        let mut walks: Vec<ConversationWalk> = ranges.into_iter().map(ConversationWalk::new).collect();
        let mut queue = BinaryHeap::new();
        for (index, walk) in walks.iter_mut().enumerate() {
            queue.extend(self.advance(walk).then(|| (walk.position(), index)));
        }
        while let Some((position, index)) = queue.pop() {
            let walk = &mut walks[index];
            if walk.is_candidate {
                let hit = self.source.shown(&walk.range, walk.next_seq)?.and_then(|message| self.hit(message));
                if let Some(hit) = hit
                    && (!self.request.only_mentions || self.addresses_user(&walk.range, &hit.message)?)
                {
                    page.hits.push(ScannedHit::new(position, hit));
                }
                walk.next_seq -= 1;
            } else if !self.load_span(&walk.range, walk.next_seq)? {
                self.build_block(walk)?;
            }
            queue.extend(self.advance(walk).then(|| (walk.position(), index)));
            if page.is_full(self.request.limit) || is_late() {
                break;
            }
        }
        page.rest = queue.pop().map(|(next, _)| {
            let rest = HitPosition { seq: next.seq + 1, ..next };
            self.request.cursor.clone().filter(|cursor| *cursor < rest).unwrap_or(rest)
        });
        Ok(page)
    }

    /// The message decides, not its signature.
    fn hit(&self, message: WireEvent) -> Option<SearchHit> {
        let found = searchable(&message)?;
        let is_author = self.request.from.as_ref().is_none_or(|from| from == found.from);
        if !is_author || self.request.only_files && !found.has_file {
            return None;
        }
        let marks = self.terms.marks(&found.texts)?;
        Some(SearchHit { message, marks })
    }

    /// Returns true if another user's message mentions the user who searches, or replies to one of their messages.
    fn addresses_user(&self, range: &ReadableRange, message: &WireEvent) -> Result<bool, HistoryError> {
        let (Some(user), Some(message)) = (&self.request.user, searchable(message)) else { return Ok(false) };
        if message.from == user {
            return Ok(false);
        }
        if message.mentions.all || message.mentions.users.contains(user) {
            return Ok(true);
        }
        for role in &message.mentions.roles {
            if self.source.has_role(&range.conversation, user, role)? {
                return Ok(true);
            }
        }
        let Some(seq) = message.reply_to else { return Ok(false) };
        let original = self.source.shown(range, seq)?.map(|event| event.content);
        Ok(matches!(original, Some(EventContent::Message { from, .. }) if from == *user))
    }

    /// Moves to the next candidate, or to the next event without a signature. Returns false if there is neither.
    fn advance(&self, walk: &mut ConversationWalk) -> bool {
        walk.is_candidate = false;
        while walk.next_seq >= walk.range.first_seq && walk.latest_ms >= self.request.since_ms {
            let Some(block) = walk.next_block() else { return true };
            if block.last_seq < walk.next_seq {
                if !self.is_too_new(block.newest_ms) {
                    return true;
                }
                // The events behind the block are even newer.
                block.mark_used(self.probe.now_ms);
                walk.next_seq = block.last_seq;
                continue;
            }
            if let Some((seq, time_ms)) = self.newest_candidate(walk, &block) {
                walk.next_seq = seq;
                walk.latest_ms = walk.latest_ms.min(time_ms);
                walk.is_candidate = true;
                return true;
            }
            walk.next_seq = block.first_seq - 1;
            walk.latest_ms = walk.latest_ms.min(block.oldest_ms);
        }
        false
    }

    fn newest_candidate(&self, walk: &ConversationWalk, block: &SignatureBlock) -> Option<(u64, u64)> {
        if walk.latest_ms.min(block.oldest_ms) > self.until_ms {
            return None;
        }
        block.mark_used(self.probe.now_ms);
        let ScanRequest { since_ms, before_ms, cursor, .. } = self.request;
        let ReadableRange { conversation, first_seq, deleted, .. } = &walk.range;
        block.newest_candidate(*first_seq..=walk.next_seq, &self.probe, |seq, time_ms| {
            let time_ms = time_ms.min(walk.latest_ms);
            let is_below = |end: &HitPosition| (time_ms, conversation, seq) < (end.time_ms, &end.conversation, end.seq);
            (*since_ms..*before_ms).contains(&time_ms) && cursor.as_ref().is_none_or(is_below) && !deleted.has(seq)
        })
    }

    /// Returns true if no event from this one on is wanted. A time in the future is from a wrong clock, and says nothing
    /// about later events.
    fn is_too_new(&self, time_ms: u64) -> bool {
        time_ms > self.until_ms && time_ms <= self.probe.now_ms.saturating_add(limits::CLOCK_APART_MS)
    }

    /// Brings the stored blocks around this event into the cache. Returns true if there were any to bring.
    fn load_span(&self, range: &ReadableRange, seq: u64) -> Result<bool, HistoryError> {
        let span = span_of(seq);
        if range.blocks.is_loaded(span) {
            return Ok(false);
        }
        let version = range.blocks.version();
        let stored = self.source.load(&range.conversation, span)?;
        let has_any = !stored.is_empty();
        for block in stored {
            block.mark_used(self.probe.now_ms);
            range.blocks.keep(Arc::new(block), version);
        }
        self.cache.make_room();
        Ok(range.blocks.mark_loaded(span, version) && has_any)
    }

    /// Builds the block with the next event that is not too new.
    fn build_block(&self, walk: &mut ConversationWalk) -> Result<(), HistoryError> {
        let blocks = walk.range.blocks.clone();
        let version = blocks.version();
        let before = blocks.up_to(walk.next_seq);
        let gap_seq = before.as_ref().map_or(0, |block| block.last_seq + 1).max(walk.range.first_seq);
        // Another search has built it meanwhile.
        if gap_seq > walk.next_seq {
            walk.built = before;
            return Ok(());
        }
        let last_seq = self.skip_too_new(walk, gap_seq)?;
        let span = span_of(last_seq);
        if span != span_of(walk.next_seq) && self.load_span(&walk.range, last_seq)? {
            return Ok(());
        }
        let length = if before.is_none() && last_seq == walk.range.head { FIRST_BLOCK_EVENTS } else { BLOCK_EVENTS };
        let mut first_seq = (last_seq + 1).saturating_sub(length).max(gap_seq).max(span);
        // Small blocks are joined once they are of similar size. So a conversation that grows between all searches gets
        // full blocks, too, and each message is read a few times only.
        while let Some(small) = walk.range.block_up_to(first_seq - 1)
            && small.last_seq + 1 == first_seq
            && small.first_seq >= span
            && small.events() <= 2 * (last_seq + 1 - first_seq)
            && last_seq + 1 - small.first_seq <= BLOCK_EVENTS
        {
            first_seq = small.first_seq;
        }
        let events = self.source.events(&walk.range.conversation, first_seq..=last_seq)?;
        walk.built = SignatureBlock::build(self.key, &events, |user| self.source.number_of(user)).map(Arc::new);
        // Without a block, retention has deleted these events and all earlier ones.
        walk.next_seq = walk.built.as_ref().map_or(0, |block| block.last_seq);
        if let Some(block) = &walk.built {
            block.mark_used(self.probe.now_ms);
            blocks.keep(block.clone(), version);
            // The last few events are read quickly, and their block is soon replaced.
            if block.events() >= FIRST_BLOCK_EVENTS || block.last_seq < walk.range.head {
                self.source.store(&walk.range.conversation, block);
            }
            self.cache.make_room();
        }
        Ok(())
    }

    /// Finds the end of the wanted events by bisection. If some events are too new, the result is one of the first of
    /// those: its block then lets later requests skip the others without reading them.
    fn skip_too_new(&self, walk: &ConversationWalk, first_seq: u64) -> Result<u64, HistoryError> {
        let is_too_new = |seq: u64| -> Result<bool, HistoryError> {
            let events = self.source.events(&walk.range.conversation, seq..=seq)?;
            Ok(events.first().is_some_and(|event| self.is_too_new(event.time_ms)))
        };
        let mut low = first_seq;
        let mut high = walk.next_seq;
        let is_long = |low: u64, high: u64| high - low >= BLOCK_EVENTS / 2;
        if walk.latest_ms <= self.until_ms || !is_long(low, high) || !is_too_new(high)? {
            return Ok(high);
        }
        while is_long(low, high) {
            let middle = low.midpoint(high);
            if is_too_new(middle)? {
                high = middle;
            } else {
                low = middle;
            }
        }
        Ok(high)
    }
}
