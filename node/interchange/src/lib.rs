//! The format in which history enters and leaves a cluster: a folder with a line of JSON for each user, group,
//! membership, file, message and reaction. ADR 124, and `docs/reference/import-format.md`.
//!
//! - `lines`, `time`: the format. `writer`: writes a folder.
//! - `reader`: reads a folder, with `text_lines` and `parse`.
//! - `core`: decides what becomes of each line. `checked`: its results. `report`: what it left out or changed.
//! - [`texts`]: converts the texts of other services.

mod checked;
mod core;
mod lines;
#[cfg(test)]
#[allow(dead_code, reason = "folders are bytes, not text")]
#[path = "../../../chat/src/mangled.rs"]
mod mangled;
mod parse;
mod reader;
mod report;
#[cfg(test)]
mod schema_tests;
#[cfg(test)]
mod tests;
mod text_lines;
pub mod texts;
mod time;
mod writer;

pub use self::core::user_id_from;
pub use self::time::LineTime;
pub use checked::{
    CheckedFile, CheckedGroup, CheckedLine, CheckedMembership, CheckedMessage, CheckedReaction, CheckedUser,
};
pub use lines::{
    CastVote, ERASED_FILE, FORMAT_VERSION, FileLine, FolderManifest, FormatLine, GroupLine, MANIFEST_FILE,
    MembershipLine, MentionsOfLine, MessageLine, OWN_SOURCE, PermissionsOfLine, PollOutcome, ReactionLine,
    SKIPPED_SUFFIX, UserLine,
};
pub use reader::{FolderError, FolderReader};
pub use report::{CheckReport, LineCounts, LineFate, LineFinding};
pub use writer::FolderWriter;
