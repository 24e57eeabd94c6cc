//! Notices that are about no incident. They are not recorded, so one may be sent twice.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use chat::ids::{AppId, DeviceId, KeyId, UserId};
use chat::sealed::SealedText;
use chat::state::query;
use chat::wire::{LoginQuestion, LoginQuestionKind};
use futures_util::future::BoxFuture;
use node_auth::Identity;
use node_base::apps;
use node_base::clock::{display_utc, unix_ms};
use node_base::config::Recipients;
use security::incident::template::Variable;
use security::incident::{Draft, NoticeText, NoticeTexts};
use serde_json::json;
use storage::{TextKind, Texts};

use super::audience::addresses;
use super::away::{AwayMailer, MissedMessages};
use super::drafts::LANGUAGES;
use super::mail_queue::{Addressee, MailState, QueuedMail};
use super::once::NoticeMark;
use super::step::Reader;
use super::{Notifier, NotifierInner, SendError, StopDelay};
use crate::people::address;

/// A user may come back meanwhile, so the next check of absent users decides anew after this time.
const AWAY_MAIL_LIFE_MS: u64 = 60_000;

impl NotifierInner {
    /// Sends a notice to all recipients, over each channel that is configured.
    pub(super) async fn send_to_all<'a>(
        self: &Arc<Self>,
        to: impl Iterator<Item = &'a Recipients>,
        draft: &Draft,
        body: &Bytes,
    ) -> Vec<Result<(), SendError>> {
        let mut sent = Vec::new();
        for to in to {
            for address in addresses(to) {
                if self.mail.is_some() {
                    let queued = QueuedMail::new(address, draft.clone(), Addressee::Staff);
                    sent.push(self.send_mail(queued).await.map(drop));
                }
            }
            for url in &to.webhooks {
                let Some(webhooks) = &self.webhooks else { continue };
                sent.push(webhooks.call(url, body.clone(), &self.once, &NoticeMark::untracked()).await.map(drop));
            }
        }
        sent
    }
}

impl Notifier {
    async fn mail_away(&self, address: &SealedText, missed: MissedMessages<'_>) -> Result<StopDelay, SendError> {
        let inner = &self.0;
        let texts = Texts::new(inner.vault.clone());
        let address = address::open(&texts, missed.app, missed.user, address);
        let address =
            address.filter(|_| inner.mail.is_some()).ok_or_else(|| SendError::permanent("no mail can be sent"))?;
        let unsubscribe = inner.unsubscribe_address(missed.app, missed.user);
        let texts = [
            ("stop", unsubscribe.clone().unwrap_or_default()),
            ("app", missed.name),
            ("user", missed.user.to_string()),
            ("count", missed.conversations.to_string()),
            ("link", missed.link),
        ];
        let reader = inner.reader(missed.app, missed.user).await.ok().flatten().unwrap_or_default();
        let draft = match inner.render_for(&reader, "away", texts.into()) {
            Ok(draft) => draft,
            Err(error) => {
                tracing::error!(%error, "cannot render the mail about missed messages");
                return Err(SendError::permanent(error));
            }
        };
        let addressee = Addressee::User(Identity { app: missed.app.clone(), user: missed.user.clone() });
        let mut queued = QueuedMail::new(address, draft, addressee).until(unix_ms() + AWAY_MAIL_LIFE_MS);
        queued.mail.unsubscribe = unsubscribe;
        // A stop loses no such mail, because it counts only once it is sent.
        let attempts =
            async { inner.repeat_mail(&queued, inner.mail_places.for_new()?, &mut None, missed.is_due).await };
        attempts.await.inspect_err(|SendError { reason, retry }| {
            if (missed.is_due)() {
                tracing::warn!(event = "away_mail_missed", app = %missed.app, why = reason, again = retry, "cannot send the mail about missed messages");
            }
        })
    }

    /// Notifies the people who run the app that its webhook was disabled. If there are none, the operators on call get
    /// the notice.
    pub(crate) async fn notify_webhook_disabled(&self, app: &AppId, webhook: &KeyId, host: &str) {
        let inner = &self.0;
        let config = &self.0.config;
        let texts = [
            ("service", config.service.clone()),
            ("app", app.to_string()),
            ("webhook", webhook.to_string()),
            ("host", host.to_owned()),
        ];
        let variables = texts.map(|(name, text)| (name.to_owned(), Variable::Text(text))).into();
        let draft = match inner.templates.render(inner.staff_language(), "webhook_off", &variables, false) {
            Ok(draft) => draft,
            Err(error) => return tracing::error!(%error, "cannot render the notice about a disabled webhook"),
        };
        let body = json!({ "type": "webhook_off", "app": app, "subject": draft.subject, "text": draft.body });
        let body = serde_json::to_vec(&body).expect("it has only texts").into();
        let recipients = config.apps.iter().find(|known| known.id == *app).map_or(&config.page, |known| &known.to);
        let sent = inner.send_to_all([recipients].into_iter(), &draft, &body).await;
        if let Some(Err(SendError { reason: why, .. })) = sent.iter().find(|sent| sent.is_err()) {
            tracing::warn!(event = "reminder_missed", %app, why, "cannot send a notice about a disabled webhook");
        }
    }
}

