//! Rules for texts that users write.

use unicode_properties::{EmojiStatus, UnicodeEmoji};

use crate::limits;

/// Normalizes line ends to `\n`. The input may have `\r\n`, `\r`, vertical tabs or form feeds.
pub fn tidy(text: &mut String) {
    const LINE_ENDS: [char; 3] = ['\r', '\u{b}', '\u{c}'];
    if has_byte(text, |byte| (0x0b..=0x0d).contains(&byte)) {
        *text = text.replace("\r\n", "\n").replace(LINE_ENDS, "\n");
    }
}

/// Returns true if any byte matches. It never stops early, so that the compiler tests many bytes at once.
pub fn has_byte(text: &str, matches: impl Fn(u8) -> bool) -> bool {
    text.bytes().fold(false, |found, byte| found | matches(byte))
}

/// Normalizes an emoji, so that reactions which look the same are equal. The emoji presentation selector follows
/// exactly those characters that are displayed as text without it, as keyboards write them.
pub fn tidy_reaction(reaction: &mut String) {
    const EMOJI_PRESENTATION: char = '\u{fe0f}';
    const KEYCAP: char = '\u{20e3}';
    let mut signs = reaction.trim().chars().filter(|c| *c != EMOJI_PRESENTATION).peekable();
    let mut tidied = String::with_capacity(reaction.len());
    while let Some(sign) = signs.next() {
        tidied.push(sign);
        let next = signs.peek().copied();
        // A skin tone already selects the emoji presentation.
        let has_skin_tone = next.is_some_and(|next| matches!(next, '\u{1f3fb}'..='\u{1f3ff}'));
        if next == Some(KEYCAP) || is_text_by_default(sign) && !has_skin_tone {
            tidied.push(EMOJI_PRESENTATION);
        }
    }
    *reaction = tidied;
}

/// Returns true for an emoji or a skin tone. Digits, `#` and `*` are emoji only on a keycap, and do not count.
pub fn is_emoji(sign: char) -> bool {
    !sign.is_ascii() && sign.is_emoji_char()
}

/// Returns true if the character is displayed as text unless a selector asks for an emoji.
fn is_text_by_default(sign: char) -> bool {
    use EmojiStatus::{EmojiModifierBase, EmojiOther};
    !sign.is_ascii() && matches!(sign.emoji_status(), EmojiOther | EmojiModifierBase)
}

/// The reason why a text is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TextError {
    #[error("it is empty")]
    Empty,
    #[error("it has {len} bytes, at most {max} are allowed")]
    TooLong { len: usize, max: usize },
    #[error("it has the control character {found:?}, which is not allowed there")]
    Control { found: char },
}

/// Checks a message's text: not blank, at most [`limits::TEXT_BYTES`], no control characters except newline and tab.
///
/// Other control characters (C0 and DEL) have no meaning in a chat and can do harm in terminals and logs. All other
/// UTF-8 is allowed, including right-to-left marks and joiners, which real scripts and emoji need.
pub fn check_message(text: &str) -> Result<(), TextError> {
    if text.chars().all(is_blank) {
        return Err(TextError::Empty);
    }
    check(text, limits::TEXT_BYTES, |c| c == '\n' || c == '\t')
}

/// Checks a longer text that is not a message: not empty, at most `max` bytes, newlines and tabs allowed.
pub fn check_long(text: &str, max: usize) -> Result<(), TextError> {
    check(text, max, |c| c == '\n' || c == '\t')
}

/// Checks a group's name: one line, not blank, at most [`limits::NAME_BYTES`].
pub fn check_name(name: &str) -> Result<(), TextError> {
    if name.trim().is_empty() {
        return Err(TextError::Empty);
    }
    check(name, limits::NAME_BYTES, |_| false)
}

/// Checks a file's name: one line, not blank, as long as file systems allow.
pub fn check_file_name(name: &str) -> Result<(), TextError> {
    if name.trim().is_empty() {
        return Err(TextError::Empty);
    }
    check(name, limits::FILE_NAME_BYTES, |_| false)
}

/// Checks the name or platform of a device: like a group's name, but it may be empty.
pub fn check_label(label: &str) -> Result<(), TextError> {
    if label.is_empty() { Ok(()) } else { check_name(label) }
}

/// Checks a reaction: an emoji or a short word.
pub fn check_reaction(reaction: &str) -> Result<(), TextError> {
    if reaction.trim().is_empty() {
        return Err(TextError::Empty);
    }
    check(reaction, limits::REACTION_BYTES, |_| false)
}

