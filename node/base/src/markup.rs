//! What a reader sees of a formatted text. `docs/build/formatting.md` has the rules.
//!
//! The chat page draws by the same rules (`client/chat/src/markup.js`), and both pass
//! `client/chat/test/markup-cases.json`. A text is read as a list of [`HiddenMark`]s, and all the rest of it is shown.

use std::borrow::Cow;
use std::ops::Range;

/// Returns the text without the marks of its formats.
///
/// Lists keep their signs, a named link is `name (host)`, and ` | ` stands between the cells of a table.
pub fn shown_text(text: &str) -> Cow<'_, str> {
    ShownText::of(text).map_or(Cow::Borrowed(text), |shown| Cow::Owned(shown.text))
}

/// Returns a text that is shown as `text`. Lines in which nothing is a mark stay as they are.
pub fn escape(text: &str) -> Cow<'_, str> {
    if hidden_marks(text).is_empty() {
        return Cow::Borrowed(text);
    }
    let lines = text.split('\n').map(|line| {
        let is_plain = hidden_marks(line).is_empty() && !line.contains("```") && !is_table_rule(line);
        if is_plain { line.to_owned() } else { escape_line(line) }
    });
    Cow::Owned(lines.collect::<Vec<_>>().join("\n"))
}

/// A text without its marks, which knows where its parts were written.
pub struct ShownText {
    pub text: String,
    /// For each part between two marks: its bytes in `text`, and its start in the written text.
    parts: Vec<(Range<usize>, usize)>,
}

impl ShownText {
    /// Returns `None` for a text that is shown as it is written.
    pub fn of(written: &str) -> Option<Self> {
        let mut marks = hidden_marks(written);
        if marks.is_empty() {
            return None;
        }
        marks.sort_by_key(|mark| mark.range.start);
        marks.push(HiddenMark { range: written.len()..written.len(), gap: "" });
        let mut text = String::with_capacity(written.len());
        let mut parts = Vec::with_capacity(marks.len());
        let mut from = 0;
        for HiddenMark { range, gap } in marks {
            parts.push((text.len()..text.len() + range.start - from, from));
            text.push_str(&written[from..range.start]);
            text.push_str(gap);
            from = range.end;
        }
        Some(Self { text, parts })
    }

    /// The bytes of the written text that are shown at `shown`, without the marks between them.
    pub fn written(&self, shown: Range<usize>) -> impl Iterator<Item = Range<usize>> {
        let Range { start, end } = shown;
        let first = self.parts.partition_point(|(part, _)| part.end <= start);
        self.parts[first..]
            .iter()
            .take_while(move |(part, _)| part.start < end)
            .map(move |(part, from)| from + start.max(part.start) - part.start..from + end.min(part.end) - part.start)
            .filter(|range| !range.is_empty())
    }
}

/// Bytes that are not shown, and what stands for them in a plain text.
struct HiddenMark {
    range: Range<usize>,
    gap: &'static str,
}

fn hidden_marks(text: &str) -> Vec<HiddenMark> {
    let mut reader = MarkReader { text, marks: Vec::new() };
    if may_have_marks(text.as_bytes()) {
        reader.read();
    }
    reader.marks
}

/// A search asks this of every message. Without branches and an early end, the compiler compares many bytes at once.
fn may_have_marks(text: &[u8]) -> bool {
    let may_begin = |before: u8, byte: u8| {
        let is_sign = (byte == b'*') | (byte == b'~') | (byte == b'`') | (byte == b'\\');
        let is_block = (before == b'\n') & ((byte == b'#') | (byte == b'>') | (byte == b'|'));
        let is_link = (before == b']') & (byte == b'(');
        u8::from(is_sign | is_block | is_link | ((byte == b'_') & !before.is_ascii_lowercase()))
    };
    let Some((head, rest)) = text.split_first() else { return false };
    text.iter().zip(rest).fold(may_begin(b'\n', *head), |any, (before, byte)| any | may_begin(*before, *byte)) != 0
}

struct MarkReader<'a> {
    text: &'a str,
    marks: Vec<HiddenMark>,
}

