//! Errors in SCIM's form (RFC 7644, section 3.12).

use actix_web::http::StatusCode;
use actix_web::http::header::RETRY_AFTER;
use actix_web::{HttpResponse, ResponseError};
use chat::errors::ErrorCode;
use node_auth::directory::DirectoryError;
use node_base::net::http::CHALLENGE;
use security::record::AdministrationResult;
use serde_json::json;

use super::CONTENT_TYPE;
use crate::clients::server_api::problem::ApiProblem;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ScimError {
    status: StatusCode,
    /// The keyword `scimType`.
    pub(super) kind: Option<&'static str>,
    detail: String,
}

impl ScimError {
    pub(super) fn new(status: StatusCode, detail: impl Into<String>) -> Self {
        Self { status, kind: None, detail: detail.into() }
    }

    pub(super) fn bad_request(kind: &'static str, detail: impl Into<String>) -> Self {
        Self { kind: Some(kind), ..Self::new(StatusCode::BAD_REQUEST, detail) }
    }

    pub(super) fn syntax(detail: impl Into<String>) -> Self {
        Self::bad_request("invalidSyntax", detail)
    }

    pub(super) fn value(detail: impl Into<String>) -> Self {
        Self::bad_request("invalidValue", detail)
    }

    pub(super) fn not_found() -> Self {
        Self::new(StatusCode::NOT_FOUND, "there is no such resource")
    }

    pub(super) fn wrong_method() -> Self {
        Self::new(StatusCode::METHOD_NOT_ALLOWED, "the resource does not support this method")
    }

    /// For the audit log.
    pub(super) fn result(&self) -> AdministrationResult {
        AdministrationResult::Refused { code: self.status.as_u16(), name: "http".to_owned() }
    }

    pub(super) fn to_response(&self) -> HttpResponse {
        let mut body = json!({
            "schemas": ["urn:ietf:params:scim:api:messages:2.0:Error"],
            "status": self.status.as_str(),
            "detail": self.detail,
        });
        if let Some(kind) = self.kind {
            body["scimType"] = kind.into();
        }
        let mut response = HttpResponse::build(self.status);
        if self.status == StatusCode::UNAUTHORIZED {
            response.insert_header(CHALLENGE);
        }
        if [StatusCode::TOO_MANY_REQUESTS, StatusCode::SERVICE_UNAVAILABLE].contains(&self.status) {
            response.insert_header((RETRY_AFTER, "1"));
        }
        response.content_type(CONTENT_TYPE).body(body.to_string())
    }
}

impl From<ApiProblem> for ScimError {
    fn from(problem: ApiProblem) -> Self {
        // Clients take a conflict for a resource that exists, and would not show the reason.
        let status = match problem.status_code() {
            StatusCode::CONFLICT => StatusCode::FORBIDDEN,
            status => status,
        };
        Self::new(status, problem.to_string())
    }
}

impl From<DirectoryError> for ScimError {
    fn from(error: DirectoryError) -> Self {
        match error {
            DirectoryError::Taken => {
                Self { kind: Some("uniqueness"), ..Self::new(StatusCode::CONFLICT, error.to_string()) }
            }
            DirectoryError::InDoubt(_) => Self::new(StatusCode::CONFLICT, error.to_string()),
            DirectoryError::Invalid(reason) => Self::value(reason),
            DirectoryError::Unknown | DirectoryError::Failed(ErrorCode::UserErased) => Self::not_found(),
            other => ApiProblem::from(other.code()).into(),
        }
    }
}
