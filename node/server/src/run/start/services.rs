//! Third step of the start: the services for users, apps and operators, before their listeners open.

use std::sync::Arc;

use actix::Arbiter;
use anyhow::Context;
use node_auth::factor::Factors;
use node_auth::{Authenticator, ClusterAccounts, Passwords};
use node_base::apps::quota;
use node_base::config::NodeConfig;
use node_control::receipts::Receipts;
use security::response::words::IncidentSealer;
use security::response::{self, ActionDispatcher, DetectionReceiver, Mutes, ResponseParts, SecurityService};
use storage::audit::BlindIndex;
use storage::{BodySealer, Texts, WordSealer};

use super::options::compaction_options;
use super::replicas::Replicas;
use super::storage::Stored;
use crate::backends::app_events::AppEvents;
use crate::backends::broadcasts::Broadcasts;
use crate::backends::push::{AwayLimits, PushNotifier, PushParts};
use crate::backends::webhooks::{WebhookParts, WebhookService};
use crate::ldap::{LdapParts, LdapService};
use crate::messaging::drain::DrainControl;
use crate::messaging::history::{EventEncoder, HistoryReader};
use crate::messaging::router::Router;
use crate::operators::admin::IncidentService;
use crate::operators::backup_source::BackupService;
use crate::operators::compaction::CompactionWatch;
use crate::peers::Topic;
use crate::people::actions::ActionRunner;
use crate::people::actions::questions::LoginQuestions;
use crate::people::later::LaterService;
use crate::people::notify::{Notifier, NotifyParts};
use crate::people::privacy::claims::ProbeParts;
use crate::people::privacy::{
    ArchiveCopies, Archives, ClaimsService, DisclosureService, Eraser, ErasureService, PrivacyService,
};
use crate::providers::{ProviderParts, ProviderService};

/// The services.
pub(super) struct NodeServices {
    pub(super) router: Router,
    pub(super) history: HistoryReader,
    pub(super) authenticator: Authenticator,
    pub(super) factors: Factors,
    pub(super) passwords: Passwords,
    pub(super) texts: Texts,
    pub(super) providers: ProviderService,
    pub(super) ldap: LdapService,
    pub(super) notifier: Notifier,
    pub(super) incidents: IncidentService,
    pub(super) login_questions: LoginQuestions,
    pub(super) mutes: Mutes,
    pub(super) privacy: PrivacyService,
    pub(super) erasures: ErasureService,
    pub(super) archives: Arc<Archives>,
    pub(super) disclosures: DisclosureService,
    pub(super) claims: ClaimsService,
    pub(super) backups: BackupService,
    pub(super) compaction: CompactionWatch,
    pub(super) drain_control: DrainControl,
    pub(super) webhooks: WebhookService,
    pub(super) push: PushNotifier,
    pub(super) later: LaterService,
    pub(super) broadcasts: Broadcasts,
    /// Works once the cluster is founded.
    pub(super) eraser: Eraser,
}

