//! Replaces a node's certificate and key. A running node loads the new ones by itself.

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use actix_web::http::Uri;
use node_base::certificates::{AuthorityError, CertificateAuthority};
use node_base::config::{NodeConfig, NodeKeys};
use node_base::tls::CertificateFiles;
use rustls_pki_types::ServerName;
use time::OffsetDateTime;

use crate::private_files::{InitWriteError, private_file, public_file, replace};
use crate::renewal::is_early;

#[derive(Debug, thiserror::Error)]
pub enum RenewError {
    #[error("this node cannot sign its own certificate")]
    NoAuthority(#[source] AuthorityError),
    #[error("cannot make a certificate")]
    Certificate(#[from] rcgen::Error),
    #[error(transparent)]
    Write(#[from] InitWriteError),
}

/// The files that were replaced.
#[derive(Debug)]
pub struct Renewed {
    pub certificate: PathBuf,
    pub private_key: PathBuf,
    /// The listener for clients has a certificate of its own, which was not replaced.
    pub separate_client_certificate: bool,
}

pub fn renew(config: &NodeConfig, keys: &NodeKeys) -> Result<Renewed, RenewError> {
    renew_for_hosts(config, keys, &hosts(config))
}

/// The new certificate is also valid for `host`.
pub fn renew_for(config: &NodeConfig, keys: &NodeKeys, host: IpAddr) -> Result<Renewed, RenewError> {
    let hosts: Vec<String> = [host.to_string()].into_iter().chain(client_names(config)).collect();
    renew_for_hosts(config, keys, &hosts)
}

/// The new certificate is valid for these addresses and names, besides those that every node has.
pub fn renew_for_hosts(config: &NodeConfig, keys: &NodeKeys, hosts: &[String]) -> Result<Renewed, RenewError> {
    let authority = CertificateAuthority::open(&keys.node, &config.keys.ca_key, &config.peer.ca);
    let authority = authority.map_err(RenewError::NoAuthority)?;
    let pair = authority.node_after(&config.cluster.id, config.node.id, hosts, from_unix(current_since_s(config)))?;
    install(config, &pair.private_key, &pair.certificate)
}

/// The time from which the node's certificate is valid, in Unix seconds. 0 for one that cannot be read, or that
/// was made while a clock was far ahead.
pub fn current_since_s(config: &NodeConfig) -> u64 {
    let current = CertificateFiles::open(&config.peer.certificate, &config.peer.private_key);
    let since_s = current.map_or(0, |files| files.live().since_s());
    if is_early(since_s.cast_signed(), OffsetDateTime::now_utc().unix_timestamp()) { 0 } else { since_s }
}

pub fn from_unix(seconds: u64) -> OffsetDateTime {
    let time = OffsetDateTime::from_unix_timestamp(seconds.try_into().unwrap_or(0));
    time.unwrap_or(OffsetDateTime::UNIX_EPOCH)
}

/// Puts a new certificate and its key in the place of the present ones.
pub fn install(config: &NodeConfig, key_pem: &str, certificate_pem: &str) -> Result<Renewed, RenewError> {
    let certificate = config.peer.certificate.clone();
    let private_key = config.peer.private_key.clone();
    // A node that checks the files between the two steps sees a pair that does not match, and checks again.
    replace(&private_key, |path| private_file(path, key_pem))?;
    replace(&certificate, |path| public_file(path, certificate_pem))?;
    let separate_client_certificate = config.client.certificate != certificate;
    Ok(Renewed { certificate, private_key, separate_client_certificate })
}

/// Renews the certificate of the node in this process.
pub fn renew_running(config: &NodeConfig) -> anyhow::Result<()> {
    renew(config, &config.load_keys()?)?;
    Ok(())
}

/// The addresses and names at which clients and operators reach the node.
pub fn hosts(config: &NodeConfig) -> Vec<String> {
    let mut hosts = vec![host(config).to_string()];
    for name in client_names(config) {
        if !hosts.contains(&name) {
            hosts.push(name);
        }
    }
    hosts
}

/// The names that clients are told: those of `url`, and of the node's own entry in `members`.
fn client_names(config: &NodeConfig) -> Vec<String> {
    let own = config.members().into_iter().find(|member| member.id == config.node.id);
    let listed = own.and_then(|own| own.client).map(|address| format!("wss://{address}"));
    let host = |url: String| {
        let host = url.parse::<Uri>().ok()?.host()?.trim_matches(['[', ']']).to_ascii_lowercase();
        ServerName::try_from(host.as_str()).is_ok().then_some(host)
    };
    config.client.url.clone().into_iter().chain(listed).filter_map(host).collect()
}

/// The address at which clients and operators reach the node.
fn host(config: &NodeConfig) -> IpAddr {
    let address =
        config.members().iter().find(|member| member.id == config.node.id).and_then(|own| own.peer.parse().ok());
    let address = address.map(|peer: SocketAddr| peer.ip());
    let listens = [config.client.listen.ip(), config.peer.listen.ip()];
    let known = listens.into_iter().chain(address).find(|ip| !ip.is_unspecified());
    known.unwrap_or(config.client.listen.ip())
}

#[cfg(test)]
mod tests {
    use super::*;
    use node_base::config::MemberSection;

    #[test]
    fn a_certificate_is_for_the_address_and_for_the_name_that_clients_are_told() {
        let mut config = NodeConfig::default();
        config.client.listen = "10.0.0.1:7411".parse().unwrap();
        assert_eq!(hosts(&config), ["10.0.0.1"]);
        for (url, name) in [("wss://Chat.Example.org", "chat.example.org"), ("wss://[2001:db8::1]:7411", "2001:db8::1")]
        {
            config.client.url = Some(url.to_owned());
            assert_eq!(hosts(&config), ["10.0.0.1", name]);
        }
        let client = Some("chat-1.example.org:7411".to_owned());
        config.cluster.members = vec![MemberSection { id: config.node.id, peer: "10.0.0.1:7412".to_owned(), client }];
        assert_eq!(hosts(&config), ["10.0.0.1", "2001:db8::1", "chat-1.example.org"]);
    }
}
