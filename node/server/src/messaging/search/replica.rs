//! Reads conversations for a search, with the same queries and the same viewers as the history. It blocks on storage, so
//! it belongs on the blocking pool.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use chat::app::system_user;
use chat::ids::{AppId, ConversationId, UserId};
use chat::limits;
use chat::state::query;
use chat::state::record::Deleted;
use chat::wire::WireEvent;
use cluster::Cluster;
use node_base::clock::unix_ms;
use storage::vault::Vault;

use super::cache::SignatureCache;
use super::core::{MessageSource, ReadableRange, ScanRequest};
use super::signature::SignatureBlock;
use super::stored::SignatureFiles;
use crate::messaging::history::{HistoryError, HistoryReader, Viewer};

/// The conversations that a user is or was a member of, and true if there are more. Those with recent activity are never
/// left out, nor is the private conversation with the wanted author.
pub(super) fn conversations_of(
    cluster: &Cluster,
    app: &AppId,
    user: &UserId,
    author: Option<&UserId>,
) -> Result<(Vec<ConversationId>, bool), HistoryError> {
    let home = cluster.view(cluster.home_shard(app, user)).ok_or(HistoryError::NoShard)?;
    let joined = query::joined_conversations(&home, app, user, None, limits::SEARCH_CONVERSATIONS)?;
    if !joined.more {
        return Ok((joined.items, false));
    }
    let mut all: BTreeSet<ConversationId> = joined.items.into_iter().collect();
    all.extend(query::shown_list(&home, app, user)?);
    all.extend(author.map(|author| ConversationId::private(user.clone(), author.clone())));
    Ok((all.into_iter().collect(), true))
}

pub(super) struct ReplicaSource<'a> {
    history: &'a HistoryReader,
    vault: &'a Vault,
    files: &'a SignatureFiles,
    request: &'a ScanRequest,
    system: UserId,
}

impl<'a> ReplicaSource<'a> {
    pub(super) fn new(
        history: &'a HistoryReader,
        vault: &'a Vault,
        files: &'a SignatureFiles,
        request: &'a ScanRequest,
    ) -> Self {
        Self { history, vault, files, request, system: system_user() }
    }

    /// The readable events of those conversations that exist, and that the user is a member of.
    pub(super) fn ranges(
        &self,
        cache: &SignatureCache,
        conversations: Vec<ConversationId>,
    ) -> Result<Vec<ReadableRange>, HistoryError> {
        let app = &self.request.app;
        let app_number = self.vault.name(app.as_str(), None).app;
        let cluster = self.history.cluster();
        let mut ranges = Vec::with_capacity(conversations.len());
        for conversation in conversations {
            let shard = cluster.conversation_shard(app, &conversation);
            let view = cluster.view_here(shard).ok_or(HistoryError::NoShard)?;
            // Read first: a user who is removed in between must not get the events behind the removal.
            let Some(record) = query::conversation(&view, app, &conversation)? else { continue };
            let oldest_seq = query::oldest_seq(&view, app, &conversation)?;
            let (first_seq, deleted) = match &self.request.user {
                None => (oldest_seq, Deleted::default()),
                Some(user) => {
                    let Some(member) = query::member(&view, app, &conversation, user)? else { continue };
                    let visible = query::visible_from(&view, app, &conversation, &member)?;
                    (visible, query::deleted(&view, app, &conversation, user)?)
                }
            };
            let blocks = cache.blocks_of((app.clone(), conversation.clone()), shard, app_number);
            blocks.forget_before(oldest_seq);
            let runs = query::imported_history(&view, app, &conversation)?.unwrap_or_default().runs;
            let whole = ReadableRange { conversation, first_seq, head: record.head, deleted, blocks };
            ranges.extend(whole.split_at(runs.iter().map(|run| run.first)));
        }
        Ok(ranges)
    }

    fn read(
        &self,
        conversation: &ConversationId,
        seqs: RangeInclusive<u64>,
        viewer: &Viewer<'_>,
    ) -> Result<Vec<WireEvent>, HistoryError> {
        let limit = (seqs.end() + 1 - seqs.start()) as usize;
        let span = self.history.events(&self.request.app, conversation, *seqs.start(), limit, usize::MAX)?;
        // If events were deleted a moment ago, later ones are found instead.
        let events = span.events.iter().filter(|event| seqs.contains(&event.seq()));
        events.map(|event| self.history.encoder().show(event, viewer)).collect()
    }
}

impl MessageSource for ReplicaSource<'_> {
    fn events(&self, conversation: &ConversationId, seqs: RangeInclusive<u64>) -> Result<Vec<WireEvent>, HistoryError> {
        // Signatures outlast this moment, so no message counts as expired yet: they know its end.
        self.read(conversation, seqs, &Viewer::backend(&self.system, 0))
    }

    fn shown(&self, range: &ReadableRange, seq: u64) -> Result<Option<WireEvent>, HistoryError> {
        let viewer = match &self.request.user {
            Some(user) => Viewer::member(user, range.first_seq, range.deleted.clone(), unix_ms()),
            None => Viewer::backend(&self.system, unix_ms()),
        };
        Ok(self.read(&range.conversation, seq..=seq, &viewer)?.pop())
    }

    fn has_role(&self, group: &ConversationId, user: &UserId, role: &str) -> Result<bool, HistoryError> {
        let cluster = self.history.cluster();
        let view = cluster.view_here(cluster.conversation_shard(&self.request.app, group));
        let settings = query::group_settings(&view.ok_or(HistoryError::NoShard)?, &self.request.app, group)?;
        Ok(settings.is_some_and(|settings| settings.users_with_role(role).is_some_and(|users| users.contains(user))))
    }

    fn number_of(&self, user: &UserId) -> u64 {
        self.vault.name(self.request.app.as_str(), Some(user.as_str())).user.unwrap_or_default()
    }

    fn load(&self, conversation: &ConversationId, span: u64) -> Result<Vec<SignatureBlock>, HistoryError> {
        self.files.load(self.history, &self.request.app, conversation, span)
    }

    fn store(&self, conversation: &ConversationId, block: &SignatureBlock) {
        self.files.store(&self.request.app, conversation, block);
    }
}
