//! The parts of Markdown that the sources share with Campanile.

pub use node_base::markup::{escape, shown_text};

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

/// A link without marks: its label stands in front of the address, unless it says the same.
pub fn plain_link(label: &str, address: &str) -> String {
    let bare = address.split_once(':').map_or(address, |(_, rest)| rest).trim_matches('/');
    let is_same = [bare, address.trim_matches('/')].contains(&label.trim().trim_matches('/'));
    match label.trim() {
        "" => format!("{label}{address}"),
        _ if is_same || address.is_empty() => label.to_owned(),
        _ => format!("{label} ({address})"),
    }
}

/// None if the link needs no name, or if Campanile would not show it by this one.
pub fn named_link(label: &str, address: &str) -> Option<String> {
    let link = format!("[{}]({address})", escape(label));
    let needs_name = !label.trim().is_empty() && plain_link(label, address) != label;
    (needs_name && shown_text(&link).starts_with(&format!("{label} ("))).then_some(link)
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
