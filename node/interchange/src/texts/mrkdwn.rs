//! Slack's markup, `mrkdwn`, and that of WhatsApp, which has the same marks.

use std::collections::HashMap;

use super::emoji;
use super::markup::{self, FENCE, MarkupPart};
use super::spans::SpanWriter;
use super::{DraftContent, TextSource};

const MARKS: [char; 3] = ['*', '_', '~'];

#[derive(PartialEq)]
enum MrkdwnAtom {
    Sign(char),
    /// A sign that begins or ends a format.
    Mark(char),
    /// What stood between `<` and `>`.
    Token(String),
    /// With its backticks.
    Code(String),
}

/// Converts the texts of one record.
pub struct SlackText<'a> {
    pub(super) source: &'a mut dyn TextSource,
    pub(super) writer: SpanWriter,
    /// The names of channels by their ids.
    channels: &'a HashMap<String, String>,
    /// The labels in the record's text by their targets. Its blocks have only the latter.
    labels: HashMap<&'a str, &'a str>,
}

pub fn of_whatsapp(text: &str, source: &mut dyn TextSource) -> DraftContent {
    let atoms = markup::parts(text).into_iter().flat_map(|part| match part {
        MarkupPart::Prose(prose) => prose.chars().map(MrkdwnAtom::Sign).collect(),
        MarkupPart::Code(code) => vec![MrkdwnAtom::Code(code.to_owned())],
    });
    SlackText::new("", &HashMap::new(), source).write(atoms.collect(), false)
}

impl<'a> SlackText<'a> {
    pub fn new(text: &'a str, channels: &'a HashMap<String, String>, source: &'a mut dyn TextSource) -> Self {
        let labels = tokens(text).filter_map(|(token, _)| token?.split_once('|')).collect();
        Self { source, writer: SpanWriter::default(), channels, labels }
    }

    pub fn convert(&mut self, text: &str) -> DraftContent {
        let mut atoms = Vec::new();
        for part in markup::parts(text) {
            match part {
                MarkupPart::Prose(prose) => {
                    for (token, plain) in tokens(prose) {
                        atoms.extend(token.map(|token| MrkdwnAtom::Token(unescape(token))));
                        atoms.extend(emoji::replace(&unescape(plain)).chars().map(MrkdwnAtom::Sign));
                    }
                }
                MarkupPart::Code(code) => {
                    let shown = tokens(code).map(|(token, plain)| self.in_code(token.unwrap_or_default()) + plain);
                    atoms.push(MrkdwnAtom::Code(unescape(&shown.collect::<String>())));
                }
            }
        }
        self.write(atoms, true)
    }

    pub(super) fn take(&mut self) -> DraftContent {
        std::mem::take(&mut self.writer).finish(self.source)
    }

    /// Only Slack needs no space behind the mark of a quotation.
    fn write(&mut self, mut atoms: Vec<MrkdwnAtom>, is_slack: bool) -> DraftContent {
        for line in atoms.split_inclusive_mut(|atom| *atom == MrkdwnAtom::Sign('\n')) {
            let start = match line {
                [MrkdwnAtom::Sign('>'), MrkdwnAtom::Sign(' '), ..] => 2,
                [MrkdwnAtom::Sign('>'), _, ..] if is_slack => 1,
                _ => 0,
            };
            self.writer.is_quote = start > 0;
            pair_marks(line);
            let mut plain = String::new();
            for atom in &line[start..] {
                if !matches!(atom, MrkdwnAtom::Sign(_)) {
                    self.writer.text(&std::mem::take(&mut plain));
                }
                match atom {
                    MrkdwnAtom::Sign(sign) => plain.push(*sign),
                    MrkdwnAtom::Mark('*') => self.writer.style.bold ^= true,
                    MrkdwnAtom::Mark('_') => self.writer.style.italic ^= true,
                    MrkdwnAtom::Mark(_) => self.writer.style.struck ^= true,
                    MrkdwnAtom::Token(token) => {
                        let (target, label) = token.split_once('|').unwrap_or((token, ""));
                        self.token(target, label);
                    }
                    MrkdwnAtom::Code(code) if code.starts_with(FENCE) => {
                        self.writer.code_block(&code[FENCE.len()..code.len() - FENCE.len()])
                    }
                    MrkdwnAtom::Code(code) => {
                        self.writer.style.code = true;
                        self.writer.text(code.trim_matches('`'));
                        self.writer.style.code = false;
                    }
                }
            }
            self.writer.text(&plain);
        }
        self.take()
    }

    fn in_code(&self, token: &str) -> String {
        match token.strip_prefix('@').and_then(|id| self.source.user_id(id)) {
            Some(user) => format!("@{user}"),
            None => token.split_once('|').map_or(token, |(_, label)| label).to_owned(),
        }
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

/// The pieces of a text: each has what stood between `<` and `>`, if anything, and the text behind that.
fn tokens(text: &str) -> impl Iterator<Item = (Option<&str>, &str)> {
    let mut start = 0;
    text.match_indices('<').map(|(at, _)| at).chain([text.len()]).map(move |end| {
        let piece = &text[std::mem::replace(&mut start, end)..end];
        let parts = piece.strip_prefix('<').and_then(|rest| rest.split_once('>')).filter(|(token, _)| is_token(token));
        parts.map_or((None, piece), |(token, plain)| (Some(token), plain))
    })
}

/// Tools do not escape the brackets in their logs, as in `Vec<std::string::String>`.
fn is_token(token: &str) -> bool {
    let (target, label) = token.split_once('|').unwrap_or((token, ""));
    let is_word = target.strip_prefix('!').is_some_and(|word| word.starts_with(|c: char| c.is_ascii_lowercase()));
    let is_address = |(scheme, rest): (&str, &str)| {
        rest.starts_with("//") || ["mailto", "tel", "sms"].contains(&scheme) || target == label
    };
    is_word
        || !target.contains(' ') && (target.starts_with(['@', '#']) || target.split_once(':').is_some_and(is_address))
}

fn unescape(text: &str) -> String {
    text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
}

/// Finds the signs of a line that stand around words.
fn pair_marks(line: &mut [MrkdwnAtom]) {
    let sign = |atom: Option<&MrkdwnAtom>| match atom {
        Some(MrkdwnAtom::Sign(sign) | MrkdwnAtom::Mark(sign)) => *sign,
        Some(_) => char::REPLACEMENT_CHARACTER,
        None => ' ',
    };
    let mut open = [None; MARKS.len()];
    for at in 0..line.len() {
        let mark = sign(line.get(at));
        let Some(kind) = MARKS.iter().position(|known| *known == mark) else { continue };
        let before = sign(line[..at].last());
        let after = sign(line.get(at + 1));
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
