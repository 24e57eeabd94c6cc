//! The requests of one client: those that wait for the connection, the window or a retry, and those in flight. A
//! request stays the same in every attempt: its JSON with its `client_msg_id`.

use std::collections::{BTreeMap, VecDeque};

use protocol::errors::{Effect, ErrorCode};
use protocol::ids::ClientMsgId;
use protocol::wire::{Request, ServerFrame, Target, WireError};

use super::backoff::jittered;

/// Limits of the pause before a request is repeated, in milliseconds.
const RETRY_BASE_MS: u64 = 50;
const RETRY_CAP_MS: u64 = 2_000;

/// The reason why a request did not succeed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Failure {
    /// The service refused the request. `repeated` is set if an earlier attempt may have been executed.
    Rejected { error: WireError, repeated: bool },
    /// The request may or may not have been executed.
    Unknown { last: Option<WireError> },
    /// The request was not executed.
    NotSent { last: Option<WireError> },
}

/// Identifies a message. Messages to the same user or group are sent in the order of the calls.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    to: Target,
    id: ClientMsgId,
}

impl Message {
    pub fn of(request: &Request) -> Option<Self> {
        match request {
            Request::Send { to, client_msg_id, .. } => Some(Self { to: to.clone(), id: *client_msg_id }),
            _ => None,
        }
    }
}

/// One request, in all of its attempts.
#[derive(Debug)]
pub struct Pending<P> {
    /// The request's JSON object without `id`.
    pub json: String,
    /// The receiver of the response.
    pub purpose: P,
    /// The request fails after this time, in milliseconds of the client's clock.
    pub deadline_ms: u64,
    /// Set if the request may be sent again after an attempt with an unknown outcome.
    pub repeatable: bool,
    message: Option<Message>,
    /// The position in the order of all calls. 0 for the core's own requests, which are sent first.
    number: u64,
    not_before_ms: u64,
    attempts: u32,
    /// Set if an attempt may have been executed. Never reset, because an old attempt can still be executed later.
    uncertain: bool,
    last: Option<WireError>,
}

impl<P> Pending<P> {
    pub fn new(json: String, purpose: P, deadline_ms: u64, repeatable: bool) -> Self {
        Self {
            json,
            purpose,
            deadline_ms,
            repeatable,
            message: None,
            number: 0,
            not_before_ms: 0,
            attempts: 0,
            uncertain: false,
            last: None,
        }
    }

    pub fn with_message(self, message: Option<Message>) -> Self {
        Self { message, ..self }
    }

    fn give_up(self) -> (P, Failure) {
        let failure = match self.uncertain {
            true => Failure::Unknown { last: self.last },
            false => Failure::NotSent { last: self.last },
        };
        (self.purpose, failure)
    }
}

#[derive(Debug)]
struct Flight<P> {
    pending: Pending<P>,
    since_ms: u64,
}

/// The result of a response.
#[derive(Debug)]
pub enum Settled<P> {
    Done(P, Box<ServerFrame>),
    Failed(P, Failure),
    /// The request will be sent again.
    Retrying,
    /// There is no such request, because it has already failed.
    Unmatched,
}

#[derive(Debug)]
pub struct Requests<P> {
    /// Sorted by number.
    waiting: VecDeque<Pending<P>>,
    last_number: u64,
    flight: BTreeMap<u64, Flight<P>>,
    window: usize,
    /// Repeated attempts since the client was created.
    pub retries: u64,
}

impl<P> Requests<P> {
    pub fn new(window: usize) -> Self {
        Self { waiting: VecDeque::new(), last_number: 0, flight: BTreeMap::new(), window, retries: 0 }
    }

    /// Sets the server's window, from `hello`.
    pub fn set_window(&mut self, window: usize) {
        self.window = window.max(1);
    }

    pub fn waiting(&self) -> usize {
        self.waiting.len()
    }

    pub fn push(&mut self, pending: Pending<P>) {
        self.last_number += 1;
        self.waiting.push_back(Pending { number: self.last_number, ..pending });
    }

    /// Adds one of the core's own requests before all others.
    pub fn push_front(&mut self, pending: Pending<P>) {
        self.waiting.push_front(pending);
    }

    /// Returns a request to its old position, so that it is sent again.
    fn put_back(&mut self, pending: Pending<P>) {
        let index = self.waiting.partition_point(|other| other.number <= pending.number);
        self.waiting.insert(index, pending);
    }

