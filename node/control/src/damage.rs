//! Describes the damage that a node knows of, with the next step. `/readyz`, `doctor` and the `cluster` commands all say this.

use cluster::ShardStatus;

use crate::files::{BUCKET_UNREADABLE, FileCounts};

const REPAIR: &str = "stop the node, and run campanile node repair --config FILE --backup DIR --key FILE";

/// Damage that is not repaired.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KnownDamage {
    pub what: String,
    pub next: &'static str,
    /// The node cannot serve a shard.
    pub stops_shard: bool,
    /// It stays until an operator acts.
    pub needs_operator: bool,
}

impl KnownDamage {
    pub fn of_shard(status: &ShardStatus) -> Option<Self> {
        let integrity = &status.integrity;
        let shard = status.shard;
        let why = integrity.last.iter().chain(&integrity.stuck).map(|why| format!("; {why}")).collect::<String>();
        let copy = integrity.copy_failure.iter().map(|why| format!("; {why}")).collect::<String>();
        let what = match (integrity.pending, integrity.stalled) {
            (0, _) => format!("shard {shard}: {}", integrity.copy_failure.as_ref()?),
            (_, true) => format!("shard {shard} applies no entries until its damage is repaired{why}{copy}"),
            (count, false) => format!("{count} damaged records of shard {shard} are not repaired{why}{copy}"),
        };
        let next = match (integrity.database_unreadable, integrity.hopeless) {
            (true, _) if status.voters.len() > 1 => {
                "check the disk, and replace this node: campanile node remove --help"
            }
            (true, _) => "check the disk, and restore a backup: campanile backup restore --help",
            (false, true) => REPAIR,
            (false, false) if integrity.pending == 0 => "look at the log and the disk of that node: campanile doctor",
            (false, false) => {
                "start the nodes that are down, and run campanile cluster scrub --config FILE. If all have this damage, stop \
                 one, and run campanile node repair --config FILE --backup DIR --key FILE"
            }
        };
        let stops_shard = integrity.stalled || integrity.database_unreadable;
        Some(Self { what, next, stops_shard, needs_operator: integrity.hopeless })
    }

    pub fn of_files(files: &FileCounts) -> Option<Self> {
        (files.missing > 0).then(|| Self {
            what: format!(
                "{} files of messages are missing or damaged on all nodes, or in the S3 store; is data/files mounted?",
                files.missing
            ),
            next: REPAIR,
            stops_shard: false,
            needs_operator: true,
        })
    }

    /// It is not known whether the files in the store are whole.
    pub fn of_bucket(error: &str) -> Self {
        let next = "look at the store and at [bucket] with campanile doctor --config FILE --outbound, and scrub again";
        Self { what: format!("{BUCKET_UNREADABLE}: {error}"), next, stops_shard: false, needs_operator: false }
    }

    pub fn of_audit_log(fault: &str) -> Self {
        let what = format!("no node that answered has an intact version of the audit log {fault}");
        let next = "start the nodes that are down, and run campanile cluster scrub --config FILE. If that does not help, take \
                    the file from a backup: docs/operate/verify-audit-logs.md";
        Self { what, next, stops_shard: false, needs_operator: true }
    }

    /// One line with the next step.
    pub fn advice(&self) -> String {
        format!("{}; next: {}", self.what, self.next)
    }
}
