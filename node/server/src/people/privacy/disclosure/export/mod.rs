//! The export of a whole app, in the format of [`node_interchange`]. It is a disclosure with stricter rules: it is
//! always sealed, and its approval ends when its one download begins. ADR 124.
//!
//! `walk`: reads users and groups. `messages`: reads conversations.

mod messages;
mod walk;

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use chat::app::system_user;
use chat::disclosure::DisclosureCommand;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId, UserId};
use chat::limits;
use chat::state::record::Disclosure;
use futures_util::future::try_join_all;
use node_auth::Identity;
use node_base::clock::unix_ms;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::disclosures::{DisclosureInfo, ErasedQuery, ExportRequest, NewExport};
use node_control::register;
use node_interchange::{FORMAT_VERSION, FolderManifest, MANIFEST_FILE, OWN_SOURCE};
use serde::Serialize;
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tokio::task::spawn_blocking;

use super::{DisclosureService, copy};
use crate::people::privacy::archive::{ArchiveAborted, ArchiveFormat, ArchiveWriter, Archives};
use walk::{AppReader, AppWalk, ExportPiece, ExportStop};

const PURPOSE: &str = "export";
/// The folder in the tar file.
const FOLDER: &str = "export";
/// Pieces that are read ahead of the download.
const PIECES_AHEAD: usize = 4;

/// An approved export that nothing prevents. Its approval is not used up yet.
pub(crate) struct ReadyExport {
    number: u64,
    pub(crate) request: ExportRequest,
    /// All accounts of the app.
    pub(crate) users: BTreeSet<UserId>,
    permit: OwnedSemaphorePermit,
}

impl DisclosureService {
    /// Returns none for other disclosures.
    pub(super) fn open_export(&self, disclosure: &Disclosure) -> Option<ExportRequest> {
        serde_json::from_slice(&self.sealer.open(PURPOSE, &disclosure.words).ok()?).ok()
    }

    pub(crate) async fn request_export(&self, by: &str, new: NewExport) -> Result<DisclosureInfo, OperatorRefusal> {
        new.wanted.check()?;
        let meta = metadata::read(&self.cluster).await?;
        metadata::require_app(&meta, &new.wanted.app)?;
        let words = serde_json::to_vec(&new.wanted).expect("names and texts serialize");
        let words = self.sealer.seal(PURPOSE, &words).into();
        let number = self.propose(DisclosureCommand::Ask { by: by.to_owned(), words, for_ms: new.for_ms }).await?;
        Ok(self.info(number, self.get(number).await?))
    }

    /// Checks all that could fail early, because a failure later costs the approval.
    pub(crate) async fn prepare_export(&self, number: u64) -> Result<ReadyExport, OperatorRefusal> {
        let disclosure = self.get(number).await?;
        let request = self.open_export(&disclosure).ok_or_else(|| no_export(number))?;
        if !disclosure.is_open(unix_ms()) {
            let message = match disclosure.awaits_approval(unix_ms()) {
                true => format!("export {number} is not open: a second person has to approve it"),
                false => format!("export {number} is closed: an approval is for one download, so request a new one"),
            };
            return Err(OperatorRefusal::new(ErrorCode::Forbidden, message));
        }
        let Ok(permit) = self.archives.disclosures.clone().try_acquire_owned() else {
            return Err(OperatorRefusal::new(ErrorCode::Overloaded, "too many copies are being made: try again soon"));
        };
        let users = self.read_app(&request.app, |reader| reader.accounts()).await?;
        let is_paused =
            |user: &UserId| self.archives.privacy.is_paused(&Identity { app: request.app.clone(), user: user.clone() });
        if users.iter().any(is_paused) {
            let message = "copies of this app's data are paused: campanile security blocks shows why";
            return Err(OperatorRefusal::new(ErrorCode::ExportsPaused, message));
        }
        Ok(ReadyExport { number, request, users, permit })
    }

    /// Uses up the approval, and streams the export. The ledger has the download from its beginning, because even an
    /// incomplete file can be read up to its end.
    pub(crate) async fn export(&self, by: &str, ready: ReadyExport) -> Result<copy::Pieces, OperatorRefusal> {
        let ReadyExport { number, request, users, permit } = ready;
        let readers = request.check()?;
        self.propose(DisclosureCommand::BeginExport { number, by: by.to_owned() }).await?;
        let reader = AppReader::new(self.archives.clone(), request.app);
        let write = async move |to| {
            let written = write_export(reader, users, to).await;
            if let Err(reason) = written {
                tracing::warn!(event = "export_incomplete", export = number, %reason, "the export of an app is incomplete");
            }
            written.is_ok()
        };
        let service = self.clone();
        let record_copy = async move |sha256, bytes| {
            let recorded = service.propose(DisclosureCommand::CompleteExport { number, sha256, bytes }).await;
            recorded.map(drop).map_err(|refused| refused.message)
        };
        Ok(copy::stream_copy(number, write, readers, permit, record_copy))
    }

