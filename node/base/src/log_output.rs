//! Standard error of a running node. One thread writes it from a bounded queue, so a reader that is slow or gone costs
//! only lines.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

use crate::descriptor;

/// Lines beyond this size are dropped.
const QUEUE_BYTES: usize = 4 << 20;
/// The longest wait for the reader at the end of the process.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

static LOG: LineQueue = LineQueue::new();
static IS_STARTED: AtomicBool = AtomicBool::new(false);

/// Starts the thread. It uses the descriptor itself, so it never holds the lock of [`io::stderr`] while it waits.
pub fn start() -> io::Result<()> {
    std::thread::Builder::new().name("log".to_owned()).spawn(|| {
        let mut reported = 0;
        loop {
            if LOG.write_next(|line| descriptor::write_all(io::stderr(), line, None)) && dropped_lines() > reported {
                let lines = dropped_lines() - reported;
                reported += lines;
                tracing::warn!(target: "node::log", event = "log_lines_dropped", lines, "the log could not be written");
            }
        }
    })?;
    IS_STARTED.store(true, Ordering::Release);
    Ok(())
}

/// Returns true if standard error belongs to the thread.
pub fn is_started() -> bool {
    IS_STARTED.load(Ordering::Acquire)
}

/// Queues one line with each write, and never fails or waits.
pub struct LogWriter;

impl Write for LogWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        LOG.push(line, QUEUE_BYTES);
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Writes the reason why the process ends behind the log, also if the queue is full, and flushes.
pub fn write_last(text: &str) {
    LOG.push(text.as_bytes(), usize::MAX);
    flush();
}

/// Waits until the queued lines are written, or until a deadline. Every end of a node's process calls it.
pub fn flush() {
    LOG.wait_until_empty(FLUSH_TIMEOUT);
}

/// Lines that did not fit into the queue, or whose write failed.
pub fn dropped_lines() -> u64 {
    LOG.dropped.load(Ordering::Relaxed)
}

struct LineQueue {
    waiting: Mutex<WaitingLines>,
    changed: Condvar,
    dropped: AtomicU64,
}

struct WaitingLines {
    lines: VecDeque<Vec<u8>>,
    /// Includes the line that is being written.
    bytes: usize,
}

impl LineQueue {
    const fn new() -> Self {
        let waiting = Mutex::new(WaitingLines { lines: VecDeque::new(), bytes: 0 });
        Self { waiting, changed: Condvar::new(), dropped: AtomicU64::new(0) }
    }

    fn push(&self, line: &[u8], max_bytes: usize) {
        let mut waiting = self.waiting.lock();
        if waiting.bytes + line.len() > max_bytes {
            self.dropped.fetch_add(1, Ordering::Relaxed);
            return;
        }
        waiting.bytes += line.len();
        waiting.lines.push_back(line.to_vec());
        self.changed.notify_all();
    }

    /// Waits for a line, and writes it. Returns true if that worked, and no other line waits.
    fn write_next(&self, write: impl FnOnce(&[u8]) -> io::Result<()>) -> bool {
        let mut waiting = self.waiting.lock();
        self.changed.wait_while(&mut waiting, |waiting| waiting.lines.is_empty());
        let line = waiting.lines.pop_front().unwrap_or_default();
        drop(waiting);
        let is_written = write(&line).is_ok();
        self.dropped.fetch_add(u64::from(!is_written), Ordering::Relaxed);
        let mut waiting = self.waiting.lock();
        waiting.bytes -= line.len();
        self.changed.notify_all();
        is_written && waiting.lines.is_empty()
    }

    fn wait_until_empty(&self, timeout: Duration) {
        self.changed.wait_while_for(&mut self.waiting.lock(), |waiting| waiting.bytes > 0, timeout);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_that_find_no_room_or_no_reader_are_counted_and_the_others_keep_their_order() {
        let queue = LineQueue::new();
        for line in ["one\n", "two\n", "three\n"] {
            queue.push(line.as_bytes(), 10);
        }
        queue.push(b"last\n", usize::MAX);
        queue.wait_until_empty(Duration::ZERO);
        let mut written = Vec::new();
        assert!(!queue.write_next(|line| written.write_all(line)));
        assert!(!queue.write_next(|_| Err(io::ErrorKind::StorageFull.into())));
        assert!(queue.write_next(|line| written.write_all(line)));
        assert_eq!((written.as_slice(), queue.dropped.load(Ordering::Relaxed)), (&b"one\nlast\n"[..], 2));
        assert_eq!(queue.waiting.lock().bytes, 0);
    }
}
