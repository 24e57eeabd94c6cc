//! What a restored cluster waits for, and the audited acts that a restore names when it undoes them.

use serde::{Deserialize, Serialize};

/// The locks that a restore has set. Each has the time of the restore in Unix milliseconds, until an operator ends it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreLocks {
    pub closed_since_ms: Option<u64>,
    pub deletion_paused_since_ms: Option<u64>,
}

/// Acts that can take access away, or keep data from being deleted. A change of settings may do either.
const PROTECTIVE_ACTS: &str = "\
    app.set app.freeze app.key.remove app.client.remove app.api_key.revoke app.api_key.retire provider.set provider.remove \
    provider.end_logins ldap.set ldap.remove ldap.end_logins identity.domains identity.unlink identity.join webhook.remove \
    webhook.move webhook.off webhook.secret incoming_hook.remove push.remove push.texts push.mail filter.set \
    invitation.revoke user.mail-address user.kind user.password user.password.reset user.deactivate user.revoke-logins \
    user.factor.reset user.erase user.keep group.change group.dissolve group.remove group.role group.revoke security.block \
    review.remove \
    deferred.stop staff.revoke staff.assign staff.factor.change staff.factor.reset staff.factor.require request.answer \
    retention.set keys.destroy disclosure.end api.broadcast.stop api.invitation.revoke api.request.file api.request.move \
    api.user.revoke_logins api.user.reset_factors api.user.password api.user.password_reset api.user.withdraw \
    api.user.child api.user.keep api.user.kind api.user.mail_address api.user.deactivate scim.user.disable \
    scim.user.delete scim.group.remove scim.group.delete app.api_key.limit api.user.block api.user.remove_contact";

/// The acts of which an operator must know that a restore has undone them, by their names in the audit logs.
pub fn protective_acts() -> impl Iterator<Item = &'static str> {
    PROTECTIVE_ACTS.split_whitespace()
}
