//! Shows erased users as `deleted-user`. Stored events keep their ids, and the vault decides when they are read. So this
//! also holds for conversations that the user had left, and for restored backups.

use bytestring::ByteString;
use chat::app::{deleted_user, is_reserved};
use chat::group::GroupChange;
use chat::ids::{AppId, ConversationId, UserId};
use chat::limits;
use chat::state::record;
use chat::wire::group::GroupInfo;
use chat::wire::{EventContent, Forwarded, Reaction, ServerFrame, SignalBody, WireEvent};
use node_base::net::frames::encode;
use serde_json::{Map, Value};
use storage::Texts;

/// Tells the members of a conversation that a user is erased. It is a signal, which every client can read, and no
/// account can forge its sender.
pub(crate) fn erasure_signal(conversation: &ConversationId, user: &UserId) -> ByteString {
    let body = SignalBody::Object(Map::from_iter([("erased".to_owned(), Value::from(user.as_str()))]));
    encode(&ServerFrame::Signal { conversation: conversation.clone(), from: deleted_user(), body })
}

/// The erased users of an app.
pub(crate) struct ErasedUsers<'a> {
    pub(crate) texts: &'a Texts,
    pub(crate) app: &'a AppId,
}

impl ErasedUsers<'_> {
    fn has(&self, user: &UserId) -> bool {
        !is_reserved(user) && self.texts.is_erased(self.app, user)
    }

    fn hide<'u>(&self, users: impl IntoIterator<Item = &'u mut UserId>) {
        for user in users {
            if self.has(user) {
                *user = deleted_user();
            }
        }
    }

    pub(crate) fn hide_in_group(&self, mut info: GroupInfo) -> GroupInfo {
        self.hide([&mut info.created_by]);
        info.permissions.values_mut().for_each(|set| set.users.retain(|user| !self.has(user)));
        info
    }

    /// Takes an event as it was sent, without its later changes.
    pub(super) fn hide_in_event(&self, event: &mut WireEvent) {
        match &mut event.content {
            EventContent::Message { from, body, mentions, forwarded, only_to, .. } => {
                // Opening a body has checked its author already, so a plain message costs nothing here.
                self.hide(body.is_none().then_some(from));
                self.hide(mentions.users.iter_mut().chain(only_to));
                if let Some(forwarded) = forwarded {
                    self.hide_in_origin(forwarded, &event.conversation);
                }
            }
            // A reaction is free text. Taking back an empty one changes nothing in a client.
            EventContent::Reacted { by, reaction, on, .. } => {
                if self.has(by) {
                    *by = deleted_user();
                    reaction.clear();
                    *on = false;
                }
            }
            EventContent::GroupChanged { change, by } => {
                self.hide([by]);
                if let GroupChange::Permissions { users, .. } = change {
                    *users = users.iter().map(|user| self.texts.shown_id(self.app, user.clone())).collect();
                }
            }
            EventContent::GroupCreated { by, members: users, .. } | EventContent::Joined { users, by } => {
                self.hide(users.iter_mut().chain([by]));
            }
            EventContent::Kicked { user, by }
            | EventContent::RoleChanged { user, by, .. }
            | EventContent::Banned { user, by, .. }
            | EventContent::Unbanned { user, by }
            | EventContent::Muted { user, by, .. }
            | EventContent::Unmuted { user, by } => self.hide([user, by]),
            EventContent::Left { user: by }
            | EventContent::NicknameChanged { user: by, .. }
            | EventContent::Edited { by, .. }
            | EventContent::Recalled { by, .. }
            | EventContent::Pinned { by, .. }
            | EventContent::Unpinned { by, .. }
            | EventContent::Dissolved { by }
            | EventContent::FindableChanged { by, .. } => self.hide([by]),
            EventContent::PollClosed { by, .. } => self.hide(by.as_mut()),
            EventContent::Hidden
            | EventContent::Expired { .. }
            | EventContent::CallChanged { .. }
            | EventContent::Unknown => {}
        }
    }

    /// The id of a private conversation names its users. A note to oneself keeps it, to find the saved message.
    fn hide_in_origin(&self, origin: &mut Forwarded, shown_in: &ConversationId) {
        self.hide([&mut origin.from]);
        let is_note = matches!(shown_in, ConversationId::Private(one, other) if one == other);
        let is_named = match &origin.conversation {
            Some(ConversationId::Private(one, other)) => self.has(one) || self.has(other),
            Some(ConversationId::Group(_)) | None => false,
        };
        if is_named && !is_note {
            origin.conversation = None;
            origin.seq = None;
        }
    }

    /// `shown` are the summaries of `stored`, in the same order.
    pub(super) fn remove_reactions(&self, shown: &mut Vec<Reaction>, stored: &[record::Reaction]) {
        for (summary, all) in shown.iter_mut().zip(stored) {
            let others: Vec<&UserId> = all.users.iter().filter(|user| !self.has(user)).collect();
            summary.count -= (all.users.len() - others.len()) as u64;
            summary.users = others.into_iter().take(limits::REACTION_USERS_SHOWN).cloned().collect();
        }
        shown.retain(|summary| summary.count > 0);
    }
}
