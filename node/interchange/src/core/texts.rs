//! Fits texts of other systems into the limits of the service. A text that fits stays as it is.

use chat::limits;
use chat::text;

/// Removes control characters, except for line ends and tabs. Returns true if there were any.
pub(super) fn remove_controls(words: &mut String) -> bool {
    text::tidy(words);
    let length = words.len();
    let is_control = |byte: u8| byte.is_ascii_control() && byte != b'\n' && byte != b'\t';
    if words.bytes().any(is_control) {
        words.retain(|c| !u8::try_from(c).is_ok_and(is_control));
    }
    words.len() < length
}

/// A text of at most `max` bytes.
pub(super) fn fit_text(words: &str, max: usize) -> String {
    let mut words = words.to_owned();
    remove_controls(&mut words);
    words.truncate(words.floor_char_boundary(max));
    words
}

/// One line of at most `max` bytes. It is empty if it would be blank.
pub(super) fn fit_line(words: &str, max: usize) -> String {
    let line = fit_text(words, max).replace(['\n', '\t'], " ");
    if line.trim().is_empty() { String::new() } else { line }
}

/// Divides a text into messages, at line ends or blanks if there are any. Blank parts are dropped.
pub(super) fn split_text(mut words: &str) -> Vec<String> {
    let mut parts = Vec::new();
    while !words.is_empty() {
        let mut end = words.floor_char_boundary(limits::TEXT_BYTES);
        if end < words.len() {
            let last = |sign: char| words[..end].rfind(sign).filter(|at| *at > limits::TEXT_BYTES / 2);
            end = last('\n').or_else(|| last(' ')).map_or(end, |at| at + 1);
        }
        let (part, rest) = words.split_at(end);
        if text::check_message(part).is_ok() {
            parts.push(part.to_owned());
        }
        words = rest;
    }
    parts
}

/// The media type without parameters, or the one that the file's name suggests.
pub(super) fn media_type(given: &str, name: &str) -> String {
    let given = given.split(';').next().unwrap_or_default().trim();
    if chat::body::is_media_type(given) {
        return given.to_owned();
    }
    let known = match name.rsplit('.').next().unwrap_or_default().to_ascii_lowercase().as_str() {
        "png" => "image/png",
        "jpg" | "jpeg" => "image/jpeg",
        "gif" => "image/gif",
        "webp" => "image/webp",
        "mp3" => "audio/mpeg",
        "m4a" => "audio/mp4",
        "ogg" | "opus" => "audio/ogg",
        "mp4" => "video/mp4",
        "webm" => "video/webm",
        "pdf" => "application/pdf",
        "txt" => "text/plain",
        _ => "application/octet-stream",
    };
    known.to_owned()
}
