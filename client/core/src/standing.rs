//! Requests with a lasting effect: subscriptions to the presence of other users, and the user's own presence. A node
//! forgets them with the connection, so they are repeated on every new one.

use std::collections::BTreeSet;

use protocol::ids::UserId;
use protocol::limits;
use protocol::wire::{Appearance, Request};

/// The lasting effect of a successful request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LastingEffect {
    Subscribed(Vec<UserId>),
    Unsubscribed(Vec<UserId>),
    Presence(Appearance),
}

impl LastingEffect {
    pub fn of(request: &Request) -> Option<Self> {
        match request {
            Request::SubscribePresence { users } => Some(Self::Subscribed(users.clone())),
            Request::UnsubscribePresence { users } => Some(Self::Unsubscribed(users.clone())),
            Request::SetPresence { state } => Some(Self::Presence(*state)),
            _ => None,
        }
    }
}

#[derive(Debug, Default)]
pub struct LastingRequests {
    subscribed: BTreeSet<UserId>,
    appearance: Appearance,
}

impl LastingRequests {
    pub fn record(&mut self, lasting: LastingEffect) {
        match lasting {
            LastingEffect::Subscribed(users) => self.subscribed.extend(users),
            LastingEffect::Unsubscribed(users) => users.iter().for_each(|user| _ = self.subscribed.remove(user)),
            LastingEffect::Presence(appearance) => self.appearance = appearance,
        }
    }

    /// The requests for a new connection. The user's own presence comes first, so that other users never see a wrong
    /// one.
    pub fn requests(&self) -> Vec<Request> {
        let appearance = (self.appearance != Appearance::default()).then_some(self.appearance);
        let appears = appearance.map(|state| Request::SetPresence { state });
        let users: Vec<UserId> = self.subscribed.iter().cloned().collect();
        let pages =
            users.chunks(limits::PRESENCE_USERS).map(|users| Request::SubscribePresence { users: users.to_vec() });
        appears.into_iter().chain(pages).collect()
    }
}
