//! The index by which the next owner of a push address finds the last one.

use std::collections::HashSet;

use chat::command::UserCommand;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId};
use chat::state::query;
use cluster::ShardView;
use cluster::jobs::Job;
use cluster::outcome::propose_for;
use node_base::fresh_read::read_fresh;
use serde_json::Value;
use storage::TextKind;

use super::{CHECK_INTERVAL, PushNotifier};

/// The field of a stored push target that has the token of PushKit.
pub(crate) const CALL_TOKEN: &str = "call_token";
/// Registrations that are read at once.
const PAGE: usize = 500;

fn address_hash(target: &Value, field: &str) -> Option<[u8; 16]> {
    let address = format!("{} {}", target["carrier"], target[field].as_str()?);
    blake3::derive_key("campanile push address", address.as_bytes()).first_chunk().copied()
}

pub(crate) fn address_hashes(target: &Value) -> Vec<[u8; 16]> {
    ["token", CALL_TOKEN].iter().filter_map(|field| address_hash(target, field)).collect()
}

/// A backend's token may stand for all devices of a user.
pub(crate) fn address_of_user(target: &Value) -> Option<[u8; 16]> {
    address_hash(target, "token").filter(|_| target["carrier"] == "backend")
}

/// Devices that share a backend's token are told apart by this: only one of the same platform can be the app's earlier
/// installation, whose registration a logout ends too.
pub(crate) fn address_on_platform(target: &Value, platform: &str) -> Option<[u8; 16]> {
    let address = [&address_of_user(target)?, platform.as_bytes()].concat();
    blake3::derive_key("campanile push address on a platform", &address).first_chunk().copied()
}

impl PushNotifier {
    /// Indexes the registrations from before feature level 8, once for each shard that this node comes to lead.
    pub(super) async fn index_old_registrations(self) {
        let cluster = &self.0.audience.cluster;
        let mut done = HashSet::new();
        loop {
            cluster.jobs().ticks.next(CHECK_INTERVAL).await;
            let mut round = cluster.jobs().round(Job::PushIndex);
            let apps: Vec<AppId> = self.0.apps.lock().keys().cloned().collect();
            for shard in (1..=cluster.shards()).map(ShardId) {
                let is_due = cluster.leader(shard) == Some(cluster.node());
                for app in apps.iter().filter(|_| is_due) {
                    let part = (app.clone(), shard);
                    if done.contains(&part) {
                        continue;
                    }
                    match Box::pin(self.index_shard(app, shard)).await {
                        Ok(()) => drop(done.insert(part)),
                        Err(code) => round.fail(&code.name()),
                    }
                }
            }
        }
    }

    async fn index_shard(&self, app: &AppId, shard: ShardId) -> Result<(), ErrorCode> {
        let audience = &self.0.audience;
        let mut after = None;
        loop {
            let read = |view: &ShardView| {
                let page = query::all_pushes(view, app, after.as_ref(), PAGE)?;
                let mut missing = Vec::new();
                for (owner, stored) in &page {
                    if query::push_addresses(view, app, &owner.user, &owner.device)?.is_empty() {
                        missing.push((owner.clone(), stored.target.clone()));
                    }
                }
                Ok((missing, page.last().map(|(owner, _)| owner.clone())))
            };
            let (missing, last) = read_fresh(&audience.cluster, shard, read).await?;
            for (owner, sealed) in missing {
                let target = audience.texts.open(app, &owner.user, TextKind::Push(&owner.device), &sealed);
                let Ok(target) = serde_json::from_str(&target) else { continue };
                let index = UserCommand::IndexPush { device: owner.device, addresses: address_hashes(&target) };
                propose_for(&audience.cluster, app, &owner.user, index).await?;
            }
            let Some(last) = last else { return Ok(()) };
            after = Some(last);
        }
    }
}
