//! Creates a copy while it is downloaded, so that nothing is stored on a disk. The last bytes are only sent after the
//! copy's hash is in the ledger. So no complete copy exists that is not recorded.

use std::future::Future;
use std::io::{self, Write};
use std::pin::Pin;

use aws_lc_rs::digest::{Context, SHA256};
use bytes::Bytes;
use futures_util::{Stream, stream};
use security::evidence::age::{AgeRecipient, AgeSealer};
use tokio::sync::{OwnedSemaphorePermit, mpsc, oneshot};

/// Number of pieces that wait for the reader.
const PIECES: usize = 4;

pub(crate) type Pieces = Pin<Box<dyn Stream<Item = io::Result<Bytes>>>>;

/// Hashes the data and sends it one piece late.
struct DelayedWriter {
    to: mpsc::Sender<io::Result<Bytes>>,
    hash: Context,
    bytes: u64,
    last: Bytes,
}

impl Write for DelayedWriter {
    fn write(&mut self, piece: &[u8]) -> io::Result<usize> {
        self.hash.update(piece);
        self.bytes += piece.len() as u64;
        let before = std::mem::replace(&mut self.last, Bytes::copy_from_slice(piece));
        if !before.is_empty() {
            self.to.blocking_send(Ok(before)).map_err(|_| io::ErrorKind::BrokenPipe)?;
        }
        Ok(piece.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Writes everything from `pieces`, encrypted for the readers if there are any. Fails unless `is_complete` confirms
/// that nothing is missing.
fn seal(
    mut pieces: mpsc::Receiver<Bytes>,
    is_complete: oneshot::Receiver<bool>,
    readers: &[AgeRecipient],
    mut writer: DelayedWriter,
) -> io::Result<DelayedWriter> {
    let check_complete = |is_complete: oneshot::Receiver<bool>| match is_complete.blocking_recv() {
        Ok(true) => Ok(()),
        _ => Err(io::Error::other("cannot read all data")),
    };
    if readers.is_empty() {
        while let Some(piece) = pieces.blocking_recv() {
            writer.write_all(&piece)?;
        }
        check_complete(is_complete)?;
        return Ok(writer);
    }
    let mut sealer = AgeSealer::new(writer, readers)?;
    while let Some(piece) = pieces.blocking_recv() {
        sealer.write_all(&piece)?;
    }
    check_complete(is_complete)?;
    sealer.finish()
}

/// `write` sends the plain bytes, and returns true if they are complete. `record_copy` writes the copy's hash and length
/// to the ledger.
pub(super) fn stream_copy<N, F>(
    number: u64,
    write: impl AsyncFnOnce(mpsc::Sender<Bytes>) -> bool + 'static,
    readers: Vec<AgeRecipient>,
    permit: OwnedSemaphorePermit,
    record_copy: N,
) -> Pieces
where
    N: FnOnce([u8; 32], u64) -> F + 'static,
    F: Future<Output = Result<(), String>> + 'static,
{
    let (to, sent) = mpsc::channel(PIECES);
    actix_web::rt::spawn(async move {
        let _permit = permit;
        let (archive, pieces) = mpsc::channel(PIECES);
        let (verdict, is_complete) = oneshot::channel();
        let writer = DelayedWriter { to: to.clone(), hash: Context::new(&SHA256), bytes: 0, last: Bytes::new() };
        let sealed = tokio::task::spawn_blocking(move || seal(pieces, is_complete, &readers, writer));
        let made = write(archive).await;
        // The receiver may have failed. Its error is handled below.
        let _ = verdict.send(made);
        let sealed = sealed.await.unwrap_or_else(|error| Err(io::Error::other(error)));
        let last = match sealed {
            Ok(DelayedWriter { hash, bytes, last, .. }) => {
                let sha256 = hash.finish().as_ref().try_into().expect("SHA-256 has 32 bytes");
                record_copy(sha256, bytes).await.map(|()| last).map_err(io::Error::other)
            }
            Err(error) => Err(error),
        };
        if let Err(error) = &last {
            tracing::warn!(event = "copy_incomplete", number, %error, "the copy of a disclosure is incomplete");
        }
        // The reader may have gone.
        let _ = to.send(last).await;
    });
    Box::pin(stream::unfold(sent, |mut sent| async move { Some((sent.recv().await?, sent)) }))
}
