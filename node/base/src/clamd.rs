//! Asks ClamAV's daemon about bytes, with its command `INSTREAM`.

use std::io::{self, Write};
use std::pin::pin;

use bytes::Bytes;
use flate2::Compression;
use flate2::write::DeflateEncoder;
use futures_util::{Stream, StreamExt, stream};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpStream, UnixStream};

/// Bytes of an answer.
const ANSWER_BYTES: u64 = 512;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ScanVerdict {
    Clean,
    /// With the name of the signature.
    Infected(String),
    /// The scanner could not look at all of it: it is too large, too deeply packed, or encrypted.
    Incomplete,
}

/// `address` is the path of a socket, or `HOST:PORT`.
pub async fn scan(address: &str, content: impl Stream<Item = io::Result<Bytes>>) -> io::Result<ScanVerdict> {
    if address.starts_with('/') {
        exchange(UnixStream::connect(address).await?, content).await
    } else {
        exchange(TcpStream::connect(address).await?, content).await
    }
}

async fn exchange(
    mut clamd: impl AsyncRead + AsyncWrite + Unpin,
    content: impl Stream<Item = io::Result<Bytes>>,
) -> io::Result<ScanVerdict> {
    let mut content = pin!(content);
    let mut sent = clamd.write_all(b"zINSTREAM\0").await;
    while sent.is_ok() {
        let piece = content.next().await.transpose()?.unwrap_or_default();
        let length = u32::try_from(piece.len()).map_err(io::Error::other)?;
        sent = clamd.write_all(&[&length.to_be_bytes()[..], &piece].concat()).await;
        if piece.is_empty() {
            break;
        }
    }
    // At its limit clamd answers and hangs up, so the answer counts more than a failed write.
    let mut answer = Vec::new();
    let read = clamd.take(ANSWER_BYTES).read_to_end(&mut answer).await;
    let answer = String::from_utf8_lossy(&answer);
    match verdict(answer.trim_end_matches(['\0', '\n'])) {
        Some(ScanVerdict::Clean) => sent.map(|()| ScanVerdict::Clean),
        Some(verdict) => Ok(verdict),
        None => sent.and(read).and(Err(io::Error::other(format!("clamd answers {answer:?}")))),
    }
}

fn verdict(answer: &str) -> Option<ScanVerdict> {
    if answer.starts_with("INSTREAM size limit exceeded") {
        return Some(ScanVerdict::Incomplete);
    }
    let result = answer.strip_prefix("stream: ")?;
    match result.strip_suffix(" FOUND") {
        Some(name) if ["Heuristics.Limits.", "Heuristics.Encrypted."].iter().any(|kind| name.starts_with(kind)) => {
            Some(ScanVerdict::Incomplete)
        }
        Some(name) => Some(ScanVerdict::Infected(name.to_owned())),
        None => (result == "OK").then_some(ScanVerdict::Clean),
    }
}

/// The settings with which [`admits_its_limits`] is true.
pub const NEEDED_SETTINGS: &str =
    "in clamd.conf, set AlertExceedsMax yes, AlertEncrypted yes, and both MaxFileSize and MaxScanSize to 100M";

/// With its default settings, clamd calls an archive clean that it cannot decrypt, or has not read to its end.
pub async fn admits_its_limits(address: &str) -> io::Result<bool> {
    const ENCRYPTED: u8 = 1;
    for probe in [oversized_archive()?, archive(ENCRYPTED, &[7; 64], 52)] {
        if scan(address, stream::iter([Ok(probe.into())])).await? == ScanVerdict::Clean {
            return Ok(false);
        }
    }
    Ok(true)
}

/// A zip file of 1 MB that unpacks to 1,000 MiB. A writer of archives would take seconds to compress that.
fn oversized_archive() -> io::Result<Vec<u8>> {
    const MIB: u32 = 1_000;
    let mut piece = DeflateEncoder::new(Vec::new(), Compression::best());
    piece.write_all(&vec![0; 1 << 20])?;
    piece.flush()?;
    let packed = [&piece.get_ref().repeat(MIB as usize)[..], b"\x03\0"].concat();
    Ok(archive(0, &packed, MIB << 20))
}

fn archive(flags: u8, packed: &[u8], unpacked_bytes: u32) -> Vec<u8> {
    let length = |bytes: &[u8]| (bytes.len() as u32).to_le_bytes();
    // Version, flags, method, time and checksum; both sizes; the lengths of the name and of extra fields.
    let fields =
        [&[20, 0, flags, 0, 8, 0][..], &[0; 8], &length(packed), &unpacked_bytes.to_le_bytes(), b"\x01\0\0\0"].concat();
    let file = [&b"PK\x03\x04"[..], &fields, b"a", packed].concat();
    let directory = [&b"PK\x01\x02\x14\0"[..], &fields, &[0; 14], b"a"].concat();
    let end = [&b"PK\x05\x06\0\0\0\0\x01\0\x01\0"[..], &length(&directory), &length(&file), &[0; 2]].concat();
    [file, directory, end].concat()
}

/// EICAR's harmless test file, which every scanner finds. It is stored backwards, so that none finds it in this program.
pub fn test_file() -> Vec<u8> {
    br"*H+H$!ELIF-TSET-SURIVITNA-DRADNATS-RACIE$}7)CC7)^P(45XZP\4[PA@%P!O5X".iter().rev().copied().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_ok_is_clean() {
        assert_eq!(verdict("stream: OK"), Some(ScanVerdict::Clean));
        assert_eq!(verdict("stream: Eicar FOUND"), Some(ScanVerdict::Infected("Eicar".to_owned())));
        for limit in ["INSTREAM size limit exceeded. ERROR", "stream: Heuristics.Limits.Exceeded.MaxFileSize FOUND"] {
            assert_eq!(verdict(limit), Some(ScanVerdict::Incomplete));
        }
        for other in ["", "OK", "stream: Can't allocate memory ERROR", "HTTP/1.1 200 OK"] {
            assert_eq!(verdict(other), None);
        }
    }

    #[test]
    fn a_mangled_answer_is_judged_without_a_panic() {
        let answers = ["stream: OK", "stream: Eicar FOUND", "INSTREAM size limit exceeded. ERROR"];
        crate::mangled::each_text(&answers, |answer| verdict(answer).is_some());
    }
}
