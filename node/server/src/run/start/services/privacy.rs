//! The rights of users, and the promises of the privacy policy.

use std::sync::Arc;

use node_control::receipts::Receipts;

use super::{Replicas, SharedParts, Stored};
use crate::backends::push::PushNotifier;
use crate::messaging::history::erasure_signal;
use crate::messaging::router::Router;
use crate::people::privacy::claims::ProbeParts;
use crate::people::privacy::{
    ArchiveCopies, Archives, ClaimsService, DisclosureService, Eraser, ErasureService, PrivacyService,
};

pub(crate) struct PrivacyServices {
    pub(crate) privacy: PrivacyService,
    pub(crate) erasures: ErasureService,
    pub(crate) archives: Arc<Archives>,
    pub(crate) disclosures: DisclosureService,
    pub(crate) claims: ClaimsService,
    /// Works once the cluster is founded.
    pub(crate) eraser: Eraser,
}

pub(super) fn create(shared: SharedParts<'_>, notifications: PushNotifier, router: Router) -> PrivacyServices {
    let SharedParts { config, stored, replicas, texts, history, .. } = shared;
    let Replicas { cluster, security, .. } = replicas;
    let Stored { keys, vault, .. } = stored;
    let receipts = Arc::new(Receipts::new(&config.cluster.id, &keys.cluster));
    let erasures = ErasureService::new(cluster.clone(), vault.clone(), receipts.clone());
    let records = replicas.records.clone();
    let contained = replicas.containments.clone();
    let privacy = PrivacyService::new(cluster.clone(), receipts, contained, vault.clone(), records.clone());
    let copies = ArchiveCopies::new(stored.engine.spools());
    replicas.key_sync.subscribe(copies.clone());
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
    let eraser = Eraser {
        cluster: cluster.clone(),
        vault: vault.clone(),
        backup_retention: config.retention.keep_copies,
        on_left: Arc::new(move |app, conversation, user| {
            let signal = erasure_signal(&conversation, &user);
            router.broadcast_ephemeral(app.clone(), conversation.clone(), None, signal);
            notifications.on_author_erased(app, conversation, user);
        }),
    };
    PrivacyServices { privacy, erasures, archives, disclosures, claims, eraser }
}
