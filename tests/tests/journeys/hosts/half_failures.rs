//! Hosts that half fail, forget or double while people chat. Each row of the table is a test, such as
//! `half_failures::hanging_disk::five_nodes`. Besides what [`super::network`] needs, they need e2fsprogs and a C compiler.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use chat::ids::NodeId;
use chat::wire::Target;
use tests::cli::{campanile, done};
use tests::figures::bound;
use tests::machine::output;
use tests::volume::Volume;
use tests::{DEADLINE, user};

use super::network::{DiskImage, Hosts, NewHosts, soon, within_patience};
use super::traffic::{Acknowledged, Traffic};

/// What users are promised while one node has half failed.
const LONGEST_WAIT: Duration = Duration::from_secs(10);
/// With slow disks, each step of an election and of a write waits for syncs.
const LONGEST_WAIT_ON_SLOW_DISKS: Duration = Duration::from_secs(20);
/// A fault lasts so long, and then until every user is served.
const FAULT_TIME: Duration = Duration::from_secs(8);
/// The node that is asked for the status. It has no fault.
const WITNESS: NodeId = 2;
/// The image is sparse. On a small disk the node would report a lack of space.
const DISK_BYTES: u64 = 16 << 30;

/// Lets each sync of a program take 500 ms longer while the file `SLOW_SYNCS` exists.
const SLOW_SYNCS: &str = r#"
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>
static int slowly(long call, int file) {
    if (access(getenv("SLOW_SYNCS"), F_OK) == 0) usleep(500000);
    return syscall(call, file);
}
int fsync(int file) { return slowly(SYS_fsync, file); }
int fdatasync(int file) { return slowly(SYS_fdatasync, file); }
"#;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fault {
    PeerPortClosed,
    OutgoingDropped,
    CutOff,
    Rejected,
    LinkCut,
    HangingDisk,
    Frozen,
    SilentHost,
    SlowDisksAndKill,
    Reinstalled,
    RolledBack,
    Cloned,
}

