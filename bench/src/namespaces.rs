//! A network namespace for each node, all on one bridge, so that traffic from one node to another can be dropped in one
//! direction. Needs root and `ip`.

use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use chat::ids::NodeId;
use node_control::local::find_binary;

/// The bridge is in a namespace of its own, which this process can reach too.
pub struct NodeNetworks {
    name: String,
    subnet: u8,
    nodes: u8,
}

fn ip(arguments: &str) -> io::Result<()> {
    let done = Command::new("ip").args(arguments.split(' ')).output()?;
    if done.status.success() {
        return Ok(());
    }
    Err(io::Error::other(format!("ip {arguments}: {}", String::from_utf8_lossy(&done.stderr))))
}

impl NodeNetworks {
    pub fn new(nodes: u8) -> io::Result<Self> {
        let process = std::process::id();
        let net = Self { name: format!("cp{process}"), subnet: (process % 250) as u8, nodes };
        let name = &net.name;
        let subnet = net.subnet;
        ip(&format!("netns add {name}-hub"))?;
        ip(&format!("-n {name}-hub link add br0 type bridge"))?;
        ip(&format!("-n {name}-hub link set br0 up"))?;
        for node in 1..=nodes {
            let own = format!("{name}-{node}");
            ip(&format!("netns add {own}"))?;
            ip(&format!("-n {own} link add eth0 type veth peer name v{node} netns {name}-hub"))?;
            ip(&format!("-n {name}-hub link set v{node} master br0 up"))?;
            ip(&format!("-n {own} addr add 10.77.{subnet}.{node}/24 dev eth0"))?;
            ip(&format!("-n {own} link set eth0 up"))?;
            ip(&format!("-n {own} link set lo up"))?;
        }
        ip(&format!("link add {name} type veth peer name outside netns {name}-hub"))?;
        ip(&format!("-n {name}-hub link set outside master br0 up"))?;
        ip(&format!("addr add 10.77.{subnet}.254/24 dev {name}"))?;
        ip(&format!("link set {name} up"))?;
        Ok(net)
    }

    /// The nodes' addresses, in order.
    pub fn hosts(&self) -> Vec<IpAddr> {
        (1..=self.nodes).map(|node| Ipv4Addr::new(10, 77, self.subnet, node).into()).collect()
    }

    /// This process's address on the bridge.
    pub fn own_address(&self) -> IpAddr {
        Ipv4Addr::new(10, 77, self.subnet, 254).into()
    }

    /// The name of a node's namespace. Its device is `eth0`.
    pub fn namespace(&self, node: NodeId) -> String {
        format!("{}-{node}", self.name)
    }

    /// The name of the namespace with the bridge `br0`. The port of node 1 is `v1`.
    pub fn hub(&self) -> String {
        format!("{}-hub", self.name)
    }

    /// Writes a program to `dir` that runs `campanile` in its node's namespace. It finds the node by its last argument,
    /// the path of the configuration.
    pub fn launcher(&self, dir: &Path) -> io::Result<PathBuf> {
        let binary =
            find_binary().ok_or_else(|| io::Error::new(io::ErrorKind::NotFound, "campanile binary not found"))?;
        let path = dir.join("in-its-namespace");
        let script = format!(
            "#!/bin/sh\nfor last; do :; done\nnode=${{last#*/node-}}\nexec ip netns exec {}-${{node%%/*}} {} \"$@\"\n",
            self.name,
            binary.display()
        );
        std::fs::write(&path, script)?;
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755))?;
        Ok(path)
    }

    /// Drops everything that `from` sends to `to`, until [`Self::mend`].
    pub fn cut(&self, from: NodeId, to: NodeId) -> io::Result<()> {
        self.blackhole("add", from, to)
    }

    /// Ends a [`Self::cut`].
    pub fn mend(&self, from: NodeId, to: NodeId) -> io::Result<()> {
        self.blackhole("del", from, to)
    }

    fn blackhole(&self, what: &str, from: NodeId, to: NodeId) -> io::Result<()> {
        ip(&format!("-n {}-{from} route {what} blackhole 10.77.{}.{to}/32", self.name, self.subnet))
    }
}

impl Drop for NodeNetworks {
    fn drop(&mut self) {
        let name = &self.name;
        // Deletes what exists, and ignores errors for the rest.
        drop(ip(&format!("link del {name}")));
        for part in (1..=self.nodes).map(|node| node.to_string()).chain(["hub".to_owned()]) {
            drop(ip(&format!("netns del {name}-{part}")));
        }
    }
}
