//! Finds the check that a request needs before it may enter the log.

use chat::ids::UserId;

use super::{ConversationCore, ConversationEffect, LocalView, RequestTicket};
use chat::command::ConversationAction;

#[expect(clippy::large_enum_variant, reason = "it is matched at once and never stored")]
pub(super) enum RequestGate<R> {
    Open,
    Check(ConversationEffect<R>),
    /// Waits for the check of another request.
    Queued,
}

impl<R> ConversationCore<R> {
    /// Returns the check that the request needs, if any.
    pub(super) fn gate(
        &mut self,
        ticket: RequestTicket,
        actor: &UserId,
        action: &ConversationAction,
        local: LocalView,
    ) -> RequestGate<R> {
        if !action.required_users().is_empty() {
            return RequestGate::Check(ConversationEffect::CheckUsers {
                ticket,
                users: action.required_users().to_vec(),
            });
        }
        if let Some(seq) = action.original() {
            return RequestGate::Check(ConversationEffect::FindOriginal {
                ticket,
                user: actor.clone(),
                seq,
                id: action.client_msg_id(),
            });
        }
        if let Some(peer) = self.conversation.peer_of(actor).cloned() {
            match action {
                ConversationAction::Send { .. } | ConversationAction::Hold { .. } => {
                    return self.peer_gate(ticket, actor, peer, local);
                }
                ConversationAction::AskContact { .. } => {
                    return RequestGate::Check(ConversationEffect::CheckPeer {
                        ticket,
                        user: actor.clone(),
                        peer,
                        is_contact_request: true,
                    });
                }
                ConversationAction::Block { .. } => {
                    return RequestGate::Check(ConversationEffect::CheckUsers { ticket, users: vec![peer] });
                }
                _ => {}
            }
        }
        let open_to_all = action.first_members().is_some()
            || matches!(action, ConversationAction::Join { .. })
            || action.is_about_contact();
        // While a change of the members is in flight, the log decides: the user may be joining.
        let changing = self.pending.values().any(|pending| pending.changes_members);
        if local.member || open_to_all || changing {
            return RequestGate::Open;
        }
        RequestGate::Check(ConversationEffect::ConfirmMember {
            ticket,
            user: actor.clone(),
            message: action.client_msg_id(),
        })
    }

    /// A private conversation that exists has two users with accounts. The first message has to wait for the check of
    /// the peer.
    fn peer_gate(&mut self, ticket: RequestTicket, user: &UserId, peer: UserId, local: LocalView) -> RequestGate<R> {
        self.peer_is_known |= local.exists;
        if self.peer_is_known && self.waiting_for_peer.is_empty() {
            return RequestGate::Open;
        }
        self.waiting_for_peer.push(ticket);
        if self.waiting_for_peer.len() > 1 {
            return RequestGate::Queued;
        }
        // The first messages of both users wait for one result, unless a user writes to themselves.
        RequestGate::Check(ConversationEffect::CheckPeer {
            ticket,
            user: user.clone(),
            peer,
            is_contact_request: false,
        })
    }
}
