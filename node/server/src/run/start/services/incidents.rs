//! Incident response.

use std::sync::Arc;

use actix::Arbiter;
use node_base::apps::quota;
use security::response::words::IncidentSealer;
use security::response::{self, ActionDispatcher, DetectionReceiver, Mutes, ResponseParts, SecurityService};
use storage::WordSealer;
use storage::audit::BlindIndex;

use super::{Replicas, SharedParts};
use crate::operators::admin::IncidentService;
use crate::peers::Topic;
use crate::people::access::{AccessParts, AccountAccess, ChangeLimiter};
use crate::people::actions::ActionRunner;
use crate::people::actions::questions::LoginQuestions;

pub(crate) struct ResponseServices {
    pub(crate) incidents: IncidentService,
    pub(crate) login_questions: LoginQuestions,
    pub(crate) access: AccountAccess,
    pub(crate) mutes: Mutes,
}

pub(super) fn start(shared: SharedParts<'_>, detections: DetectionReceiver) -> ResponseServices {
    let SharedParts { config, stored, replicas, texts, notifier, .. } = shared;
    let Replicas { cluster, security, .. } = replicas;
    let words = IncidentSealer::new(&stored.keys.cluster);
    let index = BlindIndex::new(&stored.keys.cluster);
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
    let access = AccountAccess::from(AccessParts {
        cluster: cluster.clone(),
        texts: texts.clone(),
        security: security.clone(),
        detector: replicas.detector.clone(),
        notifier: notifier.clone(),
        containments: replicas.containments.clone(),
        records: replicas.records.clone(),
        user_search: replicas.user_search.clone(),
        sealer: WordSealer::new(&stored.keys.cluster),
        page_url: config.page_url(),
        address_changes: ChangeLimiter::default(),
    });
    let runner = ActionRunner::new(cluster.clone(), colleagues, access.clone());
    let login_questions = LoginQuestions::new(cluster.clone(), texts.clone(), notifier.clone(), access.clone());
    let response = ResponseParts {
        cluster: cluster.clone(),
        detector: replicas.detector.clone(),
        security: security.clone(),
        messages: detections,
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
    ResponseServices { incidents, login_questions, access, mutes }
}