impl MarkReader<'_> {
    /// `part` is a slice of the text, and `range` counts from its start.
    fn hide(&mut self, part: &str, range: Range<usize>, gap: &'static str) {
        let start = offset(self.text, part);
        self.marks.push(HiddenMark { range: start + range.start..start + range.end, gap });
    }

    fn read(&mut self) {
        let text = self.text;
        let mut from = 0;
        let mut at = 0;
        while let Some(skipped) = text[at..].find("```") {
            let start = at + skipped;
            let length = run_length(text, start);
            at = start + length;
            if length > 4 || text[..start].ends_with('\\') {
                continue;
            }
            let Some(close) = code_end(text, at, length) else { continue };
            let before = &text[from..start];
            self.lines(before);
            let gap = if before.is_empty() || before.ends_with('\n') { "" } else { "\n" };
            self.hide(text, start..at + usize::from(text[at..].starts_with('\n')), gap);
            at = close + length;
            let gap = if at == text.len() || text[at..].starts_with('\n') { "" } else { "\n" };
            self.hide(text, close - usize::from(text[..close].ends_with('\n'))..at, gap);
            from = at;
        }
        self.lines(&text[from..]);
    }

    fn lines(&mut self, text: &str) {
        let mut lines = text.split('\n').peekable();
        let mut in_quote = false;
        while let Some(line) = lines.next() {
            let mark = if in_quote && matches!(line, ">" | "> ") { line.len() } else { line_mark(line) };
            in_quote = mark > 0 && line.starts_with('>');
            if let Some(rule) = lines.next_if(|next| is_table_rule(next) && cells(next).len() == cells(line).len()) {
                self.row(line);
                self.hide(line, line.len()..line.len() + 1 + rule.len(), "");
                while let Some(row) = lines.next_if(|next| !cells(next).is_empty()) {
                    self.row(row);
                }
                continue;
            }
            if mark > 0 {
                self.hide(line, 0..mark, "");
            } else if let Some(at) = line_escape(line).filter(|at| line[*at..].starts_with('\\')) {
                self.hide(line, at..at + 1, "");
            }
            self.inline(&line[mark..], false);
        }
    }

    fn row(&mut self, line: &str) {
        let mut from = 0;
        for cell in cells(line) {
            let start = offset(line, cell);
            self.hide(line, from..start, if from == 0 { "" } else { " | " });
            self.inline(cell, true);
            from = start + cell.len();
        }
        self.hide(line, from..line.len(), "");
    }

    fn inline(&mut self, line: &str, in_table: bool) {
        let has_link = line.contains("](");
        let mut open: Vec<OpenMark> = Vec::new();
        let mut brackets = Vec::new();
        let mut word = WordSoFar::Prose;
        let mut last_content = 0;
        let mut in_mask = false;
        let mut at = 0;
        while let Some(sign) = line[at..].chars().next() {
            let start = at;
            at += if matches!(sign, '\\' | '`' | '*' | '_' | '~') { run_length(line, at) } else { sign.len_utf8() };
            let length = at - start;
            word = word.with(sign, &line[..start]);
            let follows_mask = in_mask;
            in_mask = if sign == '*' { in_mask || length > 1 } else { in_mask && is_in_number(sign) };
            match sign {
                '\\' if word.can_escape(first(&line[at..]), has_link) || in_table && line[at..].starts_with('|') => {
                    self.hide(line, start..start + length.div_ceil(2), "");
                    if length % 2 == 1 {
                        last_content = at;
                        at += if line[at..].starts_with('`') { run_length(line, at) } else { 1 };
                    }
                }
                '`' if length <= 2 && !is_in_word(last(&line[..start])) => {
                    let Some(close) = code_end(line, at, length) else { continue };
                    // Manuals quote `this' and `that'.
                    if !(last(&line[..close]).is_whitespace() && is_in_word(first(&line[close + length..]))) {
                        self.hide(line, start..at, "");
                        at = close + length;
                        self.hide(line, close..at, "");
                        last_content = close;
                    }
                }
                '[' => brackets.push(start),
                ']' => {
                    let Some(end) = brackets.pop().and_then(|bracket| self.link(line, bracket..start, &mut open))
                    else {
                        continue;
                    };
                    brackets.clear();
                    word = WordSoFar::Prose;
                    last_content = start;
                    at = end;
                }
                '*' | '_' | '~' if matches!(&line[start..at], "*" | "**" | "***" | "_" | "~~") => {
                    let run = SignRun { sign, length, before: &line[..start], after: &line[at..] };
                    if run.can_close(word)
                        && let Some(opened) = self.close(&run, &mut open, last_content)
                    {
                        brackets.truncate(brackets.partition_point(|bracket| *bracket < opened));
                        word = WordSoFar::Prose;
                        in_mask = false;
                    } else if run.can_open(word) && !run.is_mask(follows_mask) {
                        if let Some(rest) = run.after_phone_code() {
                            last_content = at;
                            at = line.len() - rest.len();
                            continue;
                        }
                        in_mask = false;
                        // One of each kind is open at most, which bounds the time and the depth.
                        open.retain(|mark| (mark.sign, mark.range.len()) != (sign, length));
                        let needs_word = run.after.starts_with(['.', '/', '-', '@']);
                        open.push(OpenMark { sign, range: start..at, closed: 0..0, needs_word });
                    }
                }
                _ if sign.is_ascii_alphanumeric() || !sign.is_ascii() => last_content = start,
                _ => {}
            }
        }
    }

    /// Reads a named link with these brackets, and returns its end.
    fn link(&mut self, line: &str, brackets: Range<usize>, open: &mut Vec<OpenMark>) -> Option<usize> {
        let address = link_address(line[brackets.end..].strip_prefix("](")?)?;
        let host = link_host(address)?;
        let name = &line[brackets.start + 1..brackets.end];
        if name.trim().is_empty() {
            return None;
        }
        let end = offset(line, address) + address.len() + 1;
        self.hide(line, brackets.start..brackets.start + 1, "");
        self.hide(line, brackets.end..offset(line, host), " (");
        self.hide(line, offset(line, host) + host.len()..end, ")");
        open.retain(|mark| mark.range.start < brackets.start);
        Some(end)
    }

    /// Ends the format that `run` belongs to, and returns where it began.
    fn close(&mut self, run: &SignRun<'_>, open: &mut Vec<OpenMark>, last_content: usize) -> Option<usize> {
        let fits = |mark: &OpenMark| {
            let looks_masked = mark.needs_word && run.before.ends_with(['.', '/', '-', ',']);
            // `_jim_: hello` speaks to somebody of that name.
            let is_name = mark.sign == '_' && mark.range.start == 0 && run.after.starts_with([':', ',']);
            mark.sign == run.sign && mark.range.start < last_content && !looks_masked && !is_name
        };
        let find = |length: usize| open.iter().rposition(|mark| fits(mark) && mark.missing() == length);
        let range = run.before.len()..run.before.len() + run.length;
        let ended = match find(run.length) {
            Some(index) => vec![index],
            None if run.length == 3 => vec![find(1)?, find(2)?],
            None => {
                let index = find(3)?;
                open.truncate(index + 1);
                open[index].closed = range;
                return Some(open[index].range.start);
            }
        };
        let marks = ended.iter().flat_map(|index| [open[*index].range.clone(), open[*index].closed.clone()]);
        for mark in marks.chain([range]).filter(|mark| !mark.is_empty()) {
            self.hide(run.before, mark, "");
        }
        let outer = ended.into_iter().min()?;
        let start = open[outer].range.start;
        open.truncate(outer);
        Some(start)
    }
}

