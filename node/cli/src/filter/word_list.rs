//! Reads a list of words as people, spreadsheets and programs write it. A filter looks for each entry literally, so a
//! comma or a quotation mark that stayed in it would let the word pass.

use security::text_files::with_line_feeds;

use crate::shared::output::pluralize;
use crate::user::import::decode;

/// The number of words that the command shows.
const SHOWN: usize = 10;
const SEPARATORS: [char; 6] = [',', ';', '\t', '，', '；', '、'];
const QUOTES: [(char, char); 7] =
    [('"', '"'), ('\'', '\''), ('“', '”'), ('„', '“'), ('‘', '’'), ('«', '»'), ('「', '」')];

#[derive(Debug, Default)]
pub(super) struct WordList {
    pub(super) words: Vec<String>,
    /// One for each kind of line that may have been meant otherwise, about the first such line.
    pub(super) warnings: Vec<String>,
}

impl WordList {
    pub(super) fn parse(text: &str) -> Self {
        // UTF-16 without a byte order mark can pass as UTF-8.
        let text = if text.contains('\0') { decode(text.as_bytes()).text } else { with_line_feeds(text) };
        if let Ok(words) = serde_json::from_str(&text) {
            return Self { words, warnings: Vec::new() };
        }
        let mut words = Vec::new();
        let mut split = None;
        let mut whole = None;
        let mut empty = None;
        let mut marked = None;
        for (number, line) in (1_u64..).zip(text.lines().map(trim)) {
            // Excel names its separator in a first line.
            if line.starts_with('#') || number == 1 && line.starts_with("sep=") {
                continue;
            }
            let mut entries = entries(line);
            if line.contains(SEPARATORS) && entries.iter().any(|entry| is_fragment(entry)) {
                whole.get_or_insert_with(|| format!("line {number} is taken as one phrase: {line:?}"));
                entries = vec![line.to_owned()];
            } else if entries.len() > 1 {
                split.get_or_insert_with(|| {
                    format!("line {number} is taken as {} entries; put a phrase with a comma in quotes", entries.len())
                });
            }
            if let Some(entry) = entries.iter().find(|entry| entry.trim_matches(['*', ' ']).is_empty()) {
                empty.get_or_insert_with(|| format!("line {number}: {entry:?} matches nothing; write it as \"spam*\""));
            }
            if let Some(entry) = entries.iter().find(|entry| entry.contains('"')) {
                marked.get_or_insert_with(|| format!("line {number}: {entry} matches only with its quotation marks"));
            } else if let Some(entry) = entries.iter().find(|entry| has_list_syntax(entry)) {
                marked.get_or_insert_with(|| format!("line {number}: {entry:?} matches only with all its symbols"));
            }
            words.extend(entries);
        }
        let none = words.is_empty().then(|| "it has no words".to_owned());
        Self { words, warnings: [split, whole, empty, marked, none].into_iter().flatten().collect() }
    }

    /// The number of words, and the first ones.
    pub(super) fn summary(&self) -> String {
        let first: Vec<String> = self.words.iter().take(SHOWN).map(|word| format!("\"{word}\"")).collect();
        let more = if self.words.len() > SHOWN { ", …" } else { "" };
        format!("{}: {}{more}", pluralize(self.words.len() as u64, "word", "words"), first.join(", "))
    }
}

/// Files that were joined have a byte order mark in the middle.
fn trim(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || matches!(c, '\u{feff}' | '\u{1a}' | '\0'))
}

/// True for the rest of an emoticon such as `;)` or `;D`. As a word, it would match many harmless messages.
fn is_fragment(entry: &str) -> bool {
    entry.len() == 1 || entry.bytes().all(|byte| byte.is_ascii_punctuation()) && !entry.contains(SEPARATORS)
}

/// True for a bullet, a comment behind a word, or the signs of a list in a program.
fn has_list_syntax(entry: &str) -> bool {
    ["- ", "* ", "• ", "['"].iter().any(|sign| entry.starts_with(sign)) || entry.contains(" #") || entry.contains('|')
}

fn entries(line: &str) -> Vec<String> {
    let mut entries = Vec::new();
    let mut rest = line;
    while !rest.is_empty() {
        let (entry, after) = quoted(rest).unwrap_or_else(|| plain(rest));
        entries.extend(Some(trim(&entry).to_owned()).filter(|entry| !entry.is_empty()));
        rest = after.trim_start_matches(|c: char| c.is_whitespace() || SEPARATORS.contains(&c));
    }
    entries
}

