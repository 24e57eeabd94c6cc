//! `campanile node listen`: moves a node to another address of its machine, from loopback to the network for example.
//! Its settings, its entry in the list of members and its certificate change together, or not at all. The node tells the
//! others where it is once it is started again.

use std::net::{IpAddr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};

use node_base::config::edit::ConfigText;
use node_base::config::{ConfigError, ConfigProblem, NodeConfig, SecretError};
use rustls::client::verify_server_name;
use rustls::server::ParsedCertificate;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, ServerName};
use security::text_files::read_text;

use super::renew::{RenewError, renew_for};
use super::{Addresses, InitError, check_host};
use crate::private_files::{InitWriteError, private_file, replace};

/// Where a node is to be reached from now on.
#[derive(Debug, Clone, Copy)]
pub struct ListenOptions {
    /// The address at which other nodes, clients and operators reach the node.
    pub host: IpAddr,
    /// The address that the listeners bind, if it is another one, as in a container whose ports are published.
    pub bind: Option<IpAddr>,
}

#[derive(Debug, thiserror::Error)]
pub enum ListenError {
    #[error(transparent)]
    Address(#[from] InitError),
    #[error("{address} is not an address of this machine")]
    NotHere { address: IpAddr, source: std::io::Error },
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error("{} would not be usable with the new address", path.display())]
    Unusable { path: PathBuf, problems: Vec<ConfigProblem> },
    /// The environment sets a listener, or the file has a form that is not recognised.
    #[error("changing the configuration file would not move the node: it would still listen on {address}")]
    Unchanged { address: SocketAddr },
    #[error("cannot use the node's keys")]
    Keys(#[from] SecretError),
    #[error(transparent)]
    Renew(#[from] RenewError),
    #[error(transparent)]
    Write(#[from] InitWriteError),
}

/// The node's addresses after the change.
#[derive(Debug, Clone)]
pub struct Listening {
    /// Where others reach it.
    pub addresses: Addresses,
    /// Where clients reached it before.
    pub clients_before: SocketAddr,
    /// False if everything was so already.
    pub changed: bool,
    /// Clients are served without TLS, which is possible on loopback addresses only. That listener stays.
    pub clients_stay: bool,
    /// The listener for clients has a certificate of its own, which was not replaced.
    pub separate_client_certificate: bool,
}

/// Moves the listeners, and keeps their ports.
pub fn listen(path: &Path, options: ListenOptions) -> Result<Listening, ListenError> {
    check_host(options.host)?;
    let bind = options.bind.unwrap_or(options.host);
    TcpListener::bind((bind, 0)).map_err(|source| ListenError::NotHere { address: bind, source })?;
    // A link, as in the node's directory, stays one.
    let path = &std::fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let config = NodeConfig::load(path)?;
    let old = read_text(path).map_err(|source| ConfigError::Read { path: path.clone(), source })?;
    let new = moved(&old, &config, options).map_err(|problems| unusable(path, problems))?;
    let changed = NodeConfig::read(&new, path).map_err(|error| match error {
        ConfigError::Invalid { path, problems } => ListenError::Unusable { path, problems },
        error => error.into(),
    })?;
    ensure_moved(&changed, bind)?;
    let is_certified = certificate_names(&config.peer.certificate, options.host);
    if new != old {
        replace(path, |path| private_file(path, &new))?;
    }
    if !is_certified && let Err(error) = certify(&changed, options.host) {
        // The node has not read the new text yet, unless it was started within this moment.
        replace(path, |path| private_file(path, &old))?;
        return Err(error);
    }
    let at = |listener: SocketAddr| SocketAddr::new(options.host, listener.port());
    let clients_stay = !config.client.tls;
    let client = if clients_stay { config.client.listen } else { at(config.client.listen) };
    Ok(Listening {
        addresses: Addresses { client, peer: at(config.peer.listen), admin: at(config.admin.listen) },
        clients_before: config.client.listen,
        changed: new != old || !is_certified,
        clients_stay,
        separate_client_certificate: config.client.certificate != config.peer.certificate,
    })
}

/// The text with the new addresses.
fn moved(text: &str, config: &NodeConfig, options: ListenOptions) -> Result<String, toml::de::Error> {
    let mut text = ConfigText::new(text.to_owned());
    let bind = options.bind.unwrap_or(options.host);
    let mut listeners = vec![("peer", config.peer.listen), ("admin", config.admin.listen)];
    if config.client.tls {
        listeners.push(("client", config.client.listen));
    }
    for (section, listener) in &listeners {
        text.set(section, "listen", SocketAddr::new(bind, listener.port()).to_string())?;
    }
    let members = &config.cluster.members;
    let Some((index, own)) = members.iter().enumerate().find(|(_, member)| member.id == config.node.id) else {
        return Ok(text.into_text());
    };
    let index = index.to_string();
    let client = own.client.as_ref().filter(|_| config.client.tls);
    for (key, known) in [("peer", Some(&own.peer)), ("client", client)] {
        // A name or a URL belongs to the operator, who chose it so that it can stay.
        if let Some(known) = known.and_then(|known| known.parse::<SocketAddr>().ok()) {
            let now = SocketAddr::new(options.host, known.port()).to_string();
            text.replace(&["cluster", "members", &index, key], now)?;
        }
    }
    Ok(text.into_text())
}

fn unusable(path: &Path, error: toml::de::Error) -> ListenError {
    let source = std::io::Error::other(error);
    ConfigError::Read { path: path.to_owned(), source }.into()
}

fn ensure_moved(config: &NodeConfig, bind: IpAddr) -> Result<(), ListenError> {
    let clients = Some(config.client.listen).filter(|_| config.client.tls);
    let mut listeners = clients.into_iter().chain([config.peer.listen, config.admin.listen]);
    match listeners.find(|listener| listener.ip() != bind) {
        Some(address) => Err(ListenError::Unchanged { address }),
        None => Ok(()),
    }
}

fn certify(config: &NodeConfig, host: IpAddr) -> Result<(), ListenError> {
    renew_for(config, &config.load_keys()?, host)?;
    Ok(())
}

/// Whether the certificate is valid for this address already.
fn certificate_names(certificate: &Path, host: IpAddr) -> bool {
    let Ok(certificate) = CertificateDer::from_pem_file(certificate) else { return false };
    ParsedCertificate::try_from(&certificate)
        .and_then(|parsed| verify_server_name(&parsed, &ServerName::IpAddress(host.into())))
        .is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::init::{InitOptions, create};

    /// Any address of 127.0.0.0/8 is one of a Linux machine.
    const OTHER: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(127, 0, 0, 9));

    fn to(host: IpAddr) -> ListenOptions {
        ListenOptions { host, bind: None }
    }

    #[test]
    fn a_node_moves_with_its_settings_and_certificate_and_once() {
        let dir = tempfile::tempdir().unwrap();
        let layout = create(&InitOptions::local(dir.path().join("cluster"), 1, 1, 7400)).unwrap().layout;
        let path = layout.config(1);
        let first = std::fs::read_to_string(&path).unwrap();
        let moved = listen(&path, to(OTHER)).unwrap();
        assert_eq!((moved.changed, moved.addresses.admin.to_string()), (true, "127.0.0.9:7413".to_owned()));
        let text = std::fs::read_to_string(&path).unwrap();
        assert_eq!(text, first.replace("127.0.0.1", "127.0.0.9"));
        let config = NodeConfig::load(&path).unwrap();
        assert_eq!(config.check_files(), []);
        assert!(certificate_names(&config.peer.certificate, OTHER));
        let certificate = std::fs::read(&config.peer.certificate).unwrap();
        assert!(!listen(&path, to(OTHER)).unwrap().changed);
        assert_eq!(std::fs::read(&config.peer.certificate).unwrap(), certificate, "a repetition changes nothing");
    }

    #[test]
    fn a_container_binds_all_addresses_and_is_reached_at_its_machines() {
        let dir = tempfile::tempdir().unwrap();
        let layout = create(&InitOptions::local(dir.path().join("cluster"), 1, 1, 7400)).unwrap().layout;
        let path = layout.config(1);
        let host = IpAddr::from([10, 0, 0, 1]);
        listen(&path, ListenOptions { host, bind: Some(IpAddr::from([0, 0, 0, 0])) }).unwrap();
        let config = NodeConfig::load(&path).unwrap();
        assert_eq!(config.client.listen.to_string(), "0.0.0.0:7411");
        let own = config.members().remove(0);
        assert_eq!((own.peer.as_str(), own.client.as_deref()), ("10.0.0.1:7412", Some("10.0.0.1:7411")));
        assert_eq!(config.admin_address(), "10.0.0.1:7413");
    }

    #[test]
    fn what_fails_leaves_everything_as_it_was() {
        let dir = tempfile::tempdir().unwrap();
        let layout = create(&InitOptions::local(dir.path().join("cluster"), 1, 1, 7400)).unwrap().layout;
        let path = layout.config(1);
        let first = std::fs::read_to_string(&path).unwrap();
        assert!(matches!(listen(&path, to([0, 0, 0, 0].into())), Err(ListenError::Address(_))));
        assert!(matches!(listen(&path, to([192, 0, 2, 1].into())), Err(ListenError::NotHere { .. })));
        // The authority's key was taken away from this node, as the manual allows.
        std::fs::remove_file(layout.node_dir(1).join("keys/ca.secret")).unwrap();
        assert!(matches!(listen(&path, to(OTHER)), Err(ListenError::Renew(RenewError::NoAuthority(_)))));
        assert_eq!(std::fs::read_to_string(&path).unwrap(), first);
    }

    #[test]
    fn clients_without_tls_stay_on_loopback() {
        let dir = tempfile::tempdir().unwrap();
        let local = InitOptions::local(dir.path().join("cluster"), 1, 1, 7400);
        let layout = create(&InitOptions { client_tls: false, ..local }).unwrap().layout;
        let moved = listen(&layout.config(1), to(OTHER)).unwrap();
        assert!(moved.clients_stay && moved.addresses.client.to_string() == "127.0.0.1:7411");
        assert_eq!(NodeConfig::load(&layout.config(1)).unwrap().peer.listen.to_string(), "127.0.0.9:7412");
    }
}
