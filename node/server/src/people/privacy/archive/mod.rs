//! Archives with all data of a user. An archive is created while it is downloaded, so that no copy of personal data
//! stays on a disk. People get a zip file with pages to read, and programs can still get a tar file. A signed manifest
//! comes last.
//!
//! - `parts`: the contents. `index`, `reading`, `tables`: the pages. `words`: their languages. `names`: names of files.
//! - `own_events`: reads the user's events. `steps`: what the writers of all contents share.
//! - `writer`: writes the formats. `zip`: the zip format. `kept`: interrupted downloads.

mod acts;
mod calls;
mod held;
mod index;
mod kept;
mod later;
mod names;
mod own_events;
mod parts;
mod pictures;
mod reading;
mod reports;
mod steps;
mod tables;
mod votes;
mod words;
mod writer;
mod zip;

use std::convert::Infallible;
use std::io;
use std::sync::Arc;

use actix_web::http::Method;
use actix_web::http::header::{ACCEPT, CACHE_CONTROL, CONTENT_DISPOSITION, HeaderMap, VARY};
use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder};
use bytes::Bytes;
use chat::errors::ErrorCode;
use chat::limits;
use chat::privacy::RequestState;
use chat::wire::WireError;
use cluster::Cluster;
use futures_util::{Stream, stream};
use node_auth::Identity;
use node_base::clock::unix_ms;
use node_base::fair_limit::FairLimit;
use node_base::net::connection::WriteDeadline;
use node_control::disclosures::ArchivePart;
use node_control::register;
use serde::Serialize;
use serde_json::json;
use storage::Texts;
use storage::audit::copies::LogGap;
use tokio::sync::{Semaphore, mpsc, oneshot};
use uuid::Uuid;

use super::records::RecordsService;
use super::service::{OpenedLink, PrivacyService};
use crate::messaging::files::FileService;
use crate::messaging::history::HistoryReader;
use crate::people::language::Language;
use index::Contents;
pub use kept::ArchiveCopies;
use parts::ArchiveSummary;
use writer::ArchivedFile;
pub(crate) use writer::{ArchiveAborted, ArchiveFormat, ArchiveWriter};

/// Path of archives on the client listener. The rest of the link follows.
pub(crate) const PATH: &str = "/v1/archives/";

/// Creates archives.
pub struct Archives {
    pub cluster: Cluster,
    pub history: HistoryReader,
    /// Opens texts of users from the log and the state.
    pub texts: Texts,
    pub privacy: PrivacyService,
    pub records: Arc<RecordsService>,
    pub files: FileService,
    /// Finished archives, which are kept for a while.
    pub copies: ArchiveCopies,
    /// Limits the archives that are created concurrently. One user can only have one.
    slots: FairLimit<Identity>,
    /// The same limit for copies of other users' data.
    pub(super) disclosures: Arc<Semaphore>,
}

impl Archives {
    pub fn new(
        cluster: Cluster,
        history: HistoryReader,
        texts: Texts,
        privacy: PrivacyService,
        (records, files): (Arc<RecordsService>, FileService),
        copies: ArchiveCopies,
    ) -> Self {
        let slots = FairLimit::new(limits::ARCHIVES_AT_ONCE, 1);
        let disclosures = Arc::new(Semaphore::new(limits::ARCHIVES_AT_ONCE));
        Self { cluster, history, texts, privacy, records, files, copies, slots, disclosures }
    }
}

/// The signed manifest of an archive.
#[derive(Serialize)]
struct ArchiveManifest<'a> {
    format: &'static str,
    app: &'a str,
    user: &'a str,
    request: String,
    made_ms: u64,
    files: &'a [ArchivedFile],
    /// Nodes of whose audit logs some records may be missing.
    missing_nodes: &'a [u64],
    /// The periods, also of nodes before a restore. The request stays open while one of them has no end.
    log_gaps: &'a [LogGap],
}

/// Who gets a copy. The first page says so.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Recipient {
    /// The user, who downloads it.
    User,
    /// The user, who asked the office for it, such as by letter.
    Person {
        case: String,
    },
    Staff {
        case: String,
    },
    Authority {
        name: String,
        law: String,
        case: String,
    },
}

/// A copy to make.
#[derive(Debug, Clone)]
pub(crate) struct CopyOrder {
    pub(crate) identity: Identity,
    /// The request's id, or the number of a disclosure.
    pub(crate) id: Uuid,
    pub(crate) parts: Vec<ArchivePart>,
    pub(crate) recipient: Recipient,
    pub(crate) language: Language,
}

