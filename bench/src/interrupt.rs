//! Ctrl-C ends a running load early, and leaves its checks and its report. At any other time it ends the program.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::signal::unix::{SignalKind, signal};

use crate::progress::Progress;

/// As shells report a program that Ctrl-C has ended.
pub const EXIT_CODE: u8 = 130;

static IS_LOADING: AtomicBool = AtomicBool::new(false);
static HAS_COME: AtomicBool = AtomicBool::new(false);

pub fn listen() -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    let mut signals = runtime.block_on(async { signal(SignalKind::interrupt()) })?;
    std::thread::Builder::new().name("interrupt".to_owned()).spawn(move || {
        while runtime.block_on(signals.recv()).is_some() {
            if !IS_LOADING.load(Ordering::Relaxed) || HAS_COME.swap(true, Ordering::Relaxed) {
                std::process::exit(EXIT_CODE.into());
            }
            Progress::Lines.print_line("interrupted: the report follows the last messages; Ctrl-C again ends at once");
        }
    })?;
    Ok(())
}

pub fn has_come() -> bool {
    HAS_COME.load(Ordering::Relaxed)
}

pub(crate) fn set_loading(is_loading: bool) {
    IS_LOADING.store(is_loading, Ordering::Relaxed);
}
