//! Limits the uploads that have a part in memory. Others are not read meanwhile: their bytes wait in the kernel or at
//! the sender. They get their turns in order, and no user or app has all of the buffers.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::{Arc, Weak};
use std::time::Duration;

use chat::ids::{AppId, UserId};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

const BUFFERS: usize = 24;
const BUFFERS_OF_APP: usize = 18;
const BUFFERS_OF_USER: usize = 6;
/// The time for which an upload may keep a buffer that others need. A fast upload waits for a buffer again after each
/// part, so a longer time would slow it down to the pace of the slow ones.
const TURN: Duration = Duration::from_millis(250);

/// One semaphore for each holder that has or awaits a permit.
struct BufferShares<K> {
    permits: usize,
    by_holder: Mutex<HashMap<K, Weak<Semaphore>>>,
}

impl<K: Hash + Eq> BufferShares<K> {
    fn new(permits: usize) -> Self {
        Self { permits, by_holder: Mutex::default() }
    }

    fn of(&self, holder: K) -> Arc<Semaphore> {
        let mut by_holder = self.by_holder.lock();
        if let Some(share) = by_holder.get(&holder).and_then(Weak::upgrade) {
            return share;
        }
        by_holder.retain(|_, share| share.strong_count() > 0);
        let share = Arc::new(Semaphore::new(self.permits));
        by_holder.insert(holder, Arc::downgrade(&share));
        share
    }
}

/// The buffers of a node.
pub(super) struct UploadBuffers {
    all: Arc<Semaphore>,
    apps: BufferShares<AppId>,
    users: BufferShares<(AppId, UserId)>,
}

/// Permits an upload to have a part in memory.
pub(crate) struct BufferPermit {
    permits: Vec<OwnedSemaphorePermit>,
    since: Instant,
}

impl Default for UploadBuffers {
    fn default() -> Self {
        Self {
            all: Arc::new(Semaphore::new(BUFFERS)),
            apps: BufferShares::new(BUFFERS_OF_APP),
            users: BufferShares::new(BUFFERS_OF_USER),
        }
    }
}

impl UploadBuffers {
    pub(super) async fn acquire(&self, app: &AppId, user: &UserId) -> BufferPermit {
        // A backend uploads for all users of its app.
        let of_user = (!chat::app::is_system(user)).then(|| self.users.of((app.clone(), user.clone())));
        let mut permits = Vec::new();
        // The smallest share comes first, so that an upload beyond it is not in the queue of other users.
        for share in of_user.into_iter().chain([self.apps.of(app.clone()), self.all.clone()]) {
            permits.push(share.acquire_owned().await.expect("the semaphore is never closed"));
        }
        BufferPermit { permits, since: Instant::now() }
    }
}

impl BufferPermit {
    /// True if other uploads may be waiting for this buffer.
    pub(crate) fn is_needed(&self) -> bool {
        self.permits.iter().any(|permit| permit.semaphore().available_permits() == 0)
    }

    /// True if the upload has to let others go first, however steadily its bytes arrive.
    pub(crate) fn is_overdue(&self) -> bool {
        self.since.elapsed() >= TURN && self.is_needed()
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn no_user_or_app_has_all_buffers_and_a_turn_ends_when_others_wait() {
        let buffers = UploadBuffers::default();
        let take_all = |app: &str, user: &str| -> Vec<BufferPermit> {
            let app = AppId::new(app).unwrap();
            let user = UserId::new(user).unwrap();
            std::iter::from_fn(|| tokio::task::unconstrained(buffers.acquire(&app, &user)).now_or_never()).collect()
        };
        let mut of_eve = take_all("shop", "eve");
        assert_eq!(of_eve.len(), BUFFERS_OF_USER);
        let of_backend = take_all("shop", chat::app::SYSTEM);
        assert_eq!(of_backend.len(), BUFFERS_OF_APP - BUFFERS_OF_USER);
        assert!(take_all("shop", "ann").is_empty());
        assert_eq!(take_all("school", "ann").len(), BUFFERS - BUFFERS_OF_APP);

        let mut slow = of_eve.pop().unwrap();
        slow.since -= TURN;
        assert!(slow.is_overdue());
        drop((of_eve, of_backend));
        assert!(!slow.is_overdue(), "there are free buffers");
    }
}
