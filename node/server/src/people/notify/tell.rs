//! Sends notices to an audience: each recipient over each channel, several at once, with retries until the step's time
//! is over.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::ids::{AppId, ShardId, UserId};
use chat::limits;
use chat::state::{apps, query};
use cluster::ShardView;
use futures_util::{FutureExt, StreamExt, stream};
use lettre::Address;
use security::incident::{Draft, NoticeTexts};
use security::playbook::{Context, PlaybookEffect, Verb};
use security::response::{ActionError, StepResult};
use serde_json::json;
use storage::{StorageError, Texts};
use tokio::task::{JoinError, JoinHandle};
use tokio::time::{Instant, sleep, timeout_at};

use super::audience::{NoticeAudience, NoticeChannels, addresses, audience};
use super::content::NoticeContent;
use super::mail::OutgoingMail;
use super::once::NoticeMark;
use super::{NotifierInner, SendError, SendOutcome};
use crate::people::address;

const DEADLINE: Duration = Duration::from_millis(limits::NOTIFY_DEADLINE_MS);
/// The time for which a notice is retried after its step has ended, and the first and the longest pause between
/// attempts.
const LATE_RETRY_TIME: Duration = Duration::from_secs(24 * 3_600);
const LATE_PAUSE: Duration = Duration::from_secs(60);
const LATE_PAUSE_MAX: Duration = Duration::from_secs(3_600);
/// Number of users that are read at once.
const PAGE_SIZE: usize = 256;

/// One channel to one recipient.
#[derive(Debug, Clone, PartialEq, Eq)]
enum NoticeRoute {
    Mail(Address),
    Webhook { url: String, user: Option<UserId> },
    App { app: AppId, user: UserId },
}

impl NoticeRoute {
    fn channel(&self) -> &'static str {
        match self {
            Self::Mail(_) => "by mail",
            Self::Webhook { .. } => "by webhook",
            Self::App { .. } => "in the app",
        }
    }
}

/// Counts the results of a step's notices.
#[derive(Debug, Default)]
struct SendCounts {
    /// By channel.
    sent: BTreeMap<&'static str, usize>,
    sent_before: usize,
    unknown: usize,
    failed: Vec<SendError>,
}

impl SendCounts {
    fn count(&mut self, route: &NoticeRoute, result: Result<SendOutcome, SendError>) {
        match result {
            Ok(SendOutcome::Sent) => *self.sent.entry(route.channel()).or_default() += 1,
            Ok(SendOutcome::SentBefore) => self.sent_before += 1,
            Ok(SendOutcome::Unknown) => self.unknown += 1,
            Err(missed) => self.failed.push(missed),
        }
    }

    fn add(&mut self, other: Self) {
        other.sent.into_iter().for_each(|(channel, sent)| *self.sent.entry(channel).or_default() += sent);
        self.sent_before += other.sent_before;
        self.unknown += other.unknown;
        self.failed.extend(other.failed);
    }

    fn has_reached_anybody(&self) -> bool {
        !self.sent.is_empty() || self.sent_before + self.unknown > 0
    }

    /// The step is done if no notice needs another attempt and at least one was sent.
    fn into_result(self) -> Result<StepResult, ActionError> {
        let mut note = format!("{} notices were sent", self.sent.values().sum::<usize>());
        if !self.sent.is_empty() {
            let channels: Vec<String> = self.sent.iter().map(|(channel, sent)| format!("{sent} {channel}")).collect();
            note.push_str(&format!(" ({})", channels.join(", ")));
        }
        for (count, what) in [
            (self.sent_before, "were sent before"),
            (self.unknown, "may have been sent, and are not sent again"),
            (self.failed.len(), "were not sent"),
        ] {
            if count > 0 {
                note.push_str(&format!(", {count} {what}"));
            }
        }
        let none_sent = !self.has_reached_anybody();
        let again = self.failed.iter().find(|missed| missed.retry);
        if let Some(missed) = again.or(self.failed.first()) {
            let more = if missed.retry { "; retrying for a day" } else { "" };
            note.push_str(&format!(" ({}{more})", missed.reason));
            if none_sent || missed.retry {
                return Err(ActionError(note));
            }
        }
        Ok(StepResult { note, ..StepResult::default() })
    }
}

/// What the choice of a notice's text and channels depends on.
#[derive(Default)]
pub(super) struct Reader {
    pub(super) address: Option<Address>,
    /// The language in which the user has read the privacy policy.
    pub(super) language: Option<String>,
}

