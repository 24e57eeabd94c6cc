//! A real conversation that fills the demo's group.

use chat::ids::UserId;
use chat::wire::Body;

const TEXT: &str = include_str!("excerpt.txt");

/// One message of the conversation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ExcerptLine {
    pub(super) nick: UserId,
    pub(super) body: Body,
}

/// All messages of the excerpt, in order. Other lines are ignored.
pub(super) fn lines() -> Vec<ExcerptLine> {
    TEXT.lines().filter_map(parse).collect()
}

/// Parses `[09:15] <will> text`, or `[09:15]  * will text` for an action.
fn parse(line: &str) -> Option<ExcerptLine> {
    let (_, said) = line.strip_prefix('[')?.split_once("] ")?;
    if let Some(action) = said.strip_prefix(" * ") {
        let (nick, text) = action.split_once(' ')?;
        return Some(ExcerptLine { nick: UserId::new(nick).ok()?, body: Body::Action { text: text.to_owned() } });
    }
    let (nick, text) = said.strip_prefix('<')?.split_once("> ")?;
    Some(ExcerptLine { nick: UserId::new(nick).ok()?, body: Body::Text { text: text.to_owned() } })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_line_of_the_excerpt_has_an_author_and_the_attribution_is_not() {
        let written = TEXT.lines().filter(|line| !line.starts_with('#')).count();
        assert_eq!(lines().len(), written);
        assert!(written > 40);
        assert!(TEXT.contains("public domain"));
    }

    #[test]
    fn actions_and_messages_are_told_apart() {
        let action = parse("[09:15]  * will waves").unwrap();
        assert_eq!(action.body, Body::Action { text: "waves".into() });
        let message = parse("[09:15] <|QuaD-> totem > xine").unwrap();
        assert_eq!((message.nick.as_str(), message.body), ("|QuaD-", Body::Text { text: "totem > xine".into() }));
        assert_eq!(parse("=== L0sT has joined #ubuntu"), None);
    }
}
