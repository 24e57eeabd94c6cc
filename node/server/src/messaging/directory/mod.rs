//! The registries of this node: conversation actors by conversation, connections by user.

mod conversations;
mod sessions;

pub use conversations::{ConversationRegistry, DirectoryState};
pub use sessions::SessionRegistry;
pub(crate) use sessions::{ConnectionSlot, GuestSlot, SessionInfo, UserSlot};
