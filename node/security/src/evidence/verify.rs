//! Verifies an evidence package without a server: its bytes are those that a node has signed, and each record is from
//! the audit log of a node. Reports the first error.

mod unpack;

use std::collections::BTreeMap;
use std::io::{self, BufRead, Seek};

use aws_lc_rs::digest::{Context, SHA256, digest};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use storage::audit::{self, Anchor, ArchiveError, LogName, Proved, Verifier};

use super::age::MAGIC;
use super::package::{
    self, FORMAT, ListedFile, MANIFEST, MISSING, PackageManifest, RecordLine, RecordsHead, SIGNATURE, Signature,
};
use crate::ocsf;
use unpack::PackageReader;

/// The keys that an auditor trusts.
#[derive(Debug, Clone, Default)]
pub struct PackageTrust {
    /// First keys of logs, as `campanile audit keys` prints them. For other logs, the keys in the package are trusted.
    pub logs: Vec<Verifier>,
    /// Keys of witnesses. Without any, cosignatures are not verified.
    pub witnesses: Vec<Verifier>,
}

/// The content of a valid package.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PackageContents {
    pub manifest: PackageManifest,
    pub records: u64,
    /// The manifest is signed with a key that the auditor has given.
    pub anchored: bool,
    /// What the package lacks, such as the logs of nodes that did not respond.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
}

/// The first error of a package.
#[derive(Debug, thiserror::Error)]
pub enum InvalidPackage {
    #[error("not an evidence package: {0}")]
    Unreadable(#[from] io::Error),
    #[error("the package is sealed: `age --decrypt -i KEY FILE > PACKAGE` opens it with a recipient's key")]
    Sealed,
    #[error("{file} is missing")]
    Missing { file: String },
    #[error("{file} is not in the manifest")]
    Unlisted { file: String },
    #[error("{file} does not match the signed manifest")]
    Changed { file: String },
    #[error("{file}: {why}")]
    Proof { file: String, why: String },
    #[error("unsupported format {found}: this release knows {FORMAT}")]
    Format { found: u32 },
}

/// The most bytes of a manifest. This product writes none that is longer.
const SIGNED_BYTES: usize = 16 * 1024 * 1024;
/// The most bytes of a record.
const LINE_BYTES: usize = 4 * 1024 * 1024;

/// Verifies a package: first the signature of the manifest, then each file while it is read. Unsigned data is not kept
/// in memory.
pub fn verify(mut package: impl BufRead + Seek, trust: &PackageTrust) -> Result<PackageContents, InvalidPackage> {
    if package.fill_buf()?.starts_with(MAGIC.as_bytes()) {
        return Err(InvalidPackage::Sealed);
    }
    let mut signed = SignedManifest::default();
    unpack::read_files(&mut package, &mut signed)?;
    let (manifest, anchored) = signed.check(trust)?;
    let mut checked = CheckedFiles::new(&manifest, trust);
    package.rewind()?;
    unpack::read_files(package, &mut checked)?;
    let (records, missing) = checked.finish()?;
    Ok(PackageContents { manifest, records, anchored, missing })
}

fn proof_error(file: &str, why: &dyn std::fmt::Display) -> InvalidPackage {
    InvalidPackage::Proof { file: file.to_owned(), why: why.to_string() }
}

fn sha256(bytes: &[u8]) -> String {
    storage::hex(digest(&SHA256, bytes).as_ref())
}

/// The manifest and its signature, which are last in a package and are verified first.
#[derive(Default)]
struct SignedManifest {
    files: BTreeMap<String, Vec<u8>>,
    /// The file that is being read, if it is one of them.
    current: Option<String>,
}

impl PackageReader for SignedManifest {
    fn begin(&mut self, name: &str) -> Result<(), InvalidPackage> {
        self.current = Some(name.to_owned()).filter(|name| name == MANIFEST || name == SIGNATURE);
        Ok(())
    }

    fn take(&mut self, part: &[u8]) -> Result<(), InvalidPackage> {
        let Some(name) = &self.current else { return Ok(()) };
        let file = self.files.entry(name.clone()).or_default();
        if file.len() + part.len() > SIGNED_BYTES {
            return Err(proof_error(name, &"too long"));
        }
        file.extend_from_slice(part);
        Ok(())
    }

