//! A simulated node: a process on its machine, with the real storage engine and the real cluster code.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::command::{ClusterCommand, Command};
use chat::ids::{NodeId, ShardId, peer_name};
use cluster::{
    ApplyListener, Clock, Cluster, ClusterOptions, Housekeeping, LiveAuthorities, LiveCertificate, Peer, PeerService,
    PeerTls, Scrubbing, StartError, Timing, Versions,
};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use storage::{DirectoryIdentity, Engine, EngineOptions, NodeKey};
use tokio::disk::Disk;
use tokio::machine::{Machine, Process};
use tokio::sync::oneshot;

use crate::door::{self, Hub};

pub(crate) const NODES: [NodeId; 3] = [1, 2, 3];
pub(crate) const SHARDS: u16 = 1;
const CLUSTER: &str = "0190aaaa-0000-7000-8000-000000000001";

thread_local! {
    /// The initial state of all simulations on this thread: creating it takes longer than a simulation.
    static GROUND: RefCell<Option<Arc<Ground>>> = const { RefCell::new(None) };
}

/// Empty nodes: their directories, where only names and locks are real, a certificate, and their disks.
pub(crate) struct Ground {
    dir: tempfile::TempDir,
    /// All nodes share it: simulations do not test impersonation.
    tls: PeerTls,
    disks: Vec<Disk>,
}

impl Ground {
    /// Puts an empty node on the disk of each of the first `machines`.
    pub(crate) fn lay(machines: u64) -> Arc<Self> {
        let ground = GROUND.with_borrow_mut(|ground| {
            let known = ground.take().filter(|known| known.disks.len() as u64 >= machines);
            ground.insert(known.unwrap_or_else(|| Arc::new(Self::make(machines)))).clone()
        });
        ground.disks.iter().zip(1..=machines).for_each(|(disk, node)| disk.copy().put(Machine(node)));
        ground
    }

    fn make(machines: u64) -> Self {
        let dir = tempfile::tempdir().expect("there is a place for temporary files");
        let ground = Self { dir, tls: certificate(), disks: Vec::new() };
        let disks = (1..=machines).map(|node| {
            let machine = Machine(node);
            let options = ground.options(node);
            Disk::default().put(machine);
            Process::on(machine).run(|| Engine::create(&options)).expect("an empty directory takes an engine");
            let mut disk = Disk::take(machine);
            disk.rename(&options.dir.join("db.creating"), &options.dir.join("db"));
            disk
        });
        Self { disks: disks.collect(), ..ground }
    }

    fn options(&self, node: NodeId) -> EngineOptions {
        EngineOptions {
            dir: PathBuf::from(self.dir.path()).join(format!("node-{node}")),
            node_key: NodeKey::from_bytes([node as u8; 32]),
            identity: DirectoryIdentity { cluster: CLUSTER.to_owned(), node, name: format!("node-{node}") },
            cache_bytes: 0,
        }
    }

    /// Puts the node's first directory on its machine again.
    pub(crate) fn reinstall(&self, node: NodeId) {
        self.disks[node as usize - 1].copy().put(Machine(node));
    }

    /// Opens the directory of a stopped node.
    pub(crate) fn with_engine<T>(&self, node: NodeId, work: impl FnOnce(&Engine) -> T) -> Result<T, String> {
        let process = Process::on(Machine(node));
        let result = process.run(|| self.open(node).map(|engine| work(&engine)));
        process.kill(false);
        result
    }

    /// Copies the node's directory to the current process's machine, and opens it there.
    fn open_copy(&self, node: NodeId) -> Result<Engine, String> {
        let options = self.options(node);
        let dir = options.dir.with_extension("copy");
        let real = std::fs::create_dir_all(dir.join("db"));
        real.and_then(|()| std::fs::copy(options.dir.join("identity.toml"), dir.join("identity.toml")))
            .map_err(|error| error.to_string())?;
        Disk::snapshot(Machine(node)).moved(&options.dir, &dir).put(Process::current().machine());
        Engine::open(EngineOptions { dir, ..options }).map_err(|error| error.to_string())
    }

    /// Opens the engine on the current process's machine. The process ends if the engine fails.
    pub(crate) fn open(&self, node: NodeId) -> Result<Engine, String> {
        let process = Process::current();
        let engine = Engine::open(self.options(node)).map_err(|error| format!("cannot open its data: {error}"))?;
        engine.on_failure(Box::new(move |_| process.give_up()));
        Ok(engine)
    }
}

fn certificate() -> PeerTls {
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let key = || KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).expect("there is randomness");
    let issuer = CertifiedIssuer::self_signed(params, key()).expect("the parameters are good");
    let key = key();
    let named = CertificateParams::new(vec![peer_name(CLUSTER, 1)]).expect("the name is one");
    let signed = named.signed_by(&key, &issuer).expect("the parameters are good");
    let secret = key.serialize_der().try_into().expect("the key is one");
    let certificate = LiveCertificate::new(vec![signed.der().clone()], secret).expect("they belong together");
    let ca = LiveAuthorities::new(vec![issuer.der().clone()]).expect("it was just made");
    PeerTls { ca, certificate }
}

pub(crate) fn client_address(node: NodeId) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 8_000 + node as u16))
}

pub(crate) fn peer_address(node: NodeId) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 7_000 + node as u16))
}

/// The address of the machine whose process runs. Each node has the machine with its number.
fn own_address() -> SocketAddr {
    peer_address(Process::current().machine().0)
}

pub(crate) struct IgnoredMessages;

impl PeerService for IgnoredMessages {
    fn on_message(&self, _: NodeId, _: Bytes) {}
    fn lost(&self, _: NodeId) {}
}

