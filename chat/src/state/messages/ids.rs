//! Deduplication: each id of a message or an edit takes effect once.

use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::ids::ClientMsgId;
use crate::state::key::{self, StackKey};
use crate::state::overlay::{ApplyResult, CommandScope, Overlay, require};
use crate::state::record::Dedupe;
use crate::state::view::View;

/// An id that its author uses for the first time, and the place where it will be stored.
pub(crate) struct FirstUse {
    id: ClientMsgId,
    digest: [u8; 16],
    page_key: StackKey,
    /// True if the page is full, so that the id gets a record of its own.
    page_is_full: bool,
}

/// Looks up an id among those that the actor used in this conversation. A repetition returns the first outcome.
pub(crate) fn first_use<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    id: ClientMsgId,
    digest: [u8; 16],
) -> ApplyResult<Result<FirstUse, Outcome>, V> {
    let page_key = key::dedupe_page(scope.app, scope.conversation, scope.actor, id);
    let page = overlay.ids(&page_key)?;
    let stored = page.find(id);
    let page_is_full = page.is_full();
    let stored = match stored {
        None if page_is_full => overlay.load::<Dedupe>(&key::dedupe(scope.app, scope.conversation, scope.actor, id))?,
        known => known,
    };
    let Some(stored) = stored else { return Ok(Ok(FirstUse { id, digest, page_key, page_is_full })) };
    require(stored.digest == digest, ErrorCode::IdConflict)?;
    Ok(Err(Outcome::Applied { seq: stored.seq, duplicate: true }))
}

impl FirstUse {
    /// Stores the id with the seq of its event.
    pub(crate) fn keep<V: View>(self, overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>, seq: u64) {
        let used = Dedupe { seq, digest: self.digest };
        if self.page_is_full {
            overlay.store(key::dedupe(scope.app, scope.conversation, scope.actor, self.id), &used);
        } else {
            overlay.push_id(&self.page_key, self.id, &used);
        }
    }
}
