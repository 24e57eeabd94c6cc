//! Signatures of messages: Bloom filters of the beginnings of their words. They only rule messages out. A message that
//! passes them is read and compared.
//!
//! A block of events has one filter for all its messages, and a smaller one for each.
//!
//! **Invariant:** words that a user may not read have no influence on which messages pass for that user. Otherwise the
//! place where a search pauses could betray them.

use std::hash::{BuildHasher, Hasher, RandomState};
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicU64, Ordering};

use chat::ids::UserId;
use chat::wire::WireEvent;
use zeroize::Zeroizing;

use super::fold::{FoldedLetter, LetterKind, MatchStart, fold};
use super::terms::SearchTerms;
use super::texts::searchable;

/// Events of one block at most. A `u64` has a bit for each.
pub(super) const BLOCK_EVENTS: u64 = 64;
/// Beginnings of a word have tokens up to this many letters. Scripts without blanks have single letters and pairs.
const SPACED_LETTERS: usize = 24;
const UNSPACED_LETTERS: usize = 2;
/// Memory that a block takes in the allocator and in the cache's tree, in bytes.
const OVERHEAD_BYTES: usize = 96;

/// One of 300 tokens passes a block by chance.
const OF_BLOCK: BloomShape = BloomShape { bits_per_token: 12, hashes: 8 };
/// One of 16 tokens passes a message by chance. That is enough, because a word has a token for each of its letters.
const OF_MESSAGE: BloomShape = BloomShape { bits_per_token: 6, hashes: 3 };

#[derive(Clone, Copy)]
struct BloomShape {
    bits_per_token: usize,
    hashes: u32,
}

impl BloomShape {
    /// Appends the filter of these tokens to `bytes`.
    fn append(self, mut tokens: Vec<u64>, bytes: &mut Vec<u8>) {
        tokens.sort_unstable();
        tokens.dedup();
        let start = bytes.len();
        bytes.resize(start + (tokens.len() * self.bits_per_token).div_ceil(8).max(4), 0);
        let filter = &mut bytes[start..];
        for token in tokens {
            for number in 0..self.hashes {
                let bit = bit_of(token, number, filter);
                filter[bit / 8] |= 1 << (bit % 8);
            }
        }
    }

    fn has_all(self, filter: &[u8], tokens: &[u64]) -> bool {
        let is_set = |bit: usize| filter[bit / 8] & (1 << (bit % 8)) != 0;
        tokens.iter().all(|token| (0..self.hashes).all(|number| is_set(bit_of(*token, number, filter))))
    }
}

/// Double hashing: the two halves of the token give all its bits.
fn bit_of(token: u64, number: u32, filter: &[u8]) -> usize {
    let step = (token >> 32) as u32 | 1;
    ((token as u32).wrapping_add(number.wrapping_mul(step)) % (filter.len() as u32 * 8)) as usize
}

/// The random key with which words are hashed to tokens. It never leaves the memory of the process.
#[derive(Default)]
pub(super) struct SignatureKey(RandomState);

impl SignatureKey {
    /// The tokens that every matching message has. Those of whole words come first, because they are the rarest.
    pub(super) fn tokens_of_terms(&self, terms: &SearchTerms) -> Vec<u64> {
        let mut tokens = Vec::new();
        // The parts of a term's words are left out: the message may have other ones at that place.
        terms.letters().for_each(|letters| self.add_tokens(letters, |start| start == MatchStart::Word, &mut tokens));
        tokens.reverse();
        tokens
    }

    fn tokens_of_texts(&self, texts: &[(String, &str)]) -> Vec<u64> {
        let mut tokens = Vec::new();
        texts.iter().for_each(|(_, text)| self.add_tokens(&fold(text), |start| start != MatchStart::No, &mut tokens));
        tokens
    }

    fn add_tokens(&self, letters: &[FoldedLetter], is_start: fn(MatchStart) -> bool, tokens: &mut Vec<u64>) {
        for (at, first) in letters.iter().enumerate().filter(|(_, letter)| is_start(letter.start)) {
            let most = if first.kind == LetterKind::Unspaced { UNSPACED_LETTERS } else { SPACED_LETTERS };
            let mut hasher = self.0.build_hasher();
            for letter in letters[at..].iter().take(most).take_while(|letter| letter.kind != LetterKind::Gap) {
                hasher.write_u32(u32::from(letter.c));
                tokens.push(hasher.finish());
            }
        }
    }
}

/// What a search asks of signatures. Users are the numbers by which the vault knows them.
#[derive(Default)]
pub(super) struct SignatureProbe {
    pub(super) tokens: Vec<u64>,
    /// `None` for the app's backend, which reads all messages.
    pub(super) reader: Option<u64>,
    pub(super) from: Option<u64>,
    pub(super) only_files: bool,
    pub(super) now_ms: u64,
}

struct MessageSignature {
    /// Not later than the times of the block's later events, even if a clock went back.
    time_ms: u64,
    /// The end of its filter in [`SignatureBlock::filters`].
    filter_end: u32,
    /// Its seq, counted from the block's first one.
    offset: u8,
    /// An index of [`SignatureBlock::authors`].
    author: u8,
    has_file: bool,
}

/// Limits of a message that not all members can read, or not for ever.
struct MessageRestriction {
    /// Empty if all members can read it.
    readers: Box<[u64]>,
    expires_ms: Option<u64>,
}

impl MessageRestriction {
    fn allows(&self, probe: &SignatureProbe) -> bool {
        let is_reader = self.readers.is_empty() || probe.reader.is_none_or(|reader| self.readers.contains(&reader));
        is_reader && self.expires_ms.is_none_or(|at_ms| at_ms > probe.now_ms)
    }
}

