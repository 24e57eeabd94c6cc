//! Removes files that no message refers to any more, from all nodes together.
//!
//! The messages themselves show whether they still have a file. So recall, expiry, retention and erasure need no code
//! for files. One of the nodes that have a file is responsible for it. It removes the file only if every member has
//! responded, and none of them knows a message that has the file. A legal hold and an open report keep the files of
//! removed messages.

use std::collections::BTreeSet;

use chat::body::FileKey;
use chat::hold::Holdable;
use chat::ids::{AppId, ClientMsgId, ConversationId, NodeId, ShardId, UserId};
use chat::limits::{FILE_NAMES_INLINE, FILE_UNNAMED_MS};
use chat::state::query;
use cluster::Cluster;
use futures_util::future::join_all;
use node_base::clock::sure_ms;
use storage::files::{FileFacts, NamedBy};
use uuid::Uuid;

use super::bucket::BucketError;
use super::members::FileMembers;
use super::naming::NAMES_AT_ONCE;
use super::peers::{FileRequest, FileResponse};
use super::plan::FileCopy;
use super::sweeping::blocking;
use super::{FileFailure, FileService};
use crate::messaging::history::HistoryReader;

#[derive(Clone)]
pub(super) struct FileCollector {
    pub(super) files: FileService,
    pub(super) history: HistoryReader,
}

/// A file whose messages are checked.
#[derive(Clone)]
struct NamedFile {
    file: Uuid,
    app: AppId,
    now_ms: u64,
}

impl NamedFile {
    fn is_recent(&self, at_ms: u64) -> bool {
        at_ms.saturating_add(FILE_UNNAMED_MS) > self.now_ms
    }
}

impl FileCollector {
    /// Checks the files that this node is responsible for, in the directories from `first` on. Nothing is removed
    /// unless every member responds. Returns the last directory, which is before `last` if there are many files.
    pub(super) async fn collect_batches(&self, first: u8, last: u8) -> Result<u8, FileFailure> {
        let compared = self.files.compare(first, last).await?;
        if !compared.is_complete() {
            return Ok(compared.last);
        }
        let members = &compared.members;
        let own: Vec<(Uuid, Vec<(NodeId, FileCopy)>)> = compared
            .planned()
            .filter(|planned| planned.keeper == Some(members.own))
            .map(|planned| (planned.file, planned.held.to_vec()))
            .collect();
        for (file, held) in own {
            self.collect_file(members, file, &held).await?;
        }
        Ok(compared.last)
    }

    async fn collect_file(
        &self,
        members: &FileMembers,
        file: Uuid,
        held: &[(NodeId, FileCopy)],
    ) -> Result<(), FileFailure> {
        let store = self.files.0.store.clone();
        let known = blocking(move || Ok(store.facts(file)?.zip(store.all_names(file)?))).await;
        let (Ok(Some((facts, names))), Some(now_ms)) = (known, sure_ms()) else { return Ok(()) };
        let named = NamedFile { file, app: facts.app.clone(), now_ms };
        if names.is_empty() && named.is_recent(facts.made_ms) {
            return Ok(());
        }
        if let Some(place) = self.first_in_use(&named, names.clone()).await? {
            return self.prune_names(&named, &names[..place], held).await;
        }
        // Other nodes may know a message that has the file. Each is asked for its names, and may remove its copy unless
        // it learns new ones meanwhile.
        let mut digests = Vec::new();
        let mut all = names;
        let own = self.files.0.store.digest(&all);
        for (node, copy) in held.iter().filter(|(node, _)| *node != members.own) {
            if copy.names == own {
                digests.push((*node, own));
                continue;
            }
            let theirs = self.files.names_of(*node, file).await.ok_or(FileFailure::Unavailable)?;
            digests.push((*node, self.files.0.store.digest(&theirs)));
            all.extend(theirs);
        }
        if all.is_empty() && named.is_recent(facts.made_ms) {
            return Ok(());
        }
        let gone = self.unused_names(&named, all.clone()).await?;
        if gone.len() < all.len() {
            // This node gets the missing names at the next comparison.
            return Ok(());
        }
        if !self.files.cluster()?.may_delete().await {
            return Ok(());
        }
        let removed = self.files.remove_everywhere(file, &facts, own, &digests).await;
        removed.map_err(|error| {
            tracing::warn!(event = "file_not_removed", %error, "cannot remove a file without a message, will retry");
            FileFailure::Unavailable
        })
    }

