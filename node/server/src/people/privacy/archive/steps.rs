//! The steps that the contents of an archive share: reading, encoding lines, and adding the files of messages.

use std::sync::Arc;

use chat::body::FileKey;
use chat::wire::Body;
use node_auth::Identity;
use serde::Serialize;

use super::Archives;
use super::names::FileNames;
use super::writer::{ArchiveAborted, ArchiveWriter};
use crate::messaging::history::HistoryError;

/// Reads on the blocking pool.
pub(super) async fn blocking<T: Send + 'static>(
    archives: &Arc<Archives>,
    identity: &Identity,
    read: impl FnOnce(&Archives, &Identity) -> Result<T, HistoryError> + Send + 'static,
) -> Result<T, ArchiveAborted> {
    let archives = archives.clone();
    let identity = identity.clone();
    let read = tokio::task::spawn_blocking(move || read(&archives, &identity)).await;
    read.map_err(|_| ArchiveAborted::Data)?.map_err(|error| {
        tracing::error!(event = "archive_failed", %error, "cannot read a user's data for an archive");
        ArchiveAborted::Data
    })
}

pub(super) fn to_json_lines(lines: &[impl Serialize]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for line in lines {
        serde_json::to_writer(&mut bytes, line).expect("memory takes what serializes");
        bytes.push(b'\n');
    }
    bytes
}

/// The file of a message. Its preview is no data of the user's own.
pub(super) struct SentFile {
    key: FileKey,
    name: String,
    media_type: String,
    time_ms: u64,
}

impl SentFile {
    /// `keys` are those of the message's files.
    pub(super) fn of(body: &Body, keys: Vec<FileKey>, time_ms: u64) -> Option<Self> {
        let file = body.attachment()?;
        let key = keys.into_iter().find(|key| key.id.to_string() == file.file)?;
        Some(Self { key, name: file.name.clone(), media_type: file.media_type.clone(), time_ms })
    }

    /// Writes the file, once, and returns its path, which begins with `prefix`. `None` if it is damaged or deleted: the
    /// manifest lacks it, too.
    pub(super) async fn write(
        &self,
        archives: &Archives,
        archive: &mut ArchiveWriter,
        names: &mut FileNames,
        prefix: &str,
    ) -> Result<Option<String>, ArchiveAborted> {
        let Self { key, name, media_type, time_ms } = self;
        if let Some(path) = names.get(key.id) {
            return Ok(Some(format!("{prefix}{path}")));
        }
        let Some(reader) = archives.files.reader_unless_missing(key.clone()).await? else { return Ok(None) };
        let path = format!("{prefix}{}", names.add(archive.format(), key.id, name, media_type));
        archive.stream_file(&path, (key.size, *time_ms), Box::pin(reader.bytes(0, key.size))).await?;
        Ok(Some(path))
    }
}
