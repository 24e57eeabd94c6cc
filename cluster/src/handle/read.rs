//! Reads of shards, wherever they are held. After a barrier they show everything that was committed before it, on any
//! node.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use chat::codec::{self, Kind};
use chat::command::EntryBatch;
use chat::ids::ShardId;
use futures_util::future::try_join_all;
use storage::{LogPayload, SegmentCursor, StorageError};

use super::cluster::Cluster;
use super::status::ShardDigest;
use crate::context::answers::ReadAnswers;
use crate::integrity::ShardView;
use crate::proposal::ProposeError;
use crate::remote::ahead::barrier_with_answers;
use crate::remote::read as remote;

/// The reason why an entry or a digest could not be read.
#[derive(Debug, thiserror::Error)]
pub enum ReplicaReadError {
    #[error("no shard {0} on this node")]
    NoShard(ShardId),
    #[error("storage")]
    Storage(#[from] StorageError),
    #[error("cannot decode the entry")]
    Decode(#[from] codec::CodecError),
}

/// What other nodes have answered to [`Cluster::read_ahead`].
#[derive(Default)]
pub struct ReadAhead(Arc<ReadAnswers>);

impl Cluster {
    /// Returns a view of the shard, or `None` if it does not exist. No read shows less than an earlier one. If another
    /// node holds the shard, each read waits for its answer and must run on the blocking pool. On a thread that serves
    /// clients ([`crate::serving`]) such a read fails at once with [`StorageError::Elsewhere`]. Use
    /// [`Cluster::reading`] and [`Cluster::reading_all`] there.
    pub fn view(&self, shard: ShardId) -> Option<ShardView> {
        remote::view(&self.inner, shard, self.answers.as_ref())
    }

    /// Returns a view of the local replica, which never waits for other nodes. `None` if other nodes hold the shard.
    pub fn view_here(&self, shard: ShardId) -> Option<ShardView> {
        self.inner.readable_replica(shard).map(|replica| replica.view())
    }

    /// Reads without blocking the thread. Returns `None` if the shard does not exist. Data of other nodes is missing at
    /// first ([`StorageError::Elsewhere`]). It is requested, and `read` is called again until nothing is missing.
    /// `read` must therefore have no side effects.
    pub async fn reading<T>(&self, shard: ShardId, read: impl Fn(&ShardView) -> T) -> Option<T> {
        self.reading_from(Arc::default(), shard, read).await
    }

    /// As [`Self::reading`] after [`Self::read_barrier`], or with `confirmed` after [`Self::access_barrier`]. Another
    /// node gets the barrier and the first reads in one request.
    pub async fn reading_fresh<T>(
        &self,
        shard: ShardId,
        confirmed: bool,
        read: impl Fn(&ShardView) -> T,
    ) -> Result<Option<T>, ProposeError> {
        let mut reads = Vec::new();
        if !self.holds(shard) {
            let probe = Arc::<ReadAnswers>::default();
            drop(remote::view(&self.inner, shard, Some(&probe)).map(|view| read(&view)));
            reads = probe.take_missing().remove(&shard).unwrap_or_default();
        }
        let answers = Arc::default();
        Box::pin(barrier_with_answers(&self.inner, (shard, confirmed), (reads, None), &answers)).await?;
        Ok(self.reading_from(answers, shard, read).await)
    }

    async fn reading_from<T>(
        &self,
        answers: Arc<ReadAnswers>,
        shard: ShardId,
        read: impl Fn(&ShardView) -> T,
    ) -> Option<T> {
        loop {
            let found = read(&remote::view(&self.inner, shard, Some(&answers))?);
            if !remote::fetch_missing(&self.inner, &answers).await {
                return Some(found);
            }
        }
    }

    /// Passes the read barriers of these shards side by side. The leader of a shard that other nodes hold also gets the
    /// question, and returns what [`Self::reading_all_after`] is about to read there.
    pub async fn read_ahead(&self, questions: Vec<(ShardId, Option<Bytes>)>) -> Result<ReadAhead, ProposeError> {
        let ahead = ReadAhead::default();
        let ask =
            |(shard, question)| barrier_with_answers(&self.inner, (shard, false), (Vec::new(), question), &ahead.0);
        try_join_all(questions.into_iter().map(ask)).await?;
        Ok(ahead)
    }

    /// Sets the function that makes the reads of another node's question. It runs on the blocking pool, and reads
    /// through the handle that it gets.
    pub fn answer_questions(&self, read: impl Fn(&Self, &[u8]) + Send + Sync + 'static) {
        let cluster = self.clone();
        self.inner
            .whole_reader
            .get_or_init(|| Arc::new(move |answers, question| read(&cluster.with_answers(answers), question)));
    }

    /// As [`Self::reading`] for many shards, on the blocking pool. `read` receives a handle for its reads. It
    /// continues after missing data, so that all of it is requested at once. Returns `None` if the runtime has stopped.
    pub async fn reading_all<T: Send + 'static>(&self, read: impl Fn(&Self) -> T + Send + Sync + 'static) -> Option<T> {
        self.reading_all_after(ReadAhead::default(), read).await
    }

    pub async fn reading_all_after<T: Send + 'static>(
        &self,
        ReadAhead(answers): ReadAhead,
        read: impl Fn(&Self) -> T + Send + Sync + 'static,
    ) -> Option<T> {
        let cluster = self.with_answers(answers.clone());
        let read = Arc::new(read);
        loop {
            let cluster = cluster.clone();
            let read = read.clone();
            let found = tokio::task::spawn_blocking(move || read(&cluster)).await.ok()?;
            if !remote::fetch_missing(&self.inner, &answers).await {
                return Some(found);
            }
        }
    }

