//! When a silent node is pinged, and when it is left.
//!
//! A slow link looks like a silent node, so the waits double from the second silence on. They are short again once a
//! connection has done without the longer ones for a while.

const FIRST_MS: u64 = 2_000;
const LONGEST_MS: u64 = 16_000;
/// For a pong if there is no other address to go to.
const PONG_MS: u64 = 5_000;
/// For a pong that no request waits for. A short stall of a node must not send all its idle clients away.
const IDLE_PONG_MS: u64 = 4_000;
/// The longest times for opening a connection, and for the response to `login` or `resume`.
pub const OPEN_MS: u64 = 10_000;
pub const LOGIN_MS: u64 = 15_000;
/// How long the longer waits are kept on a new connection, and after a response that needed them.
const NEW_MS: u64 = 10_000;
const NEEDED_MS: u64 = 60_000;
/// A slow mobile link, of 128 kbit/s, and the longest time that a frame is granted on it.
const BYTES_PER_MS: u64 = 16;
const TRANSIT_MS: u64 = 4_000;
/// A timer that is so late shows that the program stood still. It gets time to read the waiting input.
const LATE_MS: u64 = 250;
const READ_MS: u64 = 1_000;

#[derive(Debug)]
struct Ping {
    sent_ms: u64,
    deadline_ms: u64,
    /// Only once, because all timers of a busy program are late.
    is_put_off: bool,
}

#[derive(Debug)]
pub struct Liveness {
    has_choice: bool,
    silences: u32,
    kept_until_ms: u64,
    heard_ms: u64,
    /// The ping after which nothing has arrived yet.
    ping: Option<Ping>,
}

impl Liveness {
    pub fn new(addresses: usize) -> Self {
        Self { has_choice: addresses > 1, silences: 0, kept_until_ms: 0, heard_ms: 0, ping: None }
    }

    /// The time for opening a connection.
    pub fn open_ms(&self) -> u64 {
        self.step_ms(2, OPEN_MS)
    }

    /// The time for a login that is cheap to repeat. A ping is not allowed before it.
    pub fn login_ms(&self) -> u64 {
        self.step_ms(3, LOGIN_MS)
    }

    pub fn resume_ms(&self) -> u64 {
        self.step_ms(4, LOGIN_MS)
    }

    /// One of these three times is over.
    pub fn ran_out(&mut self) {
        self.silences = self.silences.saturating_add(1);
    }

    /// A connection has resumed.
    pub fn connected(&mut self, now_ms: u64) {
        self.kept_until_ms = now_ms + NEW_MS;
        self.heard_ms = now_ms;
        self.ping = None;
    }

    /// Something has arrived on that connection.
    pub fn heard(&mut self, now_ms: u64) {
        if self.ping.take().is_some_and(|ping| now_ms > ping.sent_ms + FIRST_MS) {
            self.kept_until_ms = now_ms + NEEDED_MS;
        }
        if now_ms >= self.kept_until_ms {
            self.silences = 0;
        }
        self.heard_ms = now_ms;
    }

    /// When to call [`Self::ping`] and [`Self::gives_up`]. `asked_ms` is when the oldest request without a response
    /// was sent. Without one, the node may be silent for `idle_ms` at most.
    pub fn due_ms(&self, asked_ms: Option<u64>, idle_ms: u64) -> u64 {
        if let Some(ping) = &self.ping {
            return ping.deadline_ms;
        }
        let answer_ms = asked_ms.map_or(u64::MAX, |asked_ms| asked_ms.max(self.heard_ms) + self.answer_ms());
        answer_ms.min(self.heard_ms.saturating_add(self.step_ms(2, idle_ms)))
    }

    /// Returns whether a ping is to be sent, because none is on its way. `waiting_bytes` is the size of the largest
    /// frame that may hold up the pong, if a request waits.
    pub fn ping(&mut self, waiting_bytes: Option<usize>, now_ms: u64) -> bool {
        if self.ping.is_some() {
            return false;
        }
        let least_ms = match waiting_bytes {
            _ if !self.has_choice => PONG_MS,
            None => IDLE_PONG_MS,
            Some(_) => 0,
        };
        let transit_ms = (waiting_bytes.unwrap_or(0) as u64 / BYTES_PER_MS).min(TRANSIT_MS);
        let deadline_ms = now_ms + self.answer_ms().max(least_ms) + transit_ms;
        self.ping = Some(Ping { sent_ms: now_ms, deadline_ms, is_put_off: false });
        true
    }

    /// Returns whether the ping has had its time, so that the node is to be left.
    pub fn gives_up(&mut self, now_ms: u64) -> bool {
        let Some(ping) = self.ping.as_mut().filter(|ping| now_ms >= ping.deadline_ms) else { return false };
        if now_ms > ping.deadline_ms + LATE_MS && !ping.is_put_off {
            ping.is_put_off = true;
            ping.deadline_ms = now_ms + READ_MS;
            return false;
        }
        self.ran_out();
        true
    }

    /// From a request to the ping.
    fn answer_ms(&self) -> u64 {
        (FIRST_MS << self.silences.saturating_sub(1).min(16)).min(LONGEST_MS)
    }

    fn step_ms(&self, waits: u64, longest_ms: u64) -> u64 {
        if self.has_choice { (waits * self.answer_ms()).min(longest_ms) } else { longest_ms }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const IDLE_MS: u64 = 20_000;

    fn after(silences: u64, addresses: u64) -> Liveness {
        let mut liveness = Liveness::new(addresses as usize);
        (0..silences).for_each(|_| liveness.ran_out());
        liveness.connected(0);
        liveness
    }

    #[test]
    fn the_waits_are_those_of_all_clients() {
        let table: Value = include_str!("../../js/test/patience.json").parse().unwrap();
        for case in table["cases"].as_array().unwrap() {
            let mut liveness = after(case["silences"].as_u64().unwrap(), case["addresses"].as_u64().unwrap());
            let answer_ms = liveness.due_ms(Some(0), IDLE_MS);
            let idle_ms = liveness.due_ms(None, IDLE_MS);
            assert!(liveness.ping(Some(0), answer_ms));
            let waits = json!({
                "addresses": case["addresses"], "silences": case["silences"], "answer_ms": answer_ms,
                "pong_ms": liveness.due_ms(Some(0), IDLE_MS) - answer_ms,
                "open_ms": liveness.open_ms(), "login_ms": liveness.login_ms(), "idle_ms": idle_ms,
            });
            assert_eq!(&waits, case);
        }
    }

    #[test]
    fn a_large_frame_and_an_idle_connection_get_more_time_for_the_pong() {
        for (waiting_bytes, pong_ms) in [(Some(16_000), 3_000), (Some(1 << 20), 6_000), (None, 4_000)] {
            let mut liveness = after(0, 3);
            liveness.ping(waiting_bytes, 0);
            assert!(!liveness.gives_up(pong_ms - 1) && liveness.gives_up(pong_ms));
        }
    }

    #[test]
    fn a_program_that_stood_still_reads_before_it_gives_up_but_only_once() {
        let mut liveness = after(0, 3);
        liveness.ping(Some(0), 0);
        assert!(!liveness.gives_up(60_000));
        assert!(liveness.gives_up(120_000));
    }

    #[test]
    fn longer_waits_last_while_they_are_needed() {
        let mut liveness = after(2, 3);
        liveness.ping(Some(0), 20_000);
        liveness.heard(23_000);
        liveness.heard(82_999);
        assert_eq!(liveness.open_ms(), 8_000);
        liveness.heard(83_000);
        assert_eq!(liveness.open_ms(), 4_000);
    }
}
