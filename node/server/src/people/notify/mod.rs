//! Notices about incidents, drafts of reports for authorities, and evidence: the verbs of playbooks that restrict no
//! users.
//!
//! - [`Notifier`]: carries them out. `audience`: chooses the recipients. Drills only reach the recipients of drills.
//! - `step`: notifies all recipients of a step. `tell`: delivers and retries one notice.
//! - `mail`, `webhook`, `app`: the three channels. `once`: each notice is sent once, whichever node coordinates.
//! - `mail_queue`: repeats mails. `mail_refusals`: decides when to give up. `waiting`: keeps notices over a restart, in `files`.
//! - `stop`: finishes the mails in transmission. `unsent`: remembers the attempts that have sent nothing.
//! - `copying`: a second node takes over the waiting notices of a lost one, from its `copy_store`.
//! - `plain`: notices about other subjects than incidents. `requests`: reminders of users' requests about their data.
//! - `reviews`: tells moderators of reported and held messages.
//! - [`service`]: the requests of operators. `gather`: evidence of an incident. `victims`: whom it has hit.
//! - `account`: notices about the ways into an account. `unsubscribe`: lets users end mails about missed messages.
//! - `facts`: the variables of notices and reports. `drafts`: reports that an operator may send after reading.
//! - `content`: the texts that a step sends. [`approval`]: people approve exactly these texts.
//!
//! **This module never sends anything to an authority.**

mod account;
mod app;
pub mod approval;
mod audience;
mod away;
mod content;
mod copy_store;
mod copying;
pub mod drafts;
mod facts;
mod files;
mod gather;
mod mail;
mod mail_queue;
mod mail_refusals;
mod once;
mod places;
mod plain;
mod requests;
mod reviews;
pub mod service;
mod step;
mod stop;
mod tell;
mod unsent;
mod unsubscribe;
mod victims;
mod waiting;
mod webhook;

use std::path::PathBuf;
use std::sync::Arc;

use chat::limits;
use cluster::Cluster;
use futures_util::future::BoxFuture;
use node_base::config::{NodeConfig, NodeKeys, NotifySection, SecretError};
use node_base::net::outbound::{CaUnreadable, CallFailure, CallPurpose, Outbound};
use security::SecurityLog;
use security::evidence::age::AgeIdentity;
use security::evidence::{Inquiries, Packer, PackerParts};
use security::incident::duty::Situation;
use security::incident::{Cases, NoticeTexts, Templates};
use security::playbook::{Context, Playbook, PlaybookEffect, Verb, shipped};
use security::response::words::IncidentSealer;
use security::response::{ActionError, Actions, StepResult};
use storage::WordSealer;
use storage::audit::BlindIndex;
use storage::vault::Vault;
use tokio::sync::{Notify, Semaphore};

use crate::messaging::router::Router;
pub(crate) use account::NoticeTo;
use app::AppNotices;
pub(crate) use away::{AwayMailer, MissedMessages};
use copy_store::CopyStore;
pub(crate) use copying::{CopyInbox, copy_inbox};
use files::NoticeFiles;
use mail::Mailer;
pub(crate) use mail::try_mail;
use once::NoticeLedger;
pub(crate) use requests::remind;
pub(crate) use reviews::tell_moderators;
pub(crate) use stop::StopDelay;
pub(crate) use unsubscribe::{UNSUBSCRIBE_PATH, UnsubscribeError};
pub(crate) use victims::parse_login;
use webhook::Webhooks;

/// Reasons why the configuration does not allow notices.
#[derive(Debug, thiserror::Error)]
pub enum NotifyError {
    #[error(transparent)]
    Secret(#[from] SecretError),
    #[error(transparent)]
    Authorities(#[from] CaUnreadable),
    #[error("cannot set up TLS for mail")]
    MailTls(#[from] lettre::transport::smtp::Error),
    #[error("cannot encrypt evidence packages: the system's cryptography returned an error")]
    Evidence,
    #[error("the key in {} has fewer than {chars} characters", path.display())]
    ShortKey { path: PathBuf, chars: usize },
    #[error("{} contains no valid key: expected `whsec_` followed by at least {bytes} bytes in base64", path.display())]
    NoKey { path: PathBuf, bytes: usize },
}

/// The result of sending a notice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SendOutcome {
    Sent,
    SentBefore,
    /// The notice may have been sent. It is not sent a second time.
    Unknown,
    /// Another attempt may have sent it. If that one turns out to have failed, the notice is still due.
    Reserved,
}

/// The reason why a notice was not sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SendError {
    pub(crate) reason: String,
    /// True if a later attempt may succeed.
    pub(crate) retry: bool,
}

impl SendError {
    fn retryable(reason: impl Into<String>) -> Self {
        Self { reason: reason.into(), retry: true }
    }

