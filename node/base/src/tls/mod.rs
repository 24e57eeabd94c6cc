//! TLS of the listeners for clients, browsers and operators, and the certificates of all listeners, which are reloaded
//! while the node runs. Peers have their own handshake, in `cluster`.

mod public;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use cluster::{LiveAuthorities, LiveCertificate, PeerTlsError};
use rustix::io::Errno;
use rustls::ServerConfig;
use rustls_pki_types::pem::{self, PemObject};
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use security::text_files::read_pem;
use security::watch::signals::CertificateFault;

use crate::clock::unix_ms;
pub use public::PublicCertificate;

/// Interval of the check for changed files.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Checks between two reports of the same problem: half an hour.
const CHECKS_PER_REMINDER: u64 = 360;
/// A certificate that expires in fewer days is reported.
const EXPIRY_WARNING_DAYS: u64 = 30;
const DAY_S: u64 = 24 * 3_600;
/// Apple's devices refuse certificates that are valid for more days than this, also those of a company's own authority:
/// <https://support.apple.com/en-us/103769>.
pub const LONGEST_DAYS: u64 = 825;

#[derive(Debug, thiserror::Error)]
pub enum TlsFileError {
    #[error("{} holds no certificate in PEM: {source}", path.display())]
    Certificate { path: PathBuf, source: pem::Error },
    #[error("{} holds no private key in PEM: {source}", path.display())]
    PrivateKey { path: PathBuf, source: pem::Error },
    #[error("cannot use the CA certificates in {}: {source}", path.display())]
    Authorities { path: PathBuf, source: PeerTlsError },
    #[error("the private key {} is protected by a passphrase, which the node does not have: save it without one", path.display())]
    Encrypted { path: PathBuf },
    #[error("the certificate {} and its private key do not match: they belong to different pairs", path.display())]
    Pair { path: PathBuf },
    #[error("{} has the certificates in the wrong order: the server's own comes first, then the one that signed it", path.display())]
    Order { path: PathBuf },
    #[error("cannot use the certificate {} and its private key: {source}", path.display())]
    Unusable { path: PathBuf, source: rustls::Error },
    #[error("the certificate {} has expired", path.display())]
    Ended { path: PathBuf },
    #[error("the certificate {} is not valid yet", path.display())]
    NotYetValid { path: PathBuf },
}

impl TlsFileError {
    /// True if no file can be opened at the moment because there are no free descriptors.
    fn is_descriptor_shortage(&self) -> bool {
        let (Self::Certificate { source, .. } | Self::PrivateKey { source, .. }) = self else { return false };
        let full = [Errno::MFILE, Errno::NFILE].map(|error| Some(error.raw_os_error()));
        matches!(source, pem::Error::Io(error) if full.contains(&error.raw_os_error()))
    }
}

/// The files of a certificate and its key, and the hash of their content.
pub struct CertificateFiles {
    certificate: PathBuf,
    private_key: PathBuf,
    hash: blake3::Hash,
    live: Arc<LiveCertificate>,
}

/// The content of the files, and its hash.
struct ReadCertificate {
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
    hash: blake3::Hash,
}

impl ReadCertificate {
    /// Checks that the key belongs to the first certificate.
    fn paired(&self, path: &Path) -> Result<Arc<LiveCertificate>, TlsFileError> {
        let pair = |chain: &[CertificateDer<'static>]| LiveCertificate::new(chain.to_vec(), self.key.clone_key());
        pair(&self.chain).map_err(|source| {
            let path = path.to_owned();
            match source {
                rustls::Error::InconsistentKeys(_)
                    if self.chain[1..].iter().any(|one| pair(std::slice::from_ref(one)).is_ok()) =>
                {
                    TlsFileError::Order { path }
                }
                rustls::Error::InconsistentKeys(_) => TlsFileError::Pair { path },
                source => TlsFileError::Unusable { path, source },
            }
        })
    }
}

/// Whether a certificate is valid at a certain time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Validity {
    NotYet,
    Valid,
    Ended,
}

