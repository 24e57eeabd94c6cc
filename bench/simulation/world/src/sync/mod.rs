//! tokio's own types, which need no runtime and wake tasks in order. Only `watch` wakes them in random order.

pub use tokio::sync::{
    Mutex, Notify, OwnedSemaphorePermit, RwLock, RwLockReadGuard, Semaphore, SemaphorePermit, mpsc, oneshot,
};

pub mod watch;
