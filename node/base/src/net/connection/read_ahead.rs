//! Limits how much of a connection is read before the data is needed. Actix reads up to 128 KiB ahead, which is too
//! much with hundreds of uploads.

use std::cell::RefCell;
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::task::{Context, Waker};

/// Bytes that are read before the next pause.
const CHUNK_BYTES: usize = 8 * 1024;

/// State of one connection.
#[derive(Default)]
pub struct ReadAhead(RefCell<ReadAheadState>);

#[derive(Default)]
struct ReadAheadState {
    /// Bytes that were read since the last pause.
    bytes: usize,
    /// An [`OnDemandConnection`] decides when reading continues.
    is_on_demand: bool,
    /// The consumer waits for more data.
    is_requested: bool,
    /// Wakes the connection's task when it may read again.
    waker: Option<Waker>,
}

impl ReadAhead {
    /// Returns false if the connection has to pause. Its task is woken later.
    pub(super) fn may_read(&self, context: &Context<'_>) -> bool {
        let state = &mut *self.0.borrow_mut();
        if state.bytes < CHUNK_BYTES {
            return true;
        }
        if state.is_on_demand && !state.is_requested {
            state.waker = Some(context.waker().clone());
        } else {
            // The data that has arrived is processed first.
            state.bytes = 0;
            context.waker().wake_by_ref();
        }
        false
    }

    /// `None` if no data was available.
    pub(super) fn on_read(&self, bytes: Option<usize>) {
        let state = &mut *self.0.borrow_mut();
        match bytes {
            Some(bytes) => state.bytes += bytes,
            None if !state.is_on_demand => state.bytes = 0,
            None => {}
        }
    }

    /// From now on, data is only read when it is requested.
    pub fn read_on_demand(self: &Rc<Self>) -> OnDemandConnection {
        self.0.borrow_mut().is_on_demand = true;
        OnDemandConnection(self.clone())
    }

    fn update(&self, change: impl FnOnce(&mut ReadAheadState)) {
        let waker = {
            let state = &mut *self.0.borrow_mut();
            change(state);
            let waker = state.waker.take();
            if waker.is_some() {
                state.bytes = 0;
            }
            waker
        };
        if let Some(waker) = waker {
            waker.wake();
        }
    }
}

/// A connection that is read only as fast as its data is consumed, until this is dropped.
pub struct OnDemandConnection(Rc<ReadAhead>);

impl OnDemandConnection {
    /// Waits for `more` data of the connection.
    pub async fn next<T>(&self, more: impl Future<Output = T>) -> T {
        let mut more = pin!(more);
        let next = poll_fn(|context| {
            let polled = more.as_mut().poll(context);
            if polled.is_pending() {
                self.0.update(|state| state.is_requested = true);
            }
            polled
        });
        let next = next.await;
        self.0.0.borrow_mut().is_requested = false;
        next
    }
}

impl Drop for OnDemandConnection {
    fn drop(&mut self) {
        self.0.update(|state| (state.is_on_demand, state.is_requested) = (false, false));
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use futures_util::task::noop_waker_ref;

    use super::*;

    #[test]
    fn no_more_is_read_than_is_asked_for() {
        let read_ahead = Rc::new(ReadAhead::default());
        let context = Context::from_waker(noop_waker_ref());
        let read = |bytes| {
            let may_read = read_ahead.may_read(&context);
            if may_read {
                read_ahead.on_read(Some(bytes));
            }
            may_read
        };
        assert!(read(CHUNK_BYTES) && !read(1) && read(1), "there is a pause, and it goes on by itself");
        let on_demand = read_ahead.read_on_demand();
        assert!(read(CHUNK_BYTES) && !read(1) && !read(1));
        assert!(on_demand.next(std::future::pending::<()>()).now_or_never().is_none());
        // Data that does not complete the awaited result is no reason to stop.
        assert!(read(CHUNK_BYTES) && !read(1) && read(CHUNK_BYTES));
        assert_eq!(on_demand.next(std::future::ready(7)).now_or_never(), Some(7));
        assert!(!read(1) && !read(1));
        drop(on_demand);
        assert!(read(1));
    }
}
