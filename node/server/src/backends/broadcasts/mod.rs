//! Broadcasts: one message of the app itself to all users, or to those of a filter (ADR 118). This file starts and
//! stops them.
//!
//! - `core`: the filter and the pace. `recipients`: reads a page of accounts.
//! - `runner`: sends the pages, on the leader of the metadata shard.

mod core;
mod recipients;
mod runner;

use std::convert::Infallible;

use chat::body::{FileKey, for_each_file, kind_of};
use chat::broadcast::{BroadcastCommand, BroadcastState, message_id};
use chat::command::Command;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ConversationId, KeyId, ShardId};
use chat::limits;
use chat::metadata::Metadata;
use chat::state::query;
use chat::state::record::{Broadcast, OpenBroadcast};
use chat::wire::{Attachment, Body};
use cluster::outcome::propose;
use cluster::{Cluster, ShardView};
use node_auth::Caller;
use node_base::apps::quota;
use node_base::clock::unix_ms;
use node_base::fresh_read::{read_failure, read_fresh};
use node_control::deferred::{DeferredItem, DeferredKind, DeferredList};
use serde::{Deserialize, Serialize};
use storage::{BodyContext, BodySealer, StorageError, TextKind};
use uuid::Uuid;

use crate::messaging::conversation::{ConversationKey, FileResolver};
use crate::messaging::files::FileService;
use crate::messaging::history::HistoryReader;
use crate::people::containment::Containments;
use crate::people::deferred::{WorkCredential, WorkOrder, WorkSearch, WorkVerdict, judge_credential, restore_of};

pub(crate) use self::core::BroadcastFilter;

/// What a broadcast sends, and to whom. It is stored as sealed JSON: new fields must be optional.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct BroadcastMessage {
    body: Body,
    filter: BroadcastFilter,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    files: Vec<FileKey>,
    /// None if an older release has stored it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    order: Option<WorkOrder>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    metadata: Option<Metadata>,
}

impl BroadcastMessage {
    pub(crate) fn new(body: Body, metadata: Option<Metadata>, filter: BroadcastFilter) -> Self {
        Self { body, filter, files: Vec::new(), order: None, metadata }
    }

    fn to_json(&self) -> String {
        serde_json::to_string(self).expect("plain fields serialize")
    }

    /// The part that a repetition has, too. A job that runs again uploads its files again, and gets other addresses.
    fn without_addresses(&self) -> Self {
        let mut same = self.clone();
        let clear = &mut |attachment: &mut Attachment| {
            attachment.file.clear();
            attachment.thumbnail = None;
            Ok::<(), Infallible>(())
        };
        let Ok(()) = for_each_file(&mut same.body, clear);
        same
    }
}

/// A broadcast that has not ended, and what is to happen with it.
struct JudgedBroadcast {
    broadcast: Broadcast,
    per_second: u32,
    /// None if the app's key does not open it.
    message: Option<BroadcastMessage>,
    verdict: WorkVerdict,
}

/// Cheap to clone.
#[derive(Clone)]
pub(crate) struct Broadcasts {
    pub(crate) cluster: Cluster,
    pub(crate) sealer: BodySealer,
    pub(crate) files: FileService,
    pub(crate) history: HistoryReader,
    pub(crate) containments: Containments,
}

impl Broadcasts {
    /// Starts a broadcast. Returns true if it was started before.
    pub(crate) async fn start(
        &self,
        app: &AppId,
        api_key: KeyId,
        id: Uuid,
        mut message: BroadcastMessage,
        per_second: u32,
    ) -> Result<bool, ErrorCode> {
        let author = Caller::service(app.clone()).user.clone();
        // No message is ever sent there. It stands for the broadcast itself.
        let conversation = ConversationId::private(author.clone(), author.clone());
        let context = BodyContext { app, conversation: &conversation, author: &author, client_msg_id: message_id(id) };
        let same = message.without_addresses().to_json();
        let digest = self.sealer.digest(&context, kind_of(&message.body), b"", same.as_bytes());
        let digest = digest.map_err(|_| ErrorCode::UserErased)?;
        // This comes first: the file of an old broadcast may be gone.
        if let Some(known) = self.get(app, id).await? {
            return if known.digest == digest { Ok(true) } else { Err(ErrorCode::IdConflict) };
        }
        if let Some(group) = message.filter.group.map(ConversationId::Group) {
            let shard = self.cluster.conversation_shard(app, &group);
            let found = read_fresh(&self.cluster, shard, |view| query::conversation(view, app, &group)).await?;
            found.ok_or(ErrorCode::NotAMember)?;
        }
        let key = ConversationKey { app: app.clone(), conversation };
        let resolver = FileResolver { files: self.files.clone(), history: self.history.clone(), key, author };
        let files = Box::pin(resolver.keep_files(message_id(id), &mut message.body)).await;
        message.files = files.map_err(|failure| failure.code())?;
        // The order is not in the digest, because a repetition may come with another key.
        message.order = Some(WorkOrder { by: WorkCredential::ApiKey(api_key), at_ms: unix_ms() });
        let json = message.to_json();
        if json.len() > limits::LATER_BYTES {
            return Err(ErrorCode::LimitReached);
        }
        let content = self.sealer.texts().seal(app, &resolver.author, TextKind::Broadcast(id), &json);
        let content = content.map_err(|_| ErrorCode::UserErased)?;
        quota::load_remote_counts(&self.cluster, app).await;
        let accounts = quota::users(&self.cluster, app).map_err(read_failure)?;
        self.submit(app, id, BroadcastCommand::Start { digest, content, per_second, accounts }).await
    }

