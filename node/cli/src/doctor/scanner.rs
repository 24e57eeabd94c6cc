//! Tries the virus scanner that the configuration names.

use std::io;
use std::time::Duration;

use futures_util::stream;
use node_base::clamd::{self, ScanVerdict};
use node_base::config::ScanSection;
use tokio::time::timeout;

use super::finding::Finding;

const CHECK: &str = "virus scan";
const TIMEOUT: Duration = Duration::from_secs(30);
const PIECE_BYTES: u64 = 1 << 20;

async fn scan(settings: &ScanSection, pieces: impl Iterator<Item = Vec<u8>>) -> io::Result<ScanVerdict> {
    let content = stream::iter(pieces.map(|piece| Ok(piece.into())));
    timeout(TIMEOUT, clamd::scan(&settings.clamd, content)).await?
}

pub(super) async fn examine(settings: &ScanSection) -> Option<Finding> {
    if settings.clamd.is_empty() {
        return None;
    }
    let problem = |found: String, next| Some(Finding::problem(CHECK, found, next));
    match scan(settings, [clamd::test_file()].into_iter()).await {
        Ok(ScanVerdict::Infected(_)) => {}
        Ok(_) => return problem("clamd does not detect the test virus".to_owned(), "update its signatures: freshclam"),
        Err(error) => {
            let found = format!("no file can be sent: clamd at {} does not answer: {error}", settings.clamd);
            return problem(found, "start clamd, or correct [scan] clamd");
        }
    }
    if !matches!(timeout(TIMEOUT, clamd::admits_its_limits(&settings.clamd)).await, Ok(Ok(true))) {
        let found = "no file can be sent: clamd reports an archive as clean without scanning all of it";
        return problem(found.to_owned(), clamd::NEEDED_SETTINGS);
    }
    let piece = |at: u64| vec![0; PIECE_BYTES.min(settings.max_size - at) as usize];
    match scan(settings, (0..settings.max_size).step_by(PIECE_BYTES as usize).map(piece)).await {
        Ok(ScanVerdict::Clean) => {
            Some(Finding::ok(CHECK, "clamd detects the test virus, and accepts the largest allowed file"))
        }
        _ => problem(
            "clamd does not accept a file of [scan] max_size".to_owned(),
            "raise StreamMaxLength and MaxFileSize in clamd.conf, or lower [scan] max_size",
        ),
    }
}
