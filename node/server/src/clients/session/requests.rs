//! Finds the part of the server that handles a request, and the error that the client gets for a failure.

use chat::call::{CallCommand, Seat};
use chat::command::{ConversationAction, MarksChange, ThreadChange, UserCommand};
use chat::errors::ErrorCode;
use chat::event::{InThread, Life, Relations};
use chat::group::code_hash;
use chat::ids::{ClientMsgId, ConversationId, UserId};
use chat::limits;
use chat::login::LoginCommand;
use chat::poll::PollCommand;
use chat::wire::{Appearance, Request, Token};

use super::calls::{self, CallStart, OutgoingSignal};
use super::core::ephemeral::{EphemeralMessage, StreamedText};
use super::reads::SessionReader;
use super::shelves::ListFilter;
use super::watching::RoomRequest;
use super::work::{Checked, PageRead, SessionTask};
use super::{account, factors, files, find_groups, groups, later, passwords, people, polls, preview, privacy, reads};
use super::{pictures, push, recent, search, threads, user_data, user_reads};
use crate::messaging::conversation::ActionFailure;

/// A request, by the part of the server that handles it.
pub(super) enum Route {
    /// The conversation's actor.
    Conversation(ConversationId, ConversationAction),
    /// The same, after this node has decided whether the call needs the relay.
    Call(CallStart),
    /// This node's replica.
    Page(PageRead),
    Task(SessionTask),
    /// The members that are online.
    Ephemeral(EphemeralMessage),
    /// The live rooms of the session's thread.
    Room(RoomRequest),
    /// The logins of the user's own account.
    Account(UserCommand),
    Refresh(Token),
    Subscribe(Vec<UserId>),
    Unsubscribe(Vec<UserId>),
    Appear(Appearance),
    Visible(bool),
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

    /// The seat whose signals the connection receives from now on.
    pub(super) fn seat(&self) -> Option<Seat> {
        match self {
            Self::Call(start) => Some(start.id.into()),
            Self::Conversation(
                _,
                ConversationAction::Call {
                    command: CallCommand::Answer { seat, .. } | CallCommand::Renew { seat, .. },
                },
            ) => Some(*seat),
            Self::Ephemeral(EphemeralMessage::CallSignal(_, signal)) => Some(signal.seat),
            _ => None,
        }
    }

    /// The conversation that the client views with this request. Requests that create an event are not included: the
    /// event itself puts the conversation into the user's list.
    pub(super) fn viewed_conversation(&self) -> Option<ConversationId> {
        match self {
            Self::Page(PageRead { viewed, .. }) | Self::Task(SessionTask { viewed, .. }) => viewed.clone(),
            Self::Conversation(
                conversation,
                ConversationAction::MarkRead { .. } | ConversationAction::MarkDelivered { .. },
            )
            | Self::Ephemeral(EphemeralMessage::Typing(conversation)) => Some(conversation.clone()),
            _ => None,
        }
    }
}

fn act(conversation: impl Into<ConversationId>, action: ConversationAction) -> Route {
    Route::Conversation(conversation.into(), action)
}

