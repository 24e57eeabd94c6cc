//! Slack's markup, `mrkdwn`, and that of WhatsApp, which has the same marks. Tools that post to a webhook may mix in
//! Markdown, because they are written for Mattermost.

use std::collections::HashMap;
use std::ops::Range;

use super::emoji;
use super::markup::{self, FENCE, MarkupPart};
use super::spans::SpanWriter;
use super::tokens::{self, TextToken};
use super::{DraftContent, TextSource};

const MARKS: [char; 3] = ['*', '_', '~'];

#[derive(PartialEq)]
enum MrkdwnAtom {
    Sign(char),
    /// A sign that begins or ends a format.
    Mark(char),
    /// Text in which nothing is a mark.
    Literal(Box<str>),
    /// The target and the label of a link or a name.
    Token(Box<[String; 2]>),
    Code(Box<str>),
    CodeBlock(Box<str>),
}

impl MrkdwnAtom {
    /// Atoms that are no signs count as neither a letter nor a space, and the ends of a line as spaces.
    fn sign(atom: Option<&Self>) -> char {
        match atom {
            Some(Self::Sign(sign) | Self::Mark(sign)) => *sign,
            Some(_) => char::REPLACEMENT_CHARACTER,
            None => ' ',
        }
    }
}

/// Converts the texts of one record.
pub struct SlackText<'a> {
    pub(super) source: &'a mut dyn TextSource,
    pub(super) writer: SpanWriter,
    /// The names of channels by their ids.
    channels: &'a HashMap<String, String>,
    /// The labels in the record's text by their targets. Its blocks have only the latter.
    labels: HashMap<&'a str, &'a str>,
    /// The record was posted to a webhook. In an export, Slack has found its names already, and showed no Markdown.
    pub(super) is_posted: bool,
    /// A plain `@channel` mentions all members.
    pub(super) finds_calls: bool,
}

pub fn of_whatsapp(text: &str, source: &mut dyn TextSource) -> DraftContent {
    let atoms = markup::parts(text).into_iter().flat_map(|part| match part {
        MarkupPart::Prose(prose) => prose.chars().map(MrkdwnAtom::Sign).collect(),
        MarkupPart::Code(code) if code.starts_with(FENCE) => {
            vec![MrkdwnAtom::CodeBlock(code[FENCE.len()..code.len() - FENCE.len()].into())]
        }
        MarkupPart::Code(code) => vec![MrkdwnAtom::Code(code.trim_matches('`').into())],
    });
    SlackText::new("", &HashMap::new(), source).write(atoms.collect(), false)
}

impl<'a> SlackText<'a> {
    pub fn new(text: &'a str, channels: &'a HashMap<String, String>, source: &'a mut dyn TextSource) -> Self {
        let labelled = tokens::find(text, false).into_iter().filter(|token| !token.label.is_empty());
        let labels = labelled.map(|token| (token.target, token.label)).collect();
        Self { source, writer: SpanWriter::default(), channels, labels, is_posted: false, finds_calls: false }
    }

    /// For a record that a tool has posted. With `finds_calls`, a plain `@channel` outside of blocks is a mention.
    pub fn posted(self, finds_calls: bool) -> Self {
        Self { is_posted: true, finds_calls, ..self }
    }

    pub fn convert(&mut self, text: &str) -> DraftContent {
        let found = tokens::find(text, self.is_posted);
        // A backtick in a link begins and ends no code.
        let mut masked = text.to_owned();
        for TextToken { range, .. } in &found {
            masked.replace_range(range.clone(), &text[range.clone()].replace('`', "'"));
        }
        let mut atoms = Vec::new();
        let mut start = 0;
        for part in markup::parts(&masked) {
            let (length, ticks) = match part {
                MarkupPart::Prose(prose) => (prose.len(), 0),
                MarkupPart::Code(code) => (code.len(), if code.starts_with(FENCE) { FENCE.len() } else { 1 }),
            };
            let pieces = pieces(text, start + ticks..start + length - ticks, &found);
            start += length;
            if ticks > 0 {
                self.add_code(text, &pieces, ticks > 1, &mut atoms);
                continue;
            }
            for (plain, token) in pieces {
                self.add_prose(&unescape(plain), &mut atoms);
                atoms.extend(token.map(|token| MrkdwnAtom::Token(Box::new(self.read(token)))));
            }
        }
        self.write(atoms, true)
    }

    /// The target and the plain label.
    fn read(&self, token: &TextToken<'_>) -> [String; 2] {
        let target = unescape(token.target);
        let label = unescape(token.label);
        if markup::repeats(&label, &target) {
            // In an export, this is how Slack has linked what a user typed.
            let needs_address = self.is_posted && tokens::is_address(&target);
            return [target, if needs_address { String::new() } else { label }];
        }
        if token.is_markdown {
            return [target, emoji::replace(&markup::shown_text(&label))];
        }
        let shown = markup::parts(&label).into_iter().map(|part| match part {
            MarkupPart::Prose(prose) => emoji::replace(prose),
            MarkupPart::Code(code) => code.trim_matches('`').to_owned(),
        });
        [target, shown.collect()]
    }

