//! Stores the audience of each restricted message, and of each event about one. A recall removes the recipients together
//! with the content, so readers need these records to hide what remains. Retention deletes them with their events.

use crate::event::{Event, EventAudience};
use crate::ids::ConversationId;
use crate::level::since;
use crate::state::key;
use crate::state::overlay::{ApplyResult, CommandScope, Overlay};
use crate::state::view::View;

/// Must be the last step before the event at `seq` is emitted.
pub(crate) fn record<V: View>(
    overlay: &mut Overlay<'_, V>,
    &CommandScope { app, conversation, .. }: &CommandScope<'_>,
    seq: u64,
    event: &Event,
) -> ApplyResult<(), V> {
    if overlay.level < since::AUDIENCES || !matches!(conversation, ConversationId::Group(_)) {
        return Ok(());
    }
    if let Some(audience) = event.audience() {
        overlay.store(key::audience(app, conversation, seq), &audience);
    } else if let Some(target) = event.target()
        && let Some(audience) = overlay.load::<EventAudience>(&key::audience(app, conversation, target))?
    {
        overlay.store(key::audience(app, conversation, seq), &audience);
        overlay.emit(crate::event::Committed::Restricted {
            app: app.clone(),
            conversation: conversation.clone(),
            audience,
        });
    }
    Ok(())
}

/// Only the log has the recipients of a message from before [`since::AUDIENCES`], so the shard's leader supplies them.
pub(crate) fn record_late<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &crate::ids::AppId,
    conversation: &ConversationId,
    seq: u64,
    audience: &EventAudience,
) -> ApplyResult<crate::command::Outcome, V> {
    use crate::state::overlay::{ApplyError, done};

    let is_deleted = seq < crate::state::query::oldest_seq(overlay, app, conversation).map_err(ApplyError::View)?;
    if !is_deleted {
        overlay.store(key::audience(app, conversation, seq), audience);
    }
    Ok(done(is_deleted))
}
