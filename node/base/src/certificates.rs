//! The cluster's certificate authority, its nodes' certificates, and apps' signing keys.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use aws_lc_rs::signature::Ed25519KeyPair;
use chat::ids::{NodeId, peer_name};
use rcgen::{
    BasicConstraints, CertificateParams, CertificateSigningRequestParams, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, PKCS_ED25519, PublicKeyData, SanType,
};
use storage::NodeKey;
use time::{Duration, OffsetDateTime};

/// The context that the authority's key is sealed with.
pub const CA_KEY_CONTEXT: &str = "certificate authority key";

/// Lifetime of an authority. People import its certificate, so it stays for long.
const AUTHORITY_LIFETIME: Duration = Duration::days(3_650);
/// Lifetime of a node's certificate, which the node renews by itself. Apple's devices refuse certificates that are valid
/// for more than [`crate::tls::LONGEST_DAYS`], and other browsers may follow with less.
const NODE_LIFETIME: Duration = Duration::days(396);
/// Allowed difference between the clocks of the nodes and of the machine that made the certificates.
pub const CLOCK_SLACK: Duration = Duration::days(1);

/// A certificate authority that signs the nodes of one cluster and nothing else.
pub struct CertificateAuthority {
    issuer: Issuer<'static, KeyPair>,
    pub pem: String,
}

/// Reasons why a node cannot sign certificates.
#[derive(Debug, thiserror::Error)]
pub enum AuthorityError {
    #[error("cannot read the CA key ({0}); see [keys] ca_key")]
    NoKey(String),
    #[error("the CA key is not UTF-8")]
    NoText,
    #[error("{}: {source}", path.display())]
    Certificate { path: PathBuf, source: std::io::Error },
    #[error("the CA key is invalid: {0}")]
    Unusable(#[source] rcgen::Error),
}

/// A certificate and its key, as PEM texts.
pub struct PemPair {
    pub certificate: String,
    pub private_key: String,
}

impl CertificateAuthority {
    pub fn new(cluster: &str) -> Result<Self, rcgen::Error> {
        let now = OffsetDateTime::now_utc();
        let mut params = validity(now - CLOCK_SLACK, AUTHORITY_LIFETIME);
        let key = generate_key()?;
        // The name is unique: a program that trusts two authorities of the same name may choose the wrong one as the
        // issuer. The limit is 64 characters.
        let suffix =
            key.public_key_raw().iter().rev().take(4).fold(String::new(), |suffix, byte| format!("{suffix}{byte:02x}"));
        params.distinguished_name = rcgen::DistinguishedName::new();
        params.distinguished_name.push(DnType::CommonName, format!("Campanile cluster {cluster} {suffix}"));
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let pem = params.self_signed(&key)?.pem();
        Ok(Self { issuer: Issuer::new(params, key), pem })
    }

    /// Loads an authority from its certificate and its key.
    pub fn load(pem: &str, private_key: &str) -> Result<Self, rcgen::Error> {
        let issuer = Issuer::from_ca_cert_pem(pem, KeyPair::from_pem(private_key)?)?;
        Ok(Self { issuer, pem: pem.to_owned() })
    }

    /// Loads an authority from the certificate in the file `ca` and the key in `ca_key`, which is sealed with the
    /// node's key.
    pub fn open(node_key: &NodeKey, ca_key: &Path, ca: &Path) -> Result<Self, AuthorityError> {
        let key =
            node_key.load_secret(ca_key, CA_KEY_CONTEXT).map_err(|error| AuthorityError::NoKey(error.to_string()))?;
        let key = str::from_utf8(&key).map_err(|_| AuthorityError::NoText)?;
        let read = std::fs::read_to_string(ca);
        let pem = read.map_err(|source| AuthorityError::Certificate { path: ca.to_owned(), source })?;
        Self::load(&pem, key).map_err(AuthorityError::Unusable)
    }

    pub fn private_key(&self) -> String {
        self.issuer.key().serialize_pem()
    }

    /// One certificate for all of a node's listeners: its peer name for other nodes, `localhost` and its
    /// address for clients and operators.
    pub fn node(&self, cluster: &str, node: NodeId, host: IpAddr) -> Result<PemPair, rcgen::Error> {
        self.node_after(cluster, node, &[host.to_string()], OffsetDateTime::UNIX_EPOCH)
    }

    /// Like `node`, but valid only after `before`. Of a node's certificates the newest counts, also if the clock of
    /// this machine is wrong. `hosts` are IP addresses and DNS names.
    pub fn node_after(
        &self,
        cluster: &str,
        node: NodeId,
        hosts: &[String],
        before: OffsetDateTime,
    ) -> Result<PemPair, rcgen::Error> {
        let key = generate_key()?;
        let certificate = self.certify(cluster, node, hosts, &key, before)?;
        Ok(PemPair { certificate, private_key: key.serialize_pem() })
    }

