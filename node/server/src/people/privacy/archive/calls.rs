//! The calls that the user has made and received. The service never has their sound or pictures.

use chat::state::query;
use node_auth::Identity;
use serde_json::{Value, json};

use super::Archives;
use super::parts::conversations;
use crate::messaging::history::HistoryError;

pub(super) fn calls(archives: &Archives, identity: &Identity) -> Result<Vec<Value>, HistoryError> {
    let Identity { app, user } = identity;
    let mut all = Vec::new();
    for conversation in conversations(archives, identity)? {
        let Some(peer) = conversation.peer_of(user) else { continue };
        let shard = archives.cluster.conversation_shard(app, &conversation);
        let view = archives.cluster.view(shard).ok_or(HistoryError::NoShard)?;
        for (_, stored) in query::calls(&view, app, &conversation)? {
            let call = stored.progress.shown();
            all.push(json!({
                "time_ms": call.started_ms,
                "item": if stored.caller == *user { "outgoing_call" } else { "incoming_call" },
                "user": archives.texts.shown_id(app, peer.clone()),
                "state": call.reason.map_or(json!(call.state), |reason| json!(reason)),
                "video": call.video,
                "duration_s": call.duration_ms.map(|duration_ms| duration_ms / 1_000),
            }));
        }
    }
    all.sort_by_key(|line| line["time_ms"].as_u64());
    Ok(all)
}
