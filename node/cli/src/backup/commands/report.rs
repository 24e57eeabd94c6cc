//! Describes a backup, as text and as JSON.

use std::path::Path;

use serde_json::json;
use storage::backup::BackupManifest;

use crate::backup::CheckedBackup;
use crate::shared::output::{eprint, mebibytes, table};

/// The limit of a backup by `campanile backup rescue`.
pub(super) const RESCUED: &str = "this backup is from the disks of stopped nodes: it lacks the messages that had not \
                                  reached them, even acknowledged ones";

/// The way out for a cluster that has lost its majority.
pub(crate) const WITHOUT_MAJORITY: &str = "start a node that is down. If most are permanently lost, stop the others, and \
                                           save their data: campanile backup rescue --help";

/// Says what an intact backup may lack.
pub(super) fn warn_of_limits(checked: &CheckedBackup) {
    match checked.rescued_from.is_empty() {
        true => warn_of_moments(&checked.found.manifest),
        false => eprint(format_args!("warning: {RESCUED}")),
    }
}

/// Says so if the shards of a backup were cut at different moments.
pub(super) fn warn_of_moments(manifest: &BackupManifest) {
    if !manifest.one_moment {
        eprint(
            "warning: this backup is not a point-in-time snapshot, so it may lack scheduled messages and \
             other work that was under way. A snapshot needs nodes that answer within a second",
        );
    }
}

/// The time of a backup for people: `2026-12-18 3:02:11 UTC`. The manifest has it with nanoseconds and an offset of zero.
pub(super) fn made(manifest: &BackupManifest) -> String {
    let created = &manifest.created;
    created.split_once('.').map_or_else(|| created.clone(), |(seconds, _)| format!("{seconds} UTC"))
}

pub(super) fn summary(manifest: &BackupManifest, dir: &Path) -> serde_json::Value {
    let cuts = manifest.cuts.iter().map(|cut| {
        json!({
            "shard": cut.shard, "index": cut.index, "term": cut.term, "digest": cut.digest, "records": cut.records,
            "log_records": cut.log_records, "bytes": cut.bytes,
        })
    });
    let cuts = cuts.collect::<Vec<_>>();
    json!({
        "backup": manifest.backup, "cluster": manifest.cluster, "created": manifest.created, "dir": dir,
        "bytes": manifest.bytes(), "shards": cuts, "one_moment": manifest.one_moment,
        "new_bytes": manifest.new_bytes(), "reused_bytes": manifest.reused_bytes(),
    })
}

pub(super) fn cuts(manifest: &BackupManifest) -> String {
    let mut rows =
        vec![["shard", "index", "term", "records", "log records", "MiB", "digest"].map(str::to_owned).to_vec()];
    for cut in &manifest.cuts {
        rows.push(vec![
            chat::ids::ShardId(cut.shard).to_string(),
            cut.index.to_string(),
            cut.term.to_string(),
            if cut.digest.is_empty() { "-".to_owned() } else { cut.records.to_string() },
            cut.log_records.to_string(),
            format!("{:.1}", mebibytes(cut.bytes)),
            cut.digest.get(..16).unwrap_or("-").to_owned(),
        ]);
    }
    table(&rows)
}

pub(super) fn sizes(manifest: &BackupManifest) -> String {
    format!("{:.1} MiB new, {:.1} MiB reused", mebibytes(manifest.new_bytes()), mebibytes(manifest.reused_bytes()))
}
