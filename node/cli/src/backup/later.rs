//! Finds what was done after a backup, in newer backups and in the audit logs on old disks (ADR 183). These may be
//! damaged: that is often the reason for an older backup. So whatever cannot be read becomes a warning.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use anyhow::Context;
use chat::ids::{NodeId, ShardId};
use chat::state::query;
use chat::state::record::NodeState;
use chat::state::undone::{ShardComparison, UndoneChange};
use node_base::clock::unix_ms;
use node_control::reconcile::is_erased;
use storage::SnapshotChunk;
use storage::audit::copies::{LogCopies, LogPiece, LogSource};
use storage::audit::{LogArchive, LogCopyHead, LogCopyState, LogDirectory, LogName, keys_of};
use storage::backup::{Backup, BackupError, BackupKey};
use storage::vault::VaultContents;
use tempfile::TempDir;

use super::audit_logs::{describe_lost_state, last_written_ms, verify_node_logs};
use super::catalog::{Catalog, FoundBackup};
use super::later_acts::{LaterAct, read_acts};
use super::layout::PEOPLE;
use super::restore::metadata;

/// Bytes of a log's file that are copied at once.
const PIECE_BYTES: u64 = 1 << 20;

/// What is known of the time after a backup.
#[derive(Default)]
pub(crate) struct LaterHistory {
    /// The backups and directories that were read.
    pub(crate) sources: Vec<PathBuf>,
    /// Audited acts, in the order of time.
    pub(crate) acts: Vec<LaterAct>,
    /// What differs in the newest backup.
    pub(crate) changes: Vec<UndoneChange>,
    pub(crate) warnings: Vec<String>,
    /// For each node whose logs go on after the backup: the newest copy, and its directory.
    logs: BTreeMap<LogSource, (LogCopyHead, PathBuf)>,
    /// Those of `logs` that do not verify. Their acts are listed, but they replace no log of the backup.
    damaged: BTreeSet<LogSource>,
    /// Their logs may also end before the backup.
    nodes_with_logs: BTreeSet<NodeId>,
    /// They have the copies.
    scratch: Vec<TempDir>,
}

/// The backup to restore, with its keys.
pub(crate) struct LaterSearch<'a> {
    pub(crate) found: &'a FoundBackup,
    pub(crate) backup: &'a Backup,
    pub(crate) key: &'a BackupKey,
    /// It learns of the keys that newer backups have destroyed.
    pub(crate) vault: &'a mut VaultContents,
}

