//! The parts of the running node that handlers of the admin listener use.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use chat::app::{is_forbidden_for_new, is_reserved};
use chat::command::UserCommand;
use chat::errors::ErrorCode;
use chat::ids::{NodeId, ShardId};
use chat::level;
use chat::staff::StaffRole;
use chat::team::AccountDetails;
use chat::user::AccountKind;
use cluster::{Cluster, ClusterStatus, Comparison, LiveAuthorities, LiveCertificate, ShardDigest};
use node_auth::registration::{self, RegistrationError};
use node_auth::{Identity, PasswordError, Passwords};
use node_base::apps::quota::{self, QuotaExceeded};
use node_base::connection_limit::ConnectionLimit;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_base::tls::PublicCertificate;
use node_control::damage::KnownDamage;
use node_control::init::trust::fingerprint;
use node_control::status::{Assessment, AuditLogsStatus, NewUser, NodeStatus, Readiness, StorageStatus};
use security::SecurityLog;
use security::addresses::Proxies;
use security::copies::LogKeeper;
use storage::{Engine, TextKind, Texts};
use tokio::sync::mpsc;
use tokio::time::timeout;
use uuid::Uuid;

use super::metrics::{self, MetricsFormat, NodeReadings, ProcessUse};
use super::staff::AdminCaller;
use crate::backends::broadcasts::Broadcasts;
use crate::clients::client_metrics::ClientMetrics;
use crate::messaging::drain::DrainControl;
use crate::messaging::files::FileService;
use crate::messaging::presence::PresenceHandle;
use crate::messaging::search::MessageSearch;
use crate::messaging::usage::UsageCounts;
use crate::operators::backup_source::BackupService;
use crate::operators::compaction::CompactionWatch;
use crate::operators::disk_space::DiskSpaceWatch;
use crate::operators::importing::ImportService;
use crate::people::access::AccountAccess;
use crate::people::access::reach::{Sponsor, opens_team};
use crate::people::containment::Containments;
use crate::people::later::LaterService;
use crate::people::notify::Notifier;
use crate::people::privacy::ClaimsService;

/// Limit for the metrics that wait for the disk. Monitoring needs the others most while that hangs.
const DISK_TIMEOUT: Duration = Duration::from_secs(2);