/// Routes a request of a logged-in user. `chat::parse` has checked its form. Long because it has an arm for each type
/// of request, and nothing else.
pub(super) fn route(caller: &UserId, request: Request) -> Checked<Route> {
    use Route::{Account, Ephemeral, Page, Task};
    use {ConversationAction as A, Request as R};
    let pair = |peer| ConversationId::private(caller.clone(), peer);
    let login = |command| Account(UserCommand::Login { command });
    let poll = |conversation, command| Route::Conversation(conversation, A::Poll { command });
    let call = |conversation, command| Route::Conversation(conversation, A::Call { command });
    let in_thread = |conversation, thread, change| Route::Conversation(conversation, A::Thread { thread, change });
    Ok(match request {
        R::Login { .. } | R::Resume { .. } => Route::OutOfOrder,
        R::Ping => Route::Ping,
        R::Logout => Route::Logout,
        R::Refresh { token } => Route::Refresh(token),

        R::Send {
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
            metadata,
        } => {
            let life = Life { expires_in_ms, burn };
            let thread = thread.map(InThread::new);
            let relations = Relations { reply_to, mentions, forwarded, only_to, life, thread };
            let relations = (relations != Relations::default()).then(|| Box::new(relations));
            let body = chat::command::PlainBody::from(body).with_metadata(metadata.as_ref());
            act(to.conversation(caller), A::send(client_msg_id, body, relations))
        }
        R::Edit { conversation, seq, client_msg_id, body } => {
            act(conversation, A::Edit { original: seq, client_msg_id, digest: (), body: body.into() })
        }
        R::Recall { conversation, seq } => act(conversation, A::Recall { original: seq }),
        R::React { conversation, seq, reaction, on } => act(conversation, A::React { seq, reaction, on }),
        R::Pin { conversation, seq, on } => act(conversation, A::Pin { seq, on }),
        R::DeleteForMe { conversation, first, last } => act(conversation, A::DeleteForMe { first, last }),
        R::Report { conversation, seq, text } => act(conversation, A::Report { seq, text }),
        R::Read { conversation, seq } => act(conversation, A::MarkRead { seq }),
        R::Delivered { conversation, seq } => act(conversation, A::MarkDelivered { seq }),
        R::History { conversation, after, before, limit, preview: true, read: _ } => {
            Page(preview::history(conversation, after, before, limit)?)
        }
        R::History { conversation, after, before, limit, read, preview: false } => {
            Page(reads::history(conversation, after, before, limit, read)?)
        }
        R::Pins { conversation, read } => Page(reads::pins(conversation, read)),
        R::Readers { conversation, seq, after, limit } => Page(user_reads::readers(conversation, seq, after, limit)?),
        R::Search { query, cursor, limit, mentions } => Page(search::find(query, mentions, cursor, limit)?),
        R::Upload { size } => Page(files::upload(size)),
        R::Download { conversation, seq, file } => Page(files::download(conversation, seq, file)),
        R::LinkPreview { url } => Route::LinkPreview(url),

        R::MainHistory { conversation, after, before, limit, read } => {
            Page(threads::main_history(conversation, after, before, limit, read)?)
        }
        R::Thread { conversation, thread, after, before, limit, read } => {
            Page(threads::answers(conversation, thread, after, before, limit, read)?)
        }
        R::Threads { conversation, cursor, limit } => Page(threads::followed(conversation, cursor, limit)?),
        R::FollowThread { conversation, thread, on: true } => in_thread(conversation, thread, ThreadChange::Follow),
        R::FollowThread { conversation, thread, on: false } => in_thread(conversation, thread, ThreadChange::Leave),
        R::ReadThread { conversation, thread, seq } => in_thread(conversation, thread, ThreadChange::Read { seq }),

        R::Vote { conversation, seq, choices } => poll(conversation, PollCommand::Vote { seq, choices }),
        R::ClosePoll { conversation, seq } => poll(conversation, PollCommand::Close { seq }),
        R::GetPoll { conversation, seq, after, limit } => Page(polls::get(conversation, seq, after, limit)?),

        R::StartCall { user, client_msg_id, video } => Route::Call(calls::start(caller, user, client_msg_id, video)?),
        R::AnswerCall { conversation, seq, seat } => call(conversation, CallCommand::Answer { seq, seat }),
        R::DeclineCall { conversation, seq, busy } => call(conversation, CallCommand::Decline { seq, busy }),
        R::EndCall { conversation, seq, lost } => call(conversation, CallCommand::End { seq, lost }),
        R::RenewCall { conversation, seq, seat } => call(conversation, CallCommand::Renew { seq, seat }),
        R::CallSignal { conversation, seq, seat, body } => {
            Ephemeral(EphemeralMessage::CallSignal(conversation, OutgoingSignal { seq, seat, body }))
        }
        R::Calls => Page(calls::list()),
        R::CallServers { conversation, seq } => Task(calls::servers(conversation, seq)),
        R::CallRoom { group } => Task(calls::room(group)),

        R::Schedule { later_id, when, message, replace } => Task(later::schedule(later_id, when, message, replace)?),
        R::Remind { later_id, when, conversation, seq, note, replace } => {
            Task(later::remind(later_id, when, conversation, seq, note, replace)?)
        }
        R::WithdrawLater { later_id } => Task(later::withdraw(later_id)),
        R::Later { after, limit } => Page(later::list(after, limit)?),
        R::Save { client_msg_id, conversation, seq, note } => {
            act(pair(caller.clone()), later::save(caller, client_msg_id, conversation, seq, &note))
        }
        R::Saved { before, limit } => Page(later::saved(before, limit)?),

        R::CreateGroup { group, name, members, kind } => act(group, groups::create(&name, members, kind)?),
        R::ChangeGroup { group, change } => act(group, groups::change(change)?),
        R::SetNickname { group, nickname } => act(group, groups::set_nickname(nickname)?),
        R::Dissolve { group } => act(group, A::Dissolve),
        R::Join { group, invite, text } => act(group, A::Join { invite: invite.as_deref().map(code_hash), text }),
        R::AnswerJoin { group, user, accept } => act(group, A::AnswerJoin { user, accept }),
        R::Leave { group } => act(group, A::Leave),
        R::Invite { group, users } => act(group, A::Invite { users }),
        R::AddInvite { group, code, life_ms, uses } => {
            act(group, A::AddInvite { code: code_hash(&code), life_ms, uses })
        }
        R::RevokeInvite { group, code } => act(group, A::RevokeInvite { code: code_hash(&code) }),
        R::Invites { group, codes } => Page(groups::invites(group, codes)),
        R::EndInvite { group, invite } => act(group, groups::end_invite(&invite)?),
        R::Kick { group, user } => act(group, A::Kick { user }),
        R::SetRole { group, user, role } => act(group, A::SetRole { user, role }),
        R::Ban { group, user, duration_ms } => act(group, A::Ban { user, duration_ms }),
        R::Unban { group, user } => act(group, A::Unban { user }),
        R::Mute { group, user, duration_ms } => act(group, A::Mute { user, duration_ms }),
        R::Unmute { group, user } => act(group, A::Unmute { user }),
        R::Group { group, read, outsiders } => Page(groups::info(group, read, outsiders)),
        R::Members { group, after, limit, read } => Page(groups::members(group, after, limit, read)?),
        R::JoinRequests { group, after, limit } => Page(groups::join_requests(group, after, limit)?),
        R::Bans { group, after, limit } => Page(groups::bans(group, after, limit)?),
        R::FindGroups { text, limit, browse: _ } => Page(find_groups::find(text, limit)?),

        R::SetLive { group, rate } => act(group, A::SetLive { rate: Some(rate.unwrap_or(limits::LIVE_RATE)) }),
        R::EndLive { group } => act(group, A::SetLive { rate: None }),
        R::WatchRoom { group } => Route::Room(RoomRequest::Watch(group)),
        R::UnwatchRoom { group } => Route::Room(RoomRequest::Unwatch(group)),
        R::LikeRoom { group, count } => Route::Room(RoomRequest::Like(group, count.unwrap_or(1))),

        R::Conversations { after, limit, read } => Page(reads::conversations(after, limit, read)?),
        R::RecentConversations { cursor, shelf, folder, limit, read, only, unread } => {
            Page(recent::list(cursor, only, ListFilter { shelf, folder, unread }, limit, read)?)
        }
        R::UnreadTotal => Page(PageRead::new(SessionReader::unread_total)),
        R::UnreadCounts => Page(PageRead::new(SessionReader::unread_counts)),
        R::Mark { conversation, pinned, muted_until_ms, unread, draft } => {
            Task(user_data::mark(conversation, MarksChange { pinned, muted_until_ms, unread, draft: None }, draft))
        }
        R::Arrange { conversation, shelf, returns_after, folders } => {
            Task(user_data::arrange(conversation, shelf, returns_after, folders))
        }
        R::SetFolder { folder, name, order } => Task(user_data::set_folder(folder, name, order)),
        R::RemoveFolder { folder } => Task(user_data::remove_folder(folder)),

        R::SubscribePresence { users } => Route::Subscribe(users),
        R::UnsubscribePresence { users } => Route::Unsubscribe(users),
        R::SetPresence { state } => Route::Appear(state),
        R::SetVisible { visible } => Route::Visible(visible),
        R::Typing { conversation } => Ephemeral(EphemeralMessage::Typing(conversation)),
        R::Signal { to, body } => Ephemeral(EphemeralMessage::Signal(to.conversation(caller), body)),
        R::Stream { to, client_msg_id, offset, text } => {
            let part = StreamedText { id: client_msg_id, offset, text, before: None };
            Ephemeral(EphemeralMessage::Stream(to.conversation(caller), part))
        }

        R::AskContact { user, text } => act(pair(user), A::AskContact { text }),
        R::AnswerContact { user, accept } => act(pair(user), A::AnswerContact { accept }),
        R::RemoveContact { user } => act(pair(user), A::RemoveContact),
        R::Block { user } => act(pair(user), A::Block { on: true }),
        R::Unblock { user } => act(pair(user), A::Block { on: false }),
        R::DescribeContact { user, remark, tags } => Task(user_data::describe_contact(user, remark, tags)),
        R::FindPeople { text, limit, group, browse: _ } => Page(people::find(text, group, limit)?),
        R::Profiles { users } => Page(user_reads::profiles(users)),

        R::SetPicture { picture } => Task(pictures::set_own(picture)?),
        R::SetGroupPicture { group, picture } => act(group, pictures::set_of_group(picture)?),
        R::GetPicture { of } => Page(pictures::get(of)),

        R::Sync { after, limit, list } => Page(user_reads::sync(after, limit, list)?),
        R::SetProfile { profile } => Task(user_data::set_profile(profile)?),
        R::SetSettings { settings } => Task(user_data::set_settings(settings)),
        R::SetPush { push, shared } => Task(push::set(push, shared)),
        R::SetCallPush { token } => Task(push::set_call_token(token)),
        R::SetPrivacy { last_seen, online, read } => Task(user_data::set_privacy(last_seen, online, read)),
        R::GetPrivacy => Page(PageRead::new(SessionReader::privacy)),

        R::GetAccount => Page(PageRead::new(SessionReader::account)),
        R::SetMailAddress { address, auth, proof } => Task(account::set_mail_address(address, auth, proof)),
        R::ChangePassword { password, new, proof } => Task(passwords::change(password, new, proof)),
        R::GetFactors => Task(factors::list()),
        R::PrepareFactor { kind } => Task(factors::prepare(kind)),
        R::ChangeFactors { change, password, factor, proof } => Task(factors::change(change, password, factor, proof)),
        R::Devices => Page(PageRead::new(SessionReader::devices)),
        R::RevokeLogins { which } => Account(UserCommand::RevokeLogins { which }),
        R::AllowDevice { device } => login(LoginCommand::AllowDevice { device }),
        R::LoginQuestions => Page(PageRead::new(SessionReader::login_questions)),
        R::AnswerLoginQuestion { question, mine } => login(LoginCommand::Answer { id: question, mine }),

        R::GetConsent => Task(privacy::consent()),
        R::Consent { version, sha256, groups, language, child } => {
            Task(privacy::agree(version, &sha256, groups, language, child)?)
        }
        R::WithdrawConsent { groups } => Task(privacy::withdraw(groups)),
        R::AskRight { request, right, auth, proof } => Task(privacy::ask_right(request, right, auth, proof)),
        R::Rights => Task(privacy::rights()),
    })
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
    use chat::wire::{Body, ReadMode, Target};
    use uuid::Uuid;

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
            metadata: None,
        };
        let Ok(Route::Conversation(conversation, ConversationAction::Send { body, .. })) = route(&alice(), request)
        else {
            panic!("a send is for the conversation actor");
        };
        assert_eq!(conversation.to_string(), "p:Bob:alice");
        assert_eq!((body.kind, body.bytes.as_ref()), (BodyKind::Action, b"waves".as_slice()));
    }

    #[test]
    fn an_empty_page_is_refused_before_it_waits_for_its_turn() {
        let list = |limit| route(&alice(), Request::Conversations { after: None, limit, read: ReadMode::Local });
        assert!([Some(1_000_000), None, Some(7)].into_iter().all(|limit| matches!(list(limit), Ok(Route::Page(_)))));
        assert!(list(Some(0)).is_err_and(|refusal| refusal.0 == ErrorCode::InvalidField));
    }
}
