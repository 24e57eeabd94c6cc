//! Finds the nodes that have the logs of a node, for answers and for backups.

use std::cell::RefCell;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io;

use bytes::Bytes;
use chat::ids::NodeId;
use cluster::Cluster;
use futures_util::future::join_all;
use storage::audit::copies::{LogGap, LogKeepers, LogSource, LogVersion, each_piece};
use storage::audit::{Day, LogCopyHead, LogCopyState, LogName};
use storage::backup::{AuditFileStamp, StreamFrame};
use tokio::runtime::Handle;

use super::message::{LogCopyAnswer, LogCopyQuestion};
use super::{LogKeeper, keepers, peers, source_of, unexpected};

/// The logs of one node, and where they are.
#[derive(Debug, Clone)]
pub struct HeldLogs {
    pub source: LogSource,
    /// The nodes with the newest version, in the order in which they are asked.
    pub holders: Vec<NodeId>,
}

/// The logs that no node answered for.
#[derive(Debug, Default)]
pub struct OtherLogs {
    /// Copies to read.
    pub copies: Vec<HeldLogs>,
    /// Logs and periods that none of these copies has.
    pub gaps: Vec<LogGap>,
}

/// The copies that the nodes have reported.
struct LogSurvey {
    answered: Vec<NodeId>,
    /// For each source, the newest first.
    heads: BTreeMap<LogSource, Vec<(NodeId, LogCopyHead)>>,
}

/// The files that one node has of some logs.
struct LogOffer {
    holder: NodeId,
    state: LogCopyState,
    stamps: BTreeMap<String, AuditFileStamp>,
}

impl LogOffer {
    fn is_whole(&self) -> bool {
        self.state.files.iter().all(|(path, len)| *len == 0 || self.stamps.contains_key(path))
    }
}

impl LogKeeper {
    /// Without `keepers` this node has all logs, and asks no other.
    async fn survey(&self, cluster: &Cluster, keepers: Option<&LogKeepers>) -> LogSurvey {
        let own = cluster.node();
        let ask = |peer| async move {
            match self.ask(cluster, peer, LogCopyQuestion::Heads { close: false }).await {
                Ok(LogCopyAnswer::Heads(heads)) => Some((peer, heads)),
                _ => None,
            }
        };
        let others = join_all(keepers.map_or_else(Vec::new, |_| peers(cluster)).into_iter().map(ask)).await;
        let mut survey = LogSurvey { answered: Vec::new(), heads: BTreeMap::new() };
        for (node, heads) in others.into_iter().flatten().chain([(own, self.heads(&source_of(cluster, own)))]) {
            survey.answered.push(node);
            heads.into_iter().for_each(|(source, head)| survey.heads.entry(source).or_default().push((node, head)));
        }
        for (source, heads) in &mut survey.heads {
            // A former keeper does not repair its copy.
            let chosen = keepers.map(|keepers| keepers.of(source)).unwrap_or_default();
            let is_writer = |node| *source == source_of(cluster, node);
            heads.sort_by_key(|(node, head)| {
                Reverse((is_writer(*node), head.as_of_ms, chosen.contains(node), *node == own))
            });
        }
        survey
    }

