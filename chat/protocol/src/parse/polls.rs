//! Requests about polls.

use super::fields::Fields;
use super::problem::Problem;
use crate::limits;
use crate::wire::Request;

/// Parses and checks a request of this type. Returns none if another module has the type.
pub(super) fn parse_request(kind: &str, fields: &mut Fields) -> Result<Option<Request>, Problem> {
    Ok(Some(match kind {
        "vote" => Request::Vote {
            conversation: fields.required("conversation")?,
            seq: fields.required("seq")?,
            choices: check_choices(fields.required("choices")?)?,
        },
        "get_poll" => Request::GetPoll {
            conversation: fields.required("conversation")?,
            seq: fields.required("seq")?,
            after: fields.optional("after")?,
            limit: fields.optional("limit")?,
        },
        "close_poll" => {
            Request::ClosePoll { conversation: fields.required("conversation")?, seq: fields.required("seq")? }
        }
        _ => return Ok(None),
    }))
}

fn check_choices(choices: Vec<u8>) -> Result<Vec<u8>, Problem> {
    if choices.len() <= limits::POLL_OPTIONS {
        return Ok(choices);
    }
    Err(Problem::Field { field: "choices", message: format!("a poll has at most {} options", limits::POLL_OPTIONS) })
}
