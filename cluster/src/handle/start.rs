//! Starts a node's part of the cluster: connections first, then replicas, then background tasks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use chat::ids::{NodeId, ShardId};
use chat::limits;
use chat::state::query;
use parking_lot::RwLock;
use rustls::{ClientConfig, ServerConfig};
use storage::StorageError;
use tokio::sync::{Notify, watch};

use super::background;
use super::options::ClusterOptions;
use crate::callbacks::{ApplyListener, PeerService};
use crate::consensus::copies::ShardCopies;
use crate::context::ClusterInner;
use crate::context::held::HeldShards;
use crate::context::leaving::Leaving;
use crate::context::reach::PeerReach;
use crate::context::relays::Relays;
use crate::context::subscriptions::Subscriptions;
use crate::context::writable::AnnouncedShards;
use crate::disk_pace::DiskPace;
use crate::disk_space::DiskSpaceGauge;
use crate::gathering::SharedDelay;
use crate::identity::Identity;
use crate::integrity::{Health, ShardView};
use crate::jobs::Jobs;
use crate::level::FeatureLevels;
use crate::maintenance::scrub::Scrub;
use crate::membership::placement::first_voters;
use crate::membership::remembering;
use crate::outside::WorkHandle;
use crate::peer::connection::PeerConnection;
use crate::peer::pool::PeerPool;
use crate::peer::server::{self, ServerOptions};
use crate::peer::trust::LiveAuthorities;
use crate::replica::{Replica, ReplicaOptions};
use crate::requests::startup::StartupHandler;
use crate::restore::RestoredView;
use crate::roster::MemberTable;
use crate::start_error::StartError;
use crate::stream::EventStreams;

/// The parts of a running node that the handle needs.
pub(super) struct Started {
    pub(super) inner: Arc<ClusterInner>,
    pub(super) scrub: Arc<Scrub>,
}

/// Starts every part once, in the order of their dependencies.
pub(super) async fn start(
    options: ClusterOptions,
    listener: Arc<dyn ApplyListener>,
    service: Arc<dyn PeerService>,
) -> Result<Started, StartError> {
    check(&options)?;
    check_level(&options)?;
    let (client_tls, server_tls) = options.tls.configs()?;
    let socket =
        server::bind(options.listen).await.map_err(|source| StartError::Listen { address: options.listen, source })?;
    let level = Arc::new(FeatureLevels::new(options.level));
    let peers = Arc::new(peer_pool(&options, level.clone(), client_tls, identity(&options).await?));
    let table = stored_table(&options, &listener).map_err(StartError::Storage)?;
    peers.sync_with(&table);
    tokio::spawn(reconnect(options.tls.ca.clone(), Arc::downgrade(&peers)));
    let server_options = server_options(&options, level.clone(), table, server_tls, &peers);
    let table = server_options.member_table.clone();
    let rejected_peers = server_options.rejected_peers.clone();
    let startup_handler = Arc::new(StartupHandler::new(&options.engine, options.shards).map_err(StartError::Storage)?);
    tokio::spawn(startup_handler.clone().accept(socket, server_options));
    let held = held_shards(&options, &table.read()).map_err(StartError::Storage)?;
    let streams = EventStreams::new(listener, peers.clone(), options.shards, |shard| held.contains_key(&shard));
    let streams = Arc::new(streams);
    let copies = Arc::new(ShardCopies::new(options.copy_bytes_per_s));
    let shared_delay = Arc::<SharedDelay>::default();
    let disk_pace = Arc::<DiskPace>::default();
    let mut replicas = Vec::with_capacity(held.len());
    for (shard, founders) in held {
        let replica = Replica::start(ReplicaOptions {
            node: options.node,
            shard,
            founders: founders.as_ref(),
            timing: options.timing,
            engine: &options.engine,
            peers: peers.clone(),
            shard_copies: copies.clone(),
            feature_levels: level.clone(),
            clock: &options.clock,
            event_streams: streams.clone(),
            shared_delay: shared_delay.clone(),
            disk_pace: disk_pace.clone(),
        });
        replicas.push(replica.await?);
    }
    let inner = Arc::new(ClusterInner {
        jobs: Jobs::default(),
        whole_reader: Default::default(),
        node: options.node,
        cluster: options.cluster,
        configured_members: options.members,
        founding_level: options.founding_level,
        member_table: table,
        reloading: Default::default(),
        peers_changed: Notify::new(),
        member_changes: watch::Sender::default(),
        expelled: peers.expelled.clone(),
        shards: options.shards,
        held_shards: HeldShards::new(options.shards, replicas),
        event_streams: streams,
        shared_delay,
        subscriptions: Subscriptions::new(options.shards),
        relays: Relays::new(options.shards, crate::outside::now_ms()),
        engine: options.engine.clone(),
        runtime: WorkHandle::current(),
        peers,
        shard_copies: copies,
        timing: options.timing,
        peer_service: service,
        leaving: Leaving::default(),
        peer_reach: PeerReach::default(),
        recovery: Default::default(),
        announced_shards: AnnouncedShards::default(),
        disk_space: DiskSpaceGauge::default(),
        disk_pace,
        feature_levels: level.clone(),
        rejected_peers,
        clock: options.clock,
    });
    inner.reload_member_table();
    if *inner.expelled.borrow() {
        return Err(StartError::Removed { node: options.node });
    }
    if let Some(needed) = level.unsupported_level() {
        return Err(StartError::Outgrown { node: options.node, supports: options.level, level: needed });
    }
    startup_handler.set_ready(inner.clone());
    let scrub = Arc::new(Scrub::default());
    background::start_all(&inner, &scrub, options.housekeeping, options.engine, options.scrub);
    Ok(Started { inner, scrub })
}

