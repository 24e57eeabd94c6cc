//! Second step of the start: the cluster, with the services that its replicas and other nodes call from the first
//! moment on.

use std::sync::Arc;

use actix::{Arbiter, ArbiterHandle};
use anyhow::Context;
use cluster::{Cluster, LiveAuthorities, LiveCertificate, PeerTls};
use node_base::config::NodeConfig;
use node_base::connection_limit::ConnectionLimit;
use node_base::net::outbound::Outbound;
use node_base::started_cluster::StartedCluster;
use node_base::tls::{AuthorityFile, CertificateFiles};
use node_control::status::DiskSpace;
use parking_lot::Mutex;
use security::SecurityLog;
use security::addresses::Proxies;
use security::copies::{LogKeeper, LogKeeperOptions};
use security::evidence::{AuditReader, Inquiries};
use security::network::Networks;
use security::response::{self, DetectionReceiver, Tables};
use security::syslog::{Sender, Sink};
use security::watch::Detector;
use storage::files::FileStore;
use storage::{BodySealer, Texts, WordSealer};
use tokio::sync::mpsc::Receiver;
use tokio::task::AbortHandle;

use super::apply_listener::NodeListener;
use super::options::{cluster_options, security_options};
use super::peer_services::PeerServices;
use super::storage::Stored;
use super::{descriptors, renewing, threads, watching};
use crate::backends::app_events::EventNotifier;
use crate::backends::push::{ConnectedDevices, NotifiedKey, NotifiedUsers};
use crate::clients::client_metrics::ClientMetrics;
use crate::clients::long_polling::LongPolling;
use crate::messaging::delivery::DeliveryHandle;
use crate::messaging::directory::{ConversationRegistry, SessionRegistry};
use crate::messaging::files::{Bucket, FileService};
use crate::messaging::filters::MessageFilters;
use crate::messaging::history::EventEncoder;
use crate::messaging::presence::PresenceHandle;
use crate::messaging::rates::RateLimits;
use crate::messaging::router::RequestForwarding;
use crate::messaging::search::{MessageSearch, SignatureFiles};
use crate::messaging::usage::UsageCounts;
use crate::operators::node_reports::NodeReports;
use crate::peers::{PeerMessages, Topic};
use crate::people::actions::RemoteActions;
use crate::people::containment::Containments;
use crate::people::notify::{CopyInbox, copy_inbox};
use crate::people::privacy::RecordsService;
use crate::people::search::UserSearch;
use crate::people::vault::KeySync;
use crate::run::acme::AcmeService;

/// The cluster, and everything that runs with it.
pub(super) struct Replicas {
    pub(super) cluster: Cluster,
    pub(super) tables: Arc<Tables>,
    /// Detection.
    pub(super) detector: Detector,
    pub(super) security: SecurityLog,
    pub(super) delivery: DeliveryHandle,
    pub(super) metrics: Arc<ClientMetrics>,
    pub(super) usage: Arc<UsageCounts>,
    pub(super) sessions: SessionRegistry,
    pub(super) long_polling: Arc<LongPolling>,
    pub(super) connection_limit: ConnectionLimit,
    pub(super) presence: PresenceHandle,
    pub(super) containments: Containments,
    pub(super) rate_limits: Arc<RateLimits>,
    pub(super) records: Arc<RecordsService>,
    pub(super) node_reports: NodeReports,
    pub(super) remote_actions: RemoteActions,
    pub(super) inquiries: Inquiries,
    pub(super) key_sync: KeySync,
    pub(super) files: FileService,
    pub(super) filters: MessageFilters,
    pub(super) outbound: Outbound,
    pub(super) event_notifier: EventNotifier,
    pub(super) connected_devices: ConnectedDevices,
    pub(super) user_search: UserSearch,
    pub(super) message_search: MessageSearch,
    pub(super) notified_users: NotifiedUsers,
    /// Receives the notified keys that were read. Taken by the task that handles them.
    pub(super) notified_keys: Mutex<Option<Receiver<NotifiedKey>>>,
    /// The start of the background tasks takes it.
    pub(super) notice_copies: Mutex<Option<CopyInbox>>,
    pub(super) forwarding: Arc<RequestForwarding>,
    pub(super) client_certificate: Arc<LiveCertificate>,
    /// `None` without `[acme] name`.
    pub(super) acme: Option<Arc<AcmeService>>,
    /// For other nodes and operators, who trust the cluster's own authority.
    pub(super) peer_certificate: Arc<LiveCertificate>,
    /// The cluster's own authority. Two while one takes the place of the other.
    pub(super) authorities: Arc<LiveAuthorities>,
    /// The check for failed replicas. It must end before the replicas are stopped.
    pub(super) health_check: AbortHandle,
}

