//! Reads a range of the state through its layers: the memtable, sled, and the segments.

use std::iter::{from_fn, once};

use bytes::Bytes;
use chat::state::history::conversation_prefix;
use parking_lot::RwLock;

use super::layout::{Memtable, StateLayout};
use crate::disk::RecordDatabase;
use crate::error::StorageError;
use crate::history::{ChangeSource, MergedChanges, skip_other_space};
use crate::key::after_prefix;

/// The keys from `start` on that begin with `prefix`.
#[derive(Default)]
pub(super) struct StateRange<'a> {
    pub(super) prefix: &'a [u8],
    pub(super) start: Bytes,
    pub(super) skips_segments: bool,
}

impl<'a> StateRange<'a> {
    /// Returns the newest change of each key, in key order.
    pub(super) fn read(
        self,
        disk: &'a RecordDatabase,
        layout: &'a RwLock<StateLayout>,
        memtable: Memtable,
    ) -> MergedChanges<ChangeSource<'a>> {
        let mut next = Some(self.start.clone());
        let pieces = from_fn(move || match self.piece(disk, layout, &next.take()?) {
            Ok((changes, later)) => {
                next = later;
                Some(changes)
            }
            Err(error) => Some(Box::new(once(Err(error)))),
        });
        MergedChanges::new(vec![Box::new(memtable.into_iter().map(Ok)), Box::new(pieces.flatten())])
    }

    /// Returns the changes up to the end of a bucket, and the key at which to continue. The bucket and the segments are
    /// of one moment, so a record that moves is not missed.
    fn piece(
        &self,
        disk: &RecordDatabase,
        layout: &RwLock<StateLayout>,
        from: &Bytes,
    ) -> Result<(ChangeSource<'a>, Option<Bytes>), StorageError> {
        let end = after_prefix(self.prefix).map(Bytes::from);
        let layout = layout.read();
        let (recent, next) = layout.read_piece(disk, from, end.as_deref())?;
        let recent: ChangeSource<'a> = Box::new(recent.into_iter().map(Ok));
        let end = next.clone().or(end);
        let is_within = move |key: &Bytes| end.as_ref().is_none_or(|end| key < end);
        if self.skips_segments || layout.segments.is_empty() || !is_within(&skip_other_space(from.clone())) {
            return Ok((recent, next));
        }
        let segments = layout.segments.clone();
        drop(layout);
        let conversation = conversation_prefix(self.prefix).map(|prefix| disk.hash_key(prefix));
        let mut layers = vec![recent];
        for segment in segments {
            if conversation.map_or(Ok(true), |hash| segment.may_have(from, &hash))? {
                layers.push(Box::new(segment.changes(from)));
            }
        }
        let changes = MergedChanges::new(layers)
            .take_while(move |change| change.as_ref().ok().is_none_or(|(key, _)| is_within(key)));
        Ok((Box::new(changes), next))
    }
}
