//! Limits how many pages of history and lists the node reads for clients at once. These reads can wait, so under
//! pressure they are rejected before messages are.

use std::sync::Arc;

use chat::errors::ErrorCode;
use chat::ids::AppId;
use chat::limits::{PAGES_AT_ONCE, PAGES_AT_ONCE_PRESSED, PAGES_WAITING};
use node_base::fair_limit::{FairLimit, FairSlot};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Clones share the limit.
#[derive(Clone)]
pub(crate) struct PageLimiter {
    permits: Arc<Semaphore>,
    /// Reads in progress and waiting reads, with a fair share for each app.
    fair_limit: FairLimit<AppId>,
}

/// Held while a page is read.
pub(crate) struct PagePermit {
    _permit: OwnedSemaphorePermit,
    _slot: FairSlot<AppId>,
}

impl Default for PageLimiter {
    fn default() -> Self {
        let fair_limit = FairLimit::in_quarters(PAGES_AT_ONCE + PAGES_WAITING);
        Self { permits: Arc::new(Semaphore::new(PAGES_AT_ONCE)), fair_limit }
    }
}

impl PageLimiter {
    /// Waits for a permit to read for a user of the app. Fails with `Overloaded` if too many reads wait, or if the node
    /// is `pressed` and some are in progress.
    pub(crate) async fn acquire(&self, app: &AppId, pressed: bool) -> Result<PagePermit, ErrorCode> {
        if pressed && self.permits.available_permits() + PAGES_AT_ONCE_PRESSED <= PAGES_AT_ONCE {
            return Err(ErrorCode::Overloaded);
        }
        let _slot = self.fair_limit.acquire_spare(app).ok_or(ErrorCode::Overloaded)?;
        let _permit = self.permits.clone().acquire_owned().await.map_err(|_| ErrorCode::Internal)?;
        Ok(PagePermit { _permit, _slot })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn pages_are_read_so_many_at_once_wait_so_many_and_are_the_first_to_go() {
        let limiter = PageLimiter::default();
        let app = AppId::new("main").unwrap();
        let other = AppId::new("shop").unwrap();
        let first = limiter.acquire(&app, true).await.unwrap();
        let second = limiter.acquire(&app, true).await.unwrap();
        assert_eq!(limiter.acquire(&app, true).await.err(), Some(ErrorCode::Overloaded), "under pressure");
        let mut others = Vec::new();
        for _ in PAGES_AT_ONCE_PRESSED..PAGES_AT_ONCE {
            others.push(limiter.acquire(&app, false).await.unwrap());
        }
        let mut waiting = Vec::new();
        loop {
            let mut turn = Box::pin(limiter.acquire(&app, false));
            match futures_util::poll!(turn.as_mut()) {
                std::task::Poll::Pending => waiting.push(turn),
                std::task::Poll::Ready(refused) => {
                    assert_eq!(refused.err(), Some(ErrorCode::Overloaded), "too many wait");
                    break;
                }
            }
        }
        assert!(waiting.len() > PAGES_WAITING / 2 && waiting.len() < PAGES_WAITING, "{}", waiting.len());
        let mut another = Box::pin(limiter.acquire(&other, false));
        assert!(futures_util::poll!(another.as_mut()).is_pending(), "another app has its own share");
        drop(first);
        assert!(waiting.remove(0).await.is_ok());
        drop((second, others, waiting, another));
        assert_eq!(limiter.fair_limit.in_use(), 0, "a read that is given up frees its slot");
    }
}
