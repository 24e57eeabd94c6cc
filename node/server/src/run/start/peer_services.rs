//! Registers the services that receive messages of other nodes.

use std::sync::Arc;

use node_base::started_cluster::StartedCluster;
use security::SecurityLog;
use security::evidence::Inquiries;
use security::response::DetectionSender;

use crate::backends::app_events::EventNotifier;
use crate::backends::push::ConnectedDevices;
use crate::messaging::files::FileService;
use crate::messaging::presence::PresenceHandle;
use crate::messaging::presence::message::PresenceInput;
use crate::messaging::search::MessageSearch;
use crate::operators::node_reports::NodeReports;
use crate::peers::{PeerMessages, Topic};
use crate::people::actions::RemoteActions;
use crate::people::privacy::RecordsService;
use crate::people::search::UserSearch;
use crate::people::vault::KeySync;

pub(super) struct PeerServices {
    pub(super) presence: PresenceHandle,
    pub(super) security: SecurityLog,
    pub(super) detection: DetectionSender,
    pub(super) remote_actions: RemoteActions,
    pub(super) inquiries: Inquiries,
    pub(super) records: Arc<RecordsService>,
    pub(super) key_sync: KeySync,
    pub(super) files: FileService,
    pub(super) connected_devices: ConnectedDevices,
    pub(super) node_reports: NodeReports,
    pub(super) event_notifier: EventNotifier,
    pub(super) user_search: UserSearch,
    pub(super) message_search: MessageSearch,
}

impl PeerServices {
    pub(super) fn register(self, peers: &mut PeerMessages, cluster: &StartedCluster) {
        let Self {
            presence,
            security,
            detection,
            remote_actions,
            inquiries,
            records,
            key_sync,
            files,
            connected_devices,
            node_reports,
            event_notifier,
            user_search,
            message_search,
        } = self;
        let lost_presence = presence.clone();
        peers.on_lost(move |peer| lost_presence.send(PresenceInput::PeerLost { peer }));
        peers.on(Topic::Presence, move |from, message| presence.send(PresenceInput::PeerMessage { from, message }));
        peers.on(Topic::Audit, move |from, message| security.receive(from, message));
        peers.on(Topic::Detection, move |from, message| detection.receive(from, message));
        peers.on(Topic::Actions, move |from, message| remote_actions.on_message(from, message));
        let cluster = cluster.clone();
        peers.on(Topic::Inquiries, move |from, message| {
            let cluster = cluster.clone();
            inquiries.receive(from, message, move |answer| {
                // If the connection is lost, the other node notices it by itself.
                if let Some(cluster) = cluster.get() {
                    let _ = cluster.send_message(from, Topic::Inquiries.encode(&answer));
                }
            });
        });
        let log_keeper = records.keeper().clone();
        let copies = records.clone();
        peers.on(Topic::CopyRecords, move |from, (source, message)| copies.on_message(from, Some(source), message));
        peers.on(Topic::Records, move |from, message| records.on_message(from, None, message));
        peers.on(Topic::Vault, move |from, message| key_sync.on_message(from, message));
        let lost_files = files.clone();
        peers.on_lost(move |peer| lost_files.on_lost(peer));
        let stored_files = files.clone();
        peers.check_removal(move |node| stored_files.can_remove_node(node));
        let kept_logs = log_keeper.clone();
        peers.check_removal(move |node| kept_logs.can_remove_node(node));
        peers.on(Topic::AuditCopies, move |from, message| log_keeper.on_message(from, message));
        peers.on(Topic::Files, move |from, message| files.on_message(from, message));
        peers.on(Topic::Push, move |from, message| connected_devices.on_message(from, message));
        peers.on(Topic::Reports, move |from, message| node_reports.on_message(from, message));
        peers.on(Topic::Feeds, move |from, message| event_notifier.on_message(from, message));
        peers.on(Topic::Search, move |from, message| user_search.on_message(from, message));
        peers.on(Topic::MessageSearch, move |from, message| message_search.on_message(from, message));
    }
}
