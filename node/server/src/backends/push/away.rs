//! Mail to users who have been away for a while and missed messages, once per absence. The leaders of the users' home
//! shards send it.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::app::is_system;
use chat::command::{Command, UserCommand};
use chat::ids::{AppId, ShardId, UserId};
use chat::limits;
use chat::push::AwayMail;
use chat::sealed::SealedText;
use chat::state::{View, apps, query};
use chat::user::{AccountKind, ItemKey, ItemValue};
use cluster::ShardView;
use cluster::jobs::{Job, JobRound, QuietShards};
use futures_util::{StreamExt, stream};
use node_base::clock::{sure_ms, unix_ms};
use storage::StorageError;

use super::audience::devices_know_threads;
use super::away_candidates::{AwayCandidates, LIST_DELAY_MS};
use super::{CHECK_INTERVAL, PushNotifier};
use crate::backends::app_events::{AppEvents, read_each};
use crate::messaging::history::HistoryError;
use crate::people::notify::{AwayMailer, MissedMessages, SendError};

/// Users in one read, and mails that are sent at once.
const PAGE: usize = 256;
const MAILS_AT_ONCE: usize = 16;
/// Limits for the interval of the check, which is a tenth of the absence.
const CHECK_INTERVALS: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(600));

/// The mail of one app.
struct AppMail {
    mail: AwayMail,
    checked_at: Option<Instant>,
    candidates: AwayCandidates,
}

/// The result of checking a user.
enum Absence {
    /// The user is not away yet, or the mail has to wait.
    Pending,
    /// Only a further event can cause a mail.
    Settled,
    /// The user's address, and the number of conversations with missed messages.
    Missed(SealedText, usize),
}

impl PushNotifier {
    /// Runs as long as the node, on a thread that may block on disks.
    pub(crate) async fn run_away_mail(self, mailer: impl AwayMailer) {
        let cluster = &self.0.audience.cluster;
        let mut timer = cluster.jobs().every(Job::AwayMail, CHECK_INTERVAL);
        let mut apps = BTreeMap::new();
        let mut quiet = QuietShards::default();
        loop {
            let mut round = timer.next().await;
            // Without a reliable clock the length of an absence is unknown.
            let Some(meta) = cluster.view(ShardId::META).filter(|_| !cluster.is_closed() && sure_ms().is_some()) else {
                continue;
            };
            if let Err(error) = quiet.read_if_moved(cluster, ShardId::META, || reload_apps(&meta, &mut apps)) {
                round.fail(&error);
            }
            for (app, AppMail { mail, checked_at, candidates }) in &mut apps {
                let every = Duration::from_millis(mail.after_ms / 10).clamp(CHECK_INTERVALS.0, CHECK_INTERVALS.1);
                if checked_at.is_none_or(|at| at.elapsed() >= every) {
                    *checked_at = Some(Instant::now());
                    let round = cluster.jobs().round_of_part(Job::AwayMail, app);
                    AwayCheck { push: &self, mailer: &mailer, app, mail, round }.run(candidates).await;
                }
            }
        }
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

/// Returns the first error. An app that cannot be read gets no mail, and does not stop that of the others.
fn reload_apps<V: View>(meta: &V, known: &mut BTreeMap<AppId, AppMail>) -> Result<(), V::Error> {
    let mut before = std::mem::take(known);
    let mut result = Ok(());
    for (app, _) in query::apps(meta, limits::APPS)? {
        match apps::push(meta, &app).map(|push| push.mail.filter(|mail| mail.switched_on().is_none())) {
            Ok(Some(mail)) => {
                let kept = before.remove(&app).filter(|kept| kept.mail == mail);
                known.insert(app, kept.unwrap_or(AppMail { mail, checked_at: None, candidates: Default::default() }));
            }
            other => result = result.and(other.map(drop)),
        }
    }
    result
}

/// One check of an app's users.
struct AwayCheck<'a> {
    push: &'a PushNotifier,
    mailer: &'a dyn AwayMailer,
    app: &'a AppId,
    mail: &'a AwayMail,
    round: JobRound,
}

impl AwayCheck<'_> {
    async fn run(mut self, candidates: &mut AwayCandidates) {
        let cluster = &self.push.0.audience.cluster;
        let homes = cluster.led_shards();
        if let Err(error) = candidates.update(cluster, self.app, &homes).await {
            self.fail(&error);
        }
        let users: Vec<_> = candidates.users.drain().collect();
        for page in users.chunks(PAGE) {
            candidates.users.extend(self.mail_users(page.to_vec()).await);
        }
        for home in homes {
            if !candidates.is_complete(home) {
                match self.mail_all(home, candidates).await {
                    Ok(()) => candidates.set_complete(home),
                    Err(error) => self.fail(&error),
                }
            }
        }
    }