fn check(options: &ClusterOptions) -> Result<(), StartError> {
    if options.shards == 0 || options.shards > limits::SHARDS_MAX {
        return Err(StartError::Shards { shards: options.shards });
    }
    if options.members.is_empty() || options.members.len() > limits::NODES_MAX {
        return Err(StartError::Nodes { nodes: options.members.len() });
    }
    if !options.members.iter().any(|peer| peer.id == options.node) {
        return Err(StartError::NotAMember { node: options.node });
    }
    Ok(())
}

/// Refuses to start on a state with a feature level that this build does not support, before any of it is applied. A
/// damaged state is ignored here, because it is repaired and read again.
fn check_level(options: &ClusterOptions) -> Result<(), StartError> {
    let Ok(state) = options.engine.state(ShardId::META) else { return Ok(()) };
    match query::level(&RestoredView::of(state)) {
        Ok(level) if level > options.level => {
            Err(StartError::Outgrown { node: options.node, supports: options.level, level })
        }
        _ => Ok(()),
    }
}

/// Gives this process its number, and a new data directory too.
async fn identity(options: &ClusterOptions) -> Result<Identity, StartError> {
    let meta_log = options.engine.log(ShardId::META).map_err(StartError::Storage)?;
    let identity = Identity::new(options.node, options.engine.peer_record().as_deref(), Some(meta_log));
    let identity =
        identity.map_err(|error| StartError::Damaged { what: format!("the stored peer record: {error}") })?;
    remembering::store(&identity, &options.engine).await.map_err(StartError::Storage)?;
    Ok(identity)
}

/// Creates the pool without any connections.
fn peer_pool(
    options: &ClusterOptions,
    level: Arc<FeatureLevels>,
    tls: Arc<ClientConfig>,
    identity: Identity,
) -> PeerPool {
    // The address at which other nodes reach this one.
    let own = options.members.iter().find(|peer| peer.id == options.node);
    let reached = own.map(|own| own.address.clone()).unwrap_or_default();
    PeerPool::new(options.cluster.clone(), options.node, options.versions, level, tls, identity, reached)
}

/// Reads the member table that this node had when it stopped, before its replicas run.
fn stored_table(options: &ClusterOptions, listener: &Arc<dyn ApplyListener>) -> Result<MemberTable, StorageError> {
    let health = Health::new(ShardId::META, listener.clone(), watch::Sender::default());
    let view = ShardView::new(options.engine.state(ShardId::META)?, Arc::new(health));
    // Damaged data is repaired once the replicas run.
    let table = MemberTable::read(&view, options.node, &options.members);
    Ok(table.unwrap_or_else(|_| MemberTable::configured(&options.members)))
}

/// Reconnects to all peers whenever an authority was removed, so that they authenticate again.
async fn reconnect(trust: Arc<LiveAuthorities>, peers: Weak<PeerPool>) {
    let mut ended = trust.removals();
    while let Some(peers) = peers.upgrade() {
        if std::mem::replace(&mut ended, trust.removals()) != trust.removals() {
            peers.all().iter().for_each(PeerConnection::reset);
        }
        drop(peers);
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

/// The options for accepting peers.
fn server_options(
    options: &ClusterOptions,
    level: Arc<FeatureLevels>,
    members: MemberTable,
    tls: Arc<ServerConfig>,
    peers: &Arc<PeerPool>,
) -> ServerOptions {
    ServerOptions {
        versions: options.versions,
        feature_levels: level,
        cluster: options.cluster.clone(),
        node: options.node,
        member_table: Arc::new(RwLock::new(Arc::new(members))),
        tls,
        trust: options.tls.ca.clone(),
        rejected_peers: Arc::default(),
        peers: peers.clone(),
    }
}

/// The shards whose replicas run from the start, each with its founders if this node is one of them.
type FirstReplicas = BTreeMap<ShardId, Option<BTreeSet<NodeId>>>;

/// Returns the shards with local data, and those of a new cluster that begin here.
fn held_shards(options: &ClusterOptions, table: &MemberTable) -> Result<FirstReplicas, StorageError> {
    let mut held = BTreeMap::new();
    for shard in (0..=options.shards).map(ShardId) {
        let log = options.engine.log(shard)?;
        // A copy that broke off has left records, too.
        let has_some = log.bounds().last.is_some() || log.first_stored()?.is_some();
        // A restored shard is on all founders.
        let is_empty = || !has_some && options.engine.state(shard).is_ok_and(|it| it.applied().position.is_none());
        let few = first_voters(&options.members, options.founding_level, shard).filter(|_| is_empty());
        let founders = few.unwrap_or_else(|| options.members.iter().map(|peer| peer.id).collect());
        let founds = !options.joined && !table.placements.contains_key(&shard) && founders.contains(&options.node);
        if shard == ShardId::META || founds || has_some {
            held.insert(shard, founds.then(|| founders.into_iter().collect()));
        }
    }
    Ok(held)
}
