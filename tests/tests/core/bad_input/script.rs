//! One side of a valid conversation, split into parts, and the ways to break each part.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use memchr::memmem::find;
use node_base::net::outbound::Stream;
use tests::DEADLINE;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

/// One more than fits into 16 bits.
const OVERSIZED_BYTES: usize = 1 << 16;
const MALFORMED: &[u8] = b"\xff\0\xc3\r\"\n%\x80";
/// Endless input stops here, so that a node that keeps it all does not exhaust the machine.
const ENDLESS_BYTES: usize = 2 * super::MAX_GROWTH_BYTES as usize;
/// It also stops after this time, because the node may read slowly or not at all.
const ENDLESS_TIME: Duration = Duration::from_millis(1_500);

#[derive(Debug, Clone, Copy)]
enum Fault {
    Oversized,
    Truncated,
    Malformed,
    Endless,
}

#[derive(Clone)]
pub(super) enum Step {
    /// Reads until the node has sent these bytes.
    Expect(Vec<u8>),
    Send(Vec<u8>),
    /// Bytes that get one row for each fault. Without `largest`, they grow by repetition.
    Part {
        name: String,
        valid: Vec<u8>,
        largest: Option<Vec<u8>>,
    },
}

pub(super) fn expect(bytes: impl AsRef<[u8]>) -> Step {
    Step::Expect(bytes.as_ref().to_vec())
}

pub(super) fn send(bytes: impl AsRef<[u8]>) -> Step {
    Step::Send(bytes.as_ref().to_vec())
}

pub(super) fn part(name: &str, valid: impl AsRef<[u8]>) -> Step {
    Step::Part { name: name.to_owned(), valid: valid.as_ref().to_vec(), largest: None }
}

/// A part that states a size or a time. Its endless input is `largest`, the rest of the script, and then filler.
pub(super) fn size(name: &str, valid: impl AsRef<[u8]>, largest: impl AsRef<[u8]>) -> Step {
    Step::Part { name: name.to_owned(), valid: valid.as_ref().to_vec(), largest: Some(largest.as_ref().to_vec()) }
}

/// A script with at most one fault.
#[derive(Default)]
pub(super) struct Row<'a> {
    pub(super) name: String,
    valid: &'a [Step],
    faulty: Vec<u8>,
    repeated: Vec<u8>,
}

impl<'a> Row<'a> {
    pub(super) fn valid(script: &'a [Step]) -> Self {
        Self { name: "valid input".to_owned(), valid: script, ..Self::default() }
    }

    /// Each part of the script, crossed with each fault.
    pub(super) fn faulty(script: &'a [Step]) -> Vec<Self> {
        let mut rows = Vec::new();
        for (index, step) in script.iter().enumerate() {
            let Step::Part { name, valid, largest } = step else { continue };
            let rest: Vec<u8> = script[index + 1..].iter().flat_map(Step::sent).copied().collect();
            let with_rest = |bytes: &[u8]| [bytes, &rest].concat();
            let long = valid.repeat(OVERSIZED_BYTES.div_ceil(valid.len()));
            for fault in [Fault::Oversized, Fault::Truncated, Fault::Malformed, Fault::Endless] {
                let (faulty, repeated) = match (fault, largest) {
                    (Fault::Oversized, _) => (with_rest(largest.as_ref().unwrap_or(&long)), Vec::new()),
                    (Fault::Truncated, _) => (valid[..valid.len() / 2].to_vec(), Vec::new()),
                    (Fault::Malformed, _) => (with_rest(&[&valid[..valid.len() / 2], MALFORMED].concat()), Vec::new()),
                    (Fault::Endless, None) => (long.clone(), long.clone()),
                    (Fault::Endless, Some(largest)) => (with_rest(largest), vec![b'a'; OVERSIZED_BYTES]),
                };
                rows.push(Self { name: format!("{fault:?} {name}"), valid: &script[..index], faulty, repeated });
            }
        }
        rows
    }

    /// Returns whether the row has reached the node: it has followed the script up to the fault, and has closed the
    /// connection afterwards. On a busy machine, one of the node's time limits may end the connection before the fault.
    pub(super) async fn play(&self, mut stream: Stream) -> Result<bool> {
        let played = async {
            let Ok(written) = self.reach_fault(&mut stream).await else { return false };
            // From here on, the node may close at any time.
            let _ = stream.write_all(&self.faulty[written..]).await;
            let _ = timeout(ENDLESS_TIME, self.flood(&mut stream)).await;
            let (mut read, mut write) = tokio::io::split(stream);
            let mut discarded = tokio::io::sink();
            let _ = tokio::join!(write.shutdown(), tokio::io::copy(&mut read, &mut discarded));
            true
        };
        timeout(DEADLINE, played).await.context("the node neither answers nor closes the connection")
    }

    /// Returns how many of the faulty bytes are written.
    async fn reach_fault(&self, stream: &mut Stream) -> Result<usize> {
        let mut received = Vec::new();
        for step in self.valid {
            stream.write_all(step.sent()).await?;
            let Step::Expect(wanted) = step else { continue };
            stream.flush().await?;
            let start = loop {
                match find(&received, wanted) {
                    Some(start) => break start,
                    None => ensure!(stream.read_buf(&mut received).await? > 0, "closed"),
                }
            };
            received.drain(..start + wanted.len());
        }
        let first = &self.faulty[..self.faulty.len().min(MALFORMED.len())];
        stream.write_all(first).await?;
        Ok(first.len())
    }

    /// Reads nothing, so that the node's answers pile up too.
    async fn flood(&self, stream: &mut Stream) -> Result<()> {
        for _ in 0..ENDLESS_BYTES.checked_div(self.repeated.len()).unwrap_or(0) {
            stream.write_all(&self.repeated).await?;
        }
        Ok(())
    }
}

impl Step {
    fn sent(&self) -> &[u8] {
        match self {
            Self::Expect(_) => &[],
            Self::Send(bytes) | Self::Part { valid: bytes, .. } => bytes,
        }
    }
}
