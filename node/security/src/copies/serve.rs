//! Gives this node's logs and its copies to other nodes, and to backups.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use chat::ids::NodeId;
use cluster::Cluster;
use cluster::process_clock::unix_ms;
use storage::audit::copies::{LogPiece, LogSource, each_piece, read_piece};
use storage::audit::{LogCopyHead, LogCopyState};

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

    /// Passes on all logs that this node has, without the files whose path and length `is_wanted` refuses.
    /// Blocks on the disk.
    pub fn read_all(
        &self,
        cluster: &Cluster,
        mut is_wanted: impl FnMut(&Path, u64) -> io::Result<bool>,
        mut take: impl FnMut(LogPiece) -> io::Result<()>,
    ) -> io::Result<()> {
        let own = source_of(cluster, cluster.node());
        for (source, _) in self.heads(&own) {
            let dir = self.dir(&own, &source)?;
            let state = self.state(&own, &source)?;
            each_piece(&dir, &source, state, |path, len| is_wanted(&dir.join(path), len), &mut take)?;
        }
        Ok(())
    }

    async fn close(&self) {
        if let Ok(_unused) = self.in_use.try_lock() {
            // Logs that have failed, or are closed already, get no more records either.
            let _ = self.options.log.close().await;
            self.is_closed.store(true, Ordering::SeqCst);
        }
    }

    fn answer(&self, own: &LogSource, question: LogCopyQuestion) -> io::Result<LogCopyAnswer> {
        match question {
            LogCopyQuestion::Heads { .. } => Ok(LogCopyAnswer::Heads(self.heads(own))),
            LogCopyQuestion::State(source) => self.state(own, &source).map(LogCopyAnswer::State),
            LogCopyQuestion::StateWithNotes(source) => {
                let mut state = self.state(own, &source)?;
                let notes = std::mem::take(&mut state.provisional);
                Ok(LogCopyAnswer::StateWithNotes(state, notes))
            }
            LogCopyQuestion::Piece { source, path, offset, end } => {
                read_piece(&self.dir(own, &source)?, &path, offset, end).map(LogCopyAnswer::Piece)
            }
        }
    }

    fn heads(&self, own: &LogSource) -> Vec<(LogSource, LogCopyHead)> {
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

    fn state(&self, own: &LogSource, source: &LogSource) -> io::Result<LogCopyState> {
        if source != own {
            return self.copies.state(source);
        }
        // The head is read first, so that it never claims more than the files have.
        Ok(self.options.lengths.state(self.own_head(own)))
    }

    fn dir(&self, own: &LogSource, source: &LogSource) -> io::Result<PathBuf> {
        if source == own { Ok(self.options.audit.clone()) } else { self.copies.dir(source) }
    }
}
