//! Session activity for the audit log and for detection.

use chat::ids::UserId;
use security::texts::NotableMessage;
use security::usage::{OperationRecord, UsageWindow};

use super::SessionCore;

impl SessionCore {
    /// Messages to this user are answers from now on.
    pub(in crate::clients::session) fn record_sender(&mut self, user: &UserId) {
        self.usage.record_sender(user);
    }

    /// Operations that are recorded one by one, and the counts of time windows that have ended.
    pub(in crate::clients::session) fn usage(
        &mut self,
        now_ms: u64,
        ends: bool,
    ) -> (Vec<OperationRecord>, Vec<UsageWindow>) {
        self.usage.set_errors(self.counters.errors);
        (self.usage.take_operations(), self.usage.take_windows(now_ms, ends))
    }

    /// Messages to report to detection: their number, and the texts that matter by themselves.
    pub(in crate::clients::session) fn sent(&mut self, now_ms: u64) -> (Option<u64>, Vec<NotableMessage>) {
        (self.usage.take_message_count(now_ms), self.usage.take_notable_messages())
    }
}
