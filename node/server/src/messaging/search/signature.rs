//! Signatures of messages: Bloom filters of short pieces of their words. They only rule messages out. A message that
//! passes them is read and compared.
//!
//! A block of events has one filter for all its messages, and a smaller one for each.
//!
//! **Invariant:** words that a user may not read have no influence on which messages pass for that user. Otherwise the
//! place where a search pauses could betray them.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicU64, Ordering};

use chat::codec::{self, Kind};
use chat::ids::UserId;
use chat::state::record::Annotation;
use chat::wire::WireEvent;
use node_base::fold::{FoldedLetter, LetterGap, LetterKind, MatchStart};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::pattern::{INNER_LETTERS, TermPattern};
use super::terms::SearchTerms;
use super::texts::{readings, searchable};

/// Events of one block at most. A `u64` has a bit for each.
pub(super) const BLOCK_EVENTS: u64 = 64;
/// Events whose blocks share a file. No block reaches into a second span.
const SPAN_EVENTS: u64 = 64 * BLOCK_EVENTS;
/// Raise this when the fields of a block, the searched texts, the folding or the tokens change.
const LAYOUT: u32 = 2;
/// A text whose filters show most changes of the folding and the tokens, even if [`LAYOUT`] stays.
const SAMPLE: &str = "Grüße, Þór! e-mail O’Brien C++ 1.299,00 € ORD004711 5550 1234 Schluss**rechnung** [a](https://example.org) \
    ΟΔΌΣ Ёж 价格表 ｶﾞｲﾄﾞ API문서 ราคา ५०९ 🇩🇪👍 \u{648}\u{627}\u{644}\u{643}\u{62a}\u{627}\u{628} \u{5d4}\u{5d1}\u{5d9}\u{5ea}";
/// Pieces of these lengths are tokens anywhere in a word, and shorter ones at its beginning. With two lengths, a term
/// that may be inside a word has at least three tokens.
const PIECE_LETTERS: RangeInclusive<usize> = INNER_LETTERS - 1..=INNER_LETTERS;
/// Scripts without blanks have single letters and pairs.
const UNSPACED_LETTERS: usize = 2;
/// A piece is hashed as one number, with this many bits for each letter.
const LETTER_BITS: usize = 21;
const _: () = assert!(INNER_LETTERS * LETTER_BITS <= u128::BITS as usize);
/// Memory that a block takes in the allocator and in the cache's tree, in bytes.
const OVERHEAD_BYTES: usize = 96;

/// One of 300 tokens passes a block by chance.
const OF_BLOCK: BloomShape = BloomShape { bits_per_token: 12, hashes: 8 };
/// One of 16 tokens passes a message by chance. That is enough, because a word has several tokens.
const OF_MESSAGE: BloomShape = BloomShape { bits_per_token: 6, hashes: 3 };

/// The first seq of the span that has this event.
pub(super) fn span_of(seq: u64) -> u64 {
    seq / SPAN_EVENTS * SPAN_EVENTS
}

#[derive(Clone, Copy)]
struct BloomShape {
    bits_per_token: usize,
    hashes: u32,
}

impl BloomShape {
    /// Appends the filter of these tokens to `bytes`, and takes them out of their list.
    fn append(self, tokens: &mut Vec<u64>, bytes: &mut Vec<u8>) {
        drop_repeated(tokens);
        let start = bytes.len();
        bytes.resize(start + (tokens.len() * self.bits_per_token).div_ceil(8).max(4), 0);
        let filter = &mut bytes[start..];
        for token in tokens.drain(..) {
            for number in 0..self.hashes {
                let bit = bit_of(token, number, filter);
                filter[bit / 8] |= 1 << (bit % 8);
            }
        }
    }

    fn has_all(self, filter: &[u8], terms: &[TermTokens]) -> bool {
        terms.iter().all(|term| term.0.iter().any(|tokens| self.has_tokens(filter, tokens)))
    }

    fn has_tokens(self, filter: &[u8], tokens: &[u64]) -> bool {
        for token in tokens {
            // Half of the bits are set, so a branch for each one would often be mispredicted. Three bits rule out
            // most tokens, and each further one may miss the processor's cache.
            let mut all_set = 1;
            for number in 0..self.hashes {
                let bit = bit_of(*token, number, filter);
                all_set &= filter[bit / 8] >> (bit % 8);
                if number == 2 && all_set == 0 {
                    return false;
                }
            }
            if all_set == 0 {
                return false;
            }
        }
        true
    }
}

