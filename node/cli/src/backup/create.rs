//! Creates a backup: cuts all shards at one moment, and copies one after the other from running nodes. If a node cannot
//! give a complete shard, the backup begins again with other nodes, because no other node has the shard of that moment.
//! It is incremental, so a new beginning keeps what was copied.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::{NodeId, ShardId};
use cluster::{ClusterStatus, PeerStatus};
use storage::backup::{
    About, BackupError, BackupKey, BackupManifest, BackupReuse, CheckedShard, IncrementalWriter, LayerReceiver,
    StreamFrame, StreamSealer,
};
use storage::{ClusterKey, LayerFrame};
use time::OffsetDateTime;
use tokio::time::sleep;
use uuid::Uuid;

use super::Gaps;
use super::audit_logs::{back_up_logs, known_damage};
use super::cut::{SourceNode, cut_at_one_moment, keep_renewing};
use node_control::client::{AdminClient, AdminError};
use node_control::stream::FrameStream;

/// Number of attempts for a backup.
const ATTEMPTS: usize = 8;
const PAUSE: Duration = Duration::from_secs(1);

#[derive(Debug, thiserror::Error)]
pub(crate) enum CreateError {
    #[error(transparent)]
    Admin(#[from] AdminError),
    #[error(transparent)]
    Backup(#[from] BackupError),
    #[error("the node belongs to cluster {found}, but the keys belong to cluster {expected}")]
    OtherCluster { found: String, expected: String },
    #[error("node {node} cannot send shard {shard}: {reason}")]
    Failed { node: NodeId, shard: ShardId, reason: String },
    #[error("shard {shard} is on nodes {nodes:?}, and none of them can be reached")]
    NoNodeReached { shard: ShardId, nodes: Vec<NodeId> },
    #[error("node {node} closed the connection before shard {shard} was complete")]
    CutShort { node: NodeId, shard: ShardId },
    #[error("node {node} has shard {shard} only up to entry {found}, but the cluster has entry {expected}")]
    Behind { node: NodeId, shard: ShardId, found: u64, expected: u64 },
    #[error("node {node} no longer has shard {shard} as it was when the backup began")]
    CutLost { node: NodeId, shard: ShardId },
    #[error("node {node} lacks the texts of {messages} messages of shard {shard}")]
    MissingTexts { node: NodeId, shard: ShardId, messages: usize },
    #[error("cannot copy the audit logs: {0}")]
    AuditLogs(String),
}

impl CreateError {
    /// Returns true if another node can give the shard, or the same one a little later.
    fn is_temporary(&self) -> bool {
        match self {
            Self::Admin(AdminError::Refused { problem }) => {
                ErrorCode::ALL.iter().any(|code| code.name() == problem.name && code.retryable())
            }
            Self::Admin(error) => {
                !matches!(error, AdminError::Url { .. } | AdminError::Ca | AdminError::Unauthorized { .. })
            }
            // Content that does not fit together came from the node. All other errors are from this machine.
            Self::Backup(error) => matches!(error, BackupError::Content { .. }),
            Self::OtherCluster { .. } | Self::AuditLogs(_) => false,
            Self::Failed { .. }
            | Self::NoNodeReached { .. }
            | Self::CutShort { .. }
            | Self::Behind { .. }
            | Self::CutLost { .. }
            | Self::MissingTexts { .. } => true,
        }
    }
}

/// A new backup.
#[derive(Debug)]
pub(crate) struct CreatedBackup {
    pub(crate) manifest: BackupManifest,
    /// Messages whose texts no node had.
    pub(crate) gaps: Gaps,
    /// Number of messages and edits.
    pub(crate) messages: u64,
    /// Number of messages with a file, if all were read. Files are copied separately.
    pub(crate) with_files: Option<u64>,
    /// The reason why it has no audit logs.
    pub(crate) missing_logs: Option<String>,
    /// The first fault of each audit log that it has with damage.
    pub(crate) damaged_logs: Vec<String>,
}

impl CreatedBackup {
    /// Completes an incremental backup after its check.
    pub(super) fn finish(
        writer: IncrementalWriter,
        checked: Vec<CheckedShard>,
        missing_logs: Option<String>,
    ) -> Result<Self, BackupError> {
        let messages = checked.iter().map(|shard| shard.messages).sum();
        let with_files = checked.iter().map(|shard| shard.with_files).sum();
        let gaps = (0..).map(ShardId).zip(checked.into_iter().map(|shard| shard.gaps));
        let gaps = gaps.filter(|(_, gaps)| !gaps.is_empty()).collect();
        Ok(Self { manifest: writer.finish()?, gaps, messages, with_files, missing_logs, damaged_logs: Vec::new() })
    }
}

/// The place of a new backup, and its sources.
pub(crate) struct CreateOptions<'a> {
    pub(crate) target: &'a Path,
    pub(crate) reuse: BackupReuse<'a>,
    /// Fails if the audit logs cannot be copied. Otherwise the caller must record that they are missing.
    pub(crate) needs_logs: bool,
}

/// Progress of a backup.
pub(crate) enum CreateProgress<'a> {
    Copied { shard: ShardId, shards: u16 },
    Retry { error: &'a CreateError },
}

/// Creates a backup in `target`, which must be absent or empty. The directory is complete on return, and absent after
/// an error or if the future is dropped.
pub(crate) async fn create(
    admin: &AdminClient,
    cluster: &str,
    cluster_key: &ClusterKey,
    key: &BackupKey,
    CreateOptions { target, reuse, needs_logs }: CreateOptions<'_>,
    mut progress: impl FnMut(CreateProgress<'_>),
) -> Result<CreatedBackup, CreateError> {
    let admin = &admin.keeping_alive()?;
    let status = admin.status().await?;
    if status.cluster.cluster != cluster {
        return Err(CreateError::OtherCluster { found: status.cluster.cluster, expected: cluster.to_owned() });
    }
    let node = status.cluster.node;
    let shards = status.cluster.shards.iter().map(|shard| shard.shard.0).max().unwrap_or(0);
    let about = about(cluster, node, shards);
    let backup = about.backup;
    let mut source =
        BackupSource { admin, sealer: StreamSealer::new(cluster_key), backup, choice: SourceChoice::default() };
    let mut writer = IncrementalWriter::begin(target, key, cluster_key, about, reuse)?;
    let (checked, missing_logs) = loop {
        match Box::pin(source.attempt(shards, &mut writer, &mut progress)).await {
            Ok(checked) => break checked,
            Err(error) => source.choice.retry(error, &mut progress)?,
        }
        sleep(PAUSE).await;
    };
    if let Some(reason) = missing_logs.clone().filter(|_| needs_logs) {
        return Err(CreateError::AuditLogs(reason));
    }
    let damaged_logs = if missing_logs.is_none() { known_damage(admin).await } else { Vec::new() };
    Ok(CreatedBackup { damaged_logs, ..CreatedBackup::finish(writer, checked, missing_logs)? })
}

/// Describes a backup that begins now.
pub(super) fn about(cluster: &str, node: NodeId, shards: u16) -> About {
    About {
        backup: Uuid::now_v7(),
        cluster: cluster.to_owned(),
        campanile: env!("CARGO_PKG_VERSION").to_owned(),
        created: OffsetDateTime::now_utc().to_string(),
        node,
        shards,
    }
}

/// A node that has the shard or will have it.
#[derive(Debug, Clone, PartialEq, Eq)]
struct ShardHolder {
    node: NodeId,
    /// Its admin listener. `None` for the node that the operator named.
    address: Option<String>,
}

/// Nodes that can give the shard. The node that the operator named comes first if it has the shard.
fn holders(status: &ClusterStatus, shard: ShardId) -> Result<Vec<ShardHolder>, CreateError> {
    let known = status.shards.iter().find(|known| known.shard == shard);
    let voters = known.map(|known| known.voters.clone()).unwrap_or_default();
    let is_held = known.is_none_or(|known| known.held);
    let named = is_held.then_some(ShardHolder { node: status.node, address: None });
    let is_reached = |peer: &&PeerStatus| {
        peer.node != status.node && peer.connected && voters.contains(&peer.node) && !peer.admin.is_empty()
    };
    let others = status.peers.iter().filter(is_reached);
    let others = others.map(|peer| ShardHolder { node: peer.node, address: Some(peer.admin.clone()) });
    let holders: Vec<ShardHolder> = named.into_iter().chain(others).collect();
    if holders.is_empty() { Err(CreateError::NoNodeReached { shard, nodes: voters }) } else { Ok(holders) }
}

/// Chooses the nodes to copy from, by what earlier attempts have shown.
#[derive(Default)]
struct SourceChoice {
    attempt: usize,
    failures: BTreeMap<NodeId, usize>,
    /// Replicas that lack the texts of some messages.
    incomplete: BTreeSet<(NodeId, ShardId)>,
}

impl SourceChoice {
    fn is_last_attempt(&self) -> bool {
        self.attempt + 1 == ATTEMPTS
    }

    /// Counts a failed attempt. Returns its error unless another one follows.
    fn retry(&mut self, error: CreateError, progress: &mut impl FnMut(CreateProgress<'_>)) -> Result<(), CreateError> {
        if !error.is_temporary() || self.is_last_attempt() {
            return Err(error);
        }
        progress(CreateProgress::Retry { error: &error });
        self.attempt += 1;
        Ok(())
    }

    /// Remembers a node's error, and passes it on.
    fn note(&mut self, node: NodeId, error: CreateError) -> CreateError {
        if let CreateError::MissingTexts { shard, .. } = &error {
            self.incomplete.insert((node, *shard));
        } else {
            *self.failures.entry(node).or_default() += 1;
        }
        error
    }

    /// The last attempt prefers a node that answers to one that may have more texts.
    fn best(&self, shard: ShardId, holders: Vec<ShardHolder>) -> Option<ShardHolder> {
        holders.into_iter().min_by_key(|holder| {
            let is_incomplete = self.incomplete.contains(&(holder.node, shard));
            let failures = self.failures.get(&holder.node).copied();
            (is_incomplete && !self.is_last_attempt(), failures, is_incomplete)
        })
    }

    /// If all nodes lack some texts, the backup is made without them.
    fn accepts_gaps(&self, node: NodeId, shard: ShardId, holders: &[ShardHolder]) -> bool {
        let is_no_better =
            |holder: &ShardHolder| holder.node == node || self.incomplete.contains(&(holder.node, shard));
        self.is_last_attempt() || holders.iter().all(is_no_better)
    }
}

struct BackupSource<'a> {
    /// Client of the node that the operator named.
    admin: &'a AdminClient,
    sealer: StreamSealer,
    backup: Uuid,
    choice: SourceChoice,
}

impl BackupSource<'_> {
    /// Cuts all shards, copies what `writer` lacks of them and of the audit logs, and checks the result. Also returns the
    /// reason if the logs could not be copied.
    async fn attempt(
        &mut self,
        shards: u16,
        writer: &mut IncrementalWriter,
        progress: &mut impl FnMut(CreateProgress<'_>),
    ) -> Result<(Vec<CheckedShard>, Option<String>), CreateError> {
        let status = self.admin.status().await?.cluster;
        let sources = self.sources(&status, shards, writer)?;
        let moment = Box::pin(cut_at_one_moment(&sources, self.backup)).await;
        let moment = moment.map_err(|(node, error)| self.choice.note(node, error.into()))?;
        writer.begin_cut(moment.is_some());
        let mut renewing = Box::pin(keep_renewing(&sources, self.backup));
        for shard in (0..=shards).map(ShardId) {
            let source = source_of(&sources, shard);
            let index = moment.as_ref().and_then(|moment| moment.get(&shard).copied());
            let copied = tokio::select! {
                copied = Box::pin(self.copy_layers(source, shard, index, &status, writer)) => copied,
                never = &mut renewing => match never {},
            };
            copied.map_err(|error| self.choice.note(source.node, error))?;
            progress(CreateProgress::Copied { shard, shards });
        }
        let logs = back_up_logs(self.admin, status.node, &self.sealer, self.backup, writer);
        let missing_logs = Box::pin(logs).await.err();
        // The check comes last, because nothing renews the cut meanwhile.
        let checked = writer.check()?;
        let mut lack = None;
        for (shard, found) in (0..=shards).map(ShardId).zip(&checked) {
            let node = source_of(&sources, shard).node;
            let messages = found.gaps.len();
            if messages > 0 && !self.choice.accepts_gaps(node, shard, &holders(&status, shard)?) {
                lack = Some(self.choice.note(node, CreateError::MissingTexts { node, shard, messages }));
            }
        }
        lack.map_or(Ok((checked, missing_logs)), Err)
    }

    /// Copies the parts of a shard that `writer` lacks. `index` is its last entry in a backup of one moment. `status` is
    /// from before the cut.
    async fn copy_layers(
        &self,
        source: &SourceNode,
        shard: ShardId,
        index: Option<u64>,
        status: &ClusterStatus,
        writer: &mut IncrementalWriter,
    ) -> Result<(), CreateError> {
        let node = source.node;
        let mut receiver = LayerReceiver::new(writer, shard, node);
        while let Some(request) = receiver.next_request() {
            let frames = source.admin.copy_layers(&self.backup, &shard.0, &request).frames().await?;
            let mut stream = ShardStream { frames, sealer: &self.sealer, backup: self.backup, node, shard, number: 0 };
            while let Some(frame) = stream.layer().await? {
                receiver.add(frame)?;
            }
            check_cut(node, shard, receiver.index(), index, status)?;
        }
        Ok(receiver.finish()?)
    }

    /// Chooses a node for each shard. Each replica has segments of its own, so one that gave `writer` some comes first.
    fn sources(
        &self,
        status: &ClusterStatus,
        shards: u16,
        writer: &IncrementalWriter,
    ) -> Result<Vec<SourceNode>, CreateError> {
        let mut sources: BTreeMap<NodeId, SourceNode> = BTreeMap::new();
        for shard in (0..=shards).map(ShardId) {
            let mut holders = holders(status, shard)?;
            holders.sort_by_key(|holder| Reverse(writer.bytes_from(shard, holder.node)));
            let best = self.choice.best(shard, holders);
            let ShardHolder { node, address } = best.expect("a shard without holders is an error");
            let admin = match address {
                Some(address) => self.admin.for_node(&format!("https://{address}"))?,
                None => self.admin.clone(),
            };
            let source = SourceNode { node, admin, shards: BTreeSet::new() };
            sources.entry(node).or_insert(source).shards.insert(shard);
        }
        Ok(sources.into_values().collect())
    }
}

fn source_of(sources: &[SourceNode], shard: ShardId) -> &SourceNode {
    sources.iter().find(|source| source.shards.contains(&shard)).expect("each shard has one")
}

/// Checks that a copy whose last entry is `found` has all that `status` shows, and is that of the cut at `index`.
fn check_cut(
    node: NodeId,
    shard: ShardId,
    found: u64,
    index: Option<u64>,
    status: &ClusterStatus,
) -> Result<(), CreateError> {
    let expected = status.shards.iter().find(|known| known.shard == shard).map_or(0, |known| known.applied);
    if found < expected {
        return Err(CreateError::Behind { node, shard, found, expected });
    }
    if index.is_some_and(|index| index != found) {
        return Err(CreateError::CutLost { node, shard });
    }
    Ok(())
}

/// The frames of a shard from a node.
struct ShardStream<'a> {
    frames: FrameStream,
    sealer: &'a StreamSealer,
    backup: Uuid,
    node: NodeId,
    shard: ShardId,
    /// Number of the next frame.
    number: u64,
}

impl ShardStream<'_> {
    async fn next(&mut self) -> Result<StreamFrame, CreateError> {
        let node = self.node;
        let shard = self.shard;
        let frame = self.frames.next().await?.ok_or(CreateError::CutShort { node, shard })?;
        let opened = self.sealer.open(self.backup, shard, self.number, &frame)?;
        self.number += 1;
        match opened {
            StreamFrame::Failed { reason } => Err(CreateError::Failed { node, shard, reason }),
            opened => Ok(opened),
        }
    }

