//! Deliveries to a session, by the delivery of its own thread.

use std::cell::OnceCell;
use std::sync::Arc;

use bytestring::ByteString;
use chat::event::{Event, EventAudience, Receipt, SequencedEvent};
use chat::ids::{ClientMsgId, ConversationId, UserId};
use chat::wire::ServerFrame;
use node_base::net::frames::{encode, hidden_event};

/// An event as every session of its conversation writes it: encoded once, shared.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LiveEvent {
    pub(crate) seq: u64,
    pub(crate) frame: ByteString,
    /// The member whom this event removes.
    pub(crate) removed: Option<UserId>,
    /// Author and id, if the event is a message. For the author's session it is also the ack.
    pub(crate) sent: Option<(UserId, ClientMsgId)>,
    /// The message that this event edits.
    pub(crate) edited: Option<u64>,
    /// Set if only some members may see the event.
    pub(crate) audience: Option<Arc<RestrictedAudience>>,
}

/// The members who may read a message, and the frame for all others.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct RestrictedAudience {
    users: Vec<UserId>,
    hidden_frame: ByteString,
}

impl LiveEvent {
    pub(crate) fn new(event: &SequencedEvent, frame: ByteString, audience: Option<EventAudience>) -> Self {
        let removed = match &event.event {
            Event::Left { user } | Event::Kicked { user, .. } | Event::Banned { user, .. } => Some(user.clone()),
            _ => None,
        };
        let sent = match &event.event {
            Event::Message { author, client_msg_id, .. } => Some((author.clone(), *client_msg_id)),
            _ => None,
        };
        let audience = audience.map(|audience| {
            let hidden = ServerFrame::Event { event: hidden_event(&event.conversation, event.seq, event.time_ms) };
            Arc::new(RestrictedAudience { users: audience.users, hidden_frame: encode(&hidden) })
        });
        let edited = if let Event::Edited { target, .. } = event.event { Some(target) } else { None };
        Self { seq: event.seq, frame, removed, sent, edited, audience }
    }

    pub(crate) fn is_shown_to(&self, user: Option<&UserId>) -> bool {
        self.audience.as_ref().is_none_or(|only| user.is_some_and(|user| only.users.contains(user)))
    }

    /// The frame as `user` sees it.
    pub(crate) fn frame_for(&self, user: Option<&UserId>) -> &ByteString {
        match &self.audience {
            Some(only) if !self.is_shown_to(user) => &only.hidden_frame,
            _ => &self.frame,
        }
    }
}

/// A member's new position. The first session that writes it encodes it for all.
#[derive(Debug)]
pub(crate) struct LivePosition<'a> {
    pub(crate) conversation: &'a ConversationId,
    pub(crate) user: &'a UserId,
    pub(crate) receipt: Receipt,
    pub(crate) seq: u64,
    frame: OnceCell<ByteString>,
}

impl<'a> LivePosition<'a> {
    pub(crate) fn new(conversation: &'a ConversationId, user: &'a UserId, receipt: Receipt, seq: u64) -> Self {
        Self { conversation, user, receipt, seq, frame: OnceCell::new() }
    }

    pub(crate) fn frame(&self) -> &ByteString {
        self.frame.get_or_init(|| {
            let (conversation, user, seq) = (self.conversation.clone(), self.user.clone(), self.seq);
            encode(&match self.receipt {
                Receipt::Read => ServerFrame::ReadMoved { conversation, user, seq },
                Receipt::Delivered => ServerFrame::DeliveredMoved { conversation, user, seq },
            })
        })
    }
}

/// A direct call on the session's own thread, which never waits.
#[derive(Debug, Clone, Copy)]
pub(crate) enum LiveDelivery<'a> {
    /// Events of one conversation, in order.
    Events {
        conversation: &'a ConversationId,
        events: &'a [LiveEvent],
    },
    /// Events up to `head` exist; history has them.
    HeadMoved {
        conversation: &'a ConversationId,
        head: u64,
    },
    /// The conversation entered the user's list with the event `seq`.
    Listed {
        conversation: &'a ConversationId,
        seq: u64,
    },
    ReadMoved(&'a LivePosition<'a>),
    /// The user followed, read or left a thread. `read` is none unless the user follows it.
    ThreadMoved {
        conversation: &'a ConversationId,
        thread: u64,
        read: Option<u64>,
    },
    /// The user deleted these events for themselves.
    DeletedForMe {
        conversation: &'a ConversationId,
        first: u64,
        last: u64,
    },
    /// Items that the user stores have changed, up to `version`. Without a frame, the client has to fetch them.
    ItemsChanged {
        version: u64,
        frame: Option<&'a ByteString>,
    },
    /// The user's scheduled messages or reminders have changed.
    LaterChanged,
    /// A user asks to join a group in which the receiver is an admin.
    JoinAsked {
        conversation: &'a ConversationId,
        user: &'a UserId,
        text: &'a str,
    },
    /// The presence of a user has changed, to whom the session has subscribed.
    PresenceChanged {
        user: &'a UserId,
        frame: &'a ByteString,
    },
    /// Answers the session's `subscribe_presence`.
    PresenceAnswer {
        re: u64,
        frame: &'a ByteString,
    },
    /// An ephemeral message in a conversation.
    Ephemeral {
        conversation: &'a ConversationId,
        frame: &'a ByteString,
    },
    /// This node does not know what has happened, or it will stop. The client has to reconnect and resume.
    Reconnect,
}
