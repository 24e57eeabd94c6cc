//! Runtimes: all processes share one, although each of them creates its own.

use std::future::Future;
use std::io;
use std::time::Duration;

use openraft_rt::{AsyncRuntime, OptionalSend};
use openraft_rt_tokio::{TokioMpsc, TokioMutex, TokioOneshot};
use rand::SeedableRng;
use rand::rngs::SmallRng;

use crate::task::{self, JoinError, JoinHandle};
use crate::{chance, executor, sync, time};

/// The simulated world as a runtime for openraft.
#[derive(Debug)]
pub struct Openraft;

impl AsyncRuntime for Openraft {
    type JoinError = JoinError;
    type JoinHandle<T: OptionalSend + 'static> = JoinHandle<T>;
    type Sleep = time::Sleep;
    type Instant = time::Instant;
    type TimeoutError = time::Elapsed;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = time::Timeout<T>;
    type ThreadLocalRng = SmallRng;
    type Mpsc = TokioMpsc;
    type Watch = sync::watch::OrderedWatch;
    type Oneshot = TokioOneshot;
    type Mutex<T: OptionalSend + 'static> = TokioMutex<T>;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        task::spawn(future)
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        time::sleep(duration)
    }

    fn sleep_until(deadline: Self::Instant) -> Self::Sleep {
        time::sleep_until(deadline)
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(duration: Duration, future: F) -> Self::Timeout<R, F> {
        time::timeout(duration, future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(deadline: Self::Instant, future: F) -> Self::Timeout<R, F> {
        time::timeout_at(deadline, future)
    }

    fn is_panic(_: &Self::JoinError) -> bool {
        false
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        SmallRng::seed_from_u64(chance::next())
    }

    fn new(_threads: usize) -> Self {
        Self
    }

    fn block_on<F: Future<Output = T>, T>(&mut self, future: F) -> T {
        run(0, false, future).0
    }
}

/// Runs `future` in a new world, in which `seed` determines all randomness. With `traced`, also returns every step.
pub fn run<T>(seed: u64, traced: bool, future: impl Future<Output = T>) -> (T, Vec<String>) {
    chance::seed(seed);
    crate::net::reset();
    executor::block_on(traced, future)
}

/// Creates the runtime of a process.
pub struct Builder;

impl Builder {
    pub fn new_multi_thread() -> Self {
        Self
    }

    pub fn worker_threads(&mut self, _: usize) -> &mut Self {
        self
    }

    pub fn thread_name(&mut self, _: &str) -> &mut Self {
        self
    }

    pub fn enable_all(&mut self) -> &mut Self {
        self
    }

    pub fn build(&mut self) -> io::Result<Runtime> {
        Ok(Runtime)
    }
}

pub struct Runtime;

impl Runtime {
    pub fn spawn<F>(&self, future: F) -> JoinHandle<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        task::spawn(future)
    }

    /// The tasks end with their process.
    pub fn shutdown_background(self) {}
}
