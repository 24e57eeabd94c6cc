//! The user's reports of messages, while they wait for a moderator. The reported messages are texts of others.

use chat::state::query;
use node_auth::Identity;
use serde_json::{Value, json};

use super::Archives;
use super::parts::conversations;
use crate::messaging::history::HistoryError;

pub(super) fn reports(archives: &Archives, identity: &Identity) -> Result<Vec<Value>, HistoryError> {
    let Identity { app, user } = identity;
    let mut all = Vec::new();
    for conversation in conversations(archives, identity)? {
        let shard = archives.cluster.conversation_shard(app, &conversation);
        let view = archives.cluster.view(shard).ok_or(HistoryError::NoShard)?;
        for (seq, report) in query::reports_of(&view, app, &conversation, user)? {
            let text = archives.history.encoder().join_text(app, &conversation, user, &report.text);
            all.push(json!({ "time_ms": report.time_ms, "conversation": conversation, "seq": seq, "text": text }));
        }
    }
    Ok(all)
}