/// Judges the server's own certificate. One that cannot be read counts as valid: rustls decides.
fn validity(certificate: &LiveCertificate, now_s: u64) -> Validity {
    let now_s = i64::try_from(now_s).unwrap_or(i64::MAX);
    match certificate.facts() {
        Some(facts) if facts.ends_s <= now_s => Validity::Ended,
        Some(facts) if facts.since_s > now_s => Validity::NotYet,
        _ => Validity::Valid,
    }
}

impl CertificateFiles {
    pub fn open(certificate: &Path, private_key: &Path) -> Result<Self, TlsFileError> {
        let read = read(certificate, private_key)?;
        let live = read.paired(certificate)?;
        let hash = read.hash;
        let certificate = certificate.to_owned();
        let private_key = private_key.to_owned();
        Ok(Self { certificate, private_key, hash, live })
    }

    /// The certificate's file name, for operators.
    pub fn name(&self) -> String {
        let name = self.certificate.file_name().unwrap_or(self.certificate.as_os_str());
        name.to_string_lossy().into_owned()
    }

    pub fn live(&self) -> Arc<LiveCertificate> {
        self.live.clone()
    }

    /// Loads the files if they have changed. If they cannot be used, the current certificate stays.
    pub fn reload(&mut self) -> Result<bool, TlsFileError> {
        self.reload_at(unix_ms() / 1_000)
    }

    fn reload_at(&mut self, now_s: u64) -> Result<bool, TlsFileError> {
        let read = read(&self.certificate, &self.private_key)?;
        if read.hash == self.hash {
            return Ok(false);
        }
        let next = read.paired(&self.certificate)?;
        let path = || self.certificate.clone();
        match (validity(&next, now_s), validity(&self.live, now_s)) {
            (Validity::Ended, Validity::Valid) => return Err(TlsFileError::Ended { path: path() }),
            // It is taken as soon as it is valid.
            (Validity::NotYet, Validity::Valid) => return Err(TlsFileError::NotYetValid { path: path() }),
            _ => {}
        }
        let [mut hosts, kept] = [&self.live, &next].map(|it| it.facts().map(|it| it.hosts.clone()).unwrap_or_default());
        hosts.retain(|host| !kept.contains(host));
        // A move to another name is no mistake, so the certificate is used.
        if !hosts.is_empty() {
            tracing::warn!(target: "node::tls", event = "certificate_names_lost", path = %self.certificate.display(), names = hosts.join(", "), "the new certificate lacks these names: clients that use them will refuse it");
        }
        self.live.replace_with(&next);
        self.hash = read.hash;
        Ok(true)
    }

    /// The problem that an operator should solve, if there is one.
    fn trouble(&self, usable: bool, now_s: u64) -> Option<CertificateFault> {
        if !usable {
            return Some(CertificateFault::Unusable);
        }
        let left_s = self.live.ends_s()?.saturating_sub_unsigned(now_s);
        let days = u64::try_from(left_s).unwrap_or(0) / DAY_S;
        (days < EXPIRY_WARNING_DAYS).then_some(CertificateFault::Ends { days })
    }

    /// Checks the files as long as the node runs. Reports a problem when it appears, and every half hour as long as it
    /// lasts.
    pub async fn watch(mut self, report: impl Fn(CertificateFault)) {
        let mut clock = tokio::time::interval(CHECK_INTERVAL);
        let mut warned = false;
        let mut checks = 0;
        let mut last_trouble = None;
        loop {
            clock.tick().await;
            let path = self.certificate.clone();
            let result = tokio::task::spawn_blocking(move || (self.reload(), self)).await;
            let Ok((reloaded, files)) = result else { return };
            self = files;
            if reloaded.as_ref().is_err_and(TlsFileError::is_descriptor_shortage) {
                continue;
            }
            // If only one of the two files has been replaced yet, they do not match. The next check decides.
            let trouble = self.trouble(reloaded.is_ok() || !warned, unix_ms() / 1_000);
            if trouble != last_trouble || checks % CHECKS_PER_REMINDER == 0 {
                trouble.into_iter().for_each(&report);
            }
            checks += 1;
            last_trouble = trouble;
            match reloaded {
                Ok(true) => {
                    warned = false;
                    tracing::info!(target: "node::tls", event = "certificate_reloaded", path = %path.display(), "certificate reloaded");
                }
                Ok(false) => warned = false,
                // Logged once, not at every check.
                Err(error) if !std::mem::replace(&mut warned, true) => {
                    tracing::warn!(target: "node::tls", event = "certificate_not_reloaded", path = %path.display(), %error, "cannot reload the certificate: keeping the current one");
                }
                Err(_) => {}
            }
        }
    }
}

