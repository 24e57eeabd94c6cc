//! The owner of a data directory: `identity.toml` for operators, and a sealed copy in the database that reveals
//! mix-ups.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use chat::ids::NodeId;
use serde::{Deserialize, Serialize};

use crate::error::OpenError;
use crate::format::DirectoryFormat;
use crate::secret::NodeKey;

const FILE: &str = "identity.toml";
const CHECK_CONTEXT: &str = "campanile 2026 storage node key check v1";

/// The owner of a data directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DirectoryIdentity {
    /// The cluster's UUID as text.
    pub cluster: String,
    pub node: NodeId,
    /// For operators only.
    pub name: String,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct IdentityFile {
    format: u32,
    cluster: String,
    node: NodeId,
    name: String,
    /// A digest with the node key. It distinguishes a wrong key from damaged records.
    key_check: String,
}

fn key_check(key: &NodeKey) -> String {
    let derived = key.derive(CHECK_CONTEXT);
    blake3::keyed_hash(&derived, b"campanile").to_hex()[..32].to_owned()
}

pub(crate) fn exists(dir: &Path) -> bool {
    dir.join(FILE).exists()
}

/// Writes the identity file: the last step of creating a data directory.
pub(crate) fn write(dir: &Path, identity: &DirectoryIdentity, key: &NodeKey) -> Result<(), OpenError> {
    let content = IdentityFile {
        format: DirectoryFormat::NEWEST.number(),
        cluster: identity.cluster.clone(),
        node: identity.node,
        name: identity.name.clone(),
        key_check: key_check(key),
    };
    write_file(dir, &content)
}

/// Releases that do not know the format refuse the directory from then on.
pub(crate) fn set_format(dir: &Path, format: DirectoryFormat) -> Result<(), OpenError> {
    write_file(dir, &IdentityFile { format: format.number(), ..read(dir)? })
}

fn write_file(dir: &Path, content: &IdentityFile) -> Result<(), OpenError> {
    let text = toml::to_string(content).map_err(|error| corrupt(dir.join(FILE), error.to_string()))?;
    let staged = dir.join("identity.toml.creating");
    write_synced(&staged, text.as_bytes()).map_err(io_error("writing", &staged))?;
    fs::rename(&staged, dir.join(FILE)).map_err(io_error("naming", &staged))?;
    sync_dir(dir)
}

/// Fails if the directory belongs to another node. Returns its format.
pub(crate) fn check(dir: &Path, expected: &DirectoryIdentity, key: &NodeKey) -> Result<DirectoryFormat, OpenError> {
    let file = read(dir)?;
    let Some(format) = DirectoryFormat::from_number(file.format) else {
        let newest = DirectoryFormat::NEWEST.number();
        let what = format!("unknown format {}: this release supports up to {newest}", file.format);
        return Err(corrupt(dir.join(FILE), what));
    };
    if file.cluster != expected.cluster {
        let expected = expected.cluster.clone();
        return Err(OpenError::OtherCluster { dir: dir.into(), found: file.cluster, expected });
    }
    if file.node != expected.node {
        return Err(OpenError::OtherNode { dir: dir.into(), found: file.node, expected: expected.node });
    }
    if file.key_check != key_check(key) {
        return Err(OpenError::WrongKey { dir: dir.into() });
    }
    Ok(format)
}

fn read(dir: &Path) -> Result<IdentityFile, OpenError> {
    let path = dir.join(FILE);
    let text = match fs::read_to_string(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Err(OpenError::Missing { dir: dir.into() }),
        other => other.map_err(io_error("reading", &path))?,
    };
    toml::from_str(&text).map_err(|error| corrupt(path, error.to_string()))
}

fn corrupt(path: PathBuf, what: String) -> OpenError {
    OpenError::Corrupt { path, what }
}

pub(crate) fn io_error(what: &'static str, path: &Path) -> impl FnOnce(io::Error) -> OpenError {
    move |source| OpenError::Io { what, path: path.into(), source }
}

fn write_synced(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = File::create(path)?;
    file.write_all(bytes)?;
    file.sync_all()
}

/// A new name survives a power cut only once its directory is synced.
pub(crate) fn sync_dir(dir: &Path) -> Result<(), OpenError> {
    File::open(dir).and_then(|file| file.sync_all()).map_err(io_error("syncing", dir))
}