    pub(crate) async fn erased_among(&self, query: ErasedQuery) -> Result<Vec<UserId>, OperatorRefusal> {
        let ErasedQuery { app, users } = query;
        if users.len() > limits::ERASED_QUERY_USERS {
            return Err(OperatorRefusal::invalid(format!("users: at most {}", limits::ERASED_QUERY_USERS)));
        }
        metadata::require_app(&metadata::read(&self.cluster).await?, &app)?;
        let erased = move |reader: &AppReader| {
            let kept = |user: UserId| reader.is_erased(&user).map(|is_erased| is_erased.then_some(user)).transpose();
            users.into_iter().filter_map(kept).collect::<Result<Vec<UserId>, ExportStop>>()
        };
        self.read_app(&app, erased).await
    }

    /// Reads on the blocking pool, after this node can see everything that was committed before.
    async fn read_app<T: Send + 'static>(
        &self,
        app: &AppId,
        read: impl FnOnce(&AppReader) -> Result<T, ExportStop> + Send + 'static,
    ) -> Result<T, OperatorRefusal> {
        let barriers = (0..=self.cluster.shards()).map(|shard| self.cluster.read_barrier(ShardId(shard)));
        try_join_all(barriers).await?;
        let reader = AppReader::new(self.archives.clone(), app.clone());
        let read = spawn_blocking(move || read(&reader)).await.map_err(OperatorRefusal::internal)?;
        read.map_err(OperatorRefusal::internal)
    }
}

pub(super) fn no_export(number: u64) -> OperatorRefusal {
    OperatorRefusal::new(ErrorCode::NoSuchResource, format!("there is no export {number}"))
}

/// Writes the tar file. The manifest comes last, so that a part of the file cannot be imported by mistake.
async fn write_export(
    reader: AppReader,
    users: BTreeSet<UserId>,
    to: mpsc::Sender<Bytes>,
) -> Result<(), ArchiveAborted> {
    let archives: Arc<Archives> = reader.archives.clone();
    let origin = Some(archives.texts.export_origin(&reader.app));
    let privacy = archives.privacy.clone();
    let whole_app = Identity { app: reader.app.clone(), user: system_user() };
    let mut archive = ArchiveWriter::new(ArchiveFormat::Tar, to, move || privacy.is_paused(&whole_app));
    let (sender, mut pieces) = mpsc::channel(PIECES_AHEAD);
    let walk = spawn_blocking(move || AppWalk::new(reader, sender).run(users));
    let mut parts = 0u64;
    let mut missing_files = 0;
    while let Some(piece) = pieces.recv().await {
        match piece {
            ExportPiece::Lines(lines) => {
                parts += 1;
                archive.add_file(&format!("{FOLDER}/{parts:06}.jsonl"), lines).await?;
            }
            ExportPiece::File { path, key, time_ms } => {
                let size = key.size;
                let Some(file) = archives.files.reader_unless_missing(key).await? else {
                    missing_files += 1;
                    continue;
                };
                archive
                    .stream_file(&format!("{FOLDER}/{path}"), (size, time_ms), Box::pin(file.bytes(0, size)))
                    .await?;
            }
        }
    }
    let mut left_out = walk.await.map_err(|_| ArchiveAborted::Data)?.map_err(|error| {
        tracing::error!(event = "export_failed", %error, "cannot read an app's data for its export");
        ArchiveAborted::Data
    })?;
    left_out.missing_files = missing_files;
    archive.add_file(&format!("{FOLDER}/left-out.json"), pretty_json(&left_out)).await?;
    archive.add_file(&format!("{FOLDER}/left-out-kinds.json"), pretty_json(&register::left_out_of_exports())).await?;
    let manifest = FolderManifest { format: FORMAT_VERSION, source: OWN_SOURCE.to_owned(), origin };
    archive.add_file(&format!("{FOLDER}/{MANIFEST_FILE}"), pretty_json(&manifest)).await?;
    archive.end().await
}

fn pretty_json(value: &impl Serialize) -> Vec<u8> {
    let mut json = serde_json::to_vec_pretty(value).expect("names and numbers serialize");
    json.push(b'\n');
    json
}
