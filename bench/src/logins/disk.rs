//! Reads a node's audit logs from its disk, with the node's keys.

use std::collections::HashSet;
use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow};
use chat::ids::{NodeId, UserId};
use node_base::config::NodeConfig;
use node_control::init::MAIN_APP;
use security::audit::verify::{AuditTrust, verify};
use security::audit::{BlindIndex, LogArchive, LogCheckpoint, LogDirectory, LogName, RecordEntry, Segment, segments};
use security::envelope::{Indexed, RecordSkeleton, RecordedEvent};

pub(super) struct LogsOnDisk {
    dir: PathBuf,
    index: BlindIndex,
}

/// Users in the logs, by the blind index of the name.
#[derive(Default)]
pub(super) struct Recorded {
    pub(super) logins: HashSet<u64>,
    pub(super) acts: HashSet<u64>,
}

fn user_of(facts: &RecordSkeleton) -> Option<u64> {
    facts.indexes.iter().find(|index| index.of == Indexed::User).map(|index| index.value)
}

impl LogsOnDisk {
    pub(super) fn of(cluster: &Path, node: NodeId) -> Result<Self> {
        let config = NodeConfig::load(&cluster.join(format!("node-{node}/campanile.toml")))?;
        Ok(Self { dir: config.audit_dir(), index: BlindIndex::new(&config.load_keys()?.cluster) })
    }

    pub(super) fn index(&self, user: &UserId) -> u64 {
        self.index.of(MAIN_APP, Indexed::User.as_str(), user.as_str())
    }

    pub(super) fn recorded(&self) -> Result<Recorded> {
        let mut recorded = Recorded::default();
        self.each(LogName::Login, |_, _, facts| {
            if matches!(facts.what, RecordedEvent::Login { .. }) {
                recorded.logins.extend(user_of(&facts));
            }
        })?;
        self.each(LogName::Usage, |_, _, facts| {
            if matches!(facts.what, RecordedEvent::Act { .. }) {
                recorded.acts.extend(user_of(&facts));
            }
        })?;
        Ok(recorded)
    }

    /// For each login, the milliseconds until a checkpoint covered it. After a kill, this can be the first checkpoint
    /// of the next start.
    pub(super) fn signed_after(&self) -> Result<Vec<u64>> {
        let checkpoints = self.checkpoints(LogName::Login)?;
        let mut after = Vec::new();
        self.each(LogName::Login, |sequence, time_ms, facts| {
            let over = checkpoints.partition_point(|checkpoint| checkpoint.tree.size <= sequence);
            if let Some(checkpoint) =
                checkpoints.get(over).filter(|_| matches!(facts.what, RecordedEvent::Login { .. }))
            {
                after.push(checkpoint.time_ms.saturating_sub(time_ms));
            }
        })?;
        Ok(after)
    }

    /// Number of unclean ends in the login log. An error if one of the logs fails verification.
    pub(super) fn crashes(&self) -> Result<u64> {
        let mut crashes = 0;
        for log in LogName::ALL {
            let directory = LogDirectory::of_node(&self.dir, log.as_str())?;
            let report = verify(&directory, None, &AuditTrust::default()).map_err(|finding| anyhow!("{finding}"))?;
            crashes += if log == LogName::Login { report.crashes } else { 0 };
        }
        Ok(crashes)
    }

    fn each(&self, log: LogName, mut take: impl FnMut(u64, u64, RecordSkeleton)) -> Result<()> {
        let directory = LogDirectory::of_node(&self.dir, log.as_str())?;
        for (_, name) in segments(&directory)? {
            let mut segment = Segment::open(&directory, &name)?;
            while let Some(read) = segment.read()? {
                if let RecordEntry::Event(bytes) = &read.record.entry {
                    take(read.record.sequence, read.record.time_ms, RecordSkeleton::decode(bytes)?);
                }
            }
        }
        Ok(())
    }

    /// Oldest first.
    fn checkpoints(&self, log: LogName) -> Result<Vec<LogCheckpoint>> {
        let directory = LogDirectory::of_node(&self.dir, log.as_str())?;
        let mut checkpoints = Vec::new();
        for name in directory.names()?.iter().filter(|name| name.ends_with(".notes")) {
            let mut text = String::new();
            directory.open(name)?.read_to_string(&mut text)?;
            // The text of a note and its signatures alternate, each followed by an empty line.
            for note in text.split("\n\n").step_by(2).filter(|note| !note.is_empty()) {
                checkpoints.push(LogCheckpoint::decode(&format!("{note}\n")).context("malformed checkpoint")?);
            }
        }
        Ok(checkpoints)
    }
}
