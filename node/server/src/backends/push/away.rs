//! Mail to users who have been away for a while and missed messages, once per absence. The leaders of the users' home
//! shards send it.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use chat::app::is_system;
use chat::command::{Command, UserCommand};
use chat::ids::{AppId, ShardId, UserId};
use chat::limits;
use chat::push::AwayMail;
use chat::state::{apps, query};
use chat::user::{AccountKind, ItemKey, ItemValue};
use cluster::ShardView;
use cluster::jobs::Job;
use futures_util::{StreamExt, stream};
use node_base::clock::{sure_ms, unix_ms};
use storage::StorageError;
use tokio::time::sleep;

use super::audience::devices_know_threads;
use super::{CHECK_INTERVAL, PushNotifier};
use crate::backends::app_events::{AppEvents, read_each};
use crate::messaging::history::HistoryError;
use crate::people::notify::{AwayMailer, MissedMessages};

/// Users in one read, and mails that are sent at once.
const PAGE: usize = 256;
const MAILS_AT_ONCE: usize = 16;
/// Limits for the interval of the check, which is a tenth of the absence.
const CHECK_INTERVALS: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(600));

impl PushNotifier {
    /// Runs as long as the node, on a thread that may block on disks.
    pub(crate) async fn run_away_mail(self, mailer: impl AwayMailer) {
        let mut last_checks: HashMap<AppId, Instant> = HashMap::new();
        let mut apps = Vec::new();
        let mut read_at = None;
        loop {
            let applied = self.0.audience.cluster.applied(ShardId::META);
            if applied.is_none() || applied != read_at {
                let read = self.apps_with_mail();
                read_at = applied.filter(|_| read.is_some());
                apps = read.unwrap_or_default();
            }
            for (app, mail) in &apps {
                let every = Duration::from_millis(mail.after_ms / 10).clamp(CHECK_INTERVALS.0, CHECK_INTERVALS.1);
                // Without a reliable clock the length of an absence is unknown.
                if sure_ms().is_none() || last_checks.get(app).is_some_and(|at| at.elapsed() < every) {
                    continue;
                }
                last_checks.insert(app.clone(), Instant::now());
                let mut round = self.0.audience.cluster.jobs().round_of_part(Job::AwayMail, app);
                if let Err(error) = self.mail_away_users(&mailer, app, mail).await {
                    round.fail(&error);
                    tracing::debug!(%app, %error, "cannot send mail to users who are away, will retry");
                }
            }
            sleep(CHECK_INTERVAL).await;
        }
    }

    /// `None` if they cannot be read, or while a restored cluster is closed.
    fn apps_with_mail(&self) -> Option<Vec<(AppId, AwayMail)>> {
        let cluster = &self.0.audience.cluster;
        let meta = cluster.view(ShardId::META).filter(|_| !cluster.is_closed())?;
        let mut all = Vec::new();
        for (app, _) in query::apps(&meta, limits::APPS).ok()? {
            let mail = apps::push(&meta, &app).ok()?.mail.filter(|mail| mail.switched_on().is_none());
            all.extend(mail.map(|mail| (app, mail)));
        }
        Some(all)
    }

