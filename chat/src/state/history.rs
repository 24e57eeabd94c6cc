//! The records that grow with the number of messages. Storage moves them out of its database (ADR 140).

use super::key::Space;

/// A space never leaves this list: its records in segments would no longer be found. A new one needs a new format of the
/// data directory.
const SPACES: &[Space] = &[
    Space::IndexPage,
    Space::Inline,
    Space::Dedupe,
    Space::DedupePage,
    Space::Annotation,
    Space::Deleted,
    Space::MessageMentions,
    Space::Thread,
    Space::ThreadAnswer,
    Space::ThreadOrder,
    Space::ThreadRun,
    Space::ThreadFollower,
    Space::Poll,
    Space::Ballot,
    Space::FurtherReactions,
    Space::ReactorPage,
    Space::ImportedId,
    Space::AuthorEntry,
    Space::Call,
];

/// True if the record belongs to the history of a conversation.
pub fn is_history(key: &[u8]) -> bool {
    space_prefix(key).and_then(<[u8]>::last).is_some_and(|number| SPACES.iter().any(|space| *space as u8 == *number))
}

/// Returns the app and the space with which a key begins.
pub fn space_prefix(key: &[u8]) -> Option<&[u8]> {
    key.get(..2 + usize::from(*key.first()?))
}

/// Returns the app, the space and the conversation with which a key of history begins.
pub fn conversation_prefix(key: &[u8]) -> Option<&[u8]> {
    let head = space_prefix(key)?.len();
    key.get(..head + 1 + usize::from(*key.get(head)?))
}