    fn end(&mut self) -> Result<(), InvalidPackage> {
        Ok(())
    }
}

impl SignedManifest {
    fn file(&self, name: &str) -> Result<&Vec<u8>, InvalidPackage> {
        self.files.get(name).ok_or_else(|| InvalidPackage::Missing { file: name.to_owned() })
    }

    /// Parses a file that must have exactly one value.
    fn parse<T: for<'a> Deserialize<'a>>(&self, name: &str) -> Result<T, InvalidPackage> {
        serde_json::from_slice(self.file(name)?).map_err(|error| proof_error(name, &error))
    }

    /// The manifest, and true if the auditor trusts its signer.
    fn check(&self, trust: &PackageTrust) -> Result<(PackageManifest, bool), InvalidPackage> {
        let signature: Signature = self.parse(SIGNATURE)?;
        let mut written = serde_json::to_vec(&signature).map_err(|error| proof_error(SIGNATURE, &error))?;
        written.push(b'\n');
        if *self.file(SIGNATURE)? != written {
            return Err(InvalidPackage::Changed { file: SIGNATURE.to_owned() });
        }
        let (checkpoint, anchored) =
            check_anchor(&signature.anchor, trust).map_err(|error| proof_error(SIGNATURE, &error))?;
        let signed = audit::check_beside(&signature.signed, &signature.anchor, &checkpoint);
        let signed = signed.map_err(|error| proof_error(SIGNATURE, &error))?;
        if signed != format!("sha256 {}\n", sha256(self.file(MANIFEST)?)) {
            return Err(InvalidPackage::Changed { file: MANIFEST.to_owned() });
        }
        let manifest: PackageManifest = self.parse(MANIFEST)?;
        if manifest.format != FORMAT {
            return Err(InvalidPackage::Format { found: manifest.format });
        }
        Ok((manifest, anchored))
    }
}

/// Compares every file with the manifest, and verifies every record of a log with the log's checkpoint.
struct CheckedFiles<'t> {
    trust: &'t PackageTrust,
    /// Files that are not read yet.
    listed: BTreeMap<&'t str, &'t ListedFile>,
    current: Option<&'t ListedFile>,
    hash: Context,
    bytes: u64,
    log: Option<VerifiedLog<'t>>,
    records: u64,
    /// The content of the file that says what is missing.
    missing: Vec<u8>,
    /// Logs of which the package has only the first records.
    cut: Vec<String>,
}

impl<'t> CheckedFiles<'t> {
    fn new(manifest: &'t PackageManifest, trust: &'t PackageTrust) -> Self {
        let listed = manifest.files.iter().map(|listed| (listed.name.as_str(), listed)).collect();
        let hash = Context::new(&SHA256);
        let missing = Vec::new();
        Self { trust, listed, current: None, hash, bytes: 0, log: None, records: 0, missing, cut: Vec::new() }
    }

    /// The number of verified records, and what the package lacks.
    fn finish(self) -> Result<(u64, Vec<String>), InvalidPackage> {
        if let Some(missing) = self.listed.keys().next() {
            return Err(InvalidPackage::Missing { file: (*missing).to_owned() });
        }
        let texts = serde_json::Deserializer::from_slice(&self.missing).into_iter::<String>();
        let texts: Result<Vec<String>, _> = texts.collect();
        let mut missing = texts.map_err(|error| proof_error(MISSING, &error))?;
        missing.extend(self.cut);
        Ok((self.records, missing))
    }
}

impl PackageReader for CheckedFiles<'_> {
    fn begin(&mut self, name: &str) -> Result<(), InvalidPackage> {
        self.current = self.listed.remove(name);
        if self.current.is_none() && name != MANIFEST && name != SIGNATURE {
            return Err(InvalidPackage::Unlisted { file: name.to_owned() });
        }
        self.hash = Context::new(&SHA256);
        self.bytes = 0;
        self.log = name.starts_with("logs/").then(|| VerifiedLog::new(self.trust));
        Ok(())
    }

    fn take(&mut self, part: &[u8]) -> Result<(), InvalidPackage> {
        let Some(listed) = self.current else { return Ok(()) };
        self.bytes += part.len() as u64;
        if self.bytes > listed.bytes {
            return Err(InvalidPackage::Changed { file: listed.name.clone() });
        }
        self.hash.update(part);
        if listed.name == MISSING {
            if self.missing.len() + part.len() > SIGNED_BYTES {
                return Err(proof_error(MISSING, &"too long"));
            }
            self.missing.extend_from_slice(part);
        }
        if let Some(log) = &mut self.log {
            log.take(part);
        }
        Ok(())
    }

    fn end(&mut self) -> Result<(), InvalidPackage> {
        let Some(listed) = self.current.take() else { return Ok(()) };
        let hash = std::mem::replace(&mut self.hash, Context::new(&SHA256)).finish();
        if storage::hex(hash.as_ref()) != listed.sha256 {
            return Err(InvalidPackage::Changed { file: listed.name.clone() });
        }
        if let Some(log) = self.log.take() {
            self.cut.extend(log.cut.clone());
            self.records += log.finish().map_err(|why| proof_error(&listed.name, &why))?;
        }
        Ok(())
    }
}

