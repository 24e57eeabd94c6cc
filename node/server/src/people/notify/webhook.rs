//! Webhooks for notices about incidents. A repeated call has the same id, so that the receiver acts on it once.

use std::time::Duration;

use bytes::Bytes;
use chat::limits;
use node_base::clock::unix_ms;
use node_base::config::{self, NotifySection, host_in_url};
use node_base::net::outbound::signing::{BadSecret, SigningKey, signed_headers};
use node_base::net::outbound::{CallFailure, Outbound};
use reqwest::StatusCode;

use super::once::{NoticeLedger, NoticeMark, NoticeTurn};
use super::{NotifyError, SendError, SendOutcome};

const DEADLINE: Duration = Duration::from_millis(limits::WEBHOOK_DEADLINE_MS);

pub(super) struct Webhooks {
    outbound: Outbound,
    key: SigningKey,
}

impl Webhooks {
    /// `None` if the configuration has no key for webhooks.
    pub(super) fn new(notify: &NotifySection, outbound: Outbound) -> Result<Option<Self>, NotifyError> {
        let Some(file) = &notify.webhook_key else { return Ok(None) };
        let key = SigningKey::read(&config::read_secret_text(file)?).map_err(|bad| match bad {
            BadSecret::NoKey { bytes } => NotifyError::NoKey { path: file.clone(), bytes },
            BadSecret::Short { chars } => NotifyError::ShortKey { path: file.clone(), chars },
        })?;
        outbound.load_ca()?;
        Ok(Some(Self { outbound, key }))
    }

    /// Calls the webhook, if it has not been called before. If the result of an earlier call is unknown, it is called
    /// again with the same id.
    pub(super) async fn call(
        &self,
        url: &str,
        body: Bytes,
        once: &NoticeLedger,
        mark: &NoticeMark,
    ) -> Result<SendOutcome, SendError> {
        if once.begin(mark, DEADLINE).await.map_err(SendError::retryable)? == NoticeTurn::SentBefore {
            return Ok(SendOutcome::SentBefore);
        }
        let headers = signed_headers(std::slice::from_ref(&self.key), &storage::hex(&mark.key), unix_ms(), &body);
        // A call that was not accepted, or whose result is unknown, is repeated: the mark and the id stay the same. A
        // receiver may answer 404 or 403 while it is replaced, so only 410 is final.
        let response = self.outbound.post(url, headers, body).await?;
        response
            .check_status(host_in_url(url))
            .map_err(|CallFailure { reason, .. }| SendError { reason, retry: response.status != StatusCode::GONE })?;
        once.confirm(mark).await;
        Ok(SendOutcome::Sent)
    }
}