    /// Returns what an answer about a period must read besides the logs of the nodes that have `answered`.
    pub async fn other_logs(&self, cluster: &Cluster, answered: &[NodeId], since_ms: u64, until_ms: u64) -> OtherLogs {
        let name = cluster.cluster();
        let mut other = OtherLogs::default();
        let survey = self.survey(cluster, keepers(cluster).as_ref()).await;
        let mut known = self.expected(cluster).unwrap_or_else(|| {
            other.gaps.push(LogGap { node: None, former_cluster: None, since_ms: 0, until_ms: None });
            self.copies.heads()
        });
        let members = cluster.reached().into_iter().map(|(node, _)| source_of(cluster, node));
        for source in members.chain(survey.heads.keys().cloned()) {
            known.entry(source).or_default();
        }
        for (source, noted) in known {
            let heads = survey.heads.get(&source).map_or(&[][..], Vec::as_slice);
            let copies = || heads.iter().filter(|(node, _)| source != source_of(cluster, *node));
            let newest = copies().next().map_or(noted, |(_, head)| *head);
            // Only the keepers of that time have noticed a replacement.
            let replaced_ms = heads.iter().map(|(_, head)| head.replaced_ms).fold(noted.replaced_ms, Ord::max);
            let head = LogCopyHead { replaced_ms, ended_ms: newest.ended_ms.or(noted.ended_ms), ..newest };
            let from_copy = source.cluster != name || !answered.contains(&source.node);
            other.gaps.extend(source.gaps(name, &head, from_copy));
            if from_copy && head.as_of_ms > 0 {
                let same = copies().filter(|(_, other)| other.as_of_ms > 0 && other.bytes == head.bytes);
                let holders = same.map(|(node, _)| *node).collect();
                other.copies.push(HeldLogs { source, holders });
            }
        }
        // Records that would have expired by now are not lacking.
        let since_ms = since_ms.max(self.first_days().into_iter().min().map_or(0, Day::start_ms));
        other.gaps.retain(|gap| gap.since_ms <= until_ms && gap.until_ms.is_none_or(|end_ms| end_ms >= since_ms));
        other
    }

    /// Passes on the logs of all nodes, or those with the path `only`, as frames of a backup. Files that were last changed
    /// before `since_ns` are only named. Blocks on disks and on other nodes.
    pub fn read_all(
        &self,
        cluster: &Cluster,
        only: Option<&str>,
        since_ns: Option<u64>,
        send: impl Fn(StreamFrame) -> io::Result<()>,
    ) -> io::Result<()> {
        let keepers = keepers(cluster);
        let LogSurvey { answered, mut heads } = Handle::current().block_on(self.survey(cluster, keepers.as_ref()));
        for (node, _) in cluster.reached() {
            heads.entry(source_of(cluster, node)).or_default();
        }
        for (source, heads) in heads.iter().filter(|(source, _)| only.is_none_or(|only| only == source.path())) {
            let chosen = keepers.as_ref().map(|keepers| keepers.of(source)).unwrap_or_default();
            if !chosen.is_empty() && !chosen.iter().any(|node| answered.contains(node)) {
                let source = source.path();
                return Err(io::Error::other(format!("nodes {chosen:?} hold the logs {source}, but none responds")));
            }
            let Some(((newest, _), others)) = heads.split_first() else { continue };
            // A former keeper's copy may be months old.
            let spare = others.iter().filter(|(node, head)| chosen.contains(node) && head.as_of_ms > 0);
            let offer = |holder| self.offer(cluster, holder, source, since_ns.unwrap_or(0));
            let mut found = offer(*newest);
            if !found.as_ref().is_ok_and(LogOffer::is_whole) {
                found = spare.filter_map(|(node, _)| offer(*node).ok()).find(LogOffer::is_whole).map_or(found, Ok);
            }
            self.send_offer(cluster, source, found?, since_ns.is_some(), &send)?;
        }
        Ok(())
    }

    fn ask_blocking(&self, cluster: &Cluster, node: NodeId, question: LogCopyQuestion) -> io::Result<LogCopyAnswer> {
        if node == cluster.node() {
            return self.answer(&source_of(cluster, node), question);
        }
        let answer = Handle::current().block_on(self.ask(cluster, node, question));
        answer.map_err(|error| io::Error::other(format!("node {node}: {error}")))
    }