/// How an operator learns of a fault.
#[derive(Debug, Clone, Copy)]
enum Sign {
    /// `cluster status` on another node shows it.
    Status(StatusLine),
    /// The node mends this within moments, so only its log has this event.
    Log(&'static str),
    /// The second process ends, and says where the first one is.
    Refusal,
}

#[derive(Debug, Clone, Copy)]
enum StatusLine {
    /// With the name of the cause.
    Unfit(&'static str),
    /// The node cannot tell the others what is wrong with it.
    Unreachable,
    BrokenLink,
}

impl StatusLine {
    fn matches(self, line: &str, node: NodeId) -> bool {
        let words: Vec<&str> = line.split_whitespace().collect();
        match self {
            Self::Unfit(cause) => line.contains(&format!("node {node} is unfit ({cause})")),
            Self::Unreachable => words.first() == Some(&node.to_string().as_str()) && words.last() == Some(&"no"),
            Self::BrokenLink => line.contains(&format!("node {node} cannot reach")),
        }
    }
}

macro_rules! rows {
    ($($name:ident: $fault:ident, $sign:expr;)*) => {$(
        mod $name {
            use super::*;

            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn three_nodes() -> Result<()> {
                Box::pin(survives(3, Fault::$fault, $sign)).await
            }

            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn five_nodes() -> Result<()> {
                Box::pin(survives(5, Fault::$fault, $sign)).await
            }
        }
    )*};
}

rows! {
    peer_port_closed: PeerPortClosed, Sign::Status(StatusLine::Unfit("cut_off"));
    outgoing_dropped: OutgoingDropped, Sign::Status(StatusLine::Unfit("cut_off"));
    cut_off: CutOff, Sign::Status(StatusLine::Unreachable);
    rejected: Rejected, Sign::Status(StatusLine::Unreachable);
    link_cut: LinkCut, Sign::Status(StatusLine::BrokenLink);
    hanging_disk: HangingDisk, Sign::Status(StatusLine::Unfit("disk"));
    frozen: Frozen, Sign::Status(StatusLine::Unreachable);
    silent_host: SilentHost, Sign::Status(StatusLine::Unreachable);
    slow_disks_and_kill: SlowDisksAndKill, Sign::Status(StatusLine::Unreachable);
    reinstalled: Reinstalled, Sign::Log("data_lost");
    rolled_back: RolledBack, Sign::Log("disk_went_back");
    cloned: Cloned, Sign::Refusal;
}

/// A node's data on a file system of its own.
struct FreezableDisk {
    dir: PathBuf,
    _volume: Volume,
}

impl FreezableDisk {
    fn fsfreeze(&self, option: &str) -> Result<()> {
        output(Command::new("fsfreeze").arg(option).arg(&self.dir)).map(drop)
    }
}

impl Drop for FreezableDisk {
    fn drop(&mut self) {
        // A process that waits for the disk cannot be killed. This fails if the disk is not frozen.
        drop(self.fsfreeze("--unfreeze"));
    }
}

/// A cluster in which one node is about to have a fault.
struct Scene {
    fault: Fault,
    node: NodeId,
    disk: Option<FreezableDisk>,
    image: Option<DiskImage>,
    slow_syncs: PathBuf,
    hosts: Hosts,
}

fn build_slow_syncs(dir: &Path) -> Result<String> {
    let source = dir.join("slow_syncs.c");
    let library = dir.join("slow_syncs.so");
    std::fs::write(&source, SLOW_SYNCS)?;
    output(Command::new("cc").args(["-shared", "-fPIC", "-o"]).args([&library, &source]))?;
    Ok(library.display().to_string())
}

impl Scene {
    async fn new(nodes: u8, fault: Fault) -> Result<Self> {
        let mut new = NewHosts::new(nodes, nodes.into())?;
        // Node 1 also leads the metadata.
        let node = if nodes == 3 { 3 } else { 1 };
        let slow_syncs = new.dir.path().join("slow");
        let mut disk = None;
        let mut image = None;
        match fault {
            Fault::HangingDisk => {
                let dir = new.cluster.config(node)?.node.data_dir.clone();
                disk = Some(FreezableDisk { _volume: Volume::under(&dir, new.dir.path(), DISK_BYTES)?, dir });
            }
            Fault::SlowDisksAndKill => {
                new.cluster.use_setting("SLOW_SYNCS", &slow_syncs.display().to_string());
                new.cluster.use_setting("LD_PRELOAD", &build_slow_syncs(new.dir.path())?);
            }
            Fault::Reinstalled => image = Some(DiskImage::of(&mut new.cluster, node)?),
            _ => {}
        }
        let hosts = new.start().await?;
        let shards = hosts.stage.cluster.admin(WITNESS)?.status().await?.cluster.shards;
        ensure!(shards.iter().any(|shard| shard.preferred == Some(node)), "node {node} leads nothing");
        Ok(Self { fault, node, disk, image, slow_syncs, hosts })
    }

    fn cut_link(&self, other: NodeId) -> Result<()> {
        let address = self.hosts.address(other);
        self.hosts.drop_packets(self.node, &format!("INPUT -s {address}"))?;
        self.hosts.drop_packets(self.node, &format!("OUTPUT -d {address}"))
    }

    async fn begin(&mut self, traffic: &Traffic) -> Result<()> {
        let node = self.node;
        let mut others = self.hosts.stage.cluster.nodes().into_iter().filter(|other| *other != node);
        let to_peer_port = |of| -> Result<String> {
            Ok(format!("-p tcp --dport {}", self.hosts.stage.cluster.config(of)?.peer.listen.port()))
        };
        match self.fault {
            Fault::PeerPortClosed => self.hosts.drop_packets(node, &format!("INPUT {}", to_peer_port(node)?)),
            Fault::OutgoingDropped => {
                others.try_for_each(|other| self.hosts.drop_packets(node, &format!("OUTPUT {}", to_peer_port(other)?)))
            }
            Fault::CutOff => others.try_for_each(|other| self.cut_link(other)),
            Fault::Rejected => others.try_for_each(|other| self.hosts.reject(node, other)),
            Fault::LinkCut => self.cut_link(others.find(|other| *other != WITNESS).context("a third node")?),
            Fault::HangingDisk => self.disk.as_ref().context("a disk")?.fsfreeze("--freeze"),
            Fault::Frozen => Ok(self.hosts.stage.cluster.freeze(node)?),
            Fault::SilentHost => ["INPUT", "OUTPUT"].iter().try_for_each(|all| self.hosts.drop_packets(node, all)),
            Fault::SlowDisksAndKill => {
                std::fs::write(&self.slow_syncs, "")?;
                traffic.flows().await?;
                Ok(self.hosts.stage.cluster.kill(node)?)
            }
            Fault::Reinstalled => self.start_from_image(),
            Fault::RolledBack => {
                self.image = Some(DiskImage::of(&mut self.hosts.stage.cluster, node)?);
                for _ in 0..8 {
                    traffic.flows().await?;
                }
                self.start_from_image()
            }
            Fault::Cloned => {
                let image = DiskImage::of(&mut self.hosts.stage.cluster, node)?;
                self.start_clone(&image).await
            }
        }
    }

