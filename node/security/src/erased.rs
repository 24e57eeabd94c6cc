//! Which audit records an erasure has ended.

use storage::vault::Vault;

use crate::envelope;
use crate::record::SecurityEvent;

/// The author with which earlier releases recorded a user's own act in the admin log.
const VISITOR: &str = "a visitor";

/// True if the event must not be shown any more, because its subject was erased.
pub(crate) fn is_erased(event: &SecurityEvent, vault: &Vault) -> bool {
    let subject = envelope::subject(event);
    subject.is_some_and(|(tenant, subject)| vault.keys(vault.name(&tenant, Some(&subject))).is_err())
        || matches!(event, SecurityEvent::Administration(act) if is_erased_visitor(&act.by, &act.subject, vault))
}

/// The same for a user's own act that an earlier release has sealed with another key than the user's.
pub(crate) fn is_erased_visitor(by: &str, subject: &str, vault: &Vault) -> bool {
    let named = subject.strip_prefix("app=").and_then(|rest| rest.split_once(" user=")).filter(|_| by == VISITOR);
    named.is_some_and(|(app, user)| vault.keys(vault.name(app, Some(user))).is_err())
}