    fn add_prose(&self, mut prose: &str, atoms: &mut Vec<MrkdwnAtom>) {
        while !prose.is_empty() {
            let address = tokens::bare_address(prose).unwrap_or(prose.len()..prose.len());
            let words = emoji::replace(&prose[..address.start]);
            let mut end = 0;
            for (at, sign) in words.char_indices() {
                match tokens::call_to_all(&words, at).filter(|_| self.finds_calls) {
                    _ if at < end => {}
                    Some(length) => {
                        end = at + length;
                        atoms.push(MrkdwnAtom::Token(Box::new(["!channel".to_owned(), String::new()])));
                    }
                    None => atoms.push(MrkdwnAtom::Sign(sign)),
                }
            }
            atoms.extend((!address.is_empty()).then(|| MrkdwnAtom::Literal(prose[address.clone()].into())));
            prose = &prose[address.end..];
        }
    }

    /// Code has no links. So a link leaves the code of a line, and a block shows its address.
    fn add_code(&self, text: &str, pieces: &[TextPiece<'_>], is_block: bool, atoms: &mut Vec<MrkdwnAtom>) {
        let mut code = String::new();
        for (at, (plain, token)) in pieces.iter().enumerate() {
            code += &unescape(plain);
            let Some(token) = token else { continue };
            let [target, label] = self.read(token);
            match target.strip_prefix('@').and_then(|id| self.source.user_id(id)) {
                _ if token.is_markdown => code += &text[token.range.clone()],
                Some(user) => code += &format!("@{user}"),
                None if label.is_empty() && !(self.is_posted && tokens::is_address(&target)) => code += &target,
                None if target.starts_with(['@', '#', '!']) || markup::repeats(&label, &target) => code += &label,
                None if is_block => {
                    code += &markup::plain_link(&label, &target);
                    let is_joined = |(next, token): &TextPiece<'_>| {
                        next.chars().next().map_or(token.is_some(), |sign| !sign.is_whitespace())
                    };
                    code.extend(pieces.get(at + 1).is_some_and(is_joined).then_some(' '));
                }
                None => {
                    atoms.push(MrkdwnAtom::Code(std::mem::take(&mut code).into()));
                    atoms.push(MrkdwnAtom::Token(Box::new([target, label])));
                }
            }
        }
        atoms.push(if is_block { MrkdwnAtom::CodeBlock(code.into()) } else { MrkdwnAtom::Code(code.into()) });
    }

    pub(super) fn take(&mut self) -> DraftContent {
        std::mem::take(&mut self.writer).finish(self.source)
    }

    /// Only Slack needs no space behind the mark of a quotation.
    fn write(&mut self, mut atoms: Vec<MrkdwnAtom>, is_slack: bool) -> DraftContent {
        for line in atoms.split_inclusive_mut(|atom| *atom == MrkdwnAtom::Sign('\n')) {
            if let Some(rule) = table_rule(line).filter(|_| self.is_posted) {
                self.writer.table_rule(rule.trim());
                continue;
            }
            let quote = match line {
                [MrkdwnAtom::Sign('>'), MrkdwnAtom::Sign(' '), ..] => 2,
                [MrkdwnAtom::Sign('>'), _, ..] if is_slack => 1,
                _ => 0,
            };
            let heading = if self.is_posted { heading_mark(line) } else { 0 };
            self.writer.is_quote = quote > 0;
            self.writer.style.bold = heading > 0;
            if self.is_posted {
                pair_double_marks(line);
            }
            pair_marks(line);
            self.write_line(&line[quote + heading..], heading > 0);
            self.writer.style.bold = false;
        }
        self.take()
    }

    fn write_line(&mut self, line: &[MrkdwnAtom], is_heading: bool) {
        let mut plain = String::new();
        for atom in line {
            if !matches!(atom, MrkdwnAtom::Sign(_) | MrkdwnAtom::Literal(_)) {
                self.writer.text(&std::mem::take(&mut plain));
            }
            match atom {
                MrkdwnAtom::Sign(sign) => plain.push(*sign),
                MrkdwnAtom::Literal(text) => plain.push_str(text),
                MrkdwnAtom::Mark('*') => self.writer.style.bold ^= !is_heading,
                MrkdwnAtom::Mark('_') => self.writer.style.italic ^= true,
                MrkdwnAtom::Mark(_) => self.writer.style.struck ^= true,
                MrkdwnAtom::Token(token) => self.token(&token[0], &token[1]),
                MrkdwnAtom::CodeBlock(code) => self.writer.code_block(code),
                MrkdwnAtom::Code(code) => {
                    self.writer.style.code = true;
                    self.writer.text(code);
                    self.writer.style.code = false;
                }
            }
        }
        self.writer.text(&plain);
    }

