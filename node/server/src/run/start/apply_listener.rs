//! Passes the events of applied entries to other parts of the node. It is called while entries are applied, so it
//! never waits.

use std::sync::Arc;
use std::time::Duration;

use bytestring::ByteString;
use chat::command::Revoked;
use chat::event::{Committed, SequencedEvent};
use chat::ids::ShardId;
use cluster::AppliedEvents;
use node_auth::Identity;
use node_base::clock::unix_ms;

use crate::backends::app_events::EventNotifier;
use crate::backends::push::NotifiedUsers;
use crate::clients::client_metrics::ClientMetrics;
use crate::messaging::delivery::DeliveryHandle;
use crate::messaging::directory::{ConversationRegistry, SessionRegistry};
use crate::messaging::history::EventEncoder;
use crate::messaging::presence::PresenceHandle;
use crate::messaging::presence::message::{PresenceInput, UserKey};
use crate::messaging::search::MessageSearch;
use crate::people::containment::{ContainmentSpan, Containments};
use crate::people::search::UserSearch;

/// Passes applied events to delivery, changes of leadership to the directory, and privacy settings to presence.
pub(crate) struct NodeListener {
    pub(crate) delivery: DeliveryHandle,
    pub(crate) directory: Arc<ConversationRegistry>,
    pub(crate) sessions: SessionRegistry,
    pub(crate) presence: PresenceHandle,
    pub(crate) containments: Containments,
    pub(crate) metrics: Arc<ClientMetrics>,
    pub(crate) event_notifier: EventNotifier,
    pub(crate) notified_users: NotifiedUsers,
    pub(crate) user_search: UserSearch,
    pub(crate) message_search: MessageSearch,
    pub(crate) encoder: EventEncoder,
}

impl cluster::ApplyListener for NodeListener {
    fn applied(&self, shard: ShardId, _log_index: u64, applied: AppliedEvents) {
        let events = &applied.events;
        for event in events.iter() {
            match event {
                Committed::LoginsRevoked { app, user, which } => {
                    let user = Identity { app: app.clone(), user: user.clone() };
                    self.sessions.end_revoked(&user, which);
                    if *which == Revoked::All {
                        self.containments.on_logged_out(user);
                    }
                }
                Committed::SessionBegan { app, user, device, session, platform, policy } => {
                    let user = Identity { app: app.clone(), user: user.clone() };
                    self.sessions.on_session_began(&user, device.as_ref(), (*session, platform), *policy);
                }
                Committed::AppFrozen { app } => self.sessions.end_app(app),
                Committed::Contained { what, since_ms, until_ms, by_step } => {
                    self.containments.on_contained(
                        what,
                        ContainmentSpan { since_ms: *since_ms, until_ms: *until_ms, by_playbook: *by_step },
                    );
                }
                Committed::Released { what } => self.containments.on_released(what),
                Committed::PrivacySet { app, user } => {
                    let key = UserKey { app: app.clone(), user: user.clone() };
                    self.presence.send(PresenceInput::PrivacySet { key });
                }
                _ => {}
            }
        }
        // One message represents its entry: all messages of an entry wait for the same commit.
        let proposed_ms = events.iter().find_map(|event| match event {
            Committed::Sequenced(event) => Some(event.time_ms),
            _ => None,
        });
        self.event_notifier.on_applied(shard, events);
        self.notified_users.on_applied(events);
        self.user_search.on_applied(shard, events);
        self.message_search.on_applied(events);
        self.delivery.on_applied(shard, applied);
        if let Some(proposed_ms) = proposed_ms {
            self.metrics.delivered(Duration::from_millis(unix_ms().saturating_sub(proposed_ms)));
        }
    }

    fn frame(&self, event: &SequencedEvent) -> Option<ByteString> {
        // Without a frame each node encodes the event itself, and reports the error.
        self.encoder.frame(event).ok()
    }

    fn jumped(&self, shard: ShardId, _log_index: u64) {
        if shard == ShardId::META {
            self.containments.on_snapshot();
        }
        self.user_search.on_snapshot(shard);
        self.message_search.on_missed_events(shard);
        self.delivery.on_gap(shard);
    }

    fn switched_to_local(&self, shard: ShardId) {
        self.user_search.on_snapshot(shard);
        self.message_search.on_missed_events(shard);
    }

    fn leadership(&self, shard: ShardId, leading: bool) {
        self.event_notifier.on_leader_change(shard);
        if !leading {
            self.directory.retire(shard);
        }
    }
}
