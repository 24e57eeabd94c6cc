//! Brings this node's copies up to date, and removes what has expired.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use chat::ids::NodeId;
use chat::limits;
use cluster::Cluster;
use cluster::pending_calls::Unanswered;
use cluster::process_clock::{sure_ms, unix_ms};
use futures_util::future::join_all;
use storage::audit::copies::{LogKeepers, LogPiece, LogSource, caught_up, read_piece};
use storage::audit::{LogCopyHead, LogCopyState};
use tokio::sync::OwnedMutexGuard;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use super::message::{LogCopyAnswer, LogCopyQuestion};
use super::{LogKeeper, TIMEOUT, keepers, peers, source_of, unexpected};

/// Logs are signed at the same pace.
const INTERVAL: Duration = Duration::from_millis(limits::AUDIT_CHECKPOINT_MS);
const EXPIRY_INTERVAL: Duration = Duration::from_millis(limits::AUDIT_EXPIRE_MS);
const LENGTHS_INTERVAL: Duration = Duration::from_secs(300);
/// The end of a file is fetched again, to see that the new bytes continue it. That covers a hash or a signature.
const OVERLAP_BYTES: u64 = 64;
/// A peer that restarts loses the questions before its end and during its start. Only a longer silence is a failure.
const SILENCE: Duration = Duration::from_secs(30);

/// The failed rounds in a row with a peer that is connected.
pub(super) struct FetchFailure {
    since: Instant,
    is_logged: bool,
}

impl FetchFailure {
    /// Returns true for at most one of the errors.
    fn is_news(&mut self, error: &io::Error, now: Instant) -> bool {
        let is_unanswered = error.get_ref().is_some_and(|cause| cause.is::<Unanswered>());
        (!is_unanswered || now >= self.since + SILENCE) && !std::mem::replace(&mut self.is_logged, true)
    }
}

/// An original is compared by its version, because its time goes on while nothing is recorded.
fn is_behind(kept: &LogCopyHead, offered: &LogCopyHead, is_original: bool) -> bool {
    match is_original {
        true => kept.bytes != offered.bytes || kept.is_final != offered.is_final,
        false => kept.as_of_ms < offered.as_of_ms,
    }
}

fn is_kept(keepers: &Option<LogKeepers>, node: NodeId, source: &LogSource) -> bool {
    keepers.as_ref().is_none_or(|keepers| keepers.of(source).contains(&node))
}

impl LogKeeper {
    /// Fetches what is new in the logs that this node keeps, as far as their nodes answer in time.
    pub async fn refresh(self: &Arc<Self>, cluster: &Cluster) {
        self.lengths_checked.lock().clear();
        let keepers = Arc::new(keepers(cluster));
        let round = |peer| tokio::spawn(self.clone().round(cluster.clone(), keepers.clone(), peer));
        // A copy that is late says how far it goes.
        let _ = timeout(TIMEOUT, join_all(peers(cluster).into_iter().map(round))).await;
    }

    /// Each peer has a task of its own, so that a slow one delays no other.
    pub(super) async fn keep_fetching(self: Arc<Self>, cluster: Cluster) {
        let mut rounds: BTreeMap<NodeId, JoinHandle<()>> = BTreeMap::new();
        let own = cluster.node();
        for turn in own as usize.. {
            sleep(INTERVAL).await;
            rounds.retain(|_, round| !round.is_finished());
            let keepers = Arc::new(keepers(&cluster));
            let connected = peers(&cluster);
            self.failing.lock().retain(|peer, _| connected.contains(peer));
            let (mut asked, others): (Vec<NodeId>, Vec<NodeId>) = connected.into_iter().partition(|peer| {
                is_kept(&keepers, own, &source_of(&cluster, *peer)) || self.leaving.lock().contains_key(peer)
            });
            // One of the others may have more of a node that is absent or gone.
            asked.extend(others.get(turn % others.len().max(1)));
            for peer in asked {
                let round = || tokio::spawn(self.clone().round(cluster.clone(), keepers.clone(), peer));
                rounds.entry(peer).or_insert_with(round);
            }
        }
    }

    async fn round(self: Arc<Self>, cluster: Cluster, keepers: Arc<Option<LogKeepers>>, peer: NodeId) {
        let fetched = LogFetch { keeper: &self, cluster: &cluster, peer }.all(&keepers).await;
        if let Some(has_all) = self.leaving.lock().get_mut(&peer) {
            *has_all = matches!(fetched, Ok(true));
        }
        let Err(error) = fetched else {
            self.failing.lock().remove(&peer);
            return;
        };
        let now = Instant::now();
        let first = FetchFailure { since: now, is_logged: false };
        if peers(&cluster).contains(&peer) && self.failing.lock().entry(peer).or_insert(first).is_news(&error, now) {
            tracing::warn!(event = "audit_copy_failed", peer, %error, "cannot copy the audit logs of another node");
        }
    }

