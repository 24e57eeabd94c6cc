//! Runs all tasks on one thread, in the order in which they were woken. When none is ready, the clock jumps to the next
//! timer. So a run depends only on its seed.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::future::Future;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

/// More polls than this at one instant are taken for a loop that never waits.
const POLLS_PER_INSTANT_MAX: u64 = 100_000;
/// The id of the future that [`block_on`] was given.
const MAIN_TASK: u64 = 0;

thread_local! {
    static EXECUTOR: RefCell<Option<Executor>> = const { RefCell::new(None) };
    /// Never reset, so that a timer which outlives its run cannot cancel one of the next run.
    static TIMERS_CREATED: Cell<u64> = const { Cell::new(0) };
}

#[derive(Default)]
struct Executor {
    /// Time since the start of the run.
    now: Duration,
    polls_at_this_instant: u64,
    last_task: u64,
    /// A task is taken out while it is polled.
    tasks: BTreeMap<u64, SpawnedTask>,
    ready: VecDeque<Arc<TaskWaker>>,
    /// By deadline, then in the order of their creation.
    timers: BTreeMap<(Duration, u64), Waker>,
    trace: Option<Vec<String>>,
}

struct SpawnedTask {
    future: Pin<Box<dyn Future<Output = ()>>>,
    waker: Arc<TaskWaker>,
}

struct TaskWaker {
    id: u64,
    /// Stays set once the task has ended, so that late wake-ups do nothing.
    is_queued: AtomicBool,
}

impl TaskWaker {
    fn queued(id: u64) -> Arc<Self> {
        let waker = Arc::new(Self { id, is_queued: AtomicBool::new(false) });
        waker.wake_by_ref();
        waker
    }

    fn retire(&self) {
        self.is_queued.store(true, Ordering::Relaxed);
    }
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        if !self.is_queued.swap(true, Ordering::Relaxed) {
            if_running(|executor| executor.ready.push_back(self));
        }
    }
}

/// `None` outside of a run. `act` must not wake or drop tasks, because they would use the executor too.
fn if_running<T>(act: impl FnOnce(&mut Executor) -> T) -> Option<T> {
    EXECUTOR.try_with(|executor| executor.borrow_mut().as_mut().map(act)).ok().flatten()
}

fn running<T>(act: impl FnOnce(&mut Executor) -> T) -> T {
    if_running(act).expect("tasks and timers are only used during a simulation")
}

/// Time since the start of the run, or `None` outside of one.
pub(crate) fn now() -> Option<Duration> {
    if_running(|executor| executor.now)
}

pub(crate) fn spawn(future: impl Future<Output = ()> + 'static) {
    let id = running(|executor| {
        executor.last_task += 1;
        executor.last_task
    });
    let task = SpawnedTask { future: Box::pin(future), waker: TaskWaker::queued(id) };
    running(|executor| executor.tasks.insert(id, task));
}

/// Runs until `future` is done, and then drops the remaining tasks. With `traced`, also returns a line for each poll.
///
/// # Panics
///
/// If all tasks wait without a timer, or if they keep the clock from moving.
pub(crate) fn block_on<T>(traced: bool, future: impl Future<Output = T>) -> (T, Vec<String>) {
    EXECUTOR.set(Some(Executor { trace: traced.then(Vec::new), ..Executor::default() }));
    let run = Run { main: TaskWaker::queued(MAIN_TASK) };
    let mut future = pin!(future);
    loop {
        let Some(next) = running(Executor::next_ready) else {
            fire_next_timers();
            continue;
        };
        if next.id != MAIN_TASK {
            poll_task(next.id);
        } else if let Poll::Ready(output) = poll(future.as_mut(), &run.main) {
            return (output, running(|executor| executor.trace.take()).unwrap_or_default());
        }
    }
}

impl Executor {
    fn next_ready(&mut self) -> Option<Arc<TaskWaker>> {
        let next = self.ready.pop_front()?;
        self.polls_at_this_instant += 1;
        assert!(self.polls_at_this_instant < POLLS_PER_INSTANT_MAX, "busy loop at {:?}, in task {}", self.now, next.id);
        if let Some(trace) = &mut self.trace {
            trace.push(format!("{:?}: task {}", self.now, next.id));
        }
        Some(next)
    }
}

fn poll<F: Future + ?Sized>(future: Pin<&mut F>, waker: &Arc<TaskWaker>) -> Poll<F::Output> {
    waker.is_queued.store(false, Ordering::Relaxed);
    future.poll(&mut Context::from_waker(&Waker::from(waker.clone())))
}

fn poll_task(id: u64) {
    // A task may have woken itself in its last poll.
    let Some(mut task) = running(|executor| executor.tasks.remove(&id)) else { return };
    if poll(task.future.as_mut(), &task.waker).is_ready() {
        task.waker.retire();
    } else {
        running(|executor| executor.tasks.insert(id, task));
    }
}

fn fire_next_timers() {
    let next = running(|executor| executor.timers.first_key_value().map(|((deadline, _), _)| *deadline));
    let now = next.expect("deadlock: every task waits, and no timer is set");
    running(|executor| {
        executor.now = now;
        executor.polls_at_this_instant = 0;
    });
    let due = |executor: &mut Executor| {
        executor.timers.first_entry().filter(|timer| timer.key().0 == now).map(|timer| timer.remove())
    };
    while let Some(waker) = running(due) {
        waker.wake();
    }
}

/// Ends a run, also after a panic.
struct Run {
    main: Arc<TaskWaker>,
}

impl Drop for Run {
    fn drop(&mut self) {
        self.main.retire();
        // Destructors may still read the clock, and spawn tasks.
        while let Some((_, task)) = running(|executor| executor.tasks.pop_first()) {
            task.waker.retire();
        }
        drop(EXECUTOR.take());
    }
}

/// A future that is ready from its deadline on.
#[derive(Debug)]
pub struct Sleep {
    key: (Duration, u64),
}

impl Sleep {
    /// `deadline` counts from the start of the run.
    pub(crate) fn until(deadline: Duration) -> Self {
        Self { key: (deadline, TIMERS_CREATED.replace(TIMERS_CREATED.get() + 1)) }
    }
}

impl Future for Sleep {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        if running(|executor| executor.now) >= self.key.0 {
            return Poll::Ready(());
        }
        running(|executor| executor.timers.insert(self.key, context.waker().clone()));
        Poll::Pending
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        if_running(|executor| executor.timers.remove(&self.key));
    }
}