    /// Returns the index of the first name whose message has the file or is being sent, as far as this node knows now.
    async fn first_in_use(&self, named: &NamedFile, names: Vec<NamedBy>) -> Result<Option<usize>, FileFailure> {
        let history = self.history.clone();
        let named = named.clone();
        let living = move || {
            for (place, name) in names.iter().enumerate() {
                if is_in_message(&history, &named, name)? {
                    return Ok(Some(place));
                }
            }
            Ok(None)
        };
        tokio::task::spawn_blocking(living).await.map_err(|_| FileFailure::Unavailable)?
    }

    /// Returns the names whose messages certainly do not have the file. Reads after a barrier, because a message may
    /// not have arrived here yet.
    async fn unused_names(&self, named: &NamedFile, names: Vec<NamedBy>) -> Result<Vec<NamedBy>, FileFailure> {
        // This comes first: a scheduled message enters its conversation before it leaves its owner's items.
        let names = self.without_scheduled(named, names).await?;
        let cluster = self.files.cluster()?;
        await_shards(
            cluster,
            names.iter().map(|name| cluster.conversation_shard(&named.app, &name.conversation)).collect(),
        )
        .await?;
        let history = self.history.clone();
        let app = named.app.clone();
        let named = named.clone();
        let gone = move || {
            let mut gone: Vec<NamedBy> = Vec::new();
            for name in names {
                if !is_in_message(&history, &named, &name)? {
                    gone.push(name);
                }
            }
            // This comes second, so that it includes every report from before the removal of a message.
            let conversations: BTreeSet<ConversationId> = gone.iter().map(|name| name.conversation.clone()).collect();
            for conversation in conversations {
                if is_in_report(&history, &named, &conversation)? {
                    gone.retain(|name| name.conversation != conversation);
                }
            }
            Ok(gone)
        };
        let gone: Result<Vec<NamedBy>, FileFailure> =
            tokio::task::spawn_blocking(gone).await.map_err(|_| FileFailure::Unavailable)?;
        let mut gone = gone?;
        // This comes last, so that it includes every hold under which one of the messages was removed.
        let holds = cluster.legal_holds().await.map_err(|_| FileFailure::Unavailable)?;
        gone.retain(|name| {
            let file = Holdable::Content { author: &name.author, conversation: Some(&name.conversation) };
            holds.covering(&app, file).is_none()
        });
        Ok(gone)
    }

    /// Leaves out the names of messages that are scheduled.
    async fn without_scheduled(&self, named: &NamedFile, names: Vec<NamedBy>) -> Result<Vec<NamedBy>, FileFailure> {
        let cluster = self.files.cluster()?.clone();
        let app = named.app.clone();
        await_shards(&cluster, names.iter().map(|name| cluster.home_shard(&app, &name.author)).collect()).await?;
        let others = move || {
            let mut others = Vec::new();
            for name in names {
                let home = cluster.view(cluster.home_shard(&app, &name.author)).ok_or(FileFailure::Unavailable)?;
                let item = query::later_item(&home, &app, &name.author, name.message);
                if item.map_err(|_| FileFailure::Unavailable)?.is_none() {
                    others.push(name);
                }
            }
            Ok(others)
        };
        tokio::task::spawn_blocking(others).await.map_err(|_| FileFailure::Unavailable)?
    }

    /// Removes old names of a file that another message keeps, once there are many.
    async fn prune_names(
        &self,
        named: &NamedFile,
        names: &[NamedBy],
        held: &[(NodeId, FileCopy)],
    ) -> Result<(), FileFailure> {
        if names.len() < FILE_NAMES_INLINE {
            return Ok(());
        }
        let gone = self.unused_names(named, names.to_vec()).await?;
        for gone in gone.chunks(NAMES_AT_ONCE) {
            let forgotten = held
                .iter()
                .map(|(node, _)| self.files.request(*node, FileRequest::ForgetNames(named.file, gone.to_vec())));
            // A node that misses this returns the names to the others.
            join_all(forgotten).await;
        }
        Ok(())
    }
}