    /// Signs a node's certificate for a key that only the node has. Everything else in the request is ignored.
    pub fn sign(&self, cluster: &str, node: NodeId, host: IpAddr, request_pem: &str) -> Result<String, rcgen::Error> {
        self.sign_after(cluster, node, &[host.to_string()], request_pem, OffsetDateTime::UNIX_EPOCH)
    }

    /// Like `sign`, but valid only after `before`, and for these hosts.
    pub fn sign_after(
        &self,
        cluster: &str,
        node: NodeId,
        hosts: &[String],
        request_pem: &str,
        before: OffsetDateTime,
    ) -> Result<String, rcgen::Error> {
        let request = CertificateSigningRequestParams::from_pem(request_pem)?;
        self.certify(cluster, node, hosts, &request.public_key, before)
    }

    fn certify(
        &self,
        cluster: &str,
        node: NodeId,
        hosts: &[String],
        key: &impl PublicKeyData,
        before: OffsetDateTime,
    ) -> Result<String, rcgen::Error> {
        let since = (OffsetDateTime::now_utc() - CLOCK_SLACK).max(before + Duration::SECOND);
        let mut params = validity(since, NODE_LIFETIME + CLOCK_SLACK);
        params.distinguished_name = rcgen::DistinguishedName::new();
        params.distinguished_name.push(DnType::CommonName, node_subject(node));
        let loopback = IpAddr::from([127, 0, 0, 1]).to_string();
        let mut names = vec![peer_name(cluster, node), "localhost".to_owned()];
        for host in hosts.iter().chain([&loopback]) {
            if !names.contains(host) {
                names.push(host.clone());
            }
        }
        params.subject_alt_names = names.iter().map(|name| host_name(name)).collect::<Result<_, _>>()?;
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        Ok(params.signed_by(key, &self.issuer)?.pem())
    }
}

/// Makes a certificate signing request with the node's own key.
pub fn request(private_key: &str) -> Result<String, rcgen::Error> {
    CertificateParams::default().serialize_request(&KeyPair::from_pem(private_key)?)?.pem()
}

/// Generates a node's private key.
pub fn node_key() -> Result<String, rcgen::Error> {
    Ok(generate_key()?.serialize_pem())
}

/// The hash of the public key in a request.
pub fn public_key_hash(request_pem: &str) -> Result<[u8; 32], rcgen::Error> {
    let request = CertificateSigningRequestParams::from_pem(request_pem)?;
    Ok(*blake3::hash(request.public_key.der_bytes()).as_bytes())
}

/// The subject of a node's certificate. Certificates of other authorities have other ones.
pub fn node_subject(node: NodeId) -> String {
    format!("Campanile node {node}")
}

/// An IP address or a DNS name.
fn host_name(host: &str) -> Result<SanType, rcgen::Error> {
    match host.parse() {
        Ok(address) => Ok(SanType::IpAddress(address)),
        Err(_) => Ok(SanType::DnsName(host.try_into()?)),
    }
}

fn validity(since: OffsetDateTime, lifetime: Duration) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.not_before = since;
    params.not_after = since + lifetime;
    params
}

/// An Ed25519 key for an app's user tokens: private (PKCS#8) and public, both PEM.
pub struct AppKey {
    pub private: String,
    pub public: String,
}

pub fn app_key() -> Result<AppKey, rcgen::Error> {
    // PKCS#8 version 1: OpenSSL, Node and Python read no other version, and the backends of apps sign with them.
    let pkcs8 = Ed25519KeyPair::generate().and_then(|pair| pair.to_pkcs8v1());
    let pkcs8 = pkcs8.map_err(|_| rcgen::Error::RingUnspecified)?;
    let key = KeyPair::from_pkcs8_der_and_sign_algo(&pkcs8.as_ref().into(), &PKCS_ED25519)?;
    Ok(AppKey { private: key.serialize_pem(), public: key.public_key_pem() })
}

