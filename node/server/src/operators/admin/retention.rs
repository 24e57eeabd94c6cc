//! `/v1/retention`: reads and sets how long messages are kept.

use actix_web::{HttpResponse, web};
use chat::command::{Command, Outcome, RetentionCommand};
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, ShardId};
use chat::limits;
use chat::retention::Retention;
use chat::state::query;
use cluster::Cluster;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::retention::{IdWindowChange, RetentionChange, RetentionLimits, RetentionStatus, RetentionTarget};

use super::node_parts::NodeParts;
use super::server::respond;

pub(super) async fn get(node: web::Data<NodeParts>, of: web::Query<RetentionTarget>) -> HttpResponse {
    respond(show(&node.cluster, of.into_inner()).await)
}

pub(super) async fn put(node: web::Data<NodeParts>, change: web::Json<RetentionChange>) -> HttpResponse {
    respond(set(&node.cluster, change.into_inner()).await)
}

pub(super) async fn put_ids(node: web::Data<NodeParts>, change: web::Json<IdWindowChange>) -> HttpResponse {
    respond(set_id_window(&node.cluster, change.into_inner()).await)
}

pub(super) async fn show(cluster: &Cluster, of: RetentionTarget) -> Result<RetentionStatus, OperatorRefusal> {
    let meta = metadata::read(cluster).await?;
    if query::app(&meta, &of.app)?.is_none() {
        return Err(OperatorRefusal::new(ErrorCode::InvalidField, format!("there is no app {}", of.app)));
    }
    let app_policy = query::app_retention(&meta, &of.app)?.into();
    let id_window_ms = query::id_window(&meta, &of.app)?;
    let mut status = RetentionStatus { of, app_policy, id_window_ms, own_policy: None, oldest_seq: None, head: None };
    if let Some(conversation) = &status.of.conversation {
        let app = &status.of.app;
        let shard = cluster.conversation_shard(app, conversation);
        let view = metadata::read_shard(cluster, shard).await?;
        let record = query::conversation(&view, app, conversation)?;
        let found = record.ok_or_else(|| no_conversation(conversation))?;
        let own = query::conversation_retention(&view, app, conversation)?;
        status.own_policy = own.map(RetentionLimits::from);
        status.oldest_seq = Some(query::oldest_seq(&view, app, conversation)?);
        status.head = Some(found.head);
    }
    Ok(status)
}

async fn set(cluster: &Cluster, change: RetentionChange) -> Result<RetentionStatus, OperatorRefusal> {
    let RetentionChange { app, conversation, policy } = change;
    let of = RetentionTarget { app, conversation };
    let retention = policy.map(Retention::from);
    if retention.is_some_and(|retention| !retention.is_valid()) {
        let message = format!(
            "policy: at least {} ms and {} message",
            chat::limits::RETENTION_AGE_MS_MIN,
            chat::limits::RETENTION_COUNT_MIN
        );
        return Err(OperatorRefusal::new(ErrorCode::InvalidField, message));
    }
    let (shard, command) = match (&of.conversation, retention) {
        (None, None) => return Err(OperatorRefusal::new(ErrorCode::InvalidField, "policy: required for an app")),
        (None, Some(retention)) => (ShardId::META, RetentionCommand::SetApp { app: of.app.clone(), retention }),
        (Some(conversation), retention) => {
            let app = of.app.clone();
            let conversation = conversation.clone();
            let shard = cluster.conversation_shard(&app, &conversation);
            (shard, RetentionCommand::SetConversation { app, conversation, retention })
        }
    };
    let proposed = cluster.submit(shard, Command::Retention(command)).await?;
    tracing::info!(event = "retention_set", app = %of.app, ?retention, outcome = ?proposed.outcome, "retention set");
    match (proposed.outcome, &of.conversation) {
        (Outcome::Applied { .. }, _) => show(cluster, of).await,
        (Outcome::Rejected(_), Some(conversation)) => Err(no_conversation(conversation)),
        (Outcome::Rejected(code), None) => Err(OperatorRefusal::new(code, format!("there is no app {}", of.app))),
    }
}

async fn set_id_window(cluster: &Cluster, change: IdWindowChange) -> Result<RetentionStatus, OperatorRefusal> {
    let IdWindowChange { app, window_ms } = change;
    let range = limits::DEDUPE_WINDOW_MS_MIN..=limits::DEDUPE_WINDOW_MS;
    if !range.contains(&window_ms) {
        let message = format!("window_ms: expected {} to {}", range.start(), range.end());
        return Err(OperatorRefusal::new(ErrorCode::InvalidField, message));
    }
    let command = Command::Retention(RetentionCommand::SetIdWindow { app: app.clone(), window_ms });
    let proposed = cluster.submit(ShardId::META, command).await?;
    match proposed.outcome {
        Outcome::Applied { .. } => {
            tracing::info!(event = "id_window_set", %app, window_ms, "retention of message ids set");
            show(cluster, RetentionTarget { app, conversation: None }).await
        }
        Outcome::Rejected(code) => Err(OperatorRefusal::new(code, format!("there is no app {app}"))),
    }
}

fn no_conversation(conversation: &ConversationId) -> OperatorRefusal {
    OperatorRefusal::new(ErrorCode::InvalidField, format!("there is no conversation {conversation}"))
}
