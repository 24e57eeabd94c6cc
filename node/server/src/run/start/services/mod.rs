//! Third step of the start: the services for users, apps and operators, before their listeners open. Each topic makes its
//! own, from the parts that all share.

mod backends;
mod incidents;
mod logins;
mod privacy;

use anyhow::Context;
use node_base::config::NodeConfig;
use security::response::DetectionReceiver;
use storage::{BodySealer, Texts};

use super::options::compaction_options;
use super::replicas::Replicas;
use super::storage::Stored;
use crate::messaging::drain::DrainControl;
use crate::messaging::history::{EventEncoder, HistoryReader};
use crate::messaging::router::Router;
use crate::operators::backup_source::BackupService;
use crate::operators::compaction::CompactionWatch;
use crate::people::later::LaterService;
use crate::people::notify::{Notifier, NotifyParts};

pub(super) struct NodeServices {
    pub(super) router: Router,
    pub(super) history: HistoryReader,
    pub(super) texts: Texts,
    pub(super) notifier: Notifier,
    pub(super) logins: logins::LoginServices,
    pub(super) response: incidents::ResponseServices,
    pub(super) people: privacy::PrivacyServices,
    pub(super) backends: backends::BackendServices,
    pub(super) later: LaterService,
    pub(super) backups: BackupService,
    pub(super) compaction: CompactionWatch,
    pub(super) drain_control: DrainControl,
}

#[derive(Clone, Copy)]
struct SharedParts<'a> {
    config: &'a NodeConfig,
    stored: &'a Stored,
    replicas: &'a Replicas,
    texts: &'a Texts,
    history: &'a HistoryReader,
    notifier: &'a Notifier,
}

/// Creates the services, and starts incident response.
pub(super) fn start(
    config: &NodeConfig,
    stored: &Stored,
    replicas: &Replicas,
    detections: DetectionReceiver,
) -> anyhow::Result<NodeServices> {
    let cluster = &replicas.cluster;
    let router = Router::new(cluster.clone(), replicas.forwarding.clone());
    let texts = Texts::new(stored.vault.clone());
    let history = HistoryReader::new(cluster.clone(), EventEncoder::new(BodySealer::new(stored.vault.clone())));
    crate::clients::session::question::answer_questions(&history);
    let notify_parts = NotifyParts {
        cluster: cluster.clone(),
        router: router.clone(),
        security: replicas.security.clone(),
        inquiries: replicas.inquiries.clone(),
        vault: stored.vault.clone(),
        outbound: replicas.outbound.clone(),
    };
    let notifier = Notifier::new(config, &stored.keys, notify_parts).context("cannot apply the [notify] settings")?;
    let shared = SharedParts { config, stored, replicas, texts: &texts, history: &history, notifier: &notifier };
    let backends = backends::create(shared);
    let drain_control = DrainControl::new(cluster.clone(), replicas.delivery.clone(), replicas.sessions.clone());
    actix::spawn(stored.disk_space.clone().run(drain_control.clone()));
    actix::spawn(drain_control.clone().follow_fitness());
    Ok(NodeServices {
        response: incidents::start(shared, detections),
        logins: logins::create(shared),
        people: privacy::create(shared, backends.push.clone(), router.clone()),
        backends,
        later: LaterService {
            cluster: cluster.clone(),
            texts: texts.clone(),
            files: replicas.files.clone(),
            history: history.clone(),
            router: router.clone(),
            containments: replicas.containments.clone(),
        },
        backups: BackupService::new(&stored.keys.cluster, &config.node.data_dir),
        compaction: CompactionWatch::new(compaction_options(config)),
        drain_control,
        router,
        history,
        texts,
        notifier,
    })
}
