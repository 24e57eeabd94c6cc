//! Why a backup cannot be restored.

use chat::ids::{NodeId, ShardId};
use node_base::config::{ConfigError, SecretError};
use node_control::init::InitError;
use storage::backup::BackupError;
use storage::{OpenError, StorageError};

#[derive(Debug, thiserror::Error)]
pub(crate) enum BackupRestoreError {
    #[error("the backup has {found} shards; a cluster made from it must have as many, not {asked}")]
    Shards { found: u16, asked: u16 },
    #[error(transparent)]
    Backup(#[from] BackupError),
    #[error(transparent)]
    Init(#[from] InitError),
    #[error("cannot use the new node's directory")]
    Config(#[from] ConfigError),
    #[error("cannot use the new node's keys")]
    Keys(#[from] SecretError),
    #[error("cannot open the data directory of node {node}")]
    Open { node: NodeId, source: OpenError },
    #[error("node {node}: shard {shard} differs from the backup: {what}")]
    Differs { node: NodeId, shard: ShardId, what: String },
    #[error("the backup is empty: its metadata shard has no settings")]
    NoSettings,
    #[error("the copy of user keys has generation {found}, but the backup needs {needed}")]
    OldKeys { found: u32, needed: u32 },
    #[error("this backup cannot be restored with --closed, because {0}")]
    NotClosable(String),
    #[error("cannot store a shard")]
    Shard(#[from] cluster::ShardRestoreError),
    #[error("cannot read a restored shard")]
    Read(#[from] StorageError),
    #[error("cannot write the settings")]
    Settings(#[source] std::io::Error),
    #[error("cannot copy the files of messages")]
    Files(#[source] std::io::Error),
    #[error("cannot get random bytes from the system")]
    Random(#[from] getrandom::Error),
    #[error("interrupted")]
    Interrupted,
}
