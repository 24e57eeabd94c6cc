//! Searches in conversations that are lists in memory.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use chat::ids::{AppId, ClientMsgId, ConversationId, GroupId, ShardId, UserId};
use chat::ledger::Subject;
use chat::state::record::{Annotation, Deleted, Edit, Recall};
use chat::wire::{Body, EventContent, WireEvent};
use uuid::Uuid;

use super::cache::{ConversationBlocks, SignatureCache};
use super::core::{MessageScan, MessageSource, ReadableRange, ScanRequest};
use super::page::{HitPosition, ScannedPage};
use super::signature::{SignatureBlock, SignatureKey, SignatureProbe, span_of};
use super::stored::select;
use super::terms::SearchTerms;
use crate::messaging::history::HistoryError;

const NOW_MS: u64 = 1_000_000;
const APP_NUMBER: u64 = 7;

fn app() -> AppId {
    AppId::new("main").unwrap()
}

fn user(name: &str) -> UserId {
    UserId::new(name).unwrap()
}

fn group(number: u64) -> ConversationId {
    ConversationId::Group(GroupId(Uuid::from_u128(number.into())))
}

pub(super) fn message(seq: u64, time_ms: u64, from: &str, text: &str) -> WireEvent {
    let content = EventContent::message(user(from), ClientMsgId(Uuid::nil()), Body::Text { text: text.to_owned() });
    WireEvent { conversation: group(0), seq, time_ms, content }
}

fn request(text: &str) -> ScanRequest {
    ScanRequest {
        app: app(),
        user: Some(user("ann")),
        text: text.to_owned(),
        from: None,
        since_ms: 0,
        before_ms: u64::MAX,
        only_files: false,
        only_mentions: false,
        is_named: false,
        cursor: None,
        limit: 7,
    }
}

struct Chats {
    events: BTreeMap<ConversationId, Vec<WireEvent>>,
    /// The user joined all conversations with this event.
    first_seq: u64,
    cache: SignatureCache,
    key: Arc<SignatureKey>,
    /// The number of events that were read for signatures, and the seqs of the candidates.
    read: Cell<usize>,
    candidates: RefCell<Vec<u64>>,
    /// The blocks of the first conversation that were stored, and those that the last start found.
    stored: RefCell<Vec<Vec<u8>>>,
    found_at_start: Vec<Vec<u8>>,
    annotations: BTreeMap<u64, Annotation>,
}

impl MessageSource for Chats {
    fn events(&self, conversation: &ConversationId, seqs: RangeInclusive<u64>) -> Result<Vec<WireEvent>, HistoryError> {
        let events = self.events[conversation][*seqs.start() as usize - 1..*seqs.end() as usize].to_vec();
        self.read.set(self.read.get() + events.len());
        Ok(events)
    }

    fn shown(&self, range: &ReadableRange, seq: u64) -> Result<Option<WireEvent>, HistoryError> {
        self.candidates.borrow_mut().push(seq);
        Ok(Some(self.events[&range.conversation][seq as usize - 1].clone()))
    }

    fn has_role(&self, _: &ConversationId, _: &UserId, _: &str) -> Result<bool, HistoryError> {
        Ok(false)
    }

    fn number_of(&self, user: &UserId) -> u64 {
        user.as_str().bytes().fold(0, |number, byte| number * 256 + u64::from(byte))
    }

    fn load(&self, _: &ConversationId, span: u64) -> Result<Vec<SignatureBlock>, HistoryError> {
        let blocks = self.found_at_start.iter().map(|bytes| SignatureBlock::from_bytes(bytes).unwrap());
        let of_span = blocks.filter(|block| span_of(block.first_seq) == span).collect();
        Ok(select(of_span, self.first_seq, &self.annotations).into_values().collect())
    }

    fn store(&self, conversation: &ConversationId, block: &SignatureBlock) {
        assert_eq!(span_of(block.first_seq), span_of(block.last_seq));
        if *conversation == group(0) {
            self.stored.borrow_mut().push(block.to_bytes().to_vec());
        }
    }
}

