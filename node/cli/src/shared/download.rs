//! Files that only their owner may read, received from a node, and the hashes of such files.

use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

use aws_lc_rs::digest::{Context, SHA256};
use node_control::client::AdminError;
use tokio::fs::{File, OpenOptions};

use crate::{Code, CommandFailure, Exit};

/// How most downloads are repeated.
pub(crate) const RUN_AGAIN: &str = "run the same command again";

/// Creates a file and writes to it what `receive` gets. If that fails, the file is removed: a part of it is useless.
/// `repeat` tells the operator how to repeat the download.
pub(crate) async fn download<T>(
    to: &Path,
    repeat: &str,
    receive: impl AsyncFnOnce(&mut File) -> Result<T, AdminError>,
) -> Result<T, CommandFailure> {
    let unwritable = |error: io::Error| CommandFailure::unwritable(to, &error);
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(to).await.map_err(unwritable)?;
    let received = match receive(&mut file).await {
        Ok(received) => received,
        Err(error) => {
            drop(std::fs::remove_file(to));
            return Err(download_failure(error, to, repeat));
        }
    };
    file.sync_all().await.map_err(unwritable)?;
    Ok(received)
}

fn download_failure(error: AdminError, to: &Path, repeat: &str) -> CommandFailure {
    match error {
        AdminError::Write(error) => CommandFailure::unwritable(to, &error)
            .next(format!("free space on that disk or choose another; then {repeat}")),
        // A node closes the connection if it cannot read the rest, so it is usually still running.
        AdminError::Http { address, .. } => {
            let message = format!("the download is incomplete: the connection to {address} ended early");
            CommandFailure::new(Code::AdminUnreachable, Exit::Unreachable, message)
                .next(format!("find the reason in the node's log and in campanile cluster status; then {repeat}"))
        }
        error => error.into(),
    }
}

/// The SHA-256 of a file in hexadecimal. The file can be larger than the memory.
pub(crate) fn file_sha256(path: &Path) -> Result<String, CommandFailure> {
    let unreadable = |error: io::Error| CommandFailure::unreadable(path, &error);
    let mut file = BufReader::with_capacity(64 * 1024, std::fs::File::open(path).map_err(unreadable)?);
    let mut hash = Context::new(&SHA256);
    loop {
        let piece = file.fill_buf().map_err(unreadable)?;
        if piece.is_empty() {
            return Ok(storage::hex(hash.finish().as_ref()));
        }
        hash.update(piece);
        let bytes = piece.len();
        file.consume(bytes);
    }
}

pub(crate) fn file_starts_with(path: &Path, start: &[u8]) -> Result<bool, CommandFailure> {
    let mut found = Vec::new();
    let read = std::fs::File::open(path).and_then(|file| file.take(start.len() as u64).read_to_end(&mut found));
    read.map_err(|error| CommandFailure::unreadable(path, &error))?;
    Ok(found == start)
}

#[cfg(test)]
mod tests {
    use aws_lc_rs::digest::digest;

    use super::*;

    #[test]
    fn a_full_disk_is_not_reported_as_an_unreachable_node() {
        let full = AdminError::Write(io::ErrorKind::StorageFull.into());
        let text = download_failure(full, Path::new("copy.tar"), RUN_AGAIN).to_string();
        assert!(text.contains("cannot write copy.tar") && text.contains(RUN_AGAIN), "{text}");
    }

    #[test]
    fn a_file_is_hashed_in_pieces() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("package");
        let content: Vec<u8> = (0..200_000_u32).map(|number| (number / 251) as u8).collect();
        std::fs::write(&path, &content).unwrap();
        assert_eq!(file_sha256(&path).ok(), Some(storage::hex(digest(&SHA256, &content).as_ref())));
        assert_eq!(file_starts_with(&path, &content[..300]).ok(), Some(true));
        assert_eq!(file_starts_with(&path, b"age").ok(), Some(false));
    }
}
