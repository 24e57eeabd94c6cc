//! Parses the text of a search, and finds its terms in the texts of a message.

use std::collections::BTreeMap;
use std::ops::Range;

use chat::limits;

use super::pattern::TermPattern;
use super::texts::readings;

/// Any of these begins a phrase, and the next one ends it.
const QUOTATION_MARKS: [char; 9] = ['"', '“', '”', '„', '«', '»', '「', '」', '＂'];
/// Chinese and Japanese keyboards write these where others write a comma and a blank.
const WIDE_SEPARATORS: [char; 4] = ['，', '、', '。', '；'];

/// The words and phrases of a search. A message has to contain them all, in any order.
#[derive(Debug, Default)]
pub(super) struct SearchTerms {
    count: usize,
    /// Each with the numbers of the terms that are found where it matches.
    patterns: Vec<(TermPattern, Range<usize>)>,
}

impl SearchTerms {
    /// Every text is valid. A phrase without its closing mark is still being typed.
    pub(super) fn parse(text: &str) -> Self {
        let mut terms = Self::default();
        let mut parts = text.split(QUOTATION_MARKS).enumerate().peekable();
        while let Some((number, part)) = parts.next() {
            if number % 2 == 0 {
                terms.add_words(part);
            } else if parts.peek().is_some() {
                terms.add_term(TermPattern::of_phrase(part));
            } else {
                terms.add_term(TermPattern::of_word(part));
            }
        }
        terms
    }

    /// Words with digits that follow each other may also be the groups of one number. One word without digits may stand
    /// between them, as the bank does in many IBANs.
    fn add_words(&mut self, text: &str) {
        let is_separator = |c: char| c.is_whitespace() || WIDE_SEPARATORS.contains(&c);
        let words: Vec<&str> = text.split(is_separator).filter(|word| !word.is_empty()).collect();
        let has_digit = |at: usize| words.get(at).is_some_and(|word| word.contains(char::is_numeric));
        let is_group = |at: usize| has_digit(at) || at > 0 && has_digit(at - 1) && has_digit(at + 1);
        let mut first_word = 0;
        let mut first_term = self.count;
        for (at, word) in words.iter().enumerate() {
            self.add_term(TermPattern::of_word(word));
            self.add_joined(word, self.count.saturating_sub(1));
            if !is_group(at) || !is_group(at + 1) {
                if first_word < at {
                    self.add_joined(&words[first_word..=at].join("-"), first_term);
                }
                first_word = at + 1;
                first_term = self.count;
            }
        }
    }

    fn add_term(&mut self, patterns: Vec<TermPattern>) {
        let number = self.count;
        self.count += usize::from(!patterns.is_empty());
        self.patterns.extend(patterns.into_iter().map(|pattern| (pattern, number..self.count)));
    }

    /// Lets the text, written as one word, stand for the terms from this one on.
    fn add_joined(&mut self, text: &str, first_term: usize) {
        for joined in TermPattern::of_word(text).iter().filter_map(TermPattern::joined) {
            self.patterns.push((joined, first_term..self.count));
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// For each term, the patterns of which one has to match.
    pub(super) fn choices(&self) -> impl Iterator<Item = Vec<&TermPattern>> {
        (0..self.count).map(|number| {
            self.patterns.iter().filter(|(_, terms)| terms.contains(&number)).map(|(pattern, _)| pattern).collect()
        })
    }

    /// The matching parts of the texts, by field. `None` if a term is in none of them.
    pub(super) fn marks(&self, texts: &[(String, &str)]) -> Option<BTreeMap<String, Vec<[u32; 2]>>> {
        let mut is_found = vec![false; self.count];
        let mut marks = BTreeMap::new();
        let mut room = limits::SEARCH_MARKS;
        for (field, text) in texts {
            let mut ranges = self.find(text, &mut is_found);
            ranges.truncate(room);
            room -= ranges.len();
            if !ranges.is_empty() {
                marks.insert(field.clone(), ranges);
            }
        }
        is_found.iter().all(|is_found| *is_found).then_some(marks)
    }

    /// Returns the ranges of all matches. Those that touch each other are one range.
    fn find(&self, text: &str, is_found: &mut [bool]) -> Vec<[u32; 2]> {
        let readings = readings(text);
        let mut ranges: Vec<[u32; 2]> = Vec::new();
        for (pattern, terms) in &self.patterns {
            let before = ranges.len();
            readings.iter().for_each(|letters| ranges.extend(pattern.find(letters)));
            if ranges.len() > before {
                is_found[terms.clone()].fill(true);
                merge(&mut ranges);
            }
        }
        ranges
    }
}

fn merge(ranges: &mut Vec<[u32; 2]>) {
    // The stable sort takes linear time for a few sorted runs.
    ranges.sort();
    ranges.dedup_by(|next, last| {
        let touches = next[0] <= last[1];
        if touches {
            last[1] = last[1].max(next[1]);
        }
        touches
    });
}