/// Returns true for characters that are invisible.
fn is_blank(c: char) -> bool {
    c.is_whitespace()
        || matches!(c, '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}' | '\u{2800}' | '\u{3164}' | '\u{fe0f}')
}

fn check(text: &str, max: usize, allowed: fn(char) -> bool) -> Result<(), TextError> {
    if text.is_empty() {
        return Err(TextError::Empty);
    }
    if text.len() > max {
        return Err(TextError::TooLong { len: text.len(), max });
    }
    if !has_byte(text, |byte| byte.is_ascii_control()) {
        return Ok(());
    }
    match text.chars().find(|c| c.is_ascii_control() && !allowed(*c)) {
        Some(found) => Err(TextError::Control { found }),
        None => Ok(()),
    }
}

/// A text whose length can be checked: plain in the protocol, sealed in the replicated state.
pub trait Words {
    fn is_empty(&self) -> bool;
    /// Checks a single line, which may be empty.
    fn check_label(&self) -> Result<(), TextError>;
    fn check_len(&self, max: usize) -> Result<(), TextError>;
}

impl Words for String {
    fn is_empty(&self) -> bool {
        String::is_empty(self)
    }

    fn check_label(&self) -> Result<(), TextError> {
        check_label(self)
    }

    fn check_len(&self, max: usize) -> Result<(), TextError> {
        if self.len() > max { Err(TextError::TooLong { len: self.len(), max }) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_may_have_lines_and_tabs_and_nothing_else_that_controls() {
        assert_eq!(check_message("one\n\ttwo \u{200f}\u{1f468}\u{200d}\u{1f469}"), Ok(()));
        assert_eq!(check_message(""), Err(TextError::Empty));
        for bad in ['\0', '\r', '\u{1b}', '\u{7f}'] {
            assert_eq!(check_message(&format!("a{bad}")), Err(TextError::Control { found: bad }));
        }
        assert_eq!(check_message(&"x".repeat(limits::TEXT_BYTES)), Ok(()));
        assert!(matches!(check_message(&"x".repeat(limits::TEXT_BYTES + 1)), Err(TextError::TooLong { .. })));
    }

    #[test]
    fn lines_end_in_one_way_and_nothing_to_see_is_no_message() {
        let tidied = |text: &str| {
            let mut text = text.to_owned();
            tidy(&mut text);
            text
        };
        assert_eq!(tidied("a\r\nb\rc\u{b}d\u{c}e\nf\tg"), "a\nb\nc\nd\ne\nf\tg");
        for blank in [" \n\t", "\u{200b}\u{2800}", "\u{feff}"] {
            assert_eq!(check_message(blank), Err(TextError::Empty), "{blank:?}");
        }
    }

    #[test]
    fn one_sign_that_people_see_is_one_reaction() {
        let tidied = |text: &str| {
            let mut text = text.to_owned();
            tidy_reaction(&mut text);
            text
        };
        // A heart with and without the emoji presentation selector.
        assert_eq!(
            (tidied("\u{2764}"), tidied("\u{2764}\u{fe0f}")),
            ("\u{2764}\u{fe0f}".into(), "\u{2764}\u{fe0f}".into())
        );
        // These texts are unchanged.
        for same in [
            "\u{1f44d}",
            "\u{1f44d}\u{1f3fd}",
            "\u{2b50}",
            "\u{1f469}\u{200d}\u{1f467}",
            "+1",
            "1",
            "1\u{fe0f}\u{20e3}",
            "\u{261d}\u{1f3fd}",
        ] {
            assert_eq!(tidied(same), same);
        }
        let kiss = "\u{1f469}\u{1f3fb}\u{200d}\u{2764}\u{fe0f}\u{200d}\u{1f48b}\u{200d}\u{1f468}\u{1f3fc}";
        assert_eq!((tidied(kiss), check_reaction(kiss)), (kiss.to_owned(), Ok(())));
    }

    #[test]
    fn a_name_is_one_visible_line() {
        assert_eq!(check_name("#ubuntu"), Ok(()));
        assert_eq!(check_name(" \u{3000}"), Err(TextError::Empty));
        assert_eq!(check_name("a\nb"), Err(TextError::Control { found: '\n' }));
        assert!(matches!(check_name(&"x".repeat(limits::NAME_BYTES + 1)), Err(TextError::TooLong { .. })));
        assert_eq!(check_label(""), Ok(()));
        assert_eq!(check_reaction("\u{1f44d}\u{1f3fd}"), Ok(()));
        assert_eq!(check_reaction(" "), Err(TextError::Empty));
        assert!(check_reaction(&"x".repeat(limits::REACTION_BYTES + 1)).is_err());
    }
}
