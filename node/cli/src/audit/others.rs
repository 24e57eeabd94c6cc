//! The logs of other nodes, for `campanile audit search` and `export` with `--all-nodes`. In a small cluster this node has
//! all of them. Otherwise it fetches them as it does for a backup.

use std::path::Path;

use node_base::config::NodeConfig;
use node_control::backups::AuditFilesQuery;
use node_control::client::AdminClient;
use storage::audit::LogCopyHead;
use storage::audit::copies::{LOG_KEEPERS, LogCopies, LogGap, LogSource};
use storage::backup::{StreamFrame, StreamSealer};
use tempfile::TempDir;
use tokio::runtime::Runtime;
use uuid::Uuid;

use crate::backup::audit_logs::read_frames;
use crate::shared::admin::client_from_config;
use crate::shared::files::load_keys;
use crate::shared::output::eprint;
use crate::{Code, CommandFailure, Exit};

/// The clock of a file system may be behind that of the records.
const CLOCK_MARGIN_MS: u64 = 86_400_000;

fn unreadable(error: std::io::Error) -> CommandFailure {
    CommandFailure::new(Code::Audit, Exit::Failed, "the copies of audit logs cannot be read").because(&error)
}

/// Says that a command without `--all-nodes` leaves logs out.
pub(super) fn mention_others(config: &NodeConfig) -> Result<(), CommandFailure> {
    if !LogCopies::beside(&config.audit_dir()).map_err(unreadable)?.heads().is_empty() {
        eprint("these are the records of one node: --all-nodes adds the others, including former nodes");
    }
    Ok(())
}

/// Calls `read` with the directory of each other node's logs, until it returns false. The directory may lack the days before
/// `since_ms`. Prints and returns what the logs lack.
pub(super) fn read_others(
    config_file: &Path,
    config: &NodeConfig,
    since_ms: u64,
    mut read: impl FnMut(&LogSource, &Path) -> Result<bool, CommandFailure>,
) -> Result<Vec<LogGap>, CommandFailure> {
    let here = LogCopies::beside(&config.audit_dir()).map_err(unreadable)?;
    let known = here.heads();
    if known.is_empty() {
        eprint("this node has no copies: it is the only node, or has just joined");
    }
    let own = LogSource { cluster: config.cluster.id.clone(), node: config.node.id };
    let peers = known.iter().filter(|(source, head)| **source != own && head.ended_ms.is_none()).count();
    let is_large = peers >= LOG_KEEPERS;
    let unasked = |failure: &CommandFailure| eprint(format!("cannot ask the node for further logs: {failure}"));
    let fetcher = is_large.then(|| LogFetcher::new(config_file, config, since_ms).inspect_err(unasked).ok()).flatten();
    let mut gaps = Vec::new();
    let mut lack = |gap: LogGap| {
        eprint(format!("may be missing: {gap}"));
        gaps.push(gap);
    };
    let newest_ms = known.values().map(|head| head.as_of_ms).max().unwrap_or(0);
    let mut has_node_answered = !is_large;
    for (source, noted) in known {
        let fetched = fetcher.as_ref().filter(|_| source != own).and_then(|fetcher| {
            let failed = |error: &anyhow::Error| eprint(format!("cannot fetch the logs {}: {error:#}", source.path()));
            fetcher.runtime.block_on(fetcher.fetch(&source)).inspect_err(failed).ok()
        });
        has_node_answered |= fetched.is_some();
        let copies = fetched.as_ref().map_or(&here, |(copies, _dir)| copies);
        let head = copies.heads().remove(&source).unwrap_or_default();
        let head = LogCopyHead { ended_ms: head.ended_ms.or(noted.ended_ms), ..head };
        source.gaps(&own.cluster, &head, true).into_iter().for_each(&mut lack);
        if head.as_of_ms > 0 && !read(&source, &copies.dir(&source).map_err(unreadable)?)? {
            break;
        }
    }
    if !has_node_answered {
        // Nodes may have joined since this one last ran.
        lack(LogGap { node: None, former_cluster: None, since_ms: newest_ms, until_ms: None });
    }
    Ok(gaps)
}

struct LogFetcher {
    runtime: Runtime,
    admin: AdminClient,
    sealer: StreamSealer,
    since_ns: u64,
}

impl LogFetcher {
    fn new(config_file: &Path, config: &NodeConfig, since_ms: u64) -> Result<Self, CommandFailure> {
        Ok(Self {
            runtime: Runtime::new().map_err(unreadable)?,
            admin: client_from_config(config_file, None)?.1,
            sealer: StreamSealer::new(&load_keys(config)?.cluster),
            since_ns: since_ms.saturating_sub(CLOCK_MARGIN_MS).saturating_mul(1_000_000),
        })
    }

    /// Fetches the logs of one node into a temporary directory, so that the disk needs no room for all.
    async fn fetch(&self, source: &LogSource) -> anyhow::Result<(LogCopies, TempDir)> {
        let dir = tempfile::tempdir()?;
        let audit = dir.path().join("audit");
        let empty = LogCopies::beside(&audit)?;
        let id = Uuid::now_v7();
        let query = AuditFilesQuery { only: Some(source.path()), since_ns: Some(self.since_ns) };
        read_frames(&self.admin, &self.sealer, id, &query, |frame| match frame {
            StreamFrame::Audit(piece) if piece.source == *source => Ok(empty.write(&piece)?),
            _ => Ok(()),
        })
        .await?;
        Ok((LogCopies::beside(&audit)?, dir))
    }
}
