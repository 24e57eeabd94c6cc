//! Keeps recent previews, and recent failures, in memory.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use chat::ids::AppId;
use chat::limits;
use chat::wire::LinkPreview;

/// Memory of an entry besides its texts.
const ENTRY_OVERHEAD_BYTES: usize = 512;

/// An address in an app. Apps share no entries, because a quick response tells that the link was seen before.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct PreviewKey(blake3::Hash);

impl PreviewKey {
    pub(super) fn new(app: &AppId, url: &str) -> Self {
        Self(blake3::hash(format!("{app}\n{url}").as_bytes()))
    }
}

pub(super) struct CachedPreview {
    /// `None` after a failure.
    pub(super) preview: Option<Arc<LinkPreview>>,
    since_ms: u64,
}

/// The oldest entries leave first.
#[derive(Default)]
pub(super) struct PreviewCache {
    entries: HashMap<PreviewKey, CachedPreview>,
    /// An entry that was replaced stays here, and is counted, until it is the oldest.
    insertions: VecDeque<CacheInsertion>,
    bytes: usize,
}

struct CacheInsertion {
    key: PreviewKey,
    at_ms: u64,
    bytes: usize,
}

impl PreviewCache {
    pub(super) fn get(&mut self, now_ms: u64, key: &PreviewKey) -> Option<&CachedPreview> {
        self.evict(now_ms);
        let is_fresh = |entry: &&CachedPreview| {
            entry.preview.is_some() || now_ms < entry.since_ms + limits::PREVIEW_FAILURE_KEPT_MS
        };
        self.entries.get(key).filter(is_fresh)
    }

    pub(super) fn insert(&mut self, now_ms: u64, key: PreviewKey, preview: Option<Arc<LinkPreview>>) {
        let bytes = ENTRY_OVERHEAD_BYTES + preview.as_deref().map_or(0, text_bytes);
        self.bytes += bytes;
        self.insertions.push_back(CacheInsertion { key, at_ms: now_ms, bytes });
        self.entries.insert(key, CachedPreview { preview, since_ms: now_ms });
        self.evict(now_ms);
    }

    fn evict(&mut self, now_ms: u64) {
        while let Some(&CacheInsertion { key, at_ms, bytes }) = self.insertions.front()
            && (self.bytes > limits::PREVIEW_CACHE_BYTES || now_ms >= at_ms + limits::PREVIEW_KEPT_MS)
        {
            self.insertions.pop_front();
            self.bytes -= bytes;
            if self.entries.get(&key).is_some_and(|entry| entry.since_ms == at_ms) {
                self.entries.remove(&key);
            }
        }
    }
}

fn text_bytes(LinkPreview { url, title, description, site, image }: &LinkPreview) -> usize {
    url.len() + title.len() + [description, site, image].into_iter().flatten().map(String::len).sum::<usize>()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(number: usize) -> PreviewKey {
        PreviewKey::new(&AppId::new("main").unwrap(), &format!("https://example.org/{number}"))
    }

    fn preview(image_bytes: usize) -> Arc<LinkPreview> {
        let image = Some("x".repeat(image_bytes));
        Arc::new(LinkPreview { url: String::new(), title: "Chair".to_owned(), description: None, site: None, image })
    }

    #[test]
    fn a_failure_is_kept_shortly_and_the_preview_that_replaces_it_for_its_own_time() {
        let mut cache = PreviewCache::default();
        let retry_ms = limits::PREVIEW_FAILURE_KEPT_MS;
        cache.insert(0, key(1), None);
        assert!(cache.get(retry_ms - 1, &key(1)).is_some() && cache.get(retry_ms, &key(1)).is_none());
        cache.insert(retry_ms, key(1), Some(preview(1)));
        assert!(cache.get(limits::PREVIEW_KEPT_MS, &key(1)).is_some());
        assert!(cache.get(retry_ms + limits::PREVIEW_KEPT_MS, &key(1)).is_none());
        assert_eq!((cache.bytes, cache.entries.len()), (0, 0));
    }

    #[test]
    fn the_oldest_previews_leave_a_full_cache() {
        let mut cache = PreviewCache::default();
        let large = preview(limits::PREVIEW_CACHE_BYTES / 10);
        (0..20).for_each(|number| cache.insert(0, key(number), Some(large.clone())));
        let kept: Vec<usize> = (0..20).filter(|number| cache.get(0, &key(*number)).is_some()).collect();
        assert_eq!(kept, Vec::from_iter(11..20));
        assert_ne!(key(1), PreviewKey::new(&AppId::new("shop").unwrap(), "https://example.org/1"));
    }
}
