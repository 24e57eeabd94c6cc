//! One way to write a term of a search, and how it is compared with a text.

use node_base::fold::{FoldedLetter, LetterGap, LetterKind, MatchStart, spellings};
use unicode_normalization::char::is_combining_mark;

/// A word of this many letters is also found inside another one. Shorter ones are there too often by chance.
pub(super) const INNER_LETTERS: usize = 6;
/// A number of this many letters and digits is the same however they are grouped. But 1.5 is not 15.
const NUMBER_LETTERS: usize = 5;

/// Where in a word of the text a match can begin or end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum MatchEdge {
    Word,
    Part,
    Anywhere,
}

impl MatchEdge {
    fn is_before(self, letter: &FoldedLetter) -> bool {
        match self {
            Self::Word => letter.start == MatchStart::Word,
            Self::Part => letter.start != MatchStart::No,
            Self::Anywhere => true,
        }
    }
}

/// Letters that have to follow each other, with a gap wherever they have one.
#[derive(Debug)]
pub(super) struct TermPattern {
    /// Never empty.
    letters: Vec<FoldedLetter>,
    begins: MatchEdge,
    ends: MatchEdge,
    /// The widest gap that the text may have where the pattern has none.
    bridges: LetterGap,
}

impl TermPattern {
    /// The spellings of a word, or of a phrase that is still being typed.
    pub(super) fn of_word(text: &str) -> Vec<Self> {
        let end = text.encode_utf16().count() as u32;
        let pattern = |mut letters: Vec<FoldedLetter>| {
            // The sign of `+49` or `#general` is often left out.
            let signs = letters.iter().position(|letter| letter.kind != LetterKind::Sign).unwrap_or(0);
            letters.drain(..signs);
            let is_complete = letters.last()?.range[1] < end;
            Some(Self::new(letters, if is_complete { MatchEdge::Part } else { MatchEdge::Anywhere }))
        };
        spellings(text).into_iter().filter_map(pattern).collect()
    }

    /// The spellings of whole words between quotation marks.
    pub(super) fn of_phrase(text: &str) -> Vec<Self> {
        let whole =
            |pattern| Self { begins: MatchEdge::Word, ends: MatchEdge::Word, bridges: LetterGap::None, ..pattern };
        Self::of_word(text).into_iter().map(whole).collect()
    }

    fn new(letters: Vec<FoldedLetter>, ends: MatchEdge) -> Self {
        let first_word = 1 + letters[1..].iter().take_while(|letter| letter.start != MatchStart::Word).count();
        let begins = if first_word >= INNER_LETTERS { MatchEdge::Anywhere } else { MatchEdge::Part };
        let bridges = if letters.len() >= NUMBER_LETTERS { LetterGap::InNumber } else { LetterGap::InWord };
        Self { letters, begins, ends, bridges }
    }

    /// The same as one word, if people write it so: `ord4711` for `ORD-4711`.
    pub(super) fn joined(&self) -> Option<Self> {
        let mut letters = self.letters.clone();
        letters.retain(|letter| letter.kind != LetterKind::Sign);
        let widest = letters.iter().skip(1).map(|letter| letter.gap).max()?;
        for letter in &mut letters[1..] {
            letter.gap = LetterGap::None;
            letter.start = MatchStart::No;
        }
        // "I'm" is not the beginning of "image".
        let ends = if letters.len() < NUMBER_LETTERS { MatchEdge::Part } else { self.ends };
        let joined = Self::new(letters, ends);
        let keeps_end = self.letters.last()?.kind != LetterKind::Sign;
        (keeps_end && widest != LetterGap::None && widest <= joined.bridges).then_some(joined)
    }

    /// The letters, with only those starts of words and joins that every matching text has, too.
    pub(super) fn certain_letters(&self) -> Vec<FoldedLetter> {
        let mut letters = self.letters.clone();
        for (at, letter) in letters.iter_mut().enumerate() {
            if letter.gap != LetterGap::None {
                letter.gap = LetterGap::Wide;
            }
            if letter.start == MatchStart::Part || at == 0 && self.begins == MatchEdge::Anywhere {
                letter.start = MatchStart::No;
            }
        }
        letters
    }

    /// The ranges of all matches in the original.
    pub(super) fn find(&self, text: &[FoldedLetter]) -> impl Iterator<Item = [u32; 2]> {
        let first = self.letters[0].c;
        let starts =
            text.iter().enumerate().filter(move |(_, letter)| letter.c == first && self.begins.is_before(letter));
        starts.filter_map(move |(at, letter)| Some([letter.range[0], self.end_of_match(&text[at..])?]))
    }

    /// The text begins with the first letter.
    fn end_of_match(&self, text: &[FoldedLetter]) -> Option<u32> {
        /// No script stacks more signs on one letter.
        const SIGNS: usize = 4;
        let mut rest = text.iter();
        let mut last = rest.next()?;
        for wanted in &self.letters[1..] {
            let is_sign = wanted.kind == LetterKind::Sign;
            let found = rest.find(|found| is_sign || found.kind != LetterKind::Sign)?;
            let fits = match wanted.gap {
                // A unit is written with and without a blank.
                LetterGap::None => found.gap <= self.bridges || is_sign && last.c.is_ascii_digit(),
                _ => found.gap != LetterGap::None || is_sign,
            };
            if found.c != wanted.c || !fits {
                return None;
            }
            last = found;
        }
        let is_end = rest.as_slice().first().is_none_or(|next| self.ends.is_before(next));
        // A mark must not separate a letter from its vowel and tone signs.
        let signs = rest.take(SIGNS).take_while(|next| next.gap == LetterGap::None && is_combining_mark(next.c));
        is_end.then(|| signs.last().unwrap_or(last).range[1])
    }
}
