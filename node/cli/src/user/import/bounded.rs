//! Reads a list within limits of size, memory and time.
//!
//! A small spreadsheet can unpack to gigabytes, repeat one cell a million times, or name a cell far away. The library
//! follows all that, and cannot be interrupted. So a thread reads the list while the command watches its cost. A thread
//! that is given up ends with the process: the command must end at once after an error.

use std::cell::RefCell;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;
use std::sync::Once;
use std::sync::mpsc::{RecvTimeoutError, SyncSender, sync_channel};
use std::time::{Duration, Instant};
use std::{panic, thread};

use super::core::{self, ListError, PeopleList};

const FILE_MIB: u64 = 32;
/// Both leave room below 512 MiB and 10 s for what the thread does until the process has ended.
const MEMORY_MIB: u64 = 384;
const TIME: Duration = Duration::from_secs(9);
const WATCH_INTERVAL: Duration = Duration::from_millis(2);

type ListResult = Result<PeopleList, ListError>;

thread_local! {
    /// Set on the threads that read a list.
    static REPORT_PANIC: RefCell<Option<SyncSender<ListResult>>> = const { RefCell::new(None) };
}

/// Reads as much of a file as shows whether it is too large.
pub(super) fn read_start(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take((FILE_MIB << 20) + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// The outer error means that no thread could be started.
pub(super) fn read_list(bytes: Vec<u8>, sheet: Option<String>) -> io::Result<ListResult> {
    if bytes.len() as u64 > FILE_MIB << 20 {
        return Ok(Err(ListError::TooLarge { mib: FILE_MIB }));
    }
    watch(TIME, move || core::read(&bytes, sheet.as_deref()))
}

fn watch(time: Duration, read: impl FnOnce() -> ListResult + Send + 'static) -> io::Result<ListResult> {
    report_panics();
    let (sender, result) = sync_channel(1);
    let started = Instant::now();
    let memory_before = memory_mib();
    thread::Builder::new().name("list".to_owned()).spawn(move || {
        REPORT_PANIC.set(Some(sender.clone()));
        // The command may have given up.
        drop(sender.send(read()));
    })?;
    loop {
        match result.recv_timeout(WATCH_INTERVAL) {
            Ok(list) => return Ok(list),
            Err(RecvTimeoutError::Disconnected) => return Ok(Err(ListError::Damaged("reading stopped".to_owned()))),
            Err(RecvTimeoutError::Timeout) => {}
        }
        if memory_mib().saturating_sub(memory_before) > MEMORY_MIB {
            return Ok(Err(ListError::TooMuchMemory { mib: MEMORY_MIB }));
        }
        if started.elapsed() > time {
            return Ok(Err(ListError::TooSlow { seconds: time.as_secs() }));
        }
    }
}

/// The resident memory of this process. It is 0 on systems that do not show it as Linux does.
fn memory_mib() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let kib = status.lines().find_map(|line| line.strip_prefix("VmRSS:")?.strip_suffix("kB")?.trim().parse().ok());
    kib.unwrap_or(0_u64) >> 10
}

/// Turns a panic of the library at a damaged file into the list's error.
fn report_panics() {
    static INSTALL: Once = Once::new();
    INSTALL.call_once(|| {
        let other_threads = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            let Some(sender) = REPORT_PANIC.try_with(RefCell::take).ok().flatten() else { return other_threads(info) };
            let why = info.payload_as_str().unwrap_or("reading stopped");
            drop(sender.send(Err(ListError::Damaged(core::quotable(why)))));
            // Releases abort once this returns, before the command has printed its error.
            if cfg!(panic = "abort") {
                loop {
                    thread::park();
                }
            }
        }));
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_that_is_too_large_takes_too_long_or_panics_has_an_error() {
        let endless = read_start(Path::new("/dev/zero")).unwrap();
        assert_eq!(read_list(endless, None).unwrap().unwrap_err(), ListError::TooLarge { mib: FILE_MIB });
        let (_finish, finished) = sync_channel::<()>(0);
        let slow = watch(Duration::ZERO, move || Err(ListError::Workbook(format!("{:?}", finished.recv()))));
        assert_eq!(slow.unwrap().unwrap_err(), ListError::TooSlow { seconds: 0 });
        let panicked = watch(TIME, || panic!("no such cell")).unwrap().unwrap_err();
        assert_eq!(panicked.to_string(), "the file is damaged: \"no such cell\"");
    }
}
