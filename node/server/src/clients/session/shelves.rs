//! Selects a part of the user's list: the main list, the archive, the hidden conversations, a folder, or what is unread.

use chat::arrangement::{Arrangement, Shelf};
use chat::errors::ErrorCode;
use chat::ids::ConversationId;
use chat::limits;
use chat::state::query;
use chat::user::{ItemKey, ItemValue};
use cluster::ShardView;
use node_auth::Identity;
use uuid::Uuid;

use super::reads::{SessionReader, internal, read_all};
use crate::messaging::history::ShownEvent;

/// The part of the list that a client wants. The default is all of it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct ListFilter {
    pub(super) shelf: Option<Shelf>,
    pub(super) folder: Option<Uuid>,
    pub(super) unread: bool,
}

impl SessionReader {
    /// Those of the user's conversations that pass the filter.
    pub(super) fn filter_list(
        &self,
        listed: &[ConversationId],
        filter: ListFilter,
    ) -> Result<Vec<ConversationId>, ErrorCode> {
        if filter == ListFilter::default() {
            return Ok(listed.to_vec());
        }
        let Identity { app, user } = &*self.caller;
        let home = self.view(self.cluster.home_shard(app, user))?;
        // A few conversations are read by key, because a user can have thousands of arrangements.
        let all = (listed.len() > limits::ROWS_AT_ONCE).then(|| query::arrangements(&home, app, user));
        let all = all.transpose().map_err(internal)?;
        if let Some(id) = filter.folder
            && query::item(&home, app, user, &ItemKey::Folder(id)).map_err(internal)?.is_none()
        {
            return Ok(Vec::new());
        }
        let passing = read_all(listed, |conversation| {
            let arrangement = &match &all {
                Some(all) => all.get(conversation).cloned().unwrap_or_default(),
                None => query::arrangement(&home, app, user, conversation).map_err(internal)?,
            };
            if filter.folder.is_some_and(|id| !arrangement.folders.contains(&id)) {
                return Ok(None);
            }
            let shelf = arrangement.shelf_now(self.returning_message(conversation, arrangement)?);
            let passes = filter.shelf.map_or(shelf != Shelf::Hidden, |wanted| shelf == wanted);
            Ok((passes && (!filter.unread || self.is_unread(&home, conversation)?)).then(|| conversation.clone()))
        })?;
        Ok(passing.into_iter().flatten().collect())
    }

    fn is_unread(&self, home: &ShardView, conversation: &ConversationId) -> Result<bool, ErrorCode> {
        let Identity { app, user } = &*self.caller;
        let marks = query::item(home, app, user, &ItemKey::Marks(conversation.clone()));
        let has_unread = self.member().item(conversation.clone())?.is_some_and(|item| item.unread > 0);
        Ok(has_unread || matches!(marks.map_err(internal)?, Some(ItemValue::Marks(marks)) if marks.unread))
    }

    /// The seq of the last message, if it brings the conversation back to the main list.
    fn returning_message(
        &self,
        conversation: &ConversationId,
        arrangement: &Arrangement,
    ) -> Result<Option<u64>, ErrorCode> {
        let Some(after) = arrangement.returns_after else { return Ok(None) };
        let (head, visible) = match self.readable_range(conversation) {
            // The list may be a moment behind a removal.
            Err(ErrorCode::NotAMember) => return Ok(None),
            range => range?,
        };
        if head <= after {
            return Ok(None);
        }
        // An account has one shelf, so answers in threads count on each of its devices.
        let viewer = self.viewer(conversation)?.with_threads(false);
        let last = self.history.last_message(&self.caller.app, conversation, &viewer, (visible.max(after + 1), head));
        Ok(last.map_err(internal)?.as_ref().map(ShownEvent::seq))
    }

    pub(super) fn shelf(&self, conversation: &ConversationId) -> Result<Shelf, ErrorCode> {
        let Identity { app, user } = &*self.caller;
        let home = self.view(self.cluster.home_shard(app, user))?;
        let arrangement = query::arrangement(&home, app, user, conversation).map_err(internal)?;
        Ok(arrangement.shelf_now(self.returning_message(conversation, &arrangement)?))
    }
}
