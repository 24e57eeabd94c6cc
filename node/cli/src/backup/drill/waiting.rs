//! Checks that the scheduled messages and reminders of a backup can be decrypted, and finds their files. The digests
//! show that the restored cluster has the same records.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use chat::body::FileKey;
use chat::ids::ShardId;
use chat::later::LaterStage;
use chat::state::walk::parse_later_item;
use serde::Deserialize;
use storage::backup::{Backup, BackupError};
use storage::{SnapshotChunk, TextKind, Texts};
use uuid::Uuid;

/// The fields of an item's sealed part that are needed here.
#[derive(Deserialize)]
struct WaitingContent {
    #[serde(default)]
    files: Vec<FileKey>,
}

/// The items of one shard that are still to be carried out.
#[derive(Default)]
pub(super) struct DrilledItems {
    pub(super) opened: usize,
    pub(super) with_files: u64,
    pub(super) files: BTreeMap<Uuid, FileKey>,
    pub(super) differences: Vec<String>,
}

impl DrilledItems {
    /// Reads the state of a shard, unless it is `interrupted`. Blocks.
    pub(super) fn of(
        backup: &Backup,
        shard: ShardId,
        texts: &Texts,
        interrupted: &AtomicBool,
    ) -> Result<Self, BackupError> {
        let mut items = Self::default();
        let Some(mut reader) = backup.shard(shard) else { return Ok(items) };
        while let Some(SnapshotChunk::State(pairs)) = reader.next_chunk()? {
            if interrupted.load(Ordering::Relaxed) {
                break;
            }
            for (key, value) in &pairs {
                items.add(texts, key, value);
            }
        }
        Ok(items)
    }

    fn add(&mut self, texts: &Texts, key: &[u8], value: &[u8]) {
        let Some((app, user, id, stored)) = parse_later_item(key, value) else { return };
        if !matches!(stored.stage, LaterStage::Waiting | LaterStage::Sending { .. }) || texts.is_erased(&app, &user) {
            return;
        }
        let json = texts.open(&app, &user, TextKind::Later(id.0), &stored.content);
        let Ok(WaitingContent { files }) = serde_json::from_str(&json) else {
            self.differences.push(format!("app {app}: cannot decrypt the scheduled message or reminder {}", id.0));
            return;
        };
        self.opened += 1;
        self.with_files += u64::from(!files.is_empty());
        self.files.extend(files.into_iter().map(|file| (file.id, file)));
    }
}
