//! Keeps a copy of each waiting notice on a second node, its keeper. The keeper sends the notice if the first node is
//! removed, or returns without it. While that node is merely down, the notice waits: it may have been sent.
//!
//! A node lists its notices to its peers, and the keeper asks for those that it lacks. Each list is complete, so the next
//! one makes up for a lost message. A former keeper keeps what it has, because the new one may not have it yet.
//!
//! **Invariant:** a notice stays on the list until the metadata shard has recorded its end. So a keeper claims every copy
//! that is not listed, and the shard grants only those that were lost, each to one node.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use bytes::Bytes;
use chat::command::{ClusterCommand, Command, Outcome};
use chat::ids::{NodeId, ShardId};
use cluster::jobs::{Job, JobRound};
use futures_util::future::join_all;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use super::NotifierInner;
use super::files::NoticeKey;
use crate::peers::{PeerMessages, Topic};

const SHORTEST_PAUSE: Duration = Duration::from_millis(250);
/// A long list is sent less often.
const PAUSE_PER_NOTICE: Duration = Duration::from_micros(200);
const LONGEST_PAUSE: Duration = Duration::from_secs(30);
/// Few enough not to delay heartbeats on a slow link.
const COPIES_AT_ONCE: usize = 16;
const INBOX_MESSAGES: usize = 256;
/// Commands that are proposed together share a commit.
const COMMANDS_AT_ONCE: usize = 256;
/// Short, because a notice is sent again if its node is removed before its end is recorded.
const ENDS_PAUSE: Duration = Duration::from_millis(10);

/// It is part of the peer protocol: new variants go last.
#[derive(Serialize, Deserialize)]
pub(crate) enum CopyMessage {
    List { keys: BTreeSet<NoticeKey>, keeper: NodeId },
    Missing(Vec<NoticeKey>),
    Copies(Vec<(NoticeKey, Bytes)>),
}

pub(crate) type CopyInbox = mpsc::Receiver<(NodeId, CopyMessage)>;

pub(crate) fn copy_inbox(peers: &mut PeerMessages) -> CopyInbox {
    let (sender, inbox) = mpsc::channel(INBOX_MESSAGES);
    peers.on(Topic::NoticeCopies, move |from, message| _ = sender.try_send((from, message)));
    inbox
}

/// The listed notices of each node that this one has yet to ask for.
type WantedCopies = BTreeMap<NodeId, BTreeSet<NoticeKey>>;

impl NotifierInner {
    /// Returns whether other nodes may have copies.
    pub(super) fn is_copying(&self) -> bool {
        self.cluster.reached().len() > 1
    }

    /// Runs as long as the node.
    pub(super) async fn exchange_copies(self: Arc<Self>, inbox: CopyInbox) {
        tokio::join!(self.offer_notices(), self.record_ends(), self.keep_copies(inbox));
    }

    /// A snapshot of the data directory may have files of notices that were sent later.
    pub(super) async fn remove_ended(&self, paths: &[PathBuf]) -> anyhow::Result<()> {
        let own = self.cluster.node();
        let check = |path: PathBuf| async move {
            if let Some(key) = NoticeKey::of_file(&path)
                && !self.pass_notice(key, own, Some(own)).await?
            {
                tokio::fs::remove_file(path).await?;
            }
            Ok(())
        };
        for_all(paths.to_vec(), check).await
    }

    async fn offer_notices(self: &Arc<Self>) {
        let mut members = self.cluster.member_changes();
        loop {
            let listed = report(&mut self.copy_round("offer"), self.send_list().await).unwrap_or(0);
            sleep(SHORTEST_PAUSE + PAUSE_PER_NOTICE * listed).await;
            tokio::select! {
                () = self.notices_changed.notified() => {}
                Ok(()) = members.changed() => {}
                () = sleep(LONGEST_PAUSE) => {}
            }
        }
    }

    /// The keeper is the next peer by id. Returns the length of the list.
    async fn send_list(self: &Arc<Self>) -> anyhow::Result<u32> {
        let peers = self.cluster.active_peers();
        let keeper = peers.range(self.cluster.node()..).next().or(peers.first());
        let Some(&keeper) = keeper.filter(|_| self.is_copying()) else { return Ok(0) };
        let keys = self.blocking(|this| this.files.keys()).await?;
        let listed = keys.len().try_into()?;
        let list = CopyMessage::List { keys, keeper };
        peers.iter().for_each(|peer| self.send_to(*peer, &list));
        Ok(listed)
    }

    async fn record_ends(self: &Arc<Self>) {
        let record = |(key, path): (NoticeKey, PathBuf)| async move {
            self.pass_notice(key, self.cluster.node(), None).await?;
            tokio::fs::remove_file(path).await?;
            self.notices_changed.notify_one();
            Ok(())
        };
        loop {
            let round = async { for_all(self.blocking(|this| this.files.ended()).await?, record).await };
            report(&mut self.copy_round("end"), round.await);
            sleep(ENDS_PAUSE).await;
            let _ = timeout(LONGEST_PAUSE, self.notice_ended.notified()).await;
        }
    }