struct OpenMark {
    sign: char,
    range: Range<usize>,
    /// The first end of `***a* b**`. It is a mark only if the second one follows.
    closed: Range<usize>,
    /// It begins like `**/src/**` or `***-12-***`, and so must not end like them.
    needs_word: bool,
}

impl OpenMark {
    fn missing(&self) -> usize {
        self.range.len() - self.closed.len()
    }
}

/// Equal signs in a row, with the rest of their line.
struct SignRun<'a> {
    sign: char,
    length: usize,
    before: &'a str,
    after: &'a str,
}

impl SignRun<'_> {
    fn can_open(&self, word: WordSoFar) -> bool {
        let outer = last(self.before);
        let inner = first(self.after);
        let is_named = outer == inner && "\"'*".contains(inner);
        let is_in_address = matches!(word, WordSoFar::Address | WordSoFar::WindowsPath);
        if is_in_address || is_named || inner.is_whitespace() || ",;)]}，。、；）".contains(inner) {
            return false;
        }
        if self.length > 1 {
            return !")]@".contains(outer) && (!is_in_word(outer) || has_no_spaces(inner));
        }
        let is_free = if outer.is_ascii() { " \t([*_~".contains(outer) } else { !outer.is_alphanumeric() };
        is_free && !"./".contains(inner)
    }

    /// The rest of the line, if this begins a code such as `*21*`.
    fn after_phone_code(&self) -> Option<&str> {
        if self.sign != '*' || self.length > 1 {
            return None;
        }
        self.after.trim_start_matches(|c: char| matches!(c, '0'..='9' | '#' | '+')).strip_prefix('*')
    }

    /// `**12 34**` is a part of a masked number if other asterisks of that number stand before or behind it.
    fn is_mask(&self, follows_mask: bool) -> bool {
        let Some(rest) = self.after.trim_start_matches(is_in_number).strip_prefix('*') else { return false };
        let block = rest.trim_start_matches('*').strip_prefix([' ', '-']).and_then(|next| next.strip_prefix("**"));
        let behind = block.map(|block| block.trim_start_matches('*'));
        let precedes_mask = behind.is_some_and(|text| first(text.strip_prefix(['.', ',']).unwrap_or(text)) == ' ');
        self.sign == '*' && (follows_mask || precedes_mask)
    }

    fn can_close(&self, word: WordSoFar) -> bool {
        let inner = last(self.before);
        let outer = first(self.after);
        if inner.is_whitespace() || "([{".contains(inner) || outer == '@' {
            return false;
        }
        if self.length > 1 {
            return !is_in_word(outer) || has_no_spaces(inner);
        }
        let goes_on = first(self.after.strip_prefix(['.', '-', '?', '#']).unwrap_or(self.after)).is_alphanumeric();
        let is_pattern =
            if inner == '/' { word != WordSoFar::Address } else { inner == '\\' && word == WordSoFar::WindowsPath };
        !(goes_on || is_pattern || "/=&%".contains(outer))
    }
}

