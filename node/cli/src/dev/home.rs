//! The directory of a development node, and the node's configuration. The cluster has its own directory in it:
//!
//! ```text
//! DIR/cluster  api.key  lock  .gitignore
//! ```

use std::fs::{DirBuilder, File, TryLockError};
use std::io::{self, Write};
use std::net::{IpAddr, SocketAddr};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use zeroize::Zeroizing;

use super::network::{DevAddresses, Unavailable, network_address};
use super::{NODE, PORT, failure};
use crate::shared::files::read_secret;
use crate::{Code, CommandFailure, Exit};
use node_base::config::NodeConfig;
use node_base::quoting::shell_quoted;
use node_control::init::{self, ClusterLayout, InitOptions, MAIN_APP};
use node_control::local::LocalCluster;

/// More than one, so that apps meet the same conditions as in production.
const SHARDS: u16 = 2;
/// With this base, the node's client port is [`PORT`].
const BASE_PORT: u16 = PORT - 11;
/// A node whose parent process was killed ends within this time.
const PREVIOUS_NODE_TIMEOUT: Duration = Duration::from_secs(10);
const POLL: Duration = Duration::from_millis(50);
/// Stands in the configuration above the settings that each start replaces.
const SET_BY_OPTIONS: &str =
    "# Each start of `campanile dev` sets the addresses, tls and local_pages: use --host, --port and --tls.";

/// A development node, ready to start.
pub(super) struct DevNode {
    pub(super) cluster: LocalCluster,
    pub(super) addresses: DevAddresses,
    /// The configuration had another address for clients, from the last start or from the user.
    pub(super) has_moved: bool,
}

pub(super) struct DevHome {
    dir: PathBuf,
    /// The user named the directory, so suggested commands must name it, too.
    is_named: bool,
}

impl DevHome {
    pub(super) fn of(named: Option<&Path>) -> Result<Self, CommandFailure> {
        let var = |name| std::env::var_os(name).map(PathBuf::from);
        let dir = match named {
            Some(dir) => std::path::absolute(dir).ok(),
            None => default_dir(var("XDG_DATA_HOME"), var("HOME")),
        };
        let no_home = || CommandFailure::new(Code::Argument, Exit::Usage, "cannot find your home directory");
        let dir = dir.ok_or_else(|| no_home().next("campanile dev --dir DIR"))?;
        Ok(Self { dir, is_named: named.is_some() })
    }

    pub(super) fn dir(&self) -> &Path {
        &self.dir
    }

    pub(super) fn layout(&self) -> ClusterLayout {
        ClusterLayout::new(self.dir.join("cluster"))
    }

    /// File with the API key, because the service shows the key only once.
    pub(super) fn api_key(&self) -> PathBuf {
        self.dir.join("api.key")
    }

    /// The key that signs user tokens.
    pub(super) fn token_key(&self) -> Result<Zeroizing<String>, CommandFailure> {
        let file = self.layout().app_key(MAIN_APP);
        if !file.exists() {
            let message = format!("{} has no development node yet", self.dir.display());
            return Err(CommandFailure::new(Code::Dev, Exit::Failed, message).next(self.command("")));
        }
        read_secret(&file)
    }

    /// The command `campanile dev` for this directory, with further arguments.
    pub(super) fn command(&self, more: &str) -> String {
        let dir = if self.is_named { format!(" --dir {}", shell_quoted(self.dir.display())) } else { String::new() };
        format!("campanile dev{dir}{more}")
    }