impl Chats {
    fn new(cache_bytes: usize) -> Self {
        Self {
            events: BTreeMap::new(),
            first_seq: 1,
            cache: SignatureCache::new(cache_bytes),
            key: Arc::default(),
            read: Cell::default(),
            candidates: RefCell::default(),
            stored: RefCell::default(),
            found_at_start: Vec::new(),
            annotations: BTreeMap::new(),
        }
    }

    fn say(&mut self, conversation: u64, time_ms: u64, from: &str, text: &str) -> &mut EventContent {
        let events = self.events.entry(group(conversation)).or_default();
        let event = message(events.len() as u64 + 1, time_ms, from, text);
        events.push(WireEvent { conversation: group(conversation), ..event });
        &mut events.last_mut().unwrap().content
    }

    fn blocks(&self, conversation: &ConversationId) -> Arc<ConversationBlocks> {
        self.cache.blocks_of((app(), conversation.clone()), ShardId(1), APP_NUMBER)
    }

    /// The answer of a node that has the conversations which `is_here`, and time for one step if it `is_slow`.
    fn page(&self, request: &ScanRequest, is_slow: bool, is_here: impl Fn(&ConversationId) -> bool) -> ScannedPage {
        let ranges = self.events.iter().filter(|(id, _)| is_here(id)).map(|(id, events)| ReadableRange {
            conversation: id.clone(),
            first_seq: self.first_seq,
            head: events.len() as u64,
            deleted: Deleted::default(),
            blocks: self.blocks(id),
        });
        MessageScan::new(self, &self.cache, &self.key, request, NOW_MS).run(ranges.collect(), || is_slow).unwrap()
    }

    /// The hits and the cursors of all pages. The first conversation is on one node, and the others are on another.
    fn search(&self, mut request: ScanRequest, is_slow: bool) -> (Vec<HitPosition>, Vec<HitPosition>) {
        let mut hits = Vec::new();
        let mut cursors = Vec::new();
        loop {
            let pages = [true, false].map(|is_first| self.page(&request, is_slow, |id| (*id == group(0)) == is_first));
            let page = ScannedPage::merge(pages.into(), request.limit);
            assert!(page.hits.len() <= request.limit && cursors.len() < 10_000);
            hits.extend(page.hits.into_iter().map(|hit| hit.position));
            let Some(rest) = page.rest else { return (hits, cursors) };
            cursors.push(rest.clone());
            request.cursor = Some(rest);
        }
    }

    fn seqs(&self, text: &str) -> Vec<u64> {
        self.search(request(text), false).0.into_iter().map(|position| position.seq).collect()
    }
}

#[test]
fn pages_have_every_match_once_however_often_the_search_pauses() {
    for (cache_bytes, is_slow) in [(usize::MAX, false), (usize::MAX, true), (6_000, false)] {
        let mut chats = Chats::new(cache_bytes);
        let mut expected = Vec::new();
        for number in 0..900 {
            // Messages of different conversations have the same time.
            let time_ms = number / 4;
            let is_match = number % 7 == 0;
            chats.say(number % 3, time_ms, "bob", &format!("{} {number}", if is_match { "price" } else { "prize" }));
            if is_match && (10..200).contains(&time_ms) {
                expected.push(HitPosition { time_ms, conversation: group(number % 3), seq: number / 3 + 1 });
            }
        }
        expected.sort_by(|one, other| other.cmp(one));
        let (hits, cursors) = chats.search(ScanRequest { since_ms: 10, before_ms: 200, ..request("pric") }, is_slow);
        assert_eq!(hits, expected);
        assert!(cursors.is_sorted_by(|one, next| one >= next));
        assert!(chats.cache.bytes() <= cache_bytes);
    }
}

#[test]
fn an_old_page_is_found_without_reading_the_newer_messages() {
    let mut chats = Chats::new(usize::MAX);
    for time_ms in 1..=5_000 {
        chats.say(0, time_ms, "bob", "tea");
    }
    let old = ScanRequest { before_ms: 1_000, ..request("tea") };
    let first_seq = || chats.page(&old, false, |_| true).hits[0].position.seq;
    assert_eq!(first_seq(), 999);
    assert!(chats.read.take() < 150);
    assert_eq!((first_seq(), chats.read.take()), (999, 0));
}

