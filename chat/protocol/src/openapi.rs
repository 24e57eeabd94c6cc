//! OpenAPI schemas of the ids, which are serialized by hand. All other types derive theirs.
//!
//! The names of schemas and the titles of variants are released as types of the packages for backends, so they differ
//! from the names in Rust. For the same reason, some fields stay `required` or nullable. Fields that backends never get
//! have `ignore`.

use std::borrow::Cow;

use utoipa::openapi::schema::{ObjectBuilder, Type};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use crate::ids::{ConversationId, UserId};
use crate::limits;

fn text(description: &str, pattern: &str, example: &str) -> ObjectBuilder {
    let text = ObjectBuilder::new().schema_type(Type::String);
    text.description(Some(description)).pattern(Some(pattern)).examples([example])
}

impl PartialSchema for UserId {
    fn schema() -> RefOr<Schema> {
        let description = "A user's id: visible ASCII without `: / \" ' < > & , @ # %`.";
        let id = text(description, r"^[!$()*+\-.0-9;=?A-Z\[\\\]^_`a-z{|}~]+$", "alice");
        id.min_length(Some(1)).max_length(Some(limits::ID_BYTES)).into()
    }
}

impl ToSchema for UserId {
    fn name() -> Cow<'static, str> {
        "UserName".into()
    }
}

impl PartialSchema for ConversationId {
    fn schema() -> RefOr<Schema> {
        let description = "`p:alice:bob`, or `g:` and a group's UUID. Responses have the two users in byte order. \
                           Requests may have them in any order.";
        text(description, "^(p:[^:/]+:[^:/]+|g:[0-9a-fA-F-]{36})$", "p:alice:bob").into()
    }
}

impl ToSchema for ConversationId {
    fn name() -> Cow<'static, str> {
        "ConversationName".into()
    }
}
