//! JSON as other programs write it.

use serde_json::Value;

/// Fields of records whose form has changed over the years. What is absent or of another type is empty.
pub trait LooseValue {
    fn text(&self) -> &str;
    /// A text that is not blank.
    fn filled(&self) -> Option<&str>;
    /// A text or a number.
    fn id(&self) -> Option<String>;
    /// A number, also in quotes.
    fn number(&self) -> Option<u64>;
    fn pixels(&self) -> Option<u32>;
    fn is_true(&self) -> bool;
    fn list(&self) -> &[Value];
}

impl LooseValue for Value {
    fn text(&self) -> &str {
        self.as_str().unwrap_or_default()
    }

    fn filled(&self) -> Option<&str> {
        self.as_str().filter(|text| !text.trim().is_empty())
    }

    fn id(&self) -> Option<String> {
        // Scripts that rewrite an export may give whole numbers a fraction.
        let number = || Some(self.as_number()?.to_string().trim_end_matches(".0").to_owned());
        self.filled().map(str::to_owned).or_else(number)
    }

    fn number(&self) -> Option<u64> {
        self.as_u64().or_else(|| self.id()?.trim().parse().ok())
    }

    fn pixels(&self) -> Option<u32> {
        u32::try_from(self.number()?).ok().filter(|pixels| *pixels > 0)
    }

    fn is_true(&self) -> bool {
        self.as_bool() == Some(true)
    }

    fn list(&self) -> &[Value] {
        self.as_array().map(Vec::as_slice).unwrap_or_default()
    }
}

/// Escapes control characters in strings, and replaces emoji that were cut in half.
pub fn mend(text: &str) -> String {
    let surrogate = |text: &str| {
        let unit = u16::from_str_radix(text.strip_prefix("\\u")?.get(..4)?, 16).ok()?;
        (0xd800..0xe000).contains(&unit).then_some(unit)
    };
    let mut mended = String::with_capacity(text.len());
    let mut in_string = false;
    let mut rest = text;
    while let Some(c) = rest.chars().next() {
        let mut length = c.len_utf8();
        let mut replacement = None;
        match surrogate(rest) {
            Some(..0xdc00) if matches!(surrogate(&rest[6..]), Some(0xdc00..)) => length = 12,
            Some(_) => {
                length = 6;
                replacement = Some(char::REPLACEMENT_CHARACTER.to_string());
            }
            None if c == '\\' => length += rest[1..].chars().next().map_or(0, char::len_utf8),
            None if c == '"' => in_string = !in_string,
            None if c < ' ' && in_string => replacement = Some(format!("\\u{:04x}", u32::from(c))),
            None => {}
        }
        mended.push_str(replacement.as_deref().unwrap_or(&rest[..length]));
        rest = &rest[length..];
    }
    mended
}