    /// Adds a user, a channel or a group of users that a block names.
    pub(super) fn named(&mut self, target: &str) {
        self.token(target, self.labels.get(target).copied().unwrap_or_default());
    }

    fn token(&mut self, target: &str, label: &str) {
        let label_or = |other: &str| if label.is_empty() { other.to_owned() } else { label.to_owned() };
        match target.split_at_checked(1) {
            Some(("@", id)) if self.source.meet_user(id, label) => self.writer.mention(id, self.source),
            Some(("@", id)) => self.writer.text(&format!("@{}", label_or(id))),
            Some(("#", id)) => {
                self.writer.text(&format!("#{}", self.channels.get(id).cloned().unwrap_or_else(|| label_or(id))))
            }
            Some(("!", "channel" | "here" | "everyone" | "group")) => self.writer.mention_all(),
            // Groups of users and dates have their text as a label.
            Some(("!", name)) => self.writer.text(&label_or(&format!("@{name}"))),
            _ => self.writer.link(label, target),
        }
    }
}

/// Plain text, and the token behind it.
type TextPiece<'t> = (&'t str, Option<&'t TextToken<'t>>);

/// The pieces of a part of the text.
fn pieces<'t>(text: &'t str, part: Range<usize>, found: &'t [TextToken<'t>]) -> Vec<TextPiece<'t>> {
    let [first, end] = [part.start, part.end].map(|at| found.partition_point(|token| token.range.start < at));
    let mut pieces = Vec::new();
    let mut start = part.start;
    for token in &found[first..end] {
        pieces.push((&text[start..token.range.start], Some(token)));
        start = token.range.end;
    }
    pieces.push((&text[start..part.end], None));
    pieces
}

fn unescape(text: &str) -> String {
    text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
}

/// The text of a line such as `|---|:-:|`.
fn table_rule(line: &[MrkdwnAtom]) -> Option<String> {
    let signs = line.iter().map(|atom| Some(MrkdwnAtom::sign(Some(atom))).filter(|sign| "|-: \r\n".contains(*sign)));
    signs.collect::<Option<String>>().filter(|rule| rule.starts_with('|') && rule.contains('-'))
}

/// The length of the mark with which a heading begins, or 0. "# of errors" is no heading.
fn heading_mark(line: &[MrkdwnAtom]) -> usize {
    let level = line.iter().take_while(|atom| **atom == MrkdwnAtom::Sign('#')).count();
    let [gap, first] = [level, level + 1].map(|at| MrkdwnAtom::sign(line.get(at)));
    let is_marked = (1..=6).contains(&level) && gap == ' ' && !first.is_whitespace();
    if is_marked && (level > 1 || !first.is_lowercase()) { level + 1 } else { 0 }
}

/// Finds Markdown's `**` and `~~` around words. Patterns such as `**/src/**` keep their signs.
fn pair_double_marks(line: &mut [MrkdwnAtom]) {
    for mark in ['*', '~'] {
        let mut open = None;
        for at in 0..line.len() {
            let before = MrkdwnAtom::sign(line[..at].last());
            let [one, two, after] = [at, at + 1, at + 2].map(|at| MrkdwnAtom::sign(line.get(at)));
            match open {
                _ if [one, two] != [mark; 2] || before == mark || after == mark => {}
                Some(start) if !before.is_whitespace() && !after.is_ascii_alphanumeric() => {
                    for first in [start, at] {
                        line[first] = MrkdwnAtom::Mark(mark);
                        line[first + 1] = MrkdwnAtom::Literal(Box::default());
                    }
                    open = None;
                }
                _ if !before.is_ascii_alphanumeric() && before != '/' && after != '/' && !after.is_whitespace() => {
                    open = Some(at)
                }
                _ => {}
            }
        }
    }
}

/// Finds the signs of a line that stand around words.
fn pair_marks(line: &mut [MrkdwnAtom]) {
    let mut open = [None; MARKS.len()];
    for at in 0..line.len() {
        let MrkdwnAtom::Sign(mark) = line[at] else { continue };
        let Some(kind) = MARKS.iter().position(|known| *known == mark) else { continue };
        let before = MrkdwnAtom::sign(line[..at].last());
        let after = MrkdwnAtom::sign(line.get(at + 1));
        match open[kind] {
            _ if before == mark || after == mark => {}
            Some(start) if !before.is_whitespace() && !after.is_ascii_alphanumeric() => {
                line[start] = MrkdwnAtom::Mark(mark);
                line[at] = MrkdwnAtom::Mark(mark);
                open[kind] = None;
            }
            // Paths and addresses keep their signs.
            _ if !before.is_ascii_alphanumeric() && !"/\\=".contains(before) && !after.is_whitespace() => {
                open[kind] = Some(at)
            }
            _ => {}
        }
    }
}
