//! The archive, hidden conversations and folders. [`Client::sync`] returns them as items.

use protocol::arrangement::{Folder, Shelf};
use protocol::ids::ConversationId;
use protocol::wire::{ReadMode, Request, ServerFrame};
use uuid::Uuid;

use crate::client::Client;
use crate::error::RequestError;
use crate::users::RecentPage;

impl Client {
    /// Archives or hides a conversation, or brings it back. With `returns_after`, the first message after that seq
    /// brings it back.
    pub async fn set_shelf(
        &self,
        conversation: ConversationId,
        shelf: Shelf,
        returns_after: Option<u64>,
    ) -> Result<(), RequestError> {
        self.done(Request::Arrange { conversation, shelf: Some(shelf), returns_after, folders: None }).await
    }

    /// Puts a conversation into these folders, and takes it out of all others.
    pub async fn put_in_folders(&self, conversation: ConversationId, folders: Vec<Uuid>) -> Result<(), RequestError> {
        self.done(Request::Arrange { conversation, shelf: None, returns_after: None, folders: Some(folders) }).await
    }

    /// Creates or changes a folder. The caller chooses its id.
    pub async fn set_folder(&self, id: Uuid, Folder { name, order }: Folder) -> Result<(), RequestError> {
        self.done(Request::SetFolder { folder: id, name, order }).await
    }

    /// Removes a folder. Its conversations stay in the list.
    pub async fn remove_folder(&self, id: Uuid) -> Result<(), RequestError> {
        self.done(Request::RemoveFolder { folder: id }).await
    }

    /// The rows of up to [`protocol::limits::ROWS_AT_ONCE`] conversations. Those of which the user is no member are
    /// missing.
    pub async fn recent_conversations_of(&self, only: Vec<ConversationId>) -> Result<RecentPage, RequestError> {
        let only = Some(only);
        let read = ReadMode::default();
        let request = Request::RecentConversations {
            cursor: None,
            shelf: None,
            folder: None,
            limit: None,
            read,
            only,
            unread: false,
        };
        self.recent_page(&request).await
    }

    /// Like [`Self::recent_conversations`], for one shelf, one folder, or both. A folder alone has no hidden
    /// conversations.
    pub async fn recent_conversations_in(
        &self,
        shelf: Option<Shelf>,
        folder: Option<Uuid>,
        cursor: Option<String>,
    ) -> Result<RecentPage, RequestError> {
        let request = Request::RecentConversations {
            cursor,
            shelf,
            folder,
            limit: None,
            read: ReadMode::default(),
            only: None,
            unread: false,
        };
        self.recent_page(&request).await
    }

    async fn recent_page(&self, request: &Request) -> Result<RecentPage, RequestError> {
        match *self.ask(request).await? {
            ServerFrame::RecentConversations { items, cursor, .. } => Ok(RecentPage { items, cursor }),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }
}
