//! `[acme]`: a certificate for clients that the node gets from a public authority by itself (RFC 8555).

use rustls_pki_types::DnsName;
use serde::{Deserialize, Deserializer};

use super::parse::Report;
use super::values::trimmed;

/// The name to certify, and the authority that does it. Without a name, no authority is asked.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AcmeSection {
    /// In small letters and without a last dot, as clients send it in a handshake.
    #[serde(default, deserialize_with = "dns_name")]
    pub name: String,
    /// A mail address for the authority. Empty if there is none.
    #[serde(default, deserialize_with = "trimmed")]
    pub contact: String,
    #[serde(deserialize_with = "trimmed")]
    pub directory: String,
}

fn dns_name<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    Ok(trimmed(deserializer)?.trim_end_matches('.').to_lowercase())
}

impl AcmeSection {
    pub(super) fn check(&self, has_tls: bool, report: &mut Report<'_>) {
        let name = &self.name;
        let message = match name.is_ascii() {
            true => format!("{name:?} is not one DNS name such as \"chat.example.org\""),
            false => format!("{name:?} must be written in Punycode, which begins with xn--"),
        };
        report.value("acme.name", DnsName::try_from(name.as_str()).is_ok(), message);
        let help = Some("a proxy that terminates TLS must obtain the certificate itself".to_owned());
        report.rule("acme.name", has_tls, "a certificate needs `tls = true` in [client]", help);
        let message = "must be an address that begins with https://";
        report.value("acme.directory", self.directory.starts_with("https://"), message);
        let message = format!("{:?} is not a mail address", self.contact);
        report.value("acme.contact", self.contact.is_empty() || self.contact.contains('@'), message);
    }
}
