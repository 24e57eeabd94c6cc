//! Requests that arrange the user's list of conversations.

use super::checks::{check_count, in_field};
use super::fields::Fields;
use super::problem::Problem;
use crate::arrangement::is_valid_move;
use crate::wire::Request;
use crate::{limits, text};

/// Parses a request of this type. Returns none if another module has the type.
pub(super) fn parse_request(kind: &str, fields: &mut Fields) -> Result<Option<Request>, Problem> {
    Ok(Some(match kind {
        "arrange" => Request::Arrange {
            conversation: fields.required("conversation")?,
            shelf: fields.optional("shelf")?,
            returns_after: fields.optional("returns_after")?,
            folders: fields.optional("folders")?,
        },
        "set_folder" => Request::SetFolder {
            folder: fields.required("folder")?,
            name: fields.required("name")?,
            order: fields.or_default("order")?,
        },
        "remove_folder" => Request::RemoveFolder { folder: fields.required("folder")? },
        _ => return Ok(None),
    }))
}

/// Checks values beyond their types. Returns false if another module has the request.
pub(super) fn check(request: &Request) -> Result<bool, Problem> {
    match request {
        Request::Arrange { shelf, returns_after, .. } if !is_valid_move(*shelf, *returns_after) => {
            let message = "it needs the shelf `archive` or `hidden`".to_owned();
            return Err(Problem::Field { field: "returns_after", message });
        }
        Request::Arrange { folders: Some(folders), .. } => check_count("folders", folders, limits::FOLDERS)?,
        Request::SetFolder { name, .. } => in_field("name", text::check_name(name))?,
        _ => return Ok(false),
    }
    Ok(true)
}
