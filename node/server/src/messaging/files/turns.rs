//! Allows one upload request for a file at a time. After a lost connection the sender asks how much has arrived, and
//! continues from there. Data that is still being read from the old connection must be written before that, or it would
//! arrive twice.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::watch;
use uuid::Uuid;

/// Upload requests on this node, by file.
#[derive(Default)]
pub(super) struct ActiveUploads(Mutex<HashMap<Uuid, Vec<Arc<watch::Sender<bool>>>>>);

/// Held while a request receives bytes of a file.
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
