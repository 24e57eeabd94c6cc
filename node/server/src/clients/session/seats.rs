//! Brings the signals of a call to one seat. They travel to all sessions of its user, with the seat in front of the
//! frame. So no node has to know where a seat is, and a seat can move to another connection at any time.

use std::collections::VecDeque;

use bytestring::ByteString;
use chat::call::Seat;
use chat::limits;

/// Stands before and after the seat. Frames begin with a brace.
const MARK: char = '@';

pub(super) fn address(seat: Seat, frame: &str) -> ByteString {
    format!("{MARK}{}{MARK}{frame}", seat.0).into()
}

/// The seats that a connection has named in its requests, the newest last.
#[derive(Default)]
pub(super) struct HeldSeats(VecDeque<Seat>);

impl HeldSeats {
    pub(super) fn hold(&mut self, seat: Seat) {
        self.0.retain(|held| *held != seat);
        if self.0.len() == limits::SESSION_SEATS {
            self.0.pop_front();
        }
        self.0.push_back(seat);
    }

    /// Returns the frame for the client, unless it is addressed to a seat that is not held here.
    pub(super) fn admit(&self, delivered: ByteString) -> Option<ByteString> {
        let Some(addressed) = delivered.strip_prefix(MARK) else { return Some(delivered) };
        let (seat, frame) = addressed.split_once(MARK)?;
        self.0.contains(&Seat(seat.parse().ok()?)).then(|| delivered.slice_ref(frame))
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_connection_receives_for_the_seats_that_it_named_last() {
        let seat = |number: usize| Seat(Uuid::from_u128(number as u128));
        let mut seats = HeldSeats::default();
        (0..limits::SESSION_SEATS).chain([0, 99]).for_each(|number| seats.hold(seat(number)));
        let receives = |number| seats.admit(address(seat(number), "{@}")) == Some("{@}".into());
        assert_eq!([0, 1, 2, 98, 99].map(receives), [true, false, true, false, true]);
        assert_eq!(seats.admit("{@}".into()), Some("{@}".into()));
    }
}
