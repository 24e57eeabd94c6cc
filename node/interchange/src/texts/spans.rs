//! Writes a text whose formats are known as the markup of Campanile. Each line is read back: a format that would
//! change what is shown is dropped and counted, and the words stay.

use super::markup::{self, FENCE, escape, shown_text};
use super::tokens::is_address;
use super::{DraftContent, TextSource};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SpanStyle {
    pub bold: bool,
    pub italic: bool,
    pub struck: bool,
    pub code: bool,
}

#[derive(Debug, Clone, Default)]
struct TextSpan {
    text: String,
    style: SpanStyle,
    /// The text is the name of this link.
    address: Option<String>,
}

#[derive(Debug, Default)]
pub struct SpanWriter {
    /// The style of what is added next.
    pub style: SpanStyle,
    /// The present line is quoted, and so are later ones.
    pub is_quote: bool,
    content: DraftContent,
    line: Vec<TextSpan>,
    is_after_name: bool,
    is_after_address: bool,
    is_after_block: bool,
    lost_formats: u64,
}

impl SpanWriter {
    pub fn text(&mut self, text: &str) {
        if text.is_empty() {
            return;
        }
        if std::mem::take(&mut self.is_after_name) && text.starts_with(char::is_alphanumeric) {
            self.text(" ");
        }
        self.end_address(text);
        let text =
            if std::mem::take(&mut self.is_after_block) { text.strip_prefix('\n').unwrap_or(text) } else { text };
        for (number, text) in text.split('\n').enumerate() {
            if number > 0 {
                self.end_line();
            }
            match self.line.last_mut() {
                _ if text.is_empty() => {}
                Some(last) if last.style == self.style && last.address.is_none() => last.text.push_str(text),
                _ => self.line.push(TextSpan { text: text.to_owned(), style: self.style, address: None }),
            }
        }
    }

    pub fn link(&mut self, label: &str, address: &str) {
        if label.contains('\n') || markup::named_link(label, address).is_none() {
            self.text(&markup::plain_link(label, address));
            self.is_after_address = is_address(address) && !markup::repeats(label, address);
            return;
        }
        self.end_address("[");
        self.line.push(TextSpan { text: label.to_owned(), style: self.style, address: Some(address.to_owned()) });
        self.is_after_name = false;
        self.is_after_block = false;
    }

    /// Only the punctuation of a sentence can follow an address without becoming a part of it.
    fn end_address(&mut self, next: &str) {
        let rest = next.trim_start_matches(['.', ',', ';', ':', '!', '?', '\'', ')']);
        if !rest.is_empty() && std::mem::take(&mut self.is_after_address) && !rest.starts_with(char::is_whitespace) {
            self.text(" ");
        }
    }

    pub fn mention(&mut self, source_id: &str, source: &dyn TextSource) {
        self.content.mentions.push(source_id.to_owned());
        self.name(&source.user_id(source_id).unwrap_or_default());
    }

    pub fn mention_all(&mut self) {
        self.content.mentions_all = true;
        self.name("all");
    }

    /// A name counts only if it stands apart from other words.
    fn name(&mut self, name: &str) {
        if self.line.last().is_some_and(|last| last.text.ends_with(|c: char| c.is_ascii_alphanumeric() || c == '.')) {
            self.text(" ");
        }
        self.text(&format!("@{name}"));
        self.is_after_name = true;
    }

    pub fn code_block(&mut self, code: &str) {
        self.end_block();
        let code = code.trim_matches('\n');
        let fenced = [FENCE, "````"].map(|fence| format!("{fence}\n{code}\n{fence}"));
        match fenced.iter().find(|block| shown_text(block) == code) {
            Some(block) => self.content.text.extend([block, "\n"]),
            None => self.text(code),
        }
        self.end_block();
    }

    /// The row of dashes that makes a table of the lines around it.
    pub(super) fn table_rule(&mut self, rule: &str) {
        self.content.text.extend([rule, "\n"]);
    }

    /// What follows begins on a line of its own.
    pub fn end_block(&mut self) {
        if !self.line.is_empty() {
            self.end_line();
        }
        self.is_after_block = true;
    }

    pub fn finish(mut self, source: &mut dyn TextSource) -> DraftContent {
        self.end_block();
        source.lose_parts("format that cannot be written here, as inside a word", self.lost_formats);
        self.content.text.truncate(self.content.text.trim_end_matches('\n').len());
        self.content
    }

