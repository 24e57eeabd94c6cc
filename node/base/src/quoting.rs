//! Quotes texts of other users inside a command that an operator will copy.

use std::fmt::Display;

/// Quotes the text so that a shell reads it as one word.
pub fn shell_quoted(text: impl Display) -> String {
    let text = text.to_string();
    let plain = |c: char| c.is_ascii_alphanumeric() || "/._-+:@%=".contains(c);
    if !text.is_empty() && text.chars().all(plain) { text } else { format!("'{}'", text.replace('\'', r"'\''")) }
}
