//! Secrets that sign webhook calls. They are sealed when a webhook is added, and opened on the nodes that call it.

use chat::incident::Sealed;
use chat::state::record::{Webhook, WebhookSecret};
use node_base::net::outbound::signing::SigningKey;
use storage::WordSealer;
use zeroize::Zeroizing;

const PURPOSE: &str = "webhook secret";

/// Deterministic, so that a repeated command has the same content.
pub(super) fn seal(sealer: &WordSealer, secret: &str) -> Sealed {
    sealer.seal_same(PURPOSE, secret.as_bytes()).into()
}

/// Returns the keys that are valid now, newest first.
pub(super) fn open(sealer: &WordSealer, webhook: &Webhook, now_ms: u64) -> Vec<SigningKey> {
    let is_valid = |secret: &&WebhookSecret| secret.until_ms.is_none_or(|until_ms| now_ms < until_ms);
    let open = |secret: &WebhookSecret| {
        let plain = Zeroizing::new(sealer.open(PURPOSE, &secret.secret).ok()?);
        SigningKey::read(std::str::from_utf8(&plain).ok()?).ok()
    };
    webhook.secrets.iter().filter(is_valid).filter_map(open).collect()
}
