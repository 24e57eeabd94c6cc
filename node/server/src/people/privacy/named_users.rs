//! Names the users whom an actor's records concern. The records have only search keys, so these are compared with the keys of
//! all accounts. An erased user has no account, and stays unnamed.

use std::collections::HashMap;

use chat::errors::ErrorCode;
use chat::ids::{ShardId, UserId};
use chat::limits;
use chat::state::{apps, query};
use cluster::Cluster;
use node_base::fresh_read::read_fresh;
use security::LoggedRecord;
use security::envelope::Indexed;
use serde_json::{Value, json};
use storage::audit::BlindIndex;

use super::record_search::FoundRecord;

/// The field in which a node passes the keys to the node that has asked.
const KEYS: &str = "user_keys";
const ACCOUNTS_AT_ONCE: usize = 1_000;

pub(super) fn with_keys(record: &LoggedRecord, keys: &[u64]) -> String {
    let mut line = json!(record);
    line[KEYS] = json!(keys);
    line.to_string()
}

/// Replaces the keys in each record by `users`, a list of `app/user`.
pub(super) async fn name_users(
    cluster: &Cluster,
    index: &BlindIndex,
    found: &mut [FoundRecord],
) -> Result<(), ErrorCode> {
    let with_keys = found.iter_mut().filter_map(|found| {
        let mut line: Value = serde_json::from_str(&found.line).ok()?;
        let keys: Vec<u64> = serde_json::from_value(line.as_object_mut()?.remove(KEYS)?).ok()?;
        Some((found, line, keys))
    });
    let records: Vec<_> = with_keys.collect();
    if records.is_empty() {
        return Ok(());
    }
    let mut names: HashMap<u64, Option<String>> =
        records.iter().flat_map(|(.., keys)| keys).map(|key| (*key, None)).collect();
    for (app, _) in read_fresh(cluster, ShardId::META, |meta| query::apps(meta, limits::APPS)).await? {
        for shard in (1..=cluster.shards()).map(ShardId) {
            let mut after: Option<UserId> = None;
            loop {
                let mut page =
                    read_fresh(cluster, shard, |home| apps::accounts(home, &app, after.as_ref(), ACCOUNTS_AT_ONCE))
                        .await?;
                for (user, _) in &page.items {
                    if let Some(name) = names.get_mut(&index.of(app.as_str(), Indexed::User.as_str(), user.as_str())) {
                        *name = Some(format!("{app}/{user}"));
                    }
                }
                if !page.more {
                    break;
                }
                after = page.items.pop().map(|(user, _)| user);
                tokio::task::yield_now().await;
            }
        }
    }
    for (found, mut line, keys) in records {
        line["users"] = keys.iter().filter_map(|key| names[key].as_deref()).collect();
        found.line = line.to_string();
    }
    Ok(())
}