/// Tokens are keyed hashes already, so a plain table finds the repeated ones faster than sorting.
/// The token 0 marks a free place, and is always kept.
fn drop_repeated(tokens: &mut Vec<u64>) {
    let mut seen = vec![0_u64; (2 * tokens.len()).next_power_of_two()];
    let mask = seen.len() - 1;
    tokens.retain(|token| {
        let mut at = *token as usize & mask;
        while seen[at] != 0 && seen[at] != *token {
            at = (at + 1) & mask;
        }
        std::mem::replace(&mut seen[at], *token) == 0
    });
}

/// Each number turns other bits of the token to the top, and these are scaled to the filter without a division.
fn bit_of(token: u64, number: u32, filter: &[u8]) -> usize {
    (((token.rotate_left(number * 23) >> 32) * (filter.len() as u64 * 8)) >> 32) as usize
}

/// The tokens of each pattern of a term. A matching message has all those of one pattern.
pub(super) struct TermTokens(Vec<Vec<u64>>);

/// The node's key with which words are hashed to tokens, so that users cannot choose words that collide. The hash hides
/// nothing: blocks are sealed before they leave the memory.
pub(super) struct SignatureKey([u64; 4]);

#[cfg(test)]
impl Default for SignatureKey {
    fn default() -> Self {
        Self::new(*blake3::hash(b"a test").as_bytes())
    }
}

impl SignatureKey {
    pub(super) fn new(bytes: [u8; 32]) -> Self {
        let (words, _) = bytes.as_chunks::<8>();
        Self(std::array::from_fn(|index| u64::from_le_bytes(words[index])))
    }

    /// Bytes that differ between programs which must not use each other's blocks.
    pub(super) fn layout(&self) -> Vec<u8> {
        let unicode = [char::UNICODE_VERSION, unicode_normalization::UNICODE_VERSION];
        let mut layout = format!("{LAYOUT} {SPAN_EVENTS} {} {unicode:?}", env!("CARGO_PKG_VERSION")).into_bytes();
        let mut tokens = Vec::new();
        for shape in [OF_BLOCK, OF_MESSAGE] {
            self.add_text(SAMPLE, &mut tokens);
            shape.append(&mut tokens, &mut layout);
        }
        layout
    }

    /// Two multiplications, each with the halves of its product folded together.
    fn token(&self, piece: u128) -> u64 {
        let mix = |one: u64, other: u64| {
            let product = u128::from(one) * u128::from(other);
            (product as u64) ^ ((product >> 64) as u64)
        };
        let mixed = mix((piece as u64) ^ self.0[0], ((piece >> 64) as u64) ^ self.0[1]);
        mix(mixed ^ self.0[2], self.0[3] | 1)
    }

    /// The tokens of the ends of words come first, because they are the rarest.
    pub(super) fn tokens_of_terms(&self, terms: &SearchTerms) -> Vec<TermTokens> {
        let of_pattern = |pattern: &TermPattern| {
            let mut tokens = Vec::new();
            self.add_tokens(pattern.certain_letters(), &mut tokens);
            tokens.reverse();
            tokens
        };
        terms.choices().map(|patterns| TermTokens(patterns.into_iter().map(of_pattern).collect())).collect()
    }

    fn add_text(&self, text: &str, tokens: &mut Vec<u64>) {
        readings(text).into_iter().for_each(|letters| self.add_tokens(letters, tokens));
    }

    /// Pieces go on across the gaps that a search may leave out.
    fn add_tokens(&self, mut letters: Vec<FoldedLetter>, tokens: &mut Vec<u64>) {
        tokens.reserve(2 * letters.len());
        letters.retain(|letter| {
            let is_sign = letter.kind == LetterKind::Sign;
            if is_sign {
                // A sign may be all that a search has, and one token would rule out too little.
                tokens.extend([0_u128, 1, 2].map(|number| self.token((number << LETTER_BITS) | u128::from(letter.c))));
            }
            !is_sign
        });
        for word in letters.chunk_by(|_, next| next.gap != LetterGap::Wide) {
            let most = if word[0].kind == LetterKind::Unspaced { UNSPACED_LETTERS } else { *PIECE_LETTERS.end() };
            for (at, first) in word.iter().enumerate() {
                let least = if first.start == MatchStart::No { *PIECE_LETTERS.start() } else { 1 };
                if at + least > word.len() {
                    continue;
                }
                let mut piece = 0_u128;
                for (before, letter) in word[at..].iter().take(most).enumerate() {
                    piece = (piece << LETTER_BITS) | u128::from(letter.c);
                    if before + 1 >= least {
                        tokens.push(self.token(piece));
                    }
                }
            }
        }
    }
}

/// What a search asks of signatures. Users are the numbers by which the vault knows them.
#[derive(Default)]
pub(super) struct SignatureProbe {
    pub(super) tokens: Vec<TermTokens>,
    /// `None` for the app's backend, which reads all messages.
    pub(super) reader: Option<u64>,
    pub(super) from: Option<u64>,
    pub(super) only_files: bool,
    pub(super) only_mentions: bool,
    pub(super) now_ms: u64,
}