impl LaterSearch<'_> {
    /// Looks beside the backup and in `named`, which has backups and data directories. Fails only if one of `named` is
    /// neither. Blocks.
    pub(crate) fn run(self, named: &[PathBuf]) -> Result<LaterHistory, BackupError> {
        let (disks, catalogs): (Vec<_>, Vec<_>) = named.iter().partition(|dir| dir.join("audit").is_dir());
        let mut catalogs = catalogs.into_iter().map(|dir| Catalog::of(dir)).collect::<Result<Vec<_>, _>>()?;
        let mut later = LaterHistory::default();
        for other in catalogs.iter().flat_map(Catalog::newest_of_each_cluster) {
            let cluster = &other.manifest.cluster;
            if *cluster != self.found.manifest.cluster {
                let dir = other.dir.display();
                later.warnings.push(format!(
                    "{dir} belongs to another cluster, {cluster}: its admin actions and erasures were not read"
                ));
            }
        }
        let parent = self.found.dir.canonicalize().ok().and_then(|dir| Catalog::within(dir.parent()?).ok());
        catalogs.extend(parent);
        let age = |backup: &FoundBackup| (backup.position(), backup.manifest.backup);
        let all = catalogs.iter().flat_map(|catalog| catalog.of_cluster(&self.found.manifest.cluster));
        let mut newer: Vec<&FoundBackup> = all.filter(|other| age(other) > age(self.found)).collect();
        newer.sort_by_key(|other| std::cmp::Reverse(age(other)));

        let unreadable = catalogs.iter().flat_map(|catalog| &catalog.unreadable);
        later.warnings.extend(unreadable.map(ToString::to_string));
        for file in newer.iter().filter_map(|other| other.part(PEOPLE)) {
            match self.key.load_vault(&file, &self.found.manifest.cluster) {
                Ok(keys) => _ = self.vault.merge(&keys),
                Err(error) => later.warnings.push(format!("cannot read the user keys in {}: {error}", file.display())),
            }
        }
        let compared = later.read_newest(&newer, "state", |later, other| self.compare(later, other));
        later.read_newest(&newer, "audit logs", |later, other| self.take_logs_of_backup(later, other));
        for disk in disks {
            later.read(disk, "audit logs", |later| self.take_logs_of_disk(later, &disk.join("audit")));
        }
        if !later.sources.is_empty()
            && let Err(error) = self.warn_of_absent_logs(&mut later)
        {
            later.warnings.push(format!("cannot read the list of nodes: {error:#}"));
        }
        let compared_ms = compared.map_or(0, FoundBackup::begun_ms);
        later.acts = read_acts(&later.logs, self.vault, self.found.begun_ms(), compared_ms, &mut later.warnings);
        Ok(later)
    }

    fn compare(&self, later: &mut LaterHistory, newer: &FoundBackup) -> anyhow::Result<()> {
        let newer = Backup::open(&newer.messages, self.key)?;
        let mut changes = Vec::new();
        for shard in (0..=self.found.manifest.shards).map(ShardId) {
            let mut comparison = ShardComparison::default();
            each_record(self.backup, shard, |key, value| comparison.add_earlier(key, value))?;
            each_record(&newer, shard, |key, value| comparison.add_later(key, value))?;
            changes.extend(comparison.finish());
        }
        let now_ms = unix_ms();
        changes.retain(|change| match change {
            // The restore repeats erasures, and must not name those whom they concern.
            UndoneChange::InApp { app, people, .. } => !people.iter().any(|user| is_erased(self.vault, app, user)),
            // The copies of a legal hold on the other shards have no author.
            UndoneChange::Restriction(_, containment) => containment.until_ms > now_ms && !containment.by.is_empty(),
            _ => true,
        });
        later.changes = changes;
        Ok(())
    }

    fn take_logs_of_backup(&self, later: &mut LaterHistory, newer: &FoundBackup) -> anyhow::Result<()> {
        let audit = later.new_scratch()?;
        let copies = LogCopies::beside(&audit)?;
        let failed = |source| BackupError::Io { what: "cannot write beside", path: audit.clone(), source };
        Backup::open(&newer.messages, self.key)?.read_audit_logs(|piece| copies.write(&piece).map_err(failed))?;
        let copies = LogCopies::beside(&audit)?;
        anyhow::ensure!(!copies.heads().is_empty(), "it has none");
        Ok(self.take_copies(later, &copies, None)?)
    }

    /// A node's own logs have a journal and keys, so they become a copy first.
    fn take_logs_of_disk(&self, later: &mut LaterHistory, audit: &Path) -> anyhow::Result<()> {
        let beside = LogCopies::beside(audit)?;
        self.take_copies(later, &beside, None)?;
        let cluster = &self.found.manifest.cluster;
        let mut fault = None;
        let mut logs = Vec::new();
        for log in LogName::ALL.map(LogName::as_str) {
            // The files of a log may be intact although the journal, or another log, is not.
            let directory = LogDirectory::of_node(audit, log).unwrap_or_else(|error| {
                fault = Some(format!("cannot read the {log} log with its journal: {error}"));
                LogDirectory::new(&audit.join(log))
            });
            logs.extend(directory.names().map(|names| (log, directory, names)));
        }
        let (first_key, _) = logs.iter().find_map(|(_, log, _)| keys_of(log).ok()?).context("it has none")?;
        let node = first_key
            .name
            .strip_prefix(&format!("campanile/{cluster}/node-"))
            .context("they belong to another cluster")?;
        let source = LogSource { cluster: cluster.clone(), node: node.split('/').next().unwrap_or_default().parse()? };
        let copies = LogCopies::beside(&later.new_scratch()?)?;
        let replaced_ms = beside.heads().get(&source).and_then(|set_aside| set_aside.replaced_ms);
        let head = LogCopyHead { as_of_ms: last_written_ms(audit)?, replaced_ms, ..LogCopyHead::default() };
        let mut state = LogCopyState { head, ..LogCopyState::default() };
        for (log, directory, names) in logs {
            for name in names {
                let path = format!("{log}/{name}");
                let len = copy_file(&mut directory.open(&name)?, &copies, &source, &path)?;
                state.files.extend((len > 0).then_some((path, len)));
            }
        }
        copies.commit(&source, &state)?;
        Ok(self.take_copies(later, &copies, fault.as_deref())?)
    }

    /// Takes the newest copy of each node's logs, but a damaged one only for want of another. `known_fault` is one that a
    /// verification cannot find.
    fn take_copies(&self, later: &mut LaterHistory, copies: &LogCopies, known_fault: Option<&str>) -> io::Result<()> {
        let cluster = &self.found.manifest.cluster;
        for source in copies.without_state()?.iter().filter(|source| source.cluster == *cluster) {
            later.warn_of_damage(source, &describe_lost_state(copies, source)?);
        }
        for (source, head) in copies.heads().into_iter().filter(|(source, _)| source.cluster == *cluster) {
            later.nodes_with_logs.insert(source.node);
            let known = later.logs.get(&source).filter(|_| !later.damaged.contains(&source));
            if head.as_of_ms <= known.map_or(self.found.begun_ms(), |(known, _)| known.as_of_ms) {
                continue;
            }
            let dir = copies.dir(&source)?;
            let short = copies.short_files(&source)?.first().map(|(path, _)| format!("{path} is cut short"));
            let state = copies.state(&source)?;
            let fault = known_fault.map(str::to_owned).or(short);
            if let Some(fault) = fault.or_else(|| verify_node_logs(&source, &state, &dir).into_iter().next()) {
                later.warn_of_damage(&source, &fault);
                if later.logs.contains_key(&source) {
                    continue;
                }
                later.damaged.insert(source.clone());
            } else {
                later.damaged.remove(&source);
            }
            later.logs.insert(source, (head, dir));
        }
        Ok(())
    }

    /// A disk has the logs of only some nodes, and each node records only what was done through it.
    fn warn_of_absent_logs(&self, later: &mut LaterHistory) -> anyhow::Result<()> {
        let Ok(nodes) = query::nodes(&metadata(self.backup)?);
        for (node, known) in nodes {
            if known.state != NodeState::Removed && !later.nodes_with_logs.contains(&node) {
                let warning = format!("no later audit logs of node {node} were found, so admin actions may be missing");
                later.warnings.push(warning);
            }
        }
        Ok(())
    }
}