#[test]
fn a_message_from_a_wrong_clock_is_found_at_its_place() {
    let mut chats = Chats::new(usize::MAX);
    for seq in 1..=200 {
        chats.say(0, if (90..130).contains(&seq) { 1_000 * NOW_MS } else { seq }, "bob", "tea");
    }
    assert_eq!(chats.seqs("tea"), (1..=200).rev().collect::<Vec<u64>>());
}

#[test]
fn words_that_the_user_may_not_read_change_neither_a_cursor_nor_the_work() {
    let key = Arc::<SignatureKey>::default();
    let outcome = |hidden: &str| {
        let mut chats = Chats { key: key.clone(), ..Chats::new(usize::MAX) };
        for seq in 1..=300 {
            let is_hidden = seq < 20 || seq % 10 < 3;
            let text = if is_hidden { hidden.to_owned() } else { format!("secre{seq}") };
            if let EventContent::Message { only_to, expires_ms, burn, .. } = chats.say(0, seq, "bob", &text) {
                match seq % 10 {
                    0 => only_to.push(user("eve")),
                    1 => *expires_ms = Some(NOW_MS),
                    2 => *burn = true,
                    _ => {}
                }
            }
        }
        // A member who has always been there has searched before.
        chats.seqs("other");
        chats.candidates.take();
        chats.first_seq = 20;
        let (hits, cursors) = chats.search(request("secret"), true);
        assert!(hits.is_empty());
        (cursors, chats.candidates.take())
    };
    assert_eq!(outcome("secret"), outcome("public"));
}

#[test]
fn after_an_erasure_her_words_pass_the_signatures_no_more_often_than_unused_ones() {
    let mut chats = Chats::new(usize::MAX);
    let word = |kind: u64, number: u64| format!("{:x}", (2 * number + kind + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15));
    for number in 0..1_000 {
        chats.say(0, number, "wren", &word(0, number));
        chats.say(number % 2, number, "bob", "an answer");
    }
    let passing = |chats: &Chats, kind: u64| {
        let blocks = chats.blocks(&group(0));
        let all: Vec<_> =
            std::iter::successors(blocks.up_to(u64::MAX), |last| blocks.up_to(last.first_seq - 1)).collect();
        let passes = |number: &u64| {
            let tokens = chats.key.tokens_of_terms(&SearchTerms::parse(&word(kind, *number)));
            let probe = SignatureProbe { tokens, ..SignatureProbe::default() };
            all.iter().any(|block| block.newest_candidate(1..=u64::MAX, &probe, |_, _| true).is_some())
        };
        (0..1_000_u64).filter(passes).count()
    };
    chats.seqs("other");
    assert_eq!((passing(&chats, 0), passing(&chats, 1)), (1_000, 0));

    let wren = Subject { app: APP_NUMBER, user: Some(chats.number_of(&user("wren"))) };
    for event in chats.events.values_mut().flatten() {
        if let EventContent::Message { from, body, .. } = &mut event.content
            && *from == user("wren")
        {
            *body = None;
        }
    }
    chats.cache.forget_subjects(&[wren]);
    assert_eq!((passing(&chats, 0), passing(&chats, 1)), (0, 0));
    assert!(chats.blocks(&group(1)).up_to(1).is_some(), "blocks without her stay");
    chats.seqs("other");
    assert_eq!((passing(&chats, 0), passing(&chats, 1)), (0, 0), "also when they are built again");

    chats.cache.forget_subjects(&[Subject { app: APP_NUMBER, user: None }]);
    assert_eq!(chats.cache.bytes(), 0);
}

#[test]
fn a_change_drops_its_block_and_one_that_is_being_built() {
    let mut chats = Chats::new(usize::MAX);
    for time_ms in 1..=200 {
        chats.say(0, time_ms, "bob", "tea");
    }
    assert!(chats.seqs("coffee").is_empty());
    let blocks = chats.blocks(&group(0));
    let version = blocks.version();
    let outdated = SignatureBlock::build(&chats.key, &chats.events[&group(0)][..64], |_| 0).unwrap();
    chats.events.get_mut(&group(0)).unwrap()[4] = message(5, 5, "bob", "coffee");
    chats.cache.forget_message(&(app(), group(0)), 5);
    blocks.keep(Arc::new(outdated), version);
    chats.read.take();
    assert_eq!((chats.seqs("coffee"), chats.read.take()), (vec![5], 64));

    blocks.forget_before(2);
    assert!(blocks.up_to(64).is_none() && blocks.up_to(65).is_some());
    chats.cache.forget_unused(NOW_MS);
    assert!(blocks.up_to(200).is_some());
    chats.cache.forget_unused(NOW_MS + 1);
    assert!(blocks.up_to(200).is_none());
}