    async fn keep_copies(self: &Arc<Self>, mut inbox: CopyInbox) {
        let mut members = self.cluster.member_changes();
        let mut timer = self.cluster.jobs().every(Job::NoticeCopies, LONGEST_PAUSE);
        let mut wanted = WantedCopies::new();
        loop {
            let mut round = tokio::select! {
                Some((from, message)) = inbox.recv() => {
                    report(&mut self.copy_round("receive"), self.receive(from, message, &mut wanted).await);
                    continue;
                }
                Ok(()) = members.changed() => self.cluster.jobs().round(Job::NoticeCopies),
                round = timer.next() => round,
            };
            report(&mut round, self.claim_of_removed_nodes().await);
        }
    }

    async fn receive(
        self: &Arc<Self>,
        node: NodeId,
        message: CopyMessage,
        wanted: &mut WantedCopies,
    ) -> anyhow::Result<()> {
        match message {
            CopyMessage::List { keys: listed, keeper } => {
                let kept = self.blocking(move |this| this.copies.keys(node)).await?;
                wanted.insert(node, if keeper == self.cluster.node() { &listed - &kept } else { BTreeSet::new() });
                self.ask_for_copies(node, wanted);
                self.claim(node, &kept - &listed).await?;
            }
            CopyMessage::Missing(keys) => {
                let read = move |this: &Self| {
                    Ok(keys.into_iter().filter_map(|key| Some((key, this.files.sealed(key)?))).collect())
                };
                self.send_to(node, &CopyMessage::Copies(self.blocking(read).await?));
            }
            CopyMessage::Copies(files) => {
                self.blocking(move |this| files.iter().try_for_each(|(key, file)| this.copies.add(node, *key, file)))
                    .await?;
                self.ask_for_copies(node, wanted);
            }
        }
        Ok(())
    }

    fn ask_for_copies(&self, node: NodeId, wanted: &mut WantedCopies) {
        let keys: Vec<NoticeKey> =
            std::iter::from_fn(|| wanted.get_mut(&node)?.pop_first()).take(COPIES_AT_ONCE).collect();
        if !keys.is_empty() {
            self.send_to(node, &CopyMessage::Missing(keys));
        }
    }

    async fn claim_of_removed_nodes(self: &Arc<Self>) -> anyhow::Result<()> {
        for node in self.blocking(|this| this.copies.expire()).await? {
            if self.cluster.is_removed(node) {
                self.claim(node, self.blocking(move |this| this.copies.keys(node)).await?).await?;
            }
        }
        Ok(())
    }

    /// Resumes those of the node's notices that have neither ended nor passed to another node, and removes the others.
    async fn claim(self: &Arc<Self>, node: NodeId, keys: BTreeSet<NoticeKey>) -> anyhow::Result<()> {
        let adopted = &Mutex::new(Vec::new());
        let claim = |key: NoticeKey| async move {
            let copy = self.copies.path(node, key);
            // A damaged copy must not win against an intact one on a former keeper.
            let is_intact = self.files.is_intact(&tokio::fs::read(&copy).await?);
            let is_granted = is_intact && self.pass_notice(key, node, Some(self.cluster.node())).await?;
            let settle = move |this: &Self| match is_granted {
                true => this.files.adopt(key, &copy),
                false => fs::remove_file(copy).map(|()| None),
            };
            if let Some(path) = self.blocking(settle).await? {
                let notice = key.file_name();
                tracing::info!(event = "notice_taken_over", node, notice, "sending a waiting notice of another node");
                adopted.lock().push(path);
            }
            Ok(())
        };
        let result = for_all(keys.into_iter().collect(), claim).await;
        // Together, because a user's fallback depends on all of that user's notices.
        let paths = std::mem::take(&mut *adopted.lock());
        self.resume(paths).await;
        result
    }

    /// Returns whether the metadata shard has granted it.
    async fn pass_notice(&self, NoticeKey(key): NoticeKey, from: NodeId, to: Option<NodeId>) -> anyhow::Result<bool> {
        let command = Command::Cluster(ClusterCommand::PassNotice { key, from, to });
        match self.cluster.submit(ShardId::META, command).await?.outcome {
            Outcome::Applied { duplicate, .. } => Ok(!duplicate),
            Outcome::Rejected(code) => anyhow::bail!("cannot record the notice: {}", code.name()),
        }
    }

    fn send_to(&self, node: NodeId, message: &CopyMessage) {
        if let Some(message) = Topic::NoticeCopies.try_encode(message) {
            let _ = self.cluster.send_message(node, message);
        }
    }

    fn copy_round(&self, part: &str) -> JobRound {
        self.cluster.jobs().round_of_part(Job::NoticeCopies, &part)
    }

    async fn blocking<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let this = self.clone();
        spawn_blocking(move || work(&this)).await?
    }
}

/// Works on many items at once. After a failure it begins no more, but lets the others finish their steps.
async fn for_all<T, F>(items: Vec<T>, work: impl Fn(T) -> F) -> anyhow::Result<()>
where
    F: Future<Output = anyhow::Result<()>>,
{
    let mut items = items.into_iter().peekable();
    while items.peek().is_some() {
        let batch: Vec<F> = items.by_ref().take(COMMANDS_AT_ONCE).map(&work).collect();
        join_all(batch).await.into_iter().collect::<anyhow::Result<()>>()?;
    }
    Ok(())
}

/// The next round tries again.
fn report<T>(round: &mut JobRound, result: anyhow::Result<T>) -> Option<T> {
    result.inspect_err(|error| round.fail(error)).ok()
}
