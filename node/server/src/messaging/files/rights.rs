//! Access to files of messages: users who may read the message now. For everyone else the file does not exist.

use chat::body::FileKey;
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, KeyId, ShardId, UserId};
use chat::limits::FILE_ADDRESS_MS;
use chat::state::{apps, query};
use chat::wire::{Attachment, EventContent};
use node_auth::{AccountStatus, Identity, account_status};
use node_base::clock::unix_ms;
use uuid::Uuid;

use super::address::{AddressHolder, DownloadGrant, Grant};
use super::{FileAddress, FileService};
use crate::messaging::history::{HistoryReader, REPORTED_SEQ, ShownEvent, Viewer};

/// A file, with its description in the message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MessageFile {
    pub(crate) key: FileKey,
    pub(crate) attachment: Attachment,
}

/// Returns a file of the message at `seq` if the user may read it now. Blocks on storage.
pub(crate) fn file_for(
    history: &HistoryReader,
    identity: &Identity,
    (conversation, seq): (&ConversationId, u64),
    file: Uuid,
) -> Result<MessageFile, ErrorCode> {
    let Identity { app, user } = identity;
    let cluster = history.cluster();
    let view = |shard| cluster.view(shard).ok_or(ErrorCode::Internal);
    let is_system = chat::app::is_system(user);
    if !is_system {
        let home = view(cluster.home_shard(app, user))?;
        if account_status(&home, app, user).map_err(|_| ErrorCode::Internal)? != AccountStatus::Active {
            return Err(ErrorCode::FileNotFound);
        }
    }
    let shard = view(cluster.conversation_shard(app, conversation))?;
    let internal = |_| ErrorCode::Internal;
    let viewer = if is_system {
        Viewer::backend(user, unix_ms())
    } else {
        let member =
            query::member(&shard, app, conversation, user).map_err(internal)?.ok_or(ErrorCode::FileNotFound)?;
        let visible = query::visible_from(&shard, app, conversation, &member).map_err(internal)?;
        if seq < visible {
            return Err(ErrorCode::FileNotFound);
        }
        Viewer::member(user, visible, query::deleted(&shard, app, conversation, user).map_err(internal)?, unix_ms())
    };
    let messages = if is_system && seq == REPORTED_SEQ {
        history.reported_with_files(app, conversation)
    } else {
        history.events(app, conversation, seq, 1, usize::MAX).map(|span| span.events)
    };
    for event in messages.map_err(|_| ErrorCode::Internal)?.iter().filter(|event| event.seq() == seq) {
        if let Some(found) = find_in_message(history, event, &viewer, file)? {
            return Ok(found);
        }
    }
    Err(ErrorCode::FileNotFound)
}

fn find_in_message(
    history: &HistoryReader,
    event: &ShownEvent,
    viewer: &Viewer<'_>,
    file: Uuid,
) -> Result<Option<MessageFile>, ErrorCode> {
    let internal = |_| ErrorCode::Internal;
    let EventContent::Message { body: Some(mut body), .. } =
        history.encoder().show(event, viewer).map_err(internal)?.content
    else {
        return Ok(None);
    };
    let name = file.to_string();
    let mut matching = None;
    let find = &mut |attachment: &mut Attachment| {
        if attachment.file == name || attachment.thumbnail.as_ref() == Some(&name) {
            matching.get_or_insert_with(|| attachment.clone());
        }
        Ok::<(), ErrorCode>(())
    };
    chat::body::for_each_file(&mut body, find)?;
    let keys = history.encoder().files(event).map_err(internal)?;
    let key = keys.into_iter().find(|key| key.id == file);
    Ok(key.zip(matching).map(|(key, attachment)| MessageFile { key, attachment }))
}

impl FileService {
    /// Returns an address from which the user can download a file of a message for a while.
    pub(crate) async fn address_of(
        &self,
        history: &HistoryReader,
        identity: &Identity,
        holder: &AddressHolder,
        (conversation, seq): (ConversationId, u64),
        file: Uuid,
    ) -> Result<FileAddress, ErrorCode> {
        let owned_history = history.clone();
        let owned_identity = identity.clone();
        let owned_conversation = conversation.clone();
        let check = move || file_for(&owned_history, &owned_identity, (&owned_conversation, seq), file);
        tokio::task::spawn_blocking(check).await.unwrap_or(Err(ErrorCode::Internal))?;
        let Identity { app, user } = identity.clone();
        let until_ms = (unix_ms() / FILE_ADDRESS_MS + 2) * FILE_ADDRESS_MS;
        Ok(self.address(&Grant::Download(DownloadGrant { file, app, user, conversation, seq, until_ms }), holder))
    }

    /// True if the API key that got an address has neither been revoked nor expired.
    pub(crate) async fn is_key_valid(&self, key: &KeyId) -> Result<bool, ErrorCode> {
        let cluster = self.cluster()?;
        // A missing key may be newer than this node's replica. A known key needs no request to the leader.
        if self.0.unknown_keys.is_unknown(cluster, |meta| Ok(apps::api_key(meta, key)?.is_some())).await? {
            return Ok(false);
        }
        let meta = cluster.view(ShardId::META).ok_or(ErrorCode::Internal)?;
        let key = apps::api_key(&meta, key).map_err(|_| ErrorCode::Internal)?;
        Ok(key.is_some_and(|key| key.expires_ms.is_none_or(|at_ms| at_ms > unix_ms())))
    }
}

/// True if `user` may send the file of `owner` in a message. Files that the app's backend uploads are for all users.
pub(crate) fn may_use(owner: &UserId, user: &UserId) -> bool {
    owner == user || chat::app::is_system(owner)
}
