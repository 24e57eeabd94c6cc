//! A progress bar for reading a large file. Only a terminal shows it.

use std::io::{self, IsTerminal, Read, Seek, SeekFrom};
use std::time::Instant;

use super::progress::Progress;

const BAR_WIDTH: usize = 25;

pub(crate) struct ProgressReader<R> {
    inner: R,
    read_bytes: u64,
    total_bytes: u64,
    progress: Option<Progress>,
}

impl<R> ProgressReader<R> {
    /// `total_bytes` counts a byte as often as it will be read.
    pub(crate) fn new(inner: R, total_bytes: u64) -> Self {
        Self { inner, read_bytes: 0, total_bytes, progress: io::stderr().is_terminal().then(Progress::begin) }
    }

    fn percent(&self) -> usize {
        (100 * self.read_bytes).checked_div(self.total_bytes).unwrap_or(0).min(100) as usize
    }
}

impl<R: Read> Read for ProgressReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let before = self.percent();
        let count = self.inner.read(buffer)?;
        self.read_bytes += count as u64;
        let percent = self.percent();
        if let Some(progress) = self.progress.as_mut().filter(|_| percent != before) {
            let filled = "#".repeat(percent * BAR_WIDTH / 100);
            progress.write(&format!("[{filled:BAR_WIDTH$}] {percent} %"), Instant::now());
        }
        Ok(count)
    }
}

impl<R: Seek> Seek for ProgressReader<R> {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.inner.seek(position)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_pass_continues_the_bar() {
        let mut reader = ProgressReader::new(io::Cursor::new("evidence"), 16);
        for percent in [50, 100, 100] {
            assert_eq!(io::read_to_string(&mut reader).unwrap(), "evidence");
            assert_eq!(reader.percent(), percent);
            reader.rewind().unwrap();
        }
        assert_eq!(ProgressReader::new(io::empty(), 0).percent(), 0, "a pipe has no size");
    }
}
