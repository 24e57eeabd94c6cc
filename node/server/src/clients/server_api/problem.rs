//! Errors of the server API: the codes of the client protocol, with an HTTP status.

use std::collections::BTreeMap;
use std::fmt;

use actix_web::http::StatusCode;
use actix_web::http::header::RETRY_AFTER;
use actix_web::{HttpResponse, ResponseError};
use chat::errors::ErrorCode;
use chat::ids::UserId;
use chat::limits;
use chat::wire::WireError;
use cluster::ProposeError;
use cluster::outcome::code_of;
use node_base::net::http::CHALLENGE;
use serde::Serialize;
use utoipa::openapi::{RefOr, Response, ResponseBuilder};
use utoipa::{IntoResponses, ToResponse, ToSchema};
use uuid::Uuid;

use crate::messaging::conversation::ActionFailure;

/// A failed request, or one with an unknown outcome.
#[derive(Debug, Clone)]
pub(crate) struct ApiProblem {
    code: ErrorCode,
    message: String,
    retry_after_ms: Option<u64>,
}

impl ApiProblem {
    pub(super) fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        let retry_after_ms = match code {
            ErrorCode::Overloaded => Some(limits::PAGES_RETRY_MS),
            ErrorCode::StorageFull => Some(limits::STORAGE_FULL_RETRY_MS),
            code if code.retryable() => Some(limits::FULL_RETRY_MS),
            _ => None,
        };
        Self { code, message: message.into(), retry_after_ms }
    }

    pub(super) fn code(&self) -> ErrorCode {
        self.code
    }

    pub(super) fn is(&self, code: ErrorCode) -> bool {
        self.code == code
    }

    /// Replaces the general message of this code. A message that already names a cause stays.
    pub(super) fn or_explain(self, code: ErrorCode, message: &str) -> Self {
        if self.is(code) && self.message == message_of(code) { Self::new(code, message) } else { self }
    }

    /// Names the user that does not exist: the request may name many.
    pub(super) fn about_user(self, user: &UserId) -> Self {
        if self.code == ErrorCode::UserNotFound {
            Self { message: format!("there is no user {user}"), ..self }
        } else {
            self
        }
    }

    /// Says that the user is not a member of the group.
    pub(super) fn about_member(self, user: &UserId) -> Self {
        if self.code == ErrorCode::UserNotFound {
            Self { message: format!("{user} is not a member of this group"), ..self }
        } else {
            self
        }
    }

    pub(super) fn with_retry_after(self, retry_after_ms: u64) -> Self {
        Self { retry_after_ms: Some(retry_after_ms), ..self }
    }

    /// Sets the time after which the reason for the error ends, if that is known.
    pub(super) fn with_time_left(self, left_ms: Option<u64>) -> Self {
        Self { retry_after_ms: left_ms.or(self.retry_after_ms), ..self }
    }

    /// The response body. Its `trace_id` is also in the node's log. Anybody can cause refusals, so they need `debug`.
    pub(super) fn to_body(&self) -> ProblemBody {
        let Self { code, message, retry_after_ms } = self;
        let trace_id = Uuid::now_v7().simple().to_string();
        if code.retryable() && !matches!(code, ErrorCode::Overloaded | ErrorCode::RateLimited | ErrorCode::StorageFull)
        {
            let name = code.name();
            tracing::warn!(event = "api_request_failed", name, trace_id, message, "server API request failed");
        } else {
            tracing::debug!(event = "api_request_refused", name = code.name(), trace_id, "server API request refused");
        }
        let mut error = WireError::new(*code, message.as_str(), trace_id);
        error.retry_after_ms = *retry_after_ms;
        error.into()
    }
}

impl fmt::Display for ApiProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.code.name(), self.message)
    }
}

impl From<ErrorCode> for ApiProblem {
    fn from(code: ErrorCode) -> Self {
        Self::new(code, message_of(code))
    }
}