#[test]
fn a_conversation_that_grows_between_all_searches_gets_large_blocks() {
    let mut chats = Chats::new(usize::MAX);
    for seq in 1..=640 {
        chats.say(0, seq, "bob", "tea");
        assert!(chats.seqs("coffee").is_empty());
    }
    let blocks = chats.blocks(&group(0));
    let count = std::iter::successors(blocks.up_to(640), |last| blocks.up_to(last.first_seq - 1)).count();
    assert!(count < 30 && chats.read.get() < 640 * 10, "{count} blocks, {} reads", chats.read.get());
}

#[test]
fn messages_before_imported_older_ones_are_found_by_their_own_times() {
    let mut chats = Chats::new(1 << 20);
    for number in 0..100 {
        chats.say(1, 9_000 + number, "ann", "new word");
    }
    for number in 0..100 {
        chats.say(1, 1_000 + number, "bob", "old word");
    }
    let seqs = |since_ms, before_ms| {
        let request = ScanRequest { since_ms, before_ms, limit: 2, ..request("word") };
        let conversation = group(1);
        let blocks = chats.blocks(&conversation);
        let whole = ReadableRange { conversation, first_seq: 1, head: 200, deleted: Deleted::default(), blocks };
        let scan = MessageScan::new(&chats, &chats.cache, &chats.key, &request, NOW_MS);
        chats.candidates.borrow_mut().clear();
        scan.run(whole.split_at([101].into_iter()), || false).unwrap();
        chats.candidates.borrow().clone()
    };
    assert_eq!(seqs(0, u64::MAX), [100, 99]);
    assert_eq!(seqs(0, 1_050), [150, 149]);
    assert_eq!(seqs(9_000, 9_010), [10, 9]);
}

#[test]
fn after_a_restart_only_the_blocks_with_a_change_are_built_again() {
    let mut chats = Chats::new(usize::MAX);
    for time_ms in 1..=4_300 {
        chats.say(0, time_ms, "bob", "tea");
    }
    let after_restart = |chats: &mut Chats, text: &str| {
        chats.cache = SignatureCache::new(usize::MAX);
        chats.found_at_start = chats.stored.get_mut().clone();
        (chats.seqs(text), chats.read.take())
    };
    assert_eq!(after_restart(&mut chats, "coffee"), (vec![], 4_300));
    chats.annotations.entry(900).or_default().pinned = true;
    assert_eq!(after_restart(&mut chats, "coffee"), (vec![], 0));

    for (seq, text) in [(4_301, "coffee"), (4_302, "water")] {
        let mut edited = message(100, 100, "bob", text);
        if let EventContent::Message { edited_seq, .. } = &mut edited.content {
            *edited_seq = Some(seq);
        }
        chats.events.get_mut(&group(0)).unwrap()[99] = edited;
        let edit = Edit { seq, time_ms: seq, client_msg_id: ClientMsgId(Uuid::nil()) };
        chats.annotations.entry(100).or_default().edits.push(edit);
        assert_eq!(after_restart(&mut chats, text), (vec![100], 64));
        assert_eq!(after_restart(&mut chats, text), (vec![100], 0));
    }

    if let EventContent::Message { body, .. } = &mut chats.events.get_mut(&group(0)).unwrap()[99].content {
        *body = None;
    }
    chats.annotations.entry(100).or_default().recalled = Some(Recall { seq: 4_303, by: user("bob"), expired: false });
    assert_eq!(after_restart(&mut chats, "water"), (vec![], 64));
    // Retention takes a part of the block that ends with event 63.
    chats.first_seq = 54;
    assert_eq!(after_restart(&mut chats, "water"), (vec![], 10));
    assert_eq!(after_restart(&mut chats, "water"), (vec![], 0));
}