impl NotifierInner {
    /// `written`: the text, if the person who requests the notice has written it.
    pub(super) async fn notify(
        self: &Arc<Self>,
        effect: &PlaybookEffect,
        context: &Context,
        written: Option<NoticeTexts>,
    ) -> Result<StepResult, ActionError> {
        let incident = self.load_incident(effect.key.incident).await?;
        let drill = effect.drill || context.drill || incident.record.drill;
        let content = self.content((effect, context), &incident, drill, written).await?;
        let notice = IncidentNotice { effect, content: &content, drill, deadline: Instant::now() + DEADLINE };
        match audience(&self.config, effect, context, incident.record.drill).map_err(ActionError)? {
            NoticeAudience::Named(to) => {
                let webhooks = to.webhooks.iter().map(|url| NoticeRoute::Webhook { url: url.clone(), user: None });
                let routes: Vec<NoticeRoute> = webhooks.chain(addresses(&to).map(NoticeRoute::Mail)).collect();
                self.send_all(&notice, &content.draft(None, None), routes).await.into_result()
            }
            NoticeAudience::Users { app, users, channels } => {
                let sending: Vec<_> =
                    users.into_iter().map(|user| self.notify_user(&notice, &app, user, channels)).collect();
                let mut sending = stream::iter(sending).buffer_unordered(limits::NOTIFY_AT_ONCE);
                let mut tally = SendCounts::default();
                while let Some(counts) = sending.next().await {
                    tally.add(counts?);
                }
                tally.into_result()
            }
            NoticeAudience::AllUsers(apps) => self.notify_all_users(&notice, apps).await?.into_result(),
        }
    }

    async fn send_all(
        self: &Arc<Self>,
        notice: &IncidentNotice<'_>,
        draft: &Draft,
        routes: Vec<NoticeRoute>,
    ) -> SendCounts {
        let sent: Vec<_> =
            routes.iter().map(|way| self.retry_until(notice, draft, way).map(move |result| (way, result))).collect();
        let mut sent = stream::iter(sent).buffer_unordered(limits::NOTIFY_AT_ONCE);
        let mut tally = SendCounts::default();
        while let Some((route, result)) = sent.next().await {
            tally.count(route, result);
        }
        tally
    }

    /// Uses the requested channels. If none of them reaches the user, the notice is sent in the app.
    async fn notify_user(
        self: &Arc<Self>,
        notice: &IncidentNotice<'_>,
        app: &AppId,
        user: UserId,
        channels: NoticeChannels,
    ) -> Result<SendCounts, ActionError> {
        let Some(Reader { address, language }) = self.reader(app, &user).await? else {
            return Ok(SendCounts::default());
        };
        let draft = notice.content.draft(Some(user.as_str()), language.as_deref());
        let mut routes = Vec::new();
        routes.extend(address.filter(|_| channels.mail && self.mail.is_some()).map(NoticeRoute::Mail));
        let backend = self.config.apps.iter().filter(|known| known.id == *app && channels.push);
        let urls = backend.flat_map(|known| &known.to.webhooks);
        routes.extend(urls.map(|url| NoticeRoute::Webhook { url: url.clone(), user: Some(user.clone()) }));
        if channels.app {
            routes.push(NoticeRoute::App { app: app.clone(), user: user.clone() });
        }
        let mut counts = self.send_all(notice, &draft, routes).await;
        if !counts.has_reached_anybody() && !channels.app && counts.failed.iter().all(|missed| !missed.retry) {
            counts = self.send_all(notice, &draft, vec![NoticeRoute::App { app: app.clone(), user }]).await;
        }
        Ok(counts)
    }

    /// `None` if the user does not exist.
    pub(super) async fn reader(&self, app: &AppId, user: &UserId) -> Result<Option<Reader>, ActionError> {
        let read_error = |why: &dyn std::fmt::Display| ActionError(format!("cannot read a user's address: {why}"));
        let shard = self.cluster.home_shard(app, user);
        self.cluster.read_barrier(shard).await.map_err(|error| read_error(&error))?;
        let read = |view: &ShardView| -> Result<_, StorageError> {
            let exists = query::account(view, app, user)?.is_some();
            Ok((exists, query::mail_address(view, app, user)?, language_of(view, app, user)?))
        };
        let found = Box::pin(self.cluster.reading(shard, read)).await;
        let found = found.ok_or_else(|| read_error(&"this node does not have the shard"))?;
        let (exists, sealed, language) = found.map_err(|error| read_error(&error))?;
        if !exists {
            return Ok(None);
        }
        let texts = Texts::new(self.vault.clone());
        let address = sealed.and_then(|sealed| address::open(&texts, app, user, &sealed));
        Ok(Some(Reader { address, language }))
    }