    /// The times at which the waiting requests may be sent. A message is never sent before earlier ones to the same
    /// receiver.
    fn ready_ms(&self) -> impl Iterator<Item = u64> {
        let mut delayed: Vec<(&Target, u64)> = Vec::new();
        self.waiting.iter().map(move |pending| {
            let Some(Message { to, .. }) = &pending.message else { return pending.not_before_ms };
            let ahead_ms = delayed.iter().filter(|(other, _)| *other == to).map(|(_, at_ms)| *at_ms).max().unwrap_or(0);
            if pending.not_before_ms > ahead_ms {
                delayed.push((to, pending.not_before_ms));
            }
            ahead_ms.max(pending.not_before_ms)
        })
    }

    /// Returns the previous message to the same receiver, if it has no response yet.
    fn predecessor(&self, pending: &Pending<P>) -> Option<ClientMsgId> {
        let Message { to, .. } = pending.message.as_ref()?;
        let flying = self.flight.values().map(|flight| &flight.pending).filter(|other| other.number < pending.number);
        let ahead = flying.filter(|other| other.message.as_ref().is_some_and(|message| message.to == *to));
        ahead.max_by_key(|other| other.number)?.message.as_ref().map(|message| message.id)
    }

    /// Returns the next request that may be sent now, as frame `id`.
    pub fn transmit(&mut self, id: u64, now_ms: u64) -> Option<String> {
        if self.flight.len() >= self.window {
            return None;
        }
        let index = self.ready_ms().position(|at_ms| at_ms <= now_ms)?;
        let mut pending = self.waiting.remove(index)?;
        self.retries += u64::from(pending.attempts > 0);
        pending.attempts += 1;
        let after = self.predecessor(&pending).map(|ClientMsgId(after)| format!("\"after\":\"{after}\","));
        let fields = pending.json.strip_prefix('{').unwrap_or(&pending.json);
        let text = format!("{{\"id\":{id},{}{fields}", after.unwrap_or_default());
        self.flight.insert(id, Flight { pending, since_ms: now_ms });
        Some(text)
    }

    /// Receives a response with `re: id` that is no error.
    pub fn answered(&mut self, id: u64, frame: ServerFrame) -> Settled<P> {
        self.take(id).map_or(Settled::Unmatched, |purpose| Settled::Done(purpose, Box::new(frame)))
    }

    /// Ends the request in flight with this id, for a caller that reads the response itself.
    pub fn take(&mut self, id: u64) -> Option<P> {
        self.flight.remove(&id).map(|flight| flight.pending.purpose)
    }

    /// Returns the request in flight with this id.
    pub fn in_flight(&mut self, id: u64) -> Option<&mut Pending<P>> {
        self.flight.get_mut(&id).map(|flight| &mut flight.pending)
    }

    /// Receives an error with `re: id`.
    pub fn refused(&mut self, id: u64, error: WireError, now_ms: u64, random: u64) -> Settled<P> {
        let Some(Flight { mut pending, .. }) = self.flight.remove(&id) else { return Settled::Unmatched };
        let repeated = pending.uncertain;
        pending.uncertain |= error.effect == Effect::Unknown;
        let is_retried = error.retryable && (pending.repeatable || !pending.uncertain) && now_ms < pending.deadline_ms;
        if !is_retried {
            return match error.retryable {
                true => {
                    pending.last = Some(error);
                    let (purpose, failure) = pending.give_up();
                    Settled::Failed(purpose, failure)
                }
                false => Settled::Failed(pending.purpose, Failure::Rejected { error, repeated }),
            };
        }
        // A message that only waits for the previous one follows it without a pause.
        if error.code != ErrorCode::PredecessorMissing.number() {
            let backoff_ms = jittered(RETRY_BASE_MS, RETRY_CAP_MS, pending.attempts - 1, random);
            pending.not_before_ms = now_ms + error.retry_after_ms.unwrap_or(0) + backoff_ms;
        }
        pending.last = Some(error);
        self.put_back(pending);
        Settled::Retrying
    }

    /// The connection is lost. The outcome of requests in flight is unknown, and they are sent first on the next
    /// connection, in the order of the calls. Returns the requests that must not be repeated.
    pub fn disconnected(&mut self) -> Vec<(P, Failure)> {
        let mut lost = Vec::new();
        for (_, flight) in std::mem::take(&mut self.flight) {
            let mut pending = flight.pending;
            pending.uncertain = true;
            match pending.repeatable {
                true => self.put_back(pending),
                false => lost.push(pending.give_up()),
            }
        }
        lost
    }

