//! Finds the files of a message. The sender names them by their addresses, the log by their ids and keys.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use chat::body::{BodyKind, FileKey, files_of, for_each_file, kind_of, open_body, plain_files};
use chat::command::{ConversationAction, PlainBody};
use chat::errors::ErrorCode;
use chat::ids::{ClientMsgId, UserId};
use chat::limits::MESSAGE_FILES;
use chat::wire::{Attachment, Body};
use node_auth::Identity;
use node_base::clock::unix_ms;
use storage::files::NamedBy;
use uuid::Uuid;

use super::{ActionFailure, ConversationKey};
use crate::messaging::files::{AddressHolder, FileService, Grant, OpenedAddress, file_for, may_use};
use crate::messaging::history::HistoryReader;

/// Returns true if the message's files must be found before it can be proposed.
pub(super) fn has_files(action: &ConversationAction) -> bool {
    match action {
        ConversationAction::Send { body, .. }
        | ConversationAction::Edit { body, .. }
        | ConversationAction::EditWithMentions { body, .. }
        | ConversationAction::Hold { body, .. } => body.kind == BodyKind::File,
        _ => false,
    }
}

/// Finds the files that a user attaches to messages of a conversation.
pub(crate) struct FileResolver {
    pub(crate) files: FileService,
    pub(crate) history: HistoryReader,
    pub(crate) key: ConversationKey,
    pub(crate) author: UserId,
}

impl FileResolver {
    /// Returns the action with the files that its body names.
    pub(super) async fn attach(&self, mut action: ConversationAction) -> Result<ConversationAction, ActionFailure> {
        if let ConversationAction::Send { client_msg_id, body, .. }
        | ConversationAction::Edit { client_msg_id, body, .. }
        | ConversationAction::EditWithMentions { client_msg_id, body, .. }
        | ConversationAction::Hold { client_msg_id, body, .. } = &mut action
        {
            *body = self.resolve_files(*client_msg_id, body.clone()).await?;
        }
        Ok(action)
    }

    /// For a message that is sent later: replaces the addresses in its body by ids, and returns the keys of the files.
    pub(crate) async fn keep_files(
        &self,
        message: ClientMsgId,
        body: &mut Body,
    ) -> Result<Vec<FileKey>, ActionFailure> {
        if kind_of(body) != BodyKind::File {
            return Ok(Vec::new());
        }
        let resolved = self.resolve_files(message, body.clone().into()).await?;
        *body = open_body(resolved.kind, &resolved.bytes).map_err(|_| ActionFailure::Internal)?;
        files_of(&resolved.bytes).map_err(|_| ActionFailure::Internal)
    }

    async fn resolve_files(&self, message: ClientMsgId, sent: PlainBody) -> Result<PlainBody, ActionFailure> {
        let missing = ActionFailure::Rejected(ErrorCode::FileNotFound);
        let mut body = open_body(BodyKind::File, &sent.bytes).map_err(|_| ActionFailure::Internal)?;
        let mut addresses = BTreeSet::new();
        let list = &mut |attachment: &mut Attachment| {
            addresses.insert(attachment.file.clone());
            addresses.extend(attachment.thumbnail.clone());
            Ok::<(), ActionFailure>(())
        };
        for_each_file(&mut body, list)?;
        if addresses.len() > MESSAGE_FILES {
            return Err(ActionFailure::Rejected(ErrorCode::LimitReached));
        }
        let mut files_by_address = HashMap::new();
        for address in addresses {
            let opened = self.files.open_with_holder(&address).ok_or(missing)?;
            let file = self.file_key(opened).await.map_err(ActionFailure::Rejected)?;
            files_by_address.insert(address, file);
        }
        // Two addresses may stand for the same file.
        let files: BTreeMap<Uuid, FileKey> = files_by_address.values().map(|file| (file.id, file.clone())).collect();
        let sender = Identity { app: self.key.app.clone(), user: self.author.clone() };
        for file in files.values() {
            let refusal = Box::pin(self.files.scan_refusal(file, &sender)).await;
            if let Some(words) = refusal.map_err(|failure| ActionFailure::Rejected(failure.into()))? {
                return Err(ActionFailure::Refused(words.as_str().into()));
            }
        }
        for id in files.keys() {
            let conversation = self.key.conversation.clone();
            let author = self.author.clone();
            let named_by = NamedBy { conversation, author, message, at_ms: unix_ms() };
            self.files.add_name(*id, named_by).await.map_err(|failure| ActionFailure::Rejected(failure.into()))?;
        }
        let rename = &mut |attachment: &mut Attachment| {
            let file = files_by_address.get(&attachment.file).ok_or(missing)?;
            attachment.file = file.id.to_string();
            attachment.size = file.size;
            if let Some(thumbnail) = &mut attachment.thumbnail {
                *thumbnail = files_by_address.get(thumbnail).ok_or(missing)?.id.to_string();
            }
            Ok::<(), ActionFailure>(())
        };
        for_each_file(&mut body, rename)?;
        Ok(sent
            .replaced_by(PlainBody { kind: BodyKind::File, bytes: plain_files(body, files.into_values().collect()) }))
    }

    /// The file of an address, if the address was issued to the author.
    async fn file_key(&self, OpenedAddress { grant, holder }: OpenedAddress) -> Result<FileKey, ErrorCode> {
        let Identity { app, user } = grant.identity();
        if app != self.key.app || !may_use(&user, &self.author) {
            return Err(ErrorCode::FileNotFound);
        }
        match grant {
            Grant::Upload(upload) => Ok(FileKey { id: upload.file, key: upload.key, size: upload.size }),
            Grant::Download(of) => {
                // Every user may forward the address of a backend, and could read the file in this way.
                if let Some(AddressHolder::ApiKey(key)) = &holder
                    && !self.files.is_key_valid(key).await?
                {
                    return Err(ErrorCode::FileNotFound);
                }
                let history = self.history.clone();
                let identity = Identity { app, user };
                let find = move || file_for(&history, &identity, (&of.conversation, of.seq), of.file);
                let file = tokio::task::spawn_blocking(find).await.unwrap_or(Err(ErrorCode::Internal))?;
                Ok(file.key)
            }
        }
    }
}
