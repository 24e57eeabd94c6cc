//! The sessions of guests on this node. They are kept by number, because a crowd has no ids.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicU16;

use chat::errors::CloseCode;
use chat::ids::AppId;
use node_auth::SignedToken;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit};

use super::{ConnectionCounts, NO_END, SessionEntry, SessionInfo, SessionRegistry, requested_end};

/// One in this many of the node's connections is never given to a guest, so that a crowd cannot lock users out.
const RESERVED_SHARE: usize = 20;
/// Logins of guests that are checked at once. More would fill the queues that users' logins and records need.
const LOGINS_AT_ONCE: usize = 256;

pub(super) struct GuestSessions {
    table: Mutex<GuestTable>,
    logins: Semaphore,
}

#[derive(Default)]
struct GuestTable {
    entries: HashMap<u64, (AppId, SessionEntry)>,
    by_ip: HashMap<IpAddr, usize>,
}

impl Default for GuestSessions {
    fn default() -> Self {
        Self { table: Mutex::default(), logins: Semaphore::new(LOGINS_AT_ONCE) }
    }
}

impl GuestSessions {
    pub(super) fn for_each(&self, mut visit: impl FnMut(&AppId, &SessionEntry)) {
        self.table.lock().entries.values().for_each(|(app, entry)| visit(app, entry));
    }
}

/// A guest's connection to this node.
pub(crate) struct GuestSlot {
    counts: Arc<ConnectionCounts>,
    number: u64,
    end_code: Arc<AtomicU16>,
}

impl SessionRegistry {
    pub(crate) async fn guest_login_turn(&self) -> SemaphorePermit<'_> {
        self.0.guests.logins.acquire().await.expect("the semaphore is never closed")
    }

    /// A slot for one more guest, unless guests have their share of the connections.
    pub(crate) fn acquire_guest(&self, app: &AppId, info: SessionInfo) -> Option<GuestSlot> {
        let mut table = self.0.guests.table.lock();
        if table.entries.len() >= self.0.max_connections - self.0.max_connections / RESERVED_SHARE {
            return None;
        }
        *table.by_ip.entry(info.ip).or_default() += 1;
        let number = info.number;
        let end_code = Arc::new(AtomicU16::new(NO_END));
        let entry = SessionEntry { info, has_begun: false, end_code: end_code.clone(), awake: Arc::default() };
        table.entries.insert(number, (app.clone(), entry));
        Some(GuestSlot { counts: self.0.clone(), number, end_code })
    }

    pub(crate) fn guests_from(&self, ip: IpAddr) -> usize {
        self.0.guests.table.lock().by_ip.get(&ip).copied().unwrap_or(0)
    }
}

impl GuestSlot {
    /// The reason why the session must end, if there is one.
    pub(crate) fn end_code(&self) -> Option<CloseCode> {
        requested_end(&self.end_code)
    }

    /// Replaces the token that the session depends on.
    pub(crate) fn set_token(&self, token: SignedToken) {
        if let Some((_, entry)) = self.counts.guests.table.lock().entries.get_mut(&self.number) {
            entry.info.token = Some(token);
        }
    }
}

impl Drop for GuestSlot {
    fn drop(&mut self) {
        let mut table = self.counts.guests.table.lock();
        if let Some((_, entry)) = table.entries.remove(&self.number)
            && let Some(count @ 2..) = table.by_ip.remove(&entry.info.ip)
        {
            table.by_ip.insert(entry.info.ip, count - 1);
        }
    }
}
