//! What a certificate says: how long it is valid, and for which hosts.

use std::net::IpAddr;

use rustls_pki_types::CertificateDer;
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;
use x509_parser::prelude::FromDer;

/// What a certificate says.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificateFacts {
    /// It is valid between these times, in Unix seconds.
    pub since_s: i64,
    pub ends_s: i64,
    /// The common name of its subject. Empty if there is none.
    pub subject: String,
    /// The DNS names and IP addresses that it is valid for.
    pub hosts: Vec<String>,
    /// It may sign other certificates.
    pub is_authority: bool,
}

impl CertificateFacts {
    /// `None` if this is no certificate.
    pub fn read(certificate: &CertificateDer<'_>) -> Option<Self> {
        let (_, parsed) = X509Certificate::from_der(certificate).ok()?;
        let subject = parsed.subject().iter_common_name().next().and_then(|name| name.as_str().ok());
        let names = parsed.subject_alternative_name().ok().flatten();
        let host = |name: &GeneralName<'_>| match name {
            GeneralName::DNSName(name) => Some((*name).to_owned()),
            GeneralName::IPAddress(bytes) => address(bytes).map(|address| address.to_string()),
            _ => None,
        };
        Some(Self {
            since_s: parsed.validity().not_before.timestamp(),
            ends_s: parsed.validity().not_after.timestamp(),
            subject: subject.unwrap_or_default().to_owned(),
            hosts: names.iter().flat_map(|names| &names.value.general_names).filter_map(host).collect(),
            is_authority: parsed.is_ca(),
        })
    }
}

/// An IP address in a certificate: 4 or 16 bytes.
fn address(bytes: &[u8]) -> Option<IpAddr> {
    let four = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    four.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}
