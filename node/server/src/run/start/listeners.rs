//! Last step of the start: the listeners. The one for operators opens first, since a node that its peers refuse needs
//! their help.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use actix_web::dev::{Server, ServerHandle};
use anyhow::Context;
use node_base::apps::clients::AllClients;
use node_base::config::{self, NodeConfig, NodeKeys};
use node_base::tls;

use super::replicas::Replicas;
use super::services::NodeServices;
use super::storage::Stored;
use super::threads;
use crate::backends::consumers::PollingBackends;
use crate::calls::CallMedia;
use crate::clients::link_previews::LinkPreviews;
use crate::clients::listener;
use crate::clients::page_reads::PageLimiter;
use crate::clients::server_api::StaffApi;
use crate::clients::services::Services;
use crate::clients::session::WorkerContext;
use crate::operators::admin::{self, AdminServices, NodeParts, StaffService};
use crate::operators::importing::ImportService;
use crate::operators::nodes::NodesService;

/// The open listeners.
pub(super) struct NodeListeners {
    operators: ServerHandle,
    clients: Option<ServerHandle>,
    people: StaffApi,
    node: Arc<NodeParts>,
    /// True once clients are served.
    serving: Arc<AtomicBool>,
}

impl NodeListeners {
    pub(super) fn open(
        config: &NodeConfig,
        stored: &Stored,
        replicas: &Replicas,
        parts: &NodeServices,
    ) -> anyhow::Result<Self> {
        let token = config::read_token(&config.admin.token_file).context("cannot load the admin token")?;
        let cluster = &replicas.cluster;
        let serving = Arc::<AtomicBool>::default();
        let node = Arc::new(NodeParts {
            cluster: cluster.clone(),
            engine: stored.engine.clone(),
            due_epoch: node_control::losses::DueStep::epoch(&config.node.data_dir),
            passwords: parts.logins.passwords.clone(),
            security: replicas.security.clone(),
            drain_control: parts.drain_control.clone(),
            files: replicas.files.clone(),
            presence: replicas.presence.clone(),
            backups: parts.backups.clone(),
            compaction: parts.compaction.clone(),
            disk_space: stored.disk_space.clone(),
            notifier: parts.notifier.clone(),
            access: parts.response.access.clone(),
            claims: parts.people.claims.clone(),
            texts: parts.texts.clone(),
            proxies: replicas.rate_limits.proxies.clone(),
            log_keeper: replicas.records.keeper().clone(),
            containments: replicas.containments.clone(),
            settings: config.cluster_settings(&stored.keys.cluster),
            connection_limit: replicas.connection_limit,
            serving: serving.clone(),
            knows_level: AtomicBool::new(false),
            usage: replicas.usage.clone(),
            metrics: replicas.metrics.clone(),
            message_search: replicas.message_search.clone(),
            imports: ImportService::new(
                cluster.clone(),
                stored.vault.clone(),
                replicas.files.clone(),
                replicas.user_search.clone(),
            ),
            later: parts.later.clone(),
            broadcasts: parts.backends.broadcasts.clone(),
            certificates: [
                ("clients", replicas.client_certificate.clone()),
                ("nodes", replicas.peer_certificate.clone()),
            ],
            public_certificate: replicas.acme.as_ref().map(|acme| acme.certificate()),
            authorities: replicas.authorities.clone(),
            started: stored.started,
        });
        let people = StaffApi::default();
        let keys = NodeKeys { node: stored.keys.node.clone(), cluster: stored.keys.cluster.clone() };
        let services = AdminServices {
            node: node.clone(),
            nodes: NodesService::new(cluster.clone(), config, keys, stored.vault.clone(), &token),
            staff: StaffService::new(cluster.clone(), parts.logins.factors.clone()),
            incidents: parts.response.incidents.clone(),
            keys: replicas.key_sync.clone(),
            erasures: parts.people.erasures.clone(),
            disclosures: parts.people.disclosures.clone(),
            privacy: parts.people.privacy.clone(),
            webhooks: parts.backends.webhooks.clone(),
            push: parts.backends.push.clone(),
            providers: parts.logins.providers.clone(),
            ldap: parts.logins.ldap.clone(),
            filters: replicas.filters.clone(),
            node_reports: replicas.node_reports.clone(),
            staff_api: people.clone(),
            configured_access: admin::configured_access(config),
            hsts: config.client.hsts,
        };
        let tls = tls::server_config(replicas.peer_certificate.clone(), false);
        let server = admin::serve(config.admin.listen, tls, &token, services)
            .with_context(|| format!("cannot listen for admin requests on {}", config.admin.listen))?;
        Ok(Self { operators: spawn(server), clients: None, people, node, serving })
    }

