//! Slack's markup, `mrkdwn`, and that of WhatsApp, which has the same marks.

use std::collections::HashMap;

use super::draft::{Draft, DraftContent};
use super::emoji;
use super::markup::{self, FENCE, MarkupPart};
use super::spans::SpanWriter;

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
pub(super) struct SlackText<'a> {
    pub(super) draft: &'a mut Draft,
    pub(super) writer: SpanWriter,
    /// The names of channels by their ids.
    channels: &'a HashMap<String, String>,
    /// The labels in the record's text by their targets. Its blocks have only the latter.
    labels: HashMap<&'a str, &'a str>,
}

pub(super) fn of_whatsapp(text: &str, draft: &mut Draft) -> DraftContent {
    let atoms = markup::parts(text).into_iter().flat_map(|part| match part {
        MarkupPart::Prose(prose) => prose.chars().map(MrkdwnAtom::Sign).collect(),
        MarkupPart::Code(code) => vec![MrkdwnAtom::Code(code.to_owned())],
    });
    SlackText::new("", &HashMap::new(), draft).write(atoms.collect(), false)
}

impl<'a> SlackText<'a> {
    pub(super) fn new(text: &'a str, channels: &'a HashMap<String, String>, draft: &'a mut Draft) -> Self {
        let labels = tokens(text).filter_map(|(token, _)| token?.split_once('|')).collect();
        Self { draft, writer: SpanWriter::default(), channels, labels }
    }

    pub(super) fn convert(&mut self, text: &str) -> DraftContent {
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
        std::mem::take(&mut self.writer).finish(self.draft)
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
        match token.strip_prefix('@').and_then(|id| self.draft.people.user_id(id)) {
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
            // A later message may have the name of this user.
            Some(("@", id)) if id.starts_with(['U', 'W']) || self.draft.people.get(id).is_some() => {
                if self.draft.people.get(id).is_none() {
                    self.draft.add_unlisted_user(id, label);
                }
                self.writer.mention(id, self.draft);
            }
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
    let is_token = |token: &str| token.starts_with(['@', '#', '!']) || token.contains(':');
    let mut start = 0;
    text.match_indices('<').map(|(at, _)| at).chain([text.len()]).map(move |end| {
        let piece = &text[std::mem::replace(&mut start, end)..end];
        let parts = piece.strip_prefix('<').and_then(|rest| rest.split_once('>')).filter(|(token, _)| is_token(token));
        parts.map_or((None, piece), |(token, plain)| (Some(token), plain))
    })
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

#[cfg(test)]
mod tests {
    use node_interchange::UserLine;

    use super::*;

    fn converted(text: &str) -> DraftContent {
        let mut draft = Draft::new("slack", Default::default());
        draft.people.add(UserLine { id: "U1".to_owned(), ..UserLine::default() }, "anna");
        SlackText::new(text, &HashMap::from([("C1".to_owned(), "general".to_owned())]), &mut draft).convert(text)
    }

    #[test]
    fn marks_links_and_names_become_those_of_campanile() {
        for (slack, here) in [
            ("*bold* _slanted_ ~gone~ *_both_*", "**bold** _slanted_ ~~gone~~ **_both_**"),
            ("2*3*4, a * b * c, ~5 to ~6", "2*3*4, a * b * c, ~5 to ~6"),
            ("**kept**\n# plain *bold*", "\\*\\*kept\\*\\*\n\\# plain **bold**"),
            ("&gt;quoted\n_*now*_ <@U1>thanks", "> quoted\n**_now_** @anna thanks"),
            ("*one\ntwo*", "*one\ntwo*"),
            ("*ask <@U1>* or <@U2|old.name> in <#C1|> :tada:", "**ask @anna** or @slack-u2 in #general 🎉"),
            ("<https://a.example/?x=*1*&amp;y|the page>", "[the page](https://a.example/?x=*1*&y)"),
            ("<http://example.org|example.org> <mailto:a@example.org|a@example.org>", "example.org a@example.org"),
            ("&gt; 1 &lt; 2 &amp;lt; <b> <", "> 1 < 2 &lt; <b> <"),
            ("`*a* :tada: <http://a.example|a.example>`", "`*a* :tada: a.example`"),
            ("```make\n*all*```", "```\nmake\n*all*\n```"),
            ("<!subteam^S1|@ops> <!date^1^{date}|1 May>", "@ops 1 May"),
        ] {
            assert_eq!(converted(slack).text, here);
        }
        let both = converted("<!here> <@U1>");
        assert!(both.text == "@all @anna" && both.mentions_all && both.mentions == ["U1"], "{both:?}");
    }
}