/// The signatures of events that follow each other. A block never changes: it is dropped and built again.
pub(super) struct SignatureBlock {
    pub(super) first_seq: u64,
    pub(super) last_seq: u64,
    /// The lowest time of its events, and the time of the last one.
    pub(super) oldest_ms: u64,
    pub(super) newest_ms: u64,
    /// The tokens of all messages without a restriction.
    common_filter: Zeroizing<Box<[u8]>>,
    /// The filters of the messages, one behind the other.
    filters: Zeroizing<Box<[u8]>>,
    /// The newest first.
    messages: Box<[MessageSignature]>,
    authors: Box<[u64]>,
    /// A bit for each of `messages` that has a restriction, and these in the same order.
    restricted: u64,
    restrictions: Box<[MessageRestriction]>,
    used_ms: AtomicU64,
}

impl SignatureBlock {
    /// `events`: at most [`BLOCK_EVENTS`], in order, as the app's backend sees them. `None` if there is none.
    pub(super) fn build(key: &SignatureKey, events: &[WireEvent], number_of: impl Fn(&UserId) -> u64) -> Option<Self> {
        let first_seq = events.first()?.seq;
        let last = events.last()?;
        let mut time_ms = last.time_ms;
        let mut common_tokens = Vec::new();
        let mut filters = Zeroizing::new(Vec::new());
        let mut messages = Vec::new();
        let mut authors = Vec::new();
        let mut restricted = 0;
        let mut restrictions = Vec::new();
        for event in events.iter().rev() {
            time_ms = time_ms.min(event.time_ms);
            let Some(message) = searchable(event) else { continue };
            let tokens = key.tokens_of_texts(&message.texts);
            let from = number_of(message.from);
            if message.only_to.is_empty() && message.expires_ms.is_none() {
                common_tokens.extend_from_slice(&tokens);
            } else {
                let author = (!message.only_to.is_empty()).then_some(from);
                let readers = message.only_to.iter().map(&number_of).chain(author).collect();
                restrictions.push(MessageRestriction { readers, expires_ms: message.expires_ms });
                restricted |= 1 << messages.len();
            }
            OF_MESSAGE.append(tokens, &mut filters);
            let author = authors.iter().position(|known| *known == from).unwrap_or(authors.len());
            if author == authors.len() {
                authors.push(from);
            }
            messages.push(MessageSignature {
                time_ms,
                filter_end: filters.len() as u32,
                offset: (event.seq - first_seq) as u8,
                author: author as u8,
                has_file: message.has_file,
            });
        }
        let mut common_filter = Zeroizing::new(Vec::new());
        OF_BLOCK.append(common_tokens, &mut common_filter);
        Some(Self {
            first_seq,
            last_seq: last.seq,
            oldest_ms: time_ms,
            newest_ms: last.time_ms,
            common_filter: Zeroizing::new(common_filter.as_slice().into()),
            filters: Zeroizing::new(filters.as_slice().into()),
            messages: messages.into(),
            authors: authors.into(),
            restricted,
            restrictions: restrictions.into(),
            used_ms: AtomicU64::new(0),
        })
    }

    /// The seq and the time of the newest message in `seqs` that `is_wanted` and that may match. The user cannot read
    /// events before `seqs`.
    pub(super) fn newest_candidate(
        &self,
        seqs: RangeInclusive<u64>,
        probe: &SignatureProbe,
        is_wanted: impl Fn(u64, u64) -> bool,
    ) -> Option<(u64, u64)> {
        // The common filter would also answer for messages from before the user joined.
        let is_partly_hidden = *seqs.start() > self.first_seq;
        let may_match = is_partly_hidden || OF_BLOCK.has_all(&self.common_filter, &probe.tokens);
        if !may_match && self.restricted == 0 {
            return None;
        }
        self.messages.iter().enumerate().find_map(|(index, message)| {
            let seq = self.first_seq + u64::from(message.offset);
            let is_candidate = seqs.contains(&seq)
                && self.restriction(index).map_or(may_match, |restriction| restriction.allows(probe))
                && (message.has_file || !probe.only_files)
                && probe.from.is_none_or(|from| self.authors[usize::from(message.author)] == from)
                && OF_MESSAGE.has_all(self.filter(index), &probe.tokens)
                && is_wanted(seq, message.time_ms);
            is_candidate.then_some((seq, message.time_ms))
        })
    }

    fn restriction(&self, index: usize) -> Option<&MessageRestriction> {
        let bit = 1_u64 << index;
        (self.restricted & bit != 0).then(|| &self.restrictions[(self.restricted & (bit - 1)).count_ones() as usize])
    }

    fn filter(&self, index: usize) -> &[u8] {
        let start = index.checked_sub(1).map_or(0, |before| self.messages[before].filter_end);
        &self.filters[start as usize..self.messages[index].filter_end as usize]
    }

    pub(super) fn events(&self) -> u64 {
        self.last_seq + 1 - self.first_seq
    }

    pub(super) fn authors(&self) -> &[u64] {
        &self.authors
    }

    /// The memory that the block takes.
    pub(super) fn bytes(&self) -> usize {
        let readers: usize = self.restrictions.iter().map(|restriction| size_of_val(&*restriction.readers)).sum();
        let lists = size_of_val(&*self.messages) + size_of_val(&*self.authors) + size_of_val(&*self.restrictions);
        OVERHEAD_BYTES + size_of::<Self>() + self.common_filter.len() + self.filters.len() + lists + readers
    }

    pub(super) fn mark_used(&self, now_ms: u64) {
        self.used_ms.store(now_ms, Ordering::Relaxed);
    }

    pub(super) fn used_ms(&self) -> u64 {
        self.used_ms.load(Ordering::Relaxed)
    }
}