/// What the word that is being read has turned out to be. No format begins in an address or a path.
#[derive(Clone, Copy, PartialEq)]
enum WordSoFar {
    Prose,
    Dotted,
    Address,
    /// `C:\logs\*`, and the arm of `¯\_(ツ)_/¯`.
    WindowsPath,
}

impl WordSoFar {
    fn with(self, sign: char, before: &str) -> Self {
        match (self, sign) {
            (Self::Prose, '.') => Self::Dotted,
            (Self::Dotted, '/' | '?' | '#') if last(before).is_ascii_alphanumeric() => Self::Address,
            (Self::Prose | Self::Dotted, '/') if before.ends_with(":/") => Self::Address,
            (_, '\\' | '*' | '_' | '~') if before.ends_with('¯') || ends_with_drive(before) => Self::WindowsPath,
            _ if sign.is_ascii_graphic() || sign.is_alphanumeric() => self,
            _ => Self::Prose,
        }
    }

    fn can_escape(self, sign: char, line_has_link: bool) -> bool {
        match sign {
            '*' | '_' | '~' => self != Self::WindowsPath,
            '[' | ']' => line_has_link,
            _ => sign == '`',
        }
    }
}

fn ends_with_drive(text: &str) -> bool {
    let before = text.strip_suffix(':').and_then(|rest| rest.strip_suffix(|c: char| c.is_ascii_alphabetic()));
    before.is_some_and(|before| !last(before).is_alphanumeric())
}

