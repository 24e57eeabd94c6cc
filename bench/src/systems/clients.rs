//! Encryption of client connections.

use std::path::Path;

use super::error::SystemError;
use super::process;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Clients {
    Plain,
    Tls,
}

impl Clients {
    /// The name that the scripts use.
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Plain => "plain",
            Self::Tls => "tls",
        }
    }
}

/// Creates the files that the nodes' configurations name. Returns the CA certificate.
pub(super) fn certificate(dir: &Path) -> Result<Vec<u8>, SystemError> {
    let script = dir.join("certificate.sh");
    std::fs::write(&script, include_str!("../../systems/certificate.sh"))?;
    process::run(&script, &[dir.display().to_string()])?;
    Ok(std::fs::read(dir.join("ca.pem"))?)
}
