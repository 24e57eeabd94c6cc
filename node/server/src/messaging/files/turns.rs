//! Allows one upload request for a file at a time. After a lost connection the sender asks how much has arrived, and
//! continues from there. Data that is still being read from the old connection must be written before that, or it would
//! arrive twice.

use std::collections::HashMap;
use std::sync::Arc;

use chat::ids::NodeId;
use parking_lot::Mutex;
use tokio::sync::watch;
use uuid::Uuid;

/// A node that follows this many uploads begins anew.
const WRITERS_MAX: usize = 100_000;

/// Upload requests on this node, by file.
#[derive(Default)]
pub(super) struct ActiveUploads(Mutex<HashMap<Uuid, Vec<Arc<watch::Sender<bool>>>>>);

/// Held while a request receives bytes of a file.
#[derive(Clone)]
pub(crate) struct UploadTurn(watch::Receiver<bool>);

impl ActiveUploads {
    pub(super) fn begin(&self, file: Uuid) -> UploadTurn {
        let (sender, turn) = watch::channel(false);
        let mut open = self.0.lock();
        open.retain(|_, turns| {
            turns.retain(|turn| !turn.is_closed());
            !turns.is_empty()
        });
        open.entry(file).or_default().push(Arc::new(sender));
        UploadTurn(turn)
    }

    /// Tells the current requests for the file to stop, and waits until they have.
    pub(super) async fn stop(&self, file: Uuid) {
        let open = self.0.lock().get(&file).cloned().unwrap_or_default();
        for turn in &open {
            turn.send_replace(true);
        }
        for turn in open {
            turn.closed().await;
        }
    }
}

impl UploadTurn {
    /// Returns when another request wants to continue the upload.
    pub(crate) async fn stopped(&mut self) {
        let _ = self.0.wait_for(|over| *over).await;
    }
}

/// The node that had the last request, for each incomplete upload that began on its homes, of which this node is one.
#[derive(Default)]
pub(super) struct UploadWriters(Mutex<HashMap<Uuid, NodeId>>);

impl UploadWriters {
    /// Returns the writer before. An upload that was forgotten stays so, because others may have written meanwhile.
    pub(super) fn replace(&self, file: Uuid, writer: NodeId, is_new: bool) -> Option<NodeId> {
        let mut writers = self.0.lock();
        if writers.len() >= WRITERS_MAX {
            writers.clear();
        }
        if is_new || writers.contains_key(&file) { writers.insert(file, writer) } else { None }
    }

    pub(super) fn forget(&self, file: Uuid) {
        self.0.lock().remove(&file);
    }

    pub(super) fn clear(&self) {
        self.0.lock().clear();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn who_asks_waits_for_the_one_before() {
        let turns = ActiveUploads::default();
        let file = Uuid::from_u128(1);
        assert!(turns.stop(file).now_or_never().is_some(), "no upload is running");
        let mut turn = turns.begin(file);
        let mut other = turns.begin(Uuid::from_u128(2));
        assert!(turn.stopped().now_or_never().is_none());
        let mut ended = Box::pin(turns.stop(file));
        assert!(ended.as_mut().now_or_never().is_none());
        turn.stopped().await;
        assert!(other.stopped().now_or_never().is_none());
        drop(turn);
        ended.await;
    }
}
