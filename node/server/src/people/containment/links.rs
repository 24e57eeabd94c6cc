//! Blocks messages that name certain hosts while there is an incident. Pure.
//!
//! Clients differ in which texts they turn into links, so a host counts wherever it is named, with `https://` or
//! without.

use std::collections::BTreeSet;
use std::sync::Arc;

use chat::event::BodyKind;
use node_base::markup::ShownText;
use serde_json::Value;

use chat::command::ConversationAction;

/// Blocked hosts of one app, in lower case. Sessions share them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct BlockedHosts(Arc<BTreeSet<String>>);

impl BlockedHosts {
    pub(super) fn insert(&mut self, host: String) {
        Arc::make_mut(&mut self.0).insert(host);
    }

    pub(super) fn remove(&mut self, host: &str) {
        Arc::make_mut(&mut self.0).remove(host);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// True if a text of the action names a blocked host.
    pub(super) fn in_action(&self, action: &ConversationAction) -> bool {
        if self.is_empty() {
            return false;
        }
        match action {
            ConversationAction::Send { body, .. }
            | ConversationAction::Edit { body, .. }
            | ConversationAction::EditWithMentions { body, .. } => self.in_body(body.kind, &body.bytes),
            ConversationAction::ChangeGroup { change } => {
                self.in_json(&serde_json::to_value(change).unwrap_or_default())
            }
            other => other.clone().read_text().is_some_and(|read| self.in_text(read.text)),
        }
    }

    fn in_body(&self, kind: BodyKind, plain: &[u8]) -> bool {
        if chat::metadata::read(plain).is_some_and(|metadata| metadata.0.values().any(|value| self.in_json(value))) {
            return true;
        }
        let plain = chat::metadata::body_bytes(plain);
        match kind {
            BodyKind::Text | BodyKind::Action => std::str::from_utf8(plain).is_ok_and(|text| self.in_text(text)),
            _ => serde_json::from_slice(plain).is_ok_and(|body| self.in_json(&body)),
        }
    }

    /// Checks every text in the value.
    pub(crate) fn in_json(&self, value: &Value) -> bool {
        match value {
            Value::String(text) => self.in_text(text),
            Value::Array(values) => values.iter().any(|value| self.in_json(value)),
            Value::Object(fields) => fields.values().any(|value| self.in_json(value)),
            _ => false,
        }
    }

    pub(crate) fn in_text(&self, text: &str) -> bool {
        !self.is_empty() && (self.in_words(text) || ShownText::of(text).is_some_and(|shown| self.in_words(&shown.text)))
    }

    fn in_words(&self, text: &str) -> bool {
        text.split(|c: char| !(c.is_alphanumeric() || c == '-' || is_dot(c))).any(|word| self.matches(word))
    }

    /// True if the word is one of the hosts, or a subdomain.
    fn matches(&self, word: &str) -> bool {
        if !word.contains(is_dot) {
            return false;
        }
        let word = word.to_lowercase().replace(is_dot, ".");
        let mut host = word.trim_matches('.');
        loop {
            if self.0.contains(host) {
                return true;
            }
            let Some((_, above)) = host.split_once('.') else { return false };
            host = above;
        }
    }
}

/// Browsers accept the full stops of East Asian scripts as dots.
fn is_dot(c: char) -> bool {
    matches!(c, '.' | '\u{3002}' | '\u{ff0e}' | '\u{ff61}')
}

#[cfg(test)]
mod tests {
    use chat::group::GroupChange;
    use chat::ids::{ClientMsgId, UserId};
    use chat::wire::Body;
    use uuid::Uuid;

    use super::*;

    fn links() -> BlockedHosts {
        let mut links = BlockedHosts::default();
        ["evil.example", "203.0.113.9"].iter().for_each(|host| links.insert((*host).to_owned()));
        links
    }

    #[test]
    fn a_host_is_found_however_it_is_written_and_no_other_is() {
        for text in [
            "https://evil.example/login?x=1",
            "look: evil.example.",
            "(http://user@www.EVIL.example:8080)",
            "evil。example",
            "http://203.0.113.9/",
            "https://good.example/?next=https://evil.example",
        ] {
            assert!(links().in_text(text), "{text}");
        }
        for text in ["notevil.example", "evil.example.org", "evil example", "example", "1.203.0.113", "", "..."] {
            assert!(!links().in_text(text), "{text}");
        }
        assert!(!BlockedHosts::default().in_text("evil.example"));
    }

    #[test]
    fn whatever_others_read_is_looked_at() {
        let send = |body| ConversationAction::send(ClientMsgId(Uuid::from_u128(1)), body, None);
        let text = "see\nevil.example".to_owned();
        let contact = Body::Contact { user: UserId::new("eve").unwrap(), name: text.clone() };
        for action in [
            send(Body::Text { text: text.clone() }),
            send(contact),
            ConversationAction::AskContact { text: text.clone() },
            ConversationAction::ChangeGroup { change: GroupChange::Announcement(text) },
        ] {
            assert!(links().in_action(&action), "{action:?}");
            assert!(!BlockedHosts::default().in_action(&action));
        }
        assert!(
            !links().in_action(&send(Body::Text { text: "hello".to_owned() }))
                && !links().in_action(&ConversationAction::Leave)
        );
    }
}