    fn fail(&mut self, error: &HistoryError) {
        self.round.fail(error);
        tracing::debug!(app = %self.app, %error, "cannot send mail to users who are away, will retry");
    }

    /// `None` unless this node leads the shard, so that no two nodes send the same mail.
    fn led_view(&self, home: ShardId) -> Option<ShardView> {
        let cluster = &self.push.0.audience.cluster;
        cluster.view(home).filter(|view| !view.is_elsewhere() && cluster.leader(home) == Some(cluster.node()))
    }

    async fn mail_all(&mut self, home: ShardId, candidates: &mut AwayCandidates) -> Result<(), HistoryError> {
        let view = self.led_view(home).ok_or(HistoryError::NoShard)?;
        let mut after: Option<UserId> = None;
        loop {
            let page = query::mail_addresses(&view, self.app, after.as_ref(), PAGE)?;
            after = page.items.last().map(|(user, _)| user.clone());
            let unchecked = page.items.into_iter().filter(|(user, _)| !candidates.users.contains_key(user));
            let pending = self.mail_users(unchecked.map(|(user, _)| (user, 0)).collect()).await;
            candidates.users.extend(pending);
            if !page.more {
                return Ok(());
            }
        }
    }

    /// Takes candidates, and returns those that have to be checked again.
    async fn mail_users(&mut self, users: Vec<(UserId, u64)>) -> Vec<(UserId, u64)> {
        let mut pending = Vec::new();
        let mut missed = Vec::new();
        for (user, event_ms) in users {
            match self.absence(&user).await.inspect_err(|error| self.fail(error)) {
                Ok(Absence::Missed(address, conversations)) => missed.push((user, address, conversations)),
                Ok(Absence::Settled) if unix_ms() > event_ms + LIST_DELAY_MS => {}
                _ => pending.push((user, event_ms)),
            }
        }
        // Mail servers may take minutes for each. A visit during that time begins a new absence.
        let at_ms = unix_ms();
        let send = async |(user, address, conversations)| {
            self.send(&user, &address, conversations, at_ms).await;
            // The next check finds out whether the mail was sent, and whether the user has come back meanwhile.
            (user, 0)
        };
        pending.extend(stream::iter(missed).map(send).buffer_unordered(MAILS_AT_ONCE).collect::<Vec<_>>().await);
        pending
    }

    async fn absence(&self, user: &UserId) -> Result<Absence, HistoryError> {
        let Self { push, app, .. } = *self;
        let cluster = &push.0.audience.cluster;
        let home = cluster.home_shard(app, user);
        let Some(view) = self.led_view(home) else { return Ok(Absence::Pending) };
        let Some(since_ms) = seen_ms(&view, app, user)? else { return Ok(Absence::Settled) };
        if unix_ms() < since_ms.saturating_add(self.mail.after_ms) {
            return Ok(Absence::Pending);
        }
        let Some(address) = query::mail_address(&view, app, user)? else { return Ok(Absence::Settled) };
        if query::mailed_ms(&view, app, user)?.is_some_and(|mailed_ms| mailed_ms >= since_ms) {
            return Ok(Absence::Settled);
        }
        if !push.0.connected.devices_of(app, std::slice::from_ref(user)).await.is_empty() {
            return Ok(Absence::Pending);
        }
        Ok(match push.count_missed(app, user, since_ms).await? {
            0 => Absence::Settled,
            count if push.0.away_limits.take(app, home, cluster.shards(), unix_ms()) => Absence::Missed(address, count),
            _ => Absence::Pending,
        })
    }

