//! Texts of users, sealed before they are proposed and opened when they are shown: [`chat::sealed`].

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use chat::app::{deleted_user, is_reserved};
use chat::ids::{AppId, ConversationId, DeviceId, UserId};
use chat::picture::{AVATAR, is_reference};
use chat::sealed::SealedText;
use chat::state::{View, pictures, query};
use chat::user::{ItemKey, ItemValue};
use uuid::Uuid;

use crate::error::SealError;
use crate::vault::{Destroyed, Vault};

/// The kind and the context of a text, which opens for no other ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TextKind<'a> {
    /// The profile text with this name.
    Profile(&'a str),
    /// Sent with a request to become a contact or to join a group.
    Asked(&'a ConversationId),
    /// A user's own name for a contact.
    Remark,
    /// A user's tag for a contact.
    Tag,
    Draft(&'a ConversationId),
    /// The name of the user's folder with this id.
    Folder(Uuid),
    DeviceName(&'a DeviceId),
    Platform(&'a DeviceId),
    Nickname(&'a ConversationId),
    /// The text of a data protection request, or of its answer.
    Request(Uuid),
    /// The hash of a password.
    Password,
    MailAddress,
    /// The secret of an authenticator app, and the names of passkeys.
    Factor,
    /// The address for push notifications to a device.
    Push(&'a DeviceId),
    /// The scheduled message or the reminder with this id.
    Later(Uuid),
    /// The message and the filter of the broadcast with this id.
    Broadcast(Uuid),
    /// The city and country of a device's last login.
    Place(&'a DeviceId),
    /// The city and country in the question with this id about an unusual act.
    QuestionPlace(Uuid),
    /// What a directory says about the user.
    Directory,
    /// The picture that the user gave to this group, or else the user's own.
    Picture(Option<&'a ConversationId>),
}

impl TextKind<'_> {
    /// The reference to a picture is not sealed. Shards must recognize it under every generation of keys.
    fn stays_plain(self, text: &str) -> bool {
        text.is_empty() || self == Self::Profile(AVATAR) && is_reference(text)
    }

    fn context(self) -> String {
        match self {
            Self::Profile(name) => format!("text profile {name}"),
            Self::Asked(conversation) => format!("text asked {conversation}"),
            Self::Picture(None) => "text picture".to_owned(),
            Self::Picture(Some(group)) => format!("text picture {group}"),
            Self::Remark => "text remark".to_owned(),
            Self::Tag => "text tag".to_owned(),
            Self::Draft(conversation) => format!("text draft {conversation}"),
            Self::Folder(id) => format!("text folder {id}"),
            Self::DeviceName(device) => format!("text device {device}"),
            Self::Platform(device) => format!("text platform {device}"),
            Self::Nickname(conversation) => format!("text nickname {conversation}"),
            Self::Request(id) => format!("text request {id}"),
            Self::Password => "text password".to_owned(),
            Self::Directory => "text directory".to_owned(),
            Self::MailAddress => "text mail address".to_owned(),
            Self::Factor => "text factor".to_owned(),
            Self::Push(device) => format!("text push {device}"),
            Self::Later(id) => format!("text later {id}"),
            Self::Broadcast(id) => format!("text broadcast {id}"),
            Self::Place(device) => format!("text place {device}"),
            Self::QuestionPlace(id) => format!("text question place {id}"),
        }
    }
}

/// Seals and opens texts with the keys of their users. The same text gives the same sealed one until another generation
/// of keys is active, so saving an unchanged text is no change.
#[derive(Clone)]
pub struct Texts(Vault);

impl Texts {
    pub fn new(vault: Vault) -> Self {
        Self(vault)
    }

    /// True if the user was erased. Then no text can be sealed or opened.
    pub fn is_erased(&self, app: &AppId, user: &UserId) -> bool {
        self.0.is_destroyed(app, user)
    }

    /// A keyed hash of a text, which differs from app to app. Equal hashes do not prove equal texts.
    pub fn short_hash(&self, app: &AppId, text: &str) -> [u8; 4] {
        // No user's id begins with a space.
        let hash = self.0.name(app.as_str(), Some(&format!(" {text}"))).user.unwrap_or_default();
        (hash as u32).to_be_bytes()
    }

    /// The id under which others see the user: `deleted-user` after an erasure.
    pub fn shown_id(&self, app: &AppId, user: UserId) -> UserId {
        if !is_reserved(&user) && self.is_erased(app, &user) { deleted_user() } else { user }
    }

    /// The mark by which this cluster knows the exports of this app. It tells others nothing.
    pub fn export_origin(&self, app: &AppId) -> String {
        let name = self.0.name(app.as_str(), None).app;
        crate::hex(&blake3::derive_key("campanile export origin", &name.to_be_bytes())[..16])
    }

    /// Seals a text. An empty one stays empty.
    pub fn seal(&self, app: &AppId, user: &UserId, kind: TextKind<'_>, plain: &str) -> Result<SealedText, Destroyed> {
        let keys = self.0.subject(app, user)?;
        if kind.stays_plain(plain) {
            return Ok(SealedText::new(plain));
        }
        Ok(SealedText::new(STANDARD_NO_PAD.encode(keys.seal_same(&kind.context(), plain.as_bytes()))))
    }

    /// Opens a text. Returns an empty one if it can no longer be read.
    pub fn open(&self, app: &AppId, user: &UserId, kind: TextKind<'_>, sealed: &SealedText) -> String {
        if kind.stays_plain(sealed.as_str()) {
            return sealed.as_str().to_owned();
        }
        match self.try_open(app, user, kind, sealed) {
            Ok(plain) => plain,
            Err(SealError::Destroyed) => String::new(),
            Err(error) => {
                tracing::error!(event = "text_unreadable", %error, ?kind, "cannot decrypt a user's text");
                String::new()
            }
        }
    }

    /// The name in a user's profile. `None` if there is none, or if it can no longer be read.
    pub fn profile_name<V: View>(&self, home: &V, app: &AppId, user: &UserId) -> Result<Option<String>, V::Error> {
        let Some(ItemValue::Profile(profile)) = query::item(home, app, user, &ItemKey::Profile)? else {
            return Ok(None);
        };
        let name = self.open(app, user, TextKind::Profile("name"), &profile.name);
        Ok(Some(name).filter(|name| !name.is_empty()))
    }

    /// The user's uploaded picture as a `data:` URL, if it can still be read.
    pub fn user_picture<V: View>(&self, home: &V, app: &AppId, user: &UserId) -> Result<Option<String>, V::Error> {
        let url =
            pictures::of_user(home, app, user)?.map(|sealed| self.open(app, user, TextKind::Picture(None), &sealed));
        Ok(url.filter(|url| !url.is_empty()))
    }

    /// The same for a group.
    pub fn group_picture<V: View>(
        &self,
        view: &V,
        app: &AppId,
        group: &ConversationId,
    ) -> Result<Option<String>, V::Error> {
        let stored = pictures::of_group(view, app, group)?;
        let url = stored.map(|stored| self.open(app, &stored.by, TextKind::Picture(Some(group)), &stored.picture));
        Ok(url.filter(|url| !url.is_empty()))
    }

    /// True if the text belongs to this user. A mismatch is neither logged nor counted.
    pub fn is_of(&self, app: &AppId, user: &UserId, kind: TextKind<'_>, sealed: &SealedText) -> bool {
        let keys = self.0.subject(app, user);
        let bytes = STANDARD_NO_PAD.decode(sealed.as_str());
        matches!((keys, bytes), (Ok(keys), Ok(bytes)) if keys.can_open(&kind.context(), &bytes))
    }

    fn try_open(
        &self,
        app: &AppId,
        user: &UserId,
        kind: TextKind<'_>,
        sealed: &SealedText,
    ) -> Result<String, SealError> {
        let bytes = STANDARD_NO_PAD.decode(sealed.as_str()).map_err(|_| SealError::Broken)?;
        let plain = self.0.subject(app, user)?.open(&kind.context(), &bytes)?;
        String::from_utf8(plain).map_err(|_| SealError::Broken)
    }

    /// Seals a text that `by` wrote about `of` for private use. It is sealed with the keys of both, so destroying
    /// either makes it unreadable.
    pub fn seal_about(
        &self,
        app: &AppId,
        (by, of): (&UserId, &UserId),
        kind: TextKind<'_>,
        plain: &str,
    ) -> Result<SealedText, Destroyed> {
        let inner = self.seal(app, of, kind, plain)?;
        self.seal(app, by, kind, inner.as_str())
    }

    pub fn open_about(
        &self,
        app: &AppId,
        (by, of): (&UserId, &UserId),
        kind: TextKind<'_>,
        sealed: &SealedText,
    ) -> String {
        let inner = self.open(app, by, kind, sealed);
        self.open(app, of, kind, &SealedText::new(inner))
    }
}

#[cfg(test)]
mod tests {
    use chat::sealed::sealed_len;

    use super::*;
    use crate::vault::TEST_KEYS;

    fn user(name: &str) -> UserId {
        UserId::new(name).unwrap()
    }

    #[test]
    fn a_text_is_its_persons_own_and_the_same_again_looks_the_same() {
        let temp = tempfile::tempdir().unwrap();
        let vault = Vault::of_a_test(temp.path(), &TEST_KEYS);
        let texts = Texts::new(vault.clone());
        let app = AppId::new("main").unwrap();
        let [alice, bob, carol] = ["alice", "bob", "carol"].map(user);
        let [here, there] = [&bob, &carol].map(|other| ConversationId::private(alice.clone(), other.clone()));
        let draft = TextKind::Draft(&here);
        let sealed = texts.seal(&app, &alice, draft, "half a").unwrap();
        assert_eq!(texts.open(&app, &alice, draft, &sealed), "half a");
        assert_eq!(sealed, texts.seal(&app, &alice, draft, "half a").unwrap());
        assert_ne!(sealed, texts.seal(&app, &alice, draft, "half b").unwrap());
        assert!(!sealed.as_str().contains("half") && sealed.len() <= sealed_len(6, 1));
        let shop = AppId::new("shop").unwrap();
        let elsewhere = [
            (&app, &bob, draft),
            (&shop, &alice, draft),
            (&app, &alice, TextKind::Draft(&there)),
            (&app, &alice, TextKind::Nickname(&here)),
        ];
        for (app, whose, kind) in elsewhere {
            assert_eq!(texts.open(app, whose, kind, &sealed), "");
        }
        assert!(texts.is_of(&app, &alice, draft, &sealed) && !texts.is_of(&shop, &alice, draft, &sealed));
        assert_eq!(vault.unopened(), 4, "each is counted, but not what is only asked");
        assert!(texts.seal(&app, &alice, draft, "").unwrap().is_empty());

        vault.destroy(&[vault.name("main", Some("alice"))]).unwrap();
        assert_eq!(texts.open(&app, &alice, draft, &sealed), "");
        assert_eq!(texts.seal(&app, &alice, draft, ""), Err(Destroyed));
        assert!(texts.is_erased(&app, &alice) && !texts.is_erased(&app, &bob));
    }

    #[test]
    fn what_is_said_of_a_user_goes_with_either() {
        for gone in ["alice", "bob"] {
            let temp = tempfile::tempdir().unwrap();
            let vault = Vault::of_a_test(temp.path(), &TEST_KEYS);
            let texts = Texts::new(vault.clone());
            let app = AppId::new("main").unwrap();
            let alice = user("alice");
            let bob = user("bob");
            let of_two = (&alice, &bob);
            let sealed = texts.seal_about(&app, of_two, TextKind::Remark, "Bobby").unwrap();
            assert_eq!(texts.open_about(&app, of_two, TextKind::Remark, &sealed), "Bobby");
            assert!(sealed.len() <= sealed_len(5, 2));
            vault.destroy(&[vault.name("main", Some(gone))]).unwrap();
            assert_eq!(texts.open_about(&app, of_two, TextKind::Remark, &sealed), "");
        }
    }
}
