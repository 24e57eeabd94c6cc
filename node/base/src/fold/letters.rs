//! Brings a text into the form in which searches compare it: small letters without accents, each with its place.

use chat::text::is_emoji;
use deunicode::deunicode_char;
use icu_properties::props::{DefaultIgnorableCodePoint, GeneralCategory, LineBreak, Script};
use icu_properties::{CodePointMapData, CodePointSetData};
use unicode_normalization::char::{canonical_combining_class, compose, decompose_compatible, is_combining_mark};

/// Unicode counts some of these as letters or accents, but people type one for the other.
pub(super) const APOSTROPHES: [char; 9] = ['\'', '`', '´', '‘', '’', '\u{2b9}', '\u{2bb}', '\u{2bc}', '\u{5f3}'];
const DIAERESIS: char = '\u{308}';
/// Short words that are written as a part of the next one. A word has at most one of each row, in this order.
const PREFIXES: [&[&str]; 4] = [
    // Arabic "and" and "so", and Hebrew "and".
    &["\u{648}", "\u{641}", "\u{5d5}"],
    // Hebrew "when" and "that".
    &["\u{5db}\u{5e9}", "\u{5e9}"],
    // Arabic "for the", "for", "with" and "like", and Hebrew "in", "like", "for" and "from".
    &["\u{644}\u{644}", "\u{644}", "\u{628}", "\u{643}", "\u{5d1}", "\u{5db}", "\u{5dc}", "\u{5de}"],
    // The articles.
    &["\u{627}\u{644}", "\u{5d4}"],
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LetterKind {
    /// A digit, or a letter of a script with blanks between its words.
    Spaced,
    /// An emoji, or a letter of a script without such blanks.
    Unspaced,
    /// A sign with a meaning of its own, such as `+` or `€`. For the letters around it, it is a part of their gap.
    Sign,
}

/// The blanks and the punctuation before a letter. The wider the gap, the less likely people leave it out.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum LetterGap {
    None,
    /// One hyphen, apostrophe, dot or underscore, as in `e-mail`, or the separator in `1.299`. No other gap
    /// between two digits is one.
    InWord,
    /// Any other gap beside a digit, as in `5550 1234`.
    InNumber,
    Wide,
}

/// What begins at a letter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MatchStart {
    No,
    /// A word. In scripts without blanks, every letter may begin one.
    Word,
    /// A part of a word: digits behind letters or leading zeros, another script, or an Arabic or Hebrew word behind a prefix.
    Part,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FoldedLetter {
    pub c: char,
    pub kind: LetterKind,
    pub gap: LetterGap,
    pub start: MatchStart,
    /// Its start and its end in the original, in UTF-16 code units.
    pub range: [u32; 2],
}

/// The letters of a text. A text with umlauts has a second spelling: "Köln" is `koln` and `koeln`.
pub fn spellings(text: &str) -> Vec<Vec<FoldedLetter>> {
    let plain = TextFolder::fold(text, false);
    if plain.has_umlaut { vec![plain.letters, TextFolder::fold(text, true).letters] } else { vec![plain.letters] }
}

struct TextFolder {
    letters: Vec<FoldedLetter>,
    /// The last letter that is no sign, and what has followed it.
    last: Option<FoldedLetter>,
    gap: LetterGap,
    /// The place of the character that is being folded.
    range: [u32; 2],
    writes_umlauts_out: bool,
    has_umlaut: bool,
    /// The last digit and all before it in its number are zeros.
    has_only_zeros: bool,
    /// The indexes of single digits before what may separate thousands.
    thousands: Vec<usize>,
}

impl TextFolder {
    fn fold(text: &str, writes_umlauts_out: bool) -> Self {
        let letters = Vec::with_capacity(text.len());
        let mut folder = Self {
            letters,
            last: None,
            gap: LetterGap::None,
            range: [0, 0],
            writes_umlauts_out,
            has_umlaut: false,
            has_only_zeros: false,
            thousands: Vec::new(),
        };
        for c in text.chars() {
            folder.range = [folder.range[1], folder.range[1] + c.len_utf16() as u32];
            if c.is_ascii_lowercase()
                && folder.gap == LetterGap::None
                && let Some(last) = &mut folder.last
                && last.c.is_ascii()
            {
                // Most letters only continue a word.
                *last = FoldedLetter {
                    c,
                    kind: last.kind,
                    gap: LetterGap::None,
                    start: MatchStart::No,
                    range: folder.range,
                };
                folder.letters.push(*last);
            } else if c.is_ascii() {
                folder.push(c.to_ascii_lowercase());
            } else if APOSTROPHES.contains(&c) {
                folder.push('\'');
            } else {
                decompose_compatible(c, |part| part.to_lowercase().for_each(|small| folder.push_plain(small)));
            }
        }
        for at in &folder.thousands {
            join_thousands(&mut folder.letters[*at..]);
        }
        if !text.is_ascii() {
            let words = folder.letters.chunk_by_mut(|_, next| next.start != MatchStart::Word);
            words.filter(|word| matches!(script(word[0].c), Script::Arabic | Script::Hebrew)).for_each(mark_stems);
        }
        folder
    }

