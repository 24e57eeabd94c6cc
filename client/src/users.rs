//! Users: profiles, contacts, blocked users, settings of conversations, and read receipts.

use protocol::ids::{ConversationId, UserId};
use protocol::user::{Profile, UserSettings};
use protocol::wire::{
    LinkPreview, Person, PushTarget, Reader, RecentConversation, Request, ServerFrame, UserItem, UserProfile,
};

use crate::client::Client;
use crate::error::RequestError;

/// The user's own data that has changed since a version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Synced {
    pub items: Vec<UserItem>,
    /// The version of this result. Use it for the next request.
    pub version: u64,
    pub more: bool,
    /// Discard all stored data: the complete data follows from the beginning.
    pub reset: bool,
}

/// The user's settings for a conversation. `None` leaves a setting unchanged.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Mark {
    pub pinned: Option<bool>,
    /// Unix milliseconds. 0 turns notifications on.
    pub muted_until_ms: Option<u64>,
    pub unread: Option<bool>,
    /// An empty text removes the draft.
    pub draft: Option<String>,
}

/// The members that have read and received a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Readers {
    /// Number of members, including the author.
    pub read: u64,
    pub delivered: u64,
    /// One page of the members that have received it.
    pub readers: Vec<Reader>,
    pub more: bool,
}

/// The number of unread messages in all conversations.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UnreadTotal {
    pub unread: u64,
    pub mentions: u64,
    /// Number of conversations with unread messages.
    pub conversations: u64,
}

/// One page of the user's conversations, those with the newest activity first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecentPage {
    pub items: Vec<RecentConversation>,
    /// The start of the next page. `None` after the last page.
    pub cursor: Option<String>,
}

impl Client {
    /// Replaces the user's public profile.
    pub async fn set_profile(&self, profile: Profile) -> Result<(), RequestError> {
        self.done(Request::SetProfile { profile }).await
    }

    /// Returns the profiles of those users that have one. At most [`protocol::limits::PROFILES`] users per call.
    pub async fn profiles(&self, users: Vec<UserId>) -> Result<Vec<UserProfile>, RequestError> {
        match *self.ask(&Request::Profiles { users }).await? {
            ServerFrame::Profiles { profiles, .. } => Ok(profiles),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// Finds users by the beginnings of their names, by id or by mail address, the best match first. Without a `limit`
    /// they are at most [`protocol::limits::FIND_PEOPLE`].
    pub async fn find_people(
        &self,
        text: impl Into<String>,
        limit: Option<usize>,
    ) -> Result<Vec<Person>, RequestError> {
        match *self.ask(&Request::FindPeople { text: text.into(), limit, browse: false, group: None }).await? {
            ServerFrame::People { people, .. } => Ok(people),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// Returns what the web page at `url` says about itself. There is nothing if the service makes no previews, or the
    /// page cannot be fetched.
    pub async fn link_preview(&self, url: impl Into<String>) -> Result<Option<LinkPreview>, RequestError> {
        match *self.ask(&Request::LinkPreview { url: url.into() }).await? {
            ServerFrame::LinkPreview { preview, .. } => Ok(preview.map(|preview| *preview)),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    pub async fn set_settings(&self, settings: UserSettings) -> Result<(), RequestError> {
        self.done(Request::SetSettings { settings }).await
    }

    /// Sets the push target of this device, for messages while the app is closed. `None` removes it.
    pub async fn set_push(&self, push: Option<PushTarget>) -> Result<(), RequestError> {
        self.done(Request::SetPush { push, shared: false }).await
    }

    /// Returns the user's own data that has changed since version `after`. 0 returns all of it.
    pub async fn sync(&self, after: u64) -> Result<Synced, RequestError> {
        match *self.ask(&Request::Sync { after, limit: None, list: true }).await? {
            ServerFrame::Synced { items, version, more, reset, .. } => Ok(Synced { items, version, more, reset }),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    pub async fn ask_contact(&self, user: UserId, text: impl Into<String>) -> Result<(), RequestError> {
        self.acked(Request::AskContact { user, text: text.into() }).await
    }

    pub async fn answer_contact(&self, user: UserId, accept: bool) -> Result<(), RequestError> {
        self.acked(Request::AnswerContact { user, accept }).await
    }

    /// Removes a contact, or withdraws a contact request.
    pub async fn remove_contact(&self, user: UserId) -> Result<(), RequestError> {
        self.acked(Request::RemoveContact { user }).await
    }

    /// Sets the user's own name for a contact, and its tags. Other users do not see them.
    pub async fn describe_contact(
        &self,
        user: UserId,
        remark: impl Into<String>,
        tags: Vec<String>,
    ) -> Result<(), RequestError> {
        self.done(Request::DescribeContact { user, remark: remark.into(), tags }).await
    }

    /// Blocks a user: from now on private messages of that user are refused.
    pub async fn block(&self, user: UserId) -> Result<(), RequestError> {
        self.acked(Request::Block { user }).await
    }

    pub async fn unblock(&self, user: UserId) -> Result<(), RequestError> {
        self.acked(Request::Unblock { user }).await
    }

    pub async fn mark(&self, conversation: ConversationId, mark: Mark) -> Result<(), RequestError> {
        let Mark { pinned, muted_until_ms, unread, draft } = mark;
        self.done(Request::Mark { conversation, pinned, muted_until_ms, unread, draft }).await
    }

    /// Reports that this device has received everything up to `seq`.
    pub async fn delivered(&self, conversation: ConversationId, seq: u64) -> Result<(), RequestError> {
        self.acked(Request::Delivered { conversation, seq }).await
    }

    /// Deletes the events `first` to `last` for this user only, on all devices.
    pub async fn delete_for_me(&self, conversation: ConversationId, first: u64, last: u64) -> Result<(), RequestError> {
        self.acked(Request::DeleteForMe { conversation, first, last }).await
    }

    /// Returns the members that have read and received the message at `seq`, starting after `after`.
    pub async fn readers(
        &self,
        conversation: ConversationId,
        seq: u64,
        after: Option<UserId>,
    ) -> Result<Readers, RequestError> {
        match *self.ask(&Request::Readers { conversation, seq, after, limit: None }).await? {
            ServerFrame::Readers { read, delivered, readers, more, .. } => {
                Ok(Readers { read, delivered, readers, more })
            }
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// Returns the data for a list of chats, the newest first: each with its name, its last message and its unread
    /// count.
    pub async fn recent_conversations(&self, cursor: Option<String>) -> Result<RecentPage, RequestError> {
        self.recent_conversations_in(None, None, cursor).await
    }

    pub async fn unread_total(&self) -> Result<UnreadTotal, RequestError> {
        match *self.ask(&Request::UnreadTotal).await? {
            ServerFrame::UnreadTotal { unread, mentions, conversations, .. } => {
                Ok(UnreadTotal { unread, mentions, conversations })
            }
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    async fn acked(&self, request: Request) -> Result<(), RequestError> {
        match *self.ask(&request).await? {
            ServerFrame::Ack { .. } => Ok(()),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }
}
