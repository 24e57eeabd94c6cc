//! Makes sled's writes durable before sled relies on them. ADR 86 has the reasons.
//!
//! sled reuses a segment of its file once the records that replaced the old ones are written, and asks the operating
//! system for that with `sync_file_range`. That call syncs neither the file's length nor the drive's own cache: after a
//! power cut the old records could be overwritten and the new ones missing. So this program replaces the function of
//! that name.

use std::ffi::{c_int, c_uint};
use std::fs::{File, TryLockError};
use std::io;
use std::mem::ManuallyDrop;
use std::os::fd::FromRawFd;
use std::path::Path;
use std::sync::mpsc;
use std::time::Duration;

use crate::limits::SLED_CLOSE_MS;

#[cfg(test)]
static CALLS: std::sync::atomic::AtomicU64 = std::sync::atomic::AtomicU64::new(0);

/// Replaces the C library's function, which only sled calls, by `fdatasync` of the whole file. Errors are in `errno`,
/// as sled expects.
#[expect(unsafe_code, reason = "the symbol is the only way into sled's writes; the file is the caller's, and open")]
#[unsafe(no_mangle)]
extern "C" fn sync_file_range(file: c_int, _offset: i64, _bytes: i64, _flags: c_uint) -> c_int {
    #[cfg(test)]
    CALLS.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
    // SAFETY: the caller has it open during the call, and it is not closed here.
    let file = ManuallyDrop::new(unsafe { File::from_raw_fd(file) });
    if file.sync_data().is_ok() { 0 } else { -1 }
}

/// Must be called before sled opens the database in `dir`.
pub(crate) fn prepare(dir: &Path) -> io::Result<()> {
    // The linker drops a function without references.
    std::hint::black_box(sync_file_range as extern "C" fn(c_int, i64, i64, c_uint) -> c_int);
    wait_until_closed(dir)
}

/// Waits until sled's threads have released the database in `dir`: they hold its file a little longer than the engine
/// that closed it, and sled does not wait for them. The engine's own lock guards against other users of the directory.
///
/// The file is synced then: sled frees replaced segments when it opens, and the process that wrote the new ones may
/// have been killed.
fn wait_until_closed(dir: &Path) -> io::Result<()> {
    let file = match File::open(dir.join("db")) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(error),
    };
    match file.try_lock() {
        // Unlocks explicitly: a child process that is just being started may have a copy of the handle.
        Ok(()) => return file.sync_all().and_then(|()| file.unlock()),
        Err(TryLockError::WouldBlock) => {}
        Err(error) => return Err(error.into()),
    }
    let (closed, is_closed) = mpsc::sync_channel(1);
    std::thread::Builder::new().name("closing".to_owned()).spawn(move || {
        // The lock is released before the result is sent.
        closed.send(file.lock().and_then(|()| file.sync_all()).and_then(|()| file.unlock()))
    })?;
    is_closed
        .recv_timeout(Duration::from_millis(SLED_CLOSE_MS))
        .unwrap_or_else(|_| Err(io::Error::new(io::ErrorKind::ResourceBusy, "the database is still open")))
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use super::*;
    use crate::cipher::ValueSealer;
    use crate::disk::RecordDatabase;

    #[test]
    fn a_flush_of_sled_ends_with_its_file_on_the_disk() {
        let dir = tempfile::tempdir().unwrap();
        let disk = RecordDatabase::open(dir.path(), 1024 * 1024, ValueSealer::new(&[7; 32])).unwrap();
        let before = CALLS.load(Ordering::Relaxed);
        disk.write(vec![disk.seal(b"key".to_vec(), b"value")]).unwrap();
        disk.raw().flush().unwrap();
        assert!(CALLS.load(Ordering::Relaxed) > before);
    }
}
