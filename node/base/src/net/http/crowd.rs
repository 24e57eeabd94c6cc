//! Limits the unauthenticated connections of each client address, so that no address can use up the server. An office
//! may need many for a moment. A handshake costs as much as many messages, so an address that opens connections too
//! quickly has to wait, and other clients do not.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use security::addresses::subscriber_prefix;

const WARN_INTERVAL: Duration = Duration::from_secs(60);
/// Connections that arrive within this time of their turn are not delayed.
const BURST: Duration = Duration::from_secs(2);

/// Clones share the counts.
#[derive(Clone)]
pub struct AddressLimits(Arc<AddressTable>);

struct AddressTable {
    max_per_address: usize,
    /// Time between two new connections of an address.
    min_interval: Duration,
    addresses: Mutex<HashMap<IpAddr, Address>>,
    last_warning: Mutex<Option<Instant>>,
}

struct Address {
    connections: usize,
    /// End of the intervals of all connections that the address has opened.
    busy_until: Instant,
}

/// The slot of a connection whose client is not authenticated yet.
pub struct AddressSlot {
    limits: AddressLimits,
    ip: IpAddr,
    /// Time to wait before the connection is served.
    pub delay: Duration,
    state: Mutex<AddressSlotState>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum AddressSlotState {
    Counted,
    Exempt,
    Released,
}

/// While it exists, a slot does not count for its address.
pub struct SlotExemption(Weak<AddressSlot>);

impl AddressLimits {
    /// Limits the number of connections, not their rate.
    pub fn new(max_per_address: usize) -> Self {
        Self::paced(max_per_address, 0)
    }

    /// Also limits new connections to `per_second` after a burst: further ones are delayed. 0 means no limit.
    pub fn paced(max_per_address: usize, per_second: u32) -> Self {
        let min_interval = Duration::from_secs(1).checked_div(per_second).unwrap_or_default();
        Self(Arc::new(AddressTable {
            max_per_address,
            min_interval,
            addresses: Mutex::default(),
            last_warning: Mutex::default(),
        }))
    }

    /// `None` if the address has too many connections.
    pub fn acquire(&self, ip: IpAddr) -> Option<AddressSlot> {
        self.acquire_paced(ip, self.0.min_interval)
    }

    fn acquire_paced(&self, ip: IpAddr, interval: Duration) -> Option<AddressSlot> {
        let subscriber_ip = subscriber_prefix(ip);
        let now = Instant::now();
        let mut addresses = self.0.addresses.lock();
        if addresses.len() == addresses.capacity() {
            addresses.retain(|_, address| address.is_active(now));
        }
        let address = addresses.entry(subscriber_ip).or_insert(Address { connections: 0, busy_until: now });
        if address.connections >= self.0.max_per_address {
            drop(addresses);
            self.warn_refused();
            return None;
        }
        address.connections += 1;
        address.busy_until = address.busy_until.max(now) + interval;
        let delay = (address.busy_until - now).saturating_sub(BURST);
        Some(AddressSlot {
            limits: self.clone(),
            ip: subscriber_ip,
            delay,
            state: Mutex::new(AddressSlotState::Counted),
        })
    }

    fn warn_refused(&self) {
        let mut last_warning = self.0.last_warning.lock();
        if last_warning.is_none_or(|told| told.elapsed() >= WARN_INTERVAL) {
            *last_warning = Some(Instant::now());
            let most = self.0.max_per_address;
            tracing::warn!(target: "node::net::http::crowd", event = "connections_refused", most, "too many connections from one address: refused");
        }
    }
}

impl Address {
    fn is_active(&self, now: Instant) -> bool {
        self.connections > 0 || self.busy_until > now
    }
}

impl AddressSlot {
    /// Returns true if the address has more connections than a few users need.
    pub(crate) fn is_crowded(&self) -> bool {
        self.limits
            .0
            .addresses
            .lock()
            .get(&self.ip)
            .is_some_and(|address| address.connections > self.limits.0.max_per_address / 4)
    }