/// Handlers call the parts directly, or the methods here, which need several parts.
pub struct NodeParts {
    pub cluster: Cluster,
    pub engine: Engine,
    pub passwords: Passwords,
    pub security: SecurityLog,
    pub drain_control: DrainControl,
    pub files: FileService,
    pub presence: PresenceHandle,
    pub backups: BackupService,
    pub compaction: CompactionWatch,
    pub disk_space: DiskSpaceWatch,
    pub notifier: Notifier,
    pub access: AccountAccess,
    pub claims: ClaimsService,
    pub texts: Texts,
    pub proxies: Proxies,
    pub(crate) due_epoch: node_control::losses::DueStep,
    pub(crate) log_keeper: Arc<LogKeeper>,
    pub(crate) containments: Containments,
    /// The digests of the cluster's settings with which the node has started.
    pub(crate) settings: BTreeMap<String, String>,
    pub(crate) connection_limit: ConnectionLimit,
    pub(crate) metrics: Arc<ClientMetrics>,
    pub(crate) usage: Arc<UsageCounts>,
    pub(crate) message_search: MessageSearch,
    pub(crate) imports: ImportService,
    pub(crate) later: LaterService,
    pub(crate) broadcasts: Broadcasts,
    /// The certificates, with the listeners that use them.
    pub certificates: [(&'static str, Arc<LiveCertificate>); 2],
    /// `None` without `[acme] name`.
    pub public_certificate: Option<Arc<PublicCertificate>>,
    /// The cluster's own authority, which signs the nodes' certificates.
    pub authorities: Arc<LiveAuthorities>,
    /// True once the listener for clients is open.
    pub serving: Arc<AtomicBool>,
    /// True once the feature level is known: a node without metadata has the oldest one, and is not closed for that.
    pub(crate) knows_level: AtomicBool,
    pub started: Instant,
}

impl NodeParts {
    /// Nodes that are leaving the cluster, each with the number of files and shards that it still has to hand over.
    async fn leaving(&self, cluster: &ClusterStatus) -> Vec<(NodeId, u64)> {
        let mut leaving = Vec::new();
        for peer in cluster.peers.iter().filter(|peer| peer.state == "leaving") {
            let shards = cluster.shards.iter().filter(|shard| shard.voters.contains(&peer.node)).count();
            leaving.push((peer.node, shards as u64 + self.files.leaving_files(peer.node).await.left));
        }
        leaving
    }

    pub(super) fn status(&self) -> NodeStatus {
        let stats = self.engine.stats();
        let disk_reading = self.disk_space.last_reading();
        NodeStatus {
            jobs: self.cluster.jobs().status(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            uptime_ms: u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX),
            sessions: self.drain_control.sessions.connections() as u64,
            draining: self.drain_control.is_draining(),
            closed: self.closed_reason(),
            storage: StorageStatus {
                commits: stats.commits,
                records: stats.records,
                bytes_on_disk: stats.bytes_on_disk,
                database_bytes: stats.space.disk_bytes,
                live_bytes: stats.space.live_bytes,
                dead_percent: stats.space.dead_percent(),
                compaction_due: self.compaction.is_due(&stats.space),
                compaction_waits: self.compaction.wait_reason(),
                queued: stats.queue_depth as u64,
                failed: self.engine.failed(),
                room: disk_reading.space,
                free_bytes: disk_reading.fullest.bytes,
            },
            presence: self.presence.observable_state(),
            passwords: self.passwords.observable_state(),
            files: self.files.counts(),
            shared_address: self.proxies.shared_address(),
            authorities: self.authorities.certificates().iter().map(fingerprint).collect(),
            restore: self.containments.restore_locks(),
            audit_logs: AuditLogsStatus { checking: self.log_keeper.is_checking(), damage: self.log_keeper.damage() },
            bucket_error: self.files.bucket_error(),
            settings: self.settings.clone(),
            cluster: self.cluster.status(),
        }
    }

    /// The one decision behind both `/readyz`. It reads only memory, because the disk may hang.
    fn assessment(&self) -> Assessment {
        let mut assessment = Assessment::of(&self.cluster.status(), self.engine.failed().as_deref());
        let if_so = |is_so: bool, reason: &str| is_so.then(|| reason.to_owned());
        assessment.own_faults(if_so(self.security.has_failed(), "cannot write the security log: no user can log in"));
        assessment.shared_faults(self.disk_space.unready_reason());
        assessment.own_faults(self.drain_control.refusal().map(str::to_owned));
        let starting = || if_so(!self.serving.load(Ordering::Relaxed), "clients are not served yet");
        assessment.own_faults(self.closed_reason().or_else(starting));
        assessment
    }

    /// `None` unless the node waits for the operator to raise the feature level.
    pub(crate) fn closed_reason(&self) -> Option<String> {
        let is_closed = self.knows_level.load(Ordering::Relaxed) && self.cluster.level() < level::SERVED;
        is_closed.then(|| {
            format!(
                "the cluster is at feature level {}, and serves clients from level {} on: run campanile cluster upgrade",
                self.cluster.level(),
                level::SERVED
            )
        })
    }

    /// Returns whether a load balancer should send clients to this node.
    pub(crate) fn serves_clients(&self) -> bool {
        self.assessment().is_good_choice
    }

    pub(super) fn readiness(&self) -> Readiness {
        let mut readiness = self.assessment().readiness;
        readiness.warnings.extend(KnownDamage::of_files(&self.files.counts()).map(|damage| damage.advice()));
        readiness
    }

    /// The page for monitoring.
    pub(super) async fn metrics(&self, format: MetricsFormat) -> Result<String, OperatorRefusal> {
        let cluster = self.cluster.clone();
        // This reads the storage, which must not block this thread.
        let incidents = tokio::task::spawn_blocking(move || metrics::open_incidents(&cluster));
        let (incidents, audit) =
            tokio::join!(timeout(DISK_TIMEOUT, incidents), timeout(DISK_TIMEOUT, self.security.observe()));
        let ends = self.certificates.iter().filter_map(|(name, live)| Some((*name, live.ends_s()?)));
        // A certificate that is missing counts as one that has ended, so that the same alert reports it.
        let public = self.public_certificate.as_ref().map(|public| public.facts().map_or(0, |facts| facts.ends_s));
        let ends = ends.chain(public.map(|ends_s| ("acme", ends_s)));
        let ends = ends.chain(self.authorities.ends_s().map(|ends_s| ("authority", ends_s)));
        let status = self.status();
        let files = Some(self.files.cluster_counts().await);
        let readings = NodeReadings {
            leaving: self.leaving(&status.cluster).await,
            status,
            ready: self.readiness().ready,
            clients: self.metrics.clone(),
            connection_limit: self.connection_limit,
            storage: self.engine.stats(),
            audit: audit.ok().and_then(Result::ok),
            incidents: incidents.ok().and_then(Result::ok).flatten(),
            certificates: ends.collect(),
            backups: self.backups.last_copies(),
            files: files.filter(|files| files.known && files.silent.is_empty()),
            questions: self.cluster.questions(),
            records_read: self.cluster.records_read(),
            file_requests_to_all: self.files.requests_to_all(),
            search_cache_bytes: self.message_search.cache_bytes(),
            process: ProcessUse::now(),
        };
        metrics::page(readings, format)
            .map_err(|_| OperatorRefusal::new(ErrorCode::Internal, "cannot write the metrics"))
    }

    pub(super) async fn digests(&self) -> Result<Vec<ShardDigest>, OperatorRefusal> {
        let mut digests = Vec::new();
        // A replica that was removed meanwhile is skipped.
        for shard in (0..=self.cluster.shards()).filter(|shard| self.cluster.holds(ShardId(*shard))) {
            let digest = self.cluster.digest(ShardId(shard)).await;
            digests.push(digest.map_err(OperatorRefusal::internal)?);
        }
        Ok(digests)
    }

    /// Compares all replicas of a shard.
    pub(super) async fn verify(&self, shard: ShardId) -> Result<Comparison, OperatorRefusal> {
        self.require_shard(shard)?;
        Ok(self.cluster.verify(shard).await?)
    }

    /// The sealed frames of one shard for a backup: as it was cut, or else with everything that is committed.
    pub(super) async fn backup(&self, backup: Uuid, shard: ShardId) -> Result<mpsc::Receiver<Bytes>, OperatorRefusal> {
        self.require_shard(shard)?;
        let committed = self.cluster.read_barrier(shard).await?;
        self.backups.copy(self.engine.clone(), backup, shard, committed)
    }

    fn require_shard(&self, shard: ShardId) -> Result<(), OperatorRefusal> {
        if shard.0 > self.cluster.shards() {
            return Err(OperatorRefusal::new(ErrorCode::InvalidField, format!("there is no shard {}", shard.0)));
        }
        Ok(())
    }

    pub(super) async fn add_user(&self, user: NewUser, caller: &AdminCaller) -> Result<AccountKind, OperatorRefusal> {
        let NewUser { app, user, password } = user;
        if is_forbidden_for_new(&user) && !is_reserved(&user) {
            let message = format!("user: {user} has a special meaning: choose another id");
            return Err(OperatorRefusal::new(ErrorCode::InvalidField, message));
        }
        let meta = metadata::read(&self.cluster).await?;
        metadata::require_app(&meta, &app)?;
        // Whoever chooses the password can log in.
        let sponsor = match password.is_none() || caller.is_allowed(&[StaffRole::AppAdmin], Some(&app)) {
            true => Sponsor::Team,
            false => Sponsor::Operator { opens_team: opens_team(&meta, &app)? },
        };
        quota::check_user_limit(&self.cluster, &app).map_err(|full| match full {
            QuotaExceeded::Full => OperatorRefusal::new(ErrorCode::LimitReached, format!("app {app}: {full}")),
            QuotaExceeded::Unreadable(error) => error.into(),
        })?;
        let erased = || {
            OperatorRefusal::new(ErrorCode::UserErased, format!("user {user} was erased: the id cannot be used again"))
        };
        if self.texts.is_erased(&app, &user) {
            return Err(erased());
        }
        let password = match password {
            None => None,
            Some(password) => {
                let identity = Identity { app: app.clone(), user: user.clone() };
                self.access.check_not_personal(&identity, &password, None).await.map_err(password_refusal)?;
                let hash = self.passwords.hash(&password).await.map_err(password_refusal)?;
                Some(self.texts.seal(&app, &user, TextKind::Password, &hash).map_err(|_| erased())?)
            }
        };
        let refused = |code, message| Err(OperatorRefusal::new(code, message));
        let kind = sponsor.new_kind();
        let command = match kind.is_outsider() {
            true => {
                UserCommand::CreateAccountWith { password, details: Box::new(AccountDetails::new(kind, None, None)) }
            }
            false => UserCommand::CreateAccount { password },
        };
        match registration::create_by(&self.cluster, &app, &user, command).await {
            Ok(_) => Ok(kind),
            Err(RegistrationError::Exists(existing)) if existing == user => {
                refused(ErrorCode::AccountExists, format!("user {user} of app {app} already exists"))
            }
            Err(RegistrationError::Exists(existing)) => refused(
                ErrorCode::AccountExists,
                format!("user {existing} of app {app} already exists: ids that differ only in case are the same user"),
            ),
            Err(RegistrationError::Rejected(code)) => {
                refused(code, format!("user {user} of app {app}: {}", code.name()))
            }
            Err(RegistrationError::Propose(error)) => Err(error.into()),
            Err(RegistrationError::Storage(error)) => Err(error.into()),
        }
    }
}

fn password_refusal(error: PasswordError) -> OperatorRefusal {
    let code = match error {
        PasswordError::Length | PasswordError::Common | PasswordError::Personal => ErrorCode::InvalidField,
        PasswordError::Overloaded => ErrorCode::Overloaded,
        PasswordError::Internal => ErrorCode::Internal,
    };
    OperatorRefusal::new(code, error.to_string())
}