/// Creates the services, and starts incident response. It is long because it creates every part once, in the order of
/// their dependencies.
pub(super) fn start(
    config: &NodeConfig,
    stored: &Stored,
    replicas: &Replicas,
    mail: DetectionReceiver,
) -> anyhow::Result<NodeServices> {
    let keys = &stored.keys;
    let vault = &stored.vault;
    let cluster = &replicas.cluster;
    let security = &replicas.security;
    let router = Router::new(cluster.clone(), replicas.forwarding.clone());
    let outbound = replicas.outbound.clone();
    let notify_parts = NotifyParts {
        cluster: cluster.clone(),
        router: router.clone(),
        security: security.clone(),
        inquiries: replicas.inquiries.clone(),
        vault: vault.clone(),
        outbound: outbound.clone(),
    };
    let notifier = Notifier::new(config, keys, notify_parts).context("[notify] cannot be used")?;
    let words = IncidentSealer::new(&keys.cluster);
    let index = BlindIndex::new(&keys.cluster);
    let mutes = Mutes::new(cluster.clone(), words.clone(), index.clone());
    let service = SecurityService::new(replicas.detector.clone(), replicas.tables.clone());
    let colleagues = replicas.remote_actions.clone();
    let incidents = IncidentService::new(
        cluster.clone(),
        words.clone(),
        service.clone(),
        mutes.clone(),
        colleagues.clone(),
        notifier.clone(),
    );
    let runner = ActionRunner::new(cluster.clone(), colleagues);
    let texts = Texts::new(vault.clone());
    let login_questions =
        LoginQuestions::new(cluster.clone(), texts.clone(), replicas.detector.clone(), notifier.clone());
    let response = ResponseParts {
        cluster: cluster.clone(),
        detector: replicas.detector.clone(),
        security: security.clone(),
        messages: mail,
        sealer: words,
        index,
        actions: Arc::new(ActionDispatcher { reporting: Arc::new(notifier.clone()), enforcement: Arc::new(runner) }),
        automatic: config.security.automatic_playbooks,
        service,
        mutes: mutes.clone(),
        encode: |message| Topic::Detection.try_encode(&message),
        count_users: quota::users,
        ask_user: Arc::new(login_questions.clone()),
    };
    Arbiter::new().spawn_fn(move || response::start(response));

    let passwords = Passwords::default();
    let accounts = ClusterAccounts { cluster: cluster.clone(), texts: texts.clone() };
    let authenticator = Authenticator::new(Arc::new(accounts), passwords.clone());
    let factors = Factors::new(cluster.clone(), texts.clone(), WordSealer::new(&keys.cluster));
    let providers = ProviderService::new(ProviderParts {
        cluster: cluster.clone(),
        texts: texts.clone(),
        security: security.clone(),
        detector: replicas.detector.clone(),
        outbound: outbound.clone(),
        sealer: WordSealer::new(&keys.cluster),
    });
    let authenticator = authenticator.with_providers(providers.tickets.clone(), Arc::new(providers.calls.clone()));
    let ldap = LdapService::new(LdapParts {
        cluster: cluster.clone(),
        texts: texts.clone(),
        outbound: outbound.clone(),
        sealer: WordSealer::new(&keys.cluster),
        security: security.clone(),
        rate_limits: replicas.rate_limits.clone(),
        containments: replicas.containments.clone(),
    });
    let authenticator = authenticator.with_directories(Arc::new(ldap.clone()));
    let receipts = Arc::new(Receipts::new(&config.cluster.id, &keys.cluster));
    let erasures = ErasureService::new(cluster.clone(), vault.clone(), receipts.clone());
    let records = replicas.records.clone();
    let contained = replicas.containments.clone();
    let privacy = PrivacyService::new(cluster.clone(), receipts, contained, texts.clone(), records.clone());
    let history = HistoryReader::new(cluster.clone(), EventEncoder::new(BodySealer::new(vault.clone())));
    let webhooks = WebhookService::new(WebhookParts {
        cluster: cluster.clone(),
        events: AppEvents::new(history.clone()),
        event_notifier: replicas.event_notifier.clone(),
        outbound: outbound.clone(),
        security: security.clone(),
        teller: notifier.clone(),
        sealer: WordSealer::new(&keys.cluster),
    });
    let push = PushNotifier::new(PushParts {
        cluster: cluster.clone(),
        events: AppEvents::new(history.clone()),
        event_notifier: replicas.event_notifier.clone(),
        outbound,
        texts: texts.clone(),
        sealer: WordSealer::new(&keys.cluster),
        connected: replicas.connected_devices.clone(),
        notified: replicas.notified_users.clone(),
        away_limits: AwayLimits::new(config),
    });
    let later = LaterService {
        cluster: cluster.clone(),
        texts: texts.clone(),
        files: replicas.files.clone(),
        history: history.clone(),
        router: router.clone(),
        containments: replicas.containments.clone(),
    };
    let broadcasts = Broadcasts {
        cluster: cluster.clone(),
        sealer: BodySealer::new(vault.clone()),
        files: replicas.files.clone(),
        history: history.clone(),
        containments: replicas.containments.clone(),
    };
    let notifications = push.clone();
    let copies = ArchiveCopies::new(stored.engine.spools());
    let archives = {
        let from = (records.clone(), replicas.files.clone());
        Archives::new(cluster.clone(), history.clone(), texts.clone(), privacy.clone(), from, copies)
    };
    let archives = Arc::new(archives);
    let disclosures = DisclosureService::new(cluster.clone(), &keys.cluster, archives.clone());
    let claims = ClaimsService::new(ProbeParts {
        cluster: cluster.clone(),
        security: security.clone(),
        records,
        audit_dir: config.audit_dir(),
        keep: config.security.retention(),
        vault: vault.clone(),
        texts: texts.clone(),
        next: Default::default(),
        encrypted_listeners: Default::default(),
    });
    let drain_control = DrainControl::new(cluster.clone(), replicas.delivery.clone(), replicas.sessions.clone());
    actix::spawn(stored.disk_space.clone().run(drain_control.clone()));
    Ok(NodeServices {
        router,
        history,
        authenticator,
        factors,
        passwords,
        texts,
        providers,
        ldap,
        notifier,
        incidents,
        login_questions,
        mutes,
        privacy,
        erasures,
        archives,
        disclosures,
        claims,
        backups: BackupService::new(&keys.cluster, &config.node.data_dir),
        compaction: CompactionWatch::new(compaction_options(config)),
        drain_control,
        webhooks,
        push,
        later,
        broadcasts,
        eraser: Eraser {
            cluster: cluster.clone(),
            vault: vault.clone(),
            backup_retention: config.retention.keep_copies,
            on_left: Arc::new(move |app, conversation, user| notifications.on_author_erased(app, conversation, user)),
        },
    })
}
