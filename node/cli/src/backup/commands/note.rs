//! Tells the nodes which parts of a backup are complete, so that monitoring knows their age.

use std::collections::BTreeSet;

use node_control::backups::{BackupDone, BackupPart};
use node_control::client::AdminClient;

pub(crate) async fn note_backup(admin: &AdminClient, parts: impl IntoIterator<Item = BackupPart>) {
    tell_nodes(admin, BackupDone { parts: parts.into_iter().collect(), copy_failed: false }).await;
}

pub(super) async fn note_failed_copy(admin: &AdminClient) {
    tell_nodes(admin, BackupDone { parts: BTreeSet::new(), copy_failed: true }).await;
}

/// Tells every node that is reached. The backup is complete anyway, so errors are ignored.
async fn tell_nodes(admin: &AdminClient, done: BackupDone) {
    drop(admin.call(&done).await);
    let Ok(status) = admin.status().await else { return };
    let own = status.cluster.node;
    let others =
        status.cluster.peers.iter().filter(|peer| peer.node != own && peer.connected && !peer.admin.is_empty());
    for peer in others {
        if let Ok(admin) = admin.for_node(&format!("https://{}", peer.admin)) {
            drop(admin.call(&done).await);
        }
    }
}
