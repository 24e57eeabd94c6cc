//! Ctrl-C never costs the figures of a load. During the load it ends the sending, and the checks follow. After that it
//! ends all waiting, and the report follows. Before the first load, or once more, it ends the program. SIGTERM
//! is a Ctrl-C that skips the checks.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::signal::unix::{SignalKind, signal};

use crate::progress::Progress;

/// As shells report a program that Ctrl-C has ended.
pub const EXIT_CODE: u8 = 130;
/// As shells report a program that SIGTERM has ended.
const TERMINATED: i32 = 143;
/// The reason for work that Ctrl-C has ended.
pub(crate) const REASON: &str = "interrupted";
const POLL_INTERVAL: Duration = Duration::from_millis(20);

static HAS_FIGURES: AtomicBool = AtomicBool::new(false);
static IS_LOADING: AtomicBool = AtomicBool::new(false);
static HAS_COME: AtomicBool = AtomicBool::new(false);
static IS_URGENT: AtomicBool = AtomicBool::new(false);

pub fn listen() -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    let mut interrupt = runtime.block_on(async { signal(SignalKind::interrupt()) })?;
    let mut terminate = runtime.block_on(async { signal(SignalKind::terminate()) })?;
    std::thread::Builder::new().name("interrupt".to_owned()).spawn(move || {
        loop {
            let is_terminated = runtime.block_on(async {
                tokio::select! { _ = interrupt.recv() => false, _ = terminate.recv() => true }
            });
            if !HAS_FIGURES.load(Ordering::Relaxed) || is_urgent() {
                std::process::exit(if is_terminated { TERMINATED } else { EXIT_CODE.into() });
            }
            // Whatever sends SIGTERM may kill the program soon.
            let is_waiting = is_terminated || !IS_LOADING.load(Ordering::Relaxed);
            let urgent = has_come() || is_waiting;
            raise(urgent);
            Progress::Lines.print_line(match urgent {
                false => "interrupted: the report follows the last messages and the checks; Ctrl-C again skips them",
                true => "interrupted: the report follows without further checks; Ctrl-C again exits immediately",
            });
        }
    })?;
    Ok(())
}

pub(crate) fn raise(is_urgent: bool) {
    HAS_COME.store(true, Ordering::Relaxed);
    IS_URGENT.store(is_urgent, Ordering::Relaxed);
}

/// No more messages shall be sent.
pub fn has_come() -> bool {
    HAS_COME.load(Ordering::Relaxed)
}

/// Nothing shall be waited for any more.
pub(crate) fn is_urgent() -> bool {
    IS_URGENT.load(Ordering::Relaxed)
}

pub(crate) fn set_loading(is_loading: bool) {
    HAS_FIGURES.fetch_or(is_loading, Ordering::Relaxed);
    IS_LOADING.store(is_loading, Ordering::Relaxed);
}

/// Ends `work` early once `has_happened`, such as [`has_come`] or [`is_urgent`].
pub(crate) async fn unless<T>(has_happened: impl Fn() -> bool, work: impl Future<Output = T>) -> Result<T, String> {
    let happening = async {
        while !has_happened() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    tokio::select! {
        biased;
        () = happening => Err(REASON.to_owned()),
        done = work => Ok(done),
    }
}