fn escape_line(line: &str) -> String {
    let has_link = line.contains("](");
    let line_escape = line_escape(line);
    let mut escaped = String::new();
    let mut word = WordSoFar::Prose;
    for (at, sign) in line.char_indices() {
        let before = &line[..at];
        word = word.with(sign, before);
        if line_escape == Some(at) {
            escaped.push('\\');
        } else if word.can_escape(sign, has_link) {
            let is_inside = is_in_word(last(before)) && is_in_word(first(&line[at + 1..])) && "*_~".contains(sign);
            if !is_inside {
                escaped.push_str(&before[before.trim_end_matches('\\').len()..]);
                escaped.push('\\');
                word = word.with('\\', before);
            }
        }
        escaped.push(sign);
    }
    escaped
}

/// The length of the mark of a heading or a quotation with which `line` begins, or 0.
fn line_mark(line: &str) -> usize {
    let length = if line.starts_with('>') { 1 } else { line.len() - line.trim_start_matches('#').len() };
    if (1..=6).contains(&length) && is_item(&line[length..]) { length + 1 } else { 0 }
}

fn is_item(after_mark: &str) -> bool {
    after_mark.strip_prefix(' ').is_some_and(|rest| !first(rest).is_whitespace())
}

/// Where a backslash keeps `line` from being a heading, a quotation, an item of a list or the rule of a table.
fn line_escape(line: &str) -> Option<usize> {
    let digits = line.bytes().take_while(u8::is_ascii_digit).count();
    let rest = line[digits..].trim_start_matches('\\');
    let is_marked = match digits {
        0 => line_mark(rest) > 0 || rest.strip_prefix(['-', '•']).is_some_and(is_item) || is_table_rule(rest),
        _ => rest.strip_prefix(['.', ')']).is_some_and(is_item),
    };
    is_marked.then_some(digits)
}

/// The cells of `| a | b |`. Other lines have none.
fn cells(line: &str) -> Vec<&str> {
    let inner = line.strip_prefix('|').and_then(|rest| rest.trim_end().strip_suffix('|'));
    let Some(inner) = inner.filter(|inner| !inner.ends_with('\\')) else { return Vec::new() };
    let mut before = ' ';
    inner.split(|c| std::mem::replace(&mut before, c) != '\\' && c == '|').map(str::trim).collect()
}

fn is_table_rule(line: &str) -> bool {
    let cells = cells(line);
    let is_dashes = |cell: &str| !cell.is_empty() && cell.bytes().all(|byte| byte == b'-');
    !cells.is_empty() && cells.iter().all(|cell| is_dashes(cell.trim_matches(':')))
}

/// The start of the next run of exactly `length` backticks, if there is something to show before it.
fn code_end(text: &str, from: usize, length: usize) -> Option<usize> {
    let mut at = from;
    loop {
        at += text[at..].find('`')?;
        let found = run_length(text, at);
        if found == length {
            return (!text[from..at].trim().is_empty()).then_some(at);
        }
        at += found;
    }
}

/// What stands before the bracket that ends a named link.
fn link_address(text: &str) -> Option<&str> {
    let mut depth = 0_usize;
    for (at, sign) in text.char_indices() {
        match sign {
            ')' if depth == 0 => return Some(&text[..at]),
            ')' => depth -= 1,
            // The next link begins here, so nothing is read twice.
            '(' if text[..at].ends_with(']') => return None,
            '(' => depth += 1,
            _ if sign.is_whitespace() => return None,
            _ => {}
        }
    }
    None
}

/// The host or the mailbox. An address that could pass for another one has none: with a user, or other letters.
fn link_host(address: &str) -> Option<&str> {
    let (rest, signs) = match address.split_once(':')? {
        ("http" | "https", rest) => (rest.strip_prefix("//")?.split(['/', '?', '#']).next()?, "._-:"),
        ("mailto", rest) => (rest, "._-+@"),
        _ => return None,
    };
    (!rest.is_empty() && rest.chars().all(|c| c.is_ascii_alphanumeric() || signs.contains(c))).then_some(rest)
}

