//! The parts of Markdown that the sources share with Campanile.

#[derive(Debug, PartialEq, Eq)]
pub(super) enum MarkupPart<'a> {
    Prose(&'a str),
    /// With its backticks. Names and marks in it mean nothing.
    Code(&'a str),
}

pub(super) const FENCE: &str = "```";

pub(super) fn parts(text: &str) -> Vec<MarkupPart<'_>> {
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

/// Campanile shows every address as it is, so a label stands in front of it.
pub(super) fn link(label: &str, address: &str) -> String {
    let bare = address.split_once(':').map_or(address, |(_, rest)| rest).trim_matches('/');
    match label {
        "" => address.to_owned(),
        _ if label.trim_matches('/') == bare || label.trim_matches('/') == address.trim_matches('/') => {
            label.to_owned()
        }
        _ => format!("{label} ({address})"),
    }
}

pub(super) fn quote(text: &str) -> String {
    text.lines().map(|line| format!("> {line}")).collect::<Vec<_>>().join("\n")
}
