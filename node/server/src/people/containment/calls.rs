//! Ends the calls of a user who is restricted or deactivated. Each node does it for the shards that it leads.

use chat::call::CallCommand;
use chat::command::{Command, ConversationCommand};
use chat::ids::ShardId;
use chat::limits;
use chat::state::record::OpenCall;
use chat::state::{apps, query};
use cluster::outcome::propose;
use cluster::{Cluster, ShardView};
use node_auth::Identity;

/// A call that this misses ends when its next renewal is refused.
pub(super) async fn end_calls(cluster: Cluster, mut users: Vec<Identity>, logged_out: Vec<Identity>) {
    for user in logged_out {
        let read = |home: &ShardView| apps::is_deactivated(home, &user.app, &user.user).ok();
        if cluster.reading(cluster.home_shard(&user.app, &user.user), read).await.flatten() == Some(true) {
            users.push(user);
        }
    }
    let led = (1..=cluster.shards()).map(ShardId).filter(|shard| cluster.leader(*shard) == Some(cluster.node()));
    for shard in led {
        for Identity { app, user } in &users {
            let read = |view: &ShardView| query::open_calls(view, app, user, limits::LIST_PAGE).ok();
            for OpenCall { conversation, seq } in cluster.reading(shard, read).await.flatten().unwrap_or_default() {
                let command = ConversationCommand::Call { command: CallCommand::End { seq, lost: false } };
                let end = Command::Conversation { app: app.clone(), conversation, actor: user.clone(), command };
                if let Err(code) = propose(&cluster, shard, end).await {
                    tracing::debug!(code = code.name(), "cannot end the call of a restricted user");
                }
            }
        }
    }
}
