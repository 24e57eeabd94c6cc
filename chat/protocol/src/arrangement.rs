//! How a user arranges the list of conversations: the archive, hidden conversations, and folders.
//!
//! These types are stored, too. So fields keep their order and are never left out.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The part of the list that a conversation is in.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = ShelfForm))]
#[serde(rename_all = "snake_case")]
pub enum Shelf {
    #[default]
    Main,
    Archive,
    /// Clients show the conversation in no list and no folder.
    Hidden,
}

/// Where a user has put a conversation.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Arrangement {
    #[serde(default)]
    pub shelf: Shelf,
    /// The conversation returns to the main list with the first message after this seq. Without it, it stays.
    #[serde(default)]
    pub returns_after: Option<u64>,
    /// Some of these folders may have been removed since.
    #[serde(default)]
    pub folders: Vec<Uuid>,
}

impl Arrangement {
    /// The shelf that the conversation is on now. `last_message` is the seq of the last one that the user can read.
    pub fn shelf_now(&self, last_message: Option<u64>) -> Shelf {
        let has_returned = self.returns_after.zip(last_message).is_some_and(|(after, last)| last > after);
        if has_returned { Shelf::Main } else { self.shelf }
    }
}

/// A folder of a user. Only the user can see it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(
    test,
    derive(schemars::JsonSchema),
    schemars(rename = "Folder", bound = "T: schemars::JsonSchema + Default + Serialize")
)]
pub struct Folder<T = String> {
    pub name: T,
    /// Clients sort folders by this number, and then by their ids.
    #[serde(default)]
    pub order: u32,
}

/// Returns true if a conversation can be put there. One in the main list has nowhere to return from.
pub fn is_valid_move(shelf: Option<Shelf>, returns_after: Option<u64>) -> bool {
    returns_after.is_none() || matches!(shelf, Some(Shelf::Archive | Shelf::Hidden))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_newer_message_brings_a_conversation_back_and_only_if_the_user_wants_that() {
        let archived = Arrangement { shelf: Shelf::Archive, returns_after: Some(7), folders: Vec::new() };
        let shelves = [None, Some(7), Some(8)].map(|last| archived.shelf_now(last));
        assert_eq!(shelves, [Shelf::Archive, Shelf::Archive, Shelf::Main]);
        let for_good = Arrangement { shelf: Shelf::Hidden, ..Arrangement::default() };
        assert_eq!(for_good.shelf_now(Some(8)), Shelf::Hidden);
    }
}
