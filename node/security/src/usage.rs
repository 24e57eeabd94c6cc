//! Counts a session's requests. Each kind of request gets one record in five minutes; notable operations have their
//! own. Pure: a session's core counts, its shell reports.

use chat::ids::{ConversationId, UserId};
use chat::limits;
use chat::wire::Request;
pub use chat::wire::RequestGroup;
use serde::{Deserialize, Serialize};

use super::texts::{NotableMessage, RecentTexts};
use crate::plain_values;

/// Operations with their own records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RecordedOperation {
    /// Reading more than one page of a conversation. Recorded at the second, fourth, eighth page and so on.
    ReadHistory,
    ReadMembers,
    ReadContacts,
    ReadProfiles,
    ReadDevices,
    CreateGroup,
    JoinGroup,
    LeaveGroup,
    /// Any administration by a group's owner or admins.
    AdministerGroup,
    ChangeProfile,
    ChangePrivacy,
    RevokeLogins,
    ChangeContact,
    ChangeConsent,
    /// A request about the user's own data.
    AskRight,
    ChangePassword,
    /// A request to add or remove a second factor.
    ChangeFactors,
    /// A link for a forgotten password is sent.
    AskResetLink,
    /// A password is set with such a link.
    ResetPassword,
    /// A required second factor is prepared, without a session.
    PrepareFactor,
    AddFactor,
    /// A request for another mail address.
    AskMailAddress,
    /// The user's own change of the mail address takes effect. The object is a JSON array of the former and the new one.
    ChangeMailAddress,
    /// Such changes are undone. The amount is the Unix time of the first of them, in milliseconds.
    RestoreMailAddress,
    /// The user makes the account. The object is the id of the invitation, if there is one.
    SignUp,
}

impl RecordedOperation {
    /// True if it can take access away from somebody, so that a restore names it when it undoes it.
    pub fn is_protective(self) -> bool {
        match self {
            Self::LeaveGroup
            | Self::AdministerGroup
            | Self::ChangePrivacy
            | Self::RevokeLogins
            | Self::ChangeContact
            | Self::ChangeConsent
            | Self::AskRight
            | Self::ChangePassword
            | Self::ChangeFactors
            | Self::ResetPassword
            | Self::AddFactor
            | Self::ChangeMailAddress
            | Self::RestoreMailAddress => true,
            Self::ReadHistory
            | Self::ReadMembers
            | Self::ReadContacts
            | Self::ReadProfiles
            | Self::ReadDevices
            | Self::CreateGroup
            | Self::JoinGroup
            | Self::ChangeProfile
            | Self::AskResetLink
            | Self::PrepareFactor
            | Self::AskMailAddress
            | Self::SignUp => false,
        }
    }

    /// True for the records from which a former mail address is restored. Their objects need no consent.
    pub fn is_address_history(self) -> bool {
        matches!(self, Self::ChangeMailAddress | Self::RestoreMailAddress)
    }
}

plain_values!(RequestGroup, RecordedOperation);

/// An operation that gets its own record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OperationRecord {
    pub operation: RecordedOperation,
    pub object: String,
    pub amount: u64,
}

impl From<RecordedOperation> for OperationRecord {
    fn from(operation: RecordedOperation) -> Self {
        Self { operation, object: String::new(), amount: 0 }
    }
}

fn operation_record(request: &Request) -> Option<OperationRecord> {
    use Request as R;
    let record = |operation, object: &dyn ToString, amount: usize| {
        Some(OperationRecord { operation, object: object.to_string(), amount: amount as u64 })
    };
    match request {
        R::Members { group, .. } | R::Bans { group, .. } => record(RecordedOperation::ReadMembers, &group.0, 0),
        R::Profiles { users } => record(RecordedOperation::ReadProfiles, &"", users.len()),
        R::Sync { .. } => record(RecordedOperation::ReadContacts, &"", 0),
        R::Devices => record(RecordedOperation::ReadDevices, &"", 0),
        R::CreateGroup { group, members, .. } => record(RecordedOperation::CreateGroup, &group.0, members.len()),
        R::Join { group, invite, .. } => record(RecordedOperation::JoinGroup, &group.0, invite.iter().len()),
        R::Leave { group } => record(RecordedOperation::LeaveGroup, &group.0, 0),
        R::Invite { group, users } => record(RecordedOperation::AdministerGroup, &group.0, users.len()),
        R::Kick { group, .. } | R::SetRole { group, .. } | R::Ban { group, .. } => {
            record(RecordedOperation::AdministerGroup, &group.0, 1)
        }
        R::Unban { group, .. } | R::Mute { group, .. } | R::Unmute { group, .. } => {
            record(RecordedOperation::AdministerGroup, &group.0, 1)
        }
        R::AnswerJoin { group, .. } => record(RecordedOperation::AdministerGroup, &group.0, 1),
        R::ChangeGroup { group, .. } | R::SetGroupPicture { group, .. } | R::Dissolve { group } => {
            record(RecordedOperation::AdministerGroup, &group.0, 0)
        }
        R::SetLive { group, .. } | R::EndLive { group } => record(RecordedOperation::AdministerGroup, &group.0, 0),
        R::AddInvite { group, .. } | R::RevokeInvite { group, .. } => {
            record(RecordedOperation::AdministerGroup, &group.0, 0)
        }
        R::SetProfile { .. } | R::SetPicture { .. } => record(RecordedOperation::ChangeProfile, &"", 0),
        R::SetPrivacy { .. } => record(RecordedOperation::ChangePrivacy, &"", 0),
        R::RevokeLogins { .. } => record(RecordedOperation::RevokeLogins, &"", 0),
        R::Consent { .. } | R::WithdrawConsent { .. } => record(RecordedOperation::ChangeConsent, &"", 0),
        R::AskRight { .. } => record(RecordedOperation::AskRight, &"", 0),
        R::ChangePassword { .. } => record(RecordedOperation::ChangePassword, &"", 0),
        R::ChangeFactors { change, .. } => record(RecordedOperation::ChangeFactors, &change.name(), 0),
        R::AskContact { user, .. } | R::AnswerContact { user, .. } | R::RemoveContact { user } => {
            record(RecordedOperation::ChangeContact, user, 1)
        }
        R::Block { user } | R::Unblock { user } => record(RecordedOperation::ChangeContact, user, 1),
        _ => None,
    }
}

