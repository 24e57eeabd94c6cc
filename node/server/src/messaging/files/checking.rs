//! Compares the files that messages have with those that the nodes have. Only the sealed bodies name them, so this reads
//! the logs of the shards on this node.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use chat::command::{Command, ConversationCommand};
use chat::event::BodyKind;
use chat::ids::ShardId;
use chat::import::{ImportCommand, ImportContent};
use chat::limits::FILE_PART_BYTES;
use node_control::losses::MissingFiles;
use storage::SegmentCursor;
use tokio::time::{Instant, sleep, timeout};
use uuid::Uuid;

use super::judging::files_of_message;
use super::sweeping::blocking;
use super::{FileFailure, FileService};
use crate::messaging::history::HistoryReader;

/// Log entries that are read at once, and the pause after them.
const ENTRIES: u64 = 256;
const PAUSE: Duration = Duration::from_millis(20);
/// Interval at which the listed files are looked for again, and how many of them.
const LOOK_EVERY: Duration = Duration::from_secs(60);
const LOOKED_FOR: usize = 256;

/// Runs as long as the node. `every` is the interval of scrubs, and zero for none.
pub(crate) async fn run(files: FileService, history: HistoryReader, every: Duration) {
    let list = &files.0.missing;
    let store = files.0.store.clone();
    let is_empty = move || Ok((0..=u8::MAX).all(|batch| store.batch(batch).is_ok_and(|files| files.is_empty())));
    match blocking(is_empty).await {
        // Its disk may not be mounted.
        Ok(true) if list.exists() => list.request_check(),
        Ok(false) => list.create().await,
        _ => {}
    }
    // Files may have been put back while the node was stopped.
    files.look_again(usize::MAX).await;
    let mut due = Instant::now() + every / 2;
    loop {
        if list.is_checking() {
            let check = async {
                files.repair_all_parts().await;
                files.check_messages(&history).await;
            };
            list.serve_requests(check).await;
        } else if !every.is_zero() && Instant::now() >= due {
            due = Instant::now() + every;
            files.check_messages(&history).await;
        }
        let _ = timeout(LOOK_EVERY, list.has_work.notified()).await;
        files.retry_bucket().await;
        files.look_again(LOOKED_FOR).await;
    }
}

impl FileService {
    /// Starts to check all files. [`Self::counts`] shows when that has ended.
    pub(crate) fn request_check(&self) {
        self.0.missing.request_check();
    }

    /// Lists the suspects that are missing indeed, and takes files off the list that have returned.
    async fn look_again(&self, listed: usize) {
        let mut list = self.0.missing.files();
        let mut files = self.0.missing.take_suspects();
        files.extend(list.missing.iter().take(listed));
        for file in files {
            match self.is_whole(file, true).await {
                Some(true) => list.missing.remove(&file),
                Some(false) => list.missing.insert(file),
                None => continue,
            };
        }
        self.0.missing.replace(list).await;
    }

    /// Makes the list anew, so that it has only files of kept messages.
    async fn check_messages(&self, history: &HistoryReader) {
        let cluster = history.cluster();
        let old = self.0.missing.files();
        let mut doubtful = self.0.missing.take_suspects();
        doubtful.extend(&old.missing);
        let mut new = MissingFiles::default();
        for shard in (1..=cluster.shards()).map(ShardId) {
            let end = cluster.applied(shard).map_or(0, |applied| applied + 1);
            for first in (0..end).step_by(ENTRIES as usize) {
                let history = history.clone();
                let read = blocking(move || Ok(files_in(&history, shard, first..end.min(first + ENTRIES)))).await;
                for file in read.unwrap_or_default() {
                    if old.accepted.contains(&file) {
                        new.accepted.insert(file);
                    } else if !self
                        .is_whole(file, doubtful.contains(&file))
                        .await
                        .unwrap_or(!old.missing.contains(&file))
                    {
                        new.missing.insert(file);
                    }
                }
                sleep(PAUSE).await;
            }
        }
        self.0.missing.replace(new).await;
    }

    /// Returns `None` if that is unknown because nodes or the bucket do not respond.
    async fn is_whole(&self, file: Uuid, reads_parts: bool) -> Option<bool> {
        let has_all_nodes =
            || self.cluster().is_ok_and(|cluster| cluster.reached().iter().all(|(_, reached)| *reached));
        // A damaged part may be whole on any node.
        let enough = if reads_parts { usize::MAX } else { 1 };
        let copies = match self.find_some_copies(file, enough, |seen| seen.facts.is_whole).await {
            Err(FileFailure::Missing) => return has_all_nodes().then_some(false),
            copies => copies.ok()?,
        };
        let size = copies.longest().facts.size;
        if copies.are_in_bucket() {
            return match self.bucket_has(file, size, reads_parts).await? {
                // A node that was not asked may still have its parts.
                false if !reads_parts => Box::pin(self.is_whole(file, true)).await,
                is_whole => (is_whole || has_all_nodes()).then_some(is_whole),
            };
        }
        if !reads_parts {
            return Some(true);
        }
        let mut reader = self.sealed_reader(file, copies.all()).ok()?;
        let parts = size.div_ceil(FILE_PART_BYTES as u64);
        for number in 0..parts {
            if reader.part(number, parts).await.is_none() {
                return has_all_nodes().then_some(false);
            }
        }
        Some(true)
    }
}

/// Returns the files that the messages in some log entries have now. Storage reports what cannot be read here.
fn files_in(history: &HistoryReader, shard: ShardId, entries: Range<u64>) -> BTreeSet<Uuid> {
    let mut cursor = SegmentCursor::default();
    let batches = entries.filter_map(|index| history.cluster().entry_near(shard, index, &mut cursor).ok()?);
    let mut files = BTreeSet::new();
    for command in batches.flat_map(|batch| batch.commands) {
        let mut add = |app, conversation, author, message| {
            let keys = files_of_message(history, app, conversation, author, message).ok().flatten();
            files.extend(keys.into_iter().flatten().map(|key| key.id));
        };
        match &command {
            Command::Conversation { app, conversation, actor, command }
            | Command::FromBackend { app, conversation, actor, command } => {
                if let ConversationCommand::Send { client_msg_id, body, .. } = command
                    && body.kind == BodyKind::File
                {
                    add(app, conversation, actor, *client_msg_id);
                }
            }
            Command::Import { app, command: ImportCommand::History { conversation, items, .. } } => {
                for item in items {
                    if matches!(&item.content, ImportContent::Message { body, .. } if body.kind == BodyKind::File) {
                        add(app, conversation, &item.user, item.id);
                    }
                }
            }
            _ => {}
        }
    }
    files
}
