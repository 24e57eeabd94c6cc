//! The user's votes in polls. Questions and options are texts of others, so the copy names them by number.

use chat::state::query;
use node_auth::Identity;
use serde_json::{Value, json};

use super::Archives;
use super::parts::conversations;
use crate::messaging::history::HistoryError;

/// Secret choices are left out, because staff and backends can get such copies, too. The user sees them in the poll.
pub(super) fn votes(archives: &Archives, identity: &Identity) -> Result<Vec<Value>, HistoryError> {
    let Identity { app, user } = identity;
    let mut all = Vec::new();
    for conversation in conversations(archives, identity)? {
        let shard = archives.cluster.conversation_shard(app, &conversation);
        let view = archives.cluster.view(shard).ok_or(HistoryError::NoShard)?;
        for (seq, poll) in query::polls(&view, app, &conversation, u64::MAX)? {
            let Some(ballot) = query::ballot(&view, app, &conversation, seq, user)? else { continue };
            let mut line = json!({ "conversation": conversation, "poll": seq, "secret": poll.rules.secret });
            if !poll.rules.secret {
                // Counted from 1, as in the text of the poll.
                line["chosen"] = ballot.choices.iter().map(|choice| u64::from(*choice) + 1).collect();
                line["time_ms"] = ballot.time_ms.into();
            }
            all.push(line);
        }
    }
    Ok(all)
}
