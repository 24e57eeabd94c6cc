//! Brings texts into the form in which they are compared: small letters without accents, and one gap between words.

use chat::text::is_emoji;
use unicode_normalization::char::{compose, decompose_compatible, is_combining_mark};

/// The Arabic article, alone and behind "and", "with", "so", "like" and "for". It is written as a part of its word.
const ARTICLES: [&str; 6] = [
    "\u{627}\u{644}",
    "\u{648}\u{627}\u{644}",
    "\u{628}\u{627}\u{644}",
    "\u{641}\u{627}\u{644}",
    "\u{643}\u{627}\u{644}",
    "\u{644}\u{644}",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LetterKind {
    /// Blanks and punctuation between two words.
    Gap,
    /// A digit, or a letter of a script with blanks between its words.
    Spaced,
    /// An emoji, or a letter of a script without such blanks.
    Unspaced,
}

/// Whether a match can begin at a letter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum MatchStart {
    No,
    /// A word begins here. In scripts without blanks, every letter may begin one.
    Word,
    /// A part of a word begins here: digits behind letters, or an Arabic word behind its article.
    Part,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct FoldedLetter {
    pub(super) c: char,
    pub(super) kind: LetterKind,
    pub(super) start: MatchStart,
    /// Its start and its end in the original, in UTF-16 code units.
    pub(super) range: [u32; 2],
}

/// The result neither begins nor ends with a gap.
pub(super) fn fold(text: &str) -> Vec<FoldedLetter> {
    let mut letters = Vec::with_capacity(text.len());
    let mut end = 0;
    for c in text.chars() {
        let range = [end, end + c.len_utf16() as u32];
        end = range[1];
        if c.is_ascii() {
            push(&mut letters, c.to_ascii_lowercase(), range);
        } else {
            decompose_compatible(c, |part| {
                part.to_lowercase().for_each(|small| push_plain(&mut letters, small, range))
            });
        }
    }
    letters.pop_if(|last| last.kind == LetterKind::Gap);
    if !text.is_ascii() {
        mark_arabic_stems(&mut letters);
    }
    letters
}

/// Adds a small, decomposed letter in the form that people type for it.
fn push_plain(letters: &mut Vec<FoldedLetter>, c: char, range: [u32; 2]) {
    // Hangul syllables and voiced kana are put together again: their parts would match other letters.
    let joined = |last: char| if is_ignored(c) { Some(last) } else { compose(last, c) };
    if let Some(last) = letters.last_mut()
        && let Some(whole) = joined(last.c)
    {
        last.c = whole;
        last.range[1] = range[1];
        return;
    }
    let plain = match c {
        _ if is_ignored(c) => "",
        'ß' => "ss",
        'æ' => "ae",
        'œ' => "oe",
        'ø' => "o",
        'ł' => "l",
        'đ' | 'ð' => "d",
        'ħ' => "h",
        'ı' => "i",
        'ς' => "σ",
        // Arabic and Persian letters that keyboards and writers exchange: alef, teh marbuta, yeh and kaf.
        '\u{671}' => "\u{627}",
        '\u{629}' => "\u{647}",
        '\u{649}' | '\u{6cc}' => "\u{64a}",
        '\u{6a9}' => "\u{643}",
        // Arabic and Persian digits: the last four bits are their value.
        '\u{660}'..='\u{669}' | '\u{6f0}'..='\u{6f9}' => {
            return push(letters, char::from(b'0' + (c as u8 & 0xf)), range);
        }
        _ => return push(letters, c, range),
    };
    plain.chars().for_each(|c| push(letters, c, range));
}

fn push(letters: &mut Vec<FoldedLetter>, c: char, range: [u32; 2]) {
    let kind = kind_of(c);
    let last = letters.last().copied().filter(|last| last.kind != LetterKind::Gap);
    // A change of the script ends a word, too.
    if last.is_some_and(|last| last.kind != kind) {
        letters.push(FoldedLetter { c: ' ', kind: LetterKind::Gap, start: MatchStart::No, range });
    }
    let start = match (kind, last) {
        (LetterKind::Gap, _) => return,
        (LetterKind::Spaced, Some(last)) if last.kind == kind => {
            if c.is_ascii_digit() && !last.c.is_ascii_digit() {
                MatchStart::Part
            } else {
                MatchStart::No
            }
        }
        _ => MatchStart::Word,
    };
    letters.push(FoldedLetter { c, kind, start, range });
}

fn kind_of(c: char) -> LetterKind {
    if c.is_ascii() {
        return if c.is_ascii_alphanumeric() { LetterKind::Spaced } else { LetterKind::Gap };
    }
    if !c.is_alphanumeric() && !is_combining_mark(c) {
        return if is_emoji(c) { LetterKind::Unspaced } else { LetterKind::Gap };
    }
    match c {
        // Thai, Lao, Burmese and Khmer.
        '\u{e00}'..='\u{eff}' | '\u{1000}'..='\u{109f}' | '\u{1780}'..='\u{17ff}' => LetterKind::Unspaced,
        // Kana and bopomofo.
        '\u{3005}'..='\u{312f}' | '\u{31f0}'..='\u{31ff}' => LetterKind::Unspaced,
        // Chinese characters.
        '\u{3400}'..='\u{9fff}' | '\u{f900}'..='\u{faff}' | '\u{20000}'..='\u{3ffff}' => LetterKind::Unspaced,
        _ => LetterKind::Spaced,
    }
}

/// Returns true for accents, optional vowel signs and invisible characters. Vowel signs of Thai and of Indian scripts
/// tell words apart, so they stay.
fn is_ignored(c: char) -> bool {
    match c {
        '\u{300}'..='\u{36f}' | '\u{1ab0}'..='\u{1aff}' | '\u{1dc0}'..='\u{1dff}' | '\u{20d0}'..='\u{20ff}' => true,
        // Hebrew and Arabic.
        '\u{591}'..='\u{6ff}' => is_combining_mark(c) || matches!(c, '\u{61c}' | '\u{640}'),
        // Soft hyphens, joiners, marks of direction and selectors of variants.
        '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}' => true,
        '\u{fe00}'..='\u{fe0f}' | '\u{e0000}'..='\u{e01ef}' => true,
        _ => false,
    }
}

/// Lets a match begin behind an article, if two letters follow it.
fn mark_arabic_stems(letters: &mut [FoldedLetter]) {
    for at in 0..letters.len() {
        if letters[at].start != MatchStart::Word {
            continue;
        }
        let word = || letters[at..].iter().map(|letter| letter.c).take_while(|c| *c != ' ');
        let stem = ARTICLES.iter().find_map(|article| {
            let length = article.chars().count();
            (word().take(length).eq(article.chars()) && word().nth(length + 1).is_some()).then_some(at + length)
        });
        if let Some(stem) = stem {
            letters[stem].start = MatchStart::Part;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_folded_to_what_people_type() {
        for (text, folded) in [
            ("  Price_List (März).PDF ", "price list marz pdf"),
            ("Cafe\u{301} CAFÉ Straße İSTANBUL ıłø", "cafe cafe strasse istanbul ilo"),
            ("ＡＢＣ－１２３ ﬁn", "abc 123 fin"),
            ("soft\u{ad}ware", "software"),
            ("ΟΔΌΣ οδός Ёж", "οδοσ οδοσ еж"),
            ("订单A17，好👍\u{fe0f}", "订单 a17 好👍"),
            ("ｶﾞｲﾄﾞ 한국", "ガイド 한국"),
            ("\u{623}\u{64e}\u{62d}\u{640}\u{645}\u{62f} \u{664}\u{6f7}", "\u{627}\u{62d}\u{645}\u{62f} 47"),
            ("?! \u{301}", ""),
        ] {
            assert_eq!(fold(text).iter().map(|letter| letter.c).collect::<String>(), folded, "{text}");
        }
    }
}
