//! Finds the part of the server that handles a request, and the error that the client gets for a failure.

use chat::arrangement::{ArrangeCommand, ArrangementChange, Folder};
use chat::command::{ConversationAction, MarksChange, ThreadChange, UserCommand};
use chat::errors::ErrorCode;
use chat::event::{InThread, Life, Relations};
use chat::group::{GroupChange, code_hash};
use chat::ids::{ClientMsgId, ConversationId, GroupId, UserId};
use chat::limits;
use chat::login::LoginCommand;
use chat::poll::PollCommand;
use chat::state::record::Privacy;
use chat::wire::privacy::parse_hash;
use chat::wire::{DueTime, ReadMode, Reminder, Request, SavedMessage, Token};
use node_base::names::{NamedBy, profile_name};
use uuid::Uuid;

use super::core::ephemeral::{EphemeralRequest, StreamedText};
use super::factors::FactorRequest;
use super::later::LaterRequest;
use super::privacy::PrivacyRequest;
use super::recent::parse_cursor;
use super::shelves::ListFilter;
use super::threads::{ThreadPlace, ThreadRead};
use super::user_data::UserDataUpdate;
use crate::messaging::conversation::ActionFailure;
use crate::messaging::history::{PageBounds, PollQuery};
use crate::messaging::lists::ListPosition;
use crate::messaging::search::WantedHits;
use crate::people::later::{LaterDraft, LaterTask, resolve_time};
use crate::people::privacy::service::ConsentInput;

/// A page that is read on this node, after a read barrier or without one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum PageRequest {
    History {
        conversation: ConversationId,
        after: u64,
        before: Option<u64>,
        limit: usize,
        read: ReadMode,
    },
    Conversations {
        after: Option<ConversationId>,
        limit: usize,
        read: ReadMode,
    },
    Members {
        group: GroupId,
        after: Option<UserId>,
        limit: usize,
        read: ReadMode,
    },
    Devices,
    /// Scheduled messages and reminders.
    Later {
        after: Option<ClientMsgId>,
        limit: usize,
    },
    Saved {
        before: Option<u64>,
        limit: usize,
    },
    /// Questions about unusual logins.
    LoginQuestions,
    /// Data of the account that no other user sees.
    Account,
    /// Users by name.
    FindPeople {
        text: String,
        limit: usize,
    },
    /// Messages by their words.
    Search(Box<WantedHits>),
    /// Groups by name.
    FindGroups {
        text: String,
        limit: usize,
    },
    Poll(PollQuery),
    Group {
        group: GroupId,
        read: ReadMode,
    },
    JoinRequests {
        group: GroupId,
        after: Option<UserId>,
        limit: usize,
    },
    Bans {
        group: GroupId,
        after: Option<UserId>,
        limit: usize,
    },
    Privacy,
    Pins {
        conversation: ConversationId,
        read: ReadMode,
    },
    Items {
        after: u64,
        limit: usize,
        /// With folders and arrangements.
        list: bool,
    },
    Profiles {
        users: Vec<UserId>,
    },
    Readers {
        conversation: ConversationId,
        seq: u64,
        after: Option<UserId>,
        limit: usize,
    },
    Recent {
        after: Option<ListPosition>,
        limit: usize,
        filter: ListFilter,
        read: ReadMode,
    },
    UnreadTotal,
    Threads(ThreadRead),
    /// An address for the upload of a file.
    Upload {
        size: u64,
    },
    /// An address for the download of a message's file.
    Download {
        conversation: ConversationId,
        seq: u64,
        file: Uuid,
    },
}

impl PageRequest {
    pub(super) fn is_private_chat_of(&self, user: &UserId) -> bool {
        match self {
            Self::History { conversation, .. }
            | Self::Pins { conversation, .. }
            | Self::Threads(ThreadRead::Main { conversation, .. }) => conversation.peer_of(user).is_some(),
            _ => false,
        }
    }
}

/// A request, by the part of the server that handles it.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Route {
    /// The conversation's actor.
    Conversation(ConversationId, ConversationAction),
    /// This node's replica.
    Page(PageRequest),
    /// The user's own account.
    Account(UserCommand),
    Refresh(Token),
    /// Not stored in the conversation's log.
    Ephemeral(EphemeralRequest),
    /// The site at this address.
    LinkPreview(String),
    Ping,
    Logout,
    /// Belongs to an earlier phase.
    OutOfOrder,
}

