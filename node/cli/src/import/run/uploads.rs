//! Uploads files, each once however many messages have it.

use std::collections::HashMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

use chat::errors::ErrorCode;
use node_control::imports::FileArrival;
use node_interchange::CheckedFile;
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::{OnceCell, Semaphore};
use uuid::Uuid;

use super::interrupted;
use super::requests::ImportTarget;
use crate::CommandFailure;

const UPLOADS_AT_ONCE: usize = 4;
/// Bytes of a file in one request. They must arrive within the listener's time for a body.
const REQUEST_BYTES: u64 = 1024 * 1024;
/// Addresses that are remembered. A file that comes again after more is stored again.
const REMEMBERED: usize = 20_000;
/// A node that restarts may have lost the beginning of an upload.
const ATTEMPTS: usize = 3;

/// The address of an uploaded file. `None` if the app does not allow the file.
type UploadedFile = Arc<OnceCell<Option<String>>>;

pub(super) struct FileUploader {
    target: Arc<ImportTarget>,
    turns: Semaphore,
    uploaded: Mutex<HashMap<Uuid, UploadedFile>>,
}

impl FileUploader {
    pub(super) fn new(target: Arc<ImportTarget>) -> Self {
        Self { target, turns: Semaphore::new(UPLOADS_AT_ONCE), uploaded: Mutex::default() }
    }

    pub(super) async fn address(&self, file: &CheckedFile) -> Result<Option<String>, CommandFailure> {
        let uploaded = {
            let mut all = self.uploaded.lock();
            if all.len() >= REMEMBERED {
                all.clear();
            }
            all.entry(file.id).or_default().clone()
        };
        uploaded.get_or_try_init(|| self.upload(file)).await.cloned()
    }

    async fn upload(&self, file: &CheckedFile) -> Result<Option<String>, CommandFailure> {
        let _turn = self.turns.acquire().await;
        let mut attempts = 1;
        let mut arrived: Option<FileArrival> = None;
        loop {
            let offset = arrived.as_ref().map_or(0, |arrived| arrived.offset);
            let length = file.size.saturating_sub(offset).min(REQUEST_BYTES);
            let path = file.path.clone();
            let read = tokio::task::spawn_blocking(move || read_part(&path, offset, length)).await;
            let bytes = read.map_err(interrupted)?.map_err(|error| CommandFailure::unreadable(&file.path, &error))?;
            let address = arrived.as_ref().map(|arrived| &arrived.address);
            let query = json!({ "size": file.size, "offset": offset, "address": address });
            arrived = match self.target.send(self.target.admin.import_file(&self.target.app, &query, &bytes)).await {
                Ok(arrived) if arrived.offset == file.size => {
                    self.target.count(|counts| counts.added.files += 1);
                    return Ok(Some(arrived.address));
                }
                Ok(arrived) => Some(arrived),
                Err(error) if error.has_code(ErrorCode::FileTooLarge) => {
                    self.target.count(|counts| counts.files_left_out += 1);
                    return Ok(None);
                }
                Err(error) if error.has_code(ErrorCode::FileNotFound) && attempts < ATTEMPTS => {
                    attempts += 1;
                    None
                }
                Err(error) => return Err(error.into()),
            };
        }
    }
}

fn read_part(path: &Path, offset: u64, length: u64) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; length as usize];
    File::open(path)?.read_exact_at(&mut bytes, offset)?;
    Ok(bytes)
}
