//! Systems to compare with, started on this machine: real processes in a temporary directory. Their scripts and
//! configurations are in `bench/systems` and compiled in, so that the binary needs nothing but the packages.

mod bare_server;
mod clients;
mod ejabberd;
mod error;
mod nats;
mod nats_core;
mod process;

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::Command;

pub use bare_server::serve as serve_bare;
pub use clients::Clients;
use clients::certificate;
use ejabberd::Ejabberd;
pub use ejabberd::room_prefix;
pub use error::SystemError;
use nats::NatsCluster;
pub(crate) use nats_core::NatsCore;
use process::{READY_WITHIN, SystemProcess, free_ports, wait_ready};
use tempfile::TempDir;

use crate::protocol::nats::Nats;

const FSYNC_STREAMS: u32 = 16;

/// A system to compare with.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum RivalSystem {
    /// NATS JetStream, three replicas, fsync before the ack: the same guarantee as Campanile's.
    NatsFsync,
    /// NATS JetStream, three replicas, default settings: acked messages are in the page cache of a majority.
    NatsDefault,
    /// Three ejabberd nodes, rooms with an archive in Mnesia: no fsync.
    Ejabberd,
    /// A broadcast server that stores nothing: the lower limit.
    Bare,
}

impl RivalSystem {
    /// The guarantee that an ack gives.
    pub fn promise(self) -> &'static str {
        match self {
            Self::NatsFsync => {
                "ack: on the disks of a majority (fsync); order by the stream's leader, delivery after commit"
            }
            Self::NatsDefault => {
                "ack: in the page caches of a majority (fsync every two minutes); order by the stream's leader, \
                delivery after commit"
            }
            Self::Ejabberd => {
                "ack (the room's echo): a Mnesia transaction over three nodes, no fsync; order by the room's process, \
                which lives on one node and dies with it"
            }
            Self::Bare => "ack (the echo): nothing is stored",
        }
    }

    /// The installed version. Empty if it is unknown.
    pub fn version(self) -> String {
        let package = match self {
            Self::NatsFsync | Self::NatsDefault => "nats-server",
            Self::Ejabberd => "ejabberd",
            Self::Bare => return env!("CARGO_PKG_VERSION").to_owned(),
        };
        let output = Command::new("dpkg-query").args(["-W", "-f", "${Version}", package]).output();
        output.map(|output| String::from_utf8_lossy(&output.stdout).trim().to_owned()).unwrap_or_default()
    }

    /// The number of NATS streams for this many groups: `wanted`, or its best setting (measured, see
    /// bench/systems/README.md). `None` for systems without streams.
    pub fn streams(self, wanted: Option<u32>, groups: u32) -> Option<u32> {
        let best = match self {
            // Each stream has its own log: with several of them, fsyncs wait less for each other.
            Self::NatsFsync => FSYNC_STREAMS,
            Self::NatsDefault => 1,
            Self::Ejabberd | Self::Bare => return None,
        };
        Some(wanted.unwrap_or(best).clamp(1, groups.max(1)))
    }
}

/// A running system. Dropping it ends its processes.
pub struct RunningSystem {
    kind: RunningKind,
    clients: Clients,
    /// The CA certificate for clients. Empty without TLS.
    ca_pem: Vec<u8>,
    dir: TempDir,
}

enum RunningKind {
    Nats(NatsCluster),
    Ejabberd(Ejabberd),
    Bare { server: SystemProcess, port: u16 },
}

impl RunningSystem {
    /// Returns when the system is ready for clients. Blocks.
    pub fn start(system: RivalSystem, clients: Clients) -> Result<Self, SystemError> {
        let dir = tempfile::Builder::new().prefix("campanile-bench-").tempdir()?;
        let path = dir.path();
        let ca_pem = match (clients, system) {
            (Clients::Plain, _) => Vec::new(),
            (Clients::Tls, RivalSystem::Bare) => return Err(SystemError::NoTls),
            (Clients::Tls, _) => certificate(path)?,
        };
        let kind = match system {
            RivalSystem::NatsFsync => RunningKind::Nats(NatsCluster::start(path, clients, "always")?),
            RivalSystem::NatsDefault => RunningKind::Nats(NatsCluster::start(path, clients, "2m")?),
            RivalSystem::Ejabberd => RunningKind::Ejabberd(Ejabberd::start(path, clients)?),
            RivalSystem::Bare => start_bare(path)?,
        };
        Ok(Self { kind, clients, ca_pem, dir })
    }

