//! Gives this node's logs and its copies to other nodes.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use chat::ids::NodeId;
use cluster::process_clock::unix_ms;
use storage::audit::copies::{LogSource, read_piece};
use storage::audit::{LogCopyHead, LogCopyState};
use storage::backup::AuditFileStamp;

use super::message::{LogCopyAnswer, LogCopyMessage, LogCopyQuestion};
use super::{LogKeeper, source_of};

impl LogKeeper {
    /// Handles a message from another node.
    pub fn on_message(self: &Arc<Self>, from: NodeId, message: LogCopyMessage) {
        let Some((cluster, runtime)) = self.started.get().cloned() else { return };
        let (number, question) = match message {
            LogCopyMessage::Answer { number, answer } => return self.calls.answered(from, number, answer),
            LogCopyMessage::Ask { number, question } => (number, question),
        };
        let keeper = self.clone();
        runtime.spawn(async move {
            if matches!(question, LogCopyQuestion::Heads { close: true }) && !cluster.is_active() {
                keeper.close().await;
            }
            tokio::task::spawn_blocking(move || {
                let answer = keeper.answer(&source_of(&cluster, cluster.node()), question);
                let answer = answer.map_err(|error| error.to_string());
                // The other node has a timeout, and asks again.
                let _ = (keeper.options.send)(&cluster, from, LogCopyMessage::Answer { number, answer });
            });
        });
    }

    async fn close(&self) {
        if let Ok(_unused) = self.in_use.try_lock() {
            // Logs that have failed, or are closed already, get no more records either.
            let _ = self.options.log.close().await;
            self.is_closed.store(true, Ordering::SeqCst);
        }
    }

    /// Blocks on the disk.
    pub(super) fn answer(&self, own: &LogSource, question: LogCopyQuestion) -> io::Result<LogCopyAnswer> {
        match question {
            LogCopyQuestion::Heads { .. } => Ok(LogCopyAnswer::Heads(self.heads(own))),
            LogCopyQuestion::Retired => Err(io::ErrorKind::Unsupported.into()),
            LogCopyQuestion::StateWithNotes(source) => {
                let mut state = self.state(own, &source)?;
                let notes = std::mem::take(&mut state.provisional);
                Ok(LogCopyAnswer::StateWithNotes(state, notes))
            }
            LogCopyQuestion::StateWithStamps { source, since_ns } => {
                let dir = self.dir(own, &source)?;
                let mut state = self.state(own, &source)?;
                let notes = std::mem::take(&mut state.provisional);
                // A file that is missing or cut short has no stamp.
                let stamp = |(path, len): (&String, &u64)| {
                    let file = Some(dir.join(path)).filter(|file| file.metadata().is_ok_and(|it| it.len() >= *len))?;
                    Some((path.clone(), AuditFileStamp::of(&file, *len, since_ns).ok()?))
                };
                let stamps = state.files.iter().filter_map(stamp).collect();
                Ok(LogCopyAnswer::StateWithStamps(state, notes, stamps))
            }
            LogCopyQuestion::Piece { source, path, offset, end } => {
                read_piece(&self.dir(own, &source)?, &path, offset, end).map(LogCopyAnswer::Piece)
            }
        }
    }

    pub(super) fn heads(&self, own: &LogSource) -> Vec<(LogSource, LogCopyHead)> {
        let others = self.copies.heads().into_iter().filter(|(source, _)| source != own);
        [(own.clone(), self.own_head(own))].into_iter().chain(others).collect()
    }

    fn own_head(&self, own: &LogSource) -> LogCopyHead {
        let is_final = self.is_closed();
        let replaced_ms = self.copies.heads().get(own).and_then(|set_aside| set_aside.replaced_ms);
        LogCopyHead {
            as_of_ms: unix_ms(),
            bytes: self.options.lengths.version(),
            is_final,
            replaced_ms,
            ended_ms: None,
        }
    }

    pub(super) fn state(&self, own: &LogSource, source: &LogSource) -> io::Result<LogCopyState> {
        if source != own {
            return self.copies.state(source);
        }
        // The head is read first, so that it never claims more than the files have.
        Ok(self.options.lengths.state(self.own_head(own)))
    }

    pub(super) fn dir(&self, own: &LogSource, source: &LogSource) -> io::Result<PathBuf> {
        if source == own { Ok(self.options.audit.clone()) } else { self.copies.dir(source) }
    }
}