/// The kind that a request is counted as, and the operation if it gets its own record.
pub fn classify(request: &Request) -> (RequestGroup, Option<RecordedOperation>) {
    (request.usage(), operation_record(request).map(|noted| noted.operation))
}

/// Requests of one kind in a time window.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UsageWindow {
    pub group: RequestGroup,
    pub window_ms: u64,
    pub requests: u64,
    pub errors: u64,
}

/// Detection gets messages in batches of this size, or once the first of a batch is this old.
const MESSAGE_BATCH: u64 = 20;
const MESSAGE_BATCH_MS: u64 = 30_000;

/// Requests of a session that are not reported yet.
#[derive(Debug, Default)]
pub struct SessionUsage {
    /// Messages that are not reported to detection yet, and the time of the first.
    messages: u64,
    messages_since_ms: u64,
    texts: RecentTexts,
    since_ms: Option<u64>,
    requests: [u64; RequestGroup::ALL.len()],
    /// Errors since the session began, and the number of reported ones.
    errors: u64,
    reported_errors: u64,
    /// The conversation whose history is being read, and how many pages of it.
    history: Option<(ConversationId, u64)>,
    operations: Vec<OperationRecord>,
}

impl SessionUsage {
    /// The session got a private message of another user.
    pub fn record_sender(&mut self, user: &UserId) {
        self.texts.record_sender(user);
    }

    pub fn count(&mut self, now_ms: u64, request: &Request) {
        if super::off::is_off() {
            return;
        }
        self.since_ms.get_or_insert(now_ms);
        self.requests[request.usage() as usize] += 1;
        match request {
            Request::Send { to, body, mentions, .. } if self.texts.inspect(now_ms, to, body, mentions) => {}
            // Detection sees a scheduled message when it is written, because no session sends it.
            Request::Schedule { message, replace: false, .. }
                if self.texts.inspect(now_ms, &message.to, &message.body, &message.mentions) => {}
            Request::Send { .. } | Request::StartCall { .. } | Request::Schedule { replace: false, .. } => {
                self.messages += 1;
                self.messages_since_ms = if self.messages == 1 { now_ms } else { self.messages_since_ms };
            }
            Request::Join { group, .. } => self.texts.joined(*group),
            _ => {}
        }
        let operation = match request {
            Request::History { conversation, .. }
            | Request::MainHistory { conversation, .. }
            | Request::Thread { conversation, .. } => self.count_history_page(conversation),
            request => operation_record(request),
        };
        // Above the limit, operations are counted but not recorded singly.
        if self.operations.len() < limits::SESSION_IN_FLIGHT {
            self.operations.extend(operation);
        }
    }

    fn count_history_page(&mut self, conversation: &ConversationId) -> Option<OperationRecord> {
        let pages = match &mut self.history {
            Some((of, pages)) if of == conversation => {
                *pages += 1;
                *pages
            }
            other => other.insert((conversation.clone(), 1)).1,
        };
        let is_recorded = pages > 1 && pages.is_power_of_two();
        is_recorded.then(|| OperationRecord {
            operation: RecordedOperation::ReadHistory,
            object: conversation.to_string(),
            amount: pages,
        })
    }

    /// Sets the number of errors since the session began.
    pub fn set_errors(&mut self, total: u64) {
        self.errors = total;
    }

    /// The number of messages to report to detection, if a batch is due.
    pub fn take_message_count(&mut self, now_ms: u64) -> Option<u64> {
        let due = self.messages >= MESSAGE_BATCH
            || (self.messages > 0 && now_ms >= self.messages_since_ms + MESSAGE_BATCH_MS);
        due.then(|| std::mem::take(&mut self.messages))
    }