    fn start_from_image(&mut self) -> Result<()> {
        self.image.as_ref().context("an image")?.deploy(&mut self.hosts.stage.cluster)?;
        Ok(self.hosts.stage.cluster.start(self.node)?)
    }

    /// Starts a copy of the node on another host, where it has to end.
    async fn start_clone(&self, image: &DiskImage) -> Result<()> {
        let host = self.hosts.spare_host();
        let config = image.config_file();
        let address = self.hosts.address(host);
        output(self.hosts.campanile(host)?.args(["node", "listen", "--on", &address, "--config", &config]))?;
        let mut start = tokio::process::Command::from(self.hosts.campanile(host)?);
        start.args(["node", "start", "--config", &config]).stdin(Stdio::null()).kill_on_drop(true);
        let ended = within_patience("the copy ends", async { Ok(start.output().await?) }).await?;
        let said = String::from_utf8_lossy(&ended.stderr);
        let reason = format!("node {} is running at {}", self.node, self.hosts.address(self.node));
        ensure!(ended.status.code() == Some(78) && said.contains(&reason), "{}: {said}", ended.status);
        Ok(())
    }

    async fn shows(&self, sign: Sign) -> Result<()> {
        match sign {
            Sign::Status(line) => status_names(&self.hosts, WITNESS, self.node, line).await,
            Sign::Log(event) => {
                let log = std::fs::read_to_string(self.hosts.stage.cluster.log(self.node))?;
                ensure!(log.contains(&format!("\"event\":\"{event}\"")), "node {} has not logged {event}", self.node);
                Ok(())
            }
            Sign::Refusal => {
                let readiness = self.hosts.stage.cluster.admin(self.node)?.ready().await?;
                ensure!(readiness.ready, "the first process does not go on: {:?}", readiness.reasons);
                Ok(())
            }
        }
    }

