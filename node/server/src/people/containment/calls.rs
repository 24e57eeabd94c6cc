//! Ends the calls of those who are restricted or deactivated. Each node does it for the shards that it leads.

use chat::call::CallCommand;
use chat::command::{Command, ConversationCommand};
use chat::containment::{Contained, LoginScope};
use chat::ids::AppId;
use chat::state::record::OpenCall;
use chat::state::{apps, query};
use cluster::outcome::propose;
use cluster::{Cluster, ShardView};
use node_auth::{Caller, Identity};
use storage::StorageError;

/// Of one shard.
const CALLS: usize = 10_000;

/// Whose calls are to be ended.
pub(super) enum Silenced {
    User(Identity),
    IfDeactivated(Identity),
    App(AppId),
}

impl Silenced {
    pub(super) fn by(measure: &Contained) -> Option<Self> {
        if let Contained::AccountLocked { app, user }
        | Contained::AccountMuted { app, user }
        | Contained::AccountReadOnly { app, user }
        | Contained::LoginsEnded { app, whose: LoginScope::User(user) } = measure
        {
            return Some(Self::User(Identity { app: app.clone(), user: user.clone() }));
        }
        if let Contained::AppFrozen { app }
        | Contained::AppReadOnly { app }
        | Contained::LoginsEnded { app, whose: LoginScope::Everybody } = measure
        {
            return Some(Self::App(app.clone()));
        }
        None
    }

    /// The commands that end the calls of a shard.
    fn ends(&self, view: &ShardView) -> Result<Vec<Command>, StorageError> {
        let (app, actor, calls) = match self {
            Self::User(Identity { app, user }) | Self::IfDeactivated(Identity { app, user }) => {
                (app, user.clone(), query::open_calls(view, app, user, CALLS)?)
            }
            Self::App(app) => {
                let calls = query::calls_due(view, u64::MAX, CALLS)?.into_iter().filter(|call| call.app == *app);
                (
                    app,
                    Caller::service(app.clone()).user.clone(),
                    calls.map(|call| OpenCall { conversation: call.conversation, seq: call.seq }).collect(),
                )
            }
        };
        let end = |OpenCall { conversation, seq }| {
            let command = ConversationCommand::Call { command: CallCommand::End { seq, lost: false } };
            Command::Conversation { app: app.clone(), conversation, actor: actor.clone(), command }
        };
        Ok(calls.into_iter().map(end).collect())
    }
}

/// A call that this misses ends when its next renewal is refused.
pub(super) async fn end_calls(cluster: Cluster, silenced: Vec<Silenced>) {
    for whose in silenced {
        if let Silenced::IfDeactivated(Identity { app, user }) = &whose {
            let read = |home: &ShardView| apps::is_deactivated(home, app, user).ok();
            if cluster.reading(cluster.home_shard(app, user), read).await.flatten() != Some(true) {
                continue;
            }
        }
        for shard in cluster.led_shards() {
            let read = |view: &ShardView| whose.ends(view).ok();
            for end in cluster.reading(shard, read).await.flatten().unwrap_or_default() {
                if let Err(code) = propose(&cluster, shard, end).await {
                    tracing::debug!(code = code.name(), "cannot end the call of a restricted user");
                }
            }
        }
    }
}
