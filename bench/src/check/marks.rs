//! Tracks the messages of one sender that a member has received: all up to an index, and a bitmap of those beyond.

/// Maximum distance from the first missing message at which an arrival is still tracked.
pub const AHEAD: u32 = 64;

/// Order of an arrival among the messages of its sender.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MessageArrival {
    /// The next of its sender.
    Next,
    /// Before an earlier one or after a later one of its sender.
    OutOfOrder,
    Again,
    /// Too far ahead to track the messages missing before it.
    TooFar,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SeenMarks {
    /// All messages up to this index have arrived.
    upto: u32,
    /// Bit n: message `upto + 2 + n` has arrived. Message `upto + 1` has not.
    beyond: u64,
}

impl SeenMarks {
    pub fn arrive(&mut self, place: u32) -> MessageArrival {
        let Some(distance) = place.checked_sub(self.upto + 1) else { return MessageArrival::Again };
        if distance == 0 {
            let in_order = self.beyond == 0;
            self.upto += 1;
            while self.beyond & 1 == 1 {
                self.upto += 1;
                self.beyond >>= 1;
            }
            self.beyond >>= 1;
            return if in_order { MessageArrival::Next } else { MessageArrival::OutOfOrder };
        }
        if distance > AHEAD {
            return MessageArrival::TooFar;
        }
        let bit = 1 << (distance - 1);
        if self.beyond & bit != 0 {
            return MessageArrival::Again;
        }
        self.beyond |= bit;
        MessageArrival::OutOfOrder
    }

    /// The first message that has not arrived.
    pub fn awaited(&self) -> u32 {
        self.upto + 1
    }

    /// Messages up to `sent` that have not arrived.
    pub fn missing(&self, sent: u32) -> u32 {
        sent.saturating_sub(self.upto).saturating_sub(self.beyond.count_ones())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn arrivals(places: &[u32]) -> (Vec<MessageArrival>, SeenMarks) {
        let mut marks = SeenMarks::default();
        let seen = places.iter().map(|place| marks.arrive(*place)).collect();
        (seen, marks)
    }

    #[test]
    fn in_order_each_is_the_next() {
        let (seen, marks) = arrivals(&[1, 2, 3]);
        assert_eq!(seen, [MessageArrival::Next; 3]);
        assert_eq!((marks.missing(3), marks.missing(5)), (0, 2));
    }

    #[test]
    fn late_ones_are_told_from_repeated_ones() {
        let (seen, marks) = arrivals(&[1, 3, 5, 2, 3, 4, 5, 1, 6]);
        use MessageArrival::{Again, Next, OutOfOrder};
        assert_eq!(seen, [Next, OutOfOrder, OutOfOrder, OutOfOrder, Again, OutOfOrder, Again, Again, Next]);
        assert_eq!(marks, SeenMarks { upto: 6, beyond: 0 });
    }

    #[test]
    fn too_far_ahead_is_not_forgotten_silently() {
        let (seen, marks) = arrivals(&[AHEAD + 1, AHEAD + 2]);
        assert_eq!(seen, [MessageArrival::OutOfOrder, MessageArrival::TooFar]);
        assert_eq!(marks.missing(AHEAD + 2), AHEAD + 1);
    }

    #[test]
    fn every_order_of_arrival_ends_with_nothing_missing() {
        for orders in [[1, 2, 3, 4], [4, 3, 2, 1], [2, 4, 1, 3], [3, 1, 4, 2], [2, 1, 4, 3]] {
            let (_, marks) = arrivals(&orders);
            assert_eq!(marks, SeenMarks { upto: 4, beyond: 0 }, "{orders:?}");
        }
    }
}
