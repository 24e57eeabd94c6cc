//! Finished archives, for readers whose download was interrupted. They are kept for an hour, sealed so that only this
//! process can read them. A download can start at any position.

mod gone;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use actix_web::HttpResponse;
use actix_web::body::SizedStream;
use actix_web::http::StatusCode;
use actix_web::http::header::{ACCEPT_RANGES, CONTENT_RANGE, ETAG, HeaderMap, HeaderValue};
use bytes::Bytes;
use chat::limits;
use chat::privacy::RequestState;
use futures_util::stream;
use node_base::net::http::{RequestedRange, requested_range};
use parking_lot::Mutex;
use storage::{Scratch, Spools, StorageError};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use uuid::Uuid;

use super::writer::SlowReader;
use super::{ARCHIVE_PIECES, ArchiveFormat, Archives, response_head};
use crate::people::privacy::service::OpenedLink;

const KEEP_FOR: Duration = Duration::from_millis(limits::ARCHIVE_AGAIN_MS);

/// A request, and the format of its archive.
type CopyKey = (Uuid, ArchiveFormat);

/// Finished archives on this node. Clones share their state.
#[derive(Clone)]
pub struct ArchiveCopies(Arc<CopiesInner>);

struct CopiesInner {
    spools: Spools,
    archives: Mutex<HashMap<CopyKey, Arc<StoredArchive>>>,
}

/// A complete archive.
pub(super) struct StoredArchive {
    bytes: Scratch,
    /// Unique for each copy, even of the same request.
    tag: HeaderValue,
}

/// An archive that is still being written.
pub(super) struct PendingArchive {
    writing: JoinHandle<Result<Scratch, StorageError>>,
}

impl PendingArchive {
    /// Returns the archive, after all of its pieces have arrived.
    pub(super) async fn finish(self) -> Option<Arc<StoredArchive>> {
        let written = self.writing.await.ok()?.inspect_err(|error| {
            tracing::warn!(event = "archive_not_kept", %error, "cannot keep an archive: an interrupted download must start again");
        });
        let tag = HeaderValue::try_from(format!("\"{}\"", Uuid::now_v7().simple())).expect("digits are a value");
        Some(Arc::new(StoredArchive { bytes: written.ok()?, tag }))
    }
}

impl StoredArchive {
    /// Sends a slow reader the rest, and the empty piece that marks the end. The reader's connection has a deadline.
    pub(super) async fn send_rest(self: Arc<Self>, reader: SlowReader, is_stopped: impl Fn() -> bool) {
        let SlowReader { pieces, mut position } = reader;
        loop {
            let archive = self.clone();
            let read = tokio::task::spawn_blocking(move || archive.bytes.read(position)).await;
            let Ok(Ok(piece)) = read else { return };
            let is_end = piece.is_empty();
            position += piece.len() as u64;
            if is_stopped() || pieces.send(piece.into()).await.is_err() || is_end {
                return;
            }
        }
    }
}

impl ArchiveCopies {
    pub fn new(spools: Spools) -> Self {
        Self(Arc::new(CopiesInner { spools, archives: Mutex::default() }))
    }

    pub(super) fn get(&self, request: Uuid, format: ArchiveFormat) -> Option<Arc<StoredArchive>> {
        self.0.archives.lock().get(&(request, format)).cloned()
    }

    /// Starts to store the pieces of an archive.
    pub(super) fn store(&self) -> (mpsc::Sender<Bytes>, PendingArchive) {
        let (sender, mut pieces) = mpsc::channel::<Bytes>(ARCHIVE_PIECES);
        let spools = self.0.spools.clone();
        let writing = tokio::task::spawn_blocking(move || {
            let mut writer = spools.scratch()?;
            while let Some(piece) = pieces.blocking_recv() {
                writer.add(&piece)?;
            }
            Ok(writer.finish())
        });
        (sender, PendingArchive { writing })
    }

    /// Keeps a complete archive for further downloads.
    pub(super) fn keep(&self, key: CopyKey, archive: Arc<StoredArchive>) {
        self.0.archives.lock().insert(key, archive);
        let inner = self.0.clone();
        tokio::spawn(async move {
            tokio::time::sleep(KEEP_FOR).await;
            inner.archives.lock().remove(&key);
        });
    }
}

/// Returns the requested range of an archive. A request is complete when its reader has received the end.
pub(super) fn serve(
    archives: Arc<Archives>,
    (link, format): (OpenedLink, ArchiveFormat),
    copy: Arc<StoredArchive>,
    headers: &HeaderMap,
) -> HttpResponse {
    let size = copy.bytes.size();
    let range = requested_range(headers, &copy.tag, size);
    let (from, to) = match range {
        RequestedRange::Whole => (0, size),
        RequestedRange::Part(from, to) => (from, to),
        RequestedRange::OutOfBounds => {
            let range = (CONTENT_RANGE, format!("bytes */{size}"));
            return HttpResponse::RangeNotSatisfiable().insert_header(range).finish();
        }
    };
    let mut response = response_head(format);
    response.insert_header((ACCEPT_RANGES, "bytes")).insert_header((ETAG, copy.tag.clone()));
    if range != RequestedRange::Whole {
        response.status(StatusCode::PARTIAL_CONTENT);
        response.insert_header((CONTENT_RANGE, format!("bytes {from}-{}/{size}", to - 1)));
    }
    let pieces = stream::unfold(Some(from), move |at| {
        let archives = archives.clone();
        let link = link.clone();
        let copy = copy.clone();
        async move {
            let at = at?;
            if at >= to {
                if to == size && !link.was_delivered {
                    // Fails if another download has just completed the request.
                    let _ =
                        archives.privacy.advance(&link.identity, link.id, RequestState::Delivered, String::new()).await;
                }
                return None;
            }
            let read = tokio::task::spawn_blocking(move || copy.bytes.read(at)).await;
            let piece = match read {
                Ok(Ok(piece)) if !piece.is_empty() && !archives.privacy.must_stop(&link.identity) => Bytes::from(piece),
                _ => return Some((Err(std::io::Error::other("the archive is incomplete")), None)),
            };
            let remaining = usize::try_from(to - at).unwrap_or(usize::MAX);
            let piece = piece.slice(..piece.len().min(remaining));
            let next = at + piece.len() as u64;
            Some((Ok(piece), Some(next)))
        }
    });
    response.body(SizedStream::new(to - from, pieces))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_slow_reader_gets_the_rest_and_the_end_from_the_copy() {
        let dir = tempfile::tempdir().unwrap();
        let (copy, pending) = ArchiveCopies::new(Spools::in_dir(dir.path()).unwrap()).store();
        for piece in ["first, ", "second, ", "third"] {
            copy.send(Bytes::from(piece)).await.unwrap();
        }
        drop(copy);
        let archive = pending.finish().await.unwrap();
        for is_stopped in [false, true] {
            let (sender, mut receiver) = mpsc::channel(8);
            archive.clone().send_rest(SlowReader { pieces: sender, position: 7 }, || is_stopped).await;
            let pieces: Vec<Bytes> = std::iter::from_fn(|| receiver.try_recv().ok()).collect();
            let expected = if is_stopped { "" } else { "second, third" };
            assert_eq!(pieces.concat(), expected.as_bytes());
            assert_eq!(pieces.last().is_some_and(Bytes::is_empty), !is_stopped);
        }
    }
}
