//! Knows which workers have sessions for a conversation or a user, so that an event wakes no other worker.

use std::collections::HashMap;

use chat::event::Committed;
use chat::ids::{AppId, ConversationId, UserId};
use parking_lot::RwLock;

/// A set of workers, one bit each. Workers beyond 64 share bits, so one of them may be woken without need.
pub(super) type WorkerMask = u64;

pub(super) fn bit(worker: usize) -> WorkerMask {
    1 << (worker % WorkerMask::BITS as usize)
}

#[derive(Debug, Default)]
struct InterestedWorkers {
    users: HashMap<UserId, WorkerMask>,
    conversations: HashMap<ConversationId, WorkerMask>,
}

/// Written by the worker whose sessions start and end, read for every applied entry.
#[derive(Debug, Default)]
pub(super) struct Interest(RwLock<HashMap<AppId, InterestedWorkers>>);

impl Interest {
    pub(super) fn set_user(&self, worker: WorkerMask, app: &AppId, user: &UserId, is_interested: bool) {
        self.change(app, |audience| set(&mut audience.users, user, worker, is_interested));
    }

    pub(super) fn set_conversation(
        &self,
        worker: WorkerMask,
        app: &AppId,
        conversation: &ConversationId,
        is_interested: bool,
    ) {
        self.change(app, |audience| set(&mut audience.conversations, conversation, worker, is_interested));
    }

    fn change(&self, app: &AppId, change: impl FnOnce(&mut InterestedWorkers)) {
        let mut apps = self.0.write();
        let audience = apps.entry(app.clone()).or_default();
        change(audience);
        if audience.users.is_empty() && audience.conversations.is_empty() {
            apps.remove(app);
        }
    }

    /// Workers with a session that follows the conversation.
    pub(super) fn listeners(&self, app: &AppId, conversation: &ConversationId) -> WorkerMask {
        let apps = self.0.read();
        apps.get(app).and_then(|audience| audience.conversations.get(conversation)).copied().unwrap_or(0)
    }

    /// Workers with a session that receives any of these events.
    pub(super) fn workers_for(&self, events: &[Committed]) -> WorkerMask {
        let apps = self.0.read();
        events.iter().fold(0, |workers, event| workers | workers_for_event(&apps, event))
    }
}

fn workers_for_event(apps: &HashMap<AppId, InterestedWorkers>, event: &Committed) -> WorkerMask {
    let user = |app: &AppId, user| apps.get(app).and_then(|audience| audience.users.get(user)).copied().unwrap_or(0);
    match event {
        Committed::Sequenced(event) => {
            let audience = apps.get(&event.app);
            audience.and_then(|audience| audience.conversations.get(&event.conversation)).copied().unwrap_or(0)
        }
        Committed::LaterChanged { app, user: of } => user(app, of),
        Committed::ConversationListed { app, user: of, .. } => user(app, of),
        Committed::ItemChanged { app, user: of, .. } | Committed::DeletedForMe { app, user: of, .. } => user(app, of),
        Committed::Imported { app, conversation: at, .. }
        | Committed::Restricted { app, conversation: at, .. }
        | Committed::ReadMoved { app, conversation: at @ ConversationId::Group(_), to_all: true, .. } => {
            apps.get(app).and_then(|audience| audience.conversations.get(at)).copied().unwrap_or(0)
        }
        Committed::ReadMoved { app, conversation, user: reader, .. } => {
            user(app, reader) | conversation.peer_of(reader).map_or(0, |peer| user(app, peer))
        }
        Committed::ThreadMoved { app, user: of, .. } => user(app, of),
        Committed::ReadMovedFor { app, user: reader, viewers, .. } => {
            viewers.iter().fold(user(app, reader), |workers, viewer| workers | user(app, viewer))
        }
        Committed::Voted(vote) if vote.to_all => apps
            .get(&vote.app)
            .and_then(|audience| audience.conversations.get(&vote.conversation))
            .copied()
            .unwrap_or(0),
        Committed::Voted(vote) => user(&vote.app, &vote.user),
        Committed::JoinAsked { app, admins, .. } => admins.iter().fold(0, |workers, admin| workers | user(app, admin)),
        // The event that removed the user also notifies the user's sessions.
        // The session registry and the presence actor handle the other events.
        Committed::ConversationUnlisted { .. }
        | Committed::LoginsRevoked { .. }
        | Committed::PrivacySet { .. }
        | Committed::SessionBegan { .. }
        | Committed::AppFrozen { .. }
        | Committed::Contained { .. }
        | Committed::AccountChanged { .. }
        | Committed::Released { .. } => 0,
    }
}

fn set<K: Clone + Eq + std::hash::Hash>(map: &mut HashMap<K, WorkerMask>, key: &K, worker: WorkerMask, on: bool) {
    if on {
        *map.entry(key.clone()).or_default() |= worker;
    } else if let Some(workers) = map.get_mut(key) {
        *workers &= !worker;
        if *workers == 0 {
            map.remove(key);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_workers_that_a_session_listens_on_are_named() {
        let interest = Interest::default();
        let app = AppId::new("main").unwrap();
        let alice = UserId::new("alice").unwrap();
        let bob = UserId::new("bob").unwrap();
        let talk = ConversationId::private(alice.clone(), bob.clone());
        interest.set_user(bit(0), &app, &alice, true);
        interest.set_user(bit(3), &app, &bob, true);
        interest.set_conversation(bit(3), &app, &talk, true);
        let listed =
            Committed::ConversationListed { app: app.clone(), user: alice.clone(), conversation: talk.clone(), seq: 1 };
        let receipt = chat::event::Receipt::Read;
        let to_all = true;
        let of = app.clone();
        let at = talk.clone();
        let user = alice.clone();
        let read = Committed::ReadMoved { app: of, conversation: at, user, receipt, seq: 1, to_all };
        assert_eq!(interest.workers_for(std::slice::from_ref(&listed)), 1);
        assert_eq!(interest.workers_for(&[read]), 0b1001, "the reader's devices and the peer's");
        interest.set_user(bit(0), &app, &alice, false);
        assert_eq!(interest.workers_for(&[listed]), 0);
        interest.set_user(bit(3), &app, &bob, false);
        interest.set_conversation(bit(3), &app, &talk, false);
        assert!(interest.0.read().is_empty());
    }
}
