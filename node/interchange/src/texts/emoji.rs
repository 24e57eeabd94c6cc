//! Emoji by the names that Slack and Mattermost have for them.

use std::collections::HashMap;
use std::sync::LazyLock;

static BY_NAME: LazyLock<HashMap<&str, &str>> = LazyLock::new(|| {
    let lines = include_str!("emoji.txt").lines().filter(|line| !line.starts_with("# "));
    let emoji = lines.filter_map(|line| line.split_once(' '));
    let named = emoji.flat_map(|(emoji, names)| names.split(' ').map(move |name| (name, emoji)));
    named.chain([("simple_smile", "🙂")]).collect()
});

/// The endings of Slack and of Mattermost. One that ends like another stands before it.
const SKIN_TONES: [(&str, &str, char); 5] = [
    ("::skin-tone-3", "_medium_light_skin_tone", '\u{1f3fc}'),
    ("::skin-tone-5", "_medium_dark_skin_tone", '\u{1f3fe}'),
    ("::skin-tone-2", "_light_skin_tone", '\u{1f3fb}'),
    ("::skin-tone-4", "_medium_skin_tone", '\u{1f3fd}'),
    ("::skin-tone-6", "_dark_skin_tone", '\u{1f3ff}'),
];
const NAME_BYTES: usize = 100;

pub fn find(name: &str) -> Option<String> {
    if let Some(emoji) = BY_NAME.get(name) {
        let mut emoji = (*emoji).to_owned();
        chat::text::tidy_reaction(&mut emoji);
        return Some(emoji);
    }
    let (plain, tone) = SKIN_TONES.iter().find_map(|(slack, mattermost, tone)| {
        Some((name.strip_suffix(slack).or_else(|| name.strip_suffix(mattermost))?, *tone))
    })?;
    let mut signs = BY_NAME.get(plain)?.chars();
    let mut emoji: String = signs.next().into_iter().chain([tone]).chain(signs).collect();
    chat::text::tidy_reaction(&mut emoji);
    Some(emoji)
}

/// Replaces `:tada:` in a text. Unknown names stay, and so do parts of words, times and addresses.
pub fn replace(text: &str) -> String {
    let mut replaced = String::with_capacity(text.len());
    let mut rest = text;
    while let Some((before, after)) = rest.split_once(':') {
        replaced.push_str(before);
        let is_behind_word = replaced.ends_with(|c: char| c.is_ascii_alphanumeric());
        let goes_on = |end: usize| after[end + 1..].starts_with(|c: char| c.is_ascii_alphanumeric());
        let is_in_word = |end: usize| {
            replaced.ends_with('/')
                || is_behind_word && goes_on(end)
                || replaced.ends_with(':') && after[end + 1..].starts_with(':')
        };
        let ends = after.bytes().take(NAME_BYTES).enumerate().filter(|(_, byte)| *byte == b':').map(|(at, _)| at);
        // The third colon ends a name with Slack's skin tone.
        let ends: Vec<usize> = ends.take(3).collect();
        match ends.iter().rev().filter(|end| !is_in_word(**end)).find_map(|end| Some((find(&after[..*end])?, *end))) {
            Some((emoji, end)) => {
                replaced.push_str(&emoji);
                rest = &after[end + 1..];
            }
            None => {
                replaced.push(':');
                rest = after;
            }
        }
    }
    replaced + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_become_emoji() {
        assert_eq!(replace(":tada::+1::skin-tone-3: ok :heart:"), "🎉👍🏼 ok ❤️");
        assert_eq!(replace(":+1_medium_dark_skin_tone: :point_up::skin-tone-2: :hash:"), "👍🏾 ☝🏻 #️⃣");
        assert_eq!(replace("see you:smile: this:muscle::skin-tone-5:"), "see you😄 this💪🏾");
        let kept = "at 10:100:30, std::thread::spawn, :our-logo: and https://example.org/:x:";
        assert_eq!(replace(kept), kept);
    }
}
