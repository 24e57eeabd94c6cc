//! Simulated time, which only passes when no task has anything to do.

use std::fmt;
use std::future::Future;
use std::ops::{Add, AddAssign, Sub};
use std::pin::{Pin, pin};
use std::task::Poll;
use std::time::Duration;

use openraft_rt::AsyncRuntime;
use openraft_rt_sim::{SimInstant, SimRuntime, SimSleep};

/// A point in time. All machines share the same clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Instant(SimInstant);

impl Instant {
    pub fn now() -> Self {
        Self(<SimInstant as openraft_rt::Instant>::now())
    }

    pub fn elapsed(&self) -> Duration {
        Self::now() - *self
    }

    /// Zero if the other one is later, like the standard library's.
    pub fn duration_since(&self, earlier: Self) -> Duration {
        *self - earlier
    }

    pub fn saturating_duration_since(&self, earlier: Self) -> Duration {
        *self - earlier
    }
}

impl Add<Duration> for Instant {
    type Output = Self;

    fn add(self, duration: Duration) -> Self {
        Self(self.0 + duration)
    }
}

impl AddAssign<Duration> for Instant {
    fn add_assign(&mut self, duration: Duration) {
        self.0 += duration;
    }
}

impl Sub<Duration> for Instant {
    type Output = Self;

    fn sub(self, duration: Duration) -> Self {
        Self(self.0 - duration)
    }
}

/// Zero if the other one is later.
impl Sub for Instant {
    type Output = Duration;

    fn sub(self, earlier: Self) -> Duration {
        self.0 - earlier.0
    }
}

/// `None` outside of a simulation.
pub(crate) fn since_the_beginning() -> Option<Duration> {
    SimInstant::try_now().map(SimInstant::elapsed_since_start)
}

/// Some time always passes, as on a real machine. Otherwise a loop that sleeps until a time is exceeded would never end.
pub fn sleep(duration: Duration) -> SimSleep {
    SimRuntime::sleep(duration.max(Duration::from_nanos(1)))
}

pub fn sleep_until(deadline: Instant) -> SimSleep {
    SimRuntime::sleep_until(deadline.0)
}

/// The deadline has passed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Elapsed;

impl fmt::Display for Elapsed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the deadline has passed")
    }
}

impl std::error::Error for Elapsed {}

pub fn timeout<F: Future>(duration: Duration, future: F) -> impl Future<Output = Result<F::Output, Elapsed>> {
    let mut deadline = sleep(duration);
    async move {
        let mut future = pin!(future);
        std::future::poll_fn(|context| {
            if let Poll::Ready(output) = future.as_mut().poll(context) {
                return Poll::Ready(Ok(output));
            }
            Pin::new(&mut deadline).poll(context).map(|()| Err(Elapsed))
        })
        .await
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MissedTickBehavior {
    Burst,
    Delay,
}

pub struct Interval {
    next: Instant,
    period: Duration,
    behavior: MissedTickBehavior,
}

/// The first tick comes at once.
pub fn interval(period: Duration) -> Interval {
    Interval { next: Instant::now(), period, behavior: MissedTickBehavior::Burst }
}

impl Interval {
    pub fn set_missed_tick_behavior(&mut self, behavior: MissedTickBehavior) {
        self.behavior = behavior;
    }

    pub async fn tick(&mut self) -> Instant {
        sleep_until(self.next).await;
        let due = self.next;
        let now = Instant::now();
        let late = now > due && self.behavior == MissedTickBehavior::Delay;
        self.next = if late { now } else { due } + self.period;
        due
    }
}
