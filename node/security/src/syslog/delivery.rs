//! Decides which records the collector has, by the ends of the connections (ADR 204). Pure.
//!
//! A proxy accepts data and connections for a collector that hangs, and closes in the usual way when that one is killed.

use super::LogSizes;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ConnectionEnd {
    Closed,
    /// The collector is slow, or it hung and has died.
    ClosedLate,
    /// The collector hangs behind a proxy, or never closes.
    NotClosed,
}

pub(super) struct Delivery {
    confirmed: LogSizes,
    next: LogSizes,
    /// The last connection was closed late, and its records are being sent again.
    was_late: bool,
}

impl Delivery {
    pub(super) fn new(confirmed: LogSizes) -> Self {
        Self { confirmed, next: confirmed, was_late: false }
    }

    /// Where the next connection starts.
    pub(super) fn next(&self) -> LogSizes {
        self.next
    }

    pub(super) fn has_unconfirmed(&self) -> bool {
        self.next != self.confirmed
    }

    pub(super) fn on_failure(&mut self) {
        *self = Self::new(self.confirmed);
    }

    /// Returns how far the records are delivered, if this end confirms any.
    pub(super) fn on_end(&mut self, sent: LogSizes, end: ConnectionEnd) -> Option<LogSizes> {
        let was_late = std::mem::take(&mut self.was_late);
        match end {
            // A collector that never closes must still get new records.
            ConnectionEnd::NotClosed => self.next = sent,
            _ if self.has_unconfirmed() => self.next = self.confirmed,
            ConnectionEnd::ClosedLate if !was_late => self.was_late = true,
            ConnectionEnd::Closed | ConnectionEnd::ClosedLate => {
                *self = Self::new(sent);
                return Some(sent);
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::ConnectionEnd::{Closed, ClosedLate, NotClosed};
    use super::*;

    #[test]
    fn records_are_sent_again_unless_their_own_connection_confirms_them() {
        // Each connection sends ten records. The numbers are where the next one starts, and what is confirmed.
        for (ends, next, confirmed) in [
            (&[Closed, Closed][..], 20, 20),
            (&[NotClosed, NotClosed], 20, 0),
            (&[Closed, NotClosed, Closed], 10, 10),
            (&[NotClosed, ClosedLate, ClosedLate], 0, 0),
            (&[ClosedLate], 0, 0),
            (&[ClosedLate, ClosedLate], 10, 10),
        ] {
            let mut delivery = Delivery::new(LogSizes::default());
            for end in ends {
                delivery.on_end(delivery.next().map(|next| next + 10), *end);
            }
            assert_eq!((delivery.next()[0], delivery.confirmed[0]), (next, confirmed), "{ends:?}");
        }
    }
}