#[derive(Serialize, Deserialize)]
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
    /// It mentions somebody, or is a reply.
    has_addressee: bool,
}

/// Limits of a message that not all members can read, or not for ever.
#[derive(Serialize, Deserialize)]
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
#[derive(Serialize, Deserialize)]
pub(super) struct SignatureBlock {
    pub(super) first_seq: u64,
    pub(super) last_seq: u64,
    /// The lowest time of its events, and the time of the last one.
    pub(super) oldest_ms: u64,
    pub(super) newest_ms: u64,
    /// The tokens of all messages without a restriction.
    #[serde(skip)]
    common_filter: Zeroizing<Box<[u8]>>,
    /// The filters of the messages, one behind the other.
    #[serde(skip)]
    filters: Zeroizing<Box<[u8]>>,
    /// The newest first.
    messages: Box<[MessageSignature]>,
    authors: Box<[u64]>,
    /// A bit for each of `messages` that has a restriction, and these in the same order.
    restricted: u64,
    restrictions: Box<[MessageRestriction]>,
    /// The sum of the seqs of its messages' last edits. Every further edit raises it.
    edit_sum: u64,
    #[serde(skip)]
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
        let mut tokens = Vec::new();
        let mut messages = Vec::with_capacity(events.len());
        let mut edit_sum = 0;
        let mut names: Vec<&UserId> = Vec::new();
        let mut authors = Vec::new();
        let mut restricted = 0;
        let mut restrictions = Vec::new();
        for event in events.iter().rev() {
            time_ms = time_ms.min(event.time_ms);
            let Some(message) = searchable(event) else { continue };
            message.texts.iter().for_each(|(_, text)| key.add_text(text, &mut tokens));
            let author = names.iter().position(|known| *known == message.from).unwrap_or(names.len());
            if author == names.len() {
                names.push(message.from);
                authors.push(number_of(message.from));
            }
            let from = authors[author];
            if message.only_to.is_empty() && message.expires_ms.is_none() {
                common_tokens.extend_from_slice(&tokens);
            } else {
                let author = (!message.only_to.is_empty()).then_some(from);
                let readers = message.only_to.iter().map(&number_of).chain(author).collect();
                restrictions.push(MessageRestriction { readers, expires_ms: message.expires_ms });
                restricted |= 1 << messages.len();
            }
            OF_MESSAGE.append(&mut tokens, &mut filters);
            edit_sum += message.edited_seq.unwrap_or(0);
            messages.push(MessageSignature {
                time_ms,
                filter_end: filters.len() as u32,
                offset: (event.seq - first_seq) as u8,
                author: author as u8,
                has_file: message.has_file,
                has_addressee: !message.mentions.is_empty() || message.reply_to.is_some(),
            });
        }
        let mut common_filter = Zeroizing::new(Vec::new());
        OF_BLOCK.append(&mut common_tokens, &mut common_filter);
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
            edit_sum,
            used_ms: AtomicU64::new(0),
        })
    }

    /// The filters, each behind its length, and then the other fields. Serde would copy the filters byte by byte.
    pub(super) fn to_bytes(&self) -> Zeroizing<Vec<u8>> {
        let fields = codec::encode(Kind::Engine, self).expect("a block has few messages");
        let lengths = [self.common_filter.len(), self.filters.len()].map(|length| (length as u32).to_be_bytes());
        let parts = [&lengths[0][..], &self.common_filter[..], &lengths[1][..], &self.filters[..], &fields[..]];
        Zeroizing::new(parts.concat())
    }

    pub(super) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (length, rest) = bytes.split_first_chunk::<4>()?;
        let (common_filter, rest) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
        let (length, rest) = rest.split_first_chunk::<4>()?;
        let (filters, fields) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
        let block: Self = codec::decode(Kind::Engine, fields).ok()?;
        Some(Self {
            common_filter: Zeroizing::new(common_filter.into()),
            filters: Zeroizing::new(filters.into()),
            ..block
        })
    }

    /// Returns false if one of its messages was edited or recalled, or has expired, since it was built.
    pub(super) fn agrees_with(&self, annotations: &BTreeMap<u64, Annotation>) -> bool {
        let mut edit_sum = 0;
        for (seq, annotation) in annotations.range(self.first_seq..=self.last_seq) {
            if self.messages.iter().any(|message| self.first_seq + u64::from(message.offset) == *seq) {
                if annotation.recalled.is_some() {
                    return false;
                }
                edit_sum += annotation.edits.last().map_or(0, |edit| edit.seq);
            }
        }
        edit_sum == self.edit_sum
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
                && (message.has_addressee || !probe.only_mentions)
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