/// The curve is named, because rcgen's default is P-384, whose handshakes cost several times as much.
pub fn generate_key() -> Result<KeyPair, rcgen::Error> {
    KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use cluster::CertificateFacts;
    use rustls::RootCertStore;
    use rustls::client::WebPkiServerVerifier;
    use rustls::client::danger::ServerCertVerifier;
    use rustls_pki_types::pem::PemObject;
    use rustls_pki_types::{CertificateDer, ServerName, UnixTime};

    use super::*;

    const CLUSTER: &str = "0190c0de-0000-7000-8000-000000000001";

    #[test]
    fn a_node_is_known_by_its_peer_name_and_addresses_and_only_under_its_own_authority() {
        let own = CertificateAuthority::new(CLUSTER).unwrap();
        let other = CertificateAuthority::new(CLUSTER).unwrap();
        let node = own.node(CLUSTER, 2, IpAddr::from([10, 0, 0, 2])).unwrap();
        let certificate = CertificateDer::from_pem_slice(node.certificate.as_bytes()).unwrap();
        let accepts = |authority: &CertificateAuthority, name: &str| {
            let mut roots = RootCertStore::empty();
            roots.add(CertificateDer::from_pem_slice(authority.pem.as_bytes()).unwrap()).unwrap();
            let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
            let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider).build().unwrap();
            let name = ServerName::try_from(name.to_owned()).unwrap();
            verifier.verify_server_cert(&certificate, &[], &name, &[], UnixTime::now()).is_ok()
        };
        for name in [peer_name(CLUSTER, 2).as_str(), "localhost", "127.0.0.1", "10.0.0.2"] {
            assert!(accepts(&own, name), "{name}");
        }
        assert!(!accepts(&own, &peer_name(CLUSTER, 1)));
        assert!(!accepts(&own, "example.com"));
        assert!(!accepts(&other, "localhost"));
    }

    #[test]
    fn apples_devices_take_a_nodes_certificate_and_the_authority_lasts() {
        let authority = CertificateAuthority::new(CLUSTER).unwrap();
        let facts =
            |pem: &str| CertificateFacts::read(&CertificateDer::from_pem_slice(pem.as_bytes()).unwrap()).unwrap();
        let days = |facts: &CertificateFacts| (facts.ends_s - facts.since_s) / (24 * 3_600);
        let hosts = ["chat.example.org", "2001:db8::7"].map(str::to_owned);
        let earlier = OffsetDateTime::now_utc() + Duration::days(3);
        let node = facts(&authority.node_after(CLUSTER, 1, &hosts, earlier).unwrap().certificate);
        assert!(days(&node) < crate::tls::LONGEST_DAYS.cast_signed());
        assert!(node.since_s > earlier.unix_timestamp(), "the newest counts");
        assert_eq!(node.hosts[1..], ["localhost", "chat.example.org", "2001:db8::7", "127.0.0.1"]);
        let above = facts(&authority.pem);
        assert!(above.is_authority && days(&above) > 3_600);
    }

    #[test]
    fn a_loaded_authority_signs_requests_for_the_key_they_are_made_with() {
        let made = CertificateAuthority::new(CLUSTER).unwrap();
        let loaded = CertificateAuthority::load(&made.pem, &made.private_key()).unwrap();
        let request = request(&node_key().unwrap()).unwrap();
        let pem = loaded.sign(CLUSTER, 4, IpAddr::from([127, 0, 0, 1]), &request).unwrap();
        let certificate = CertificateDer::from_pem_slice(pem.as_bytes()).unwrap();
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_slice(made.pem.as_bytes()).unwrap()).unwrap();
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider).build().unwrap();
        let name = ServerName::try_from(peer_name(CLUSTER, 4)).unwrap();
        verifier.verify_server_cert(&certificate, &[], &name, &[], UnixTime::now()).unwrap();
        assert_ne!(
            public_key_hash(&request).unwrap(),
            public_key_hash(&self::request(&node_key().unwrap()).unwrap()).unwrap()
        );
        assert!(loaded.sign(CLUSTER, 4, IpAddr::from([127, 0, 0, 1]), "no request").is_err());
    }

    #[test]
    fn tokens_signed_with_an_apps_key_verify_with_its_public_key() {
        use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey, Header, Validation};
        let key = app_key().unwrap();
        let claims = serde_json::json!({ "sub": "alice", "aud": "main", "exp": 4_000_000_000u64 });
        let signer = EncodingKey::from_ed_pem(key.private.as_bytes()).unwrap();
        let token = jsonwebtoken::encode(&Header::new(Algorithm::EdDSA), &claims, &signer).unwrap();
        let mut validation = Validation::new(Algorithm::EdDSA);
        validation.set_audience(&["main"]);
        let verify = |public: &str| {
            let key = DecodingKey::from_ed_pem(public.as_bytes()).unwrap();
            jsonwebtoken::decode::<serde_json::Value>(&token, &key, &validation).is_ok()
        };
        assert!(verify(&key.public));
        assert!(!verify(&app_key().unwrap().public));
    }
}
