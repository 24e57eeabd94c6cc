//! Distributes files according to [`super::plan`]. One task compares the directories of all nodes, immediately after
//! members or connections have changed, or a member begins to count as away. Others take this node's steps.

use std::collections::BTreeSet;
use std::time::Duration;

use chat::ids::NodeId;
use cluster::Cluster;
use futures_util::{StreamExt, stream};
use parking_lot::Mutex;
use storage::files::{FileFacts, NamedBy};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, sleep_until};
use uuid::Uuid;

use super::FileService;
use super::comparing::ComparedFiles;
use super::figures::RecordedBatch;
use super::members::{Absences, FileMembers};
use super::peers::{FileRequest, FileResponse};
use super::plan::{FileCopy, Step};
use super::schedule::{Outcome, Schedule};
use super::sweeping::blocking;

/// Number of directories in which this node takes steps at the same time. One reads while the other waits for the disk.
const BATCHES_AT_ONCE: usize = 2;
/// Pause between comparisons, so that requests for several files are compared together.
const MIN_PAUSE: Duration = Duration::from_millis(100);
/// Number of concurrent steps in a directory.
const STEPS_AT_ONCE: usize = 4;
/// Number of large files that are copied before the nodes are compared again.
const MAX_COPIES: usize = 64;

/// Directories with pending work.
#[derive(Default)]
pub(super) struct PendingBatches {
    /// Directories to compare.
    compare: Mutex<BTreeSet<u8>>,
    has_compare: Notify,
    /// Directories with steps for this node.
    work: Mutex<BTreeSet<u8>>,
    /// Directories in which a task takes steps now.
    busy: Mutex<BTreeSet<u8>>,
    has_work: Notify,
}

impl PendingBatches {
    /// Returns a directory in which no other task takes steps. That task checks for more work when it has finished.
    fn begin_work(&self) -> Option<u8> {
        let mut busy = self.busy.lock();
        let mut work = self.work.lock();
        let batch = work.iter().copied().find(|batch| !busy.contains(batch))?;
        work.remove(&batch);
        busy.insert(batch);
        Some(batch)
    }
}

/// Starts the tasks that keep files on their homes. The removal of a node waits for them.
pub(crate) fn spread(files: &FileService, every: Duration, replace_after: Duration) {
    tokio::spawn(files.clone().run_comparisons(every, replace_after));
    for _ in 0..BATCHES_AT_ONCE {
        tokio::spawn(files.clone().run_steps());
    }
}

impl FileService {
    /// Members that were away before the latest comparison.
    pub(super) fn away(&self) -> &Mutex<BTreeSet<NodeId>> {
        &self.0.away
    }

    /// Schedules a comparison of the directory, because one of its files has changed.
    pub(super) fn compare_soon(&self, batch: u8) {
        self.0.pending.compare.lock().insert(batch);
        self.0.pending.has_compare.notify_one();
    }

    /// Compares directories as long as the node runs. All are compared within 32 times `every`.
    async fn run_comparisons(self, every: Duration, replace_after: Duration) {
        // Set before this task starts.
        let Ok(mut member_changes) = self.cluster().map(Cluster::member_changes) else { return };
        let begun = Instant::now();
        let mut schedule = Schedule::new(every * 32);
        let mut before = FileMembers::default();
        let mut absences = Absences::new(replace_after);
        loop {
            let Ok(members) = self.update_members(&mut absences, begun.elapsed()) else { return };
            if members != before {
                schedule.schedule_all(begun.elapsed());
                before = members;
                self.forget_writers_and_sums();
            }
            for batch in std::mem::take(&mut *self.0.pending.compare.lock()) {
                schedule.schedule_now(batch, begun.elapsed());
            }
            let mut comparing = Duration::ZERO;
            let mut due = schedule.due(begun.elapsed());
            while let Some(first) = due.pop_first() {
                // Consecutive directories are compared together.
                let last = (first..=u8::MAX).take_while(|batch| *batch == first || due.contains(batch)).last();
                let last = last.unwrap_or(first);
                let (recorded, taken) = self.compare_and_record(first, last).await;
                comparing += taken;
                for RecordedBatch { batch, outcome, has_own_steps } in recorded {
                    due.remove(&batch);
                    schedule.reschedule(batch, outcome, begun.elapsed());
                    if has_own_steps {
                        self.0.pending.work.lock().insert(batch);
                        self.0.pending.has_work.notify_one();
                    }
                }
            }
            // Comparisons take at most a third of the time, even with many files.
            sleep((comparing * 2).max(MIN_PAUSE)).await;
            let next = schedule.next().min(absences.next().unwrap_or(Duration::MAX));
            tokio::select! {
                () = sleep_until(begun + next) => {}
                () = self.0.pending.has_compare.notified() => {}
                // The sender lives as long as the cluster.
                _ = member_changes.changed() => {}
            }
        }
    }

    /// Returns results for at least the first directory, and the time that counts as comparing. A node's first reading
    /// of its disk does not count: it can take minutes, and says nothing about later comparisons.
    async fn compare_and_record(&self, first: u8, last: u8) -> (Vec<RecordedBatch>, Duration) {
        let mut started = Instant::now();
        let recorded = match self.compare(first, last).await {
            Ok(compared) => {
                if compared.has_waited {
                    started = Instant::now();
                }
                let files = self.clone();
                blocking(move || Ok(files.0.figures.record(&compared))).await
            }
            Err(_) => Ok(Vec::new()),
        };
        let failed = RecordedBatch { batch: first, outcome: Outcome::Unsettled, has_own_steps: false };
        let recorded = recorded.ok().filter(|recorded| !recorded.is_empty()).unwrap_or_else(|| vec![failed]);
        (recorded, started.elapsed())
    }

