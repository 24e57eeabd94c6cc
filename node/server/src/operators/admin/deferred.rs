//! `/v1/deferred`: lists, stops and resumes broadcasts, scheduled messages and reminders.

use actix_web::HttpResponse;
use actix_web::web::{Data, Json, Path, Query};
use chat::command::{ClusterCommand, Command};
use chat::deferred::DeferredCommand;
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId};
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::containments::ContainmentChanged;
use node_control::deferred::{DeferredList, DeferredQuery, DeferredSelection, StopDeferred};

use super::apps;
use super::node_parts::NodeParts;
use super::server::{refusal_response, respond};
use super::targets::{require_api_key, require_revocable, require_user};
use crate::people::deferred::WorkSearch;

pub(super) async fn list(node: Data<NodeParts>, query: Query<DeferredQuery>) -> HttpResponse {
    respond(find(&node, listing(None, query.into_inner())).await)
}

pub(super) async fn list_of_app(node: Data<NodeParts>, app: Path<AppId>, query: Query<DeferredQuery>) -> HttpResponse {
    respond(find(&node, listing(Some(app.into_inner()), query.into_inner())).await)
}

pub(super) async fn stop(node: Data<NodeParts>, app: Path<AppId>, body: Json<StopDeferred>) -> HttpResponse {
    respond(Box::pin(stop_selected(&node, &app, body.into_inner().what)).await)
}

async fn stop_selected(
    node: &NodeParts,
    app: &AppId,
    what: DeferredSelection,
) -> Result<DeferredList, OperatorRefusal> {
    let stopped = find(node, WorkSearch { app: Some(app.clone()), all_of: vec![what.clone()], stops: true }).await?;
    if stopped.counts.is_empty() {
        match what {
            DeferredSelection::Id(id) => {
                let message = format!("app {app} has no open item {id}: campanile deferred list shows the ids");
                return Err(OperatorRefusal::new(ErrorCode::NoSuchResource, message));
            }
            DeferredSelection::ApiKey(key) => require_api_key(node, app, &key).await?,
            DeferredSelection::User(user) => require_user(node, app, &user).await?,
            DeferredSelection::Waiting => {}
        }
    }
    Ok(stopped)
}

pub(super) async fn resume(node: Data<NodeParts>) -> HttpResponse {
    let command = Command::Cluster(ClusterCommand::Deferred { command: DeferredCommand::Resume });
    let applied = metadata::submit(&node.cluster, command, |code| code.name().to_owned()).await;
    respond(applied.map(|applied| ContainmentChanged { changed: !applied.duplicate }))
}

pub(super) async fn retire_api_key(node: Data<NodeParts>, key: Path<(AppId, KeyId)>) -> HttpResponse {
    let (app, id) = key.into_inner();
    if let Err(refused) = require_revocable(&node, &app, &id).await {
        return refusal_response(&refused);
    }
    let command = DeferredCommand::RetireApiKey { app: app.clone(), id };
    let command = Command::Cluster(ClusterCommand::Deferred { command });
    let explain = |_| format!("app {app} has no API key with this id: campanile app api-key list shows the ids");
    if let Err(refused) = metadata::submit(&node.cluster, command, explain).await {
        return refusal_response(&refused);
    }
    respond(apps::show(&node.cluster, app).await)
}

fn listing(app: Option<AppId>, DeferredQuery { api_key, waiting }: DeferredQuery) -> WorkSearch {
    let wanted = [api_key.map(DeferredSelection::ApiKey), waiting.then_some(DeferredSelection::Waiting)];
    WorkSearch { app, all_of: wanted.into_iter().flatten().collect(), stops: false }
}

async fn find(node: &NodeParts, search: WorkSearch) -> Result<DeferredList, OperatorRefusal> {
    if let Some(app) = &search.app {
        metadata::require_app(&metadata::read(&node.cluster).await?, app)?;
    }
    let unfinished = |code: ErrorCode| OperatorRefusal::new(code, "cannot read all deferred work: try again");
    let mut list = DeferredList::default();
    Box::pin(node.broadcasts.search(&search, &mut list)).await.map_err(unfinished)?;
    Box::pin(node.later.search(&search, &mut list)).await.map_err(unfinished)?;
    Ok(list)
}