/// The certificate authorities that this node trusts, and their file.
pub struct AuthorityFile {
    path: PathBuf,
    live: Arc<LiveAuthorities>,
}

impl AuthorityFile {
    pub fn open(path: &Path) -> Result<Self, TlsFileError> {
        let live = LiveAuthorities::new(read_authorities(path)?)
            .map_err(|source| TlsFileError::Authorities { path: path.to_owned(), source })?;
        Ok(Self { path: path.to_owned(), live })
    }

    pub fn live(&self) -> Arc<LiveAuthorities> {
        self.live.clone()
    }

    /// Reloads the file whenever it changes, as long as the node runs.
    pub async fn watch(self) {
        let mut clock = tokio::time::interval(CHECK_INTERVAL);
        let mut warned = false;
        loop {
            clock.tick().await;
            let path = self.path.clone();
            let read = tokio::task::spawn_blocking(move || read_authorities(&path)).await;
            let Ok(read) = read else { return };
            let unusable = |source| TlsFileError::Authorities { path: self.path.clone(), source };
            match read.and_then(|now| self.live.replace(now).map_err(unusable)) {
                Ok(true) => {
                    tracing::info!(target: "node::tls", event = "authorities_reloaded", path = %self.path.display(), "CA certificates reloaded")
                }
                Ok(false) => warned = false,
                Err(error) if !error.is_descriptor_shortage() && !std::mem::replace(&mut warned, true) => {
                    tracing::warn!(target: "node::tls", event = "authorities_not_reloaded", path = %self.path.display(), %error, "cannot reload CA certificates: keeping the current ones");
                }
                Err(_) => {}
            }
        }
    }
}

fn read_authorities(path: &Path) -> Result<Vec<CertificateDer<'static>>, TlsFileError> {
    let wrong = |source| TlsFileError::Certificate { path: path.to_owned(), source };
    let text = read_pem(path).map_err(|error| wrong(pem::Error::Io(error)))?;
    let all: Vec<_> = CertificateDer::pem_slice_iter(text.as_bytes()).collect::<Result<_, _>>().map_err(wrong)?;
    if all.is_empty() { Err(wrong(pem::Error::NoItemsFound)) } else { Ok(all) }
}

fn read(certificate: &Path, private_key: &Path) -> Result<ReadCertificate, TlsFileError> {
    let bad_certificate = |source| TlsFileError::Certificate { path: certificate.to_owned(), source };
    let text = read_pem(certificate).map_err(|error| bad_certificate(pem::Error::Io(error)))?;
    let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    let chain = chain.map_err(bad_certificate)?;
    if chain.is_empty() {
        return Err(bad_certificate(pem::Error::NoItemsFound));
    }
    let bad_key = |source| TlsFileError::PrivateKey { path: private_key.to_owned(), source };
    let text = read_pem(private_key).map_err(|error| bad_key(pem::Error::Io(error)))?;
    if text.contains("-----BEGIN ENCRYPTED PRIVATE KEY-----") || text.contains("Proc-Type: 4,ENCRYPTED") {
        return Err(TlsFileError::Encrypted { path: private_key.to_owned() });
    }
    let key = PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(bad_key)?;
    let mut hash = blake3::Hasher::new();
    for certificate in &chain {
        hash.update(certificate);
    }
    hash.update(key.secret_der());
    let hash = hash.finalize();
    Ok(ReadCertificate { chain, key, hash })
}