    async fn send(&self, user: &UserId, address: &SealedText, conversations: usize, at_ms: u64) {
        let app = self.app;
        let audience = &self.push.0.audience;
        let name = node_base::apps::name(&audience.cluster, app);
        let home = audience.cluster.home_shard(app, user);
        let is_due = &|| self.led_view(home).is_some();
        let missed = MissedMessages { app, name, user, conversations, link: self.mail.link.clone(), is_due };
        // While this lives, a node that stops waits, so that the mail is recorded.
        let sent = self.mailer.send(address, missed).await;
        if let Err(SendError { retry, .. }) = sent {
            self.push.0.away_limits.give_back(app, home, audience.cluster.shards());
            if retry {
                return;
            }
        }
        let command = Command::User { app: app.clone(), user: user.clone(), command: UserCommand::Mailed { at_ms } };
        if let Err(error) = audience.cluster.submit(home, command).await {
            tracing::debug!(%app, %error, "cannot record that a mail was sent: the user may get it twice");
        }
    }
}

/// The start of the user's absence. `None` without an account.
fn seen_ms(view: &ShardView, app: &AppId, user: &UserId) -> Result<Option<u64>, StorageError> {
    match query::last_seen(view, app, user)? {
        Some(seen_ms) => Ok(Some(seen_ms)),
        None => Ok(query::account(view, app, user)?.map(|account| account.created_ms)),
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use chat::app::AppCommand;
    use chat::command::{ClusterCommand, EntryBatch};
    use chat::push::PushCommand;
    use chat::state::memory::MemoryState;

    use super::*;

    /// Fails to read single records of the app `a`.
    struct Damaged(MemoryState);

    impl View for Damaged {
        type Error = &'static str;

        fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Self::Error> {
            if key.starts_with(b"\x01a") { Err("damaged") } else { Ok(self.0.get(key).unwrap()) }
        }

        fn scan(&self, prefix: &[u8], after: Option<&[u8]>, limit: usize) -> Result<Vec<(Bytes, Bytes)>, Self::Error> {
            Ok(self.0.scan(prefix, after, limit).unwrap())
        }
    }

    #[test]
    fn an_unreadable_app_is_reported_and_stops_no_other_mail() {
        let nodes = vec![(1, "one:1".to_owned())];
        let level = chat::level::NEWEST;
        let found = ClusterCommand::FoundAt { cluster: "c".to_owned(), shards: 1, stream_epoch: 1, nodes, level };
        let mut commands = vec![Command::Cluster(found)];
        for app in ["a", "b"] {
            let mail = Some(AwayMail { after_ms: 3_600_000, link: "https://example.org".to_owned() });
            let push = AppCommand::Push { command: PushCommand::SetMail { mail } };
            let of_app = |command| Command::Cluster(ClusterCommand::App { app: AppId::new(app).unwrap(), command });
            commands.extend([AppCommand::Create { name: app.to_owned() }, push].map(of_app));
        }
        let mut state = MemoryState::default();
        state.apply(1, &EntryBatch { time_ms: 1, commands });
        let mut known = BTreeMap::new();
        assert_eq!(reload_apps(&Damaged(state), &mut known), Err("damaged"));
        assert_eq!(known.keys().map(AppId::as_str).collect::<Vec<_>>(), ["b"]);
    }
}
