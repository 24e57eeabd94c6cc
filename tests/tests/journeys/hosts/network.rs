//! Nodes on hosts of their own, and what can happen to a host. Needs root, iproute2, iptables and Python.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use bench::namespaces::NodeNetworks;
use campanile_client::Client;
use chat::ids::{ConversationId, GroupId, NodeId, ShardId, UserId};
use node_control::init::InitOptions;
use node_control::local::{LocalCluster, find_binary};
use serde_json::Value;
use tempfile::TempDir;
use tests::machine::output;
use tests::{TestStage, app, until};
use uuid::Uuid;

pub(crate) const LINK_BITS_PER_S: u64 = 10_000_000;
const ONE_WAY_MS: &str = "40";
/// What takes longer than this does not happen.
const PATIENCE: Duration = Duration::from_secs(60);

/// A cluster that is created, but not started.
pub(crate) struct NewHosts {
    pub(crate) cluster: LocalCluster,
    pub(crate) dir: TempDir,
    net: NodeNetworks,
}

/// A running cluster. Node N is on host N, and there is one more host.
pub(crate) struct Hosts {
    pub(crate) stage: TestStage,
    net: NodeNetworks,
}

impl NewHosts {
    pub(crate) fn new(nodes: u8, shards: u16) -> Result<Self> {
        let net = NodeNetworks::new(nodes + 1)?;
        let dir = tempfile::tempdir()?;
        let hosts = net.hosts()[..usize::from(nodes)].to_vec();
        let options =
            InitOptions { hosts, ..InitOptions::local(dir.path().join("cluster"), nodes.into(), shards, 7400) };
        let mut cluster = LocalCluster::create(&options)?;
        cluster.use_binary(net.launcher(dir.path())?);
        Ok(Self { cluster, dir, net })
    }

    pub(crate) async fn start(self) -> Result<Hosts> {
        Ok(Hosts { stage: TestStage::of(self.cluster, self.dir).await?, net: self.net })
    }
}

/// A copy of a node's directory.
pub(crate) struct DiskImage {
    node: NodeId,
    dir: TempDir,
}

fn node_dir(cluster: &LocalCluster, node: NodeId) -> PathBuf {
    cluster.dir().join(format!("node-{node}"))
}

impl DiskImage {
    /// A node that runs stands still meanwhile, as for a snapshot of its volume.
    pub(crate) fn of(cluster: &mut LocalCluster, node: NodeId) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let runs = cluster.is_running(node);
        if runs {
            cluster.freeze(node)?;
        }
        output(Command::new("cp").arg("-a").arg(node_dir(cluster, node).join(".")).arg(dir.path()))?;
        if runs {
            cluster.resume(node)?;
        }
        Ok(Self { node, dir })
    }

    pub(crate) fn config_file(&self) -> String {
        self.dir.path().join("campanile.toml").display().to_string()
    }

    /// Kills the node, and replaces its data and keys. Its log stays.
    pub(crate) fn deploy(&self, cluster: &mut LocalCluster) -> Result<()> {
        cluster.kill(self.node)?;
        let home = node_dir(cluster, self.node);
        for part in ["data", "keys"] {
            std::fs::remove_dir_all(home.join(part))?;
            output(Command::new("cp").arg("-a").arg(self.dir.path().join(part)).arg(&home))?;
        }
        Ok(())
    }
}

/// A host's link to the others, until this is dropped.
pub(crate) struct ThinLink(Child);

impl Drop for ThinLink {
    fn drop(&mut self) {
        drop(self.0.stdin.take());
        drop(self.0.wait());
    }
}

fn in_namespace(namespace: &str, program: impl AsRef<Path>) -> Command {
    let mut command = Command::new("ip");
    command.args(["netns", "exec", namespace]).arg(program.as_ref());
    command
}

fn shell(namespace: &str, lines: &str) -> Result<String> {
    output(in_namespace(namespace, "sh").args(["-ec", lines])).with_context(|| lines.to_owned())
}

impl Hosts {
    pub(crate) fn address(&self, host: NodeId) -> String {
        self.net.hosts()[host as usize - 1].to_string()
    }

    pub(crate) fn spare_host(&self) -> NodeId {
        self.net.hosts().len() as NodeId
    }

    /// The program `campanile` on a host.
    pub(crate) fn campanile(&self, host: NodeId) -> Result<Command> {
        Ok(in_namespace(&self.net.namespace(host), find_binary().context("the program is built")?))
    }