    /// Creates the directory if necessary, and locks it until the returned file is dropped.
    pub(super) fn claim(&self) -> Result<File, CommandFailure> {
        let dir = self.dir.display();
        if !self.layout().dir().exists() && !self.dir.join("lock").exists() && !is_free(&self.dir) {
            let message = format!("{dir} holds other files");
            let own = format!("campanile dev --dir {}", shell_quoted(self.dir.join(".campanile").display()));
            return Err(CommandFailure::new(Code::DirectoryExists, Exit::Failed, message).next(own));
        }
        let made = DirBuilder::new().recursive(true).mode(0o700).create(&self.dir);
        // The directory may be inside a project, and it has keys: git must ignore it.
        let lock = made
            .and_then(|()| std::fs::write(self.dir.join(".gitignore"), "*\n"))
            .and_then(|()| File::create(self.dir.join("lock")))
            .map_err(|error| self.unusable(&error))?;
        match lock.try_lock() {
            Ok(()) => Ok(lock),
            Err(TryLockError::Error(error)) => Err(self.unusable(&error)),
            Err(TryLockError::WouldBlock) => {
                let message = format!("campanile dev is already running with the data in {dir}");
                let other = format!("to run another one: campanile dev --dir DIR --port {}", PORT + 100);
                Err(CommandFailure::new(Code::Dev, Exit::Failed, message).next(other))
            }
        }
    }

    /// Opens the node or creates it, with this address for clients.
    pub(super) async fn open(&self, host: IpAddr, port: u16, tls: bool) -> Result<DevNode, CommandFailure> {
        let layout = self.layout();
        let is_new = layout.nodes().is_empty();
        // The user may have written an address that is not allowed. It is replaced below.
        if !is_new && let Ok(previous) = LocalCluster::open(layout.dir()) {
            wait_for_previous_node(&previous).await;
        }
        let port = match port {
            0 => LocalCluster::free_port(1).map_err(|error| failure(&error))? + 11,
            port => port,
        };
        let addresses = DevAddresses::new(host, port).map_err(|unavailable| self.unavailable(port, &unavailable))?;
        if is_new {
            init::create(&InitOptions::local(layout.dir(), 1, SHARDS, BASE_PORT))
                .map_err(|error| self.unusable(&error))?;
        }
        let file = layout.config(NODE);
        let text = std::fs::read_to_string(&file).map_err(|error| self.unusable(&error))?;
        let updated = with_addresses(&text, &addresses, tls);
        if updated != text {
            replace(&file, &updated).map_err(|error| self.unusable(&error))?;
        }
        let cluster = LocalCluster::open(layout.dir()).map_err(|error| failure(&error))?;
        let ip = addresses.clients.ip();
        if tls && !ip.is_loopback() {
            self.certify(cluster.config(NODE).map_err(|error| failure(&error))?, ip)?;
        }
        let listens = format!("listen = \"{}\"", addresses.node.client);
        Ok(DevNode { cluster, addresses, has_moved: !is_new && !text.lines().any(|line| line.trim() == listens) })
    }

    /// Makes a certificate that is also valid for this address of the machine.
    fn certify(&self, config: &NodeConfig, ip: IpAddr) -> Result<(), CommandFailure> {
        let keys = config.load_keys().map_err(|error| self.unusable(&error))?;
        init::renew_for(config, &keys, ip).map(drop).map_err(|error| self.unusable(&error))
    }

    /// Explains why the node cannot use one of its addresses. `wanted` is the port for clients.
    fn unavailable(&self, wanted: u16, Unavailable { address, error }: &Unavailable) -> CommandFailure {
        if error.kind() == io::ErrorKind::AddrNotAvailable {
            return self.foreign(*address);
        }
        let port = address.port();
        let message = match error.kind() {
            io::ErrorKind::AddrInUse => format!("port {port} is taken by another program"),
            _ => format!("cannot listen on port {port}"),
        };
        let mut failure = CommandFailure::new(Code::Dev, Exit::Failed, message);
        if port != wanted {
            failure =
                failure.detail(format_args!("the node uses {wanted} for clients, and the two after it for itself"));
        }
        if error.kind() != io::ErrorKind::AddrInUse {
            failure = failure.because(error);
        }
        let other = wanted.checked_add(100).filter(|port| *port < u16::MAX - 2).unwrap_or(PORT);
        failure.next(self.command(&format!(" --port {other}")))
    }