    /// Sends the notice in the app and by mail, and once to each app's backend, which may push it to all users.
    async fn notify_all_users(
        self: &Arc<Self>,
        notice: &IncidentNotice<'_>,
        apps: Vec<AppId>,
    ) -> Result<SendCounts, ActionError> {
        let read_error = |why: &dyn std::fmt::Display| ActionError(format!("cannot read the users: {why}"));
        let meta = self.cluster.view(ShardId::META).ok_or_else(|| read_error(&"this node has no metadata shard"))?;
        let apps = match apps.is_empty() {
            true => query::apps(&meta, limits::APPS)
                .map_err(|error| read_error(&error))?
                .into_iter()
                .map(|(app, _)| app)
                .collect(),
            false => apps,
        };
        let mut tally = SendCounts::default();
        for app in apps {
            let backend = self.config.apps.iter().filter(|known| known.id == app).flat_map(|known| &known.to.webhooks);
            let routes = backend.map(|url| NoticeRoute::Webhook { url: url.clone(), user: None }).collect();
            tally.add(self.send_all(notice, &notice.content.draft(None, None), routes).await);
            for shard in 1..=self.cluster.shards() {
                self.cluster.read_barrier(ShardId(shard)).await.map_err(|error| read_error(&error))?;
                let mut after = None;
                loop {
                    let app_id = app.clone();
                    let from = after.take();
                    let texts = Texts::new(self.vault.clone());
                    let read = move |view: &ShardView| readers(view, &texts, &app_id, from.as_ref());
                    let page = self.cluster.reading(ShardId(shard), read).await;
                    let page = page
                        .ok_or_else(|| read_error(&"this node does not have the shard"))?
                        .map_err(|error| read_error(&error))?;
                    let Some((last, _)) = page.last() else { break };
                    after = Some(last.clone());
                    let mut by_language: BTreeMap<Option<String>, Vec<NoticeRoute>> = BTreeMap::new();
                    for (user, Reader { address, language }) in page {
                        let routes = by_language.entry(language).or_default();
                        routes.push(NoticeRoute::App { app: app.clone(), user });
                        routes.extend(address.filter(|_| self.mail.is_some()).map(NoticeRoute::Mail));
                    }
                    // Each page has its own deadline: an announcement may have very many recipients.
                    let notice = IncidentNotice { deadline: Instant::now() + DEADLINE, ..*notice };
                    for (language, routes) in by_language {
                        let draft = notice.content.draft(None, language.as_deref());
                        tally.add(self.send_all(&notice, &draft, routes).await);
                    }
                }
            }
        }
        Ok(tally)
    }

    /// Retries with growing pauses until the deadline.
    async fn retry_until(
        self: &Arc<Self>,
        notice: &IncidentNotice<'_>,
        draft: &Draft,
        route: &NoticeRoute,
    ) -> Result<SendOutcome, SendError> {
        let key = &notice.effect.key;
        let mark = match route {
            NoticeRoute::Mail(address) => self.once.mark(key, "mail", address.as_ref()),
            NoticeRoute::Webhook { url, user } => {
                let user = user.as_ref().map_or("", UserId::as_str);
                self.once.mark(key, "webhook", &format!("{url} {user}"))
            }
            NoticeRoute::App { app, user } => self.once.mark(key, "app", &format!("{app}/{user}")),
        };
        let body = match route {
            NoticeRoute::Webhook { user, .. } => notice.body(draft, user.as_ref()),
            NoticeRoute::Mail(_) | NoticeRoute::App { .. } => Bytes::new(),
        };
        let queued = QueuedNotice { route: route.clone(), draft: draft.clone(), body, mark, incident: key.incident };
        let queued = Arc::new(queued);
        let mut wait = Duration::from_millis(limits::NOTIFY_RETRY_MS);
        loop {
            let mut attempt = self.start_attempt(&queued);
            let Ok(result) = timeout_at(notice.deadline, &mut attempt).await else {
                self.retry_later(queued, Some(attempt));
                return Err(SendError::retryable("a recipient's server has not answered yet"));
            };
            match attempt_result(result) {
                Err(missed) if missed.retry && Instant::now() + wait < notice.deadline => {
                    tracing::debug!(
                        event = "notice_missed",
                        incident = key.incident,
                        why = missed.reason,
                        "tried again"
                    );
                }
                Err(missed) if missed.retry => {
                    self.retry_later(queued, None);
                    return Err(missed);
                }
                result => return result,
            }
            sleep(wait).await;
            wait = (wait * 2).min(Duration::from_millis(limits::NOTIFY_RETRY_MAX_MS));
        }
    }

    /// Starts an attempt that is never interrupted: a mail server may take minutes to accept a mail.
    fn start_attempt(self: &Arc<Self>, queued: &Arc<QueuedNotice>) -> NoticeAttempt {
        let inner = self.clone();
        let queued = queued.clone();
        tokio::spawn(async move { inner.send(&queued).await })
    }

