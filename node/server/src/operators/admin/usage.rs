//! `/v1/apps/APP/usage`, and the tasks that save the daily counts and exchange them with other nodes.

use std::time::Duration;

use actix_web::HttpResponse;
use actix_web::web::{self, Data, Path, Query};
use chat::ids::{AppId, NodeId, ShardId};
use chat::limits;
use chat::state::query;
use futures_util::future::join_all;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::usage::{AppUsage, USAGE_DAYS, UsageQuery};
use tokio::time::sleep;

use super::node_parts::NodeParts;
use super::server::respond;
use crate::messaging::usage::{UsageDays, today};
use crate::operators::node_reports::{NodeReports, ReportKind};

/// A node that is killed loses the counts of this time.
const SAVE_INTERVAL: Duration = Duration::from_secs(5);
/// Each app has its turn once in this time, or with many apps one in a second.
const EXCHANGE_INTERVAL: Duration = Duration::from_secs(60);
/// Nodes that are asked in one turn. They pass on what they have learnt from others.
const EXCHANGE_PEERS: usize = 2;
/// The last uses are copied from all nodes once in so many rounds.
const LAST_USES_ROUNDS: usize = 60;

pub(super) async fn show(
    node: Data<NodeParts>,
    reports: Data<NodeReports>,
    app: Path<AppId>,
    wanted: Query<UsageQuery>,
) -> HttpResponse {
    let usage = async {
        let days = wanted.days.unwrap_or(30);
        if !(1..=USAGE_DAYS).contains(&days) {
            return Err(OperatorRefusal::invalid(format!("days: from 1 to {USAGE_DAYS}")));
        }
        metadata::require_app(&metadata::read(&node.cluster).await?, &app)?;
        let silent = refresh(&node, &reports, &app, peers(&node)).await;
        Ok(AppUsage { days: node.usage.days(&app).last(days, today()), silent })
    };
    respond(Box::pin(usage).await)
}

fn peers(node: &NodeParts) -> Vec<NodeId> {
    node.cluster.peers().iter().map(|peer| peer.node).filter(|peer| *peer != node.cluster.node()).collect()
}

/// Adds what these nodes know, and measures the app's files. Returns the nodes that did not respond.
async fn refresh(node: &NodeParts, reports: &NodeReports, app: &AppId, peers: Vec<NodeId>) -> Vec<NodeId> {
    let asked = peers.iter().map(|peer| async move {
        let report = reports.read(*peer, ReportKind::Usage(app.clone())).await?;
        node.usage.merge(app, serde_json::from_str::<UsageDays>(&report).ok()?);
        Some(())
    });
    let (answers, file_bytes) = tokio::join!(join_all(asked), node.files.app_bytes(app));
    if let Some(bytes) = file_bytes {
        node.usage.set_file_bytes(app, bytes);
    }
    peers.iter().zip(answers).filter(|(_, answer)| answer.is_none()).map(|(peer, _)| *peer).collect()
}

/// Adds the last uses that the other nodes know. Returns those that did not respond.
pub(super) async fn gather_last_uses(node: &NodeParts, reports: &NodeReports) -> Vec<NodeId> {
    let ask = async |peer| {
        let report = reports.read(peer, ReportKind::LastUses).await;
        report.is_none_or(|report| node.usage.last_uses.merge(report.as_bytes()).is_err()).then_some(peer)
    };
    join_all(peers(node).into_iter().map(ask)).await.into_iter().flatten().collect()
}

/// Copies the counts of other nodes, so that they outlast the loss of a node.
pub(super) async fn exchange(node: Data<NodeParts>, reports: NodeReports) {
    for round in 0_usize.. {
        let apps = node.cluster.view(ShardId::META).and_then(|meta| query::apps(&meta, limits::APPS).ok());
        let apps: Vec<AppId> = apps.into_iter().flatten().map(|(app, _)| app).collect();
        if apps.is_empty() {
            sleep(SAVE_INTERVAL).await;
        }
        for app in &apps {
            sleep((EXCHANGE_INTERVAL / apps.len() as u32).max(Duration::from_secs(1))).await;
            let mut asked = peers(&node);
            let first = (round * EXCHANGE_PEERS).checked_rem(asked.len()).unwrap_or(0);
            asked.rotate_left(first);
            asked.truncate(EXCHANGE_PEERS);
            Box::pin(refresh(&node, &reports, app, asked)).await;
        }
        if round % LAST_USES_ROUNDS == LAST_USES_ROUNDS - 1 {
            Box::pin(gather_last_uses(&node, &reports)).await;
        }
    }
}

pub(super) async fn keep_saved(node: Data<NodeParts>) {
    let mut day = today();
    loop {
        sleep(SAVE_INTERVAL).await;
        let is_new_day = std::mem::replace(&mut day, today()) != day;
        let usage = node.usage.clone();
        let sessions = node.drain_control.sessions.clone();
        let saved = web::block(move || {
            // Users who stay connected over midnight do not log in on the new day.
            if is_new_day {
                sessions.connected_users().iter().for_each(|user| usage.add_user(user));
            }
            usage.save();
        });
        if saved.await.is_err() {
            return;
        }
    }
}