    fn foreign(&self, address: SocketAddr) -> CommandFailure {
        let message = format!("{} is not an address of this machine", address.ip());
        let failure = CommandFailure::new(Code::Argument, Exit::Usage, message);
        let failure = match network_address() {
            Some(own) => failure.detail(format_args!("its address on the network is {own}")),
            None => failure,
        };
        failure.next(self.command(" --host 0.0.0.0"))
    }

    fn unusable(&self, error: &dyn std::error::Error) -> CommandFailure {
        let message = format!("cannot store data in {}", self.dir.display());
        CommandFailure::new(Code::Dev, Exit::Failed, message).because(error).next("campanile dev --dir DIR")
    }
}

/// The usual directory for user data (XDG Base Directory Specification: relative paths are ignored).
fn default_dir(data_home: Option<PathBuf>, home: Option<PathBuf>) -> Option<PathBuf> {
    let data = data_home.filter(|dir| dir.is_absolute());
    let data = data.or_else(|| home.filter(|dir| dir.is_absolute()).map(|home| home.join(".local/share")))?;
    Some(data.join("campanile/dev"))
}

/// Returns true if the directory is absent or empty.
fn is_free(dir: &Path) -> bool {
    std::fs::read_dir(dir).map_or(true, |mut entries| entries.next().is_none())
}

/// After `campanile dev` was killed, its node keeps running for a moment. Waits until it has released its ports and
/// data.
async fn wait_for_previous_node(cluster: &LocalCluster) {
    let started = Instant::now();
    while started.elapsed() < PREVIOUS_NODE_TIMEOUT
        && let Ok(admin) = cluster.admin(NODE)
        && admin.ready().await.is_ok()
    {
        tokio::time::sleep(POLL).await;
    }
}

/// Sets the node's addresses in the configuration, and keeps all other changes of the user.
fn with_addresses(text: &str, DevAddresses { node: at, clients, .. }: &DevAddresses, tls: bool) -> String {
    let mut section = "";
    let mut out = String::with_capacity(text.len());
    for line in text.lines() {
        if line.starts_with('[') {
            section = line.trim_end();
        }
        let key = line.split('=').next().unwrap_or_default().trim();
        let line = match (section, key) {
            // Development servers may use any port.
            ("[client]", "listen") => {
                format!("{SET_BY_OPTIONS}\nlisten = \"{}\"\ntls = {tls}\nlocal_pages = true\n", at.client)
            }
            _ if line == SET_BY_OPTIONS => String::new(),
            ("[client]", "tls" | "local_pages") => String::new(),
            ("[peer]", "listen") => format!("listen = \"{}\"\n", at.peer),
            ("[admin]", "listen") => format!("listen = \"{}\"\n", at.admin),
            ("[cluster]", "{ id") => {
                format!("    {{ id = {NODE}, peer = \"{}\", client = \"{clients}\" }},\n", at.peer)
            }
            _ => format!("{line}\n"),
        };
        out.push_str(&line);
    }
    if !text.lines().any(|line| line.starts_with("[notify")) {
        out.push_str("\n# Webhooks to programs on this machine.\n[notify]\nprivate = [\"127.0.0.0/8\", \"::1/128\"]\n");
    }
    out
}