    pub(crate) fn is_counted(&self) -> bool {
        *self.state.lock() == AddressSlotState::Counted
    }

    /// A further slot of the same address, for a connection that needs no handshake. `None` if it has too many.
    pub fn another(&self) -> Option<Self> {
        self.limits.acquire_paced(self.ip, Duration::ZERO)
    }

    /// Frees the slot for a time. `None` if it is free already.
    pub fn exempt(self: &Arc<Self>) -> Option<SlotExemption> {
        let mut state = self.state.lock();
        if *state != AddressSlotState::Counted {
            return None;
        }
        *state = AddressSlotState::Exempt;
        self.subtract();
        Some(SlotExemption(Arc::downgrade(self)))
    }

    /// Frees the slot. Called when the client is authenticated or disconnected.
    pub fn release(&self) {
        if std::mem::replace(&mut *self.state.lock(), AddressSlotState::Released) == AddressSlotState::Counted {
            self.subtract();
        }
    }

    fn subtract(&self) {
        let mut addresses = self.limits.0.addresses.lock();
        if let Some(address) = addresses.get_mut(&self.ip) {
            address.connections -= 1;
            if !address.is_active(Instant::now()) {
                addresses.remove(&self.ip);
            }
        }
    }
}

impl Drop for SlotExemption {
    fn drop(&mut self) {
        let Some(slot) = self.0.upgrade() else { return };
        let mut state = slot.state.lock();
        if *state == AddressSlotState::Exempt {
            *state = AddressSlotState::Counted;
            let mut addresses = slot.limits.0.addresses.lock();
            addresses.entry(slot.ip).or_insert(Address { connections: 0, busy_until: Instant::now() }).connections += 1;
        }
    }
}

impl Drop for AddressSlot {
    fn drop(&mut self) {
        self.release();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_has_so_many_until_a_client_is_known() {
        let limits = AddressLimits::new(4);
        let ip = IpAddr::from([203, 0, 113, 9]);
        let mut slots: Vec<_> = (0..9).map_while(|_| limits.acquire(ip)).collect();
        assert_eq!((slots.len(), slots[0].is_crowded()), (4, true));
        assert!(limits.acquire([203, 0, 113, 10].into()).is_some_and(|other| !other.is_crowded()));
        slots[0].release();
        let next = limits.acquire(ip);
        assert!(next.is_some() && limits.acquire(ip).is_none());
        drop(slots.remove(0));
        assert!(limits.acquire(ip).is_none(), "an authenticated connection is released once");
        drop((next, slots));
        assert!(limits.0.addresses.lock().is_empty());
    }

    #[test]
    fn a_burst_passes_and_what_comes_on_top_has_its_turn() {
        let limits = AddressLimits::paced(1_000, 100);
        let waits = |last: u8| -> Vec<_> {
            let enter = || limits.acquire([203, 0, 113, last].into()).map(|guest| guest.delay.as_millis());
            (0..300).filter_map(|_| enter()).collect()
        };
        let waited = waits(9);
        // The calls themselves may have taken a moment.
        assert!(waited[..200].iter().all(|wait| *wait == 0) && waited.is_sorted(), "{waited:?}");
        assert!((700..=1_000).contains(&waited[299]), "{waited:?}");
        assert_eq!(waits(10)[0], 0, "others do not wait for it");
        assert!(limits.0.addresses.lock().values().all(|address| address.connections == 0));
    }

    #[test]
    fn a_slot_counts_again_after_its_exemption_unless_it_was_released() {
        let limits = AddressLimits::new(1);
        let slot = Arc::new(limits.acquire(IpAddr::from([192, 0, 2, 1])).unwrap());
        let exemption = slot.exempt().unwrap();
        assert!(slot.exempt().is_none() && slot.another().is_some());
        drop(exemption);
        assert!(slot.another().is_none());

        let exemption = slot.exempt().unwrap();
        slot.release();
        drop(exemption);
        assert!(slot.another().is_some());
    }
}
