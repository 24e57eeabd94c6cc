//! Keeps a notice of any kind in its file while it waits, and resumes it at the next start of the node.

use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::Arc;

use lettre::Address;
use node_auth::Identity;
use node_base::config::NotifySection;
use security::incident::Draft;
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;

use super::audience::addresses;
use super::copying::CopyInbox;
use super::mail_queue::{Addressee, QueuedMail};
use super::tell::{NoticeRoute, QueuedNotice};
use super::{Notifier, NotifierInner};

/// The content of a notice's file.
#[derive(Serialize, Deserialize)]
pub(super) enum WaitingNotice {
    Mail(QueuedMail),
    /// A message in the app about the user's account.
    InApp {
        identity: Identity,
        draft: Draft,
        key: [u8; 16],
    },
    Incident(QueuedNotice),
}

impl WaitingNotice {
    fn key(&self) -> &[u8; 16] {
        match self {
            Self::Mail(queued) => &queued.mark.key,
            Self::InApp { key, .. } => key,
            Self::Incident(queued) => queued.file_key(),
        }
    }

    /// The user whose erasure ends it.
    fn owner(&self) -> Option<&Identity> {
        match self {
            Self::Mail(queued) => queued.addressee.user(),
            Self::InApp { identity, .. } => Some(identity),
            Self::Incident(queued) => queued.route.user(),
        }
    }

    /// The operator may have restarted the node in order to remove this recipient from its configuration.
    fn still_addressed(self, config: &NotifySection) -> anyhow::Result<Self> {
        let lists = match &self {
            Self::Incident(QueuedNotice { list: Some(list), .. }) => list.recipients(config),
            Self::Incident(_) | Self::Mail(_) | Self::InApp { .. } => config.recipients().collect(),
        };
        let is_staff = |address: &Address| lists.iter().flat_map(|to| addresses(to)).any(|known| known == *address);
        let is_addressed = match &self {
            Self::Mail(queued) => !matches!(queued.addressee, Addressee::Staff) || is_staff(&queued.mail.to),
            Self::InApp { .. } => true,
            Self::Incident(queued) => match &queued.route {
                NoticeRoute::Mail { address, user } => user.is_some() || is_staff(address),
                // That of a user is checked by its attempt, so that the user is told in the app instead.
                NoticeRoute::Webhook { url, user } => {
                    user.is_some() || lists.iter().any(|to| to.webhooks.contains(url))
                }
                NoticeRoute::App(_) => true,
            },
        };
        anyhow::ensure!(is_addressed, "its recipient is no longer configured");
        Ok(self)
    }
}

impl Notifier {
    /// Resumes the notices that were waiting when the node last ended, and later those that other nodes have lost.
    /// The vault must have caught up with all erasures.
    pub(crate) async fn resume_notices(self, inbox: CopyInbox) {
        let left_over = self.0.files.left_over.clone();
        // A page to the staff must not wait for the metadata shard.
        if self.0.is_copying()
            && let Err(error) = self.0.remove_ended(&left_over).await
        {
            tracing::warn!(%error, "cannot check whether waiting notices were sent already: some may be repeated");
        }
        self.0.resume(left_over).await;
        tokio::join!(self.0.once.recover(), self.0.clone().exchange_copies(inbox));
    }
}