/// Replaces a file atomically. Only its owner can read it.
fn replace(file: &Path, text: &str) -> io::Result<()> {
    let mut new = tempfile::NamedTempFile::new_in(file.parent().unwrap_or(Path::new(".")))?;
    new.write_all(text.as_bytes())?;
    new.persist(file).map(drop).map_err(|error| error.error)
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, TcpListener};

    use node_control::init::Addresses;

    use super::*;

    fn local(port: u16) -> DevAddresses {
        let node = Addresses::from(Ipv4Addr::LOCALHOST.into(), port - 1).unwrap();
        DevAddresses { node, clients: node.client, network: None }
    }

    #[test]
    fn data_is_kept_where_people_keep_data() {
        let path = |text: &str| Some(PathBuf::from(text));
        assert_eq!(default_dir(None, path("/people/ann")), path("/people/ann/.local/share/campanile/dev"));
        assert_eq!(default_dir(path("/data"), path("/people/ann")), path("/data/campanile/dev"));
        assert_eq!(default_dir(path("data"), path("/people/ann")), path("/people/ann/.local/share/campanile/dev"));
        assert_eq!(default_dir(None, None), None);
    }

    #[test]
    fn a_node_moves_to_other_ports_and_to_tls_and_back() {
        let dir = tempfile::tempdir().unwrap();
        let layout = ClusterLayout::new(dir.path().join("cluster"));
        init::create(&InitOptions::local(layout.dir(), 1, 1, BASE_PORT)).unwrap();
        let file = layout.config(NODE);
        let made = std::fs::read_to_string(&file).unwrap();
        let moved = with_addresses(&made, &local(8_001), false);
        replace(&file, &moved).unwrap();
        let config = NodeConfig::load(&file).unwrap();
        let at = local(8_001).node;
        assert_eq!((config.client.listen, config.client.tls), (at.client, false));
        assert_eq!((config.peer.listen, config.admin.listen), (at.peer, at.admin));
        assert_eq!(config.notify.private.len(), 2, "webhooks reach programs on this machine");
        assert_eq!(config.members()[0].client.as_deref(), Some("127.0.0.1:8001"));
        assert_eq!(with_addresses(&moved, &local(8_001), false), moved);
        let back = with_addresses(&moved, &local(PORT), true);
        assert_eq!(back, with_addresses(&made, &local(PORT), true));
        assert!(back.contains(&format!("client = \"127.0.0.1:{PORT}\"")) && back.contains("tls = true"), "{back}");

        // Others connect to the address on the network, and the node stays on this machine.
        let open = DevAddresses { clients: "192.0.2.5:8001".parse().unwrap(), ..local(8_001) };
        replace(&file, &with_addresses(&back, &open, false)).unwrap();
        let config = NodeConfig::load(&file).unwrap();
        assert_eq!((config.client.listen, config.client.local_pages), (at.client, true));
        assert_eq!(config.members()[0].client.as_deref(), Some("192.0.2.5:8001"));
    }

    #[test]
    fn a_directory_with_other_files_is_left_alone() {
        let dir = tempfile::tempdir().unwrap();
        let home = DevHome::of(Some(dir.path())).unwrap();
        std::fs::write(dir.path().join("package.json"), "{}").unwrap();
        let refused = home.claim().unwrap_err().to_string();
        assert!(refused.contains("holds other files") && refused.contains("/.campanile"), "{refused}");
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_directory_is_one_programs() {
        let dir = tempfile::tempdir().unwrap();
        let home = DevHome::of(Some(&dir.path().join("new/dev"))).unwrap();
        let first = home.claim().unwrap();
        assert!(home.claim().unwrap_err().to_string().contains("is already running"));
        drop(first);
        home.claim().unwrap();
    }

    #[test]
    fn a_taken_port_is_named_with_what_to_do() {
        let taken = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = taken.local_addr().unwrap().port();
        let home = DevHome::of(Some(Path::new("/d"))).unwrap();
        let Err(unavailable) = DevAddresses::new(Ipv4Addr::LOCALHOST.into(), port) else { panic!("{port} is taken") };
        let refused = home.unavailable(port, &unavailable).to_string();
        assert!(refused.contains(&format!("port {port} is taken by another program")), "{refused}");
        assert!(refused.contains("next: campanile dev --dir /d --port "), "{refused}");
        let foreign =
            Unavailable { address: "192.0.2.1:7400".parse().unwrap(), error: io::ErrorKind::AddrNotAvailable.into() };
        let refused = home.unavailable(PORT, &foreign).to_string();
        assert!(refused.contains("192.0.2.1 is not an address of this machine"), "{refused}");
        assert!(refused.contains("next: campanile dev --dir /d --host 0.0.0.0"), "{refused}");
    }
}
