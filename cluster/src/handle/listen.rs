//! Subscriptions of the server's sessions: their events arrive wherever the shard is held.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use chat::ids::{AppId, ConversationId, NodeId, ShardId, UserId};

use super::cluster::Cluster;
use crate::context::ClusterInner;
use crate::proposal::ProposeError;
use crate::stream::keys;

/// Keeps a subscription alive until it is dropped.
pub struct Listening {
    inner: Arc<ClusterInner>,
    shard: ShardId,
    keys: [u64; 2],
}

impl Cluster {
    /// Subscribes to the events of a user in the user's home shard.
    pub fn listen_for_user(&self, app: &AppId, user: &UserId) -> Listening {
        let key = keys::of_user(app, user);
        self.listen(self.home_shard(app, user), [key, key])
    }

    /// Subscribes to the events that the user receives in the conversation.
    pub fn listen_for_conversation(&self, app: &AppId, conversation: &ConversationId, user: &UserId) -> Listening {
        let all = keys::of_conversation(app, conversation);
        let own = keys::of_participant(app, conversation, user);
        self.listen(self.conversation_shard(app, conversation), [all, own])
    }

    /// Sends a peer message to the other nodes that listen for the conversation, and perhaps to a few more. Best effort.
    pub fn send_to_listeners(&self, app: &AppId, conversation: &ConversationId, message: Bytes) {
        let shard = self.conversation_shard(app, conversation);
        self.inner.relay(shard, keys::of_conversation(app, conversation), message);
    }

    /// Returns the nodes that may listen for one of the users, as far as this one knows. There are no others once each of
    /// them has been asked the same.
    pub fn possible_listeners(&self, app: &AppId, users: &[UserId]) -> BTreeSet<NodeId> {
        let of_user = |user| self.inner.possible_listeners(self.home_shard(app, user), keys::of_user(app, user));
        users.iter().flat_map(of_user).collect()
    }

    fn listen(&self, shard: ShardId, keys: [u64; 2]) -> Listening {
        keys.iter().for_each(|key| self.inner.subscriptions.add_listener(shard, *key));
        Listening { inner: self.inner.clone(), shard, keys }
    }

    /// Returns once no event of the shard's subscriptions can be missed any more: everything committed later is
    /// delivered, and everything before that is visible to reads.
    pub async fn wait_subscribed(&self, shard: ShardId) -> Result<(), ProposeError> {
        self.inner.wait_subscribed(shard).await
    }
}

impl Drop for Listening {
    fn drop(&mut self) {
        self.keys.iter().for_each(|key| self.inner.subscriptions.remove_listener(self.shard, *key));
    }
}
