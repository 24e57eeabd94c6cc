//! Tasks: each belongs to the process that spawned it, and ends with it.

use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use tokio::sync::oneshot;

use crate::machine::Process;
use crate::slot::{TaskSlot, TaskWork};
use crate::{chance, executor, time};

/// A task and the process that it belongs to.
struct Task {
    process: Process,
    /// The key of the task in its process.
    key: u64,
    slot: Arc<TaskSlot>,
}

impl Task {
    fn abort(&self) {
        let work = self.slot.end();
        // Dropping the work can run code, which belongs to the process.
        let _entered = self.process.enter();
        drop(work);
    }

    fn take(&self) -> Option<TaskWork> {
        // The work of a dead process is dropped by `Process::kill`.
        if self.process.is_alive() { self.slot.take() } else { None }
    }

    /// Returns the work as an error if the task was ended meanwhile.
    fn put_back(&self, work: TaskWork) -> Result<(), TaskWork> {
        if self.process.is_alive() { self.slot.put_back(work) } else { Err(work) }
    }
}

/// The future that the executor polls.
struct PolledTask(Arc<Task>);

impl Future for PolledTask {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let task = self.0.clone();
        if task.process.holds_back(context.waker()) {
            return Poll::Pending;
        }
        let _entered = task.process.enter();
        let Some(mut work) = task.take() else { return Poll::Ready(()) };
        let left = match work.as_mut().poll(context) {
            Poll::Ready(()) => work,
            Poll::Pending => match task.put_back(work) {
                Ok(()) => return Poll::Pending,
                Err(work) => work,
            },
        };
        drop(left);
        task.process.forget(task.key);
        Poll::Ready(())
    }
}

pub fn spawn<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    let (sender, result) = oneshot::channel();
    let work: TaskWork = Box::pin(async move {
        // The join handle may have been dropped.
        let _ = sender.send(future.await);
    });
    let process = Process::current();
    let slot = Arc::new(TaskSlot::new(work));
    let key = process.adopt(slot.clone());
    let task = Arc::new(Task { process, key, slot });
    executor::spawn(PolledTask(task.clone()));
    JoinHandle { result, task }
}

/// Runs blocking work in one piece, a moment later. Nothing else happens meanwhile, except that the process may die in
/// it. It waits for a disk that is slow.
pub fn spawn_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> JoinHandle<T> {
    spawn(async move {
        time::sleep(chance::micros(5..400) + Process::current().disk_delay()).await;
        work()
    })
}

pub async fn yield_now() {
    let mut yielded = false;
    std::future::poll_fn(|context| {
        if std::mem::replace(&mut yielded, true) {
            return Poll::Ready(());
        }
        context.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

pub struct JoinHandle<T> {
    result: oneshot::Receiver<T>,
    task: Arc<Task>,
}

impl<T> JoinHandle<T> {
    pub fn abort_handle(&self) -> AbortHandle {
        AbortHandle(self.task.clone())
    }

    pub fn abort(&self) {
        self.task.abort();
    }
}

impl<T> Future for JoinHandle<T> {
    type Output = Result<T, JoinError>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.get_mut().result).poll(context).map_err(|_| JoinError)
    }
}

#[derive(Clone)]
pub struct AbortHandle(Arc<Task>);

impl AbortHandle {
    pub fn abort(&self) {
        self.0.abort();
    }
}

/// The task was ended, or it panicked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct JoinError;

impl fmt::Display for JoinError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the task ended early")
    }
}

impl std::error::Error for JoinError {}

/// Tasks that end when this is dropped.
#[derive(Default)]
pub struct JoinSet(Vec<AbortHandle>);

impl JoinSet {
    pub fn new() -> Self {
        Self::default()
    }

    pub fn spawn(&mut self, future: impl Future<Output = ()> + Send + 'static) {
        self.0.push(spawn(future).abort_handle());
    }
}

impl Drop for JoinSet {
    fn drop(&mut self) {
        self.0.iter().for_each(AbortHandle::abort);
    }
}