    /// Removes and returns requests whose deadline has passed.
    pub fn expire(&mut self, now_ms: u64) -> Vec<(P, Failure)> {
        let mut expired = Vec::new();
        while let Some(index) = self.waiting.iter().position(|p| p.deadline_ms <= now_ms) {
            expired.extend(self.waiting.remove(index).map(Pending::give_up));
        }
        let late: Vec<u64> =
            self.flight.iter().filter(|(_, f)| f.pending.deadline_ms <= now_ms).map(|(id, _)| *id).collect();
        for id in late {
            if let Some(Flight { mut pending, .. }) = self.flight.remove(&id) {
                pending.uncertain = true;
                expired.push(pending.give_up());
            }
        }
        expired
    }

    /// Removes and returns all requests, because the client does not connect again.
    pub fn abandon(&mut self) -> Vec<(P, Failure)> {
        let mut left = Vec::new();
        for (_, Flight { mut pending, .. }) in std::mem::take(&mut self.flight) {
            pending.uncertain = true;
            left.push(pending.give_up());
        }
        left.extend(std::mem::take(&mut self.waiting).into_iter().map(Pending::give_up));
        left
    }

    /// The time at which the oldest request in flight was sent.
    pub fn oldest_flight_ms(&self) -> Option<u64> {
        self.flight.values().map(|f| f.since_ms).min()
    }

    /// The requests in flight.
    pub fn flying(&self) -> impl Iterator<Item = &Pending<P>> {
        self.flight.values().map(|flight| &flight.pending)
    }

    /// The time at which [`Self::expire`], or with `online` also [`Self::transmit`], must be called next.
    pub fn next_wakeup_ms(&self, online: bool) -> Option<u64> {
        let has_capacity = online && self.flight.len() < self.window;
        let waiting = self.waiting.iter().zip(self.ready_ms());
        let waiting =
            waiting.map(|(p, ready_ms)| if has_capacity { p.deadline_ms.min(ready_ms) } else { p.deadline_ms });
        waiting.chain(self.flight.values().map(|f| f.pending.deadline_ms)).min()
    }

    /// Removes all requests whose purpose does not match `keep`.
    pub fn retain(&mut self, keep: impl Fn(&P) -> bool) {
        self.waiting.retain(|p| keep(&p.purpose));
        self.flight.retain(|_, f| keep(&f.pending.purpose));
    }
}

#[cfg(test)]
mod tests {
    use protocol::errors::ErrorCode;
    use protocol::ids::UserId;
    use uuid::Uuid;

    use super::*;

    fn requests(n: u64) -> Requests<u64> {
        let mut requests = Requests::new(2);
        for purpose in 0..n {
            requests.push(Pending::new(format!("{{\"n\":{purpose}}}"), purpose, 1_000, true));
        }
        requests
    }

    fn error(code: ErrorCode) -> WireError {
        WireError::new(code, "", "t")
    }

    #[test]
    fn the_window_holds_requests_back() {
        let mut requests = requests(3);
        assert_eq!(requests.transmit(10, 0).as_deref(), Some("{\"id\":10,\"n\":0}"));
        assert!(requests.transmit(11, 0).is_some());
        assert_eq!(requests.transmit(12, 0), None);
        assert!(matches!(requests.answered(10, ServerFrame::Pong { re: 10 }), Settled::Done(0, _)));
        assert_eq!(requests.transmit(13, 0).as_deref(), Some("{\"id\":13,\"n\":2}"));
        assert!(matches!(requests.answered(10, ServerFrame::Pong { re: 10 }), Settled::Unmatched));
    }

    #[test]
    fn a_lost_connection_repeats_what_was_in_flight_first_and_in_order() {
        let mut requests = requests(3);
        requests.transmit(1, 0);
        requests.transmit(2, 0);
        assert!(requests.disconnected().is_empty());
        assert_eq!(requests.transmit(3, 0).as_deref(), Some("{\"id\":3,\"n\":0}"));
        assert_eq!(requests.transmit(4, 0).as_deref(), Some("{\"id\":4,\"n\":1}"));
        assert_eq!(requests.retries, 2);
    }

    #[test]
    fn a_deadline_says_whether_anything_can_have_happened() {
        let mut requests = requests(3);
        requests.transmit(1, 0);
        let expired = requests.expire(1_000);
        let outcome = |purpose| &expired.iter().find(|(p, _)| *p == purpose).unwrap().1;
        assert_eq!(outcome(0), &Failure::Unknown { last: None });
        assert_eq!(outcome(1), &Failure::NotSent { last: None });
        assert_eq!(requests.next_wakeup_ms(true), None);
    }

