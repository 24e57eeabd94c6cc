//! What messages (`outbox.rs`) and changes (`acts.rs`) have in common: to the app they are one queue.

use serde_json::json;

use super::Views;
use super::waiting::Timer;
use crate::output::ServiceError;

impl Views {
    /// Removes what has failed, or has not left yet.
    pub(super) fn discard(&mut self, call: u64, id: &str) {
        if self.discard_act(id) || self.discard_message(id) {
            self.outbox.remember(id, Err(ServiceError::discarded()));
        }
        // A second tap on the same button is no error.
        if self.outbox.result(id) == Some(&Err(ServiceError::discarded())) {
            return self.finish(call);
        }
        self.settle(call, Err(ServiceError::new("too_late", 1322, "it has left, and the service may have it")));
    }

    pub(super) fn wait_all_sent(&mut self, call: u64, timeout_ms: u64) {
        self.queue_calls.push(call);
        self.after(Timer::AllSent(call), timeout_ms, move |views| {
            views.queue_calls.retain(|one| *one != call);
            views.settle(call, Ok(json!(false)));
        });
    }

    pub(super) fn release_queue_calls(&mut self) {
        if self.queue_calls.is_empty() || self.outbox.waiting().next().is_some() || self.waiting_acts().next().is_some()
        {
            return;
        }
        for call in std::mem::take(&mut self.queue_calls) {
            self.cancel(&Timer::AllSent(call));
            self.settle(call, Ok(json!(true)));
        }
    }
}
