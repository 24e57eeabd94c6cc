//! Checks that the scheduled messages and reminders of a backup can be decrypted, and finds their files.

use std::collections::BTreeMap;

use chat::body::FileKey;
use chat::ids::{AppId, ClientMsgId, ShardId, UserId};
use chat::later::LaterStage;
use chat::sealed::SealedText;
use chat::state::walk::parse_later_item;
use serde::Deserialize;
use storage::backup::{Backup, BackupError};
use storage::{TextKind, Texts};
use uuid::Uuid;

/// The fields of an item's sealed part that are needed here.
#[derive(Deserialize)]
struct WaitingContent {
    #[serde(default)]
    files: Vec<FileKey>,
}

/// Returns `None` if the item cannot be decrypted.
pub(super) fn files_of_item(
    texts: &Texts,
    app: &AppId,
    user: &UserId,
    id: ClientMsgId,
    content: &SealedText,
) -> Option<Vec<FileKey>> {
    let json = texts.open(app, user, TextKind::Later(id.0), content);
    serde_json::from_str(&json).ok().map(|WaitingContent { files }| files)
}

/// The items of one shard that are still to be carried out.
#[derive(Default)]
pub(super) struct WaitingItems {
    pub(super) opened: usize,
    pub(super) with_files: u64,
    pub(super) files: BTreeMap<Uuid, FileKey>,
    pub(super) differences: Vec<String>,
}

impl WaitingItems {
    /// Reads the state of a shard. Blocks.
    pub(super) fn of(backup: &Backup, shard: ShardId, texts: &Texts) -> Result<Self, BackupError> {
        let mut items = Self::default();
        backup.read_current_state(shard, |key, value| items.add(texts, key, value))?;
        Ok(items)
    }

    pub(super) fn add(&mut self, texts: &Texts, key: &[u8], value: &[u8]) {
        let Some((app, user, id, stored)) = parse_later_item(key, value) else { return };
        if !matches!(stored.stage, LaterStage::Waiting | LaterStage::Sending { .. }) || texts.is_erased(&app, &user) {
            return;
        }
        let Some(files) = files_of_item(texts, &app, &user, id, &stored.content) else {
            self.differences.push(format!("app {app}: cannot decrypt the scheduled message or reminder {}", id.0));
            return;
        };
        self.opened += 1;
        self.with_files += u64::from(!files.is_empty());
        self.files.extend(files.into_iter().map(|file| (file.id, file)));
    }
}
