//! tokio's own types, which need no runtime and wake tasks in order. Only `watch` wakes them in random order.

pub use tokio::sync::{
    Mutex, Notify, OwnedSemaphorePermit, RwLock, RwLockReadGuard, Semaphore, SemaphorePermit, mpsc, oneshot,
};

pub mod watch {
    //! A value with receivers that wait for it to change.

    use openraft_rt::watch::{Watch, WatchReceiver, WatchSender};
    use openraft_rt_sim::{SimWatch, SimWatchReceiver, SimWatchRef, SimWatchSender};

    pub type Ref<'a, T> = SimWatchRef<'a, T>;

    /// All senders are gone.
    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    pub struct RecvError;

    impl std::fmt::Display for RecvError {
        fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str("all senders are gone")
        }
    }

    pub struct Sender<T: Send + Sync>(SimWatchSender<T>);
    pub struct Receiver<T: Send + Sync>(SimWatchReceiver<T>);

    pub fn channel<T: Send + Sync>(value: T) -> (Sender<T>, Receiver<T>) {
        let (sender, receiver) = SimWatch::channel(value);
        (Sender(sender), Receiver(receiver))
    }

    impl<T: Send + Sync> Sender<T> {
        pub fn new(value: T) -> Self {
            channel(value).0
        }

        pub fn borrow(&self) -> Ref<'_, T> {
            self.0.borrow_watched()
        }

        pub fn subscribe(&self) -> Receiver<T> {
            Receiver(self.0.subscribe())
        }

        pub fn send_replace(&self, value: T) -> T {
            let mut value = Some(value);
            self.send_modify(|present| {
                if let Some(next) = value.take() {
                    value = Some(std::mem::replace(present, next));
                }
            });
            value.expect("the closure ran once")
        }

        pub fn send_modify(&self, change: impl FnOnce(&mut T)) {
            self.send_if_modified(|value| {
                change(value);
                true
            });
        }

        pub fn send_if_modified(&self, change: impl FnOnce(&mut T) -> bool) -> bool {
            self.0.send_if_modified(change)
        }
    }

    impl<T: Send + Sync> Clone for Sender<T> {
        fn clone(&self) -> Self {
            Self(self.0.clone())
        }
    }

    impl<T: Send + Sync + Default> Default for Sender<T> {
        fn default() -> Self {
            Self::new(T::default())
        }
    }

    impl<T: Send + Sync> Receiver<T> {
        pub fn borrow(&self) -> Ref<'_, T> {
            self.0.borrow_watched()
        }

        pub async fn changed(&mut self) -> Result<(), RecvError> {
            self.0.changed().await.map_err(|_| RecvError)
        }

        /// Returns at once if the value already fulfils the condition.
        pub async fn wait_for(&mut self, mut wanted: impl FnMut(&T) -> bool) -> Result<Ref<'_, T>, RecvError> {
            while !wanted(&self.0.borrow_and_update()) {
                self.changed().await?;
            }
            Ok(self.borrow())
        }
    }

    impl<T: Send + Sync> Clone for Receiver<T> {
        fn clone(&self) -> Self {
            Self(self.0.clone())
        }
    }
}