/// A node that is running or starting. `T`: the parts that others can use while it runs.
pub(crate) struct SimulatedNode<T = Cluster> {
    pub(crate) process: Process,
    started: Option<oneshot::Receiver<Result<T, String>>>,
    running: Option<T>,
}

impl<T: Send + 'static> SimulatedNode<T> {
    /// `program` runs when the process starts.
    pub(crate) fn start(id: NodeId, program: impl Future<Output = Result<T, String>> + Send + 'static) -> Self {
        let process = Process::on(Machine(id));
        let (sender, started) = oneshot::channel();
        process.run(|| {
            tokio::spawn(async move {
                // The node may have been ended meanwhile.
                let _ = sender.send(program.await);
            })
        });
        Self { process, started: Some(started), running: None }
    }

    /// Returns the node's parts if it has started by now.
    pub(crate) fn poll_started(&mut self) -> Result<Option<&T>, String> {
        if let Some(Ok(started)) = self.started.as_mut().map(oneshot::Receiver::try_recv) {
            self.started = None;
            match started {
                Ok(running) => self.running = Some(running),
                Err(why) if self.process.is_alive() => return Err(why),
                Err(_) => {}
            }
        }
        Ok(self.running.as_ref().filter(|_| self.process.is_alive()))
    }

    /// Ends the process. The caller decides about the effect on its disk.
    pub(crate) fn kill(&mut self, power_cut: bool) {
        // Dropped as the process's code, and once it cannot reach a disk any more.
        let process = self.process.clone();
        let running = self.running.take();
        let started = self.started.take();
        process.kill(power_cut);
        process.run(|| drop((running, started)));
    }
}

/// A node's configuration, with the members of its cluster.
#[derive(Debug, Clone)]
pub(crate) struct NodeConfig {
    pub(crate) id: NodeId,
    /// Includes this node.
    pub(crate) members: Vec<NodeId>,
    /// The node joined after the founding.
    pub(crate) joined: bool,
    pub(crate) shards: u16,
    pub(crate) timing: Timing,
    pub(crate) housekeeping: Housekeeping,
}

/// Short intervals, so that a simulation includes work that usually happens every few minutes.
pub(crate) const HOUSEKEEPING: Housekeeping = Housekeeping {
    sweep_every: Duration::from_millis(900),
    purge_every: Duration::from_millis(700),
    collect_every: Duration::from_millis(1_500),
    log_keep_entries: 100,
    replace_after: Duration::from_secs(300),
};

impl NodeConfig {
    fn of_three(id: NodeId, timing: Timing) -> Self {
        Self { id, members: NODES.into(), joined: false, shards: SHARDS, timing, housekeeping: HOUSEKEEPING }
    }

    fn peers(&self) -> Vec<Peer> {
        let address = |id| if id == self.id { own_address() } else { peer_address(id) };
        self.members.iter().map(|id| Peer { id: *id, address: address(*id).to_string() }).collect()
    }

    /// Starts the node's cluster.
    pub(crate) async fn start(
        &self,
        ground: &Ground,
        engine: Engine,
        listener: Arc<dyn ApplyListener>,
        service: Arc<dyn PeerService>,
    ) -> Result<Cluster, StartError> {
        let options = ClusterOptions {
            founding_level: chat::level::NEWEST,
            node: self.id,
            cluster: CLUSTER.to_owned(),
            members: self.peers(),
            joined: self.joined,
            shards: self.shards,
            listen: own_address(),
            tls: PeerTls { ca: ground.tls.ca.clone(), certificate: ground.tls.certificate.clone() },
            timing: self.timing,
            housekeeping: self.housekeeping,
            level: chat::level::NEWEST,
            versions: Versions::default(),
            engine,
            clock: Clock::default(),
            scrub: Scrubbing { every: Duration::ZERO, bytes_per_s: 1 },
            copy_bytes_per_s: chat::limits::COPY_BYTES_PER_S,
        };
        Cluster::start(options, listener, service).await
    }

    /// Returns once the cluster is founded, and this node knows it.
    pub(crate) async fn found(&self, cluster: &Cluster) {
        let nodes = self.peers().into_iter().map(|peer| (peer.id, peer.address)).collect();
        let shards = self.shards;
        let stream_epoch = 1;
        let level = chat::level::NEWEST;
        let command = ClusterCommand::FoundAt { cluster: CLUSTER.to_owned(), shards, stream_epoch, nodes, level };
        while cluster.submit(ShardId::META, Command::Cluster(command.clone())).await.is_err() {
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
        cluster.opened().await;
    }
}

/// The program of one of three nodes.
pub(crate) async fn run(ground: Arc<Ground>, id: NodeId, timing: Timing) -> Result<Cluster, String> {
    let engine = ground.open(id)?;
    let hub = Arc::new(Hub::default());
    let config = NodeConfig::of_three(id, timing);
    let cluster = config
        .start(&ground, engine, hub.clone(), Arc::new(IgnoredMessages))
        .await
        .map_err(|error| error_chain(&error))?;
    let started = cluster.clone();
    tokio::spawn(async move {
        config.found(&started).await;
        door::open(client_address(id), started, hub).await;
    });
    Ok(cluster)
}

/// The program of a copy of a running node. Returns the address of the first process, once this one must end.
pub(crate) async fn run_copy(ground: Arc<Ground>, id: NodeId) -> Result<String, String> {
    let config = NodeConfig::of_three(id, Timing::default());
    let started =
        config.start(&ground, ground.open_copy(id)?, Arc::new(Hub::default()), Arc::new(IgnoredMessages)).await;
    Ok(started.map_err(|error| error_chain(&error))?.duplicated().await)
}

pub(crate) fn error_chain(error: &dyn std::error::Error) -> String {
    let causes = std::iter::successors(error.source(), |cause| cause.source());
    causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}"))
}
