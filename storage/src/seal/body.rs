//! Message bodies. They are sealed with their author's key before they are proposed, so that logs, snapshots and the
//! disks of all nodes contain ciphertext, and destroying that key makes them unreadable. In apps that keep the group
//! messages of erased users, these are sealed with the group's key instead. A keyed digest detects a repeated
//! `client_msg_id` with different content.

use std::sync::Arc;

use bytes::Bytes;
use chat::event::{BodyKind, SealedBody};
use chat::ids::{AppId, ClientMsgId, ConversationId, UserId};

use super::texts::Texts;
use crate::error::SealError;
use crate::vault::{Destroyed, SubjectKeys, Vault};

/// The current layout of a sealed body.
const BODY_FORMAT: u8 = 2;

/// Set in the key id of a body that is sealed with its group's key.
const GROUP_KEY_FLAG: u32 = 1 << 31;

/// The owner of the key that seals a body. Destroying that key makes the body unreadable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Owner {
    Author,
    /// The message stays readable when its author is erased. Private conversations have no key of their own.
    Group,
}

/// The message that a body belongs to. A body that was moved to another message does not open.
#[derive(Debug, Clone, Copy)]
pub struct BodyContext<'a> {
    pub app: &'a AppId,
    pub conversation: &'a ConversationId,
    pub author: &'a UserId,
    pub client_msg_id: ClientMsgId,
}

/// Seals, opens and digests message bodies.
#[derive(Clone)]
pub struct BodySealer(Vault);

impl BodySealer {
    pub fn new(vault: Vault) -> Self {
        Self(vault)
    }

    /// Returns the sealer of other texts of users.
    pub fn texts(&self) -> Texts {
        Texts::new(self.0.clone())
    }

    pub fn seal(
        &self,
        context: &BodyContext<'_>,
        owner: Owner,
        kind: BodyKind,
        plain: &[u8],
    ) -> Result<SealedBody, Destroyed> {
        let (keys, flag) = match owner {
            Owner::Author => (self.0.subject(context.app, context.author)?, 0),
            Owner::Group => (self.group_keys(context)?, GROUP_KEY_FLAG),
        };
        let key_id = keys.sealer().key_id() | flag;
        let bytes = keys.sealer().seal_body(&associated_data(context, kind, key_id), plain);
        Ok(SealedBody { key_id, kind, bytes: bytes.into() })
    }

    /// Returns the replacement for a body that is lost for good. It opens like one whose key was destroyed.
    pub fn lost() -> SealedBody {
        SealedBody { key_id: 0, kind: BodyKind::Text, bytes: Bytes::new() }
    }

    pub fn open(&self, context: &BodyContext<'_>, body: &SealedBody) -> Result<Vec<u8>, SealError> {
        if body.bytes.is_empty() {
            return Err(SealError::Destroyed);
        }
        let keys = match is_of_group(body) {
            true => self.group_keys(context)?,
            false => self.0.subject(context.app, context.author)?,
        };
        keys.open_body(body.key_id & !GROUP_KEY_FLAG, &associated_data(context, body.kind, body.key_id), &body.bytes)
    }

    /// True if the body stays readable although its author was erased. Then the author must not be shown.
    pub fn is_unattributed(&self, context: &BodyContext<'_>, body: &SealedBody) -> bool {
        is_of_group(body) && self.0.subject(context.app, context.author).is_err()
    }

    /// Uses the conversation's id in place of a user's id, which never contains a colon.
    fn group_keys(&self, context: &BodyContext<'_>) -> Result<Arc<SubjectKeys>, Destroyed> {
        self.0.keys(self.0.name(context.app.as_str(), Some(context.conversation.text().as_str())))
    }

    /// Returns a digest that is the same for the same message with the same content, on all nodes and in all
    /// generations of keys. Without the author's key it reveals nothing. `extra` is the content of the message besides
    /// its body.
    pub fn digest(
        &self,
        context: &BodyContext<'_>,
        kind: BodyKind,
        extra: &[u8],
        plain: &[u8],
    ) -> Result<[u8; 16], Destroyed> {
        let keys = self.0.subject(context.app, context.author)?;
        let mut hasher = blake3::Hasher::new_keyed(keys.digest_key());
        let data = associated_data(context, kind, 0);
        for part in [&data[..], extra] {
            hasher.update(&(part.len() as u64).to_be_bytes()).update(part);
        }
        hasher.update(plain);
        let mut digest = [0; 16];
        digest.copy_from_slice(&hasher.finalize().as_bytes()[..16]);
        Ok(digest)
    }
}

fn is_of_group(body: &SealedBody) -> bool {
    body.key_id & GROUP_KEY_FLAG != 0
}

fn kind_number(kind: BodyKind) -> u8 {
    match kind {
        BodyKind::Text => 0,
        BodyKind::Action => 1,
        BodyKind::Custom => 2,
        BodyKind::Location => 3,
        BodyKind::Contact => 4,
        BodyKind::Merged => 5,
        BodyKind::File => 6,
        BodyKind::Buttons => 7,
        BodyKind::Pressed => 8,
        // The sealed body has the rules, too, and opens only if they are the same.
        BodyKind::Poll(_) => 9,
        // The mode is left out, because the node may choose another route when a start is repeated.
        BodyKind::Call(_) => 10,
    }
}

fn associated_data(context: &BodyContext<'_>, kind: BodyKind, key_id: u32) -> Vec<u8> {
    let mut data = Vec::with_capacity(256);
    data.push(BODY_FORMAT);
    data.extend_from_slice(&key_id.to_be_bytes());
    data.push(kind_number(kind));
    let conversation = context.conversation.text();
    let fields = [
        context.app.as_str().as_bytes(),
        conversation.as_str().as_bytes(),
        context.author.as_str().as_bytes(),
        context.client_msg_id.0.as_bytes(),
    ];
    for field in fields {
        // The lengths make the encoding unambiguous.
        data.extend_from_slice(&(field.len() as u32).to_be_bytes());
        data.extend_from_slice(field);
    }
    data
}