    /// Reads of the shard contradict each other: [`Cluster::reading_all`] requests its data again. Returns `false` if
    /// that has happened too often, because another attempt would not help.
    pub fn read_anew(&self, shard: ShardId) -> bool {
        self.answers.as_ref().is_none_or(|answers| answers.invalidate(shard))
    }

    /// Returns whether this node reads the shard from its own replica.
    pub fn holds(&self, shard: ShardId) -> bool {
        self.inner.readable_replica(shard).is_some() && !self.records(shard)
    }

    fn records(&self, shard: ShardId) -> bool {
        self.answers.as_ref().is_some_and(|answers| answers.records(shard))
    }

    /// The number of requests to other nodes about shards that this node does not hold.
    pub fn questions(&self) -> u64 {
        self.inner.subscriptions.remote_requests()
    }

    /// The number of records that were read from this node's present replicas.
    pub fn records_read(&self) -> u64 {
        self.inner.replicas().iter().map(|replica| replica.health.reads.load(Ordering::Relaxed)).sum()
    }

    /// Returns whether this node reads every data shard from its own replica.
    pub fn holds_all(&self) -> bool {
        (1..=self.shards()).all(|shard| self.holds(ShardId(shard)))
    }

    /// The last entry that the local replica has applied. [`Self::view`] shows the same data until it changes. `None`
    /// if other nodes hold the shard.
    pub fn applied(&self, shard: ShardId) -> Option<u64> {
        self.inner.readable_replica(shard).map(|replica| replica.applied_index())
    }

    /// Waits until reads on this node show entry `index`.
    pub async fn wait_applied(&self, shard: ShardId, index: u64) -> Result<(), ProposeError> {
        self.inner.wait_applied(shard, index).await
    }

    /// Returns once reads on this node show everything that was committed before the call, with the index of the last
    /// visible entry.
    pub async fn read_barrier(&self, shard: ShardId) -> Result<u64, ProposeError> {
        remote::barrier(&self.inner, shard, false).await
    }

    /// Does the same for decisions about access. If this node leads, a majority confirms that each time: a machine that
    /// was paused together with its clock, for example while it moved to another host, may trust an expired lease.
    pub async fn access_barrier(&self, shard: ShardId) -> Result<u64, ProposeError> {
        remote::barrier(&self.inner, shard, true).await
    }

    /// Returns the commands of one log entry, which contain the message bodies. Waits in the same way as
    /// [`Cluster::view`].
    pub fn entry(&self, shard: ShardId, log_index: u64) -> Result<Option<EntryBatch>, ReplicaReadError> {
        self.entry_near(shard, log_index, &mut SegmentCursor::default())
    }

    /// As [`Self::entry`], but quicker for an old entry near the last one that was read with `cursor`.
    pub fn entry_near(
        &self,
        shard: ShardId,
        log_index: u64,
        cursor: &mut SegmentCursor,
    ) -> Result<Option<EntryBatch>, ReplicaReadError> {
        let Some(replica) = self.inner.readable_replica(shard).filter(|_| !self.records(shard)) else {
            return Ok(self.entries(shard, &[log_index])?.pop().flatten());
        };
        match replica.log.get_near(log_index, cursor)? {
            Some(record) => match &record.payload {
                LogPayload::Batch(bytes) => Ok(Some(codec::decode(Kind::Entry, bytes)?)),
                LogPayload::Blank | LogPayload::Membership(_) => Ok(None),
            },
            None => Ok(None),
        }
    }

    /// Returns the commands of several entries of a shard that other nodes hold, with one request. Waits in the same
    /// way as [`Cluster::view`].
    pub fn entries(&self, shard: ShardId, log_indexes: &[u64]) -> Result<Vec<Option<EntryBatch>>, ReplicaReadError> {
        Ok(remote::entries(&self.inner, shard, log_indexes, self.answers.as_ref())?)
    }

    /// Calculates the digest of the local replica's whole state. Reads all of it, so it must not be used often.
    pub async fn digest(&self, shard: ShardId) -> Result<ShardDigest, ReplicaReadError> {
        let replica = self.inner.replica(shard).ok_or(ReplicaReadError::NoShard(shard))?;
        let state = replica.state.clone();
        let digest = tokio::task::spawn_blocking(move || state.digest()).await;
        let digest = digest.map_err(|_| ReplicaReadError::NoShard(shard))??;
        let applied = digest.applied.map_or(0, |position| position.index);
        Ok(ShardDigest { shard, applied, digest: storage::hex(&digest.digest), records: digest.records })
    }
}
