//! Writes to a descriptor that the process has inherited, such as its standard output.

use std::io;
use std::os::fd::AsFd;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::{Errno, retry_on_intr};

/// A pipe that has any room takes this much without waiting (Linux's `PIPE_BUF`).
const PIPE_BYTES: usize = 4_096;

/// Bypasses the standard library, which hides a descriptor that is not open for writing, and gives up on one that
/// another process has made non-blocking. `timeout` limits each wait for the reader.
pub fn write_all(stream: impl AsFd, mut bytes: &[u8], timeout: Option<&Timespec>) -> io::Result<()> {
    let mut must_wait = timeout.is_some();
    while !bytes.is_empty() {
        if must_wait && retry_on_intr(|| poll(&mut [PollFd::new(&stream, PollFlags::OUT)], timeout))? == 0 {
            return Err(io::Error::new(io::ErrorKind::TimedOut, "timed out waiting for the reader"));
        }
        let part = if timeout.is_some() { &bytes[..bytes.len().min(PIPE_BYTES)] } else { bytes };
        match retry_on_intr(|| rustix::io::write(&stream, part)) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(written) => bytes = &bytes[written..],
            Err(Errno::AGAIN) => must_wait = true,
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pipe_that_does_not_block_gets_all_of_a_long_result() {
        let (reader, writer) = io::pipe().unwrap();
        rustix::io::ioctl_fionbio(&writer, true).unwrap();
        let result = "0123456789".repeat(100_000);
        let reading = std::thread::spawn(move || io::read_to_string(reader).unwrap());
        write_all(writer, result.as_bytes(), None).unwrap();
        assert!(reading.join().unwrap() == result);
    }
}
