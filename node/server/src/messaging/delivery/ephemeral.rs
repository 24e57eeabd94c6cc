//! Delivers messages that are not stored: presence, typing, signals. They reach the sessions of a worker like events,
//! by a direct call, and each frame is encoded once. A worker whose queue is full does not get the message, and the
//! sender learns this.

use std::sync::Arc;

use actix::{Handler, Message};
use bytestring::ByteString;
use chat::ids::{AppId, ConversationId, UserId};
use node_base::clock::now_ms;

use super::core::DeliveryCore;
use super::message::SessionNumber;
use super::{DeliveryActor, DeliveryHandle};
use crate::messaging::delivery::live::LiveDelivery;

#[derive(Debug)]
pub(crate) enum Ephemeral {
    Presence(PresenceUpdate),
    /// For the sessions that follow a conversation.
    Frame {
        app: AppId,
        conversation: ConversationId,
        /// The sessions of this user do not receive it.
        except: Option<UserId>,
        frame: ByteString,
    },
}

#[derive(Debug)]
pub(crate) enum PresenceUpdate {
    Change { sessions: Vec<SessionNumber>, user: UserId, frame: ByteString },
    Answer { session: SessionNumber, re: u64, frame: ByteString },
}

#[derive(Debug, Message)]
#[rtype(result = "()")]
pub(super) struct DeliverEphemeral(Arc<Ephemeral>);

impl DeliveryHandle {
    /// Returns false if the queue of a worker was full.
    pub(crate) fn send(&self, ephemeral: &Arc<Ephemeral>) -> bool {
        let interested = match ephemeral.as_ref() {
            Ephemeral::Presence(_) => None,
            Ephemeral::Frame { app, conversation, .. } => Some(self.interest.listeners(app, conversation)),
        };
        let workers = self.workers.read();
        let interested = workers.iter().filter(|worker| interested.is_none_or(|bits| worker.bit & bits != 0));
        // `count` sends to all workers, also after a failure.
        let refused = interested.filter(|worker| worker.actor.try_send(DeliverEphemeral(ephemeral.clone())).is_err());
        refused.count() == 0
    }
}

impl DeliveryCore {
    pub(super) fn deliver_ephemeral(&self, now_ms: u64, ephemeral: &Ephemeral) {
        match ephemeral {
            Ephemeral::Presence(PresenceUpdate::Change { sessions, user, frame }) => {
                for session in sessions {
                    self.deliver_to(*session, now_ms, LiveDelivery::PresenceChanged { user, frame });
                }
            }
            Ephemeral::Presence(PresenceUpdate::Answer { session, re, frame }) => {
                self.deliver_to(*session, now_ms, LiveDelivery::PresenceAnswer { re: *re, frame });
            }
            Ephemeral::Frame { app, conversation, except: but, frame } => {
                self.deliver_ephemeral_frame(now_ms, app, conversation, but.as_ref(), frame);
            }
        }
    }
}

impl Handler<DeliverEphemeral> for DeliveryActor {
    type Result = ();

    fn handle(&mut self, DeliverEphemeral(ephemeral): DeliverEphemeral, _: &mut Self::Context) {
        self.core.borrow().deliver_ephemeral(now_ms(), &ephemeral);
    }
}
