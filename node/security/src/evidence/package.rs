//! Writes evidence packages: `incident-<id>.tar.gz`, sealed to its recipients, with the data about an incident and its
//! proofs. `period` writes those about a period. The manifest lists every file with its SHA-256. It is signed with the key of this node's incident log.
//!
//! | file | content |
//! |---|---|
//! | `timeline.ndjson` | the incident's history, opened |
//! | `actions.ndjson` | each step of each playbook: executed, approved, undone |
//! | `drafts/*.txt` | the present drafts of reports and tasks |
//! | `logs/node-N.LOG.ndjson` | a checkpoint with its keys, then records, each with its proof |
//! | `raft.json` | members, terms and applied entries, from this node's view |
//! | `node.json` | release, SHA-256 of the program, configuration without secrets |
//! | `custody.ndjson` | all packages that were made, with this one |

mod content;
mod logs;
mod period;

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use aws_lc_rs::digest::{SHA256, digest};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use chat::ids::{NodeId, ShardId};
use chat::incident::{Initiator, StepStatus};
use chat::state::record::{Incident, IncidentLine, Run};
use chat::state::{incident, query};
use cluster::Cluster;
use cluster::process_clock::unix_ms;
use flate2::write::GzEncoder;
use flate2::{Compression, GzBuilder};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use storage::audit::{self, Anchor, LogName, Proved};
use storage::{NodeKey, WordSealer};

use super::age::{AgeIdentity, AgeRecipient, AgeSealer};
use super::archivist::EvidenceQuery;
use super::inquiry::Inquiries;
use crate::envelope::Index;
use crate::incident::drafts::Drafts;
use crate::ocsf;
use crate::playbook::shipped;
use crate::response::words::{IncidentSealer, IncidentText};
pub use content::{PackageContent, PackagePieces};
use logs::AddedLogs;
pub use period::{Period, PeriodRequest};

pub(super) const MANIFEST: &str = "manifest.json";
pub(super) const SIGNATURE: &str = "manifest.sig.json";
/// The file with what the package lacks, one text a line.
pub(super) const MISSING: &str = "missing.ndjson";
/// Version of the package format.
pub(super) const FORMAT: u32 = 1;

/// The manifest of a package.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PackageManifest {
    pub format: u32,
    /// Zero for a package about a period.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub incident: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub period: Option<Period>,
    pub cluster: String,
    /// The node that made it, its release, and the time.
    pub node: NodeId,
    pub version: String,
    pub made_ms: u64,
    pub ocsf: String,
    pub files: Vec<ListedFile>,
}

fn is_zero(incident: &u64) -> bool {
    *incident == 0
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListedFile {
    pub name: String,
    pub bytes: u64,
    pub sha256: String,
}

/// The signature of the manifest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Signature {
    pub signed: String,
    pub anchor: Anchor,
}

/// The first line of a file with records.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RecordsHead {
    pub node: NodeId,
    pub log: LogName,
    /// There were more records than a package may have.
    pub cut: bool,
    pub anchor: Anchor,
}

/// The other lines of the file.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RecordLine {
    /// In the form of `campanile audit export`.
    pub event: Value,
    pub sequence: u64,
    /// The signed bytes in base64.
    pub skeleton: String,
    pub blob: String,
    /// Base64, from the leaf to the root.
    pub path: Vec<String>,
}

/// Reasons why there is no package.
#[derive(Debug, thiserror::Error)]
pub enum PackageError {
    #[error("there is no incident {0}")]
    NoIncident(u64),
    #[error("the incident cannot be read: {0}")]
    Unreadable(String),
    #[error("the package cannot be written in {}", path.display())]
    Io { path: PathBuf, source: io::Error },
    #[error("this node has signed nothing yet: try again in a second")]
    Unsigned,
}

/// Dependencies of the packer.
pub struct PackerParts {
    pub cluster: Cluster,
    pub inquiries: Inquiries,
    pub incident_sealer: IncidentSealer,
    pub draft_sealer: WordSealer,
    pub audit: PathBuf,
    /// The directory of packages.
    pub dir: PathBuf,
    pub node_key: NodeKey,
    pub cluster_id: String,
    /// The configuration. It has the file names of secrets, not the secrets.
    pub config: String,
    /// Recipients of every package.
    pub recipients: Vec<AgeRecipient>,
    /// The identity for packages without other recipients.
    pub cluster_identity: AgeIdentity,
}

