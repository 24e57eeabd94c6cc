//! Requests that open the audit logs, and the headers of evidence packages.

use chat::ids::KeyId;
use serde::{Deserialize, Serialize};

/// The header with the package's hash, SHA-256 in hexadecimal.
pub const HASH_HEADER: &str = "x-evidence-sha256";

/// `POST /v1/security/log/agree`: allows another person to read records of more users on this node for an hour.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Agree {
    pub reader: KeyId,
    pub reason: String,
}

/// `POST /v1/security/searches`: records that an operator searches for a user in this node's files, where the user finds
/// it. It has no other effect.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PersonSearch {
    pub what: String,
    pub reason: String,
}

/// The header that names what the package lacks.
pub const MISSING_HEADER: &str = "x-evidence-missing";
