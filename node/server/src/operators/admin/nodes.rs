//! The admin listener's resources for nodes and placement.

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::middleware::Next;
use actix_web::{Error, HttpResponse, web};
use chat::errors::ErrorCode;
use chat::ids::NodeId;
use cluster::LossRefusal;
use node_base::net::http::replayed;
use node_base::operator_error::OperatorRefusal;
use node_control::nodes::{LeavingNode, NewJoinToken, NodeJoin, NodeRemoval, RaiseLevel, Rebalance, ShardPlacement};
use serde::Deserialize;
use serde_json::json;
use zeroize::Zeroizing;

use super::node_parts::NodeParts;
use super::server::respond;
use crate::operators::after_loss;
use crate::operators::nodes::NodesService;
use crate::people::vault::KeySync;

type NodesData = web::Data<NodesService>;

/// Refuses requests without a valid join token before anything is recorded.
pub(super) async fn check_join_secret(
    mut request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    #[derive(Deserialize)]
    struct JoinSecret {
        secret: Zeroizing<String>,
    }
    let body = request.extract::<web::Bytes>().await?;
    let join_secret = serde_json::from_slice::<JoinSecret>(&body);
    let checked = match (join_secret, request.app_data::<NodesData>().cloned()) {
        (Ok(shown), Some(service)) => service.check_secret(&shown.secret).await,
        _ => Err(OperatorRefusal::new(ErrorCode::InvalidField, "secret: expected the secret of a join token")),
    };
    if let Err(refused) = checked {
        return Ok(request.into_response(respond::<()>(Err(refused))));
    }
    request.set_payload(replayed(body));
    Ok(next.call(request).await?.map_into_boxed_body())
}

pub(super) async fn join_token(service: NodesData, wanted: web::Json<NewJoinToken>) -> HttpResponse {
    respond(service.join_token(&wanted).await)
}

pub(super) async fn join(service: NodesData, join: web::Json<NodeJoin>) -> HttpResponse {
    respond(service.join(join.into_inner()).await)
}

pub(super) async fn withdraw(service: NodesData) -> HttpResponse {
    respond(service.withdraw_tokens().await.map(|()| json!({ "withdrawn": true })))
}

pub(super) async fn raise(service: NodesData, raise: web::Json<RaiseLevel>) -> HttpResponse {
    respond(service.raise(&raise).await.map(|()| json!({ "level": raise.level })))
}

pub(super) async fn remove(
    service: NodesData,
    parts: web::Data<NodeParts>,
    node: web::Path<NodeId>,
    body: web::Bytes,
) -> HttpResponse {
    let removed = async {
        // The body is optional.
        let removal = if body.is_empty() { Ok(NodeRemoval::default()) } else { serde_json::from_slice(&body) };
        let removal: NodeRemoval =
            removal.map_err(|error| OperatorRefusal::new(ErrorCode::InvalidField, error.to_string()))?;
        service.remove(*node).await?;
        if removal.accept_loss {
            service.accept_loss(parts.files.clone(), *node);
        }
        Ok(json!({ "leaving": true }))
    };
    respond(removed.await)
}

pub(super) async fn preview_loss(parts: web::Data<NodeParts>) -> HttpResponse {
    respond(parts.cluster.preview_loss().await.map_err(loss_refusal))
}

/// Needs neither the metadata nor a majority: the node has lost the one, and waits for the other.
pub(super) async fn accept_loss(parts: web::Data<NodeParts>, keys: web::Data<KeySync>) -> HttpResponse {
    // It goes on if the operator hangs up, because the new epoch must follow.
    let accepted = actix::spawn(async move {
        let was_due = parts.due_epoch.is_set();
        let noted = parts.due_epoch.set();
        noted
            .map_err(|error| OperatorRefusal::new(ErrorCode::Internal, format!("cannot write to the disk: {error}")))?;
        let accepted = parts.cluster.accept_loss().await;
        if matches!(accepted, Ok(_) | Err(LossRefusal::Unanswered(_))) {
            actix::spawn(after_loss::complete(parts.due_epoch.clone(), parts.cluster.clone(), KeySync::clone(&keys)));
        } else if !was_due {
            parts.due_epoch.clear();
        }
        accepted.map(|shards| json!({ "accepted": true, "shards": shards })).map_err(loss_refusal)
    });
    respond(
        accepted.await.unwrap_or_else(|_| Err(OperatorRefusal::new(ErrorCode::Unavailable, "the node is stopping"))),
    )
}

fn loss_refusal(refusal: LossRefusal) -> OperatorRefusal {
    let code = match refusal {
        LossRefusal::NothingLost => ErrorCode::NoSuchResource,
        LossRefusal::Unclear | LossRefusal::Unanswered(_) => ErrorCode::Unavailable,
        LossRefusal::MajorityWorks
        | LossRefusal::NoMajority(_)
        | LossRefusal::Ambiguous(_)
        | LossRefusal::OtherFounding => ErrorCode::OutOfOrder,
    };
    OperatorRefusal::new(code, refusal.to_string())
}

pub(super) async fn leaving(service: NodesData, parts: web::Data<NodeParts>, node: web::Path<NodeId>) -> HttpResponse {
    let files = parts.files.leaving_files(*node).await;
    let loss_accepted = service.accepts_loss_of(*node);
    respond(Ok::<_, OperatorRefusal>(LeavingNode { files, loss_accepted }))
}

pub(super) async fn checkpoints(service: NodesData) -> HttpResponse {
    respond(service.checkpoints().await)
}

pub(super) async fn plan(service: NodesData) -> HttpResponse {
    respond(Ok::<_, OperatorRefusal>(service.plan().await))
}

pub(super) async fn rebalance(service: NodesData, wanted: web::Json<Rebalance>) -> HttpResponse {
    respond(service.rebalance(&wanted).await.map(|()| json!({ "rebalancing": true })))
}

pub(super) async fn place(service: NodesData, place: web::Json<ShardPlacement>) -> HttpResponse {
    if place.voters.is_empty() {
        return respond::<()>(Err(OperatorRefusal::new(ErrorCode::InvalidField, "voters: at least one")));
    }
    respond(service.place_shard(place.into_inner()).await.map(|()| json!({ "placed": true })))
}
