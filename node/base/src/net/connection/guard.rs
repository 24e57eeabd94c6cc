//! Limits the WebSocket input that is buffered: rejects a message that is too large, and reads no faster than frames are
//! decoded.
//!
//! The codec limits single frames, but neither the fragments of a message nor the frames that wait in its buffer. So this
//! module reads the frame headers (RFC 6455 §5.2) first, in the payload stream below the codec.

use std::cell::Cell;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};

use actix_web::error::PayloadError;
use bytes::Bytes;
use chat::limits;
use futures_util::Stream;

use super::InputEnd;

/// Largest payload of a control frame (RFC 6455 §5.5).
const CONTROL_BYTES: u64 = 125;

/// Parses frame headers from chunks of any size.
#[derive(Default)]
struct HeaderTracker {
    /// Bytes of an incomplete header.
    partial: [u8; 14],
    partial_len: usize,
    /// Payload bytes of the current frame that are still to come.
    payload_left: u64,
    /// Size of the data message that is being received.
    message_bytes: u64,
    fragments: usize,
    /// Complete frames that wait in the codec's buffer.
    undecoded_frames: usize,
}

impl HeaderTracker {
    /// Returns the number of bytes before the first header that breaks a limit, and the reason. `None` if every header
    /// is valid.
    fn first_violation(&mut self, chunk: &[u8]) -> Option<(usize, InputEnd)> {
        let mut position = 0;
        let mut header_start = 0;
        while position < chunk.len() {
            if self.payload_left > 0 {
                let passed = self.payload_left.min((chunk.len() - position) as u64);
                self.payload_left -= passed;
                position += passed as usize;
                self.undecoded_frames += usize::from(self.payload_left == 0);
                continue;
            }
            if self.partial_len == 0 {
                header_start = position;
            }
            self.partial[self.partial_len] = chunk[position];
            self.partial_len += 1;
            position += 1;
            if self.partial_len == self.header_len()
                && let Some(reason) = self.finish_header()
            {
                return Some((header_start, reason));
            }
        }
        None
    }

    /// Length of the header, as far as its first two bytes show it.
    fn header_len(&self) -> usize {
        if self.partial_len < 2 {
            return 2;
        }
        let extended = match self.partial[1] & 0x7f {
            126 => 2,
            127 => 8,
            _ => 0,
        };
        let mask = if self.partial[1] & 0x80 == 0 { 0 } else { 4 };
        2 + extended + mask
    }

    /// Checks a complete header and prepares for its payload.
    fn finish_header(&mut self) -> Option<InputEnd> {
        self.partial_len = 0;
        let len = match self.partial[1] & 0x7f {
            126 => u64::from(u16::from_be_bytes([self.partial[2], self.partial[3]])),
            127 => self.partial[2..10].iter().fold(0, |len, byte| len << 8 | u64::from(*byte)),
            short => u64::from(short),
        };
        let opcode = self.partial[0] & 0x0f;
        self.payload_left = len;
        self.undecoded_frames += usize::from(len == 0);
        if opcode >= 8 {
            return (len > CONTROL_BYTES).then_some(InputEnd::NotWebSocket);
        }
        if opcode != 0 {
            self.message_bytes = 0;
            self.fragments = 0;
        }
        self.message_bytes = self.message_bytes.saturating_add(len);
        self.fragments += 1;
        let fits = self.message_bytes <= limits::FRAME_BYTES as u64 && self.fragments <= limits::FRAME_FRAGMENTS;
        (!fits).then_some(InputEnd::TooLarge)
    }
}

/// A payload stream that ends before the first frame that breaks a limit. Earlier frames are still decoded and
/// answered. Then the pump sees the end of the stream and reads the violation.
pub(super) struct GuardedStream<S> {
    stream: S,
    headers: HeaderTracker,
    violation: Rc<Cell<Option<InputEnd>>>,
}

impl<S> GuardedStream<S> {
    /// The returned cell holds the violation once the guard has ended the stream.
    pub(super) fn new(stream: S) -> (Self, Rc<Cell<Option<InputEnd>>>) {
        let violation = Rc::new(Cell::new(None));
        (Self { stream, headers: HeaderTracker::default(), violation: violation.clone() }, violation)
    }
}