/// Returns the requested format: that of `?format=`, or what the reader accepts. Browsers get a zip file, which people
/// can open. Programs that name no format get a tar file, as ever.
pub(crate) fn requested_format(query: &str, headers: &HeaderMap) -> ArchiveFormat {
    let named = query.split('&').find_map(|part| part.strip_prefix("format="));
    let header = |name: &str| headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let accepted = header(ACCEPT.as_str());
    let is_browser = accepted.contains("text/html") || header("sec-fetch-mode") == "navigate";
    match named {
        Some("zip") => ArchiveFormat::Zip,
        Some("tar") => ArchiveFormat::Tar,
        _ if is_browser || accepted.contains("application/zip") => ArchiveFormat::Zip,
        _ => ArchiveFormat::Tar,
    }
}

/// Handles `GET /v1/archives/LINK`. The response does not show why a link is invalid.
pub(crate) async fn fetch(archives: Arc<Archives>, request: &HttpRequest, link: &str) -> HttpResponse {
    let opened = match archives.privacy.open_link(link).await {
        Ok(opened) => opened,
        Err(code) => return refusal(code),
    };
    let format = requested_format(request.query_string(), request.headers());
    let OpenedLink { identity, id, was_delivered } = opened.clone();
    WriteDeadline::start(request);
    if let Some(copy) = archives.copies.get(id, format) {
        return kept::serve(archives, (opened, format), copy, request.headers());
    }
    if request.method() == Method::HEAD {
        // The length is not known before the archive is created.
        return response_head(format).streaming(stream::empty::<Result<Bytes, Infallible>>());
    }
    let Some(slot) = archives.slots.acquire(&identity) else { return refusal(ErrorCode::Overloaded) };
    if !was_delivered && let Err(code) = archives.privacy.begin_archive(&identity, id).await {
        return refusal(code);
    }
    let language = match Language::requested(request.headers()) {
        Some(language) => language,
        None => archives.privacy.language(&identity).await,
    };
    let (sender, pieces) = mpsc::channel(ARCHIVE_PIECES);
    let (on_delivered, delivered) = oneshot::channel();
    actix_web::rt::spawn(async move {
        let service = archives.privacy.clone();
        let owner = identity.clone();
        // Continues even if the reader goes, so that an interrupted download can be resumed.
        let (copy, pending) = archives.copies.store();
        let (on_slow, mut slow_reader) = mpsc::channel(1);
        let writer = ArchiveWriter::new(format, sender, move || service.must_stop(&owner)).with_copy(copy, on_slow);
        let parts = ArchivePart::ALL.to_vec();
        let order = CopyOrder { identity: identity.clone(), id, parts, recipient: Recipient::User, language };
        let result = write_archive(&archives, &order, writer).await;
        let stored = if result.is_ok() { pending.finish().await } else { None };
        if let Some(stored) = stored.clone().filter(|_| result == Ok(true)) {
            archives.copies.keep((id, format), stored);
        }
        // The slot is for creating archives. Other users do not wait for this one's reader.
        drop(slot);
        if let Some((stored, reader)) = stored.zip(slow_reader.try_recv().ok()) {
            stored.send_rest(reader, || archives.privacy.must_stop(&identity)).await;
        }
        // The reader has received the whole archive.
        let is_delivered = result == Ok(true) && delivered.await.is_ok();
        if !is_delivered {
            let reason = match result {
                Ok(true) => ArchiveAborted::ReaderGone,
                Ok(false) => ArchiveAborted::AuditLogs,
                Err(reason) => reason,
            };
            log_incomplete(id, reason);
        } else if let Err(code) = archives.privacy.advance(&identity, id, RequestState::Delivered, String::new()).await
        {
            tracing::warn!(event = "archive_not_noted", request = %id, code = code.name(), "an archive was delivered, but this cannot be recorded");
        }
    });
    response_head(format).streaming(response_stream(pieces, on_delivered))
}

fn log_incomplete(request: Uuid, reason: ArchiveAborted) {
    tracing::warn!(event = "archive_incomplete", %request, %reason, "the download of an archive is incomplete: it can be repeated");
}

/// Returns the head of all responses with an archive.
fn response_head(format: ArchiveFormat) -> HttpResponseBuilder {
    let mut response = HttpResponse::Ok();
    response.content_type(format.content_type());
    response.insert_header((CONTENT_DISPOSITION, format!("attachment; filename=\"my-data.{}\"", format.extension())));
    response.insert_header((CACHE_CONTROL, "no-store")).insert_header((VARY, "accept"));
    response
}

/// Number of pieces that wait for the reader.
const ARCHIVE_PIECES: usize = 4;

