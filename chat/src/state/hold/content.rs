//! The part of each record that a hold preserves. Counters, times and secrets are left out.

use uuid::Uuid;

use crate::directory::DirectoryPerson;
use crate::event::ReportedMessage;
use crate::factor::StoredFactors;
use crate::ids::{ClientMsgId, DeviceId, UserId};
use crate::privacy::Right;
use crate::state::key::{self, hold::PreservedKind};
use crate::state::record::{
    Device, DevicePlace, GroupPicture, HeldMessage, JoinRequest, MailAddress, MessageReport, Nickname, Preserved,
    PreservedContent, PushRegistration, Record, RightRequest, StoredItem, StoredLater, UserPicture,
};

/// Returns the content of a record, without a time. None if it has no text.
pub(super) fn of(key: &[u8], value: &[u8]) -> Option<Preserved> {
    let rest = key::rest_of(key)?;
    // A key that is only a user's id has no parts.
    let (first, last) = key::split_part(rest).unwrap_or_default();
    let device = || DeviceId::new(std::str::from_utf8(last).ok()?).ok();
    match PreservedKind::of(key)? {
        PreservedKind::Reviewed => {
            let (author, id) = key::split_part(last)?;
            let id = ClientMsgId(Uuid::from_slice(id).ok()?);
            in_conversation(first, author, PreservedContent::Reviewed { id, body: HeldMessage::from_bytes(value).body })
        }
        PreservedKind::Report => {
            let (author, seq) = key::split_part(last)?;
            let seq = u64::from_be_bytes(seq.try_into().ok()?);
            in_conversation(
                first,
                author,
                PreservedContent::Report { seq, text: MessageReport::from_bytes(value).text },
            )
        }
        PreservedKind::Reported => {
            let ReportedMessage { author, id, body } = ReportedMessage::from_bytes(value);
            in_conversation(first, author.as_str().as_bytes(), PreservedContent::Reviewed { id, body })
        }
        PreservedKind::JoinRequest => {
            in_conversation(first, last, PreservedContent::JoinRequest(JoinRequest::from_bytes(value).text))
        }
        PreservedKind::Nickname => {
            in_conversation(first, last, PreservedContent::Nickname(Nickname::from_bytes(value).nickname))
        }
        PreservedKind::Item => {
            let mut has_text = false;
            let item = StoredItem::from_bytes(value).value?.map(|_, text| {
                has_text |= !text.is_empty();
                text
            });
            let key = key::parse_user_item(last).filter(|_| has_text)?;
            of_account(first, PreservedContent::Item { key, value: Box::new(item) })
        }
        PreservedKind::Later => {
            let id = ClientMsgId(Uuid::from_slice(last).ok()?);
            of_account(first, PreservedContent::Later { id, content: StoredLater::from_bytes(value).content })
        }
        PreservedKind::Device => {
            let Device { platform, name, .. } = Device::from_bytes(value);
            of_account(first, PreservedContent::Device { id: device()?, platform, name })
        }
        PreservedKind::Place => {
            let place = DevicePlace::from_bytes(value).place;
            of_account(first, PreservedContent::Place { device: device()?, place })
        }
        PreservedKind::Push => {
            let target = PushRegistration::from_bytes(value).target;
            of_account(first, PreservedContent::Push { device: device()?, target })
        }
        PreservedKind::MailAddress => {
            of_account(rest, PreservedContent::MailAddress(MailAddress::from_bytes(value).address))
        }
        PreservedKind::UserPicture => {
            of_account(rest, PreservedContent::Picture(UserPicture::from_bytes(value).picture))
        }
        PreservedKind::GroupPicture => {
            let GroupPicture { by, picture } = GroupPicture::from_bytes(value);
            in_conversation(rest, by.as_str().as_bytes(), PreservedContent::Picture(picture))
        }
        PreservedKind::Factors => {
            let passkeys = StoredFactors::from_bytes(value).passkeys;
            let names = passkeys.iter().map(|passkey| passkey.name.clone()).collect();
            of_account(rest, PreservedContent::PasskeyNames(names)).filter(|_| !passkeys.is_empty())
        }
        PreservedKind::Directory => {
            of_account(last, PreservedContent::Directory(DirectoryPerson::from_bytes(value).details))
        }
        PreservedKind::Request => match RightRequest::from_bytes(value).right {
            Right::Correction(text) | Right::Review(text) => {
                of_account(first, PreservedContent::Request { id: Uuid::from_slice(last).ok()?, text })
            }
            Right::Access | Right::Scope(_) | Right::Restriction(_) | Right::Deletion => None,
        },
    }
}

fn of_account(author: &[u8], content: PreservedContent) -> Option<Preserved> {
    let author = UserId::new(std::str::from_utf8(author).ok()?).ok()?;
    Some(Preserved { author, conversation: None, content, removed_ms: 0 })
}

fn in_conversation(conversation: &[u8], author: &[u8], content: PreservedContent) -> Option<Preserved> {
    Some(Preserved { conversation: Some(key::conversation_of(conversation)?), ..of_account(author, content)? })
}