    /// Removes expired days, and notes which nodes are gone, for commands that read only the files.
    pub(super) async fn keep_tidy(self: Arc<Self>, cluster: Cluster) {
        let started = Instant::now();
        let mut next_expiry = started;
        loop {
            sleep(INTERVAL).await;
            let is_due = sure_ms().is_some() && cluster.has_legal_holds().is_some() && Instant::now() >= next_expiry;
            if is_due {
                next_expiry = Instant::now() + EXPIRY_INTERVAL;
            }
            let kept = self.copies.heads();
            for (source, head) in self.expected(&cluster).unwrap_or_else(|| kept.clone()) {
                let before = kept.get(&source);
                // A node that has just joined a restored cluster still learns of the former nodes from its peers.
                let is_early = source == LogSource::unknown() && started.elapsed() < EXPIRY_INTERVAL;
                let is_sure = !is_early && source != source_of(&cluster, cluster.node());
                let ended_ms = head.ended_ms.filter(|_| is_sure && before.is_none_or(|it| it.ended_ms.is_none()));
                let first_days = (is_due && before.is_some()).then(|| self.first_days());
                if ended_ms.is_none() && first_days.is_none() {
                    continue;
                }
                let _lock = self.lock(&source).await;
                let tidied = self.on_disk(&source, move |copies, source| {
                    ended_ms.map_or(Ok(()), |ended_ms| copies.end(source, ended_ms))?;
                    first_days.map_or(Ok(()), |first_days| copies.expire(source, first_days))
                });
                if let Err(error) = tidied.await
                    && is_due
                {
                    tracing::warn!(event = "audit_copy_failed", peer = source.node, %error, "cannot remove expired records from a copy");
                }
            }
        }
    }
}

/// One round with one peer.
struct LogFetch<'a> {
    keeper: &'a Arc<LogKeeper>,
    cluster: &'a Cluster,
    peer: NodeId,
}

