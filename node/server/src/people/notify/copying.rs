//! Keeps a copy of each waiting notice on a second node, which sends it if the first is removed or has lost its data.
//!
//! A node tells its keeper which notices wait, and the keeper asks for those that it lacks. Each round is complete, so
//! the next one makes up for a lost message. While a node is merely down, its notices wait for it: it may have sent them.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::ids::NodeId;
use chat::level;
use cluster::jobs::Job;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use tokio::time::sleep;
use uuid::Uuid;

use super::NotifierInner;
use super::copy_store::NoticeQueue;
use super::files::NoticeKey;
use crate::peers::{PeerMessages, Topic};

const SHORTEST_PAUSE: Duration = Duration::from_millis(250);
const LONGEST_PAUSE: Duration = Duration::from_secs(30);
/// The size at which a round's copies end, so that they do not delay heartbeats on a slow link.
const ROUND_BYTES: usize = 128 * 1024;
const INBOX_MESSAGES: usize = 256;

/// It is part of the peer protocol: new variants go last.
#[derive(Serialize, Deserialize)]
pub(crate) enum CopyMessage {
    /// The notices of the sender's queue that the receiver is to keep.
    Keep {
        queue: Uuid,
        keys: BTreeSet<NoticeKey>,
    },
    Missing(BTreeSet<NoticeKey>),
    Copies {
        queue: Uuid,
        files: Vec<(NoticeKey, Bytes)>,
    },
}

pub(crate) type CopyInbox = mpsc::Receiver<(NodeId, CopyMessage)>;

pub(crate) fn copy_inbox(peers: &mut PeerMessages) -> CopyInbox {
    let (sender, inbox) = mpsc::channel(INBOX_MESSAGES);
    peers.on(Topic::NoticeCopies, move |from, message| _ = sender.try_send((from, message)));
    inbox
}

impl NotifierInner {
    /// Runs as long as the node.
    pub(super) async fn exchange_copies(self: Arc<Self>, inbox: CopyInbox) {
        tokio::join!(self.offer_notices(), self.keep_copies(inbox));
    }

    async fn offer_notices(self: &Arc<Self>) {
        let mut members = self.cluster.member_changes();
        loop {
            if self.cluster.level() >= level::NOTICE_COPIES {
                self.blocking("offer", Self::offer_round).await;
            }
            sleep(SHORTEST_PAUSE).await;
            tokio::select! {
                () = self.notices_changed.notified() => {}
                Ok(()) = members.changed() => {}
                () = sleep(LONGEST_PAUSE) => {}
            }
        }
    }

    /// The keeper is the next peer by id. The others get an empty list, because they may have been the keeper before.
    fn offer_round(&self) -> io::Result<()> {
        let peers = self.cluster.active_peers();
        let Some(keeper) = peers.range(self.cluster.node()..).next().or(peers.first()) else { return Ok(()) };
        let queue = self.copies.own_queue_id()?;
        for peer in &peers {
            let keys = if peer == keeper { self.files.keys() } else { BTreeSet::new() };
            self.send_to(*peer, &CopyMessage::Keep { queue, keys });
        }
        Ok(())
    }

    async fn keep_copies(self: &Arc<Self>, mut inbox: CopyInbox) {
        let mut members = self.cluster.member_changes();
        loop {
            tokio::select! {
                Some((from, message)) = inbox.recv() => self.receive(from, message).await,
                Ok(()) = members.changed() => self.take_over(None).await,
                () = sleep(LONGEST_PAUSE) => self.take_over(None).await,
            }
        }
    }

    async fn receive(self: &Arc<Self>, node: NodeId, message: CopyMessage) {
        match message {
            CopyMessage::Keep { queue: id, keys } => {
                let queue = NoticeQueue { node, id };
                let missing = self.blocking("compare", move |this| this.copies.retain(queue, keys)).await;
                if let Some(missing) = missing.filter(|missing| !missing.is_empty()) {
                    self.send_to(node, &CopyMessage::Missing(missing));
                }
                self.take_over(Some(queue)).await;
            }
            CopyMessage::Missing(keys) => _ = self.blocking("send", move |this| this.send_copies(node, keys)).await,
            CopyMessage::Copies { queue: id, files } => {
                let queue = NoticeQueue { node, id };
                let store =
                    move |this: &Self| files.iter().try_for_each(|(key, file)| this.copies.add(queue, *key, file));
                self.blocking("store", store).await;
            }
        }
    }

    /// Resumes the notices of removed nodes, and those of the queues that `current` has replaced.
    async fn take_over(self: &Arc<Self>, current: Option<NoticeQueue>) {
        let adopt = move |this: &Self| {
            let is_replaced = |queue: NoticeQueue| current.is_some_and(|new| new.node == queue.node && new != queue);
            let orphans = this.copies.orphans(|queue| this.cluster.is_removed(queue.node) || is_replaced(queue))?;
            Ok(this.files.adopt(orphans))
        };
        let Some(paths) = self.blocking("take over", adopt).await.filter(|paths| !paths.is_empty()) else { return };
        tracing::info!(
            event = "notices_taken_over",
            notices = paths.len(),
            "sending the waiting notices of another node"
        );
        self.resume(paths).await;
    }

    fn send_copies(&self, keeper: NodeId, keys: BTreeSet<NoticeKey>) -> io::Result<()> {
        let mut files = Vec::new();
        let mut bytes = 0;
        for (key, file) in keys.into_iter().filter_map(|key| Some((key, self.files.sealed(key)?))) {
            bytes += file.len();
            files.push((key, file));
            if bytes >= ROUND_BYTES {
                self.notices_changed.notify_one();
                break;
            }
        }
        self.send_to(keeper, &CopyMessage::Copies { queue: self.copies.own_queue_id()?, files });
        Ok(())
    }

    fn send_to(&self, node: NodeId, message: &CopyMessage) {
        if let Some(message) = Topic::NoticeCopies.try_encode(message) {
            let _ = self.cluster.send_message(node, message);
        }
    }

    /// A failure counts for this `part` of the job. The next round tries again.
    async fn blocking<T: Send + 'static>(
        self: &Arc<Self>,
        part: &str,
        work: impl FnOnce(&Self) -> io::Result<T> + Send + 'static,
    ) -> Option<T> {
        let mut round = self.cluster.jobs().round_of_part(Job::NoticeCopies, &part);
        let this = self.clone();
        spawn_blocking(move || work(&this)).await.ok()?.inspect_err(|error| round.fail(error)).ok()
    }
}
