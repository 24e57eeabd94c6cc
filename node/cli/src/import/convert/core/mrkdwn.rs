//! Slack's markup, `mrkdwn`, as the Markdown of Campanile.

use std::collections::HashMap;

use super::draft::DraftContent;
use super::emoji;
use super::markup::{self, FENCE, MarkupPart};
use super::people::SourcePeople;

/// `channels` has the names of channels by their ids.
pub(super) fn convert(text: &str, people: &SourcePeople, channels: &HashMap<String, String>) -> DraftContent {
    let mut content = DraftContent::default();
    // The places of `*` and `~` outside of code, links and names.
    let mut marks = Vec::new();
    for part in markup::parts(text) {
        let (text, is_code) = match part {
            MarkupPart::Prose(prose) => (prose.to_owned(), false),
            // In Markdown, a word behind the fence is the name of a language.
            MarkupPart::Code(code) => match code.strip_prefix(FENCE).filter(|rest| !rest.starts_with('\n')) {
                Some(rest) => (format!("{FENCE}\n{rest}"), true),
                None => (code.to_owned(), true),
            },
        };
        for (number, piece) in text.split('<').enumerate() {
            let plain = match piece.split_once('>').filter(|_| number > 0) {
                Some((token, plain)) => {
                    add_token(&mut content, &unescape(token), is_code, people, channels);
                    unescape(plain)
                }
                None if number > 0 => format!("<{}", unescape(piece)),
                None => unescape(piece),
            };
            let plain = if is_code { plain } else { emoji::replace(&plain) };
            if !is_code {
                marks.extend(plain.match_indices(['*', '~', '\n']).map(|(at, _)| content.text.len() + at));
            }
            content.text.push_str(&plain);
        }
    }
    content.text = double_marks(&content.text, &marks);
    content
}

fn unescape(text: &str) -> String {
    text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
}

/// Adds what stood between `<` and `>`.
fn add_token(
    content: &mut DraftContent,
    token: &str,
    is_code: bool,
    people: &SourcePeople,
    channels: &HashMap<String, String>,
) {
    let (target, label) = token.split_once('|').unwrap_or((token, ""));
    let label_or = |other: &str| if label.is_empty() { other.to_owned() } else { label.to_owned() };
    let text = match target.split_at_checked(1) {
        Some(("@", id)) => match people.user_id(id) {
            Some(user) => {
                content.mentions.push(id.to_owned());
                format!("@{user}")
            }
            None => format!("@{}", label_or(id)),
        },
        Some(("#", id)) => format!("#{}", channels.get(id).cloned().unwrap_or_else(|| label_or(id))),
        Some(("!", "channel" | "here" | "everyone" | "group")) => {
            content.mentions_all = true;
            "@all".to_owned()
        }
        // Groups of users and dates have their text as a label.
        Some(("!", name)) => label_or(&format!("@{name}")),
        _ if !target.contains(':') => format!("<{token}>"),
        _ if is_code => label_or(target),
        _ => markup::link(label, target),
    };
    content.text.push_str(&text);
}

/// Slack has one sign around bold and struck out text, and Markdown has two. `marks` includes the line ends.
fn double_marks(text: &str, marks: &[usize]) -> String {
    let mut doubled = Vec::new();
    let mut open: [Option<usize>; 2] = [None; 2];
    for at in marks.iter().copied() {
        let mark = char::from(text.as_bytes()[at]);
        if mark == '\n' {
            open = [None; 2];
            continue;
        }
        let before = text[..at].chars().next_back().unwrap_or(' ');
        let after = text[at + 1..].chars().next().unwrap_or(' ');
        let opened = &mut open[usize::from(mark == '~')];
        if before == mark || after == mark {
            continue;
        }
        match *opened {
            Some(start) if !before.is_whitespace() && !after.is_ascii_alphanumeric() => {
                doubled.extend([start, at]);
                *opened = None;
            }
            _ if !before.is_ascii_alphanumeric() && !after.is_whitespace() => *opened = Some(at),
            _ => {}
        }
    }
    doubled.sort_unstable();
    let mut result = String::with_capacity(text.len() + doubled.len());
    let mut from = 0;
    for at in doubled {
        result.push_str(&text[from..=at]);
        from = at;
    }
    result + &text[from..]
}

#[cfg(test)]
mod tests {
    use node_interchange::UserLine;

    use super::*;

    fn converted(text: &str) -> DraftContent {
        let mut people = SourcePeople::default();
        people.add(UserLine { id: "U1".to_owned(), ..UserLine::default() }, "anna");
        convert(text, &people, &HashMap::from([("C1".to_owned(), "general".to_owned())]))
    }

    #[test]
    fn marks_links_and_names_become_those_of_campanile() {
        for (slack, here) in [
            ("*bold* _slanted_ ~gone~ *_both_*", "**bold** _slanted_ ~~gone~~ **_both_**"),
            ("2*3*4, a * b * c, **kept**, ~5 to ~6", "2*3*4, a * b * c, **kept**, ~5 to ~6"),
            ("*one\ntwo*", "*one\ntwo*"),
            ("*ask <@U1>* or <@U2|old.name> in <#C1|> :tada:", "**ask @anna** or @old.name in #general 🎉"),
            ("<https://a.example/?x=*1*&amp;y|the page>", "the page (https://a.example/?x=*1*&y)"),
            ("<http://example.org|example.org> <mailto:a@example.org|a@example.org>", "example.org a@example.org"),
            ("&gt; 1 &lt; 2 &amp;lt; <b> <", "> 1 < 2 &lt; <b> <"),
            ("`*a* :tada: <http://a.example|a.example>`", "`*a* :tada: a.example`"),
            ("```make\n*all*```", "```\nmake\n*all*```"),
            ("<!subteam^S1|@ops> <!date^1^{date}|1 May>", "@ops 1 May"),
        ] {
            assert_eq!(converted(slack).text, here);
        }
        let both = converted("<!here> <@U1>");
        assert!(both.text == "@all @anna" && both.mentions_all && both.mentions == ["U1"], "{both:?}");
    }
}
