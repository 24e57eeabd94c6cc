//! The search as the manual describes it, written without the service's code: it compares every message.

use chat::text::is_emoji;
use chat::wire::{Body, EventContent, MessageQuery, WireEvent};
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

/// Letters that are typed as others.
const ALIKE: [(char, &str); 14] = [
    ('ß', "ss"),
    ('æ', "ae"),
    ('œ', "oe"),
    ('ø', "o"),
    ('ł', "l"),
    ('đ', "d"),
    ('ð', "d"),
    ('ı', "i"),
    ('ς', "σ"),
    ('ٱ', "ا"),
    ('ة', "ه"),
    ('ى', "ي"),
    ('ی', "ي"),
    ('ک', "ك"),
];
const ARTICLES: [&str; 6] = ["ال", "وال", "بال", "فال", "كال", "لل"];

/// A query, with its terms as the test has made them.
pub(super) struct Question {
    pub(super) query: MessageQuery,
    /// Each with true if it is in quotation marks.
    pub(super) terms: Vec<(String, bool)>,
}

/// The readable messages of one user, the newest first, with their plain texts.
pub(super) struct Transcript(Vec<(WireEvent, String)>);

impl Transcript {
    pub(super) fn of(mut history: Vec<WireEvent>) -> Self {
        history.sort_by_key(|event| std::cmp::Reverse((event.time_ms, event.conversation.clone(), event.seq)));
        let with_text = |event: WireEvent| match &event.content {
            EventContent::Message { body: Some(Body::Text { text }), burn: false, .. } => {
                let text = plain(text);
                Some((event, text))
            }
            _ => None,
        };
        Self(history.into_iter().filter_map(with_text).collect())
    }

    pub(super) fn answer(&self, Question { query, terms }: &Question, limit: usize) -> Vec<&WireEvent> {
        let terms = terms.iter().map(|(term, is_whole)| (plain(term), *is_whole));
        let terms: Vec<_> = terms.filter(|(term, _)| !term.is_empty()).collect();
        let is_hit = |(event, text): &&(WireEvent, String)| {
            let EventContent::Message { from, .. } = &event.content else { return false };
            !terms.is_empty()
                && query.conversation.as_ref().is_none_or(|only| *only == event.conversation)
                && query.from.as_ref().is_none_or(|only| only == from)
                && query.since_ms.is_none_or(|since_ms| event.time_ms >= since_ms)
                && query.before_ms.is_none_or(|before_ms| event.time_ms < before_ms)
                && terms.iter().all(|(term, is_whole)| has(text, term, *is_whole))
        };
        self.0.iter().filter(is_hit).map(|(event, _)| event).take(limit).collect()
    }
}

pub(super) fn is_written_without_blanks(c: char) -> bool {
    let is_letter = c.is_alphanumeric() || is_combining_mark(c);
    is_emoji(c) || is_letter && matches!(u32::from(c), 0xe00..=0xe7f | 0x3005..=0x30ff | 0x3400..=0x9fff)
}

/// Small letters without accents, with one blank between words.
fn plain(text: &str) -> String {
    let is_optional = |c: char| match u32::from(c) {
        0x300..=0x36f | 0x640 | 0xad | 0x200b..=0x200f | 0x202a..=0x202e | 0x2060..=0x2069 | 0xfe0f | 0xfeff => true,
        0x591..=0x6ff => is_combining_mark(c),
        _ => false,
    };
    let bare: String = text.nfkd().flat_map(char::to_lowercase).filter(|c| !is_optional(*c)).nfc().collect();
    let mut bare = ALIKE.iter().fold(bare, |text, (letter, typed)| text.replace(*letter, typed));
    for (arabic, digit) in ('٠'..='٩').zip(0..).chain(('۰'..='۹').zip(0..)) {
        bare = bare.replace(arabic, &u8::to_string(&digit));
    }
    let mut spaced = String::new();
    for c in bare.chars() {
        if spaced.ends_with(|last| is_written_without_blanks(last) != is_written_without_blanks(c)) {
            spaced.push(' ');
        }
        spaced.push(if c.is_alphanumeric() || is_combining_mark(c) || is_emoji(c) { c } else { ' ' });
    }
    spaced.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn has(text: &str, term: &str, is_whole: bool) -> bool {
    let is_at = |at: usize| {
        let Some(behind) = text[at..].strip_prefix(term) else { return false };
        // The letters of the same word before the term.
        let before = text[..at].rsplit(' ').next().unwrap_or_default();
        let begins_word = before.is_empty() || term.starts_with(is_written_without_blanks);
        if is_whole {
            return begins_word
                && (behind.is_empty() || behind.starts_with(' ') || term.ends_with(is_written_without_blanks));
        }
        let is_digit = |c: char| c.is_ascii_digit();
        let rest_of_word = text[at..].split(' ').next().unwrap_or_default();
        begins_word
            || term.starts_with(is_digit) && !before.ends_with(is_digit)
            || ARTICLES.contains(&before) && rest_of_word.chars().count() >= 2
    };
    text.contains(term) && text.char_indices().any(|(at, _)| is_at(at))
}