#[cfg(test)]
mod tests {
    use chat::ids::GroupId;
    use uuid::Uuid;

    use super::*;
    use crate::vault::VaultContents;

    struct Names {
        app: AppId,
        conversation: ConversationId,
        author: UserId,
    }

    fn names() -> Names {
        Names {
            app: AppId::new("main").unwrap(),
            conversation: ConversationId::Group(GroupId(Uuid::from_u128(5))),
            author: UserId::new("alice").unwrap(),
        }
    }

    fn context(names: &Names, id: u128) -> BodyContext<'_> {
        BodyContext {
            app: &names.app,
            conversation: &names.conversation,
            author: &names.author,
            client_msg_id: ClientMsgId(Uuid::from_u128(id)),
        }
    }

    fn sealer() -> (tempfile::TempDir, Vault, BodySealer) {
        let temp = tempfile::tempdir().unwrap();
        let vault = Vault::of_a_test(temp.path(), &VaultContents::generate());
        (temp, vault.clone(), BodySealer::new(vault))
    }

    #[test]
    fn a_body_opens_only_as_the_message_it_was_sealed_for() {
        let ((_one, vault, sealer), (_other, _, other_cluster)) = (sealer(), sealer());
        let names = names();
        let body = sealer.seal(&context(&names, 1), Owner::Author, BodyKind::Text, b"hello").unwrap();
        assert_eq!(sealer.open(&context(&names, 1), &body).unwrap(), b"hello");

        assert_eq!(sealer.open(&context(&names, 2), &body), Err(SealError::Broken));
        let mallory = Names { author: UserId::new("mallory").unwrap(), ..self::names() };
        assert_eq!(sealer.open(&context(&mallory, 1), &body), Err(SealError::Broken));
        let action = SealedBody { kind: BodyKind::Action, ..body.clone() };
        assert_eq!(sealer.open(&context(&names, 1), &action), Err(SealError::Broken));
        let other_key = SealedBody { key_id: 9, ..body.clone() };
        assert_eq!(sealer.open(&context(&names, 1), &other_key), Err(SealError::KeyId { found: 9, expected: 1 }));
        assert_eq!(other_cluster.open(&context(&names, 1), &body), Err(SealError::Broken));

        assert_eq!(sealer.open(&context(&names, 1), &BodySealer::lost()), Err(SealError::Destroyed));
        vault.destroy(&[vault.name("main", Some("alice"))]).unwrap();
        assert_eq!(sealer.open(&context(&names, 1), &body), Err(SealError::Destroyed));
        assert_eq!(sealer.seal(&context(&names, 1), Owner::Author, BodyKind::Text, b"hello"), Err(Destroyed));
    }

    #[test]
    fn what_is_the_groups_outlives_its_author_and_says_so() {
        let (_temp, vault, sealer) = sealer();
        let names = names();
        let body = sealer.seal(&context(&names, 1), Owner::Group, BodyKind::Text, b"hello").unwrap();
        assert!(!sealer.is_unattributed(&context(&names, 1), &body));
        vault.destroy(&[vault.name("main", Some("alice"))]).unwrap();
        assert_eq!(sealer.open(&context(&names, 1), &body).unwrap(), b"hello");
        assert!(sealer.is_unattributed(&context(&names, 1), &body));

        let elsewhere = Names { conversation: ConversationId::Group(GroupId(Uuid::from_u128(6))), ..self::names() };
        assert_eq!(sealer.open(&context(&elsewhere, 1), &body), Err(SealError::Broken));
        let hers = SealedBody { key_id: body.key_id & !GROUP_KEY_FLAG, ..body.clone() };
        assert_eq!(sealer.open(&context(&names, 1), &hers), Err(SealError::Destroyed));
        vault.destroy(&[vault.name("main", None)]).unwrap();
        assert_eq!(sealer.open(&context(&names, 1), &body), Err(SealError::Destroyed));
    }

    #[test]
    fn a_digest_depends_on_message_kind_content_and_key_and_outlives_a_generation() {
        let ((_one, vault, sealer), (_other, _, other)) = (sealer(), sealer());
        let names = names();
        let digest = |id, kind, plain: &[u8]| sealer.digest(&context(&names, id), kind, b"", plain).unwrap();
        let first = digest(1, BodyKind::Text, b"hello");
        assert_eq!(first, digest(1, BodyKind::Text, b"hello"));
        assert_ne!(first, digest(1, BodyKind::Text, b"hello!"));
        assert_ne!(first, digest(1, BodyKind::Action, b"hello"));
        assert_ne!(first, digest(2, BodyKind::Text, b"hello"));
        assert_ne!(first, other.digest(&context(&names, 1), BodyKind::Text, b"", b"hello").unwrap());
        let answer = sealer.digest(&context(&names, 1), BodyKind::Text, b"hel", b"lo").unwrap();
        assert!(answer != first && answer != digest(1, BodyKind::Text, b"lo"));

        let old = sealer.seal(&context(&names, 1), Owner::Author, BodyKind::Text, b"hello").unwrap();
        assert!(vault.add_generation(2).unwrap() && vault.activate(2));
        let new = sealer.seal(&context(&names, 1), Owner::Author, BodyKind::Text, b"hello").unwrap();
        assert_eq!((old.key_id, new.key_id), (1, 2));
        for body in [old, new] {
            assert_eq!(sealer.open(&context(&names, 1), &body).unwrap(), b"hello");
        }
        assert_eq!(first, digest(1, BodyKind::Text, b"hello"));
    }
}
