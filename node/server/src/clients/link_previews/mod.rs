//! Previews of links. The node fetches the page, so the site learns nothing of the users who see the link.
//!
//! An address is part of a user's message: it is kept in memory only, and never logged.
//!
//! - [`fetch`]: the calls. [`html`] and [`image`]: what is taken from their responses. [`cache`]: recent results.

mod cache;
mod fetch;
mod html;
mod image;
#[cfg(test)]
mod mangled_tests;

use std::collections::HashMap;
use std::sync::Arc;

use chat::ids::{AppId, UserId};
use chat::limits;
use chat::wire::LinkPreview;
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Shared};
use node_auth::Identity;
use node_base::clock::now_ms;
use node_base::fair_limit::FairLimit;
use node_base::net::outbound::Outbound;
use parking_lot::Mutex;

use crate::keys_gone::{KeyDependent, KeysGone};
use crate::messaging::rates::{RateExceeded, RateLimits};
use cache::{PreviewCache, PreviewKey};
use fetch::PreviewFetcher;

/// The reason why a page is not fetched now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PreviewRefusal {
    /// Too many pages are being fetched, for the user or for all.
    Busy,
    TooOften(RateExceeded),
}

type RunningFetch = Shared<BoxFuture<'static, Option<Arc<LinkPreview>>>>;

#[derive(Default)]
struct KnownPreviews {
    cache: PreviewCache,
    /// All members of a group ask for a new link at the same moment. They wait for one fetch.
    running: HashMap<PreviewKey, RunningFetch>,
}

pub(crate) struct LinkPreviews {
    /// `None` if previews are switched off.
    fetcher: Option<Arc<PreviewFetcher>>,
    known: Arc<Mutex<KnownPreviews>>,
    slots: FairLimit<(AppId, UserId)>,
    rate_limits: Arc<RateLimits>,
}

impl KeyDependent for Arc<LinkPreviews> {
    /// All previews go, because the cache does not know whose message had a link.
    fn on_keys_gone(&self, _: &KeysGone<'_>) {
        self.known.lock().cache = PreviewCache::default();
    }
}

impl LinkPreviews {
    pub(crate) fn new(outbound: &Outbound, rate_limits: Arc<RateLimits>) -> Self {
        Self {
            fetcher: outbound.config().outbound.link_previews.then(|| Arc::new(PreviewFetcher::new(outbound))),
            known: Arc::default(),
            slots: FairLimit::new(limits::PREVIEWS_AT_ONCE, limits::PREVIEWS_AT_ONCE_PER_USER),
            rate_limits,
        }
    }

    /// Returns the preview of `url`. All failures of a fetch look the same, so users learn nothing about the network.
    pub(crate) async fn get(&self, caller: &Identity, url: String) -> Result<Option<Arc<LinkPreview>>, PreviewRefusal> {
        let Some(fetcher) = &self.fetcher else { return Ok(None) };
        let key = PreviewKey::new(&caller.app, &url);
        let fetch = {
            let mut known = self.known.lock();
            if let Some(cached) = known.cache.get(now_ms(), &key) {
                return Ok(cached.preview.clone());
            }
            match known.running.get(&key).cloned() {
                Some(running) => running,
                None => {
                    let started = self.start(fetcher.clone(), caller, key, url)?;
                    known.running.insert(key, started.clone());
                    started
                }
            }
        };
        Ok(fetch.await)
    }

    fn start(
        &self,
        fetcher: Arc<PreviewFetcher>,
        Identity { app, user }: &Identity,
        key: PreviewKey,
        url: String,
    ) -> Result<RunningFetch, PreviewRefusal> {
        let slot = self.slots.acquire(&(app.clone(), user.clone())).ok_or(PreviewRefusal::Busy)?;
        self.rate_limits.link_preview(app, user).map_err(PreviewRefusal::TooOften)?;
        let known = self.known.clone();
        // A task of its own ends and frees its slot even if no session waits for it any more.
        let task = tokio::spawn(async move {
            let preview = fetcher.fetch(url).await.map(Arc::new);
            drop(slot);
            let mut known = known.lock();
            known.running.remove(&key);
            known.cache.insert(now_ms(), key, preview.clone());
            preview
        });
        Ok(task.map(|result| result.ok().flatten()).boxed().shared())
    }
}
