//! Replaces the certificate authority of a running cluster. Every node trusts the new one beside the first, then nodes
//! get certificates from it, then the first one is removed. A running node loads each step by itself.

use std::path::{Path, PathBuf};

use node_base::certificates::{CA_KEY_CONTEXT, CertificateAuthority};
use node_base::config::NodeConfig;
use rcgen::{KeyPair, PublicKeyData};
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject;
use security::text_files::read_pem;
use storage::NodeKey;

use crate::private_files::{InitWriteError, private_file, public_file, replace, write_error};

#[derive(Debug, thiserror::Error)]
pub enum TrustError {
    #[error("{} holds no certificate in PEM", path.display())]
    NoCertificate { path: PathBuf },
    #[error("cannot read {}", path.display())]
    Read { path: PathBuf, source: std::io::Error },
    #[error("the key does not belong to the certificate")]
    KeyMismatch,
    #[error("cannot create a certificate authority, or its key is invalid")]
    Key(#[from] rcgen::Error),
    #[error(transparent)]
    Write(#[from] InitWriteError),
}

/// Certificates of authorities, in the order of their file, the newest first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AuthorityBundle(Vec<CertificateDer<'static>>);

/// Tells one authority from another.
pub fn fingerprint(certificate: &CertificateDer<'_>) -> String {
    blake3::hash(certificate).to_hex()[..32].to_owned()
}

impl AuthorityBundle {
    pub fn read(path: &Path) -> Result<Self, TrustError> {
        let text = read_pem(path).map_err(|source| TrustError::Read { path: path.to_owned(), source })?;
        let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
        match all {
            Ok(all) if !all.is_empty() => Ok(Self(all)),
            _ => Err(TrustError::NoCertificate { path: path.to_owned() }),
        }
    }

    /// Puts the first certificate of `newer` before all others.
    fn with_newest_of(mut self, newer: &Self) -> Self {
        self.0.retain(|known| *known != newer.0[0]);
        self.0.insert(0, newer.0[0].clone());
        self
    }

    pub fn newest(&self) -> Self {
        Self(self.0[..1].to_vec())
    }

    /// The fingerprint of the newest authority, while it takes the place of another one.
    pub fn successor(&self) -> Option<String> {
        (self.len() > 1).then(|| fingerprint(&self.0[0]))
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub fn pem(&self) -> String {
        use base64::Engine;
        let one = |certificate: &CertificateDer<'_>| {
            let text = base64::engine::general_purpose::STANDARD.encode(certificate);
            // Base64 has a byte for each letter.
            let lines: Vec<&str> = text.as_bytes().chunks(64).filter_map(|line| str::from_utf8(line).ok()).collect();
            format!("-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----\n", lines.join("\n"))
        };
        self.0.iter().map(one).collect()
    }
}

/// Creates a new authority for the cluster: its certificate and its key, in two new files.
pub fn make(cluster: &str, certificate: &Path, private_key: &Path) -> Result<(), TrustError> {
    let authority = CertificateAuthority::new(cluster)?;
    private_file(private_key, &authority.private_key())?;
    Ok(public_file(certificate, &authority.pem)?)
}

/// Makes the node trust this authority too, and sign with its key from now on.
pub fn add(config: &NodeConfig, node_key: &NodeKey, certificate: &Path, key: &Path) -> Result<(), TrustError> {
    let newer = AuthorityBundle::read(certificate)?;
    let text = node_base::config::read_secret_text(key)
        .map_err(|error| TrustError::Read { path: key.to_owned(), source: std::io::Error::other(error) })?;
    let public = KeyPair::from_pem(&text)?.der_bytes().to_vec();
    if !newer.0[0].windows(public.len()).any(|window| window == public) {
        return Err(TrustError::KeyMismatch);
    }
    let current = AuthorityBundle::read(&config.peer.ca)?;
    // The node must trust the authority before it signs with its key.
    replace(&config.peer.ca, |path| public_file(path, &current.with_newest_of(&newer).pem()))?;
    let keep = |path: &Path| node_key.save_secret(path, CA_KEY_CONTEXT, text.as_bytes()).map_err(write_error(path));
    Ok(replace(&config.keys.ca_key, keep)?)
}

/// Makes the node trust only the newest authority. Returns how many were removed.
pub fn remove_others(config: &NodeConfig) -> Result<usize, TrustError> {
    let current = AuthorityBundle::read(&config.peer.ca)?;
    replace(&config.peer.ca, |path| public_file(path, &current.newest().pem()))?;
    Ok(current.len() - 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::init::{InitOptions, create};

    #[test]
    fn a_second_authority_comes_first_and_the_first_one_ends() {
        let dir = tempfile::tempdir().unwrap();
        let layout = create(&InitOptions::local(dir.path().join("cluster"), 1, 1, 7400)).unwrap().layout;
        let config = NodeConfig::load(&layout.node_dir(1).join("campanile.toml")).unwrap();
        let keys = config.load_keys().unwrap();
        let file = |name: &str| dir.path().join(name);
        make(&config.cluster.id, &file("next.pem"), &file("next.key")).unwrap();
        make(&config.cluster.id, &file("other.pem"), &file("other.key")).unwrap();
        let first = AuthorityBundle::read(&config.peer.ca).unwrap();
        let wrong = add(&config, &keys.node, &file("next.pem"), &file("other.key"));
        assert!(
            matches!(wrong, Err(TrustError::KeyMismatch)) && AuthorityBundle::read(&config.peer.ca).unwrap() == first
        );
        for _ in 0..2 {
            add(&config, &keys.node, &file("next.pem"), &file("next.key")).unwrap();
            assert_eq!(AuthorityBundle::read(&config.peer.ca).unwrap().len(), 2, "a repetition changes nothing");
        }
        let next = AuthorityBundle::read(&file("next.pem")).unwrap();
        let authority = CertificateAuthority::open(&keys.node, &config.keys.ca_key, &config.peer.ca).unwrap();
        assert_eq!(authority.private_key(), std::fs::read_to_string(file("next.key")).unwrap());
        assert_eq!((remove_others(&config).unwrap(), AuthorityBundle::read(&config.peer.ca).unwrap()), (1, next));
    }
}
