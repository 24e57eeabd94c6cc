//! Checks that what staff name exists. An act on a misspelt name has no effect, and must not look like a success.

use chat::app::is_system;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ConversationId, KeyId, ShardId, UserId};
use chat::state::{apps, query};
use cluster::ShardView;
use node_base::apps::secret::is_api_key_id;
use node_base::fresh_read::read_fresh;
use node_base::operator_error::OperatorRefusal;
use security::data::nearest::did_you_mean;
use storage::StorageError;

use super::node_parts::NodeParts;

/// Fails with `UserErased` or `UserNotFound` unless the app has data of this user.
pub(super) async fn require_user(node: &NodeParts, app: &AppId, user: &UserId) -> Result<(), OperatorRefusal> {
    // An erasure removes the account before the key.
    let exists = |home: &ShardView| {
        Ok::<_, StorageError>(query::account(home, app, user)?.is_some() || query::erasure(home, app, user)?.is_some())
    };
    if node.texts.is_erased(app, user) {
        return Err(OperatorRefusal::new(ErrorCode::UserErased, format!("user {user} of app {app} was erased")));
    }
    if is_system(user) || read_fresh(&node.cluster, node.cluster.home_shard(app, user), exists).await? {
        return Ok(());
    }
    let message = format!("there is no user {user} in app {app}: check the id, including upper and lower case");
    Err(OperatorRefusal::new(ErrorCode::UserNotFound, message))
}

pub(super) async fn require_conversation(
    node: &NodeParts,
    app: &AppId,
    conversation: &ConversationId,
) -> Result<(), OperatorRefusal> {
    let read = |view: &ShardView| query::conversation(view, app, conversation);
    if read_fresh(&node.cluster, node.cluster.conversation_shard(app, conversation), read).await?.is_some() {
        return Ok(());
    }
    let message = format!("there is no conversation {conversation} in app {app}");
    Err(OperatorRefusal::new(ErrorCode::NoSuchResource, message))
}

pub(super) async fn require_token_key(node: &NodeParts, app: &AppId, id: &KeyId) -> Result<(), OperatorRefusal> {
    let record = read_fresh(&node.cluster, ShardId::META, |meta: &ShardView| query::app(meta, app)).await?;
    let known: Vec<&str> = record.iter().flat_map(|record| &record.token_keys).map(|key| key.id.as_str()).collect();
    if known.contains(&id.as_str()) {
        return Ok(());
    }
    let message = format!("there is no token key {id} in app {app}{}", did_you_mean(id.as_str(), &known));
    Err(OperatorRefusal::new(ErrorCode::NoSuchResource, message))
}

/// The error does not repeat `id`, which may be a secret.
pub(super) async fn require_api_key(node: &NodeParts, app: &AppId, id: &KeyId) -> Result<(), OperatorRefusal> {
    let keys = read_fresh(&node.cluster, ShardId::META, |meta: &ShardView| apps::api_keys(meta, app)).await?;
    if keys.iter().any(|(known, _)| known == id) {
        return Ok(());
    }
    let named: Vec<&str> =
        keys.iter().filter(|(_, key)| key.name == id.as_str()).map(|(known, _)| known.as_str()).collect();
    let message = match named.is_empty() {
        true => format!("app {app} has no API key with this id: campanile app api-key list shows the ids"),
        false => format!("this is the name of an API key: use its id, {}", named.join(" or ")),
    };
    Err(OperatorRefusal::new(ErrorCode::NoSuchResource, message))
}

/// A revoked key leaves no record, so whatever has the form of an id may be a repeated revocation.
pub(super) async fn require_revocable(node: &NodeParts, app: &AppId, id: &KeyId) -> Result<(), OperatorRefusal> {
    if is_api_key_id(id.as_str()) { Ok(()) } else { require_api_key(node, app, id).await }
}