/// Makes packages, one at a time.
pub struct Packer {
    parts: PackerParts,
    lock: tokio::sync::Mutex<()>,
}

/// A finished package.
pub struct PackedEvidence {
    pub path: PathBuf,
    /// The content to hand over: opened, if it is sealed to the cluster alone.
    pub content: PackageContent,
    pub records: u64,
    /// Logs of nodes that are not in it, with the reason.
    pub missing: Vec<String>,
}

/// The incident and the records of a package.
#[derive(Debug, Clone)]
pub struct PackageRequest {
    pub incident: u64,
    pub since_ms: u64,
    pub until_ms: u64,
    /// Indexes of the users whose logins and usage belong to it.
    pub indexes: Vec<Index>,
    /// The requester, for the chain of custody.
    pub by: String,
    /// The file name without its extension.
    pub name: String,
    /// Recipients besides those of every package.
    pub recipients: Vec<AgeRecipient>,
}

fn sha256(bytes: &[u8]) -> [u8; 32] {
    digest(&SHA256, bytes).as_ref().try_into().expect("SHA-256 has 32 bytes")
}

/// A compressed archive that is sealed to its recipients, and the list of its files.
struct PackageArchive {
    tar: tar::Builder<GzEncoder<AgeSealer<File>>>,
    files: Vec<ListedFile>,
}

impl PackageArchive {
    fn create(path: &Path, recipients: &[AgeRecipient]) -> io::Result<Self> {
        let file = File::options().write(true).create(true).truncate(true).mode(0o600).open(path)?;
        Ok(Self { tar: tar::Builder::new(gzip(AgeSealer::new(file, recipients)?)), files: Vec::new() })
    }

    fn add(&mut self, name: &str, bytes: &[u8]) -> io::Result<()> {
        append(&mut self.tar, name, bytes.len() as u64, bytes)?;
        let sha256 = storage::hex(&sha256(bytes));
        self.files.push(ListedFile { name: name.to_owned(), bytes: bytes.len() as u64, sha256 });
        Ok(())
    }

    fn finish(self) -> io::Result<()> {
        self.tar.into_inner()?.finish()?.finish()?.sync_all()
    }
}

/// Compresses without a time or a name, so that equal content has equal bytes.
pub fn gzip<W: Write>(to: W) -> GzEncoder<W> {
    GzBuilder::new().write(to, Compression::default())
}

/// Adds a file to a package, in the only form that is valid.
pub fn append<W: Write>(tar: &mut tar::Builder<W>, name: &str, bytes: u64, content: impl Read) -> io::Result<()> {
    let mut header = tar::Header::new_ustar();
    header.set_size(bytes);
    header.set_mode(0o600);
    tar.append_data(&mut header, name, content)
}

/// A package that is being written. It has a temporary name until it is complete.
struct PackageDraft {
    archive: PackageArchive,
    path: PathBuf,
    next: PathBuf,
    /// It has no recipients besides the cluster.
    cluster_only: bool,
}

/// One JSON value a line.
fn lines<T: Serialize>(values: impl IntoIterator<Item = T>) -> Vec<u8> {
    let mut text = Vec::new();
    for value in values {
        serde_json::to_writer(&mut text, &value).expect("all keys are text, and memory does not fail");
        text.push(b'\n');
    }
    text
}

fn actor_name(by: &Initiator) -> &str {
    match by {
        Initiator::Machine => "machine",
        Initiator::Person(name) => name,
    }
}

/// The cluster's data about an incident.
struct PackedCase {
    incident: Incident,
    lines: Vec<IncidentLine>,
    runs: Vec<(String, Run)>,
    drafts: Drafts,
}

impl Packer {
    pub fn new(parts: PackerParts) -> Self {
        Self { parts, lock: tokio::sync::Mutex::default() }
    }