    /// Makes one attempt.
    async fn send(
        &self,
        QueuedNotice { route: way, draft, body, mark, .. }: &QueuedNotice,
    ) -> Result<SendOutcome, SendError> {
        match way {
            NoticeRoute::Mail(address) => match &self.mail {
                Some(mail) => {
                    let outgoing = OutgoingMail::new(address.clone(), draft.clone());
                    mail.send(&outgoing, &self.once, mark).await
                }
                None => Err(SendError::permanent("there is no mail server: [notify.mail]")),
            },
            NoticeRoute::Webhook { url, .. } => match &self.webhooks {
                Some(webhooks) => webhooks.call(url, body.clone(), &self.once, mark).await,
                None => Err(SendError::permanent("there is no key for webhooks: [notify] webhook_key")),
            },
            NoticeRoute::App { app, user } => self.app_notices.send(app, user, draft, mark.key).await,
        }
    }

    /// The receiver may be down for hours: this node retries for a day, as long as it runs. The notice is still sent
    /// only once. `running`: an attempt that has not ended yet.
    fn retry_later(self: &Arc<Self>, queued: Arc<QueuedNotice>, running: Option<NoticeAttempt>) {
        let mut retrying = self.retrying.lock();
        if retrying.len() >= limits::NOTIFY_LATE || !retrying.insert(queued.mark.key) {
            return;
        }
        drop(retrying);
        let inner = self.clone();
        tokio::spawn(async move {
            let until = Instant::now() + LATE_RETRY_TIME;
            let mut wait = LATE_PAUSE;
            let mut running = running;
            while Instant::now() + wait < until {
                let attempt = match running.take() {
                    Some(attempt) => attempt,
                    None => {
                        sleep(wait).await;
                        wait = (wait * 2).min(LATE_PAUSE_MAX);
                        inner.start_attempt(&queued)
                    }
                };
                let incident = queued.incident;
                match attempt_result(attempt.await) {
                    Err(missed) if missed.retry => {}
                    Err(missed) => {
                        tracing::warn!(
                            event = "notice_given_up",
                            incident,
                            why = missed.reason,
                            "gave up sending a notice"
                        );
                        break;
                    }
                    Ok(_) => {
                        tracing::info!(event = "notice_sent_late", incident, "a notice was sent late");
                        break;
                    }
                }
            }
            inner.retrying.lock().remove(&queued.mark.key);
        });
    }
}

type NoticeAttempt = JoinHandle<Result<SendOutcome, SendError>>;

fn attempt_result(ended: Result<Result<SendOutcome, SendError>, JoinError>) -> Result<SendOutcome, SendError> {
    ended.unwrap_or_else(|error| Err(SendError::retryable(error.to_string())))
}

/// The language in which the user has read the privacy policy, if there is one.
pub(super) fn language_of(view: &ShardView, app: &AppId, user: &UserId) -> Result<Option<String>, StorageError> {
    Ok(query::consent(view, app, user)?.agreed.map(|agreed| agreed.language))
}

/// The next users of the app.
fn readers(
    view: &ShardView,
    texts: &Texts,
    app: &AppId,
    after: Option<&UserId>,
) -> Result<Vec<(UserId, Reader)>, StorageError> {
    let page = apps::accounts(view, app, after, PAGE_SIZE)?;
    let read = page.items.into_iter().map(|(user, _)| {
        let language = language_of(view, app, &user);
        let sealed = query::mail_address(view, app, &user)?;
        let address = sealed.and_then(|sealed| address::open(texts, app, &user, &sealed));
        Ok((user, Reader { address, language: language? }))
    });
    // Reads all users before an error is returned, so that missing records are requested together.
    read.collect::<Vec<_>>().into_iter().collect()
}

/// A notice for one channel and recipient.
struct QueuedNotice {
    route: NoticeRoute,
    draft: Draft,
    /// The body of a webhook.
    body: Bytes,
    mark: NoticeMark,
    incident: u64,
}

/// The content of a notice, and the step that it belongs to.
#[derive(Clone, Copy)]
struct IncidentNotice<'a> {
    effect: &'a PlaybookEffect,
    content: &'a NoticeContent,
    drill: bool,
    deadline: Instant,
}

impl IncidentNotice<'_> {
    /// The body of a webhook.
    fn body(&self, draft: &Draft, user: Option<&UserId>) -> Bytes {
        let kind = match (self.drill, self.effect.action.verb) {
            (true, _) => "drill",
            (_, Verb::Page) => "page",
            (_, Verb::NotifyController) => "controller_notice",
            (_, Verb::NotifyAnnounce) => "announcement",
            _ => "user_notice",
        };
        let Draft { subject, body, .. } = draft;
        let incident = self.effect.key.incident;
        let mut body = json!({ "type": kind, "incident": incident, "user": user, "subject": subject, "text": body });
        // The backend knows the language of each user.
        if self.effect.action.verb == Verb::NotifyAnnounce {
            body["texts"] = json!(self.content.texts());
        }
        serde_json::to_vec(&body).expect("it has only texts").into()
    }
}