    pub(crate) async fn stop(&self, app: &AppId, id: Uuid) -> Result<bool, ErrorCode> {
        self.submit(app, id, BroadcastCommand::Stop).await
    }

    pub(crate) async fn get(&self, app: &AppId, id: Uuid) -> Result<Option<Broadcast>, ErrorCode> {
        read_fresh(&self.cluster, ShardId::META, |meta| query::broadcast(meta, app, id)).await
    }

    /// Adds the running broadcasts that staff ask about to `list`.
    pub(crate) async fn search(&self, search: &WorkSearch, list: &mut DeferredList) -> Result<(), ErrorCode> {
        for open in read_fresh(&self.cluster, ShardId::META, query::open_broadcasts::<ShardView>).await? {
            let judged = read_fresh(&self.cluster, ShardId::META, |meta| self.judge(meta, &open)).await?;
            let Some(JudgedBroadcast { broadcast, message, verdict, .. }) = judged else { continue };
            let item = DeferredItem {
                kind: DeferredKind::Broadcast,
                app: open.app.clone(),
                id: open.id,
                at_ms: broadcast.started_ms,
                api_key: message.and_then(|message| message.order?.api_key().cloned()),
                waits_for: verdict.wait(),
            };
            let runs = broadcast.state == BroadcastState::Running && !matches!(verdict, WorkVerdict::Stop(_));
            list.of_unknown_keys += u64::from(runs && search.may_miss(&item));
            if runs && search.finds(&item, &Caller::service(open.app.clone()).user) {
                if search.stops {
                    self.stop(&open.app, open.id).await?;
                }
                list.add(item);
            }
        }
        Ok(())
    }

    /// None once the broadcast has ended.
    fn judge(
        &self,
        meta: &ShardView,
        OpenBroadcast { app, id }: &OpenBroadcast,
    ) -> Result<Option<JudgedBroadcast>, StorageError> {
        let stored = query::broadcast(meta, app, *id)?.zip(query::broadcast_content(meta, app, *id)?);
        let Some((broadcast, content)) = stored else { return Ok(None) };
        let system = Caller::service(app.clone());
        let json = self.sealer.texts().open(app, &system.user, TextKind::Broadcast(*id), &content.content);
        let message: Option<BroadcastMessage> = serde_json::from_str(&json).ok();
        let order = message.as_ref().and_then(|message| message.order.as_ref());
        let restore = restore_of(meta, broadcast.started_ms, order)?;
        let verdict = judge_credential(meta, &self.containments, &system, order)?.after(restore);
        Ok(Some(JudgedBroadcast { broadcast, per_second: content.per_second, message, verdict }))
    }

    /// Returns true if the command has changed nothing.
    async fn submit(&self, app: &AppId, id: Uuid, command: BroadcastCommand) -> Result<bool, ErrorCode> {
        Box::pin(propose(&self.cluster, ShardId::META, Command::Broadcast { app: app.clone(), id, command })).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The digest of a broadcast is made of this text, and a repetition may come in any later release.
    #[test]
    fn a_repetition_with_another_upload_is_the_same_broadcast() {
        let sent = |address: &str| {
            let body =
                serde_json::json!({ "kind": "file", "file": address, "name": "a.pdf", "type": "application/pdf" });
            let filter = BroadcastFilter { seen_after_ms: Some(5), ..BroadcastFilter::default() };
            BroadcastMessage::new(serde_json::from_value(body).unwrap(), None, filter).without_addresses().to_json()
        };
        let body = r#"{"kind":"file","file":"","name":"a.pdf","type":"application/pdf","size":0}"#;
        let expected = format!(r#"{{"body":{body},"filter":{{"seen_after_ms":5}}}}"#);
        assert_eq!([sent("/v1/files/one"), sent("/v1/files/two")], [expected.clone(), expected]);
    }
}