impl LogFetch<'_> {
    async fn ask(&self, question: LogCopyQuestion) -> io::Result<LogCopyAnswer> {
        self.keeper.ask(self.cluster, self.peer, question).await
    }

    /// Fetches the peer's logs, and its copies of nodes that cannot be asked, as far as this node keeps them. It takes all
    /// of these from a peer that leaves. Returns true if the peer's logs are closed.
    async fn all(&self, keepers: &Option<LogKeepers>) -> io::Result<bool> {
        let close = self.keeper.leaving.lock().contains_key(&self.peer);
        let LogCopyAnswer::Heads(heads) = self.ask(LogCopyQuestion::Heads { close }).await? else {
            return Err(unexpected());
        };
        let mut present = peers(self.cluster);
        present.push(self.cluster.node());
        let mut result = Ok(close && heads.first().is_some_and(|(_, head)| head.is_final));
        let known = self.keeper.copies.heads();
        for (source, head) in heads {
            let is_original = source == source_of(self.cluster, self.peer);
            let is_present = source.cluster == self.cluster.cluster() && present.contains(&source.node);
            let is_wanted = close || is_kept(keepers, self.cluster.node(), &source);
            if source == source_of(self.cluster, self.cluster.node()) || (is_wanted && is_present && !is_original) {
                continue;
            }
            let updated = match is_wanted {
                true => self.update(&source, head, is_original).await,
                false if known.contains_key(&source) => Ok(()),
                false => self.note(&source, head, &self.keeper.lock(&source).await).await,
            };
            result = updated.and(result);
        }
        result
    }

    /// Notes that a node has logs. Answers then name it as lacking, until there is a copy to read.
    async fn note(&self, source: &LogSource, offered: LogCopyHead, _lock: &OwnedMutexGuard<()>) -> io::Result<()> {
        if self.keeper.copies.heads().contains_key(source) {
            return Ok(());
        }
        let head = LogCopyHead { ended_ms: offered.ended_ms, ..LogCopyHead::default() };
        let empty = LogCopyState { head, ..LogCopyState::default() };
        self.keeper.on_disk(source, move |copies, source| copies.commit(source, &empty)).await
    }

    async fn update(&self, source: &LogSource, offered: LogCopyHead, is_original: bool) -> io::Result<()> {
        let is_wanted =
            || self.keeper.copies.heads().get(source).is_none_or(|kept| is_behind(kept, &offered, is_original));
        let lock = self.keeper.lock(source).await;
        self.complete_short_files(source).await?;
        if !is_wanted() {
            return Ok(());
        }
        self.note(source, offered, &lock).await?;
        if !(self.keeper.options.has_space)() {
            return Err(io::Error::other("this node's disk is nearly full"));
        }
        let is_new = self.keeper.copies.heads().get(source).is_none_or(|kept| kept.as_of_ms == 0);
        if self.catch_up(source).await? {
            drop(lock);
            // Bytes that have been on another disk for long may be damaged.
            if is_new || !is_original {
                self.keeper.check(self.cluster, source).await;
            }
            return Ok(());
        }
        if is_original {
            // The damage may be in this node's copy.
            drop(lock);
            self.keeper.check(self.cluster, source).await;
            let _lock = self.keeper.lock(source).await;
            if self.catch_up(source).await? {
                return Ok(());
            }
            self.keeper.on_disk(source, |copies, source| copies.set_aside(source, unix_ms())).await?;
        }
        Err(io::Error::other(format!("the logs of node {} do not follow on from this node's copy", source.node)))
    }

    /// Fetches the bytes again that the files of a copy have lost. Those that are left must be the peer's, too.
    async fn complete_short_files(&self, source: &LogSource) -> io::Result<()> {
        let key = (source.clone(), self.peer);
        if self.keeper.lengths_checked.lock().get(&key).is_some_and(|checked| checked.elapsed() < LENGTHS_INTERVAL) {
            return Ok(());
        }
        self.keeper.lengths_checked.lock().insert(key, Instant::now());
        for (path, lacking) in self.keeper.on_disk(source, |copies, source| copies.short_files(source)).await? {
            let is_repaired = self.extend(source, &path, lacking).await.unwrap_or(false);
            tracing::warn!(
                event = "audit_copy_damaged",
                peer = source.node,
                path,
                is_repaired,
                "a file in the copy of a node's audit logs was missing or cut short"
            );
        }
        Ok(())
    }

    /// Returns false, and leaves the copy as it is, if the peer's files do not continue it.
    async fn catch_up(&self, source: &LogSource) -> io::Result<bool> {
        let kept = self.keeper.on_disk(source, |copies, source| copies.state(source)).await?;
        let offered = self.keeper.state_on(self.cluster, self.peer, source).await?;
        let Some(files) = caught_up(&kept.files, offered.files, self.keeper.first_days()) else { return Ok(false) };
        for (path, end) in &files {
            let start = kept.files.get(path).copied().unwrap_or(0);
            if start < *end && !self.extend(source, path, start..*end).await? {
                return Ok(false);
            }
        }
        let ended_ms = kept.head.ended_ms.or(offered.head.ended_ms);
        let replaced_ms = kept.head.replaced_ms.max(offered.head.replaced_ms);
        let head = LogCopyHead { ended_ms, replaced_ms, ..offered.head };
        let state = LogCopyState { head, files, provisional: offered.provisional };
        self.keeper.on_disk(source, move |copies, source| copies.commit(source, &state)).await?;
        Ok(true)
    }

    /// Fetches the new bytes of a file. Returns false if the bytes before them differ.
    async fn extend(&self, source: &LogSource, path: &str, new: Range<u64>) -> io::Result<bool> {
        let Range { start, end } = new;
        let mut offset = start.saturating_sub(OVERLAP_BYTES);
        while offset < end {
            let question = LogCopyQuestion::Piece { source: source.clone(), path: path.to_owned(), offset, end };
            let bytes = match self.ask(question).await? {
                LogCopyAnswer::Piece(bytes) if !bytes.is_empty() => bytes,
                _ => return Err(unexpected()),
            };
            let next = offset + bytes.len() as u64;
            let piece = LogPiece { source: source.clone(), path: path.to_owned(), offset, bytes, is_last: next >= end };
            let written = self.keeper.on_disk(source, move |copies, source| {
                if offset < start
                    && !piece.bytes.starts_with(&read_piece(&copies.dir(source)?, &piece.path, offset, start)?)
                {
                    return Ok(false);
                }
                copies.write(&piece).map(|()| true)
            });
            if !written.await? {
                return Ok(false);
            }
            offset = next;
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silence_is_logged_once_it_lasts_and_any_other_failure_at_once() {
        let since = Instant::now();
        let logged = |error: io::Error| {
            let mut failure = FetchFailure { since, is_logged: false };
            [since, since + TIMEOUT, since + SILENCE, since + 2 * SILENCE].map(|now| failure.is_news(&error, now))
        };
        assert_eq!(logged(io::Error::other(Unanswered::Late)), [false, false, true, false]);
        assert_eq!(logged(unexpected()), [true, false, false, false]);
    }
}