    /// Messages that detection gets one by one.
    pub fn take_notable_messages(&mut self) -> Vec<NotableMessage> {
        self.texts.take()
    }

    /// Operations since the last call.
    pub fn take_operations(&mut self) -> Vec<OperationRecord> {
        std::mem::take(&mut self.operations)
    }

    /// The counters, once the window or the session is over.
    pub fn take_windows(&mut self, now_ms: u64, session_ends: bool) -> Vec<UsageWindow> {
        let Some(since_ms) = self.since_ms else { return Vec::new() };
        let window_ms = now_ms.saturating_sub(since_ms);
        if !session_ends && window_ms < limits::USAGE_WINDOW_MS {
            return Vec::new();
        }
        self.since_ms = None;
        let requests = std::mem::take(&mut self.requests);
        let errors = self.errors - std::mem::replace(&mut self.reported_errors, self.errors);
        let windows = RequestGroup::ALL.into_iter().zip(requests).map(|(group, requests)| UsageWindow {
            group,
            window_ms,
            requests,
            errors: if group == RequestGroup::Session { errors } else { 0 },
        });
        windows.filter(|window| window.requests > 0 || window.errors > 0).collect()
    }
}

#[cfg(test)]
mod tests {
    use chat::ids::{GroupId, UserId};
    use chat::wire::ReadMode;

    use super::*;

    fn group(number: u128) -> GroupId {
        GroupId(uuid::Uuid::from_u128(number))
    }

    fn history(of: u128) -> Request {
        let conversation = ConversationId::Group(group(of));
        Request::History {
            conversation,
            after: 0,
            before: None,
            limit: None,
            read: ReadMode::Linearizable,
            preview: false,
        }
    }

    #[test]
    fn a_window_is_reported_once_it_is_over() {
        let mut usage = SessionUsage::default();
        assert_eq!(usage.take_windows(0, true), []);
        for now_ms in 0..10 {
            usage.count(now_ms, &Request::Ping);
            usage.count(now_ms, &Request::Devices);
        }
        usage.set_errors(1);
        assert_eq!(usage.take_windows(limits::USAGE_WINDOW_MS - 1, false), []);
        let window_ms = limits::USAGE_WINDOW_MS;
        let account = UsageWindow { group: RequestGroup::Account, window_ms, requests: 10, errors: 0 };
        let session = UsageWindow { group: RequestGroup::Session, window_ms, requests: 10, errors: 1 };
        assert_eq!(usage.take_windows(window_ms, false), [account, session]);
        assert_eq!(usage.take_windows(window_ms * 3, true), []);
        usage.count(window_ms * 4, &Request::Ping);
        assert_eq!(usage.take_windows(window_ms * 4 + 5, true).len(), 1);
    }

    #[test]
    fn who_reads_much_is_noted_without_a_record_for_each_page() {
        let mut usage = SessionUsage::default();
        usage.count(0, &history(1));
        assert_eq!(usage.take_operations(), []);
        let amounts: Vec<u64> = (0..20)
            .flat_map(|now_ms| {
                usage.count(now_ms, &history(1));
                usage.take_operations()
            })
            .map(|noted| noted.amount)
            .collect();
        assert_eq!(amounts, [2, 4, 8, 16]);
        usage.count(30, &history(2));
        assert_eq!(usage.take_operations(), []);
    }

    #[test]
    fn messages_are_told_in_rows_and_the_last_ones_within_half_a_minute() {
        let mut usage = SessionUsage::default();
        let id = uuid::Uuid::nil();
        let text = format!(
            r#"{{"type":"send","to":{{"user":"bob"}},"client_msg_id":"{id}","body":{{"kind":"text","text":"hello"}}}}"#
        );
        let send = || serde_json::from_str(&text).unwrap();
        let batches: Vec<_> = (0..45)
            .map(|now_ms| {
                usage.count(now_ms, &send());
                usage.take_message_count(now_ms)
            })
            .collect();
        assert_eq!(batches.into_iter().flatten().collect::<Vec<_>>(), [MESSAGE_BATCH, MESSAGE_BATCH]);
        assert_eq!(
            (usage.take_message_count(30_039), usage.take_message_count(30_040), usage.take_message_count(90_000)),
            (None, Some(5), None)
        );
    }

    #[test]
    fn what_tells_more_is_noted_each_time() {
        let mut usage = SessionUsage::default();
        let group = group(3);
        usage.count(0, &Request::Leave { group });
        usage.count(0, &Request::Kick { group, user: UserId::new("bob").unwrap() });
        let noted: Vec<_> = usage.take_operations().into_iter().map(|noted| (noted.operation, noted.object)).collect();
        let object = group.0.to_string();
        assert_eq!(
            noted,
            [(RecordedOperation::LeaveGroup, object.clone()), (RecordedOperation::AdministerGroup, object)]
        );
    }
}