impl Route {
    /// The id of the message that the request sends.
    pub(super) fn message(&self) -> Option<ClientMsgId> {
        match self {
            Self::Conversation(_, ConversationAction::Send { client_msg_id, .. }) => Some(*client_msg_id),
            _ => None,
        }
    }

    /// The conversation that the client views with this request. Requests that create an event are not included: the
    /// event itself puts the conversation into the user's list.
    pub(super) fn viewed_conversation(&self) -> Option<ConversationId> {
        match self {
            Self::Page(
                PageRequest::History { conversation, .. }
                | PageRequest::Pins { conversation, .. }
                | PageRequest::Threads(ThreadRead::Main { conversation, .. } | ThreadRead::Answers { conversation, .. })
                | PageRequest::Poll(PollQuery { conversation, .. })
                | PageRequest::Readers { conversation, .. },
            )
            | Self::Conversation(
                conversation,
                ConversationAction::MarkRead { .. } | ConversationAction::MarkDelivered { .. },
            )
            | Self::Ephemeral(EphemeralRequest::Typing(conversation)) => Some(conversation.clone()),
            Self::Page(PageRequest::Group { group, .. } | PageRequest::Members { group, .. }) => Some((*group).into()),
            Self::Ephemeral(EphemeralRequest::UpdateUserData(update)) => update.conversation().cloned(),
            _ => None,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct RequestRefusal(pub(super) ErrorCode, pub(super) String);

/// Applies the rule for names, if the request has one. `chat::parse` has refused empty ones, except in a profile.
fn clean_name(request: &mut Request) -> Result<(), RequestRefusal> {
    // Clients send the old name with each change of a profile, so it is judged where the stored one can be read.
    let by = if matches!(request, Request::SetProfile { .. }) { NamedBy::App } else { NamedBy::User };
    let (field, name) = match request {
        Request::SetProfile { profile } => ("profile", &mut profile.name),
        Request::SetNickname { nickname: Some(nickname), .. } => ("nickname", nickname),
        Request::CreateGroup { name, .. } => ("name", name),
        Request::ChangeGroup { change: GroupChange::Name(name), .. } => ("change", name),
        _ => return Ok(()),
    };
    let cleaned = profile_name(name, by);
    *name = cleaned.map_err(|error| RequestRefusal(ErrorCode::InvalidField, format!("{field}: {error}")))?;
    Ok(())
}

/// Routes a request of a logged-in user. `chat::parse` has checked its form. Long because it has an arm for each type
/// of request, and nothing else.
pub(super) fn route(user: &UserId, mut request: Request) -> Result<Route, RequestRefusal> {
    clean_name(&mut request)?;
    let group = |group: GroupId, action| Route::Conversation(group.into(), action);
    let pair = |peer, action| Route::Conversation(ConversationId::private(user.clone(), peer), action);
    let update_user_data = |update| Route::Ephemeral(EphemeralRequest::UpdateUserData(Box::new(update)));
    let account = |command| Route::Account(UserCommand::Login { command });
    let privacy = |privacy_request| Route::Ephemeral(EphemeralRequest::Privacy(Box::new(privacy_request)));
    Ok(match request {
        Request::Login { .. } | Request::Resume { .. } => Route::OutOfOrder,
        Request::Send {
            to,
            client_msg_id,
            body,
            reply_to,
            mentions,
            forwarded,
            only_to,
            expires_in_ms,
            burn,
            after: _,
            thread,
        } => {
            let life = Life { expires_in_ms, burn };
            let thread = thread.map(InThread::new);
            let relations = Relations { reply_to, mentions, forwarded, only_to, life, thread };
            let relations = (relations != Relations::default()).then(|| Box::new(relations));
            Route::Conversation(to.conversation(user), ConversationAction::send(client_msg_id, body, relations))
        }
        Request::Edit { conversation, seq, client_msg_id, body } => Route::Conversation(
            conversation,
            ConversationAction::Edit { original: seq, client_msg_id, digest: (), body: body.into() },
        ),
        Request::Recall { conversation, seq } => {
            Route::Conversation(conversation, ConversationAction::Recall { original: seq })
        }
        Request::React { conversation, seq, reaction, on } => {
            Route::Conversation(conversation, ConversationAction::React { seq, reaction, on })
        }
        Request::Pin { conversation, seq, on } => {
            Route::Conversation(conversation, ConversationAction::Pin { seq, on })
        }
        Request::Pins { conversation, read } => Route::Page(PageRequest::Pins { conversation, read }),
        Request::MainHistory { conversation, after, before, limit, read } => {
            let bounds = PageBounds { after, before, limit: page_limit(limit, limits::HISTORY_PAGE)? };
            Route::Page(PageRequest::Threads(ThreadRead::Main { conversation, bounds, read }))
        }
        Request::Thread { conversation, thread, after, before, limit, read } => {
            let bounds = PageBounds { after, before, limit: page_limit(limit, limits::HISTORY_PAGE)? };
            Route::Page(PageRequest::Threads(ThreadRead::Answers { conversation, thread, bounds, read }))
        }
        Request::Threads { conversation, cursor, limit } => {
            let after = cursor.map(|cursor| ThreadPlace::parse(&cursor).ok_or_else(unknown_cursor)).transpose()?;
            let limit = page_limit(limit, limits::THREADS_PAGE)?;
            Route::Page(PageRequest::Threads(ThreadRead::Followed { conversation, after, limit }))
        }
        Request::FollowThread { conversation, thread, on } => {
            let change = if on { ThreadChange::Follow } else { ThreadChange::Leave };
            Route::Conversation(conversation, ConversationAction::Thread { thread, change })
        }
        Request::ReadThread { conversation, thread, seq } => {
            Route::Conversation(conversation, ConversationAction::Thread { thread, change: ThreadChange::Read { seq } })
        }
        Request::CreateGroup { group: id, name, members, kind } => {
            group(id, ConversationAction::CreateGroup { name, members, kind })
        }
        Request::Join { group: id, invite, text } => {
            group(id, ConversationAction::Join { invite: invite.as_deref().map(code_hash), text })
        }
        Request::Leave { group: id } => group(id, ConversationAction::Leave),
        Request::Invite { group: id, users } => group(id, ConversationAction::Invite { users }),
        Request::Kick { group: id, user } => group(id, ConversationAction::Kick { user }),
        Request::SetRole { group: id, user, role } => group(id, ConversationAction::SetRole { user, role }),
        Request::Read { conversation, seq } => Route::Conversation(conversation, ConversationAction::MarkRead { seq }),
        Request::History { conversation, after, before, limit, read } => {
            let limit = page_limit(limit, limits::HISTORY_PAGE)?;
            Route::Page(PageRequest::History { conversation, after, before, limit, read })
        }
        Request::Conversations { after, limit, read } => {
            Route::Page(PageRequest::Conversations { after, limit: page_limit(limit, limits::LIST_PAGE)?, read })
        }
        Request::Members { group, after, limit, read } => {
            Route::Page(PageRequest::Members { group, after, limit: page_limit(limit, limits::LIST_PAGE)?, read })
        }
        Request::Refresh { token } => Route::Refresh(token),
        Request::Devices => Route::Page(PageRequest::Devices),
        Request::RevokeLogins { which } => Route::Account(UserCommand::RevokeLogins { which }),
        Request::Ping => Route::Ping,
        Request::LinkPreview { url } => Route::LinkPreview(url),
        Request::Logout => Route::Logout,
        Request::Group { group, read } => Route::Page(PageRequest::Group { group, read }),
        Request::ChangeGroup { group: id, change } => group(id, ConversationAction::ChangeGroup { change }),
        Request::Ban { group: id, user, duration_ms } => group(id, ConversationAction::Ban { user, duration_ms }),
        Request::Unban { group: id, user } => group(id, ConversationAction::Unban { user }),
        Request::Mute { group: id, user, duration_ms } => group(id, ConversationAction::Mute { user, duration_ms }),
        Request::Unmute { group: id, user } => group(id, ConversationAction::Unmute { user }),
        Request::SetNickname { group: id, nickname } => group(id, ConversationAction::SetNickname { nickname }),
        Request::AnswerJoin { group: id, user, accept } => group(id, ConversationAction::AnswerJoin { user, accept }),
        Request::AddInvite { group: id, code, life_ms, uses } => {
            group(id, ConversationAction::AddInvite { code: code_hash(&code), life_ms, uses })
        }
        Request::RevokeInvite { group: id, code } => {
            group(id, ConversationAction::RevokeInvite { code: code_hash(&code) })
        }
        Request::Dissolve { group: id } => group(id, ConversationAction::Dissolve),
        Request::JoinRequests { group, after, limit } => {
            Route::Page(PageRequest::JoinRequests { group, after, limit: page_limit(limit, limits::LIST_PAGE)? })
        }
        Request::Bans { group, after, limit } => {
            Route::Page(PageRequest::Bans { group, after, limit: page_limit(limit, limits::LIST_PAGE)? })
        }
        Request::SubscribePresence { users } => Route::Ephemeral(EphemeralRequest::Subscribe(users)),
        Request::UnsubscribePresence { users } => Route::Ephemeral(EphemeralRequest::Unsubscribe(users)),
        Request::SetPresence { state } => Route::Ephemeral(EphemeralRequest::Appear(state)),
        Request::SetPrivacy { last_seen, online, read } => {
            Route::Ephemeral(EphemeralRequest::SetPrivacy(Privacy { last_seen, online }, read))
        }
        Request::GetPrivacy => Route::Page(PageRequest::Privacy),
        Request::SetProfile { profile } => update_user_data(UserDataUpdate::Profile(profile)),
        Request::SetSettings { settings } => update_user_data(UserDataUpdate::Settings(settings)),
        Request::DescribeContact { user, remark, tags } => {
            update_user_data(UserDataUpdate::Contact { user, remark, tags })
        }
        Request::Mark { conversation, pinned, muted_until_ms, unread, draft } => {
            let marks = Box::new(MarksChange { pinned, muted_until_ms, unread, draft: None });
            update_user_data(UserDataUpdate::Mark { conversation, marks, draft })
        }
        Request::Profiles { users } => Route::Page(PageRequest::Profiles { users }),
        Request::Sync { after, limit, list } => {
            Route::Page(PageRequest::Items { after, limit: page_limit(limit, limits::ITEMS_PAGE)?, list })
        }
        Request::AskContact { user: peer, text } => pair(peer, ConversationAction::AskContact { text }),
        Request::AnswerContact { user: peer, accept } => pair(peer, ConversationAction::AnswerContact { accept }),
        Request::RemoveContact { user: peer } => pair(peer, ConversationAction::RemoveContact),
        Request::Block { user: peer } => pair(peer, ConversationAction::Block { on: true }),
        Request::Unblock { user: peer } => pair(peer, ConversationAction::Block { on: false }),
        Request::Delivered { conversation, seq } => {
            Route::Conversation(conversation, ConversationAction::MarkDelivered { seq })
        }
        Request::DeleteForMe { conversation, first, last } => {
            Route::Conversation(conversation, ConversationAction::DeleteForMe { first, last })
        }
        Request::Readers { conversation, seq, after, limit } => {
            let limit = page_limit(limit, limits::LIST_PAGE)?;
            Route::Page(PageRequest::Readers { conversation, seq, after, limit })
        }
        Request::RecentConversations { cursor, shelf, folder, limit, read } => {
            let after = cursor.map(|cursor| parse_cursor(&cursor).ok_or_else(unknown_cursor)).transpose()?;
            let limit = page_limit(limit, limits::LIST_PAGE)?;
            Route::Page(PageRequest::Recent { after, limit, filter: ListFilter { shelf, folder }, read })
        }
        Request::Arrange { conversation, shelf, returns_after, folders } => {
            let change = ArrangementChange { shelf, returns_after, folders };
            update_user_data(UserDataUpdate::Arrange(ArrangeCommand::Conversation { conversation, change }))
        }
        Request::SetFolder { folder: id, name, order } => {
            update_user_data(UserDataUpdate::Arrange(ArrangeCommand::SetFolder { id, folder: Folder { name, order } }))
        }
        Request::RemoveFolder { folder: id } => {
            update_user_data(UserDataUpdate::Arrange(ArrangeCommand::RemoveFolder { id }))
        }
        Request::FindGroups { text, limit } => {
            Route::Page(PageRequest::FindGroups { text, limit: page_limit(limit, limits::FIND_GROUPS)? })
        }
        Request::Vote { conversation, seq, choices } => {
            Route::Conversation(conversation, ConversationAction::Poll { command: PollCommand::Vote { seq, choices } })
        }
        Request::ClosePoll { conversation, seq } => {
            Route::Conversation(conversation, ConversationAction::Poll { command: PollCommand::Close { seq } })
        }
        Request::GetPoll { conversation, seq, after, limit } => {
            let limit = page_limit(limit, limits::LIST_PAGE)?;
            Route::Page(PageRequest::Poll(PollQuery { conversation, seq, after, limit }))
        }
        Request::Schedule { later_id, when, message, replace } => {
            set_later(later_id, when, LaterTask::Message(message), replace)?
        }
        Request::Remind { later_id, when, conversation, seq, note, replace } => {
            set_later(later_id, when, LaterTask::Reminder(Reminder { conversation, seq, note, event: None }), replace)?
        }
        Request::WithdrawLater { later_id } => {
            Route::Ephemeral(EphemeralRequest::Later(LaterRequest::Withdraw(later_id)))
        }
        Request::Later { after, limit } => {
            Route::Page(PageRequest::Later { after, limit: page_limit(limit, limits::LATER_PAGE)? })
        }
        Request::Save { client_msg_id, conversation, seq, note } => {
            let (body, relations) = SavedMessage::note(user, conversation, seq, &note);
            pair(user.clone(), ConversationAction::send(client_msg_id, body, Some(Box::new(relations))))
        }
        Request::Saved { before, limit } => {
            Route::Page(PageRequest::Saved { before, limit: page_limit(limit, limits::LATER_PAGE)? })
        }
        Request::UnreadTotal => Route::Page(PageRequest::UnreadTotal),
        Request::SetPush { push } => update_user_data(UserDataUpdate::Push(push)),
        Request::Report { conversation, seq, text } => {
            Route::Conversation(conversation, ConversationAction::Report { seq, text })
        }
        Request::Upload { size } => Route::Page(PageRequest::Upload { size }),
        Request::Download { conversation, seq, file } => Route::Page(PageRequest::Download { conversation, seq, file }),
        Request::Typing { conversation } => Route::Ephemeral(EphemeralRequest::Typing(conversation)),
        Request::Stream { to, client_msg_id, offset, text } => Route::Ephemeral(EphemeralRequest::Stream(
            to.conversation(user),
            StreamedText { id: client_msg_id, offset, text, before: None },
        )),
        Request::Signal { to, body } => Route::Ephemeral(EphemeralRequest::Signal(to.conversation(user), body)),
        Request::GetConsent => privacy(PrivacyRequest::Consent),
        Request::Consent { version, sha256, groups, language, child } => {
            let sha256 =
                parse_hash(&sha256).ok_or_else(|| RequestRefusal(ErrorCode::InvalidField, "sha256".to_owned()))?;
            let groups = groups.into_iter().collect();
            privacy(PrivacyRequest::Agree(ConsentInput { version, sha256, groups, language, child }))
        }
        Request::WithdrawConsent { groups } => privacy(PrivacyRequest::Withdraw(groups.into_iter().collect())),
        Request::AskRight { request: id, right, auth, proof } => {
            privacy(PrivacyRequest::Right { id, right, auth, proof })
        }
        Request::Rights => privacy(PrivacyRequest::Rights),
        Request::ChangePassword { password, new, proof } => {
            privacy(PrivacyRequest::ChangePassword { password, new, proof })
        }
        Request::AllowDevice { device } => account(LoginCommand::AllowDevice { device }),
        Request::LoginQuestions => Route::Page(PageRequest::LoginQuestions),
        Request::AnswerLoginQuestion { question: id, mine } => account(LoginCommand::Answer { id, mine }),
        Request::GetAccount => Route::Page(PageRequest::Account),
        Request::GetFactors => privacy(PrivacyRequest::Factors(FactorRequest::List)),
        Request::PrepareFactor { kind } => privacy(PrivacyRequest::Factors(FactorRequest::Prepare(kind))),
        Request::ChangeFactors { change, password, factor, proof } => {
            privacy(PrivacyRequest::Factors(FactorRequest::Change { change, password, factor, proof }))
        }
        Request::SetMailAddress { address, auth, proof } => {
            privacy(PrivacyRequest::SetMailAddress { address, auth, proof })
        }
        Request::FindPeople { text, limit } => {
            Route::Page(PageRequest::FindPeople { text, limit: page_limit(limit, limits::FIND_PEOPLE)? })
        }
        Request::Search { query, cursor, limit } => {
            let wanted = WantedHits::new(query, cursor.as_deref(), limit);
            let wanted = wanted.map_err(|message| RequestRefusal(ErrorCode::InvalidField, message))?;
            Route::Page(PageRequest::Search(Box::new(wanted)))
        }
    })
}

fn unknown_cursor() -> RequestRefusal {
    RequestRefusal(ErrorCode::InvalidField, "cursor: use the value of an earlier answer".to_owned())
}

fn set_later(id: ClientMsgId, when: DueTime, task: LaterTask, replace: bool) -> Result<Route, RequestRefusal> {
    let when = resolve_time(when).map_err(|message| RequestRefusal(ErrorCode::InvalidField, message.to_owned()))?;
    let draft = Box::new(LaterDraft { id, when, task, replace, from_backend: false });
    Ok(Route::Ephemeral(EphemeralRequest::Later(LaterRequest::Set(draft))))
}

/// A limit above the maximum gives a full page. Zero is an error.
fn page_limit(limit: Option<usize>, max: usize) -> Result<usize, RequestRefusal> {
    match limit {
        Some(0) => Err(RequestRefusal(ErrorCode::InvalidField, "limit: must be at least 1".to_owned())),
        Some(limit) => Ok(limit.min(max)),
        None => Ok(max),
    }
}

/// The error code, the message, and the retry time if it differs from the default of the code.
pub(super) fn describe_failure(failure: ActionFailure) -> (ErrorCode, &'static str, Option<u64>) {
    match failure {
        ActionFailure::Rejected(ErrorCode::Unavailable) => {
            let message = "the message cannot be checked now, nothing was done: send it again later";
            (ErrorCode::Unavailable, message, Some(limits::CHECK_RETRY_MS))
        }
        ActionFailure::Rejected(code) => (code, code.message(), None),
        ActionFailure::Overloaded { retry_after_ms } => {
            (ErrorCode::Overloaded, "overloaded: nothing was done", Some(retry_after_ms))
        }
        ActionFailure::TooOften { retry_after_ms } => {
            (ErrorCode::RateLimited, "rate limit of this conversation exceeded", Some(retry_after_ms))
        }
        ActionFailure::NotLeader { .. } | ActionFailure::Unavailable | ActionFailure::OutOfTurn => {
            (ErrorCode::Unavailable, "the conversation's shard has no leader now, nothing was done", None)
        }
        // The caller uses the app's own text instead.
        ActionFailure::Refused(_) => (ErrorCode::MessageRefused, ErrorCode::MessageRefused.message(), None),
        ActionFailure::Unknown => {
            (ErrorCode::OutcomeUnknown, "no answer in time: the request may have succeeded", None)
        }
        ActionFailure::Internal => (ErrorCode::Internal, "internal error: the request may have succeeded", None),
    }
}

#[cfg(test)]
mod tests {
    use chat::event::{BodyKind, Mentions};
    use chat::ids::ClientMsgId;
    use chat::wire::{Body, Target};

    use super::*;

    fn alice() -> UserId {
        UserId::new("alice").unwrap()
    }

    #[test]
    fn a_private_message_goes_to_the_pairs_conversation() {
        let request = Request::Send {
            to: Target::User(UserId::new("Bob").unwrap()),
            client_msg_id: ClientMsgId(Uuid::from_u128(1)),
            body: Body::Action { text: "waves".to_owned() },
            reply_to: None,
            mentions: Mentions::default(),
            forwarded: None,
            only_to: Vec::new(),
            expires_in_ms: None,
            burn: false,
            after: None,
            thread: None,
        };
        let Ok(Route::Conversation(conversation, ConversationAction::Send { body, .. })) = route(&alice(), request)
        else {
            panic!("a send is for the conversation actor");
        };
        assert_eq!(conversation.to_string(), "p:Bob:alice");
        assert_eq!((body.kind, body.bytes.as_ref()), (BodyKind::Action, b"waves".as_slice()));
    }

    #[test]
    fn large_pages_are_cut_and_empty_ones_refused() {
        let list = |limit| route(&alice(), Request::Conversations { after: None, limit, read: ReadMode::Local });
        let page = |limit| Ok(Route::Page(PageRequest::Conversations { after: None, limit, read: ReadMode::Local }));
        assert_eq!(list(Some(1_000_000)), page(limits::LIST_PAGE));
        assert_eq!(list(None), page(limits::LIST_PAGE));
        assert_eq!(list(Some(7)), page(7));
        assert_eq!(list(Some(0)).unwrap_err().0, ErrorCode::InvalidField);
    }
}
