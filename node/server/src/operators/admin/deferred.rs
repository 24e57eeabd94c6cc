//! `/v1/deferred`: lists, stops and resumes broadcasts, scheduled messages and reminders.

use actix_web::HttpResponse;
use actix_web::web::{Data, Json, Path, Query};
use chat::command::{ClusterCommand, Command};
use chat::deferred::DeferredCommand;
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId};
use chat::level;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::containments::ContainmentChanged;
use node_control::deferred::{DeferredList, DeferredQuery, DeferredSelection, StopDeferred};

use super::apps;
use super::node_parts::NodeParts;
use super::server::{refusal_response, respond};
use crate::people::deferred::WorkSearch;

pub(super) async fn list(node: Data<NodeParts>, query: Query<DeferredQuery>) -> HttpResponse {
    respond(find(&node, listing(None, query.into_inner())).await)
}

pub(super) async fn list_of_app(node: Data<NodeParts>, app: Path<AppId>, query: Query<DeferredQuery>) -> HttpResponse {
    respond(find(&node, listing(Some(app.into_inner()), query.into_inner())).await)
}

pub(super) async fn stop(node: Data<NodeParts>, app: Path<AppId>, body: Json<StopDeferred>) -> HttpResponse {
    let search = WorkSearch { app: Some(app.into_inner()), all_of: vec![body.into_inner().what], stops: true };
    respond(find(&node, search).await)
}

pub(super) async fn resume(node: Data<NodeParts>) -> HttpResponse {
    // Below this level, a restore lets nothing wait.
    if node.cluster.level() < level::PROMISES {
        return respond(Ok(ContainmentChanged { changed: false }));
    }
    let command = Command::Cluster(ClusterCommand::Deferred { command: DeferredCommand::Resume });
    let applied = metadata::submit(&node.cluster, command, |code| code.name().to_owned()).await;
    respond(applied.map(|applied| ContainmentChanged { changed: !applied.duplicate }))
}

pub(super) async fn retire_api_key(node: Data<NodeParts>, key: Path<(AppId, KeyId)>) -> HttpResponse {
    let (app, id) = key.into_inner();
    let command = DeferredCommand::RetireApiKey { app: app.clone(), id: id.clone() };
    let command = Command::Cluster(ClusterCommand::Deferred { command });
    let explain = |_| format!("there is no API key {id} of app {app}");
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
    let unfinished = |code: ErrorCode| OperatorRefusal::new(code, "not all deferred work was reached: try again");
    let mut list = DeferredList::default();
    Box::pin(node.broadcasts.search(&search, &mut list)).await.map_err(unfinished)?;
    Box::pin(node.later.search(&search, &mut list)).await.map_err(unfinished)?;
    Ok(list)
}