    /// The directory with data and output.
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    pub fn is_tls(&self) -> bool {
        self.clients == Clients::Tls
    }

    pub fn ca_pem(&self) -> &[u8] {
        &self.ca_pem
    }

    /// `ws://…` or `wss://…` of every node.
    pub fn urls(&self) -> Vec<String> {
        let ports = match &self.kind {
            RunningKind::Nats(cluster) => cluster.ports(),
            RunningKind::Ejabberd(cluster) => cluster.ports(),
            RunningKind::Bare { port, .. } => vec![*port],
        };
        let scheme = if self.is_tls() { "wss" } else { "ws" };
        ports.iter().map(|port| format!("{scheme}://127.0.0.1:{port}")).collect()
    }

    /// Name and process id of every node.
    pub fn processes(&self) -> Vec<(String, u32)> {
        match &self.kind {
            RunningKind::Nats(cluster) => cluster.processes().map(SystemProcess::named).collect(),
            RunningKind::Ejabberd(cluster) => cluster.processes().map(SystemProcess::named).collect(),
            RunningKind::Bare { server, .. } => vec![server.named()],
        }
    }

    /// Creates what a run with this many users and groups needs, new and empty. `streams` is only for NATS.
    pub fn prepare(&self, run: u32, users: u32, groups: u32, streams: u32) -> Result<(), SystemError> {
        match &self.kind {
            RunningKind::Nats(cluster) => cluster.prepare(&Nats::new(run, streams)),
            RunningKind::Ejabberd(cluster) => cluster.prepare(run, users, groups),
            RunningKind::Bare { .. } => Ok(()),
        }
    }

    /// The nodes, if their streams' leaders can be killed: only those of NATS.
    pub fn killable(&mut self) -> Option<Killable<'_>> {
        match &mut self.kind {
            RunningKind::Nats(cluster) => Some(Killable(cluster)),
            RunningKind::Ejabberd(_) | RunningKind::Bare { .. } => None,
        }
    }

    /// Ends the processes and deletes their directory, unless `keep` is set.
    pub fn stop(self, keep: bool) -> Option<PathBuf> {
        let Self { kind, dir, .. } = self;
        drop(kind);
        keep.then(|| dir.keep())
    }
}

/// A system whose nodes can be killed and started again. Nodes are numbered from 1.
pub struct Killable<'a>(&'a mut NatsCluster);

impl Killable<'_> {
    /// The node that leads each stream of a run. Waits until there is one.
    pub fn leaders(&self, nats: &Nats) -> Result<Vec<u16>, SystemError> {
        self.0.leaders(nats)
    }

    /// SIGKILL.
    pub fn kill(&mut self, node: u16) -> Result<(), SystemError> {
        self.0.kill(node)
    }

    pub fn start_again(&mut self, node: u16) -> Result<(), SystemError> {
        self.0.start_again(node)
    }

    /// Checks that a restarted node has caught up.
    pub fn is_ready(&self, node: u16) -> bool {
        self.0.is_ready(node)
    }

    /// Name and process id of every node, at present.
    pub fn processes(&self) -> Vec<(String, u32)> {
        self.0.processes().map(SystemProcess::named).collect()
    }
}

fn start_bare(dir: &Path) -> Result<RunningKind, SystemError> {
    let port = free_ports(1)?;
    let program = std::env::current_exe()?;
    let arguments = ["bare-server".to_owned(), format!("127.0.0.1:{port}")];
    let server = SystemProcess::start("bare", &program, &arguments, dir)?;
    let mut started = [server];
    wait_ready(&mut started, READY_WITHIN, || std::net::TcpStream::connect((Ipv4Addr::LOCALHOST, port)).is_ok())?;
    let [server] = started;
    Ok(RunningKind::Bare { server, port })
}
