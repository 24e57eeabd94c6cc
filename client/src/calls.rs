//! The state and the signals of calls. The program brings its own WebRTC.
//!
//! Events have the state of calls: see [`protocol::wire::EventContent::call`].

use protocol::call::Seat;
use protocol::ids::{ClientMsgId, ConversationId, GroupId, UserId};
use protocol::wire::{IceServer, Request, ServerFrame, SignalBody, WireEvent};

use crate::client::{Client, Sent};
use crate::error::{RequestError, SendError};

/// Access to a group's room on a LiveKit server. It has no `Debug`, because the token is a secret.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct GroupRoom {
    pub url: String,
    pub room: String,
    pub token: String,
    pub until_ms: u64,
}

impl Client {
    /// Calls a user. `seat` is a new UUIDv7, and also the id of the call's message.
    pub async fn start_call(&self, user: UserId, seat: Seat, video: bool) -> Result<Sent, SendError> {
        let client_msg_id = ClientMsgId(seat.0);
        self.sent(Request::StartCall { user, client_msg_id, video }, client_msg_id).await
    }

    /// Answers the call at `seq` with a new seat. It succeeds for only one seat.
    pub async fn answer_call(&self, conversation: ConversationId, seq: u64, seat: Seat) -> Result<(), RequestError> {
        self.change_call(Request::AnswerCall { conversation, seq, seat }).await
    }

    /// Refuses a call that rings. `busy` says that the user is in another one.
    pub async fn decline_call(&self, conversation: ConversationId, seq: u64, busy: bool) -> Result<(), RequestError> {
        self.change_call(Request::DeclineCall { conversation, seq, busy }).await
    }

    /// Hangs up. `lost` says that there is no route to the other side.
    pub async fn end_call(&self, conversation: ConversationId, seq: u64, lost: bool) -> Result<(), RequestError> {
        self.change_call(Request::EndCall { conversation, seq, lost }).await
    }

    /// Keeps a seat. Call it every [`protocol::limits::CALL_RENEW_MS`], and after `ClientEvent::Reconnected`.
    pub async fn renew_call(&self, conversation: ConversationId, seq: u64, seat: Seat) -> Result<(), RequestError> {
        self.change_call(Request::RenewCall { conversation, seq, seat }).await
    }

    /// Sends data from the own `seat` to the other one. It may be lost, or arrive twice.
    pub async fn call_signal(
        &self,
        conversation: ConversationId,
        seq: u64,
        seat: Seat,
        body: SignalBody,
    ) -> Result<(), RequestError> {
        self.done(Request::CallSignal { conversation, seq, seat, body }).await
    }

    /// Returns the messages of the user's calls that ring or are active.
    pub async fn calls(&self) -> Result<Vec<WireEvent>, RequestError> {
        match *self.ask(&Request::Calls).await? {
            ServerFrame::Calls { calls, .. } => Ok(calls),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// Returns the STUN and TURN servers for a call that has not ended.
    pub async fn call_servers(&self, conversation: ConversationId, seq: u64) -> Result<Vec<IceServer>, RequestError> {
        match *self.ask(&Request::CallServers { conversation, seq }).await? {
            ServerFrame::CallServers { servers, .. } => Ok(servers),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// Returns a token for the room of a group in which the user is a member.
    pub async fn call_room(&self, group: GroupId) -> Result<GroupRoom, RequestError> {
        match *self.ask(&Request::CallRoom { group }).await? {
            ServerFrame::CallRoom { url, room, token, until_ms, .. } => {
                Ok(GroupRoom { url, room, token: token.0, until_ms })
            }
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// Sets this device's PushKit token, or removes it.
    pub async fn set_call_push(&self, token: Option<String>) -> Result<(), RequestError> {
        self.done(Request::SetCallPush { token }).await
    }

    async fn change_call(&self, request: Request) -> Result<(), RequestError> {
        match *self.ask(&request).await? {
            ServerFrame::Ack { .. } => Ok(()),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }
}
