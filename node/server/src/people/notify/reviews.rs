//! Tells moderators that messages wait for a review: one notice for an app's new ones, without their content. The leader
//! of the metadata shard does so. A new leader repeats the notice if any are still open.

use std::collections::HashMap;
use std::time::Duration;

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

/// The newest review that moderators know of. Shards have their own clocks, so each has a position.
type Announced = HashMap<(AppId, ShardId), ReviewPosition>;

/// Runs until the node stops. Returns at once if no moderators are configured.
pub(crate) async fn tell_moderators(cluster: Cluster, notifier: Notifier) {
    let recipients = &notifier.0.config.reviews;
    if recipients.mail.is_empty() && recipients.webhooks.is_empty() {
        return;
    }
    let mut timer = cluster.jobs().every(Job::ReviewNotices, CHECK_INTERVAL);
    let mut announced = Announced::new();
    loop {
        let mut round = timer.next().await;
        if cluster.leader(ShardId::META) == Some(cluster.node())
            && let Err(error) = announce_new(&cluster, &notifier, &mut announced).await
        {
            round.fail(&error);
        }
    }
}

async fn announce_new(cluster: &Cluster, notifier: &Notifier, announced: &mut Announced) -> anyhow::Result<()> {
    let meta = cluster.view(ShardId::META).context("the metadata is missing")?;
    for (app, _) in query::apps(&meta, limits::APPS)? {
        let mut newest = Announced::new();
        for shard in (1..=cluster.shards()).map(ShardId) {
            let after = announced.get(&(app.clone(), shard));
            let read = cluster.reading(shard, |view| query::reviews(view, &app, after, limits::REVIEWS_PAGE));
            let mut new = read.await.context("a shard is missing")??;
            newest.extend(new.pop().map(|position| ((app.clone(), shard), position)));
        }
        if !newest.is_empty() {
            notifier.announce_reviews(&app).await?;
            announced.extend(newest);
        }
    }
    Ok(())
}

impl Notifier {
    /// Fails if the notice has to be repeated.
    async fn announce_reviews(&self, app: &AppId) -> anyhow::Result<()> {
        let inner = &self.0;
        let texts = [("service", inner.config.service.clone()), ("app", app.to_string())];
        let variables = texts.map(|(name, text)| (name.to_owned(), Variable::Text(text))).into();
        let draft = inner.templates.render(inner.staff_language(), "reviews", &variables, false)?;
        let body = json!({ "type": "reviews", "app": app, "subject": draft.subject, "text": draft.body });
        let sent = inner.send_to_all([&inner.config.reviews].into_iter(), &draft, &Bytes::from(body.to_string())).await;
        match sent.into_iter().find_map(|sent| sent.err().filter(|missed| missed.retry)) {
            Some(missed) => anyhow::bail!("cannot notify moderators: {}", missed.reason),
            None => Ok(()),
        }
    }
}
