//! Parses the text of a search, and finds its terms in the texts of a message.

use std::collections::BTreeMap;

use chat::limits;
use unicode_normalization::char::is_combining_mark;

use super::fold::{FoldedLetter, LetterKind, MatchStart, fold};

/// Any of these begins a phrase, and the next one ends it.
const QUOTATION_MARKS: [char; 9] = ['"', '“', '”', '„', '«', '»', '「', '」', '＂'];
/// Chinese and Japanese keyboards write these where others write a comma and a blank.
const WIDE_SEPARATORS: [char; 4] = ['，', '、', '。', '；'];

/// Words that have to follow each other. Without quotation marks, these are the parts of one word such as `A-4711`.
#[derive(Debug)]
struct SearchTerm {
    /// Never empty.
    letters: Vec<FoldedLetter>,
    /// The term is between quotation marks, so the beginning of a word is not enough.
    is_whole: bool,
}

/// The terms of a search. A message has to contain them all, in any order.
#[derive(Debug)]
pub(super) struct SearchTerms(Vec<SearchTerm>);

impl SearchTerms {
    /// Every text is valid. A phrase without its closing mark is still being typed.
    pub(super) fn parse(text: &str) -> Self {
        let mut terms = Vec::new();
        let mut parts = text.split(QUOTATION_MARKS).enumerate().peekable();
        while let Some((number, part)) = parts.next() {
            if number % 2 == 1 {
                terms.push(SearchTerm { letters: fold(part), is_whole: parts.peek().is_some() });
            } else {
                let words = part.split(|c: char| c.is_whitespace() || WIDE_SEPARATORS.contains(&c));
                terms.extend(words.map(|word| SearchTerm { letters: fold(word), is_whole: false }));
            }
        }
        terms.retain(|term| !term.letters.is_empty());
        Self(terms)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn letters(&self) -> impl Iterator<Item = &[FoldedLetter]> {
        self.0.iter().map(|term| term.letters.as_slice())
    }

    /// The matching parts of the texts, by field. `None` if a term is in none of them.
    pub(super) fn marks(&self, texts: &[(String, &str)]) -> Option<BTreeMap<String, Vec<[u32; 2]>>> {
        let mut is_found = vec![false; self.0.len()];
        let mut marks = BTreeMap::new();
        let mut room = limits::SEARCH_MARKS;
        for (field, text) in texts {
            let mut ranges = self.find(&fold(text), &mut is_found);
            ranges.truncate(room);
            room -= ranges.len();
            if !ranges.is_empty() {
                marks.insert(field.clone(), ranges);
            }
        }
        is_found.iter().all(|is_found| *is_found).then_some(marks)
    }

    /// Returns the ranges of all matches. Those that touch each other are one range.
    fn find(&self, text: &[FoldedLetter], is_found: &mut [bool]) -> Vec<[u32; 2]> {
        let mut ranges: Vec<[u32; 2]> = Vec::new();
        for at in (0..text.len()).filter(|at| text[*at].start != MatchStart::No) {
            for (term, is_found) in self.0.iter().zip(is_found.iter_mut()) {
                let Some([start, end]) = term.match_at(&text[at..]) else { continue };
                *is_found = true;
                match ranges.last_mut() {
                    Some(last) if start <= last[1] => last[1] = last[1].max(end),
                    _ => ranges.push([start, end]),
                }
            }
        }
        ranges
    }
}

impl SearchTerm {
    /// The range in the original, if the text begins with this term.
    fn match_at(&self, text: &[FoldedLetter]) -> Option<[u32; 2]> {
        /// No script stacks more signs on one letter.
        const SIGNS: usize = 4;
        let (matched, rest) = text.split_at_checked(self.letters.len())?;
        if !matched.iter().zip(&self.letters).all(|(found, wanted)| found.c == wanted.c) {
            return None;
        }
        let first = matched.first()?;
        let is_word =
            first.start == MatchStart::Word && rest.first().is_none_or(|next| next.kind != LetterKind::Spaced);
        if self.is_whole && !is_word {
            return None;
        }
        // A mark must not separate a letter from its vowel and tone signs.
        let signs = rest.iter().take(SIGNS).take_while(|next| is_combining_mark(next.c));
        Some([first.range[0], signs.last().or(matched.last())?.range[1]])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The text with brackets around its marks.
    fn marked(query: &str, text: &str) -> Option<String> {
        let marks = SearchTerms::parse(query).marks(&[("text".to_owned(), text)])?;
        let mut units: Vec<u16> = text.encode_utf16().collect();
        for [start, end] in marks.get("text").into_iter().flatten().rev() {
            units.insert(*end as usize, u16::from(b']'));
            units.insert(*start as usize, u16::from(b'['));
        }
        Some(String::from_utf16(&units).unwrap())
    }

    #[test]
    fn words_are_found_as_people_type_them() {
        for (query, expected) in [
            ("list PRI", "The [pri]ce [list]"),
            ("cafe", "😀 [Cafe\u{301}] and [CAFÉ]"),
            ("strasse", "[Straße] 5"),
            ("ａｂｃ", "[abc]"),
            ("\"price list\"", "a [Price-List]!"),
            ("„price list“ mar", "[Mar]ch: [price list]"),
            ("\"price li", "the [price li]st"),
            ("a-47", "order [A 47]11"),
            ("4711", "ORD[4711]"),
            ("价格", "请看三月的[价格]表"),
            ("三月，价格", "请看[三月]的[价格]表"),
            ("a17", "订单[A17]已发货"),
            ("ガイド", "この[ｶﾞｲﾄﾞ]です"),
            ("ราคา", "ขอดู[ราคา]หน่อย"),
            ("ขอด", "[ขอดู]ราคา"),
            ("👍", "good[👍]"),
            ("\u{643}\u{62a}\u{627}\u{628}", "\u{648}\u{627}\u{644}[\u{643}\u{650}\u{62a}\u{627}\u{628}]"),
        ] {
            assert_eq!(marked(query, &expected.replace(['[', ']'], "")).as_deref(), Some(expected), "{query}");
        }
    }

    #[test]
    fn the_middle_of_a_word_and_a_broken_phrase_are_not_found() {
        for (query, text) in [
            ("rice", "price"),
            ("price march", "price list"),
            ("\"price list\"", "list price"),
            ("\"price list\"", "price lists"),
            ("\"4711\"", "ORD4711"),
            ("a-4711", "4711 a"),
            ("好世", "你好，世界"),
            ("カ", "ガイド"),
        ] {
            assert_eq!(marked(query, text), None, "{query}");
        }
    }

    #[test]
    fn terms_may_be_in_different_texts_and_marks_are_limited() {
        let many = "tea ".repeat(2 * limits::SEARCH_MARKS);
        let texts = [("name".to_owned(), "prices.pdf"), ("text".to_owned(), many.as_str())];
        let marks = SearchTerms::parse("tea pdf").marks(&texts).unwrap();
        assert_eq!(marks["name"], [[7, 10]]);
        assert_eq!(marks["text"].len(), limits::SEARCH_MARKS - 1);
    }
}