    /// Limits the admin listener until the feature level is raised. Returns the reason, or `None` if the level is high
    /// enough.
    pub(super) fn close_if_outdated(&self) -> Option<String> {
        self.node.knows_level.store(true, Ordering::Relaxed);
        self.node.closed_reason()
    }

    /// Opens the listener for clients.
    pub(super) fn serve_clients(
        &mut self,
        config: &NodeConfig,
        replicas: &Replicas,
        parts: &NodeServices,
    ) -> anyhow::Result<()> {
        let node = self.node.clone();
        let services = Arc::new(Services {
            cluster: replicas.cluster.clone(),
            router: parts.router.clone(),
            history: parts.history.clone(),
            authenticator: parts.logins.authenticator.clone(),
            factors: parts.logins.factors.clone(),
            security: replicas.security.clone(),
            metrics: replicas.metrics.clone(),
            providers: parts.logins.providers.clone(),
            sessions: replicas.sessions.clone(),
            usage: replicas.usage.clone(),
            long_polling: replicas.long_polling.clone(),
            pages: PageLimiter::default(),
            presence: replicas.presence.clone(),
            rate_limits: replicas.rate_limits.clone(),
            containments: replicas.containments.clone(),
            app_clients: AllClients::default(),
            detector: replicas.detector.clone(),
            login_questions: parts.response.login_questions.clone(),
            access: parts.response.access.clone(),
            texts: parts.texts.clone(),
            privacy: parts.people.privacy.clone(),
            erasures: parts.people.erasures.clone(),
            archives: parts.people.archives.clone(),
            files: replicas.files.clone(),
            filters: replicas.filters.clone(),
            event_notifier: replicas.event_notifier.clone(),
            polling_backends: PollingBackends::default(),
            later: parts.later.clone(),
            broadcasts: parts.backends.broadcasts.clone(),
            connected_devices: replicas.connected_devices.clone(),
            user_search: replicas.user_search.clone(),
            message_search: replicas.message_search.clone(),
            group_names: Default::default(),
            link_previews: Arc::new(LinkPreviews::new(&replicas.outbound, replicas.rate_limits.clone())),
            call_media: CallMedia::start(&replicas.outbound, &replicas.cluster, &replicas.containments)
                .context("cannot apply the [calls] settings")?,
            notifier: parts.notifier.clone(),
            page_url: config.page_url(),
            // A developer may type the login by hand.
            login_timeout_ms: if config.client.local_pages { 120_000 } else { chat::limits::LOGIN_TIMEOUT_MS },
            serves_clients: Box::new(move || node.serves_clients()),
        });
        replicas.key_sync.subscribe(services.link_previews.clone());
        self.people.open(services.clone());
        let fan_out = replicas.delivery.clone();
        let history = parts.history.clone();
        let floor = move || WorkerContext::open(&fan_out, history.clone());
        let mut tls = tls::server_config(replicas.client_certificate.clone(), config.client.tls12);
        tls.alpn_protocols = vec![b"http/1.1".to_vec()];
        if let Some(public) = &self.node.public_certificate {
            public.add_to(&mut tls);
        }
        let server = listener::serve_clients(config, threads(), services, tls, floor)?;
        self.clients = Some(spawn(server));
        self.serving.store(true, Ordering::Relaxed);
        Ok(())
    }

    pub(super) async fn stop(self) {
        for listener in self.clients.into_iter().chain([self.operators]) {
            listener.stop(true).await;
        }
    }
}

fn spawn(server: Server) -> ServerHandle {
    let handle = server.handle();
    actix::spawn(server);
    handle
}