    /// Lets the host's firewall drop the packets that match, such as `INPUT -s 10.0.0.1`.
    pub(crate) fn drop_packets(&self, host: NodeId, matching: &str) -> Result<()> {
        shell(&self.net.namespace(host), &format!("iptables -A {matching} -j DROP")).map(drop)
    }

    /// Lets the host's firewall answer all TCP packets to and from the other host with resets.
    pub(crate) fn reject(&self, host: NodeId, other: NodeId) -> Result<()> {
        let address = self.address(other);
        let rule = |chain| {
            format!("iptables -A {chain} {address} -p tcp ! --tcp-flags RST RST -j REJECT --reject-with tcp-reset")
        };
        ["INPUT -s", "OUTPUT -d"]
            .into_iter()
            .try_for_each(|chain| shell(&self.net.namespace(host), &rule(chain)).map(drop))
    }

    pub(crate) fn open_firewall(&self, host: NodeId) -> Result<()> {
        shell(&self.net.namespace(host), "iptables -F").map(drop)
    }

    /// Gives the test a cable of its own to the host, so that only the nodes use the host's link.
    pub(crate) fn bypass_link(&self, host: NodeId) -> Result<()> {
        let namespace = self.net.namespace(host);
        let address = self.address(host);
        let own = self.net.own_address();
        let cable = format!(
            "ip link add {namespace} type veth peer name eth1 netns {namespace}; ip link set {namespace} up
             ip route add {address} dev {namespace} src {own}"
        );
        output(Command::new("sh").args(["-ec", &cable]))?;
        shell(&namespace, &format!("ip link set eth1 up; ip route add {own} dev eth1")).map(drop)
    }

    /// Limits the host's link to 10 Mbit/s in each direction, with a round trip of 80 ms and a queue of 100 ms.
    pub(crate) fn thin_link(&self, host: NodeId) -> Result<ThinLink> {
        let hub = self.net.hub();
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("scripts/delay_line.py");
        let mut line = in_namespace(&hub, "python3");
        line.arg(script).args(["far", "near", ONE_WAY_MS]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut link = ThinLink(line.spawn()?);
        let started = BufReader::new(link.0.stdout.take().context("it is piped")?).lines().next();
        ensure!(started.is_some(), "the delay line did not start");
        let limit = format!("root tbf rate {LINK_BITS_PER_S}bit burst 16kb latency 100ms");
        // The script cannot write to a device that is down, so both are up before either gets a frame.
        let wiring = format!(
            "for end in far near; do ip link set $end addrgenmode none; ip link set $end up; done
             tc qdisc add dev near {limit}; tc qdisc add dev v{host} {limit}
             ip link add br1 type bridge; ip link set br1 up
             ip link set far master br0; ip link set near master br1; ip link set v{host} master br1"
        );
        shell(&hub, &wiring)?;
        Ok(link)
    }

    /// The bytes that were sent towards the host so far, with all headers. Those that a thin link drops count too.
    pub(crate) fn bytes_to(&self, host: NodeId, link: Option<&ThinLink>) -> Result<u64> {
        let device = link.map_or_else(|| format!("v{host}"), |_| "far".to_owned());
        let shown: Value = serde_json::from_str(&shell(&self.net.hub(), &format!("ip -s -j link show {device}"))?)?;
        shown[0]["stats64"]["tx"]["bytes"].as_u64().context("a count")
    }

    /// Creates one group in each shard that has conversations.
    pub(crate) async fn groups(&self, owner: &Client, members: &[UserId]) -> Result<Vec<GroupId>> {
        let shards = self.stage.cluster.config(1)?.cluster.shards;
        let shard_of = |group: GroupId| ShardId::of_conversation(&app(), &ConversationId::from(group), shards);
        let mut groups: Vec<GroupId> = Vec::new();
        while groups.len() < usize::from(shards) {
            let group = GroupId(Uuid::now_v7());
            if groups.iter().all(|other| shard_of(*other) != shard_of(group)) {
                owner.create_group(group, "hosts", members.to_vec()).await?;
                groups.push(group);
            }
        }
        Ok(groups)
    }
}

/// Like [`until`], but it gives up sooner: a journey would wait for half an hour.
pub(crate) async fn soon(what: &str, condition: impl AsyncFnMut() -> Result<bool>) -> Result<()> {
    within_patience(what, until(what, condition)).await
}

pub(crate) async fn within_patience<T>(what: &str, work: impl Future<Output = Result<T>>) -> Result<T> {
    tokio::time::timeout(PATIENCE, Box::pin(work)).await.with_context(|| format!("not in time: {what}"))?
}
