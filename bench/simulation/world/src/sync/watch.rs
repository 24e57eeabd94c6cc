//! tokio's `watch`, except that receivers are woken in the order in which they began to wait.

use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use openraft_rt::watch::{SendError, Watch, WatchReceiver, WatchSender};
use tokio::sync::{Notify, watch};

pub use openraft_rt::watch::RecvError;
pub use tokio::sync::watch::Ref;

pub struct Sender<T> {
    channel: watch::Sender<T>,
    /// Declared last, so that receivers are woken after the channel has closed.
    waiters: WakeOnDrop,
}

pub struct Receiver<T> {
    channel: watch::Receiver<T>,
    waiters: Arc<Notify>,
}

#[derive(Clone, Default)]
struct WakeOnDrop(Arc<Notify>);

impl Drop for WakeOnDrop {
    fn drop(&mut self) {
        self.0.notify_waiters();
    }
}

pub fn channel<T>(value: T) -> (Sender<T>, Receiver<T>) {
    let sender = Sender::new(value);
    let receiver = sender.subscribe();
    (sender, receiver)
}

impl<T> Sender<T> {
    pub fn new(value: T) -> Self {
        Self { channel: watch::Sender::new(value), waiters: WakeOnDrop::default() }
    }

    pub fn borrow(&self) -> Ref<'_, T> {
        self.channel.borrow()
    }

    pub fn subscribe(&self) -> Receiver<T> {
        Receiver { channel: self.channel.subscribe(), waiters: self.waiters.0.clone() }
    }

    pub fn send_replace(&self, mut value: T) -> T {
        self.send_modify(|present| std::mem::swap(present, &mut value));
        value
    }

    pub fn send_modify(&self, change: impl FnOnce(&mut T)) {
        self.channel.send_modify(change);
        self.waiters.0.notify_waiters();
    }

    pub fn send_if_modified(&self, change: impl FnOnce(&mut T) -> bool) -> bool {
        let is_modified = self.channel.send_if_modified(change);
        if is_modified {
            self.waiters.0.notify_waiters();
        }
        is_modified
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Self {
        Self { channel: self.channel.clone(), waiters: self.waiters.clone() }
    }
}

impl<T: Default> Default for Sender<T> {
    fn default() -> Self {
        Self::new(T::default())
    }
}

impl<T> Receiver<T> {
    pub fn borrow(&self) -> Ref<'_, T> {
        self.channel.borrow()
    }

    pub async fn changed(&mut self) -> Result<(), RecvError> {
        loop {
            // tokio's future is only asked once and never waited for, because it would be woken in random order.
            let changed = pin!(self.channel.changed()).poll(&mut Context::from_waker(Waker::noop()));
            match changed {
                Poll::Ready(result) => return result.map_err(|_| RecvError(())),
                Poll::Pending => self.waiters.notified().await,
            }
        }
    }

    /// Returns at once if the value already fulfils the condition.
    pub async fn wait_for(&mut self, mut wanted: impl FnMut(&T) -> bool) -> Result<Ref<'_, T>, RecvError> {
        while !wanted(&self.channel.borrow_and_update()) {
            self.changed().await?;
        }
        Ok(self.borrow())
    }
}

impl<T> Clone for Receiver<T> {
    fn clone(&self) -> Self {
        Self { channel: self.channel.clone(), waiters: self.waiters.clone() }
    }
}

/// This channel for openraft.
pub struct OrderedWatch;

impl Watch for OrderedWatch {
    type Sender<T: Send + Sync> = Sender<T>;
    type Receiver<T: Send + Sync> = Receiver<T>;
    type Ref<'a, T: Send + 'a> = Ref<'a, T>;

    fn channel<T: Send + Sync>(value: T) -> (Sender<T>, Receiver<T>) {
        channel(value)
    }
}

impl<T: Send + Sync> WatchSender<OrderedWatch, T> for Sender<T> {
    fn send(&self, value: T) -> Result<(), SendError<T>> {
        self.channel.send(value).map_err(|error| SendError(error.0))?;
        self.waiters.0.notify_waiters();
        Ok(())
    }

    fn send_if_modified<F: FnOnce(&mut T) -> bool>(&self, change: F) -> bool {
        self.send_if_modified(change)
    }

    fn borrow_watched(&self) -> Ref<'_, T> {
        self.borrow()
    }

    fn subscribe(&self) -> Receiver<T> {
        self.subscribe()
    }
}

impl<T: Send + Sync> WatchReceiver<OrderedWatch, T> for Receiver<T> {
    async fn changed(&mut self) -> Result<(), RecvError> {
        self.changed().await
    }

    fn borrow_watched(&self) -> Ref<'_, T> {
        self.borrow()
    }

    fn borrow_and_update(&mut self) -> Ref<'_, T> {
        self.channel.borrow_and_update()
    }
}