    fn mend(&mut self) -> Result<()> {
        match self.fault {
            Fault::PeerPortClosed
            | Fault::OutgoingDropped
            | Fault::CutOff
            | Fault::Rejected
            | Fault::LinkCut
            | Fault::SilentHost => self.hosts.open_firewall(self.node),
            Fault::HangingDisk => self.disk.as_ref().context("a disk")?.fsfreeze("--unfreeze"),
            Fault::Frozen => Ok(self.hosts.stage.cluster.resume(self.node)?),
            Fault::SlowDisksAndKill => {
                std::fs::remove_file(&self.slow_syncs)?;
                Ok(self.hosts.stage.cluster.start(self.node)?)
            }
            Fault::Reinstalled | Fault::RolledBack | Fault::Cloned => Ok(()),
        }
    }
}

/// Waits until `cluster status` on `asked` has this line about `node`.
async fn status_names(hosts: &Hosts, asked: NodeId, node: NodeId, wanted: StatusLine) -> Result<()> {
    let config = hosts.stage.config_file(asked);
    let what = format!("the status shows node {node} as {wanted:?}");
    let mut shown = String::new();
    let named = soon(&what, async || {
        let ended = campanile(&["cluster", "status", "--config", &config]).await?;
        shown = ended.out + &ended.err;
        Ok(shown.lines().any(|line| wanted.matches(line, node)))
    });
    named.await.context(shown)
}

async fn all_are_fit(hosts: &mut Hosts) -> Result<()> {
    let ready = async { Ok(hosts.stage.cluster.wait_all_ready(DEADLINE).await?) };
    within_patience("all nodes are ready", ready).await?;
    soon("the status has no fault", async || {
        let status = hosts.stage.cluster.admin(WITNESS)?.status().await?.cluster;
        let are_fit = status.peers.iter().all(|peer| peer.connected && peer.unfit.is_none() && !peer.drains);
        Ok(are_fit && status.link_faults().is_empty())
    })
    .await
}

async fn all_serve(hosts: &mut Hosts, acknowledged: &mut Acknowledged) -> Result<()> {
    for node in hosts.stage.cluster.nodes() {
        acknowledged.is_served_by(&hosts.stage, node).await?;
    }
    within_patience("the replicas are equal", hosts.stage.equal_digests()).await
}

async fn survives(nodes: u8, fault: Fault, sign: Sign) -> Result<()> {
    let mut scene = Scene::new(nodes, fault).await?;
    let traffic = Traffic::start(&scene.hosts).await?;
    scene.begin(&traffic).await?;
    tokio::time::sleep(FAULT_TIME).await;
    traffic.flows().await.context("during the fault")?;
    scene.shows(sign).await?;
    scene.mend()?;
    all_are_fit(&mut scene.hosts).await?;
    traffic.flows().await.context("after the fault")?;
    let (waits, mut acknowledged) = traffic.end().await?;
    all_serve(&mut scene.hosts, &mut acknowledged).await?;
    let limit = if fault == Fault::SlowDisksAndKill { LONGEST_WAIT_ON_SLOW_DISKS } else { LONGEST_WAIT };
    let writer = bound(&format!("{fault:?}, {nodes} nodes: longest wait of a writer"), waits.for_ack, ..limit);
    bound(&format!("{fault:?}, {nodes} nodes: longest wait of a reader"), waits.for_delivery, ..limit).and(writer)
}

/// Nodes 2 and 3 are deployed again from the output of `cluster init`, while no other node reaches them.
async fn found_again(hosts: &mut Hosts, images: &[DiskImage]) -> Result<()> {
    hosts.stage.cluster.kill(1)?;
    for image in images {
        image.deploy(&mut hosts.stage.cluster)?;
    }
    hosts.stage.cluster.start(2)?;
    hosts.stage.cluster.start(3)?;
    hosts.stage.cluster.wait_all_ready(DEADLINE).await?;
    let (alice, _events) = hosts.stage.connect("alice", &[2]).await?;
    let _bob = hosts.stage.connect("bob", &[3]).await?;
    alice.send_text(Target::User(user("bob")), "in another history").await?;

    hosts.stage.cluster.start(1)?;
    for node in [2, 3] {
        let admin = hosts.stage.cluster.admin(node)?;
        soon("a node of the new history serves nobody", async || Ok(!admin.ready().await?.ready)).await?;
        status_names(hosts, 1, node, StatusLine::Unfit("other_history")).await?;
    }
    // The hourly check must not rebuild node 1 from the two others. The caller finds all its messages later.
    let verified = campanile(&["cluster", "verify", "--config", &hosts.stage.config_file(WITNESS)]).await?;
    ensure!(verified.code != Some(0), "{verified:?}");
    Ok(())
}

/// No majority has the data any more. The operator accepts that, and what the survivors have stays.
async fn two_are_reinstalled(nodes: u8) -> Result<()> {
    let mut new = NewHosts::new(nodes, nodes.into())?;
    let images = [DiskImage::of(&mut new.cluster, 2)?, DiskImage::of(&mut new.cluster, 3)?];
    let mut hosts = new.start().await?;
    let (_, mut acknowledged) = Traffic::start(&hosts).await?.end().await?;
    hosts.stage.equal_digests().await?;
    // Two of five nodes cannot found a cluster.
    if nodes == 3 {
        found_again(&mut hosts, &images).await?;
    }
    for image in &images {
        image.deploy(&mut hosts.stage.cluster)?;
    }
    for node in [2, 3] {
        hosts.stage.cluster.start(node)?;
    }
    for node in [2, 3] {
        status_names(&hosts, 1, node, StatusLine::Unfit("lost_data")).await?;
        let readiness = hosts.stage.cluster.admin(node)?.ready().await;
        ensure!(!readiness.is_ok_and(|readiness| readiness.ready), "node {node} is ready without its data");
    }
    done(&["node", "accept-loss", "--config", &hosts.stage.config_file(2), "--yes"]).await?;
    all_are_fit(&mut hosts).await?;
    all_serve(&mut hosts, &mut acknowledged).await
}

mod two_reinstalled {
    use super::{Result, two_are_reinstalled};

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn three_nodes() -> Result<()> {
        Box::pin(two_are_reinstalled(3)).await
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn five_nodes() -> Result<()> {
        Box::pin(two_are_reinstalled(5)).await
    }
}