impl From<ActionFailure> for ApiProblem {
    fn from(failure: ActionFailure) -> Self {
        match failure {
            ActionFailure::Rejected(ErrorCode::Unavailable) => {
                let message = "the message cannot be checked now, nothing was done: the backend of a filter, or the node with its file, does not answer";
                Self::new(ErrorCode::Unavailable, message).with_retry_after(limits::CHECK_RETRY_MS)
            }
            ActionFailure::Rejected(code) => code.into(),
            ActionFailure::Refused(reason) => Self::new(ErrorCode::MessageRefused, reason.text()),
            ActionFailure::Overloaded { retry_after_ms } => {
                Self::from(ErrorCode::Overloaded).with_retry_after(retry_after_ms)
            }
            ActionFailure::TooOften { retry_after_ms } => {
                Self::from(ErrorCode::RateLimited).with_retry_after(retry_after_ms)
            }
            ActionFailure::NotLeader { .. } | ActionFailure::Unavailable | ActionFailure::OutOfTurn => {
                ErrorCode::Unavailable.into()
            }
            ActionFailure::Unknown => ErrorCode::OutcomeUnknown.into(),
            ActionFailure::Internal => ErrorCode::Internal.into(),
        }
    }
}

impl From<ProposeError> for ApiProblem {
    fn from(error: ProposeError) -> Self {
        Self::new(code_of(&error), error.to_string())
    }
}

impl ResponseError for ApiProblem {
    fn status_code(&self) -> StatusCode {
        status_of(self.code)
    }

    fn error_response(&self) -> HttpResponse {
        let mut response = HttpResponse::build(self.status_code());
        if let Some(ms) = self.retry_after_ms {
            response.insert_header((RETRY_AFTER, ms.div_ceil(1_000).max(1)));
        }
        if self.status_code() == StatusCode::UNAUTHORIZED {
            response.insert_header(CHALLENGE);
        }
        response.json(self.to_body())
    }
}

/// The catalogue speaks to a user. A backend acts for others, so some sentences differ.
fn message_of(code: ErrorCode) -> &'static str {
    match code {
        ErrorCode::NotAMember => "no such conversation, or the user is not a member of it",
        ErrorCode::Forbidden => "this user may not do this, or not to this member",
        ErrorCode::UserNotFound => "no such user, or no such member",
        ErrorCode::AlreadyMember => "all of these users are members already",
        ErrorCode::LimitReached => "a limit of the app, the group or the message was reached",
        ErrorCode::EventNotFound => "no such event, or it is deleted or not a message",
        ErrorCode::FileNotFound => "file not found, incomplete or expired",
        ErrorCode::AccountErasing => {
            "the erasure of the user is already requested: DELETE .../erasure cancels it in time"
        }
        ErrorCode::StorageFull => "the service cannot store anything now because its disks are full, nothing was done",
        ErrorCode::NotSwitchedOn => {
            "the cluster does not use this feature yet: an operator runs `campanile cluster upgrade`"
        }
        ErrorCode::OutOfOrder => "the request cannot change from its current state to this one",
        other => other.message(),
    }
}

pub(crate) fn status_of(code: ErrorCode) -> StatusCode {
    StatusCode::from_u16(code.http_status()).expect("a test checks the catalogue's statuses")
}

/// The body of every error response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = Problem)]
pub(crate) struct ProblemBody {
    /// The number in the error catalogue, docs/reference/errors.md. Its meaning never changes.
    code: u16,
    name: String,
    /// An explanation for people. Its text may change.
    message: String,
    /// The same request can succeed later.
    retryable: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    retry_after_ms: Option<u64>,
    /// What the request did: `none`, `unknown` or `applied`.
    #[schema(value_type = String, pattern = "^(none|unknown|applied)$")]
    effect: chat::errors::Effect,
    /// The id of the request in the node's log. Refusals are logged only at the level `debug`.
    trace_id: String,
}

impl ProblemBody {
    pub(super) fn is(&self, code: ErrorCode) -> bool {
        self.code == code.number()
    }
}

impl From<WireError> for ProblemBody {
    fn from(error: WireError) -> Self {
        let WireError { code, name, message, retryable, retry_after_ms, effect, trace_id, challenge: _, factor: _ } =
            error;
        Self { code, name, message, retryable, retry_after_ms, effect, trace_id }
    }
}

#[derive(ToResponse)]
#[response(description = "The request failed, or its outcome is unknown. `effect` tells which")]
#[allow(dead_code, reason = "only its description is used")]
struct Refused(ProblemBody);

/// Error responses that every endpoint may return.
pub(super) struct Refusals;

impl IntoResponses for Refusals {
    fn responses() -> BTreeMap<String, RefOr<Response>> {
        let statuses = [400, 401, 403, 404, 409, 413, 429, 500, 503, 504];
        let (_, refused) = Refused::response();
        let refused = match refused {
            RefOr::T(refused) => refused,
            RefOr::Ref(_) => ResponseBuilder::new().build(),
        };
        statuses.into_iter().map(|status: u16| (status.to_string(), RefOr::T(refused.clone()))).collect()
    }
}