impl LaterHistory {
    /// The newer logs that a restore keeps in place of the backup's. One that was begun anew since lacks the older records.
    pub(crate) fn kept_logs(&self, restored: &FoundBackup) -> BTreeMap<LogSource, PathBuf> {
        let continued = self.logs.iter().filter(|(source, (head, _))| {
            head.replaced_ms < Some(restored.begun_ms()) && !self.damaged.contains(source)
        });
        continued.map(|(source, (_, dir))| (source.clone(), dir.clone())).collect()
    }

    fn warn_of_damage(&mut self, source: &LogSource, fault: &str) {
        self.warnings.push(format!("later audit logs of node {} are damaged: {fault}", source.node));
    }

    /// Returns the first of the backups with which `take` succeeds.
    fn read_newest<'b>(
        &mut self,
        newest_first: &[&'b FoundBackup],
        what: &str,
        take: impl Fn(&mut Self, &FoundBackup) -> anyhow::Result<()>,
    ) -> Option<&'b FoundBackup> {
        newest_first.iter().copied().find(|backup| self.read(&backup.dir, what, |later| take(later, backup)))
    }

    fn read(&mut self, dir: &Path, what: &str, take: impl FnOnce(&mut Self) -> anyhow::Result<()>) -> bool {
        let taken = take(self);
        match &taken {
            Ok(()) if self.sources.iter().any(|source| source == dir) => {}
            Ok(()) => self.sources.push(dir.to_owned()),
            Err(error) => self.warnings.push(format!("cannot read the {what} in {}: {error:#}", dir.display())),
        }
        taken.is_ok()
    }

    /// Returns a path beside which copies can be kept.
    fn new_scratch(&mut self) -> io::Result<PathBuf> {
        let dir = tempfile::tempdir()?;
        let audit = dir.path().join("audit");
        self.scratch.push(dir);
        Ok(audit)
    }
}

fn each_record(backup: &Backup, shard: ShardId, mut take: impl FnMut(&[u8], &[u8])) -> Result<(), BackupError> {
    let Some(mut reader) = backup.shard(shard) else { return Ok(()) };
    while let Some(chunk) = reader.next_chunk()? {
        if let SnapshotChunk::State(pairs) = chunk {
            pairs.iter().for_each(|(key, value)| take(key, value));
        }
    }
    Ok(())
}

/// Returns the length.
fn copy_file(from: &mut dyn Read, to: &LogCopies, source: &LogSource, path: &str) -> io::Result<u64> {
    let mut offset = 0;
    loop {
        let mut bytes = Vec::new();
        let len = from.take(PIECE_BYTES).read_to_end(&mut bytes)? as u64;
        if len == 0 {
            return Ok(offset);
        }
        to.write(&LogPiece {
            source: source.clone(),
            path: path.to_owned(),
            offset,
            bytes: bytes.into(),
            is_last: false,
        })?;
        offset += len;
    }
}