/// The entry in quotes that `text` begins with, and the rest. An apostrophe within an entry does not end it.
fn quoted(text: &str) -> Option<(String, &str)> {
    let (inner, close) = QUOTES.iter().find_map(|(open, close)| Some((text.strip_prefix(*open)?, *close)))?;
    let mut ends = inner.match_indices(close).map(|(at, mark)| (&inner[..at], &inner[at + mark.len()..]));
    let (entry, rest) =
        ends.find(|(_, rest)| rest.is_empty() || rest.trim_start_matches(' ').starts_with(SEPARATORS))?;
    // A spreadsheet doubles the quotation marks within a cell.
    Some((entry.replace("\"\"", "\""), rest))
}

/// The text up to the first separator, and the rest. The comma of `1,000` is none.
fn plain(text: &str) -> (String, &str) {
    let is_digit = |c: char| c.is_ascii_digit();
    let is_in_number = |at: usize| {
        let thousands = text[at..].strip_prefix(',').map(|rest| rest.chars().take_while(|c| is_digit(*c)).count());
        text[..at].ends_with(is_digit) && thousands == Some(3)
    };
    let end = text.match_indices(SEPARATORS).map(|(at, _)| at).find(|at| !is_in_number(*at)).unwrap_or(text.len());
    (text[..end].to_owned(), &text[end..])
}

#[cfg(test)]
mod tests {
    use super::*;

    const WORDS: [&str; 3] = ["darn", "buy now", "spam*"];

    #[test]
    fn a_list_is_the_same_with_every_separator_quotation_mark_and_line_end() {
        let line_ends = ["\n", "\r\n", "\r", "\r\r\n", "\u{2028}", "\n\u{feff}", " \n\n"].map(str::to_owned);
        let separators = SEPARATORS.iter().flat_map(|c| [format!("{c}"), format!(" {c} "), format!("{c}{c}\r\n")]);
        for between in separators.chain(line_ends) {
            let in_quotes = QUOTES.map(|(open, close)| WORDS.map(|word| format!("{open}{word}{close}")));
            for entries in in_quotes.into_iter().chain([WORDS.map(str::to_owned)]) {
                let text = format!("# mild, and spam\r{}{between}", entries.join(&between));
                assert_eq!(WordList::parse(&text).words, WORDS, "{text:?}");
            }
        }
        let utf_16: String = WORDS.join("\r\n").chars().flat_map(|c| [c, '\0']).collect();
        for text in [&utf_16, "sep=;\ndarn;buy now;spam*", "[\n\"darn\", \"buy now\",\n\"spam*\"]"] {
            assert_eq!(WordList::parse(text).words, WORDS, "{text:?}");
        }
    }

    #[test]
    fn punctuation_that_belongs_to_an_entry_stays() {
        for entry in ["'tis", "don't", "1,000 dollars", ";)", ";D", ";-)", "c#", "[x]", "赌"] {
            assert_eq!(WordList::parse(entry).words, [entry]);
        }
        let list = WordList::parse("\"well, darn\"\n'don't', \"a \"\"b\"\"\"\n赌、毒");
        assert_eq!(list.words, ["well, darn", "don't", "a \"b\"", "赌", "毒"]);
    }

    #[test]
    fn doubtful_lines_are_named_and_the_first_words_are_shown() {
        let list = WordList::parse("darn;\nwell, heck\ndrat,1\n*\nab,cd,ef,gh,ij,kl");
        let expected = [
            "line 2 is taken as 2 entries; put a phrase with a comma in quotes",
            "line 3 is taken as one phrase: \"drat,1\"",
            "line 4: \"*\" matches nothing; write it as \"spam*\"",
        ];
        assert_eq!(list.warnings, expected);
        assert_eq!(WordList::parse("\"darn").warnings, ["line 1: \"darn matches only with its quotation marks"]);
        for line in ["darn # mild", "darn|heck", "- darn", "['darn']"] {
            assert_eq!(WordList::parse(line).warnings, [format!("line 1: {line:?} matches only with all its symbols")]);
        }
        assert_eq!(WordList::parse("# later").warnings, ["it has no words"]);
        assert!(list.summary().starts_with("11 words: \"darn\", \"well\", ") && list.summary().ends_with("\"ij\", …"));
    }
}
