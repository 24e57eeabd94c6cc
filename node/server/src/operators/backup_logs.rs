//! Streams the audit logs of all nodes to a backup.

use std::cell::Cell;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::limits::BACKUP_STALL_MS;
use cluster::Cluster;
use node_control::backups::AuditFilesQuery;
use security::copies::LogKeeper;
use storage::backup::{AUDIT_PART, StreamFrame, StreamSealer};
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use uuid::Uuid;

/// An hourly backup can afford a verification of this length.
const QUICK_CHECK: Duration = Duration::from_secs(60);

pub(super) struct LogsStream {
    pub(super) keeper: Arc<LogKeeper>,
    pub(super) cluster: Cluster,
    pub(super) sealer: StreamSealer,
    pub(super) backup: Uuid,
    pub(super) query: AuditFilesQuery,
    pub(super) sender: mpsc::Sender<Bytes>,
}

impl LogsStream {
    /// Blocks on the disk and on the reader.
    pub(super) fn run(&self, permit: OwnedSemaphorePermit) {
        // The backup reports the result. Large logs are verified only for full backups, and daily.
        let is_full = self.query.since_ns == Some(0);
        if self.query.only.is_none() && (is_full || self.keeper.last_check_time() < QUICK_CHECK) {
            self.keeper.request_check();
        }
        let count = Cell::new(0);
        let send = |frame: StreamFrame| self.send(count.replace(count.get() + 1), &frame);
        let sent = self.keeper.read_all(&self.cluster, self.query.only.as_deref(), self.query.since_ns, send);
        let chunks = count.get();
        drop(permit);
        let last = match sent {
            Ok(()) => StreamFrame::End { chunks },
            Err(error) => StreamFrame::Failed { reason: error.to_string() },
        };
        // Without the last frame the reader knows that the stream was cut short.
        let _ = self.send(chunks, &last);
    }

    fn send(&self, number: u64, frame: &StreamFrame) -> io::Result<()> {
        let sealed = self.sealer.seal(self.backup, AUDIT_PART, number, frame);
        let framed = [&(sealed.len() as u32).to_be_bytes()[..], &sealed[..]].concat();
        let sent = self.sender.send_timeout(framed.into(), Duration::from_millis(BACKUP_STALL_MS));
        Handle::current().block_on(sent).map_err(|_| io::Error::other("the reader stopped before the end"))
    }
}
