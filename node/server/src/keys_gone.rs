//! The notice that keys are destroyed. Sealed data needs none, because it cannot be opened any more. Whatever keeps
//! opened data, or serves a user without opening any, subscribes with `KeySync::subscribe`.
//!
//! **Invariant:** a node reports a destruction, and so completes its certificate, only after every subscriber has
//! returned.

use chat::ids::{AppId, UserId};
use chat::ledger::Subject;
use storage::vault::Vault;

/// Keys that this node's vault has just destroyed. The ledger has only hashes, so a subscriber asks about the ids that
/// it has.
pub(crate) struct KeysGone<'a> {
    pub(crate) vault: &'a Vault,
    pub(crate) subjects: &'a [Subject],
}

impl KeysGone<'_> {
    /// True if the notice is about the app, or about any of its users.
    pub(crate) fn concerns(&self, app: &AppId) -> bool {
        let name = self.vault.name(app.as_str(), None).app;
        self.subjects.iter().any(|subject| subject.app == name)
    }

    /// True if the user has no key any more.
    pub(crate) fn covers(&self, app: &AppId, user: &UserId) -> bool {
        self.vault.is_destroyed(app, user)
    }
}

/// A part of the node that depends on users' keys after it has used them.
pub(crate) trait KeyDependent: Send + Sync + 'static {
    /// Drops what came from the keys. It runs on the blocking pool. A node that starts repeats the notices that it has
    /// not reported, and may repeat earlier ones.
    fn on_keys_gone(&self, gone: &KeysGone<'_>);
}