    fn permanent(reason: impl Into<String>) -> Self {
        Self { reason: reason.into(), retry: false }
    }
}

impl From<CallFailure> for SendError {
    fn from(CallFailure { reason, is_retryable }: CallFailure) -> Self {
        Self { reason, retry: is_retryable }
    }
}

/// The parts of the node that notices need.
pub struct NotifyParts {
    pub cluster: Cluster,
    pub router: Router,
    pub security: SecurityLog,
    pub inquiries: Inquiries,
    pub vault: Vault,
    pub(crate) outbound: Outbound,
}

/// Sends notices, writes drafts and collects evidence. Clones share everything.
#[derive(Clone)]
pub struct Notifier(Arc<NotifierInner>);

struct NotifierInner {
    cluster: Cluster,
    config: NotifySection,
    templates: Templates,
    cases: Cases,
    playbooks: Vec<Playbook>,
    once: NoticeLedger,
    index: BlindIndex,
    words: WordSealer,
    incident_words: IncidentSealer,
    /// Facts about the service, on which the forms of reports depend.
    situation: Situation,
    /// The address of the service's pages, if it is configured.
    page: Option<String>,
    /// The address of the page "My data", if the service's own address is configured.
    my_data: Option<String>,
    vault: Vault,
    security: SecurityLog,
    inquiries: Inquiries,
    packer: Packer,
    app_notices: AppNotices,
    mail: Option<Mailer>,
    mail_places: places::MailPlaces,
    /// Only as many queued mails as there are connections ask for one, so that a page does not wait behind the rest.
    mail_turns: Semaphore,
    files: Arc<NoticeFiles>,
    /// Wakes the task that has the files copied.
    notices_changed: Notify,
    /// Wakes the task that records their ends.
    notice_ended: Notify,
    copies: CopyStore,
    webhooks: Option<Webhooks>,
    notice_places: places::NoticePlaces,
    /// Limit of steps that run at once.
    steps: Semaphore,
}

impl Notifier {
    pub fn new(config: &NodeConfig, keys: &NodeKeys, parts: NotifyParts) -> Result<Self, NotifyError> {
        let NotifyParts { cluster, router, security, inquiries, vault, outbound } = parts;
        let key = &keys.cluster;
        let notify = config.notify.clone();
        let index = BlindIndex::new(key);
        let packer = Packer::new(PackerParts {
            cluster: cluster.clone(),
            inquiries: inquiries.clone(),
            incident_sealer: IncidentSealer::new(key),
            draft_sealer: WordSealer::new(key),
            audit: config.audit_dir(),
            dir: config.node.data_dir.join("evidence"),
            node_key: keys.node.clone(),
            cluster_id: config.cluster.id.clone(),
            config: format!("{config:#?}"),
            recipients: config.security.evidence_recipients.clone(),
            cluster_identity: AgeIdentity::of_cluster(key).map_err(|_| NotifyError::Evidence)?,
        });
        let files = NoticeFiles::open(config.node.data_dir.join("notices"), WordSealer::new(key), vault.clone());
        Ok(Self(Arc::new(NotifierInner {
            templates: Templates::shipped(),
            cases: Cases::shipped(),
            playbooks: shipped(),
            once: NoticeLedger::new(cluster.clone(), index.clone(), config.node.data_dir.join("notice-attempts")),
            index,
            words: WordSealer::new(key),
            incident_words: IncidentSealer::new(key),
            situation: config.security.situation(),
            page: config.client.url.is_some().then(|| config.page_url()),
            my_data: config.client.url.is_some().then(|| format!("{}my-data", config.page_url())),
            vault,
            security,
            inquiries,
            packer,
            app_notices: AppNotices::new(router),
            mail: notify.mail.as_ref().map(|mail| Mailer::new(&notify, mail, cluster.jobs().clone())).transpose()?,
            mail_places: places::MailPlaces::new(mail_queue::WAITING_MAILS),
            mail_turns: Semaphore::new(mail::CONNECTIONS),
            files: Arc::new(files),
            notices_changed: Notify::new(),
            notice_ended: Notify::new(),
            copies: CopyStore { dir: config.node.data_dir.join("notice-copies") },
            webhooks: Webhooks::new(&notify, outbound.for_purpose(CallPurpose::Notices))?,
            notice_places: places::NoticePlaces::new(limits::NOTIFY_LATE),
            steps: Semaphore::new(limits::NOTIFY_STEPS),
            config: notify,
            cluster,
        })))
    }

    /// Finishes the mails that are being transmitted, and begins no others.
    pub(crate) async fn stop_mail(&self) {
        if let Some(mailer) = &self.0.mail {
            mailer.stop.run().await;
        }
    }
}

impl Actions for Notifier {
    fn execute<'a>(
        &'a self,
        effect: &'a PlaybookEffect,
        about: &'a Context,
    ) -> BoxFuture<'a, Result<StepResult, ActionError>> {
        Box::pin(async move {
            // A notice that was read cannot be undone, and a draft need not be.
            if effect.key.undo {
                return Ok(StepResult { note: "there is nothing to undo".to_owned(), ..StepResult::default() });
            }
            self.run_step(effect, about, None).await
        })
    }
}

impl Notifier {
    /// `written`: the text of a notice, by the person who requests it.
    async fn run_step(
        &self,
        effect: &PlaybookEffect,
        about: &Context,
        written: Option<NoticeTexts>,
    ) -> Result<StepResult, ActionError> {
        let busy = || ActionError("too many steps send notices at once, will retry".to_owned());
        let _permit = self.0.steps.try_acquire().map_err(|_| busy())?;
        match effect.action.verb {
            Verb::NotifyUser | Verb::NotifyAnnounce | Verb::NotifyController | Verb::Page => {
                self.0.notify(effect, about, written).await
            }
            Verb::ReportDraft => self.0.draft(effect, about).await,
            Verb::TaskCreate => self.0.task(effect, about).await,
            Verb::SearchPivot => self.0.pivot(effect, about).await,
            Verb::EvidenceSnapshot => self.0.snapshot(effect, about).await,
            other => Err(ActionError(format!("{} does not notify anybody", other.name()))),
        }
    }
}
