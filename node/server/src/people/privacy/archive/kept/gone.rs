//! Finished archives end with any key, because they also have the names of other users. A link that is still valid
//! gets a new archive.

use super::ArchiveCopies;
use crate::keys_gone::{KeyDependent, KeysGone};

impl KeyDependent for ArchiveCopies {
    fn on_keys_gone(&self, _: &KeysGone<'_>) {
        self.0.archives.lock().clear();
    }
}