impl FileService {
    /// Removes a file without a message from all nodes. `own` and `others` are the digests of the checked names. After
    /// an error the file stays known, and the removal is repeated later.
    async fn remove_everywhere(
        &self,
        file: Uuid,
        facts: &FileFacts,
        own: u128,
        others: &[(NodeId, u128)],
    ) -> Result<(), BucketError> {
        if facts.in_bucket && self.0.bucket.is_none() {
            return Err(BucketError::Store("no bucket is configured any more".into()));
        }
        // From here on, no message can refer to this node's copy.
        let store = self.0.store.clone();
        if !blocking(move || store.retire(file, own)).await? {
            return Ok(());
        }
        for (node, names) in others {
            let answer = self.request(*node, FileRequest::Release { file, names: *names }).await;
            if !matches!(answer, Some(FileResponse::Done(true))) {
                // Meanwhile a new message refers to the file there.
                let store = self.0.store.clone();
                blocking(move || store.finish(file)).await?;
                return Ok(());
            }
        }
        if let Some(bucket) = &self.0.bucket {
            bucket.delete(file).await?;
        }
        let store = self.0.store.clone();
        blocking(move || store.remove(file)).await?;
        match &self.0.bucket {
            // The file may have been moved there in between.
            Some(bucket) if !facts.in_bucket => bucket.delete(file).await,
            _ => Ok(()),
        }
    }
}

/// Waits until this node shows everything that was committed in these shards before now.
async fn await_shards(cluster: &Cluster, shards: BTreeSet<ShardId>) -> Result<(), FileFailure> {
    let barriers = join_all(shards.into_iter().map(|shard| cluster.read_barrier(shard))).await;
    if barriers.iter().all(Result::is_ok) { Ok(()) } else { Err(FileFailure::Unavailable) }
}

/// True if an open report in the conversation keeps the file. Blocks on storage.
fn is_in_report(
    history: &HistoryReader,
    named: &NamedFile,
    conversation: &ConversationId,
) -> Result<bool, FileFailure> {
    for reported in history.reported_with_files(&named.app, conversation).map_err(|_| FileFailure::Unavailable)? {
        let keys = history.encoder().files(&reported).map_err(|_| FileFailure::Unavailable)?;
        if keys.iter().any(|key| key.id == named.file) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// True if the message has the file, or is being sent. Blocks on storage.
fn is_in_message(history: &HistoryReader, named: &NamedFile, name: &NamedBy) -> Result<bool, FileFailure> {
    let NamedBy { conversation, author, message, at_ms } = name;
    let app = &named.app;
    if let Some(keys) = files_of_message(history, app, conversation, author, *message)? {
        return Ok(keys.iter().any(|key| key.id == named.file));
    }
    let cluster = history.cluster();
    let view = cluster.view(cluster.conversation_shard(app, conversation)).ok_or(FileFailure::Unavailable)?;
    let held = query::held_message(&view, app, conversation, author, *message).map_err(|_| FileFailure::Unavailable)?;
    Ok(named.is_recent(*at_ms) || held.is_some())
}

/// The files that a message has now, or `None` if its id is unknown. Blocks on storage.
pub(super) fn files_of_message(
    history: &HistoryReader,
    app: &AppId,
    conversation: &ConversationId,
    author: &UserId,
    message: ClientMsgId,
) -> Result<Option<Vec<FileKey>>, FileFailure> {
    let cluster = history.cluster();
    let unavailable = |_| FileFailure::Unavailable;
    let view = cluster.view(cluster.conversation_shard(app, conversation)).ok_or(FileFailure::Unavailable)?;
    let place = match query::seq_of_message(&view, app, conversation, author, message).map_err(unavailable)? {
        None => query::imported_id(&view, app, conversation, message).map_err(unavailable)?.map(|known| known.seq),
        sent => sent,
    };
    let Some(seq) = place else { return Ok(None) };
    let span = history.events(app, conversation, seq, 1, usize::MAX).map_err(|_| FileFailure::Unavailable)?;
    let Some(event) = span.events.iter().find(|event| event.seq() == seq) else { return Ok(Some(Vec::new())) };
    history.encoder().files(event).map(Some).map_err(|_| FileFailure::Unavailable)
}
