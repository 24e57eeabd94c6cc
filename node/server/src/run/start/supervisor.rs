//! Notifies systemd (`Type=notify`, `WatchdogSec=`) that the node serves, that it stops, and that it is alive. Does
//! nothing without systemd.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use sd_notify::NotifyState;

/// While the node starts or stops, it counts as alive as long as the process exists: opening and closing a database
/// takes time.
const UNWATCHED: u64 = u64::MAX;

/// Notifies systemd from a thread of its own, as long as the node's tasks run.
pub(super) struct Supervisor {
    started: Instant,
    /// The time when a task last ran, in milliseconds since `started`.
    last_turn_ms: Arc<AtomicU64>,
    timeout: Option<Duration>,
}

impl Supervisor {
    pub(super) fn start() -> Self {
        let supervisor = Self {
            started: Instant::now(),
            last_turn_ms: Arc::new(AtomicU64::new(UNWATCHED)),
            timeout: sd_notify::watchdog_enabled(),
        };
        if let Some(timeout) = supervisor.timeout {
            let started = supervisor.started;
            let last_turn_ms = supervisor.last_turn_ms.clone();
            let watch = move || {
                loop {
                    if is_alive(last_turn_ms.load(Ordering::Relaxed), started.elapsed(), timeout) {
                        notify(&[NotifyState::Watchdog]);
                    }
                    std::thread::sleep(timeout / 4);
                }
            };
            if let Err(error) = std::thread::Builder::new().name("watchdog".to_owned()).spawn(watch) {
                tracing::warn!(%error, "cannot start the watchdog thread: systemd will get no keep-alive pings");
            }
        }
        supervisor
    }

    /// The node waits for the operator. It counts as started, or the command that starts it would not return.
    pub(super) fn closed(&self, reason: &str) {
        notify(&[NotifyState::Ready]);
        self.pause(reason);
    }

    /// Clients are served. From now on the node counts as alive only as long as its tasks run.
    pub(super) fn ready(&self, clients: &str) {
        notify(&[NotifyState::Ready, NotifyState::Status(&format!("serving clients at {clients}"))]);
        let Some(timeout) = self.timeout else { return };
        let started = self.started;
        let last_turn_ms = self.last_turn_ms.clone();
        last_turn_ms.store(millis(started.elapsed()), Ordering::Relaxed);
        tokio::spawn(async move {
            loop {
                tokio::time::sleep(timeout / 8).await;
                // A node that is stopping is no longer watched.
                let updated = last_turn_ms.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |last| {
                    (last != UNWATCHED).then(|| millis(started.elapsed()))
                });
                if updated.is_err() {
                    return;
                }
            }
        });
    }

    /// The node stops, and does not restart by itself.
    pub(super) fn stopping(&self) {
        self.pause("handing over, then stopping");
        notify(&[NotifyState::Stopping]);
    }

    /// The node does not serve for a while, and is not watched.
    pub(super) fn pause(&self, status: &str) {
        self.last_turn_ms.store(UNWATCHED, Ordering::Relaxed);
        notify(&[NotifyState::Status(status)]);
    }
}

fn notify(state: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(state) {
        tracing::debug!(%error, "cannot notify systemd");
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(UNWATCHED - 1)
}

/// True if a task ran recently: within half of the watchdog's timeout.
fn is_alive(last_turn_ms: u64, now: Duration, timeout: Duration) -> bool {
    last_turn_ms == UNWATCHED || millis(now).saturating_sub(last_turn_ms) < millis(timeout / 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_whose_tasks_have_no_turn_is_not_alive_unless_it_starts_or_ends() {
        let patience = Duration::from_secs(30);
        let at = Duration::from_secs;
        assert!(is_alive(10_000, at(24), patience));
        assert!(!is_alive(10_000, at(26), patience));
        assert!(is_alive(UNWATCHED, at(3_600), patience));
    }
}
