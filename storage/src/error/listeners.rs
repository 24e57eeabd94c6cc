//! Tells the owner of a shard about its damage, so that no reader has to.

use std::collections::BTreeMap;
use std::sync::Arc;

use chat::ids::ShardId;
use parking_lot::RwLock;

use super::StorageError;

type DamageListener = Box<dyn Fn(&StorageError) + Send + Sync>;

/// Clones have the same listeners.
#[derive(Clone, Default)]
pub(crate) struct DamageListeners(Arc<RwLock<BTreeMap<ShardId, DamageListener>>>);

impl DamageListeners {
    pub(crate) fn set(&self, shard: ShardId, listener: DamageListener) {
        self.0.write().insert(shard, listener);
    }

    /// Returns the error, after it has passed damage on.
    pub(crate) fn report(&self, error: StorageError) -> StorageError {
        if let StorageError::Corrupt { shard, .. } | StorageError::Read { shard, .. } = &error
            && let Some(listener) = self.0.read().get(shard)
        {
            listener(&error);
        }
        error
    }
}
