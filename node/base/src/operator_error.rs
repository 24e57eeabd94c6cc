//! The error for requests of operators.

use chat::errors::ErrorCode;
use cluster::ProposeError;
use cluster::outcome::code_of;
use storage::StorageError;

/// The reason why an operator's request was refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct OperatorRefusal {
    pub code: ErrorCode,
    pub message: String,
}

impl OperatorRefusal {
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self { code, message: message.into() }
    }

    /// The request is right, but this node could not carry it out.
    pub fn internal(error: impl std::fmt::Display) -> Self {
        Self::new(ErrorCode::Internal, error.to_string())
    }

    /// The request has a wrong value.
    pub fn invalid(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::InvalidField, message)
    }
}

impl From<ErrorCode> for OperatorRefusal {
    fn from(code: ErrorCode) -> Self {
        Self::new(code, code.name())
    }
}

impl From<StorageError> for OperatorRefusal {
    fn from(error: StorageError) -> Self {
        Self::internal(error)
    }
}

impl From<ProposeError> for OperatorRefusal {
    fn from(error: ProposeError) -> Self {
        let message = match error {
            ProposeError::NotSwitchedOn { .. } => format!("{error} in this cluster: run campanile cluster upgrade"),
            _ => error.to_string(),
        };
        Self::new(code_of(&error), message)
    }
}
