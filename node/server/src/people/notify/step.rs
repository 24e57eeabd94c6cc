//! Runs a step that notifies an audience: each recipient over each channel, several at once.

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
use node_auth::Identity;
use node_base::clock::unix_ms;
use security::incident::{Draft, NoticeTexts};
use security::playbook::{Context, PlaybookEffect, Verb};
use security::response::{ActionError, StepResult};
use serde_json::json;
use storage::{StorageError, Texts};
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};
use uuid::Uuid;

use super::audience::{NoticeAudience, NoticeChannels, RecipientList, addresses, audience};
use super::content::NoticeContent;
use super::once::NoticeMark;
use super::tell::{Fallback, NoticeRoute, QueuedNotice};
use super::{NotifierInner, SendError, SendOutcome};
use crate::people::address;

const DEADLINE: Duration = Duration::from_millis(limits::NOTIFY_DEADLINE_MS);
/// Number of users that are read at once.
const PAGE_SIZE: usize = 256;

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
            Ok(SendOutcome::Unknown | SendOutcome::Reserved) => self.unknown += 1,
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
            (self.unknown, "may have been sent, and are not sent twice"),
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
        let deadline = Instant::now() + DEADLINE;
        let notice = IncidentNotice { effect, content: &content, drill, list: None, fallback: None, deadline };
        match audience(&self.config, effect, context, incident.record.drill).map_err(ActionError)? {
            NoticeAudience::Named(list, to) => {
                let notice = IncidentNotice { list: Some(&list), ..notice };
                let webhooks = to.webhooks.iter().map(|url| NoticeRoute::Webhook { url: url.clone(), user: None });
                let mails = addresses(&to).map(|address| NoticeRoute::Mail { address, user: None });
                let routes: Vec<NoticeRoute> = webhooks.chain(mails).collect();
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
        let user = Identity { app: app.clone(), user };
        let address = address.filter(|_| channels.mail && self.mail.is_some());
        let mut routes = Vec::new();
        routes.extend(address.map(|address| NoticeRoute::Mail { address, user: Some(user.clone()) }));
        let backend = self.config.apps.iter().filter(|known| known.id == *app && channels.push);
        let urls = backend.flat_map(|known| &known.to.webhooks);
        routes.extend(urls.map(|url| NoticeRoute::Webhook { url: url.clone(), user: Some(user.clone()) }));
        if channels.app {
            routes.push(NoticeRoute::App(user.clone()));
        }
        let list = RecipientList::of_app(app);
        let notice = &IncidentNotice { list: Some(&list), ..*notice };
        let mark_of = |route: &NoticeRoute| self.mark_of(notice, route);
        let in_app = NoticeRoute::App(user);
        let fallback =
            (!channels.app).then(|| Fallback { mark: mark_of(&in_app), routes: routes.iter().map(mark_of).collect() });
        let mut counts =
            self.send_all(&IncidentNotice { fallback: fallback.as_ref(), ..*notice }, &draft, routes).await;
        if !counts.has_reached_anybody() && !channels.app && counts.failed.iter().all(|missed| !missed.retry) {
            counts = self.send_all(notice, &draft, vec![in_app]).await;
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
            let list = RecipientList::of_app(&app);
            let notice = &IncidentNotice { list: Some(&list), ..*notice };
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
                        let user = Identity { app: app.clone(), user };
                        routes.push(NoticeRoute::App(user.clone()));
                        let address = address.filter(|_| self.mail.is_some());
                        routes.extend(address.map(|address| NoticeRoute::Mail { address, user: Some(user) }));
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

    /// Waits for the result until the deadline. The attempts have a task of their own, which is never interrupted: a
    /// mail server may take minutes to accept a mail, and a step with a shorter timeout is cancelled.
    async fn retry_until(
        self: &Arc<Self>,
        notice: &IncidentNotice<'_>,
        draft: &Draft,
        route: &NoticeRoute,
    ) -> Result<SendOutcome, SendError> {
        let user = route.user().map(|identity| &identity.user);
        let body = match route {
            NoticeRoute::Webhook { .. } => notice.body(draft, user),
            NoticeRoute::Mail { .. } | NoticeRoute::App(_) => Bytes::new(),
        };
        let incident = notice.effect.key.incident;
        let queued = QueuedNotice {
            route: route.clone(),
            list: notice.list.cloned(),
            draft: draft.clone(),
            body,
            mark: self.mark_of(notice, route),
            // Without copies, the node may return to a release that looks for the file under the mark.
            file: self.is_copying().then(|| Uuid::now_v7().into_bytes()),
            fallback: notice.fallback.cloned(),
            incident,
            made_ms: unix_ms(),
        };
        let (report, mut status) =
            watch::channel(Err(SendError::retryable("a recipient's server has not answered yet")));
        let inner = self.clone();
        tokio::spawn(async move {
            let report = |result| report.send(result).is_ok();
            report(inner.deliver_notice(&queued, &report).await)
        });
        // This also ends with the task.
        let _ = timeout_at(notice.deadline, status.wait_for(Result::is_ok)).await;
        status.borrow().clone()
    }

    fn mark_of(&self, notice: &IncidentNotice<'_>, route: &NoticeRoute) -> NoticeMark {
        let key = &notice.effect.key;
        match route {
            NoticeRoute::Mail { address, .. } => self.once.mark(key, "mail", address.as_ref()),
            NoticeRoute::Webhook { url, user } => {
                let user = user.as_ref().map_or("", |identity| identity.user.as_str());
                self.once.mark(key, "webhook", &format!("{url} {user}"))
            }
            NoticeRoute::App(Identity { app, user }) => self.once.mark(key, "app", &format!("{app}/{user}")),
        }
    }
}

/// The language in which the user has read the privacy policy, if there is one.
fn language_of(view: &ShardView, app: &AppId, user: &UserId) -> Result<Option<String>, StorageError> {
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

/// The content of a notice, and the step that it belongs to.
#[derive(Clone, Copy)]
struct IncidentNotice<'a> {
    effect: &'a PlaybookEffect,
    content: &'a NoticeContent,
    drill: bool,
    /// Names the recipients that are no users.
    list: Option<&'a RecipientList>,
    fallback: Option<&'a Fallback>,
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