    fn end_line(&mut self) {
        let spans = std::mem::take(&mut self.line);
        let line = checked(&spans).unwrap_or_else(|| {
            self.lost_formats += 1;
            let unstyled = |span: &TextSpan| TextSpan { style: SpanStyle::default(), ..span.clone() };
            checked(&simplified(&spans))
                .or_else(|| checked(&spans.iter().map(unstyled).collect::<Vec<_>>()))
                .unwrap_or_else(|| plain_line(&spans))
        });
        let line = if self.is_quote { markup::quote(&line) } else { line };
        self.content.text.extend([&line, "\n"]);
        self.is_after_name = false;
        self.is_after_address = false;
    }
}

/// The escape depends on whether the text around has marks, so it is asked for behind one.
fn escaped_behind(separator: char, text: &str) -> String {
    escape(&format!("*a*{separator}{text}")).split_once(separator).map_or(text, |(_, rest)| rest).to_owned()
}

fn plain_line(spans: &[TextSpan]) -> String {
    let mut line = String::new();
    for (at, TextSpan { text, address, .. }) in spans.iter().enumerate() {
        // What follows an address directly would become a part of it.
        if spans[..at].last().is_some_and(|last| last.address.is_some()) && !text.starts_with(char::is_whitespace) {
            line.push(' ');
        }
        line += &markup::plain_link(text, address.as_deref().unwrap_or_default());
    }
    escaped_behind('\n', &line)
}

/// The line with as few escapes as show exactly its words.
fn checked(spans: &[TextSpan]) -> Option<String> {
    if spans.iter().all(|span| span.style == SpanStyle::default() && span.address.is_none()) {
        return Some(plain_line(spans));
    }
    let shown = |span: &TextSpan| match &span.address {
        Some(address) => {
            let words = span.text.trim();
            span.text.replacen(words, &shown_text(&markup::link(words, address)), 1)
        }
        None => span.text.clone(),
    };
    let expected: String = spans.iter().map(shown).collect();
    let lines = [false, true].into_iter().map(|escapes| marked(spans, escapes));
    let mut lines = lines.flat_map(|line| [line.clone(), format!("\\{line}")]);
    lines.find(|line| !line.contains(FENCE) && shown_text(line) == expected)
}

/// Without the styles that do not hold between the characters beside them.
fn simplified(spans: &[TextSpan]) -> Vec<TextSpan> {
    let beside = |sign: Option<char>| TextSpan { text: sign.into_iter().collect(), ..TextSpan::default() };
    let simplify = |(at, span): (usize, &TextSpan)| {
        let before = beside(spans[..at].last().and_then(|span| span.text.chars().next_back()));
        let after = beside(spans.get(at + 1).and_then(|span| span.text.chars().next()));
        let holds = checked(&[before, span.clone(), after]).is_some();
        TextSpan { style: if holds { span.style } else { SpanStyle::default() }, ..span.clone() }
    };
    spans.iter().enumerate().map(simplify).collect()
}

/// A mark stands directly beside its words, so spaces wait until the marks before them are closed.
fn marked(spans: &[TextSpan], escapes: bool) -> String {
    let mut line = String::new();
    let mut spaces = String::new();
    let mut open: Vec<&str> = Vec::new();
    let has_link = spans.iter().any(|span| span.address.is_some());
    for TextSpan { text, style, address } in spans {
        let words = text.trim();
        spaces.push_str(&text[..text.len() - text.trim_start().len()]);
        if words.is_empty() {
            continue;
        }
        let marks = [(style.struck, "~~"), (style.bold, "**"), (style.italic, "_")];
        let kept = open.iter().take_while(|mark| marks.contains(&(true, **mark))).count();
        line.extend(open.drain(kept..).rev());
        line.push_str(&spaces);
        for (is_wanted, mark) in marks {
            if is_wanted && !open.contains(&mark) {
                open.push(mark);
                line.push_str(mark);
            }
        }
        line.push_str(&match address {
            Some(address) => markup::link(words, address),
            None if style.code && words.contains('`') => format!("``{words}``"),
            None if style.code => format!("`{words}`"),
            None if escapes && has_link => markup::escape_beside_link(words),
            None if escapes => escaped_behind(' ', words),
            None => words.to_owned(),
        });
        text[text.trim_end().len()..].clone_into(&mut spaces);
    }
    line.extend(open.into_iter().rev());
    line + &spaces
}
