//! Decrypts the data that users store, for their clients.

use chat::ids::{AppId, ConversationId, UserId};
use chat::sealed::SealedText;
use chat::user::{Item, ItemKey, ItemText};
use chat::wire::UserItem;
use storage::TextKind;

use super::EventEncoder;

impl EventEncoder {
    /// An item that `user` stores. Texts of erased users are empty.
    pub(crate) fn item(&self, app: &AppId, user: &UserId, item: &Item<SealedText>) -> UserItem {
        let Item { version, key, value } = item.clone();
        let (other, conversation) = match &key {
            ItemKey::Contact(other) => (other.clone(), ConversationId::private(user.clone(), other.clone())),
            ItemKey::Marks(conversation) => (user.clone(), conversation.clone()),
            _ => (user.clone(), ConversationId::private(user.clone(), user.clone())),
        };
        let open = |text: ItemText<'_>, sealed: SealedText| match text {
            ItemText::Profile(name) => self.texts.open(app, user, TextKind::Profile(name), &sealed),
            ItemText::Draft => self.texts.open(app, user, TextKind::Draft(&conversation), &sealed),
            ItemText::FolderName => match key {
                ItemKey::Folder(id) => self.texts.open(app, user, TextKind::Folder(id), &sealed),
                _ => String::new(),
            },
            ItemText::Asked { by_other } => {
                let by = if by_other { &other } else { user };
                self.texts.open(app, by, TextKind::Asked(&conversation), &sealed)
            }
            ItemText::Remark => self.texts.open_about(app, (user, &other), TextKind::Remark, &sealed),
            ItemText::Tag => self.texts.open_about(app, (user, &other), TextKind::Tag, &sealed),
        };
        let value = value.map(|value| value.map(open));
        UserItem::from(Item { version, key, value })
    }

    /// The text of a user's request to join a group.
    pub(crate) fn join_text(&self, app: &AppId, group: &ConversationId, user: &UserId, text: &SealedText) -> String {
        self.texts.open(app, user, TextKind::Asked(group), text)
    }
}