    /// Adds a small, decomposed letter in the form that people type for it.
    fn push_plain(&mut self, c: char) {
        let is_ignored = is_ignored(c);
        // Hangul syllables and voiced kana are put together again: their parts would match other letters.
        if let Some(last) = self.letters.last_mut().filter(|_| self.gap == LetterGap::None)
            && let Some(whole) = if is_ignored { Some(last.c) } else { compose(last.c, c) }
        {
            last.c = whole;
            last.range[1] = self.range[1];
            if c == DIAERESIS && matches!(whole, 'a' | 'o' | 'u') {
                self.has_umlaut = true;
                if self.writes_umlauts_out {
                    self.range[0] = last.range[0];
                    self.push('e');
                }
            }
        } else if let Some(plain) = plain_latin(c) {
            plain.chars().for_each(|c| self.push(c.to_ascii_lowercase()));
        } else if !is_ignored {
            self.push(typed_as(c));
        }
    }

    fn push(&mut self, c: char) {
        let Some(kind) = kind_of(c) else {
            if matches!(c, '.' | ',' | '\'')
                && self.gap == LetterGap::None
                && self.last.is_some_and(|last| matches!(last.c, '1'..='9') && last.start != MatchStart::No)
            {
                self.thousands.push(self.letters.len() - 1);
            }
            let is_in_word = self.gap == LetterGap::None && matches!(c, '-' | '\'' | '`' | '.' | '_');
            self.gap = if is_in_word { LetterGap::InWord } else { LetterGap::Wide };
            return;
        };
        let mut letter = FoldedLetter { c, kind, gap: LetterGap::Wide, start: MatchStart::Word, range: self.range };
        if kind == LetterKind::Sign {
            if self.letters.last().is_some_and(|last| last.range[1] >= self.range[0]) {
                letter.gap = LetterGap::None;
            }
            self.gap = LetterGap::Wide;
        } else {
            // A change of the script ends a word, too.
            if let Some(last) = self.last.filter(|last| last.kind == kind) {
                (letter.gap, letter.start) = behind(last, self.gap, c);
            }
            if c.is_ascii_digit() {
                let is_leading = letter.start != MatchStart::No || self.has_only_zeros;
                self.has_only_zeros = is_leading && c == '0';
                if is_leading && c != '0' && letter.start == MatchStart::No {
                    letter.start = MatchStart::Part;
                }
            }
            self.last = Some(letter);
            self.gap = LetterGap::None;
        }
        self.letters.push(letter);
    }
}

/// Narrows the gap behind the first digit if exactly three follow. Longer numbers match across any gap.
fn join_thousands(letters: &mut [FoldedLetter]) {
    let [first, second, rest @ ..] = letters else { return };
    let further = rest.iter().take_while(|next| next.c.is_ascii_digit() && next.gap == LetterGap::None).count();
    if second.c.is_ascii_digit() && second.range[0] == first.range[1] + 1 && further == 2 {
        second.gap = LetterGap::InWord;
    }
}

/// How a letter follows another one of its kind.
fn behind(last: FoldedLetter, gap: LetterGap, c: char) -> (LetterGap, MatchStart) {
    if last.kind == LetterKind::Unspaced {
        // A flag is a pair of letters.
        let is_of_flag = |c: char| line_break(c) == LineBreak::RegionalIndicator;
        return match gap {
            LetterGap::None if is_of_flag(c) && is_of_flag(last.c) && last.start == MatchStart::Word => {
                (gap, MatchStart::No)
            }
            LetterGap::None => (gap, MatchStart::Word),
            _ => (LetterGap::Wide, MatchStart::Word),
        };
    }
    match (last.c.is_ascii_digit(), gap, c.is_ascii_digit()) {
        (false, LetterGap::None, true) => (gap, MatchStart::Part),
        (_, LetterGap::None, false) if changes_script(last.c, c) => (gap, MatchStart::Part),
        (_, LetterGap::None, _) => (gap, MatchStart::No),
        (true, _, true) | (true, LetterGap::Wide, _) | (_, LetterGap::Wide, true) => {
            (LetterGap::InNumber, MatchStart::Word)
        }
        _ => (gap, MatchStart::Word),
    }
}

/// Digits count as Latin here. Marks and letters that scripts share continue a word.
fn changes_script(last: char, next: char) -> bool {
    let [last, next] = [last, next].map(|c| if c.is_ascii() { Script::Latin } else { script(c) });
    last != next && ![last, next].iter().any(|script| matches!(*script, Script::Common | Script::Inherited))
}

/// Latin letters that Unicode does not take apart, such as `ß`, `ø` and `þ`.
fn plain_latin(c: char) -> Option<&'static str> {
    let plain = (script(c) == Script::Latin).then(|| deunicode_char(c))??;
    (!plain.is_empty() && plain.bytes().all(|byte| byte.is_ascii_alphabetic())).then_some(plain)
}

