//! Notices in the app: messages from the app itself to a user, ordered and replicated like all messages. The message id
//! comes from the notice, so that the conversation accepts each notice once.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use chat::body::check_body;
use chat::command::ConversationAction;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ClientMsgId, ConversationId, UserId};
use chat::limits;
use chat::wire::Body;
use node_auth::Caller;
use security::incident::{Draft, NoticeText};
use tokio::time::Instant;
use uuid::Uuid;

use super::{SendError, SendOutcome};
use crate::messaging::conversation::{ActionFailure, RequestOrder};
use crate::messaging::router::{ConversationRequest, Router};

/// Number of senders: as many as for the requests of a backend.
const SENDERS: u64 = 64;

pub(super) struct AppNotices {
    router: Router,
    origin: Uuid,
    sent: AtomicU64,
}

impl AppNotices {
    pub(super) fn new(router: Router) -> Self {
        Self { router, origin: Uuid::now_v7(), sent: AtomicU64::new(0) }
    }

    pub(super) async fn send(
        &self,
        app: &AppId,
        user: &UserId,
        draft: &Draft,
        key: [u8; 16],
    ) -> Result<SendOutcome, SendError> {
        let caller = Caller::service(app.clone());
        let body = message(&draft.subject, &draft.body);
        check_body(&body).map_err(|error| SendError::permanent(error.to_string()))?;
        let client_msg_id = ClientMsgId(Uuid::from_bytes(key));
        let action = ConversationAction::send(client_msg_id, body, None);
        let ticket = self.sent.fetch_add(1, Ordering::Relaxed);
        let session = Uuid::from_u128(self.origin.as_u128().wrapping_add(u128::from(ticket % SENDERS)));
        let order = RequestOrder { session, ticket, after: None };
        let conversation = ConversationId::private(caller.user.clone(), user.clone());
        let request = ConversationRequest { caller, conversation, action, order };
        let deadline = Instant::now() + Duration::from_millis(limits::REQUEST_TIMEOUT_MS);
        match self.router.request(request, deadline).await {
            Ok(done) if done.duplicate => Ok(SendOutcome::SentBefore),
            Ok(_) => Ok(SendOutcome::Sent),
            // The notice was sent before with another text, from what was known then.
            Err(ActionFailure::Rejected(ErrorCode::IdConflict)) => Ok(SendOutcome::SentBefore),
            Err(ActionFailure::Rejected(code)) => Err(SendError::permanent(format!("in the app: {}", code.name()))),
            Err(failure) => Err(SendError::retryable(format!("in the app: {failure:?}"))),
        }
    }
}

fn message(subject: &str, body: &str) -> Body {
    Body::Text { text: format!("{subject}\n\n{}", body.trim()) }
}

/// Explains why the text cannot be a message in the app. It is never shortened.
pub(super) fn check_length(text: &NoticeText) -> Result<(), String> {
    let checked = check_body(&message(&text.subject, &text.body));
    checked.map_err(|error| format!("nothing was sent, because the text cannot be a message in the app: {error}"))
}