    /// Reads pieces of the logs as a node has them. The reader blocks.
    pub(super) fn piece_reader<'a>(
        &'a self,
        cluster: &'a Cluster,
        holder: NodeId,
        source: &'a LogSource,
    ) -> impl Fn(&str, u64, u64) -> io::Result<Bytes> + 'a {
        move |path, offset, end| {
            let question = LogCopyQuestion::Piece { source: source.clone(), path: path.to_owned(), offset, end };
            match self.ask_blocking(cluster, holder, question)? {
                LogCopyAnswer::Piece(bytes) if bytes.len() as u64 == end - offset => Ok(bytes),
                _ => Err(unexpected()),
            }
        }
    }

    fn offer(&self, cluster: &Cluster, holder: NodeId, source: &LogSource, since_ns: u64) -> io::Result<LogOffer> {
        let question = LogCopyQuestion::StateWithStamps { source: source.clone(), since_ns };
        match self.ask_blocking(cluster, holder, question)? {
            LogCopyAnswer::StateWithStamps(state, provisional, stamps) => {
                Ok(LogOffer { holder, state: LogCopyState { provisional, ..state }, stamps })
            }
            _ => Err(unexpected()),
        }
    }

    fn send_offer(
        &self,
        cluster: &Cluster,
        source: &LogSource,
        LogOffer { holder, state, mut stamps }: LogOffer,
        names_files: bool,
        send: &impl Fn(StreamFrame) -> io::Result<()>,
    ) -> io::Result<()> {
        let mut holders = self.other_holders(cluster, source, holder);
        holders.insert(0, (holder, state.clone()));
        let versions =
            ComparedLogs { keeper: self, cluster, source, holders: holders.into(), intact: RefCell::default() };
        let read = |path: &str, offset, end| versions.read(path, offset, end);
        let is_wanted = |path: &str, _| {
            let Some(stamp) = stamps.remove(path).filter(|_| names_files) else { return Ok(true) };
            let follows = stamp.follows;
            let stamp = if holder == cluster.node() { stamp } else { stamp.on_node(holder) };
            send(StreamFrame::AuditFile(stamp)).map(|()| follows)
        };
        each_piece(read, source, state, is_wanted, |piece| send(StreamFrame::Audit(piece)))
    }
}

/// The versions of one node's logs. To verify all of a log for each backup would take too long, so that is done only if
/// two holders disagree.
struct ComparedLogs<'a> {
    keeper: &'a LogKeeper,
    cluster: &'a Cluster,
    source: &'a LogSource,
    /// The first one has the files that are sent.
    holders: RefCell<Vec<(NodeId, LogCopyState)>>,
    intact: RefCell<BTreeMap<(NodeId, LogName), bool>>,
}

impl ComparedLogs<'_> {
    /// Returns a piece of the first holder, or of an intact one if that is damaged.
    fn read(&self, path: &str, offset: u64, end: u64) -> io::Result<Bytes> {
        let read_from = |(node, state): &(NodeId, LogCopyState)| {
            let end = end.min(state.files.get(path).copied().unwrap_or(0));
            (offset < end).then(|| self.keeper.piece_reader(self.cluster, *node, self.source)(path, offset, end))
        };
        let mut holders = self.holders.borrow_mut();
        let bytes = read_from(&holders[0]).ok_or_else(unexpected)??;
        match holders.iter().enumerate().skip(1).find_map(|(place, other)| Some((place, read_from(other)?))) {
            Some((_, Ok(second))) if !bytes.starts_with(&second) => {}
            // A node that hangs must not delay every piece.
            Some((place, Err(_))) => {
                holders.remove(place);
                return Ok(bytes);
            }
            _ => return Ok(bytes),
        }
        let log = path.split('/').next().and_then(LogName::named).ok_or_else(unexpected)?;
        let intact = holders.iter().filter(|holder| self.is_intact(holder, log)).find_map(|it| read_from(it)?.ok());
        Ok(intact.map_or(bytes.clone(), |intact| [&intact[..], &bytes[intact.len()..]].concat().into()))
    }

    fn is_intact(&self, (node, state): &(NodeId, LogCopyState), log: LogName) -> bool {
        let read = self.keeper.piece_reader(self.cluster, *node, self.source);
        let verify = || LogVersion { source: self.source, log, state, read: &read }.find_fault().is_none();
        *self.intact.borrow_mut().entry((*node, log)).or_insert_with(verify)
    }
}
