//! The key of a backup: a file that the operator keeps separately. Without it a backup is unreadable.

use std::fmt;
use std::io;
use std::path::Path;

use chat::ids::ShardId;
use uuid::Uuid;
use zeroize::{Zeroize, ZeroizeOnDrop, Zeroizing};

use super::chunk_context;
use crate::cipher::{SealContext, ValueSealer};
use crate::error::SealError;
use crate::key::hex;
use crate::secret::{self, ClusterKey};
use crate::vault::VaultContents;

const CHUNKS: &str = "campanile 2026 backup chunks v1";
const MANIFEST: &str = "campanile 2026 backup manifest v1";
const VAULT: &str = "campanile 2026 vault copy v1";
const CHECK: &str = "campanile 2026 backup key check v1";
const SETTINGS: &str = "campanile 2026 backup settings v1";

/// Seals all data of a backup. The operator keeps its 32 bytes.
#[derive(Clone, Zeroize, ZeroizeOnDrop)]
pub struct BackupKey([u8; 32]);

impl BackupKey {
    pub fn from_bytes(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    pub fn generate() -> Self {
        Self(secret::random_key())
    }

    /// Reads a key file: 64 hexadecimal digits.
    pub fn load(path: &Path) -> io::Result<Self> {
        secret::load_hex(path).map(Self)
    }

    /// Writes a new key file that only its owner may read. Fails if the file exists.
    pub fn save(&self, path: &Path) -> io::Result<()> {
        secret::save_hex(path, self.0)
    }

    /// Writes a copy of a cluster's user keys, which replaces an older one. A backup does not contain them, and cannot
    /// be read without them.
    pub fn save_vault(&self, path: &Path, cluster: &str, contents: &VaultContents) -> io::Result<()> {
        let sealer = ValueSealer::new(&blake3::derive_key(VAULT, &self.0));
        let sealed = sealer.seal(&SealContext::named(cluster), &contents.to_bytes());
        let mut next = path.as_os_str().to_owned();
        next.push(".new");
        let next = Path::new(&next);
        match std::fs::remove_file(next) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => secret::write_private(next, &sealed)?,
        }
        std::fs::rename(next, path)?;
        let dir = path.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
        std::fs::File::open(dir)?.sync_all()
    }

    /// Reads the result of [`BackupKey::save_vault`] for the same cluster.
    pub fn load_vault(&self, path: &Path, cluster: &str) -> io::Result<VaultContents> {
        let sealer = ValueSealer::new(&blake3::derive_key(VAULT, &self.0));
        let plain = sealer.open(&SealContext::named(cluster), &std::fs::read(path)?).map(Zeroizing::new);
        let contents = plain.map(|plain| VaultContents::from_bytes(&plain));
        let why = match contents {
            Ok(Ok(contents)) => return Ok(contents),
            Ok(Err(error)) => error.to_string(),
            Err(_) => format!("is damaged, was made with another backup key, or does not belong to cluster {cluster}"),
        };
        Err(secret::invalid(path, &why))
    }

    /// Writes the settings of a node to a new file. They belong to one backup.
    pub fn save_settings(&self, path: &Path, backup: Uuid, settings: &[u8]) -> io::Result<()> {
        let sealer = ValueSealer::new(&blake3::derive_key(SETTINGS, &self.0));
        secret::write_private(path, &sealer.seal(&SealContext::bytes(backup.as_bytes()), settings))
    }

    /// Reads the result of [`BackupKey::save_settings`] for the same backup.
    pub fn load_settings(&self, path: &Path, backup: Uuid) -> io::Result<Zeroizing<Vec<u8>>> {
        let sealer = ValueSealer::new(&blake3::derive_key(SETTINGS, &self.0));
        let opened = sealer.open(&SealContext::bytes(backup.as_bytes()), &std::fs::read(path)?);
        let why = "was made with another backup key, belongs to another backup, or was changed";
        opened.map(Zeroizing::new).map_err(|_| secret::invalid(path, why))
    }

    pub(super) fn sealer(&self) -> ChunkSealer {
        ChunkSealer(ValueSealer::new(&blake3::derive_key(CHUNKS, &self.0)))
    }

    /// Returns the seal of `manifest`, which only an owner of the key can make.
    pub(super) fn sign(&self, manifest: &[u8]) -> blake3::Hash {
        blake3::keyed_hash(&blake3::derive_key(MANIFEST, &self.0), manifest)
    }

    /// Returns a value that distinguishes a wrong key from damage.
    pub fn check(&self) -> String {
        hex(&blake3::keyed_hash(&blake3::derive_key(CHECK, &self.0), b"campanile").as_bytes()[..16])
    }
}

impl fmt::Debug for BackupKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("BackupKey(..)")
    }
}

/// Seals and opens the content of a backup.
#[derive(Clone)]
pub(super) struct ChunkSealer(ValueSealer);

impl ChunkSealer {
    pub(super) fn seal(&self, backup: Uuid, shard: ShardId, number: u64, plain: &[u8]) -> Vec<u8> {
        self.0.seal(&SealContext::bytes(&chunk_context(b"chunk", backup, shard, number)), plain)
    }

    pub(super) fn open(&self, backup: Uuid, shard: ShardId, number: u64, bytes: &[u8]) -> Result<Vec<u8>, SealError> {
        self.0.open(&SealContext::bytes(&chunk_context(b"chunk", backup, shard, number)), bytes)
    }

    /// Seals a line in the journal of an unfinished backup of `cluster`.
    pub(super) fn seal_journal(&self, cluster: &str, plain: &[u8]) -> Vec<u8> {
        self.0.seal(&SealContext::named(cluster), plain)
    }

    pub(super) fn open_journal(&self, cluster: &str, sealed: &[u8]) -> Result<Vec<u8>, SealError> {
        self.0.open(&SealContext::named(cluster), sealed)
    }

    /// Seals the cluster's key. A backup stores it in this form.
    pub(super) fn seal_cluster_key(&self, backup: Uuid, key: &ClusterKey) -> Vec<u8> {
        self.0.seal(&SealContext::bytes(&chunk_context(b"cluster key", backup, ShardId(0), 0)), key.bytes())
    }

    pub(super) fn open_cluster_key(&self, backup: Uuid, sealed: &[u8]) -> Result<ClusterKey, SealError> {
        let context = chunk_context(b"cluster key", backup, ShardId(0), 0);
        let plain = zeroize::Zeroizing::new(self.0.open(&SealContext::bytes(&context), sealed)?);
        plain.as_slice().try_into().map(ClusterKey::from_bytes).map_err(|_| SealError::Short { len: plain.len() })
    }
}