/// The second value is true if the auditor has given the log's first key.
fn check_anchor(anchor: &Anchor, trust: &PackageTrust) -> Result<(audit::LogCheckpoint, bool), ArchiveError> {
    let checkpoint = audit::check_anchor(anchor, None, &trust.witnesses)?;
    let known = trust.logs.iter().find(|log| log.name == checkpoint.origin);
    match known {
        Some(known) => Ok((audit::check_anchor(anchor, Some(known.public), &trust.witnesses)?, true)),
        None => Ok((checkpoint, false)),
    }
}

/// The records of one log, line by line.
struct VerifiedLog<'t> {
    trust: &'t PackageTrust,
    /// The beginning of an incomplete line.
    partial_line: Vec<u8>,
    head: Option<(LogName, audit::LogCheckpoint)>,
    /// Says that there were more records.
    cut: Option<String>,
    /// The number of verified records, or the first error.
    proved: Result<u64, String>,
}

impl<'t> VerifiedLog<'t> {
    fn new(trust: &'t PackageTrust) -> Self {
        Self { trust, partial_line: Vec::new(), head: None, cut: None, proved: Ok(0) }
    }

    fn take(&mut self, part: &[u8]) {
        for piece in part.split_inclusive(|byte| *byte == b'\n') {
            if self.proved.is_err() {
                return;
            }
            self.partial_line.extend_from_slice(piece);
            if piece.ends_with(b"\n") {
                self.line();
            } else if self.partial_line.len() > LINE_BYTES {
                self.proved = Err("a line is too long".to_owned());
            }
        }
    }

    fn line(&mut self) {
        let line = std::mem::take(&mut self.partial_line);
        if let Ok(count) = self.proved {
            self.proved = self.check(&line).map(|is_record| count + u64::from(is_record));
        }
    }

    /// Returns true for a record, and false for the first line, which names the log.
    fn check(&mut self, text: &[u8]) -> Result<bool, String> {
        let Some((log, checkpoint)) = &self.head else {
            let head: RecordsHead = serde_json::from_slice(text).map_err(|error| error.to_string())?;
            let (checkpoint, _) = check_anchor(&head.anchor, self.trust).map_err(|error| error.to_string())?;
            self.cut = head.cut.then(|| package::cut_log(head.node, head.log));
            self.head = Some((head.log, checkpoint));
            return Ok(false);
        };
        let line: RecordLine = serde_json::from_slice(text).map_err(|error| error.to_string())?;
        let proved = decode_record(&line).ok_or_else(|| format!("record {} is malformed", line.sequence))?;
        audit::check_record(&proved, checkpoint).map_err(|error| error.to_string())?;
        // The readable event must be that of the signed bytes.
        let mut expected = package::record_line(*log, &checkpoint.origin, &proved);
        if expected != line {
            expected.event = ocsf::earlier_form(expected.event);
        }
        if expected != line {
            expected.event = ocsf::first_release_form(expected.event);
        }
        if expected != line {
            return Err(format!("record {} differs from the one in its log", line.sequence));
        }
        Ok(true)
    }

    fn finish(mut self) -> Result<u64, String> {
        if !self.partial_line.is_empty() || self.head.is_none() {
            self.line();
        }
        self.proved
    }
}

fn decode_record(line: &RecordLine) -> Option<Proved> {
    let bytes = |text: &String| STANDARD.decode(text).ok();
    let path = line.path.iter().map(|hash| bytes(hash)?.try_into().ok()).collect::<Option<Vec<_>>>()?;
    Some(Proved { sequence: line.sequence, skeleton: bytes(&line.skeleton)?, blob: bytes(&line.blob)?, path })
}
