//! The files of ACME in the data directory: the account, the certificate with its key, and the last failure.

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context;
use cluster::LiveCertificate;
use node_base::config::AcmeSection;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use zeroize::Zeroizing;

use crate::init::{private_file, replace};

/// The files for one name at one authority. Another authority has another directory, so that a certificate of a test
/// authority does not stay after the change to the real one.
#[derive(Debug, Clone)]
pub struct AcmeFiles {
    dir: PathBuf,
    name: String,
}

impl AcmeFiles {
    pub fn new(data_dir: &Path, acme: &AcmeSection) -> Self {
        let authority = blake3::hash(acme.directory.as_bytes()).to_hex();
        Self { dir: data_dir.join("acme").join(&authority[..16]), name: acme.name.clone() }
    }

    /// The key and the chain are in one file, so that they change together.
    pub fn certificate(&self) -> PathBuf {
        self.dir.join(format!("{}.pem", self.name))
    }

    pub fn account(&self) -> PathBuf {
        self.dir.join("account.json")
    }

    pub fn failure(&self) -> PathBuf {
        self.dir.join(format!("{}.failure", self.name))
    }

    /// The reason why the last attempt failed. `None` after one that succeeded.
    pub fn last_failure(&self) -> Option<String> {
        std::fs::read_to_string(self.failure()).ok().filter(|reason| !reason.is_empty())
    }

    pub async fn read_certificate(&self) -> Option<Zeroizing<String>> {
        read_secret(self.certificate()).await
    }

    pub async fn read_account(&self) -> Option<Zeroizing<String>> {
        read_secret(self.account()).await
    }

    /// Replaces one of the files.
    pub async fn write(&self, path: PathBuf, text: &str) -> anyhow::Result<()> {
        let dir = self.dir.clone();
        let text = Zeroizing::new(text.to_owned());
        let written = tokio::task::spawn_blocking(move || {
            let made = DirBuilder::new().recursive(true).mode(0o700).create(&dir);
            made.with_context(|| format!("cannot create {}", dir.display()))?;
            Ok(replace(&path, |path| private_file(path, &text))?)
        });
        written.await?
    }
}

async fn read_secret(path: PathBuf) -> Option<Zeroizing<String>> {
    tokio::fs::read_to_string(path).await.ok().map(Zeroizing::new)
}

/// Reads a text that has a private key and a chain.
pub fn parse_certificate(pem: &str) -> anyhow::Result<Arc<LiveCertificate>> {
    let chain = CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<_, _>>()?;
    Ok(LiveCertificate::new(chain, PrivateKeyDer::from_pem_slice(pem.as_bytes())?)?)
}