/// Starts the cluster. Also returns the receiver for messages of detection between nodes. It is long because it creates
/// every part once, in the order of their dependencies.
pub(super) async fn start(config: &NodeConfig, stored: &Stored) -> anyhow::Result<(Replicas, DetectionReceiver)> {
    let Stored { keys, vault, .. } = stored;
    let started_cluster = StartedCluster::default();
    let tables = Tables::open(&config.security.tables(), config.security.situation())
        .context("cannot apply the [security] settings")?;
    let networks = Networks::open(config.security.geoip_city.as_deref(), config.security.geoip_asn.as_deref());
    let networks = Arc::new(networks.context("cannot apply the [security] settings")?);
    let proxies = Proxies::of_this_machine(&config.client.proxies);
    let detector = Detector::new(tables.rules.clone(), networks.clone(), proxies.clone());
    let options = security_options(config, keys, vault, (&detector, networks), &started_cluster);
    let (security, lengths) = security::journal::open_with_lengths(options).context("cannot open the audit logs")?;
    if let Some(syslog) = &config.security.syslog {
        let sender = Sender {
            cluster: config.cluster.id.clone(),
            node: config.node.id,
            name: config.node.name.clone(),
            audit_dir: config.audit_dir(),
        };
        let sink = Sink::new(sender, syslog).context("cannot apply the [security.syslog] settings")?;
        actix::spawn(sink.run(security.signed()));
    }
    let arbiters: Vec<ArbiterHandle> = (0..threads()).map(|_| Arbiter::new().handle()).collect();
    let connection_limit = descriptors::connection_limit(config);
    let max_connections = usize::try_from(connection_limit.connections).unwrap_or(usize::MAX);
    let delivery = DeliveryHandle::new(max_connections);
    let presence_arbiter = Arbiter::new().handle();
    for arbiter in arbiters.iter().chain([&presence_arbiter]) {
        // The arbiter has just started, so it accepts the task.
        arbiter.spawn_fn(cluster::serving::begin_serving);
    }
    let rate_limits = Arc::new(RateLimits::new(&config.rates, proxies));
    let store = FileStore::open(&config.node.data_dir, &keys.cluster).context("cannot open the directory of files")?;
    let outbound = Outbound::new(config).context("cannot apply the [outbound] settings")?;
    let bucket = config
        .bucket
        .as_ref()
        .map(|section| Bucket::open(section, outbound.proxy(), config.notify.own_ca()))
        .transpose()
        .context("cannot apply the [bucket] settings")?;
    let disk = stored.disk_space.clone();
    let has_space = Box::new(move || disk.last_reading().space == DiskSpace::Ample);
    let log_keeper = LogKeeper::open(LogKeeperOptions {
        audit: config.audit_dir(),
        log: security.clone(),
        lengths,
        retention: config.security.retention(),
        check_every: config.storage.scrub_every,
        has_space: has_space.clone(),
        send: |cluster, node, message| cluster.send_message(node, Topic::AuditCopies.encode(&message)),
    });
    let log_keeper = log_keeper.context("cannot open the copies of audit logs")?;
    let files = FileService::new(
        store,
        &config.node.data_dir,
        &keys.cluster,
        (has_space.clone(), bucket, crate::messaging::files::VirusScan::of(&config.scan, &security, &detector)),
        started_cluster.clone(),
    )
    .context("cannot start the thread for files")?;
    let sealer = BodySealer::new(vault.clone());
    let encoder = EventEncoder::new(sealer.clone());
    let reads = security.backend_reads().clone();
    let usage = Arc::new(UsageCounts::open(&config.node.data_dir, config.node.id, &keys.cluster));
    let words = WordSealer::new(&keys.cluster);
    let filters = MessageFilters::new(started_cluster.clone(), outbound.clone(), words, reads, usage.last_uses.clone());
    let directory = ConversationRegistry::new(
        arbiters,
        sealer,
        rate_limits.clone(),
        (files.clone(), filters.clone()),
        usage.clone(),
        started_cluster.clone(),
        max_connections,
    );
    let sessions = SessionRegistry::new(max_connections);
    let presence = PresenceHandle::default();
    let containments = Containments::new(sessions.clone(), rate_limits.clone(), security.clone());
    let records = RecordsService::new(
        config.audit_dir(),
        log_keeper.clone(),
        &keys.cluster,
        vault.clone(),
        started_cluster.clone(),
    );
    let records = Arc::new(records);
    let certificate_actions = renewing::certificate_actions(config);
    let remote_actions = RemoteActions::new(containments.clone(), certificate_actions, started_cluster.clone());
    let inquiries =
        Inquiries::new(AuditReader::new(config.audit_dir()), log_keeper.clone(), |cluster, node, message| {
            cluster.send_message(node, Topic::Inquiries.encode(&message))
        });
    let (detection_sender, detection_receiver) = response::channel();
    let search_cache = config.storage.search_cache_bytes;
    let signatures = SignatureFiles::new(&config.node.data_dir, &keys.node, vault.clone(), search_cache, has_space);
    let message_search =
        MessageSearch::new(started_cluster.clone(), vault.clone(), signatures, search_cache, threads());
    let keep_copies = config.retention.keep_copies;
    let key_check = node_control::losses::DueStep::key_check(&config.node.data_dir);
    let key_sync = KeySync::new(vault.clone(), keep_copies, key_check, started_cluster.clone());
    let metrics = Arc::<ClientMetrics>::default();
    let event_notifier = EventNotifier::new(started_cluster.clone());
    let connected_devices = ConnectedDevices::new(sessions.clone(), started_cluster.clone());
    let node_reports = NodeReports::new(started_cluster.clone());
    let user_search = UserSearch::new(started_cluster.clone(), Texts::new(vault.clone()));
    key_sync.subscribe(sessions.clone());
    key_sync.subscribe(message_search.clone());
    key_sync.subscribe(user_search.clone());
    key_sync.subscribe(delivery.rooms.clone());
    let (notified_users, notified_keys) = NotifiedUsers::new();
    let listener = Arc::new(NodeListener {
        delivery: delivery.clone(),
        directory: directory.clone(),
        sessions: sessions.clone(),
        presence: presence.clone(),
        containments: containments.clone(),
        metrics: metrics.clone(),
        event_notifier: event_notifier.clone(),
        notified_users: notified_users.clone(),
        user_search: user_search.clone(),
        message_search: message_search.clone(),
        encoder,
    });
    let mut peers = PeerMessages::default();
    let forwarding = RequestForwarding::new(directory, delivery.clone(), &mut peers);
    delivery.rooms.register(&mut peers);
    let long_polling = LongPolling::new(started_cluster.clone(), metrics.clone(), &mut peers);
    let notice_copies = copy_inbox(&mut peers);
    let services = PeerServices {
        presence: presence.clone(),
        security: security.clone(),
        detection: detection_sender,
        remote_actions: remote_actions.clone(),
        inquiries: inquiries.clone(),
        records: records.clone(),
        key_sync: key_sync.clone(),
        files: files.clone(),
        connected_devices: connected_devices.clone(),
        node_reports: node_reports.clone(),
        event_notifier: event_notifier.clone(),
        user_search: user_search.clone(),
        message_search: message_search.clone(),
    };
    services.register(&mut peers, &started_cluster);
    let acme = AcmeService::open(config, &outbound, &started_cluster, &mut peers).await;
    let certificates = Certificates::open(config).context("cannot load a certificate")?;
    let authorities = certificates.authorities.live();
    let client_certificate = certificates.client.live();
    let peer_certificate = certificates.peer.live();
    let options = cluster_options(config, &stored.engine, stored.clock.clone(), certificates.of_peers());
    let cluster = Cluster::start(options, listener, Arc::new(peers)).await.context("cannot start the replicas")?;
    started_cluster.set(cluster.clone());
    log_keeper.start(&cluster);
    tokio::spawn(delivery.rooms.clone().exchange_counts(cluster.clone()));
    presence.start(&presence_arbiter, cluster.clone(), delivery.clone());
    let checks = watching::watch_replicas(
        cluster.clone(),
        stored.engine.clone(),
        vault.clone(),
        security.clone(),
        detector.clone(),
    );
    let health_check = tokio::spawn(checks).abort_handle();
    watching::watch_certificates([certificates.client, certificates.peer], &detector, config.node.id);
    tokio::spawn(certificates.authorities.watch());
    let renewal =
        renewing::keep_renewed(config.clone(), peer_certificate.clone(), authorities.clone(), remote_actions.clone());
    tokio::spawn(renewal);
    let replicas = Replicas {
        cluster,
        tables: Arc::new(tables),
        detector,
        security,
        delivery,
        metrics,
        usage,
        sessions,
        long_polling,
        connection_limit,
        presence,
        containments,
        rate_limits,
        records,
        remote_actions,
        inquiries,
        key_sync,
        files,
        filters,
        outbound,
        event_notifier,
        connected_devices,
        user_search,
        message_search,
        node_reports,
        notified_users,
        notified_keys: Mutex::new(Some(notified_keys)),
        notice_copies: Mutex::new(Some(notice_copies)),
        forwarding,
        client_certificate,
        acme,
        peer_certificate,
        authorities,
        health_check,
    };
    Ok((replicas, detection_receiver))
}

/// The certificates of this node's listeners.
struct Certificates {
    client: CertificateFiles,
    peer: CertificateFiles,
    authorities: AuthorityFile,
}

impl Certificates {
    fn open(config: &NodeConfig) -> anyhow::Result<Self> {
        Ok(Self {
            client: CertificateFiles::open(&config.client.certificate, &config.client.private_key)?,
            peer: CertificateFiles::open(&config.peer.certificate, &config.peer.private_key)?,
            authorities: AuthorityFile::open(&config.peer.ca)?,
        })
    }

    fn of_peers(&self) -> PeerTls {
        PeerTls { ca: self.authorities.live(), certificate: self.peer.live() }
    }
}
