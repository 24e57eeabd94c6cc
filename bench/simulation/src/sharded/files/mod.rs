//! Files of messages on nodes that join and leave. The server's own rules decide which nodes have a file, and what each
//! node does about it. This module is a minimal implementation of these steps.
//!
//! - `members`, `places`, `plan`: the server's rules, from its own source.
//! - `disks`: files on the machines, which survive the nodes' processes. `checks`: finds lost files.
//! - `spreading`, `figures`: nodes compare files, take the resulting steps, and decide which node may be forgotten.
//! - `sending`: a message is sent once its file is safe. `judging`: files without a message are removed a day later.

mod checks;
mod disks;
mod figures;
mod judging;
#[allow(dead_code, reason = "the server uses all of it")]
#[path = "../../../../../node/server/src/messaging/files/members.rs"]
mod members;
#[path = "../../../../../node/server/src/messaging/files/places.rs"]
mod places;
#[allow(dead_code, reason = "the server uses all of it")]
#[path = "../../../../../node/server/src/messaging/files/plan.rs"]
mod plan;
mod sending;
mod spreading;

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use chat::ids::NodeId;
use cluster::Cluster;
use parking_lot::Mutex;
use tokio::machine::Machine;
use tokio::net;
use tokio::time::timeout;
use uuid::Uuid;

use self::disks::StoredFile;
pub(super) use self::disks::{FileDisks, MessageName};
use self::figures::FileFigures;
pub(super) use self::sending::{abandon_files, file_of};
use super::node::RunningNodes;

/// Timeout of a request to another node.
const TIMEOUT: Duration = Duration::from_secs(1);

/// A running node always knows its members.
type FileFailure = Infallible;

/// A node's files. Clones share the same state.
#[derive(Clone)]
pub(super) struct FileService {
    cluster: Cluster,
    nodes: RunningNodes,
    disks: FileDisks,
    figures: Arc<Mutex<FileFigures>>,
    away: Arc<Mutex<BTreeSet<NodeId>>>,
}

/// The files that a node has stored.
struct NodeFiles {
    /// The active nodes that it knows, as a single number.
    view: u64,
    files: BTreeMap<Uuid, StoredFile>,
}

impl FileService {
    /// Compares files and takes the resulting steps as long as the process lives.
    pub(super) fn start(cluster: Cluster, nodes: RunningNodes, disks: FileDisks, replace_after: Duration) -> Self {
        let files = Self { cluster, nodes, disks, figures: Arc::default(), away: Arc::default() };
        tokio::spawn(files.clone().run(replace_after));
        files
    }

    /// Checks that a leaving node has no files any more that others need.
    pub(super) fn may_forget(&self, node: NodeId) -> bool {
        let Ok(members) = self.members();
        self.disks.is_lost(node) || self.figures.lock().may_forget(&members, node)
    }

    fn cluster(&self) -> Result<&Cluster, FileFailure> {
        Ok(&self.cluster)
    }

    fn away(&self) -> &Mutex<BTreeSet<NodeId>> {
        &self.away
    }

    /// Runs `question` on a node, which may be this one. Returns `None` if it does not respond in time; it may still
    /// have done the work.
    async fn ask<T, F>(&self, node: NodeId, question: impl FnOnce(Self) -> F) -> Option<T>
    where
        T: Send + 'static,
        F: Future<Output = T> + Send + 'static,
    {
        let here = Machine(self.cluster.node());
        let there = Machine(node);
        let answered = async {
            net::pass_link(here, there).await;
            let answer = self.nodes.on(node, |parts| question(parts.files)).await?;
            net::pass_link(there, here).await;
            Some(answer)
        };
        timeout(TIMEOUT, answered).await.ok().flatten()
    }

    fn stored(&self) -> NodeFiles {
        let Ok(members) = self.members();
        NodeFiles { view: members.view(), files: self.disks.files(self.cluster.node()) }
    }

    /// Adds the bytes and names of `more` to this node's copy. Returns false if the node is leaving and takes no new
    /// files.
    async fn add_copy(&self, file: Uuid, more: StoredFile) -> bool {
        let takes_files = self.cluster.is_active();
        let learn = |stored: &mut Option<StoredFile>| {
            if stored.is_none() && !takes_files {
                return false;
            }
            let known = stored.get_or_insert_default();
            known.is_whole |= more.is_whole;
            known.names.extend(more.names);
            true
        };
        self.disks.change(self.cluster.node(), file, learn).await
    }

    /// Removes this node's copy if it still has these names, and if `may` agrees at that moment. Returns whether it is
    /// gone.
    async fn remove_if(&self, file: Uuid, names: &BTreeSet<MessageName>, may: impl FnOnce() -> bool) -> bool {
        let remove = |stored: &mut Option<StoredFile>| {
            let is_removed = stored.as_ref().is_none_or(|stored| stored.names == *names) && may();
            if is_removed {
                *stored = None;
            }
            is_removed
        };
        self.disks.change(self.cluster.node(), file, remove).await
    }
}
