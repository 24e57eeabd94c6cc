//! Requests for previews of links. They have a queue of their own, so that a slow site delays no other request.

use std::collections::VecDeque;
use std::sync::Arc;

use chat::errors::ErrorCode;
use chat::limits;
use chat::wire::{LinkPreview, ServerFrame};

use super::{SessionCore, SessionEffect};
use crate::clients::link_previews::PreviewRefusal;

/// Time after which a client tries again if too many pages are being fetched.
const BUSY_RETRY_MS: u64 = 2_000;

#[derive(Default)]
pub(super) struct PreviewRequests {
    /// Ids and addresses, at most [`limits::SESSION_PREVIEWS`].
    waiting: VecDeque<(u64, String)>,
    running: usize,
}

impl PreviewRequests {
    pub(super) fn has_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }
}

impl SessionCore {
    pub(super) fn request_preview(&mut self, re: u64, url: String) {
        if self.restraint.blocked_hosts().in_text(&url) {
            self.write(&ServerFrame::LinkPreview { re, preview: None });
        } else if self.previews.waiting.len() >= limits::SESSION_PREVIEWS {
            self.send_error(
                Some(re),
                ErrorCode::TooManyInFlight,
                "too many previews in flight: wait for answers",
                None,
            );
        } else {
            self.previews.waiting.push_back((re, url));
        }
    }

    /// Responses have pictures, so none is fetched while the client does not read.
    pub(super) fn start_next_previews(&mut self) {
        while self.previews.running < limits::PREVIEWS_AT_ONCE_PER_USER
            && self.has_space()
            && !self.is_closing()
            && let Some((re, url)) = self.previews.waiting.pop_front()
        {
            self.previews.running += 1;
            self.effects.push(SessionEffect::FetchPreview { re, url });
        }
    }

    pub(in crate::clients::session) fn preview_fetched(
        &mut self,
        re: u64,
        result: Result<Option<Arc<LinkPreview>>, PreviewRefusal>,
    ) {
        self.previews.running -= 1;
        match result {
            Ok(preview) => {
                let preview = preview.map(|preview| Box::new(Arc::unwrap_or_clone(preview)));
                self.write(&ServerFrame::LinkPreview { re, preview });
            }
            Err(PreviewRefusal::Busy) => {
                self.send_error(Some(re), ErrorCode::Overloaded, "too many previews at once", Some(BUSY_RETRY_MS));
            }
            Err(PreviewRefusal::TooOften(exceeded)) => {
                let message = format!("at most {} new previews per minute", limits::PREVIEWS_PER_MINUTE);
                self.send_error(Some(re), ErrorCode::RateLimited, &message, Some(exceeded.retry_after_ms));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::clients::session::core::tests::ready;

    fn ask(core: &mut SessionCore, id: usize) -> Vec<SessionEffect> {
        core.on_text(0, &json!({"id": id, "type": "link_preview", "url": "https://example.org"}).to_string());
        core.effects()
    }

    #[test]
    fn previews_wait_in_a_bounded_queue_and_delay_no_other_request() {
        let mut core = ready();
        let accepted = limits::PREVIEWS_AT_ONCE_PER_USER + limits::SESSION_PREVIEWS;
        let started: Vec<SessionEffect> = (0..accepted).flat_map(|id| ask(&mut core, id)).collect();
        assert_eq!(started.len(), limits::PREVIEWS_AT_ONCE_PER_USER);
        let refused = ask(&mut core, accepted);
        assert!(matches!(&refused[..], [SessionEffect::Write(frame)] if frame.contains("too_many_in_flight")));

        core.on_text(0, r#"{"id":99,"type":"devices"}"#);
        assert!(matches!(core.effects()[..], [SessionEffect::ReadPage { re: 99, .. }]));

        core.set_queued_bytes(limits::SESSION_CREDIT_BYTES);
        core.preview_fetched(0, Ok(None));
        assert_eq!(core.effects(), [SessionEffect::Write(r#"{"type":"link_preview","re":0}"#.into())]);
        core.set_queued_bytes(0);
        assert!(matches!(core.effects()[..], [SessionEffect::FetchPreview { .. }]));
    }
}
