//! Types from `chat` under the names of their schemas.

pub(super) use chat::event::Role as Rank;
pub(super) use chat::group::{
    GroupChange as Change, GroupKind as Kind, JoinMode as Join, Rights as May, Visibility as Seen,
};
pub(super) use chat::ids::{ConversationId as ConversationName, UserId as UserName};
pub(super) use chat::permission::PermissionSet as Permitted;
pub(super) use chat::wire::Body as Content;
