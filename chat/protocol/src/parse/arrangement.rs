//! Requests that arrange the user's list of conversations.

use super::checks::{check_count, in_field};
use super::problem::Problem;
use crate::arrangement::is_valid_move;
use crate::wire::Request;
use crate::{limits, text};

/// Checks values beyond their types.
pub(super) fn check(request: &Request) -> Result<(), Problem> {
    match request {
        Request::Arrange { shelf, returns_after, .. } if !is_valid_move(*shelf, *returns_after) => {
            let message = "it needs the shelf `archive` or `hidden`".to_owned();
            return Err(Problem::Field { field: "returns_after", message });
        }
        Request::Arrange { folders: Some(folders), .. } => check_count("folders", folders, limits::FOLDERS)?,
        Request::RecentConversations { only: Some(only), .. } => check_count("only", only, limits::ROWS_AT_ONCE)?,
        Request::SetFolder { name, .. } => in_field("name", text::check_name(name))?,
        _ => {}
    }
    Ok(())
}
