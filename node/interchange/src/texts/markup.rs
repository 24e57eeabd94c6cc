//! The parts of Markdown that the sources share with Campanile.

pub use node_base::markup::{escape, shown_text};

use super::tokens::is_address;

#[derive(Debug, PartialEq, Eq)]
pub enum MarkupPart<'a> {
    Prose(&'a str),
    /// With its backticks. Names and marks in it mean nothing.
    Code(&'a str),
}

pub const FENCE: &str = "```";

pub fn parts(text: &str) -> Vec<MarkupPart<'_>> {
    let mut parts = Vec::new();
    let mut prose_start = 0;
    let mut from = 0;
    while let Some(start) = text[from..].find('`').map(|at| from + at) {
        let length = match text[start..].strip_prefix(FENCE) {
            Some(rest) => rest.find(FENCE).map(|at| at + 2 * FENCE.len()),
            None => {
                let rest = &text[start + 1..];
                rest.find(['`', '\n']).filter(|at| *at > 0 && rest[*at..].starts_with('`')).map(|at| at + 2)
            }
        };
        from = start + length.unwrap_or(1);
        if length.is_some() {
            parts.extend([MarkupPart::Prose(&text[prose_start..start]), MarkupPart::Code(&text[start..from])]);
            prose_start = from;
        }
    }
    parts.push(MarkupPart::Prose(&text[prose_start..]));
    parts
}

fn percent_encoded(sign: char) -> String {
    sign.encode_utf8(&mut [0; 4]).bytes().map(|byte| format!("%{byte:02X}")).collect()
}

/// The same web address without the signs at which a link would end.
fn unbroken(address: &str) -> String {
    let address = address.trim();
    if !is_address(address) {
        return address.to_owned();
    }
    let is_balanced = |[open, close]: [char; 2]| {
        let step = |depth: usize, sign| (depth + usize::from(sign == open)).checked_sub(usize::from(sign == close));
        address.chars().try_fold(0, step) == Some(0)
    };
    let pairs = [['(', ')'], ['[', ']'], ['{', '}']].into_iter();
    let unbalanced: Vec<char> = pairs.filter(|pair| !is_balanced(*pair) || address.contains("](")).flatten().collect();
    let ends_link = |sign: char| {
        !sign.is_ascii_graphic() && !sign.is_alphanumeric() || "<>|\"`\\".contains(sign) || unbalanced.contains(&sign)
    };
    let signs = address.chars().map(|sign| if ends_link(sign) { percent_encoded(sign) } else { sign.into() });
    signs.collect()
}

/// An address that stands in a text must not end like a sentence, or seem to be two.
fn freestanding(address: &str) -> String {
    let mut address = unbroken(address);
    if is_address(&address) {
        for next in [",http", ";http", ",www.", ";www."] {
            address = address.replace(next, &next.replace(',', "%2C").replace(';', "%3B"));
        }
        if address.ends_with(['.', ',', ';', ':', '!', '?', '\'']) {
            let last = address.pop();
            address.extend(last.map(percent_encoded));
        }
    }
    address
}

/// True if the label only repeats the address, perhaps without its scheme.
pub(super) fn repeats(label: &str, address: &str) -> bool {
    let bare = address.split_once(':').map_or(address, |(_, rest)| rest).trim_matches('/');
    [bare, address.trim_matches('/')].contains(&label.trim().trim_matches('/'))
}

/// A link without marks: its label stands in front of the address, unless it says the same.
pub fn plain_link(label: &str, address: &str) -> String {
    match label.trim() {
        "" => format!("{label}{}", freestanding(address)),
        _ if repeats(label, address) || address.is_empty() => label.to_owned(),
        _ => format!("{label} ({})", freestanding(address)),
    }
}

/// Escapes each sign that could pair with one elsewhere in a line that has a link.
pub(super) fn escape_beside_link(text: &str) -> String {
    let escaped = escape(&format!("*a* {text}](")).into_owned();
    let inner = escaped.strip_prefix("\\*a\\* ").and_then(|rest| rest.strip_suffix("\\]("));
    inner.unwrap_or(text).to_owned()
}

/// None if the link needs no name, or if Campanile would not show it by this one.
pub fn named_link(label: &str, address: &str) -> Option<String> {
    if label.trim().is_empty() || repeats(label, address) {
        return None;
    }
    let as_written = (!label.contains(['`', '*', '_', '~', '\\'])).then(|| label.to_owned());
    let names = as_written.into_iter().chain([escape_beside_link(label)]);
    let mut links = names.map(|name| format!("[{name}]({})", unbroken(address)));
    links.find(|link| shown_text(link).starts_with(&format!("{label} (")))
}

/// The label is plain text.
pub fn link(label: &str, address: &str) -> String {
    named_link(label, address).unwrap_or_else(|| escape(&plain_link(label, address)).into_owned())
}

/// A line of plain text in bold, if that shows the same words.
pub fn bold(text: &str) -> String {
    let marked = format!("**{}**", escape(text));
    if shown_text(&marked) == text { marked } else { escape(text).into_owned() }
}

/// A text with marks in bold, if that shows the same words.
pub(super) fn strong(marked: &str) -> String {
    let strong = format!("**{marked}**");
    if shown_text(&strong) == shown_text(marked) { strong } else { marked.to_owned() }
}

/// Two texts with marks: on one line if that shows the same words, which it does not before a quotation or a table.
pub(super) fn join(first: &str, second: &str) -> String {
    let line = format!("{first} {second}");
    let is_same = shown_text(&line) == format!("{} {}", shown_text(first), shown_text(second));
    if is_same { line } else { format!("{first}\n{second}") }
}

/// Blocks of code stay as they are, because they would show the mark.
pub fn quote(text: &str) -> String {
    let mut is_code = false;
    let quoted = |line: &str| {
        let stays = is_code || line.starts_with(FENCE) || line.starts_with("> ") || line.trim().is_empty();
        is_code ^= !line.matches(FENCE).count().is_multiple_of(2);
        if stays {
            return line.to_owned();
        }
        // Behind the mark, the start of a line needs no escape.
        let bare = line.strip_prefix('\\').filter(|rest| rest.starts_with(['#', '>', '-', '•', '|']));
        format!("> {}", bare.unwrap_or(line).trim_start())
    };
    text.lines().map(quoted).collect::<Vec<_>>().join("\n")
}
