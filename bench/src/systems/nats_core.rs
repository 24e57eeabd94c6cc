//! Any number of NATS nodes without JetStream: they deliver messages and store nothing.

use std::net::{Ipv4Addr, TcpStream};
use std::path::Path;

use tempfile::TempDir;

use super::clients::certificate;
use super::error::SystemError;
use super::process::{READY_WITHIN, SystemProcess, free_ports, wait_ready};
use crate::usage::WatchedProcess;

/// Ports per node: WebSocket, NATS, cluster.
const PORTS: u16 = 3;

/// Dropping it ends the nodes.
pub(crate) struct NatsCore {
    nodes: Vec<SystemProcess>,
    /// The first port of each node.
    ports: Vec<u16>,
    pub(crate) ca_pem: Vec<u8>,
    _dir: TempDir,
}

impl NatsCore {
    /// Blocks until all nodes accept clients.
    pub(crate) fn start(count: u16) -> Result<Self, SystemError> {
        let dir = tempfile::Builder::new().prefix("campanile-bench-").tempdir()?;
        let ca_pem = certificate(dir.path())?;
        let first = free_ports(count * PORTS)?;
        let ports: Vec<u16> = (0..count).map(|node| first + node * PORTS).collect();
        let mut nodes =
            ports.iter().map(|port| start_node(dir.path(), *port, &ports)).collect::<Result<Vec<_>, _>>()?;
        // A node opens its NATS port after the one for WebSockets.
        let listens = |port: &u16| TcpStream::connect((Ipv4Addr::LOCALHOST, port + 1)).is_ok();
        wait_ready(&mut nodes, READY_WITHIN, || ports.iter().all(listens))?;
        Ok(Self { nodes, ports, ca_pem, _dir: dir })
    }

    pub(crate) fn urls(&self) -> Vec<String> {
        self.ports.iter().map(|port| format!("wss://127.0.0.1:{port}")).collect()
    }

    pub(crate) fn publisher_port(&self) -> u16 {
        self.ports[0] + 1
    }

    pub(crate) fn processes(&self) -> Vec<WatchedProcess> {
        self.nodes.iter().map(SystemProcess::named).map(|(name, pid)| WatchedProcess { name, pid }).collect()
    }
}

fn start_node(dir: &Path, port: u16, ports: &[u16]) -> Result<SystemProcess, SystemError> {
    let routes: Vec<_> = ports.iter().map(|port| format!("nats://127.0.0.1:{}", port + 2)).collect();
    let lines = [
        format!("WEBSOCKET_PORT: {port}"),
        format!("CLIENT_PORT: {}", port + 1),
        format!("CLUSTER_PORT: {}", port + 2),
        format!("ROUTES: {routes:?}"),
        format!("CERTIFICATE: {:?}", dir.join("cert.pem")),
        format!("KEY: {:?}", dir.join("key.pem")),
        include_str!("../../systems/nats/core.conf").to_owned(),
    ];
    let name = format!("nats-{port}");
    let config = dir.join(format!("{name}.conf"));
    std::fs::write(&config, lines.join("\n"))?;
    SystemProcess::start(&name, Path::new("nats-server"), &[Path::new("--config"), &config], dir)
}