/// Streams the pieces, and notifies `on_delivered` after the last one. A stream without an end fails, so that it cannot
/// be taken for complete.
fn response_stream(
    pieces: mpsc::Receiver<Bytes>,
    on_delivered: oneshot::Sender<()>,
) -> impl Stream<Item = io::Result<Bytes>> {
    stream::unfold(Some((pieces, on_delivered)), |state| async move {
        let (mut pieces, on_delivered) = state?;
        match pieces.recv().await {
            Some(piece) if piece.is_empty() => {
                // The sender of the pieces may have gone.
                let _ = on_delivered.send(());
                None
            }
            Some(piece) => Some((Ok(piece), Some((pieces, on_delivered)))),
            None => Some((Err(io::Error::other("the archive is incomplete")), None)),
        }
    })
}

pub(crate) fn refusal(code: ErrorCode) -> HttpResponse {
    let message = match code {
        ErrorCode::ExportsPaused => "downloads of this user's data are paused: try again later",
        _ => "no such archive: request a new address with ask_right",
    };
    let error = WireError::new(code, message, "");
    match code {
        ErrorCode::NoSuchResource => HttpResponse::NotFound().json(error),
        _ => HttpResponse::ServiceUnavailable().json(error),
    }
}

/// Writes a copy for a recipient other than the logged-in user. Returns true if it is complete, except for logs of
/// nodes that do not respond. The manifest names these.
pub(super) async fn write_copy(
    archives: &Arc<Archives>,
    order: &CopyOrder,
    format: ArchiveFormat,
    reader: mpsc::Sender<Bytes>,
) -> bool {
    let written = write_archive(archives, order, ArchiveWriter::new(format, reader, || false)).await;
    written.inspect_err(|reason| log_incomplete(order.id, *reason)).is_ok()
}

/// Writes a whole archive. Returns false if some logs could not be read.
async fn write_archive(
    archives: &Arc<Archives>,
    order: &CopyOrder,
    mut archive: ArchiveWriter,
) -> Result<bool, ArchiveAborted> {
    let CopyOrder { identity, id, parts, .. } = order;
    let mut summary = ArchiveSummary::default();
    for part in parts {
        parts::write_part(*part, archives, order, &mut archive, &mut summary).await?;
    }
    Box::pin(held::write(archives, order, &mut archive, &mut summary.tables)).await?;
    let ArchiveSummary { mut gaps, chapters, tables, profile } = summary;
    gaps.sort_unstable();
    gaps.dedup();
    let missing = LogGap::nodes(&gaps);
    let left_out = serde_json::to_vec_pretty(&register::left_out_of_copies()).expect("texts serialize");
    archive.add_file(&archive.data_path("left-out.json"), left_out).await?;
    let contents = Contents { profile: &profile, chapters: &chapters, tables: &tables, files: archive.files() };
    let first_page = index::index(order, &contents) + &index::gaps_note(order.language, &gaps);
    archive.add_file("index.html", first_page.into_bytes()).await?;
    let manifest = ArchiveManifest {
        format: "campanile.archive.v1",
        app: identity.app.as_str(),
        user: identity.user.as_str(),
        request: id.to_string(),
        made_ms: unix_ms(),
        files: archive.files(),
        missing_nodes: &missing,
        log_gaps: &gaps,
    };
    let manifest = serde_json::to_vec_pretty(&manifest).expect("names and numbers serialize");
    let claims = json!({
        "sub": identity.user,
        "aud": identity.app,
        "iat": unix_ms() / 1_000,
        "sha256": storage::hex(&storage::audit::merkle::sha256(&manifest)),
    });
    archive.add_file(&archive.data_path("manifest.json"), manifest).await?;
    let signature = archives.privacy.receipts().sign(&claims);
    archive.add_file(&archive.data_path("manifest.jwt"), signature.into_bytes()).await?;
    archive.end().await?;
    Ok(gaps.iter().all(|gap| gap.until_ms.is_some()))
}

const _: () = assert!(limits::ARCHIVE_PART_BYTES <= 1024 * 1024, "a few parts of each archive are in memory");

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn people_get_a_format_that_they_can_open_and_programs_what_they_know() {
        let format = |query: &str, headers: &[(&'static str, &'static str)]| {
            let pairs = headers.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap()));
            requested_format(query, &pairs.collect())
        };
        let page = ("accept", "text/html,application/xhtml+xml,*/*;q=0.8");
        assert_eq!(format("", &[page]), ArchiveFormat::Zip);
        assert_eq!(format("", &[("accept", "*/*"), ("sec-fetch-mode", "navigate")]), ArchiveFormat::Zip);
        assert_eq!(format("", &[("accept", "application/zip")]), ArchiveFormat::Zip);
        assert_eq!(format("", &[("accept", "*/*")]), ArchiveFormat::Tar);
        assert_eq!(format("", &[]), ArchiveFormat::Tar);
        assert_eq!(format("x=1&format=zip", &[]), ArchiveFormat::Zip);
        assert_eq!(format("format=tar", &[page]), ArchiveFormat::Tar);
    }
}