    async fn case(&self, id: u64) -> Result<PackedCase, PackageError> {
        let cluster = &self.parts.cluster;
        let drafts =
            Drafts::load(cluster, self.parts.draft_sealer.clone(), id).await.map_err(PackageError::Unreadable)?;
        let unreadable = |why: storage::StorageError| PackageError::Unreadable(why.to_string());
        let meta = cluster.view(ShardId::META);
        let meta =
            meta.ok_or_else(|| PackageError::Unreadable("this node has no replica of the metadata shard".to_owned()))?;
        let incident = incident::get(&meta, id).map_err(unreadable)?.ok_or(PackageError::NoIncident(id))?;
        let lines = incident::lines(&meta, id).map_err(unreadable)?;
        let runs = query::incident_runs(&meta, id).map_err(unreadable)?;
        Ok(PackedCase { incident, lines, runs, drafts })
    }

    /// Makes a package. It replaces an existing one of the same name.
    pub async fn pack(&self, request: &PackageRequest) -> Result<PackedEvidence, PackageError> {
        let _turn = self.lock.lock().await;
        let case = self.case(request.incident).await?;
        let failed = |source| self.io_error(source);
        let mut draft = self.begin(&request.name, &request.recipients)?;
        self.add_case(&mut draft.archive, request, &case).map_err(failed)?;
        let query = |log| {
            // Administration and alerts belong to it for all users.
            let about_people = matches!(log, LogName::Login | LogName::Usage);
            let indexes = if about_people { request.indexes.clone() } else { Vec::new() };
            EvidenceQuery { since_ms: request.since_ms, until_ms: request.until_ms, indexes }
        };
        let logs = self.add_logs(&mut draft.archive, Vec::new(), query).await.map_err(failed)?;
        let AddedLogs { records, missing, .. } = logs;
        self.add_manifest(&mut draft.archive, request.incident, None)?;
        let (path, content) = self.complete(draft)?;
        Ok(PackedEvidence { path, content, records, missing })
    }

    fn io_error(&self, source: io::Error) -> PackageError {
        PackageError::Io { path: self.parts.dir.clone(), source }
    }

    fn begin(&self, name: &str, recipients: &[AgeRecipient]) -> Result<PackageDraft, PackageError> {
        let dir = &self.parts.dir;
        let failed = |source| self.io_error(source);
        fs::create_dir_all(dir).map_err(failed)?;
        let mut recipients = [&self.parts.recipients[..], recipients].concat();
        let cluster_only = recipients.is_empty();
        recipients.extend(cluster_only.then(|| self.parts.cluster_identity.recipient()));
        let next = dir.join(format!("{name}.next"));
        let archive = PackageArchive::create(&next, &recipients).map_err(failed)?;
        Ok(PackageDraft { archive, path: dir.join(format!("{name}.tar.gz.age")), next, cluster_only })
    }

    /// Returns the package's path and the content to hand over.
    fn complete(&self, draft: PackageDraft) -> Result<(PathBuf, PackageContent), PackageError> {
        let PackageDraft { archive, path, next, cluster_only } = draft;
        let failed = |source| self.io_error(source);
        archive.finish().map_err(failed)?;
        storage::place::settle(&next, &path).map_err(failed)?;
        let identity = cluster_only.then_some(&self.parts.cluster_identity);
        let content = PackageContent::of(&path, identity).map_err(failed)?;
        Ok((path, content))
    }

    fn add_case(&self, archive: &mut PackageArchive, request: &PackageRequest, case: &PackedCase) -> io::Result<()> {
        archive.add("incident.json", &lines([&case.incident]))?;
        archive.add("timeline.ndjson", &lines(case.lines.iter().map(|line| self.timeline_entry(line))))?;
        archive.add("actions.ndjson", &lines(actions(&case.runs)))?;
        for draft in case.drafts.list() {
            if let Some(text) = case.drafts.text(&draft.name) {
                let text = format!("{}\n\n{}", text.subject, text.body);
                archive.add(&format!("drafts/{}.txt", draft.name), text.as_bytes())?;
            }
        }
        archive.add("raft.json", &lines([self.parts.cluster.status()]))?;
        archive.add("node.json", &lines([self.node()]))?;
        let earlier = case.lines.iter().filter(|line| !line.evidence.is_empty());
        let before = earlier.map(|line| {
            json!({ "at_ms": line.at_ms, "by": actor_name(&line.by), "sha256": hashes(line), "what": self.text(line) })
        });
        let now = json!({ "at_ms": unix_ms(), "by": request.by, "what": "this package was made" });
        archive.add("custody.ndjson", &lines(before.chain([now])))
    }

