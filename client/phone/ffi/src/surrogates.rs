//! Strings of Kotlin and Dart may hold half of an emoji, for example after they were cut to a length. JSON can escape such a lone
//! surrogate, but Rust has no string for it, and would refuse the whole step.

use std::borrow::Cow;

/// The length of an escape such as `\ud83d`.
const ESCAPE_BYTES: usize = 6;

/// Replaces each escaped lone surrogate in `json` with U+FFFD.
pub(crate) fn replace_lone(json: &str) -> Cow<'_, str> {
    let unit = |at: usize| u16::from_str_radix(json.get(at..at + ESCAPE_BYTES)?.strip_prefix("\\u")?, 16).ok();
    let mut replaced = Cow::Borrowed(json);
    let mut next = 0;
    for (at, _) in json.match_indices('\\') {
        if at < next {
            continue;
        }
        // The character behind a backslash begins no escape.
        next = at + 2;
        match unit(at) {
            Some(0xd800..=0xdbff) if matches!(unit(at + ESCAPE_BYTES), Some(0xdc00..=0xdfff)) => next += ESCAPE_BYTES,
            Some(0xd800..=0xdfff) => replaced.to_mut().replace_range(at..at + ESCAPE_BYTES, "\\ufffd"),
            _ => {}
        }
    }
    replaced
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lone_surrogates_change() {
        for same in [r"\ud83d\uDE00", r"\\ud83d", r"\u0000é\n", r"\ud8", r"\é😀", "\\"] {
            assert_eq!(replace_lone(same), same);
        }
        assert_eq!(replace_lone(r"\ude00\ud83d\ud83d\ude00\\\ud83d"), r"\ufffd\ufffd\ud83d\ude00\\\ufffd");
    }

    #[test]
    fn a_mangled_string_stays_as_it_is_or_becomes_readable() {
        crate::mangled::each_text(&[r"é\ud83d\uDE00\\ud83d\n", r"\ude00\ud83d"], |text| {
            let json = format!("\"{text}\"");
            let replaced = replace_lone(&json);
            assert!(serde_json::from_str::<String>(&json).is_err() || replaced == json);
            // To skip a string, serde checks its escapes but not their pairs.
            let is_json = serde_json::from_str::<serde::de::IgnoredAny>(&json).is_ok();
            assert_eq!(serde_json::from_str::<String>(&replaced).is_ok(), is_json);
            is_json
        });
    }
}
