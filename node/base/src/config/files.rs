//! Checks that the files in a configuration exist and are usable.

use std::path::PathBuf;

use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::{Error, PemObject};
use security::response::Tables;
use security::text_files::{read_pem, read_text};

use super::problem::{ConfigProblem, ProblemLocation};
use super::secret::{cluster_key, node_key, read_secret_text, read_token, vault_contents};
use super::{NodeConfig, SecretError};
use crate::app_key;
use crate::tls::{CertificateFiles, TlsFileError};

pub(super) fn check(config: &NodeConfig) -> Vec<ConfigProblem> {
    let mut problems = FileProblems(Vec::new());
    if config.cluster.id.is_empty() {
        let help = "run `campanile cluster init --dir DIR --nodes N`, which makes keys, certificates and an id";
        problems.add("cluster.id", "the cluster has no id yet", Some(help));
    }
    if !config.node.data_dir.is_dir() {
        let message = format!("the data directory {} does not exist", config.node.data_dir.display());
        let help = "a node that lost its data must not return under its id, since it has forgotten its votes: \
                     remove it with `campanile node remove`, then make this machine a new node with `campanile node join`";
        problems.add("node.data_dir", message, Some(help));
    }
    let client = (&config.client.certificate, &config.client.private_key);
    let peer = (&config.peer.certificate, &config.peer.private_key);
    problems.certificate("client", client);
    if peer != client {
        problems.certificate("peer", peer);
    }
    if let Err(error) =
        read_pem(&config.peer.ca).map_err(Error::Io).and_then(|text| CertificateDer::from_pem_slice(text.as_bytes()))
    {
        problems.add("peer.ca", format!("{} holds no certificate in PEM: {error}", config.peer.ca.display()), None);
    }
    problems.secret("admin.token_file", read_token(&config.admin.token_file).map(drop));
    match node_key(&config.keys.node_key) {
        Ok(key) => {
            problems.secret("keys.cluster_key", cluster_key(&config.keys.cluster_key, &key).map(drop));
            problems.secret("keys.vault", vault_contents(&config.keys, &key).map(drop));
        }
        Err(error) => problems.secret("keys.node_key", Err(error)),
    }
    if let Some(bucket) = &config.bucket {
        problems.secret("bucket.access_key_file", read_secret_text(&bucket.access_key_file).map(drop));
        problems.secret("bucket.secret_key_file", read_secret_text(&bucket.secret_key_file).map(drop));
    }
    for (key, file) in config.calls.secret_files() {
        match read_token(file) {
            Err(SecretError::Weak { .. }) => {
                let message = format!("{} holds a secret that is easy to guess", file.display());
                problems.add(key, message, Some("make one with `openssl rand -hex 32`"));
            }
            read => problems.secret(key, read.map(drop)),
        }
    }
    if let Some(private_key) = config.security.syslog.as_ref().and_then(|syslog| syslog.private_key.as_ref()) {
        problems.secret("security.syslog.private_key", read_secret_text(private_key).map(drop));
    }
    if let Err(error) = Tables::open(&config.security.tables(), config.security.situation()) {
        problems.add("security", with_source(&error), None);
    }
    for app in &config.apps {
        let read = read_text(&app.token_public_key).map_err(|error| error.to_string());
        if let Err(reason) = read.and_then(|pem| app_key::check(&pem)) {
            problems.add("apps.token_public_key", format!("{}: {reason}", app.token_public_key.display()), None);
        }
    }
    problems.0
}

struct FileProblems(Vec<ConfigProblem>);

impl FileProblems {
    fn add(&mut self, key: &str, message: impl Into<String>, help: Option<&str>) {
        let message = format!("{key}: {}", message.into());
        self.0.push(ConfigProblem { location: ProblemLocation::File, message, help: help.map(str::to_owned) });
    }

    fn secret(&mut self, key: &str, read: Result<(), SecretError>) {
        if let Err(error) = read {
            self.add(key, with_source(&error), None);
        }
    }

    /// Checks a certificate as the node does when it starts.
    fn certificate(&mut self, section: &str, (certificate, private_key): (&PathBuf, &PathBuf)) {
        self.secret(&format!("{section}.private_key"), read_secret_text(private_key).map(drop));
        let (key, help) = match CertificateFiles::open(certificate, private_key).map(drop) {
            Ok(()) => return,
            // The check of the private key has reported an unreadable file already.
            Err(TlsFileError::PrivateKey { source: Error::Io(_), .. }) => return,
            Err(error @ TlsFileError::PrivateKey { .. }) => ("private_key", error),
            Err(error) => ("certificate", error),
        };
        let message = help.to_string();
        let help = matches!(help, TlsFileError::Pair { .. })
            .then_some("the certificate belongs to another key: name the two files that were made together, with the server's own certificate first");
        self.add(&format!("{section}.{key}"), message, help);
    }
}

fn with_source(error: &dyn std::error::Error) -> String {
    match error.source() {
        Some(source) => format!("{error}: {source}"),
        None => error.to_string(),
    }
}
