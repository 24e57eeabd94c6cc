//! `/v1/privacy`: the check of the privacy policy's claims on this node, the policies of apps, and the erasure of
//! users.

use actix_web::HttpResponse;
use actix_web::web::{Data, Json, Path, Query, ReqData};
use chat::app::AppCommand;
use chat::errors::ErrorCode;
use chat::ids::{AppId, UserId};
use chat::privacy::PolicyDocument;
use chat::wire::privacy::{Policy, parse_hash};
use node_auth::Identity;
use node_base::operator_error::OperatorRefusal;
use node_control::privacy::{ErasureInfo, ErasureStage};
use serde::Deserialize;

use super::apps;
use super::node_parts::NodeParts;
use super::server::respond;
use super::targets::require_user;
use crate::people::privacy::readers::PeopleRead;
use crate::people::privacy::subject::people_in;
use crate::people::privacy::{ErasureService, PrivacyService};

/// Runs the check now.
pub(super) async fn claims(node: Data<NodeParts>) -> HttpResponse {
    respond(Ok(node.claims.verify().await))
}

/// The instructions for the app that all nodes have received.
pub(super) async fn instructions(
    service: Data<PrivacyService>,
    app: Path<AppId>,
    shown: ReqData<PeopleRead>,
) -> HttpResponse {
    let found = service.instructions(&app).await;
    for instruction in found.iter().flat_map(|found| &found.instructions) {
        people_in(&instruction.subject).iter().for_each(|(app, user)| shown.add(app, user));
    }
    respond(found.map_err(|code| OperatorRefusal::new(code, "cannot read the admin logs yet")))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Period {
    #[serde(default)]
    since_ms: u64,
    until_ms: Option<u64>,
}

/// Who looked at the user's data, the newest first. `more_until_ms` of the response is `until_ms` of the next page.
pub(super) async fn readers(
    service: Data<PrivacyService>,
    node: Data<NodeParts>,
    of: Path<(AppId, UserId)>,
    period: Query<Period>,
) -> HttpResponse {
    let Period { since_ms, until_ms } = period.into_inner();
    let until_ms = until_ms.unwrap_or(u64::MAX);
    let of = identity(of);
    let found = service.records().data_reads(&of, since_ms, until_ms).await;
    // An empty first page would be an all-clear. The logs still answer while the user's shard does not.
    if until_ms == u64::MAX
        && found.as_ref().is_ok_and(|found| found.reads.is_empty())
        && let Err(refused) = require_user(&node, &of.app, &of.user).await
        && matches!(refused.code, ErrorCode::UserNotFound | ErrorCode::UserErased)
    {
        return respond::<()>(Err(OperatorRefusal::new(ErrorCode::UserNotFound, refused.message)));
    }
    respond(found.map_err(|code| OperatorRefusal::new(code, "cannot read the admin logs yet")))
}

fn respond_erasure(answer_of: Result<ErasureInfo, ErrorCode>, Identity { app, user }: &Identity) -> HttpResponse {
    respond(answer_of.map_err(|code| {
        let reason = match code {
            ErrorCode::UserNotFound => "the user does not exist",
            ErrorCode::AccountErasing => "the erasure was already requested: campanile user erased shows its state",
            ErrorCode::ErasureBegun => "the erasure has begun, and cannot be cancelled",
            ErrorCode::UserErased => "the user was erased: the id cannot be used again",
            code => code.name(),
        };
        OperatorRefusal::new(code, format!("user {user} of app {app}: {reason}"))
    }))
}

/// The state of the erasure, with the certificate.
pub(super) async fn erasure(
    service: Data<ErasureService>,
    node: Data<NodeParts>,
    of: Path<(AppId, UserId)>,
) -> HttpResponse {
    let user = identity(of);
    let state = service.state(&user).await;
    if state.as_ref().is_ok_and(|info| info.stage == ErasureStage::None)
        && let Err(refused) = require_user(&node, &user.app, &user.user).await
        && refused.code == ErrorCode::UserNotFound
    {
        return respond::<()>(Err(refused));
    }
    respond_erasure(state, &user)
}

pub(super) async fn erase(service: Data<ErasureService>, of: Path<(AppId, UserId)>) -> HttpResponse {
    let user = identity(of);
    respond_erasure(service.request_erasure(&user).await, &user)
}

pub(super) async fn keep(service: Data<ErasureService>, of: Path<(AppId, UserId)>) -> HttpResponse {
    let user = identity(of);
    respond_erasure(service.cancel(&user).await, &user)
}

fn identity(of: Path<(AppId, UserId)>) -> Identity {
    let (app, user) = of.into_inner();
    Identity { app, user }
}

pub(super) async fn publish(node: Data<NodeParts>, app: Path<AppId>, policy: Json<Policy>) -> HttpResponse {
    let Policy { version, sha256, url, material, children } = policy.into_inner();
    let Some(sha256) = parse_hash(&sha256) else {
        return respond::<()>(Err(OperatorRefusal::new(
            ErrorCode::InvalidField,
            "sha256: expected 64 hexadecimal digits",
        )));
    };
    let document = PolicyDocument { version, sha256, url, material, children };
    respond(apps::change(&node.cluster, app.into_inner(), AppCommand::PublishPolicy { document }).await)
}
