//! Transfers a vault to another node of the cluster, in parts and over their connection. A log is never used, because
//! it would keep the keys.

use crate::peers::Topic;
use std::time::Duration;

use bytes::Bytes;
use chat::ids::NodeId;
use chat::limits;
use cluster::Cluster;
use serde::{Deserialize, Serialize};
use storage::vault::VaultContents;
use zeroize::Zeroizing;

use super::{KeySync, KeySyncInner};

/// Messages between nodes. The order of variants is the format.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum VaultMessage {
    /// Requests the contents of the vault, from this byte on.
    Ask {
        number: u64,
        from: u64,
    },
    Answer {
        number: u64,
        part: VaultPart,
    },
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct VaultPart {
    /// Parts of different versions cannot be combined.
    version: u64,
    /// Length of the whole contents.
    length: u64,
    bytes: Bytes,
}

impl KeySyncInner {
    /// Fetches the contents of another node's vault. `None` if the node does not respond, or if its vault keeps
    /// changing.
    pub(super) async fn fetch_vault(&self, cluster: &Cluster, node: NodeId) -> Option<VaultContents> {
        let within = Duration::from_millis(limits::REQUEST_TIMEOUT_MS);
        let mut version = None;
        let mut whole = Zeroizing::new(Vec::new());
        loop {
            let from = whole.len() as u64;
            let send = |number| cluster.send_message(node, Topic::Vault.encode(&VaultMessage::Ask { number, from }));
            let part = self.pending_calls.ask(node, within, send).await.ok()?;
            if *version.get_or_insert(part.version) != part.version || part.bytes.is_empty() {
                return None;
            }
            // Reserved at once, because a growing buffer leaves copies of keys in memory.
            let missing = usize::try_from(part.length).ok()?.checked_sub(whole.len())?;
            whole.reserve_exact(missing);
            whole.extend_from_slice(&part.bytes);
            if whole.len() as u64 == part.length {
                return VaultContents::from_bytes(&whole).ok();
            }
        }
    }

    fn part(&self, from: u64) -> VaultPart {
        let (version, contents) = self.vault.version();
        let part = contents.part(usize::try_from(from).unwrap_or(usize::MAX), limits::VAULT_PART_BYTES);
        VaultPart { version, length: contents.encoded_len() as u64, bytes: Bytes::copy_from_slice(&part) }
    }
}

impl KeySync {
    /// Handles a message from another node. Only members of the cluster have a connection.
    pub(crate) fn on_message(&self, from: NodeId, message: VaultMessage) {
        match message {
            VaultMessage::Answer { number, part } => self.0.pending_calls.answered(from, number, part),
            // An empty part ends the other node's fetch.
            VaultMessage::Ask { number, .. } if self.0.key_check.is_set() => {
                let Some(cluster) = self.0.cluster.get() else { return };
                let part = VaultPart { version: 0, length: 0, bytes: Bytes::new() };
                let _ = cluster.send_message(from, Topic::Vault.encode(&VaultMessage::Answer { number, part }));
            }
            VaultMessage::Ask { number, from: offset } => {
                let Some((cluster, runtime)) = self.0.cluster.with_runtime().cloned() else { return };
                let inner = self.0.clone();
                runtime.spawn_blocking(move || {
                    // Ignore errors: the caller has a timeout.
                    let _ = cluster.send_message(
                        from,
                        Topic::Vault.encode(&VaultMessage::Answer { number, part: inner.part(offset) }),
                    );
                });
            }
        }
    }
}
