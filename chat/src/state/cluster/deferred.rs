//! The pause of deferred work after a restore, and API keys whose work outlives them (metadata shard).

use crate::app::AppCommand;
use crate::command::Outcome;
use crate::deferred::DeferredCommand;
use crate::errors::ErrorCode;
use crate::level::since;
use crate::state::key::later as key;
use crate::state::overlay::{ApplyResult, Overlay, done, require};
use crate::state::record::{RestorePause, RetiredApiKey};
use crate::state::view::View;

pub(crate) fn apply<V: View>(overlay: &mut Overlay<'_, V>, command: &DeferredCommand) -> ApplyResult<Outcome, V> {
    let now_ms = overlay.time_ms;
    match command {
        DeferredCommand::Resume => {
            let pause = overlay.load::<RestorePause>(&key::restore_pause())?;
            let Some(pause) = pause.filter(|pause| pause.resumed_ms.is_none()) else { return Ok(done(true)) };
            overlay.store(key::restore_pause(), &RestorePause { resumed_ms: Some(now_ms), ..pause });
        }
        DeferredCommand::RetireApiKey { app, id } => {
            if overlay.load::<RetiredApiKey>(&key::retired_api_key(app, id))?.is_some() {
                return Ok(done(true));
            }
            // The work of a key that was revoked before stays stopped.
            let revoked = super::app::apply(overlay, app, &AppCommand::RevokeApiKey { id: id.clone() })?;
            require(revoked == done(false), ErrorCode::NoSuchResource)?;
            overlay.store(key::retired_api_key(app, id), &RetiredApiKey { since_ms: now_ms });
        }
    }
    Ok(done(false))
}

pub(super) fn on_restore<V: View>(overlay: &mut Overlay<'_, V>) {
    if overlay.level >= since::PROMISES {
        let pause = RestorePause { restored_ms: overlay.time_ms, resumed_ms: None };
        overlay.store(key::restore_pause(), &pause);
    }
}