    #[test]
    fn a_refusal_without_effect_waits_and_stays_certain() {
        let mut requests = requests(1);
        requests.transmit(1, 0);
        let mut overloaded = error(ErrorCode::Overloaded);
        overloaded.retry_after_ms = Some(200);
        assert!(matches!(requests.refused(1, overloaded.clone(), 100, 7), Settled::Retrying));
        assert_eq!(requests.transmit(2, 299), None);
        assert_eq!(requests.next_wakeup_ms(true), Some(307));
        assert!(requests.transmit(2, 307).is_some());
        let Settled::Failed(0, failure) = requests.refused(2, overloaded.clone(), 1_000, 7) else { panic!() };
        assert_eq!(failure, Failure::NotSent { last: Some(overloaded) });
    }

    #[test]
    fn a_rejection_after_an_unknown_attempt_says_so() {
        let mut requests = requests(1);
        requests.transmit(1, 0);
        assert!(matches!(requests.refused(1, error(ErrorCode::OutcomeUnknown), 0, 0), Settled::Retrying));
        requests.transmit(2, 0);
        let no = error(ErrorCode::NotAMember);
        let Settled::Failed(0, failure) = requests.refused(2, no.clone(), 0, 0) else { panic!() };
        assert_eq!(failure, Failure::Rejected { error: no, repeated: true });
    }

    #[test]
    fn what_must_not_be_repeated_is_unknown_after_a_lost_connection() {
        let mut requests = Requests::new(1);
        requests.push(Pending::new("{}".into(), 0u64, 1_000, false));
        requests.transmit(1, 0);
        assert_eq!(requests.disconnected(), vec![(0, Failure::Unknown { last: None })]);
        assert_eq!(requests.transmit(2, 0), None);
    }

    fn messages(n: u64) -> Requests<u64> {
        let mut requests = Requests::new(8);
        for purpose in 0..n {
            let message = Message {
                to: Target::User(UserId::new("bob").unwrap()),
                id: ClientMsgId(Uuid::from_u128(purpose.into())),
            };
            let pending = Pending::new(format!("{{\"n\":{purpose}}}"), purpose, 9_000, true);
            requests.push(pending.with_message(Some(message)));
        }
        requests
    }

    fn frame(id: u64, after: Option<u64>, n: u64) -> Option<String> {
        let after = after.map(|after| format!("\"after\":\"{}\",", Uuid::from_u128(after.into())));
        Some(format!("{{\"id\":{id},{}\"n\":{n}}}", after.unwrap_or_default()))
    }

    #[test]
    fn a_message_names_the_one_in_front_of_it_and_never_passes_it() {
        let mut requests = messages(4);
        assert_eq!(requests.transmit(1, 0), frame(1, None, 0));
        assert_eq!(requests.transmit(2, 0), frame(2, Some(0), 1));
        assert_eq!(requests.transmit(3, 0), frame(3, Some(1), 2));
        let mut overloaded = error(ErrorCode::Overloaded);
        overloaded.retry_after_ms = Some(200);
        assert!(matches!(requests.refused(1, overloaded, 0, 0), Settled::Retrying));
        assert_eq!(requests.transmit(4, 0), None, "the fourth waits for the first");
        assert_eq!(requests.next_wakeup_ms(true), Some(200));
        for id in [3, 2] {
            let missing = error(ErrorCode::PredecessorMissing);
            assert!(matches!(requests.refused(id, missing, 10, 0), Settled::Retrying));
        }
        assert_eq!(requests.transmit(4, 199), None);
        let again: Vec<_> = (4..=7).map(|id| requests.transmit(id, 200)).collect();
        let after = |n: u64| n.checked_sub(1);
        assert_eq!(again, (0..4).map(|n| frame(4 + n, after(n), n)).collect::<Vec<_>>());
        // The same applies after a lost connection.
        assert!(matches!(requests.refused(4, error(ErrorCode::OutcomeUnknown), 200, 0), Settled::Retrying));
        assert!(requests.disconnected().is_empty());
        let again: Vec<_> = (8..=11).map(|id| requests.transmit(id, 300)).collect();
        assert_eq!(again, (0..4).map(|n| frame(8 + n, after(n), n)).collect::<Vec<_>>());
    }
}
