//! Campanile's ids for those of a source. They must never change: a later import finds by them what it has already.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};

use chat::app::is_forbidden_for_new;
use chat::ids::{ClientMsgId, ConversationId, GroupId, UserId};
use chat::limits;
use uuid::{Builder, Uuid};

use crate::lines::OWN_SOURCE;

/// Bytes of the hash that tells apart users with the same wish, with its hyphen.
const SUFFIX_BYTES: usize = 7;

pub(super) struct SourceIds {
    source: String,
}

impl SourceIds {
    pub(super) fn new(source: &str) -> Self {
        Self { source: source.to_owned() }
    }

    pub(super) fn is_own(&self) -> bool {
        self.source == OWN_SOURCE
    }

    pub(super) fn group(&self, id: &str) -> GroupId {
        GroupId(self.kept(id).unwrap_or_else(|| self.derive(&["group", id])))
    }

    pub(super) fn message(&self, conversation: &ConversationId, id: &str) -> ClientMsgId {
        ClientMsgId(self.kept(id).unwrap_or_else(|| self.derive(&["message", conversation.text().as_str(), id])))
    }

    /// The id of a further message that a line with a long text or with several files becomes.
    pub(super) fn part(&self, first: ClientMsgId, number: usize) -> ClientMsgId {
        ClientMsgId(self.derive(&["part", &first.0.to_string(), &number.to_string()]))
    }

    pub(super) fn person(&self, id: &str) -> Uuid {
        self.derive(&["person", id])
    }

    pub(super) fn file(&self, id: &str) -> Uuid {
        self.derive(&["file", id])
    }

    /// The id of a user whose wish an earlier line has taken.
    pub(super) fn other_user(&self, wish: &UserId, id: &str) -> UserId {
        let hash = self.derive(&["user", id]).simple().to_string();
        let stem = &wish.as_str()[..wish.as_str().len().min(limits::ID_BYTES - SUFFIX_BYTES)];
        user_id_from(&format!("{stem}-{}", &hash[..SUFFIX_BYTES - 1]))
    }

    fn kept(&self, id: &str) -> Option<Uuid> {
        if self.is_own() { id.parse().ok() } else { None }
    }

    fn derive(&self, parts: &[&str]) -> Uuid {
        let mut hasher = blake3::Hasher::new();
        for part in ["campanile import 1", self.source.as_str()].iter().chain(parts) {
            hasher.update(&(part.len() as u64).to_be_bytes()).update(part.as_bytes());
        }
        let mut bytes = [0; 16];
        bytes.copy_from_slice(&hasher.finalize().as_bytes()[..16]);
        Builder::from_custom_bytes(bytes).into_uuid()
    }
}

/// Makes a user id of any text. A valid id stays. Other letters are spelled in ASCII, and other signs become `_`.
pub fn user_id_from(wish: &str) -> UserId {
    let is_allowed = |c: char| c.encode_utf8(&mut [0; 4]).parse::<UserId>().is_ok();
    let ascii = deunicode::deunicode(wish);
    let signs = ascii.trim().trim_start_matches('@').chars().take(limits::ID_BYTES);
    let mended: String = signs.map(|c| if is_allowed(c) { c } else { '_' }).collect();
    match mended.parse::<UserId>() {
        Ok(user) if !is_forbidden_for_new(&user) => user,
        _ => format!("{mended}_").parse().expect("it is short, and has only allowed characters"),
    }
}

/// Eight bytes that stand for a value, so that millions of them fit into memory.
pub(super) fn fingerprint(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_text_gives_a_user_id() {
        let made = [
            ("Alice.B", "Alice.B"),
            ("Jürgen Müller", "Jurgen_Muller"),
            ("@bob:example.org", "bob_example.org"),
            ("System", "System_"),
            ("..", ".._"),
            (" ", "_"),
        ];
        for (wish, id) in made {
            assert_eq!(user_id_from(wish).as_str(), id);
        }
        assert_eq!(user_id_from(&"é".repeat(200)).as_str(), "e".repeat(limits::ID_BYTES));
    }

    #[test]
    fn only_exports_keep_their_ids() {
        let id = "01936f3e-7c00-7000-8000-00000000000b";
        assert_eq!(SourceIds::new(OWN_SOURCE).group(id).0.to_string(), id);
        assert_ne!(SourceIds::new("slack:T1").group(id).0.to_string(), id);
        assert_eq!(SourceIds::new("slack:T1").group("C1"), SourceIds::new("slack:T1").group("C1"));
        assert_ne!(SourceIds::new("slack:T1").group("C1"), SourceIds::new("slack:T2").group("C1"));
    }
}