/// TLS 1.3, and 1.2 if it is asked for. Resumption tickets do not survive a restart: clients then do a full handshake.
pub fn server_config(certificate: Arc<LiveCertificate>, tls12: bool) -> ServerConfig {
    let versions = [&rustls::version::TLS13, &rustls::version::TLS12];
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(if tls12 { &versions } else { &versions[..1] })
        .expect("the provider has both versions")
        .with_no_client_auth()
        .with_cert_resolver(certificate)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::certificates::{CertificateAuthority, PemPair};

    /// Writes `ca.pem`, and `node.pem` and `node.key` in a directory for each of two nodes.
    fn two_nodes(dir: &Path) {
        let authority = CertificateAuthority::new("c").unwrap();
        std::fs::write(dir.join("ca.pem"), &authority.pem).unwrap();
        for node in [1, 2] {
            let PemPair { certificate, private_key } = authority.node("c", node, [127, 0, 0, 1].into()).unwrap();
            let dir = dir.join(node.to_string());
            std::fs::create_dir(&dir).unwrap();
            std::fs::write(dir.join("node.pem"), certificate).unwrap();
            std::fs::write(dir.join("node.key"), private_key).unwrap();
        }
    }

    #[test]
    fn another_certificate_takes_the_place_of_the_first_and_what_does_not_fit_does_not() {
        let dir = tempfile::tempdir().unwrap();
        two_nodes(dir.path());
        let file = |node: u64, name: &str| dir.path().join(node.to_string()).join(name);
        let mut files = CertificateFiles::open(&file(1, "node.pem"), &file(1, "node.key")).unwrap();
        assert!(!files.reload().unwrap());
        std::fs::copy(file(2, "node.pem"), file(1, "node.pem")).unwrap();
        assert!(matches!(files.reload(), Err(TlsFileError::Pair { .. })), "the key is the old one's");
        std::fs::copy(file(2, "node.key"), file(1, "node.key")).unwrap();
        assert!(files.reload().unwrap() && !files.reload().unwrap());
        std::fs::write(file(1, "node.pem"), "nothing").unwrap();
        assert!(matches!(files.reload(), Err(TlsFileError::Certificate { .. })));
    }

    #[test]
    fn a_chain_is_whole_whatever_put_it_together() {
        let dir = tempfile::tempdir().unwrap();
        two_nodes(dir.path());
        let file = |name: &str| dir.path().join("1").join(name);
        let (leaf, above) = ["node.pem", "../ca.pem"].map(|name| std::fs::read_to_string(file(name)).unwrap()).into();
        let chain = format!("\u{feff}{}{}", leaf.trim_end(), above.replace('\n', "\r\n"));
        std::fs::write(file("node.pem"), chain).unwrap();
        assert_eq!(read(&file("node.pem"), &file("node.key")).unwrap().chain.len(), 2);
    }

    /// A server's certificate and the authority that signed it, valid in these years, and the server's key.
    fn made(years: std::ops::Range<i32>, key: &rcgen::KeyPair) -> [String; 2] {
        let above = rcgen::KeyPair::generate().unwrap();
        let authority = rcgen::CertificateParams::new(vec!["authority.example".to_owned()]).unwrap();
        let mut params = rcgen::CertificateParams::new(vec!["chat.example".to_owned()]).unwrap();
        params.not_before = rcgen::date_time_ymd(years.start, 1, 1);
        params.not_after = rcgen::date_time_ymd(years.end, 1, 1);
        let signed = authority.self_signed(&above).unwrap().pem();
        [params.signed_by(key, &rcgen::Issuer::new(authority, above)).unwrap().pem(), signed]
    }

    #[test]
    fn what_would_end_the_service_is_refused_with_its_reason_and_the_old_certificate_stays() {
        let dir = tempfile::tempdir().unwrap();
        let file = |name: &str| dir.path().join(name);
        let key = rcgen::KeyPair::generate().unwrap();
        std::fs::write(file("own.key"), key.serialize_pem()).unwrap();
        std::fs::write(file("own.pem"), made(2030..2031, &key)[0].clone()).unwrap();
        let mut files = CertificateFiles::open(&file("own.pem"), &file("own.key")).unwrap();
        let in_2030 = 1_900_000_000;
        let mut refused = |certificate: String| {
            std::fs::write(file("own.pem"), certificate).unwrap();
            files.reload_at(in_2030).unwrap_err().to_string()
        };
        let [next, above] = made(2030..2032, &key);
        let other = rcgen::KeyPair::generate().unwrap();
        assert!(refused(made(2030..2031, &other)[0].clone()).ends_with("they belong to different pairs"));
        assert!(refused(format!("{above}{next}")).contains("in the wrong order: the server's own comes first"));
        assert!(refused(made(2028..2029, &key)[0].clone()).ends_with("has expired"));
        assert!(refused(made(2031..2033, &key)[0].clone()).ends_with("is not valid yet"));
        std::fs::write(file("own.pem"), format!("{next}{above}").replace('\n', "\r\n")).unwrap();
        assert!(files.reload_at(in_2030).unwrap());
        let locked = "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n";
        std::fs::write(file("own.key"), locked).unwrap();
        assert!(files.reload_at(in_2030).unwrap_err().to_string().contains("protected by a passphrase"));
    }

    #[test]
    fn keys_are_read_in_each_form_that_openssl_writes() {
        use base64::Engine;
        let dir = tempfile::tempdir().unwrap();
        let file = |name: &str| dir.path().join(name);
        let text = |kind: &str, der: &[u8]| {
            let content = base64::engine::general_purpose::STANDARD.encode(der);
            format!("-----BEGIN {kind}-----\r\n{content}\r\n-----END {kind}-----\r\n")
        };
        // PKCS#8 wraps the older forms: what follows its header is SEC 1 or PKCS#1.
        for (algorithm, kind, start) in [
            (&rcgen::PKCS_ECDSA_P256_SHA256, "EC PRIVATE KEY", &[0x30, 0x6b, 2, 1, 1][..]),
            (&rcgen::PKCS_RSA_SHA256, "RSA PRIVATE KEY", &[0x30, 0x82][..]),
        ] {
            let key = rcgen::KeyPair::generate_for(algorithm).unwrap();
            let der = key.serialize_der();
            let inner = (4..der.len()).find(|at| der[*at..].starts_with(start)).unwrap();
            let mut older = der[inner..].to_vec();
            if kind.starts_with("EC") {
                // SEC 1 names the curve behind the secret.
                older.splice(39..39, *b"\xa0\x0a\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07");
                older[1] += 12;
            }
            std::fs::write(file("own.pem"), made(2030..2031, &key)[0].clone()).unwrap();
            for pem in [key.serialize_pem(), text(kind, &older)] {
                std::fs::write(file("own.key"), pem).unwrap();
                CertificateFiles::open(&file("own.pem"), &file("own.key")).unwrap();
            }
        }
    }

    #[test]
    fn a_certificate_that_ends_soon_is_told_and_one_that_has_years_is_not() {
        let dir = tempfile::tempdir().unwrap();
        let certificate = dir.path().join("node.pem");
        let private_key = dir.path().join("node.key");
        let mut params = rcgen::CertificateParams::new(vec!["chat.example".to_owned()]).unwrap();
        params.not_after = rcgen::date_time_ymd(2031, 3, 20);
        let key = rcgen::KeyPair::generate().unwrap();
        std::fs::write(&certificate, params.self_signed(&key).unwrap().pem()).unwrap();
        std::fs::write(&private_key, key.serialize_pem()).unwrap();
        let files = CertificateFiles::open(&certificate, &private_key).unwrap();
        let ends_s = 1_931_731_200;
        assert_eq!(files.live.ends_s(), Some(ends_s as i64));
        let before = |days| files.trouble(true, ends_s - days * DAY_S);
        assert_eq!((before(31), before(30), before(13)), (None, None, Some(CertificateFault::Ends { days: 13 })));
        assert_eq!(files.trouble(true, ends_s + 1), Some(CertificateFault::Ends { days: 0 }));
        assert_eq!(files.trouble(false, 0), Some(CertificateFault::Unusable));
    }
}
