//! Finds links and names in a text. This comes before all formats, so that none of them takes a sign of an address.

use std::ops::Range;

/// So many brackets can be open in a label. The search for its end stops there, which bounds the time.
const LABEL_DEPTH: usize = 3;

/// `<target|label>`, or Markdown's `[label](target)`.
pub(super) struct TextToken<'t> {
    pub(super) range: Range<usize>,
    pub(super) target: &'t str,
    pub(super) label: &'t str,
    pub(super) is_markdown: bool,
}

/// In their order. They do not overlap.
pub(super) fn find(text: &str, has_markdown: bool) -> Vec<TextToken<'_>> {
    let mut found: Vec<TextToken<'_>> = Vec::new();
    let mut brackets = Vec::new();
    for (at, sign) in text.match_indices(['<', '[', ']', '\n']) {
        match sign {
            _ if found.last().is_some_and(|last| at < last.range.end) => {}
            "<" => found.extend(of_slack(text, at).inspect(|_| brackets.clear())),
            "[" if has_markdown => brackets.push(at),
            "]" => {
                let link = brackets.pop().and_then(|start| of_markdown(text, start, at));
                found.extend(link.inspect(|_| brackets.clear()));
            }
            _ => brackets.clear(),
        }
    }
    found
}

/// Tools do not escape the brackets in their logs, as in `Vec<std::string::String>`.
fn of_slack(text: &str, start: usize) -> Option<TextToken<'_>> {
    let rest = &text[start + 1..];
    let (target, after) = rest.split_at(rest.find(['<', '>', '|', '\n'])?);
    let (label, length) = match after.strip_prefix('|') {
        Some(after) => label_end(after).map(|end| (&after[..end], target.len() + 1 + end))?,
        None => after.starts_with('>').then_some(("", target.len()))?,
    };
    let is_word = target.strip_prefix('!').is_some_and(|word| word.starts_with(|c: char| c.is_ascii_lowercase()));
    let is_name = is_word || target.starts_with(['@', '#']) && !target.contains(' ');
    let is_address = target.split_once(':').is_some_and(|(scheme, rest)| {
        rest.starts_with("//") || ["mailto", "tel", "sms"].contains(&scheme) || target == label
    });
    // Templates fill addresses with the values of labels, which may have spaces.
    let is_link = is_address && (!target.contains(' ') || target.starts_with("http") && !label.is_empty());
    let is_token = if is_name { !rest[..length].contains('`') } else { is_link };
    is_token.then_some(TextToken { range: start..start + length + 2, target, label, is_markdown: false })
}

/// A label may have brackets of its own. If they are not balanced, the first `>` ends it.
fn label_end(text: &str) -> Option<usize> {
    let mut depth = 0;
    let mut first = None;
    for (at, sign) in text.match_indices(['<', '>']) {
        match sign {
            ">" if depth == 0 => return Some(at),
            ">" => {
                depth -= 1;
                first.get_or_insert(at);
            }
            _ if depth == LABEL_DEPTH || is_address(&text[at + 1..]) => break,
            _ => depth += 1,
        }
    }
    first
}

fn of_markdown(text: &str, start: usize, bracket: usize) -> Option<TextToken<'_>> {
    let rest = text[bracket..].strip_prefix("](").filter(|rest| is_address(rest) || rest.starts_with("mailto:"))?;
    let mut depth = 0_usize;
    for (at, sign) in rest.char_indices() {
        match sign {
            ')' if depth == 0 => {
                // A picture becomes a link.
                let range = start - usize::from(text[..start].ends_with('!'))..bracket + at + 3;
                let label = &text[start + 1..bracket];
                return Some(TextToken { range, target: &rest[..at], label, is_markdown: true });
            }
            ')' => depth -= 1,
            // The next link begins here, so nothing is read twice.
            '(' if rest[..at].ends_with(']') => break,
            '(' => depth += 1,
            _ if sign.is_whitespace() => break,
            _ => {}
        }
    }
    None
}

pub(super) fn is_address(text: &str) -> bool {
    text.starts_with("https://") || text.starts_with("http://")
}

/// The next address without brackets. Signs at its end are left to the sentence and to formats.
pub(super) fn bare_address(prose: &str) -> Option<Range<usize>> {
    let start = prose.match_indices("http").map(|(at, _)| at).find(|at| is_address(&prose[*at..]))?;
    let word = prose[start..].split(char::is_whitespace).next()?;
    Some(start..start + word.trim_end_matches(|c| "*_~.,;:!?)".contains(c)).len())
}

/// The length of `@channel` or one of its like, if it stands at `at` as a word of its own.
pub(super) fn call_to_all(prose: &str, at: usize) -> Option<usize> {
    let rest = prose[at..].strip_prefix('@')?;
    let (word, after) = rest.split_at(rest.find(|c: char| !c.is_alphanumeric()).unwrap_or(rest.len()));
    let is_apart = !prose[..at].ends_with(|c: char| c.is_alphanumeric() || c == '/')
        && !after.strip_prefix(['-', '_', '.', '/', '@']).is_some_and(|rest| rest.starts_with(char::is_alphanumeric));
    let is_call = ["channel", "here", "all", "everyone"].iter().any(|call| word.eq_ignore_ascii_case(call));
    (is_apart && is_call).then_some(1 + word.len())
}
