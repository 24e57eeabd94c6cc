//! The search as the manual describes it, which compares every message. Of the service's code, it uses only the folding
//! and the formatting of a text.

use chat::text::is_emoji;
use chat::wire::{Body, EventContent, MessageQuery, WireEvent};
use node_base::fold::{FoldedLetter, LetterGap, LetterKind, MatchStart, spellings};
use node_base::markup::shown_text;
use unicode_normalization::char::is_combining_mark;

/// A query, with its terms as the test has made them.
pub(super) struct Question {
    pub(super) query: MessageQuery,
    /// Each with true if it is in quotation marks.
    pub(super) terms: Vec<(String, bool)>,
}

/// The readable messages of one user, the newest first, with their plain texts.
pub(super) struct Transcript(Vec<(WireEvent, Vec<Vec<FoldedLetter>>)>);

impl Transcript {
    pub(super) fn of(mut history: Vec<WireEvent>) -> Self {
        history.sort_by_key(|event| std::cmp::Reverse((event.time_ms, event.conversation.clone(), event.seq)));
        let with_text = |event: WireEvent| match &event.content {
            EventContent::Message { body: Some(Body::Text { text }), burn: false, .. } => {
                let text = [spellings(text), spellings(&shown_text(text))].concat();
                Some((event, text))
            }
            _ => None,
        };
        Self(history.into_iter().filter_map(with_text).collect())
    }

    pub(super) fn answer(&self, Question { query, terms }: &Question, limit: usize) -> Vec<&WireEvent> {
        let is_number = terms.len() > 1 && terms.iter().all(|(term, _)| term.contains(char::is_numeric));
        let mut number = forms(&query.text.replace(' ', "-"), false);
        number.retain(|form| is_number && form.is_joined);
        let terms = terms.iter().map(|(term, is_whole)| forms(term, *is_whole));
        let terms: Vec<_> = terms.filter(|forms| !forms.is_empty()).collect();
        let is_hit = |(event, text): &&(WireEvent, Vec<Vec<FoldedLetter>>)| {
            let EventContent::Message { from, .. } = &event.content else { return false };
            !terms.is_empty()
                && query.conversation.as_ref().is_none_or(|only| *only == event.conversation)
                && query.from.as_ref().is_none_or(|only| only == from)
                && query.since_ms.is_none_or(|since_ms| event.time_ms >= since_ms)
                && query.before_ms.is_none_or(|before_ms| event.time_ms < before_ms)
                && terms
                    .iter()
                    .all(|forms| forms.iter().chain(&number).any(|form| text.iter().any(|text| has(text, form))))
        };
        self.0.iter().filter(is_hit).map(|(event, _)| event).take(limit).collect()
    }
}

pub(super) fn is_written_without_blanks(c: char) -> bool {
    let is_letter = c.is_alphanumeric() || is_combining_mark(c);
    is_emoji(c) || is_letter && matches!(u32::from(c), 0xe00..=0xe7f | 0x3005..=0x30ff | 0x3400..=0x9fff)
}

/// One way to write a term.
struct TermForm {
    letters: Vec<FoldedLetter>,
    is_whole: bool,
    is_complete: bool,
    is_joined: bool,
}

fn is_sign(letter: &FoldedLetter) -> bool {
    letter.kind == LetterKind::Sign
}

fn is_optional(gap: LetterGap, letters: usize) -> bool {
    gap <= LetterGap::InWord || gap == LetterGap::InNumber && letters >= 5
}

fn forms(term: &str, is_whole: bool) -> Vec<TermForm> {
    let mut forms = Vec::new();
    for mut letters in spellings(term) {
        let Some(last) = letters.last().copied() else { continue };
        let is_complete = (last.range[1] as usize) < term.encode_utf16().count();
        let bare: Vec<_> = letters.iter().copied().filter(|letter| !is_sign(letter)).collect();
        while !bare.is_empty() && is_sign(&letters[0]) {
            letters.remove(0);
        }
        forms.push(TermForm { letters, is_whole, is_complete, is_joined: false });
        if !is_whole && !is_sign(&last) && bare[1..].iter().all(|letter| is_optional(letter.gap, bare.len())) {
            let letters = bare.iter().map(|letter| FoldedLetter { gap: LetterGap::None, ..*letter }).collect();
            forms.push(TermForm { letters, is_whole, is_complete: is_complete || bare.len() < 5, is_joined: true });
        }
    }
    forms
}

fn has(text: &[FoldedLetter], form: &TermForm) -> bool {
    let term = &form.letters;
    let goes_on = |letter: &FoldedLetter| letter.kind == LetterKind::Spaced && letter.gap == LetterGap::None;
    let is_long = term.len() >= 6 && term[1..6].iter().all(goes_on);
    let is_edge = |at: usize, is_free: bool| match text.get(at).map(|letter| letter.start) {
        None | Some(MatchStart::Word) => true,
        Some(MatchStart::Part) => !form.is_whole,
        Some(MatchStart::No) => !form.is_whole && is_free,
    };
    let is_at = |mut at: usize| {
        for wanted in &term[1..] {
            at += 1;
            while !is_sign(wanted) && text.get(at).is_some_and(is_sign) {
                at += 1;
            }
            let Some(found) = text.get(at).filter(|found| found.c == wanted.c) else { return false };
            let fits = match (wanted.gap != LetterGap::None, found.gap != LetterGap::None) {
                (true, false) => is_sign(wanted),
                (false, true) if is_sign(wanted) => text[at - 1].c.is_ascii_digit(),
                (false, true) => !form.is_whole && is_optional(found.gap, term.len()),
                _ => true,
            };
            if !fits {
                return false;
            }
        }
        is_edge(at + 1, !form.is_complete)
    };
    (0..text.len()).any(|at| text[at].c == term[0].c && is_edge(at, is_long) && is_at(at))
}