impl<S> Stream for GuardedStream<S>
where
    S: Stream<Item = Result<Bytes, PayloadError>> + Unpin,
{
    type Item = Result<Bytes, PayloadError>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        if self.violation.get().is_some() {
            return Poll::Ready(None);
        }
        // actix-web-actors reads until this stream is pending, and then decodes one frame. It polls again after each
        // frame, so no waker is needed.
        if self.headers.undecoded_frames > 0 {
            self.headers.undecoded_frames -= 1;
            return Poll::Pending;
        }
        match Pin::new(&mut self.stream).poll_next(cx) {
            Poll::Ready(Some(Ok(chunk))) => match self.headers.first_violation(&chunk) {
                None => Poll::Ready(Some(Ok(chunk))),
                Some((until, reason)) => {
                    self.violation.set(Some(reason));
                    Poll::Ready(Some(Ok(chunk.slice(..until))))
                }
            },
            other => other,
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::{FutureExt, StreamExt, stream};

    use super::*;

    /// A masked frame header with a payload of zeros, as a client sends it.
    fn frame(first: u8, declared: u64, sent: usize) -> Vec<u8> {
        let mut bytes = vec![first];
        match declared {
            0..=125 => bytes.push(0x80 | declared as u8),
            126..=65_535 => {
                bytes.push(0x80 | 126);
                bytes.extend((declared as u16).to_be_bytes());
            }
            _ => {
                bytes.push(0x80 | 127);
                bytes.extend(declared.to_be_bytes());
            }
        }
        bytes.extend([0; 4]);
        bytes.extend(std::iter::repeat_n(0, sent));
        bytes
    }

    fn violation(bytes: &[u8], chunk: usize) -> Option<usize> {
        let mut headers = HeaderTracker::default();
        let mut before = 0;
        for part in bytes.chunks(chunk) {
            if let Some((at, _)) = headers.first_violation(part) {
                return Some(before + at);
            }
            before += part.len();
        }
        None
    }

    #[test]
    fn frames_within_the_limit_pass_in_chunks_of_any_size() {
        let mut bytes = frame(0x81, 5, 5);
        bytes.extend(frame(0x89, 125, 125));
        bytes.extend(frame(0x01, 30_000, 30_000));
        bytes.extend(frame(0x80, 30_000, 30_000));
        bytes.extend(frame(0x81, limits::FRAME_BYTES as u64, limits::FRAME_BYTES));
        for chunk in [1, 2, 7, 1024, bytes.len()] {
            assert_eq!(violation(&bytes, chunk), None, "{chunk}");
        }
    }

    #[test]
    fn a_declared_length_over_the_limit_is_refused_at_its_header() {
        let good = frame(0x81, 200, 200);
        for declared in [limits::FRAME_BYTES as u64 + 1, 256 << 20, u64::MAX] {
            let mut bytes = good.clone();
            bytes.extend(frame(0x81, declared, 64));
            assert_eq!(violation(&bytes, bytes.len()), Some(good.len()), "{declared}");
            assert!(violation(&bytes, 1).is_some());
        }
        assert_eq!(violation(&frame(0x89, 126, 126), 4096), Some(0), "a control frame over 125 bytes");
    }

    #[test]
    fn fragments_count_together() {
        let half = limits::FRAME_BYTES / 2 + 1;
        let mut large = frame(0x01, half as u64, half);
        let second = large.len();
        large.extend(frame(0x80, half as u64, half));
        assert_eq!(violation(&large, large.len()), Some(second));

        let mut many = frame(0x01, 1, 1);
        for _ in 1..limits::FRAME_FRAGMENTS {
            many.extend(frame(0x00, 1, 1));
        }
        assert_eq!(violation(&many, 64), None);
        many.extend(frame(0x80, 1, 1));
        assert!(violation(&many, 64).is_some());
    }

    #[test]
    fn the_stream_gives_what_came_before_and_ends() {
        let mut bytes = frame(0x81, 3, 3);
        let good = bytes.len();
        bytes.extend(frame(0x81, 1 << 40, 10));
        let source = stream::iter([Ok(Bytes::from(bytes)), Ok(Bytes::from_static(b"more"))]);
        let (guarded, violation) = GuardedStream::new(source);
        let passed: Vec<_> = guarded.map(|chunk| chunk.unwrap().len()).collect().now_or_never().unwrap();
        assert_eq!(passed, [good]);
        assert_eq!(violation.get(), Some(InputEnd::TooLarge));
    }

    #[test]
    fn reading_pauses_once_for_each_complete_frame() {
        let chunks = [[frame(0x8a, 0, 0), frame(0x81, 3, 3), frame(0x81, 3, 1)].concat(), vec![0], vec![0]];
        let (mut guarded, _) = GuardedStream::new(stream::iter(chunks.map(|chunk| Ok(Bytes::from(chunk)))));
        let pauses = [(); 7].map(|()| guarded.next().now_or_never().is_none());
        assert_eq!(pauses, [false, true, true, false, false, true, false]);
    }

    #[test]
    fn mangled_frames_are_judged_alike_in_chunks_of_any_size() {
        let fragments = [frame(0x01, 5, 5), frame(0x89, 3, 3), frame(0x80, 200, 200)].concat();
        crate::mangled::each(&[fragments, frame(0x82, 1 << 20, 9)], |input| {
            assert_eq!(violation(input, 3).is_some(), violation(input, usize::MAX).is_some());
            // The second example is too long on purpose.
            violation(input, 3).is_none() || input == frame(0x82, 1 << 20, 9)
        });
    }

    #[test]
    fn the_cost_of_empty_frames_grows_in_a_line() {
        let pings = |bytes: usize| frame(0x89, 0, 0).repeat(bytes / 6);
        crate::growth::assert_linear("pings", limits::FRAME_BYTES, pings, |pings| {
            assert_eq!(violation(pings, 1_024), None);
        });
    }
}