    fn text(&self, line: &IncidentLine) -> Value {
        let words = (!line.words.is_empty()).then(|| self.parts.incident_sealer.open(&line.words)).flatten();
        serde_json::to_value::<Option<IncidentText>>(words).unwrap_or(Value::Null)
    }

    fn timeline_entry(&self, line: &IncidentLine) -> Value {
        let by = actor_name(&line.by);
        let what = serde_json::to_value(&line.line).unwrap_or(Value::Null);
        json!({ "at_ms": line.at_ms, "by": by, "what": what, "words": self.text(line), "sha256": hashes(line) })
    }

    fn node(&self) -> Value {
        // The hash of the running program, even if its file was replaced since.
        static PROGRAM: OnceLock<String> = OnceLock::new();
        let program = PROGRAM.get().or_else(|| {
            let read = PackageContent::of(Path::new("/proc/self/exe"), None).ok()?;
            Some(PROGRAM.get_or_init(|| storage::hex(&read.sha256)))
        });
        json!({
            "node": self.parts.cluster.node(),
            "version": env!("CARGO_PKG_VERSION"),
            "program_sha256": program,
            "config": self.parts.config,
        })
    }

    fn add_manifest(
        &self,
        archive: &mut PackageArchive,
        incident: u64,
        period: Option<Period>,
    ) -> Result<(), PackageError> {
        let parts = &self.parts;
        let failed = |source| self.io_error(source);
        let manifest = PackageManifest {
            format: FORMAT,
            incident,
            period,
            cluster: parts.cluster_id.clone(),
            node: parts.cluster.node(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            made_ms: unix_ms(),
            ocsf: ocsf::VERSION.to_owned(),
            files: archive.files.clone(),
        };
        let manifest = lines([manifest]);
        let unreadable = |error: audit::ArchiveError| PackageError::Unreadable(error.to_string());
        let (anchor, checkpoint) = audit::anchor(&parts.audit, LogName::Incident, unix_ms())
            .map_err(unreadable)?
            .ok_or(PackageError::Unsigned)?;
        let text = format!("sha256 {}\n", storage::hex(&sha256(&manifest)));
        let signed = audit::sign_beside(&parts.audit, &parts.node_key, &checkpoint, &text).map_err(failed)?;
        archive.add(MANIFEST, &manifest).map_err(failed)?;
        archive.add(SIGNATURE, &lines([Signature { signed, anchor }])).map_err(failed)
    }
}

fn hashes(line: &IncidentLine) -> Vec<String> {
    line.evidence.iter().map(|hash| storage::hex(hash)).collect()
}

/// Says that the package has only the first records of a log. The log's file says so, too.
pub(super) fn cut_log(node: NodeId, log: LogName) -> String {
    format!("node {node}, log {}: it has more records than a package", log.as_str())
}

/// The line of a record. To verify a package, the line is made again and compared.
pub(super) fn record_line(log: LogName, origin: &str, proved: &Proved) -> RecordLine {
    let Proved { sequence, skeleton, blob, path } = proved;
    let event =
        audit::AuditRecord::read(skeleton, blob).map_or(Value::Null, |record| ocsf::event(log, origin, &record));
    RecordLine {
        event,
        sequence: *sequence,
        skeleton: STANDARD.encode(skeleton),
        blob: STANDARD.encode(blob),
        path: path.iter().map(|hash| STANDARD.encode(hash)).collect(),
    }
}

fn actions(runs: &[(String, Run)]) -> Vec<Value> {
    let playbooks = shipped();
    let mut actions = Vec::new();
    for (id, run) in runs {
        let known = playbooks.iter().find(|playbook| playbook.id == *id && playbook.digest == run.digest);
        for (number, at) in run.steps.iter().enumerate() {
            let step = known.and_then(|playbook| playbook.steps.get(number));
            if at.status == StepStatus::Waiting {
                continue;
            }
            actions.push(json!({
                "playbook": id, "version": run.version, "digest": storage::hex(&run.digest), "started_by": actor_name(&run.by),
                "started_ms": run.started_ms, "step": number, "id": step.map(|step| &step.id),
                "action": step.map(|step| step.verb), "status": at.status, "attempt": at.attempt, "targets": at.targets,
                "since_ms": at.since_ms, "approvers": at.approvers, "approved": at.approved, "undo_ms": at.undo_ms,
            }));
        }
    }
    actions
}
