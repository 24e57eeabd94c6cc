//! `[bucket]`: an operator's S3 store for the files of messages.

use std::path::PathBuf;

use serde::Deserialize;

use super::values::trimmed;

/// The address of the store, and the credentials for it. Without a name, files stay on the nodes' disks.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BucketSection {
    #[serde(default, deserialize_with = "trimmed")]
    pub name: String,
    /// Empty for AWS.
    #[serde(default, deserialize_with = "trimmed")]
    pub endpoint: String,
    #[serde(default, deserialize_with = "trimmed")]
    pub region: String,
    /// The beginning of the objects' names.
    #[serde(default, deserialize_with = "trimmed")]
    pub prefix: String,
    #[serde(default)]
    pub access_key_file: PathBuf,
    #[serde(default)]
    pub secret_key_file: PathBuf,
    /// The bucket's name is in the path, not in the host name.
    pub path_style: bool,
}
