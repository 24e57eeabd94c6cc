//! Everything that the engine needs from its environment: files, the database, a clock, condition variables and
//! threads. It is in one module because a simulation (`bench/simulation`) compiles this crate with its own versions:
//! there everything follows from a seed, and a simulated power cut loses what was not synced.

#[cfg(not(feature = "simulation"))]
pub(crate) use real::*;
#[cfg(feature = "simulation")]
pub(crate) use simulated::*;

#[cfg(not(feature = "simulation"))]
mod real {
    use std::io;
    use std::path::{Path, PathBuf};
    use std::sync::mpsc::{self, TryRecvError};

    pub(crate) use std::fs::{File, OpenOptions, create_dir_all, read, remove_file};
    pub(crate) use std::os::unix::fs::FileExt;
    pub(crate) use std::time::Instant;

    pub(crate) use parking_lot::Condvar;
    #[expect(clippy::single_component_path_imports, reason = "the simulation has another one under this name")]
    pub(crate) use sled;

    /// Lists a directory, which need not exist.
    pub(crate) fn files_in(dir: &Path) -> io::Result<Vec<PathBuf>> {
        match std::fs::read_dir(dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
            entries => entries?.map(|entry| Ok(entry?.path())).collect(),
        }
    }

    pub(crate) fn free_bytes(dir: &Path) -> io::Result<u64> {
        let volume = rustix::fs::statvfs(dir)?;
        Ok(volume.f_bavail.saturating_mul(volume.f_frsize))
    }

    pub(crate) fn random_id() -> io::Result<u128> {
        let mut bytes = [0; 16];
        getrandom::fill(&mut bytes).map_err(|error| io::Error::other(error.to_string()))?;
        Ok(u128::from_be_bytes(bytes))
    }

    /// Work on a thread of its own, whose result arrives in the receiver.
    pub(crate) struct SideWork<T>(mpsc::Receiver<T>);

    /// The thread ended without a result.
    fn ended() -> io::Error {
        io::Error::other("the thread ended")
    }

    impl<T: Send + 'static> SideWork<T> {
        pub(crate) fn begin(name: &str, work: impl FnOnce() -> T + Send + 'static) -> io::Result<Self> {
            let (sender, receiver) = mpsc::sync_channel(1);
            std::thread::Builder::new().name(name.to_owned()).spawn(move || {
                // The receiver may be gone: then the result is not needed.
                let _ = sender.send(work());
            })?;
            Ok(Self(receiver))
        }

        /// Returns the result, or none while the work is running.
        pub(crate) fn try_wait(&self) -> io::Result<Option<T>> {
            match self.0.try_recv() {
                Ok(result) => Ok(Some(result)),
                Err(TryRecvError::Empty) => Ok(None),
                Err(TryRecvError::Disconnected) => Err(ended()),
            }
        }

        pub(crate) fn wait(&self) -> io::Result<T> {
            self.0.recv().map_err(|_| ended())
        }
    }
}

#[cfg(feature = "simulation")]
mod simulated {
    use std::io;

    use parking_lot::{Mutex, MutexGuard};
    use world::sync::Notify;

    pub(crate) use world::bug::{Bug, planted};
    pub(crate) use world::disk::{File, FileExt, OpenOptions, create_dir_all, files_in, read, remove_file};
    pub(crate) use world::sled;
    pub(crate) use world::time::Instant;

    pub(crate) fn random_id() -> io::Result<u128> {
        Ok(world::chance::next().into())
    }

    pub(crate) fn free_bytes(_: &std::path::Path) -> io::Result<u64> {
        Ok(u64::MAX)
    }

    /// Removes the last record if the simulation has planted this bug.
    pub(crate) fn cut_short<T>(mut records: Vec<T>) -> Vec<T> {
        if planted(Bug::SnapshotCutShort) {
            records.pop();
        }
        records
    }

    /// Has no thread to suspend: a wait with a deadline times out at once, and the caller checks again.
    #[derive(Default)]
    pub(crate) struct Condvar {
        notify: Notify,
    }

    pub(crate) struct TimedOut;

    impl TimedOut {
        pub(crate) fn timed_out(&self) -> bool {
            true
        }
    }

    impl Condvar {
        pub(crate) fn notify_one(&self) {
            self.notify.notify_one();
        }

        pub(crate) fn notify_all(&self) {
            self.notify.notify_one();
        }

        pub(crate) fn wait<T>(&self, _: &mut MutexGuard<'_, T>) {
            unreachable!("a simulated queue is never full, and its thread never sleeps");
        }

        pub(crate) fn wait_until<T>(&self, _: &mut MutexGuard<'_, T>, _: Instant) -> TimedOut {
            TimedOut
        }

        /// Waits for a notification. For the task that stands for the storage thread.
        pub(crate) async fn notified(&self) {
            self.notify.notified().await;
        }
    }

    /// Work that runs when its result is waited for, or at random when it is checked.
    pub(crate) struct SideWork<T>(Mutex<Option<Box<dyn FnOnce() -> T + Send>>>);

    impl<T: Send + 'static> SideWork<T> {
        pub(crate) fn begin(_: &str, work: impl FnOnce() -> T + Send + 'static) -> io::Result<Self> {
            Ok(Self(Mutex::new(Some(Box::new(work)))))
        }

        pub(crate) fn try_wait(&self) -> io::Result<Option<T>> {
            if world::chance::percent(20) { self.wait().map(Some) } else { Ok(None) }
        }

        pub(crate) fn wait(&self) -> io::Result<T> {
            let work = self.0.lock().take();
            work.map(|work| work()).ok_or_else(|| io::Error::other("the result was taken already"))
        }
    }
}