    async fn mail_away_users(&self, mailer: &dyn AwayMailer, app: &AppId, mail: &AwayMail) -> Result<(), HistoryError> {
        let cluster = &self.0.audience.cluster;
        for shard in (1..=cluster.shards()).map(ShardId).filter(|shard| cluster.leader(*shard) == Some(cluster.node()))
        {
            let Some(view) = cluster.view(shard).filter(|view| !view.is_elsewhere()) else { continue };
            let mut after: Option<UserId> = None;
            loop {
                let page = query::mail_addresses(&view, app, after.as_ref(), PAGE)?;
                after = page.items.last().map(|(user, _)| user.clone()).filter(|_| page.more);
                let mut missed = Vec::new();
                for (user, address) in page.items {
                    let Some(since_ms) = away_since(&view, app, &user, mail.after_ms)? else { continue };
                    if !self.0.connected.devices_of(app, std::slice::from_ref(&user)).await.is_empty() {
                        continue;
                    }
                    let conversations = self.count_missed(app, &user, since_ms).await?;
                    if conversations > 0 && self.0.away_limits.take(app, shard, cluster.shards(), unix_ms()) {
                        missed.push((user, address, conversations));
                    }
                }
                // Mail servers may take minutes for each. A visit during that time begins a new absence.
                let at_ms = unix_ms();
                let sending = stream::iter(missed).for_each_concurrent(MAILS_AT_ONCE, async |(user, address, conversations)| {
                    let name = self.0.audience.title(app);
                    let missed = MissedMessages { app, name, user: &user, conversations, link: mail.link.clone() };
                    if !mailer.send(&address, missed).await {
                        return;
                    }
                    let command = Command::User { app: app.clone(), user, command: UserCommand::Mailed { at_ms } };
                    if let Err(error) = cluster.submit(shard, command).await {
                        tracing::debug!(%app, %error, "cannot record that a mail was sent: the user may get it twice");
                    }
                });
                sending.await;
                if after.is_none() {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Counts the conversations with messages since then, without muted ones and live rooms.
    async fn count_missed(&self, app: &AppId, user: &UserId, since_ms: u64) -> Result<usize, HistoryError> {
        let app = app.clone();
        let user = user.clone();
        let texts = self.0.audience.texts.clone();
        let has_news = move |events: &AppEvents| {
            let cluster = events.cluster();
            let home = cluster.view(cluster.home_shard(&app, &user)).ok_or(HistoryError::NoShard)?;
            let knows_threads = devices_know_threads(&home, &texts, &app, &user)?;
            let is_limited = query::account_kind(&home, &app, &user)? == AccountKind::Limited;
            read_each(query::listed(&home, &app, &user)?, |conversation| {
                let marks = query::item(&home, &app, &user, &ItemKey::Marks(conversation.clone()));
                let missed_ms = events.history().last_missed_ms(&app, &conversation, &user, knows_threads)?;
                // A lost connection may have been noticed this much later.
                let has_news = missed_ms.is_some_and(|time_ms| time_ms + limits::HEARTBEAT_TIMEOUT_MS > since_ms);
                let is_muted = matches!(marks?, Some(ItemValue::Marks(marks)) if marks.muted_until_ms > unix_ms());
                let view =
                    cluster.view(cluster.conversation_shard(&app, &conversation)).ok_or(HistoryError::NoShard)?;
                // A support box does not show the service's notices, and they would use up the one mail of an absence.
                let is_unseen = is_limited
                    && conversation.peer_of(&user).is_some()
                    && query::conversation(&view, &app, &conversation)?.is_some_and(|it| is_system(&it.created_by));
                let is_live = query::live_room(&view, &app, &conversation)?.is_some();
                Ok::<_, HistoryError>(has_news && !is_muted && !is_unseen && !is_live)
            })
        };
        let with_news = self.0.events.gather(has_news).await?;
        Ok(with_news.into_iter().filter(|has_news| *has_news).count())
    }
}

/// Returns the start of the absence if the user has been away for that long and has got no mail for it.
fn away_since(view: &ShardView, app: &AppId, user: &UserId, after_ms: u64) -> Result<Option<u64>, StorageError> {
    let seen_ms = match query::last_seen(view, app, user)? {
        Some(seen_ms) => seen_ms,
        None => query::account(view, app, user)?.map_or(u64::MAX, |account| account.created_ms),
    };
    let is_away = seen_ms.saturating_add(after_ms) <= unix_ms();
    let is_mailed = query::mailed_ms(view, app, user)?.is_some_and(|mailed_ms| mailed_ms >= seen_ms);
    Ok((is_away && !is_mailed).then_some(seen_ms))
}
