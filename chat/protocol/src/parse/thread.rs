//! Requests about threads.

use super::fields::Fields;
use super::problem::Problem;
use crate::wire::Request;

/// Parses a request of this type. Returns none if another module has the type.
pub(super) fn parse_request(kind: &str, fields: &mut Fields) -> Result<Option<Request>, Problem> {
    Ok(Some(match kind {
        "main_history" => Request::MainHistory {
            conversation: fields.required("conversation")?,
            after: fields.or_default("after")?,
            before: fields.optional("before")?,
            limit: fields.optional("limit")?,
            read: fields.or_default("read")?,
        },
        "thread" => Request::Thread {
            conversation: fields.required("conversation")?,
            thread: fields.required("thread")?,
            after: fields.or_default("after")?,
            before: fields.optional("before")?,
            limit: fields.optional("limit")?,
            read: fields.or_default("read")?,
        },
        "threads" => Request::Threads {
            conversation: fields.optional("conversation")?,
            cursor: fields.optional("cursor")?,
            limit: fields.optional("limit")?,
        },
        "follow_thread" => Request::FollowThread {
            conversation: fields.required("conversation")?,
            thread: fields.required("thread")?,
            on: fields.required("on")?,
        },
        "read_thread" => Request::ReadThread {
            conversation: fields.required("conversation")?,
            thread: fields.required("thread")?,
            seq: fields.required("seq")?,
        },
        _ => return Ok(None),
    }))
}