fn typed_as(c: char) -> char {
    match c {
        // Greek and Hebrew letters in their form for the end of a word. The usual form is the next character.
        'ς' | '\u{5da}' | '\u{5dd}' | '\u{5df}' | '\u{5e3}' | '\u{5e5}' => {
            char::from_u32(u32::from(c) + 1).unwrap_or(c)
        }
        // Arabic and Persian letters that keyboards and writers exchange: alef, teh marbuta, yeh and kaf.
        '\u{671}' => '\u{627}',
        '\u{629}' => '\u{647}',
        '\u{649}' | '\u{6cc}' => '\u{64a}',
        '\u{6a9}' => '\u{643}',
        // Hindi has two signs for a nasal vowel.
        '\u{901}' => '\u{902}',
        // The minus sign, and the stroke of a fraction such as ½.
        '\u{2212}' => '-',
        '\u{2044}' => '/',
        _ => match category(c) {
            GeneralCategory::DashPunctuation => '-',
            // Unicode has the digits of each script in a row from 0 to 9.
            GeneralCategory::DecimalNumber => {
                let before = ('\0'..c).rev().take_while(|c| category(*c) == GeneralCategory::DecimalNumber);
                char::from(b'0' + (before.count() % 10) as u8)
            }
            _ => c,
        },
    }
}

/// `None` for blanks and punctuation.
fn kind_of(c: char) -> Option<LetterKind> {
    use GeneralCategory::{CurrencySymbol, MathSymbol, OtherSymbol};
    match c {
        'a'..='z' | '0'..='9' => Some(LetterKind::Spaced),
        '+' | '#' | '$' | '%' | '§' => Some(LetterKind::Sign),
        _ if c.is_ascii() => None,
        _ if c.is_alphanumeric() || is_combining_mark(c) => {
            let is_unspaced = matches!(script(c), Script::Han | Script::Hiragana | Script::Katakana | Script::Bopomofo)
                || matches!(
                    line_break(c),
                    LineBreak::ComplexContext | LineBreak::Ideographic | LineBreak::ConditionalJapaneseStarter
                );
            Some(if is_unspaced { LetterKind::Unspaced } else { LetterKind::Spaced })
        }
        _ if is_emoji(c) => Some(LetterKind::Unspaced),
        _ => matches!(category(c), CurrencySymbol | MathSymbol | OtherSymbol).then_some(LetterKind::Sign),
    }
}

/// Returns true for accents, optional vowel signs and invisible characters. Vowel signs of Thai and of Indian scripts
/// tell words apart, so they stay.
fn is_ignored(c: char) -> bool {
    /// The class of the dot that Indian scripts put below a letter for a foreign sound.
    const NUKTA: u8 = 7;
    match c {
        '\u{300}'..='\u{36f}' | '\u{1ab0}'..='\u{1aff}' | '\u{1dc0}'..='\u{1dff}' | '\u{20d0}'..='\u{20ff}' => true,
        // Hebrew and Arabic.
        '\u{591}'..='\u{6ff}' => is_combining_mark(c) || matches!(c, '\u{61c}' | '\u{640}'),
        '\u{900}'..='\u{dff}' => canonical_combining_class(c) == NUKTA,
        _ => CodePointSetData::new::<DefaultIgnorableCodePoint>().contains(c),
    }
}

/// Lets a match begin behind each prefix of a word.
fn mark_stems(word: &mut [FoldedLetter]) {
    /// Fewer letters, the prefix included, are more likely a word of their own.
    const LETTERS: usize = 4;
    let mut at = 0;
    for row in PREFIXES {
        let rest = &word[at..];
        let is_next = |prefix: &&&str| prefix.chars().zip(rest).all(|(c, letter)| c == letter.c);
        if rest.len() >= LETTERS
            && let Some(prefix) = row.iter().find(is_next)
        {
            at += prefix.chars().count();
            word[at].start = MatchStart::Part;
        }
    }
}

fn category(c: char) -> GeneralCategory {
    CodePointMapData::<GeneralCategory>::new().get(c)
}

fn script(c: char) -> Script {
    CodePointMapData::<Script>::new().get(c)
}

fn line_break(c: char) -> LineBreak {
    CodePointMapData::<LineBreak>::new().get(c)
}

/// The letters, with a blank for each gap.
pub(super) fn written(letters: &[FoldedLetter]) -> String {
    let with_gap = |letter: &FoldedLetter| [(letter.gap != LetterGap::None).then_some(' '), Some(letter.c)];
    letters.iter().flat_map(with_gap).flatten().collect()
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
            ("Þór ५०९ ๕ ১ C++ 5 € メール", "thor 509 5 1 c++ 5 € メール"),
            ("?! \u{301}", ""),
        ] {
            assert_eq!(written(&spellings(text)[0]).trim(), folded, "{text}");
        }
    }
}
