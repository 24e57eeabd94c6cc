//! Tells moderators that messages wait for a review: one notice for an app's new ones, without their content. The leader
//! of the metadata shard does so. A new leader repeats the notice if any are still open.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use anyhow::Context;
use bytes::Bytes;
use chat::ids::{AppId, ShardId};
use chat::limits;
use chat::state::query::{self, ReviewPosition};
use cluster::Cluster;
use cluster::jobs::Job;
use security::incident::template::Variable;
use serde_json::json;

use super::Notifier;

const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// The shortest time between two notices for one app, so that a user who reports much causes no flood.
const NOTICE_PAUSE: Duration = Duration::from_secs(300);

/// What moderators know of an app's reviews.
#[derive(Default)]
struct Announced {
    /// Shards have their own clocks, so each has a position.
    newest: HashMap<ShardId, ReviewPosition>,
    at: Option<Instant>,
}

/// Runs until the node stops. Returns at once if no moderators are configured.
pub(crate) async fn tell_moderators(cluster: Cluster, notifier: Notifier) {
    let recipients = &notifier.0.config.reviews;
    if recipients.mail.is_empty() && recipients.webhooks.is_empty() {
        return;
    }
    let mut timer = cluster.jobs().every(Job::ReviewNotices, CHECK_INTERVAL);
    let mut announced = HashMap::new();
    loop {
        let mut round = timer.next().await;
        if cluster.leader(ShardId::META) == Some(cluster.node())
            && let Err(error) = announce_all(&cluster, &notifier, &mut announced).await
        {
            round.fail(&error);
        }
    }
}

/// A failure of one app does not keep the others waiting.
async fn announce_all(
    cluster: &Cluster,
    notifier: &Notifier,
    announced: &mut HashMap<AppId, Announced>,
) -> anyhow::Result<()> {
    let meta = cluster.view(ShardId::META).context("the metadata is missing")?;
    let mut result = Ok(());
    for (app, _) in query::apps(&meta, limits::APPS)? {
        let known = announced.entry(app.clone()).or_default();
        if known.at.is_none_or(|at| at.elapsed() >= NOTICE_PAUSE) {
            result = announce_new(cluster, notifier, &app, known).await.and(result);
        }
    }
    result
}

async fn announce_new(
    cluster: &Cluster,
    notifier: &Notifier,
    app: &AppId,
    known: &mut Announced,
) -> anyhow::Result<()> {
    let mut newest = HashMap::new();
    for shard in (1..=cluster.shards()).map(ShardId) {
        let read =
            cluster.reading(shard, |view| query::reviews(view, app, known.newest.get(&shard), limits::REVIEWS_PAGE));
        newest.extend(read.await.context("a shard is missing")??.pop().map(|position| (shard, position)));
    }
    if !newest.is_empty() {
        notifier.announce_reviews(app).await?;
        known.newest.extend(newest);
        known.at = Some(Instant::now());
    }
    Ok(())
}

impl Notifier {
    /// Fails if nobody got the notice, and another attempt may succeed.
    async fn announce_reviews(&self, app: &AppId) -> anyhow::Result<()> {
        let inner = &self.0;
        let texts = [("service", inner.config.service.clone()), ("app", app.to_string())];
        let variables = texts.map(|(name, text)| (name.to_owned(), Variable::Text(text))).into();
        let draft = inner.templates.render(inner.staff_language(), "reviews", &variables, false)?;
        let body = json!({ "type": "reviews", "app": app, "subject": draft.subject, "text": draft.body });
        let sent = inner.send_to_all([&inner.config.reviews].into_iter(), &draft, &Bytes::from(body.to_string())).await;
        let is_told = sent.iter().any(Result::is_ok);
        for missed in sent.into_iter().filter_map(Result::err) {
            anyhow::ensure!(is_told || !missed.retry, "cannot notify moderators: {}", missed.reason);
            tracing::warn!(event = "reminder_missed", %app, why = missed.reason, "cannot notify a moderator");
        }
        Ok(())
    }
}
