//! The errors of a client. They show whether a request may have been executed.

use campanile_core::requests::Failure;
use protocol::ids::ClientMsgId;
use protocol::wire::WireError;

/// The reason why the client could not connect.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    #[error("no URL of a node is configured")]
    NoUrl,
    #[error("{url:?} is not the URL of a node: {expected}")]
    Url { url: String, expected: &'static str },
    #[error("cannot connect to any node in time; the last attempt failed: {last}")]
    Unreachable { last: String },
    #[error("login refused: C{} {}: {}", .0.code, .0.name, .0.message)]
    Refused(WireError),
    #[error("the node closed the connection with {code}: {why}")]
    Closed { code: u16, why: String },
}

/// The reason why the certificates of a CA cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    #[error("not a PEM file of certificates: {0}")]
    Pem(String),
    #[error("the file contains no certificate")]
    Empty,
    #[error(transparent)]
    Tls(#[from] rustls::Error),
}

/// The reason why a message was not acknowledged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    /// The service refused the message, so it does not exist.
    #[error("refused: C{} {}: {}", .error.code, .error.name, .error.message)]
    Rejected { error: WireError },
    /// The deadline passed or the client was closed. The message may or may not exist. Sending it again with the same
    /// id is always safe.
    #[error("it is unknown whether message {} was sent", .client_msg_id.0)]
    Unknown { client_msg_id: ClientMsgId, last: Option<WireError> },
    /// The message was not sent.
    #[error("message {} was not sent", .client_msg_id.0)]
    NotSent { client_msg_id: ClientMsgId, last: Option<WireError> },
    #[error("the frame has {bytes} bytes, {max} are allowed")]
    TooLarge { bytes: usize, max: usize },
}

impl SendError {
    pub(crate) fn from_request(error: RequestError, client_msg_id: ClientMsgId) -> Self {
        match error {
            // An earlier attempt may have been committed, and only its response was lost.
            RequestError::Rejected { error, repeated: true } => Self::Unknown { client_msg_id, last: Some(error) },
            RequestError::Rejected { error, repeated: false } => Self::Rejected { error },
            RequestError::Unknown { last } => Self::Unknown { client_msg_id, last },
            RequestError::NotSent { last } => Self::NotSent { client_msg_id, last },
            RequestError::TooLarge { bytes, max } => Self::TooLarge { bytes, max },
            RequestError::UnexpectedAnswer => Self::Unknown { client_msg_id, last: None },
        }
    }
}

/// The reason why any other request did not succeed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    /// The service refused the request. `repeated` is set if an earlier attempt may have been executed.
    #[error("refused: C{} {}: {}", .error.code, .error.name, .error.message)]
    Rejected { error: WireError, repeated: bool },
    /// The deadline passed or the client was closed. The request may or may not have been executed. Repeating it is
    /// safe.
    #[error("the outcome is unknown")]
    Unknown { last: Option<WireError> },
    /// The request was not executed.
    #[error("not sent")]
    NotSent { last: Option<WireError> },
    #[error("the frame has {bytes} bytes, {max} are allowed")]
    TooLarge { bytes: usize, max: usize },
    /// The node responded with an unexpected frame, which is a bug of the service.
    #[error("the node answered with an unexpected frame")]
    UnexpectedAnswer,
}

impl From<Failure> for RequestError {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Rejected { error, repeated } => Self::Rejected { error, repeated },
            Failure::Unknown { last } => Self::Unknown { last },
            Failure::NotSent { last } => Self::NotSent { last },
        }
    }
}