    /// Takes this node's steps as long as the node runs.
    async fn run_steps(self) {
        loop {
            let Some(batch) = self.0.pending.begin_work() else {
                self.0.pending.has_work.notified().await;
                continue;
            };
            let taken = self.take_steps(batch).await;
            self.0.pending.busy.lock().remove(&batch);
            if taken > 0 {
                self.compare_soon(batch);
            }
        }
    }

    /// Returns the number of steps that succeeded.
    async fn take_steps(&self, batch: u8) -> usize {
        let Ok(compared) = self.compare(batch, batch).await else { return 0 };
        let planned = blocking(move || Ok((own_steps(&compared), compared))).await;
        let Ok((mut steps, compared)) = planned else { return 0 };
        let copied = self.copy_small_files(&compared, &mut steps).await;
        let copies = steps.iter().filter(|own| matches!(own.step, Step::Copy { .. })).count();
        steps.truncate(steps.len() - copies.saturating_sub(MAX_COPIES));
        let taken = stream::iter(steps).map(|OwnStep { file, held, step }| {
            let members = &compared.members;
            async move {
                match step {
                    Step::Copy { from, to } => self.copy_whole(file, &held, (from, to)).await,
                    Step::Merge { from, to } => self.merge(file, &from, to).await,
                    Step::Remove { node, uninformed } => {
                        self.remove_copy(members, file, &held, (node, &uninformed)).await
                    }
                }
            }
        });
        let taken = taken.buffer_unordered(STEPS_AT_ONCE).filter(|taken| std::future::ready(taken.is_some()));
        copied + taken.count().await
    }

    /// Copies all bytes, and the names from all nodes that have any.
    async fn copy_whole(&self, file: Uuid, held: &[(NodeId, FileCopy)], (from, to): (NodeId, NodeId)) -> Option<()> {
        let facts = self.inspect(from, file).await??.facts;
        let facts = FileFacts { named_by: Vec::new(), ..facts };
        let mut names = Vec::new();
        let mut digests = BTreeSet::from([0]);
        for (node, copy) in held.iter().filter(|(node, _)| *node != to) {
            if digests.insert(copy.names) {
                names.extend(self.names_of(*node, file).await?);
            }
        }
        self.send_names(to, file, &facts, &names).await?;
        let there = self.inspect(to, file).await??.length;
        if !facts.is_whole || !self.copy(file, &facts, (from, to), (there, facts.size)).await {
            return None;
        }
        match self.request(to, FileRequest::Finish(file)).await {
            Some(FileResponse::Done(true)) => Some(()),
            _ => None,
        }
    }

    async fn merge(&self, file: Uuid, from: &[NodeId], to: NodeId) -> Option<()> {
        let facts = self.inspect(to, file).await??.facts;
        let facts = FileFacts { named_by: Vec::new(), ..facts };
        for node in from {
            let names = self.names_of(*node, file).await?;
            self.send_names(to, file, &facts, &names).await?;
        }
        Some(())
    }

    /// Removes the copy of this node, which is not a home, after the homes in `uninformed` have got its names.
    async fn remove_copy(
        &self,
        members: &FileMembers,
        file: Uuid,
        held: &[(NodeId, FileCopy)],
        (node, uninformed): (NodeId, &[NodeId]),
    ) -> Option<()> {
        let mut digest = held.iter().find(|(holder, _)| *holder == node)?.1.names;
        if !uninformed.is_empty() {
            let facts = self.inspect(node, file).await??.facts;
            let names: Vec<NamedBy> = self.names_of(node, file).await?;
            digest = self.0.store.digest(&names);
            for home in uninformed {
                self.send_names(*home, file, &facts, &names).await?;
            }
        }
        // The bucket may have lost the file, and a repair may have put the only parts here.
        if self.0.bucket.is_some() && self.find_copies(file, |seen| seen.facts.in_bucket).await.is_ok() {
            Box::pin(self.offload_file(file)).await.ok()?;
        }
        let files = self.clone();
        let view = members.view();
        // If the members have changed, a home may have removed its copy meanwhile.
        let is_as_planned = move || files.members().is_ok_and(|members| members.view() == view);
        let store = self.0.store.clone();
        let removed = blocking(move || store.remove_if(file, |entry| entry.names == digest && is_as_planned())).await;
        removed.ok().filter(|removed| *removed).map(drop)
    }
}

/// A step that this node takes.
pub(super) struct OwnStep {
    pub(super) file: Uuid,
    pub(super) held: Vec<(NodeId, FileCopy)>,
    pub(super) step: Step,
}

/// Returns this node's steps. Copies come last.
fn own_steps(compared: &ComparedFiles) -> Vec<OwnStep> {
    let own = compared.members.own;
    let mut quick = Vec::new();
    let mut copies = Vec::new();
    for planned in compared.planned() {
        for (_, step) in planned.steps.into_iter().filter(|(node, _)| *node == own) {
            let steps = if matches!(step, Step::Copy { .. }) { &mut copies } else { &mut quick };
            steps.push(OwnStep { file: planned.file, held: planned.held.to_vec(), step });
        }
    }
    quick.append(&mut copies);
    quick
}
