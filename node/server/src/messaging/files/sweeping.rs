//! Regular maintenance of a node's files: removes those without a message, repairs damaged parts, and moves complete
//! files to the operator's bucket.

use std::io;
use std::ops::RangeInclusive;
use std::time::Duration;

use chat::limits::{FILE_PART_BYTES, FILES_PAGE, SCRUB_BYTES_PER_S};
use cluster::jobs::{Job, JobRound, Jobs};
use storage::files::{FileEntry, PartFor};
use tokio::time::sleep;
use uuid::Uuid;

use super::FileService;
use super::judging::FileCollector;
use super::peers::{FileRequest, FileResponse};
use crate::messaging::history::HistoryReader;

/// Directories in one round. With one round per minute, all are checked in half an hour.
const BATCHES: u8 = 8;
const _: () = assert!(256 % BATCHES as usize == 0);
/// The pace of a check that an operator waits for.
const CHECKED_BYTES_PER_S: f64 = 64.0 * 1024.0 * 1024.0;

/// Runs as long as the node.
pub(crate) async fn run(files: FileService, history: HistoryReader, jobs: Jobs, every: Duration) {
    files.check_bucket().await;
    files.offload_batches(0..=u8::MAX).await;
    tokio::spawn(files.clone().offload());
    let collector = FileCollector { files: files.clone(), history };
    let mut sweep = Sweep { files, collector, batch: 0, scrubbed: (0, None) };
    let mut timer = jobs.every(Job::FileSweep, every);
    loop {
        let _round = timer.next().await;
        sweep.sweep_batches(jobs.round_of_part(Job::FileSweep, &sweep.batch)).await;
        sweep.scrub(SCRUB_BYTES_PER_S.saturating_mul(every.as_secs().max(1))).await;
    }
}

struct Sweep {
    files: FileService,
    collector: FileCollector,
    /// The next directory to sweep.
    batch: u8,
    /// The last file whose parts were checked.
    scrubbed: (u8, Option<Uuid>),
}

pub(super) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    tokio::task::spawn_blocking(work).await.map_err(io::Error::other)?
}

impl Sweep {
    /// Sweeps some of the 256 directories.
    async fn sweep_batches(&mut self, mut round: JobRound) {
        let mut first = self.batch;
        let end = self.batch + (BATCHES - 1);
        loop {
            let swept = self.collector.collect_batches(first, end).await;
            let last = swept.unwrap_or_else(|error| {
                round.fail(&error);
                tracing::warn!(event = "files_not_swept", %error, "cannot sweep some files, will retry");
                end
            });
            if last >= end {
                break;
            }
            first = last + 1;
        }
        self.files.offload_batches(self.batch..=end).await;
        self.batch = end.wrapping_add(1);
    }

    /// Checks up to `bytes` bytes of this disk's parts, and repairs damaged ones with copies from other nodes.
    async fn scrub(&mut self, mut bytes: u64) {
        let mut batches = 0u16;
        while bytes > 0 && batches <= 256 {
            let store = self.files.0.store.clone();
            let (batch, after) = self.scrubbed;
            // From the index: listing the directory for each file would cost the square of its size.
            let next = blocking(move || store.entries(batch, after, 1)).await.unwrap_or_default();
            let Some(&(file, _)) = next.first() else {
                self.scrubbed = (batch.wrapping_add(1), None);
                batches += 1;
                continue;
            };
            self.scrubbed.1 = Some(file);
            let checked = self.files.repair_file(file).await;
            bytes = bytes.saturating_sub(checked.max(1));
        }
    }
}

impl FileService {
    /// Queues the files in some directories that are not in the bucket yet.
    async fn offload_batches(&self, batches: RangeInclusive<u8>) {
        if self.0.bucket.is_none() {
            return;
        }
        let store = self.0.store.clone();
        let entries = move || batches.map(|batch| store.entries(batch, None, FILES_PAGE)).collect();
        let entries: Vec<Vec<(Uuid, FileEntry)>> = blocking(entries).await.unwrap_or_default();
        let here = entries.into_iter().flatten().filter(|(_, entry)| entry.is_whole && !entry.in_bucket);
        here.for_each(|(file, _)| self.offload_soon(file));
    }

    /// Checks all parts of this node's files, on its disk and in the bucket.
    pub(super) async fn repair_all_parts(&self) {
        for batch in 0..=u8::MAX {
            let store = self.0.store.clone();
            for file in blocking(move || store.batch(batch)).await.unwrap_or_default() {
                let bytes = self.repair_file(file).await + self.check_object(file).await;
                sleep(Duration::from_secs_f64(bytes as f64 / CHECKED_BYTES_PER_S)).await;
            }
        }
    }

    /// Reads a file that is in the bucket. Returns the number of bytes that were checked.
    async fn check_object(&self, file: Uuid) -> u64 {
        let store = self.0.store.clone();
        let facts = blocking(move || store.facts(file)).await.ok().flatten();
        let Some(facts) = facts.filter(|facts| facts.in_bucket) else { return 0 };
        let is_whole = self.bucket_has(file, facts.size, true).await;
        if is_whole == Some(false) {
            self.0.missing.suspect(file);
        }
        is_whole.map_or(0, |_| facts.size)
    }

    /// Returns the number of bytes that were checked.
    async fn repair_file(&self, file: Uuid) -> u64 {
        let store = self.0.store.clone();
        let damaged = blocking(move || {
            let facts = store.facts(file)?.filter(|facts| facts.is_whole && !facts.in_bucket);
            let parts = facts.map_or(0, |facts| facts.size.div_ceil(FILE_PART_BYTES as u64));
            let mut damaged = Vec::new();
            for number in 0..parts {
                if store.part(file, number).ok().flatten().is_none() {
                    damaged.push(number);
                }
            }
            Ok((parts, damaged))
        });
        let Ok((parts, damaged)) = damaged.await else { return 0 };
        if !damaged.is_empty() {
            self.0.missing.suspect(file);
        }
        for number in damaged {
            tracing::error!(event = "file_damaged", part = number, "a part of a file is damaged on this disk");
            for (node, answer) in self.request_all(FileRequest::Part { file, number }).await {
                if let FileResponse::Part(Some(part)) = answer {
                    let store = self.0.store.clone();
                    let at = number * FILE_PART_BYTES as u64;
                    let repaired = blocking(move || store.put(file, at, &part, PartFor::Repair)).await;
                    tracing::info!(
                        event = "file_repaired",
                        from = node,
                        ok = repaired.is_ok(),
                        "replaced a damaged part by a copy from another node"
                    );
                    break;
                }
            }
        }
        parts * FILE_PART_BYTES as u64
    }
}