impl NotifierInner {
    pub(super) async fn resume(self: &Arc<Self>, paths: Vec<PathBuf>) {
        let mut of_incidents = Vec::new();
        for path in paths {
            let files = self.files.clone();
            let file = path.clone();
            let Ok(read) = spawn_blocking(move || files.read::<WaitingNotice>(&file)).await else { return };
            let is_read = read.is_ok();
            let notice = match read.and_then(|notice| notice.still_addressed(&self.config)) {
                Ok(notice) => notice,
                // It was sent meanwhile, for example by the repeated step of an incident.
                Err(error) if error.downcast_ref().map(std::io::Error::kind) == Some(ErrorKind::NotFound) => continue,
                Err(error) => {
                    tracing::warn!(event = "notice_given_up", why = %error, "this node cannot resume a notice that was waiting");
                    if is_read {
                        self.end_notice(path).await;
                    } else if !error.is::<std::io::Error>() {
                        // Its keeper may have an intact copy. After an error of the disk, the next start may read it.
                        let _ = tokio::fs::remove_file(path).await;
                    }
                    continue;
                }
            };
            let inner = self.clone();
            // Each of these logs its failure.
            match notice {
                WaitingNotice::Mail(queued) => drop(tokio::spawn(async move { inner.resume_mail(&queued).await })),
                WaitingNotice::InApp { identity, draft, key } => {
                    tokio::spawn(async move { inner.deliver_in_app(&identity, &draft, key).await });
                }
                WaitingNotice::Incident(queued) => of_incidents.push(queued),
            }
        }
        self.resume_incident_notices(of_incidents);
    }

    /// Keeps the notice in a file until its `attempts` end. A node that stops drops this future, so the file stays.
    pub(super) async fn keep_during<T>(&self, notice: WaitingNotice, attempts: impl Future<Output = T>) -> T {
        let files = self.files.clone();
        let path = files.path(notice.key());
        let new_path = path.clone();
        if let Ok(Err(error)) = spawn_blocking(move || files.write(&new_path, notice.owner(), &notice)).await {
            tracing::warn!(%error, "cannot save a pending notice: it will be lost if the node stops");
        }
        self.notices_changed.notify_one();
        let result = attempts.await;
        self.end_notice(path).await;
        result
    }

    pub(super) async fn end_notice(&self, path: PathBuf) {
        let files = self.files.clone();
        let is_copying = self.is_copying();
        let _ =
            spawn_blocking(move || if is_copying { files.mark_ended(&path) } else { std::fs::remove_file(path) }).await;
        self.notice_ended.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use node_base::config::Recipients;
    use serde_json::{Value, json};

    use super::super::once::NoticeMark;
    use super::*;

    #[test]
    fn a_mail_to_staff_is_not_resumed_after_its_address_has_left_the_configuration() {
        let mail = |addressee: Addressee| {
            let draft = Draft { subject: String::new(), body: String::new(), version: Default::default() };
            WaitingNotice::Mail(QueuedMail::new("ann@example.org".parse().unwrap(), draft, addressee))
        };
        let mut config = node_base::config::NodeConfig::default().notify;
        assert!(mail(Addressee::Staff).still_addressed(&config).is_err());
        assert!(mail(Addressee::Anybody).still_addressed(&config).is_ok());
        config.page.mail.push("ann@example.org".to_owned());
        assert!(mail(Addressee::Staff).still_addressed(&config).is_ok());
    }

    #[test]
    fn page_is_not_resumed_for_a_recipient_who_moved_to_another_list() {
        let routes =
            [json!({ "Mail": { "address": "ann@example.org" } }), json!({ "Webhook": { "url": "https://a/" } })];
        let to = Recipients { mail: vec!["ann@example.org".to_owned()], webhooks: vec!["https://a/".to_owned()] };
        let empty = node_base::config::NodeConfig::default().notify;
        let on_call = NotifySection { page: to.clone(), ..empty.clone() };
        let moved = NotifySection { drill: to, ..empty };
        let draft = Draft { subject: String::new(), body: String::new(), version: Default::default() };
        for route in routes {
            let mut stored = json!({
                "route": route, "draft": draft, "body": [], "mark": NoticeMark::untracked(), "incident": 1, "made_ms": 1,
            });
            let is_resumed = |stored: &Value, config| {
                WaitingNotice::Incident(serde_json::from_value(stored.clone()).unwrap()).still_addressed(config).is_ok()
            };
            assert!(is_resumed(&stored, &moved), "a file of an earlier release names no list");
            stored["list"] = json!("Page");
            assert_eq!([is_resumed(&stored, &on_call), is_resumed(&stored, &moved)], [true, false], "{route}");
        }
    }
}