fn run_length(text: &str, start: usize) -> usize {
    let bytes = &text.as_bytes()[start..];
    bytes.iter().take_while(|byte| **byte == bytes[0]).count()
}

fn offset(text: &str, part: &str) -> usize {
    part.as_ptr() as usize - text.as_ptr() as usize
}

/// The ends of a line count as spaces.
fn first(text: &str) -> char {
    text.chars().next().unwrap_or(' ')
}

fn last(text: &str) -> char {
    text.chars().next_back().unwrap_or(' ')
}

/// The numbers of accounts have capitals, too.
fn is_in_number(c: char) -> bool {
    matches!(c, '0'..='9' | 'A'..='Z' | ' ' | '-')
}

fn is_in_word(c: char) -> bool {
    c.is_alphanumeric() && !has_no_spaces(c)
}

/// Thai, Lao, Tibetan, Burmese, Khmer, Japanese and Chinese, and Korean, whose particles follow a word directly.
fn has_no_spaces(c: char) -> bool {
    matches!(c, '\u{e00}'..='\u{109f}' | '\u{1780}'..='\u{17ff}' | '\u{3001}'..='\u{9fff}' | '\u{ac00}'..='\u{d7a3}')
        || "：！？".contains(c)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::growth::assert_linear;

    #[test]
    fn the_cases_of_the_page_are_shown_alike() {
        let cases = include_str!("../../../client/chat/test/markup-cases.json");
        for case in serde_json::from_str::<Vec<serde_json::Value>>(cases).unwrap() {
            let text = case["text"].as_str().unwrap();
            assert_eq!(shown_text(text), case["shown"].as_str().unwrap(), "{text}");
            assert_eq!(shown_text(&escape(text)), text);
            assert_eq!(matches!(shown_text(text), Cow::Borrowed(_)), case["shown"] == text, "{text}");
        }
    }

    #[test]
    fn only_marks_are_hidden_and_every_text_can_be_escaped() {
        let pieces: Vec<_> =
            "*,**,***, *a,b* ,_,~~,`,```,\\, ,\n,é,价,1. ,[,](https://a.co),C:,|,|a|\n|-|\n,> ,# ".split(',').collect();
        let content = |text: &str| text.replace("https://", "").replace(|c| "*_~`\\[]>#|- \n".contains(c), "");
        let mut seed = 1_u64;
        for round in 0..20_000 {
            let piece = |_| {
                seed = seed * 48_271 % 2_147_483_647;
                pieces[seed as usize % pieces.len()]
            };
            let text: String = (0..round % 20).map(piece).collect();
            assert_eq!(content(&shown_text(&text)), content(&text), "{text:?}");
            assert_eq!(shown_text(&escape(&text)), text);
        }
    }

    #[test]
    fn the_time_grows_in_a_line() {
        for piece in ["*a ", "a* ", "***a* ", "[", "[a](", "[ ](http://a)", "\\", "\\`` ", " `a", "``` ", "|-|\n", "|"]
        {
            let text = |bytes: usize| format!("*a* {}", piece.repeat(bytes / piece.len()));
            assert_linear(piece, 65_536, text, |text| {
                std::hint::black_box(shown_text(&escape(text)));
            });
        }
    }

    #[test]
    fn a_mangled_text_shows_only_what_was_written_and_can_be_escaped() {
        let examples = [
            "*é* **b** _价_ ~~d~~ `e` \\*f ***g* h** C:\\*",
            "> [*a*](https://a.co/(b))\n# c\n1\\. d\n```js\ne\n```",
            "|a|`b\\|`|\n|-|:-|\n|*c*||",
        ];
        crate::mangled::each_text(&examples, |text| {
            let text = &text[..text.floor_char_boundary(200)];
            assert_eq!(shown_text(&escape(text)), text);
            let Some(shown) = ShownText::of(text) else { return false };
            let written: String = shown.written(0..shown.text.len()).map(|range| &text[range]).collect();
            let gaps = [' ', '\n', '|', '(', ')'];
            assert_eq!(written.replace(gaps, ""), shown.text.replace(gaps, ""));
            true
        });
    }
}