    fn out_of_order(&self) -> CreateError {
        BackupError::Content { shard: self.shard, what: "its frames are out of order".to_owned() }.into()
    }

    /// Returns `None` at the end.
    async fn layer(&mut self) -> Result<Option<LayerFrame>, CreateError> {
        let received = self.number;
        match self.next().await? {
            StreamFrame::Layer(frame) => Ok(Some(frame)),
            // The connection serves the next request only if the response was read to its end.
            StreamFrame::End { chunks } if chunks == received && self.frames.next().await?.is_none() => Ok(None),
            _ => Err(self.out_of_order()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_nodes_are_tried_and_an_incomplete_one_is_the_last_resort() {
        let shard = ShardId(1);
        let holders = [1, 2, 3].map(|node| ShardHolder { node, address: None });
        let best = |choice: &SourceChoice| choice.best(shard, holders.to_vec()).unwrap().node;
        let mut choice = SourceChoice::default();
        assert!(best(&choice) == 1 && !choice.accepts_gaps(1, shard, &holders));
        choice.note(1, CreateError::MissingTexts { node: 1, shard, messages: 1 });
        for node in [2, 3, 2] {
            assert_eq!(best(&choice), node);
            choice.note(node, CreateError::CutShort { node, shard });
        }
        choice.attempt = ATTEMPTS - 1;
        assert!(best(&choice) == 1 && choice.accepts_gaps(1, shard, &holders));
    }
}