impl NotifierInner {
    /// The name by which users know the app. They do not know the id that an app without a name goes by.
    pub(super) fn app_name(&self, app: &AppId) -> String {
        Some(apps::name(&self.cluster, app))
            .filter(|name| name != app.as_str())
            .unwrap_or_else(|| self.config.service.clone())
    }

    /// The name that the device has told, if this node can read it.
    fn device_name(&self, app: &AppId, user: &UserId, device: &DeviceId) -> Option<String> {
        let view = self.cluster.view(self.cluster.home_shard(app, user))?;
        let stored = query::device(&view, app, user, device).ok()??;
        let texts = Texts::new(self.vault.clone());
        Some(texts.open(app, user, TextKind::DeviceName(device), &stored.name))
    }

    /// A text for one user, in the user's language.
    pub(super) fn render_for(
        &self,
        user: &Reader,
        template: &str,
        texts: Vec<(&str, String)>,
    ) -> Result<Draft, String> {
        let known = |text: String| if text.is_empty() { Variable::Unknown(text) } else { Variable::Text(text) };
        let mut variables: BTreeMap<_, _> =
            texts.into_iter().map(|(name, text)| (name.to_owned(), known(text))).collect();
        variables.insert("contact".to_owned(), known(self.config.contact.clone()));
        let mut written = Vec::new();
        for language in LANGUAGES {
            let my_data = self.cases.my_data(language, self.my_data.as_deref());
            variables.insert("my_data".to_owned(), Variable::Text(my_data));
            let draft = self.templates.render(language, template, &variables, false);
            let Draft { subject, body, .. } = draft.map_err(|error| error.to_string())?;
            written.push(NoticeText { language: language.to_owned(), subject, body });
        }
        let text = NoticeTexts(written).for_reader(user.language.as_deref(), &self.config.language);
        let NoticeText { subject, body, .. } = text.ok_or("there is no text")?;
        Ok(Draft { subject, body, version: self.templates.version() })
    }
}

impl Notifier {
    pub(crate) fn sends_mail(&self) -> bool {
        self.0.mail.is_some()
    }

    /// Mails a user a link to the chat page, which asks for a new password. `Ok(None)`: the user has no mail address,
    /// or the service sends no mail.
    pub(crate) async fn mail_password_link(
        &self,
        template: &str,
        identity: &Identity,
        link: &str,
        until_ms: u64,
    ) -> Result<Option<MailState>, String> {
        let inner = &self.0;
        let reader = inner.reader(&identity.app, &identity.user).await.map_err(|error| error.to_string())?;
        let Some(reader) = reader else { return Ok(None) };
        let texts =
            vec![("app", inner.app_name(&identity.app)), ("link", link.to_owned()), ("until", display_utc(until_ms))];
        let draft = inner.render_for(&reader, template, texts)?;
        let Some(address) = reader.address.filter(|_| inner.mail.is_some()) else { return Ok(None) };
        let queued = QueuedMail::new(address, draft, Addressee::Mailbox(identity.clone())).until(until_ms);
        inner.send_mail(queued).await.map(Some).map_err(|error| error.reason)
    }

    /// Asks a user by mail whether an unusual act was the user's own. Users without mail are asked in the app.
    /// `Ok(false)`: there is no such user.
    pub(crate) async fn mail_login_question(
        &self,
        app: &AppId,
        user: &UserId,
        question: &LoginQuestion,
    ) -> Result<bool, String> {
        let inner = &self.0;
        let reader = inner.reader(app, user).await.map_err(|error| error.to_string())?;
        let Some(reader) = reader else { return Ok(false) };
        let kind = match question.kind {
            LoginQuestionKind::Login => "login",
            LoginQuestionKind::DevicesLoggedOut => "devices",
            LoginQuestionKind::PasswordChanged => "password",
            LoginQuestionKind::DataRequested => "data",
        };
        // The app's messages outlast an erasure, so only a mail has the device and the place.
        let is_mailed = reader.address.is_some() && inner.mail.is_some();
        let device =
            question.device.as_ref().filter(|_| is_mailed).and_then(|device| inner.device_name(app, user, device));
        let texts = vec![
            ("app", inner.app_name(app)),
            ("kind", kind.to_owned()),
            ("time", display_utc(question.time_ms)),
            ("device", device.unwrap_or_default()),
            ("place", question.place.clone().filter(|_| is_mailed).unwrap_or_default()),
        ];
        let draft = inner.render_for(&reader, "login_question", texts)?;
        let sent = match reader.address.filter(|_| inner.mail.is_some()) {
            Some(address) => {
                let addressee = Addressee::User(Identity { app: app.clone(), user: user.clone() });
                inner.send_mail(QueuedMail::new(address, draft, addressee)).await.map(drop)
            }
            // The question's id makes a repeated message a duplicate.
            None => inner.app_notices.send(app, user, &draft, *question.id.as_bytes()).await.map(drop),
        };
        sent.map(|()| true).map_err(|error| error.reason)
    }
}

impl AwayMailer for Notifier {
    fn send<'a>(
        &'a self,
        address: &'a SealedText,
        missed: MissedMessages<'a>,
    ) -> BoxFuture<'a, Result<StopDelay, SendError>> {
        Box::pin(self.mail_away(address, missed))
    }
}
