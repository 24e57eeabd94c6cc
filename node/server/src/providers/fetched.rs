//! A document of another server, such as a key set, and the result of the last attempt to fetch it. Callers share an
//! attempt, and attempts keep a distance. So made-up tokens can neither flood that server, nor use up the attempt that a
//! real change of keys needs.

use std::sync::Arc;
use std::time::Duration;

use chat::limits;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::time::{Instant, sleep_until};

const INTERVAL: Duration = Duration::from_millis(limits::KEY_SET_INTERVAL_MS);
const MAX_AGE: Duration = Duration::from_millis(limits::KEY_SET_AGE_MS);

/// The error is a sentence that names the server.
pub(super) type FetchResult = Result<Arc<Value>, String>;

/// How new a document has to be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DocumentAge {
    /// Some minutes old, or any age while the server is down.
    Kept,
    /// A moment old: it shows that the server is up.
    Recent,
    /// Fetched after it was asked for.
    New,
}

#[derive(Default)]
pub(super) struct FetchedDocument {
    /// The last version that arrived, and the beginning of the last attempt since.
    kept: Mutex<Option<(Arc<Value>, Instant)>>,
    /// The last attempt: the time up to which it is true, and its result. Locked during an attempt.
    attempt: tokio::sync::Mutex<Option<(Instant, FetchResult)>>,
}

impl FetchedDocument {
    /// `fetch` only runs if an attempt is needed.
    pub(super) async fn get(
        self: Arc<Self>,
        age: DocumentAge,
        fetch: impl Future<Output = Result<Value, String>> + Send + 'static,
    ) -> FetchResult {
        let asked = Instant::now();
        let kept = self.kept.lock().clone().filter(|_| age == DocumentAge::Kept);
        if let Some((document, tried)) = &kept
            && tried.elapsed() < MAX_AGE
        {
            return Ok(document.clone());
        }
        let tolerance = if age == DocumentAge::New { Duration::ZERO } else { INTERVAL };
        // A caller who gives up must not end the attempt that others wait for.
        let attempt = tokio::spawn(async move { self.attempt_since(asked, tolerance, fetch).await });
        let result = attempt.await.unwrap_or_else(|error| Err(error.to_string()));
        result.or_else(|reason| kept.map(|(document, _)| document).ok_or(reason))
    }

    async fn attempt_since(
        &self,
        asked: Instant,
        tolerance: Duration,
        fetch: impl Future<Output = Result<Value, String>>,
    ) -> FetchResult {
        let mut attempt = self.attempt.lock().await;
        match attempt.clone() {
            Some((time, result)) if time + tolerance > asked => return result,
            Some((time, _)) => sleep_until(time + INTERVAL).await,
            None => {}
        }
        let begun = Instant::now();
        if let Some((_, tried)) = self.kept.lock().as_mut() {
            *tried = begun;
        }
        let result = fetch.await.map(Arc::new);
        if let Ok(document) = &result {
            *self.kept.lock() = Some((document.clone(), begun));
        }
        // All who waited for a server that does not answer fail together.
        *attempt = Some((if result.is_ok() { begun } else { Instant::now() }, result.clone()));
        result
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use futures_util::future::join_all;
    use serde_json::json;

    use super::*;

    #[tokio::test]
    async fn a_crowd_shares_one_attempt_and_the_kept_version_outlasts_an_outage() {
        let document = Arc::<FetchedDocument>::default();
        let calls = Arc::new(AtomicU64::new(0));
        let fetch = || {
            let calls = calls.clone();
            async move { Ok(json!(calls.fetch_add(1, Ordering::Relaxed) + 1)) }
        };
        let begun = Instant::now();
        assert_eq!(*document.clone().get(DocumentAge::Kept, fetch()).await.unwrap(), 1);
        assert_eq!(*document.clone().get(DocumentAge::Kept, fetch()).await.unwrap(), 1);
        let crowd = join_all((0..20).map(|_| document.clone().get(DocumentAge::New, fetch()))).await;
        assert!(crowd.into_iter().all(|result| *result.unwrap() != 1));
        let calls = calls.load(Ordering::Relaxed);
        assert!(calls <= 3 && begun.elapsed() >= INTERVAL);

        let down = || async { Err("down".to_owned()) };
        assert_eq!(document.clone().get(DocumentAge::New, down()).await, Err("down".to_owned()));
        assert_eq!(document.clone().get(DocumentAge::Recent, down()).await, Err("down".to_owned()));
        assert_eq!(*document.get(DocumentAge::Kept, down()).await.unwrap(), calls);
    }
}
